(* What Start makes of a disk, and why the model can do the same. *)
From Lockstep Require Export StepCode.

(* A log that lacks the snapshot is replaced by it. *)
Definition has_snapshot (d : drive) :=
  let K := items (saved_snapshot d) in holds (lift (items (saved_log d))) (size K) (term_of K).
Definition first_log (d : drive) := if has_snapshot d then saved_log d else saved_snapshot d.

Definition started (n : NodeId) options token (d : drive) (k bytes : N) (h : host) :=
  let sn := saved_snapshot d in let i := size (items sn) in let last := size (items (first_log d)) in
  View n options (saved_term d) (saved_vote d) Role_kFollower kNoNode (compacted k (first_log d))
    (mk_Snapshot (end_of sn) (last_change sn) bytes) i i i 0 [] [] 0 [] None None false false 1 0
    (saved_term d) (saved_vote d) last last [] 0 [] token 1 [] [] None h.

Lemma compacted_wholly l : compacted (size (items l)) l = mk_Log (end_of l) [] [last_change l].
Proof.
  destruct l as [o K]. unfold compacted, cut, take, drop. cbn [items origin].
  now rewrite size_length, firstn_all, skipn_all.
Qed.

Lemma ghost_of (l : full_log) (k : N) : k <= length (items l) ->
  exists ghost : Ghost, base = k /\ compacted k l = core_log (items l) /\ fits (items l).
Proof.
  intros Hk. set (ghost := Build_Ghost (origin l) (items l) k l Hk). exists ghost.
  assert (H : fits (items l)) by (exists []; now rewrite app_nil_r). rewrite (core_log_compacted _ H). now destruct l.
Qed.

Lemma start_spec n options token d limit bytes :
  post (Start n options token (durable_state d limit bytes) (mk_EffectSink [])) (fun r => forall x, fst r = Some x ->
    n <> kNoNode /\ exists k : N, k <= length (items (saved_snapshot d)) /\
    (forall h, view_with x h = started n options token d k bytes h) /\
    forall h, disk h = d -> fold_left perform (EffectSink_effects_ (snd r)) h = with_disk h (with_log d (first_log d))).
Proof.
  unfold durable_state, started, first_log. set (k := N.min limit _). set (sn := saved_snapshot d).
  destruct (ghost_of (saved_log d) k) as (ghost & Hbase & Hlog & Hfits); [unfold k, size; lia|]. rewrite Hlog.
  cbv beta iota delta [Start DurableState_term DurableState_voted_for DurableState_log DurableState_snapshot
    Snapshot_last_included Snapshot_configuration].
  assert (Hsame : forall L, fits L -> post (Log_Matches (core_log L) (end_of sn)) (fun b => L = items (saved_log d) ->
    b = has_snapshot d)).
  { intros L HL. eapply post_weaken; [now apply matches_spec|]. intros ? -> ->.
    now rewrite (proj2 (N.leb_le _ _)) by (unfold k, sn in *; cbn [end_of LogPosition_index]; lia). }
  change (Spec Log_Matches (forall L, fits L -> post (Log_Matches (core_log L) (end_of sn))
    (fun b => L = items (saved_log d) -> b = has_snapshot d))) in Hsame.
  assert (Spec Log_last_index (forall l, post (Log_last_index l)
    (fun i => i = LogPosition_index (Log_base_ l) + size (Log_entries_ l))%N)) by (start; now run).
  run; try easy; intros x [= <-]; (split; [now intros ->|]).
  all: match goal with H : _ = _ -> _ = has_snapshot _ |- _ => specialize (H eq_refl); rewrite <- H;
    rename H into Hhas end.
  - exists (size (items sn)). rewrite compacted_wholly, size_length. split; [easy|]. split.
    + intros h. cbn [Log_base_ Log_entries_]. now rewrite N.add_0_r.
    + intros h <-. cbn. destruct (LogPosition_eqb _ _) eqn:E; [exfalso | easy]. apply LogPosition_eqb_eq in E.
      injection E as Hsize Hterm. symmetry in Hhas. apply not_true_iff_false in Hhas. apply Hhas, holds_lift.
      fold sn. unfold take, size in *. rewrite firstn_length in Hsize. split; [lia|]. rewrite <- term_of_lift.
      now f_equal.
  - exists k. split; [unfold k, sn, size; lia|]. split.
    + intros h. rewrite Hlog. log_fields. now rewrite log_size.
    + now intros [[]] <-.
Qed.

Lemma consistent_spec (ghost : Ghost) (t : N) vote sn L : fits L ->
  (forall i j, i <= j -> last_term (lift (firstn i L)) <= last_term (lift (firstn j L)) <= t) ->
  (base <= LogPosition_index (Snapshot_last_included sn))%N -> (LogPosition_term (Snapshot_last_included sn) <= t)%N ->
  post (CheckConsistent (mk_DurableState t vote sn (core_log L))) (fun yes => yes = true).
Proof.
  intros HL Hterms ? ?. cbv beta iota delta [CheckConsistent DurableState_log DurableState_snapshot DurableState_term].
  assert (Spec Log_first_index (post (Log_first_index (core_log L)) (fun i => i = base + 1)%N)) by (start; run).
  run; log_fields; [lia|].
  loop (fun s : N * N => (0 < snd s)%N /\ N.to_nat (fst s) = last_term (lift (firstn (snd s - 1) L))); try lia.
  1: rewrite term_of_lift, (fits_first L _ HL base_covered); do 3 f_equal; lia.
  all: repeat match goal with H : entry_is _ _ _ |- _ => destruct H as (? & _ & ?%term_at_entry & ->) end.
  all: match goal with H : (0 < ?i)%N |- _ =>
    specialize (Hterms (i - 1) (S (i - 1))); try replace ((i + 1)%N - 1) with (S (i - 1)) by lia; lia end.
Qed.

Section Booting.
Context {founded : Founded} {setting : Setting}.

Lemma model_starts A O d : becomes A O [] (boot (ballot_of d) (log_of d) 0) ->
  let K := items (saved_snapshot d) in let L := items (first_log d) in
  saved_term d <= disk_term before (number self) -> settled before (saved_term d) (lift K) ->
  K = firstn (length K) L /\ exists k, becomes A O [] (boot (ballot_of d) (lift L) (length K)).[verified := k].
Proof.
  intros X K L Hterm HK. unfold L, first_log. destruct (has_snapshot d) eqn:Hhas; unfold has_snapshot in Hhas;
    fold K in Hhas |- *; rewrite size_length, term_of_lift, <- (lift_last_index K) in Hhas.
  - split.
    + apply lift_prefix, (becomes_settled _ _ _ _ _ _ X HK). now rewrite lift_length, <- (lift_last_index K).
    + destruct (becomes_trusting _ _ _ _ _ X HK eq_refl Hhas) as (k & Y & _). exists k.
      now rewrite lift_last_index in Y.
  - split; [now rewrite firstn_all|]. apply (becomes_installing _ _ _ _ (lift K)) in X; try easy.
    + destruct (model_installs _ _ _ _ _ K X eq_refl Hterm HK) as (_ & k & Y & _). now exists k.
    + intros E. now rewrite E, (prefix_holds [] _ (lift_indexed _)) in Hhas.
Qed.

Lemma started_Inv options token d (k : N) bytes A O : becomes A O [] (boot (ballot_of d) (log_of d) 0) ->
  saved_term d <= disk_term before (number self) -> settled before (saved_term d) (lift (items (saved_snapshot d))) ->
  good_drive d -> good_log (saved_snapshot d) -> self <> kNoNode -> Options_rules_revision options <> 0%N ->
  k <= length (items (saved_snapshot d)) -> has_started self token -> (forall i id, ~ forwarded_as self token i id) ->
  exists ghost : Ghost, Inv (started self options token d k bytes
    (Build_host (with_log d (first_log d)) [] [] NoInstallation A O)).
Proof.
  intros X Hterm HK Hlog Hsnapshot Hself Hrevision Hk Hstarted Hfresh.
  destruct (model_starts _ _ _ X Hterm HK) as (Hpart & j & Y).
  assert (Hgood : good_log (first_log d)) by (unfold first_log; now destruct (has_snapshot d)). unfold started.
  destruct (first_log d) as [o L], (saved_snapshot d) as [o' K]. cbn [items] in *.
  set (ghost := Build_Ghost o K k (Build_full_log o L) Hk). exists ghost.
  assert (HL : fits L) by (exists (skipn (length K) L); cbn; rewrite Hpart at 1; symmetry; apply firstn_skipn).
  pose proof (fits_bounds _ HL) as Hbounds. cbn in Hbounds.
  eexists L, _. split; [split; [symmetry; exact (core_log_compacted L HL) | easy]|].
  constructor; [constructor | exact Y | constructor |]; cbn; try easy; try (unfold size; lia); try apply Hgood.
  - split; [apply Hgood | easy].
  - split; [easy|]. exists o'. split; [apply Hsnapshot | easy].
  - split; [easy|]. now intros i id ?%Hfresh.
  - constructor; cbn; auto; try easy; try (intros z ->; cbn; auto); rewrite ?size_length; try lia.
    all: try apply le_n; try now left.
    intros i Hi. left. now rewrite firstn_all2 by lia.
Qed.

End Booting.
