(* Weakest preconditions, and what the operations of Library.v guarantee if they return. *)
From Coq Require Export Lia Sorted.
From Lockstep Require Export Library.

#[export] Set Default Proof Using "All".

Coercion N.to_nat : N >-> nat.

(* [post m Q] says that Q holds of the result of m, if m has one. *)
Definition wp {R} (r : R) (P : R -> Prop) := P r.
Definition if_done {A} (Q : A -> Prop) (m : outcome A) := match m with Done a => Q a | _ => True end.
Notation post m Q := (wp m (if_done Q)).

Lemma wp_weaken {R} (r : R) (P Q : R -> Prop) : wp r P -> (forall a, P a -> Q a) -> wp r Q.
Proof. unfold wp. auto. Qed.

Lemma post_weaken {A} m (P Q : A -> Prop) : post m P -> (forall a, P a -> Q a) -> post m Q.
Proof. destruct m; cbn; auto. Qed.

Lemma post_any {A} m (Q : A -> Prop) : (forall a, Q a) -> post m Q.
Proof. destruct m; cbn; auto. Qed.

Lemma wp_any {R} (r : R) (P : R -> Prop) : (forall a, P a) -> wp r P.
Proof. unfold wp. auto. Qed.

Lemma wp_value {R} (r : R) (P : R -> Prop) : P r -> wp r P.
Proof. auto. Qed.

Lemma post_done {A} (a : A) (Q : A -> Prop) : Q a -> post (Done a) Q.
Proof. auto. Qed.

Lemma post_bind {A B} m (k : A -> outcome B) Q : post m (fun a => post (k a) Q) -> post (bind m k) Q.
Proof. now destruct m. Qed.

Lemma wp_if {R} (c : bool) (a b : R) P : (c = true -> wp a P) -> (c = false -> wp b P) -> wp (if c then a else b) P.
Proof. destruct c; auto. Qed.

Lemma wp_for_each {A S R} (I : list A -> S -> Prop) items s body (rest : S -> R) P :
  I [] s ->
  (forall past a future s k, items = past ++ a :: future -> I past s ->
     (forall z, I (past ++ [a]) z -> wp (k z) P) -> wp (body a s k) P) ->
  (forall s, I items s -> wp (rest s) P) -> wp (for_each items s body rest) P.
Proof.
  intros Hfirst Hbody Hrest.
  enough (forall future past s, items = past ++ future -> I past s -> wp (for_each future s body rest) P) by
    (apply (H items []); auto).
  induction future as [|a future IH]; intros past z Hitems Hz; cbn [for_each].
  - rewrite app_nil_r in Hitems. subst. auto.
  - eapply Hbody; eauto. intros y. apply IH. now rewrite <- app_assoc.
Qed.

Lemma post_repeat {S R} (I : S -> Prop) s body (Q : R -> Prop) :
  I s -> (forall s k, I s -> (forall z, I z -> post (k z) Q) -> post (body s k) Q) -> post (repeat_until_exit s body) Q.
Proof.
  intros Hs Hbody. unfold repeat_until_exit. generalize 66. intros n.
  assert (Hrest : forall z, I z -> post ((fun _ : S => Undefined) z) Q) by easy. revert s Hs Hrest.
  generalize (fun _ : S => @Undefined R). induction n as [|n IH]; intros rest s Hs Hrest; cbn [turns]; auto.
Qed.

Lemma fuel_of_loops {S R} : exists n, (2 ^ N.of_nat n = 4 * 18446744073709551616)%N /\
  @repeat_until_exit S R = fun s body => turns n body s (fun _ => Undefined).
Proof. exists 66. split; [now vm_compute | unfold repeat_until_exit; reflexivity]. Qed.

Lemma post_erase_if {A S} (I : S -> Prop) (l : list A) s test (Q : list A * S -> Prop) :
  I s -> (forall a s, I s -> post (test a s) (fun r => I (snd r))) ->
  (forall kept s, incl kept l /\ I s -> Q (kept, s)) ->
  post (erase_if_changing l s test) Q.
Proof.
  intros Hs Htest HQ. apply post_weaken with (P := fun r => incl (fst r) l /\ I (snd r)); [|intros []; auto].
  clear HQ. revert s Hs. induction l as [|a l IH]; intros s Hs; [easy|]. cbn [erase_if_changing]. apply post_bind.
  eapply post_weaken; [now apply Htest|]. intros [erased z] Hz. apply post_bind.
  eapply post_weaken; [now apply IH|]. intros [] []. destruct erased; cbn; auto using incl_tl, incl_cons, in_eq.
Qed.

(** * Operations that may fail *)

Lemma post_guarded {A} (c : bool) (a : A) failure (Q : A -> Prop) :
  post failure Q -> (c = true -> Q a) -> post (if c then Done a else failure) Q.
Proof. destruct c; cbn; auto. Qed.

Section Operations.
Context {A : Type}.
Implicit Type l : list A.

Lemma post_value_of (o : option A) (Q : A -> Prop) : (forall a, o = Some a -> Q a) -> post (value_of o) Q.
Proof. destruct o; cbn; auto. Qed.

Lemma post_advance l i d (Q : N -> Prop) : Q (Z.to_N (Z.of_N i + d)) -> post (advance l i d) Q.
Proof. intros. unfold advance. now apply post_guarded. Qed.

Lemma post_erase l i j (Q : list A -> Prop) :
  ((i <=? j)%N && (j <=? size l)%N = true -> Q (take i l ++ drop j l)) -> post (erase l i j) Q.
Proof. intros. unfold erase. now apply post_guarded. Qed.

Lemma post_insert l i a (Q : list A -> Prop) : Q (take i l ++ a :: drop i l) -> post (insert l i a) Q.
Proof. intros. unfold insert. now apply post_guarded. Qed.

(** * Lists *)

Lemma size_length l : N.to_nat (size l) = length l.
Proof. apply Nat2N.id. Qed.

Lemma last_app (a b : list A) d : last (a ++ b) d = last b (last a d).
Proof. destruct b using rev_ind; [now rewrite app_nil_r | now rewrite app_assoc, !last_last]. Qed.

Lemma firstn_next l : forall k a, nth_error l k = Some a -> firstn (S k) l = firstn k l ++ [a].
Proof. induction l as [|b l IH]; intros [|k] a H; try easy; [now injection H as -> | cbn; f_equal; now apply IH]. Qed.

Lemma skipn_next l : forall k a, nth_error l k = Some a -> skipn k l = a :: skipn (S k) l.
Proof. induction l as [|b l IH]; intros [|k] a H; try easy; [now injection H as -> | now apply IH]. Qed.

Lemma nth_error_skipn l : forall i j, nth_error (skipn i l) j = nth_error l (i + j).
Proof. induction l; intros [|i] j; cbn; auto. now destruct j. Qed.

Lemma nth_error_firstn l : forall n j a, nth_error (firstn n l) j = Some a -> j < n /\ nth_error l j = Some a.
Proof. induction l as [|b l IH]; intros [|n] [|j] a H; try easy; [|apply IH in H as []]; split; auto; lia. Qed.

Lemma firstn_add l : forall i n, firstn (i + n) l = firstn i l ++ firstn n (skipn i l).
Proof. induction l; intros [|i] n; cbn; auto using f_equal. now rewrite firstn_nil. Qed.

Lemma skipn_add l : forall i n, skipn n (skipn i l) = skipn (i + n) l.
Proof. induction l; intros [|i] n; cbn; auto using skipn_nil. Qed.

Lemma element_exists d l i : (i < size l)%N -> nth_error l i = Some (element d l i).
Proof. unfold size. intros. apply nth_error_nth'. lia. Qed.

Lemma element_last d d' l : l <> [] -> element d l (size l - 1) = last l d'.
Proof.
  intros H. destruct (exists_last H) as (k & a & ->).
  unfold element, size. rewrite last_last, app_length. cbn [length].
  replace (N.to_nat _) with (length k) by lia. apply nth_middle.
Qed.

Lemma element_replace d l i a : (i < size l)%N -> element d (replace l i a) i = a.
Proof.
  unfold element, replace, take, size. intros. rewrite app_nth2; rewrite firstn_length_le by lia; [|lia].
  now rewrite Nat.sub_diag.
Qed.

Lemma size_replace l i a : (i < size l)%N -> size (replace l i a) = size l.
Proof.
  unfold replace, take, drop, size. intros. rewrite app_length, firstn_length. cbn [length]. rewrite skipn_length. lia.
Qed.

Lemma replace_middle (past future : list A) a b :
  replace (past ++ a :: future) (size past) b = past ++ b :: future.
Proof.
  unfold replace, take, drop. replace (N.to_nat (size past + 1)) with (S (length past)) by (unfold size; lia).
  rewrite size_length. induction past; cbn in *; congruence.
Qed.

Lemma element_middle d (past future : list A) a : element d (past ++ a :: future) (size past) = a.
Proof. unfold element. rewrite size_length. apply nth_middle. Qed.

Lemma replace_twice l i a b : (i < size l)%N -> replace (replace l i a) i b = replace l i b.
Proof.
  intros (past & future & Hl & Hi)%(element_exists a)%nth_error_split. replace i with (size past) by (unfold size; lia).
  rewrite Hl. now rewrite !replace_middle.
Qed.

Lemma split_at d l i : (i < size l)%N -> exists past future, l = past ++ element d l i :: future /\ size past = i.
Proof.
  intros Hi%(element_exists d). apply nth_error_split in Hi as (past & future & Hl & Hlength). exists past, future.
  unfold size. split; [assumption | lia].
Qed.

Lemma indexes_middle l past i future : indexes l = past ++ i :: future -> i = size past /\ (i < size l)%N.
Proof.
  unfold indexes, size. intros H. pose proof (f_equal (@length _) H) as Hlength.
  rewrite map_length, seq_length, app_length in Hlength. cbn in Hlength.
  apply (f_equal (fun k => nth (length past) k (N.of_nat 0))) in H. rewrite nth_middle, map_nth, seq_nth in H; lia.
Qed.

Lemma size_indexes l : size (indexes l) = size l.
Proof. unfold size, indexes. now rewrite map_length, seq_length. Qed.

Section Properties.
Variable P : A -> Prop.

Lemma Forall_firstn n l : Forall P l -> Forall P (firstn n l).
Proof. rewrite <- (firstn_skipn n l) at 1. now intros []%Forall_app. Qed.

Lemma Forall_skipn n l : Forall P l -> Forall P (skipn n l).
Proof. rewrite <- (firstn_skipn n l) at 1. now intros []%Forall_app. Qed.

Lemma Forall_snoc l a : Forall P l -> P a -> Forall P (l ++ [a]).
Proof. intros. apply Forall_app. auto. Qed.

Lemma Forall_erase l i j : Forall P l -> Forall P (take i l ++ drop j l).
Proof. intros. apply Forall_app. split; [now apply Forall_firstn | now apply Forall_skipn]. Qed.

Lemma Forall_insert l i j a : Forall P l -> P a -> Forall P (take i l ++ a :: drop j l).
Proof. intros. apply Forall_app. split; [now apply Forall_firstn | constructor; [|apply Forall_skipn]; assumption]. Qed.

Lemma Forall_element d l i : Forall P l -> P d \/ (i < size l)%N -> P (element d l i).
Proof.
  rewrite Forall_forall. unfold element, size. intros Hl [Hd|Hi]; [|apply Hl, nth_In; lia].
  destruct (nth_in_or_default i l d) as [| ->]; auto.
Qed.

End Properties.

Lemma find_if_splits l test : exists past future,
  l = past ++ future /\ find_if l test = size past /\ Forall (fun a => test a = false) past /\
  match future with [] => True | a :: _ => test a = true end.
Proof.
  induction l as [|a l (past & future & -> & Hi & Hpast & Hfuture)]; [now exists [], []|]. cbn [find_if].
  destruct (test a) eqn:Ha; [now exists [], (a :: past ++ future)|]. exists (a :: past), future.
  rewrite Hi. repeat split; auto. unfold size. cbn [length]. lia.
Qed.

Lemma take_app (past future : list A) : take (size past) (past ++ future) = past.
Proof. unfold take. rewrite size_length. induction past; cbn; congruence. Qed.

Lemma drop_app (past future : list A) : drop (size past) (past ++ future) = future.
Proof. unfold drop. rewrite size_length. now induction past. Qed.

Lemma size_app (a b : list A) : size (a ++ b) = (size a + size b)%N.
Proof. unfold size. rewrite app_length. lia. Qed.

Lemma find_if_finds d l test : (find_if l test < size l)%N -> find test l = Some (element d l (find_if l test)).
Proof.
  unfold size, element. induction l as [|a l IH]; cbn [find find_if length]; [lia|]. destruct (test a); [easy|].
  rewrite N2Nat.inj_succ. intros. apply IH. lia.
Qed.

End Operations.

Lemma post_fit_u64 n (Q : N -> Prop) : Q n -> post (fit_u64 n) Q.
Proof. intros. unfold fit_u64. now apply post_guarded. Qed.

Lemma post_fit_i64 z (Q : Z -> Prop) : Q z -> post (fit_i64 z) Q.
Proof. intros. unfold fit_i64. now apply post_guarded. Qed.

Lemma post_subtract a b (Q : N -> Prop) : ((b <=? a)%N = true -> Q (a - b)%N) -> post (subtract a b) Q.
Proof. intros. unfold subtract. now apply post_guarded. Qed.

Lemma post_check c (Q : unit -> Prop) : (c = true -> Q tt) -> post (check c) Q.
Proof. intros. unfold check. now apply post_guarded. Qed.

Lemma post_partition_point {A} (l : list A) test :
  post (partition_point l test) (fun i => i = find_if l (fun a => negb (test a))).
Proof. unfold partition_point. now destruct existsb. Qed.
