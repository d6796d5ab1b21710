(* An accepted trace is a run of the model, so its observations are safe. Theorems.v restates this. *)
From Lockstep Require Export Outcomes Checker.

Lemma true_clocks_bounded duration : drift_is_bounded (true_clocks duration).
Proof. exists 1, 1. cbn. repeat split; lia. Qed.

Section Traces.
Variables (founders : configuration) (duration : nat).
Notation reachable := (reachable all_guards founders).
Notation leads_to := (leads_to all_guards founders).
Notation runs_to := (runs_to all_guards founders (true_clocks duration)).
Notation check := (check founders duration).
Notation check_event := (check_event founders duration).
Notation core s := (raft_of (model s)).

Lemma event_inversion s e z : check_event s e = Accepted z ->
  agrees founders duration s e = true /\ disks z = disks_after s e /\
  match e with
  | Act n a | Did n a => system_step all_guards founders (true_clocks duration) (model s) n a = Ok (model z)
  | _ => model z = model s
  end.
Proof.
  unfold Checker.check_event. destruct (model_after _ _ _ _) eqn:Hmodel; [|discriminate].
  destruct (agrees _ _ _ _); intros [= <-]. repeat split. destruct e; cbn [model_after model] in *; try congruence.
  destruct (holds_lease _ _ _ _); congruence.
Qed.

Lemma trace_is_run trace : forall s z, check s trace = Accepted z -> runs_to (model s) (model z).
Proof.
  induction trace as [|e rest IH]; cbn; intros s z Hcheck; [injection Hcheck as <-; apply empty_run|].
  destruct (check_event s e) eqn:He; try discriminate. apply event_inversion in He as (_ & _ & He).
  apply IH in Hcheck. destruct e; try congruence; eauto using runs_to_trans, longer_run, empty_run.
Qed.

Lemma trace_projects trace s z : check s trace = Accepted z -> leads_to (core s) (core z).
Proof. eauto using run_projects, trace_is_run. Qed.

Lemma check_split before after : forall s z,
  check s (before ++ after) = Accepted z -> exists y, check s before = Accepted y /\ check y after = Accepted z.
Proof.
  induction before as [|e rest IH]; cbn; intros s z Hcheck; [eauto|]. destruct (check_event s e); try discriminate.
  auto.
Qed.

Definition accepts (s : checked) (e : event) := exists z, check_event s e = Accepted z.

Lemma first_accepted s e rest z : check s (e :: rest) = Accepted z -> accepts s e.
Proof. unfold accepts. cbn. destruct (check_event s e); try discriminate. eauto. Qed.

Lemma event_state trace e s z : check s trace = Accepted z -> In e trace ->
  exists y, runs_to (model s) (model y) /\ accepts y e /\ runs_to (model y) (model z).
Proof.
  intros Hcheck (before & after & ->)%in_split. apply check_split in Hcheck as (y & Hbefore & Hafter).
  exists y. repeat split; eauto using trace_is_run, first_accepted.
Qed.

(* To show something about any two events of a trace, it is enough to show it for two states of one run. *)
Lemma two_events (P : Prop) trace z e e' :
  check unchecked trace = Accepted z -> In e trace -> In e' trace ->
  (forall s y, reachable (core s) -> leads_to (core s) (core y) ->
     accepts s e /\ accepts y e' \/ accepts s e' /\ accepts y e -> P) -> P.
Proof.
  intros Hcheck (before & after & ->)%in_split He' Hgoal. apply check_split in Hcheck as (s & Hbefore & Hafter).
  pose proof (first_accepted _ _ _ _ Hafter). apply in_app_or in He' as [He'|He'].
  - destruct (event_state _ _ _ _ Hbefore He') as (y & ?%run_projects & ? & ?%run_projects). apply (Hgoal y s); auto.
  - destruct (event_state _ _ _ _ Hafter He') as (y & ?%run_projects & ? & _).
    apply trace_projects in Hbefore. apply (Hgoal s y); auto.
Qed.

Lemma status_accepted s n seen : accepts s (Status n seen) -> seen = status_of (get (core s) n).
Proof. intros [z [Hsame _]%event_inversion]. cbn [agrees] in Hsame. now to_props. Qed.

Lemma committed_accepted s n new e : accepts s (Committed n new) -> In e new -> In e (committed_log (get (core s) n)).
Proof.
  intros [z [Hsame _]%event_inversion] He. cbn [agrees] in Hsame. to_props.
  apply (prefix_in (up_to (last_index new) (committed_log (node_of (model s) n)))); [auto|].
  rewrite <- (firstn_skipn (length new) (up_to _ _)), Hsame. apply in_or_app. now left.
Qed.

Lemma observed_states_are_reachable trace z n seen :
  check unchecked trace = Accepted z -> In (Status n seen) trace ->
  exists s, runs_to empty_system s /\ runs_to s (model z) /\ seen = status_of (node_of s n).
Proof. intros Hcheck Hin. destruct (event_state _ _ _ _ Hcheck Hin) as (s & ? & ?%status_accepted & ?). eauto. Qed.

Lemma observed_leaders_are_unique trace z i j a b :
  check unchecked trace = Accepted z -> In (Status i a) trace -> In (Status j b) trace ->
  seen_leader a = true -> seen_leader b = true -> seen_term a = seen_term b -> i = j.
Proof.
  intros Hcheck Hi Hj Ha Hb Hterm. apply (two_events _ _ _ _ _ Hcheck Hi Hj).
  intros s y Hs Hy [[->%status_accepted ->%status_accepted]|[->%status_accepted ->%status_accepted]];
    cbn [status_of seen_leader seen_term] in *; to_props; [|symmetry]; eapply one_leader_per_term; eauto.
Qed.

Lemma committed_entries_agree s y i j e e' :
  reachable s -> leads_to s y -> In e (committed_log (get s i)) -> In e' (committed_log (get y j)) ->
  index e = index e' -> e = e'.
Proof.
  intros Hs Hy He He'. assert (Hindexed : forall w n, reachable w -> indexed (committed_log (get w n))).
  { intros w n (H & N & R)%reachable_related.
    eapply indexed_prefix; [eapply valid_indexed, related_valid, R | apply up_to_prefix]. }
  destruct (commits_agree founders s y i j Hs Hy).
  - apply (same_index_same_entry (committed_log (get y j))); eauto using prefix_in.
    eapply Hindexed, leads_to_trans; eauto.
  - apply (same_index_same_entry (committed_log (get s i))); eauto using prefix_in.
Qed.

Lemma observed_commits_agree trace z i j a b e e' :
  check unchecked trace = Accepted z -> In (Committed i a) trace -> In (Committed j b) trace ->
  In e a -> In e' b -> index e = index e' -> e = e'.
Proof.
  intros Hcheck Hi Hj He He' Hindex. apply (two_events _ _ _ _ _ Hcheck Hi Hj).
  intros s y Hs Hy [[]|[]]; [|symmetry];
    eapply (committed_entries_agree (core s) (core y)); eauto using committed_accepted.
Qed.

Lemma observed_reads_are_fresh before after z n id op j seen k q applied :
  check unchecked (before ++ Did n (Invoke id op) :: after) = Accepted z ->
  In (Status j seen) before -> In (Did k (Return id q applied)) after -> seen_commit seen <= applied.
Proof.
  intros (asked & Hbefore & Hafter)%check_split Hstatus Hreturned.
  destruct (event_state _ _ _ _ Hbefore Hstatus) as (s & Hs & ->%status_accepted & Hasked).
  destruct (event_state _ _ _ _ Hafter (in_cons _ _ _ Hreturned)) as (y & Hy & [? Hreply] & _).
  apply first_accepted in Hafter as [? Hinvoke].
  apply event_inversion in Hinvoke as (_ & _ & (_ & ? & Hinvoke & _)%system_inversion),
    Hreply as (_ & _ & (_ & ? & Hreply & _)%system_inversion).
  passed Hinvoke Hid. passed Hreply Hconfirmed. to_props. apply return_was_confirmed in Hconfirmed as (i & Hi & ?).
  pose proof (true_clocks_bounded duration) as Hdrift. destruct (reached_ok _ _ Hdrift _ Hs) as (G & M & Hok).
  cbn [status_of seen_commit]. destruct (committed_log_prefix founders (core s) G M j) as (_ & <- & Hp); [apply Hok|].
  transitivity i; [|assumption]. subst id.
  eapply (new_request_covers _ _ Hdrift _ _ _ _ _ Hok (ids_grow _ _ _ _ Hasked) Hp (model y));
    eauto using runs_to_trans.
Qed.

Lemma history_is_observed trace : forall s z, check s trace = Accepted z ->
  outline (model z) = rev (flat_map client_events trace) ++ outline (model s).
Proof.
  induction trace as [|e rest IH]; cbn [Checker.check flat_map]; intros s z Hcheck; [now injection Hcheck as <-|].
  destruct (check_event s e) eqn:He; try discriminate. rewrite (IH _ _ Hcheck), rev_app_distr, <- app_assoc. f_equal.
  apply event_inversion in He as (Hagrees & _ & He). destruct e; try now rewrite He.
  all: unfold outline; apply system_inversion in He as (_ & c & Hc & ->); each_client_action a Hc; try easy.
  all: unfold holds in *; to_props; client_fields; cbn [map with_reply client_events rev app]; congruence.
Qed.

Lemma disk_is_observed j trace : forall s z, check s trace = Accepted z ->
  disk_of z j = fold_left disk_step (flat_map (disk_events j) trace) (disk_of s j).
Proof.
  induction trace as [|e rest IH]; cbn [Checker.check flat_map]; intros s z Hcheck; [now injection Hcheck as <-|].
  destruct (check_event s e) eqn:He; try discriminate. rewrite (IH _ _ Hcheck), fold_left_app. f_equal.
  unfold disk_of at 1. apply event_inversion in He as (_ & -> & _).
  destruct e; try reflexivity; cbn [disks_after disk_events].
  - rewrite lookup_update. now destruct (Nat.eqb_spec n j) as [<-|].
  - unfold same_log. destruct (_ == _) eqn:Hsame; [to_props | reflexivity]. rewrite lookup_update, Hsame.
    destruct (Nat.eqb_spec n j) as [<-|]; [now destruct (disk_of s n) | reflexivity].
Qed.

Lemma status_shows_disks s n seen j :
  accepts s (Status n seen) -> is_recorded (disk_of s j) = true ->
    disk_log (get (core s) j) << stored_log (disk_of s j).
Proof.
  intros [z [[_ Hall]%andb_prop _]%event_inversion] Hrecorded. unfold get.
  induction (nodes (core s)) as [|[k x] rest IH]; [apply prefix_nil|]. apply andb_prop in Hall as [Hk Hall].
  cbn [lookup]. destruct (Nat.eqb_spec k j) as [->|]; [|auto]. unfold disk_agrees, same_log in Hk. cbn [fst snd] in Hk.
  to_props; [congruence | now replace (disk_log x)].
Qed.

Lemma observed_commits_are_stored before i seen after z :
  check unchecked (before ++ Status i seen :: after) = Accepted z ->
  seen_leader seen = true -> seen_commit_term seen = seen_term seen ->
  exists s at_commit Q, let x := node_of (model s) i in
    check unchecked before = Accepted s /\ committed_log x << at_commit /\ at_commit << log x /\
    quorum (snd (last_config founders at_commit)) Q = true /\
    forall since k other rest j, Status i seen :: after = since ++ Status k other :: rest -> Q j = true ->
      let d := observed_disk j (before ++ since) in is_recorded d = true -> committed_log x << stored_log d.
Proof.
  intros (s & Hbefore & Hafter)%check_split Hleader Hown.
  rewrite (status_accepted _ _ _ (first_accepted _ _ _ _ Hafter)) in Hleader, Hown.
  cbn [status_of seen_leader] in Hleader. to_props. apply Nat.eqb_eq in Hown.
  destruct (commits_stay_on_disk _ _ i (trace_projects _ _ _ Hbefore) Hleader Hown) as (l & Q & ? & ? & ? & Hstays).
  exists s, l, Q. repeat split; auto. intros since k other rest j E Hj. rewrite E in Hafter.
  apply check_split in Hafter as (y & Hy & Hstatus%first_accepted). replace (observed_disk _ _) with (disk_of y j).
  - intros d Hrecorded. eapply prefix_trans; [|eapply status_shows_disks; eassumption].
    eapply Hstays; eauto using trace_projects.
  - now rewrite (disk_is_observed _ _ _ _ Hy), (disk_is_observed _ _ _ _ Hbefore), <- fold_left_app, <- flat_map_app.
Qed.

End Traces.
