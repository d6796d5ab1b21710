(* The parts of a core's context that safety depends on, and the invariant that ties them to a node of the model. *)
From Lockstep Require Export Writes Changes LogCode.

Record view := View {
  v_id : NodeId; v_term : N; v_vote : NodeId; v_role : Role; v_log : Log; v_commit : N; v_verified : N;
  v_votes : list Vote; v_peers : list Peer; v_first_own : N; v_proposals : list PendingProposal;
  v_change : option PendingProposal; v_incoming : option IncomingSnapshot; v_halted : bool; v_failing : bool;
  v_next_id : N; v_vote_write : N; v_saved_term : N; v_saved_vote : NodeId; v_durable : N; v_issued : N;
  v_writes : list PendingLogWrite; v_host : host }.

Definition copy_view := fun v =>
  View (v_id v) (v_term v) (v_vote v) (v_role v) (v_log v) (v_commit v) (v_verified v) (v_votes v) (v_peers v)
    (v_first_own v) (v_proposals v) (v_change v) (v_incoming v) (v_halted v) (v_failing v) (v_next_id v)
      (v_vote_write v)
    (v_saved_term v) (v_saved_vote v) (v_durable v) (v_issued v) (v_writes v) (v_host v).
#[export] Hint Extern 1 (@Setter view _ ?field) => derive_setter copy_view field : typeclass_instances.

Definition view_with (x : State) (h : host) :=
  View (State_id x) (State_current_term x) (State_voted_for x) (State_role x) (State_log x) (State_commit_index x)
    (FollowerState_verified_index (State_following x)) (CandidateState_votes (State_candidacy x))
    (LeaderState_peers (State_leading x)) (LeaderState_term_start_index (State_leading x))
    (LeaderState_proposals (State_leading x)) (LeaderState_change (State_leading x)) (State_incoming x) (State_halted x)
    (Storage_failing (State_storage x)) (Storage_next_write_id (State_storage x))
    (Storage_pending_vote_write (State_storage x)) (Storage_durable_term (State_storage x))
    (Storage_durable_vote (State_storage x)) (Storage_durable_index (State_storage x))
    (Storage_issued_index (State_storage x)) (Storage_pending_log_writes (State_storage x)) h.

(** * The host, without the outcomes that report no commit *)

Definition reports_commit (o : effect_Outcome) :=
  match effect_Outcome_kind o with effect_OutcomeKind_kDone => negb (effect_Outcome_term o =? 0)%N | _ => false end.
Definition essence (h : host) :=
  Build_host (disk h) (queue h) (held h) NoInstallation (stopped h) (applied_entries h) (filter reports_commit
    (outcomes h)).

(** * The invariant *)

Definition ballot_now (v : view) := Build_ballot (v_term v) (model_vote (v_vote v)).
Definition book_of (v : view) :=
  Book (v_next_id v) (v_vote_write v) (Build_ballot (v_saved_term v) (model_vote (v_saved_vote v))) (v_durable v)
    (v_issued v) (v_writes v).

Definition acknowledged (net : list message) (t : N) (id : NodeId) (i : N) :=
  i = 0%N \/ In (Build_message (number id) t (Ack i)) net.
Definition peer_ok net t (p : Peer) := acknowledged net t (Peer_id p) (Progress_match_index (Peer_progress p)).
Definition is_own (first : N) (p : PendingProposal) := (first <= PendingProposal_index p)%N.
Definition change_is_own first (c : option PendingProposal) := forall p, c = Some p -> is_own first p.
Definition vote_ok net (self : NodeId) (t : N) (is_saved : Prop) (b : Vote) := Vote_granted b = true ->
  Vote_voter b = self /\ is_saved \/ In (Build_message (number (Vote_voter b)) t (Model.Vote (number self))) net.

(* The entries from index [first] on have the term t, and there is one. *)
Definition own_from (L : list full_entry) (first t : N) :=
  first <= length L /\ forall k, first <= k <= length L -> holds (lift L) k t = true.

(* These facts mention the model only through its network. The log has the first configuration o and the entries L. *)
Record coherent founding self net o L (v : view) := {
  id_is_self : v_id v = self /\ self <> kNoNode;
  origin_known : o = founding \/ o = Configuration_default;
  entries_good : Forall good_entry L;
  nothing_incoming : v_incoming v = None;
  halt_is_known : v_halted v = true -> stopped (v_host v) = true;
  all_issued : v_failing v = false -> v_issued v = size L;
  campaigner_ok : v_role v <> Role_kFollower -> is_configured (plain_log o L) /\ v_verified v = 0%N;
  candidate_ok : v_role v = Role_kCandidate ->
    v_vote v = self /\ Forall (vote_ok net self (v_term v) (saved (book_of v) = ballot_now v)) (v_votes v);
  leading_ok : v_role v = Role_kLeader -> own_from L (v_first_own v) (v_term v) /\
    Forall (peer_ok net (v_term v)) (v_peers v) /\ Forall (is_own (v_first_own v)) (v_proposals v) /\
    change_is_own (v_first_own v) (v_change v);
  idle_ok : v_role v <> Role_kLeader -> v_peers v = [] /\ v_proposals v = [] /\ v_change v = None }.

Record mirrors L (x : node) (v : view) := {
  same_term : term x = v_term v;
  same_vote : vote x = model_vote (v_vote v);
  same_role : role x = model_role (v_role v);
  same_log : log x = lift L;
  same_commit : commit x = v_commit v;
  enough_verified : v_verified v <= verified x;
  leader_verified : v_role v = Role_kLeader -> verified x = length L;
  not_installing : installing x = None }.

Notation writes_agree o L x v :=
  (writes_ok o L (ballot_now v) (ballots x) (disk_log x) (log_queue x) (outbox x) (book_of v) (disk (v_host v))
     (queue (v_host v)) (held (v_host v))).

Section Invariant.
Context {setting : Setting}.

Record linked o L (net : list message) (x : node) (v : view) := {
  is_coherent : coherent founding self (network before) o L v;
  is_reached : becomes (applied_entries (v_host v)) (outcomes (v_host v)) net x;
  is_mirrored : mirrors L x v;
  is_written : writes_agree o L x v }.

Definition Inv (v : view) := exists o L x, v_log v = plain_log o L /\ linked o L [] x v.

Definition host_after (effects : list Effect) := essence (fold_left perform effects host_before).
Definition view_of (c : Context) := view_with (Context_state c) (host_after (EffectSink_effects_ (Context_effects c))).

Lemma host_after_snoc effects e : host_after (effects ++ [e]) = essence (perform (host_after effects) e).
Proof.
  unfold host_after. rewrite fold_left_app. cbn [fold_left]. generalize (fold_left perform effects host_before).
  intros h.
  assert (Htwice : forall l, filter reports_commit (filter reports_commit l) = filter reports_commit l).
  { induction l as [|a l IH]; cbn; [|destruct (reports_commit a) eqn:Ha; cbn; rewrite ?Ha]; congruence. }
  destruct e as [[]|[]|[]|[]| |[]| | |[]| |[]| | | |]; cbn [perform essence disk]; try destruct (LogPosition_eqb _ _);
    unfold essence; cbn; now rewrite Htwice.
Qed.

Lemma essence_after effects : essence (host_after effects) = host_after effects.
Proof. transitivity (host_after (effects ++ [Effect_SetTimer (mk_effect_SetTimer effect_Timer_kElection)]));
  [now rewrite host_after_snoc|].
  unfold host_after. now rewrite fold_left_app. Qed.

End Invariant.

(** * What a function leaves unchanged *)

Definition steady (v w : view) :=
  v_id w = v_id v /\ v_term w = v_term v /\ v_vote w = v_vote v /\ v_role w = v_role v /\ v_log w = v_log v /\
  v_commit w = v_commit v /\ v_verified w = v_verified v /\ v_first_own w = v_first_own v /\
  v_incoming w = v_incoming v.

(* The function has at most sent messages, written the ballot, and applied entries. *)
Definition quiet (v w : view) :=
  steady v w /\ v_votes w = v_votes v /\ v_peers w = v_peers v /\ v_proposals w = v_proposals v /\
  v_change w = v_change v /\ v_halted w = v_halted v /\ v_failing w = v_failing v /\
  v_saved_term w = v_saved_term v /\ v_saved_vote w = v_saved_vote v /\ v_durable w = v_durable v /\
  v_issued w = v_issued v /\ v_writes w = v_writes v.

Definition inert (v w : view) :=
  quiet v w /\ v_next_id w = v_next_id v /\ v_vote_write w = v_vote_write v /\ v_host w = v_host v.

Ltac view_fields :=
  cbn [set v_id v_term v_vote v_role v_log v_commit v_verified v_votes v_peers v_first_own v_proposals v_change
    v_incoming
       v_halted v_failing v_next_id v_vote_write v_saved_term v_saved_vote v_durable v_issued v_writes v_host] in *.
