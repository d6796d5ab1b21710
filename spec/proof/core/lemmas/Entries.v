(* A log of the core as the list of all its entries, even the compacted ones, and as a log of the model. *)
From Lockstep Require Export Sets.

Definition model_entry (i : nat) (e : full_entry) :=
  Build_entry i (EntryMeta_term (meta e)) (entry_code e) (option_map model_config (members e)).

(* Returns the entries after index i in the model's order, newest first. *)
Fixpoint lift_after (i : nat) (L : list full_entry) : entries :=
  match L with [] => [] | e :: later => lift_after (S i) later ++ [model_entry (S i) e] end.
Notation lift := (lift_after 0).

Definition slice (i n : nat) (L : list full_entry) := firstn n (skipn i L).

Definition good_entry (e : full_entry) :=
  match members e with
  | Some c => EntryMeta_kind (meta e) = EntryKind_kConfiguration /\ well_formed c /\ tidy c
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

(** * The end of a list of entries *)

Definition term_of (K : list full_entry) := last (map (fun e => EntryMeta_term (meta e)) K) 0%N.
Definition position (K : list full_entry) := mk_LogPosition (size K) (term_of K).
Definition change_of o K := last (changes_after 0 K) (mk_ConfigurationEntry 0 o).

Lemma term_of_lift K : N.to_nat (term_of K) = last_term (lift K).
Proof.
  destruct K using rev_ind; [easy|]. unfold term_of. rewrite map_app, lift_snoc. cbn [map]. now rewrite last_last.
Qed.

Lemma change_of_app o a b : change_of o (a ++ b) = last (changes_after (size a) b) (change_of o a).
Proof. unfold change_of. now rewrite changes_app, last_app. Qed.

Lemma change_of_bound o K : (ConfigurationEntry_index (change_of o K) <= size K)%N.
Proof.
  unfold change_of. pose proof (changes_bounds K 0) as H. destruct (changes_after 0 K) as [|c l _] using rev_ind;
    [cbn; lia|].
  rewrite last_last. now apply Forall_app in H as [_ []%Forall_inv].
Qed.

Lemma lift_prefix K L : lift K << lift L -> K = firstn (length K) L.
Proof.
  intros H. apply lift_injective. now rewrite <- up_to_lift, <- (lift_length K 0), up_to_length
    by auto using lift_indexed.
Qed.

Lemma holds_position K L : lift K << lift L -> holds (lift L) (size K) (term_of K) = true.
Proof. rewrite size_length, term_of_lift, <- (lift_length K 0). apply prefix_holds, lift_indexed. Qed.

Class Founded := { founding : Configuration; founding_well_formed : well_formed founding; founding_tidy :
  tidy founding }.

(* A log begins with the founders' configuration, or with none if its node has joined later. *)
Definition is_origin {founded : Founded} o := o = founding \/ o = Configuration_default.
Definition describes {founded : Founded} p c K := p = position K /\ exists o, is_origin o /\ c = change_of o K.

Lemma change_agrees {founded : Founded} o L : is_origin o -> Forall good_entry L -> let c := change_of o L in
  c <> mk_ConfigurationEntry 0 Configuration_default -> well_formed (ConfigurationEntry_configuration c) /\
  last_config (model_config founding) (lift L) =
  (N.to_nat (ConfigurationEntry_index c), model_config (ConfigurationEntry_configuration c)).
Proof.
  intros Ho. pose proof founding_well_formed. unfold change_of.
  induction L as [|e L IH] using rev_ind; [now destruct Ho as [-> | ->]|]. intros [HL He%Forall_inv]%Forall_app.
  rewrite changes_app, lift_snoc. unfold good_entry in He. cbn [changes_after last_config model_entry change index].
  destruct (members e); cbn [app option_map]; [|rewrite app_nil_r; auto]. rewrite last_last. intros _. split; [easy|].
  f_equal. unfold size. cbn [ConfigurationEntry_index]. lia.
Qed.

Lemma changes_tidy L : Forall good_entry L -> forall i, tidy_entries (changes_after i L).
Proof.
  unfold good_entry. induction 1 as [|e L He]; intros i; cbn; [easy|].
  destruct (members e); cbn; [constructor; [apply He|]|]; auto.
Qed.

Lemma change_tidy {founded : Founded} o L : is_origin o -> Forall good_entry L ->
  tidy (ConfigurationEntry_configuration (change_of o L)).
Proof.
  intros Ho H%(fun H => changes_tidy L H 0). unfold change_of. destruct (changes_after 0 L) as [|c l _] using rev_ind.
  - destruct Ho as [-> | ->]; [exact founding_tidy | repeat constructor].
  - rewrite last_last. now apply Forall_app in H as [_ ?%Forall_inv].
Qed.

(** * The core's log *)

(* What the proof knows beyond the core's State. It changes only when a snapshot is taken or installed. *)
Class Ghost := {
  first_members : Configuration;  (* The configuration before the first entry. *)
  covered : list full_entry;      (* The entries of the core's snapshot. *)
  base : N;                       (* The log is compacted up to this index. *)
  shadow : full_log;              (* The log on the disk before an installation that the core has not heard of. *)
  base_covered : base <= length covered }.

Section Logs.
Context {ghost : Ghost}.

Definition fits L := exists K, L = covered ++ K.
Definition newest_change L := change_of first_members L.
Definition core_log (L : list full_entry) :=
  mk_Log (mk_LogPosition base (term_of (firstn base covered))) (map meta (skipn base L))
    (change_of first_members (firstn base covered) :: changes_after base (skipn base L)).
Definition shows (l : Log) L := l = core_log L /\ fits L.

Lemma fits_bounds L : fits L -> base <= length covered <= length L.
Proof. intros [K ->]. pose proof base_covered. rewrite app_length. lia. Qed.

Lemma fits_first L k : fits L -> k <= length covered -> firstn k covered = firstn k L.
Proof. intros [K ->] ?. rewrite firstn_app. replace (k - _) with 0 by lia. now rewrite app_nil_r. Qed.

Lemma fits_app L more : fits L -> fits (L ++ more).
Proof. intros [K ->]. exists (K ++ more). now rewrite app_assoc. Qed.

Lemma fits_firstn L k : fits L -> length covered <= k -> fits (firstn k L).
Proof. intros [K ->] ?. rewrite firstn_app, firstn_all2 by easy. now eexists. Qed.

Lemma size_base L : fits L -> size (firstn base L) = base.
Proof. intros ?%fits_bounds. unfold size. rewrite firstn_length. lia. Qed.

Lemma core_log_compacted L : fits L -> core_log L = compacted base (Build_full_log first_members L).
Proof.
  intros H. unfold core_log. rewrite (fits_first L base H base_covered). rewrite <- (size_base L H) at 1. reflexivity.
Qed.

Lemma shows_once l L K : shows l L -> shows l K -> L = K.
Proof.
  intros [-> HL] [[= Hmetas Hchanges] HK]. rewrite <- (firstn_skipn base L), <- (firstn_skipn base K).
  rewrite <- (fits_first L), <- (fits_first K) by auto using base_covered. f_equal.
  rewrite <- (attach_same (skipn _ L) _ base (change_at_entry _ base)),
    <- (attach_same (skipn _ K) _ base (change_at_entry _ base)). congruence.
Qed.

Lemma core_log_app L more : base <= length L -> core_log (L ++ more) =
  mk_Log (Log_base_ (core_log L)) (Log_entries_ (core_log L) ++ map meta more)
    (Log_configurations_ (core_log L) ++ changes_after (size L) more).
Proof.
  intros. unfold core_log. rewrite skipn_app. replace (base - length L) with 0 by lia. rewrite map_app, changes_app.
  cbn. do 4 f_equal. unfold size. rewrite skipn_length. lia.
Qed.

Lemma last_configuration L d : fits L -> last (Log_configurations_ (core_log L)) d = newest_change L.
Proof.
  intros H. unfold newest_change. rewrite <- (firstn_skipn base L) at 2.
  rewrite change_of_app, size_base, <- fits_first by auto using base_covered. apply (last_app [_]).
Qed.

Lemma first_configuration : (ConfigurationEntry_index (change_of first_members (firstn base covered)) <= base)%N.
Proof. rewrite <- (size_base covered) at 2; [apply change_of_bound | exists []; now rewrite app_nil_r]. Qed.

Lemma log_tidy {founded : Founded} L : is_origin first_members -> fits L -> Forall good_entry L ->
  tidy_entries (Log_configurations_ (core_log L)).
Proof.
  intros ? HL ?. constructor; [|now apply changes_tidy, Forall_skipn]. rewrite (fits_first L _ HL base_covered).
  now apply change_tidy, Forall_firstn.
Qed.

(* The configurations up to index k come first. *)
Lemma split_configurations L (k : N) : base <= k <= length L -> let kept :=
  Log_configurations_ (core_log (firstn k L)) in
  Log_configurations_ (core_log L) = kept ++ changes_after k (skipn k L) /\
  Forall (fun c => ConfigurationEntry_index c <= k)%N kept /\
  Forall (fun c => k < ConfigurationEntry_index c)%N (changes_after k (skipn k L)).
Proof.
  intros Hk. assert (Hsize : size (firstn k L) = k) by (unfold size; rewrite firstn_length; lia). repeat split.
  - rewrite <- (firstn_skipn k L) at 1. now rewrite core_log_app, Hsize by (unfold size in *; lia).
  - pose proof first_configuration. constructor; [lia|]. eapply Forall_impl, changes_bounds. cbv beta. unfold size in *.
    rewrite skipn_length. lia.
  - eapply Forall_impl, changes_bounds. cbv beta. lia.
Qed.

(* A write or a message that has the configurations of its entries stands for these entries. *)
Lemma attach_slice L (i : N) n test : (base <= i)%N ->
  (forall c, i < ConfigurationEntry_index c <= i + n -> test c = true) ->
  attach i (map meta (slice i n L)) (filter test (Log_configurations_ (core_log L))) = slice i n L.
Proof.
  intros Hi Htest. apply attach_same. intros j e [Hj He]%nth_error_firstn. rewrite nth_error_skipn in He.
  replace (i + j) with (base + (i - base + j)) in He by lia. rewrite <- nth_error_skipn in He.
  rewrite <- (change_at_entry _ base _ _ He). replace (base + N.of_nat _)%N with (i + N.of_nat j)%N by lia.
  transitivity (change_at (i + N.of_nat j + 1) (Log_configurations_ (core_log L))); unfold change_at.
  - f_equal. induction (Log_configurations_ _) as [|c l IH]; [easy|]. cbn [filter find].
    destruct (N.eqb_spec (ConfigurationEntry_index c) (i + N.of_nat j + 1)) as [Hc|Hc].
    + rewrite Htest by lia. cbn. now rewrite Hc, N.eqb_refl.
    + apply N.eqb_neq in Hc. destruct (test c); cbn; now rewrite ?Hc.
  - cbn [core_log Log_configurations_ find]. pose proof first_configuration. now rewrite (proj2 (N.eqb_neq _ _)) by lia.
Qed.

(* The log has the founders' configuration, or a later one. A node that has just joined has neither. *)
Definition is_configured (l : Log) := Log_configurations_ l <> [mk_ConfigurationEntry 0 Configuration_default].

Lemma configured_iff L : fits L ->
  is_configured (core_log L) <-> newest_change L <> mk_ConfigurationEntry 0 Configuration_default.
Proof.
  intros H. rewrite <- (last_configuration L ConfigurationEntry_default H). apply not_iff_compat.
  split; [now intros ->|].
  cbn [core_log Log_configurations_]. pose proof (changes_bounds (skipn base L) base) as Hbounds.
  destruct (changes_after _ _) as [|c l _] using rev_ind; [cbn; congruence|]. rewrite app_comm_cons, last_last.
  intros ->.
  apply Forall_app in Hbounds as [_ Hlast%Forall_inv]. cbn in Hlast. lia.
Qed.

Lemma configured_app L more : fits L -> is_configured (core_log L) -> is_configured (core_log (L ++ more)).
Proof.
  intros ?%fits_bounds. unfold is_configured. rewrite core_log_app by lia. cbn.
  intros Hold [= Hfirst [Hnone _]%app_eq_nil].
  now rewrite Hfirst, Hnone in Hold.
Qed.

End Logs.

#[export] Hint Resolve fits_app : core.
