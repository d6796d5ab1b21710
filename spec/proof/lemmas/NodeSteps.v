(* Every change that a node makes to its own state is a sequence of local steps of its abstract replica.

   This file derives what the abstract protocol merely demands: that a node writes only prefixes of the leader's log
   (from the consistency check), and that it acknowledges only what every crash leaves (from the write queue). *)
From Lockstep Require Export Relation.

(* Splits [node_ok] of an updated node into its clauses, and closes those that the update does not affect. *)
Ltac changed_clauses Hok :=
  destruct Hok as [Hascend Hcast Hdrains Hcommit Hverified Hinstall Hround Hgranted Hmatched Hanswered Houtbox Hsent
                   Hrequested Hcandidacy];
  constructor; node_fields; try assumption; try discriminate.

(* Computes both replicas of a local step. Unification alone would build exponentially large terms. *)
Ltac replicas := unfold abstract; node_fields.

Section NodeSteps.
Variables (founders : configuration) (H : history) (N : nat -> replica) (net : list message) (n : nat).
Hypothesis I : invariant founders H N.
Notation valid := (valid founders H).
Notation node_ok := (node_ok H net n).

Definition sound x ak vs := node_ok x ak vs /\ replica_ok founders H (abstract x ak vs).

(* The abstract replica can follow the node from x to y. *)
Definition follows x ak vs y := exists ak' vs', local H (abstract x ak vs) (abstract y ak' vs') /\ node_ok y ak' vs'.

Lemma follows_refl x ak vs : sound x ak vs -> follows x ak vs x.
Proof. intros [Hok _]. exists ak, vs. auto using Stay. Qed.

Lemma follows_then x ak vs y z :
  sound x ak vs -> follows x ak vs y -> (forall ak' vs', sound y ak' vs' -> follows y ak' vs' z) -> follows x ak vs z.
Proof.
  intros [_ Hreplica] (ak' & vs' & Hlocal & Hok) Hnext.
  destruct (Hnext ak' vs') as (ak'' & vs'' & Hlocal' & Hok'); [split; eauto using local_preserves|].
  exists ak'', vs''. eauto using Then.
Qed.

Lemma log_valid x ak vs : sound x ak vs -> valid (log x).
Proof. intros [_ Hreplica]. apply (memory_ok _ _ _ Hreplica). Qed.

Lemma log_indexed x ak vs : sound x ak vs -> indexed (log x).
Proof. eauto using valid_indexed, log_valid. Qed.

Lemma disk_term_bound x ak vs : sound x ak vs -> stamp (disk_ballot x) <= 2 * term x + has_voted (vote x).
Proof. intros [Hok _]. apply (ascending_bounds _ _ _ (ballots_ascend _ _ _ _ _ _ Hok)). Qed.

(** * Terms, votes and roles *)

Lemma step_down x ak vs : sound x ak vs -> follows x ak vs x.[role := Follower].
Proof.
  intros [Hok _]. exists ak, vs. split; [apply Withdraw|]. changed_clauses Hok. intros t k (_ & ? & ?)%Hinstall. auto.
Qed.

Lemma abort_install x ak vs : sound x ak vs -> follows x ak vs x.[installing := None].
Proof.
  intros [Hok _]. exists ak, vs. split; [|changed_clauses Hok]. apply Forget. intros w k Hin. left.
  cbn [In] in *. rewrite in_app_iff in *. cbn in Hin. tauto.
Qed.

Lemma new_ballot_cast x vs vs' t v :
  (forall b c, In b (Build_ballot (term x) (vote x) :: disk_ballot x :: ballot_queue x) ->
     ballot_vote b = Some c -> voted_for vs (ballot_term b) c) ->
  incl vs vs' -> (forall c, v = Some c -> voted_for vs' t c) ->
  forall b c, In b (Build_ballot t v :: disk_ballot x :: ballot_queue x ++ [Build_ballot t v]) ->
    ballot_vote b = Some c -> voted_for vs' (ballot_term b) c.
Proof.
  intros Hcast Hincl Hnew b c [<-|[<-|[Hqueued|[<-|[]]]%in_app_or]] Hvote; auto;
    apply (voted_for_incl vs); auto using in_eq, in_cons.
Qed.

Lemma empty_backed t kind : backed net t kind [].
Proof. intros j Hpositive. inversion Hpositive. Qed.

Lemma update_term x ak vs t : sound x ak vs -> term x < t -> follows x ak vs (enter_term x t None).
Proof.
  intros [Hok _] Ht. exists ak, vs. split; [replicas; now apply RaiseTerm|]. pose proof (has_voted_bound (vote x)).
  changed_clauses Hok; auto using empty_backed, prefix_with_zero; try easy; try lia.
  - eapply ascending_push; [eassumption|]. unfold stamp. cbn. lia.
  - apply (new_ballot_cast x vs); auto using incl_refl. discriminate.
  - intros u k (_ & ? & _)%Hinstall. auto using prefix_with_zero.
  - intros m (? & ? & ?)%Houtbox. repeat split; auto. lia.
Qed.

Lemma means_new_vote ak vs b t content : means H net ak vs t content -> means H net ak (b :: vs) t content.
Proof.
  intros Hmeans. eapply means_extends; eauto using incl_refl. intros c _. apply voted_for_incl, incl_tl, incl_refl.
Qed.

Lemma campaign x ak vs :
  sound x ak vs -> installing x = None -> follows x ak vs (enter_term x (term x + 1) (Some n)).[role := Candidate].
Proof.
  intros Hsound Hidle. pose proof (disk_term_bound _ _ _ Hsound) as Hdisk. pose proof (has_voted_bound (vote x)).
  destruct Hsound as [Hok Hreplica]. exists ak, (CastVote (term x + 1) n (last_term (log x)) (length (log x)) :: vs).
  split.
  { replicas. eapply Then; [apply (RaiseTerm H) with (u := term x + 1); lia | apply Grant; right; auto]. }
  changed_clauses Hok; auto using empty_backed, prefix_with_zero; try easy; try lia.
  - eapply ascending_push; [eassumption|]. unfold stamp. cbn. lia.
  - apply (new_ballot_cast x vs); auto using incl_tl, incl_refl. intros c [= <-]. do 2 eexists. now left.
  - congruence.
  - intros m (? & ? & ?)%Houtbox. repeat split; auto using means_new_vote. lia.
  - intros m Hm Hsender. destruct (Hsent m Hm Hsender). auto using means_new_vote.
  - intros t c log_term i [[= _ <- _ _]|]; [easy | auto].
  - (* Nothing of the new term exists yet, except for the node's own vote. *)
    intros _. pose proof (image_term _ _ _ _ _ (memory_ok _ _ _ Hreplica)) as Hterm. cbn in Hterm. split; [lia|].
    intros i log_term [(_ & Hbound & _)%Houtbox|[Hm|[[= <- <-]|[Hbound _]%(votes_ok _ _ _ Hreplica)]]]; auto; exfalso.
    + cbn in Hbound. lia.
    + destruct (Hsent _ Hm eq_refl) as [Hbound _]. unfold awaits in Hbound. cbn [message_term content] in Hbound. lia.
    + cbn [abstract vote_term current_term voted] in Hbound. lia.
Qed.

Lemma grant_vote x ak vs from i t :
  sound x ak vs -> In (Build_message from (term x) (RequestVote i t)) net -> vote x = None -> not_ahead (log x) t i ->
  follows x ak vs (set_ballot x (term x) (Some from)).
Proof.
  intros [Hok _] Hrequest Hfree Hup_to_date. exists ak, (CastVote (term x) from t i :: vs). split.
  { replicas. rewrite Hfree. now apply Grant. }
  changed_clauses Hok.
  - eapply ascending_push; [eassumption|]. rewrite Hfree. unfold stamp. cbn. lia.
  - apply (new_ballot_cast x vs); auto using incl_tl, incl_refl. intros c [= <-]. do 2 eexists. now left.
  - intros m (? & ? & ?)%Houtbox. auto using means_new_vote.
  - intros m Hm Hsender. destruct (Hsent m Hm Hsender). auto using means_new_vote.
  - intros u c log_term j [[= <- <- <- <-]|]; auto.
  - intros [Holder Hshown]%Hcandidacy. split; [assumption|].
    intros j log_term [|[|[[= -> <- <-]|]]]; apply Hshown; auto.
Qed.

(** * The log *)

Lemma set_commit x ak vs c :
  sound x ak vs -> prefix_with (committed H) c (log x) -> follows x ak vs x.[commit := c].
Proof. intros [Hok _] Hc. exists ak, vs. split; [apply Stay | changed_clauses Hok]. Qed.

Lemma set_verified x ak vs i :
  sound x ak vs -> installing x = None -> prefix_with (fun p => p << leader_log H (term x)) i (log x) ->
  follows x ak vs x.[verified := i].
Proof. intros [Hok _] Hidle Hi. exists ak, vs. split; [apply Stay | changed_clauses Hok]. congruence. Qed.

Lemma put_after l e older : indexed l -> older << l -> index e = S (length older) -> put l e = e :: older.
Proof. intros Hl Holder Hindex. unfold put. rewrite Hindex, Nat.sub_succ, Nat.sub_0_r, up_to_length; auto. Qed.

(* The node adds the next entry of the leader's log, which it does not have. *)
Lemma add_leaders_entry x ak vs e older :
  sound x ak vs -> installing x = None -> role x <> Candidate ->
  e :: older << leader_log H (term x) -> older << log x -> ~ e :: older << log x -> commit x < index e ->
  follows x ak vs (add_entry x e) /\ log (add_entry x e) = e :: older.
Proof.
  intros Hsound Hidle Hrole Hleader Holder Hnew Huncommitted.
  destruct (in_leader_log _ _ _ _ _ I Hleader) as [(_ & Hindex & _) _].
  assert (Hput : put (log x) e = e :: older) by eauto using put_after, log_indexed.
  split; [|exact Hput]. destruct Hsound as [Hok _]. exists ak, vs. split.
  - replicas. rewrite stages_push, (queue_drains _ _ _ _ _ _ Hok), Hput, Hidle.
    eapply Then; [apply (Write H) with (k := e :: older); auto using offered_now|].
    eapply Then; [eapply Load; now left|].
    apply Forget. intros w k Hin. left. cbn [In pending_snapshot] in *. rewrite !in_app_iff in *. cbn [In] in *. tauto.
  - changed_clauses Hok; rewrite ?Hput; try congruence.
    + now rewrite drained_push, Hdrains.
    + destruct Hcommit as (p & Hp & Hlength & Hcommitted). exists p. split; [|auto].
      apply prefix_cons, (prefix_by_length p older (log x)); auto. lia.
    + destruct Hverified as (p & Hp & Hlength & Hmatches). exists p. split; [|auto].
      destruct (prefix_comparable _ _ _ Hmatches Hleader); [assumption | exfalso; chain].
Qed.

Lemma add_missing_keeps new : forall x y,
  add_missing all_guards x new = Ok y ->
  term y = term x /\ role y = role x /\ installing y = installing x /\ outbox y = outbox x /\ reads y = reads x.
Proof.
  induction new as [|e older IH]; cbn [add_missing]; intros x y Hadd; [now finished Hadd|].
  destruct (add_missing all_guards x older) as [z|] eqn:Hz; [|discriminate]. apply IH in Hz.
  destruct (holds _ _ _); [|passed Hadd Huncommitted]; now finished Hadd.
Qed.

Lemma add_missing_follows x ak vs p new : forall y,
  sound x ak vs -> installing x = None -> role x = Follower -> p << log x -> new ++ p << leader_log H (term x) ->
  add_missing all_guards x new = Ok y -> follows x ak vs y /\ new ++ p << log y.
Proof.
  intros y Hsound Hidle Hrole Hp. revert y.
  induction new as [|e older IH]; cbn [add_missing app]; intros y Hleader Hadd.
  { finished Hadd. auto using follows_refl. }
  destruct (add_missing all_guards x older) as [z|] eqn:Hz; [|discriminate].
  destruct (IH z) as [Hfollows Holder]; [chain | reflexivity |].
  destruct (add_missing_keeps _ _ _ Hz) as (Hterm & Hrole' & Hidle' & _).
  assert (Hsound' : exists ak' vs', sound z ak' vs').
  { destruct Hsound, Hfollows as (ak' & vs' & ? & ?). exists ak', vs'. split; eauto using local_preserves. }
  destruct Hsound' as (ak' & vs' & Hsound'), (in_leader_log _ _ _ _ _ I Hleader) as [Hvalid _].
  pose proof (holds_iff_prefix founders H _ _ Hvalid (log_valid _ _ _ Hsound')) as Hcheck.
  destruct Hvalid as (_ & Hindex & _). cbn [length last_term] in Hcheck. rewrite <- Hindex in Hcheck.
  destruct (holds (log z) (index e) (entry_term e)).
  - finished Hadd. tauto.
  - passed Hadd Huncommitted. finished Hadd. to_props.
    assert (Hadded : forall ak' vs', sound z ak' vs' -> follows z ak' vs' (add_entry z e) /\
      log (add_entry z e) = e :: older ++ p).
    { intros. apply add_leaders_entry; auto; try congruence. now rewrite <- Hcheck. }
    split; [|now destruct (Hadded _ _ Hsound') as [_ ->]].
    apply (follows_then x ak vs z); auto. intros. now apply Hadded.
Qed.

Lemma follow_follows x ak vs p new c y :
  sound x ak vs -> new ++ p << leader_log H (term x) -> prefix_with (committed H) c (leader_log H (term x)) ->
  follow all_guards x (length p) (last_term p) new c = Ok y -> follows x ak vs y.
Proof.
  intros Hsound Hleader Hc Hfollow. passed Hfollow Hidle'. passed Hfollow Hcheck.
  assert (Hidle : installing x = None) by now destruct (installing x).
  destruct (add_missing _ _ _) as [z|] eqn:Hz; [|discriminate]. finished Hfollow.
  apply (holds_iff_prefix founders H) in Hcheck;
    [| apply (in_leader_log _ _ _ p (term x) I); chain | eauto using log_valid].
  destruct (add_missing_keeps _ _ _ Hz) as (Hterm & _ & Hidle_z & _). cbn in Hterm, Hidle_z.
  assert (Hlength : length (new ++ p) = length p + length new) by (rewrite app_length; lia).
  apply (follows_then x ak vs x.[role := Follower]); auto using step_down. intros ak1 vs1 Hsound1.
  destruct (add_missing_follows _ ak1 vs1 p new z Hsound1) as [Hfollows Hagreed]; auto.
  apply (follows_then _ ak1 vs1 z); auto. intros ak2 vs2 Hsound2.
  apply (follows_then z ak2 vs2 z.[verified := max (verified z) (length p + length new)]); auto.
  - apply set_verified; [assumption | congruence |]. apply prefix_with_max; [apply Hsound2|].
    exists (new ++ p). now rewrite Hterm.
  - intros ak3 vs3 Hsound3. apply (set_commit _ ak3 vs3 _ Hsound3), prefix_with_max; [apply Hsound2|].
    destruct (prefix_with_shorter _ (min c (length p + length new)) _ _ Hc) as (k & Hk & Hk_length & Hcommitted);
      [lia | apply committed_prefix |].
    exists k. split; [|auto]. apply prefix_trans with (new ++ p); [|assumption]. eapply prefix_by_length; eauto. lia.
Qed.

(* What the node has acknowledged in its current term is still in its log. *)
Lemma acked_in_log x ak vs p : sound x ak vs -> acked ak (term x) p -> p << log x /\ p << leader_log H (term x).
Proof.
  intros [_ Hreplica] Hack. split; [|apply (acks_ok _ _ _ Hreplica _ _ Hack)].
  destruct (image_keeps _ _ _ _ _ (memory_ok _ _ _ Hreplica) _ _ Hack) as [|(w & _ & _ & Hw & _)]; [assumption|].
  cbn in Hw. lia.
Qed.

(** * Snapshots *)

Lemma begin_install x ak vs k :
  sound x ak vs -> role x = Follower -> offered H (term x) k -> committed H k -> ~ k << log x ->
  follows x ak vs x.[installing := Some (term x, k)].
Proof.
  intros [Hok _] Hrole Hleader Hcommitted Hnew. exists ak, vs. split.
  - eapply Then; [apply Write; eassumption|]. apply Forget. intros w l Hin. left.
    cbn [In] in *. rewrite in_app_iff in *. cbn in Hin. tauto.
  - changed_clauses Hok. intros t l [= _ <-]. do 2 (split; [assumption|]).
    destruct Hverified as (p & Hp & Hlength & Hmatches). exists p. do 2 (split; [assumption|]).
    destruct (offered_comparable _ _ _ _ _ _ I Hleader Hmatches); [assumption | exfalso; chain].
Qed.

Lemma disk_term_le x ak vs : sound x ak vs -> ballot_term (disk_ballot x) <= term x.
Proof. intros Hbound%disk_term_bound. pose proof (has_voted_bound (vote x)). unfold stamp in Hbound. lia. Qed.

Lemma finish_install x ak vs t k :
  sound x ak vs -> installing x = Some (t, k) -> t <= ballot_term (disk_ballot x) ->
  follows x ak vs x.[installing := None].[log := k].[disk_log := k].[log_queue := []].[commit :=
    last_index k].[verified := 0].
Proof.
  intros Hsound Hinstalling Ht. pose proof (disk_term_le _ _ _ Hsound). destruct Hsound as [Hok Hreplica].
  assert (Himage : In (t, k) (images (abstract x ak vs))).
  { right. apply in_or_app. right. rewrite Hinstalling. now left. }
  destruct (images_ok _ _ _ Hreplica _ _ Himage) as [_ [Hindexed%valid_indexed _ _]].
  destruct (install_sound _ _ _ _ _ _ Hok _ _ Hinstalling) as (Hrole & Hcommitted & _). exists ak, vs. split.
  - replicas. eapply Then; [eapply Load, Himage|]. apply Forget. intros w l [[= <- <-]|[]]. eauto.
  - changed_clauses Hok; auto using prefix_with_zero; [|congruence]. exists k. now rewrite indexed_last.
Qed.

(** * The disk *)

Lemma write_ballot x ak vs b rest :
  sound x ak vs -> ballot_queue x = b :: rest -> follows x ak vs x.[disk_ballot := b].[ballot_queue := rest].
Proof.
  intros [Hok _] Hqueue. pose proof (ballots_ascend _ _ _ _ _ _ Hok) as Hrest. rewrite Hqueue in Hrest.
  destruct Hrest as [Hlow Hrest]. pose proof (ascending_bounds _ _ _ Hrest) as Hhigh. exists ak, vs. split.
  - eapply Then; [apply RaiseFloor; split; eassumption|]. apply Forget.
    intros w l [[= <- <-]|]; [right | now left; right].
    pose proof (has_voted_bound (vote x)). pose proof (has_voted_bound (ballot_vote b)).
    unfold stamp in Hlow, Hhigh. node_fields. split; [lia|]. exists (ballot_term (disk_ballot x)).
    split; [lia | now left].
  - changed_clauses Hok.
    + intros b' c Hin. apply Hcast. rewrite Hqueue. cbn [In] in *. tauto.
    + intros m Hm Hsender. destruct (Hsent m Hm Hsender). split; [lia | assumption].
Qed.

Lemma write_entry x ak vs t e rest :
  sound x ak vs -> log_queue x = (t, e) :: rest -> t <= ballot_term (disk_ballot x) ->
  follows x ak vs x.[disk_log := put (disk_log x) e].[log_queue := rest].
Proof.
  intros Hsound Hqueue Ht. pose proof (disk_term_le _ _ _ Hsound). destruct Hsound as [Hok _]. exists ak, vs. split.
  - apply Forget. node_fields. rewrite Hqueue. cbn [stages app In]. intros w l [[= <- <-]|]; eauto 9.
  - changed_clauses Hok. now rewrite Hqueue in Hdrains.
Qed.

Lemma tear_write x ak vs t e rest :
  sound x ak vs -> log_queue x = (t, e) :: rest -> t <= ballot_term (disk_ballot x) ->
  follows x ak vs x.[disk_log := up_to (index e - 1) (disk_log x)].
Proof.
  intros Hsound Hqueue Ht. pose proof (disk_term_le _ _ _ Hsound). destruct Hsound as [Hok _].
  assert (Hsame : put (up_to (index e - 1) (disk_log x)) e = put (disk_log x) e) by (unfold put;
    now rewrite up_to_twice).
  exists ak, vs. split.
  - apply Forget. node_fields. rewrite Hqueue. cbn [stages app In]. rewrite Hsame. intros w l [[= <- <-]|]; eauto 9.
  - changed_clauses Hok. rewrite Hqueue in *. unfold drained in *. cbn [fold_left snd] in *. now rewrite Hsame.
Qed.

(* A prefix below all queued writes is on the disk, and stays there while they are carried out. *)
Lemma durable_prefix x ak vs p :
  sound x ak vs -> p << log x -> is_durable x (length p) = true ->
  p << disk_log x /\ forall t l, In (t, l) (stages (disk_log x) (log_queue x)) -> p << l.
Proof.
  intros Hsound Hp Hdurable. destruct (stages_agree _ _ (disk_log x) Hdurable) as [Hdisk Hstages].
  rewrite (queue_drains _ _ _ _ _ _ (proj1 Hsound)), up_to_length in Hdisk by eauto using log_indexed.
  split; [rewrite Hdisk; auto|]. intros t l Hl%Hstages. rewrite Hdisk, <- Hl. auto.
Qed.

Lemma crash x ak vs c :
  sound x ak vs -> c <= commit x -> is_durable x c = true -> follows x ak vs (boot (disk_ballot x) (disk_log x) c).
Proof.
  intros Hsound Hc Hdurable. pose proof Hsound as [Hok _]. set (b := disk_ballot x).
  pose proof (has_voted_bound (ballot_vote b)) as Hbound.
  set (vs' := filter (fun v => 2 * vote_term v + 1 <=? stamp b) vs).
  assert (Hsurvives : forall t v, 2 * t + 1 <= stamp b -> voted_for vs t v -> voted_for vs' t v).
  { intros t v Ht (log_term & i & Hvote). exists log_term, i. apply filter_In.
    split; [assumption | now apply Nat.leb_le]. }
  exists (filter (fun a => fst a <=? ballot_term b) ak), vs'. split; [apply Restart; auto using in_eq|].
  changed_clauses Hok; auto using empty_backed, prefix_with_zero; try easy; try lia.
  - cbn. unfold stamp. cbn. lia.
  - assert (forall v, ballot_vote b = Some v -> voted_for vs' (ballot_term b) v); [|intros b' v [<-|[<-|[]]]; auto].
    intros v Hv. apply Hsurvives; [unfold stamp; rewrite Hv; cbn; lia | apply Hcast; auto using in_eq, in_cons].
  - destruct (prefix_with_shorter _ c _ _ Hcommit Hc (committed_prefix H)) as (p & Hp & <- & Hcommitted).
    exists p. split; [|auto]. now apply (durable_prefix x ak vs).
  - (* A message in the network has waited for everything that its meaning depends on. *)
    intros m Hm Hsender. destruct (Hsent m Hm Hsender) as [Hawaits Hmeans]. split; [assumption|].
    fold b in Hawaits. unfold awaits in Hawaits. eapply means_extends; eauto using incl_refl.
    + intros p Hack. apply acked_filter. split; [assumption|]. unfold stamp in Hawaits. lia.
    + intros v Hcontent. rewrite Hcontent in Hawaits. auto.
  - intros t v log_term i [Hvote _]%filter_In. auto.
Qed.

(** * Messages *)

Lemma advance_backed t kind progress j value :
  backed net t kind progress -> In (Build_message j t (kind value)) net -> backed net t kind (advance progress j value).
Proof.
  intros Hbacked Hm other. unfold advance. rewrite lookup_update.
  destruct (Nat.eqb_spec j other) as [<-|]; [apply Nat.max_case|]; auto.
Qed.

Lemma queue_message x ak vs b :
  sound x ak vs -> means H net ak vs (term x) b ->
  (forall i t, b = RequestVote i t -> i = length (log x) /\ t = last_term (log x)) ->
  follows x ak vs x.[outbox := Build_message n (term x) b :: outbox x].
Proof.
  intros [Hok _] Hmeans Hrequest. exists ak, vs. split; [apply Stay|]. changed_clauses Hok.
  - intros m [<-|]; auto.
  - intros [Holder Hshown]%Hcandidacy. split; [assumption|]. intros i t [[[= Hb]|]|]; auto.
Qed.

Lemma acknowledge x ak vs i :
  sound x ak vs -> i <= verified x -> is_durable x i = true ->
  follows x ak vs x.[outbox := Build_message n (term x) (Ack i) :: outbox x].
Proof.
  intros Hsound Hi Hdurable. pose proof Hsound as [Hok Hreplica].
  destruct (prefix_with_shorter _ i _ _ (verified_sound _ _ _ _ _ _ Hok) Hi) as (p & Hp & <- & Hleader);
    [intros; chain|].
  destruct (durable_prefix x ak vs p Hsound Hp Hdurable) as [Hdisk Hstages].
  assert (Hlocal : local H (abstract x ak vs) (abstract x ((term x, p) :: ak) vs)).
  { apply Acknowledge; auto. intros w l [[= _ <-]|[|Hsnapshot]%in_app_or]; eauto.
    destruct (installing x) as [[t k]|] eqn:Hinstalling; [destruct Hsnapshot as [[= _ <-]|[]] | easy].
    destruct (install_sound _ _ _ _ _ _ Hok _ _ Hinstalling) as (_ & _ & q & Hq & Hlength & Hk).
    apply prefix_trans with q; [apply (prefix_by_length p q (log x)); auto; lia | assumption]. }
  assert (Hmeans : forall t b, means H net ak vs t b -> means H net ((term x, p) :: ak) vs t b).
  { intros t b Hb. eapply means_extends; eauto using incl_refl. intros q Hq. apply acked_cons. auto. }
  destruct (queue_message x ((term x, p) :: ak) vs (Ack (length p))) as (ak' & vs' & Hlocal' & Hok'); try discriminate.
  - split; [|eauto using local_preserves]. changed_clauses Hok.
    + intros m (? & ? & ?)%Houtbox. auto.
    + intros m Hm Hsender. destruct (Hsent m Hm Hsender). auto.
  - exists p. split; [reflexivity|]. apply acked_cons. auto.
  - exists ak', vs'. eauto using Then.
Qed.

End NodeSteps.
