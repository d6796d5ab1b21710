(* The changes of a view that concern snapshots. Those that change the core's snapshot also change the [Ghost]. *)
From Lockstep Require Export Leading.

Ltac flatten X := lazymatch type of X with becomes ?A ?O ?net ?x => let x := flat x in
  change (becomes A O net x) in X end.

Section Receiving.
Context {founded : Founded} {setting : Setting} {ghost : Ghost}.

Lemma receiving v : Inv v -> has_value (v_incoming v) = true -> is_installing (v_incoming v) = false ->
  v_role v = Role_kFollower /\ exists K, comes self before (v_term v) (incoming_of (v_incoming v)) K.
Proof.
  intros (L & x & _ & [C _ _ _]) Hsome ?. split; [|now apply C]. pose proof (campaigner_ok _ _ _ _ C) as Hnone.
  destruct (v_role v); try easy; destruct Hnone as (_ & _ & E); try easy; now rewrite E in Hsome.
Qed.

(* The core has just accepted a message of the leader, or is receiving a snapshot from it. *)
Definition is_sent (v : view) (p : LogPosition) := exists K, p = position K /\ settled before (v_term v) (lift K).

Lemma commit_by_snapshot v L p : Inv v -> shows (v_log v) L -> v_role v = Role_kFollower ->
  is_installing (v_incoming v) = false -> is_sent v p ->
    holds (lift L) (LogPosition_index p) (LogPosition_term p) = true ->
  Inv v.[v_commit := N.max (v_commit v) (LogPosition_index p)].
Proof.
  intros H Hlog Hrole Hidle (K & -> & HK) Hholds. destruct (Inv_at _ _ H Hlog) as [x [C X M W]].
  destruct (not_installing _ _ _ M Hidle) as [Hnone _]. pose proof M as [Hterm _ _ Hentries]. rewrite <- Hterm in HK.
  cbn [position LogPosition_index LogPosition_term] in *.
  rewrite size_length, term_of_lift, <- Hentries, <- lift_last_index in Hholds.
  destruct (becomes_trusting _ _ _ _ _ X HK Hnone Hholds) as (i & Y & _). rewrite lift_last_index in Y.
  lazymatch type of Y with becomes _ _ _ ?y => relink L y C M end; rewrite ?Hrole; try easy; unfold size; lia.
Qed.

Lemma begin_installing v L i : Inv v -> shows (v_log v) L -> v_role v = Role_kFollower ->
  is_installing (v_incoming v) = false -> IncomingSnapshot_installing i = true ->
    IncomingSnapshot_store_write_id i = 0%N ->
  (exists K, comes self before (v_term v) i K) -> let p := IncomingSnapshot_last_included i in
  holds (lift L) (LogPosition_index p) (LogPosition_term p) = false -> Inv v.[v_incoming := Some i].
Proof.
  intros H Hlog Hrole Hidle Hi ? [K HK] p Hlacks. destruct (Inv_at _ _ H Hlog) as [x [C X M W]].
  destruct (not_installing _ _ _ M Hidle) as [Hnone Hhost]. pose proof M as [Hterm _ _ Hentries].
  pose proof HK as (_ & [Hp _] & _ & _ & Hsettled). unfold p in Hlacks. rewrite Hp in Hlacks.
  cbn [position LogPosition_index LogPosition_term] in Hlacks. rewrite <- Hterm in Hsettled.
  apply (becomes_installing _ _ _ _ (lift K)) in X; auto.
  - lazymatch type of X with becomes _ _ _ ?y => relink L y C M end; rewrite ?Hrole; try easy.
    + intros _. cbn [content]. congruence.
    + unfold installs. cbn [content]. rewrite Hi, Hhost, Hterm. split; [easy|]. now exists (v_term v), K.
  - intros Hempty. rewrite holds_position in Hlacks; [easy | now rewrite Hempty].
  - now rewrite Hentries, lift_last_index, <- size_length, <- term_of_lift.
Qed.

(* The host begins an installation, or reports that it has failed. *)
Lemma set_install v i : Inv v -> (forall p, install (v_host v) <> Installed p) ->
  i = NoInstallation \/ is_installing (v_incoming v) = true /\
    i = Asked (IncomingSnapshot_last_included (incoming_of (v_incoming v))) (map fst (queue (v_host v))) ->
  Inv v.[v_host := with_install (v_host v) i].
Proof.
  intros (L & x & Hlog & [C X M W]) Hnot Hi. relink L x C M.
  - unfold installs in *. destruct (is_installing _); [|now destruct Hi as [|[]]].
    destruct same_installation as (? & t & K & ? & HK & ? & _). split; [easy|]. exists t, K. do 3 (split; [easy|]).
    destruct Hi as [->|[_ ->]]; [easy|]. split; [apply HK|]. apply Forall_forall. auto using in_map.
  - destruct (install (v_host v)); [| |now destruct (Hnot p)]; now destruct Hi as [->|[_ ->]].
Qed.

Lemma not_installed v : Inv v -> is_installing (v_incoming v) = false -> install (v_host v) = NoInstallation.
Proof. intros (L & x & _ & [_ _ M _]). apply (not_installing _ _ _ M). Qed.

Lemma abort_installing v : Inv v -> install (v_host v) = NoInstallation -> Inv v.[v_incoming := None].
Proof.
  intros (L & x & Hlog & [C X M W]) ?. apply (becomes_after _ _ AbortInstall _ _ x.[installing := None]) in X; [|easy].
  relink L x.[installing := None] C M; try easy. intros Hrole. now apply campaigner_ok in Hrole.
Qed.

(* What the node has committed is a part of the snapshot that it installs. *)
Lemma installs_more L net x v t K : linked L net x v -> settled before t (lift K) ->
  holds (lift L) (size K) (term_of K) = false -> v_commit v < length K /\ firstn (v_commit v) K = firstn (v_commit v) L.
Proof.
  intros H HK Hlacks. destruct (le_lt_dec (length K) (v_commit v)); [erewrite settled_in_log in Hlacks; eauto; easy|].
  split; [easy|]. destruct H as [_ X [_ _ _ Hlog Hcommit] _].
  destruct (becomes_settled _ _ _ _ _ _ X HK) as (_ & Hpart & _).
  destruct (becomes_facts _ _ _ _ X) as [Hwithin _]. unfold committed_log in Hpart.
  rewrite Hlog, Hcommit, ?up_to_lift, lift_length in *. apply lift_prefix in Hpart; [|lia].
  now rewrite firstn_length_le in Hpart.
Qed.

Lemma applied_on_disk v L (k : N) : Inv v -> shows (v_log v) L -> (k <= v_applied v)%N ->
  firstn k (items (saved_log (disk (v_host v)))) = firstn k L.
Proof.
  intros H Hlog Hk. destruct (Inv_at _ _ H Hlog) as [x Hx]. pose proof Hx as [C _ M W].
  pose proof (applied_bounds _ _ _ _ C). pose proof (durable_on_disk _ _ _ _ _ _ _ _ _ _ W) as Hsame.
  assert (Hshorter : forall (n : N) a b, (k <= n)%N -> firstn n a = firstn n b ->
    firstn k a = firstn k (b : list full_entry)).
  { intros n a b ? E%(f_equal (firstn k)). now rewrite !firstn_firstn, Nat.min_l in E by lia. }
  apply same_installation in M. unfold installs in M.
  destruct (install (v_host v)); try (apply (Hshorter (v_durable v)); [lia | exact Hsame]).
  destruct (is_installing _); [|easy]. destruct M as (_ & t & K & _ & HK & Hlacks & _ & -> & _).
  apply (Hshorter (v_commit v)); [lia|]. eapply installs_more; [exact Hx | apply HK | easy].
Qed.

(* A crash after an installation leaves the snapshot. The model's disk gets it last. *)
Lemma crash v parts : Inv v -> let h := v_host v in let d := disk (abandon 0 parts h) in
  becomes (applied_entries h) (outcomes h) [] (boot (ballot_of d) (log_of d) 0) /\ good_drive d.
Proof.
  intros (L & x & _ & H) h d. pose proof H as [_ X M W]. destruct (known_abandon _ _ _ 0 parts M) as [Hknown Hkept].
  fold h d in Hknown, Hkept.
  assert (Hfuture : future 0 (known_disk h) (queue h) (known_drive (install h) d)).
  { rewrite Hknown. pose proof (zero_not_queued _ _ _ _ _ _ _ _ _ _ W) as Hzero. fold h in Hzero. cbn.
    destruct (queue h) as [|[]]; [easy|]. left. eauto. }
  pose proof (same_installation _ _ _ _ _ M) as Hi. fold h in Hi.
  destruct (install h) as [| |p] eqn:Hhost;
    try (rewrite <- Hhost in Hfuture at 1;
      exact (crash_leaves _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ (lags_now _ _ _ _ H) Hfuture)).
  unfold installs in Hi. destruct (is_installing _); [|easy]. unfold log_of. rewrite (Hkept p eq_refl).
  destruct Hi as (_ & t & K & Hmodel & (_ & _ & _ & Hheard & _) & _ & _ & -> & ? & _). split; [|easy].
  rewrite <- Hhost in Hfuture at 1. apply (disks_possible _ _ _ _ _ _ _ _ _ _ W) in Hfuture as [Hin _].
  rewrite with_own_disks in X. eapply (write_ballots _ _ (eq (ballot_of d))) in X as (b & bq & Y & <- & _).
  - destruct (becomes_installed _ _ _ _ _ _ Y Hmodel Hheard) as [_ Z]. flatten Z.
    now apply (becomes_after _ _ (Crash 0) _ _ _ Z).
  - intros a. repeat decide equality.
  - apply Exists_exists. now exists (ballot_of d).
Qed.

End Receiving.

Section Replacing.
Context {founded : Founded} {setting : Setting}.

Lemma model_installs A O net x t K : becomes A O net x -> installing x = Some (t, lift K) ->
  t <= disk_term before (number self) -> settled before t (lift K) -> verified x <= length K /\ exists k,
  becomes A O net x.[installing := None].[log := lift K].[disk_log := lift K].[log_queue := []].[role := Follower]
                   .[commit := length K].[verified := k] /\ forall j, led before (term x) j -> k = length K.
Proof.
  intros X Hmodel Ht HK. pose proof (becomes_terms _ _ _ _ X).
  destruct (becomes_installed _ _ _ _ _ _ X Hmodel Ht) as [Hverified Y].
  rewrite lift_length in Hverified. split; [easy|]. flatten Y. clear X.
  destruct (becomes_trusting _ _ _ _ (lift K) Y) as (k & Z & Hk); cbn [term log installing] in *.
  - eapply settled_later; [exact HK | apply grows_refl | lia].
  - reflexivity.
  - rewrite lift_last_index, <- size_length, <- term_of_lift. now apply holds_position.
  - exists k. flatten Z. rewrite lift_last_index, ?Nat.max_id in *. split; [exact Z | exact Hk].
Qed.

Lemma finish_installing (old : Ghost) v p : Inv v -> install (v_host v) = Installed p -> let i :=
  incoming_of (v_incoming v) in
  is_installing (v_incoming v) = true /\ IncomingSnapshot_last_included i = p /\ exists ghost : Ghost,
  let n := LogPosition_index p in forall bytes verified,
  verified = v_verified v \/ verified = N.max (v_verified v) n /\ v_leader v = IncomingSnapshot_source i ->
  Inv v.[v_log := mk_Log p [] [IncomingSnapshot_configuration i]].[v_incoming := None].[v_verified := verified]
       .[v_snapshot := mk_Snapshot p (IncomingSnapshot_configuration i) bytes].[v_commit := N.max (v_commit v) n]
       .[v_apply := N.max (v_apply v) n].[v_applied := N.max (v_applied v) n].[v_durable := n].[v_issued := n]
       .[v_writes := []].[v_host := with_install (v_host v) NoInstallation].
Proof.
  intros (L & x & Hlog & H) Hhost i. pose proof H as [C X M W]. pose proof (same_installation _ _ _ _ _ M) as Hi.
  unfold installs in Hi. rewrite Hhost in Hi, W. destruct (is_installing _) eqn:Hinstalling; [|easy]. fold i in Hi.
  destruct Hi as (_ & t & K & Hmodel & (Hsource & Hdescribes & Hgood & Hheard & HK) & Hlacks & -> & Hitems & Hl & Hq).
  pose proof Hdescribes as (Hp & o & Ho & Hc). do 2 (split; [easy|]). rewrite Hp in Hdescribes.
  assert (Hrole : v_role v = Role_kFollower).
  { pose proof (campaigner_ok _ _ _ _ C) as Hnone. destruct (v_role v); try easy; destruct Hnone as (_ & _ & E);
      try easy;
      now rewrite E in Hinstalling. }
  destruct (installs_more _ _ _ _ _ _ H HK Hlacks) as [Hcommit _].
  destruct (model_installs _ _ _ _ _ _ X Hmodel Hheard HK) as (Hverified & k & Z & Hk). flatten Z.
  rewrite (same_term _ _ _ _ _ M) in Hk.
  apply (replace_ok _ _ _ _ _ _ _ _ _ _ W _ Hq) in Hl. rewrite Hitems in Hl. clear W H X.
  set (ghost := Build_Ghost o K (size K) shadow (Nat.eq_le_incl _ _ (size_length K))). exists ghost.
  cbn [position LogPosition_index]. intros bytes verified Hnew.
  assert (Hled : verified <> 0%N -> exists j, led before (v_term v) j).
  { destruct Hnew as [->|[_ Hleader]]; [apply C|]. eexists. apply C; congruence. }
  assert (verified <= k).
  { destruct (N.eq_dec verified 0) as [|[j ->%Hk]%Hled]; [lia|]. destruct M. unfold size in *. lia. }
  assert (Hshows : shows (ghost := ghost) (mk_Log (position K) [] [IncomingSnapshot_configuration i]) K).
  { split; [|exists []; now rewrite app_nil_r]. unfold core_log. cbn [ghost base covered first_members].
    now rewrite size_length, firstn_all, skipn_all, Hc. }
  lazymatch type of Z with becomes _ _ _ ?y => relink K y C M end; cbn [ghost covered first_members]; rewrite ?Hrole;
    try easy; unfold size; lia.
Qed.

Lemma take_snapshot (old : Ghost) v L (i k : N) t bytes : Inv v -> shows (v_log v) L ->
  (size covered <= i <= v_applied v)%N -> (k <= i)%N -> holds (lift L) i (t : N) = true ->
  let sn := mk_Snapshot (mk_LogPosition i t) (newest_change (firstn i L)) bytes in
  let l := compacted k (Build_full_log first_members L) in exists ghost : Ghost, Inv v.[v_log := l].[v_snapshot := sn].
Proof.
  intros H Hlog Hi Hk [Hlength Ht]%holds_lift sn l. destruct (Inv_at _ _ H Hlog) as [x [C X M W]].
  destruct Hlog as [_ HL].
  assert (Hsize : size (firstn i L) = i) by (unfold size; rewrite firstn_length; lia).
  assert (Hbase : k <= length (firstn i L)) by (unfold size in *; lia).
  exists (Build_Ghost first_members (firstn i L) k shadow Hbase). set (ghost := Build_Ghost _ _ _ _ _).
  assert (Hfits : fits L) by (exists (skipn i L); symmetry; apply firstn_skipn).
  unfold l. change (compacted _ _) with (compacted base (Build_full_log first_members L)).
  rewrite <- (core_log_compacted L Hfits).
  relink L x C M; cbn [ghost covered first_members]; rewrite ?Hsize; try lia.
  - intros [Hconfigured ?]%campaigner_ok. split; [|easy]. apply (configured_iff L Hfits), (configured_iff L HL),
      Hconfigured.
  - intros (? & Hpeers & ?)%leading_ok. split; [easy|]. split; [|easy]. each Hpeers. intros p (? & [n Hn] & ? & ?).
    repeat split; auto. exists (min n (length (@covered old))). cbn [ghost covered].
    rewrite firstn_firstn, Nat.min_l, <- (fits_first L _ HL), <- firstn_firstn, firstn_all by (unfold size in Hi; lia).
    exact Hn.
  - split; [|now exists (@first_members old)]. unfold position. rewrite Hsize. rewrite <- term_of_lift in Ht. cbn.
    f_equal. lia.
Qed.

Lemma set_snapshot_size (ghost : Ghost) v bytes : Inv v ->
  Inv v.[v_snapshot := set_Snapshot_bytes bytes (v_snapshot v)].
Proof. intros (L & x & Hlog & [C X M W]). relink L x C M. Qed.

End Replacing.
