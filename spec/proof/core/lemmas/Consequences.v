(* The theorems of the model, carried over to the core. CoreTheorems.v restates them. *)
From Lockstep Require Export Cluster.

Definition is_run first c := well_formed first /\ exists nodes, later_by no_snapshots (new_cluster first nodes) c.

Lemma run_simulated first c : is_run first c -> exists s l, simulates first s l c.
Proof.
  intros [Hfirst [nodes Hc]]. destruct (later_follows first Hfirst _ _ _ _
    (new_cluster_simulated first Hfirst nodes) Hc) as (s & l & _ & ?). eauto.
Qed.

Lemma running_mirrored first s l c n y : simulates first s l c -> up c n = Some y ->
  exists o L h, State_log y = plain_log o L /\ mirrors L (get s (number n)) (view_with y h).
Proof.
  intros H Hup. destruct (all_servers _ _ _ _ H n) as [Hn _]. rewrite Hup in Hn. destruct Hn as (o & L & ? & _ & ? & _).
  eauto.
Qed.

Lemma lift_terms L : forall i, rev (map entry_term (lift_after i L)) = map (fun e =>
  N.to_nat (EntryMeta_term e)) (map meta L).
Proof. induction L as [|e L IH]; intros i; [easy|]. cbn [lift_after]. now rewrite map_app, rev_app_distr, IH. Qed.

Lemma refines first c : is_run first c -> exists s, reachable all_guards (model_config first) s /\ forall n y,
  up c n = Some y ->
  let x := get s (number n) in
  term x = State_current_term y /\ vote x = model_vote (State_voted_for y) /\ role x = model_role (State_role y) /\
  rev (map entry_term (log x)) = map (fun e => N.to_nat (EntryMeta_term e)) (Log_entries_ (State_log y)) /\
  commit x = State_commit_index y.
Proof.
  intros (s & l & H)%run_simulated. exists s. split; [apply H|].
  intros n y (o & L & h & -> & [? ? ? Hlog])%(running_mirrored _ _ _ _ _ _ H).
  cbv zeta. now rewrite Hlog, lift_terms.
Qed.

Lemma one_leader first c z i j a b : is_run first c -> later_by no_snapshots c z -> up c i = Some a ->
  up z j = Some b ->
  State_role a = Role_kLeader -> State_role b = Role_kLeader -> State_current_term a = State_current_term b -> i = j.
Proof.
  intros Hrun Hlater Ha Hb Hi Hj Hterm. destruct (run_simulated _ _ Hrun) as (s & l & Hs).
  destruct (later_follows first (proj1 Hrun) _ _ _ _ Hs Hlater) as (t & k & Hst & Ht).
  destruct (running_mirrored _ _ _ _ _ _ Hs Ha) as (_ & ? & ? & _ & [Hta _ Hra]),
    (running_mirrored _ _ _ _ _ _ Ht Hb) as (_ & ? & ? & _ & [Htb _ Hrb]).
  cbn [view_with v_term v_role] in *. rewrite Hi in Hra. rewrite Hj in Hrb.
  apply number_injective, (one_leader_per_term (model_config first) s t); auto; [apply Hs | congruence].
Qed.

Lemma applies_agree first c i j k e e' : is_run first c -> applied c i k e -> applied c j k e' -> e = e' /\ e <> None.
Proof.
  intros (s & l & H)%run_simulated Hi Hj.
  assert (Hin : forall n e, applied c n k e -> exists a, e = Some a /\ In (model_entry k a) l).
  { intros n a Ha. destruct (all_servers _ _ _ _ H n) as (_ & Hall & _). exact (proj1 (Forall_forall _ _) Hall _ Ha). }
  destruct (Hin _ _ Hi) as (a & -> & Ha), (Hin _ _ Hj) as (b & -> & Hb). split; [f_equal | easy].
  apply (model_entry_injective k k), (same_index_same_entry l); try easy.
  destruct (was_committed _ _ _ _ H) as (y & n & (G & M & R)%reachable_related & _ & <-).
  eapply indexed_prefix; [|apply up_to_prefix]. eapply valid_indexed, related_valid, R.
Qed.

Lemma term_at_defined o L (k : N) : k <= length L -> Log_TermAt (plain_log o L) k <> Undefined.
Proof.
  intros Hk. unfold Log_TermAt, Log_last_index, Log_At, subtract, fit_u64. log_fields. rewrite size_map.
  destruct (N.eqb_spec k 0); [easy|]. rewrite (proj2 (N.ltb_ge k 0)), (proj2 (N.leb_le 0 k)) by lia.
  destruct (0 + size L <? _)%N; cbn [bind]; [|easy]. destruct (0 + size L <? k)%N; [easy|].
  rewrite (proj2 (N.leb_le 1 _)) by lia. cbn [bind]. now rewrite (proj2 (N.ltb_lt _ _)) by (unfold size; lia).
Qed.

Lemma done_is_kept first c z k t j b : is_run first c -> proposal_done c k t -> later_by no_snapshots c z ->
  up z j = Some b -> State_role b = Role_kLeader -> (t <= State_current_term b)%N ->
  Log_TermAt (State_log b) k = Done (Some t) \/ Log_TermAt (State_log b) k = Overflow.
Proof.
  intros Hrun (n & r & Hr & Hkind & Hk & Ht & Hsome%N.eqb_neq) Hlater Hb Hleads Hterm.
  destruct (run_simulated _ _ Hrun) as (s & l & Hs).
  destruct (later_follows first (proj1 Hrun) _ _ _ _ Hs Hlater) as (u & m & Hsu & Hu).
  destruct (all_servers _ _ _ _ Hs n) as (_ & _ & Hall). unfold outcomes_true in Hall. rewrite Forall_forall in Hall.
  destruct (Hall r) as (y & i & Hy & Hys & Hrole & Hown & Hcommitted & Hholds).
  { apply filter_In. split; [easy|]. unfold reports_commit. now rewrite Hkind, Ht, Hsome. }
  destruct (running_mirrored _ _ _ _ _ _ Hu Hb) as (o & L & h & -> & [Htb _ Hrb Hlog]). cbn [view_with v_term v_role] in
    *.
  rewrite Hleads in Hrb. rewrite Hk, Ht in *.
  assert (Hprefix : committed_log (get y i) << lift L).
  { rewrite <- Hlog. apply (later_leaders_hold_commits (model_config first) y u); eauto using leads_to_trans. lia. }
  apply holds_prefix in Hholds as [Hlength Hlast]; [|exact (indexed_prefix _ _ (lift_indexed L) Hprefix)].
  assert (Hholds : holds (lift L) k t = true).
  { rewrite <- Hlength, <- Hlast at 1. apply prefix_holds; [apply lift_indexed | eapply prefix_trans;
      [apply up_to_prefix | easy]]. }
  pose proof (term_at_spec o L k) as Hspec.
  pose proof (term_at_defined o L k (proj1 (proj1 (holds_lift _ _ _) Hholds))).
  destruct (Log_TermAt _ _); [left; f_equal; now apply Hspec | now right | easy].
Qed.
