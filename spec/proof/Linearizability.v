(* This file defines linearizability, without reference to the protocol. Every list has its NEWEST element first. *)
From Coq Require Export Sorted.
From Lockstep Require Export Prelude.

Inductive operation := Command (c : nat) | Query (q : nat).

(* A history is a list of these events. A request whose outcome is unknown has only its first event. *)
Inductive client_event (Reply : Type) :=
| Invoked (id : nat) (op : operation) | Returned (id : nat) (op : operation) (reply : Reply) | Rejected (id : nat).
Arguments Invoked {Reply}. Arguments Returned {Reply}. Arguments Rejected {Reply}.

(* A state machine is deterministic if its reply to an operation is a function of the commands up to and including that
   operation. Each command comes with an index, as in the C++ interface, so the list holds (index, command) pairs. *)
Definition machine (Reply : Type) := list (nat * nat) -> operation -> Reply.

(* A sequential execution is a list of turns. *)
Record turn := Turn { turn_id : nat; turn_op : operation; turn_index : nat }.
Definition commands_of (turns : list turn) :=
  flat_map (fun t => match turn_op t with Command c => [(turn_index t, c)] | Query _ => [] end) turns.

Definition Linearizable {Reply} (m : machine Reply) (history : list (client_event Reply)) := exists turns,
  (* No request has two turns, a rejected one has none, and the indexes of commands increase. *)
  NoDup (map turn_id turns) /\ (forall t, In t turns -> ~ In (Rejected (turn_id t)) history) /\
  StronglySorted gt (map fst (commands_of turns)) /\
  (* Each reply is the one of the request's turn, and all turns up to that one were invoked before the reply,
     so if A returns before B is invoked, A comes first. *)
  forall id op reply before, Returned id op reply :: before << history ->
    exists i earlier, let so_far := Turn id op i :: earlier in
      so_far << turns /\ reply = m (commands_of so_far) op /\
      forall t, In t so_far -> In (Invoked (turn_id t) (turn_op t)) before.
