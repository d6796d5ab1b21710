(* What the methods of Log compute, if the log has not been compacted. *)
From Lockstep Require Export Entries.

Ltac log_fields :=
  cbn [plain_log Log_base_ Log_entries_ Log_configurations_ LogPosition_index LogPosition_term set_Log_entries_
       set_Log_configurations_] in *.

Lemma size_map {A B} (f : A -> B) l : size (map f l) = size l.
Proof. unfold size. now rewrite map_length. Qed.

#[export] Instance last_index_spec : Spec Log_last_index
  (forall o L, post (Log_last_index (plain_log o L)) (fun i => i = size L)).
Proof. start. run. apply size_map. Qed.

Definition entry_is (L : list full_entry) (i : N) m := exists e, (0 < i)%N /\ nth_error L (i - 1) = Some e /\
  m = meta e.

#[export] Instance at_spec : Spec Log_At (forall o L i, post (Log_At (plain_log o L) i) (entry_is L i)).
Proof.
  intros o L i. start. run. log_fields. rewrite N.sub_0_r in *.
  match goal with H : (_ < size _)%N |- _ => apply (element_exists EntryMeta_default) in H; rewrite nth_error_map in
    H end.
  replace (N.to_nat (i - 1)) with (i - 1) in * by lia. destruct (nth_error L _) as [e|] eqn:He; [|easy].
  exists e. cbn in *. repeat split; [lia | easy | congruence].
Qed.

Definition term_is (L : list full_entry) (i : N) (r : option N) :=
  forall t : N, r = Some t <-> holds (lift L) i t = true.

Lemma entry_term_is L i m : entry_is L i m -> term_is L i (Some (EntryMeta_term m)).
Proof.
  intros (e & Hi & He & ->) t. rewrite holds_lift. assert (i - 1 < length L) by (apply nth_error_Some; congruence).
  apply term_at_entry in He. replace (S (i - 1)) with (N.to_nat i) in He by lia. rewrite He.
  split; [intros [= ->] | intros []; f_equal]; lia.
Qed.

#[export] Instance term_at_spec : Spec Log_TermAt (forall o L i, post (Log_TermAt (plain_log o L) i) (term_is L i)).
Proof.
  intros o L i. start. run; log_fields; auto using entry_term_is; try lia; intros t; rewrite holds_lift.
  - subst. cbn. split; [intros [= <-] | intros []; f_equal]; lia.
  - unfold size in *. split; [easy | lia].
Qed.

Lemma holds_value_iff L i r (t : N) : term_is L i r -> holds_value r t = holds (lift L) i t.
Proof.
  intros H. apply eq_true_iff_eq. rewrite <- (H t). destruct r; cbn; [rewrite N.eqb_eq|]; intuition congruence.
Qed.

Lemma term_is_content L i r : term_is L i r -> has_value r = true -> holds (lift L) i (content 0%N r) = true.
Proof. intros H. destruct r; [|easy]. intros _. now apply H. Qed.

#[export] Instance matches_spec : Spec Log_Matches (forall o L p,
  post (Log_Matches (plain_log o L) p) (fun b => b = holds (lift L) (LogPosition_index p) (LogPosition_term p))).
Proof. start. run. now apply holds_value_iff. Qed.

#[export] Instance last_term_spec : Spec Log_last_term
  (forall o L, post (Log_last_term (plain_log o L)) (fun t : N => N.to_nat t = last_term (lift L))).
Proof.
  intros o L. start. run; log_fields; [now destruct L|]. destruct L as [|e L _] using rev_ind; [easy|].
  rewrite (element_last _ EntryMeta_default), map_app, lift_snoc by now destruct L. cbn [map]. now rewrite last_last.
Qed.

#[export] Instance up_to_date_spec : Spec Log_IsUpToDate (forall o L p, post (Log_IsUpToDate (plain_log o L) p)
  (fun b =>
  b = true -> not_ahead (lift L) (LogPosition_term p) (LogPosition_index p))).
Proof. start. run; try easy; intros Hb; absorb Hb; unfold not_ahead, size in *; rewrite lift_length; lia. Qed.

#[export] Instance configuration_spec : Spec Log_configuration
  (forall o L, post (Log_configuration (plain_log o L)) (fun c => c = newest_change o L)).
Proof.
  intros o L. start. run. log_fields. rewrite (element_last _ (mk_ConfigurationEntry 0 o)) by easy.
  unfold newest_change, last_change. cbn [items origin]. now destruct (changes_after 0 L).
Qed.

#[export] Instance current_configuration_spec : Spec State_configuration (forall x o L, State_log x = plain_log o L ->
  post (State_configuration x) (fun c => c = ConfigurationEntry_configuration (newest_change o L))).
Proof. intros x o L. revert x. start. run. Qed.

Lemma append_plain o L m : Log_Append (plain_log o L) m = plain_log o (L ++ [Build_full_entry m None]).
Proof. unfold plain_log. rewrite map_app, changes_app. cbn. now rewrite app_nil_r. Qed.

#[export] Instance append_spec : Spec Log_Append
  (forall o L m, wp (Log_Append (plain_log o L) m) (fun l => l = plain_log o (L ++ [Build_full_entry m None]))).
Proof. exact append_plain. Qed.

#[export] Instance append_configuration_spec : Spec Log_Append_Configuration (forall o L m c,
  post (Log_Append_Configuration (plain_log o L) m c) (fun l => l = plain_log o (L ++ [Build_full_entry m (Some c)]))).
Proof.
  intros o L m c. unfold Log_Append_Configuration, Log_last_index. run. unfold plain_log.
  rewrite map_app, changes_app. cbv [set_Log_configurations_ set_Log_entries_]. log_fields.
  now rewrite size_app, size_map.
Qed.

#[export] Instance truncate_after_spec : Spec Log_TruncateAfter
  (forall o L (k : N), post (Log_TruncateAfter (plain_log o L) k) (fun l => l = plain_log o (firstn k L))).
Proof.
  intros o L k. start. run; unfold size in * |-; [now rewrite firstn_all2 by lia|].
  set (kept := Log_configurations_ (plain_log o (firstn k L))).
  assert (Hsize : size (firstn k L) = k) by (unfold size; rewrite firstn_length; lia).
  assert (Hkept : Forall (fun c => ConfigurationEntry_index c <= k)%N kept).
  { constructor; [cbn; lia|]. generalize (changes_bounds (firstn k L) 0). apply Forall_impl. lia. }
  loop (fun l => exists cut, l = mk_Log (mk_LogPosition 0 0) (map meta (firstn k L)) (kept ++ cut) /\
                             Forall (fun c => k < ConfigurationEntry_index c)%N cut).
  { exists (changes_after k (skipn k L)). split; [|generalize (changes_bounds (skipn k L) k); apply Forall_impl; lia].
    cbv [set_Log_entries_ resize take kept]. log_fields. rewrite N.sub_0_r, size_map, firstn_map. f_equal.
    - replace (k - size L)%N with 0%N by (unfold size; lia). apply app_nil_r.
    - rewrite <- (firstn_skipn k L) at 1. now rewrite changes_app, Hsize. }
  all: match goal with H : exists _, _ |- _ => destruct H as (cut & -> & Hcut) end; log_fields.
  all: destruct cut as [|c cut _] using rev_ind; rewrite ?app_nil_r, ?app_assoc in *; try reflexivity.
  all: try apply Forall_app in Hcut as [Hcut Hc%Forall_inv].
  all: try rewrite (element_last _ c), last_last in * by easy; try lia.
  - match goal with H : context [element ?d _ ?i] |- _ =>
      pose proof (Forall_element _ d _ i Hkept) as Hlast; cbv beta in Hlast; lia end.
  - exists cut. cbv [set_Log_configurations_]. log_fields. now rewrite removelast_last.
  - rewrite !size_app in *. unfold size, kept in *. log_fields. cbn [length] in *. lia.
Qed.
