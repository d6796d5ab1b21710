(* Every action of a host is a sequence of steps of the model. *)
From Lockstep Require Export Simulation.

Section Cluster.
Context {founded : Founded} {requests : Requests}.
Notation founders := (model_config founding).

Section Action.
Variables (s : state) (c : cluster) (n : NodeId) (h0 : host).
Hypothesis Hsimulates : simulates s c.
Local Instance acting : Setting := Build_Setting _ n s h0 requests (is_regular _ _ Hsimulates).

Definition is_followed (z : cluster) := exists t, leads_to all_guards founders s t /\ simulates t z.
Notation now := (host_of (server_of c n)).
Notation seen := (essence now).

Lemma begins : becomes (applied_entries seen) (outcomes seen) [] (get s (number n)).
Proof.
  exists s. destruct (all_servers _ _ Hsimulates n) as (_ & ? & ? & _).
  constructor; try easy; [constructor | apply Hsimulates].
Qed.

Lemma snapshot_kept : keeps_snapshot s n (saved_snapshot (disk now)).
Proof. apply (all_servers _ _ Hsimulates n). Qed.

Lemma ends core h net x : becomes (applied_entries h) (outcomes (essence h)) net x ->
  stands_for s n x core (essence (released h)) -> keeps_snapshot s n (saved_snapshot (disk h)) ->
  (forall m, In m (held h) -> is_waiting h m = false -> explained (snd m) (fun a => In a net) /\
    is_informed s (snd m)) ->
  is_followed (put_server c n core h).
Proof.
  intros [t Harrives] Hstands Hsnapshot Hsent. pose proof (reached_grows _ _ _ _ _ Harrives : grows s t) as Hgrows.
  destruct Harrives as [Ht ? Hx Hothers Hnet ? ?]. exists t. split; [easy|].
  pose proof (is_regular _ _ Hsimulates) as Hs.
  pose proof (informed_later _ _ s t (enlarges_refl requests) Hs Ht) as Hinformed.
  pose proof (keeps_snapshot_later _ _ s t (enlarges_refl requests) Hs Ht) as Hkeeps. constructor; [easy | | |].
  - apply Forall_app. split.
    + apply Forall_map, Forall_forall. intros m [Hm Hwaits%negb_true_iff]%filter_In. destruct (Hsent m Hm Hwaits).
      eauto using explained_weaken.
    + eapply Forall_impl, Hsimulates. intros m [Hm ?]. split; [apply (explained_weaken _ _ _ Hm), Hgrows | auto].
  - eapply Forall_impl, Hsimulates. apply (is_snapshot_later _ _ s t (enlarges_refl requests) Hs Ht).
  - intros j. unfold up, server_ok. rewrite server_of_put. destruct (NodeId_eqb n j) eqn:Hj.
    + apply NodeId_eqb_eq in Hj as <-. cbn [self acting] in Hx. rewrite Hx.
      split; [exact (stands_for_stays _ _ _ _ _ _ Hs Ht Hstands)|]. do 2 (split; [easy|]). now apply Hkeeps.
    + apply NodeId_eqb_neq in Hj. rewrite Hothers by (intros ?%number_injective; now subst).
      destruct (all_servers _ _ Hsimulates j) as (? & ? & ? & ?).
      split; [|split; [|split]]; eauto using stands_for_stays, applied_from_later, outcomes_true_later.
Qed.

Lemma release (ghost : Ghost) L v messages : incl messages (held (v_host v)) -> forall x, linked L [] x v ->
  exists net y, linked L net y v /\ forall m, In m messages -> is_waiting (v_host v) m = false ->
    explained (snd m) (fun a => In a net).
Proof.
  induction messages as [|m messages IH]; intros Hheld x Hx; [now exists [], x|].
  apply incl_cons_inv in Hheld as [Hm Hheld].
  destruct (IH Hheld x Hx) as (net & y & Hy & Hsent). destruct (is_waiting (v_host v) m) eqn:Hwaits.
  { exists net, y. split; [easy|]. intros a [<-|]; [congruence | auto]. }
  destruct (proj1 (Forall_forall _ _) (held_are_sure _ _ _ _ _ _ _ _ _ _ (is_written _ _ _ _ Hy)) m Hm) as
    (? & K & ? & Hout & Hsure).
  destruct (transmit _ _ _ _ _ Hy Hout) as (z & Hz & _); [eapply sure_done; eassumption|].
  eexists _, z. split; [exact Hz|]. intros a [<-|] ?; [|eapply explained_weaken; [now apply Hsent | now right]].
  split; [easy|]. exists K. split; [easy | now left].
Qed.

Lemma ends_running (ghost : Ghost) y h : Inv (view_with y (essence h)) ->
  keeps_snapshot s n (saved_snapshot (disk h)) ->
  is_followed (put_server c n (Some y) h).
Proof.
  intros (L & x & Hlog & Hx) ?. destruct (release _ _ _ _ (incl_refl _) _ Hx) as (net & z & [C X M W] & Hsent).
  apply (ends _ _ net z); [exact X | | easy |].
  - exists ghost, L. split; [easy|].
    split; [|split; [now destruct M | eapply fewer_held_ok; [exact W | apply incl_filter]]].
    destruct C. constructor; try assumption. eapply incl_Forall; [apply incl_filter | eassumption].
  - intros m Hm ?. split; [now apply Hsent | exact (proj1 (Forall_forall _ _) (held_informed _ _ _ _ C) m Hm)].
Qed.

Lemma begins_running y : up c n = Some y -> exists ghost : Ghost, Inv (view_with y seen).
Proof.
  intros Hup. destruct (all_servers _ _ Hsimulates n) as [H _]. rewrite Hup in H.
  destruct H as (ghost & L & ? & ? & ? & ?).
  exists ghost, L, (get s (number n)). split; [easy|]. constructor; auto. exact begins.
Qed.

Lemma step_follows y ahead input z : let e := Input_event input in up c n = Some ahead ->
  view_with ahead seen = view_with (advanced y e) seen -> may_ask may_answer s e -> is_noted y e ->
  saved_snapshot (disk h0) = saved_snapshot (disk now) -> may_come seen e -> step_core c n y h0 input = Some z ->
    is_followed z.
Proof.
  unfold step_core. intros [old H]%begins_running Hview Hask Hnoted Hsame Hevent. rewrite Hview in H.
  pose proof (step_preserves _ _ _ _ H Hask Hnoted Hevent) as Hstep.
  destruct (Step _ _ _) as [[]| |]; try easy. intros [= <-]. destruct Hstep as [ghost ?].
  apply (ends_running ghost); [easy|]. rewrite snapshot_performed, Hsame. exact snapshot_kept.
Qed.

Lemma flush_follows y : up c n = Some y -> is_followed (put_server c n (Some y) (flush now)).
Proof.
  intros [ghost H]%begins_running. pose proof snapshot_kept. unfold flush.
  destruct (queue _) as [|[i w] q] eqn:Hq; (apply (ends_running ghost); [|now destruct w || easy]); [easy|].
  destruct H as (L & x & ? & [C X M W]). edestruct (known_write _ _ _ _ _ _ (S match w with PutEntries _ new =>
    length new | _ => 0 end) M Hq) as [Hknown Hkept].
  exists L, x. split; [easy|]. constructor; [now destruct C | easy | |].
  - destruct M. constructor; try assumption. eapply installs_later; [eassumption | | exact Hkept]. cbn. rewrite Hq.
    auto using in_cons.
  - apply (flush_ok _ _ _ _ _ _ _ _ _ _ W) in Hq. unfold write_wholly in Hq. rewrite <- Hknown in Hq. exact Hq.
Qed.

Lemma crash_follows y parts : up c n = Some y ->
  is_followed (put_server c n None (Build_host (disk (abandon 0 parts now)) [] [] NoInstallation (applied_entries now)
    (outcomes now))).
Proof.
  intros (ghost & H)%begins_running. set (d := disk (abandon 0 parts now)).
  enough (becomes (applied_entries seen) (outcomes seen) [] (boot (ballot_of d) (log_of d) 0) /\ good_drive d) as [X ?].
  { eapply ends; [exact X | easy | | easy]. cbn [disk]. unfold d. rewrite snapshot_abandoned. exact snapshot_kept. }
  exact (crash _ parts H).
Qed.

Lemma boot_follows options token limit bytes y sink : up c n = None -> Options_rules_revision options <> 0%N ->
  has_started n token -> (forall i id, ~ forwarded_as n token i id) ->
  Start n options token (durable_state (disk now) limit bytes) (mk_EffectSink []) = Done (Some y, sink) ->
  is_followed (put_server c n (Some y) (fold_left perform (EffectSink_effects_ sink) now)).
Proof.
  intros Hup Hrevision Hstarted Hfresh Hstart.
  destruct (all_servers _ _ Hsimulates n) as [H _]. rewrite Hup in H. pose proof begins as X.
  pose proof snapshot_kept as Hsnapshot. destruct H as (Hgood & Hqueue & Hheld & Hinstall & Hx). rewrite Hx in X.
  pose proof (start_spec n options token (disk now) limit bytes) as Hspec. rewrite Hstart in Hspec.
  destruct (Hspec y eq_refl) as (? & k & Hk & Hview & Heffects). cbn [snd] in Heffects. rewrite Heffects by easy.
  assert (Hterm : disk_term s (number n) = saved_term (disk now)) by (unfold disk_term; now rewrite Hx).
  destruct (started_Inv options token _ k bytes _ _ X) as [ghost Hinv]; try easy; try apply Hsnapshot.
  - cbn. lia.
  - cbn. rewrite <- Hterm. apply Hsnapshot.
  - apply (ends_running ghost); [|easy]. rewrite Hview. destruct now. cbn in *. now subst.
Qed.

(* The invariant of a running node does not mention the snapshot on its disk. *)
Lemma snapshot_follows y l : up c n = Some y -> keeps_snapshot s n l ->
  is_followed (put_server c n (Some y) (with_disk now (with_snapshot (disk now) l))).
Proof.
  intros (ghost & L & x & ? & [C X M W])%begins_running Hl. apply (ends_running ghost); [|easy].
  exists L, x. split; [easy|]. constructor; [now destruct C | easy | now destruct M | exact W].
Qed.

Lemma applied_onto_kept o count : forall K l, applied_onto now K count = Some l ->
  keeps_snapshot s n (Build_full_log o K) ->
  keeps_snapshot s n (Build_full_log o l).
Proof.
  induction count as [|count IH]; intros K l; cbn [applied_onto]; [now intros [= <-]|].
  destruct (find _ _) as [[i [e|]]|] eqn:Hfound; try easy. intros Hl [[Ho HK] Hstable]. apply (IH _ _ Hl).
  apply find_some in Hfound as [Hin Hi%N.eqb_eq]. destruct (all_servers _ _ Hsimulates n) as (_ & Hall & _).
  apply (proj1 (Forall_forall _ _) Hall) in Hin as (? & k & [= <-] & ? & Hk & (newer & older & ->)%in_split). cbn in *.
  split; [split; [easy | now apply Forall_snoc]|]. apply (settled_prefix _ _ _ (model_entry i e :: older)) in Hk;
    [|auto].
  pose proof (is_regular _ _ Hsimulates) as Hs. destruct (settled_indexed _ _ Hs _ _ Hk) as [Hindex _]. cbn in Hindex.
  assert (Hsame : lift K = older).
  { apply prefix_same_length; [eapply (settled_by_length _ _ Hs); eauto using settled_prefix|]; rewrite lift_length;
      unfold size in *; lia. }
  cbn [items]. rewrite lift_snoc, Hsame. now replace (S _) with (N.to_nat i) by (unfold size in *; lia).
Qed.

Lemma installation_follows y p earlier l (empties : bool) : up c n = Some y -> install now = Asked p earlier ->
  In l (snapshots c) -> end_of l = p -> existsb (is_queued (queue now)) earlier = false ->
  is_followed (put_server c n (Some y)
    (if empties then with_install (with_disk now (with_log (with_snapshot (disk now) l) l)) (Installed p)
     else with_disk now (with_snapshot (disk now) l))).
Proof.
  intros Hup Hasked [Hgood [u Hl]]%(proj1 (Forall_forall _ _) (all_snapshots _ _ Hsimulates)) Hend Hearlier.
  destruct (begins_running _ Hup) as (old & L & x & Hlog & [C X M W]). pose proof (same_installation _ _ _ _ _ M) as Hi.
  unfold installs in Hi. cbn [view_with v_host v_incoming essence install disk queue] in Hi, W. rewrite Hasked in Hi, W.
  destruct (is_installing _) eqn:Hinstalling; [|easy]. destruct Hi as (? & t & K & ? & HK & ? & -> & Hqueue).
  pose proof HK as (_ & _ & _ & Hheard & Hsettled). assert (Hsame : items l = K).
  { injection Hend as Hsize%Nat2N.inj _. apply lift_injective, prefix_same_length;
      [apply (settled_by_length _ _ (is_regular _ _ Hsimulates) _ _ _ _ Hl Hsettled)|]; rewrite !lift_length; lia. }
  assert (keeps_snapshot s n l) by (split; [|rewrite Hsame; apply (settled_later _ _ _ _ _ Hsettled (grows_refl _))];
    easy).
  destruct empties; [|now apply snapshot_follows].
  apply (ends_running (Build_Ghost first_members covered base (saved_log (disk now)) base_covered)); [|easy].
  exists L, x. split; [exact Hlog|]. constructor; [now destruct C | easy | | exact W]. destruct M.
  constructor; try assumption.
  unfold installs. cbn [view_with v_incoming]. rewrite Hinstalling. split; [easy|]. exists t, K. do 6 (split; [easy|]).
  apply forallb_forall. intros w Hw. destruct (proj1 (Forall_forall _ _) Hqueue w Hw) as [|Hin]; [easy|].
  apply not_true_iff_false in Hearlier as []. apply existsb_exists. exists (fst w). split; [easy|].
  apply existsb_exists. exists w. split; [easy | apply N.eqb_refl].
Qed.

End Action.

(* The action needs no further knowledge about requests. *)
Definition is_prepared s c n (a : host_action) :=
  match a with
  | Boot _ start _ _ => has_started n start /\ forall i id, ~ forwarded_as n start i id
  | Tell (mk_Input e _) => may_ask may_answer s e /\ forall y, up c n = Some y -> forwards y e = false
  | _ => True
  end.

Lemma act_follows s c n a z : simulates s c -> current_rules c a -> is_prepared s c n a -> act c n a = Some z ->
  is_followed s z.
Proof.
  intros H Ha Hprepared. unfold act. fold (up c n). set (h := host_of (server_of c n)).
  destruct (up c n) as [y|] eqn:Hup, a as [options token base bytes|[e now]|position now|
    |id kept parts now|parts|i|position empties];
    try easy.
  - cbn [Input_event]. destruct (report h e) as [h'|] eqn:Hreport; [|easy].
    enough (disk h' = disk h /\ may_come (setting := acting s c n h' H) (essence h) e) as [Hdisk Hevent].
    { destruct Hprepared as [? Hkeeps%(fun H => H y Hup)].
      apply (step_follows s c n h' H y y (mk_Input e now) z Hup); unfold advanced, is_noted; cbn [Input_event];
        now rewrite ?Hkeeps, ?Hdisk. }
    destruct e as [| | | |[id]| | | | | | | |[? ? []]| |[p []]| |]; cbn in Hreport; try easy;
      try (now injection Hreport as <-).
    + destruct (is_queued _ _) eqn:Hid; [easy|]. now injection Hreport as <-.
    + destruct (_ <=? _)%N; [now injection Hreport as <- | easy].
    + destruct (install h) as [| |q] eqn:Hi; try easy. destruct (LogPosition_eqb p q) eqn:Hq; [|easy].
      apply LogPosition_eqb_eq in Hq as <-. now injection Hreport as <-.
    + destruct (install h) eqn:Hi; try easy; injection Hreport as <-; repeat split; cbn; congruence.
  - destruct (nth_error _ _) as [m|] eqn:Hm; [|easy]. apply (step_follows s c n h H y y); [easy..|]. split; [easy|].
    exact (proj1 (Forall_forall _ _) (all_explained _ _ H) m (nth_error_In _ _ Hm)).
  - intros [= <-]. now apply (flush_follows s c n h H).
  - destruct (_ && _) eqn:Hguard; [|easy]. apply andb_prop in Hguard as [?%N.ltb_lt Hlater].
    apply (step_follows s c n _ H y y); [easy.. | apply snapshot_abandoned |]. exists kept, parts.
    repeat split; [easy|].
    apply Forall_forall. intros w Hw. apply N.leb_le. exact (proj1 (forallb_forall _ _) Hlater w Hw).
  - intros [= <-]. now apply (crash_follows s c n h H y).
  - destruct (applied_onto _ _ _) as [l|] eqn:Hl; [|easy]. intros [= <-].
    apply (applied_onto_kept s c n h H (origin (saved_snapshot (disk h)))) in Hl; [|apply (snapshot_kept s c n h H)].
    destruct (snapshot_follows s c n h H y _ Hup Hl) as (t & Ht & []). exists t. split; [easy|].
    constructor; try assumption.
    constructor; [|easy]. apply (is_snapshot_later _ _ s t (enlarges_refl requests)
      (@Simulation.is_regular _ _ _ _ H) Ht).
    destruct Hl. split; eauto.
  - destruct (install h) eqn:Hi, (nth_error (snapshots c) position) as [l|] eqn:Hl; try easy.
    destruct (_ && _) eqn:Hguard; [|easy].
    intros [= <-]. apply andb_prop in Hguard as [?%LogPosition_eqb_eq ?%negb_true_iff].
    eapply (installation_follows s c n h H); eauto using nth_error_In.
  - destruct (existsb _ _); [easy|]. destruct (Start _ _ _ _ _) as [[[y|] sink]| |] eqn:Hstart; try easy. intros [= <-].
    apply (boot_follows s c n h H) in Hstart as (t & ? & []); try easy; try apply Hprepared. exists t.
    now repeat (split; [easy|]).
Qed.

Lemma new_cluster_simulated nodes : simulates initial (new_cluster founding nodes).
Proof.
  constructor; [apply initial_regular | constructor..|]. intros n. unfold up.
  assert (exists o, is_origin o /\ server_of (new_cluster founding nodes) n = new_server o) as (o & ? & ->).
  { unfold server_of, is_origin. cbn. induction nodes; cbn; [|destruct (NodeId_eqb _ _)]; eauto. }
  repeat split; try easy; now constructor.
Qed.

End Cluster.
