(* Every step of the abstract protocol preserves the invariant. *)
From Lockstep Require Export Completeness.

(** * The history only grows *)

Record extends (H G : history) := {
  elections_stay : forall t x, elected H t = Some x -> elected G t = Some x;
  logs_grow : forall t, leader_log H t << leader_log G t;
  commits_stay : incl (commits H) (commits G);
  rounds_grow : forall t, rounds H t <= rounds G t }.

Lemma extends_refl H : extends H H.
Proof. constructor; auto using incl_refl. Qed.
#[export] Hint Resolve extends_refl : core.

Lemma extends_trans H G F : extends H G -> extends G F -> extends H F.
Proof. intros [] []. constructor; eauto using prefix_trans, incl_tran, Nat.le_trans. Qed.

Lemma committed_extends H G p : extends H G -> committed H p -> committed G p.
Proof. intros X [->|(q & m & Hcommit%(commits_stay _ _ X) & Hp)]; [now left | right; eauto]. Qed.

Lemma lost_extends H G t u u' p : extends H G -> u <= u' -> lost H t u p -> lost G t u' p.
Proof. intros [] Hu (w & n & start & Hw & Helected & Hlacks). exists w, n, start. repeat split; auto; lia. Qed.

Lemma promise_extends H G ak ak' u t i limit :
  extends H G -> (forall w p, acked ak' w p -> acked ak w p \/ u <= w) -> promise H ak u t i limit ->
    promise G ak' u t i limit.
Proof.
  intros X Hnew Hpromise w p Hack Hw. destruct (Hnew _ _ Hack) as [Hold|]; [|lia].
  destruct (Hpromise _ _ Hold Hw); eauto using lost_extends.
Qed.

Lemma acked_cons u p ak t q : acked ((u, p) :: ak) t q <-> acked ak t q \/ t = u /\ q << p.
Proof.
  unfold acked. cbn. split; [intros (whole & [[= -> ->]|] & ?) | intros [(whole & ? & ?)|[-> ?]]]; eauto.
Qed.

Lemma acked_filter u ak t p : acked (filter (fun a => fst a <=? u) ak) t p <-> acked ak t p /\ t <= u.
Proof. unfold acked. setoid_rewrite filter_In. cbn. setoid_rewrite Nat.leb_le. firstorder. Qed.

(* What other replicas may rely on, whatever a replica does next. *)
Record evolves (x y : replica) := {
  floor_grows : floor x <= floor y;
  durable_acks_stay : forall t p, 2 * t <= floor x -> acked (acks x) t p -> acked (acks y) t p;
  new_acks_are_recent : forall t p, acked (acks y) t p -> acked (acks x) t p \/ floor x <= 2 * t + 1;
  durable_votes_stay : forall b, 2 * vote_term b + 1 <= floor x -> In b (votes x) -> In b (votes y);
  new_campaigns_are_recent :
    campaigning y = true -> campaigning x = true /\ current_term y = current_term x \/ floor x < 2 * current_term y }.

Lemma evolves_refl x : evolves x x.
Proof. constructor; auto. Qed.
#[export] Hint Resolve evolves_refl : core.

Lemma evolves_trans x y z : evolves x y -> evolves y z -> evolves x z.
Proof.
  intros [Hfloor Hacks Hnew Hvotes Hcampaign] [Hfloor' Hacks' Hnew' Hvotes' Hcampaign']. constructor.
  - lia.
  - intros t p Ht Hack. apply Hacks'; [lia | auto].
  - intros t p [Hack|]%Hnew'; [auto | right; lia].
  - intros b Hb Hvote. apply Hvotes'; [lia | auto].
  - intros [[Hy ->]|]%Hcampaign'; [auto | right; lia].
Qed.

Section Preservation.
Variable founders : configuration.
Notation valid := (valid founders).
Notation image_ok := (image_ok founders).
Notation replica_ok := (replica_ok founders).
Notation invariant := (invariant founders).

Lemma valid_extends H G l : extends H G -> valid H l -> valid G l.
Proof.
  intros []. induction l as [|e older IH]; [easy|]. cbn.
  intros (Holder & Hindex & Hterm & Hlog & (n & start & Helected & Hstart) & Hchange).
  do 3 (split; [auto|]). split; [chain|]. split; [eauto|].
  intros c Hc. destruct (Hchange c Hc) as (Hoverlap & p & m & Hcommit & Hanchor). eauto 7.
Qed.

Lemma image_extends H G ak ak' w w' l :
  image_ok H ak w l -> extends H G -> w <= w' -> (forall t p, acked ak' t p -> acked ak t p \/ p << l) ->
    image_ok G ak' w' l.
Proof.
  intros [Hvalid Hterm Hkeeps] X Hw Hnew. constructor; [eauto using valid_extends | lia |].
  intros t p [Hack|]%Hnew; [|auto]. destruct (Hkeeps _ _ Hack); [auto|].
  right. apply (lost_extends H G t (S w)); auto. lia.
Qed.

Lemma replica_extends H G x : extends H G -> replica_ok H x -> replica_ok G x.
Proof.
  intros X [Hstamp Hmemory Himages Hacks Hvotes Hone]. constructor; auto.
  - eapply image_extends; eauto.
  - intros w l [Hw Himage]%Himages. split; [assumption|]. eapply image_extends; eauto.
  - intros t p [Ht Hp]%Hacks. pose proof (logs_grow _ _ X t). split; [assumption | chain].
  - intros b [Hb Hpromise]%Hvotes. split; [assumption|]. eapply promise_extends; eauto.
Qed.

(** * Local steps *)

Lemma offered_comparable H N t k p : invariant H N -> offered H t k -> p << leader_log H t -> p << k \/ k << p.
Proof.
  intros I (u & Hu & Hk & Hlater) Hp. destruct (Nat.eq_dec u t) as [->|]; [eauto using prefix_comparable|].
  destruct (elected H t) as [[j start]|] eqn:Helected.
  - pose proof (start_kept _ _ _ _ _ _ (all_elections _ _ _ I _ _ _ Helected)).
    apply Hlater in Helected; [|lia]. apply (prefix_comparable _ _ _ Hp). chain.
  - apply (all_terms _ _ _ I) in Helected as [Hempty _]. rewrite Hempty in Hp. apply prefix_of_nil in Hp as ->. auto.
Qed.

(* A write that conflicts with the log drops only what some leader up to this term was elected without. *)
Lemma write_keeps H N x k t p :
  invariant H N -> replica_ok H x -> offered H (current_term x) k -> ~ k << memory x ->
  acked (acks x) t p -> p << tl k \/ lost H t (S (current_term x)) p.
Proof.
  intros I Hx (u & Hu & Hk & Hlater) Hnew Hack. destruct (acks_ok _ _ _ Hx _ _ Hack) as [Ht Hp].
  destruct (image_keeps _ _ _ _ _ (memory_ok _ _ _ Hx) _ _ Hack) as [Hmemory|]; [|auto].
  assert (Hbelow : p << k \/ k << p -> p << tl k).
  { intros [Hpk|]; [|exfalso; chain]. destruct k; [assumption|]. destruct (prefix_of_cons _ _ _ Hpk) as [->|]; tauto. }
  destruct (le_lt_dec u t).
  { left. apply Hbelow, (offered_comparable H N t); auto. exists u. repeat split; auto. intros w ? ? ?.
    apply Hlater. lia. }
  destruct (prefix_decidable p (leader_log H u)); [eauto using prefix_comparable | right].
  destruct (elected H u) as [[n start]|] eqn:Helected.
  - pose proof (start_kept _ _ _ _ _ _ (all_elections _ _ _ I _ _ _ Helected)).
    exists u, n, start. split; [lia|]. split; [assumption | intro; chain].
  - apply (all_terms _ _ _ I) in Helected as [Hempty _]. rewrite Hempty in Hk.
    apply prefix_of_nil in Hk as ->. now destruct Hnew.
Qed.

Lemma local_preserves H N x y : invariant H N -> local H x y -> replica_ok H x -> replica_ok H y.
Proof.
  intros I Hlocal. induction Hlocal as
    [| |? ? ? ? ? ? ? ? ? ? Hu | |? ? ? ? ? ? ? ? ? ? Hup_to_date |
      |? ? ? ? ? ? ? ? ? Hsubset |? ? ? ? ? ? ? ? ? Hk Hnew
     |? ? ? ? ? ? ? ? ? ? Himage |? ? ? ? ? ? ? ? ? Hleader Hp Hdurable |? ? ? ? ? ? ? ? ? ? ? Hv' Hf Himage];
    [auto | auto | ..]; intros Hx; pose proof Hx as [Hstamp Hmemory Himages Hacks Hvotes Hone];
    constructor; abstract_fields; try assumption; try lia.
  (* RaiseTerm *)
  - eapply image_extends; eauto. lia.
  - intros w k [? ?]%Himages. split; [lia | assumption].
  - intros w p [? ?]%Hacks. split; [lia | assumption].
  - intros b [? ?]%Hvotes. split; [lia | assumption].
  (* Grant *)
  - intros b [<-|[? ?]%Hvotes]; abstract_fields; (split; [lia|]); [|assumption].
    intros w p Hack _. destruct Hmemory as [Hvalid _ Hkeeps], (Hkeeps _ _ Hack) as [Hp|]; [left | auto].
    pose proof (prefix_term _ _ _ _ Hvalid Hp). apply prefix_length in Hp. unfold not_ahead in *. lia.
  - intros a b [<-|Ha] [<-|Hb]; abstract_fields; auto; [apply Hvotes in Hb | apply Hvotes in Ha]; lia.
  (* Forget *)
  - intros w k [|(Hw & w0 & Hw0 & [_ Himage]%Himages)]%Hsubset; [auto|].
    split; [assumption|]. eapply image_extends; eauto.
  (* Write *)
  - pose proof (fun w p => write_keeps H N _ k w p I Hx Hk Hnew) as Hkeeps. abstract_fields.
    pose proof (prefix_tail k) as Htail. destruct Hk as (u & Hu & Hk & _).
    destruct (in_leader_log _ _ _ k u I Hk), (in_leader_log _ _ _ (tl k) u I); [chain|].
    intros w j [[= <- <-]|[[= <- <-]|]]; [| |auto]; (split; [lia|]); constructor; auto; try lia.
    intros w p [|]%Hkeeps; [left; chain | auto].
  (* Load *)
  - apply Himages in Himage as [Hw Himage]. eapply image_extends; eauto.
  (* Acknowledge *)
  - eapply image_extends; eauto. intros w q [|[_ ?]]%acked_cons; [auto | right; chain].
  - intros w k Hin. destruct (Himages _ _ Hin) as [Hw Himage]. split; [assumption|].
    eapply image_extends; eauto. intros u q [|[_ ?]]%acked_cons; [auto | right; chain].
  - intros w q [|[-> ?]]%acked_cons; [auto|]. split; [lia | chain].
  - intros b [Hb Hpromise]%Hvotes. split; [assumption|]. apply (promise_extends H H ak); auto.
    intros w q [|[-> _]]%acked_cons; [auto | right; lia].
  (* Restart *)
  - apply Himages in Himage as [_ Himage]. eapply image_extends; eauto. intros w p [? _]%acked_filter. auto.
  - intros w j [[= <- <-]|[]]. split; [lia|].
    apply Himages in Himage as [_ Himage]. eapply image_extends; eauto. intros w p [? _]%acked_filter. auto.
  - intros w p [[_ ?]%Hacks ?]%acked_filter. auto.
  - intros b [[_ Hpromise]%Hvotes Hb]%filter_In. to_props. split; [lia|]. apply (promise_extends H H ak); auto.
    intros w p [? _]%acked_filter. auto.
  - intros a b [Ha _]%filter_In [Hb _]%filter_In. auto.
Qed.

Lemma local_evolves H N x y : invariant H N -> local H x y -> replica_ok H x -> evolves x y.
Proof.
  intros I Hlocal. induction Hlocal; intros Hx; [auto | eauto using evolves_trans, local_preserves | ..];
    pose proof (stamp_ok _ _ _ Hx); constructor; abstract_fields; auto using in_cons; try discriminate; try lia.
  (* Acknowledge *)
  - intros w q _ Hack. apply acked_cons. auto.
  - intros w q [|[-> _]]%acked_cons; [auto | right; lia].
  (* Restart *)
  - intros w p Hw Hack. apply acked_filter. split; [assumption | lia].
  - intros w p [? _]%acked_filter. auto.
  - intros b Hb Hvote. apply filter_In. split; [assumption | now apply Nat.leb_le].
Qed.

(** * The frame rule: after a step, only what the step has added needs a proof *)

Lemma certificate_extends H G N M u n l limit :
  extends H G -> (forall j, evolves (N j) (M j)) -> certificate founders H N u n l limit ->
    certificate founders G M u n l limit.
Proof.
  intros X Hevolves (Q & HQ & Hvoted). exists Q. split; [assumption|].
  intros j (Hfloor & Hvote & Hpromise)%Hvoted. destruct (Hevolves j) as [? _ Hnew ? _].
  split; [lia|]. split; [auto|]. apply (promise_extends H G (acks (N j))); auto.
  intros w p [|]%Hnew; [auto | right; lia].
Qed.

Lemma frame H G N M :
  invariant H N -> extends H G -> (forall j, evolves (N j) (M j)) -> (forall j, replica_ok H (M j)) ->
  (forall t, leader_log G t = leader_log H t /\ rounds G t = rounds H t \/ term_ok founders G t) ->
  (forall u n start, elected G u = Some (n, start) ->
    elected H u = Some (n, start) \/ election_ok founders G M u n start) ->
  (forall p m, In (p, m) (commits G) -> In (p, m) (commits H) \/ commit_ok founders G M p m) ->
  invariant G M.
Proof.
  intros I X Hevolves Hreplicas Hterms Helections Hcommits. pose proof X as [Hstay Hgrow _ _]. constructor.
  - intros t. destruct (Hterms t) as [[Hlog Hrounds]|]; [|assumption].
    destruct (all_terms _ _ _ I t) as [Hvalid Hterm Hnone].
    constructor; rewrite Hlog, ?Hrounds; eauto using valid_extends.
    intros HG. apply Hnone. destruct (elected H t) eqn:HH; [apply Hstay in HH; congruence | reflexivity].
  - intros u n start [[? ? ? Hover ?]%(all_elections _ _ _ I)|]%Helections; [|assumption].
    destruct (Hevolves n) as [? _ _ _ Hcampaign]. constructor; [chain | lia | lia | | eauto using certificate_extends].
    intros [[? ->]|]%Hcampaign; [auto | lia].
  - intros p m [[? ? ? (Q & HQ & Hacked)]%(all_commits _ _ _ I)|]%Hcommits; [|assumption].
    constructor; auto; [chain|]. exists Q. split; [assumption|].
    intros j [? ?]%Hacked. destruct (Hevolves j). split; [lia | auto].
  - eauto using replica_extends.
Qed.

(** * Steps that change the history *)

Lemma leader_step_extends H N n t G : leader_step founders H N n t G -> extends H G.
Proof.
  intros []; constructor; abstract_fields; auto using incl_refl, incl_tl; intros u; compare_key u t; auto. lia.
Qed.

Lemma leader_step_preserves H N n t G : invariant H N -> leader_step founders H N n t G -> invariant G N.
Proof.
  intros I Hstep. pose proof (leader_step_extends _ _ _ _ _ Hstep) as X.
  destruct (all_terms _ _ _ I t) as [Hvalid Hterm _]. apply (valid_extends H G _ X) in Hvalid.
  apply (frame H G N N); auto using all_replicas;
    destruct Hstep as [|e [start Helected] He Hindex Hchange|p Q [start Helected] Hp Hlog HQ Hacked|[start Helected]];
    abstract_fields; auto.
  - (* Extend: the longer log is valid. *)
    intros u. compare_key u t; [right | auto].
    constructor; abstract_fields; rewrite ?assign_same; [|cbn; lia|congruence].
    cbn [Invariant.valid]. abstract_fields. rewrite He, assign_same. do 4 (split; [auto|]). split.
    + exists n, start. split; [assumption|]. eapply start_kept, all_elections; eauto.
    + intros c (Hfollows & p & m & Hcommit & Hp & Hchanges)%Hchange. split; [now apply may_follow_overlaps|].
      destruct (all_commits _ _ _ I _ _ Hcommit) as [_ ? Hm _]. rewrite Hp in Hm. exists p, m. auto.
  - (* NextRound *)
    intros u. compare_key u t; [right | auto]. constructor; abstract_fields; auto. congruence.
  - (* Decide: the new commit has its quorum. *)
    intros q m [[= <- <-]|]; [right | auto].
    pose proof (start_older _ _ _ _ _ _ (all_elections _ _ _ I _ _ _ Helected)).
    constructor; abstract_fields; rewrite ?Hp; eauto. lia.
Qed.

(* Election safety: a replica can be elected only in a term that has no leader. *)
Lemma electable_term_is_free H N n :
  invariant H N -> electable founders N n ->
  elected H (current_term (N n)) = None /\
    certificate founders H N (current_term (N n)) n (memory (N n)) (current_term (N n)).
Proof.
  intros I (Hcampaigning & _ & Holder & Q & HQ & Hvoted). set (t := current_term (N n)) in *.
  assert (Hpromises : forall j, Q j = true ->
    promise H (acks (N j)) t (last_term (memory (N n))) (length (memory (N n))) (S t)).
  { intros j [_ Hvote]%Hvoted. apply (votes_ok _ _ _ (all_replicas _ _ _ I j) _ Hvote). }
  assert (Hfree : elected H t = None).
  { destruct (elected H t) as [[n' start]|] eqn:Helected; [exfalso | reflexivity].
    assert (n = n') as <-.
    { apply (certificate_unique founders H N I t n (memory (N n)) n' start); auto.
      - eapply image_valid, memory_ok, all_replicas, I.
      - exists Q. split; [assumption|]. intros j Hj. destruct (Hvoted j Hj). auto. }
    pose proof (campaign_over _ _ _ _ _ _ (all_elections _ _ _ I _ _ _ Helected) Hcampaigning). lia. }
  split; [assumption|]. exists Q. split; [assumption|]. intros j Hj. destruct (Hvoted j Hj).
  do 2 (split; [assumption|]).
  intros w p Hack Hw. destruct (Hpromises j Hj w p Hack Hw) as [|(u & n' & start & Hu & Helected & Hlacks)]; [auto|].
  right. exists u, n', start. assert (u <> t) by congruence. repeat split; auto; lia.
Qed.

Lemma with_leader_extends H N n t l : invariant H N -> elected H t = None -> extends H (with_leader H n t l).
Proof.
  intros I Hfree. constructor; abstract_fields; auto using incl_refl; intros u; compare_key u t; auto; [congruence|].
  now destruct (leaderless _ _ _ (all_terms _ _ _ I t) Hfree) as [-> _].
Qed.

Lemma evolves_assign N n y : evolves (N n) y -> forall j, evolves (N j) (assign N n y j).
Proof. intros Hy j. compare_key j n; auto. Qed.

Theorem abstract_step_preserves H N n G y :
  invariant H N -> abstract_step founders H N n G y -> invariant G (assign N n y) /\ extends H G /\ evolves (N n) y.
Proof.
  intros I [t G' y' Hleader Hlocal|t v f l im ak vs Hn Helectable].
  - pose proof (leader_step_preserves _ _ _ _ _ I Hleader) as J. pose proof (all_replicas _ _ _ J) as Hreplicas.
    assert (Hevolves : evolves (N n) y') by eauto using local_evolves.
    split; [|eauto using leader_step_extends]. apply (frame G' G' N); auto using evolves_assign.
    intros j. compare_key j n; eauto using local_preserves.
  - destruct (electable_term_is_free H N n I Helectable) as [Hfree Hcertificate],
      Helectable as (_ & Hfloor & Holder & _).
    pose proof (all_replicas _ _ _ I n) as Hreplica. rewrite Hn in Hfree, Hcertificate, Hfloor, Holder, Hreplica.
    abstract_fields. pose proof (with_leader_extends H N n t l I Hfree) as X.
    assert (Hevolves : evolves (N n) (Replica t v f false l im ak vs)) by (rewrite Hn; constructor; now auto).
    split; [|auto]. apply (frame H _ N); auto using evolves_assign; abstract_fields.
    + intros j. compare_key j n; [|apply I]. eapply local_preserves; eauto using Withdraw.
    + intros u. compare_key u t; [right | auto].
      constructor; abstract_fields; rewrite ?assign_same; [|lia|discriminate].
      apply (valid_extends H); [assumption | apply Hreplica].
    + intros u n' start. compare_key u t; [|auto]. intros [= <- <-]. right.
      constructor; abstract_fields; rewrite ?assign_same; auto; [discriminate|].
      apply (certificate_extends H _ N); auto using evolves_assign.
Qed.

Lemma initial_invariant : invariant empty_history (fun _ => empty_replica).
Proof.
  assert (Hno_acks : forall t p, ~ acked [] t p) by (intros t p (whole & [] & _)).
  assert (Himage : image_ok empty_history [] 0 []) by (constructor; cbn; auto; now intros t p []%Hno_acks).
  constructor; try easy; [intros t; constructor; cbn; auto; lia|]. intros _. constructor; cbn; try easy; try lia.
  - now intros w l [[= <- <-]|[]].
  - now intros t p []%Hno_acks.
Qed.

End Preservation.
