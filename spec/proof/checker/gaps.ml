(* Explains the steps that a killed member did not record.

   A member writes its recording in the background, so the last fraction of a second before a kill is missing. Those
   steps show only indirectly: in messages that other members received, and in the state in which the member restarts.
   This module proposes actions that produce those messages and that state, as late as possible. Nothing here is
   trusted: the model judges these actions like any others. *)
open Proved
open Reader
open Cluster

type t = {
  c : Cluster.t;
  recorded : (int, unit) Hashtbl.t; (* The nodes that are running and whose steps are on record. *)
  restarts : (int, Proved.status) Hashtbl.t; (* The state in which each dead node will restart. *)
  known : (int * int, entry) Hashtbl.t; (* Entries that some recording shows, by index and term. *)
  sent : (int * int * body, unit) Hashtbl.t; (* The network, indexed by [summary]. *)
  best_acks : (int * int, int) Hashtbl.t; (* By sender and term. *)
  requests : (int * int, message) Hashtbl.t; (* Vote requests by sender and term. *)
  last_pages : (int * int, message list) Hashtbl.t; (* What a former leader left for a node, by term and node. *)
}

let page_entries = 256
let in_gap g n = not (Hashtbl.mem g.recorded n)
let learn g entries = List.iter (fun e -> Hashtbl.replace g.known (e.index, e.entry_term) e) entries

let summary m =
  let body =
    match m.content with
    | AppendEntries (i, t, entries, commit) -> AppendEntries (i, t, firstn 1 entries, commit)
    | InstallSnapshot snapshot -> InstallSnapshot (firstn 1 snapshot)
    | body -> body
  in
  (m.sender, m.message_term, body)

let note_transmission g m =
  Hashtbl.replace g.sent (summary m) ();
  let key = (m.sender, m.message_term) in
  match m.content with
  | Ack i -> if i > Option.value ~default:0 (Hashtbl.find_opt g.best_acks key) then Hashtbl.replace g.best_acks key i
  | RequestVote _ -> Hashtbl.replace g.requests key m
  | _ -> ()

let was_sent g sender message_term content = Hashtbl.mem g.sent (summary { sender; message_term; content })
let members x = List.sort_uniq compare ((snd x.config).voters @ (snd x.config).outgoing)
let write_ballots g n = while (node g.c n).ballot_queue <> [] do act g.c n WriteBallot done

let write_entries g n i =
  write_ballots g n;
  while not (is_durable (node g.c n) i) do act g.c n (WriteEntry false) done

(* Makes [leader] send the AppendEntries that bring node n up to index [last], and returns them. *)
let pages g leader n last =
  let x = node g.c leader and follower = node g.c n in
  let last = min last (last_index x.log) in
  let first = min last (max follower.commit (if follower.term = x.term then follower.verified else 0)) in
  let rec split log pages =
    let previous = max first (last_index log - page_entries) in
    let older = up_to previous log in
    let pages = AppendEntries (previous, last_term older, firstn (last_index log - previous) log, x.commit) :: pages in
    if previous = first then pages else split older pages
  in
  List.map (send g.c leader) (split (up_to last x.log) [])

let leave_last_pages g leader =
  let x = node g.c leader in
  let everybody = List.sort_uniq compare (members x @ List.of_seq (Hashtbl.to_seq_keys g.c.lives)) in
  List.iter
    (fun n -> if n <> leader then Hashtbl.replace g.last_pages (x.term, n) (pages g leader n max_int))
    everybody

let create c =
  let table () = Hashtbl.create 16 in
  let g =
    { c; recorded = table (); restarts = table (); known = table (); sent = table (); best_acks = table ();
      requests = table (); last_pages = table () }
  in
  c.on_transmit <- note_transmission g;
  c.on_leadership_end <- leave_last_pages g;
  g

(* Returns true unless the restart of node n shows that entry (i, t) never reached its disk. *)
let may_have_written g n i t =
  match Hashtbl.find_opt g.restarts n with
  | None -> true
  | Some s -> s.seen_last_term > t || (s.seen_last_term = t && s.seen_last_index >= i)

let leader_of g t = Hashtbl.find_opt g.c.leaders t
let leads_term g n t = leads g.c n && (node g.c n).term = t

(* Each of these functions drives a node that is in a gap towards a goal, and does nothing once it is there. *)
let rec reach_term g n t =
  if (node g.c n).term < t then begin
    finish_term g n;
    update_term g.c n t
  end

(* Does what the node must have done before it left its term. *)
and finish_term g n =
  let x = node g.c n in
  if x.role = Leader then extend g n max_int
  else
    match Hashtbl.find_opt g.restarts n with
    | Some s when s.seen_last_term = x.term && leader_of g x.term <> None -> catch_up g n s.seen_last_index
    | _ -> ()

and reach_campaign g n t =
  if (node g.c n).term < t then begin
    finish_term g n;
    campaign g.c n t
  end;
  write_ballots g n

and reach_vote g n t candidate =
  if candidate = n then reach_campaign g n t
  else begin
    reach_term g n t;
    if (node g.c n).vote = None then begin
      if in_gap g candidate then request_votes g candidate t;
      Option.iter (fun request -> act g.c n (Receive request)) (Hashtbl.find_opt g.requests (candidate, t))
    end
  end

and request_votes g n t =
  if not (Hashtbl.mem g.requests (n, t)) then begin
    reach_campaign g n t;
    let log = (node g.c n).log in
    ignore (send g.c n (RequestVote (last_index log, last_term log)))
  end

and reach_leadership g n t =
  if leader_of g t = None then begin
    request_votes g n t;
    let x = node g.c n in
    let config = snd (last_config g.c.founders x.log) in
    let others = List.filter (( <> ) n) (List.sort_uniq compare (config.voters @ config.outgoing)) in
    let count voter = act g.c n (Receive { sender = voter; message_term = t; content = Vote n }) in
    let has_won () = quorum config (fun voter -> voter = n || List.mem voter (node g.c n).granted) in
    List.iter (fun voter -> if was_sent g voter t (Vote n) then count voter) others;
    List.iter
      (fun voter ->
        if (not (has_won ())) && in_gap g voter && (node g.c voter).term <= t then begin
          reach_vote g voter t n;
          write_ballots g voter;
          act g.c n (Receive (send g.c voter (Vote n)))
        end)
      others;
    become_leader g.c n
  end

(* Appends the entries up to index [last] that some recording shows of this leader. *)
and extend g n last =
  let x = node g.c n in
  if x.role = Leader && last_index x.log < last then
    match Hashtbl.find_opt g.known (last_index x.log + 1, x.term) with
    | None -> ()
    | Some e ->
        if e.change <> None then reach_commit g n (max (fst x.config) (first_of_term x));
        append g.c n e;
        extend g n last

and first_of_term x =
  let rec first = function _ :: (older :: _ as rest) when older.entry_term = x.term -> first rest | log -> log in
  last_index (first x.log)

and reach_commit g n i =
  let x = node g.c n in
  if x.role = Leader && x.commit < i then begin
    extend g n i;
    let count voter i = act g.c n (Receive { sender = voter; message_term = x.term; content = Ack i }) in
    let is_reached () = let x = node g.c n in quorum_reached x x.matched i in
    let voters = members (node g.c n) in
    List.iter (fun voter -> Option.iter (count voter) (Hashtbl.find_opt g.best_acks (voter, x.term))) voters;
    List.iter
      (fun voter ->
        let may_help = in_gap g voter && (node g.c voter).term <= x.term && may_have_written g voter i x.term in
        if may_help && not (is_reached ()) then begin
          reach_ack g voter x.term i;
          ignore (send g.c voter (Ack i));
          count voter i
        end)
      (n :: List.filter (( <> ) n) voters);
    act g.c n (Commit i)
  end

(* Brings node n up to index i of the log of its term's leader. *)
and catch_up g n i =
  let t = (node g.c n).term in
  match leader_of g t with
  | None -> ()
  | Some leader when leader = n -> extend g n i
  | Some leader ->
      if in_gap g leader && leads_term g leader t then extend g leader i;
      if (node g.c n).installing <> None then act g.c n AbortInstall;
      let pages =
        if leads_term g leader t then pages g leader n i
        else Option.value ~default:[] (Hashtbl.find_opt g.last_pages (t, n))
      in
      List.iter
        (fun page ->
          match page.content with
          | AppendEntries (previous, _, _, _) when previous <= i -> act g.c n (Receive page)
          | _ -> ())
        pages

and reach_ack g n t i =
  reach_term g n t;
  if (node g.c n).verified < i then catch_up g n i;
  write_entries g n i

(* Makes the log of node n hold the entry (i, t). *)
let reach_entry g n (i, t) =
  if not (holds (node g.c n).log i t) then begin
    if leader_of g t = None then
      Hashtbl.iter (fun m s -> if s.seen_term = t && s.seen_vote = Some m then reach_leadership g m t) g.restarts;
    reach_term g n t;
    catch_up g n i
  end

let reach_round g n round = while (node g.c n).round < round do act g.c n BeginRound done

let explain_body g n t body =
  (match body with
  | RequestVote (i, log_term) ->
      if (node g.c n).term < t then reach_entry g n (i, log_term);
      reach_campaign g n t
  | Vote candidate -> reach_vote g n t candidate
  | Ack i -> reach_ack g n t i
  | AppendEntries (i, _, entries, commit) ->
      learn g entries;
      reach_leadership g n t;
      reach_commit g n commit;
      extend g n (i + List.length entries)
  | Heartbeat (follower, commit, round) ->
      reach_leadership g n t;
      reach_commit g n commit;
      reach_round g n round;
      Option.iter
        (fun i -> act g.c n (Receive { sender = follower; message_term = t; content = Ack i }))
        (Hashtbl.find_opt g.best_acks (follower, t))
  | HeartbeatAck round ->
      reach_term g n t;
      Option.iter
        (fun leader -> act g.c n (Receive (send g.c leader (Heartbeat (n, 0, round)))))
        (leader_of g t)
  | InstallSnapshot _ | ReadReply _ -> ());
  write_ballots g n;
  ignore (send g.c n body)

(* Returns false for a message that the translator will not deliver, so that its origin does not matter. *)
let matters g packet =
  let x = node g.c packet.dest in
  x.term <= packet.packet_term
  &&
  match packet.payload with
  | Body (Ack _ | HeartbeatAck _) -> leads_term g packet.dest packet.packet_term
  | Body (AppendEntries (i, t, _, _)) -> holds x.log i t
  | _ -> true

(* Makes the sender of a message send it, if the sender is in a gap and has not done so yet. *)
let explain g packet =
  let n = packet.source and t = packet.packet_term in
  if in_gap g n && (node g.c n).term <= t && matters g packet then
    match packet.payload with
    | Body body -> if not (was_sent g n t body) then explain_body g n t body
    | Snapshot (i, _ as last) ->
        reach_leadership g n t;
        reach_commit g n i;
        send_snapshot g.c n last
    | Read_reply (key, _) ->
        Option.iter
          (fun read -> if read.confirmation = None then read.unchecked <- true)
          (Hashtbl.find_opt g.c.forwarded (packet.dest, key))
    | Read_request _ | Timeout_now | Other -> ()

let begin_gap g n restart =
  Hashtbl.remove g.recorded n;
  Option.iter
    (fun start ->
      Hashtbl.replace g.restarts n start.state.seen;
      learn g start.tail)
    restart

(* Explains the messages of the node's previous life that will be received only after its restart. *)
let explain_late_messages g n last_term =
  let sent_anew = Hashtbl.create 16 and late = ref [] in
  look_ahead (function
    | Step { after; effects; _ } when after.id = n ->
        List.iter (function Sends (_, packet) -> Hashtbl.replace sent_anew packet () | _ -> ()) effects;
        true
    | Step { input = Received packet; _ } when packet.source = n ->
        let is_late = packet.packet_term <= last_term && not (Hashtbl.mem sent_anew packet) in
        if is_late then late := packet :: !late;
        true
    | Gap (other, _) -> other <> n
    | _ -> true);
  List.iter (explain g) (List.rev !late)

(* Brings node n to where a crash leaves the state [seen]. *)
let end_gap g n seen =
  if in_gap g n && Hashtbl.mem g.restarts n then begin
    explain_late_messages g n seen.seen_term;
    let last = (seen.seen_last_index, seen.seen_last_term) in
    (* A vote in the term of the last entry was cast before that entry arrived. *)
    if seen.seen_last_term = seen.seen_term && (node g.c n).term <= seen.seen_term then
      Option.iter (reach_vote g n seen.seen_term) seen.seen_vote;
    let is_installed = match (node g.c n).installing with Some (_, k) -> position k = last | None -> false in
    if not is_installed then begin
      if writes_before_crash (node g.c n) seen = None then reach_entry g n last;
      if (node g.c n).commit < seen.seen_commit then begin
        let t = (node g.c n).term in
        Option.iter (fun l -> if in_gap g l && leads_term g l t then reach_commit g l seen.seen_commit) (leader_of g t);
        catch_up g n seen.seen_commit
      end
    end;
    (match seen.seen_vote with
    | Some candidate when (node g.c n).term <= seen.seen_term -> reach_vote g n seen.seen_term candidate
    | _ -> reach_term g n seen.seen_term);
    if leads g.c n then extend g n max_int
  end;
  Hashtbl.remove g.restarts n

let begin_life g n = Hashtbl.replace g.recorded n ()
