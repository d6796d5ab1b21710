(* When a leader of the model may answer a read, and what the proof knows about the requests of hosts. *)
From Lockstep Require Export Futures.

(* Index i includes all that any node has committed in the state s. *)
Definition includes (s : state) (i : nat) := forall j, commit (get s j) <= i.

Section Freshness.
Variable founders : configuration.
Notation reachable := (reachable all_guards founders).
Notation leads_to := (leads_to all_guards founders).

Definition has_answered (z : state) (t r j : nat) := exists later, r <= later /\
  In (Build_message j t (HeartbeatAck later)) (network z).

(* Index i includes the commits of s, provided that a quorum answers round r of term t. *)
Definition promising (s : state) (t r i : nat) := forall z n Q, leads_to s z -> let x := get z n in
  role x = Leader -> term x = t -> quorum (snd (config x)) Q = true ->
  (forall j, Q j = true -> j = n \/ has_answered z t r j) -> includes s i.

Lemma next_round_promises s y m : reachable s -> leads_to s y -> let x := get y m in
  role x = Leader -> committed_in_own_term x = true -> promising s (term x) (round x + 1) (commit x).
Proof.
  intros Hs Hy x Hleader Hown z n Q Hz; cbv zeta. intros Hrole Hterm Hquorum HQ j.
  destruct (reachable_related _ _ Hs) as (H & N & R). pose proof (abstract_invariant _ _ _ _ R) as I.
  destruct (committed_log_prefix _ _ _ _ j R) as (_ & <- & [->|(p & o & Hcommit & Hp%prefix_length)]); [cbn; lia|].
  destruct (run_refines _ _ _ _ _ R Hy) as (G & M & Ry & X & _).
  destruct (le_lt_dec (last_term p) (term x)) as [Hle|Hlater].
  { apply (commits_stay _ _ X) in Hcommit. now rewrite (leader_knows_commits _ _ _ _ m p o Ry) in Hp. }
  destruct (run_refines _ _ _ _ _ R Hz) as (F & K & Rz & Y & Hevolves). pose proof (abstract_invariant _ _ _ _ Rz) as J.
  destruct (all_leaders _ _ _ _ Rz n Hrole) as [Hleads Hlog Hconfig _ _ _]. rewrite Hconfig, Hlog in Hquorum.
  destruct (commit_has_leader _ _ _ I _ _ Hcommit) as (rival & start & Hrival).
  rewrite (no_later_leader _ H N F K n _ _ I J Y Hleads Hquorum) in Hrival; [discriminate | | lia].
  intros k [->|(r & Hr & Hm)]%HQ.
  - pose proof (floor_grows _ _ (Hevolves n)). pose proof (stamp_ok _ _ _ (all_replicas _ _ _ J n)).
    assert (current_term (K n) = term (get z n)) by now rewrite (all_abstract _ _ _ _ Rz n). lia.
  - rewrite Hterm. apply (fresh_for_ever _ s H N R z Hs Hz) in Hm. apply Hm. cbn.
    pose proof (has_last_round _ _ _ _ (all_leaders _ _ _ _ Ry m Hleader)). pose proof (rounds_grow _ _ X (term x)).
    unfold x in *. lia.
Qed.

End Freshness.

Class Requests := {
  may_answer : N -> nat -> Prop;                 (* The request with this id may be done at this index. *)
  has_started : NodeId -> N -> Prop;             (* The node has had this value of [start]. *)
  forwarded_as : NodeId -> N -> N -> N -> Prop;  (* Its [start] and a position stand for the read with this id. *)
  forwarded_once : forall n start i a b, forwarded_as n start i a -> forwarded_as n start i b -> a = b;
  forwarded_started : forall n start i id, forwarded_as n start i id -> has_started n start }.

Section Requests.
Context {founded : Founded} {requests : Requests}.
Notation founders := (model_config founding).

Definition may_reply n (r : ReadRequest) (i : nat) :=
  exists id, forwarded_as n (ReadRequest_start r) (ReadRequest_position r) id /\ may_answer id i.

(* At some time up to s, P began to hold of every index that includes the commits so far. Q is true of that time. *)
Definition is_due (s : state) (P : nat -> Prop) (Q : state -> Prop) := exists y, reachable all_guards founders y /\
  leads_to all_guards founders y s /\ (forall i, includes y i -> P i) /\ Q y.

Definition may_get (self : NodeId) (r : PendingRead) :=
  if NodeId_eqb (PendingRead_origin r) self then may_answer (PendingRead_request_id r)
  else may_reply (PendingRead_origin r) (PendingRead_forwarded r).

Definition read_ok self s (t : N) (r : PendingRead) := is_due s (may_get self r) (fun y =>
  PendingRead_round r <> 0%N -> promising founders y t (PendingRead_round r) (PendingRead_read_index r)).
Definition confirmed_ok (r : ConfirmedRead) := may_answer (ConfirmedRead_request_id r) (ConfirmedRead_read_index r).
Definition forwarded_ok self s start (r : ForwardedRead) := let id := ForwardedRead_request_id r in
  forwarded_as self start (ForwardedRead_position r) id /\ is_due s (may_answer id) (fun _ => True).
Definition transfer_ok (r : option PendingTransfer) :=
  has_value r = true -> may_answer (PendingTransfer_request_id (content PendingTransfer_default r)) 0.

Lemma due_weaken s z (P P' : nat -> Prop) (Q Q' : state -> Prop) : is_due s P Q -> leads_to all_guards founders s z ->
  (forall i, P i -> P' i) -> (forall y, Q y -> Q' y) -> is_due z P' Q'.
Proof. intros (y & ? & ? & ? & ?) ? ? ?. exists y. repeat split; eauto using leads_to_trans. Qed.

End Requests.
