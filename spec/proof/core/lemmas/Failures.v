(* No step and no start fails. The safety proof supplies what the lemmas of StepChecks.v need to know. *)
From Lockstep Require Import StepChecks.
From Lockstep Require Export Consequences.

Definition within_memory (c : cluster) := forall n x, up c n = Some x -> fits_in_memory x.
Definition is_genuine (c : cluster) (input : Input) := forall r, Input_event input = Event_Receive r ->
  In (input_Receive_message r) (sent c).

Lemma described_bound {founded : Founded} p c K : describes p c K ->
  (ConfigurationEntry_index c <= LogPosition_index p)%N.
Proof. intros (-> & o & _ & ->). apply change_of_bound. Qed.

Lemma running_is_sound first c n x : is_run first c -> up c n = Some x -> is_sound x.
Proof.
  intros (founded & s & _ & requests & _ & H & _)%run_simulated Hup.
  set (setting := acting s c n (host_of (server_of c n)) H).
  destruct (begins_running s c n (host_of (server_of c n)) H x Hup) as [ghost Hinv]. fold setting in Hinv.
  destruct (Inv_applied _ Hinv) as [Hsnapshot Hbounds]. destruct Hinv as (L & y & [Hlog HL] & [C X M _]).
  destruct (becomes_facts _ _ _ _ X) as [Hcommit _]. destruct M as [_ _ _ Hentries Hsame _ _ Hi _].
  rewrite Hentries, lift_length in Hcommit.
  destruct C as [_ [Ho _] Hgood Hreceives Hhalted _ Hcampaigner].
  cbn [view_with v_log v_snapshot v_applied v_apply v_commit v_incoming v_role] in *.
  unfold is_sound, tidy_log. rewrite Hlog. split; [now apply log_tidy|]. log_fields. rewrite log_size by easy.
  split; [lia|]. split; [unfold size; lia|]. split; [|exact Hhalted]. intros Hsome. split.
  - intros Hrole. destruct Hcampaigner as (_ & _ & Hnone); [congruence | now rewrite Hnone in Hsome].
  - unfold installs in Hi. destruct (is_installing _) eqn:Hinstalling;
      [destruct Hi as (_ & ? & K & _ & HK & _) | destruct (Hreceives Hsome Hinstalling) as [K HK]];
        apply (described_bound _ _ K), HK.
Qed.

Lemma sent_is_readable first c m : is_run first c -> In m (sent c) -> is_readable (Message_body m).
Proof.
  intros (founded & s & _ & requests & _ & H & _)%run_simulated Hm.
  apply (proj1 (Forall_forall _ _) (all_explained _ _ H)) in Hm as [(_ & K & Hmade & _) Hinformed].
  unfold is_informed in Hinformed.
  destruct (Message_body m) as [r|r|r|r|r|r|r|r|r|r|r]; try easy; cbn in *.
  - split; [|easy]. intros i first_index Hi Hkind. destruct (find_if_splits (AppendEntries_configurations r)
      (fun c => ConfigurationEntry_index c =? i)%N) as (past & [|a future] & E & -> & Hpast & _);
        [exfalso | rewrite E, size_app; cbn; lia].
    pose proof (carried_at r i ltac:(lia) ltac:(lia)) as He%nth_error_In%(proj1 (Forall_forall _ _) Hmade).
    unfold good_entry, change_at in He. cbn [members meta] in He. destruct (find _ _) eqn:Hfound.
    + apply find_some in Hfound as [Hin ?]. rewrite E, app_nil_r in Hin. apply (proj1 (Forall_forall _ _) Hpast) in Hin.
      congruence.
    + fold first_index in He. now destruct (EntryMeta_kind _).
  - destruct Hmade as [(_ & o & ? & ->) ?]. now apply change_tidy.
Qed.

Lemma cores_after c n a z j y : act c n a = Some z -> up z j = Some y -> up c j = Some y \/
  (exists x input sink, up c j = Some x /\ is_genuine c input /\ Step x input (mk_EffectSink []) = Done (y, sink)) \/
  exists options token d k bytes sink,
    Start j options token (durable_state d k bytes) (mk_EffectSink []) = Done (Some y, sink).
Proof.
  assert (Hput : forall c core h l, up (Build_cluster (servers (put_server c n core h)) (sent (put_server c n core h)) l
    (starts (put_server c n core h))) j = if NodeId_eqb n j then core else up c j).
  { intros b core h l. change (up (put_server b n core h) j = if NodeId_eqb n j then core else up b j). unfold up.
    rewrite server_of_put. now destruct (NodeId_eqb n j). }
  pose proof (fun c core h => Hput c core h (snapshots c) : up (put_server c n core h) j = _) as Hplain.
  unfold act, step_core. fold (up c n). destruct (up c n) eqn:Hup, a; try easy;
    repeat match goal with |- match ?x with _ => _ end = _ -> _ => destruct x eqn:?; try discriminate end.
  all: intros E%(f_equal (fun r => match r with Some z => up z j | None => None end)); cbv beta iota zeta in E;
    rewrite <- E; clear E.
  all: rewrite ?Hput, ?Hplain; destruct (NodeId_eqb n j) eqn:Hj; auto; apply NodeId_eqb_eq in Hj as <-;
    intros [= <-]; auto.
  4: eauto 9.
  all: right; left; do 3 eexists; (split; [eassumption|]); (split; [|eassumption]); try easy.
  - intros r E. now rewrite E in *.
  - intros r [= <-]. eapply nth_error_In. eassumption.
Qed.

Lemma start_is_safe n options token d k bytes :
  safe (Start n options token (durable_state d k bytes) (mk_EffectSink [])) (fun r =>
  match fst r with
  | Some x => is_orderly x
  | None => NodeId_number n = 0%N \/ ValidateOptions options = false \/
    CheckConsistent (durable_state d k bytes) = Done false
  end).
Proof. apply start_total; [easy | apply change_of_bound]. Qed.

Definition is_modest (c : cluster) (a : host_action) := current_rules c a /\ within_memory c.

Lemma modest_run first nodes c : well_formed first /\ tidy first -> later_by is_modest (new_cluster first nodes) c ->
  is_run first c /\ forall n x, up c n = Some x -> is_orderly x.
Proof.
  intros Hfirst. induction 1 as [|c n a z _ [Hrun IH] [Hrules Hmemory] Hz].
  - split; [split; [easy | exists nodes; constructor]|]. intros n x. unfold up, server_of. cbn.
    induction nodes; cbn; [|destruct (NodeId_eqb _ _)]; easy.
  - split; [destruct Hrun as (? & k & ?); split; [easy | exists k; econstructor; eassumption]|].
    intros j y [|[(x & input & sink & Hx & Hinput & E)|(options & token & d & k & bytes & sink & E)]]%(cores_after _ _ _
      _ _ _ Hz); [eauto | |].
    + generalize (step_total x input (IH _ _ Hx) (Hmemory _ _ Hx) (running_is_sound _ _ _ _ Hrun Hx)). rewrite E.
      intros Hstep. apply Hstep. eauto using sent_is_readable.
    + generalize (start_is_safe j options token d k bytes). now rewrite E.
Qed.

Lemma never_fails first nodes c n x input : well_formed first /\ tidy first ->
  later_by is_modest (new_cluster first nodes) c ->
  within_memory c -> up c n = Some x -> is_genuine c input -> Step x input (mk_EffectSink []) <> Undefined.
Proof.
  intros Hfirst [Hrun Horderly]%(modest_run _ _ _ Hfirst) Hmemory Hx Hinput E.
  generalize (step_total x input (Horderly _ _ Hx) (Hmemory _ _ Hx) (running_is_sound _ _ _ _ Hrun Hx)). rewrite E.
  intros Hstep. apply Hstep. eauto using sent_is_readable.
Qed.

Lemma always_starts first c n options token k bytes : is_run first c -> up c n = None -> NodeId_number n <> 0%N ->
  ValidateOptions options = true ->
  let result := Start n options token (durable_state (disk (host_of (server_of c n))) k bytes) (mk_EffectSink []) in
  result = Overflow \/ exists x effects, result = Done (Some x, effects).
Proof.
  intros (founded & s & _ & requests & _ & H & _)%run_simulated Hup ? ?. pose proof (is_regular _ _ H) as Hs.
  destruct (all_servers _ _ H n) as (Hn & _ & _ & _ & Hstable). rewrite Hup in Hn. destruct Hn as (_ & _ & _ & _ & Hx).
  cbn [essence disk] in *. set (d := disk _) in *. cbv zeta.
  pose proof (start_is_safe n options token d k bytes) as Hsafe.
  destruct (Start _ _ _ _ _) as [[[x|] sink]| |]; eauto; [exfalso | easy]. destruct Hsafe as [|[|E]]; try congruence.
  unfold durable_state in E. set (b := N.min k _) in E.
  destruct (ghost_of (saved_log d) b) as (ghost & Hbase & Hlog & HL); [unfold b, size; lia|]. rewrite Hlog in E.
  match type of E with CheckConsistent (mk_DurableState ?t ?v ?sn _) = _ =>
    generalize (consistent_spec ghost t v sn _ HL) end.
  rewrite E. intros Hconsistent. enough (false = true) by easy.
  apply Hconsistent; cbn [Snapshot_last_included end_of LogPosition_index LogPosition_term].
  - intros i j ?. rewrite <- !up_to_lift, <- (up_to_twice i j) by easy. generalize (terms_rise _ _ Hs (number n)).
    rewrite Hx.
    intros Hrise. now apply Hrise.
  - lia.
  - apply (settled_term _ _ Hs) in Hstable. unfold disk_term in Hstable. rewrite Hx, <- term_of_lift in Hstable.
    cbn in Hstable.
    unfold term_of in Hstable. lia.
Qed.
