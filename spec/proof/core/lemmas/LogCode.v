(* What the methods of Log compute. *)
From Lockstep Require Export Entries.

Ltac log_fields :=
  cbn [core_log Log_base Log_base_index Log_base_ Log_entries_ Log_configurations_ LogPosition_index LogPosition_term
       set_Log_base_ set_Log_entries_ set_Log_configurations_] in *.

Lemma size_map {A B} (f : A -> B) l : size (map f l) = size l.
Proof. unfold size. now rewrite map_length. Qed.

(* The first part of the configurations has the indexes up to k. *)
Lemma side_of kept cut (k j : N) : Forall (fun c => ConfigurationEntry_index c <= k)%N kept ->
  Forall (fun c => k < ConfigurationEntry_index c)%N cut -> (j < size kept + size cut)%N ->
  (ConfigurationEntry_index (element ConfigurationEntry_default (kept ++ cut) j) <= k <-> j < size kept)%N.
Proof.
  rewrite !Forall_nth. unfold element, size. intros Hkept Hcut Hj. destruct (le_lt_dec (length kept) j).
  - rewrite app_nth2 by easy. specialize (Hcut (j - length kept) ConfigurationEntry_default). lia.
  - rewrite app_nth1 by easy. specialize (Hkept j ConfigurationEntry_default). lia.
Qed.

#[export] Instance new_log_spec : Spec Log_new_LogPosition_ConfigurationEntry
  (forall p c, post (Log_new_LogPosition_ConfigurationEntry p c) (fun l => l = mk_Log p [] [c])).
Proof. start. now run. Qed.

Section Code.
Context {ghost : Ghost}.

Lemma log_size L : fits L -> (base + size (map meta (skipn base L)) = size L)%N.
Proof. intros ?%fits_bounds. unfold size. rewrite map_length, skipn_length. lia. Qed.

#[export] Instance last_index_spec : Spec Log_last_index
  (forall L, fits L -> post (Log_last_index (core_log L)) (fun i => i = size L)).
Proof. start. run. now apply log_size. Qed.

Definition entry_is (L : list full_entry) (i : N) m := exists e, (base < i)%N /\ nth_error L (i - 1) = Some e /\
  m = meta e.

#[export] Instance at_spec : Spec Log_At (forall L i, post (Log_At (core_log L) i) (entry_is L i)).
Proof.
  intros L i. start. run. log_fields.
  match goal with H : (_ < size _)%N |- _ =>
    apply (element_exists EntryMeta_default) in H; rewrite nth_error_map, nth_error_skipn in H end.
  replace (base + (i - base - 1)%N) with (i - 1) in * by lia. destruct (nth_error L _) as [e|] eqn:He; [|easy].
  exists e. cbn in *. repeat split; [lia | easy | congruence].
Qed.

Definition term_is (L : list full_entry) (i : N) (r : option N) :=
  forall t : N, r = Some t <-> (base <= i)%N /\ holds (lift L) i t = true.

Lemma entry_term_is L i m : entry_is L i m -> term_is L i (Some (EntryMeta_term m)).
Proof.
  intros (e & Hi & He & ->) t. rewrite holds_lift. assert (i - 1 < length L) by (apply nth_error_Some; congruence).
  apply term_at_entry in He. replace (S (i - 1)) with (N.to_nat i) in He by lia. rewrite He.
  split; [intros [= ->] | intros []; f_equal]; lia.
Qed.

#[export] Instance term_at_spec : Spec Log_TermAt (forall L i, fits L ->
  post (Log_TermAt (core_log L) i) (term_is L i)).
Proof.
  intros L i HL. pose proof (fits_bounds L HL). start. run; log_fields; auto using entry_term_is; intros t;
    rewrite holds_lift.
  - subst. rewrite <- (fits_first L), <- term_of_lift by easy. split; [intros [= <-] | intros []; f_equal]; lia.
  - split; [easy | lia].
  - unfold size in *. split; [easy | lia].
Qed.

Lemma holds_value_iff L i r (t : N) : term_is L i r -> holds_value r t = (base <=? i)%N && holds (lift L) i t.
Proof.
  intros H. apply eq_true_iff_eq. rewrite andb_true_iff, N.leb_le, <- (H t).
  destruct r; cbn; [rewrite N.eqb_eq|]; intuition congruence.
Qed.

Lemma term_is_content L i r : term_is L i r -> has_value r = true -> holds (lift L) i (content 0%N r) = true.
Proof. intros H. destruct r; [|easy]. intros _. now apply H. Qed.

Lemma term_is_kept L i r : term_is L i r -> has_value r = true -> (base <= i)%N.
Proof. intros H. destruct r as [t|]; [|easy]. intros _. now apply (H t). Qed.

#[export] Instance matches_spec : Spec Log_Matches (forall L p, fits L -> post (Log_Matches (core_log L) p) (fun b =>
  b = (base <=? LogPosition_index p)%N && holds (lift L) (LogPosition_index p) (LogPosition_term p))).
Proof. start. run. now apply holds_value_iff. Qed.

#[export] Instance last_term_spec : Spec Log_last_term
  (forall L, fits L -> post (Log_last_term (core_log L)) (fun t : N => N.to_nat t = last_term (lift L))).
Proof.
  intros L HL. replace (lift L) with (lift (firstn base covered ++ skipn base L))
    by now rewrite (fits_first L base HL base_covered), firstn_skipn.
  start.
  run; log_fields; destruct (skipn base L) as [|e K _] using rev_ind; try easy.
  - rewrite app_nil_r. apply term_of_lift.
  - now destruct K.
  - rewrite (element_last _ EntryMeta_default), map_app, app_assoc, lift_snoc by now destruct K. cbn [map].
    now rewrite last_last.
Qed.

#[export] Instance up_to_date_spec : Spec Log_IsUpToDate (forall L p, fits L ->
  post (Log_IsUpToDate (core_log L) p) (fun b => b = true ->
    not_ahead (lift L) (LogPosition_term p) (LogPosition_index p))).
Proof. start. run; try easy; intros Hb; absorb Hb; unfold not_ahead, size in *; rewrite lift_length; lia. Qed.

#[export] Instance configuration_spec : Spec Log_configuration
  (forall L, fits L -> post (Log_configuration (core_log L)) (fun c => c = newest_change L)).
Proof. start. run. now rewrite (element_last _ ConfigurationEntry_default), last_configuration. Qed.

#[export] Instance current_configuration_spec : Spec State_configuration (forall x L, shows (State_log x) L ->
  post (State_configuration x) (fun c => c = ConfigurationEntry_configuration (newest_change L))).
Proof. unfold shows. intros x L. revert x. start. run. Qed.

#[export] Instance append_spec : Spec Log_Append (forall L m, fits L ->
  wp (Log_Append (core_log L) m) (fun l => l = core_log (L ++ [Build_full_entry m None]))).
Proof.
  intros L m ?%fits_bounds. unfold wp. rewrite core_log_app by lia. cbn [changes_after members]. now rewrite app_nil_r.
Qed.

#[export] Instance append_configuration_spec : Spec Log_Append_Configuration (forall L m c, fits L ->
  post (Log_Append_Configuration (core_log L) m c) (fun l => l = core_log (L ++ [Build_full_entry m (Some c)]))).
Proof.
  intros L m c HL. pose proof (fits_bounds L HL). unfold Log_Append_Configuration, Log_last_index. run.
  rewrite core_log_app by lia. cbv [set_Log_configurations_ set_Log_entries_]. log_fields.
  now rewrite size_app, N.add_assoc, log_size.
Qed.

#[export] Instance truncate_after_spec : Spec Log_TruncateAfter
  (forall L (k : N), fits L -> post (Log_TruncateAfter (core_log L) k) (fun l => l = core_log (firstn k L))).
Proof.
  intros L k HL. start. run; unfold size in * |-; [now rewrite firstn_all2 by lia|].
  destruct (split_configurations L k) as (Hsplit & Hkept & Hrest); [log_fields; lia|].
  set (kept := Log_configurations_ (core_log (firstn k L))) in *.
  loop (fun l => exists cut, l = set_Log_configurations_ (kept ++ cut) (core_log (firstn k L)) /\
                             Forall (fun c => k < ConfigurationEntry_index c)%N cut).
  { eexists. split; [|exact Hrest]. cbv [set_Log_entries_ set_Log_configurations_ resize take]. rewrite Hsplit.
    log_fields.
    f_equal. replace (N.to_nat (k - base - _)) with 0 by (pose proof (log_size L HL); unfold size in *; lia).
    now rewrite app_nil_r, firstn_map, skipn_firstn_comm, N2Nat.inj_sub. }
  all: match goal with H : exists _, _ |- _ => destruct H as (cut & -> & Hcut) end.
  all: cbn [set_Log_configurations_ Log_configurations_] in *.
  all: destruct cut as [|c cut _] using rev_ind; rewrite ?app_nil_r, ?app_assoc in *; try reflexivity.
  all: try apply Forall_app in Hcut as [Hcut Hc%Forall_inv].
  all: try rewrite (element_last _ c), last_last in * by easy; try lia.
  - match goal with H : context [element ?d _ ?i] |- _ =>
      pose proof (Forall_element _ d _ i Hkept) as Hlast; cbv beta in Hlast; lia end.
  - exists cut. now rewrite removelast_last.
  - rewrite !size_app in *. unfold size, kept in *. log_fields. cbn [length] in *. lia.
Qed.

#[export] Instance configuration_at_spec : Spec Log_ConfigurationAt (forall L (k : N), fits L ->
  post (Log_ConfigurationAt (core_log L) k) (fun c => length covered <= k <= length L ->
    c = newest_change (firstn k L))).
Proof.
  intros L k HL. pose proof base_covered.
  destruct (le_dec (length covered) k), (le_dec k (length L)); [|apply post_any; lia..].
  destruct (split_configurations L k) as (Hsplit & Hkept & Hrest); [lia|].
  rewrite <- (last_configuration _ ConfigurationEntry_default), <- (element_last ConfigurationEntry_default)
    by (easy || now apply fits_firstn).
  unfold Log_ConfigurationAt. rewrite Hsplit. set (kept := Log_configurations_ (core_log (firstn k L))) in *.
  set (cut := changes_after _ _) in *.
  assert (0 < size kept)%N by easy. pose proof (size_app kept cut). clearbody kept cut. run.
  apply post_weaken with (P := fun j => (j = size kept - 1)%N).
  - loop (fun j => size kept - 1 <= j < size kept + size cut)%N; try lia.
    all: match goal with H : context [element _ _ ?j] |- _ => pose proof (side_of kept cut k j Hkept Hrest); lia end.
  - intros ? ->. run. intros _. unfold element, size in *. apply app_nth1. lia.
Qed.

#[export] Instance compact_to_spec : Spec Log_CompactTo (forall L (k : N), fits L ->
  post (Log_CompactTo (core_log L) k) (fun l => l = compacted k (Build_full_log first_members L))).
Proof.
  intros L k HL. start. run; [subst; now apply core_log_compacted|].
  match goal with H : entry_is _ _ _ |- _ => destruct H as (e & Hk & He & ->) end. unfold size in * |-.
  destruct (split_configurations L k) as (Hsplit & Hkept & Hrest); [lia|]. set (cut := changes_after _ _) in *.
  assert (Hlast : last (Log_configurations_ (core_log (firstn k L))) ConfigurationEntry_default = newest_change
    (firstn k L)).
  { unfold newest_change. rewrite <- (firstn_skipn base (firstn k L)) at 2.
    rewrite change_of_app, firstn_firstn, Nat.min_l, size_base, <- (fits_first L base)
      by (auto using base_covered; lia).
    apply (last_app [_]). }
  destruct (@exists_last _ (Log_configurations_ (core_log (firstn k L)))) as (front & c & Hfront); [easy|].
  rewrite Hfront, last_last in *. rewrite <- app_assoc in Hsplit. apply Forall_app in Hkept as [Hkept Hc%Forall_inv].
  set (goal := compacted _ _).
  loop (fun l => exists front, l = set_Log_configurations_ (front ++ c :: cut) goal /\
                               Forall (fun c => ConfigurationEntry_index c <= k)%N front).
  { exists front. split; [|easy]. cbv [set_Log_base_ set_Log_entries_ set_Log_configurations_]. rewrite Hsplit.
    cbn [goal compacted Log_base_ Log_entries_ Log_configurations_ core_log LogPosition_index items]. f_equal.
    - unfold end_of, Host.cut, take. cbn [items]. f_equal; [unfold size; rewrite firstn_length; lia|].
      replace (N.to_nat k) with (S (k - 1)) by lia. rewrite (firstn_next _ _ _ He), map_app. cbn [map].
      now rewrite last_last.
    - unfold drop. cbn [take N.to_nat firstn app]. rewrite skipn_map, skipn_add. do 2 f_equal. lia. }
  all: match goal with H : exists _, _ |- _ => destruct H as ([|a older] & -> & Holder) end.
  all: cbn [set_Log_configurations_ Log_configurations_ app] in *; try (now subst c).
  - destruct Hrest; [easy|]. change (element _ (c :: ?a :: _) 1) with a in *. lia.
  - exists older. now apply Forall_inv_tail in Holder.
  - apply Forall_inv_tail in Holder. destruct Holder; cbn [app] in *; change (element _ (_ :: ?a :: _) 1) with
      a in *; lia.
  - unfold size in *. cbn [length] in *. rewrite app_length in *. cbn [length] in *. lia.
Qed.

End Code.
