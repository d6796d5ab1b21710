(* ReadIndex: the index that a leader confirms for a read covers everything that was committed when it was requested. *)
From Lockstep Require Export Safety.

(* This tactic leaves one goal for each way in which the action a can succeed. It does not open [follow]. *)
Ltac each_action a Hstep :=
  destruct a as [?| | | |? ?|?| | |?|?|?|[? ? []]|? ? ?| | | |[]|?|?]; cbn [node_step receive content] in Hstep;
  repeat match type of Hstep with
         | (if _ || negb (all_guards _) then _ else _) = _ => apply guard_passed in Hstep as [? Hstep]
         | match ?subject with _ => _ end = _ => destruct subject eqn:?; try discriminate
         end;
  try (finished Hstep;
       try match goal with |- context [if holds ?l ?i ?t then _ else _] => destruct (holds l i t) end).

Section Reads.
Variable founders : configuration.
Notation reachable := (reachable all_guards founders).
Notation leads_to := (leads_to all_guards founders).
Notation node_step := (node_step all_guards founders).

(* Let l be a log that the leader of term t has had, with all commits up to that term. The first leader after term t is
   elected by a configuration that overlaps that of l. *)
Lemma next_leader_overlaps H N G M t l u rival start :
  invariant founders H N -> invariant founders G M -> extends H G -> l << leader_log G t -> complete G (S t) l ->
  t < u -> (forall w, w < u -> t < w -> elected H w = None) -> elected H u = Some (rival, start) ->
  overlap (config_of founders start) (config_of founders l).
Proof.
  intros I J X Hl Hcomplete Hu Hfirst Helected. destruct (all_elections _ _ _ I _ _ _ Helected) as [Hkept Holder _ _ _].
  destruct (in_leader_log _ _ _ _ _ I Hkept) as [Hstart _], (in_leader_log _ _ _ _ _ J Hl) as [Hvalid Hterm].
  assert (Hnot_later : last_term start < S t).
  { destruct (le_lt_dec (last_term start) t); [lia|].
    destruct (valid_has_leader _ _ _ Hstart) as (? & ? & Hearlier & _); [lia|]. now rewrite Hfirst in Hearlier. }
  apply (configurations_overlap founders G); eauto using valid_extends, complete_knows.
  apply (complete_knows founders G u); [assumption | lia |]. eapply leader_complete; [exact J | apply X, Helected].
Qed.

(* If a quorum of the leader's present configuration had not left term t in an earlier state, then that state had no
   leader of a later term. Otherwise the earliest such leader's voters would overlap that quorum. *)
Lemma no_later_leader H N G M n t Q :
  invariant founders H N -> invariant founders G M -> extends H G -> leads G n t ->
  quorum (config_of founders (leader_log G t)) Q = true -> (forall j, Q j = true -> floor (N j) <= 2 * t + 1) ->
  forall u, t < u -> elected H u = None.
Proof.
  intros I J X Hleads HQ Hfloors u. induction u as [u IH] using lt_wf_ind. intros Hu.
  destruct (elected H u) as [[rival start]|] eqn:Helected; [exfalso | reflexivity].
  destruct (all_elections _ _ _ I _ _ _ Helected) as [_ _ _ _ (Voters & Hvoters & Hvoted)].
  destruct (next_leader_overlaps H N G M t (leader_log G t) u rival start) with (P := Voters) (Q := Q)
    as (j & Hvoter & Hj); auto.
  - intros p m Hcommit Hp. eapply commit_in_leader_log; eauto. lia.
  - destruct (Hvoted j Hvoter) as [? _]. specialize (Hfloors j Hj). lia.
Qed.

(** * An induction principle for facts about pending reads and messages *)

Lemma where_reads_come_from s n x a y :
  node_step s n x a = Ok y ->
  (forall r, In r (reads y) -> term y = term x /\ (In r (reads x) \/
     role x = Leader /\ committed_in_own_term x = true /\
     read_id r < reads_asked s /\ read_commit r = commit x /\ read_round r = round x + 1)) /\
  (forall m, In m (outbox y) -> In m (outbox x) \/
     exists b, may_send all_guards x b = Ok tt /\ m = Build_message n (term x) b).
Proof.
  intros Hstep. destruct a as [t| | | | | | | |id|b|m|[from t []]|from t k| | | |[]|c|k];
    cbn [Model.node_step receive content] in Hstep.
  all: repeat match type of Hstep with
       | (if _ || negb (all_guards _) then _ else _) = _ => apply guard_passed in Hstep as [? Hstep]
       | follow _ _ _ _ _ _ = _ => apply follow_keeps in Hstep as (_ & -> & -> & ->); auto
       | match ?subject with _ => _ end = _ => destruct subject eqn:?; try discriminate
       end.
  all: finished Hstep; try destruct (holds _ _ _); node_fields; split; auto; try easy.
  - (* BeginRead *) intros r [<-|]; to_props; auto 7.
  - (* Send *) destruct value. intros m [<-|]; eauto.
Qed.

Definition reads_satisfy (P : nat -> pending_read -> Prop) (Q : message -> Prop) (s : state) :=
  (forall n r, In r (reads (get s n)) -> P (term (get s n)) r) /\
  (forall n m, In m (outbox (get s n)) -> Q m) /\ (forall m, In m (network s) -> Q m).

Lemma reads_step (P : nat -> pending_read -> Prop) (Q : message -> Prop) s n a z :
  let x := get s n in
  reads_satisfy P Q s -> step all_guards founders s n a = Ok z ->
  (forall r, role x = Leader -> committed_in_own_term x = true -> read_id r < reads_asked s ->
     read_commit r = commit x -> read_round r = round x + 1 -> P (term x) r) ->
  (forall b, may_send all_guards x b = Ok tt -> Q (Build_message n (term x) b)) ->
  reads_satisfy P Q z.
Proof.
  intros x (Hreads & Houtbox & Hnetwork) (y & Hstep & Hget & _ & Hnew & _)%step_inversion Hbegin Hsend.
  destruct (where_reads_come_from _ _ _ _ _ Hstep) as [Hreads' Houtbox']. repeat split.
  - intros j r. rewrite Hget. destruct (n =? j); [|auto]. intros [-> [|(? & ? & ? & ? & ?)]]%Hreads'; auto.
  - intros j m. rewrite Hget. destruct (n =? j); [|eauto]. intros [|(b & ? & ->)]%Houtbox'; eauto.
  - intros m [| ->]%Hnew; [auto|]. apply transmitted in Hstep as (_ & ? & _). eauto.
Qed.

Lemma reply_has_read x id i r :
  may_send all_guards x (ReadReply id i r) = Ok tt ->
  role x = Leader /\ quorum_reached x (answered x) r = true /\
  exists p, In p (reads x) /\ read_id p = id /\ read_commit p <= i /\ read_round p <= r.
Proof.
  intros Hsend. passed Hsend Hrole. passed Hsend Hbegun. passed Hsend Hquorum.
  apply existsb_exists in Hbegun as (p & Hp & Hfits). to_props. eauto 7.
Qed.

(* A read that has not been requested is not pending and has no reply. *)
Definition only_reads_below limit :=
  reads_satisfy (fun _ r => read_id r < limit) (fun m => forall id i r, content m = ReadReply id i r -> id < limit).

Lemma reads_were_asked s : reachable s -> only_reads_below (reads_asked s) s.
Proof.
  induction 1 as [|y n a z _ IH Hstep]; [easy|]. assert (Hz : only_reads_below (reads_asked y) z).
  { eapply reads_step; eauto. intros b Hsend id i r Hb. cbn in Hb. subst b.
    apply reply_has_read in Hsend as (_ & _ & p & Hp & <- & _). now apply IH in Hp. }
  apply step_inversion in Hstep as (_ & _ & _ & _ & _ & Hasked). destruct Hz as (Hreads & Houtbox & Hnetwork).
  repeat split; intros; apply Nat.lt_le_trans with (reads_asked y); eauto.
Qed.

(** * Freshness, relative to a state s before the request *)

Section Before.
Variables (s : state) (H : history) (N : nat -> replica).
Hypothesis R : related founders s H N.

Definition read_is_fresh t r := reads_asked s <= read_id r ->
  rounds H t < read_round r /\ forall p m, In (p, m) (commits H) -> last_term p <= t -> length p <= read_commit r.

Definition message_is_fresh m :=
  match content m with
  | HeartbeatAck r => rounds H (message_term m) < r -> floor (N (sender m)) <= 2 * message_term m + 1
  | ReadReply id i _ => reads_asked s <= id -> forall p o, In (p, o) (commits H) -> length p <= i
  | _ => True
  end.

Lemma fresh_at_first : reachable s -> reads_satisfy read_is_fresh message_is_fresh s.
Proof.
  intros (Hreads & Houtbox & Hnetwork)%reads_were_asked.
  assert (Hfresh : forall m ak vs, means H (network s) ak vs (message_term m) (content m) ->
            (forall id i r, content m = ReadReply id i r -> id < reads_asked s) -> message_is_fresh m).
  { unfold message_is_fresh. intros m ak vs Hmeans Hid. destruct (content m); cbn in Hmeans; auto; [lia|].
    specialize (Hid _ _ _ eq_refl). lia. }
  split; [|split].
  - intros n r Hid%Hreads Hnew. lia.
  - intros n m Hm. eapply Hfresh; [apply (outbox_sound _ _ _ _ _ _ (all_nodes _ _ _ _ R n) m Hm) | eauto].
  - intros m Hm. eapply Hfresh; [apply (sent_sound _ _ _ _ _ _ (all_nodes _ _ _ _ R _) m Hm eq_refl) | eauto].
Qed.

(* A leader that has committed in its own term knows of every commit up to that term. *)
Lemma leader_knows_commits y G M n p m :
  related founders y G M -> role (get y n) = Leader -> committed_in_own_term (get y n) = true ->
  In (p, m) (commits G) -> last_term p <= term (get y n) -> length p <= commit (get y n).
Proof.
  intros Ry Hrole Hown Hcommit Hterm. pose proof (abstract_invariant _ _ _ _ Ry) as J.
  destruct (Nat.eq_dec (last_term p) (term (get y n))); [eapply knows_own_commits; eauto using all_leaders|].
  destruct (committed_log_prefix _ _ _ _ n Ry) as (_ & <- & Hcommitted). apply Nat.eqb_eq in Hown.
  assert (Hp : committed G p) by (right; eauto).
  destruct (committed_comparable _ _ _ J _ _ Hp Hcommitted) as [|Hlater]; [now apply prefix_length|].
  pose proof (prefix_term _ _ _ _ (commit_valid _ _ _ J _ _ Hcommit) Hlater). lia.
Qed.

Lemma fresh_for_ever z : reachable s -> leads_to s z -> reads_satisfy read_is_fresh message_is_fresh z.
Proof.
  intros Hs. induction 1 as [|y n a z Hy IH Hstep]; [now apply fresh_at_first|].
  destruct (run_refines _ _ _ _ _ R Hy) as (G & M & Ry & X & Hevolves).
  pose proof (abstract_invariant _ _ _ _ R) as I. pose proof (abstract_invariant _ _ _ _ Ry) as J.
  apply (reads_step _ _ y n a z IH Hstep).
  - (* A read that begins now waits for a round that had not begun in s. *)
    intros r Hrole Hown _ Hcommit Hround _.
    rewrite Hcommit, Hround, (has_last_round _ _ _ _ (all_leaders _ _ _ _ Ry n Hrole)).
    pose proof (rounds_grow _ _ X (term (get y n))). split; [lia|].
    intros p m Hp%(commits_stay _ _ X). eapply leader_knows_commits; eauto.
  - intros [] Hsend; try exact Logic.I; unfold message_is_fresh; node_fields.
    + (* Whoever answers a round in term t had no later term on disk in s. *)
      intros _. pose proof (floor_grows _ _ (Hevolves n)). pose proof (stamp_ok _ _ _ (all_replicas _ _ _ J n)).
      assert (current_term (M n) = term (get y n)) by now rewrite (all_abstract _ _ _ _ Ry n). lia.
    + (* A quorum has answered such a round, so s had no commit of a later term. *)
      apply reply_has_read in Hsend as (Hrole & Hquorum & r & Hr & <- & Hindex & Hround). intros Hnew p o Hcommit.
      destruct IH as (Hreads & _ & Hnetwork), (Hreads n r Hr Hnew) as [Hnew_round Hcovers].
      destruct (all_leaders _ _ _ _ Ry n Hrole) as [Hleads Hlog Hconfig _ _ _].
      destruct (le_lt_dec (last_term p) (term (get y n))) as [Hle|Hlater]; [specialize (Hcovers p o Hcommit Hle); lia|].
      destruct (commit_has_leader _ _ _ I _ _ Hcommit) as (rival & start & Hrival).
      unfold quorum_reached in Hquorum. rewrite Hconfig, Hlog in Hquorum.
      rewrite (no_later_leader H N G M n _ _ I J X Hleads Hquorum) in Hrival; [discriminate | | assumption].
      intros j Hj. to_props. pose proof (answered_backed _ _ _ _ _ _ (all_nodes _ _ _ _ Ry n) j) as Hanswer.
      apply (Hnetwork _ (Hanswer ltac:(lia))). cbn. lia.
Qed.

End Before.

Lemma reads_are_fresh s z m id i r j :
  reachable s -> leads_to s z -> reads_asked s <= id -> In m (network z) -> content m = ReadReply id i r ->
  commit (get s j) <= i.
Proof.
  intros Hs Hz Hnew Hm Hreply. destruct (reachable_related _ _ Hs) as (H & N & R).
  apply (fresh_for_ever s H N R z Hs Hz) in Hm. unfold message_is_fresh in Hm. rewrite Hreply in Hm.
  destruct (committed_log_prefix _ _ _ _ j R) as (_ & <- & [->|(p & o & Hcommit & Hp%prefix_length)]); [cbn; lia|].
  specialize (Hm Hnew p o Hcommit). lia.
Qed.

End Reads.
