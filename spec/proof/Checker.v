(* The trace checker. It is extracted to OCaml and run on what the C++ core did.

   A trace mixes observations of the core with actions of the model. The actions come from an untrusted translator
   (checker/): they only propose an explanation. A trace is accepted if the model allows every action and agrees
   with every observation. Theorems.v says what that implies for the observations. *)
From Lockstep Require Export Clients Disks.

Record status := {
  seen_term : nat; seen_vote : option nat; seen_leader : bool;
  seen_last_index : nat; seen_last_term : nat; seen_commit : nat; seen_commit_term : nat }.

(* Every event except the first is an observation. *)
Inductive event :=
| Act (n : nat) (a : client_action)             (* The translator proposes an action. *)
| Did (n : nat) (a : client_action)             (* Time passed, or node n restarted, applied, was asked or answered. *)
| Disk (n : nat) (d : disk_event)               (* A write was issued or has ended. *)
| Status (n : nat) (seen : status)              (* The state of node n after a step or a restart. *)
| UsesConfig (n : nat) (c : configuration)      (* The configuration in effect on node n. *)
| Committed (n : nat) (new : entries)           (* Consecutive entries that node n considers committed. *)
| Applied (n i : nat)                           (* Node n considers index i applied. *)
| Sent (m : message)                            (* The message may leave its node from now on. *)
| SentSnapshot (n t i last : nat)               (* In term t, node n sent a snapshot that ends at (i, last). *)
| HoldsLease (n until : nat).                   (* Node n relies on its lease until this time. *)

#[export] Instance status_comparable : Comparable status. Proof. derive_comparable. Defined.

Definition status_of (x : node) :=
  {| seen_term := term x; seen_vote := vote x; seen_leader := role x == Leader;
     seen_last_index := last_index (log x); seen_last_term := last_term (log x);
     seen_commit := commit x; seen_commit_term := last_term (committed_log x) |}.

Record checked := { model : system; disks : table disk }.
Inductive verdict := Accepted (s : checked) | GuardFails (g : guard) | Disagrees.

Definition unchecked := Build_checked empty_system [].
Definition disk_of (s : checked) (n : nat) := lookup empty_disk (disks s) n.

(* The checker measures in the simulator's true time, in which a promise must last at least as long as a lease. *)
Definition true_clocks (duration : nat) := {| clock := fun _ t => t; lease := duration; timeout := duration |}.

(* The translator cannot invent time, restarts or outcomes. It may invent requests where a recording has a gap. *)
Definition may_propose (d : disk) (a : client_action) :=
  match a with
  | Timed (Wait _) | Timed (Raft (Crash _ | Restore _))
  | Apply _ _ | Reject _ _ | Done _ _ _ _ | Return _ _ _ => false
  | Invoke _ _ | Abandon _ => negb (is_recorded d)
  | Timed _ | Propose _ _ | Confirm _ _ _ | ConfirmByLease _ _ => true
  end.

Fixpoint is_subsequence (a b : entries) :=
  match b, a with
  | _, [] => true
  | [], _ => false
  | y :: b', x :: a' => is_subsequence (if x == y then a' else a) b'
  end.

Definition same_log (a b : entries) := a == b.
Definition disk_agrees (x : node) (d : disk) :=
  negb (is_recorded d) || contains (stored_ballots d) (disk_ballot x) && same_log (disk_log x) (stored_log d).

(* A write of ballot b must not take back the term or the vote of an earlier write. *)
Definition preserves (b earlier : ballot) :=
  (ballot_term earlier <? ballot_term b) || (earlier == Build_ballot (ballot_term b) None) || (earlier == b).

Definition is_snapshot (n t i last : nat) (m : message) :=
  match content m with
  | InstallSnapshot k => (sender m, message_term m, last_index k, last_term k) == (n, t, i, last)
  | _ => false
  end.

Section Check.
Variables (founders : configuration) (duration : nat).  (* [duration] is the length of a lease. *)

Definition agrees (s : checked) (e : event) :=
  let x := node_of (model s) in
  let p := protocol (model s) in
  match e with
  | Act n a => may_propose (disk_of s n) a
  | Disk n (SavesBallot _ b) =>
      contains (disk_ballot (x n) :: ballot_queue (x n)) b
      && forallb (preserves b) (map snd (ballot_saves (disk_of s n)) ++ stored_ballots (disk_of s n))
  | Disk n (SavesEntries _ kept new) =>
      let queued := map snd (log_queue (x n)) in
      existsb (fun e => index e =? kept + 1) queued && is_subsequence (rev' new) queued
  | Did _ _ | Disk _ _ => true
  | Status n seen =>
      (status_of (x n) == seen) && forallb (fun each => disk_agrees (snd each) (disk_of s (fst each))) (nodes (raft p))
  | UsesConfig n c => snd (last_config founders (log (x n))) == c
  | Committed n new => firstn (length new) (up_to (last_index new) (committed_log (x n))) == new
  | Applied n i => i <=? last_index (applied_by (model s) n)
  | Sent m => contains (network (raft p)) m
  | SentSnapshot n t i last => existsb (is_snapshot n t i last) (network (raft p))
  | HoldsLease n until => match lease_start (timers_of p n) with Some t => until <=? t + duration | None => false end
  end.

Definition model_after (s : system) (e : event) :=
  match e with
  | Act n a | Did n a => system_step all_guards founders (true_clocks duration) s n a
  | HoldsLease n _ => do _ <- holds_lease all_guards (true_clocks duration) (protocol s) n; Ok s
  | _ => Ok s
  end.

Definition disks_after (s : checked) (e : event) :=
  match e with
  | Disk n d => update (disks s) n (disk_step (disk_of s n) d)
  | Status n _ =>  (* This changes no value. It makes two equal logs share memory, which speeds up [same_log]. *)
      let l := disk_log (node_of (model s) n) in
      if same_log l (stored_log (disk_of s n)) then update (disks s) n (disk_of s n).[stored_log := l] else disks s
  | _ => disks s
  end.

Definition check_event (s : checked) (e : event) : verdict :=
  match model_after (model s) e with
  | Ok z => if agrees s e then Accepted (Build_checked z (disks_after s e)) else Disagrees
  | Refused g => GuardFails g
  end.

(* The OCaml program runs this loop on a stream, one event at a time (checker/judge.ml). *)
Fixpoint check (s : checked) (trace : list event) : verdict :=
  match trace with
  | [] => Accepted s
  | e :: rest => match check_event s e with Accepted z => check z rest | refusal => refusal end
  end.

End Check.

(** * What a trace shows without the model. Theorems.v uses these definitions. *)

Definition disk_events (j : nat) (e : event) := match e with Disk n d => if n =? j then [d] else [] | _ => [] end.
Definition observed_disk (j : nat) (trace : list event) :=
  fold_left disk_step (flat_map (disk_events j) trace) empty_disk.

(* The core never sees a reply, so in a trace and in an outline, a reply is the index at which it is computed. *)
Definition outline (s : system) := map (with_reply (fun l _ => last_index l)) (told (served s)).
Definition client_events (e : event) :=
  match e with
  | Did _ (Invoke id op) | Act _ (Invoke id op) => [Invoked id op]
  | Did _ (Reject id _) => [Rejected id]
  | Did _ (Done id c i _) => [Returned id (Command c) i]
  | Did _ (Return id q i) => [Returned id (Query q) i]
  | _ => []
  end.
