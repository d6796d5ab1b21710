(* [safe m Q] says that m is not Undefined, and that Q holds of its result. The tactic [go] executes such a goal.

   It works like [run], but leaves a goal for each check that it cannot prove, and enters every callee without a
   [Total]. *)
From Lockstep Require Export Execution.
Local Open Scope N_scope.

Definition defined {A} (Q : A -> Prop) (m : outcome A) := match m with Done a => Q a | Overflow => True | Undefined =>
  False end.
Notation safe m Q := (wp m (defined Q)).
Notation total m := (safe m (fun _ => True)).
Notation two_to_64 := 18446744073709551616.
Global Strategy 100 [defined].

Class Total {F} (f : F) (statement : Prop) := totality : statement.

Section Rules.
Context {A : Type}.
Implicit Types (Q : A -> Prop) (l : list A).

Lemma safe_weaken m (P : A -> Prop) Q : safe m P -> (forall a, P a -> Q a) -> safe m Q.
Proof. destruct m; cbn; auto. Qed.

Lemma safe_done a Q : Q a -> safe (Done a) Q.
Proof. auto. Qed.

Lemma safe_bind {B} (m : outcome B) k Q : safe m (fun b => safe (k b) Q) -> safe (bind m k) Q.
Proof. now destruct m. Qed.

Lemma safe_checked (c : bool) a Q : c = true -> Q a -> safe (if c then Done a else Undefined) Q.
Proof. now intros ->. Qed.

Lemma safe_fitted (c : bool) a Q : (c = true -> Q a) -> safe (if c then Done a else Overflow) Q.
Proof. destruct c; cbn; auto. Qed.

Lemma safe_value_of o Q : has_value o = true -> (forall a, o = Some a -> Q a) -> safe (value_of o) Q.
Proof. destruct o; cbn; auto. easy. Qed.

Lemma safe_turns {S} (I : S -> Prop) (m : S -> N) body Q :
  (forall s k, I s -> (forall z, I z /\ m z < m s -> safe (k z) Q) -> safe (body s k) Q) -> forall n s rest, I s ->
  (forall z, I z -> m z + 2 ^ N.of_nat n <= m s + 1 -> safe (rest z) Q) -> safe (turns n body s rest) Q.
Proof.
  intros Hbody. induction n as [|n IH]; intros s rest Hs Hrest; cbn [turns]; [now apply Hrest|].
  rewrite Nat2N.inj_succ, N.pow_succ_r' in Hrest. apply Hbody; [easy|]. intros y []. apply IH; [easy|]. intros z ? ?.
  apply IH; [easy|]. intros. apply Hrest; [easy | lia].
Qed.

(* A loop ends if each turn lowers the measure m. *)
Lemma safe_repeat {S} (I : S -> Prop) (m : S -> N) s body Q : I s /\ m s <= 2 * two_to_64 ->
  (forall s k, I s -> (forall z, I z /\ m z < m s -> safe (k z) Q) -> safe (body s k) Q) ->
    safe (repeat_until_exit s body) Q.
Proof.
  intros [Hs Hm] Hbody. destruct (@fuel_of_loops S A) as (n & Hfuel & ->). apply (safe_turns I m); [easy.. | lia].
Qed.

Lemma safe_erase_if {S} (I : S -> Prop) l s test (Q : list A * S -> Prop) :
  I s -> (forall a s, I s -> safe (test a s) (fun r => I (snd r))) ->
  (forall kept s, (forall R, StronglySorted R l -> StronglySorted R kept) /\ I s -> Q (kept, s)) ->
  wp (erase_if_changing l s test) (defined Q).
Proof.
  intros Hs Htest HQ. enough (H : match erase_if_changing l s test with
    | Done (kept, z) => incl kept l /\ (forall R, StronglySorted R l -> StronglySorted R kept) /\ I z
    | Overflow => True | Undefined => False end).
  { destruct (erase_if_changing _ _ _) as [[]| |]; try easy. now apply HQ. }
  clear HQ. revert s Hs. induction l as [|a l IH]; intros s Hs; [easy|]. cbn [erase_if_changing].
  specialize (Htest a s Hs).
  destruct (test a s) as [[erased z]| |]; try easy. specialize (IH z Htest). cbn [bind].
  destruct (erase_if_changing l z test) as [[]| |]; try easy. destruct IH as (? & ? & ?).
  destruct erased; (split; [auto using incl_tl, incl_cons, in_eq|]); (split; [|easy]); intros R []%StronglySorted_inv;
    eauto using SSorted_cons, incl_Forall.
Qed.

Lemma any_of_total l test : (forall a, In a l -> total (test a)) -> total (any_of l test).
Proof.
  induction l as [|a l IH]; [easy|]. intros H. cbn. pose proof (H a (in_eq _ _)).
  destruct (test a) as [[]| |]; try easy. apply IH. auto using in_cons.
Qed.

Lemma all_of_total l test : (forall a, In a l -> total (test a)) -> total (all_of l test).
Proof.
  induction l as [|a l IH]; [easy|]. intros H. cbn. pose proof (H a (in_eq _ _)).
  destruct (test a) as [[]| |]; try easy. apply IH. auto using in_cons.
Qed.

Lemma is_empty_size l : is_empty l = (size l =? 0).
Proof. now destruct l. Qed.

Lemma find_if_bound l test : find_if l test <= size l.
Proof. destruct (find_if_splits l test) as (a & b & -> & -> & _). rewrite size_app. lia. Qed.

Lemma size_take l i : size (take i l) = N.min i (size l).
Proof. unfold size, take. rewrite firstn_length. lia. Qed.

Lemma size_drop l i : size (drop i l) = size l - i.
Proof. unfold size, drop. rewrite skipn_length. lia. Qed.

Lemma size_snoc l a : size (l ++ [a]) = size l + 1.
Proof. apply size_app. Qed.

Lemma drop_next d l i : i < size l -> drop i l = element d l i :: drop (i + 1) l.
Proof. intros H%(element_exists d)%skipn_next. unfold drop. now rewrite N.add_1_r, N2Nat.inj_succ. Qed.

Lemma take_next d l i : i < size l -> take (i + 1) l = take i l ++ [element d l i].
Proof. intros H%(element_exists d)%firstn_next. unfold take. now rewrite N.add_1_r, N2Nat.inj_succ. Qed.

Lemma take_replace l i a : i < size l -> take (i + 1) (replace l i a) = take i l ++ [a].
Proof.
  intros (past & future & -> & <-)%(split_at a). rewrite replace_middle, take_app, <- (size_snoc past a).
  change (a :: future) with ([a] ++ future). now rewrite app_assoc, take_app.
Qed.

End Rules.

Lemma safe_fit_u64 n (Q : N -> Prop) : (n < two_to_64 -> Q n) -> safe (fit_u64 n) Q.
Proof. intros H. apply safe_fitted. now intros ?%N.ltb_lt%H. Qed.

Ltac arithmetic :=
  repeat match goal with
  | H : is_empty _ = _ |- _ => rewrite is_empty_size in H; absorb H
  | H : context [find_if ?l ?test] |- _ =>
      lazymatch goal with _ : find_if l test <= size l |- _ => fail | _ => pose proof (find_if_bound l test) end
  end;
  rewrite ?is_empty_size, ?negb_true_iff, ?andb_true_iff, ?N.ltb_lt, ?N.leb_le, ?Z.leb_le, ?N.eqb_neq;
  try lazymatch goal with |- context [size (_ ++ [_])] => rewrite size_snoc end; lia.

(* Proves a goal that is no program. Later files extend it. *)
Ltac side := first [assumption | exact I | reflexivity | arithmetic].

Ltac use_total S :=
  first [eapply safe_weaken; [eapply S|] | eapply wp_weaken; [eapply S|]];
  [normalize_goal; repeat lazymatch goal with |- _ /\ _ => split end .. | cbv beta; open; assume; continue].

Ltac call_total r P :=
  let f := head_of r in
  let T := type of r in
  first [ let S := constr:(_ : Total f _) in let statement := lazymatch type of S with Total _ ?s => s end in
          let H := fresh in pose proof (S : statement) as H; use_total H; clear H
        | is_const f; lazymatch T with outcome _ => idtac | _ => is_state T; is_function f r end; enter_callee r P
        | lazymatch T with outcome _ => fail | _ => simple apply wp_value; continue end ].

Ltac go_step :=
  lazymatch goal with
  | |- wp ?r ?P =>
      lazymatch r with
      | let x := _ in _ => step
      | join _ _ => step
      | match _ with _ => _ end => step
      | bind _ _ => simple apply safe_bind
      | Done ?a => let v := normal a in change_no_check (wp (Done v) P); simple apply safe_done; continue
      | Undefined => change False
      | for_each _ _ _ _ => fail
      | repeat_until_exit _ _ => fail
      | erase_if_changing _ _ _ => fail
      | _ =>
          let v := normal r in
          change_no_check (wp v P);
          let f := head_of v in
          let fitted _ := (apply safe_fitted; intros _; continue) in
          lazymatch f with
          | fit_u64 => simple apply safe_fit_u64; intro; continue
          | fit_u32 => fitted tt | fit_i32 => fitted tt | fit_i64 => fitted tt | to_unsigned => fitted tt
          | subtract => apply safe_checked; [|continue]
          | check => apply safe_checked; [|continue]
          | @advance => apply safe_checked; [|continue]
          | @erase => apply safe_checked; [|continue]
          | @insert => apply safe_checked; [|continue]
          | @value_of => simple apply safe_value_of; [|intro; assume; continue]
          | _ =>
              tryif (is_var f; lazymatch v with _ _ => idtac end)
              then (match goal with H : forall z, _ -> wp (f z) _ |- _ => apply H; clear H; conclude | _ =>
                call_total v P end)
              else call_total v P
          end
      end
  | |- forall _, wp _ _ => intro
  | |- _ => solve [side]
  end.

Ltac go := repeat go_step.

Ltac begin := try lazymatch goal with |- Total _ ?statement => change statement end; start.

(* These tactics apply the invariant I to the current loop. A loop without a list also needs a measure. *)
Ltac through I :=
  lazymatch goal with
  | |- wp (for_each ?items ?s ?body ?rest) ?P =>
      let l := normal items in
      change_no_check (wp (for_each l s body rest) P); apply (wp_for_each I);
      [conclude | cbv beta; open; intro; assume; intro; cbv beta iota | cbv beta; open; assume; cbv beta iota]
  end; go.

Ltac across I :=
  lazymatch goal with
  | |- wp (@for_each ?A _ _ _ _ _ _) _ => through (fun _ : list A => I)
  | |- wp (erase_if_changing _ _ _) _ =>
      apply (safe_erase_if I); [conclude | cbv beta; open; assume | cbv beta; open; assume; continue]; go
  end.

Ltac until I m := apply (safe_repeat I m); [conclude | cbv beta; open; assume; intro; cbv beta iota]; go.

Ltac any_loop :=
  lazymatch goal with
  | |- wp (@for_each _ ?S _ _ _ _ _) _ => across (fun _ : S => True)
  | |- wp (@erase_if_changing _ ?S _ _ _) _ => across (fun _ : S => True)
  end.

#[export] Instance any_total : Total (@any_of) _ := @any_of_total.
#[export] Instance all_total : Total (@all_of) _ := @all_of_total.
