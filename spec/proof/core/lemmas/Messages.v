(* The message of the model that a message of the core stands for. *)
From Lockstep Require Export ModelSteps.

Definition carried (r : AppendEntries) :=
  attach (LogPosition_index (AppendEntries_previous r)) (AppendEntries_entries r) (AppendEntries_configurations r).

(* Other messages, such as pre-votes and rejections, only show that their sender has reached their term.
   A part of a snapshot stands for all its entries K. *)
Definition model_body K (dest : NodeId) (b : MessageBody) : body :=
  let other := HeartbeatAck 0 in
  match b with
  | MessageBody_RequestVote r =>
      let p := RequestVote_last_log r in
      if RequestVote_pre_vote r then other else Model.RequestVote (LogPosition_index p) (LogPosition_term p)
  | MessageBody_RequestVoteReply r =>
      if RequestVoteReply_granted r && negb (RequestVoteReply_pre_vote r) then Model.Vote (number dest) else other
  | MessageBody_AppendEntries r =>
      let p := AppendEntries_previous r in
      Model.AppendEntries (LogPosition_index p) (LogPosition_term p) (lift_after (LogPosition_index p) (carried r))
        (AppendEntries_commit_index r)
  | MessageBody_AppendEntriesReply r =>
      if AppendEntriesReply_accepted r then Ack (AppendEntriesReply_match_index r) else other
  | MessageBody_Heartbeat r => Model.Heartbeat (number dest) (Heartbeat_commit_index r) (Heartbeat_round r)
  | MessageBody_HeartbeatReply r => HeartbeatAck (HeartbeatReply_round r)
  | MessageBody_InstallSnapshot _ => Model.InstallSnapshot (lift K)
  | MessageBody_InstallSnapshotReply r =>
      if InstallSnapshotReply_installed r then Ack (LogPosition_index (InstallSnapshotReply_last_included r)) else other
  | _ => other
  end.

Section Messages.
Context {founded : Founded}.

Definition well_made K (t : N) (b : MessageBody) :=
  match b with
  | MessageBody_RequestVote r => RequestVote_pre_vote r = false -> RequestVote_election_term r = t
  | MessageBody_AppendEntries r => Forall good_entry (carried r)
  | MessageBody_InstallSnapshot r =>
      describes (InstallSnapshot_last_included r) (InstallSnapshot_configuration r) K /\ Forall good_entry K
  | _ => True
  end.

Definition explained (m : Message) (P : message -> Prop) :=
  Message_source m <> kNoNode /\ exists K, well_made K (Message_term m) (Message_body m) /\
    P (Build_message (number (Message_source m)) (Message_term m) (model_body K (Message_dest m) (Message_body m))).

Lemma explained_weaken m (P Q : message -> Prop) : explained m P -> (forall a, P a -> Q a) -> explained m Q.
Proof. intros (? & K & ? & ?) ?. split; eauto. Qed.

End Messages.

(* The node has term t or a later one on its disk. *)
Definition heard (s : state) (t : N) (id : NodeId) := t <= disk_term s (number id).

Lemma heard_later s z t id : heard s t id -> grows s z -> heard z t id.
Proof. intros H [_ _ Hz]. exact (Nat.le_trans _ _ _ H (Hz _)). Qed.

(* A leader sends a snapshot only to a peer that has answered it. So no disk gets a snapshot before its term. *)
Definition is_informed {founded : Founded} {requests : Requests} (s : state) (m : Message) :=
  match Message_body m with
  | MessageBody_InstallSnapshot _ => heard s (Message_term m) (Message_dest m)
  | MessageBody_AppendEntries r => tidy_entries (AppendEntries_configurations r)
  | MessageBody_ReadRequest r => is_due s (may_reply (Message_source m) r) (fun _ => True)
  | MessageBody_ReadReply r => ReadReply_accepted r = true ->
      may_reply (Message_dest m) (mk_ReadRequest (ReadReply_start r) (ReadReply_position r)) (ReadReply_read_index r)
  | _ => True
  end.
