(* The message of the model that a message of the core stands for. *)
From Lockstep Require Export ModelSteps.

Definition carried (r : AppendEntries) :=
  attach (LogPosition_index (AppendEntries_previous r)) (AppendEntries_entries r) (AppendEntries_configurations r).

(* Other messages, such as pre-votes and rejections, can only raise a term. *)
Definition model_body (dest : NodeId) (b : MessageBody) : option body :=
  match b with
  | MessageBody_RequestVote r =>
      let p := RequestVote_last_log r in
      if RequestVote_pre_vote r then None else Some (Model.RequestVote (LogPosition_index p) (LogPosition_term p))
  | MessageBody_RequestVoteReply r =>
      if RequestVoteReply_granted r && negb (RequestVoteReply_pre_vote r) then Some (Model.Vote (number dest)) else None
  | MessageBody_AppendEntries r =>
      let p := AppendEntries_previous r in
      Some (Model.AppendEntries (LogPosition_index p) (LogPosition_term p) (lift_after (LogPosition_index p)
        (carried r))
              (AppendEntries_commit_index r))
  | MessageBody_AppendEntriesReply r =>
      if AppendEntriesReply_accepted r then Some (Ack (AppendEntriesReply_match_index r)) else None
  | MessageBody_Heartbeat r => Some (Model.Heartbeat (number dest) (Heartbeat_commit_index r) 0)
  | _ => None
  end.

Definition well_made (t : N) (b : MessageBody) :=
  match b with
  | MessageBody_RequestVote r => RequestVote_pre_vote r = false -> RequestVote_election_term r = t
  | MessageBody_AppendEntries r => Forall good_entry (carried r)
  | MessageBody_InstallSnapshotReply r => InstallSnapshotReply_installed r = false
  | _ => True
  end.

Definition explained (m : Message) (P : message -> Prop) :=
  Message_source m <> kNoNode /\ well_made (Message_term m) (Message_body m) /\
  forall b, model_body (Message_dest m) (Message_body m) = Some b ->
    P (Build_message (number (Message_source m)) (Message_term m) b).

Lemma explained_weaken m (P Q : message -> Prop) : explained m P -> (forall a, P a -> Q a) -> explained m Q.
Proof. intros (? & ? & ?) ?. repeat split; auto. Qed.
