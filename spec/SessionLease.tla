---------------------------- MODULE SessionLease ----------------------------
(***************************************************************************)
(* A ZooKeeper session's timeout never starts while its server may still   *)
(* answer, however long disks, links and elections take: the rule of       *)
(* server/zookeeper/lease.h. Clocks are exact here.                        *)
(*                                                                         *)
(* One server owns one session. The log holds that server's batches, the   *)
(* session's move to a server with another period, and commands that end   *)
(* the session if it is due. The leader changes once, and the deposed one  *)
(* goes on. The new one resumes log time, and extends no lease.            *)
(***************************************************************************)
EXTENDS Integers, Sequences

CONSTANTS Period, OtherPeriod, TimeMax, LengthMax

VARIABLES
  now,
  logs,       \* The log of each leader. The last leader is the real one.
  lag,        \* The second leader's log time is this far behind `now`.
  committed,  \* This many entries of its log survive any election.
  copy,       \* The entries that the server has received, durable or not ...
  copyTerm,   \* ... and the leader that has sent them.
  applied,
  asked,      \* The time at which the server has asked for a confirmation of its leader, or -1.
  confirmed,  \* The term that a quorum has confirmed since then, or 0.
  leaseUntil

vars == <<now, logs, lag, committed, copy, copyTerm, applied, asked, confirmed, leaseUntil>>

Min(a, b) == IF a < b THEN a ELSE b
Max(a, b) == IF a > b THEN a ELSE b
Term == Len(logs)
LogTime(t) == IF t = 1 THEN now ELSE now - lag
HasMove(entries) == \E i \in DOMAIN entries : entries[i].kind = "move"

\* The session's timeout starts at this log time. A server that has taken the session over waits for the earlier lease.
RECURSIVE KeptUntil(_)
KeptUntil(entries) ==
  IF entries = <<>> THEN Period
  ELSE LET last == entries[Len(entries)]
           before == SubSeq(entries, 1, Len(entries) - 1)
           until == KeptUntil(before)
       IN  IF HasMove(before) \/ until = 0 THEN until
           ELSE CASE last.kind = "batch" -> Max(until, last.time + Period)
                  [] last.kind = "move" -> Max(until, last.time + OtherPeriod)
                  [] last.kind = "expiry" -> IF last.time >= until THEN 0 ELSE until

Init ==
  /\ now = 0 /\ logs = << <<>> >> /\ lag = 0 /\ committed = 0 /\ copy = <<>> /\ copyTerm = 1 /\ applied = 0
  /\ asked = -1 /\ confirmed = 0 /\ leaseUntil = Period

\* What can no longer prove a lease is forgotten, so that fewer states differ.
Tick ==
  /\ now < TimeMax /\ now' = now + 1 /\ leaseUntil' = Max(leaseUntil, now')
  /\ IF asked + Period > now' THEN UNCHANGED <<asked, confirmed>> ELSE asked' = -1 /\ confirmed' = 0
  /\ UNCHANGED <<logs, lag, committed, copy, copyTerm, applied>>

\* A batch that arrives later than it started only keeps the session longer, so both happen at once here.
Propose(t, kind) ==
  /\ t >= copyTerm /\ Len(logs[t]) < LengthMax
  /\ logs' = [logs EXCEPT ![t] = Append(@, [kind |-> kind, at |-> IF kind = "batch" THEN now ELSE 0, time |-> LogTime(t)])]
  /\ UNCHANGED <<now, lag, committed, copy, copyTerm, applied, asked, confirmed, leaseUntil>>

Commit ==
  /\ committed < Len(logs[Term]) /\ committed' = committed + 1
  /\ UNCHANGED <<now, logs, lag, copy, copyTerm, applied, asked, confirmed, leaseUntil>>

Elect ==
  /\ Term = 1
  /\ \E n \in committed..Len(logs[1]) :
       /\ logs' = Append(logs, SubSeq(logs[1], 1, n))
       /\ lag' = now - (IF n = 0 THEN 0 ELSE logs[1][n].time)
  /\ UNCHANGED <<now, committed, copy, copyTerm, applied, asked, confirmed, leaseUntil>>

\* Looking ahead examines every prefix of the copy, so the server may as well receive the whole log. The deposed
\* leader's log matters only until the server has heard from the new leader.
Receive(t) ==
  /\ t >= copyTerm /\ copyTerm' = t /\ copy' = logs[t]
  /\ logs' = IF t = 2 THEN [logs EXCEPT ![1] = <<>>] ELSE logs
  /\ confirmed' = IF confirmed < t THEN 0 ELSE confirmed
  /\ UNCHANGED <<now, lag, committed, applied, asked, leaseUntil>>

Apply ==
  /\ copyTerm = Term /\ applied < Min(committed, Len(copy)) /\ applied' = applied + 1
  /\ leaseUntil' = IF copy[applied'].kind = "batch" THEN Max(leaseUntil, copy[applied'].at + Period) ELSE leaseUntil
  /\ UNCHANGED <<now, logs, lag, committed, copy, copyTerm, asked, confirmed>>

Ask == asked' = now /\ confirmed' = 0 /\ UNCHANGED <<now, logs, lag, committed, copy, copyTerm, applied, leaseUntil>>

Confirm ==
  /\ asked >= 0 /\ confirmed' = Term
  /\ UNCHANGED <<now, logs, lag, committed, copy, copyTerm, applied, asked, leaseUntil>>

\* Returns the least that is left of the lease at the unapplied batches up to the `i`th entry.
RECURSIVE Left(_)
Left(i) ==
  IF i = applied THEN Period
  ELSE IF copy[i].kind # "batch" THEN Left(i - 1)
  ELSE LET IsBatch(entry) == entry.kind = "batch"
       IN  Min(Left(i - 1), KeptUntil(SelectSeq(SubSeq(copy, 1, i - 1), IsBatch)) - copy[i].time)

LookAhead ==
  /\ confirmed = copyTerm
  /\ \E i \in (applied + 1)..Len(copy) :
       /\ copy[i].kind = "batch" /\ ~HasMove(SubSeq(copy, applied + 1, i))
       /\ leaseUntil' = Max(leaseUntil, Min(copy[i].at + Period, asked + Left(i)))
  /\ UNCHANGED <<now, logs, lag, committed, copy, copyTerm, applied, asked, confirmed>>

Next ==
  \/ Tick \/ Commit \/ Elect \/ Apply \/ Ask \/ Confirm \/ LookAhead
  \/ \E t \in DOMAIN logs : Receive(t) \/ \E kind \in {"batch", "move", "expiry"} : Propose(t, kind)
Spec == Init /\ [][Next]_vars

\* The server learns of an expiry when it applies it.
MayAnswer == LET known == SubSeq(copy, 1, applied) IN now < leaseUntil /\ ~HasMove(known) /\ KeptUntil(known) # 0
SessionKept == MayAnswer => LogTime(Term) < KeptUntil(logs[Term])
=============================================================================
