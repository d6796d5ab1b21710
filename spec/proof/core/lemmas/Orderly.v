(* What keeps a step from failing, beyond the facts of the safety proof, and the functions that need none of it. *)
From Lockstep Require Export Bounds.
Local Open Scope N_scope.

Notation waiting_from first final l := (Forall (fun p => first < PendingProposal_index p <= final) l).
Definition in_order := StronglySorted (fun a b => PendingProposal_index a <= PendingProposal_index b).
Definition votes_sorted := sorted_by Vote_voter.
Definition rounds_begun (round : N) := Forall (fun r => PendingRead_round r <= round).

(* A leader's open requests and its count of bytes concern the entries after index i. *)
Definition proposals_wait (i final : N) proposals := waiting_from i final proposals /\ in_order proposals.
Definition change_waits (i final newest : N) (change : option PendingProposal) :=
  forall p, change = Some p -> PendingProposal_index p = newest /\ i < newest <= final.
Definition bytes_counted role (l : Log) (i bytes : N) := role = Role_kLeader -> bytes_after l i <= bytes.
Definition idles role (peers : list Peer) (proposals : list PendingProposal) (change : option PendingProposal)
  (reads : list PendingRead) := role <> Role_kLeader -> peers = [] /\ proposals = [] /\ change = None /\ reads = [].

Notation alone x := (mk_Context x (mk_EffectSink []) (mk_Now 0 0) false false).
Notation log_of c := (State_log (Context_state c)).
Notation commit_of c := (State_commit_index (Context_state c)).
Notation role_of c := (State_role (Context_state c)).
Notation leading c := (State_leading (Context_state c)).
Notation peers_of c := (LeaderState_peers (leading c)).
Notation reads_of c := (LeaderState_reads (leading c)).
Notation round_of c := (LeaderState_round (leading c)).

(* These facts hold between two steps. *)
Notation orderly x := (let l := State_log x in let own := State_leading x in let i := State_commit_index x in
  has_members l /\ votes_sorted (CandidateState_votes (State_candidacy x)) /\
    all_fine (top l) (LeaderState_peers own) /\
  rounds_begun (LeaderState_round own) (LeaderState_reads own) /\
    proposals_wait i (top l) (LeaderState_proposals own) /\
  change_waits i (top l) (ConfigurationEntry_index (latest l)) (LeaderState_change own) /\
  bytes_counted (State_role x) l i (LeaderState_uncommitted_bytes own) /\
  idles (State_role x) (LeaderState_peers own) (LeaderState_proposals own) (LeaderState_change own)
    (LeaderState_reads own)).
Notation ends_well := (fun z => orderly (Context_state z)).

(* The safety proof adds the next two, and no vector in memory is longer. *)
Notation sane c := (orderly (Context_state c) /\ tidy_log (log_of c) /\
  bottom (log_of c) <= commit_of c <= top (log_of c) /\
  size (reads_of c) <= two_to_64).

(** * What a function leaves unchanged *)

Notation fixed c z := (log_of z = log_of c /\ role_of z = role_of c /\
  CandidateState_votes (State_candidacy (Context_state z)) = CandidateState_votes (State_candidacy (Context_state c)) /\
  State_applied_index (Context_state z) = State_applied_index (Context_state c) /\
  State_snapshot (Context_state z) = State_snapshot (Context_state c) /\
  State_incoming (Context_state z) = State_incoming (Context_state c) /\
  LeaderState_term_start_index (leading z) = LeaderState_term_start_index (leading c) /\
  LeaderState_uncommitted_bytes (leading z) = LeaderState_uncommitted_bytes (leading c) /\
  LeaderState_proposals (leading z) = LeaderState_proposals (leading c) /\
    LeaderState_change (leading z) = LeaderState_change (leading c) /\
  commit_of z = commit_of c).
Notation same_rounds c z := (round_of z = round_of c /\ reads_of z = reads_of c /\
  LeaderState_confirmed_round (leading z) = LeaderState_confirmed_round (leading c)).
Notation same c := (fun z => fixed c z /\ same_rounds c z /\ peers_of z = peers_of c).

(* A postcondition names the first context many times, and each step copies it. So these reads are done at once. *)
Ltac shrink :=
  lazymatch goal with |- wp ?r ?P =>
    let Q := eval cbn [Context_state State_log State_role State_candidacy State_applied_index State_snapshot
      State_incoming State_leading State_commit_index CandidateState_votes LeaderState_term_start_index
      LeaderState_uncommitted_bytes LeaderState_proposals LeaderState_change LeaderState_round LeaderState_reads
      LeaderState_confirmed_round LeaderState_peers set_Context_state set_State_log set_State_commit_index
      set_State_leading set_LeaderState_uncommitted_bytes set_LeaderState_proposals] in P in
    change_no_check (wp r Q)
  end.
Ltac begin ::= try lazymatch goal with |- Total _ ?statement => change statement end; start; shrink.

Lemma no_proposals i final : proposals_wait i final [].
Proof. split; constructor. Qed.

Lemma proposals_erased i final l a b : proposals_wait i final l -> a <= b ->
  proposals_wait i final (take a l ++ drop b l).
Proof. intros [] ?. split; [now apply Forall_erase | now apply sorted_erase]. Qed.

Lemma proposals_later i final more l : proposals_wait i final l -> final <= more -> proposals_wait i more l.
Proof. intros [H ?] ?. split; [|easy]. revert H. apply Forall_impl. lia. Qed.

Lemma change_later i final more newest c : change_waits i final newest c -> final <= more ->
  change_waits i more newest c.
Proof. intros H ? p ?%H. lia. Qed.

Ltac is_fine :=
  lazymatch goal with
  | |- all_fine _ (replace _ _ _) => apply Forall_insert; [change (Forall (fun p => fine ?n _) ?l) with
    (all_fine n l)|]; is_fine
  | |- all_fine _ [] => constructor
  | |- all_fine _ _ => first [assumption | eapply all_fine_later; [eassumption | lia]]
  | |- fine _ (Peer_progress (element _ _ _)) => apply element_fine; is_fine
  | |- fine ?n (Peer_progress (set_Peer_progress ?q _)) => change (fine n q); is_fine
  | |- fine ?n ?q =>
      first [ assumption
            | is_var q; match goal with H : forall n, _ |- _ => apply H; is_fine end
            | unfold fine; progress_parts;
              lazymatch goal with |- context [Progress_inflight ?p] =>
                assert_fails constr_eq p q; let H := fresh in assert (H : fine n p) by is_fine; unfold fine in H;
                  lia end ]
  end.

Ltac side ::=
  first [ assumption | exact I | reflexivity |
    lazymatch goal with
    | |- all_fine _ _ => is_fine
    | |- fine _ _ => is_fine
    | |- tidy (ConfigurationEntry_configuration (latest _)) => apply latest_tidy; side
    | |- tidy _ => fail
    | |- has_members _ => auto
    | |- tidy_log _ => auto
    | |- votes_sorted _ => constructor
    | |- rounds_begun _ [] => constructor
    | |- rounds_begun _ (_ ++ [_]) => apply Forall_snoc; [assumption | apply N.le_0_l]
    | |- rounds_begun _ _ => apply Forall_erase; assumption
    | |- proposals_wait _ _ _ => first [apply no_proposals | apply proposals_erased; [assumption | lia]
      | eapply proposals_later; [eassumption | lia]]
    | |- change_waits _ _ _ _ => first [discriminate | eapply change_later; [eassumption | lia]]
    | |- bytes_counted _ _ _ _ => intros ?; congruence
    | |- idles _ _ _ _ _ => intros ?; first [congruence | now repeat split | match goal with H : idles _ _ _ _ _ |- _ =>
      apply H; congruence end]
    | |- has_value _ = true => exfalso; lia
    | |- @eq Role _ _ => congruence
    | |- _ <> _ :> Role => congruence
    | |- size [] <= _ => apply N.le_0_l
    | |- _ => cbn [LogPosition_index]; arithmetic
    end ].

Ltac same_loop :=
  lazymatch goal with
  | |- wp (for_each _ ?c _ _) _ => across (same c)
  | |- wp (erase_if_changing _ ?c _) _ => across (same c)
  end.

#[export] Instance state_configuration_total : Total State_configuration (forall x, has_members (State_log x) ->
  safe (State_configuration x) (fun c => c = ConfigurationEntry_configuration (latest (State_log x)))).
Proof. begin. go. Qed.

#[export] Instance last_log_total : Total State_last_log (forall x, total (State_last_log x)).
Proof. begin. go. Qed.

#[export] Instance installing_total : Total Installing (forall x, total (Installing x)).
Proof. begin. go. Qed.

#[export] Instance find_peer_total : Total FindPeer (forall peers id, wp (FindPeer peers id) (fun r =>
  match r with Some i => i < size peers | None => True end)).
Proof. begin. go. any_loop. eapply indexes_middle; eassumption. Qed.

#[export] Instance finish_total : Total Finish (forall c id kind reason, wp (Finish c id kind reason) (same c)).
Proof. begin. go. Qed.

#[export] Instance set_timer_total : Total SetTimer (forall c timer, wp (SetTimer c timer) (same c)).
Proof. begin. go. Qed.

#[export] Instance save_vote_total : Total SaveVote (forall c, safe (SaveVote c) (same c)).
Proof. begin. go. Qed.

#[export] Instance send_total : Total Send (forall c dest body, safe (Send c dest body) (same c)).
Proof. begin. go. Qed.

#[export] Instance write_log_total : Total WriteLog (forall c, safe (WriteLog c) (same c)).
Proof.
  begin. go. until (fun s : effect_AppendLog * N => bottom State_log < snd s) (fun s : effect_AppendLog * N =>
    two_to_64 - snd s).
  any_loop.
Qed.

#[export] Instance retry_total : Total RetryWrites (forall c, safe (RetryWrites c) (same c)).
Proof. begin. go. Qed.

#[export] Instance finish_transfer_total : Total FinishTransfer (forall c n, safe (FinishTransfer c n) (same c)).
Proof. begin. go. Qed.

#[export] Instance age_transfer_total : Total AgeTransfer (forall c, safe (AgeTransfer c) (same c)).
Proof. begin. go. Qed.

#[export] Instance reject_confirmed_total : Total RejectConfirmedIf
  (forall c reason test, (forall r, total (test r)) -> safe (RejectConfirmedIf c reason test) (same c)).
Proof. intros c reason test H. change (Total test (forall r, total (test r))) in H. revert c. start. go. same_loop. Qed.

#[export] Instance reject_forwarded_total : Total RejectForwardedReads (forall c reason,
  wp (RejectForwardedReads c reason) (same c)).
Proof. begin. go. same_loop. Qed.

#[export] Instance finish_reads_total : Total FinishReads (forall c, safe (FinishReads c) (same c)).
Proof.
  begin. go. lazymatch goal with |- wp (repeat_until_exit (?c, _, _) _) _ =>
    until (fun s : Context * N * N => same c (fst (fst s)) /\ snd (fst s) <= snd s) (fun s : Context * N * N =>
      two_to_64 - snd s) end.
Qed.

#[export] Instance await_reads_total : Total ResendForwardedReads (forall c, safe (ResendForwardedReads c) (same c)).
Proof. begin. go. same_loop. Qed.

#[export] Instance maybe_apply_total : Total MaybeApply (forall c, safe (MaybeApply c) (same c)).
Proof. begin. go. Qed.

#[export] Instance timeout_now_total : Total SendTimeoutNow (forall c target, safe (SendTimeoutNow c target) (same c)).
Proof. begin. go. Qed.

#[export] Instance when_ready_total : Total SendTimeoutNowWhenReady (forall c,
  safe (SendTimeoutNowWhenReady c) (same c)).
Proof. begin. go. Qed.

#[export] Instance accept_total : Total Accept (forall c leader i, safe (Accept c leader i) (same c)).
Proof. begin. go. Qed.

#[export] Instance confirm_total : Total Confirm (forall c r, safe (Confirm c r) (same c)).
Proof. begin. go. Qed.

#[export] Instance probe_disk_total : Total ProbeDisk (forall c, safe (ProbeDisk c) (same c)).
Proof. begin. go. Qed.

#[export] Instance watch_disk_total : Total WatchDisk (forall c, wp (WatchDisk c) (same c)).
Proof. begin. go. Qed.

#[export] Instance set_commit_total : Total SetCommitIndex (forall c i, i <= top (log_of c) -> safe (SetCommitIndex c i)
  (same (set_Context_state (set_State_commit_index (N.max (commit_of c) i) (Context_state c)) c))).
Proof. begin. go. Qed.

#[export] Instance become_follower_total : Total BecomeFollower (forall c leader reason, orderly (Context_state c) ->
  safe (BecomeFollower c leader reason) (fun z =>
    role_of z = Role_kFollower /\ reads_of z = [] /\ log_of z = log_of c /\ commit_of z = commit_of c /\
      orderly (Context_state z))).
Proof. begin. go; repeat same_loop. match goal with H : idles _ _ _ _ _ |- _ => now apply H end. Qed.

#[export] Instance halt_total : Total Halt (forall c reason peer here there, orderly (Context_state c) ->
  safe (Halt c reason peer here there) ends_well).
Proof.
  begin. go; repeat same_loop; intros Hrole; match goal with H : idles _ _ _ _ _ |- _ => now apply H in Hrole end.
Qed.

#[export] Instance hand_over_total : Total HandOverAndStepDown (forall c reason, orderly (Context_state c) ->
  tidy_log (log_of c) ->
  safe (HandOverAndStepDown c reason) (fun z => reads_of z = [] /\ log_of z = log_of c /\ commit_of z = commit_of c /\
    orderly (Context_state z))).
Proof. begin. go. any_loop. Qed.
