(* A small language for runs of the model, and a test of whether a run breaks a property. *)
From Lockstep Require Export Theorems.
From Lockstep Require Import Refinement.

(* A script is a list of moves. A move chooses some actions, each with its node, from the state that it finds. *)
Definition move := state -> list (nat * action).
Definition script := list move.

Definition does n a : script := [fun _ => [(n, a)]].
Definition own_message s n b := Build_message n (term (get s n)) b.
Definition says_of n (b : node -> body) : script :=
  [fun s => [(n, Send (b (get s n))); (n, Transmit (own_message s n (b (get s n))))]].
Definition says n b := says_of n (fun _ => b).
Definition hears n from t b := does n (Receive (Build_message from t b)).
Definition hears_latest n : script := [fun s => map (fun m => (n, Receive m)) (firstn 1 (network s))].
Definition tells from n b := says from b ++ hears_latest n.

Definition reaches_term n t : script := [fun s => if term (get s n) <? t then [(n, UpdateTerm t)] else []].
Definition joins n leader : script :=
  [fun s => let t := term (get s leader) in if term (get s n) <? t then [(n, UpdateTerm t)] else []].
Definition writes_ballot n : script := [fun s => map (fun _ => (n, WriteBallot)) (ballot_queue (get s n))].
Definition syncs n : script := writes_ballot n ++ [fun s => map (fun _ => (n, WriteEntry false)) (log_queue (get s n))].

Definition campaigns n t := reaches_term n (t - 1) ++ does n Campaign ++ writes_ballot n ++ tells n n (Vote n).
Definition asks n voter := joins voter n ++ says_of n (fun x => RequestVote (last_index (log x)) (last_term (log x)))
                           ++ hears_latest voter.
Definition elects n t voters :=
  campaigns n t ++ flat_map (fun v => asks n v ++ writes_ballot v ++ tells v n (Vote n)) voters ++ does n BecomeLeader.

Definition appends n cmd := does n (Append cmd None).
Definition changes_to n members := does n (Append 0 (Some (Build_configuration members []))).
Definition replicates n i follower :=
  joins follower n ++ says_of n (fun x => AppendEntries 0 0 (up_to i (log x)) 0) ++ hears_latest follower.
Definition acknowledges n leader i := syncs n ++ tells n leader (Ack i).
Definition commits_with n i followers :=
  flat_map (fun f => replicates n i f ++ acknowledges f n i) followers ++ acknowledges n n i ++ does n (Commit i).

Definition installs n leader i : script :=
  joins n leader ++ says_of leader (fun x => InstallSnapshot (up_to i (log x))) ++
  [fun s => [(n, BeginInstall leader (term (get s leader)) (up_to i (log (get s leader))))]].

(* The leader's first heartbeat round, with the followers that answer it. *)
Definition first_round n followers :=
  does n BeginRound ++ tells n n (HeartbeatAck 1) ++
  flat_map (fun f => tells n f (Heartbeat f 0 1) ++ tells f n (HeartbeatAck 1)) followers.

Section Play.
Variables (enabled : guard -> bool) (founders : configuration).

Fixpoint perform (s : state) (actions : list (nat * action)) :=
  match actions with [] => Ok s | (n, a) :: rest => do z <- step enabled founders s n a; perform z rest end.

Fixpoint play (s : state) (moves : script) :=
  match moves with [] => Ok s | next :: rest => do z <- perform s (next s); play z rest end.

Lemma perform_is_run actions : forall s z, perform s actions = Ok z -> leads_to enabled founders s z.
Proof.
  induction actions as [|[n a] rest IH]; cbn; intros s z Hrun; [finished Hrun; apply no_step|].
  destruct (step _ _ s n a) eqn:Hstep; [|discriminate]. eauto using leads_to_trans, one_more_step, no_step.
Qed.

Lemma play_is_run moves : forall s z, play s moves = Ok z -> leads_to enabled founders s z.
Proof.
  induction moves as [|next rest IH]; cbn; intros s z Hrun; [finished Hrun; apply no_step|].
  destruct (perform s (next s)) eqn:Hmove; [|discriminate]. eauto using leads_to_trans, perform_is_run.
Qed.

End Play.

(* Each violation names a node i in the earlier state and, except for the last one, a node j in the later state. *)
Inductive violation :=
| TwoLeaders (i j : nat) | LogsDiffer (i j k t : nat) | LeaderLacksCommit (i j : nat) | CommitsDiffer (i j : nat)
| StaleRead (i : nat).

Definition is_prefix {A} `{Comparable A} (a b : list A) := skipn (length b - length a) b == a.

Lemma not_prefix {A} `{Comparable A} (a b : list A) : is_prefix a b = false -> ~ a << b.
Proof.
  unfold is_prefix. intros Hdiffers [newer ->]. to_props. apply Hdiffers.
  now rewrite app_length, Nat.add_sub, skipn_app, skipn_all, Nat.sub_diag.
Qed.

Definition shows (v : violation) (s z : state) :=
  match v with
  | TwoLeaders i j =>
      (role (get s i) == Leader) && (role (get z j) == Leader) && (term (get s i) =? term (get z j)) && negb (i =? j)
  | LogsDiffer i j k t =>
      holds (log (get s i)) k t && holds (log (get z j)) k t &&
        negb (up_to k (log (get s i)) == up_to k (log (get z j)))
  | LeaderLacksCommit i j =>
      (role (get s i) == Leader) && committed_in_own_term (get s i) && (role (get z j) == Leader) &&
      (term (get s i) <=? term (get z j)) && negb (is_prefix (committed_log (get s i)) (log (get z j)))
  | CommitsDiffer i j =>
      negb (is_prefix (committed_log (get s i)) (committed_log (get z j))) &&
      negb (is_prefix (committed_log (get z j)) (committed_log (get s i)))
  | StaleRead i =>
      existsb (fun m => match content m with
                        | ReadReply id read_index _ => (reads_asked s <=? id) && (read_index <? commit (get s i))
                        | _ => false
                        end) (network z)
  end.

Definition property_of (v : violation) :=
  match v with
  | TwoLeaders _ _ => ElectionSafety | LogsDiffer _ _ _ _ => LogMatching | LeaderLacksCommit _ _ => LeaderCompleteness
  | CommitsDiffer _ _ => StateMachineSafety | StaleRead _ => ReadFreshness
  end.

Lemma shows_refutes enabled founders v s z :
  reachable enabled founders s -> leads_to enabled founders s z -> shows v s z = true ->
    ~ property_of v enabled founders.
Proof.
  intros Hs Hz Hshows Hproperty. destruct v as [i j|i j k t|i j|i j|i]; cbn [shows property_of] in *; to_props.
  - assert (i = j) by now apply (Hproperty s z). contradiction.
  - assert (up_to k (log (get s i)) = up_to k (log (get z j))) by now apply (Hproperty s z i j k t). contradiction.
  - eapply (@not_prefix entry); eauto.
  - destruct (Hproperty s z i j Hs Hz) as [Hprefix|Hprefix]; revert Hprefix; now apply not_prefix.
  - apply existsb_exists in Hshows as (m & Hm & Hstale).
    destruct (content m) as [| | | | | | |id read_index r] eqn:Hcontent; try discriminate. to_props.
    assert (commit (get s i) <= read_index) by now apply (Hproperty s z m id read_index r). lia.
Qed.

(* The script [before] leads to the earlier state, and [after] from there to the later state. *)
Record counterexample := Run { members : list nat; before : script; after : script; breaks : violation }.

#[export] Instance guard_comparable : Comparable guard. Proof. derive_comparable. Defined.
Definition without (g : guard) := fun other => negb (other == g).

(* Returns true if the run breaks its property without guard g, and if g stops the run when all guards are on. *)
Definition refutes (g : guard) (c : counterexample) :=
  let founders := Build_configuration (members c) [] in
  match play (without g) founders initial (before c) with
  | Ok s => match play (without g) founders s (after c) with Ok z => shows (breaks c) s z | Refused _ => false end
  | Refused _ => false
  end &&
  match play all_guards founders initial (before c ++ after c) with Refused stopper => stopper == g | Ok _ => false end.

Lemma refutes_sound g c : refutes g c = true ->
  ~ property_of (breaks c) (without g) (Build_configuration (members c) []).
Proof.
  intros [Hrun _]%andb_prop. destruct (play _ _ initial (before c)) as [s|] eqn:Hbefore; [|discriminate].
  destruct (play _ _ s (after c)) as [z|] eqn:Hafter; [|discriminate].
  apply (shows_refutes _ _ _ s z); [eapply play_is_run; eassumption.. | assumption].
Qed.
