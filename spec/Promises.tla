------------------------------ MODULE Promises ------------------------------
(***************************************************************************)
(* This module checks raft.tla with leases. It has no clocks: a follower's *)
(* promise lasts from a heartbeat until its next election timeout, through *)
(* restarts and later terms. LeaderLease.tla shows that a lease ends       *)
(* before the promises do.                                                 *)
(*                                                                         *)
(* The server s1 may lead term 1, and s2 may challenge it in term 2. The   *)
(* server s3 may campaign in both terms, and crash. No entries arrive, so  *)
(* only a promise keeps a follower from voting.                            *)
(***************************************************************************)
EXTENDS MC

VARIABLE promised \* History: the followers whose promise to s1 lasts.

MayTimeOut(i) == node[i].currentTerm \in (CASE i = s1 -> {0} [] i = s2 -> {1} [] OTHER -> {0, 1})

Deliver(m) ==
  /\ m.type \in {"RequestVote", "RequestVoteReply", "Heartbeat"} /\ Receive(m.dest, m)
  /\ promised' = IF m.type = "Heartbeat" /\ node'[m.dest].leader = s1 THEN promised \cup {m.dest} ELSE promised

\* As in the core, a node that restarts in a term above 0 withholds its vote.
Undisturbed ==
  \/ HeartbeatTimeout(s1)
  \/ Crash(s3, node[s3].disk)
  \/ Restart(s3, node[s3].currentTerm > 0)

PromiseNext ==
  IF Unsettled THEN MCNext /\ UNCHANGED promised
  ELSE \/ \E m \in messages : Deliver(m)
       \/ \E i \in Server : MayTimeOut(i) /\ ElectionTimeout(i, FALSE, FALSE) /\ promised' = promised \ {i}
       \/ Undisturbed /\ UNCHANGED promised

PromiseSpec == Init /\ promised = {} /\ [][PromiseNext]_<<vars, promised>>

NoRivalWhilePromised ==
  node[s1].role = "Leader" /\ HasQuorum(Configuration(node[s1]), promised \cup {s1}) =>
    \A elected \in leaders : elected.leader = s1
=============================================================================
