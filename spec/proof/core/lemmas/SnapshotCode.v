(* The specifications of the functions of core/snapshot.cc that take and receive snapshots. *)
From Lockstep Require Export FollowingCode.

#[export] Instance last_to_compact_spec : Spec LastToCompact (forall x i,
  post (LastToCompact x i) (fun k => k <= N.max i (Log_base_index (State_log x)))%N).
Proof. intros x i. revert x. start. run; [lia|]. loop (fun s : N * N => snd s <= i)%N; lia. Qed.

Ltac incoming_fields :=
  cbn [content has_value IncomingSnapshot_default IncomingSnapshot_source IncomingSnapshot_last_included
       IncomingSnapshot_configuration IncomingSnapshot_store_write_id IncomingSnapshot_installing
       set_IncomingSnapshot_source set_IncomingSnapshot_last_included set_IncomingSnapshot_configuration
       set_IncomingSnapshot_total_bytes set_IncomingSnapshot_next_offset set_IncomingSnapshot_store_write_id
       set_IncomingSnapshot_storing_end set_IncomingSnapshot_installing] in *.

Section Receiving.
Context {founded : Founded} {setting : Setting} {ghost : Ghost}.

(* A chunk takes a write id, but it is no write of the log. *)
Lemma skip_id v : Inv v -> Inv v.[v_next_id := (v_next_id v + 1)%N].
Proof.
  intros (L & x & Hlog & [C X M W]). relink L x C M. destruct W as [[? Hids] ? ? ? ? ? ? ? ? ? Hknown].
  constructor; try assumption; cbn in *.
  - split; [lia|]. each Hids. lia.
  - each Hknown. intros w []. split; [lia | easy].
Qed.

(* Proves the invariant after a change to an incoming snapshot that is not being installed. *)
Ltac receiving :=
  lazymatch goal with |- Inv ?w =>
    let inc := normal (v_incoming w) in
    move (set_incoming _ inc); [first [restore | move skip_id; restore] | incoming_fields; eauto ..]
  end.

#[export] Instance install_snapshot_spec : Spec ReceiveInstallSnapshot (forall c m r K, Inv (view_of c) ->
  from_leader c m ->
  brings self before (v_term (view_of c)) (Message_source m) (InstallSnapshot_last_included r)
    (InstallSnapshot_configuration r) K ->
  post (ReceiveInstallSnapshot c m r) sound).
Proof.
  intros c m r K. revert c. start.
  match goal with H : brings _ _ _ _ _ _ _ |- _ => pose proof H as (_ & [Hend _] & _ & _ & HK) end.
  match goal with H : is_from_leader _ _ _ _ |- _ => pose proof H as (_ & _ & Hled) end.
  run.
  all: try match goal with H : _ && holds _ _ _ = true |- _ => absorb H end.
  all: try (move (commit_by_snapshot _ L0 (InstallSnapshot_last_included r)); [restore | now exists K]).
  all: try solve [receiving].
  all: try (know receiving as Hold; destruct Hold as [_ Hold]; solve [receiving]).
  all: intros ? _ _; exists []; do 2 (split; [easy|]); unfold Covers in *.
  all: match goal with H : _ && _ = true |- _ => normalize H; absorb H end.
  all: cbn; rewrite Hend in *; cbn [position LogPosition_index] in *; unfold size in *; split; [lia | right].
  all: split; [lia|]; exists K; split; [lia|]; repeat split; eauto.
Qed.

#[export] Instance chunk_stored_spec : Spec SnapshotChunkStored (forall c stored, Inv (view_of c) ->
  post (SnapshotChunkStored c stored) sound).
Proof.
  start.
  assert (Hidle : IncomingSnapshot_store_write_id (incoming_of State_incoming) <> 0%N ->
    is_installing State_incoming = false).
  { destruct Hinv as (? & ? & _ & [_ _ [_ _ _ _ _ _ _ Hi _] _]). unfold installs in Hi. cbn [v_incoming] in Hi.
    now destruct (is_installing State_incoming). }
  pose proof (receiving _ Hinv) as Hold. normalize Hold. pose proof (not_installed _ Hinv) as Hhost. normalize Hhost.
  know Inv_applied as Hbase.
  repeat lazymatch goal with
  | H : IncomingSnapshot_store_write_id _ = _ |- _ => fail
  | _ => step
  end.
  specialize (Hidle ltac:(congruence)). destruct (Hold ltac:(assumption) Hidle) as [-> Hcomes]. clear Hold.
  assert (Hsent : exists K, IncomingSnapshot_last_included (incoming_of State_incoming) = position K /\
                            settled before State_current_term (lift K)).
  { destruct Hcomes as (K & _ & [? _] & _ & _ & ?). eauto. }
  run; incoming_fields; try lia; try solve [receiving].
  - move (commit_by_snapshot _ L (IncomingSnapshot_last_included (incoming_of State_incoming))). receiving.
  - match goal with H : _ && _ = false |- _ => rewrite (proj2 (N.leb_le _ _)) in H by lia end.
    lazymatch goal with |- Inv ?w => let i := normal (v_incoming w) in lazymatch i with Some ?i =>
      move (begin_installing _ L i) end end. exact Hinv.
  - move set_install; [exact Hinv | | now right]. intros p. specialize (Hhost Hidle). congruence.
  Unshelve. all: constructor.
Qed.

End Receiving.

Section Replacing.
Context {founded : Founded} {setting : Setting}.

Notation sound_again := (fun z => exists ghost : Ghost, Inv (view_of z)).

(* The host that was h has reported the end of an installation, and is now z. *)
Definition has_ended (r : input_SnapshotInstalled) (h z : host) := z = with_install h NoInstallation /\
  if input_SnapshotInstalled_ok r then install h = Installed (input_SnapshotInstalled_last_included r)
  else forall p, install h <> Installed p.

Lemma installed_spec (old : Ghost) c r h : Inv (view_of c).[v_host := h] -> has_ended r h (v_host (view_of c)) ->
  post (SnapshotInstalled c r) sound_again.
Proof.
  unfold has_ended. destruct r as [p []]; cbn [input_SnapshotInstalled_ok input_SnapshotInstalled_last_included].
  - intros H [Hhost Hp]. destruct (finish_installing old _ p H Hp) as (Hi & Hend & ghost & Hnew). clear old H Hp.
    apply post_weaken with (P := sound); [|eauto]. revert c Hhost Hi Hend Hnew. open. do 3 assume. intros Hnew.
    cbv zeta in Hnew. normalize Hnew.
    cbv beta iota delta [SnapshotInstalled input_SnapshotInstalled_ok input_SnapshotInstalled_last_included].
    run; try easy; try congruence; subst; try solve [apply Hnew; auto].
    + match goal with H : LogPosition_eqb _ _ = false |- _ => now rewrite (proj2 (LogPosition_eqb_eq _ _)) in H end.
    + intros ? _ _. exists []. repeat split; cbn; lia.
  - intros H [Hhost Hp]. apply post_weaken with (P := sound); [|eauto].
    apply (set_install _ NoInstallation) in H; [|easy | now left]. revert c Hhost H. open. do 2 assume.
    cbv beta iota delta [SnapshotInstalled input_SnapshotInstalled_ok]. run; now move abort_installing.
Qed.

Lemma taken_spec (old : Ghost) c r : Inv (view_of c) -> post (SnapshotTaken c r) sound_again.
Proof.
  revert c. start. know Inv_applied as Hbounds. destruct Hbounds as [Hindex Hbounds]. know Inv_bounds as Hsize.
  pose proof (set_snapshot_size old _ (input_SnapshotTaken_bytes r) Hinv) as Hresized. normalize Hresized.
  change (Inv ?v) with (id (Inv v)) in Hresized.
  run; try (exists old; first [exact Hinv | exact Hresized]); cbn [set_Snapshot_bytes Snapshot_last_included] in *;
    try lia.
  all: match goal with H : _ -> ?c = newest_change _ |- context [?c] => rewrite H by (unfold size in *; lia) end.
  all: match goal with H : term_is _ _ _ |- _ => apply term_is_content in H; [rename H into Hholds | assumption] end.
  all: log_fields.
  - rewrite (core_log_compacted L) by easy.
    apply (take_snapshot old _ L _ base _ _ Hinv); normalize_goal; try show_log; try easy; lia.
  - match goal with |- context [compacted ?k _] =>
      rewrite after_compaction;
        [apply (take_snapshot old _ L _ k _ _ Hinv); normalize_goal; try show_log; try easy; lia|];
      pose proof (applied_on_disk _ L k Hinv ltac:(show_log)) as Hsame; normalize Hsame;
      assert (Hk : size (firstn k L) = k) by (unfold size in *; rewrite firstn_length; lia) end.
    unfold compacted, end_of, cut, take. cbn [Log_base Log_base_ LogPosition_index items].
    now rewrite Hk, Hsame, Hk by lia.
Qed.

End Replacing.
