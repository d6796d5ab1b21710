(* What is proved about the source of the core. The proofs are in lemmas/; a reader need not trust or read them.

   Core.v is the translation of core/, and Host.v says what hosts may do. Nothing is bounded: the statements hold for
   any founders, and for any number of nodes, terms, entries, messages, failed writes, crashes, snapshots and changes of
   the members. A step that is [Overflow] ends the run, and none is [Undefined]. *)
From Lockstep Require Consequences Failures.
From Lockstep Require Import Model Encoding Host.

(* Revision 0 of the rules only serves to replay old recordings. Example.v shows that it can halt a node. *)
Definition current_rules (c : cluster) (a : host_action) :=
  match a with Boot options _ _ _ => Options_rules_revision options <> 0%N | _ => True end.

Notation later := (later_by current_rules).

Notation ascending key := (StronglySorted (fun a b => NodeId_ltb (key a) (key b) = true)).
Notation is_set s := (ascending (fun n => n) (NodeSet_ids_ s)).

(* A cluster begins with at least one voter. Its nodes and addresses are in ascending order, as Configuration
   demands. *)
Definition may_found (c : Configuration) :=
  (is_set (Configuration_voters c) /\ NodeSet_ids_ (Configuration_voters c) <> []) /\
  is_set (Configuration_voters c) /\ is_set (Configuration_outgoing_voters c) /\ is_set (Configuration_learners c) /\
  is_set (Configuration_learners_next c) /\ ascending MemberAddress_node (Configuration_addresses c).
Definition run_by permitted (founding : Configuration) (c : cluster) :=
  may_found founding /\ exists founders, later_by permitted (new_cluster founding founders) c.
Notation run := (run_by current_rules).

(* The node x of the model has the core's term, vote, role and commit index, and the terms of its entries. *)
Definition represents (x : node) (y : State) :=
  term x = State_current_term y /\ vote x = model_vote (State_voted_for y) /\ role x = model_role (State_role y) /\
  skipn (Log_base_index (State_log y)) (rev (map entry_term (log x))) =
    map (fun e => N.to_nat (EntryMeta_term e)) (Log_entries_ (State_log y)) /\
  commit x = State_commit_index y.

(* The founders of Host.v begin with the disk that Founding makes. *)
Theorem core_founding_is_modelled : forall c, Founding c = Done (durable_state (disk (host_of (new_server c))) 0 0).
Proof. reflexivity. Qed.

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

(* The action is a read or a transfer with this id. The outcomes of other requests have a term. *)
Definition uses (id : N) (a : host_action) :=
  match a with
  | Tell (mk_Input (Event_Read r) _) => input_Read_request_id r = id
  | Tell (mk_Input (Event_TransferLeadership r) _) => input_TransferLeadership_request_id r = id
  | _ => False
  end.
Definition is_read_index (a : host_action) :=
  match a with Tell (mk_Input (Event_Read r) _) => input_Read_mode r = input_ReadMode_kReadIndex | _ => False end.

(* A read without a lease, at a leader or a follower, includes all that any node had committed before the request.
   Its id is not in use up to c, and is used only for such reads afterwards. *)
Theorem core_reads_are_fresh : forall founding c z id j b k,
  run_by (fun y a => current_rules y a /\ ~ uses id a) founding c -> up c j = Some b ->
  later_by (fun y a => current_rules y a /\ (uses id a -> is_read_index a)) c z -> read_done z id k ->
  (State_commit_index b <= k)%N.
Proof.
  intros founding c z id j b k [Hfounding [founders Hc]]. exact (Consequences.fresh_reads _ _ _ _ _ _ _ _ Hfounding Hc).
Qed.

(* No node ever finds that it has lost data, or that its leader contradicts it. *)
Theorem core_never_halts : forall founding c n y, run founding c -> up c n = Some y -> State_halted y = false.
Proof. exact Consequences.never_halts. Qed.

(* Loops have fuel for 2^66 turns, so these two vectors must be no longer than any that fits in memory. *)
Definition within_memory (c : cluster) := forall n x, up c n = Some x ->
  (size (Log_configurations_ (State_log x)) < 2 ^ 64 /\ size (LeaderState_reads (State_leading x)) < 2 ^ 64)%N.

(* No input fails a check, leaves a vector, uses an empty optional or a null pointer, subtracts below zero, or loops for
   ever. Only a message must be one that was sent. *)
Theorem core_never_fails : forall founding c n x input,
  run_by (fun y a => current_rules y a /\ within_memory y) founding c -> within_memory c -> up c n = Some x ->
  (forall r, Input_event input = Event_Receive r -> In (input_Receive_message r) (sent c)) ->
  Step x input (mk_EffectSink []) <> Undefined.
Proof.
  intros founding c n x input [Hfounding [founders Hc]]. exact (Failures.never_fails _ _ _ _ _ _ Hfounding Hc).
Qed.

(* Start accepts every disk that a crash can leave. *)
Theorem core_always_starts : forall founding c n options start base bytes, run founding c -> up c n = None ->
  NodeId_number n <> 0%N -> ValidateOptions options = true ->
  let result := Start n options start (durable_state (disk (host_of (server_of c n))) base bytes) (mk_EffectSink []) in
  result = Overflow \/ exists x effects, result = Done (Some x, effects).
Proof. exact Failures.always_starts. Qed.
