(* This file describes SessionMachine (runtime/machine/sessions.h) as a function of the applied commands. The function
   is extracted to OCaml and compared with the C++ class. Every list has its NEWEST element first. *)
From Lockstep Require Export Prelude.

(* A session's id is the index of the command that registered it. *)
Inductive session_command :=
| Plain (c : nat) | Register (ttl : nat) | Numbered (id sequence first_wanted c : nat) | EndSession (id : nat)
| Unreadable.

Inductive session_reply := Answer (r : nat) | Registered (id : nat) | Ended | NoSession | Forgotten | TooMany | Invalid.

(* A call is a command that reached the inner machine. Its origin is its session and its sequence number. *)
Record call := Call { origin : option (nat * nat); call_index : nat; call_time : nat; call_command : nat }.

Record session := Session { session_id : nat; ttl : nat; active : nat; first_open : nat; replies : list (nat * nat) }.
Record session_state := SessionState { log_time : nat; sessions : list session; calls : list call }.

(* The inner machine's reply to its latest call is any function of all its calls. *)
Record session_setup := { inner : list call -> nat; sessions_max : nat; open_max : nat; ttl_max : nat }.

Definition no_sessions := SessionState 0 [] [].
Definition find_session (s : session_state) id := find (fun x => session_id x =? id) (sessions s).
Definition other_sessions (s : session_state) id := filter (fun x => negb (session_id x =? id)) (sessions s).

Definition advance_time (s : session_state) (millis : nat) :=
  let time := max (log_time s) millis in
  SessionState time (filter (fun x => time <=? active x + ttl x) (sessions s)) (calls s).

Section Sessions.
Variable setup : session_setup.

Definition apply_numbered (s : session_state) (x : session) (index sequence first_wanted c : nat) :=
  let id := session_id x in
  let first := max (first_open x) (min first_wanted sequence) in
  let kept := filter (fun r => first <=? fst r) (replies x) in
  let state known := SessionState (log_time s) (Session id (ttl x) (log_time s) first known :: other_sessions s id) in
  if sequence <? first then (state kept (calls s), Forgotten) else
  match find (fun r => fst r =? sequence) kept with
  | Some (_, r) => (state kept (calls s), Answer r)
  | None =>
      if open_max setup <=? sequence - first then (state kept (calls s), TooMany) else
      let more := Call (Some (id, sequence)) index (log_time s) c :: calls s in
      (state ((sequence, inner setup more) :: kept) more, Answer (inner setup more))
  end.

(* This function applies the command at [index], which was proposed at time [millis]. *)
Definition session_step (before : session_state) (index millis : nat) (command : session_command) :=
  let s := advance_time before millis in
  let time := log_time s in
  match command with
  | Plain c =>
      let more := Call None index time c :: calls s in (SessionState time (sessions s) more, Answer (inner setup more))
  | Register t =>
      if sessions_max setup <=? length (sessions s) then (s, TooMany) else
      (SessionState time (Session index (min t (ttl_max setup)) time 1 [] :: sessions s) (calls s), Registered index)
  | Numbered id sequence first_wanted c =>
      match find_session s id with
      | Some x => apply_numbered s x index sequence first_wanted c
      | None => (s, NoSession)
      end
  | EndSession id => (SessionState time (other_sessions s id) (calls s), if find_session s id then Ended else NoSession)
  | Unreadable => (before, Invalid)
  end.

(* [decode] returns the time and the meaning of a command of the log. *)
Variable decode : nat -> nat * session_command.

(* This function returns the state after a list of (index, command) pairs, and the reply to the latest one. *)
Fixpoint run_sessions (commands : list (nat * nat)) :=
  match commands with
  | [] => (no_sessions, Invalid)
  | (index, c) :: older => session_step (fst (run_sessions older)) index (fst (decode c)) (snd (decode c))
  end.

End Sessions.

(* This function returns the inner machine's reply to each call that has the given origin. *)
Fixpoint results (setup : session_setup) (l : list call) (key : nat * nat) :=
  match l with
  | [] => []
  | c :: older => if origin c == Some key then inner setup l :: results setup older key else results setup older key
  end.
