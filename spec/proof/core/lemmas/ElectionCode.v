(* The specifications of core/election.cc. *)
From Lockstep Require Export ReplicationCode.

#[export] Instance may_campaign_spec : Spec MayCampaign
  (forall x, post (MayCampaign x) (fun may : bool => if may then is_configured (State_log x) else True)).
Proof.
  start. cbv beta delta [Configuration_IsVoter Log_configurations]. run. loop (fun _ : N => True).
  all: intros Hempty; rewrite Hempty in *; unfold element in *.
  all: match goal with H : _ -> In _ _ |- _ => revert H end; subst; destruct (N.to_nat _) as [|[]]; cbn; tauto.
Qed.

#[export] Instance record_vote_spec : Spec RecordVote (forall candidacy voter granted,
  post (RecordVote candidacy voter granted) (fun z =>
    Forall (fun b => In b (CandidateState_votes candidacy) \/ b = mk_Vote voter granted) (CandidateState_votes z))).
Proof. start. run; try apply Forall_insert; auto; apply Forall_forall; auto. Qed.

#[export] Instance tally_spec {ghost : Ghost} : Spec Tally (forall x L, shows (State_log x) L ->
  post (Tally x) (fun r =>
  r = VoteResult_kWon ->
  forms_quorum (ConfigurationEntry_configuration (newest_change L))
    (has_granted (CandidateState_votes (State_candidacy x))))).
Proof.
  intros x L. revert x. start.
  match goal with |- context [has_granted ?votes] =>
    pose proof ((fun c vote => quorum_vote c vote (has_granted votes)) : Spec Configuration_QuorumVote _) end.
  run. intros id. run. loop (fun _ : unit => True); [|easy].
  match goal with |- context [Vote_granted ?b] => destruct (Vote_granted b) eqn:?; [|easy]; exists b end. subst.
  auto using in_elt.
Qed.

Section Code.
Context {founded : Founded} {setting : Setting} {ghost : Ghost}.
Notation Net := (network before).

#[export] Instance become_follower_spec : Spec BecomeFollower (forall c reason, Inv (view_of c) ->
  post (BecomeFollower c kNoNode reason) (fun z => let v := view_of c in let w := view_of z in
    v_role w = Role_kFollower /\ v_id w = v_id v /\ v_term w = v_term v /\ v_vote w = v_vote v /\ v_log w = v_log v /\
    v_leader w = kNoNode /\ Inv w)).
Proof.
  start. run; [|know Inv_idle as Hidle; absorb Hidle]; (move (step_down _ Role_kFollower kNoNode); [exact Hinv | auto]).
Qed.

#[export] Instance hand_over_spec : Spec HandOverAndStepDown
  (forall c reason, Inv (view_of c) -> post (HandOverAndStepDown c reason) sound).
Proof. start. run. ignore. run. Qed.

#[export] Instance update_term_spec : Spec Core.UpdateTerm (forall c t, Inv (view_of c) -> (v_term (view_of c) < t)%N ->
  post (Core.UpdateTerm c t) (fun z => v_term (view_of z) = t /\ v_id (view_of z) = v_id (view_of c) /\
    Inv (view_of z))).
Proof.
  start. run; try lia; lazymatch goal with |- Inv ?w => let inc := normal (v_incoming w) in
    move (raise_term _ _ inc) end.
  all: first [restore | eassumption | match goal with H : is_installing _ = _ |- _ => now rewrite H end].
Qed.

Definition is_request L (t : N) (r : RequestVote) :=
  forall v dest, shows (v_log v) L -> v_term v = t -> sendable v dest (MessageBody_RequestVote r).

#[export] Instance request_spec : Spec RequestOf (forall x L, shows (State_log x) L ->
  post (RequestOf x) (is_request L (State_current_term x))).
Proof.
  intros x L. revert x. start. cbv delta [State_last_log]. cbv beta. run.
  intros v dest Hlog Hterm K <-%(shows_once _ _ _ Hlog) _. exists []. cbn.
  destruct (Role_eqb _ _); [now repeat split; try left|].
  repeat split; [lia | apply size_length | easy].
Qed.

#[export] Instance ask_for_votes_spec : Spec AskForVotes (forall c, Inv (view_of c) ->
  post (AskForVotes c) (stays quiet c)).
Proof. start. run. quiet_loop. match goal with H : is_request _ _ _ |- _ => now apply H end. Qed.

(* The node may begin to campaign. *)
Notation is_ready c := (v_role (view_of c) <> Role_kLeader /\ is_configured (v_log (view_of c)) /\
  v_verified (view_of c) = 0%N /\ v_incoming (view_of c) = None).

#[export] Instance start_election_spec : Spec StartElection
  (forall c transfer, Inv (view_of c) -> is_ready c -> post (StartElection c transfer) sound).
Proof. start. run; try lia. move campaign. exact Hinv. Qed.

#[export] Instance become_leader_spec : Spec Core.BecomeLeader (forall c L, shows (v_log (view_of c)) L ->
  Inv (view_of c) -> v_role (view_of c) = Role_kCandidate ->
  forms_quorum (ConfigurationEntry_configuration (newest_change L)) (has_granted (v_votes (view_of c))) ->
  post (Core.BecomeLeader c) sound).
Proof. intros c L. revert c. start. know Inv_peers as Hpeers. run. move win; [exact Hinv | auto]. Qed.

#[export] Instance count_votes_spec : Spec CountVotes (forall c, Inv (view_of c) ->
  v_role (view_of c) = Role_kCandidate \/ v_role (view_of c) = Role_kPreCandidate -> post (CountVotes c) sound).
Proof.
  start. match goal with H : _ \/ _ |- _ => destruct H; subst end; know Inv_campaigner as Hready; absorb Hready;
    know Inv_incoming as Hnone; run; auto.
Qed.

#[export] Instance start_pre_election_spec : Spec StartPreElection
  (forall c, Inv (view_of c) -> is_ready c -> post (StartPreElection c) sound).
Proof.
  start. know Inv_idle as Hidle. absorb Hidle. run; [|auto].
  move (step_down _ Role_kPreCandidate); [exact Hinv | right; easy].
Qed.

#[export] Instance stop_following_spec : Spec StopFollowing (forall c, Inv (view_of c) ->
  is_installing (v_incoming (view_of c)) = false -> wp (StopFollowing c) (fun z =>
  v_role (view_of z) = v_role (view_of c) /\ v_log (view_of z) = v_log (view_of c) /\ v_verified (view_of z) = 0%N /\
  v_incoming (view_of z) = None /\ Inv (view_of z))).
Proof. start. run. move forget_verified. move (set_incoming _ None); [restore | auto]. Qed.

#[export] Instance campaign_if_blocking_spec : Spec CampaignIfBlocking
  (forall c request, Inv (view_of c) -> post (CampaignIfBlocking c request) sound).
Proof.
  start. run; try discriminate; apply configured_iff; try assumption; intros Hnone.
  all: rewrite Hnone in *; cbn in *; tauto.
Qed.

#[export] Instance election_timeout_spec : Spec ElectionTimeout (forall c lags, Inv (view_of c) ->
  post (ElectionTimeout c lags) sound).
Proof. start. run; apply (Inv_campaigner _ Hinv); cbn; intros ->; discriminate. Qed.

#[export] Instance receive_timeout_now_spec : Spec ReceiveTimeoutNow (forall c, Inv (view_of c) ->
  post (ReceiveTimeoutNow c) sound).
Proof. start. run. Qed.

#[export] Instance stalled_checks_spec : Spec CountStalledChecks (forall x h, Inv (view_with x h) ->
  State_role x = Role_kLeader ->
  post (CountStalledChecks x) (fun y => steady (view_with x h) (view_with y h) /\ Inv (view_with y h))).
Proof.
  intros x h. revert x. start. run.
  lazymatch goal with |- wp (for_each _ ?x _ _) _ => loop (fun y => steady (view_with x h) (view_with y h) /\
    Inv (view_with y h)) end.
Qed.

#[export] Instance probe_disk_spec : Spec ProbeDisk (forall c, Inv (view_of c) -> post (ProbeDisk c) (stays quiet c)).
Proof. start. run; move write_ballot; exact Hinv. Qed.

#[export] Instance quorum_check_spec : Spec QuorumCheckTimeout (forall c, Inv (view_of c) ->
  post (QuorumCheckTimeout c) sound).
Proof. start. run. steady_loop. Qed.

#[export] Instance ask_again_spec : Spec AskAgain (forall c voter, Inv (view_of c) -> post (AskAgain c voter) sound).
Proof.
  start. run; auto; try (match goal with H : is_request _ _ _ |- _ => now apply H end);
    (move set_votes; [exact Hinv | easy]).
Qed.

#[export] Instance rivalry_spec : Spec SettleRivalry (forall c m request, Inv (view_of c) ->
  post (SettleRivalry c m request) sound).
Proof. start. run. Qed.

Definition asks_for_vote (t : N) (m : Message) (r : RequestVote) := Message_source m <> kNoNode /\
  (RequestVote_pre_vote r = false -> RequestVote_election_term r = t -> let p := RequestVote_last_log r in
   In (Build_message (number (Message_source m)) t (Model.RequestVote (LogPosition_index p) (LogPosition_term p))) Net).

Lemma reply_sendable v dest t pre granted : (granted = true -> pre = false -> v_vote v = dest /\ dest <> kNoNode) ->
  sendable v dest (MessageBody_RequestVoteReply (mk_RequestVoteReply t pre granted)).
Proof.
  intros H L _ _. exists []. do 2 (split; [easy|]). destruct granted, pre; try now left. destruct H as [<- ?]; try easy.
  now apply model_vote_some.
Qed.

#[export] Instance request_vote_spec : Spec ReceiveRequestVote (forall c m request, Inv (view_of c) ->
  asks_for_vote (v_term (view_of c)) m request -> post (ReceiveRequestVote c m request) sound).
Proof.
  intros c m [t p pre transfer]. revert c. unfold asks_for_vote. start.
  cbv beta iota delta [RequestVote_pre_vote RequestVote_election_term RequestVote_last_log] in *.
  run; try (apply reply_sendable; normalize_goal; try easy).
  all: cbn [RequestVoteReply_granted set_RequestVoteReply_granted] in *.
  all: try match goal with H : _ || NodeId_eqb _ _ = true |- _ => apply orb_prop in H as [H|H]; absorb H end.
  all: lazymatch goal with |- Inv _ => idtac | _ => try solve [intuition congruence] end.
  all: try match goal with H : _ && NodeId_eqb _ _ = false |- _ =>
         now rewrite N.eqb_refl, (proj2 (NodeId_eqb_eq _ _)) in H end.
  all: eapply (grant _ _ (Message_source m) p) in Hinv; [normalize Hinv; exact Hinv | normalize_goal;
    try show_log; eauto;
    try easy ..].
  all: intros ->; discriminate.
Qed.

#[export] Instance vote_reply_spec : Spec ReceiveRequestVoteReply (forall c m reply, Inv (view_of c) ->
  (RequestVoteReply_granted reply = true -> RequestVoteReply_pre_vote reply = false ->
   In (Build_message (number (Message_source m)) (v_term (view_of c)) (Model.Vote (number (v_id (view_of c))))) Net) ->
  post (ReceiveRequestVoteReply c m reply) sound).
Proof.
  intros c m [t pre granted]. revert c. destruct pre; start; cbv beta iota delta [RequestVoteReply_pre_vote] in *; run;
    auto.
  all: move set_votes; [exact Hinv|]; try easy. intros _. apply Forall_forall.
  match goal with H : Forall _ _ |- _ => each H end. intros b [| ->]; [now left | right]. right. auto.
Qed.

#[export] Instance own_vote_spec : Spec CountOwnVote (forall c, Inv (view_of c) -> post (CountOwnVote c) sound).
Proof.
  start. run; auto. move set_votes; [exact Hinv|]. intros _. apply Forall_forall.
  match goal with H : Forall _ _ |- _ => each H end. intros b [| ->]; [now left | right]. now left.
Qed.

End Code.
