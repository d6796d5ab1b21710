(* The functions of candidates and followers never fail, and so Step does not. *)
From Lockstep Require Export LeaderChecks.
Local Open Scope N_scope.

Notation is_ready c := (sane c /\ is_short (log_of c)).
Notation follows c := (role_of c <> Role_kLeader).

(* Takes the peers and requests of a node that is no leader out of the context. *)
Ltac not_leading := match goal with H : idles _ _ _ _ _ |- _ => specialize (H ltac:(congruence)); absorb H end.

(** * Elections *)

#[export] Instance record_vote_total : Total RecordVote (forall candidacy voter granted,
  votes_sorted (CandidateState_votes candidacy) ->
  safe (RecordVote candidacy voter granted) (fun z => votes_sorted (CandidateState_votes z))).
Proof. searching Vote_voter Vote_default. begin. go; match goal with H : forall a, _ |- _ => apply H; auto end. Qed.

#[export] Instance tally_total : Total Tally (forall x, has_members (State_log x) -> total (Tally x)).
Proof. begin. go. any_loop. Qed.

#[export] Instance request_total : Total RequestOf (forall x, total (RequestOf x)).
Proof. begin. go. Qed.

#[export] Instance ask_for_votes_total : Total AskForVotes
  (forall c, has_members (log_of c) -> tidy_log (log_of c) -> safe (AskForVotes c) (same c)).
Proof. begin. go. same_loop. Qed.

#[export] Instance start_election_total : Total StartElection (forall c transfer, sane c -> follows c ->
  safe (StartElection c transfer) ends_well).
Proof. begin. not_leading. go. Qed.

#[export] Instance become_leader_total : Total Core.BecomeLeader (forall c, sane c -> follows c ->
  safe (Core.BecomeLeader c) ends_well).
Proof. begin. not_leading. go. counted. Qed.

#[export] Instance count_votes_total : Total CountVotes (forall c, sane c -> follows c ->
  safe (CountVotes c) ends_well).
Proof. begin. go. Qed.

#[export] Instance pre_election_total : Total StartPreElection (forall c, sane c -> follows c ->
  safe (StartPreElection c) ends_well).
Proof. begin. not_leading. go. Qed.

#[export] Instance election_timeout_total : Total ElectionTimeout (forall c lags, is_ready c ->
  safe (ElectionTimeout c lags) ends_well).
Proof. begin. go. Qed.

#[export] Instance receive_timeout_now_total : Total ReceiveTimeoutNow (forall c, is_ready c ->
  safe (ReceiveTimeoutNow c) ends_well).
Proof. begin. go. Qed.

#[export] Instance if_blocking_total : Total CampaignIfBlocking (forall c r, is_ready c ->
  safe (CampaignIfBlocking c r) ends_well).
Proof. begin. go. apply latest_tidy; assumption. Qed.

Notation keeps_log c := (fun z => log_of z = log_of c /\ sane z).

#[export] Instance ask_again_total : Total AskAgain (forall c voter, sane c -> safe (AskAgain c voter) (keeps_log c)).
Proof. begin. go; try any_loop; unfold votes_sorted in *; auto. Qed.

#[export] Instance rivalry_total : Total SettleRivalry (forall c m r, sane c ->
  safe (SettleRivalry c m r) (keeps_log c)).
Proof. begin. go. Qed.

#[export] Instance set_ballot_total : Total SetTermAndVote (forall x t vote, wp (SetTermAndVote x t vote) (fun y =>
  same (alone x) (alone y))).
Proof. cbv zeta. begin. go. Qed.

#[export] Instance request_vote_total : Total ReceiveRequestVote (forall c m r, is_ready c ->
  safe (ReceiveRequestVote c m r) ends_well).
Proof.
  intros c m [t p pre transfer]. revert c. destruct pre; begin; cbv beta iota delta [RequestVote_pre_vote andb]; go.
Qed.

#[export] Instance vote_reply_total : Total ReceiveRequestVoteReply (forall c m r, sane c ->
  safe (ReceiveRequestVoteReply c m r) ends_well).
Proof. begin. go; intros ->; now destruct (RequestVoteReply_pre_vote _). Qed.

#[export] Instance update_term_total : Total Core.UpdateTerm (forall c t, sane c -> safe (Core.UpdateTerm c t) (fun z =>
  keeps_log c z /\ reads_of z = [])).
Proof. begin. go. Qed.

#[export] Instance is_stalled_total : Total IsStalled (forall p options factor n, fine n p ->
  total (IsStalled p options factor)).
Proof. unfold fine. begin. go. Qed.

#[export] Instance stalled_checks_total : Total CountStalledChecks (forall x,
  all_fine (top (State_log x)) (LeaderState_peers (State_leading x)) ->
  safe (CountStalledChecks x) (fun y => serves_all (alone x) (alone y))).
Proof.
  cbv zeta. begin. go. lazymatch goal with |- wp (for_each _ ?x _ _) _ =>
    across (fun y => serves_all (alone x) (alone y)) end.
Qed.

#[export] Instance quorum_stalled_total : Total QuorumIsStalled (forall x, has_members (State_log x) ->
  all_fine (top (State_log x)) (LeaderState_peers (State_leading x)) -> total (QuorumIsStalled x)).
Proof.
  begin. pose proof ((fun p options factor => is_stalled_total p options factor (top State_log)) : Total IsStalled _).
  go.
  intros p ?. go. match goal with H : all_fine _ _ |- _ => now apply (proj1 (Forall_forall _ _) H) end.
Qed.

#[export] Instance quorum_check_total : Total QuorumCheckTimeout (forall c, sane c ->
  safe (QuorumCheckTimeout c) ends_well).
Proof. begin. go. all: serving_loop. Qed.

(** * Following *)

#[export] Instance accept_leader_total : Total AcceptLeader (forall c m, sane c -> safe (AcceptLeader c m) (fun r :
  bool * _ =>
  orderly (Context_state (snd r)) /\ if fst r then follows (snd r) /\ log_of (snd r) = log_of c /\
    commit_of (snd r) = commit_of c else True)).
Proof. begin. go. Qed.

(* A follower's log may change in any way. *)
Notation has_log c := (fun z => has_members (log_of z) /\
  same (set_Context_state (set_State_log (log_of z) (Context_state c)) c) z).

#[export] Instance truncate_log_total : Total TruncateLog (forall c i, has_members (log_of c) -> is_short (log_of c) ->
  bottom (log_of c) <= commit_of c <= i -> safe (TruncateLog c i) (has_log c)).
Proof. begin. go; same_loop. Qed.

(* The request has the content of each of its configuration entries. *)
Definition is_complete (r : AppendEntries) := forall i, let first := LogPosition_index (AppendEntries_previous r) in
  first < i <= first + size (AppendEntries_entries r) ->
  EntryKind_eqb (EntryMeta_kind (element EntryMeta_default (AppendEntries_entries r) (i - first - 1)))
    EntryKind_kConfiguration = true ->
  find_if (AppendEntries_configurations r) (fun c =>
    ConfigurationEntry_index c =? i) < size (AppendEntries_configurations r).

#[export] Instance append_new_total : Total AppendNew (forall c m r first, sane c -> is_short (log_of c) -> follows c ->
  is_complete r ->
  N.max (LogPosition_index (AppendEntries_previous r)) (bottom (log_of c)) < first ->
  safe (AppendNew c m r first) (fun result : bool * _ => orderly (Context_state (snd result)) /\
    if fst result then follows (snd result) else True)).
Proof.
  intros c m r first. revert c. begin. not_leading. go. apply safe_weaken with (P := fun next => first <= next).
  { until (fun next => first <= next) (fun next : N => two_to_64 - next). }
  intros next ?. go.
  all: lazymatch goal with |- wp (repeat_until_exit (?c, _) _) _ =>
    until (fun s : Context * N => has_log c (fst s) /\ first <= snd s) (fun s : Context * N => two_to_64 - snd s) end.
  all: match goal with H : is_complete _ |- _ => apply N.ltb_lt, H; [lia | assumption] end.
Qed.

#[export] Instance append_entries_total : Total ReceiveAppendEntries (forall c m r, is_ready c -> is_complete r ->
  safe (ReceiveAppendEntries c m r) ends_well).
Proof. begin. go; not_leading; side. Qed.

#[export] Instance heartbeat_total : Total ReceiveHeartbeat (forall c m r, sane c ->
  safe (ReceiveHeartbeat c m r) ends_well).
Proof. begin. go; not_leading; side. Qed.

#[export] Instance install_snapshot_total : Total ReceiveInstallSnapshot (forall c m r, sane c ->
  safe (ReceiveInstallSnapshot c m r) ends_well).
Proof. begin. go; not_leading; side. Qed.

(** * Messages *)

Definition is_readable (b : MessageBody) :=
  match b with
  | MessageBody_AppendEntries r => is_complete r /\ tidy_entries (AppendEntries_configurations r)
  | MessageBody_InstallSnapshot r => tidy (ConfigurationEntry_configuration (InstallSnapshot_configuration r))
  | _ => True
  end.

#[export] Instance validate_message_total : Total ValidateMessage (forall m, is_readable (Message_body m) ->
  total (ValidateMessage m)).
Proof.
  intros m H. unfold ValidateMessage. destruct (Message_body m) as [r|r|r|r|r|r|r|r|r|r|r]; cbn [is_readable] in H; go.
  all: across (fun s : N * N * N => snd (fst s) <= size (AppendEntries_configurations r));
    apply (Forall_element _ _ _ _ (proj2 H)); lia.
Qed.

Notation has_room_for_reads c := (size (reads_of c) < two_to_64).

#[export] Instance read_request_total : Total ReceiveReadRequest (forall c m r, sane c -> has_room_for_reads c ->
  safe (ReceiveReadRequest c m r) ends_well).
Proof. begin. go. any_loop. Qed.

#[export] Instance receive_total : Total Core.Receive (forall c m, is_ready c -> has_room_for_reads c ->
  is_readable (Message_body m) ->
  safe (Core.Receive c m) ends_well).
Proof.
  intros c [source dest t body]. revert c. cbn [Message_body].
  destruct body; cbn [is_readable]; begin; cbv beta delta [ReceiveStale];
    cbv beta iota delta [Message_source Message_dest Message_term Message_body get_MessageBody_RequestVote RaisesTerm
      get_MessageBody_RequestVoteReply get_MessageBody_AppendEntries get_MessageBody_Heartbeat
        get_MessageBody_InstallSnapshot
      get_MessageBody_ReadRequest]; go; try easy.
Qed.

(** * The other inputs *)

#[export] Instance advance_durable_total : Total AdvanceDurableIndex (forall c, sane c ->
  safe (AdvanceDurableIndex c) ends_well).
Proof.
  begin. go. apply safe_weaken with (P := fun s : N * N => fst s <= size Storage_pending_log_writes);
    [|open; assume; go].
  until (fun s : N * N => fst s <= size Storage_pending_log_writes) (fun s : N * N => two_to_64 - fst s).
Qed.

#[export] Instance write_done_total : Total WriteDone (forall c id, sane c -> safe (WriteDone c id) ends_well).
Proof. begin. go. same_loop. Qed.

#[export] Instance write_failed_total : Total WriteFailed (forall c id, sane c -> safe (WriteFailed c id) ends_well).
Proof. begin. go; rewrite N.leb_refl, andb_true_r; apply N.leb_le, find_if_bound. Qed.

#[export] Instance cancel_total : Total Cancel (forall c id, sane c -> safe (Cancel c id) ends_well).
Proof.
  assert (Total Take_list_ConfirmedRead (forall l id, total (Take_list_ConfirmedRead l id))) by (begin; go).
  assert (Total Take_list_ForwardedRead (forall l id, total (Take_list_ForwardedRead l id))) by (begin; go).
  begin. go; intros Hrole; match goal with H : idles _ _ _ _ _ |- _ => apply H in Hrole as (-> & -> & -> & ->)
    end; easy.
Qed.

(* The state machine is between the snapshot and the commit index. *)
Notation has_applied x := (bottom (State_log x) <= LogPosition_index
  (Snapshot_last_included (State_snapshot x)) <= State_applied_index x /\
  State_applied_index x <= State_apply_index x <= State_commit_index x).

#[export] Instance applied_total : Total Applied (forall c i, is_ready c -> has_applied (Context_state c) ->
  safe (Applied c i) ends_well).
Proof. begin. go. Qed.

#[export] Instance last_to_compact_total : Total LastToCompact (forall x i, i <= top (State_log x) -> i < two_to_64 ->
  safe (LastToCompact x i) (fun k => k <= N.max i (bottom (State_log x)))).
Proof. intros x i. revert x. begin. go. until (fun s : N * N => snd s <= i) (fun s : N * N => snd s). Qed.

#[export] Instance taken_total : Total SnapshotTaken (forall c r, is_ready c -> has_applied (Context_state c) ->
  safe (SnapshotTaken c r) ends_well).
Proof.
  assert (Total Log_TermAt (forall l i, bottom l < i <= top l -> safe (Log_TermAt l i) (fun r => has_value r = true /\
    i < two_to_64))) by (begin; go).
  begin. go; cbn [set_Snapshot_bytes Snapshot_last_included] in *; try lia; try congruence.
  - match goal with H : latest _ = _ |- _ => rewrite H end. side.
  - intros ?. match goal with H : forall j, _ -> bytes_after _ j = _ |- _ => rewrite H by lia end. auto.
Qed.

(* Only a follower receives a snapshot, and its configuration is in it. *)
Definition receives_well role (inc : option IncomingSnapshot) := let i := content IncomingSnapshot_default inc in
  has_value inc = true -> role <> Role_kLeader /\
  ConfigurationEntry_index (IncomingSnapshot_configuration i) <= LogPosition_index (IncomingSnapshot_last_included i).
Notation receives c := (receives_well (role_of c) (State_incoming (Context_state c))).
Ltac as_follower := match goal with H : receives_well _ _ |- _ => destruct H; [assumption|] end; try not_leading; side.

#[export] Instance chunk_stored_total : Total SnapshotChunkStored (forall c r, sane c -> receives c ->
  safe (SnapshotChunkStored c r) ends_well).
Proof. begin. go; as_follower. Qed.

#[export] Instance installed_total : Total SnapshotInstalled (forall c r, sane c -> receives c ->
  safe (SnapshotInstalled c r) ends_well).
Proof. begin. go; as_follower. Qed.

(** * Step and Start *)

Definition is_orderly (x : State) := orderly x.
Definition fits_in_memory (x : State) := is_short (State_log x) /\
  size (LeaderState_reads (State_leading x)) < two_to_64.

(* The safety proof shows this of every running node. *)
Definition is_sound (x : State) := tidy_log (State_log x) /\ has_applied x /\
  State_commit_index x <= top (State_log x) /\
  receives_well (State_role x) (State_incoming x) /\ State_halted x = false.

Lemma step_total x input : is_orderly x -> fits_in_memory x -> is_sound x ->
  (forall r, Input_event input = Event_Receive r -> is_readable (Message_body (input_Receive_message r))) ->
  safe (Step x input (mk_EffectSink [])) (fun r => is_orderly (fst r)).
Proof.
  unfold is_orderly, fits_in_memory, is_sound. destruct input as [e now]. revert x. open. do 3 assume.
  cbn [Input_event]. intros Hmessage.
  cbv beta iota delta [Step Input_event Input_now].
  repeat lazymatch goal with |- wp (match e with _ => _ end) _ => fail | _ => go_step end.
  apply safe_weaken with (P := ends_well); [destruct e | open; assume]; go. now apply Hmessage.
Qed.

Lemma consistent_total d : safe (CheckConsistent d) (fun yes => CheckConsistent d = Done yes).
Proof.
  enough (H : total (CheckConsistent d)) by now destruct (CheckConsistent d). start. go.
  until (fun s : N * N => bottom (DurableState_log d) < snd s) (fun s : N * N => two_to_64 - snd s).
Qed.

Lemma start_total n options token d : has_members (DurableState_log d) -> let sn := DurableState_snapshot d in
  ConfigurationEntry_index (Snapshot_configuration sn) <= LogPosition_index (Snapshot_last_included sn) ->
  safe (Start n options token d (mk_EffectSink [])) (fun r =>
    match fst r with
    | Some x => is_orderly x
    | None => NodeId_number n = 0 \/ ValidateOptions options = false \/ CheckConsistent d = Done false
    end).
Proof. cbv zeta. unfold is_orderly. pose proof (consistent_total : Total CheckConsistent _). start. go; auto. Qed.
