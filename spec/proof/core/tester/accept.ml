(* Finds actions of Host.v that explain a simulated run. Only the extracted [act] decides whether they are allowed.

   The calls of the core do not show what a failed write or a crash has left on the disk, until the node starts again.
   So the search first follows every possible disk of each node, and keeps the choices that lead to its next start. *)
open Core
open Compare

exception Refused of string

(* Returns the position of the first element that passes the test. *)
let position_of test l =
  let rec search i = function [] -> None | a :: rest -> if test a then Some i else search (i + 1) rest in
  search 0 l

let host c n = (server_of c n).host_of
let same a b = compare a b = 0
let rec times count a = if count <= 0 then [] else a :: times (count - 1) a
let flushes_through h id =
  times (match position_of (fun (w, _) -> Big.equal w id) h.queue with Some i -> i + 1 | None -> 0) Flush
let parts_of = function PutBallot _ -> 1 | PutEntries (_, entries) -> List.length entries + 1
let run_actions c n actions = List.fold_left (fun c a -> Option.bind c (fun c -> act c n a)) (Some c) actions

let snapshot_actions c n index =
  if Big.gt index (size (host c n).disk.saved_snapshot.items) then [ StoreSnapshot index ] else []

let installation_actions c n empties_log =
  match (host c n).install with
  | Asked (p, earlier) -> (
      let flushes = match List.rev earlier with last :: _ -> flushes_through (host c n) last | [] -> [] in
      match position_of (fun s -> same (end_of s) p) c.snapshots with
      | Some i -> [ flushes @ [ StoreInstallation (i, empties_log) ] ]
      | None -> [])
  | _ -> []

(* Returns the alternative ways in which the host of node n may have come to give it this input. *)
let explanations c n input =
  let h = host c n and now = input.input_now in
  match input.input_event with
  | Event_WriteDone { input_WriteDone_write_id = id } -> [ flushes_through h id @ [ Tell input ] ]
  | Event_WriteFailed { input_WriteFailed_write_id = id } -> (
      match position_of (fun (w, _) -> Big.equal w id) h.queue with
      | None -> [ [ Fail (id, List.length h.queue, 0, now) ] ]
      | Some i ->
          let torn parts = times i Flush @ [ Fail (id, 0, parts + 1, now) ] in
          let written later = times (i + later + 1) Flush @ [ Fail (id, 0, 0, now) ] in
          ([ Fail (id, i, 0, now) ] :: List.init (parts_of (snd (List.nth h.queue i))) torn)
          @ List.init (List.length h.queue - i) written)
  | Event_SnapshotTaken { input_SnapshotTaken_index = index; input_SnapshotTaken_ok = true } ->
      [ snapshot_actions c n index @ [ Tell input ] ]
  | Event_SnapshotInstalled { input_SnapshotInstalled_ok = ok } ->
      List.map (fun actions -> actions @ [ Tell input ]) ((if ok then [] else [ [] ]) @ installation_actions c n ok)
  | _ -> [ [ Tell input ] ]

(* Returns a way in which node n may have stopped, if it was running, and then started in state x. *)
let restarts c n durable x =
  let snapshot = durable.durableState_snapshot in
  let boot = Boot (x.state_options, x.state_start, log_base_index x.state_log, snapshot.snapshot_bytes) in
  let index = snapshot.snapshot_last_included.logPosition_index in
  let leads_to_x actions =
    match run_actions c n actions with Some z -> same (up z n) (Some x) | None -> false
  in
  let crashes before =
    match run_actions c n before with
    | None -> []
    | Some y ->
        let queue = (host y n).queue in
        let after flushes parts = before @ times flushes Flush @ [ PowerOff parts; boot ] in
        List.concat (List.mapi (fun i (_, w) -> List.init (parts_of w) (after i)) queue)
        @ [ after (List.length queue) 0 ]
  in
  let ways =
    if up c n = None then [ [ boot ] ]
    else
      let installations = installation_actions c n true @ installation_actions c n false in
      List.concat_map crashes (snapshot_actions c n index :: installations)
  in
  Option.to_list (List.find_opt leads_to_x ways)

let node_of = function Started (_, x) | Stepped (_, x) -> x.state_id

let ways c = function
  | Started (durable, x) -> restarts c x.state_id durable x
  | Stepped ({ input_event = Event_Receive { input_Receive_message = m }; input_now }, _) ->
      List.map (fun i -> [ Deliver (i, input_now) ]) (Option.to_list (position_of (same m) c.sent))
  | Stepped (input, x) -> explanations c x.state_id input

let refuse number call why =
  let n = node_of call and what = match call with Started _ -> "start" | Stepped _ -> "step" in
  raise (Refused (Printf.sprintf "call %d, a %s of node %s: %s" number what (Big.to_string n.nodeId_number) why))

let candidates_max = 200

(* Returns, for each node, which of the [ways] to take for each of its calls. Each node is followed in a cluster of its
   own, in which every message that it receives was sent. *)
let search first calls =
  let candidates = Hashtbl.create 8 and snapshots = ref [] in
  let follow number call =
    let n = node_of call in
    let sent =
      match call with Stepped ({ input_event = Event_Receive r; _ }, _) -> [ r.input_Receive_message ] | _ -> []
    in
    let successors (server, choices) =
      let c = { servers = [ (n, server) ]; sent; snapshots = !snapshots; starts = [] } in
      let successor i actions =
        match run_actions { c with snapshots = !snapshots } n actions with
        | None -> None
        | Some z ->
            snapshots := z.snapshots;
            Some (server_of z n, i :: choices)
      in
      List.filter_map Fun.id (List.mapi successor (ways c call))
    in
    let writes (server, _) = (server.host_of.disk, server.host_of.queue) in
    let add kept candidate =
      let is_known = List.exists (fun other -> same (writes other) (writes candidate)) kept in
      if is_known || List.length kept >= candidates_max then kept else kept @ [ candidate ]
    in
    let before = Option.value (Hashtbl.find_opt candidates n) ~default:[ (server_of first n, []) ] in
    match List.fold_left add [] (List.concat_map successors before) with
    | [] -> refuse number call "no action of the host explains it"
    | after -> Hashtbl.replace candidates n after
  in
  List.iteri follow calls;
  let choices = Hashtbl.create 8 in
  let oldest_first found = Queue.of_seq (List.to_seq (List.rev (snd (List.hd found)))) in
  Hashtbl.iter (fun n found -> Hashtbl.add choices n (oldest_first found)) candidates;
  choices

(* The founders are the nodes that first start from the disk that Founding makes. *)
let first_cluster calls =
  let founded = function
    | Started (d, x) ->
        let c = d.durableState_snapshot.snapshot_configuration.configurationEntry_configuration in
        if c.configuration_voters.nodeSet_ids_ <> [] && same (founding c) (Done d) then Some (c, x.state_id) else None
    | Stepped _ -> None
  in
  match List.filter_map founded calls with
  | [] -> raise (Refused "no node is a founder")
  | (c, _) :: _ as founders -> new_cluster c (List.sort_uniq compare (List.map snd founders))

let run calls =
  let first = first_cluster calls in
  let choices = search first calls in
  let replay (number, c) call =
    let n = node_of call and (Started (_, x) | Stepped (_, x)) = call in
    match Option.bind (List.nth_opt (ways c call) (Queue.pop (Hashtbl.find choices n))) (run_actions c n) with
    | Some z when same (up z n) (Some x) -> (number + 1, z)
    | _ -> refuse number call "the host does not allow it"
  in
  ignore (List.fold_left replay (0, first) calls)
