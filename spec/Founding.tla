------------------------------ MODULE Founding ------------------------------
(***************************************************************************)
(* When a founder whose disk is empty may take part: what                  *)
(* runtime/group/bootstrap/founding.h decides, with operators who replace disks   *)
(* and start servers by the old command line, or by one that names other   *)
(* founders.                                                               *)
(*                                                                         *)
(* Raft itself is two sentences here: a write is acknowledged once a       *)
(* majority holds it, and a majority whose members hold no copy of it can  *)
(* elect a leader that has never heard of it. raft.tla shows that the rest *)
(* follows for as long as no server forgets.                               *)
(***************************************************************************)
EXTENDS Integers, FiniteSets

CONSTANTS
  Server,  \* All servers.
  Lists,   \* The sets of founders that command lines may name.
  Write,   \* What clients write.
  DrawnMax \* How many disk ids a server draws at most.

ASSUME \A L \in Lists : L # {} /\ L \subseteq Server

VARIABLES
  line,         \* The founders named by the command line that each server's disk began with; {}: it was never started.
  record,       \* What is on each disk of the founding.
  heard,        \* The disks that each process has heard of since it began: a set of <<server, disk id>>,
  agreed,       \* and who has recorded the same ids.
  told,         \* Each record that was ever told, with its teller. It may arrive late, again, or never.
  held,         \* The writes on each disk.
  acknowledged, \* The writes that a client was told are done, with the founders of the cluster that said so.
  drawn,        \* How many disk ids each server has drawn: the next one is new.
  emptied,      \* The servers whose disk was emptied.
  partaken      \* History: the disks with which each server has taken part.

vars == <<line, record, heard, agreed, told, held, acknowledged, drawn, emptied, partaken>>

None == [i \in {} |-> 0]
Empty == [disk |-> 0, founders |-> {}, disks |-> None, formed |-> FALSE]

Majority(L) == {Q \in SUBSET L : 2 * Cardinality(Q) > Cardinality(L)}
TakesPart(i, L) == record[i].formed /\ record[i].founders = L

-----------------------------------------------------------------------------

Init ==
  /\ line = [i \in Server |-> {}]
  /\ record = [i \in Server |-> Empty]
  /\ heard = [i \in Server |-> {}]
  /\ agreed = [i \in Server |-> {}]
  /\ told = {}
  /\ held = [i \in Server |-> {}]
  /\ acknowledged = {}
  /\ drawn = [i \in Server |-> 0]
  /\ emptied = {}
  /\ partaken = [i \in Server |-> {}]

\* A record is durable before it is told or acted upon.
Save(i, r) ==
  /\ record' = [record EXCEPT ![i] = r]
  /\ told' = told \cup {[source |-> i, record |-> r]}
  /\ partaken' = [partaken EXCEPT ![i] = IF r.formed THEN @ \cup {r.disk} ELSE @]

\* A server is started: for the first time by any command line, after its disk was emptied by the one that the disk had
\* begun with. (One that names itself alone then has nobody to ask, and founds a cluster of its own: the manual warns.)
\* One that has recorded nobody's disk yet begins anew if the line has changed; else a server is who its disk says.
Start(i, L) ==
  LET r == record[i]
      is_new == r.disk = 0 \/ (~r.formed /\ r.disks = None /\ r.founders # L)
      disk == drawn[i] + 1
  IN  /\ i \in L
      /\ i \in emptied => L = line[i]
      /\ line' = [line EXCEPT ![i] = IF is_new THEN L ELSE r.founders]
      /\ heard' = [heard EXCEPT ![i] = {}]
      /\ agreed' = [agreed EXCEPT ![i] = {}]
      /\ IF is_new
         THEN /\ disk <= DrawnMax
              /\ drawn' = [drawn EXCEPT ![i] = disk]
              /\ Save(i, [disk |-> disk, founders |-> L, disks |-> IF L = {i} THEN [j \in L |-> disk] ELSE None,
                          formed |-> L = {i}])
         ELSE UNCHANGED <<record, told, partaken, drawn>>
      /\ UNCHANGED <<held, acknowledged, emptied>>

\* An operator replaces a disk. Every list of founders in use keeps a majority of disks that never were.
EmptyDisk(i) ==
  /\ record[i].disk # 0
  /\ \A L \in Lists : i \in L /\ (\E j \in Server : record[j].founders = L) =>
       L \ (emptied \cup {i}) \in Majority(L)
  /\ record' = [record EXCEPT ![i] = Empty]
  /\ heard' = [heard EXCEPT ![i] = {}]
  /\ agreed' = [agreed EXCEPT ![i] = {}]
  /\ held' = [held EXCEPT ![i] = {}]
  /\ emptied' = emptied \cup {i}
  /\ UNCHANGED <<line, told, acknowledged, drawn, partaken>>

\* Why i and the teller of r cannot be founders of one cluster.
Objects(i, j, r) ==
  \/ r.founders # record[i].founders
  \/ r.disks # None /\ r.disks[i] # record[i].disk
  \/ record[i].disks # None /\ record[i].disks[j] # r.disk
  \/ record[i].disks # None /\ r.disks # None /\ record[i].disks # r.disks

\* The function Hear of founding.cc.
Hear(i, word) ==
  LET j == word.source
      r == word.record
      mine == record[i]
      others == mine.founders \ {i}
      known == {w \in heard[i] : w[1] # j} \cup {<<j, r.disk>>}
      all == {w[1] : w \in known} = others
      disks == CASE mine.disks # None -> mine.disks
                 [] r.disks # None -> r.disks
                 [] all -> [k \in mine.founders |-> IF k = i THEN mine.disk ELSE (CHOOSE w \in known : w[1] = k)[2]]
                 [] OTHER -> None
      same == disks # None /\ r.disks = disks
      agreeing == IF same THEN agreed[i] \cup {j} ELSE agreed[i]
  IN  /\ mine.disk # 0 /\ ~mine.formed /\ j # i /\ j \in mine.founders
      /\ ~Objects(i, j, r)
      /\ heard' = [heard EXCEPT ![i] = known]
      /\ agreed' = [agreed EXCEPT ![i] = agreeing]
      /\ Save(i, [mine EXCEPT !.disks = disks, !.formed = same /\ (r.formed \/ agreeing = others)])
      /\ UNCHANGED <<line, held, acknowledged, drawn, emptied>>

Hold(i, w) ==
  /\ record[i].formed
  /\ held' = [held EXCEPT ![i] = @ \cup {w}]
  /\ UNCHANGED <<line, record, heard, agreed, told, acknowledged, drawn, emptied, partaken>>

Acknowledge(w, L) ==
  /\ \E Q \in Majority(L) : \A i \in Q : TakesPart(i, L) /\ w \in held[i]
  /\ acknowledged' = acknowledged \cup {<<w, L>>}
  /\ UNCHANGED <<line, record, heard, agreed, told, held, drawn, emptied, partaken>>

Next ==
  \/ \E i \in Server, L \in Lists : Start(i, L)
  \/ \E i \in Server : EmptyDisk(i)
  \/ \E i \in Server, word \in told : Hear(i, word)
  \/ \E i \in Server, w \in Write : Hold(i, w)
  \/ \E w \in Write, L \in Lists : Acknowledge(w, L)

Spec == Init /\ [][Next]_vars

-----------------------------------------------------------------------------
\* Properties.

\* Nobody takes part again with another disk: whoever forgets its promises makes no others.
NobodyForgets == \A i \in Server : Cardinality(partaken[i]) <= 1

\* Whoever could be elected by a majority knows of each write that the cluster has acknowledged.
NothingLost ==
  \A <<w, L>> \in acknowledged : \A Q \in Majority(L) :
    (\A i \in Q : TakesPart(i, L)) => \E i \in Q : w \in held[i]

\* Servers that take part and name each other were founded with the same list: no two clusters share a member.
OneCluster ==
  \A i, j \in Server : record[i].formed /\ record[j].formed /\ j \in record[i].founders =>
    record[i].founders = record[j].founders
=============================================================================
