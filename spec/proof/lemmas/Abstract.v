(* The abstract protocol, on which the safety argument is made. Refinement.v shows that Model.v implements it.

   There are no messages and no write queues here. A replica remembers every vote and acknowledgement that it has
   given, and the logs that a crash may leave (its images). The stamp of a replica is twice its term, plus one if it has
   voted; no crash takes the stamp below the floor. A promise counts for others once the floor covers it. *)
From Lockstep Require Export Logs Quorums.

Record cast_vote := CastVote { vote_term : nat; vote_for : nat; vote_log_term : nat; vote_log_index : nat }.

Record replica := Replica {
  current_term : nat; voted : nat (* 0 or 1. *); floor : nat; campaigning : bool; memory : entries;
  images : list (nat * entries);  (* Each image has a term that is on disk whenever the image is. *)
  acks : list (nat * entries);    (* Terms, and the prefixes that were acknowledged in them. *)
  votes : list cast_vote }.

Record history := History {
  elected : nat -> option (nat * entries);  (* The leader of each term, and its log when it was elected. *)
  leader_log : nat -> entries;              (* The latest log of the leader of each term. *)
  commits : list (entries * entries);       (* Committed prefixes, each with the leader's log at that time. *)
  rounds : nat -> nat }.                    (* The number of heartbeat rounds in each term. *)

Definition assign {A} (f : nat -> A) key value := fun other => if other =? key then value else f other.

Definition acked (acks : list (nat * entries)) t p := exists whole, In (t, whole) acks /\ p << whole.

(* A log that ends at index i in term t is at least as up to date as l. *)
Definition not_ahead (l : entries) t i := last_term l < t \/ last_term l = t /\ length l <= i.

(* The leader of term t or an earlier one has had the log k, and so has every later leader up to term t. *)
Definition offered (H : history) t (k : entries) := exists u, u <= t /\ k << leader_log H u /\
  forall w n start, u < w <= t -> elected H w = Some (n, start) -> k << start.

Lemma offered_now H t k : k << leader_log H t -> offered H t k.
Proof. exists t. repeat split; auto. lia. Qed.

(* The steps that a replica takes by itself. *)
Inductive local (H : history) : replica -> replica -> Prop :=
| Stay x : local H x x
| Then x y z : local H x y -> local H y z -> local H x z
| RaiseTerm t v f c l im ak vs u campaigns :
    t < u -> local H (Replica t v f c l im ak vs) (Replica u 0 f campaigns l im ak vs)
| Withdraw t v f c l im ak vs : local H (Replica t v f c l im ak vs) (Replica t v f false l im ak vs)
| Grant t f c l im ak vs candidate log_term log_index :
    not_ahead l log_term log_index ->
    local H (Replica t 0 f c l im ak vs) (Replica t 1 f c l im ak (CastVote t candidate log_term log_index :: vs))
| RaiseFloor t v f c l im ak vs f' :
    f <= f' <= 2 * t + v -> local H (Replica t v f c l im ak vs) (Replica t v f' c l im ak vs)
| Forget t v f c l im ak vs im' :
    (forall w k, In (w, k) im' -> In (w, k) im \/ w <= t /\ exists w0, w0 <= w /\ In (w0, k) im) ->
    local H (Replica t v f c l im ak vs) (Replica t v f c l im' ak vs)
| Write t v f c l im ak vs k :
    offered H t k -> ~ k << l ->
    local H (Replica t v f c l im ak vs) (Replica t v f c l ((t, k) :: (t, tl k) :: im) ak vs)
| Load t v f c l im ak vs w k :
    In (w, k) im -> local H (Replica t v f c l im ak vs) (Replica t v f c k im ak vs)
| Acknowledge t v f c l im ak vs p :
    p << leader_log H t -> p << l -> (forall w k, In (w, k) im -> p << k) ->
    local H (Replica t v f c l im ak vs) (Replica t v f c l im ((t, p) :: ak) vs)
| Restart t v f c l im ak vs u v' k :
    v' <= 1 -> f = 2 * u + v' -> In (u, k) im ->
    local H (Replica t v f c l im ak vs)
      (Replica u v' f false k [(u,
        k)] (filter (fun a => fst a <=? u) ak) (filter (fun b => 2 * vote_term b + 1 <=? f) vs)).

Section Abstract.
Variable founders : configuration.
Notation config_of := (config_of founders).

Definition leads (H : history) n t := exists start, elected H t = Some (n, start).

(* The steps of the leader n of term t that change the history. *)
Inductive leader_step (H : history) (N : nat -> replica) (n t : nat) : history -> Prop :=
| Idle : leader_step H N n t H
| Extend e :
    leads H n t -> entry_term e = t -> index e = S (length (leader_log H t)) ->
    (forall c, change e = Some c ->
       may_follow (config_of (leader_log H t)) c = true /\
       exists p m, In (p, m) (commits H) /\ last_term p = t /\ changes p = changes (leader_log H t)) ->
    leader_step H N n t (History (elected H) (assign (leader_log H) t (e :: leader_log H t)) (commits H) (rounds H))
| Decide p Q :
    leads H n t -> last_term p = t -> p << leader_log H t -> quorum (config_of (leader_log H t)) Q = true ->
    (forall j, Q j = true -> 2 * t <= floor (N j) /\ acked (acks (N j)) t p) ->
    leader_step H N n t (History (elected H) (leader_log H) ((p, leader_log H t) :: commits H) (rounds H))
| NextRound :
    leads H n t ->
    leader_step H N n t (History (elected H) (leader_log H) (commits H) (assign (rounds H) t (rounds H t + 1))).

(* Replica n may be elected. This does not ask that the term has no leader yet: that is a theorem. *)
Definition electable (N : nat -> replica) n :=
  let t := current_term (N n) in let l := memory (N n) in
  campaigning (N n) = true /\ 2 * t <= floor (N n) /\ last_term l < t /\
  exists Q, quorum (config_of l) Q = true /\
    forall j, Q j = true -> 2 * t + 1 <= floor (N j) /\ In (CastVote t n (last_term l) (length l)) (votes (N j)).

Definition with_leader (H : history) n t l :=
  History (assign (elected H) t (Some (n, l))) (assign (leader_log H) t l) (commits H) (rounds H).

(* One step of replica n leads to a new history and a new state of that replica. *)
Inductive abstract_step (H : history) (N : nat -> replica) (n : nat) : history -> replica -> Prop :=
| Proceed t G y : leader_step H N n t G -> local G (N n) y -> abstract_step H N n G y
| Elect t v f l im ak vs :
    N n = Replica t v f true l im ak vs -> electable N n ->
    abstract_step H N n (with_leader H n t l) (Replica t v f false l im ak vs).

End Abstract.

Definition empty_history := History (fun _ => None) (fun _ => []) [] (fun _ => 0).
Definition empty_replica := Replica 0 0 0 false [] [(0, [])] [] [].

Lemma assign_same {A} (f : nat -> A) key value : assign f key value key = value.
Proof. unfold assign. now rewrite Nat.eqb_refl. Qed.

Lemma assign_other {A} (f : nat -> A) key value other : other <> key -> assign f key value other = f other.
Proof. unfold assign. now destruct (Nat.eqb_spec other key). Qed.

(* Splits the goal into the case that [other] is the assigned [key], and the case that it is not. *)
Ltac compare_key other key :=
  destruct (Nat.eq_dec other key) as [->|]; [rewrite ?assign_same | rewrite ?assign_other by assumption].

Ltac abstract_fields :=
  cbn [current_term voted floor campaigning memory images acks votes vote_term vote_for vote_log_term vote_log_index
       elected leader_log commits rounds with_leader fst snd] in *.
