(* A log of the core that has not been compacted, as a list of entries and as a log of the model. *)
From Lockstep Require Export Members.

Definition model_entry (i : nat) (e : full_entry) :=
  Build_entry i (EntryMeta_term (meta e)) (entry_code e) (option_map model_config (members e)).

(* Returns the entries after index i in the model's order, newest first. *)
Fixpoint lift_after (i : nat) (L : list full_entry) : entries :=
  match L with [] => [] | e :: later => lift_after (S i) later ++ [model_entry (S i) e] end.
Notation lift := (lift_after 0).

Definition plain_log (o : Configuration) (L : list full_entry) :=
  mk_Log (mk_LogPosition 0 0) (map meta L) (mk_ConfigurationEntry 0 o :: changes_after 0 L).
Definition newest_change o L := last_change (Build_full_log o L).
Definition slice (i n : nat) (L : list full_entry) := firstn n (skipn i L).

Definition good_entry (e : full_entry) :=
  match members e with
  | Some c => EntryMeta_kind (meta e) = EntryKind_kConfiguration /\ well_formed c
  | None => EntryMeta_kind (meta e) <> EntryKind_kConfiguration
  end.

Lemma lift_app a : forall i b, lift_after i (a ++ b) = lift_after (i + length a) b ++ lift_after i a.
Proof.
  induction a as [|e a IH]; intros i b; cbn; [now rewrite Nat.add_0_r, app_nil_r|].
  now rewrite IH, app_assoc, Nat.add_succ_r.
Qed.

Lemma lift_snoc i L e : lift_after i (L ++ [e]) = model_entry (S (i + length L)) e :: lift_after i L.
Proof. now rewrite lift_app. Qed.

Lemma lift_length L : forall i, length (lift_after i L) = length L.
Proof. induction L; intros; cbn; [easy|]. rewrite app_length, IHL. cbn. lia. Qed.

Lemma lift_indexed L : indexed (lift L).
Proof. induction L using rev_ind; [easy|]. rewrite lift_snoc. cbn. now rewrite lift_length. Qed.

Lemma lift_last_index L : last_index (lift L) = length L.
Proof. now rewrite indexed_last, lift_length by apply lift_indexed. Qed.

Lemma up_to_lift k L : up_to k (lift L) = lift (firstn k L).
Proof.
  induction L as [|e L IH] using rev_ind; [now rewrite firstn_nil|]. rewrite lift_snoc.
  cbn [up_to model_entry index Nat.add].
  destruct (Nat.leb_spec (S (length L)) k).
  - rewrite firstn_all2, lift_snoc by (rewrite app_length; cbn; lia). easy.
  - rewrite firstn_app. replace (k - length L) with 0 by lia. now rewrite app_nil_r.
Qed.

Lemma put_lift k L e : k <= length L -> put (lift L) (model_entry (S k) e) = lift (firstn k L ++ [e]).
Proof. intros. unfold put. cbn. now rewrite Nat.sub_0_r, up_to_lift, lift_snoc, firstn_length_le. Qed.

Lemma model_entry_injective i j a b : model_entry i a = model_entry j b -> a = b.
Proof. intros H%(f_equal command). now apply entry_code_injective. Qed.

Lemma lift_injective a : forall b, lift a = lift b -> a = b.
Proof.
  induction a as [|x a IH] using rev_ind; intros b; destruct b as [|y b _] using rev_ind; rewrite ?lift_snoc; try easy.
  intros H. f_equal; [apply IH; now injection H|]. f_equal. eapply model_entry_injective.
  exact (f_equal (hd (model_entry 0 x)) H).
Qed.

Lemma holds_lift L k t : holds (lift L) k t = true <-> k <= length L /\ last_term (lift (firstn k L)) = t.
Proof. unfold holds. rewrite andb_true_iff, !Nat.eqb_eq, up_to_lift, lift_last_index, firstn_length. lia. Qed.

Lemma term_at_entry L k e : nth_error L k = Some e -> last_term (lift (firstn (S k) L)) = EntryMeta_term (meta e).
Proof. intros ->%firstn_next. now rewrite lift_snoc. Qed.

Lemma holds_app L more k t : k <= length L -> holds (lift (L ++ more)) k t = holds (lift L) k t.
Proof.
  intros. unfold holds. rewrite !up_to_lift, firstn_app. replace (k - length L) with 0 by lia. now rewrite app_nil_r.
Qed.

Lemma slice_next i n L e : nth_error L (i + n) = Some e -> slice i (S n) L = slice i n L ++ [e].
Proof. intros. apply firstn_next. now rewrite nth_error_skipn. Qed.

Lemma slice_length i n L : i + n <= length L -> length (slice i n L) = n.
Proof. unfold slice. rewrite firstn_length, skipn_length. lia. Qed.

(** * Configuration entries *)

Lemma changes_app a : forall i b, changes_after i (a ++ b) = changes_after i a ++ changes_after (i + size a) b.
Proof.
  induction a as [|e a IH]; intros i b; cbn [app changes_after]; [now rewrite N.add_0_r|].
  rewrite IH, app_assoc. do 2 f_equal. unfold size. cbn [length]. lia.
Qed.

Lemma changes_bounds L : forall i, Forall (fun c => i < ConfigurationEntry_index c <= i + size L)%N (changes_after i L).
Proof.
  unfold size. induction L as [|e L IH]; intros i; cbn [changes_after length]; [easy|]. apply Forall_app. split.
  - destruct (members e); repeat constructor; cbn; lia.
  - generalize (IH (i + 1)%N). apply Forall_impl. lia.
Qed.

Definition change_at (i : N) changes :=
  option_map ConfigurationEntry_configuration (find (fun c => ConfigurationEntry_index c =? i)%N changes).

Lemma change_at_entry L : forall i j e, nth_error L j = Some e ->
  change_at (i + N.of_nat j + 1) (changes_after i L) = members e.
Proof.
  unfold change_at. induction L as [|a L IH]; intros i [|j] e H; try easy; cbn [changes_after].
  - injection H as ->. rewrite N.add_0_r. destruct (members e); cbn; [now rewrite N.eqb_refl|].
    destruct (find _ _) eqn:Hfound; [|easy]. apply find_some in Hfound as [Hin ?%N.eqb_eq].
    apply (proj1 (Forall_forall _ _) (changes_bounds _ _)) in Hin. lia.
  - rewrite <- (IH (i + 1)%N j e H). replace (i + 1 + N.of_nat j)%N with (i + N.of_nat (S j))%N by lia.
    destruct (members a); [|easy]. cbn [app find ConfigurationEntry_index].
    destruct (N.eqb_spec (i + 1) (i + N.of_nat (S j) + 1)); [lia | easy].
Qed.

Lemma attach_same L changes : forall i,
  (forall j e, nth_error L j = Some e -> change_at (i + N.of_nat j + 1) changes = members e) ->
    attach i (map meta L) changes = L.
Proof.
  induction L as [|[m c] L IH]; intros i H; [easy|]. cbn [map attach meta]. f_equal.
  - f_equal. specialize (H 0 _ eq_refl). now rewrite N.add_0_r in H.
  - apply IH. intros j e Hj. rewrite <- (H (S j) e Hj). f_equal. lia.
Qed.

Lemma attach_nth metas changes : forall i j m, nth_error metas j = Some m ->
  nth_error (attach i metas changes) j = Some (Build_full_entry m (change_at (i + N.of_nat j + 1) changes)).
Proof.
  induction metas as [|a metas IH]; intros i [|j] m H; try easy; cbn [attach nth_error].
  - injection H as ->. now rewrite N.add_0_r.
  - rewrite (IH _ _ _ H). do 3 f_equal. lia.
Qed.

Lemma attach_length metas changes : forall i, length (attach i metas changes) = length metas.
Proof. induction metas; cbn; auto. Qed.

Lemma plain_log_injective o L o' L' : plain_log o L = plain_log o' L' -> o = o' /\ L = L'.
Proof.
  intros [= Hmetas -> Hchanges]. split; [easy|].
  rewrite <- (attach_same L _ 0 (change_at_entry L 0)), <- (attach_same L' _ 0 (change_at_entry L' 0)). congruence.
Qed.

(* A write or a message that has the configurations of its entries stands for these entries. *)
Lemma attach_slice o L (i : N) n test : (forall c, i < ConfigurationEntry_index c <= i + n -> test c = true) ->
  attach i (map meta (slice i n L)) (filter test (Log_configurations_ (plain_log o L))) = slice i n L.
Proof.
  intros Htest. apply attach_same. intros j e [Hj He]%nth_error_firstn. rewrite nth_error_skipn in He.
  rewrite <- (change_at_entry L 0 _ _ He). replace (0 + N.of_nat (i + j))%N with (i + N.of_nat j)%N by lia.
  transitivity (change_at (i + N.of_nat j + 1) (Log_configurations_ (plain_log o L))); unfold change_at.
  - f_equal. induction (Log_configurations_ _) as [|c l IH]; [easy|]. cbn [filter find].
    destruct (N.eqb_spec (ConfigurationEntry_index c) (i + N.of_nat j + 1)) as [Hc|Hc].
    + rewrite Htest by lia. cbn. now rewrite Hc, N.eqb_refl.
    + apply N.eqb_neq in Hc. destruct (test c); cbn; now rewrite ?Hc.
  - cbn [plain_log Log_configurations_ find ConfigurationEntry_index]. destruct (N.eqb_spec 0 (i + N.of_nat j + 1));
      [lia | easy].
Qed.

(* The log has the founders' configuration, or a later one. A node that has just joined has neither. *)
Definition is_configured (l : Log) := Log_configurations_ l <> [mk_ConfigurationEntry 0 Configuration_default].

Lemma configured_app o L more : is_configured (plain_log o L) -> is_configured (plain_log o (L ++ more)).
Proof.
  unfold is_configured. cbn. rewrite changes_app. intros H [= -> [Hnone _]%app_eq_nil]. now rewrite Hnone in H.
Qed.

Lemma newest_change_agrees founding o L : well_formed founding -> o = founding \/ o = Configuration_default ->
  Forall good_entry L -> is_configured (plain_log o L) -> let c := newest_change o L in
  well_formed (ConfigurationEntry_configuration c) /\
  last_config (model_config founding) (lift L) =
  (N.to_nat (ConfigurationEntry_index c), model_config (ConfigurationEntry_configuration c)).
Proof.
  intros Hfounding Ho. unfold newest_change, last_change, is_configured.
  cbn [items origin plain_log Log_configurations_].
  induction L as [|e L IH] using rev_ind; [now destruct Ho as [-> | ->]|]. intros [HL He%Forall_inv]%Forall_app.
  rewrite changes_app, lift_snoc. unfold good_entry in He. cbn [changes_after last_config model_entry change index].
  destruct (members e); cbn [app option_map]; [|rewrite app_nil_r; auto]. rewrite last_last. intros _. split; [easy|].
  f_equal. unfold size. cbn [ConfigurationEntry_index]. lia.
Qed.
