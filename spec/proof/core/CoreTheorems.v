(* What is proved about the source of the core. The proofs are in lemmas/; a reader need not trust or read them.

   Core.v is the translation of core/, and Host.v says what hosts may do. Nothing is bounded: the statements hold for
   any founders, and for any number of nodes, terms, entries, messages, failed writes, crashes, snapshots and changes of
   the members. A step that is [Overflow] or [Undefined] ends the run. *)
From Lockstep Require Consequences.
From Lockstep Require Import Model Encoding Host.

(* Revision 0 of the rules only serves to replay old recordings. Example.v shows that it can halt a node. *)
Definition current_rules (c : cluster) (a : host_action) :=
  match a with Boot options _ _ _ => Options_rules_revision options <> 0%N | _ => True end.

Notation later := (later_by current_rules).

(* A cluster begins with at least one voter. The voters are in ascending order, as in every NodeSet. *)
Definition run (founding : Configuration) (c : cluster) :=
  let voters := NodeSet_ids_ (Configuration_voters founding) in
  (StronglySorted (fun a b => NodeId_ltb a b = true) voters /\ voters <> []) /\
  exists founders, later (new_cluster founding founders) c.

(* The node x of the model has the core's term, vote, role and commit index, and the terms of its entries. *)
Definition represents (x : node) (y : State) :=
  term x = State_current_term y /\ vote x = model_vote (State_voted_for y) /\ role x = model_role (State_role y) /\
  skipn (Log_base_index (State_log y)) (rev (map entry_term (log x))) =
    map (fun e => N.to_nat (EntryMeta_term e)) (Log_entries_ (State_log y)) /\
  commit x = State_commit_index y.

(* Any two moments of a run of the source are represented by two moments of a run of the model. *)
Theorem core_refines_model : forall founding c z, run founding c -> later c z -> exists s t,
  reachable all_guards (model_config founding) s /\ leads_to all_guards (model_config founding) s t /\ forall n y,
  (up c n = Some y -> represents (get s (number n)) y) /\ (up z n = Some y -> represents (get t (number n)) y).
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

(* A proposal or a change that is reported as done is in the log or the snapshot of every leader of its term or a later
   one. *)
Theorem core_done_is_kept : forall founding c z k t j b, run founding c -> proposal_done c k t -> later c z ->
  up z j = Some b -> State_role b = Role_kLeader -> (t <= State_current_term b)%N ->
  (k < Log_base_index (State_log b))%N \/ Log_TermAt (State_log b) k = Done (Some t) \/
  Log_TermAt (State_log b) k = Overflow.
Proof. exact Consequences.done_is_kept. Qed.

(* No node ever finds that it has lost data, or that its leader contradicts it. *)
Theorem core_never_halts : forall founding c n y, run founding c -> up c n = Some y -> State_halted y = false.
Proof. exact Consequences.never_halts. Qed.
