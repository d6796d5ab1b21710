(* The theorems of the model, carried over to the core. CoreTheorems.v restates them. *)
From Lockstep Require Export Runs.

Definition is_run first c := (well_formed first /\ tidy first) /\ exists nodes,
  later_by current_rules (new_cluster first nodes) c.

Lemma run_simulated first c : is_run first c -> exists (founded : Founded) s, founding = first /\ tracks anything s c.
Proof.
  intros [[Hfirst Htidy] [nodes Hc]]. set (founded := Build_Founded first Hfirst Htidy). exists founded.
  destruct (@later_follows founded _ _ _ (new_cluster_tracked _ nodes) Hc) as (s & _ & ?). eauto.
Qed.

Lemma running_mirrored {founded : Founded} {requests : Requests} s c n y : simulates s c -> up c n = Some y ->
  exists (ghost : Ghost) L h, shows (State_log y) L /\ mirrors n s L (get s (number n)) (view_with y h).
Proof.
  intros H Hup. destruct (all_servers _ _ H n) as [Hn _]. rewrite Hup in Hn.
  destruct Hn as (ghost & L & ? & _ & ? & _). eauto.
Qed.

Lemma lift_terms L : forall i,
  rev (map entry_term (lift_after i L)) = map (fun e => N.to_nat (EntryMeta_term e)) (map meta L).
Proof. induction L as [|e L IH]; intros i; [easy|]. cbn [lift_after]. now rewrite map_app, rev_app_distr, IH. Qed.

Definition represents (x : node) (y : State) :=
  term x = State_current_term y /\ vote x = model_vote (State_voted_for y) /\ role x = model_role (State_role y) /\
  skipn (Log_base_index (State_log y)) (rev (map entry_term (log x))) =
    map (fun e => N.to_nat (EntryMeta_term e)) (Log_entries_ (State_log y)) /\
  commit x = State_commit_index y.

Lemma simulated_represents {founded : Founded} P s c n y : tracks P s c -> up c n = Some y ->
  represents (get s (number n)) y.
Proof.
  intros (requests & _ & H & _) (ghost & L & h & [E _] & [? ? ? Hlog])%(running_mirrored _ _ _ _ H). unfold represents.
  now rewrite E, Hlog, lift_terms, !skipn_map.
Qed.

Lemma refines first c z : is_run first c -> later_by current_rules c z -> exists s t,
  reachable all_guards (model_config first) s /\ leads_to all_guards (model_config first) s t /\ forall n y,
  (up c n = Some y -> represents (get s (number n)) y) /\ (up z n = Some y -> represents (get t (number n)) y).
Proof.
  intros (founded & s & <- & Hs)%run_simulated (t & ? & ?)%(later_follows _ _ _ Hs). exists s, t.
  split; [exact (tracks_reachable _ _ _ Hs)|]. split; [easy|]. split; eapply simulated_represents; eassumption.
Qed.

Lemma one_leader first c z i j a b : is_run first c -> later_by current_rules c z -> up c i = Some a ->
  up z j = Some b ->
  State_role a = Role_kLeader -> State_role b = Role_kLeader -> State_current_term a = State_current_term b -> i = j.
Proof.
  intros Hrun Hlater Ha Hb Hi Hj Hterm. destruct (refines _ _ _ Hrun Hlater) as (s & t & Hs & Ht & Hall).
  apply Hall in Ha as (Hta & _ & Hra & _), Hb as (Htb & _ & Hrb & _). rewrite Hi in Hra. rewrite Hj in Hrb.
  apply number_injective, (one_leader_per_term (model_config first) s t); auto. congruence.
Qed.

Lemma applies_agree first c i j k e e' : is_run first c -> applied c i k e -> applied c j k e' -> e = e' /\ e <> None.
Proof.
  intros (founded & s & _ & requests & _ & H & _)%run_simulated Hi Hj. pose proof (is_regular _ _ H) as Hs.
  assert (Hin : forall n e, applied c n k e -> exists a l, e = Some a /\ good_entry a /\ stable s (number n) l /\
    In (model_entry k a) l).
  { intros n a Ha. destruct (all_servers _ _ H n) as (_ & Hall & _). exact (proj1 (Forall_forall _ _) Hall _ Ha). }
  destruct (Hin _ _ Hi) as (a & l & -> & _ & Hl & Ha), (Hin _ _ Hj) as (b & m & -> & _ & Hm & Hb).
  split; [f_equal | easy].
  apply (model_entry_injective k k). destruct (Nat.le_ge_cases (length l) (length m));
    [apply (same_index_same_entry m) | apply (same_index_same_entry l)];
    eauto using (settled_indexed _ _ Hs), prefix_in, (settled_by_length _ _ Hs).
Qed.

Lemma term_at_defined l k : Log_TermAt l k <> Undefined.
Proof.
  unfold Log_TermAt, Log_last_index, Log_At, subtract, fit_u64. set (b := LogPosition_index _).
  destruct (N.eqb_spec k b); [easy|]. destruct (N.ltb_spec k b); [easy|].
  destruct (b + _ <? 18446744073709551616)%N; cbn [bind]; [|easy]. destruct (N.ltb_spec (b + size (Log_entries_ l)) k);
    [easy|].
  rewrite (proj2 (N.leb_le b k)) by easy. cbn [bind]. rewrite (proj2 (N.leb_le 1 _)) by lia. cbn [bind].
  now rewrite (proj2 (N.ltb_lt _ _)) by lia.
Qed.

Lemma done_is_true {founded : Founded} P s c n o : tracks P s c -> In o (outcomes (host_of (server_of c n))) ->
  effect_Outcome_kind o = effect_OutcomeKind_kDone ->
  if (effect_Outcome_term o =? 0)%N then P (effect_Outcome_request_id o) (effect_Outcome_index o)
  else was (model_config founding) s (has_committed (effect_Outcome_index o) (effect_Outcome_term o)).
Proof.
  intros (requests & <- & H & _) Ho Hkind. destruct (all_servers _ _ H n) as (_ & _ & Hall & _).
  apply (proj1 (Forall_forall _ _) Hall), filter_In. unfold is_done. now rewrite Hkind.
Qed.

Lemma done_is_kept first c z k t j b : is_run first c -> proposal_done c k t -> later_by current_rules c z ->
  up z j = Some b -> State_role b = Role_kLeader -> (t <= State_current_term b)%N ->
  (k < Log_base_index (State_log b))%N \/ Log_TermAt (State_log b) k = Done (Some t) \/
    Log_TermAt (State_log b) k = Overflow.
Proof.
  intros (founded & s & _ & Hs)%run_simulated (n & r & Hr & Hkind & Hk & Ht & Hsome%N.eqb_neq) Hlater Hb Hleads Hterm.
  destruct (later_follows _ _ _ Hs Hlater) as (u & Hsu & later_requests & _ & Hu & _).
  pose proof (done_is_true _ _ _ _ _ Hs Hr Hkind) as Htrue. rewrite Ht, Hsome, <- Ht in Htrue.
  destruct Htrue as (y & i & Hy & Hys & Hrole & Hown & Hcommitted & Hholds).
  destruct (running_mirrored _ _ _ _ Hu Hb) as (ghost & L & h & [-> HL] & [Htb _ Hrb Hlog]).
  cbn [view_with v_term v_role] in *. rewrite Hleads in Hrb. rewrite Hk, Ht in *.
  assert (Hprefix : committed_log (get y i) << lift L).
  { rewrite <- Hlog. apply (later_leaders_hold_commits (model_config founding) y u); eauto using leads_to_trans. lia. }
  apply holds_prefix in Hholds as [Hlength Hlast]; [|exact (indexed_prefix _ _ (lift_indexed L) Hprefix)].
  assert (Hholds : holds (lift L) k t = true).
  { rewrite <- Hlength, <- Hlast at 1. apply prefix_holds; [apply lift_indexed | eapply prefix_trans;
      [apply up_to_prefix | easy]]. }
  destruct (N.lt_ge_cases k base); [now left | right].
  pose proof (term_at_spec L k HL) as Hspec. pose proof (term_at_defined (core_log L) k).
  destruct (Log_TermAt _ _); [left; f_equal; now apply Hspec | now right | easy].
Qed.

Lemma never_halts first c n y : is_run first c -> up c n = Some y -> State_halted y = false.
Proof.
  intros (founded & s & _ & requests & _ & H & _)%run_simulated Hup. destruct (all_servers _ _ H n) as [Hn _].
  rewrite Hup in Hn.
  destruct Hn as (ghost & L & _ & C & _). apply C.
Qed.

Definition uses (id : N) (a : host_action) :=
  match a with
  | Tell (mk_Input (Event_Read r) _) => input_Read_request_id r = id
  | Tell (mk_Input (Event_TransferLeadership r) _) => input_TransferLeadership_request_id r = id
  | _ => False
  end.
Definition asks_quorum (a : host_action) :=
  match a with Tell (mk_Input (Event_Read r) _) => input_Read_mode r = input_ReadMode_kReadIndex | _ => False end.

Lemma fresh_reads first nodes c z id j b k : well_formed first /\ tidy first ->
  later_by (fun y a => current_rules y a /\ ~ uses id a) (new_cluster first nodes) c -> up c j = Some b ->
  later_by (fun y a => current_rules y a /\ (uses id a -> asks_quorum a)) c z -> read_done z id k ->
  (State_commit_index b <= k)%N.
Proof.
  intros [Hfirst Htidy] Hc Hb Hz (n & o & Ho & Hkind & <- & <- & Hterm).
  set (founded := Build_Founded first Hfirst Htidy).
  set (id := effect_Outcome_request_id o) in *.
  destruct (@later_tracked founded (fun other _ => other <> id) _ _ _ _ (new_cluster_tracked _ nodes) Hc)
    as (s & Hreachable & Hs).
  { intros y a [? Ha]. split; [easy|]. intros t Ht. apply allowed_anyway; [easy|]. now intros [] now ->. }
  destruct (simulated_represents _ _ _ _ _ Hs Hb) as (_ & _ & _ & _ & Hcommit).
  apply (tracks_weaken _ (fun other i => other <> id \/ includes s i)) in Hs; [|auto].
  destruct (later_tracked _ _ _ _ _ Hs Hz) as (t & _ & Ht).
  { intros y a [? Ha]. split; [easy|]. intros t Ht. destruct a as [|[[] now]| | | | | |]; try easy; cbn in *.
    - split; [exists s; auto|]. intros Hmode i. left. intros E%Ha. congruence.
    - now left. }
  pose proof (done_is_true _ _ _ _ _ Ht Ho Hkind) as Htrue. rewrite Hterm in Htrue.
  destruct Htrue as [|Hfresh]; [easy|].
  specialize (Hfresh (number j)). lia.
Qed.
