(* What is proved about the model and the checker. The proofs are in lemmas/; a reader need not trust or read them.

   Nothing is bounded: the statements hold for any founders, and for any number of nodes, terms, entries, messages,
   crashes and membership changes. Read [A -> B -> C] as "if A and B, then C", and [a << b] as "log a is a prefix of log
   b". Most properties compare node i in a state s with node j in the same state or any later state z. *)
From Lockstep Require Export Checker Sessions.
From Lockstep Require Traces Retries.

Section Properties.
Variables (enabled : guard -> bool) (founders : configuration).
Notation reachable := (reachable enabled founders).
Notation leads_to := (leads_to enabled founders).

(* A term never has two leaders, not even one after the other. *)
Definition ElectionSafety := forall s z i j, reachable s -> leads_to s z ->
  role (get s i) = Leader -> role (get z j) = Leader -> term (get s i) = term (get z j) -> i = j.

(* Two logs that have an entry of the same term at the same index are identical up to that index. *)
Definition LogMatching := forall s z i j k t, reachable s -> leads_to s z ->
  holds (log (get s i)) k t = true -> holds (log (get z j)) k t = true ->
  up_to k (log (get s i)) = up_to k (log (get z j)).

(* What a leader has committed in its term is in the log of every leader of that term or a later one. *)
Definition LeaderCompleteness := forall s z i j, reachable s -> leads_to s z ->
  role (get s i) = Leader -> committed_in_own_term (get s i) = true ->
  role (get z j) = Leader -> term (get s i) <= term (get z j) ->
  committed_log (get s i) << log (get z j).

(* Two nodes never consider different entries committed at the same index. *)
Definition StateMachineSafety := forall s z i j, reachable s -> leads_to s z ->
  committed_log (get s i) << committed_log (get z j) \/ committed_log (get z j) << committed_log (get s i).

(* What a leader has committed in its term is on the disks of a quorum Q, and stays on these disks for ever. Q is a
   quorum of the configuration at the commit or of one that the leader appended after it. *)
Definition Durability := forall s i, reachable s ->
  role (get s i) = Leader -> committed_in_own_term (get s i) = true ->
  exists at_commit Q, committed_log (get s i) << at_commit /\ at_commit << log (get s i) /\
    quorum (snd (last_config founders at_commit)) Q = true /\
    forall z j, leads_to s z -> Q j = true -> committed_log (get s i) << disk_log (get z j).

(* If a read has not yet been requested in s, its read index will be at least the commit index of every node in s. *)
Definition ReadFreshness := forall s z m id read_index r j, reachable s -> leads_to s z ->
  reads_asked s <= id -> In m (network z) -> content m = ReadReply id read_index r ->
  commit (get s j) <= read_index.

End Properties.

Theorem election_safety : forall founders, ElectionSafety all_guards founders.
Proof. exact Safety.one_leader_per_term. Qed.

Theorem log_matching : forall founders, LogMatching all_guards founders.
Proof. exact Safety.logs_match. Qed.

Theorem leader_completeness : forall founders, LeaderCompleteness all_guards founders.
Proof. exact Safety.later_leaders_hold_commits. Qed.

Theorem state_machine_safety : forall founders, StateMachineSafety all_guards founders.
Proof. exact Safety.commits_agree. Qed.

Theorem durability : forall founders, Durability all_guards founders.
Proof. exact Safety.commits_stay_on_disk. Qed.

Theorem read_freshness : forall founders, ReadFreshness all_guards founders.
Proof. exact Reads.reads_are_fresh. Qed.

(** * Leases and clients *)

Section ClientProperties.
Variables (enabled : guard -> bool) (founders : configuration) (clocks : timing).
Notation runs_to := (runs_to enabled founders clocks).
Notation reached := (runs_to empty_system).
Notation has_lease s n := (holds_lease enabled clocks (protocol s) n = Ok tt).

(* The holder of a lease knows every commit so far, no later term has had a leader, and nobody else holds a lease. *)
Definition LeaseSafety := forall s z i j, reached s -> runs_to s z -> has_lease z i ->
  commit (node_of s j) <= commit (node_of z i) /\
  (role (node_of s j) = Leader -> term (node_of s j) <= term (node_of z i)) /\
  (has_lease z j -> i = j).

(* Commands, ReadIndex reads and lease reads are linearizable, whatever the state machine. [history_of] assumes that the
   driver returns the reply that the state machine computes at the index in [Done] or [Return]. *)
Definition Linearizability := forall Reply (m : machine Reply) s, reached s -> Linearizable m (history_of m s).

(* A state machine has applied a prefix of the committed log, and that prefix is on its node's disk. *)
Definition ApplySafety := forall s n, reached s ->
  applied_by s n << committed_log (node_of s n) /\ applied_by s n << disk_log (node_of s n).

(* This holds for each request. A retry is a new request; see [SessionSafety]. The statement does not exclude that two
   requests share an entry. *)
Definition ExactlyOnce := forall s id, reached s -> let c := served s in
  (* A request has at most one entry, and a rejected request has none. *)
  (forall e e', In (id, e) (owners c) -> In (id, e') (owners c) -> e = e') /\
  (In (Rejected id) (told c) -> forall e, ~ In (id, e) (owners c)) /\
  (* The entry of a command that is done is in every state machine that has reached its index. *)
  (forall cmd l, In (Returned id (Command cmd) l) (told c) -> exists e, In (id, e) (owners c) /\ command e = S cmd /\
     forall n, index e <= last_index (applied_by s n) -> In e (applied_by s n)) /\
  (* Every applied command belongs to a request. *)
  (forall n e, In e (applied_by s n) -> command e <> 0 -> exists owner, In (owner, e) (owners c)).

(* However often command k of a session is sent, and to whichever nodes, it has one result. *)
Definition SessionSafety := forall setup decode s session k, reached s ->
  let run l := run_sessions setup decode (commands_in l) in
  let executions l := results setup (calls (fst (run l))) (session, k) in
  exists result,
    (* Each node's inner machine has executed the command never or once: the list is empty, or exactly [result]. *)
    (forall n, executions (applied_by s n) << [result]) /\
    (* Every successful reply is the result of that execution. *)
    forall id c l first_wanted inner_command r, In (Returned id (Command c) l) (told (served s)) ->
      snd (decode c) = Numbered session k first_wanted inner_command -> snd (run l) = Answer r ->
      r = result /\ executions l = [r].

End ClientProperties.

(* The theorems above this section also hold with leases and clients, whatever the clocks do. *)
Theorem layers_follow_model : forall founders clocks s z,
  runs_to all_guards founders clocks s z -> leads_to all_guards founders (raft (protocol s)) (raft (protocol z)).
Proof. exact Outcomes.run_projects. Qed.

(* A cluster without leases is [true_clocks 0]. No guard then depends on time, so nothing is assumed about clocks.
   With leases, these theorems assume bounded drift even for a run that contains no lease read. *)
Theorem lease_safety : forall founders clocks, drift_is_bounded clocks -> LeaseSafety all_guards founders clocks.
Proof. exact Outcomes.lease_is_safe. Qed.

Theorem linearizability : forall founders clocks, drift_is_bounded clocks -> Linearizability all_guards founders clocks.
Proof. exact Outcomes.history_is_linearizable. Qed.

Theorem apply_safety : forall founders clocks, drift_is_bounded clocks -> ApplySafety all_guards founders clocks.
Proof. exact Outcomes.applied_is_settled. Qed.

Theorem exactly_once : forall founders clocks, drift_is_bounded clocks -> ExactlyOnce all_guards founders clocks.
Proof. exact Outcomes.commands_take_effect_once. Qed.

Theorem session_safety : forall founders clocks, drift_is_bounded clocks -> SessionSafety all_guards founders clocks.
Proof. intros founders clocks Hdrift setup decode. now apply Retries.retries_are_safe. Qed.

(** * Traces *)

(* The trace is a run of the model: each observed status belongs to a state on the way to the final one. *)
Definition IsRun founders clocks (trace : list event) (final : system) :=
  let runs_to := runs_to all_guards founders clocks in
  runs_to empty_system final /\ forall n seen, In (Status n seen) trace ->
    exists s, runs_to empty_system s /\ runs_to s final /\ seen = status_of (node_of s n).

(* The observations are safe. This mentions neither the model nor the actions that the translator proposed. *)
Definition IsSafe (trace : list event) :=
  (* No two nodes were seen to lead the same term. *)
  (forall i j a b, In (Status i a) trace -> In (Status j b) trace ->
     seen_leader a = true -> seen_leader b = true -> seen_term a = seen_term b -> i = j) /\
  (* No two different entries were seen committed at the same index. *)
  (forall i j a b e e', In (Committed i a) trace -> In (Committed j b) trace ->
     In e a -> In e' b -> index e = index e' -> e = e') /\
  (* Every read was served from a state that includes each commit seen before its request. *)
  (forall before after n id op j seen k q applied, trace = before ++ Did n (Invoke id op) :: after ->
     In (Status j seen) before -> In (Did k (Return id q applied)) after -> seen_commit seen <= applied).

(* The observed requests and outcomes are exactly the model's history, and that is linearizable. *)
Definition IsLinearizable (trace : list event) (final : system) :=
  outline final = rev (flat_map client_events trace) /\
  forall Reply (m : machine Reply), Linearizable m (history_of m final).

(* When a leader is seen to have committed in its term, and after every later step, the completed writes of a quorum
   hold its committed log. A node is exempt while its recording has a gap.
   Node i is the leader, and x is its state in the model after the events [before]. [at_commit] is a prefix of its log
   that includes the commit, and Q is a quorum of that prefix's configuration. [Status k other] is the same or any later
   observation, [since] holds the events in between, and d is the disk of a member j of Q at that point. *)
Definition IsDurable founders duration (trace : list event) := forall before i seen after,
  trace = before ++ Status i seen :: after -> seen_leader seen = true -> seen_commit_term seen = seen_term seen ->
  exists s at_commit Q, let x := node_of (model s) i in
    check founders duration unchecked before = Accepted s /\ committed_log x << at_commit /\ at_commit << log x /\
    quorum (snd (last_config founders at_commit)) Q = true /\
    forall since k other rest j, Status i seen :: after = since ++ Status k other :: rest -> Q j = true ->
      let d := observed_disk j (before ++ since) in is_recorded d = true -> committed_log x << stored_log d.

(* The checker also tests [HoldsLease], [Sent] and the other cases of [agrees], but this theorem concludes nothing about
   them. A trace contains no sessions. *)
Theorem accepted_trace_is_safe : forall founders duration trace final,
  check founders duration unchecked trace = Accepted final ->
  IsRun founders (true_clocks duration) trace (model final) /\ IsSafe trace /\
  IsLinearizable trace (model final) /\ IsDurable founders duration trace.
Proof.
  intros founders duration trace final Haccepted. pose proof (Traces.trace_is_run _ _ _ _ _ Haccepted) as Hrun.
  repeat split.
  - exact Hrun.
  - intros n seen. eapply Traces.observed_states_are_reachable, Haccepted.
  - intros i j a b. eapply Traces.observed_leaders_are_unique, Haccepted.
  - intros i j a b e e'. eapply Traces.observed_commits_agree, Haccepted.
  - intros before after n id op j seen k q applied ->. eapply Traces.observed_reads_are_fresh, Haccepted.
  - rewrite (Traces.history_is_observed _ _ _ _ _ Haccepted). apply app_nil_r.
  - intros Reply m. exact (linearizability _ _ (Traces.true_clocks_bounded duration) _ m _ Hrun).
  - intros before i seen after ->. eapply Traces.observed_commits_are_stored, Haccepted.
Qed.
