------------------------------ MODULE Identity ------------------------------
(***************************************************************************)
(* A member that has forgotten never votes: the rule of                    *)
(* runtime/group/bootstrap/roster.h. Founding.tla says how the founders    *)
(* agree on their identities, from which the group's identity follows.     *)
(*                                                                         *)
(* A position is one number here, which only grows on an intact disk.      *)
(* Server i exchanges Raft messages with j only while j \in admitted[i].   *)
(* One server, Victim, writes, restarts, and once gets an empty disk or    *)
(* its first disk back. Each of its starts begins a run with a new id.     *)
(* Another one, Survivor, may restart the group by force, which gives the  *)
(* group the identity 8 in place of 7.                                     *)
(***************************************************************************)
EXTENDS Integers, Sequences

CONSTANTS Server, Victim, Survivor, PositionMax, RunsMax

ASSUME Victim \in Server /\ Survivor \in Server \ {Victim} /\ Server \subseteq 1..98

VARIABLES
  disk,      \* Each server's position, and its roster: the identities of the group and of the members, and positions.
  atStart,   \* The position with which each server has started.
  admitted,  \* The peers whose rosters each server has accepted since its start.
  runs,      \* The number of Victim's runs, which stands for the random id of the latest one.
  stopped,   \* The servers that have found that they have forgotten, or have been left out.
  forgot,    \* History: whether Victim has forgotten.
  knowing    \* History: the servers that knew of the loss when it happened.

vars == <<disk, atStart, admitted, runs, stopped, forgot, knowing>>

Max(a, b) == IF a > b THEN a ELSE b
Contradict(a, b) == a # 0 /\ b # 0 /\ a # b
Same(a, b) == a # 0 /\ a = b

\* 0 is an unknown identity. `seen` is first-hand knowledge, and `heard` includes what others have reported.
\* `runs` lists this disk's runs, and `seenIn` names the run in which a server first showed the position `seen`.
Disk(i, identity, group, position) ==
  [position |-> position, group |-> group, id |-> [j \in Server |-> IF j = i THEN identity ELSE 0],
   seen |-> [j \in Server |-> 0], heard |-> [j \in Server |-> 0], seenIn |-> [j \in Server |-> 0],
   runs |-> <<[id |-> 1, position |-> position]>>, ancestry |-> {}]
FirstDisk(i) == Disk(i, i, 7, 1)
EmptyDisk == Disk(Victim, 99, 0, 0)

Init ==
  /\ disk = [i \in Server |-> FirstDisk(i)]
  /\ atStart = [i \in Server |-> 1]
  /\ admitted = [i \in Server |-> {}]
  /\ runs = 1
  /\ stopped = {}
  /\ forgot = FALSE
  /\ knowing = {}

Write ==
  /\ disk[Victim].position < PositionMax
  /\ disk' = [disk EXCEPT ![Victim].position = @ + 1]
  /\ UNCHANGED <<atStart, admitted, runs, stopped, forgot, knowing>>

StartOn(d) ==
  /\ runs < RunsMax
  /\ runs' = runs + 1
  /\ disk' = [disk EXCEPT ![Victim] = [d EXCEPT !.runs = Append(@, [id |-> runs + 1, position |-> d.position])]]
  /\ atStart' = [atStart EXCEPT ![Victim] = d.position]
  /\ admitted' = [admitted EXCEPT ![Victim] = {}]
  /\ UNCHANGED stopped

Knows(j, d) == Contradict(disk[j].id[Victim], d.id[Victim]) \/ disk[j].seen[Victim] > d.position

Restart == StartOn(disk[Victim]) /\ UNCHANGED <<forgot, knowing>>

Forget(d) ==
  /\ ~forgot
  /\ forgot' = TRUE
  /\ knowing' = {j \in Server \ {Victim} : Knows(j, d)}
  /\ StartOn(d)

\* The survivor keeps its log, and forgets the other members.
Force ==
  /\ disk[Survivor].ancestry = {}
  /\ disk' = [disk EXCEPT ![Survivor] = [Disk(Survivor, Survivor, 8, @.position) EXCEPT !.ancestry = {8, 7}]]
  /\ admitted' = [admitted EXCEPT ![Survivor] = {}]
  /\ knowing' = knowing \ {Survivor}
  /\ UNCHANGED <<atStart, runs, stopped, forgot>>

Supersedes(d, other) == other.group \in d.ancestry \ {d.group}

\* Disk d has had the run `id`, and has carried `position` into its next run.
Continues(d, id, position) ==
  \E n \in DOMAIN d.runs : d.runs[n].id = id /\ (n < Len(d.runs) => d.runs[n + 1].position >= position)

\* The function Compare: what i concludes from the roster of j.
Verdict(i, j) ==
  LET mine == disk[i]
      theirs == disk[j]
      before == IF j \in admitted[i] THEN mine.position ELSE atStart[i]
      strangers == ~Same(mine.id[j], theirs.id[j]) /\ ~Same(theirs.id[i], mine.id[i])
  IN  IF Supersedes(theirs, mine) THEN "stop"
      ELSE IF Supersedes(mine, theirs) THEN "refuse"
      ELSE IF Contradict(mine.id[j], theirs.id[j]) THEN "refuse"
      ELSE IF Contradict(theirs.id[i], mine.id[i]) THEN "stop"
      ELSE IF strangers /\ Contradict(mine.group, theirs.group) THEN "refuse"
      ELSE IF mine.ancestry # theirs.ancestry THEN "wait"
      ELSE IF theirs.seen[i] > before \/ theirs.heard[i] > mine.position THEN "stop"
      ELSE IF theirs.seenIn[i] # 0 /\ ~Continues(mine, theirs.seenIn[i], theirs.seen[i]) THEN "stop"
      ELSE "admit"

\* The function Absorb. Server j shows its position only to a peer that it has admitted.
Absorb(i, j) ==
  LET mine == disk[i]
      theirs == disk[j]
      told(k) == k # i /\ ~Contradict(mine.id[k], theirs.id[k])
  IN  IF i \notin admitted[j] \/ theirs.position = 0 THEN mine
      ELSE [mine EXCEPT
              !.group = IF @ = 0 THEN theirs.group ELSE @,
              !.id = [k \in Server |-> IF mine.id[k] = 0 THEN theirs.id[k] ELSE mine.id[k]],
              !.seen[j] = Max(@, theirs.position),
              !.seenIn[j] = IF theirs.position > mine.seen[j] THEN theirs.runs[Len(theirs.runs)].id ELSE @,
              !.heard = [k \in Server |->
                           IF told(k) THEN Max(mine.heard[k], IF k = j THEN theirs.position ELSE theirs.heard[k])
                           ELSE mine.heard[k]]]

Greet(j, i) ==
  /\ i # j /\ {i, j} \cap stopped = {}
  /\ Verdict(i, j) \in {"stop", "admit"}
  /\ IF Verdict(i, j) = "stop"
     THEN stopped' = stopped \cup {i} /\ UNCHANGED <<disk, admitted>>
     ELSE /\ admitted' = [admitted EXCEPT ![i] = @ \cup {j}]
          /\ disk' = [disk EXCEPT ![i] = Absorb(i, j)]
          /\ UNCHANGED stopped
  /\ UNCHANGED <<atStart, runs, forgot, knowing>>

\* Server i stores the ancestry that j has shown, if MayInherit allows it.
Inherit(j, i) ==
  /\ {i, j} \cap stopped = {} /\ Verdict(i, j) = "wait"
  /\ disk[i].ancestry = {} /\ disk[i].position = 0
  /\ disk' = [disk EXCEPT ![i].group = disk[j].group, ![i].ancestry = disk[j].ancestry]
  /\ admitted' = [admitted EXCEPT ![i] = {}]
  /\ knowing' = {}
  /\ UNCHANGED <<atStart, runs, stopped, forgot>>

Next ==
  \/ Force
  \/ Write
  \/ Restart
  \/ \E d \in {FirstDisk(Victim), EmptyDisk} : Forget(d)
  \/ \E i, j \in Server : Greet(j, i) \/ Inherit(j, i)

Spec == Init /\ [][Next]_vars

-----------------------------------------------------------------------------
\* Properties.

\* A server that knew of the loss stops Victim at their next handshake, however often Victim has written and restarted.
KnownLossStops == \A j \in knowing : j \notin admitted[Victim] /\ Verdict(Victim, j) = "stop"

\* No server with an intact disk is stopped, unless a forced restart has left it out.
OnlyTheForgetfulStop == \A i \in stopped : (forgot /\ i = Victim) \/ Supersedes(disk[Survivor], disk[i])

\* Every member of the restarted group stops a former member, and admits only those that have stored the ancestry.
FormerMembersStop ==
  \A i, j \in Server : disk[i].group = 8 =>
    /\ disk[j].group = 7 => Verdict(j, i) = "stop"
    /\ j \in admitted[i] => disk[j].ancestry = disk[i].ancestry
=============================================================================
