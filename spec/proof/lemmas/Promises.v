(* While a leader holds its lease, no later term has a leader. README.md outlines the argument. *)
From Lockstep Require Export Frames.

Section Promises.
Variables (founders : configuration) (clocks : timing).
Hypothesis Hdrift : drift_is_bounded clocks.
Notation timed_step := (timed_step all_guards founders clocks).
Notation related s := (related founders (raft s)).

Lemma clock_facts i j a b : a <= b -> clock clocks i a <= clock clocks i b /\
  (clock clocks j a + timeout clocks <= clock clocks j b -> clock clocks i a + lease clocks <= clock clocks i b).
Proof.
  destruct Hdrift as (slow & fast & Hfast & Hratio & Hrate). intros Hab.
  assert (Hspan : forall n d, clock clocks n a + d * slow <= clock clocks n (d + a) <= clock clocks n a + d * fast).
  { induction d; cbn [plus]; [|specialize (Hrate n (d + a))]; lia. }
  replace b with (b - a + a) by lia. generalize (b - a). intros d. pose proof (Hspan i d). pose proof (Hspan j d).
  split; [lia|]. intros Htimeout. enough (lease clocks <= d * slow) by lia.
  apply (Nat.mul_le_mono_pos_r _ _ fast Hfast). pose proof (Nat.mul_le_mono_r (timeout clocks) (d * fast) slow). lia.
Qed.

Lemma timed_inversion s n a z : timed_step s n a = Ok z -> exists t,
  timers_step all_guards clocks s n a = Ok t /\ (forall j, timers_of z j = if n =? j then t else timers_of s j) /\
  match a with Raft a => step all_guards founders (raft s) n a = Ok (raft z) | _ => raft z = raft s end.
Proof.
  unfold Leases.timed_step. destruct (match a with Raft _ => _ | _ => _ end) as [y|] eqn:Hy; [|discriminate].
  destruct (timers_step _ _ s n a) as [t|]; [|discriminate]. intros [= <-]. exists t. repeat split.
  - intros j. apply lookup_update.
  - destruct a; cbn [raft]; congruence.
Qed.

Lemma timed_grows s n a z : timed_step s n a = Ok z ->
  now s <= now z /\ incl (network (raft s)) (network (raft z)) /\ incl (handovers s) (handovers z) /\
  forall w, In w (handovers z) -> In w (handovers s) \/ role (get (raft s) n) = Leader /\ w = term (get (raft s) n).
Proof.
  unfold Leases.timed_step. destruct (match a with Raft _ => _ | _ => _ end) as [y|] eqn:Hy; [|discriminate].
  destruct (timers_step _ _ s n a) as [t|] eqn:Ht; [|discriminate]. intros [= <-].
  destruct a; [apply step_inversion in Hy as (_ & _ & _ & ? & _) | finished Hy..]; cbn;
    repeat split; auto using incl_refl, incl_tl with arith.
  passed Ht Hrole. to_props. intros w [<-|]; auto.
Qed.

(** * One heartbeat round *)

Section Round.
(* The leader of term t began round r at time T, when its log had i entries. *)
Variables (leader t r i T : nat).

Definition is_recent m := message_term m = t /\ (r <= round_in m \/ i < index_in m).
Definition has_answered s j := exists m, In m (network (raft s)) /\ sender m = j /\ is_answer m = true /\ is_recent m.
Definition is_bound s j := (exists m, In m (heard (timers_of s j)) /\ is_recent m) \/ j <> leader /\ has_answered s j.

Definition keeps_promise s j := T <= promise_time (timers_of s j) /\ t <= promise_term (timers_of s j) /\
  forall u, t < u -> has_vote (raft s) j u -> exists w, In w (handovers s) /\ t <= w < u.

Definition unexpired s := clock clocks leader (now s) < clock clocks leader T + lease clocks.
Definition round_ok s := 0 < r /\ T <= now s /\ (unexpired s -> forall j, is_bound s j -> keeps_promise s j).

Lemma vote_needs_handover s j u :
  0 < t < u -> T <= now s -> unexpired s -> keeps_promise s j -> may_vote clocks s j u = true ->
  exists w, In w (handovers s) /\ t <= w < u.
Proof.
  unfold may_vote, has_elapsed, unexpired. intros Hu HT Hlease (Htime & Hterm & _) [Hfree|Hhandover]%orb_prop.
  - pose proof (clock_facts leader j _ _ HT). pose proof (clock_facts j j _ _ Htime). to_props; lia.
  - apply existsb_exists in Hhandover as (w & Hw & Hfits). exists w. split; [assumption|]. to_props; lia.
Qed.

Lemma answer_was_bound s H N n a z j :
  related s H N -> leads H leader t -> 0 < lease clocks -> timed_step s n (Raft a) = Ok z ->
  j <> leader -> has_answered z j -> has_answered s j \/ is_bound s j /\ exists m, a = Transmit m.
Proof.
  intros R [start Hleads] Hlease (k & Hk & _ & (y & Hy & _ & _ & Hnew & _)%step_inversion)%timed_inversion Hj.
  intros (m & [Hm| ->]%Hnew & <- & Hanswer & Hrecent); [left; now exists m | right]. split; [|eauto].
  apply (transmits_own _ _ _ _ R) in Hy as [<- _]. passed Hk Hvote. passed Hk Hheard. destruct Hrecent as [Ht Hrecent].
  apply orb_prop in Hheard as [Hexempt|(request & Hrequest & Hfits)%existsb_exists].
  - to_props; [lia | congruence |]. destruct (all_leaders _ _ _ _ R (sender m)) as [[] _ _ _ _ _]; congruence.
  - left. exists request. split; [assumption|]. unfold answers, is_recent in *. to_props. lia.
Qed.

Lemma round_stays s H N n a z :
  related s H N -> leads H leader t -> timed_step s n a = Ok z -> round_ok s -> round_ok z.
Proof.
  intros R Hleads Hstep (Hr & HT & Hkept). destruct (timed_grows _ _ _ _ Hstep) as (Hnow & _ & Hhandovers & _).
  destruct (timed_inversion _ _ _ _ Hstep) as (k & Hk & Htimers & Hraft).
  split; [assumption|]. split; [lia|]. intros Hz j Hbound.
  assert (unexpired s /\ 0 < lease clocks) as [Hs Hlease].
  { unfold unexpired in *. pose proof (clock_facts leader j _ _ HT). pose proof (clock_facts leader j _ _ Hnow). lia. }
  assert (Ht : 0 < t) by (destruct Hleads as [? []%(all_elections _ _ _ (abstract_invariant _ _ _ _ R))]; lia).
  specialize (Hkept Hs j). specialize (Htimers j).
  enough (T <= promise_time (timers_of z j) /\ t <= promise_term (timers_of z j) /\
    forall u, t < u -> has_vote (raft z) j u -> exists w, In w (handovers s) /\ t <= w < u) as (? & ? & Hvotes).
  { repeat split; auto. intros u Hu (w & ? & ?)%Hvotes; eauto. }
  destruct a as [a| |m| |]; cbn [timers_step] in Hk.
  2-5: unfold is_bound, has_answered in Hbound; rewrite Htimers, Hraft in *;
    destruct (Nat.eqb_spec n j) as [<-|]; [|exact (Hkept Hbound)];
    repeat apply guard_passed in Hk as [? Hk]; finished Hk; try exact (Hkept Hbound).
  - (* An action of Model.v binds no new node, and a bound node votes only after a handover. *)
    passed Hk Hvote. passed Hk Hheard. finished Hk.
    pose proof (answer_was_bound _ _ _ _ _ _ j R Hleads Hlease Hstep) as Hanswer.
    assert (Hbefore : keeps_promise s j).
    { apply Hkept. destruct Hbound as [(m & Hm & ?)|[Hj [|[]]%Hanswer]]; auto; [left; exists m | now right].
      rewrite Htimers in Hm. destruct (Nat.eqb_spec n j) as [<-|]; now destruct a. }
    pose proof Hbefore as (Htime & Hterm & Hvotes). apply and_assoc. split.
    + unfold is_bound in Hbound. rewrite Htimers in *. destruct (Nat.eqb_spec n j) as [<-|]; [|easy].
      destruct a; try easy. split; [assumption|].
      destruct Hbound as [(? & [] & _)|[Hj [(m & Hm & <- & _ & <- & _)|(_ & ? & [=])]%Hanswer]]; [|assumption].
      eapply sent_term_durable; eauto.
    + intros u Hu [|[-> Hcast]]%(where_votes_come_from _ _ _ _ R _ _ _ _ _ Hraft); [auto|].
      rewrite Hcast in Hvote. eapply vote_needs_handover; eauto.
  - (* A node that hears a message of term t has no vote of a later term. *)
    cbn [set heard promise_time promise_term] in *. to_props. split; [assumption|].
    assert (is_recent m \/ is_bound s n) as [[Hm _]|(_ & ? & ?)%Hkept].
    { unfold is_bound. destruct Hbound as [(m' & [<-|] & ?)|]; eauto. }
    + split; [lia|]. intros u Hu ?%(vote_term_bound _ _ _ _ R). lia.
    + split; [lia | assumption].
Qed.

Definition quorum_answered s (l : entries) :=
  exists Q, quorum (config_of founders l) Q = true /\ forall j, Q j = true -> has_answered s j.

Lemma quorum_stays s n a z l : timed_step s n a = Ok z -> quorum_answered s l -> quorum_answered z l.
Proof.
  intros (_ & Hnet & _)%timed_grows (Q & HQ & Hall). exists Q. split; [assumption|].
  intros j (m & ? & ?)%Hall. exists m. auto.
Qed.

Lemma quorum_has_answered s H N : let x := get (raft s) leader in
  related s H N -> role x = Leader -> term x = t -> 0 < r ->
  quorum_reached x (answered x) r = true \/ (exists k, i < k /\ quorum_reached x (matched x) k = true) ->
  quorum_answered s (log x).
Proof.
  intros x R Hrole Ht Hr. pose proof (all_nodes _ _ _ _ R leader) as Hok. unfold quorum_reached. subst x.
  rewrite (config_cached _ _ _ _ (all_leaders _ _ _ _ R _ Hrole)).
  intros [HQ|(k & Hk & HQ)]; eexists; (split; [exact HQ|]); intros j Hj%Nat.leb_le; eexists.
  - split; [apply (answered_backed _ _ _ _ _ _ Hok j); lia|]. repeat split; auto. apply Nat.ltb_lt. lia.
  - split; [apply (matched_backed _ _ _ _ _ _ Hok j); lia|]. repeat split; auto; [apply Nat.ltb_lt | cbn]; lia.
Qed.

End Round.

(** * The invariant *)

(* A lease rests on a quorum of a log l that covers the commit index. A commit beyond l supplies a new quorum. *)
Definition lease_ok s n (x : node) (k : timers) :=
  (forall r T, In (r, T) (round_times k) -> exists i, i <= length (log x) /\ round_ok n (term x) r i T s) /\
  (forall T, lease_start k = Some T -> exists r i l, round_ok n (term x) r i T s /\
     quorum_answered (term x) r i s l /\ l << log x /\ i <= length l /\ commit x <= length l).

Record timed_ok s H N := {
  raft_related : related s H N;
  heard_was_sent : forall j, incl (heard (timers_of s j)) (network (raft s));
  handovers_led : forall w, In w (handovers s) -> exists n, leads H n w;
  all_leases : forall n, role (get (raft s) n) = Leader -> lease_ok s n (get (raft s) n) (timers_of s n) }.

Lemma new_round_ok s H N n : let x := get (raft s) n in
  timed_ok s H N -> role x = Leader -> round_ok n (term x) (round x + 1) (length (log x)) (now s) s.
Proof.
  cbn zeta. intros [R Hheard _ _] [_ -> _ -> _ _]%(all_leaders _ _ _ _ R). split; [lia|]. split; [lia|].
  intros _ j [(m & Hm%Hheard & Ht & Hrecent)|(_ & m & Hm & _ & _ & Ht & Hrecent)];
    apply (message_bounds _ _ _ _ R) in Hm; rewrite Ht in Hm; lia.
Qed.

Lemma own_lease_step s H N n a z : let y := get (raft z) n in
  timed_ok s H N -> timed_step s n a = Ok z -> role y = Leader -> a <> Raft BecomeLeader ->
  leads H n (term y) /\ lease_ok s n y (timers_of z n).
Proof.
  cbn zeta. intros Hok (k & Hk & -> & Hraft)%timed_inversion Hrole Ha. rewrite Nat.eqb_refl.
  pose proof Hok as [R _ _ Hleases]. destruct a as [a| | |r T|]; cbn [timers_step] in Hk.
  all: repeat apply guard_passed in Hk as [? Hk]; finished Hk.
  2-5: rewrite Hraft in *; split; [now apply R|]; try exact (Hleases n Hrole).
  - destruct (later_step _ _ _ _ _ _ _ R Hraft) as (G & M & Rz & _).
    pose proof (commit_within_log _ _ _ _ Rz n) as Hwithin.
    apply step_inversion in Hraft as (y & Hy & Hget & _). rewrite Hget, Nat.eqb_refl in *.
    destruct (leader_frame _ _ _ _ R _ _ _ Hy Hrole) as (Hled & Hterm & Hlog & Hcommit); [congruence|].
    destruct (Hleases n Hled) as [Hrounds Hlease]. pose proof (prefix_length _ _ Hlog).
    unfold lease_ok. rewrite Hterm. split; [now apply R|]. split.
    + intros r T Hin.
      assert ((round (get (raft s) n) + 1, now s) = (r, T) \/ In (r, T) (round_times (timers_of s n)))
        as [[= <- <-]|(i & ? & ?)%Hrounds] by (destruct a; auto; destruct Hin).
      * eauto using new_round_ok.
      * exists i. split; [lia | assumption].
    + intros T HT. destruct (Hlease T) as (r & i & l & Hround & HQ & Hl & Hi & Hc); [now destruct a|]. exists r, i.
      destruct (le_lt_dec (commit y) (length l)); [exists l; eauto 6 using prefix_trans|].
      destruct Hcommit as [|[Hsame Hquorum]]; [lia|]. exists (log y). split; [assumption|].
      split; [|repeat split; auto; lia]. rewrite Hsame. eapply quorum_has_answered; eauto; [apply Hround|].
      right. exists (commit y). split; [lia | assumption].
  - destruct (Hleases n Hrole) as [Hrounds _]. split; [exact Hrounds|]. intros ? [= <-]. to_props.
    destruct (Hrounds r T) as (i & Hi & Hround); [assumption|]. exists r, i, (log (get (raft s) n)).
    split; [assumption|]. split; [|eauto using commit_within_log]. eapply quorum_has_answered; eauto. apply Hround.
Qed.

Lemma timed_preserves s H N n a z G M :
  timed_ok s H N -> timed_step s n a = Ok z -> related z G M -> extends H G -> timed_ok z G M.
Proof.
  intros Hok Hstep Rz X. pose proof Hok as [R Hheard Hled Hleases].
  destruct (timed_grows _ _ _ _ Hstep) as (_ & Hnet & _ & Hhandovers).
  destruct (timed_inversion _ _ _ _ Hstep) as (k & Hk & Htimers & Hraft). constructor; [assumption | ..].
  - intros j. eapply incl_tran; [|exact Hnet]. rewrite Htimers. destruct (n =? j); [|auto].
    destruct a as [[]| | | |]; repeat apply guard_passed in Hk as [? Hk]; finished Hk; try apply Hheard; [easy|].
    to_props. apply incl_cons; [assumption | apply Hheard].
  - unfold leads. intros w [(j & start & ?)%Hled|[[[start ?] _ _ _ _ _]%(all_leaders _ _ _ _ R) ->]]%Hhandovers;
      eauto using elections_stay.
  - intros j Hrole.
    assert (Hstays : forall y k, leads H j (term y) /\ lease_ok s j y k -> lease_ok z j y k).
    { intros y k' (Hleads & Hrounds & Hlease). split.
      - intros r T (i & ? & ?)%Hrounds. eauto using round_stays.
      - intros T (r & i & l & ? & ? & ?)%Hlease. exists r, i, l. eauto using round_stays, quorum_stays. }
    destruct (Nat.eq_dec n j) as [<-|Hother%Nat.eqb_neq].
    + assert (a = Raft BecomeLeader \/ a <> Raft BecomeLeader) as [->|] by (destruct a as [[]| | | |]; auto; now right).
      * rewrite Htimers, Nat.eqb_refl. now injection Hk as <-.
      * eapply Hstays, own_lease_step; eauto.
    + assert (Hsame : get (raft z) j = get (raft s) j).
      { destruct a; try congruence. apply step_inversion in Hraft as (y & _ & -> & _). now rewrite Hother. }
      rewrite Htimers, Hother, Hsame in *. apply Hstays. split; [now apply R | auto].
Qed.

(** * What a lease guarantees *)

Lemma lease_excludes_rivals s H N n : let x := get (raft s) n in
  timed_ok s H N -> holds_lease all_guards clocks s n = Ok tt ->
  role x = Leader /\ committed_in_own_term x = true /\ forall j u, leads H j u -> u <= term x.
Proof.
  intros x [R _ Hled Hleases] Hholds. pose proof (abstract_invariant _ _ _ _ R) as I.
  passed Hholds Hrole. passed Hholds Hown. passed Hholds Hkept. passed Hholds Htime. to_props. do 2 (split; [easy|]).
  enough (Hnone : forall u, term x < u -> elected H u = None).
  { intros j u [start Hu]. destruct (le_lt_dec u (term x)); [assumption|]. now rewrite Hnone in Hu. }
  subst x. destruct (lease_start _) as [T|] eqn:HT; [|discriminate]. apply negb_true_iff, Nat.leb_gt in Htime.
  apply (Hleases n Hrole) in HT as (r & i & l & (_ & _ & Hpromises) & (Q & HQ & Hanswered) & Hl & _ & Hcommit).
  destruct (all_leaders _ _ _ _ R n Hrole) as [Hleads Hlog _ _ _ _]. rewrite Hlog in Hl.
  induction u as [u IH] using lt_wf_ind. intros Hu.
  destruct (elected H u) as [[rival start]|] eqn:Helected; [exfalso | reflexivity].
  destruct (all_votes_sent _ _ _ _ R _ _ _ Helected) as (Voters & Hvoters & Hvoted).
  destruct (next_leader_overlaps _ H N H N _ l u rival start I I (extends_refl H) Hl) with (P := Voters) (Q := Q)
    as (j & Hvoter & Hj); auto.
  { intros p m Hp Hterm%le_S_n. eapply prefix_by_length; [eapply commit_in_leader_log; eauto | exact Hl |].
    etransitivity; [eapply leader_knows_commits; eauto | assumption]. }
  assert (Hvote : has_vote (raft s) j u) by (exists rival; auto).
  destruct (Nat.eq_dec j n) as [->|Hother]; [apply (vote_term_bound _ _ _ _ R) in Hvote; lia|].
  apply (Hpromises Htime j) in Hvote as (w & Hw & Hbetween); [|right|]; auto.
  destruct (Nat.eq_dec w (term (get (raft s) n))) as [->|]; [apply contains_true in Hw; congruence|].
  apply Hled in Hw as (? & ? & Hw). now rewrite IH in Hw by lia.
Qed.

Lemma lease_covers_commits s H N n p :
  timed_ok s H N -> holds_lease all_guards clocks s n = Ok tt -> committed H p -> length p <= commit (get (raft s) n).
Proof.
  intros Hok (Hrole & Hown & Hlatest)%(lease_excludes_rivals _ _ _ _ Hok) [->|(q & m & Hq & Hp%prefix_length)].
  - cbn. lia.
  - destruct Hok as [R _ _ _], (commit_has_leader _ _ _ (abstract_invariant _ _ _ _ R) _ _ Hq).
    etransitivity; [exact Hp | eapply leader_knows_commits; eauto].
Qed.

End Promises.
