(* Parses the stream of steps that tests/raft/proof/step_writer.cc prints. README.md describes the format. *)
open Proved

exception Malformed of string

type position = int * int (* An index and a term. *)

type status = {
  id : int;
  seen : Proved.status;
  is_candidate : bool;
  durable : int;
  applied : int;
  leader_round : int;
  halted : bool;
}

type payload =
  | Other
  | Timeout_now
  | Body of body
  | Snapshot of position
  | Read_request of (int * int)
  | Read_reply of (int * int) * int

type packet = { source : int; dest : int; packet_term : int; payload : payload }

type input =
  | No_input
  | Received of packet
  | Write_done of int
  | Write_failed of int
  | Installed of bool
  | Read of int
  | Proposals of (int * int) list (* Each proposal is a request id and a size. *)
  | Change of int
  | Transfer of int

type outcome = Succeeded | Was_rejected | Unknown

type effect =
  | Sends of int * packet (* The write that the message waits for, or 0. *)
  | Saves_ballot of int * ballot
  | Appends of int * entries
  | Truncates of int * int
  | Applies of int * int
  | Has_lease of int
  | Installs of position
  | Uses of configuration
  | Commits of entries
  | Finishes of { request : int; outcome : outcome; at : position; lease_end : int }

type start = { state : status; start_config : configuration; tail : entries }
type step = { number : int; after : status; input : input; effects : effect list }
type ending = Complete | Stopped of string | Outside of string

type record =
  | Run of { name : string; may_have_gaps : bool }
  | Session_log of string
  | Time of { micros : int; lease_micros : int }
  | Start of start
  | Step of step
  | Gap of int * start option
  | End of ending
  | End_of_stream

(* ---- Characters and numbers ---- *)

(* The buffer begins with a line break, so that the first line is like every other. *)
let buffer = Bytes.make 65536 '\n'
let filled = ref 1
let offset = ref 0
let line = ref 0
let fail what = raise (Malformed (Printf.sprintf "line %d of the steps: %s" !line what))
let end_of_input = '\000'

let peek () =
  if !offset = !filled then begin
    filled := input stdin buffer 0 (Bytes.length buffer);
    offset := 0
  end;
  if !filled = 0 then end_of_input else Bytes.unsafe_get buffer !offset

let number_max = 1 lsl 60

let number () =
  if peek () <> ' ' then fail "a number is missing";
  incr offset;
  let rec digits value count =
    match peek () with
    | '0' .. '9' as c ->
        if value > number_max / 10 then fail "a number is larger than 2^60";
        incr offset;
        digits ((value * 10) + Char.code c - Char.code '0') (count + 1)
    | _ -> if count = 0 then fail "a number is missing" else value
  in
  digits 0 0

let text () =
  let words = Buffer.create 64 in
  while peek () <> '\n' && peek () <> end_of_input do
    if Buffer.length words < 4096 then Buffer.add_char words (peek ());
    incr offset
  done;
  String.trim (Buffer.contents words)

(* Moves to the next line that is not empty, and returns its first character. *)
let tag () =
  if peek () <> '\n' && peek () <> end_of_input then fail "the line is longer than its record";
  while peek () = '\n' do
    incr offset;
    incr line
  done;
  let c = peek () in
  if !filled > 0 then incr offset;
  c

(* ---- Values ---- *)

let flag () = number () <> 0

let pair () =
  let first = number () in
  (first, number ())

(* Reads a count and that many items, and returns the items in reverse order. *)
let reversed_list item =
  let rec more count items = if count = 0 then items else more (count - 1) (item () :: items) in
  more (number ()) []

let node () =
  let number, incarnation = pair () in
  if number lsr 28 <> 0 || incarnation lsr 32 <> 0 then fail "a node's number is 2^28 or more";
  (number lsl 32) lor incarnation

let node_name n =
  if n land 0xffffffff = 0 then string_of_int (n lsr 32) else Printf.sprintf "%d.%d" (n lsr 32) (n land 0xffffffff)

let optional_node () = match node () with 0 -> None | n -> Some n

let configuration () =
  let voters = List.rev (reversed_list node) in
  { voters; outgoing = List.rev (reversed_list node) }

let entry () =
  let index, entry_term = pair () in
  let command = number () in
  { index; entry_term; command; change = (if flag () then Some (configuration ()) else None) }

let packet () =
  let source = node () in
  let dest = node () in
  let packet_term = number () in
  let payload =
    match number () with
    | 0 -> Other
    | 1 -> let i, t = pair () in Body (RequestVote (i, t))
    | 2 -> Body (Vote dest)
    | 3 ->
        let i, t = pair () in
        let commit = number () in
        Body (AppendEntries (i, t, reversed_list entry, commit))
    | 4 -> Snapshot (pair ())
    | 5 -> Body (Ack (number ()))
    | 6 -> let commit, round = pair () in Body (Heartbeat (dest, commit, round))
    | 7 -> Body (HeartbeatAck (number ()))
    | 8 -> Read_request (pair ())
    | 9 -> let key = pair () in Read_reply (key, number ())
    | 10 -> Timeout_now
    | kind -> fail (Printf.sprintf "%d is not a kind of message" kind)
  in
  { source; dest; packet_term; payload }

let status () =
  let id = node () in
  let seen_term = number () in
  let seen_vote = optional_node () in
  let role = number () in
  let seen_last_index, seen_last_term = pair () in
  let seen_commit, seen_commit_term = pair () in
  let durable, applied = pair () in
  let leader_round = number () in
  let seen =
    { seen_term; seen_vote; seen_leader = role = 2; seen_last_index; seen_last_term; seen_commit; seen_commit_term }
  in
  { id; seen; is_candidate = role = 1; durable; applied; leader_round; halted = flag () }

let start () =
  let state = status () in
  let start_config = configuration () in
  { state; start_config; tail = reversed_list entry }

let step () =
  let step_number = number () in
  let after = status () in
  let rec lines input effects =
    let effect e = lines input (e :: effects) in
    let given i = if input = No_input then lines i effects else fail "a step has two inputs" in
    match tag () with
    | '.' -> { number = step_number; after; input; effects = List.rev effects }
    | 'm' -> given (Received (packet ()))
    | 'd' -> given (Write_done (number ()))
    | 'f' -> given (Write_failed (number ()))
    | 'i' -> given (Installed (flag ()))
    | 'q' -> given (Read (number ()))
    | 'p' -> given (Proposals (List.rev (reversed_list pair)))
    | 'u' -> given (Change (number ()))
    | 'x' -> given (Transfer (number ()))
    | 's' -> let write = number () in effect (Sends (write, packet ()))
    | 'v' ->
        let write, ballot_term = pair () in
        effect (Saves_ballot (write, { ballot_term; ballot_vote = optional_node () }))
    | 'l' -> let write = number () in effect (Appends (write, reversed_list entry))
    | 't' -> let write, last = pair () in effect (Truncates (write, last))
    | 'a' -> let first, last = pair () in effect (Applies (first, last))
    | 'h' -> effect (Has_lease (number ()))
    | 'n' -> effect (Installs (pair ()))
    | 'c' -> effect (Uses (configuration ()))
    | 'C' -> effect (Commits (reversed_list entry))
    | 'o' ->
        let request = number () in
        let outcome =
          match number () with 0 -> Succeeded | 1 -> Was_rejected | 2 -> Unknown | _ -> fail "unknown kind of outcome"
        in
        let at = pair () in
        effect (Finishes { request; outcome; at; lease_end = number () })
    | c -> fail (Printf.sprintf "%C does not begin a line of a step" c)
  in
  lines No_input []

let parse () =
  match tag () with
  | ('R' | 'P') as c -> Run { name = text (); may_have_gaps = c = 'P' }
  | 'M' -> Session_log (text ())
  | 'T' -> let micros, lease_micros = pair () in Time { micros; lease_micros }
  | 'B' -> Start (start ())
  | 'S' -> Step (step ())
  | 'G' -> let n = node () in Gap (n, if flag () then Some (start ()) else None)
  | 'E' -> ignore (text ()); End Complete
  | 'X' -> End (Stopped (text ()))
  | 'O' -> End (Outside (text ()))
  | _ when !filled = 0 -> End_of_stream
  | c -> fail (Printf.sprintf "%C does not begin a record" c)

(* ---- Records, with a bounded lookahead ---- *)

let lookahead_max = 50_000
let ahead : record Queue.t = Queue.create ()
let next () = if Queue.is_empty ahead then parse () else Queue.pop ahead

(* Calls [visit] on the coming records of this run without consuming them, for as long as it returns true. *)
let look_ahead visit =
  let continues = function End _ | End_of_stream -> false | record -> visit record in
  let more = ref (Queue.fold (fun more record -> more && continues record) true ahead) in
  while !more && Queue.length ahead < lookahead_max do
    let record = parse () in
    Queue.push record ahead;
    more := continues record
  done
