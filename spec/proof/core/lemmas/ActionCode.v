(* The specifications of core/action.cc and core/apply.cc, and of the functions that only end requests. *)
From Lockstep Require Export Specs.

Section Code.
Context {founded : Founded} {setting : Setting} {ghost : Ghost}.

#[export] Instance finish_spec : Spec Finish (forall c id kind reason, wp (Finish c id kind reason) (is_inert c)).
Proof. start. run. Qed.

#[export] Instance set_timer_spec : Spec SetTimer (forall c timer, wp (SetTimer c timer) (is_inert c)).
Proof. start. run. Qed.

#[export] Instance finish_transfer_spec : Spec FinishTransfer (forall c n, post (FinishTransfer c n) (is_inert c)).
Proof. start. run. Qed.

#[export] Instance age_transfer_spec : Spec AgeTransfer (forall c, post (AgeTransfer c) (is_inert c)).
Proof. start. run. Qed.

#[export] Instance reject_confirmed_spec : Spec RejectConfirmedIf
  (forall c reason test, post (RejectConfirmedIf c reason test) (is_inert c)).
Proof. start. run. inert_loop. Qed.

#[export] Instance reject_forwarded_spec : Spec RejectForwardedReads
  (forall c reason, wp (RejectForwardedReads c reason) (is_inert c)).
Proof. start. run. inert_loop. Qed.

#[export] Instance finish_reads_spec : Spec FinishReads (forall c, post (FinishReads c) (is_inert c)).
Proof. start. run. inert_loop. Qed.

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
  (forall c reason, Inv (view_of c) -> post (RejectReads c reason) (stays quiet c)).
Proof. start. run. quiet_loop. Qed.

#[export] Instance resend_reads_spec : Spec ResendForwardedReads
  (forall c, Inv (view_of c) -> post (ResendForwardedReads c) (stays quiet c)).
Proof. start. run. quiet_loop. Qed.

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
