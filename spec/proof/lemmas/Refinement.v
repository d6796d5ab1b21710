(* Every step of Model.v is a step of the abstract protocol. *)
From Lockstep Require Export NodeSteps.

Section Refinement.
Variable founders : configuration.
Notation node_step := (node_step all_guards founders).
Notation step := (step all_guards founders).
Notation leads_to := (leads_to all_guards founders).
Notation related := (related founders).

Lemma follow_keeps x i t new c y :
  follow all_guards x i t new c = Ok y -> role y = Follower /\ term y = term x /\ outbox y = outbox x /\
    reads y = reads x.
Proof.
  intros Hfollow. passed Hfollow Hidle. passed Hfollow Hcheck.
  destruct (add_missing _ _ _) as [z|] eqn:Hz; [|discriminate]. finished Hfollow.
  apply add_missing_keeps in Hz. cbn in *. tauto.
Qed.

Section OneStep.
Variables (s : state) (H : history) (N : nat -> replica) (n : nat).
Hypothesis R : related s H N.
Let I := abstract_invariant _ _ _ _ R.
Notation x := (get s n).
Notation ak := (acks (N n)).
Notation vs := (votes (N n)).
Notation net := (network s).

Lemma related_sound : sound founders H net n x ak vs.
Proof. split; [apply R | rewrite <- (all_abstract _ _ _ _ R); apply I]. Qed.

Lemma network_means from t b :
  In (Build_message from t b) net ->
  awaits (Build_message from t b) <= floor (N from) /\ means H net (acks (N from)) (votes (N from)) t b.
Proof.
  intros Hm. destruct (sent_sound _ _ _ _ _ _ (all_nodes _ _ _ _ R from) _ Hm eq_refl).
  split; [now rewrite (all_abstract _ _ _ _ R from) | assumption].
Qed.

(** * Actions that leave the history alone *)

Lemma leader_commit_known c : role x = Leader -> c <= commit x -> prefix_with (committed H) c (leader_log H (term x)).
Proof.
  intros Hleader%(all_leaders _ _ _ _ R) Hc. rewrite <- (has_leader_log _ _ _ _ Hleader).
  eapply prefix_with_shorter; [apply (all_nodes _ _ _ _ R n) | assumption | apply committed_prefix].
Qed.

Lemma page_in_log l i new :
  indexed l -> i + length new <= length l -> firstn (length new) (up_to (i + length new) l) = new -> new ++
   up_to i l << l.
Proof.
  intros Hl Hfits Hpage. pose proof (length_up_to _ _ Hl Hfits) as Hlength.
  pose proof (up_to_prefix (i + length new) l) as Hprefix.
  rewrite <- (firstn_skipn (length new) (up_to _ l)), Hpage in Hlength, Hprefix. rewrite app_length in Hlength.
  set (older := skipn _ _) in *. replace i with (length older) by lia. rewrite up_to_length; auto. chain.
Qed.

Lemma send_follows b : may_send all_guards x b = Ok tt -> follows H net n x ak vs x.[outbox :=
  Build_message n (term x) b :: outbox x].
Proof.
  intros Hsend. pose proof related_sound as Hsound. pose proof Hsound as [Hok _].
  pose proof (log_indexed _ _ _ _ _ _ _ Hsound) as Hindexed. pose proof (indexed_last _ Hindexed) as Hlast.
  pose proof (round_sound _ _ _ _ _ _ Hok) as Hround.
  destruct b as [i t|candidate|i t new c|k|i|follower c r|r|id i r]; cbn [may_send] in Hsend.
  5: { passed Hsend Hverified. passed Hsend Hdurable. to_props. eapply acknowledge; eauto. }
  all: apply (queue_message founders); try assumption; try discriminate; cbn [means]; auto.
  - (* RequestVote *) passed Hsend Hshown. to_props. intros ? ? [= <- <-]. split; congruence.
  - (* Vote *)
    passed Hsend Hcast. to_props. apply (ballots_cast _ _ _ _ _ _ Hok (Build_ballot _ _) _ (in_eq _ _) Hcast).
  - (* AppendEntries *)
    passed Hsend Hleader. passed Hsend Hpage. passed Hsend Hc. to_props. split; [|now apply leader_commit_known].
    rewrite <- (has_leader_log _ _ _ _ (all_leaders _ _ _ _ R n Hleader)).
    exists (up_to i (log x)). split; [apply page_in_log; auto; lia | now apply holds_prefix].
  - (* InstallSnapshot *)
    passed Hsend Hleader. passed Hsend Hk. passed Hsend Hc. to_props.
    destruct (leader_commit_known _ Hleader Hc) as (p & Hp & Hlength & Hcommitted).
    rewrite <- (has_leader_log _ _ _ _ (all_leaders _ _ _ _ R n Hleader)) in *.
    rewrite <- Hlength, up_to_length in Hk by assumption. now subst p.
  - (* Heartbeat *)
    passed Hsend Hleader. passed Hsend Hc. passed Hsend Hacked. passed Hsend Hr. to_props.
    split; [lia|]. split; [now apply leader_commit_known|]. destruct c; [now left | right].
    eexists. split; [exact Hacked|]. apply (matched_backed _ _ _ _ _ _ Hok). lia.
  - (* HeartbeatAck *) passed Hsend Hr. to_props. lia.
Qed.

(* A follower commits on a heartbeat without a consistency check, because it has acknowledged that far in this term. *)
Lemma heartbeat_commit_in_log from c r :
  In (Build_message from (term x) (Heartbeat n c r)) net -> prefix_with (committed H) c (log x).
Proof.
  intros (_ & _ & (k & Hk & Hlength & Hcommitted) & [->|(i & Hi & Hack)])%network_means.
  - apply prefix_with_zero. now left.
  - apply network_means in Hack as (_ & p & <- & Hack). destruct (acked_in_log _ _ _ _ _ _ _ _ related_sound Hack).
    exists k. split; [|auto]. apply prefix_trans with p; [eapply prefix_by_length; eauto; lia | assumption].
Qed.

Lemma snapshot_sound from t k :
  In (Build_message from t (InstallSnapshot k)) net ->
  k << leader_log H t /\ committed H k /\ valid founders H k /\ last_index k = length k.
Proof.
  intros (_ & Hk & Hcommitted)%network_means. destruct (in_leader_log _ _ _ _ _ I Hk) as [Hvalid _].
  eauto 6 using indexed_last, valid_indexed.
Qed.

Lemma receive_follows from b y :
  In (Build_message from (term x) b) net -> receive all_guards n x from b = Ok y -> follows H net n x ak vs y.
Proof.
  intros Hm Hreceive. pose proof related_sound as Hsound. pose proof Hsound as [Hok _].
  destruct (network_means _ _ _ Hm) as [_ Hmeans].
  destruct b as [i t|candidate|i t new c|k|i|follower c r|r|id i r]; cbn [receive means] in Hreceive, Hmeans.
  - (* RequestVote *)
    passed Hreceive Hfree. passed Hreceive Hup_to_date. finished Hreceive.
    apply (proj1 (equal_true (vote x) None)) in Hfree.
    eapply grant_vote; eauto. rewrite indexed_last in Hup_to_date by eauto using log_indexed. unfold not_ahead.
    to_props; lia.
  - (* Vote *)
    passed Hreceive Hmine. finished Hreceive. to_props. subst candidate.
    exists ak, vs. split; [apply Stay|]. changed_clauses Hok. intros j [<-|]; auto.
  - (* AppendEntries *) destruct Hmeans as [(p & Hp & <- & <-) Hc]. eapply follow_follows; eauto.
  - (* InstallSnapshot *)
    destruct (snapshot_sound _ _ _ Hm) as (Hk & Hcommitted & _ & Hlast). rewrite Hlast in Hreceive.
    eapply (follow_follows founders H N net n I x ak vs k []); eauto. now exists k.
  - (* Ack *)
    finished Hreceive. exists ak, vs. split; [apply Stay|]. changed_clauses Hok. now apply advance_backed.
  - (* Heartbeat *)
    passed Hreceive Hmine. finished Hreceive. to_props. subst follower.
    exists ak, vs. split; [replicas; apply Withdraw|]. changed_clauses Hok; [| |lia].
    + apply prefix_with_max; eauto using heartbeat_commit_in_log.
    + intros t k (_ & ? & ?)%Hinstall. auto.
  - (* HeartbeatAck *)
    finished Hreceive. exists ak, vs. split; [apply Stay|]. changed_clauses Hok. now apply advance_backed.
  - (* ReadReply *) finished Hreceive. eauto using follows_refl.
Qed.

Lemma decision_offered d t k : In d (decisions s) -> decision_term d <= t -> k << decision_log d ->
  committed H k /\ offered H t k /\ valid founders H k /\ forall j, leads H j t -> k << leader_log H t.
Proof.
  intros [_ Hd]%(proj1 (Forall_forall _ _) (all_decisions _ _ _ _ R)) Ht Hk. destruct Hd as [Hd|(Hterm & m & Hcommit)].
  { rewrite Hd in Hk. apply prefix_of_nil in Hk as ->. repeat split; auto using offered_now. now left. }
  split; [right; eauto|]. split; [|split; [eauto using valid_prefix, commit_valid|]].
  - destruct (all_commits _ _ _ I _ _ Hcommit) as [_ ? ? _]. exists (last_term (decision_log d)).
    split; [lia|]. split; [chain|]. intros w j start [? _] ?. eapply prefix_trans, leader_complete; eauto.
  - intros j Hj. eapply prefix_trans, commit_in_leader_log; eauto. lia.
Qed.

Lemma restore_follows k y : node_step s n x (Restore k) = Ok y -> follows H net n x ak vs y.
Proof.
  intros Hstep. passed Hstep Hsettled. passed Hstep Hidle. finished Hstep. pose proof related_sound as Hsound.
  apply existsb_exists in Hsettled as (d & Hd & [Ht%Nat.leb_le Hk]%andb_prop).
  apply (proj1 (equal_true _ k)) in Hk.
  destruct (decision_offered d (term x) k) as (Hcommitted & ? & Hvalid & Hleaders); [easy | easy | now rewrite <- Hk |].
  pose proof (holds_iff_prefix founders H _ _ Hvalid (log_valid _ _ _ _ _ _ _ Hsound)) as Hcheck.
  rewrite (indexed_last k) by eauto using valid_indexed.
  apply (follows_then founders H N net n I x ak vs x.[role := Follower]); eauto using step_down.
  intros ak' vs' Hsound'. destruct (holds _ _ _).
  2: { apply (begin_install _ _ _ _ _ I _ _ _ k Hsound'); auto. cbn. now rewrite <- Hcheck. }
  exists ak', vs'. split; [replicas; apply Stay|]. destruct Hsound' as [Hok _]. changed_clauses Hok.
  - apply prefix_with_max; [easy|]. exists k. tauto.
  - apply prefix_with_max; [easy|]. destruct (has_had_leader _ _) eqn:Hled; [|now apply prefix_with_zero].
    apply existsb_exists in Hled
      as (e & [He _]%(proj1 (Forall_forall _ _) (all_decisions _ _ _ _ R)) & Hterm%Nat.eqb_eq).
    rewrite Hterm in He. exists k. intuition eauto.
  - now destruct (installing x).
Qed.

Definition changes_history (a : action) :=
  match a with BecomeLeader | Append _ _ | Commit _ | BeginRound => true | _ => false end.

Lemma quiet_action_follows a y : changes_history a = false -> node_step s n x a = Ok y -> follows H net n x ak vs y.
Proof.
  intros Hquiet Hstep. pose proof related_sound as Hsound. pose proof Hsound as [Hok _].
  pose proof (follows_refl _ _ _ _ _ _ _ Hsound) as Hstay.
  destruct a as [t| | | | | | | |id|b|m|[from t b]|from t k| | | |torn|c|k]; try discriminate;
    [..|now apply (restore_follows k)]; cbn [Model.node_step] in Hstep.
  - (* UpdateTerm *) passed Hstep Ht. finished Hstep. to_props. eapply update_term; eauto.
  - (* Campaign *)
    finished Hstep. apply (follows_then founders H N net n I x ak vs x.[installing := None]); eauto using abort_install.
    intros ak' vs' Hsound'. now apply (campaign founders H net n _ _ _ Hsound').
  - (* StepDown *) finished Hstep. eapply step_down; eauto.
  - (* AskRead *) now finished Hstep.
  - (* BeginRead *)
    passed Hstep Hleader. passed Hstep Hasked. passed Hstep Hown. finished Hstep.
    exists ak, vs. split; [apply Stay | changed_clauses Hok].
  - (* Send *) destruct (may_send _ _ _) as [[]|] eqn:Hsend; [|discriminate]. finished Hstep. now apply send_follows.
  - (* Transmit *) passed Hstep Hqueued. passed Hstep Hterm. passed Hstep Hvote. now finished Hstep.
  - (* Receive *) passed Hstep Hm. passed Hstep Ht. to_props. cbn in Ht. subst t. eapply receive_follows; eauto.
  - (* BeginInstall *)
    passed Hstep Hm. passed Hstep Ht. passed Hstep Hnew. finished Hstep. to_props. subst t.
    destruct (snapshot_sound _ _ _ Hm) as (Hk & Hcommitted & Hvalid & Hlast).
    apply (follows_then founders H N net n I x ak vs x.[role := Follower]); eauto using step_down.
    intros ak' vs' Hsound'. apply (begin_install _ _ _ _ _ I _ _ _ k Hsound'); auto using offered_now. cbn.
    rewrite <- (holds_iff_prefix founders H), <- Hlast by eauto using log_valid. congruence.
  - (* FinishInstall *)
    destruct (installing x) as [[t k]|] eqn:Hinstalling; [passed Hstep Ht|]; finished Hstep; [|assumption].
    to_props. eapply finish_install; eauto.
  - (* AbortInstall *) finished Hstep. eapply abort_install; eauto.
  - (* WriteBallot *)
    destruct (ballot_queue x) as [|b rest] eqn:Hqueue; finished Hstep; [assumption | eapply write_ballot; eauto].
  - (* WriteEntry *)
    destruct (log_queue x) as [|[t e] rest] eqn:Hqueue; [now finished Hstep|]. passed Hstep Ht. to_props.
    destruct torn; finished Hstep; [eapply tear_write | eapply write_entry]; eauto.
  - (* Crash *) passed Hstep Hc. finished Hstep. to_props. eapply crash; eauto.
Qed.

(* Such an action makes nobody a leader, and changes nothing that [leader_ok] mentions unless it ends the leadership. *)
Lemma quiet_action_keeps_leader a y :
  changes_history a = false -> node_step s n x a = Ok y -> role y = Leader -> leader_ok founders H n y.
Proof.
  intros Hquiet Hstep Hrole. pose proof (install_sound _ _ _ _ _ _ (all_nodes _ _ _ _ R n)) as Hinstall.
  assert (Hsame : role x = Leader /\ term y = term x /\ log y = log x /\ config y = config x /\ round y = round x /\
    commit y = commit x).
  2: { destruct Hsame as ([]%(all_leaders _ _ _ _ R) & Ht & Hl & Hc & Hr & Hi).
  constructor; now rewrite ?Ht, ?Hl, ?Hc, ?Hr, ?Hi. }
  destruct a as [t| | | | | | | |id|b|m|[from t []]|from t k| | | |[]|c|k]; try discriminate;
    cbn [Model.node_step receive content] in Hstep.
  all: repeat match type of Hstep with
       | (if _ || negb (all_guards _) then _ else _) = _ => apply guard_passed in Hstep as [_ Hstep]
       | follow _ _ _ _ _ _ = _ => apply follow_keeps in Hstep as [? _]; congruence
       | match installing _ with _ => _ end = _ => destruct (installing x) as [[]|];
         [edestruct Hinstall; [reflexivity|]|]
       | match ?subject with _ => _ end = _ => destruct subject; try discriminate
       end.
  all: finished Hstep; try destruct (holds _ _ _); node_fields; try congruence; auto 6.
Qed.

(** * Actions of a leader *)

(* The history G has no new entry, except the one that action a appends. *)
Definition only_appends (a : action) G := forall e, created G e ->
  created H e \/ exists cmd c, a = Append cmd c /\ e = Build_entry (last_index (log x) + 1) (term x) cmd c.

(* The abstract protocol can take a step that corresponds to the node's step to y. *)
Definition matched_by (a : action) (y : node) :=
  exists G ak' vs', abstract_step founders H N n G (abstract y ak' vs') /\ node_ok G net n y ak' vs' /\
                    (role y = Leader -> leader_ok founders G n y) /\ votes_sent founders G net /\ only_appends a G.

Lemma after_leader_step a G y :
  leader_step founders H N n (term x) G ->
  (invariant founders G N -> sound founders G net n x ak vs -> follows G net n x ak vs y) ->
  (role y = Leader -> leader_ok founders G n y) -> only_appends a G -> matched_by a y.
Proof.
  intros Hstep Hfollows Hleader Hnew. pose proof (leader_step_preserves _ _ _ _ _ _ I Hstep) as J.
  pose proof (leader_step_extends _ _ _ _ _ _ Hstep) as X. destruct related_sound as [Hok Hreplica].
  destruct (Hfollows J) as (ak' & vs' & Hlocal & Hok').
  { split; [eapply node_extends | eapply replica_extends]; eauto using incl_refl. }
  assert (votes_sent founders G net) by (destruct Hstep; exact (all_votes_sent _ _ _ _ R)).
  exists G, ak', vs'. split; [|auto]. eapply Proceed; [eassumption|]. now rewrite (all_abstract _ _ _ _ R n).
Qed.

Lemma granted_vote j :
  role x = Candidate -> In j (granted x) ->
  2 * term x <= floor (N n) /\ 2 * term x + 1 <= floor (N j) /\
  In (CastVote (term x) n (last_term (log x)) (length (log x))) (votes (N j)).
Proof.
  intros Hrole Hj. pose proof (all_nodes _ _ _ _ R n) as Hok.
  destruct (candidacy_sound _ _ _ _ _ _ Hok Hrole) as [_ Hshown].
  apply (granted_backed _ _ _ _ _ _ Hok), network_means in Hj as (Hfloor & log_term & i & Hvote).
  unfold awaits in Hfloor. node_fields. destruct (Nat.eq_dec n j) as [<-|Hother].
  - destruct (Hshown i log_term) as [<- <-]; [auto|]. repeat split; auto. lia.
  - pose proof (votes_requested _ _ _ _ _ _ (all_nodes _ _ _ _ R j) _ _ _ _ Hvote Hother) as Hrequest.
    destruct (Hshown i log_term) as [<- <-]; [auto|]. apply network_means in Hrequest as [Hdurable _].
    unfold awaits in Hdurable. node_fields. repeat split; auto. lia.
Qed.

Lemma become_leader_matched y : node_step s n x BecomeLeader = Ok y -> matched_by BecomeLeader y.
Proof.
  intros Hstep. passed Hstep Hrole. passed Hstep Hquorum. finished Hstep. to_props.
  destruct related_sound as [Hok _]. pose proof (all_abstract _ _ _ _ R n) as Hn.
  pose proof (log_valid _ _ _ _ _ _ _ related_sound) as Hvalid.
  destruct (candidacy_sound _ _ _ _ _ _ Hok Hrole) as [Holder _].
  assert (Hterm : current_term (N n) = term x) by now rewrite Hn.
  assert (Hlog : memory (N n) = log x) by now rewrite Hn.
  assert (Helectable : electable founders N n).
  { unfold electable. rewrite Hterm, Hlog. split; [rewrite Hn; cbn; now rewrite Hrole|].
    destruct (quorum_inhabited _ _ Hquorum) as [j Hj%contains_true]. split; [now apply (granted_vote j)|].
    split; [assumption|]. eexists. split; [exact Hquorum|]. intros k Hk%contains_true. now apply granted_vote. }
  destruct (electable_term_is_free _ _ _ _ I Helectable) as [Hfree _]. rewrite Hterm in Hfree.
  exists (with_leader H n (term x) (log x)), ak, vs. split; [|split; [|split; [|split]]].
  - replicas. apply Elect; [|assumption]. rewrite Hn at 1. replicas. now rewrite Hrole.
  - apply (node_extends H _ net); eauto using incl_refl, with_leader_extends.
    changed_clauses Hok. intros t k [? _]%Hinstall. congruence.
  - intros _. constructor; node_fields; abstract_fields; rewrite ?assign_same; auto.
    + exists (log x). apply assign_same.
    + pose proof (round_sound _ _ _ _ _ _ Hok). destruct (leaderless _ _ _ (all_terms _ _ _ I _) Hfree). lia.
    + intros p m (leader & start & Helected)%(commit_has_leader _ _ _ I) Hp. congruence.
    + intros p Hp _ Hown. pose proof (prefix_term _ _ _ _ Hvalid Hp). lia.
  - intros t j start. abstract_fields. compare_key t (term x); [|apply R]. intros [= <- <-].
    eexists. split; [exact Hquorum|]. intros j Hj%contains_true. now apply Hok.
  - intros e [t He]. left. revert He. abstract_fields. compare_key t (term x); [|now exists t].
    intros He. eexists. exact (prefix_in _ _ _ (valid_in_leader_log _ _ _ Hvalid) He).
Qed.

Lemma committed_log_prefix :
  committed_log x << log x /\ length (committed_log x) = commit x /\ committed H (committed_log x).
Proof.
  destruct (commit_sound _ _ _ _ _ _ (all_nodes _ _ _ _ R n)) as (p & Hp & Hlength & Hcommitted).
  unfold committed_log. rewrite <- Hlength, up_to_length; eauto using log_indexed, related_sound.
Qed.

Lemma own_commit : role x = Leader -> committed_in_own_term x = true ->
  last_term (committed_log x) = term x /\ exists m, In (committed_log x, m) (commits H).
Proof.
  intros Hleader%(all_leaders _ _ _ _ R) Hown%Nat.eqb_eq. destruct committed_log_prefix as (? & ? & _).
  split; [assumption | now apply (commit_is_own _ _ _ _ Hleader)].
Qed.

Lemma append_matched cmd new_config y :
  node_step s n x (Append cmd new_config) = Ok y -> matched_by (Append cmd new_config) y.
Proof.
  intros Hstep. passed Hstep Hrole. to_props. pose proof (log_indexed _ _ _ _ _ _ _ related_sound) as Hindexed.
  destruct (all_leaders _ _ _ _ R n Hrole) as [Hleads Hlog Hconfig Hlast_round Hknows Hown].
  destruct committed_log_prefix as (Hprefix & Hlength & _). pose proof (prefix_length _ _ Hprefix) as Hwithin.
  set (e := Build_entry (last_index (log x) + 1) (term x) cmd new_config) in *.
  assert (Hindex : index e = S (length (log x))) by (cbn; rewrite indexed_last by assumption; lia).
  assert (Hput : put (log x) e = e :: log x) by auto using put_after.
  assert (Hidle : installing x = None).
  { destruct (installing x) as [[t k]|] eqn:Hk;
      [apply (all_nodes _ _ _ _ R n) in Hk as [? _]; congruence | reflexivity]. }
  assert (Hy : y = (add_entry x e).[verified := index e].[config := last_config founders (e :: log x)] /\
               forall c, change e = Some c -> may_follow (config_of founders (log x)) c = true /\
                 exists p m, In (p, m) (commits H) /\ last_term p = term x /\ changes p = changes (log x)).
  { destruct new_config as [c|]; [|finished Hstep; split; [cbn [last_config change e]; now rewrite <- Hconfig | easy]].
    passed Hstep Hown_commit. passed Hstep Hsettled. passed Hstep Hoverlaps. finished Hstep. to_props.
    split; [reflexivity|]. intros ? [= <-]. rewrite Hconfig in *. split; [assumption|].
    destruct (own_commit Hrole Hown_commit) as (Hterm & m & Hcommit). exists (committed_log x), m.
    repeat split; auto. apply (no_change_after founders); auto. lia. }
  destruct Hy as [-> Hchange]. clear Hstep. eapply after_leader_step.
  - apply (Extend founders H N n (term x) e); rewrite <- ?Hlog; auto.
  - rewrite <- Hlog. set (G := History _ _ _ _). intros J Hsound.
    assert (Hextended : leader_log G (term x) = e :: log x) by apply assign_same.
    destruct (add_leaders_entry founders G N net n J x ak vs e (log x)) as [Hfollows _]; auto; try congruence; try lia.
    { now rewrite Hextended. }
    { intros Hlonger%prefix_length. cbn in Hlonger. lia. }
    apply (follows_then founders G N net n J _ _ _ _ _ Hsound Hfollows). intros ak' vs' [Hok _].
    exists ak', vs'. split; [replicas; apply Stay|]. changed_clauses Hok; [|congruence].
    rewrite Hput, Hextended. now exists (e :: log x).
  - intros _. constructor; node_fields; abstract_fields; rewrite ?Hput, ?assign_same; auto; [congruence|].
    intros p [->|]%prefix_of_cons; [cbn [length]; lia | auto].
  - intros e' [t He]. revert He. unfold created. abstract_fields. compare_key t (term x); [intros [<-|]|]; eauto.
Qed.

Lemma commit_matched i y : node_step s n x (Commit i) = Ok y -> matched_by (Commit i) y.
Proof.
  intros Hstep. passed Hstep Hrole. passed Hstep Hholds. passed Hstep Hquorum. finished Hstep. to_props.
  pose proof (log_indexed _ _ _ _ _ _ _ related_sound) as Hindexed.
  destruct (all_leaders _ _ _ _ R n Hrole) as [Hleads Hlog Hconfig Hlast_round Hknows Hown].
  apply holds_prefix in Hholds as [Hlength Hterm]; [|assumption]. set (p := up_to i (log x)) in *.
  assert (Hp : p << log x) by apply up_to_prefix.
  assert (Hpositive : 0 < i).
  { destruct Hleads as [start [_ ? _ _ _]%(all_elections _ _ _ I)]. destruct p; cbn in Hlength, Hterm; lia. }
  unfold quorum_reached in Hquorum. rewrite Hconfig in Hquorum. eapply after_leader_step.
  - eapply (Decide founders H N n (term x) p); rewrite <- ?Hlog; eauto. cbn beta. intros j Hj. to_props.
    destruct (network_means j (term x) (Ack (lookup 0 (matched x) j))) as (Hfloor & q & Hq & Hack).
    { apply (matched_backed _ _ _ _ _ _ (all_nodes _ _ _ _ R n)). lia. }
    unfold awaits in Hfloor. node_fields. split; [lia|].
    destruct (acks_ok _ _ _ (all_replicas _ _ _ I j) _ _ Hack) as [_ Hq_log]. rewrite <- Hlog in Hq_log.
    destruct Hack as (whole & Hin & Hwhole). exists whole. split; [assumption|].
    apply prefix_trans with q; [eapply prefix_by_length; eauto; lia | assumption].
  - intros J Hsound. apply (set_commit _ _ _ _ _ _ _ _ Hsound), prefix_with_max; [apply Hsound|].
    exists p. do 2 (split; [assumption|]). right. do 2 eexists. split; [now left | auto].
  - intros _. constructor; node_fields; abstract_fields; auto.
    + intros q m [[= <- _]|Hcommit] Hq; [|specialize (Hknows q m Hcommit Hq)]; lia.
    + intros q Hq. apply Nat.max_case; intros Hq_length Hq_term.
      * destruct (Hown q) as [m ?]; auto. exists m. now right.
      * exists (leader_log H (term x)). left. unfold p. now rewrite <- Hq_length, up_to_length.
  - now left.
Qed.

Lemma begin_round_matched y : node_step s n x BeginRound = Ok y -> matched_by BeginRound y.
Proof.
  intros Hstep. passed Hstep Hrole. finished Hstep. to_props.
  destruct (all_leaders _ _ _ _ R n Hrole) as [Hleads Hlog Hconfig Hlast_round Hknows Hown]. eapply after_leader_step.
  - now apply NextRound.
  - intros _ [Hok _]. exists ak, vs. split; [apply Stay|]. changed_clauses Hok. abstract_fields. rewrite assign_same.
    lia.
  - intros _. constructor; node_fields; abstract_fields; rewrite ?assign_same; auto.
  - now left.
Qed.

Lemma node_step_matched a y : node_step s n x a = Ok y -> matched_by a y.
Proof.
  intros Hstep. destruct (changes_history a) eqn:Hkind.
  - destruct a; try discriminate Hkind;
      eauto using become_leader_matched, append_matched, commit_matched, begin_round_matched.
  - apply (after_leader_step a H); eauto using Idle, quiet_action_follows, quiet_action_keeps_leader. now left.
Qed.

(* A step of node n leaves the terms of other leaders alone. *)
Lemma other_leaders_unaffected G y j z :
  abstract_step founders H N n G y -> j <> n -> leader_ok founders H j z -> leader_ok founders G j z.
Proof.
  intros Hstep Hother Hleader. pose proof Hleader as [[start Helected] Hlog Hconfig Hround Hknows Hown].
  assert (Hterm : forall t, leads H n t -> term z <> t) by (intros t [? ?] <-; congruence).
  destruct Hstep as [t G y [|e ?%Hterm _ _ _|p Q ?%Hterm Hp _ _ _| ?%Hterm] _|t v f l im ak' vs' Hn Helectable];
    [assumption | ..].
  4: { destruct (electable_term_is_free _ _ _ _ I Helectable) as [Hfree _]. rewrite Hn in Hfree. cbn in Hfree.
       constructor; unfold leads; abstract_fields; rewrite ?assign_other by congruence; eauto. }
  all: constructor; unfold leads; abstract_fields; rewrite ?assign_other by assumption; eauto.
  - intros q m [[= <- _]|]; [congruence | eauto].
  - intros q ? ? ?. destruct (Hown q) as [m ?]; auto. exists m. now right.
Qed.

Lemma transmitted m y : node_step s n x (Transmit m) = Ok y -> y = x /\ In m (outbox x) /\
  awaits m <= stamp (disk_ballot x).
Proof.
  intros Hstep. passed Hstep Hqueued. passed Hstep Hterm. passed Hstep Hvote. finished Hstep.
  apply contains_true in Hqueued. apply Nat.leb_le in Hterm. repeat split; auto. unfold awaits, stamp.
  destruct (content m); try lia. to_props; [lia|]. destruct (ballot_vote _); [cbn; lia | easy].
Qed.

End OneStep.

(** * The refinement theorem *)

Lemma step_inversion s n a z :
  step s n a = Ok z ->
  exists y, node_step s n (get s n) a = Ok y /\ (forall j, get z j = if n =? j then y else get s j) /\
    incl (network s) (network z) /\ (forall m, In m (network z) -> In m (network s) \/ a = Transmit m) /\
    reads_asked s <= reads_asked z.
Proof.
  unfold Model.step. destruct (node_step s n (get s n) a) as [y|]; [|discriminate]. intros [= <-].
  exists y. split; [reflexivity|]. split; [intros j; apply lookup_update|].
  destruct a; cbn; repeat split; auto using incl_refl, incl_tl; try lia. intros m' [<-|]; auto.
Qed.

Lemma decision_extends H G d : extends H G -> decision_ok H d -> decision_ok G d.
Proof.
  intros X [[start ?%(elections_stay _ _ X)] Hlog]. split; [now exists start|].
  destruct Hlog as [|(? & m & ?%(commits_stay _ _ X))]; eauto.
Qed.

Lemma decisions_after s n a z : step s n a = Ok z ->
  decisions z = decisions s \/ decisions z = decision_of n (get z n) :: decisions s /\ role (get z n) = Leader.
Proof.
  unfold Model.step. destruct (node_step s n (get s n) a) as [y|] eqn:Hstep; [|discriminate]. intros [= <-].
  unfold get. cbn [nodes decisions]. rewrite lookup_update, Nat.eqb_refl.
  destruct a; auto; right; (split; [easy|]); passed Hstep Hrole; repeat apply guard_passed in Hstep as [_ Hstep];
    finished Hstep; now to_props.
Qed.

Lemma decision_sound H net n x ak vs :
  node_ok H net n x ak vs -> leader_ok founders H n x -> indexed (log x) -> decision_ok H (decision_of n x).
Proof.
  intros [_ _ _ (p & Hp & Hlength & _)] Hleader Hindexed. split; [apply Hleader|].
  unfold decision_of, committed_in_own_term, committed_log. rewrite <- Hlength, up_to_length by easy. cbn.
  destruct (Nat.eqb_spec (last_term p) (term x)); eauto using commit_is_own.
Qed.

Theorem step_refines s H N n a z :
  related s H N -> step s n a = Ok z ->
  exists G y, abstract_step founders H N n G y /\ only_appends s H n a G /\ related z G (assign N n y).
Proof.
  intros R Hstep. pose proof (decisions_after _ _ _ _ Hstep) as Hdecisions.
  apply step_inversion in Hstep as (y & Hstep & Hget & Hgrows & Hnew & _).
  destruct (node_step_matched s H N n R a y Hstep) as (G & ak & vs & Habstract & Hok & Hleader & Hvotes & Happends).
  destruct (abstract_step_preserves _ _ _ _ _ _ (abstract_invariant _ _ _ _ R) Habstract) as (J & X & _).
  exists G, (abstract y ak vs). do 2 (split; [assumption|]). constructor; [assumption | ..].
  5: { pose proof (Forall_impl _ (fun d => decision_extends H G d X) (all_decisions _ _ _ _ R)).
       rewrite Hget, Nat.eqb_refl in Hdecisions. destruct Hdecisions as [->|[-> ?]]; [|constructor]; auto.
       eapply decision_sound; eauto. pose proof (memory_ok _ _ _ (all_replicas _ _ _ J n)) as [Hvalid _ _].
       rewrite assign_same in Hvalid. eapply valid_indexed, Hvalid. }
  4: { intros t j start (Q & ? & ?)%Hvotes. eauto. }
  all: intros j; rewrite Hget; destruct (Nat.eqb_spec n j) as [<-|Hother];
    rewrite ?assign_same, ?assign_other by auto; auto.
  - apply R.
  - eapply node_extends; eauto. intros m [| ->]%Hnew _; [auto|]. apply transmitted in Hstep as [-> ?]. auto.
  - eapply node_extends; [apply R | assumption..|]. intros m [| ->]%Hnew Hsender; [auto|].
    apply transmitted in Hstep as (_ & [? _]%(all_nodes _ _ _ _ R n) & _). congruence.
  - intros Hrole%(all_leaders _ _ _ _ R). eapply other_leaders_unaffected; eauto.
Qed.

Lemma initial_related : related initial empty_history (fun _ => empty_replica).
Proof.
  constructor; [apply initial_invariant | reflexivity | | discriminate | discriminate | constructor].
  intros n. constructor; cbn; auto using empty_backed, prefix_with_zero; try easy.
  - now intros b c [<-|[<-|[]]].
  - apply prefix_with_zero. now left.
Qed.

(* The abstract state (G, M) comes after (H, N). *)
Definition later H (N : nat -> replica) G M := extends H G /\ forall j, evolves (N j) (M j).

Lemma later_step s H N n a z :
  related s H N -> step s n a = Ok z -> exists G M, related z G M /\ only_appends s H n a G /\ later H N G M.
Proof.
  intros R Hstep. destruct (step_refines _ _ _ _ _ _ R Hstep) as (G & y & Habstract & Happends & R').
  destruct (abstract_step_preserves _ _ _ _ _ _ (abstract_invariant _ _ _ _ R) Habstract) as (_ & X & Hevolves).
  exists G, (assign N n y). unfold later. auto using evolves_assign.
Qed.

Lemma run_refines s H N z : related s H N -> leads_to s z -> exists G M, related z G M /\ later H N G M.
Proof.
  intros R. induction 1 as [|y n a z _ (G & M & Ry & X & Hevolves) Hstep]; [exists H, N; unfold later; auto|].
  destruct (later_step _ _ _ _ _ _ Ry Hstep) as (F & L & Rz & _ & X' & Hevolves').
  exists F, L. unfold later. eauto using extends_trans, evolves_trans.
Qed.

Lemma reachable_related s : reachable all_guards founders s -> exists H N, related s H N.
Proof. intros (H & N & R & _)%(run_refines _ _ _ _ initial_related). eauto. Qed.

Lemma leads_to_trans enabled s y z :
  Model.leads_to enabled founders s y -> Model.leads_to enabled founders y z -> Model.leads_to enabled founders s z.
Proof. intros Hy. induction 1; eauto using one_more_step. Qed.

End Refinement.
