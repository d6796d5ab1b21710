(* The specifications of core/action.cc and core/apply.cc, and of the functions that only end requests. *)
From Lockstep Require Export Specs.

Section Code.
Context {founded : Founded} {setting : Setting} {ghost : Ghost}.

#[export] Instance finish_spec : Spec Finish
  (forall c id kind reason, kind <> effect_OutcomeKind_kDone -> wp (Finish c id kind reason) (is_inert c)).
Proof. start. run. apply after_finish. unfold is_done. cbn. now destruct kind. Qed.

#[export] Instance set_timer_spec : Spec SetTimer (forall c timer, wp (SetTimer c timer) (is_inert c)).
Proof. start. run. Qed.

Lemma report_done_answer v effects id reason leader (i : N) lease : Inv v -> v_host v = host_after effects ->
  may_answer id i ->
  Inv v.[v_host := host_after
    (effects ++ [Effect_Outcome (mk_effect_Outcome id effect_OutcomeKind_kDone reason leader i 0 lease)])].
Proof. intros H Hhost ?. rewrite after_outcome, <- Hhost. now apply report_answer. Qed.

(* BecomeLeader calls this function at a point where only the earlier view v has the invariant. *)
#[export] Instance finish_transfer_spec : Spec FinishTransfer (forall c n v, Inv v ->
  v_transfer v = v_transfer (view_of c) -> v_host v = v_host (view_of c) ->
  post (FinishTransfer c n) (fun z => let h := v_host (view_of z) in
    inert (view_of c).[v_transfer := None].[v_host := h] (view_of z) /\ Inv v.[v_transfer := None].[v_host := h])).
Proof.
  intros c n []. revert c. start. know Inv_answers as Hall. destruct Hall as (_ & _ & Htransfer).
  cbv beta delta [EndTransfer Finish]. run.
  eapply report_done_answer in Hinv; [normalize Hinv; restore | reflexivity | now apply Htransfer].
Qed.

#[export] Instance age_transfer_spec : Spec AgeTransfer (forall c, Inv (view_of c) ->
  post (AgeTransfer c) (stays quiet c)).
Proof. start. run. now destruct (PendingTransfer_timeout_now_sent _). Qed.

#[export] Instance reject_confirmed_spec : Spec RejectConfirmedIf
  (forall c reason test, Inv (view_of c) -> post (RejectConfirmedIf c reason test) (stays quiet c)).
Proof. start. run. inert_loop. Qed.

#[export] Instance reject_forwarded_spec : Spec RejectForwardedReads
  (forall c reason, wp (RejectForwardedReads c reason) (fun z => inert (view_of c).[v_forwarded := []] (view_of z))).
Proof. start. run. inert_loop. Qed.

#[export] Instance finish_reads_spec : Spec FinishReads (forall c, Inv (view_of c) ->
  post (FinishReads c) (stays quiet c)).
Proof.
  start. run. lazymatch goal with |- wp (repeat_until_exit (?c, _, _) _) _ =>
    loop (fun s : Context * N * N => let w := view_of (fst (fst s)) in
      quiet (view_of c) w /\ (snd (fst s) <= snd s <= size (v_confirmed w))%N /\ Inv w) end.
  all: rewrite ?size_replace by assumption; try lia; know Inv_answers as Hall; destruct Hall as [Hall _].
  - lazymatch goal with |- Inv ?w => let l := normal (v_confirmed w) in assert (Forall confirmed_ok l) end; [|restore].
    apply Forall_insert, Forall_element; auto.
  - eapply report_done_answer in Hinv; [exact Hinv | reflexivity | apply (Forall_element _ _ _ _ Hall); auto].
  - unfold resize. replace (N.to_nat (_ - _)) with 0 by lia. rewrite app_nil_r.
    lazymatch goal with |- context [take ?k ?l] => apply (Forall_firstn _ k) in Hall end. restore.
Qed.

#[export] Instance take_snapshot_spec : Spec MaybeTakeSnapshot (forall c, post (MaybeTakeSnapshot c) (is_inert c)).
Proof. start. run. Qed.

Lemma is_saved_iff (a b : N) x y : (a =? b)%N && NodeId_eqb x y = true -> a = b /\ x = y.
Proof. now intros [?%N.eqb_eq ?%NodeId_eqb_eq]%andb_prop. Qed.

#[export] Instance save_vote_spec : Spec SaveVote (forall c k j f, Inv (ahead k j f c) ->
  post (SaveVote c) (fun z => quiet (view_of c) (view_of z) /\ ballot_covered (view_of z) /\
    install (v_host (view_of z)) = install (v_host (view_of c)) /\ Inv (ahead k j f z))).
Proof.
  start. run.
  - match goal with H : _ || _ = true |- _ => apply orb_prop in H as [H|H]; absorb H end; auto.
  - know next_id_positive as Hpositive. lia.
  - move write_ballot. restore.
Qed.

#[export] Instance send_spec : Spec Send (forall c dest body, Inv (view_of c) -> sendable (view_of c) dest body ->
  post (Send c dest body) (stays quiet c)).
Proof.
  start. run; (move send; [exact Hinv | eassumption |]); [|auto].
  match goal with H : _ \/ _ |- _ => destruct H as [[-> ->]|]; [|auto] end.
  match goal with H : _ && _ = false |- _ => now rewrite N.eqb_refl, (proj2 (NodeId_eqb_eq _ _) eq_refl) in H end.
Qed.

#[export] Instance reject_reads_spec : Spec RejectReads
  (forall c reason, Inv (view_of c) -> post (RejectReads c reason) (stays steady c)).
Proof. start. run. quiet_loop. Qed.

#[export] Instance resend_reads_spec : Spec ResendForwardedReads
  (forall c, Inv (view_of c) -> post (ResendForwardedReads c) (stays steady c)).
Proof.
  start. run. lazymatch goal with |- wp (for_each _ ?c _ _) _ => loop (fun z =>
    steady (view_of c) (view_of z) /\ size (v_forwarded (view_of z)) = size (v_forwarded (view_of c)) /\
      Inv (view_of z)) end.
  all: match goal with H : indexes _ = _, E : size _ = size _ |- _ => apply indexes_middle in H as [_ Hi];
    rewrite <- E in Hi end.
  all: try (now rewrite size_replace); know Inv_answers as Hall; destruct Hall as (_ & Hall & _).
  all: pose proof (Forall_element _ ForwardedRead_default _ _ Hall (or_intror Hi)) as Hread.
  all: try now apply request_sendable.
  all: lazymatch goal with |- Inv ?w => let l := normal (v_forwarded w) in
    lazymatch type of Hall with Forall ?P _ => assert (Forall P l) by (apply Forall_insert; assumption) end end;
      restore.
Qed.

#[export] Instance timeout_now_spec : Spec SendTimeoutNow
  (forall c target, Inv (view_of c) -> post (SendTimeoutNow c target) (stays quiet c)).
Proof. start. run. Qed.

#[export] Instance when_ready_spec : Spec SendTimeoutNowWhenReady
  (forall c, Inv (view_of c) -> post (SendTimeoutNowWhenReady c) (stays quiet c)).
Proof. start. run. Qed.

#[export] Instance end_proposals_spec : Spec EndProposals
  (forall c reason, Inv (view_of c) -> post (EndProposals c reason) (stays steady c)).
Proof. start. run. inert_loop. Qed.

(* No step gets here. *)
#[export] Instance halt_spec : Spec Halt
  (forall c reason peer here there, False -> post (Halt c reason peer here there) (fun _ => False)).
Proof. easy. Qed.

Lemma erased_incl {A} (l : list A) i j : incl (take i l ++ drop j l) l.
Proof. apply incl_Forall_in_iff, Forall_erase, incl_Forall_in_iff, incl_refl. Qed.

Notation takes_from l := (fun r => incl (snd r) l).

#[export] Instance take_own_spec : Spec TakeOwnRead (forall x l id, post (TakeOwnRead x l id) (takes_from l)).
Proof. start. run; auto using incl_refl, erased_incl. Qed.

#[export] Instance take_confirmed_spec : Spec Take_list_ConfirmedRead
  (forall l id, post (Take_list_ConfirmedRead l id) (takes_from l)).
Proof. start. run; auto using incl_refl, erased_incl. Qed.

#[export] Instance take_forwarded_spec : Spec Take_list_ForwardedRead
  (forall l id, post (Take_list_ForwardedRead l id) (takes_from l)).
Proof. start. run; auto using incl_refl, erased_incl. Qed.

#[export] Instance cancel_spec : Spec Cancel (forall c id, Inv (view_of c) -> post (Cancel c id) sound).
Proof. start. run. Qed.

#[export] Instance maybe_apply_spec : Spec MaybeApply (forall c, Inv (view_of c) ->
  post (MaybeApply c) (stays quiet c)).
Proof.
  start. run; (eapply apply_entries in Hinv; [exact Hinv | normalize_goal; try easy; try lia ..]).
  all: intros Hcurrent%N.eqb_neq; match goal with H : _ && _ = false |- _ => rewrite Hcurrent, andb_true_r in H end.
  all: now apply N.ltb_ge.
Qed.

#[export] Instance set_commit_spec : Spec SetCommitIndex (forall c i,
  let v := (view_of c).[v_commit := N.max (v_commit (view_of c)) i] in
  Inv v -> post (SetCommitIndex c i) (fun z => quiet v (view_of z) /\ Inv (view_of z))).
Proof. cbv zeta. start. run; try lia; [rewrite N.max_l in Hinv by lia | rewrite N.max_r in Hinv by lia]; restore. Qed.

#[export] Instance applied_spec : Spec Applied (forall c i, Inv (view_of c) -> post (Applied c i) sound).
Proof. start. run. move (set_applied _ i); [restore | lia]. Qed.

End Code.
