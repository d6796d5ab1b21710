(* The translator's bookkeeping for one run, and short sequences of actions that it uses in several places.

   Nothing here is trusted: a wrong action is refused by the model, or leads to a state that an observation refuses. *)
open Proved

(* [last_item] is the write's last entry in the model's queue. For a truncation, it is the entry that caused it. *)
type log_write = { write_id : int; last_item : (int * entry) option; truncates : bool; mutable is_done : bool }

type read = { asked : int; mutable confirmation : message option; mutable unchecked : bool }

(* What the translator remembers of one life of a node. *)
type life = {
  mutable ballot_writes : (int * ballot) list; (* Oldest first. *)
  mutable log_writes : log_write list; (* Oldest first. *)
  mutable held : (int * ballot * message) list; (* Messages that wait for the write of a ballot, newest first. *)
  mutable doubtful : (ballot * message) list; (* Messages whose write was void and yet reported as done. *)
  mutable proposals : (int * int) list; (* These are the ids and commands that the current step may append. *)
  mutable offered : message option; (* The latest snapshot that the node was offered. *)
  mutable waiting : (read * bool) list; (* Reads at a leader that have no round yet; true for its own. *)
  mutable confirming : (read * int * int) list; (* A leader's own reads, with their read index and round. *)
  rounds : (int, int) Hashtbl.t; (* The round of each read that this node has begun as leader of its term. *)
}

type t = {
  judge : Judge.t;
  founders : configuration;
  clocks : timing;
  lives : (int, life) Hashtbl.t;
  leaders : (int, int) Hashtbl.t; (* By term. *)
  snapshots : (int * int, message) Hashtbl.t; (* By term and index. *)
  snapshots_sent : (int, Reader.position list) Hashtbl.t; (* The latest ones of each node. *)
  probes : (int * int, message) Hashtbl.t; (* Empty AppendEntries, by term and previous index. *)
  forwarded : (int * (int * int), read) Hashtbl.t; (* By follower and the key of its request. *)
  mutable on_transmit : message -> unit;
  mutable on_leadership_end : int -> unit;
}

let create judge founders duration =
  let table () = Hashtbl.create 16 in
  { judge; founders; clocks = true_clocks duration; lives = table (); leaders = table (); snapshots = table ();
    snapshots_sent = table (); probes = table (); forwarded = table (); on_transmit = ignore;
    on_leadership_end = ignore }

let begin_life c n =
  Hashtbl.replace c.lives n
    { ballot_writes = []; log_writes = []; held = []; doubtful = []; offered = None; waiting = []; confirming = [];
      proposals = []; rounds = Hashtbl.create 16 }

let life c n =
  if not (Hashtbl.mem c.lives n) then begin_life c n;
  Hashtbl.find c.lives n

let node c n = Judge.node c.judge n
let propose c n action = Judge.propose c.judge n action
let act c n action = propose c n (Timed (Raft action))
let leads c n = (node c n).role = Leader
let holds_position log (i, t) = holds log i t
let position log = (last_index log, last_term log)

(* ---- Messages ---- *)

let create_message c n content =
  act c n (Send content);
  { sender = n; message_term = (node c n).term; content }

let transmit c message =
  act c message.sender (Transmit message);
  c.on_transmit message

let send c n content =
  let message = create_message c n content in
  transmit c message;
  message

let send_to_self c n content = act c n (Receive (send c n content))

(* ---- Disk ---- *)

let write_ballots_up_to c n ballot =
  if List.mem ballot (node c n).ballot_queue then
    while (node c n).disk_ballot <> ballot do act c n WriteBallot done

(* Writes queued entries up to and including [item], which is compared by identity. If [torn] is true, only the
   truncation of [item] happens. *)
let write_entries_up_to c n ~torn item =
  let rec loop () =
    let oldest = List.hd (node c n).log_queue in
    act c n (WriteEntry (torn && oldest == item));
    if oldest != item then loop ()
  in
  if List.memq item (node c n).log_queue then loop ()

(* A host may carry out a void write and send the messages that waited for it, or drop both. Such a message is
   transmitted once its ballot is on disk anyway, or once its arrival shows that the write was carried out. *)
let transmit_doubtful c n =
  let life = life c n in
  let waiting, free = List.partition (fun (ballot, _) -> List.mem ballot (node c n).ballot_queue) life.doubtful in
  life.doubtful <- waiting;
  List.iter (fun (_, message) -> transmit c message) free

let resolve_doubt c message =
  let n = message.sender in
  Option.iter
    (fun (ballot, _) ->
      write_ballots_up_to c n ballot;
      transmit_doubtful c n)
    (List.find_opt (fun (_, other) -> other = message) (life c n).doubtful)

(* ---- Roles ---- *)

(* A follower may finish an installation after its sender was elected again, and then acknowledges it in the new term.
   The model wants a consistency check in that term first, so the translator supplies an empty AppendEntries. *)
let probe c leader (i, t) =
  let x = node c leader in
  if x.role = Leader && holds x.log i t && not (Hashtbl.mem c.probes (x.term, i)) then
    Hashtbl.replace c.probes (x.term, i) (send c leader (AppendEntries (i, t, [], 0)))

(* Must be called before any action that may end a leadership. *)
let end_leadership c n =
  if leads c n then begin
    List.iter (probe c n) (Option.value ~default:[] (Hashtbl.find_opt c.snapshots_sent n));
    c.on_leadership_end n;
    let life = life c n in
    life.waiting <- [];
    life.confirming <- [];
    Hashtbl.reset life.rounds
  end

let update_term c n t =
  end_leadership c n;
  act c n (UpdateTerm t)

let campaign c n t =
  end_leadership c n;
  if t - 1 > (node c n).term then act c n (UpdateTerm (t - 1));
  act c n Campaign

let become_leader c n =
  let x = node c n in
  if x.disk_ballot = { ballot_term = x.term; ballot_vote = Some n } then send_to_self c n (Vote n);
  act c n BecomeLeader;
  Hashtbl.replace c.leaders x.term n

let append c n entry =
  let life = life c n and command = entry.command - 1 in
  match life.proposals with
  | _ when command >= 0 && not (disk_of (Judge.state c.judge) n).is_recorded ->
      let id = Judge.reads_asked c.judge in
      List.iter (propose c n) [ Invoke (id, Command command); Propose (id, command); Abandon id ]
  | (id, proposed) :: rest when proposed = command ->
      life.proposals <- rest;
      propose c n (Propose (id, command))
  | _ -> act c n (Append (entry.command, entry.change))

let snapshots_remembered = 8

let send_snapshot c n ((i, t) as last) =
  let x = node c n in
  if not (Hashtbl.mem c.snapshots (x.term, i)) then begin
    (* A snapshot that ends elsewhere than the log does is proposed as such, so that the model refuses it. *)
    let contents =
      if holds x.log i t then up_to i x.log else [ { index = i; entry_term = t; command = 0; change = None } ]
    in
    Hashtbl.replace c.snapshots (x.term, i) (send c n (InstallSnapshot contents));
    let earlier = Option.value ~default:[] (Hashtbl.find_opt c.snapshots_sent n) in
    Hashtbl.replace c.snapshots_sent n (last :: List.filteri (fun k _ -> k + 1 < snapshots_remembered) earlier)
  end

(* ---- Restarts ---- *)

(* Delivers a snapshot of the node's term again. If the log has come to cover it, only the commit index changes. *)
let resume_install c n last =
  let x = node c n in
  match Hashtbl.find_opt c.snapshots (x.term, fst last) with
  | Some ({ content = InstallSnapshot snapshot; _ } as offer) ->
      act c n AbortInstall;
      act c n (if holds_position x.log last then Receive offer else BeginInstall (offer.sender, x.term, snapshot))
  | _ -> ()

(* Returns the WriteEntry actions after which a crash leaves the log that [seen] describes, if there are any. *)
let writes_before_crash x seen =
  let goal = (seen.seen_last_index, seen.seen_last_term) in
  let fits disk queue = position disk = goal && List.for_all (fun (_, e) -> seen.seen_commit < e.index) queue in
  let rec search disk queue writes =
    if fits disk queue then Some writes
    else
      match queue with
      | [] -> None
      | (_, e) :: rest ->
          if fits (up_to (e.index - 1) disk) queue then Some (WriteEntry true :: writes)
          else search (put disk e) rest (WriteEntry false :: writes)
  in
  Option.map List.rev (search x.disk_log x.log_queue [])

(* Lets as many of the queued writes reach the disk as the restarted node has found there. *)
let prepare_restart c n seen =
  end_leadership c n;
  write_ballots_up_to c n { ballot_term = seen.seen_term; ballot_vote = seen.seen_vote };
  transmit_doubtful c n;
  let x = node c n in
  (match (x.installing, writes_before_crash x seen) with
  | Some (_, snapshot), _ when last_index snapshot = seen.seen_commit -> act c n FinishInstall
  | _, Some writes -> List.iter (act c n) writes
  | _, None -> ());
  begin_life c n
