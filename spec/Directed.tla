------------------------------ MODULE Directed ------------------------------
(***************************************************************************)
(* Some situations lie too deep for a search of all behaviours. Here the   *)
(* network loses the messages, and no timer starts the elections, that do  *)
(* not lead there, so TLC completes the search. Every behaviour is one of  *)
(* raft.tla. tlc_runs.ini puts these operators into the MC*.cfg files.     *)
(***************************************************************************)
EXTENDS MC

Arrives(i, m, type) == Running(i) /\ m.dest = i /\ m.type = type
Link(m) == {m.source, m.dest}
Rival(term) == IF term % 2 = 1 THEN s1 ELSE s2

\* The servers s1 and s2 campaign in turn. Only s2 may skip a term, the first, because it may not have heard of it.
RivalsAlternate ==
  \A i \in Server : node[i].role = "Candidate" => node[i].currentTerm = 1 \/ i = Rival(node[i].currentTerm)

\* Figure8 and StaleLeader: the rivals reach only s3, so each keeps entries that the other lacks.
ReceivesThroughThird(i, m, type) ==
  Arrives(i, m, type) /\ s3 \in Link(m) /\ (type = "RequestVote" => m.source = Rival(m.term))

\* SplitVote: s4 hears only the candidate s1, s5 hears only s2, and s3 decides. Entries reach all three.
ReceivesInTwoCamps(i, m, type) ==
  /\ Arrives(i, m, type) /\ Link(m) # {s1, s2}
  /\ type = "RequestVote" => Link(m) \notin {{s1, s5}, {s2, s4}}

\* Read: s1 leads with s2 in term 1. Then s2 leads with s3, and s1 learns of that only from replies.
ReceivesInChain(i, m, type) ==
  /\ Arrives(i, m, type)
  /\ IF m.term = 1 THEN Link(m) = {s1, s2} /\ (type = "RequestVote" => m.source = s1)
     ELSE Link(m) = {s2, s3} \/ (i = s1 /\ type = "HeartbeatReply")

\* A read begins at a leader, once there have been two. Only then do s1 and s2 apply entries.
ReadsAfterSuccession ==
  /\ begun # <<>> => Cardinality(leaders) = 2
  /\ \A i \in Server : node[i].forwarded = {} /\ (node[i].appliedIndex > 0 => begun # <<>> /\ i # s3)

\* Only reads begin rounds of heartbeats.
NoHeartbeatTimeout(i) == FALSE

-----------------------------------------------------------------------------
\* Liveness after a split vote. Both servers may campaign in term 1. The model assumes what random timeouts make likely:
\* if each has voted for itself, one times out alone.

IsSplit == \A i \in Server : node[i].currentTerm = 1 /\ node[i].votedFor = i
SplitTimeout ==
  \E i \in Server : (node[i].currentTerm = 0 \/ (i = s1 /\ IsSplit)) /\ ElectionTimeout(i, FALSE, FALSE)

SplitSpec ==
  /\ Init /\ [][LiveReceive \/ SplitTimeout \/ LiveWrite \/ LivePropose]_vars
  /\ WF_vars(LiveReceive) /\ WF_vars(SplitTimeout) /\ WF_vars(LiveWrite)
=============================================================================
