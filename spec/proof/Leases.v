(* This layer adds time and the leader's lease to Model.v. Each of its steps is at most one step of that model.

   A node that hears its leader, or restarts, promises not to vote for one election timeout. A leader whose heartbeat
   round a quorum has answered holds a lease, counted from the start of that round. A leader that hands over (the core's
   TimeoutNow) gives up its lease for the rest of its term, and so releases the promises. *)
From Lockstep Require Export Model.

(* [clock n t] is what the clock of node n shows at true time t. A lease of 0 switches leases off. *)
Record timing := { clock : nat -> nat -> nat; lease : nat; timeout : nat }.

(* In each instant of true time, every clock advances by between [slow] and [fast] units. The lease is shorter than
   the election timeout by the same ratio. Clocks need not show the same time. *)
Definition drift_is_bounded (c : timing) := exists slow fast, 0 < fast /\ lease c * fast <= timeout c * slow /\
  forall n t, clock c n t + slow <= clock c n (S t) <= clock c n t + fast.

(* The times here are true times, but a node compares them only on its own clock; see [has_elapsed]. *)
Record timers := {
  promise_term : nat; promise_time : nat;  (* These describe the latest promise. Term 0 stands for none. *)
  heard : list message;                    (* These messages have restarted the election timer. *)
  round_times : list (nat * nat);          (* A leader notes when each of its rounds began. *)
  lease_start : option nat }.

(* [handovers] lists the terms whose leader has handed over. Like a message, a handover may reach any node. *)
Record timed := { raft : state; now : nat; all_timers : table timers; handovers : list nat }.

Definition copy_timers := fun t =>
  Build_timers (promise_term t) (promise_time t) (heard t) (round_times t) (lease_start t).
#[export] Hint Extern 1 (@Setter timers _ ?field) => derive_setter copy_timers field : typeclass_instances.

Definition timers_of (s : timed) (n : nat) := lookup (Build_timers 0 0 [] [] None) (all_timers s) n.

Inductive timed_action :=
| Raft (a : action) | Wait (duration : nat) | Hear (m : message) | Renew (r began : nat) | HandOver.

(* These functions return the last index and the round that a message offers or acknowledges. *)
Definition index_in (m : message) :=
  match content m with
  | AppendEntries i _ new _ => i + length new | InstallSnapshot k => last_index k | Ack i => i | _ => 0
  end.
Definition round_in (m : message) := match content m with Heartbeat _ _ r | HeartbeatAck r => r | _ => 0 end.

Definition is_answer (m : message) := match content m with Ack i | HeartbeatAck i => 0 <? i | _ => false end.
Definition answers (m request : message) :=
  (message_term m =? message_term request) && (index_in m <=? index_in request) && (round_in m <=? round_in request).

(* This function returns the term in which an action casts a vote, if it casts one. *)
Definition votes_in (x : node) (a : action) :=
  match a with
  | Campaign => Some (term x + 1)
  | Receive {| content := RequestVote _ _ |} => Some (term x)
  | _ => None
  end.

Section Leases.
Variables (enabled : guard -> bool) (founders : configuration) (clocks : timing).

Notation "'require' g : condition ; rest" := (if condition || negb (enabled g) then rest else Refused g)
  (at level 200, g at level 0, condition at level 100, rest at level 200).

Definition has_elapsed (s : timed) (n since duration : nat) :=
  clock clocks n since + duration <=? clock clocks n (now s).

Definition holds_lease (s : timed) (n : nat) : result unit :=
  let x := get (raft s) n in
  require lease_at_leader : role x == Leader;
  require lease_after_own_commit : committed_in_own_term x;
  require lease_not_handed_over : negb (contains (handovers s) (term x));
  require lease_unexpired :
    match lease_start (timers_of s n) with Some t => negb (has_elapsed s n t (lease clocks)) | None => false end;
  Ok tt.

(* A handover in term w permits votes in term w + 1, and releases the promises that were made up to term w.
   For example, a node hears the leader of term 5 at time 100, and the timeout is 10. It may vote in any term u from
   time 110 on. If that leader hands over, it may vote at once in term 6 or later. If it then hears the leader of
   term 6, the handover still permits a vote in term 6, but a vote in term 7 must wait for the new promise to end. *)
Definition may_vote (s : timed) (n u : nat) :=
  let t := timers_of s n in
  (promise_term t =? 0) || has_elapsed s n (promise_time t) (timeout clocks)
  || existsb (fun w => (u =? w + 1) || (promise_term t <=? w) && (w <? u)) (handovers s).

(* A follower acknowledges only entries and rounds that came with a restart of its election timer. *)
Definition may_transmit (s : timed) (n : nat) (m : message) :=
  let x := get (raft s) n in
  (lease clocks =? 0) || negb (is_answer m) || (role x == Leader) && (message_term m =? term x)
  || existsb (answers m) (heard (timers_of s n)).

Definition timers_after (time : nat) (x : node) (t : timers) (a : action) :=
  match a with
  | BecomeLeader => t.[round_times := []].[lease_start := None]
  | BeginRound => t.[round_times := (round x + 1, time) :: round_times t]
  | Crash _ => Build_timers (ballot_term (disk_ballot x)) time [] [] None  (* It may have forgotten a promise. *)
  | _ => t
  end.

Definition timers_step (s : timed) (n : nat) (a : timed_action) : result timers :=
  let x := get (raft s) n in
  let t := timers_of s n in
  match a with
  | Raft a =>
      require promise_kept : match votes_in x a with Some u => may_vote s n u | None => true end;
      require answers_what_it_heard : match a with Transmit m => may_transmit s n m | _ => true end;
      Ok (timers_after (now s) x t a)
  | Wait _ => Ok t
  | Hear m =>
      require was_sent : contains (network (raft s)) m;
      require same_term : message_term m =? term x;
      Ok t.[promise_term := max (promise_term t) (term x)].[promise_time := now s].[heard := m :: heard t]
  | Renew r began =>
      require lease_from_round_start : contains (round_times t) (r, began);
      require lease_quorum : quorum_reached x (answered x) r;
      Ok t.[lease_start := Some began]
  | HandOver =>
      require handover_by_leader : role x == Leader;
      Ok t
  end.

Definition timed_step (s : timed) (n : nat) (a : timed_action) : result timed :=
  do z <- match a with Raft a => step enabled founders (raft s) n a | _ => Ok (raft s) end;
  do t <- timers_step s n a;
  Ok {| raft := z; all_timers := update (all_timers s) n t;
        now := match a with Wait duration => now s + duration | _ => now s end;
        handovers := match a with HandOver => term (get (raft s) n) :: handovers s | _ => handovers s end |}.

End Leases.
