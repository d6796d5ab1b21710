(* What is proved about the source of the core. The proofs are in lemmas/; a reader need not trust or read them.

   Core.v is the translation of core/, and Host.v says what hosts may do.
   Nothing is bounded: the statements hold for any
   founders, and for any number of nodes, terms, entries, messages, failed writes, crashes and changes of the members.
   They do NOT cover snapshots: see [without_snapshots]. *)
From Lockstep Require Consequences.
From Lockstep Require Import Model Encoding Host.

(* No host stores a snapshot or reports one, and no part of a snapshot is delivered. *)
Definition without_snapshots (c : cluster) (a : host_action) :=
  match a with
  | StoreSnapshot _ | StoreInstallation _ _ | Tell (mk_Input (Event_SnapshotTaken _) _) => False
  | Deliver position _ => forall m, nth_error (sent c) position = Some m ->
      ~ match Message_body m with MessageBody_InstallSnapshot _ => True | _ => False end
  | _ => True
  end.

Notation later := (later_by without_snapshots).

(* A cluster begins with at least one voter. The voters are in ascending order, as in every NodeSet. *)
Definition run (founding : Configuration) (c : cluster) :=
  let voters := NodeSet_ids_ (Configuration_voters founding) in
  (StronglySorted (fun a b => NodeId_ltb a b = true) voters /\ voters <> []) /\
  exists founders, later (new_cluster founding founders) c.

(* The node x of the model has the term, the vote, the role, the log's terms and the commit index of the core's
   State. *)
Definition represents (x : node) (y : State) :=
  term x = State_current_term y /\ vote x = model_vote (State_voted_for y) /\ role x = model_role (State_role y) /\
  rev (map entry_term (log x)) = map (fun e => N.to_nat (EntryMeta_term e)) (Log_entries_ (State_log y)) /\
  commit x = State_commit_index y.

(* Every run of the source is a run of the model, so all theorems of Theorems.v about Model.v apply to it. *)
Theorem core_refines_model : forall founding c, run founding c ->
  exists s, reachable all_guards (model_config founding) s /\ forall n y, up c n = Some y ->
    represents (get s (number n)) y.
Proof. exact Consequences.refines. Qed.

(* A term never has two leaders, not even one after the other. *)
Theorem core_election_safety : forall founding c z i j a b, run founding c -> later c z ->
  up c i = Some a -> up z j = Some b -> State_role a = Role_kLeader -> State_role b = Role_kLeader ->
  State_current_term a = State_current_term b -> i = j.
Proof. exact Consequences.one_leader. Qed.

(* Every entry that a host is told to apply is on its disk. All hosts find the same term, kind, size and
   configuration. *)
Theorem core_applies_agree : forall founding c i j k e e', run founding c -> applied c i k e -> applied c j k e' ->
  e = e' /\ e <> None.
Proof. exact Consequences.applies_agree. Qed.

(* A proposal or a change that is reported as done is in the log of every leader of its term or a later one. *)
Theorem core_done_is_kept : forall founding c z k t j b, run founding c -> proposal_done c k t -> later c z ->
  up z j = Some b -> State_role b = Role_kLeader -> (t <= State_current_term b)%N ->
  Log_TermAt (State_log b) k = Done (Some t) \/ Log_TermAt (State_log b) k = Overflow.
Proof. exact Consequences.done_is_kept. Qed.
