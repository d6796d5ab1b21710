------------------------------- MODULE Silence -------------------------------
(***************************************************************************)
(* When a follower gives up on a silent leader. Its timeout follows the    *)
(* worst recent silence, and evidence of a crash lets it give up early.    *)
(*                                                                         *)
(* The leader and its followers are the voters. A tick is one heartbeat    *)
(* interval. The roles never change: the model ends with the pre-vote that *)
(* deposes the leader, and raft.tla covers the election. LeaderLease.tla   *)
(* says why a promise must outlast the evidence.                           *)
(***************************************************************************)
EXTENDS Integers, FiniteSets

CONSTANTS
  Follower,
  Troubled,    \* The followers that suffer delays and get fake evidence.
  DelayMax,    \* The longest silence of a live leader.
  Configured,  \* The configured election timeout.
  Cap,         \* The largest timeout in force.
  Memory,      \* The time after which a sample is forgotten.
  Flaw         \* This is "none", or the name of a guard to remove.

ASSUME Troubled \subseteq Follower /\ 1 < Configured /\ Configured <= Cap /\ DelayMax < Cap

VARIABLES
  leader,      \* This is "up", "crashed" or "replaced" after a crash, or "deposed" while it was up.
  promisers,   \* The followers that make promises for a lease.
  silence,     \* The time since each follower has heard the leader.
  evidence,    \* The followers that have seen the leader's connections close and its port refuse since then.
  gaveUp,      \* The followers that have timed out since then, and ask for pre-votes.
  worst,       \* Each follower's worst recent sample.
  age,         \* The time since it took that sample.
  lull         \* The time since its last silence of DelayMax ended. Only the properties read this.

vars == <<leader, promisers, silence, evidence, gaveUp, worst, age, lull>>

Min(a, b) == IF a < b THEN a ELSE b
Max(a, b) == IF a > b THEN a ELSE b
IsMajority(set) == 2 * Cardinality(set) > Cardinality(Follower) + 1
Each(value) == [f \in Follower |-> value]

Timeout(f) == Min(Cap, Max(Configured, (3 * worst[f]) \div 2))

Init ==
  /\ leader = "up" /\ promisers \in {{}, Follower} /\ evidence = {} /\ gaveUp = {}
  /\ silence = Each(0) /\ worst = Each(0) /\ age = Each(0) /\ lull = Each(Memory)

\* This is what a follower learns if its silence ends with this tick, whether or not it has given up.
Sample(f) ==
  CASE Flaw = "needless timeout is ignored" /\ f \in gaveUp -> 0
    [] Flaw = "sample is unlimited" -> silence[f] + 1
    [] OTHER -> Min(silence[f] + 1, Max(Configured, 3 * worst[f]))

\* A tick passes, at the end of which `hearers` hear the leader.
Pass(hearers) ==
  LET Learns(f) == f \in hearers /\ Sample(f) >= worst[f]
      Forgets(f) == age[f] + 1 >= Memory /\ Flaw # "sample is kept"
  IN /\ silence' = [f \in Follower |-> IF f \in hearers THEN 0 ELSE Min(silence[f] + 1, Cap)]
     /\ evidence' = evidence \ hearers /\ gaveUp' = gaveUp \ hearers
     /\ worst' = [f \in Follower |-> IF Learns(f) THEN Sample(f) ELSE IF Forgets(f) THEN 0 ELSE worst[f]]
     /\ age' = [f \in Follower |-> IF Learns(f) \/ Forgets(f) THEN 0 ELSE Min(age[f] + 1, Memory)]
     /\ lull' = [f \in Follower |-> IF f \in hearers /\ silence[f] = DelayMax THEN 0 ELSE Min(lull[f] + 1, Memory)]
     /\ UNCHANGED <<leader, promisers>>

Tick ==
  \/ leader = "up" /\ \E missed \in SUBSET {f \in Troubled : silence[f] < DelayMax} : Pass(Follower \ missed)
  \/ leader = "crashed" /\ Pass({})

Crash == leader = "up" /\ leader' = "crashed" /\ UNCHANGED <<promisers, silence, evidence, gaveUp, worst, age, lull>>

SeeEvidence(f) ==
  /\ leader = "crashed" \/ f \in Troubled
  /\ evidence' = evidence \cup {f}
  /\ UNCHANGED <<leader, promisers, silence, gaveUp, worst, age, lull>>

MayGiveUp(f) ==
  \/ silence[f] >= Timeout(f)
  \/ f \in evidence /\ (f \notin promisers \/ silence[f] >= Configured)

TimeOut(f) ==
  /\ f \notin gaveUp /\ MayGiveUp(f)
  /\ gaveUp' = gaveUp \cup {f}
  /\ UNCHANGED <<leader, promisers, silence, evidence, worst, age, lull>>

\* The leader refuses a pre-vote, and so does a follower that still hears it.
WinPreVote ==
  /\ leader \in {"up", "crashed"} /\ gaveUp # {}
  /\ IsMajority(gaveUp) \/ Flaw = "hearer grants pre-vote"
  /\ leader' = IF leader = "up" THEN "deposed" ELSE "replaced"
  /\ UNCHANGED <<promisers, silence, evidence, gaveUp, worst, age, lull>>

Next == Tick \/ Crash \/ WinPreVote \/ \E f \in Follower : SeeEvidence(f) \/ TimeOut(f)

\* Evidence need never come, as when a machine loses its power.
Spec == Init /\ [][Next]_vars /\ WF_vars(Tick) /\ WF_vars(WinPreVote) /\ \A f \in Follower : WF_vars(TimeOut(f))

-----------------------------------------------------------------------------
NoEarlyTimeout == \A f \in gaveUp : silence[f] >= Configured \/ f \in evidence \ promisers

MinorityDeposesNoLeader == ~IsMajority(Troubled) => leader # "deposed"

\* One long pause must not make the next failover slow.
GrowsByHalfAtMost == [][\A f \in Follower : 3 * worst[f] <= Configured => 2 * Timeout(f)' <= 3 * Configured]_vars

\* If the worst delay keeps recurring before it is forgotten, then in the end only evidence makes a follower give up.
NeedlessTimeoutsEnd ==
  \A f \in Troubled : <>[](leader = "up" /\ lull[f] < Memory) => <>[](f \in gaveUp => f \in evidence)

TimeoutReturns == \A f \in Troubled : <>[](leader = "up" /\ silence[f] = 0) => <>[](Timeout(f) = Configured)

CrashedLeaderIsReplaced == leader = "crashed" ~> leader = "replaced"
=============================================================================
