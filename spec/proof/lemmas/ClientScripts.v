(* This file extends the language of Scripts.v to leases and clients. A lease and an election timeout both last 10. *)
From Lockstep Require Export Scripts.
From Lockstep Require Import Outcomes.

Definition story := list (system -> list (nat * client_action)).
Definition acts n a : story := [fun _ => [(n, a)]].

Definition lift (expand : action -> list timed_action) : script -> story :=
  map (fun next s => flat_map (fun '(n, a) => map (fun b => (n, Timed b)) (expand a)) (next (raft (protocol s)))).

(* Followers restart their election timers in [timely script], but not in [careless script]. *)
Definition careless := lift (fun a => [Raft a]).
Definition timely := lift (fun a =>
  match a with
  | Receive ({| content := (AppendEntries _ _ _ _ | Heartbeat _ _ _) |} as m) => [Hear m; Raft a]
  | _ => [Raft a]
  end).

(** * Histories that are not linearizable *)

(* This state machine replies with all of its commands. *)
Definition journal : machine (list (nat * nat)) := fun commands _ => commands.
Notation journal_history := (list (client_event (list (nat * nat)))).
#[export] Instance event_comparable : Comparable (client_event (list (nat * nat))). Proof. derive_comparable. Defined.

Fixpoint any_reply (P : nat -> operation -> list (nat * nat) -> journal_history -> bool) (h : journal_history) :=
  match h with
  | [] => false
  | e :: before => match e with Returned id op r => P id op r before | _ => false end || any_reply P before
  end.

Lemma any_reply_found P h :
  any_reply P h = true -> exists id op r before, Returned id op r :: before << h /\ P id op r before = true.
Proof.
  induction h as [|e h IH]; [easy|].
  intros [|(id & op & r & before & ? & ?)%IH]%orb_prop; [destruct e; try easy|]; eauto 8.
Qed.

Definition may_run (h : journal_history) c (e : client_event (list (nat * nat))) :=
  match e with Invoked id op => (op == Command c) && negb (contains h (Rejected id)) | _ => false end.

(* A reply lacks its own command, shows a command that must not run, or has a command that a later request misses. *)
Definition has_anomaly (h : journal_history) := any_reply (fun _ op r before =>
  match op with Command c => negb (contains (map snd r) c) | Query _ => false end
  || existsb (fun c => negb (existsb (may_run h (snd c)) before)) r
  || any_reply (fun id' op' r' _ => negb (contains before (Invoked id' op')) && negb (is_prefix r r')) h) h.

Lemma anomaly_refutes h : has_anomaly h = true -> ~ Linearizable journal h.
Proof.
  intros (id & op & r & before & Hreply & Hanomaly)%any_reply_found (order & _ & Hrejected & _ & Hturns).
  destruct (Hturns _ _ _ _ Hreply) as (i & earlier & Hprefix & -> & Hinvoked). unfold journal in *.
  apply orb_prop in Hanomaly as [[Hown|Hforeign]%orb_prop|Hmissed].
  - destruct op; [|easy]. rewrite (proj2 (contains_true _ _)) in Hown; [easy | now left].
  - apply existsb_exists in Hforeign as (c & ([other [cmd|] k] & Ht & Hc)%in_flat_map & Hnone); [|easy].
    destruct Hc as [<-|[]]. rewrite (proj2 (existsb_exists _ _)) in Hnone; [easy|].
    eexists. split; [exact (Hinvoked _ Ht)|]. apply andb_true_intro. split; [now apply equal_true|].
    apply negb_true_iff, not_true_is_false. rewrite contains_true. exact (Hrejected _ (prefix_in _ _ _ Hprefix Ht)).
  - apply any_reply_found in Hmissed as (id' & op' & r' & ? & (k & ? & Hother & ->
      & _)%Hturns & [Hlate Hlacks]%andb_prop).
    destruct (prefix_comparable _ _ _ Hprefix Hother) as [[newer E]|Hbefore].
    + apply negb_true_iff, not_prefix in Hlacks. apply Hlacks. rewrite E. eexists. apply flat_map_app.
    + rewrite (proj2 (contains_true _ _)) in Hlate; [easy|]. exact (Hinvoked _ (prefix_in _ _ _ Hbefore (in_eq _ _))).
Qed.

(** * Stories that break a property *)

Inductive harm := NotLinearizable | StaleLease (holder other : nat) | WronglyApplied (n : nat).

Section Stories.
Variables (enabled : guard -> bool) (founders : configuration).
Let clocks := true_clocks 10.

Fixpoint act_out (s : system) (actions : list (nat * client_action)) :=
  match actions with
  | [] => Ok s
  | (n, a) :: rest => do z <- system_step enabled founders clocks s n a; act_out z rest
  end.

Fixpoint narrate (s : system) (moves : story) :=
  match moves with [] => Ok s | next :: rest => do z <- act_out s (next s); narrate z rest end.

Lemma story_is_run moves : forall s z, narrate s moves = Ok z -> runs_to enabled founders clocks s z.
Proof.
  induction moves as [|next rest IH]; cbn; intros s z; [intros [= <-]; apply empty_run|].
  generalize (next s). intros actions. revert s. induction actions as [|[n a] actions IH']; cbn; intros s; [auto|].
  destruct (system_step _ _ _ s n a) eqn:Hstep; [|discriminate]. intros ?%IH'.
  eauto using runs_to_trans, longer_run, empty_run.
Qed.

Definition shows_harm (h : harm) (s : system) :=
  match h with
  | NotLinearizable => has_anomaly (history_of journal s)
  | StaleLease i j =>
      if holds_lease enabled clocks (protocol s) i then commit (node_of s i) <? commit (node_of s j) else false
  | WronglyApplied n =>
      negb (is_prefix (applied_by s n) (committed_log (node_of s n))) ||
      negb (is_prefix (applied_by s n) (disk_log (node_of s n)))
  end.

Lemma harm_refutes moves h s : narrate empty_system moves = Ok s -> shows_harm h s = true ->
  ~ (LeaseSafety enabled founders clocks /\ Linearizability enabled founders clocks /\
  ApplySafety enabled founders clocks).
Proof.
  intros Hs%story_is_run Hharm (Hlease & Hlinear & Happly). destruct h as [|i j|n]; cbn [shows_harm] in Hharm.
  - now apply (anomaly_refutes _ Hharm), Hlinear.
  - destruct (holds_lease _ _ _ _) as [[]|] eqn:Hi; [to_props | easy].
    destruct (Hlease s s i j Hs (empty_run _ _ _ _) Hi). lia.
  - destruct (Happly s n Hs). apply orb_prop in Hharm as [Hharm|Hharm]; now apply negb_true_iff, not_prefix in Hharm.
Qed.

End Stories.

(* This function returns true if the story does its harm without guard g, and if g stops it when all guards are on. *)
Definition story_refutes founders (g : guard) (moves : story) (h : harm) :=
  match narrate (without g) founders empty_system moves with Ok s => shows_harm (without g) h s | Refused _ => false end
  && match narrate all_guards founders empty_system moves with Refused stopper => stopper == g | Ok _ => false end.
