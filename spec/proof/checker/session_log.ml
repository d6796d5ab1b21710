(* This module compares the replies of the C++ SessionMachine with those of the extracted [session_step]. *)
open Proved
open Reader

(* This is the inner machine of tests/raft/proof/session_steps.cc. *)
let rec hash = function
  | [] -> 0
  | c :: older -> ((hash older * 31) + (c.call_index * 7) + (c.call_time * 3) + c.call_command) mod 1_000_000_007

let command = function
  | 'p' -> Plain (number ())
  | 'r' -> Register (number ())
  | 'n' ->
      let id, sequence = pair () in
      let first_wanted, value = pair () in
      Numbered (id, sequence, first_wanted, value)
  | 'e' -> EndSession (number ())
  | 'x' -> Unreadable
  | c -> fail (Printf.sprintf "%C does not begin a session command" c)

(* A reply is a verdict of runtime/machine/session_format.h, and a value. *)
let encode = function
  | Answer value | Registered value -> (1, value)
  | Ended -> (1, 0) | NoSession -> (2, 0) | Forgotten -> (3, 0) | TooMany -> (4, 0) | Invalid -> (5, 0)

(* This function consumes one log, and reports its first wrong reply. *)
let check () =
  if tag () <> 'L' then fail "the limits of the sessions are missing";
  let sessions_max, open_max = pair () in
  let setup = { inner = hash; sessions_max; open_max; ttl_max = number () } in
  let rec loop previous state verdict =
    match tag () with
    | '.' -> if previous = 0 then fail "a log has no commands" else verdict
    | kind ->
        let index, millis = pair () in
        if index <= previous then fail "the indexes of a log do not increase";
        let state, reply = session_step setup state index millis (command kind) in
        let seen = pair () in
        Run.totals.steps <- Run.totals.steps + 1;
        if seen = encode reply || verdict <> Run.Accepted_run then loop index state verdict
        else
          let show who (code, value) = Printf.sprintf "%s: verdict %d, value %d" who code value in
          let details = [ show "reply" seen; show "model" (encode reply) ] in
          let rule = "observation SessionReply: the model disagrees" in
          loop index state (Run.Refused_run { where = Printf.sprintf "index %d" index; rule; details })
  in
  loop 0 no_sessions Run.Accepted_run
