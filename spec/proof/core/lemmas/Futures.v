(* The contents that a disk may have from now on, given the writes in its queue. *)
From Lockstep Require Export Entries.

(* [future id d q z] says that the disk may be z at some time when write [id] is no longer queued. *)
Fixpoint future (id : N) (d : drive) (q : list (N * write)) (z : drive) : Prop :=
  match q with
  | [] => z = d
  | (_, w) :: later =>
      is_queued q id = false /\ (exists parts, z = write_partly parts w d) \/ future id (write_wholly w d) later z
  end.

(* P holds of the disk once write [id] is done, whatever happens afterwards. No write has the id 0. *)
Definition sure d q (id : N) (P : drive -> Prop) := forall z, future id d q z -> P z.

Definition final d (q : list (N * write)) := fold_left (fun d w => write_wholly (snd w) d) q d.

Lemma is_queued_app a b id : is_queued (a ++ b) id = is_queued a id || is_queued b id.
Proof. apply existsb_app. Qed.

Lemma not_queued q id : Forall (fun w => fst w <> id) q -> is_queued q id = false.
Proof. induction 1 as [|w q Hw%N.eqb_neq]; cbn; now rewrite ?Hw. Qed.

Lemma sure_weaken d q id (P Q : drive -> Prop) : sure d q id P -> (forall z, P z -> Q z) -> sure d q id Q.
Proof. unfold sure. auto. Qed.

Lemma sure_both d q id (P Q : drive -> Prop) : sure d q id P -> sure d q id Q -> sure d q id (fun z => P z /\ Q z).
Proof. unfold sure. auto. Qed.

Lemma sure_now d q id P : sure d q id P -> is_queued q id = false -> P d.
Proof. intros H Hid. apply H. destruct q as [|[]]; [easy|]. left. split; [easy | now exists 0]. Qed.

Lemma sure_final d q id P : sure d q id P -> P (final d q).
Proof. intros H. apply H. clear. revert d. induction q as [|[] q IH]; [easy|]. right. apply IH. Qed.

Lemma sure_done d q id other P : sure d q id P -> is_queued q id = false -> sure d q other P.
Proof.
  intros H Hid z Hz. apply H. clear H. revert d Hz. induction q as [|[] q IH]; [easy|].
  intros d [[]|]; [now left | right]. apply IH; [|easy]. now apply orb_false_elim in Hid.
Qed.

Lemma sure_flush d i w q id P : sure d ((i, w) :: q) id P -> sure (write_wholly w d) q id P.
Proof. intros H z Hz. apply H. now right. Qed.

Lemma sure_push d q i w id P :
  sure d q id P -> (forall parts, P (write_partly parts w (final d q))) -> sure d (q ++ [(i, w)]) id P.
Proof.
  revert d. induction q as [|[j v] q IH]; intros d H Hw z.
  - intros [[_ [parts ->]]| ->]; apply Hw.
  - intros [[Hid Hz]|Hz]; [|eapply IH; eauto using sure_flush]. apply H. left. split; [|easy].
    change (is_queued (((j, v) :: q) ++ [(i, w)]) id = false) in Hid. rewrite is_queued_app in Hid.
    now apply orb_false_elim in Hid.
Qed.

Lemma sure_pushed d q i w (P : drive -> Prop) : P (write_wholly w (final d q)) -> sure d (q ++ [(i, w)]) i P.
Proof.
  assert (Hi : forall q, is_queued (q ++ [(i, w)]) i = true).
  { intros. rewrite is_queued_app. cbn. now rewrite N.eqb_refl, orb_true_r. }
  revert d. induction q as [|[j v] q IH]; intros d H z [[Hid _]|Hz].
  - specialize (Hi []). cbn [app] in *. congruence.
  - now rewrite Hz.
  - specialize (Hi ((j, v) :: q)). cbn [app] in *. congruence.
  - eapply IH; eauto.
Qed.

Lemma sure_shortened d kept dropped id P : sure d (kept ++ dropped) id P -> is_queued dropped id = false ->
  sure d kept id P.
Proof.
  intros H Hid. revert d H. induction kept as [|[j v] q IH]; intros d H z.
  - intros ->. eapply sure_now; eauto.
  - intros [[Hq Hz]|Hz]; [|eapply IH; eauto using sure_flush]. apply H. left. split; [|easy].
    change (is_queued (((j, v) :: q) ++ dropped) id = false). now rewrite is_queued_app, Hq.
Qed.

Lemma sure_abandon h kept parts id P : sure (disk h) (queue h) id P -> is_queued (skipn kept (queue h)) id = false ->
  sure (disk (abandon kept parts h)) (firstn kept (queue h)) id P.
Proof.
  intros H Hid. cbn [abandon with_writes disk]. destruct kept.
  - intros z ->. apply H. destruct (queue h) as [|[]]; [easy|]. left. eauto.
  - eapply sure_shortened; [|eassumption]. now rewrite firstn_skipn.
Qed.

Definition is_ballot (w : N * write) := match snd w with PutBallot _ _ => true | _ => false end.

Lemma ballots_only d q l id z : forallb is_ballot q = true -> future id (with_log d l) q z ->
  exists y, future id d q y /\ z = with_log y l.
Proof.
  revert d. induction q as [|[i [t v|]] later IH]; intros d0; [now exists d0 | | easy].
  intros Hq [[Hid [parts ->]]|Hz].
  - exists (write_partly parts (PutBallot t v) d0). split; [left; eauto | now destruct parts].
  - destruct (IH (write_wholly (PutBallot t v) d0) Hq Hz) as (y & ? & ?). exists y. split; [now right | easy].
Qed.
