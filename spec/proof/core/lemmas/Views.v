(* The parts of a core's context that safety depends on, and the invariant that ties them to a node of the model. *)
From Lockstep Require Export Writes Changes LogCode.

Record view := View {
  v_id : NodeId; v_options : Options; v_term : N; v_vote : NodeId; v_role : Role; v_leader : NodeId; v_log : Log;
  v_snapshot : Snapshot; v_commit : N; v_apply : N; v_applied : N; v_verified : N;
  v_votes : list Vote; v_peers : list Peer; v_first_own : N; v_proposals : list PendingProposal;
  v_change : option PendingProposal; v_incoming : option IncomingSnapshot; v_halted : bool; v_failing : bool;
  v_next_id : N; v_vote_write : N; v_saved_term : N; v_saved_vote : NodeId; v_durable : N; v_issued : N;
  v_writes : list PendingLogWrite; v_round : N; v_reads : list PendingRead; v_start : N; v_position : N;
  v_confirmed : list ConfirmedRead; v_forwarded : list ForwardedRead; v_transfer : option PendingTransfer;
    v_host : host }.

Definition copy_view := fun v =>
  View (v_id v) (v_options v) (v_term v) (v_vote v) (v_role v) (v_leader v) (v_log v) (v_snapshot v) (v_commit v)
    (v_apply v) (v_applied v) (v_verified v) (v_votes v) (v_peers v) (v_first_own v) (v_proposals v) (v_change v)
    (v_incoming v) (v_halted v) (v_failing v) (v_next_id v) (v_vote_write v) (v_saved_term v) (v_saved_vote v)
    (v_durable v) (v_issued v) (v_writes v) (v_round v) (v_reads v) (v_start v) (v_position v) (v_confirmed v)
    (v_forwarded v) (v_transfer v) (v_host v).
#[export] Hint Extern 1 (@Setter view _ ?field) => derive_setter copy_view field : typeclass_instances.

Declare Reduction view_members := cbv beta iota delta [set
  v_id v_options v_term v_vote v_role v_leader v_log v_snapshot v_commit v_apply v_applied v_verified v_votes v_peers
  v_first_own v_proposals v_change v_incoming v_halted v_failing v_next_id v_vote_write v_saved_term v_saved_vote
  v_durable v_issued v_writes v_round v_reads v_start v_position v_confirmed v_forwarded v_transfer v_host].
Ltac view_fields := cbn [set
  v_id v_options v_term v_vote v_role v_leader v_log v_snapshot v_commit v_apply v_applied v_verified v_votes v_peers
  v_first_own v_proposals v_change v_incoming v_halted v_failing v_next_id v_vote_write v_saved_term v_saved_vote
  v_durable v_issued v_writes v_round v_reads v_start v_position v_confirmed v_forwarded v_transfer v_host] in *.

Definition view_with (x : State) (h : host) :=
  View (State_id x) (State_options x) (State_current_term x) (State_voted_for x) (State_role x) (State_leader x)
    (State_log x) (State_snapshot x) (State_commit_index x) (State_apply_index x) (State_applied_index x)
    (FollowerState_verified_index (State_following x)) (CandidateState_votes (State_candidacy x))
    (LeaderState_peers (State_leading x)) (LeaderState_term_start_index (State_leading x))
    (LeaderState_proposals (State_leading x)) (LeaderState_change (State_leading x)) (State_incoming x) (State_halted x)
    (Storage_failing (State_storage x)) (Storage_next_write_id (State_storage x))
    (Storage_pending_vote_write (State_storage x)) (Storage_durable_term (State_storage x))
    (Storage_durable_vote (State_storage x)) (Storage_durable_index (State_storage x))
    (Storage_issued_index (State_storage x)) (Storage_pending_log_writes (State_storage x))
    (LeaderState_round (State_leading x)) (LeaderState_reads (State_leading x)) (State_start x)
    (State_next_read_position x) (State_confirmed_reads x) (FollowerState_reads (State_following x))
      (State_transfer x) h.

(** * The host, without the outcomes of requests that are not done *)

Definition is_done (o : effect_Outcome) :=
  match effect_Outcome_kind o with effect_OutcomeKind_kDone => true | _ => false end.
Definition essence (h : host) :=
  Build_host (disk h) (queue h) (held h) (install h) (applied_entries h) (filter is_done (outcomes h)).

(** * The invariant *)

Definition ballot_now (v : view) := Build_ballot (v_term v) (model_vote (v_vote v)).
Definition book_of (v : view) :=
  Book (v_next_id v) (v_vote_write v) (Build_ballot (v_saved_term v) (model_vote (v_saved_vote v))) (v_durable v)
    (v_issued v) (v_writes v).

Definition acknowledged (net : list message) (t : N) (id : NodeId) (i : N) :=
  i = 0%N \/ In (Build_message (number id) t (Ack i)) net.
Definition has_replied (net : list message) (t : N) (id : NodeId) (r : N) :=
  r = 0%N \/ In (Build_message (number id) t (HeartbeatAck r)) net.
Definition is_own (first : N) (p : PendingProposal) := (first <= PendingProposal_index p)%N.
Definition change_is_own first (c : option PendingProposal) := forall p, c = Some p -> is_own first p.
Definition vote_ok net (self : NodeId) (t : N) (is_saved : Prop) (b : Vote) := Vote_granted b = true ->
  Vote_voter b = self /\ is_saved \/ In (Build_message (number (Vote_voter b)) t (Model.Vote (number self))) net.

(* The entries from index [first] on have the term t, and there is one. *)
Definition own_from (L : list full_entry) (first t : N) :=
  first <= length L /\ forall k, first <= k <= length L -> holds (lift L) k t = true.

Notation incoming_of inc := (content IncomingSnapshot_default inc).
Notation is_installing inc := (IncomingSnapshot_installing (incoming_of inc)).
Notation sent_snapshot q := (OutgoingSnapshot_snapshot (Progress_snapshot q)).

Section Coherence.
Context {founded : Founded} {ghost : Ghost} {requests : Requests}.
Variables (self : NodeId) (s : state).

Definition snapshot_ok (sn : Snapshot) :=
  exists k, describes (Snapshot_last_included sn) (Snapshot_configuration sn) (firstn k covered).

Definition peer_ok (t : N) (p : Peer) := let q := Peer_progress p in
  acknowledged (network s) t (Peer_id p) (Progress_match_index q) /\ snapshot_ok (sent_snapshot q) /\
  (Progress_recently_active q = true -> heard s t (Peer_id p)) /\
    has_replied (network s) t (Peer_id p) (Progress_acked_round q).

(* In term t, the source has begun to send the entries K as a snapshot with the end p and the configuration c. *)
Definition brings (t : N) (source : NodeId) p c K :=
  source <> kNoNode /\ describes p c K /\ Forall good_entry K /\ heard s t self /\ settled s t (lift K).
Definition comes (t : N) (i : IncomingSnapshot) :=
  brings t (IncomingSnapshot_source i) (IncomingSnapshot_last_included i) (IncomingSnapshot_configuration i).
Definition receives (t : N) (inc : option IncomingSnapshot) :=
  has_value inc = true -> is_installing inc = false -> exists K, comes t (incoming_of inc) K.

Definition pending_ok role (t round : N) reads :=
  match role with Role_kLeader => Forall (read_ok self s t) reads | _ => round = 0%N /\ reads = [] end.
Definition answers_ok confirmed start forwarded transfer :=
  Forall confirmed_ok confirmed /\ Forall (forwarded_ok self s start) forwarded /\ transfer_ok transfer.

(* These facts do not mention the model's node. They stay true in all states after s. *)
Record coherent L (v : view) := {
  id_is_self : v_id v = self /\ self <> kNoNode;
  origin_known : is_origin first_members /\ Options_rules_revision (v_options v) <> 0%N;
  entries_good : Forall good_entry L;
  incoming_ok : receives (v_term v) (v_incoming v);
  not_halted : v_halted v = false;
  all_issued : v_failing v = false -> v_issued v = size L;
  campaigner_ok : v_role v <> Role_kFollower -> is_configured (core_log L) /\ v_verified v = 0%N /\ v_incoming v = None;
  candidate_ok : v_role v = Role_kCandidate ->
    v_vote v = self /\ Forall (vote_ok (network s) self (v_term v) (saved (book_of v) = ballot_now v)) (v_votes v);
  leading_ok : v_role v = Role_kLeader -> own_from L (v_first_own v) (v_term v) /\
    Forall (peer_ok (v_term v)) (v_peers v) /\ Forall (is_own (v_first_own v)) (v_proposals v) /\
    change_is_own (v_first_own v) (v_change v);
  idle_ok : v_role v <> Role_kLeader -> v_peers v = [] /\ v_proposals v = [] /\ v_change v = None;
  leader_known : v_role v <> Role_kLeader -> v_leader v <> kNoNode -> led s (v_term v) (number (v_leader v));
  verified_known : v_verified v <> 0%N -> exists j, led s (v_term v) j;
  snapshot_known : describes (Snapshot_last_included (v_snapshot v)) (Snapshot_configuration (v_snapshot v)) covered;
  applied_bounds : (size covered <= v_applied v <= v_apply v /\ v_apply v <= v_commit v /\ v_apply v <= v_durable v)%N;
  held_informed : Forall (fun w => is_informed s (snd w)) (held (v_host v));
  reads_pend : pending_ok (v_role v) (v_term v) (v_round v) (v_reads v);
  answers_wait : answers_ok (v_confirmed v) (v_start v) (v_forwarded v) (v_transfer v);
  position_is_new : has_started self (v_start v) /\ forall i id, forwarded_as self (v_start v) i id ->
    (i < v_position v)%N }.

(* The host's part in the installation of the entries K. No entries are written after it was asked for. *)
Definition host_installs K (i : installation) (l : full_log) (q : list (N * write)) :=
  match i with
  | NoInstallation => True
  | Asked p earlier => p = position K /\ Forall (fun w => is_ballot w = true \/ In (fst w) earlier) q
  | Installed p => p = position K /\ items l = K /\ good_log l /\ forallb is_ballot q = true
  end.

(* The model installs a snapshot while the core does. *)
Definition installs L (inc : option IncomingSnapshot) (model : option (nat * entries)) i l q :=
  if is_installing inc then IncomingSnapshot_store_write_id (incoming_of inc) = 0%N /\ exists (t : N) K,
    model = Some (N.to_nat t, lift K) /\ comes t (incoming_of inc) K /\ holds (lift L) (size K) (term_of K) = false /\
    host_installs K i l q
  else model = None /\ i = NoInstallation.

Record mirrors L (x : node) (v : view) := {
  same_term : term x = v_term v;
  same_vote : vote x = model_vote (v_vote v);
  same_role : role x = model_role (v_role v);
  same_log : log x = lift L;
  same_commit : commit x = v_commit v;
  enough_verified : v_verified v <= verified x;
  leader_verified : v_role v = Role_kLeader -> verified x = length L;
  same_installation :
    installs L (v_incoming v) (installing x) (install (v_host v)) (saved_log (disk (v_host v))) (queue (v_host v));
  same_round : model_role (v_role v) <> Follower -> round x = v_round v }.

End Coherence.

(* The disk as the core knows it: without the snapshot, and without an installation that it has not heard of. *)
Definition known_drive {ghost : Ghost} (i : installation) (d : drive) :=
  Build_drive (saved_term d) (saved_vote d) match i with Installed _ => shadow | _ => saved_log d end
    (Build_full_log Configuration_default []).
Notation known_disk h := (known_drive (install h) (disk h)).

Notation writes_agree L x v :=
  (writes_ok L (ballot_now v) (ballots x) (disk_log x) (log_queue x) (outbox x) (book_of v) (known_disk (v_host v))
     (queue (v_host v)) (held (v_host v))).

Section Hosts.
Context {founded : Founded} {setting : Setting}.

Definition host_after (effects : list Effect) := essence (fold_left perform effects host_before).
Definition view_of (c : Context) := view_with (Context_state c) (host_after (EffectSink_effects_ (Context_effects c))).

Lemma host_after_snoc effects e : host_after (effects ++ [e]) = essence (perform (host_after effects) e).
Proof.
  unfold host_after. rewrite fold_left_app. cbn [fold_left]. generalize (fold_left perform effects host_before).
  intros h.
  assert (Htwice : forall l, filter is_done (filter is_done l) = filter is_done l).
  { induction l as [|a l IH]; cbn; [|destruct (is_done a) eqn:Ha; cbn; rewrite ?Ha]; congruence. }
  destruct e as [[]|[]|[]|[]| |[]| | |[]| |[]| | | |]; cbn [perform essence disk]; try destruct (LogPosition_eqb _ _);
    unfold essence; cbn; now rewrite Htwice.
Qed.

Lemma essence_after effects : essence (host_after effects) = host_after effects.
Proof.
  transitivity (host_after (effects ++ [Effect_SetTimer (mk_effect_SetTimer effect_Timer_kElection)]));
    [now rewrite host_after_snoc|].
  unfold host_after. now rewrite fold_left_app.
Qed.

Context {ghost : Ghost}.

Record linked L (net : list message) (x : node) (v : view) := {
  is_coherent : coherent self before L v;
  is_reached : becomes (applied_entries (v_host v)) (outcomes (v_host v)) net x;
  is_mirrored : mirrors self before L x v;
  is_written : writes_agree L x v }.

Definition Inv (v : view) := exists L x, shows (v_log v) L /\ linked L [] x v.

End Hosts.

(** * What a function leaves unchanged *)

Definition steady (v w : view) :=
  v_id w = v_id v /\ v_term w = v_term v /\ v_vote w = v_vote v /\ v_role w = v_role v /\ v_log w = v_log v /\
  v_commit w = v_commit v /\ v_verified w = v_verified v /\ v_first_own w = v_first_own v /\
  v_incoming w = v_incoming v /\ v_leader w = v_leader v.

(* The function has at most sent messages, written the ballot, and applied entries. *)
Definition quiet (v w : view) :=
  steady v w /\ v_votes w = v_votes v /\ v_peers w = v_peers v /\ v_proposals w = v_proposals v /\
  v_change w = v_change v /\ v_halted w = v_halted v /\ v_failing w = v_failing v /\
  v_saved_term w = v_saved_term v /\ v_saved_vote w = v_saved_vote v /\ v_durable w = v_durable v /\
  v_issued w = v_issued v /\ v_writes w = v_writes v /\ v_round w = v_round v /\ v_reads w = v_reads v /\
  v_forwarded w = v_forwarded v.

Definition inert (v w : view) :=
  quiet v w /\ v_options w = v_options v /\ v_snapshot w = v_snapshot v /\ v_apply w = v_apply v /\
  v_applied w = v_applied v /\ v_next_id w = v_next_id v /\ v_vote_write w = v_vote_write v /\
  v_start w = v_start v /\ v_position w = v_position v /\ v_confirmed w = v_confirmed v /\
  v_transfer w = v_transfer v /\ v_host w = v_host v.
