(* The relation between a state of Model.v and a state of the abstract protocol.

   A node determines its abstract replica, except for the lists of acknowledgements and votes, which are ghost state. *)
From Lockstep Require Export Preservation.

Ltac node_fields :=
  cbn [set term vote role log commit verified round installing outbox granted matched answered reads config disk_ballot
       ballot_queue disk_log log_queue ballot_term ballot_vote sender message_term content set_ballot enter_term
       add_entry boot fst snd] in *.

(** * Ballots *)

Definition has_voted (v : option nat) := if v then 1 else 0.
Definition stamp (b : ballot) := 2 * ballot_term b + has_voted (ballot_vote b).

Lemma has_voted_bound v : has_voted v <= 1.
Proof. destruct v; cbn; lia. Qed.

(* The stamps rise from [low] through the queue to [high]. *)
Fixpoint ascending (low : nat) (queue : list ballot) (high : nat) :=
  match queue with [] => low <= high | b :: rest => low <= stamp b /\ ascending (stamp b) rest high end.

Lemma ascending_bounds queue : forall low high, ascending low queue high -> low <= high.
Proof. induction queue as [|b rest IH]; cbn; [auto|]. intros low high [? ?%IH]. lia. Qed.

Lemma ascending_push queue b : forall low high,
  ascending low queue high -> high <= stamp b -> ascending low (queue ++ [b]) (stamp b).
Proof. induction queue as [|b' rest IH]; cbn; [lia|]. intros low high [? ?] ?. eauto. Qed.

(** * The queue of log writes *)

(* Returns the log on disk once all queued writes are done. *)
Definition drained (disk : entries) (queue : list (nat * entry)) :=
  fold_left (fun l write => put l (snd write)) queue disk.

(* Returns every log that is on disk on the way there, torn writes included. *)
Fixpoint stages (disk : entries) (queue : list (nat * entry)) : list (nat * entries) :=
  match queue with
  | [] => []
  | (t, e) :: rest => (t, tl (put disk e)) :: (t, put disk e) :: stages (put disk e) rest
  end.

Lemma drained_push disk queue t e : drained disk (queue ++ [(t, e)]) = put (drained disk queue) e.
Proof. unfold drained. now rewrite fold_left_app. Qed.

Lemma stages_push queue t e : forall disk,
  stages disk (queue ++ [(t, e)]) =
  stages disk queue ++ [(t, tl (put (drained disk queue) e)); (t, put (drained disk queue) e)].
Proof. induction queue as [|[u e'] rest IH]; intros disk; cbn [stages app]; [reflexivity | now rewrite IH]. Qed.

(* Writes above index i leave the first i entries alone at every stage. *)
Lemma stages_agree i queue : forall disk,
  forallb (fun write => i <? index (snd write)) queue = true ->
  up_to i (drained disk queue) = up_to i disk /\ forall t l, In (t, l) (stages disk queue) -> up_to i l = up_to i disk.
Proof.
  induction queue as [|[u e] rest IH]; intros disk Habove; [easy|]. cbn [forallb snd] in Habove. to_props.
  destruct (IH (put disk e)) as [Hdrained Hstages]; [assumption|]. rewrite up_to_put in Hdrained, Hstages by assumption.
  split; [exact Hdrained|]. intros t l [[= _ <-]|[[= _ <-]|]]; [apply up_to_twice; lia | now apply up_to_put | eauto].
Qed.

(** * The abstraction of a node *)

Definition pending_snapshot (installing : option (nat * entries)) :=
  match installing with Some k => [k] | None => [] end.
Definition campaigns (r : node_role) := match r with Candidate => true | _ => false end.

Definition abstract (x : node) ak vs :=
  Replica (term x) (has_voted (vote x)) (stamp (disk_ballot x)) (campaigns (role x)) (log x)
    ((ballot_term (disk_ballot x), disk_log x) :: stages (disk_log x) (log_queue x) ++
     pending_snapshot (installing x)) ak vs.

Definition voted_for (vs : list cast_vote) t candidate := exists log_term i, In (CastVote t candidate log_term i) vs.

(* What a message of term t means. [ak] and [vs] belong to its sender. *)
Definition means (H : history) (net : list message) ak vs (t : nat) (b : body) : Prop :=
  match b with
  | Vote candidate => voted_for vs t candidate
  | AppendEntries i prev_term new c =>
      (exists p, new ++ p << leader_log H t /\ length p = i /\ last_term p = prev_term) /\
      prefix_with (committed H) c (leader_log H t)
  | InstallSnapshot k => k << leader_log H t /\ committed H k
  | Ack i => exists p, length p = i /\ acked ak t p
  | Heartbeat follower c r =>
      r <= rounds H t /\ prefix_with (committed H) c (leader_log H t) /\
      (c = 0 \/ exists i, c <= i /\ In (Build_message follower t (Ack i)) net)
  | HeartbeatAck r => r <= rounds H t
  | RequestVote _ _ | ReadReply _ _ _ => True
  end.

(* The stamp that must be on disk before a message enters the network. *)
Definition awaits (m : message) := 2 * message_term m + match content m with Vote _ => 1 | _ => 0 end.

(* Every entry of a leader's table is backed by a message in the network. *)
Definition backed (net : list message) t (kind : nat -> body) (progress : table nat) :=
  forall j, 0 < lookup 0 progress j -> In (Build_message j t (kind (lookup 0 progress j))) net.

Record node_ok (H : history) (net : list message) (n : nat) (x : node) ak vs := {
  ballots_ascend : ascending (stamp (disk_ballot x)) (ballot_queue x) (stamp (Build_ballot (term x) (vote x)));
  ballots_cast : forall b c, In b (Build_ballot (term x) (vote x) :: disk_ballot x :: ballot_queue x) ->
    ballot_vote b = Some c -> voted_for vs (ballot_term b) c;
  queue_drains : drained (disk_log x) (log_queue x) = log x;
  commit_sound : prefix_with (committed H) (commit x) (log x);
  verified_sound : prefix_with (fun p => p << leader_log H (term x)) (verified x) (log x);
  install_sound : forall t k, installing x = Some (t, k) ->
    role x = Follower /\ committed H k /\ prefix_with (fun p => p << k) (verified x) (log x);
  round_sound : round x <= rounds H (term x);
  granted_backed : forall j, In j (granted x) -> In (Build_message j (term x) (Vote n)) net;
  matched_backed : backed net (term x) Ack (matched x);
  answered_backed : backed net (term x) HeartbeatAck (answered x);
  outbox_sound : forall m, In m (outbox x) ->
    sender m = n /\ message_term m <= term x /\ means H net ak vs (message_term m) (content m);
  sent_sound : forall m, In m net -> sender m = n ->
    awaits m <= stamp (disk_ballot x) /\ means H net ak vs (message_term m) (content m);
  votes_requested : forall t c log_term i, In (CastVote t c log_term i) vs -> c <> n ->
    In (Build_message c t (RequestVote i log_term)) net;
  (* A vote does not say which log it was cast for, but a candidate has shown only one log in its term. *)
  candidacy_sound : role x = Candidate -> last_term (log x) < term x /\ forall i log_term,
    let request := Build_message n (term x) (RequestVote i log_term) in
    In request (outbox x) \/ In request net \/ In (CastVote (term x) n log_term i) vs ->
    i = length (log x) /\ log_term = last_term (log x) }.

(* These facts are separate because they do not survive an arbitrary extension of the history. *)
Record leader_ok founders (H : history) (n : nat) (x : node) := {
  is_elected : leads H n (term x);
  has_leader_log : log x = leader_log H (term x);
  config_cached : config x = last_config founders (log x);
  has_last_round : round x = rounds H (term x);
  knows_own_commits : forall p m, In (p, m) (commits H) -> last_term p = term x -> length p <= commit x;
  commit_is_own : forall p, p << log x -> length p = commit x -> last_term p = term x ->
    exists m, In (p, m) (commits H) }.

(* The votes that elected each leader are in the network. *)
Definition votes_sent founders (H : history) (net : list message) :=
  forall t n start, elected H t = Some (n, start) ->
  exists Q, quorum (config_of founders start) Q = true /\ forall j, Q j = true -> In (Build_message j t (Vote n)) net.

(* Some leader has appended the entry e. *)
Definition created (H : history) (e : entry) := exists t, In e (leader_log H t).

Definition decision_ok (H : history) (d : decision) := leads H (decider d) (decision_term d) /\
  (decision_log d = [] \/ last_term (decision_log d) = decision_term d /\ exists m, In (decision_log d, m) (commits H)).

Record related founders (s : state) (H : history) (N : nat -> replica) := {
  abstract_invariant : invariant founders H N;
  all_abstract : forall n, N n = abstract (get s n) (acks (N n)) (votes (N n));
  all_nodes : forall n, node_ok H (network s) n (get s n) (acks (N n)) (votes (N n));
  all_leaders : forall n, role (get s n) = Leader -> leader_ok founders H n (get s n);
  all_votes_sent : votes_sent founders H (network s);
  all_decisions : Forall (decision_ok H) (decisions s) }.

(** * Monotonicity *)

Lemma voted_for_incl vs vs' t c : incl vs vs' -> voted_for vs t c -> voted_for vs' t c.
Proof. intros Hincl (log_term & i & Hvote). exists log_term, i. auto. Qed.

Lemma means_extends H G net net' ak ak' vs vs' t b :
  means H net ak vs t b -> extends H G -> incl net net' -> (forall p, acked ak t p -> acked ak' t p) ->
  (forall c, b = Vote c -> voted_for vs t c -> voted_for vs' t c) -> means G net' ak' vs' t b.
Proof.
  intros Hmeans X Hnet Hacks Hvotes. pose proof (logs_grow _ _ X t). pose proof (rounds_grow _ _ X t).
  assert (Hcommit : forall c, prefix_with (committed H) c (leader_log H t) ->
    prefix_with (committed G) c (leader_log G t)).
  { intros c Hc. eapply prefix_with_weaken; eauto using committed_extends. }
  destruct b; cbn [means] in *; auto.
  - destruct Hmeans as [(p & Hp & Hposition) Hc]. split; [exists p; split; [chain|] |]; auto.
  - destruct Hmeans. split; [chain | eauto using committed_extends].
  - destruct Hmeans as (p & ? & ?). eauto.
  - destruct Hmeans as (? & ? & [|(i & ? & ?)]); (split; [lia|]); eauto 8.
  - lia.
Qed.

(* A node stays sound when the history grows and other nodes send messages. *)
Lemma node_extends H G net net' n x ak vs :
  node_ok H net n x ak vs -> extends H G -> incl net net' ->
  (forall m, In m net' -> sender m = n -> In m net \/ In m (outbox x) /\ awaits m <= stamp (disk_ballot x)) ->
  node_ok G net' n x ak vs.
Proof.
  intros [? ? ? Hcommit Hverified Hinstall Hround ? ? ? Houtbox Hsent ? Hcandidacy] X Hnet Hnew.
  pose proof (logs_grow _ _ X (term x)). pose proof (rounds_grow _ _ X (term x)).
  constructor; unfold backed in *; auto.
  - eapply prefix_with_weaken; eauto using committed_extends.
  - eapply prefix_with_weaken; eauto. cbn. intros. chain.
  - intros t k (? & ? & ?)%Hinstall. eauto using committed_extends.
  - lia.
  - intros m (? & ? & ?)%Houtbox. eauto using means_extends.
  - intros m Hm Hsender. destruct (Hnew m Hm Hsender) as [Hold|[(_ & _ & ?)%Houtbox ?]].
    + destruct (Hsent m Hold Hsender). eauto using means_extends.
    + eauto using means_extends.
  - intros [Holder Hshown]%Hcandidacy. split; [assumption|]. intros i log_term [|[Hm|]]; apply Hshown; auto.
    destruct (Hnew _ Hm eq_refl); tauto.
Qed.
