(* The changes of a view that concern its log and its commit index, each explained by actions of the model. *)
From Lockstep Require Export Moves.

Section Leading.
Context {founded : Founded} {setting : Setting} {ghost : Ghost}.
Notation founders := (model_config founding).
Notation me := (number self).
Notation Net := (network before).
Notation newest L := (ConfigurationEntry_configuration (newest_change L)).

Lemma configuration_agrees L v : coherent self before L v -> fits L -> v_role v <> Role_kFollower ->
  well_formed (newest L) /\
  last_config founders (lift L) = (N.to_nat (ConfigurationEntry_index (newest_change L)), model_config (newest L)).
Proof. intros C HL Hrole. apply change_agrees; [apply C..|]. apply (configured_iff L HL). now apply C. Qed.

Lemma own_from_app L first (t : N) e : EntryMeta_term (meta e) = t -> first <= S (length L) ->
  (forall k, first <= k <= length L -> holds (lift L) k t = true) -> own_from (L ++ [e]) (N.of_nat first) t.
Proof.
  intros He Hfirst Hown. unfold own_from. rewrite app_length. cbn [length]. split; [lia|]. intros k Hk.
  destruct (Nat.eq_dec k (S (length L))) as [->|]; [|rewrite holds_app; [apply Hown|]; lia].
  apply holds_lift. rewrite firstn_all2, lift_snoc; rewrite app_length; cbn; lia.
Qed.

(** * Elections *)

Lemma count_votes L v : v_role v = Role_kCandidate -> forall votes, incl votes (v_votes v) ->
  forall net x, linked L net x v ->
  exists net' y, linked L net' y v /\ forall b, In b votes -> Vote_granted b = true ->
    In (number (Vote_voter b)) (granted y).
Proof.
  intros Hrole. induction votes as [|b votes IH]; intros Hvotes net0 x0 H0; [now exists net0, x0|].
  apply incl_cons_inv in Hvotes as [Hb Hvotes]. destruct (IH Hvotes _ _ H0) as (net & x & H & Hcounted). clear H0 IH.
  destruct (Vote_granted b) eqn:Hgranted; [|exists net, x; split; [easy|]; intros a [<-|]; [congruence | auto]].
  assert (Hsent : exists net' y, linked L net' y v /\ granted y = granted x /\
                                 In (Build_message (number (Vote_voter b)) (v_term v) (Model.Vote me)) (net' ++ Net)).
  { pose proof H as [C _ M W]. destruct (candidate_ok _ _ _ _ C Hrole) as [Hself Hall].
    rewrite Forall_forall in Hall.
    destruct (Hall b Hb Hgranted) as [[-> Hsaved]|]; [|exists net, x; auto using in_or_app].
    assert (Hvote : model_vote (v_vote v) = Some me) by (rewrite Hself; apply model_vote_some, C).
    apply (create _ _ _ _ (Model.Vote me)) in H; [|allow; apply equal_true; destruct M; congruence].
    rewrite (same_term _ _ _ _ _ M) in H. destruct (transmit _ _ _ _ _ H (or_introl eq_refl)) as (y & Hy & ?).
    - eapply sure_weaken; [apply (saved_is_sure _ _ _ _ _ _ _ _ _ _ W)|]. rewrite Hsaved. unfold ballot_now.
      now rewrite Hvote.
    - eexists _, y. split; [exact Hy|]. split; [easy | now left]. }
  destruct Hsent as (net' & y & [C X M W] & Hsame & Hm). rewrite <- (same_term _ _ _ _ _ M) in Hm.
  exists net', y.[granted := number (Vote_voter b) :: granted y]. split.
  - destruct M. constructor; [easy | | now constructor | exact W]. apply (becomes_receiving _ _ _ _ _ _ _ X Hm). allow.
    apply Nat.eqb_refl.
  - node_fields. rewrite Hsame. intros a [<-|]; [now left | right; auto].
Qed.

Definition has_granted (votes : list Vote) id := exists b, In b votes /\ Vote_voter b = id /\ Vote_granted b = true.

Lemma win v L peers : Inv v -> shows (v_log v) L -> v_role v = Role_kCandidate ->
  forms_quorum (newest L) (has_granted (v_votes v)) -> Forall (peer_ok before (v_term v)) peers ->
  Inv v.[v_role := Role_kLeader].[v_leader := v_id v].[v_votes := []].[v_incoming := None].[v_first_own :=
    (size L + 1)%N].[v_peers := peers]
       .[v_log := core_log (L ++ [Build_full_entry (mk_EntryMeta (v_term v) 0 EntryKind_kNoOp) None])].[v_failing :=
         true].
Proof.
  intros H Hlog Hrole Hquorum Hpeers. destruct (Inv_at _ _ H Hlog) as [x0 H0]. set (e := Build_full_entry _ _).
  destruct (count_votes _ _ Hrole _ (incl_refl _) _ _ H0) as (net & x & [C X M W] & Hcounted).
  apply (becomes_fewer _ _ []) in X; [|easy]. pose proof M as [Hterm _ Hcandidate Hentries].
  rewrite Hrole in Hcandidate.
  destruct (configuration_agrees _ _ C (proj2 Hlog)) as [Hformed Hconfig]; [congruence|].
  destruct (campaigner_ok _ _ _ _ C) as (? & Hverified & Hnone); [congruence|].
  destruct (not_installing _ _ _ M); [now rewrite Hnone|]. pose proof (proj2 Hlog).
  destruct (idle_ok _ _ _ _ C) as (_ & Hproposals & Hchange); [congruence|].
  pose proof (reads_pend _ _ _ _ C) as Hreads. pose proof same_round as Hround. rewrite Hrole in Hreads, Hround.
  destruct Hreads as [_ Hreads]. specialize (Hround ltac:(easy)).
  name y (x.[role := Leader].[config := last_config founders (log x)]).
  apply (becomes_after _ _ Model.BecomeLeader _ _ y) in X.
  2: { intros. allow; [now apply equal_true|]. rewrite Hentries, Hconfig. apply Hquorum; [|easy].
       intros id (b & ? & <- & ?). apply contains_true. auto. }
  name z (x.[role := Leader].[config := last_config founders (log x)].[log := lift (L ++ [e])].[log_queue :=
    log_queue x ++ [(N.to_nat (v_term v), model_entry (S (length L)) e)]].[verified := S (length L)]).
  apply (becomes_after _ _ (Append (entry_code e) None) _ _ z) in X.
  2: { intros. allow. unfold z, y, add_entry. node_fields. rewrite Hentries, Hterm, lift_last_index, Nat.add_1_r.
       change (Build_entry _ _ _ _) with (model_entry (S (length L)) e). now rewrite put_lift, firstn_all. }
  relink (L ++ [e]) z C M; unfold z; fields; rewrite ?Hproposals, ?Hchange, ?Hreads, ?app_length; try easy;
    try (cbn; lia);
    try apply Forall_nil.
  - now apply Forall_snoc.
    - auto using configured_app.
  - intros _. split; [|easy]. replace (size L + 1)%N with (N.of_nat (S (length L))) by (unfold size; lia).
        apply own_from_app; [easy | lia..].
  - apply (append_entry_ok _ _ _ _ _ _ _ _ _ _ e W).
Qed.

(** * A leader's entries and commits *)

Definition has_own_commit L (v : view) := (v_first_own v <= v_commit v)%N \/ holds (lift L) (v_commit v) (v_term v) =
  true.

Lemma own_commit L net x v : linked L net x v -> v_role v = Role_kLeader -> has_own_commit L v ->
  committed_in_own_term x = true.
Proof.
  intros [C [Hcommit _]%becomes_facts [Hterm _ _ Hlog Hsame] _] Hrole Hown.
  destruct (leading_ok _ _ _ _ C Hrole) as [[_ Hholds] _].
  rewrite Hlog, lift_length in Hcommit.
  assert (Hlast : holds (lift L) (commit x) (v_term v) = true) by (destruct Hown; [apply Hholds; lia | congruence]).
  apply andb_prop in Hlast as [_ ?].
  unfold committed_in_own_term, committed_log. now rewrite Hlog, Hterm.
Qed.

Lemma append v L e : Inv v -> shows (v_log v) L -> v_role v = Role_kLeader ->
  EntryMeta_term (meta e) = v_term v ->
  match members e with
  | Some c => EntryMeta_kind (meta e) = EntryKind_kConfiguration /\ derives (newest L) (Some c) /\
              has_own_commit L v /\ (ConfigurationEntry_index (newest_change L) <= v_commit v)%N
  | None => EntryMeta_kind (meta e) <> EntryKind_kConfiguration
  end -> Inv v.[v_log := core_log (L ++ [e])].[v_failing := true].
Proof.
  intros H Hlog Hrole He Hchange. destruct (Inv_at _ _ H Hlog) as [x Hx]. pose proof Hx as [C X M W].
  pose proof M as [Hterm _ Hleader Hentries Hcommit]. rewrite Hrole in Hleader.
  destruct (configuration_agrees _ _ C (proj2 Hlog)) as [Hformed Hconfig]; [congruence|].
  destruct (campaigner_ok _ _ _ _ C) as (? & Hverified & Hnone); [congruence|].
  destruct (not_installing _ _ _ M); [now rewrite Hnone|]. pose proof (proj2 Hlog).
  destruct (becomes_facts _ _ _ _ X) as [_ [Hcached _]]; [easy|]. rewrite Hentries, Hconfig in Hcached.
  destruct (leading_ok _ _ _ _ C Hrole) as [[? Hown] ?].
  assert (Htidy : tidy (newest L)) by (apply change_tidy; apply C).
  name z (x.[log := lift (L ++ [e])].[log_queue :=
    log_queue x ++ [(N.to_nat (v_term v), model_entry (S (length L)) e)]].[verified := S (length L)]
             .[config := match members e with Some c => (S (length L), model_config c) | None => config x end]).
  apply (becomes_after _ _ (Append (entry_code e) (option_map model_config (members e))) _ _ z) in X.
  - relink (L ++ [e]) z C M; unfold z; fields; rewrite ?app_length; try easy; try (cbn; lia).
    + apply Forall_snoc; [easy|]. unfold good_entry. destruct (members e); [|easy]. split; [easy|].
      destruct Hchange as (_ & Hderives & _). now destruct (Hderives _ eq_refl Hformed Htidy) as [[]].
    + auto using configured_app.
    + intros _. split; [|easy]. rewrite <- (N2Nat.id (v_first_own v)). apply own_from_app; auto.
    + apply installs_nothing; [now rewrite Hnone | easy].
    + apply (append_entry_ok _ _ _ _ _ _ _ _ _ _ e W).
  - intros. allow; [now apply equal_true|]. unfold add_entry. rewrite Hentries, Hterm, lift_last_index, Nat.add_1_r.
    replace (Build_entry _ _ _ _) with (model_entry (S (length L)) e) by now rewrite <- He.
    rewrite put_lift, firstn_all by easy. unfold z. destruct (members e); [|easy].
    destruct Hchange as (_ & Hderives & ? & ?). cbn [option_map]. allow; rewrite ?Hcached; cbn [fst snd].
    + eapply own_commit; eauto.
    + apply Nat.leb_le. lia.
    + now apply Hderives.
Qed.

Definition has_stored (v : view) id (i : N) := id = v_id v /\ i = v_durable v \/ i = 0%N \/
  exists p, In p (v_peers v) /\ Peer_id p = id /\ Progress_match_index (Peer_progress p) = i.

Lemma count_acks L x v : linked L [] x v -> v_role v = Role_kLeader ->
  exists net y, linked L net y v /\ forall id i, has_stored v id i -> i <= lookup 0 (matched y) (number id).
Proof.
  intros H Hrole. pose proof (is_coherent _ _ _ _ H) as C.
  destruct (leading_ok _ _ _ _ C Hrole) as (_ & Hpeers & _).
  assert (Hown : exists net y, linked L net y v /\ v_durable v <= lookup 0 (matched y) me).
  { destruct (durable_in_model _ _ _ _ H) as (y & Hy & Hdurable & _).
    pose proof Hy as [_ _ [Hterm _ Hleader _ _ _ Hverified] W].
    apply (create _ _ _ _ (Ack (v_durable v))) in Hy as [_ X M' W'].
    - destruct (becomes_facts _ _ _ _ X) as [_ [_ Hstamp]]; [node_fields; now rewrite Hleader, Hrole|].
      eapply becomes_transmitting in X; [|now left | unfold awaits; node_fields; lia].
      destruct (count_ack _ _ _ _ me (v_durable v) (Build_linked _ _ _ _ C X M' W')) as (z & ? & ? & _); [|eauto].
      right. left. now rewrite Hterm.
    - allow; [|easy]. apply Nat.leb_le. destruct W as [_ _ _ _ _ _ _ _ _ _ _ []%rising_bounds ? _].
      rewrite Hverified by easy. cbn in *. lia. }
  destruct Hown as (net & y & Hy & Hdurable). exists net. unfold has_stored. rewrite (proj1 (id_is_self _ _ _ _ C)).
  induction Hpeers as [|p peers Hp _ (z & Hz & IH)].
  - exists y. split; [easy|]. intros id i [[-> ->]|[->|(? & [] & _)]]; lia.
  - destruct (count_ack _ _ _ _ (number (Peer_id p)) (Progress_match_index (Peer_progress p)) Hz) as
      (w & Hw & ? & Hgrows).
    { destruct Hp as [[->|] _]; auto using in_or_app. }
    exists w. split; [easy|]. intros id i [|[|(a & [<-|] & <- & <-)]]; try easy;
      (etransitivity; [apply IH | apply Hgrows]); eauto 6.
Qed.

Lemma commit_by_quorum v L (i : N) : Inv v -> shows (v_log v) L -> v_role v = Role_kLeader ->
  holds (lift L) i (v_term v) = true -> forms_quorum (newest L) (reaches (has_stored v) i) -> Inv v.[v_commit :=
    N.max (v_commit v) i].
Proof.
  intros H Hlog Hrole Hholds Hquorum. destruct (Inv_at _ _ H Hlog) as [x0 H0].
  destruct (count_acks _ _ _ H0 Hrole) as (net & x & [C X M W] & Hcounted). apply (becomes_fewer _ _ []) in X;
    [|easy].
  pose proof M as [Hterm _ Hleader Hentries Hcommit]. rewrite Hrole in Hleader.
  destruct (configuration_agrees _ _ C (proj2 Hlog)) as [Hformed Hconfig]; [congruence|].
  destruct (becomes_facts _ _ _ _ X) as [_ [Hcached _]]; [easy|]. rewrite Hentries, Hconfig in Hcached.
  apply (becomes_after _ _ (Commit i) _ _ x.[commit := max (commit x) i]) in X;
    [relink L x.[commit := max (commit x) i] C M; lia|].
  intros. allow; [now apply equal_true | congruence |]. unfold quorum_reached. rewrite Hcached. apply Hquorum; [|easy].
  intros id (j & ?%Hcounted & ?). apply Nat.leb_le. lia.
Qed.

Lemma report_commit v L (r : effect_Outcome) : Inv v -> shows (v_log v) L -> v_role v = Role_kLeader ->
  (v_first_own v <= effect_Outcome_index r <= v_commit v)%N ->
    holds (lift L) (effect_Outcome_index r) (effect_Outcome_term r) = true ->
  let h := v_host v in
  Inv v.[v_host := Build_host (disk h) (queue h) (held h) (install h) (applied_entries h)
    (r :: outcomes h)].
Proof.
  intros H Hlog Hrole Hindex Hholds h. destruct (Inv_at _ _ H Hlog) as [x Hx]. pose proof Hx as [C X M W].
  relink L x C M.
  apply becomes_reporting; [easy|]. destruct M as [Hterm _ Hleader Hentries Hcommit]. rewrite Hrole in Hleader.
  destruct (leading_ok _ _ _ _ C Hrole) as [[_ Hown] _]. pose proof Hholds as [? ?]%holds_lift.
  specialize (Hown (effect_Outcome_index r) ltac:(lia)). apply holds_lift in Hown.
  pose proof (proj2 (becomes_facts _ _ _ _ X) Hleader) as (_ & _ & ?). rewrite (proj2 (N.eqb_neq _ _)) by lia.
  repeat split; [easy | lia | |].
  - eapply own_commit; eauto. left. lia.
  - unfold holds, committed_log. rewrite up_to_twice, Hentries by lia. exact Hholds.
Qed.

Lemma apply_entries v (first final : N) : Inv v -> (0 < first)%N -> (v_apply v <= final <= v_commit v)%N ->
  (final <= v_durable v)%N -> is_installing (v_incoming v) = false ->
  (Options_rules_revision (v_options v) <> 0 -> v_term v <= v_saved_term v)%N ->
  Inv v.[v_apply := final].[v_host := perform (v_host v) (Effect_Apply (mk_effect_Apply first final))].
Proof.
  intros (L & y & Hlog & H) Hfirst Hcommit Hdurable Hidle Hterm. pose proof H as [[_ [_ ?%Hterm] Hgood] _ _ W0].
  destruct (ballots_catch_up _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ (lags_now _ _ _ _ H)
    (saved_is_sure _ _ _ _ _ _ _ _ _ _ W0))
    as (c & cq & Hlags & Hc%stamp_term).
  apply (linked_lags _ _ _ _ _ _ _ _ H) in Hlags as [C X M W]. set (x := with_disks _ _ _ _ _) in *.
  destruct (not_installing _ _ _ M Hidle) as [_ Hhost]. relink L x C M. destruct M as [Hsame_term _ _ Hentries].
  apply becomes_applying; [easy | rewrite Hsame_term; cbn in *; lia |].
  apply Forall_map, Forall_forall. intros i Hi%in_seq. cbn [fst snd]. rewrite Nat2N.id.
  pose proof (durable_on_disk _ _ _ _ _ _ _ _ _ _ W) as Hsame. rewrite Hhost in Hsame.
  destruct W as [_ _ _ _ _ _ _ _ _ _ _ []%rising_bounds ? _]. cbn [book_of durable issued known_drive saved_log] in *.
  destruct (nth_error (firstn (v_durable v) L) (i - 1)) as [e|] eqn:He; [|apply nth_error_None in He;
    rewrite firstn_length in He; lia].
  exists e. split; [rewrite <- Hsame in He; now apply nth_error_firstn in He|]. apply nth_error_firstn in He as [_ He].
  split; [exact (proj1 (Forall_forall _ _) Hgood _ (nth_error_In _ _ He))|].
  apply (prefix_in (up_to i (committed_log x))); [auto|]. unfold committed_log.
  rewrite up_to_twice, Hentries, up_to_lift by lia. replace i with (S (i - 1)) by lia.
  rewrite (firstn_next _ _ _ He), lift_snoc, firstn_length_le by lia. now left.
Qed.

(** * A follower's entries and commits *)

Lemma commit_by_heartbeat v from (c : N) r : Inv v -> v_role v = Role_kFollower ->
  In (Build_message from (v_term v) (Model.Heartbeat (number (v_id v)) c r)) Net -> Inv v.[v_commit :=
    N.max (v_commit v) c].
Proof.
  intros (L & x & Hlog & [C X M W]) Hrole Hm. rewrite <- (same_term _ _ _ _ _ M), (proj1 (id_is_self _ _ _ _ C)) in
    Hm.
  name y (x.[role := Follower].[commit := max (commit x) c].[round := max (round x) r]).
  apply (becomes_receiving _ _ _ _ [] _ y) with (2 := Hm) in X; [|allow; apply Nat.eqb_refl].
  relink L y C M; unfold y; fields; rewrite ?Hrole; easy || lia.
Qed.

Lemma add_known x i old : (forall j e, nth_error old j = Some e ->
  holds (log x) (S (i + j)) (EntryMeta_term (meta e)) = true) ->
  add_missing all_guards x (lift_after i old) = Ok x.
Proof.
  induction old as [|e old IH] using rev_ind; intros Hold; [easy|]. rewrite lift_snoc. cbn [add_missing]. rewrite IH.
  - cbn [model_entry index entry_term]. rewrite Hold; [easy|]. now rewrite nth_error_app2, Nat.sub_diag.
  - intros j a Ha. apply Hold. rewrite nth_error_app1; [easy|]. apply nth_error_Some. congruence.
Qed.

Lemma add_new x L i old e more : log x = lift L -> let k := i + length old in commit x <= k <= length L ->
  add_missing all_guards x (lift_after i old) = Ok x -> holds (lift L) (S k) (EntryMeta_term (meta e)) = false ->
  add_missing all_guards x (lift_after i (old ++ e :: more)) =
  Ok x.[log := lift (firstn k L ++ e :: more)].[log_queue := log_queue x ++ tagged (term x) k (e :: more)].
Proof.
  intros Hlog k Hk Hold Hnew. induction more as [|a more IH] using rev_ind.
  - rewrite lift_snoc. cbn [add_missing]. rewrite Hold, Hlog. cbn [model_entry index entry_term]. fold k. rewrite Hnew.
    allow; [apply Nat.ltb_lt; lia|]. unfold add_entry. now rewrite Hlog, put_lift.
  - rewrite app_comm_cons, tagged_snoc, !app_assoc, lift_snoc. cbn [add_missing]. rewrite IH. node_fields.
    set (K := firstn k L ++ e :: more).
    assert (Hlength : i + length (old ++ e :: more) = length K /\ k + length (e :: more) = length K).
    { unfold K. rewrite !app_length, firstn_length. lia. }
    destruct Hlength as [-> Hlength]. rewrite Hlength. cbn [model_entry index entry_term].
    destruct (holds _ (S (length K)) _) eqn:Hholds; [apply holds_lift in Hholds; lia|].
    allow; [apply Nat.ltb_lt; lia|]. unfold add_entry. node_fields. now rewrite put_lift, firstn_all.
Qed.

(* The request's entries after index i are [old], which the log has, and [new]. The log keeps its first k entries. *)
Lemma follow_leader v L from (i t c k : N) old new : Inv v -> shows (v_log v) L -> v_role v = Role_kFollower ->
  In (Build_message from (v_term v) (Model.AppendEntries i t (lift_after i (old ++ new)) c)) Net ->
  Forall good_entry new -> is_installing (v_incoming v) = false -> holds (lift L) i t = true ->
  (forall j e, nth_error old j = Some e -> holds (lift L) (S (i + j)) (EntryMeta_term (meta e)) = true) ->
  match new with
  | [] => k = size L
  | e :: _ => k = (i + size old)%N /\ k <= length L /\ (k = size L \/ v_commit v <= k)%N /\
              holds (lift L) (S k) (EntryMeta_term (meta e)) = false
  end ->
  let agreed := (i + size (old ++ new))%N in
  Inv v.[v_log := core_log (firstn k L ++ new)].[v_commit := N.max (v_commit v) (N.min c agreed)]
       .[v_verified := N.max (v_verified v) agreed].[v_failing := if new then v_failing v else true]
       .[v_durable := N.min (v_durable v) k].[v_issued := N.min (v_issued v) k].[v_writes :=
         map (lowered k) (v_writes v)].
Proof.
  intros H Hlog Hrole Hm Hgood Hidle Hholds Hold Hnew agreed.
  pose proof (sender_led _ _ before_regular _ _ _ Hm ltac:(easy)) as Hled.
  destruct (Inv_at _ _ H Hlog) as [x [C X M W]].
  pose proof M as [Hterm _ _ Hentries Hcommit]. destruct (not_installing _ _ _ M Hidle) as [Hinstalling ?].
  rewrite <- Hterm in Hm.
  destruct (becomes_facts _ _ _ _ X) as [Hwithin _]. rewrite Hentries, lift_length in Hwithin.
  assert (v_commit v <= k)%N by (unfold size in *; destruct new; lia). pose proof (applied_bounds _ _ _ _ C).
  name y (x.[role := Follower].[log := lift (firstn k L ++ new)].[log_queue := log_queue x ++ tagged (v_term v) k new]
             .[verified := max (verified x) agreed].[commit := max (commit x) (min c agreed)]).
  rewrite <- Hentries in Hold. name follower (x.[role := Follower]).
  pose proof (add_known follower i old Hold) as Hknown.
  apply (becomes_receiving _ _ _ _ [] _ y) with (2 := Hm) in X.
  - relink (firstn k L ++ new) y C M; unfold y; fields; rewrite ?Hrole; try easy; try lia.
    + apply fits_app, fits_firstn; [apply Hlog | unfold size in *; lia].
    + apply Forall_app. auto using Forall_firstn.
    + destruct new; [|easy]. subst k. rewrite size_length, firstn_all, app_nil_r. intros ?%all_issued. lia.
    + eauto.
    + now apply installs_nothing.
    + destruct new; [|apply (add_entries_ok _ _ _ _ _ _ _ _ _ _ _ _ _ W); easy]. subst k.
      change (book_of _) with (cut_book (size L) (book_of v)).
      rewrite (cut_nothing _ _ _ _ _ _ _ _ _ _ W), size_length, firstn_all, !app_nil_r; [exact W|].
      destruct W. unfold size. lia.
  - cbn [receive]. unfold follow. allow; [now rewrite Hinstalling | congruence |]. rewrite lift_length.
    replace (i + length (old ++ new)) with (N.to_nat agreed) by (unfold agreed, size; lia). unfold y.
    destruct new as [|e more].
    + subst k. change (tagged _ _ []) with (@nil (nat * entry)).
      rewrite !app_nil_r, size_length, firstn_all, <- Hentries.
      now replace (add_missing _ _ _) with (Ok follower) by (symmetry; exact Hknown).
    + destruct Hnew as (Hk & ? & ? & ?). assert (Hsame : i + length old = k) by (unfold size in Hk; lia).
      change (add_missing all_guards _) with (add_missing all_guards follower).
      rewrite (add_new _ L); try easy; unfold follower; node_fields; rewrite ?Hsame, ?Hterm; try easy.
      unfold size in *. lia.
Qed.

(** * Why no node halts *)

Lemma sole_leader v id : Inv v -> led before (v_term v) (number id) -> id <> v_id v ->
  v_role v <> Role_kLeader /\ (v_leader v <> kNoNode -> v_leader v = id).
Proof.
  intros (L & x & _ & [C [s H] [Hterm _ Hrole] _]) Hled Hother. rewrite (proj1 (id_is_self _ _ _ _ C)) in Hother.
  assert (v_role v <> Role_kLeader).
  { intros Hleads. rewrite Hleads in Hrole. pose proof H as [_ Hs <- _ _ _ _]. apply Hs in Hrole.
    rewrite Hterm in Hrole.
    apply Hother, number_injective, (led_once _ _ Hs (v_term v)); [|easy].
    apply (led_later _ _ _ _ Hled), (reached_grows _ _ _ _ _ H). }
  split; [easy|]. intros ?. apply number_injective, (led_once _ _ before_regular (v_term v)); [now apply C | easy].
Qed.

Lemma heartbeat_in_log v L from (c : N) r : Inv v -> shows (v_log v) L ->
  In (Build_message from (v_term v) (Model.Heartbeat (number (v_id v)) c r)) Net -> (c <= size L)%N.
Proof.
  intros H Hlog Hm. destruct (Inv_at _ _ H Hlog) as [x [C [s X] [Hterm _ _ Hentries] _]].
  apply (reached_grows _ _ _ _ _ X) in Hm. destruct X as [_ Hs <- _ _ _ _].
  rewrite <- Hterm, (proj1 (id_is_self _ _ _ _ C)) in Hm. apply (heartbeat_within _ _ Hs) in Hm.
  rewrite Hentries, lift_length in Hm. unfold size. lia.
Qed.

(* The log holds each position of a request that is at or below the commit index. *)
Lemma request_agrees v L from i t new c : Inv v -> shows (v_log v) L ->
  In (Build_message from (v_term v) (Model.AppendEntries i t (lift_after i new) c)) Net ->
  (i <= v_commit v -> holds (lift L) i t = true) /\ forall j e, nth_error new j = Some e -> S (i + j) <= v_commit v ->
    holds (lift L) (S (i + j)) (EntryMeta_term (meta e)) = true.
Proof.
  intros H Hlog Hm. destruct (Inv_at _ _ H Hlog) as [x [C [s X] [Hterm _ _ Hentries Hcommit] _]].
  apply (reached_grows _ _ _ _ _ X) in Hm. destruct X as [_ Hs <- _ _ _ _]. rewrite <- Hterm in Hm.
  destruct (commit_settled _ _ Hs me) as [Hsettled Hlength].
  destruct (entries_agree _ _ Hs _ _ _ _ _ _ _ Hm Hsettled) as (p & Hi & Ht & _ & Hcomparable).
  assert (Hall : forall q, q << lift_after i new ++ p -> length q <= v_commit v ->
    holds (lift L) (length q) (last_term q) = true).
  { intros q Hq ?. apply prefix_holds; [apply lift_indexed|]. rewrite <- Hentries.
    apply (prefix_trans _ (committed_log (get s me))); [|apply up_to_prefix].
    destruct Hcomparable as [|Hk]; [chain | apply (prefix_by_length _ _ _ Hq Hk); lia]. }
  split; [subst; auto|]. intros j e (a & b & -> & <-)%nth_error_split.
  specialize (Hall (lift_after i (a ++ [e]) ++ p)). rewrite lift_snoc in Hall at 2 3 4.
  cbn [app length last_term model_entry entry_term] in Hall. rewrite app_length, lift_length, Hi, Nat.add_comm in Hall.
  apply Hall. change (e :: b) with ([e] ++ b). now rewrite app_assoc, (lift_app (a ++ [e])), <- app_assoc.
Qed.

End Leading.
