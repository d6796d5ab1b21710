(* Proposes the actions of the model that explain one step of the core. Nothing here is trusted. *)
open Proved
open Reader
open Cluster

(* ---- Writes ---- *)

(* Writes take effect in order, so a completion implies that the earlier ballots are on disk. *)
let complete_ballots c n life id =
  let earlier, later = List.partition (fun (write, _) -> write <= id) life.ballot_writes in
  life.ballot_writes <- later;
  List.iter (fun (_, ballot) -> write_ballots_up_to c n ballot) earlier

(* A log write counts only once all earlier ones are done, because the failure of one of those would void it. *)
let rec complete_entries c n life =
  match life.log_writes with
  | { is_done = true; write_id; last_item; truncates } :: later ->
      life.log_writes <- later;
      complete_ballots c n life write_id;
      Option.iter (write_entries_up_to c n ~torn:truncates) last_item;
      complete_entries c n life
  | _ -> ()

let write_done c n life id =
  let is_ballot = List.mem_assoc id life.ballot_writes in
  if is_ballot then complete_ballots c n life id;
  List.iter (fun write -> if write.write_id = id then write.is_done <- true) life.log_writes;
  complete_entries c n life;
  let released, held = List.partition (fun (write, _, _) -> write = id) life.held in
  life.held <- held;
  List.iter
    (fun (_, ballot, message) ->
      if is_ballot then transmit c message else life.doubtful <- (ballot, message) :: life.doubtful)
    (List.rev released);
  transmit_doubtful c n

(* A failure voids all later writes, even if they are reported as done. They stay in the model's queues, because they
   may be on disk in part, until their retry completes them. *)
let write_failed life id =
  life.ballot_writes <- List.filter (fun (write, _) -> write < id) life.ballot_writes;
  life.log_writes <- List.filter (fun write -> write.write_id < id) life.log_writes;
  life.held <- List.filter (fun (write, _, _) -> write <> id) life.held

let issue c n life write_id ~truncates ends_with =
  let keep_last found ((_, e) as item) = if ends_with e then Some item else found in
  let last_item = List.fold_left keep_last None (node c n).log_queue in
  life.log_writes <- life.log_writes @ [ { write_id; last_item; truncates; is_done = false } ]

let issue_entries c n life id entries = issue c n life id ~truncates:false (fun e -> position [ e ] = position entries)

(* ---- Snapshots ---- *)

(* Receives the latest offer of a snapshot if the log has come to cover it. *)
let match_offer c n life =
  match life.offered with
  | Some ({ content = InstallSnapshot snapshot; _ } as offer) ->
      let x = node c n in
      if x.installing = None && x.term = offer.message_term && holds_position x.log (position snapshot) then
        act c n (Receive offer)
  | _ -> ()

let finish_install c n life succeeded =
  match (node c n).installing with
  | None -> ()
  | Some _ when not succeeded -> act c n AbortInstall
  | Some (term, snapshot) ->
      (* The installation follows all writes that were issued before it. *)
      List.iter
        (fun (_, ballot) -> if (node c n).disk_ballot.ballot_term < term then write_ballots_up_to c n ballot)
        life.ballot_writes;
      act c n FinishInstall;
      life.log_writes <- [];
      let now = (node c n).term in
      if now = term then match_offer c n life
      else begin
        Option.iter (fun leader -> probe c leader (position snapshot)) (Hashtbl.find_opt c.leaders now);
        Option.iter (fun m -> act c n (Receive m)) (Hashtbl.find_opt c.probes (now, last_index snapshot))
      end

let begin_install c n life =
  match life.offered with
  | Some { sender; message_term; content = InstallSnapshot snapshot } ->
      act c n (BeginInstall (sender, message_term, snapshot))
  | _ -> ()

(* ---- Reads ---- *)

let begin_rounds c n life last_round =
  while (node c n).round < last_round do
    let x = node c n in
    if committed_in_own_term x then begin
      List.iter
        (fun (read, is_own) ->
          act c n (BeginRead read.asked);
          if is_own then life.confirming <- (read, x.commit, x.round + 1) :: life.confirming
          else if not (Hashtbl.mem life.rounds read.asked) then Hashtbl.add life.rounds read.asked (x.round + 1))
        (List.rev life.waiting);
      life.waiting <- []
    end;
    act c n BeginRound
  done

let answer_own_round c n =
  let x = node c n in
  if lookup 0 x.answered n < x.round then send_to_self c n (HeartbeatAck x.round)

let confirm c n read index round =
  answer_own_round c n;
  read.confirmation <- Some (send c n (ReadReply (read.asked, index, round)))

(* Confirms the leader's own reads as soon as the model allows it. *)
let confirm_own_reads c n life =
  if life.confirming <> [] then begin
    answer_own_round c n;
    let x = node c n in
    let ready, rest = List.partition (fun (_, _, round) -> quorum_reached x x.answered round) life.confirming in
    life.confirming <- rest;
    List.iter (fun (read, index, round) -> confirm c n read index round) ready
  end

(* A read that the core has served is confirmed even if the model has no reply, so that a refusal names a guard. *)
let insist_on_read c n read reported =
  if read.confirmation = None && leads c n then begin
    match List.find_opt (fun (other, _, _) -> other == read) (life c n).confirming with
    | Some (_, index, round) -> confirm c n read index round
    | None -> confirm c n read reported (node c n).round
  end;
  propose c n (Confirm (read.asked, 0, reported))

(* ---- Leases ---- *)

let hear c n packet =
  let hear_message m = propose c n (Timed (Hear m)) and t = packet.packet_term in
  let hear_leader m =
    hear_message m;
    (* A snapshot of an earlier term may be acknowledged in this one; see [probe]. *)
    match (node c n).installing with
    | Some (term, snapshot) when term < t ->
        probe c packet.source (position snapshot);
        Option.iter hear_message (Hashtbl.find_opt c.probes (t, last_index snapshot))
    | _ -> ()
  in
  match packet.payload with
  | Body ((AppendEntries _ | Heartbeat _) as content) ->
      hear_leader { sender = packet.source; message_term = t; content }
  | Snapshot (i, _) -> Option.iter hear_leader (Hashtbl.find_opt c.snapshots (t, i))
  | _ -> ()

(* The leader renews its lease with the latest round that a quorum has answered. *)
let renew_lease c n =
  if c.clocks.lease > 0 then begin
    answer_own_round c n;
    let x = node c n and timers = timers_of (Judge.protocol c.judge) n in
    let rec search = function
      | (round, began) :: earlier when Some began > timers.lease_start ->
          if quorum_reached x x.answered round then propose c n (Timed (Renew (round, began))) else search earlier
      | _ -> ()
    in
    search timers.round_times
  end

let confirm_by_lease c n read =
  if holds_lease all_guards c.clocks (Judge.protocol c.judge) n = Ok () then
    propose c n (ConfirmByLease (read.asked, 0))

(* ---- Messages ---- *)

let receive c n life (after : Reader.status) packet =
  let x = node c n in
  let deliver content =
    let message = { sender = packet.source; message_term = packet.packet_term; content } in
    resolve_doubt c message;
    act c n (Receive message)
  in
  let log_changed = position x.log <> (after.seen.seen_last_index, after.seen.seen_last_term) in
  match packet.payload with
  | Body (RequestVote _ as body) ->
      if after.seen.seen_vote = Some packet.source && x.vote <> Some packet.source then deliver body
  | Body (Vote _ as body) -> if x.role = Candidate then deliver body
  | Body (AppendEntries (i, t, _, _) as body) ->
      if log_changed || (x.installing = None && holds x.log i t) then deliver body
  | Body ((Ack _ | HeartbeatAck _) as body) -> if x.role = Leader then deliver body
  | Body body -> deliver body
  | Snapshot (i, _) ->
      if x.installing = None then begin
        life.offered <- Hashtbl.find_opt c.snapshots (packet.packet_term, i);
        match_offer c n life
      end
  | Read_request key ->
      if x.role = Leader then
        Option.iter
          (fun read -> life.waiting <- (read, false) :: life.waiting)
          (Hashtbl.find_opt c.forwarded (packet.source, key))
  | Read_reply (key, _) -> (
      match Hashtbl.find_opt c.forwarded (n, key) with
      | Some { confirmation = Some reply; _ } when reply.message_term = x.term -> act c n (Receive reply)
      | _ -> ())
  | Timeout_now | Other -> ()

let send_packet c n life asked after_write packet =
  match packet.payload with
  | Body body ->
      let message = { (create_message c n body) with message_term = packet.packet_term } in
      let ballot = { ballot_term = (node c n).term; ballot_vote = (node c n).vote } in
      if after_write = 0 then transmit c message else life.held <- (after_write, ballot, message) :: life.held
  | Snapshot last -> send_snapshot c n last
  | Read_request key -> Option.iter (Hashtbl.replace c.forwarded (n, key)) asked
  | Read_reply (key, index) ->
      Option.iter
        (fun read ->
          confirm c n read index (Option.value ~default:(node c n).round (Hashtbl.find_opt life.rounds read.asked)))
        (Hashtbl.find_opt c.forwarded (packet.dest, key))
  | Timeout_now -> if c.clocks.lease > 0 then propose c n (Timed HandOver)
  | Other -> ()

(* ---- One step ---- *)

let lead c n life { after; effects; _ } =
  if after.seen.seen_commit > (node c n).commit then begin
    if after.durable > lookup 0 (node c n).matched n then
      send_to_self c n (Ack (min after.durable (node c n).verified));
    act c n (Commit after.seen.seen_commit)
  end;
  let last_round round = function
    | Sends (_, { payload = Body (Heartbeat (_, _, r)); _ }) -> max round r
    | _ -> round
  in
  begin_rounds c n life (List.fold_left last_round after.leader_round effects)

(* [asked] is the read that the step's input requests, if it does, and [proposals] are its commands. *)
let step c ({ after; input; effects; _ } as step) asked proposals =
  let n = after.id and seen = after.seen in
  let life = life c n in
  life.proposals <- proposals;
  (match input with
  | Write_done id -> write_done c n life id
  | Write_failed id -> write_failed life id
  | Installed succeeded -> finish_install c n life succeeded
  | _ -> ());
  if seen.seen_term <> (node c n).term then
    if seen.seen_vote = Some n && seen.seen_term > (node c n).term then campaign c n seen.seen_term
    else update_term c n seen.seen_term;
  (match input with
  | Received packet when packet.packet_term = seen.seen_term && packet.dest = n && not after.halted ->
      if c.clocks.lease > 0 then hear c n packet;
      receive c n life after packet
  | _ -> ());
  if seen.seen_leader && not (leads c n) then become_leader c n;
  if leads c n then begin
    Option.iter (fun read -> life.waiting <- (read, true) :: life.waiting) asked;
    lead c n life step;
    renew_lease c n
  end
  else if seen.seen_commit > (node c n).commit then match_offer c n life;
  List.iter
    (function
      | Saves_ballot (id, ballot) -> life.ballot_writes <- life.ballot_writes @ [ (id, ballot) ]
      | Appends (id, entries) ->
          if leads c n then
            List.iter (fun e -> if e.index > last_index (node c n).log then append c n e) (List.rev entries);
          issue_entries c n life id entries
      | Truncates (id, last) -> issue c n life id ~truncates:true (fun e -> e.index = last + 1)
      | Sends (after_write, packet) -> send_packet c n life asked after_write packet
      | Installs _ -> begin_install c n life
      | Uses _ | Commits _ | Applies _ | Has_lease _ | Finishes _ -> ())
    effects;
  if leads c n then begin
    confirm_own_reads c n life;
    renew_lease c n;
    Option.iter (confirm_by_lease c n) asked
  end;
  if (node c n).role <> Follower && not (seen.seen_leader || after.is_candidate) then begin
    end_leadership c n;
    act c n StepDown
  end
