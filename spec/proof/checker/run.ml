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

(* A request has the model's id. The model has no requests for membership changes and transfers. *)
type open_request = Open_read of Cluster.read | Open_command of int * int | Open_other

(* A host is what the observations have shown of one life of a node. *)
type host = {
  open_requests : (int, open_request) Hashtbl.t; (* The key is the core's request id. *)
  mutable unsent : (int * packet) list; (* Each message waits for a write. *)
  mutable last_ballot : int; (* This is the id of the latest write of a ballot. *)
  mutable ballot_before_install : int;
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
  | Open_read { asked = id; _ } | Open_command (id, _) -> r.observe (Did (n, Abandon id))
  | Open_other -> ()

let start r { state = { id = n; seen; applied; _ }; start_config; tail } =
  (match Hashtbl.find_opt r.hosts n with
  | Some host -> Hashtbl.iter (fun _ -> abandon r n) host.open_requests
  | None ->
      if seen.seen_last_index > 0 || seen.seen_vote <> None then
        outside "node %s begins with a log or a vote of unknown origin" n;
      if seen.seen_term > 0 then Cluster.act r.c n (UpdateTerm seen.seen_term));
  Hashtbl.replace r.hosts n
    { open_requests = Hashtbl.create 16; unsent = []; last_ballot = 0; ballot_before_install = 0 };
  Option.iter (fun g -> reconstruct (fun () -> Gaps.end_gap g n seen)) r.gap_state;
  Cluster.prepare_restart r.c n seen;
  r.observe (Did (n, Timed (Raft (Crash seen.seen_commit))));
  (* A snapshot is assumed to hold the entries that it replaces. *)
  let snapshot = up_to (seen.seen_last_index - List.length tail) (Judge.node r.c.judge n).disk_log in
  r.observe (Disk (n, Recovered ({ ballot_term = seen.seen_term; ballot_vote = seen.seen_vote }, tail @ snapshot)));
  Option.iter (fun g -> Gaps.begin_life g n) r.gap_state;
  r.observe (Status (n, seen));
  r.observe (Applied (n, applied));
  observe_config r n start_config

let finish r ({ id = n; applied; _ } : Reader.status) request outcome (i, t) lease_end =
  match (request, outcome) with
  | Open_other, _ | _, Unknown -> abandon r n request
  | Open_command (id, command), Succeeded -> r.observe (Did (n, Done (id, command, i, t)))
  | Open_command (id, command), Was_rejected -> r.observe (Did (n, Reject (id, Command command)))
  | Open_read read, Was_rejected -> r.observe (Did (n, Reject (read.asked, Query 0)))
  | Open_read _, Succeeded when lease_end > 0 && r.gap_state <> None ->
      totals.lease_reads <- totals.lease_reads + 1;
      abandon r n request
  | Open_read _, Succeeded when lease_end > 0 && lease_end <= now r ->
      (* The node may have paused after it read its clock. The host must ask for such a read again (core/effect.h). *)
      totals.late_reads <- totals.late_reads + 1;
      abandon r n request
  | Open_read { unchecked = true; _ }, Succeeded when r.gap_state <> None ->
      totals.reads_in_gaps <- totals.reads_in_gaps + 1;
      abandon r n request
  | Open_read read, Succeeded ->
      if lease_end = 0 then Translator.insist_on_read r.c n read applied;
      r.observe (Did (n, Return (read.asked, 0, applied)))

let observe_packet r { source; packet_term; payload; _ } =
  match payload with
  | Body content -> r.observe (Sent { sender = source; message_term = packet_term; content })
  | Snapshot (i, t) -> r.observe (SentSnapshot (source, packet_term, i, t))
  | Read_request _ | Read_reply _ | Timeout_now | Other -> ()

let observe_effect r host (after : Reader.status) =
  let n = after.id in
  function
  | Sends (0, packet) -> observe_packet r packet
  | Sends (write, packet) -> host.unsent <- (write, packet) :: host.unsent
  | Saves_ballot (id, ballot) ->
      host.last_ballot <- id;
      r.observe (Disk (n, SavesBallot (id, ballot)))
  | Appends (id, entries) -> r.observe (Disk (n, SavesEntries (id, last_index entries - List.length entries, entries)))
  | Truncates (id, last) -> r.observe (Disk (n, SavesEntries (id, last, [])))
  | Installs _ -> host.ballot_before_install <- host.last_ballot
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
  let asked = ref None and proposals = ref [] and released = ref [] in
  let invoke operation =
    let id = Judge.reads_asked r.c.judge in
    r.observe (Did (n, Invoke (id, operation)));
    id
  in
  (match (input, r.gap_state) with
  | Read request, _ ->
      let read = { Cluster.asked = invoke (Query 0); confirmation = None; unchecked = false } in
      Hashtbl.replace host.open_requests request (Open_read read);
      asked := Some read
  | Proposals batch, _ ->
      List.iter
        (fun (request, command) ->
          let id = invoke (Command command) in
          Hashtbl.replace host.open_requests request (Open_command (id, command));
          proposals := (id, command) :: !proposals)
        batch
  | Other_request request, _ -> Hashtbl.replace host.open_requests request Open_other
  | Write_done id, _ ->
      r.observe (Disk (n, Completed id));
      let free, unsent = List.partition (fun (write, _) -> write = id) host.unsent in
      host.unsent <- unsent;
      released := free
  | Write_failed id, _ ->
      r.observe (Disk (n, Failed id));
      host.unsent <- List.filter (fun (write, _) -> write < id) host.unsent
  | Installed true, _ ->
      Option.iter
        (fun (_, snapshot) -> r.observe (Disk (n, Replaced (host.ballot_before_install, snapshot))))
        (Judge.node r.c.judge n).installing
  | Received packet, Some g ->
      if packet.payload <> Other && packet.payload <> Timeout_now && not (Hashtbl.mem r.hosts packet.source) then
        outside "the recording of node %s is missing" packet.source;
      reconstruct (fun () -> Gaps.explain g packet)
  | _ -> ());
  Translator.step r.c step !asked (List.rev !proposals);
  r.observe (Status (n, after.seen));
  List.iter (fun (_, packet) -> observe_packet r packet) !released;
  List.iter (observe_effect r host after) effects;
  r.observe (Applied (n, after.applied));
  totals.steps <- totals.steps + 1

let ends_early = "the steps end in the middle of the run; the program that prints them has probably crashed"

let rec skip_rest () = match next () with End _ | End_of_stream -> () | _ -> skip_rest ()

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
        totals.gaps <- totals.gaps + 1;
        r.observe (Disk (n, Unrecorded));
        Gaps.begin_gap g n restart;
        loop ()
    | End Complete, _ -> Accepted_run
    | End (Stopped reason), _ -> Stopped_run reason
    | End (Outside reason), _ -> Outside_run reason
    | End_of_stream, _ -> Stopped_run ends_early
    | Gap _, None -> fail "only recordings may have gaps"
    | (Run _ | Session_log _), _ -> fail "a run begins before the previous one has ended"
  in
  loop ()
