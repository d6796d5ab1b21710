open Proved

type t = { founders : configuration; duration : int; mutable state : checked; mutable proposed : int }
type witness = t

exception Refusal of { rule : string; details : string list }

let create founders duration =
  let judge = { founders; duration; state = unchecked; proposed = 0 } in
  (judge, judge)

let state judge = judge.state
let protocol judge = judge.state.model.protocol
let node judge n = node_of judge.state.model n
let reads_asked judge = (protocol judge).raft.reads_asked
let counts = Array.make (Array.length Names.kinds) 0
let count kind = counts.(kind) <- counts.(kind) + 1

let count_event before after event =
  count (Names.kind event);
  match event with
  | Act (n, Timed (Raft (Receive { content = AppendEntries (_, _, _ :: _, _); _ }))) ->
      let old = (node_of before n).log in
      if not (holds (node_of after n).log (last_index old) (last_term old)) then count Names.truncation
  | Did (n, Timed (Raft (Crash _))) ->
      let x = node_of before n in
      if x.log_queue <> [] || x.ballot_queue <> [] then count Names.lost_write
  | _ -> ()

let refuse judge event rule =
  let n =
    match event with
    | Act (n, _) | Did (n, _) | Disk (n, _) | Status (n, _) | UsesConfig (n, _) | Committed (n, _) | Applied (n, _)
    | Sent { sender = n; _ } | SentSnapshot (n, _, _, _) | HoldsLease (n, _) -> n
  in
  let x = node judge n in
  let model =
    Printf.sprintf "model: node %s has %s; on disk term %d, log %s" (Reader.node_name n) (Names.status (status_of x))
      x.disk_ballot.ballot_term (Names.position x.disk_log)
  in
  let disk =
    match event with
    | Status _ when not (disk_agrees x (disk_of judge.state n)) ->
        [ "disk: the writes that the host has completed leave another ballot or other entries than the model has" ]
    | _ -> []
  in
  raise (Refusal { rule; details = ("event: " ^ Names.event event) :: model :: disk })

(* This limit on consecutive actions stops the translator from counting up to an absurd number in the input. *)
let proposed_max = 2_000_000

let observe judge event =
  judge.proposed <- (match event with Act _ -> judge.proposed + 1 | _ -> 0);
  if judge.proposed > proposed_max then Reader.fail "a step up to this line needs too many actions of the model";
  match check_event judge.founders judge.duration judge.state event with
  | Accepted state ->
      count_event judge.state.model state.model event;
      judge.state <- state
  | GuardFails guard -> refuse judge event ("guard " ^ Names.guard guard)
  | Disagrees -> refuse judge event ("observation " ^ Names.kinds.(Names.kind event) ^ ": the model disagrees")

let propose judge n action = observe judge (Act (n, action))
