(* Checks one run: passes every observation of the core to the model, after the actions that the translator proposes. *)
open Proved
open Reader

type verdict =
  | Accepted_run
  | Refused_run of { where : string; rule : string; details : string list }
  | Stopped_run of string
  | Outside_run of string

type totals = {
  mutable steps : int;
  mutable gaps : int;
  mutable lease_reads : int;
  mutable late_reads : int;
  mutable reads_in_gaps : int;
}

let totals = { steps = 0; gaps = 0; lease_reads = 0; late_reads = 0; reads_in_gaps = 0 }

exception Outside_assumptions of string

let outside reason n = raise (Outside_assumptions (Printf.sprintf reason (node_name n)))

(* A leader may answer a read by lease with an index of at least [index_min] and a lease that ends by [end_max]. *)
type lease_bounds = { index_min : int; end_max : int }

(* Reads and commands have the model's ids. The model has no requests for membership changes and transfers. *)
type open_request =
  | Open_read of Cluster.read * lease_bounds option
  | Open_command of int * int
  | Open_change of entry option (* This is the entry that the request's step appended. *)
  | Open_transfer

(* A host is what the observations have shown of one life of a node. *)
type host = {
  open_requests : (int, open_request) Hashtbl.t; (* The key is the core's request id. *)
  incomplete : (int, unit) Hashtbl.t; (* These writes were issued, and are under way or have failed. *)
  mutable last_write : int;
  mutable handover_term : int; (* This is the latest term in which the node sent TimeoutNow. *)
  mutable unsent : (int * packet) list; (* Each message waits for a write. *)
  mutable last_ballot : int; (* This is the id of the latest write of a ballot. *)
  mutable ballot_before_install : int;
  failed_installs : (Reader.position, int) Hashtbl.t; (* This maps a snapshot to the term of its latest attempt. *)
}

type t = { c : Cluster.t; observe : event -> unit; gap_state : Gaps.t option; hosts : (int, host) Hashtbl.t }

(* The founders are the configuration of the first node that starts with one. The lease is that node's too. *)
let create ~may_have_gaps =
  let founders = ref { voters = []; outgoing = [] } and duration = ref 0 in
  look_ahead (fun record ->
      (match record with
      | Start { start_config; _ } -> founders := start_config
      | Time { lease_micros; _ } -> duration := lease_micros
      | _ -> ());
      !founders.voters = []);
  let judge, witness = Judge.create !founders !duration in
  let c = Cluster.create judge !founders !duration in
  let gap_state = if may_have_gaps then Some (Gaps.create c) else None in
  { c; observe = Judge.observe witness; gap_state; hosts = Hashtbl.create 8 }

let now r = (Judge.protocol r.c.judge).now
let refuse rule = raise (Judge.Refusal { rule; details = [] })
let require condition rule = if not condition then refuse ("observation " ^ rule)

let pass_time r micros lease_micros =
  if lease_micros <> r.c.clocks.lease then raise (Outside_assumptions "the nodes' leases differ in length");
  if micros < now r then fail "time runs backwards";
  if micros > now r then r.observe (Did (0, Timed (Wait (micros - now r))))

(* A node that joins later does not know the founders, so it has no configuration until it receives one. *)
let observe_config r n config =
  if config.voters <> [] || List.exists (fun e -> e.change <> None) (Judge.node r.c.judge n).log then
    r.observe (UsesConfig (n, config))

(* A refusal among reconstructed steps is reported as such, because the translator may just have guessed wrong. *)
let reconstruct work =
  try work ()
  with Judge.Refusal { rule; details } ->
    let note = "note: this event reconstructs a step that a killed member did not record, and may be a wrong guess" in
    raise (Judge.Refusal { rule; details = details @ [ note ] })

let abandon r n = function
  | Open_read ({ asked = id; _ }, _) | Open_command (id, _) -> r.observe (Did (n, Abandon id))
  | Open_change _ | Open_transfer -> ()

(* An installation that fails after its snapshot is stored takes effect at the next restart. The model can explain that
   only within the term of the installation. *)
let recover_failed_install r n seen host =
  let x = Judge.node r.c.judge n and last = (seen.seen_commit, seen.seen_commit_term) in
  let is_under_way = Option.map (fun (_, k) -> (last_index k, last_term k)) x.installing = Some last in
  match Hashtbl.find_opt host.failed_installs last with
  | Some term when x.commit < seen.seen_commit && not is_under_way ->
      if term < x.term then outside "node %s restarts from a snapshot whose installation failed in an earlier term" n;
      Cluster.resume_install r.c n last
  | _ -> ()

let start r { state = { id = n; seen; applied; _ }; start_config; tail } =
  (match Hashtbl.find_opt r.hosts n with
  | Some host -> Hashtbl.iter (fun _ -> abandon r n) host.open_requests
  | None ->
      if seen.seen_last_index > 0 || seen.seen_vote <> None then
        outside "node %s begins with a log or a vote of unknown origin" n;
      if seen.seen_term > 0 then Cluster.act r.c n (UpdateTerm seen.seen_term));
  let previous = Hashtbl.find_opt r.hosts n in
  Hashtbl.replace r.hosts n
    { open_requests = Hashtbl.create 16; incomplete = Hashtbl.create 16; last_write = 0; handover_term = 0;
      unsent = []; last_ballot = 0; ballot_before_install = 0; failed_installs = Hashtbl.create 1 };
  Option.iter (fun g -> reconstruct (fun () -> Gaps.end_gap g n seen)) r.gap_state;
  Option.iter (recover_failed_install r n seen) previous;
  Cluster.prepare_restart r.c n seen;
  r.observe (Did (n, Timed (Raft (Crash seen.seen_commit))));
  (* A snapshot is assumed to hold the entries that it replaces. *)
  let snapshot = up_to (seen.seen_last_index - List.length tail) (Judge.node r.c.judge n).disk_log in
  r.observe (Disk (n, Recovered ({ ballot_term = seen.seen_term; ballot_vote = seen.seen_vote }, tail @ snapshot)));
  Option.iter (fun g -> Gaps.begin_life g n) r.gap_state;
  r.observe (Status (n, seen));
  r.observe (Applied (n, applied));
  observe_config r n start_config

let lease_bounds r host n =
  let x = Judge.node r.c.judge n in
  let end_max =
    match (timers_of (Judge.protocol r.c.judge) n).lease_start with
    | Some began -> began + r.c.clocks.lease
    | None -> if r.gap_state = None then 0 else max_int
  in
  if x.role = Leader && committed_in_own_term x && host.handover_term < x.term then
    Some { index_min = x.commit; end_max }
  else None

let finish_read r n (read : Cluster.read) bounds ~index ~applied ~lease_end =
  let exempt () = r.observe (Did (n, Abandon read.asked)) in
  if lease_end > 0 && r.gap_state <> None then begin
    totals.lease_reads <- totals.lease_reads + 1;
    exempt ()
  end
  else if lease_end > 0 && lease_end <= now r then begin
    (* The node may have paused after it read its clock. The host must ask for such a read again (core/effect.h). *)
    totals.late_reads <- totals.late_reads + 1;
    exempt ()
  end
  else if read.unchecked && r.gap_state <> None then begin
    totals.reads_in_gaps <- totals.reads_in_gaps + 1;
    exempt ()
  end
  else begin
    if lease_end = 0 then Translator.insist_on_read r.c n read index;
    let is_confirmed = List.exists (may_return read.asked n 0 index) (Judge.state r.c.judge).model.served.pending in
    r.observe (Did (n, Return (read.asked, 0, applied)));
    require is_confirmed "Read: the reported index is below the confirmed one"
  end;
  require (index <= applied) "Read: the reported index has not been applied";
  if lease_end > 0 then
    match bounds with
    | None -> refuse "observation LeaseRead: the node must lead, have committed in its term, and not have handed over"
    | Some { index_min; end_max } ->
        require (index_min <= index) "LeaseRead: the reported index is below the commit index at the request";
        require (lease_end <= end_max) "LeaseRead: the reported lease ends later than the model's"

(* Returns the entries after index i that hold a configuration, newest first. *)
let rec changes_after i = function
  | e :: older when e.index > i -> if e.change = None then changes_after i older else e :: changes_after i older
  | _ -> []

let leaves_joint r log e =
  let _, old = last_config r.c.founders (up_to (e.index - 1) log) in
  old.outgoing <> [] && e.change = Some { old with outgoing = [] }

(* A change ends at its own entry, or at the one that leaves the joint configuration which it entered. *)
let completes_change r n (i, t) own =
  let log = up_to i (committed_log (Judge.node r.c.judge n)) in
  holds log i t
  && match changes_after (own.index - 1) log with
     | [ e ] -> e = own && e.index = i
     | [ last; e ] -> e = own && last.index = i && leaves_joint r log last
     | _ -> false

let finish r ({ id = n; applied; _ } : Reader.status) request outcome (i, t) lease_end =
  match (request, outcome) with
  | Open_transfer, _ | _, Unknown -> abandon r n request
  | Open_command (id, command), Succeeded -> r.observe (Did (n, Done (id, command, i, t)))
  | Open_command (id, command), Was_rejected -> r.observe (Did (n, Reject (id, Command command)))
  | Open_change own, Succeeded ->
      require
        (Option.fold ~none:false ~some:(completes_change r n (i, t)) own)
        "Change: a change is done only once its own entry is committed"
  | Open_change own, Was_rejected -> require (own = None) "Change: a change that has been appended is never rejected"
  | Open_read (read, bounds), Succeeded -> finish_read r n read bounds ~index:i ~applied ~lease_end
  | Open_read (read, _), Was_rejected -> r.observe (Did (n, Reject (read.asked, Query 0)))

let observe_packet r { source; packet_term; payload; _ } =
  match payload with
  | Body content -> r.observe (Sent { sender = source; message_term = packet_term; content })
  | Snapshot (i, t) -> r.observe (SentSnapshot (source, packet_term, i, t))
  | Read_request _ | Read_reply _ | Timeout_now | Other -> ()

(* Notes writes and handovers. A message whose write is complete, or was never issued, leaves at once. *)
let issue host effect =
  match effect with
  | Saves_ballot (id, _) | Appends (id, _) | Truncates (id, _) ->
      require (id > host.last_write) "Disk: the ids of writes must increase";
      host.last_write <- id;
      Hashtbl.replace host.incomplete id ();
      effect
  | Sends (write, packet) ->
      if packet.payload = Timeout_now then host.handover_term <- max host.handover_term packet.packet_term;
      if Hashtbl.mem host.incomplete write then effect else Sends (0, packet)
  | _ -> effect

(* [before] is the node's state in the model before the step. *)
let observe_effect r host before (after : Reader.status) =
  let n = after.id in
  let x = Judge.node r.c.judge n in
  let save_entries id last entries =
    r.observe (Disk (n, SavesEntries (id, last - List.length entries, entries)));
    let next = up_to (last + 1) before.log in
    require
      (last_index next <= last || not (holds x.log (last + 1) (last_term next)))
      "Disk: the write removes an entry that the node keeps"
  in
  function
  | Sends (0, packet) -> observe_packet r packet
  | Sends (write, packet) -> host.unsent <- (write, packet) :: host.unsent
  | Saves_ballot (id, ballot) ->
      host.last_ballot <- id;
      r.observe (Disk (n, SavesBallot (id, ballot)))
  | Appends (id, entries) -> save_entries id (last_index entries) entries
  | Truncates (id, last) -> save_entries id last []
  | Installs last ->
      require
        (Option.map (fun (_, k) -> (last_index k, last_term k)) x.installing = Some last)
        "Install: a node installs only a snapshot that its leader sent";
      host.ballot_before_install <- host.last_ballot
  | Uses config -> observe_config r n config
  | Commits entries -> r.observe (Committed (n, entries))
  | Applies (first, last) -> r.observe (Did (n, Apply (first, last)))
  | Has_lease until -> if r.gap_state = None && now r < until then r.observe (HoldsLease (n, until))
  | Finishes { request; outcome; at; lease_end } ->
      (match Hashtbl.find_opt host.open_requests request with
      | Some found -> finish r after found outcome at lease_end
      | None -> refuse "observation Outcome: the request was never made, or already has an outcome");
      Hashtbl.remove host.open_requests request

let step r ({ after; input; effects; _ } as step) =
  let n = after.id in
  let host = try Hashtbl.find r.hosts n with Not_found -> fail "a node takes a step before it starts" in
  if not (disk_of (Judge.state r.c.judge) n).is_recorded then fail "a node takes a step in a gap of its recording";
  let before = Judge.node r.c.judge n in
  let open_request id request =
    if Hashtbl.mem host.open_requests id then fail "two open requests have the same id";
    Hashtbl.add host.open_requests id request
  in
  let asked = ref None and proposals = ref [] and released = ref [] in
  let invoke operation =
    let id = Judge.reads_asked r.c.judge in
    r.observe (Did (n, Invoke (id, operation)));
    id
  in
  (match (input, r.gap_state) with
  | Read request, _ ->
      let read = { Cluster.asked = invoke (Query 0); confirmation = None; unchecked = false } in
      open_request request (Open_read (read, lease_bounds r host n));
      asked := Some read
  | Proposals batch, _ ->
      List.iter
        (fun (request, command) ->
          let id = invoke (Command command) in
          open_request request (Open_command (id, command));
          proposals := (id, command) :: !proposals)
        batch
  | Transfer request, _ -> open_request request Open_transfer
  | Write_done id, _ ->
      r.observe (Disk (n, Completed id));
      Hashtbl.remove host.incomplete id;
      let free, unsent = List.partition (fun (write, _) -> write = id) host.unsent in
      host.unsent <- unsent;
      released := free
  | Write_failed id, _ ->
      r.observe (Disk (n, Failed id));
      host.unsent <- List.filter (fun (write, _) -> write < id) host.unsent
  | Installed true, _ -> (
      match before.installing with
      | Some (_, snapshot) -> r.observe (Disk (n, Replaced (host.ballot_before_install, snapshot)))
      | None -> refuse "observation Install: no installation is under way")
  | Installed false, _ ->
      Option.iter (fun (t, k) -> Hashtbl.replace host.failed_installs (last_index k, last_term k) t) before.installing
  | Received packet, Some g ->
      if packet.payload <> Other && packet.payload <> Timeout_now && not (Hashtbl.mem r.hosts packet.source) then
        outside "the recording of node %s is missing" packet.source;
      reconstruct (fun () -> Gaps.explain g packet)
  | _ -> ());
  let effects = List.rev (List.fold_left (fun earlier effect -> issue host effect :: earlier) [] effects) in
  Translator.step r.c { step with effects } !asked (List.rev !proposals);
  r.observe (Status (n, after.seen));
  List.iter (fun (_, packet) -> observe_packet r packet) !released;
  let log = (Judge.node r.c.judge n).log in
  let is_own e = before.role = Leader && e.entry_term = before.term in
  (match (input, List.filter is_own (changes_after (last_index before.log) log)) with
  | Change request, (([] | [ _ ]) as own) -> open_request request (Open_change (List.nth_opt own 0))
  | _, own -> require (List.for_all (leaves_joint r log) own) "Change: the new configuration was not requested");
  List.iter (observe_effect r host before after) effects;
  r.observe (Applied (n, after.applied));
  totals.steps <- totals.steps + 1

let ends_early = "the steps end in the middle of the run; the program that prints them has probably crashed"

let unended () = fail "a run begins before the previous one has ended"

let rec skip_rest () =
  match next () with End _ | End_of_stream -> () | Run _ | Session_log _ -> unended () | _ -> skip_rest ()

(* Consumes the records of one run, up to and including its end. *)
let check ~may_have_gaps =
  let r = create ~may_have_gaps in
  let rec loop () =
    let record = next () in
    let continue_after work where =
      match work () with
      | () -> loop ()
      | exception Judge.Refusal { rule; details } -> skip_rest (); Refused_run { where = where (); rule; details }
      | exception Outside_assumptions reason -> skip_rest (); Outside_run reason
    in
    match (record, r.gap_state) with
    | Time { micros; lease_micros }, _ -> continue_after (fun () -> pass_time r micros lease_micros) (fun () -> "time")
    | Start s, _ ->
        continue_after (fun () -> start r s) (fun () -> "restart of node " ^ node_name s.state.id)
    | Step s, _ ->
        continue_after
          (fun () -> step r s)
          (fun () -> Printf.sprintf "step %d of node %s" s.number (node_name s.after.id))
    | Gap (n, restart), Some g ->
        if not (Hashtbl.mem r.hosts n) then fail "a node has a gap before it starts";
        totals.gaps <- totals.gaps + 1;
        r.observe (Disk (n, Unrecorded));
        Gaps.begin_gap g n restart;
        loop ()
    | End Complete, _ -> if Hashtbl.length r.hosts = 0 then fail "a run has no nodes" else Accepted_run
    | End (Stopped reason), _ -> Stopped_run reason
    | End (Outside reason), _ -> Outside_run reason
    | End_of_stream, _ -> Stopped_run ends_early
    | Gap _, None -> fail "only recordings may have gaps"
    | (Run _ | Session_log _), _ -> unended ()
  in
  loop ()
