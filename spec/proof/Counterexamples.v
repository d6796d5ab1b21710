(* The theorems are not vacuous: for each guard, Coq computes a run of the model without that guard that breaks one.

   The scripts read as sentences. [elects 1 2 [3]] elects node 1 in term 2 with the vote of node 3, and
   [commits_with 1 4 [3]] makes node 1 replicate its log up to index 4 to node 3 and commit it. See lemmas/Scripts.v. *)
From Lockstep Require Import ClientScripts.

Definition three := [1; 2; 3].

(* Node 1 leads term 1 and has appended command 7. *)
Definition first_leader := elects 1 1 [2] ++ appends 1 7.
(* Node 1 has also committed it with node 2. *)
Definition first_commit := first_leader ++ commits_with 1 1 [2].
(* Node 3 leads term 2 and has committed command 8 at index 1 with node 2. *)
Definition rival_commit := elects 3 2 [2] ++ appends 3 8 ++ commits_with 3 1 [2].
(* Node 2 leads term 2 and has committed index 2 with node 3. Node 1 has not noticed. *)
Definition first_leader_deposed := elects 2 2 [3] ++ appends 2 8 ++ commits_with 2 2 [3].

Definition counterexample_for (g : guard) : option counterexample :=
  match g with
  (* Elections. *)
  | term_grows => Some (Run three first_leader (does 2 (UpdateTerm 1) ++ elects 3 1 [2]) (TwoLeaders 1 3))
  | vote_once => Some (Run three first_leader (elects 3 1 [2]) (TwoLeaders 1 3))
  | vote_quorum => Some (Run three first_leader (elects 3 1 []) (TwoLeaders 1 3))
  | candidate_up_to_date => Some (Run three first_commit (elects 3 2 [2]) (LeaderLacksCommit 1 3))
  | is_candidate =>  (* A restarted leader counts its old votes again, and reuses an index. *)
      Some (Run three first_leader
        (does 1 (Crash 0) ++ hears 1 1 1 (Vote 1) ++ hears 1 2 1 (Vote 1) ++ does 1 BecomeLeader ++ appends 1 8)
        (LogsDiffer 1 1 1 1))
  | is_leader => Some (Run three first_leader (appends 2 8) (LogsDiffer 1 2 1 1))
  | request_shows_log =>
      Some (Run three first_commit
        (campaigns 3 2 ++ joins 2 3 ++ tells 3 2 (RequestVote 1 1) ++ syncs 2 ++ tells 2 3 (Vote 3) ++
         does 3 BecomeLeader)
        (LeaderLacksCommit 1 3))
  | vote_was_cast =>
      Some (Run three first_leader (campaigns 3 1 ++ tells 2 3 (Vote 3) ++ does 3 BecomeLeader) (TwoLeaders 1 3))

  (* Commits. *)
  | commit_quorum => Some (Run three (first_leader ++ commits_with 1 1 []) (elects 3 2 [2]) (LeaderLacksCommit 1 3))
  | commit_own_term =>  (* Figure 8 of the Raft paper. *)
      Some (Run three
        (first_leader ++ elects 3 2 [2] ++ appends 3 8 ++ elects 1 3 [2] ++ appends 1 9 ++ commits_with 1 1 [2])
        (elects 3 4 [2] ++ appends 3 10 ++ commits_with 3 2 [2]) (CommitsDiffer 1 3))
  | commit_is_known =>
      Some (Run three (first_leader ++ tells 1 2 (AppendEntries 0 0 [Build_entry 1 1 7 None] 1))
        (does 2 (Crash 0) ++ rival_commit) (CommitsDiffer 2 3))
  | commit_was_acked =>
      Some (Run three (first_leader ++ rival_commit) (joins 1 3 ++ tells 3 1 (Heartbeat 1 1 0)) (CommitsDiffer 3 1))

  (* Membership changes. *)
  | change_after_own_commit =>  (* Two leaders each remove one of four voters, and the results have disjoint quorums. *)
      Some (Run [1; 2; 3; 4]
        (elects 1 1 [2; 3] ++ changes_to 1 [1; 2; 3] ++ elects 2 2 [3; 4] ++ changes_to 2 [2; 3; 4] ++
         commits_with 2 1 [4])
        (elects 1 3 [3]) (LeaderLacksCommit 2 1))
  | one_change_at_a_time =>
      Some (Run three (first_commit ++ changes_to 1 [1; 2] ++ changes_to 1 [1] ++ commits_with 1 3 [])
        (elects 2 2 [3]) (LeaderLacksCommit 1 2))
  | change_overlaps =>
      Some (Run three (first_commit ++ changes_to 1 [1] ++ commits_with 1 2 [])
        (elects 2 2 [3]) (LeaderLacksCommit 1 2))

  (* The network. *)
  | was_sent =>
      Some (Run three first_leader (campaigns 3 1 ++ hears 3 2 1 (Vote 3) ++ does 3 BecomeLeader) (TwoLeaders 1 3))
  | was_queued =>
      Some (Run three first_leader
        (campaigns 3 1 ++ does 2 (Transmit (Build_message 2 1 (Vote 3))) ++ hears_latest 3 ++ does 3 BecomeLeader)
        (TwoLeaders 1 3))
  | same_term =>
      Some (Run three (first_leader ++ campaigns 1 2 ++ hears 1 2 1 (Vote 1) ++ does 1 BecomeLeader) (elects 3 2 [2])
        (TwoLeaders 1 3))
  | addressed_to_me =>
      Some (Run three first_leader (campaigns 3 1 ++ hears 3 2 1 (Vote 1) ++ does 3 BecomeLeader) (TwoLeaders 1 3))

  (* Replication and snapshots. *)
  | entries_from_log =>
      Some (Run three first_leader (tells 1 2 (AppendEntries 0 0 [Build_entry 1 1 8 None] 0)) (LogsDiffer 1 2 1 1))
  | log_matches =>
      Some (Run three (first_leader ++ rival_commit ++ appends 3 9)
        (joins 1 3 ++ tells 3 1 (AppendEntries 1 2 [Build_entry 2 2 9 None] 0)) (LogsDiffer 3 1 2 2))
  | ack_verified =>
      Some (Run three (first_leader ++ tells 2 1 (Ack 1) ++ commits_with 1 1 [])
        (elects 3 2 [2]) (LeaderLacksCommit 1 3))
  | keeps_committed =>  (* Node 2 learns of a commit in term 3, restarts in term 1, and hears the leader of term 2. *)
      Some (Run [1; 2; 3; 4; 5]
        (elects 1 1 [4; 5] ++ appends 1 7 ++ replicates 1 1 2 ++ syncs 2 ++ elects 3 2 [4; 5] ++ appends 3 8 ++
         elects 1 3 [4; 5] ++ appends 1 9 ++ commits_with 1 2 [4; 5] ++ joins 2 1 ++ tells 1 2 (AppendEntries 1 1 [] 2))
        (does 2 (Crash 1) ++ replicates 3 1 2) (CommitsDiffer 1 2))
  | not_installing =>
      Some (Run three (first_commit ++ installs 3 1 1 ++ appends 1 8 ++ commits_with 1 2 [3])
        (does 3 FinishInstall ++ elects 2 2 [3]) (LeaderLacksCommit 1 2))
  | snapshot_is_new =>
      Some (Run three (first_commit ++ appends 1 8 ++ commits_with 1 2 [3])
        (installs 3 1 1 ++ does 3 FinishInstall ++ elects 2 2 [3]) (LeaderLacksCommit 1 2))
  | snapshot_is_committed =>
      Some (Run three (first_leader ++ syncs 1 ++ does 1 (Crash 1)) rival_commit (CommitsDiffer 1 3))

  (* Asynchronous writes. *)
  | ack_durable =>
      Some (Run three (first_leader ++ replicates 1 1 2 ++ tells 2 1 (Ack 1) ++ commits_with 1 1 [])
        (does 2 (Crash 0) ++ elects 3 2 [2]) (LeaderLacksCommit 1 3))
  | term_durable_before_send =>
      Some (Run three (campaigns 1 1 ++ asks 1 2 ++ tells 2 1 (Vote 1) ++ does 1 BecomeLeader)
        (does 2 (Crash 0) ++ elects 3 1 [2]) (TwoLeaders 1 3))
  | vote_durable_before_send =>
      Some (Run three (campaigns 1 1 ++ asks 1 2 ++ does 2 WriteBallot ++ tells 2 1 (Vote 1) ++ does 1 BecomeLeader)
        (does 2 (Crash 0) ++ elects 3 1 [2]) (TwoLeaders 1 3))
  | term_durable_before_log =>
      (* No counterexample is known. The proof uses this guard, and the core needs it in order to restart at all: it
         refuses a disk whose log is of a later term than its ballot. *)
      None

  (* Reads. *)
  | read_was_asked =>
      Some (Run three (first_commit ++ does 1 (BeginRead 0) ++ first_round 1 [2] ++ appends 1 8 ++ commits_with 1 2 [2])
        (does 1 AskRead ++ says 1 (ReadReply 0 1 1)) (StaleRead 1))
  | read_after_own_commit =>
      Some (Run three first_commit
        (elects 2 2 [3] ++ does 2 AskRead ++ does 2 (BeginRead 0) ++ first_round 2 [3] ++ says 2 (ReadReply 0 0 1))
        (StaleRead 1))
  | read_was_begun =>  (* A deposed leader relies on a round from before the request. *)
      Some (Run three (first_commit ++ first_round 1 [2] ++ first_leader_deposed)
        (does 1 AskRead ++ says 1 (ReadReply 0 1 1)) (StaleRead 2))
  | read_quorum =>
      Some (Run three (first_commit ++ first_leader_deposed)
        (does 1 AskRead ++ does 1 (BeginRead 0) ++ first_round 1 [] ++ says 1 (ReadReply 0 1 1)) (StaleRead 2))
  | round_was_seen =>
      Some (Run three (first_commit ++ tells 2 1 (HeartbeatAck 1) ++ first_leader_deposed)
        (does 1 AskRead ++ does 1 (BeginRead 0) ++ first_round 1 [] ++ says 1 (ReadReply 0 1 1)) (StaleRead 2))
  | _ => None
  end.

(** * Leases and clients. See lemmas/ClientScripts.v. *)

(* Node 1 leads term 1 and has committed an empty entry with node 2. *)
Definition led := timely (elects 1 1 [2] ++ appends 1 0 ++ commits_with 1 1 [2]).
Definition renews n began := acts n (Timed (Renew 1 began)).
Definition leased := led ++ timely (first_round 1 [2]) ++ renews 1 0.
Definition timeout_passes := acts 1 (Timed (Wait 10)).
Definition deposed_in t := timely (elects 2 t [3] ++ appends 2 0 ++ commits_with 2 2 [3]).
Definition stale_lease holder other (s : story) :=
  Some (s ++ acts holder (Invoke 0 (Query 0)) ++ acts holder (ConfirmByLease 0 0), StaleLease holder other).

Definition orders id c := acts 1 (Invoke id (Command c)).
Definition proposes id c := orders id c ++ acts 1 (Propose id c).
(* Command c is proposed, committed at index i, and reported as done. *)
Definition writes id c i := proposes id c ++ timely (commits_with 1 i [2]) ++ acts 1 (Done id c i 1).
(* A client asks for a read, and node 1 confirms read index i with node 2. *)
Definition confirms id i :=
  acts 1 (Invoke id (Query 0)) ++ timely (does 1 (BeginRead id) ++ first_round 1 [2] ++ says 1 (ReadReply id i 1)) ++
  acts 1 (Confirm id 0 i).
Definition reads_index_one id :=
  acts 1 (Invoke id (Query 1)) ++ acts 1 (Confirm id 1 1) ++ acts 1 (Apply 1 1) ++ acts 1 (Return id 1 1).
Definition anomaly (s : story) := Some (led ++ s, NotLinearizable).

Definition story_for (g : guard) : option (story * harm) :=
  match g with
  (* Leases. *)
  | promise_kept => stale_lease 1 2 (leased ++ deposed_in 2)
  | answers_what_it_heard =>
      stale_lease 1 2 (led ++ timeout_passes ++ careless (first_round 1 [2]) ++ renews 1 10 ++ deposed_in 2)
  | handover_by_leader =>
      stale_lease 1 2 (leased ++ timely (does 3 (UpdateTerm 2)) ++ acts 3 (Timed HandOver) ++ deposed_in 3)
  | lease_from_round_start => stale_lease 1 2 (leased ++ timeout_passes ++ renews 1 10 ++ deposed_in 2)
  | lease_quorum => stale_lease 1 2 (led ++ timeout_passes ++ timely (first_round 1 []) ++ renews 1 10 ++ deposed_in 2)
  | lease_at_leader =>  (* The former leader has made no promise, so it may elect node 3 within its own lease. *)
      stale_lease 1 3 (leased ++ careless (replicates 1 1 3) ++
        timely (elects 3 2 [1] ++ appends 3 0 ++ commits_with 3 2 [1] ++ tells 3 1 (Heartbeat 1 2 0) ++
                appends 3 0 ++ commits_with 3 3 [2]))
  | lease_after_own_commit =>
      stale_lease 2 1 (led ++ timeout_passes ++ timely (elects 2 2 [3] ++ first_round 2 [3]) ++ renews 2 10)
  | lease_unexpired => stale_lease 1 2 (leased ++ timeout_passes ++ deposed_in 2)
  | lease_not_handed_over => stale_lease 1 2 (leased ++ acts 1 (Timed HandOver) ++ deposed_in 2)

  (* Commands. *)
  | command_was_requested => anomaly (timely (appends 1 5) ++ writes 0 8 3)
  | request_is_waiting => anomaly (orders 0 7 ++ acts 1 (Reject 0 (Command 7)) ++ acts 1 (Propose 0 7) ++ writes 1 8 3)
  | rejected_has_no_entry => anomaly (proposes 0 7 ++ acts 1 (Reject 0 (Command 7)) ++ writes 1 8 3)
  | done_own_entry => anomaly (orders 0 7 ++ writes 1 8 2 ++ acts 1 (Done 0 7 2 1))
  | done_committed =>  (* The request's index is committed, but with an entry of the next term. *)
      anomaly (proposes 0 7 ++ timeout_passes ++ deposed_in 2 ++
               timely (commits_with 2 2 [1] ++ tells 2 1 (Heartbeat 1 2 0)) ++ acts 1 (Done 0 7 2 1))

  (* Queries. *)
  | id_is_new => anomaly (confirms 0 1 ++ writes 1 7 2 ++ reads_index_one 0)
  | read_was_confirmed => anomaly (writes 0 7 2 ++ reads_index_one 1)
  | read_index_reached => anomaly (writes 0 7 2 ++ confirms 1 2 ++ acts 1 (Return 1 0 0))
  | read_from_machine => anomaly (writes 0 7 2 ++ confirms 1 2 ++ acts 1 (Return 1 0 2))

  (* State machines. *)
  | apply_in_order => Some (led ++ acts 1 (Apply 1 1) ++ acts 1 (Apply 1 1), WronglyApplied 1)
  | apply_committed => Some (led ++ proposes 0 7 ++ timely (syncs 1) ++ acts 1 (Apply 1 2), WronglyApplied 1)
  | apply_durable =>
      Some (led ++ timely (replicates 1 1 3 ++ tells 1 3 (AppendEntries 1 1 [] 1)) ++ acts 3 (Apply 1 1),
            WronglyApplied 3)
  | _ => None
  end.

Definition ModelSafe enabled founders :=
  ElectionSafety enabled founders /\ LogMatching enabled founders /\ LeaderCompleteness enabled founders /\
  StateMachineSafety enabled founders /\ ReadFreshness enabled founders.

Definition AllSafe enabled founders := let clocks := true_clocks 10 in
  ModelSafe enabled founders /\
  LeaseSafety enabled founders clocks /\ Linearizability enabled founders clocks /\ ApplySafety enabled founders clocks.

Lemma counterexamples_work g :
  match counterexample_for g, story_for g with
  | Some c, _ => refutes g c
  | None, Some (s, h) => story_refutes (Build_configuration three []) g s h
  | None, None => g == term_durable_before_log
  end = true.
Proof. destruct g; vm_compute; reflexivity. Qed.

Theorem guards_are_needed : forall g, g <> term_durable_before_log -> exists founders, ~ AllSafe (without g) founders.
Proof.
  intros g Hg. pose proof (counterexamples_work g) as Hrefutes.
  destruct (counterexample_for g) as [c|]; [|destruct (story_for g) as [[s h]|]].
  - exists (Build_configuration (members c) []). apply refutes_sound in Hrefutes. intros [Hsafe _].
    unfold ModelSafe in Hsafe. destruct (breaks c); cbn [property_of] in Hrefutes; tauto.
  - apply andb_prop in Hrefutes as [Hharm _]. destruct (narrate _ _ _ s) eqn:Hrun; [|discriminate].
    eexists. intros [_ Hsafe]. exact (harm_refutes _ _ _ _ _ Hrun Hharm Hsafe).
  - destruct Hg. exact (proj1 (Basics.equal_true _ _) Hrefutes).
Qed.

(* The definition of linearizability excludes a stale read and a lost write. [journal] replies with all its commands. *)
Theorem anomalies_are_not_linearizable :
  let written := [Returned 0 (Command 7) [(1, 7)]; Invoked 0 (Command 7)] in
  ~ Linearizable journal (Returned 1 (Query 0) [] :: Invoked 1 (Query 0) :: written) /\
  ~ Linearizable journal (Returned 1 (Command 8) [(2, 8)] :: Invoked 1 (Command 8) :: written).
Proof. split; now apply anomaly_refutes. Qed.
