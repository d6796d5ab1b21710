----------------------------- MODULE LeaderLease -----------------------------
(***************************************************************************)
(* A leader's lease stays safe although the members' settings differ, and  *)
(* change at restarts. The lease relies only on what followers promised.   *)
(*                                                                         *)
(* The leader and its followers are the voters. The leader gives up its    *)
(* lease when it votes or restarts, so only followers vote for the rival.  *)
(* An election timeout that has grown (Silence.tla) only delays a vote.    *)
(*                                                                         *)
(* In release 0.4.0, a lease that serves no reads lets a follower vote     *)
(* within its promise. That vote carries a time for which the rival must   *)
(* not act as the leader (former_lease_micros in runtime/payload.h).       *)
(*                                                                         *)
(* Clocks are exact here; spec/proof/Leases.v covers drift. All times are  *)
(* relative to the present, so runs of every length are checked.           *)
(***************************************************************************)
EXTENDS Integers, FiniteSets

CONSTANTS
  Follower,
  TimeoutMax,
  Flaw         \* This is "none", or the name of a guard to remove.

VARIABLES
  leaseTime,   \* The leader's configured lease time.
  servesReads, \* Whether it serves reads by its lease.
  leaseLeft,   \* The time until its lease ends.
  roundAge,    \* The time since its round of heartbeats began.
  promise,     \* What each follower has promised in its reply to that round.
  setting,     \* Each follower's configured timeout and lease time.
  recorded,    \* The timeout on its disk.
  held,        \* The time for which it still withholds its vote because it has restarted.
  bound,       \* The time for which it still withholds its vote because it has promised.
  voted,       \* The followers that have voted for the rival, or are the rival.
  wait         \* The time until the rival may act as the leader.

leaderVars == <<leaseTime, servesReads, leaseLeft, roundAge, promise>>
followerVars == <<setting, recorded, held, bound, voted, wait>>
vars == <<leaderVars, followerVars>>

Min(a, b) == IF a < b THEN a ELSE b
Max(a, b) == IF a > b THEN a ELSE b
IsMajority(count) == 2 * count > Cardinality(Follower) + 1
Zero == [f \in Follower |-> 0]

\* A member without leases, or of an older release, has the lease time 0.
Setting == {s \in [timeout : 1..TimeoutMax, lease : 0..TimeoutMax] : s.lease <= s.timeout}

Init ==
  /\ leaseTime \in 1..TimeoutMax /\ leaseLeft = 0 /\ roundAge = 0 /\ promise = Zero
  /\ setting \in [Follower -> Setting] /\ recorded = Zero /\ held = Zero /\ bound = Zero /\ voted = {}
  /\ servesReads \in BOOLEAN /\ wait = 0

Tick ==
  /\ leaseLeft' = Max(leaseLeft - 1, 0) /\ roundAge' = Min(roundAge + 1, TimeoutMax)
  /\ held' = [f \in Follower |-> Max(held[f] - 1, 0)]
  /\ bound' = [f \in Follower |-> Max(bound[f] - 1, 0)]
  /\ wait' = Max(wait - 1, 0)
  /\ UNCHANGED <<leaseTime, servesReads, promise, setting, recorded, voted>>

BeginRound == roundAge' = 0 /\ promise' = Zero /\ UNCHANGED <<leaseTime, servesReads, leaseLeft, followerVars>>

\* The record rises at any time, but falls only after the wait that follows a restart.
Record(f) ==
  /\ setting[f].timeout > recorded[f] \/ held[f] = 0 \/ Flaw = "record falls early"
  /\ recorded' = [recorded EXCEPT ![f] = setting[f].timeout]
  /\ UNCHANGED <<leaderVars, setting, held, bound, voted, wait>>

\* A reply without a promise changes nothing here, and neither does one that is lost.
Promise(f) ==
  /\ f \notin voted /\ setting[f].lease > 0
  /\ recorded[f] >= setting[f].timeout \/ Flaw = "promise precedes record"
  /\ promise' = [promise EXCEPT ![f] = setting[f].lease]
  /\ bound' = [bound EXCEPT ![f] = setting[f].timeout]
  /\ UNCHANGED <<leaseTime, servesReads, leaseLeft, roundAge, setting, recorded, held, voted, wait>>

\* The leader counts itself. The largest such time is the one that the product uses.
Extend ==
  /\ \E time \in 1..leaseTime :
       /\ IsMajority(1 + Cardinality({f \in Follower : promise[f] >= time}))
       /\ leaseLeft' = Max(leaseLeft, (IF Flaw = "leader uses own lease time" THEN leaseTime ELSE time) - roundAge)
  /\ UNCHANGED <<leaseTime, servesReads, roundAge, promise, followerVars>>

Restart(f) ==
  /\ \E s \in Setting :
       /\ setting' = [setting EXCEPT ![f] = s]
       /\ held' = [held EXCEPT ![f] = IF Flaw = "restart forgets timeout" THEN s.timeout
                                      ELSE Max(recorded[f], s.timeout)]
  /\ bound' = [bound EXCEPT ![f] = 0]
  /\ UNCHANGED <<leaderVars, recorded, voted, wait>>

\* Evidence of the leader's crash may be fake, so a follower that nothing binds may vote at any time.
Vote(f) ==
  /\ held[f] = 0
  /\ bound[f] = 0 \/ ~servesReads \/ Flaw = "evidence shortens promise"
  /\ wait' = IF Flaw = "vote carries no time" THEN wait ELSE Max(wait, bound[f])
  /\ voted' = voted \cup {f}
  /\ UNCHANGED <<leaderVars, setting, recorded, held, bound>>

Next == Tick \/ BeginRound \/ Extend \/ \E f \in Follower : Record(f) \/ Promise(f) \/ Restart(f) \/ Vote(f)
Spec == Init /\ [][Next]_vars

NoRivalWithinLease == IsMajority(Cardinality(voted)) /\ (servesReads \/ wait = 0) => leaseLeft = 0
=============================================================================
