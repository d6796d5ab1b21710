(* Every configuration that the core comes_after from another may follow it in the model. *)
From Lockstep Require Export Sets.

Definition succeeds (old new : Configuration) := well_formed new /\ may_follow (model_config old) (model_config new) =
  true.
Definition has (s : list NodeId) id := existsb (NodeId_eqb id) s.
Definition missing (a b : list NodeId) := count (fun id => negb (has b id)) a.

Lemma has_iff s id : has s id = true <-> In id s.
Proof. unfold has. rewrite existsb_exists. setoid_rewrite NodeId_eqb_eq. split; [now intros (? & ? & ->) | eauto]. Qed.

Lemma sorted_equal a : StronglySorted precedes a -> forall b, StronglySorted precedes b ->
  (forall x, In x a <-> In x b) -> a = b.
Proof.
  induction 1 as [|x a _ IH Hx]; intros [|y b] Hb Hsame; try easy.
  - destruct (Hsame y) as [_ []]. now left.
  - destruct (Hsame x) as [[] _]. now left.
  - apply StronglySorted_inv in Hb as [Hb Hy]. rewrite Forall_forall in Hx, Hy. assert (x = y) as <-.
    { destruct (Hsame x) as [[|Hxb] _], (Hsame y) as [_ [|Hya]]; cbn; auto.
      destruct (precedes_irreflexive x). eauto using precedes_trans. }
    f_equal. apply IH; [easy|]. intros z. pose proof (precedes_irreflexive x). specialize (Hsame z). cbn in Hsame.
    specialize (Hx z). specialize (Hy z). intuition (subst; tauto).
Qed.

Lemma sorted_filter test l : StronglySorted precedes l -> StronglySorted precedes (filter test l).
Proof.
  induction 1 as [|a l _ IH Ha]; cbn; [constructor|]. destruct (test a); [|easy]. constructor; [easy|].
  revert Ha. apply incl_Forall, incl_filter.
Qed.

Lemma none_fails {A} test (l : list A) : count (fun a => negb (test a)) l = 0 -> filter test l = l.
Proof. unfold count. induction l as [|a l IH]; cbn; [easy|]. destruct (test a); [|easy]. intros. f_equal. auto. Qed.

Lemma one_fails test l : count (fun a => negb (test a)) l = 1 ->
  adds_one (map number (filter test l)) (map number l) = true.
Proof.
  unfold count. induction l as [|a l IH]; [easy|]. cbn [filter]. destruct (test a); cbn [negb length map].
  - intros H. cbn [adds_one]. now rewrite IH, Nat.eqb_refl, orb_true_r.
  - intros [= ->%none_fails]. destruct l; [easy|]. cbn [map adds_one]. apply orb_true_iff. left. now apply equal_true.
Qed.

Lemma is_part a b : StronglySorted precedes a -> StronglySorted precedes b -> missing a b = 0 -> a = filter (has a) b.
Proof.
  intros Ha Hb Hall%none_fails. apply sorted_equal; auto using sorted_filter. intros x. rewrite filter_In, has_iff.
  split; [|easy]. intros Hx. split; [|easy]. rewrite <- Hall in Hx. now apply filter_In in Hx as [_ ?%has_iff].
Qed.

Lemma differ_by_one a b : StronglySorted precedes a -> StronglySorted precedes b -> missing a b + missing b a <= 1 ->
  a = b \/ adds_one (map number a) (map number b) = true \/ adds_one (map number b) (map number a) = true.
Proof.
  intros Ha Hb Hsum. destruct (missing a b) eqn:Hab, (missing b a) eqn:Hba; try lia.
  - left. rewrite (is_part a b) by easy. now apply none_fails.
  - right. left. rewrite (is_part a b) at 1 by easy. apply one_fails. fold (missing b a). lia.
  - right. right. rewrite (is_part b a) at 1 by easy. apply one_fails. fold (missing a b). lia.
Qed.

Lemma missing_snoc past id b (found : bool) : (found = true -> In id b) ->
  missing (past ++ [id]) b <= missing past b + N.to_nat (if found then 0 else 1)%N.
Proof.
  unfold missing. rewrite count_app, count_one, <- has_iff. destruct found; [intros ->|destruct has]; cbn; auto; lia.
Qed.

#[export] Instance difference_spec : Spec SymmetricDifference (forall a b, post (SymmetricDifference a b) (fun n : N =>
  missing (NodeSet_ids_ a) (NodeSet_ids_ b) + missing (NodeSet_ids_ b) (NodeSet_ids_ a) <= n)).
Proof.
  intros [a] [b]. start. run. cbn [NodeSet_ids_]. loop_over (fun past (n : N) => missing past b <= n).
  3: loop_over (fun past (n : N) => missing a b + missing past a <= n).
  all: try match goal with H : _ = true -> _ |- context [missing (?p ++ _)] =>
         apply (missing_snoc p) in H; cbn [NodeSet_ids_] in H end.
  all: change (missing [] b) with 0; change (missing [] a) with 0; lia.
Qed.

Definition same_voters (a b : Configuration) :=
  Configuration_voters b = Configuration_voters a /\ Configuration_outgoing_voters b = Configuration_outgoing_voters a.

#[export] Instance forget_spec : Spec ForgetWhoHasLeft (forall c, post (ForgetWhoHasLeft c) (same_voters c)).
Proof. start. now run. Qed.

#[export] Instance set_address_spec : Spec SetAddress (forall a c, post (SetAddress a c) (same_voters c)).
Proof. start. now run. Qed.

Definition edited (a b : Configuration) :=
  (is_sorted (Configuration_voters a) -> is_sorted (Configuration_voters b)) /\
  Configuration_outgoing_voters b = Configuration_outgoing_voters a.

#[export] Instance apply_change_spec : Spec ApplyChange (forall wish c, post (ApplyChange wish c) (edited c)).
Proof. intros wish c. unfold ApplyChange, MakeLearner. run; unfold edited; cbn in *; auto. Qed.

#[export] Instance apply_changes_spec : Spec ApplyChanges (forall wishes c, post (ApplyChanges wishes c) (fun r =>
  edited c (snd r) /\ (fst r = true -> NodeSet_ids_ (Configuration_voters (snd r)) <> []))).
Proof.
  intros wishes c. start. run. loop (edited c); unfold edited, same_voters in *; try easy; try intuition congruence.
  intros _ Hnone. unfold NodeSet_empty in *. now rewrite Hnone in *.
Qed.

Lemma same_follows old new : Configuration_voters new = Configuration_voters old \/
  Configuration_outgoing_voters new = Configuration_voters old ->
    may_follow (model_config old) (model_config new) = true.
Proof.
  unfold may_follow. cbn [model_config voters outgoing]. rewrite !orb_true_iff, !equal_true. intros [-> | ->]; auto.
Qed.

Definition comes_after (old : Configuration) (r : option Configuration) := forall new, r = Some new ->
  well_formed old ->
  succeeds old new.

#[export] Instance leave_joint_spec : Spec LeaveJoint (forall c, post (LeaveJoint c) (comes_after c)).
Proof.
  intros c. start. run; [easy|]. loop (fun to => Configuration_voters to = Configuration_voters c); try easy.
  intros new [= <-] Hold. unfold same_voters in *. cbn in *. split; [unfold well_formed in * | apply same_follows];
    intuition congruence.
Qed.

#[export] Instance enter_joint_spec :
  Spec EnterJoint (forall c wishes auto, post (EnterJoint c wishes auto) (comes_after c)).
Proof.
  start. run; try easy. intros new [= <-] []. unfold edited in *. cbn in *.
  split; [split | apply same_follows]; cbn; tauto.
Qed.

#[export] Instance apply_simple_spec : Spec ApplySimple (forall c wishes, post (ApplySimple c wishes) (comes_after c)).
Proof.
  intros c wishes. start. run; try easy. intros new [= ->] [Hsorted _]. unfold edited in *. split; [split; tauto|].
  unfold may_follow. cbn [model_config voters outgoing]. rewrite !orb_true_iff, !equal_true. unfold numbers.
  destruct (differ_by_one (NodeSet_ids_ (Configuration_voters c)) (NodeSet_ids_ (Configuration_voters new))) as [->|];
    unfold is_sorted in *; try tauto. lia.
Qed.

#[export] Instance next_members_spec : Spec NextMembers (forall c wish, post (NextMembers c wish) (comes_after c)).
Proof. start. run. Qed.

Lemma comes_after_same old a b : comes_after old (Some a) -> same_voters a b -> comes_after old (Some b).
Proof.
  intros Ha [Hin Hout] new [= <-] Hold. specialize (Ha a eq_refl Hold). unfold succeeds, well_formed, model_config in *.
  now rewrite Hin, Hout.
Qed.

#[export] Instance next_configuration_spec :
  Spec NextConfiguration (forall c wish, post (NextConfiguration c wish) (comes_after c)).
Proof.
  intros c wish. start. run. loop (comes_after c).
  all: match goal with H : same_voters (content _ ?o) _ |- _ => destruct o; [eapply comes_after_same;
    eassumption | easy] end.
Qed.

(** * The sets stay sorted, too *)

Definition derives (old : Configuration) (r : option Configuration) := forall new, r = Some new -> well_formed old ->
  tidy old -> succeeds old new /\ tidy new.

Lemma derives_tidily c m (P : Prop) : post m (comes_after c) ->
  (tidy c -> safe m (fun r => match r with Some next => tidy next | None => P end)) -> post m (derives c).
Proof. destruct m; try easy. intros Hfollows Htidy new -> ? ?. split; [now apply Hfollows | now apply Htidy]. Qed.

#[export] Instance left_joint_spec : Spec LeaveJoint (forall c, post (LeaveJoint c) (derives c)).
Proof. intros c. exact (derives_tidily _ _ _ (leave_joint_spec c) (leave_joint_total c)). Qed.

#[export] Instance changed_spec : Spec NextConfiguration (forall c wish, post (NextConfiguration c wish) (derives c)).
Proof.
  intros c wish. exact (derives_tidily _ _ _ (next_configuration_spec c wish) (next_configuration_total c wish)).
Qed.
