(* The protocol: Raft with messages, asynchronous disk writes, crashes, snapshots, membership changes and ReadIndex.

   The model is one executable function, [step]. The theorems are about this function, and the same function, extracted
   to OCaml, checks runs of the C++ core. Any node may take any action at any time, provided that the action's guards
   hold, so timers, PreVote, CheckQuorum, leadership transfer, learners and flow control need no rules of their own.

   Notation: [log x] is the field log of x, and [x.[log := l]] is x with that field replaced. [e :: l] is the list l
   with e in front, and [++] concatenates. [=?], [<=?], [<?] and [==] are comparisons. [require g : c; rest]
   refuses the action with the guard's name g unless c is true, and [do y <- f; rest] passes a refusal of f on. *)
From Lockstep Require Export Prelude.

(** * Configurations. Nodes are numbers. A node that loses its disk comes back under a new number. *)

Record configuration := { voters : list nat; outgoing : list nat (* Empty unless the configuration is joint. *) }.

Definition majority (members : list nat) (agrees : nat -> bool) := length members <? 2 * length (filter agrees members).

Definition quorum (c : configuration) (agrees : nat -> bool) :=
  majority (voters c) agrees && match outgoing c with [] => true | _ :: _ => majority (outgoing c) agrees end.

(* Returns true if b is a with one more element somewhere. *)
Fixpoint adds_one (a b : list nat) :=
  match a, b with
  | _, [] => false
  | [], _ :: b' => b' == []
  | x :: a', y :: b' => (a == b') || (x =? y) && adds_one a' b'
  end.

(* A change may leave a joint configuration, enter one, add one voter or remove one voter. *)
Definition may_follow (old new : configuration) :=
  (voters old == voters new) || (voters old == outgoing new)
  || adds_one (voters old) (voters new) || adds_one (voters new) (voters old).

(** * Logs. A log is a list with the NEWEST entry first. A snapshot is the prefix of the log that it replaces. *)

Record entry := { index : nat; entry_term : nat; command : nat; change : option configuration }.
Definition entries := list entry.

Definition last_index (l : entries) := match l with [] => 0 | e :: _ => index e end.
Definition last_term (l : entries) := match l with [] => 0 | e :: _ => entry_term e end.

(* Returns the entries with indexes 1 to i. *)
Fixpoint up_to (i : nat) (l : entries) :=
  match l with [] => [] | e :: older => if index e <=? i then l else up_to i older end.

(* Returns true if the log has an entry of term t at index i. *)
Definition holds (l : entries) (i t : nat) := let p := up_to i l in (last_index p =? i) && (last_term p =? t).

(* Writes e at its index, and removes whatever the log had from that index on. *)
Definition put (l : entries) (e : entry) := e :: up_to (index e - 1) l.

(* Returns the index and content of the newest configuration. It takes effect when appended, not when committed. *)
Fixpoint last_config (founders : configuration) (l : entries) : nat * configuration :=
  match l with
  | [] => (0, founders)
  | e :: older => match change e with Some c => (index e, c) | None => last_config founders older end
  end.

(** * Messages. Rejections are left out: all they can do to safety is to raise a term, which any node may do anyway. *)

Inductive body :=
| RequestVote (log_index log_term : nat)
| Vote (candidate : nat)
| AppendEntries (prev_index prev_term : nat) (new : entries) (leader_commit : nat)
| InstallSnapshot (snapshot : entries)
| Ack (match_index : nat)  (* The successful response to AppendEntries or InstallSnapshot. *)
| Heartbeat (follower leader_commit heartbeat_round : nat)
| HeartbeatAck (heartbeat_round : nat)
| ReadReply (id read_index confirmed_round : nat).

Record message := { sender : nat; message_term : nat; content : body }.

(** * State *)

Inductive node_role := Follower | Candidate | Leader.
Record ballot := { ballot_term : nat; ballot_vote : option nat }.
Record pending_read := { read_id : nat; read_commit : nat; read_round : nat }.

Record node := {
  (* Memory. *)
  term : nat; vote : option nat; role : node_role; log : entries; commit : nat;
  verified : nat;                       (* The log is known to match this term's leader's up to this index. *)
  round : nat;                          (* The latest heartbeat round that the node began or saw in this term. *)
  installing : option (nat * entries);  (* The snapshot being installed, and the term in which that began. *)
  outbox : list message;                (* Messages that may have to wait for a write. *)
  (* What a candidate or leader collects within one term. It sends its own vote and acknowledgements to itself. *)
  granted : list nat; matched : table nat; answered : table nat; reads : list pending_read;
  config : nat * configuration;         (* A leader's copy of [last_config]. *)
  (* The disk, and the writes on their way to it, oldest first. A log write records the term that issued it. *)
  disk_ballot : ballot; ballot_queue : list ballot;
  disk_log : entries; log_queue : list (nat * entry) }.

(* A leader was elected in this term, or has committed this log in it. The log of an election is empty. *)
Record decision := { decider : nat; decision_term : nat; decision_log : entries }.

(* The network keeps every message for ever, so a message may be lost, delayed, duplicated or sent to the wrong node. *)
Record state := { nodes : table node; network : list message; reads_asked : nat; decisions : list decision }.

(* Boilerplate that enables [==] and [x.[field := value]] for the types above. *)
#[export] Instance configuration_comparable : Comparable configuration. Proof. derive_comparable. Defined.
#[export] Instance entry_comparable : Comparable entry. Proof. derive_comparable. Defined.
#[export] Instance body_comparable : Comparable body. Proof. derive_comparable. Defined.
#[export] Instance message_comparable : Comparable message. Proof. derive_comparable. Defined.
#[export] Instance role_comparable : Comparable node_role. Proof. derive_comparable. Defined.
Definition copy_node := fun x =>
  Build_node (term x) (vote x) (role x) (log x) (commit x) (verified x) (round x) (installing x) (outbox x) (granted x)
    (matched x) (answered x) (reads x) (config x) (disk_ballot x) (ballot_queue x) (disk_log x) (log_queue x).
#[export] Hint Extern 1 (Setter ?field) => derive_setter copy_node field : typeclass_instances.

(* Returns a node that has just started from a disk with ballot b, log l and a snapshot up to index c. *)
Definition boot (b : ballot) (l : entries) (c : nat) :=
  {| term := ballot_term b; vote := ballot_vote b; role := Follower; log := l; commit := c; verified := 0; round := 0;
     installing := None; outbox := []; granted := []; matched := []; answered := []; reads := [];
     config := (0, Build_configuration [] []); disk_ballot := b; ballot_queue := []; disk_log := l; log_queue := [] |}.

Definition initial := {| nodes := []; network := []; reads_asked := 0; decisions := [] |}.
Definition get (s : state) (n : nat) := lookup (boot (Build_ballot 0 None) [] 0) (nodes s) n.

Definition committed_log (x : node) := up_to (commit x) (log x).
Definition committed_in_own_term (x : node) := last_term (committed_log x) =? term x.
Definition is_durable (x : node) (i : nat) := forallb (fun write => i <? index (snd write)) (log_queue x).
Definition quorum_reached (x : node) (progress : table nat) (goal : nat) :=
  quorum (snd (config x)) (fun n => goal <=? lookup 0 progress n).

Definition decision_of (n : nat) (x : node) :=
  Build_decision n (term x) (if committed_in_own_term x then committed_log x else []).
Definition has_had_leader (s : state) (t : nat) := existsb (fun d => decision_term d =? t) (decisions s).

(* Returns true if the log k was committed in term t or an earlier one. *)
Definition is_settled (s : state) (t : nat) (k : entries) :=
  existsb (fun d => (decision_term d <=? t) && (up_to (last_index k) (decision_log d) == k)) (decisions s).

(** * Actions *)

Inductive action :=
| UpdateTerm (t : nat) | Campaign | BecomeLeader | StepDown
| Append (cmd : nat) (new_config : option configuration) | Commit (i : nat)
| BeginRound | AskRead | BeginRead (id : nat)
| Send (b : body) | Transmit (m : message) | Receive (m : message)
| BeginInstall (from t : nat) (snapshot : entries) | FinishInstall | AbortInstall
| WriteBallot | WriteEntry (torn : bool) | Crash (snapshot_index : nat) | Restore (snapshot : entries).

(* Every precondition has a name, so that a refusal can report it and Counterexamples.v can switch it off. *)
Inductive guard :=
| term_grows | is_candidate | is_leader | vote_once | candidate_up_to_date | vote_quorum
| commit_own_term | commit_quorum | change_after_own_commit | one_change_at_a_time | change_overlaps
| was_sent | same_term | addressed_to_me | log_matches | keeps_committed | not_installing | snapshot_is_new
| request_shows_log | vote_was_cast | entries_from_log | commit_is_known | commit_was_acked
| ack_verified | ack_durable | round_was_seen
| was_queued | term_durable_before_send | vote_durable_before_send | term_durable_before_log | snapshot_is_committed
| read_was_asked | read_after_own_commit | read_was_begun | read_quorum
(* These guards belong to Leases.v. *)
| promise_kept | answers_what_it_heard | handover_by_leader | lease_from_round_start | lease_quorum
| lease_at_leader | lease_after_own_commit | lease_unexpired | lease_not_handed_over
(* These guards belong to Clients.v. *)
| id_is_new | command_was_requested | request_is_waiting | done_own_entry | done_committed | rejected_has_no_entry
| read_was_confirmed | read_index_reached | read_from_machine | apply_in_order | apply_committed | apply_durable.

Inductive result (A : Type) := Ok (value : A) | Refused (g : guard).
Arguments Ok {A}. Arguments Refused {A}.
Notation "'do' x <- first ; rest" := (match first with Ok x => rest | Refused g => Refused g end)
  (at level 200, x name, first at level 100, rest at level 200).

Section Protocol.
Variable enabled : guard -> bool.    (* The theorems and the checker enable all guards. *)
Variable founders : configuration.   (* The configuration of an empty log. *)

Notation "'require' g : condition ; rest" := (if condition || negb (enabled g) then rest else Refused g)
  (at level 200, g at level 0, condition at level 100, rest at level 200).

Definition set_ballot (x : node) (t : nat) (v : option nat) :=
  x.[term := t].[vote := v].[ballot_queue := ballot_queue x ++ [Build_ballot t v]].

Definition enter_term (x : node) (t : nat) (v : option nat) :=
  (set_ballot x t v).[role := Follower].[verified := 0].[round := 0]
    .[granted := []].[matched := []].[answered := []].[reads := []].

Definition add_entry (x : node) (e : entry) := x.[log := put (log x) e].[log_queue := log_queue x ++ [(term x, e)]].

(* Adds the entries that the log lacks, oldest first. Only a conflict removes entries. *)
Fixpoint add_missing (x : node) (new : entries) : result node :=
  match new with
  | [] => Ok x
  | e :: older =>
      do y <- add_missing x older;
      if holds (log y) (index e) (entry_term e) then Ok y else
      require keeps_committed : commit y <? index e;
      Ok (add_entry y e)
  end.

(* The follower's side of AppendEntries. *)
Definition follow (x : node) (prev_index prev_term : nat) (new : entries) (leader_commit : nat) :=
  require not_installing : match installing x with None => true | Some _ => false end;
  require log_matches : holds (log x) prev_index prev_term;
  do y <- add_missing x.[role := Follower] new;
  let agreed := prev_index + length new in
  Ok y.[verified := max (verified y) agreed].[commit := max (commit y) (min leader_commit agreed)].

Definition advance (progress : table nat) (n value : nat) := update progress n (max (lookup 0 progress n) value).

(* Node [self] handles a message of its current term. *)
Definition receive (self : nat) (x : node) (from : nat) (b : body) : result node :=
  match b with
  | RequestVote i t =>
      require vote_once : vote x == None;
      require candidate_up_to_date : (last_term (log x) <? t) || (last_term (log x) =? t) && (last_index (log x) <=? i);
      Ok (set_ballot x (term x) (Some from))
  | Vote candidate =>
      require addressed_to_me : candidate =? self;
      Ok x.[granted := from :: granted x]
  | AppendEntries i t new c => follow x i t new c
  | InstallSnapshot k => follow x (last_index k) (last_term k) [] (last_index k)  (* The log already covers it. *)
  | Ack i => Ok x.[matched := advance (matched x) from i]
  | Heartbeat follower c r =>
      require addressed_to_me : follower =? self;
      Ok x.[role := Follower].[commit := max (commit x) c].[round := max (round x) r]
  | HeartbeatAck r => Ok x.[answered := advance (answered x) from r]
  | ReadReply _ _ _ => Ok x
  end.

(* Says which messages a node may create. *)
Definition may_send (x : node) (b : body) : result unit :=
  match b with
  | RequestVote i t =>
      require request_shows_log : (i =? last_index (log x)) && (t =? last_term (log x));
      Ok tt
  | Vote candidate =>
      require vote_was_cast : vote x == Some candidate;
      Ok tt
  | AppendEntries i t new c =>
      require is_leader : role x == Leader;
      require entries_from_log : holds (log x) i t && (firstn (length new) (up_to (i + length new) (log x)) == new)
                                 && (i + length new <=? last_index (log x));
      require commit_is_known : c <=? commit x;
      Ok tt
  | InstallSnapshot k =>
      require is_leader : role x == Leader;
      require entries_from_log : up_to (last_index k) (log x) == k;
      require commit_is_known : last_index k <=? commit x;
      Ok tt
  | Ack i =>
      require ack_verified : i <=? verified x;
      require ack_durable : is_durable x i;
      Ok tt
  | Heartbeat follower c r =>
      require is_leader : role x == Leader;
      require commit_is_known : c <=? commit x;
      require commit_was_acked : c <=? lookup 0 (matched x) follower;
      require round_was_seen : r <=? round x;
      Ok tt
  | HeartbeatAck r =>
      require round_was_seen : r <=? round x;
      Ok tt
  | ReadReply id i r =>
      require is_leader : role x == Leader;
      require read_was_begun :
        existsb (fun p => (read_id p =? id) && (read_commit p <=? i) && (read_round p <=? r)) (reads x);
      require read_quorum : quorum_reached x (answered x) r;
      Ok tt
  end.

(* Returns the state of node [self] after an action. *)
Definition node_step (s : state) (self : nat) (x : node) (a : action) : result node :=
  let disk_term := ballot_term (disk_ballot x) in
  match a with
  | UpdateTerm t =>
      require term_grows : term x <? t;
      Ok (enter_term x t None)
  | Campaign => Ok (enter_term x (term x + 1) (Some self)).[role := Candidate].[installing := None]
  | BecomeLeader =>
      let c := last_config founders (log x) in
      require is_candidate : role x == Candidate;
      require vote_quorum : quorum (snd c) (contains (granted x));
      Ok x.[role := Leader].[config := c]
  | StepDown => Ok x.[role := Follower]

  | Append cmd new_config =>
      let i := last_index (log x) + 1 in
      let y := (add_entry x (Build_entry i (term x) cmd new_config)).[verified := i] in
      require is_leader : role x == Leader;
      match new_config with
      | None => Ok y
      | Some c =>
          require change_after_own_commit : committed_in_own_term x;
          require one_change_at_a_time : fst (config x) <=? commit x;
          require change_overlaps : may_follow (snd (config x)) c;
          Ok y.[config := (i, c)]
      end
  | Commit i =>
      require is_leader : role x == Leader;
      require commit_own_term : holds (log x) i (term x);
      require commit_quorum : quorum_reached x (matched x) i;
      Ok x.[commit := max (commit x) i]

  | BeginRound =>
      require is_leader : role x == Leader;
      Ok x.[round := round x + 1]
  | AskRead => Ok x  (* A client asks for a read, whose id is [reads_asked]; see [step]. *)
  | BeginRead id =>
      require is_leader : role x == Leader;
      require read_was_asked : id <? reads_asked s;
      require read_after_own_commit : committed_in_own_term x;
      Ok x.[reads := Build_pending_read id (commit x) (round x + 1) :: reads x]

  | Send b =>
      do _ <- may_send x b;
      Ok x.[outbox := Build_message self (term x) b :: outbox x]
  | Transmit m =>  (* The message enters the network; see [step]. *)
      require was_queued : contains (outbox x) m;
      require term_durable_before_send : message_term m <=? disk_term;
      require vote_durable_before_send :
        match content m with
        | Vote _ => negb (message_term m =? disk_term) || negb (ballot_vote (disk_ballot x) == None)
        | _ => true
        end;
      Ok x
  | Receive m =>
      require was_sent : contains (network s) m;
      require same_term : message_term m =? term x;
      receive self x (sender m) (content m)

  | BeginInstall from t k =>
      require was_sent : contains (network s) (Build_message from t (InstallSnapshot k));
      require same_term : t =? term x;
      require snapshot_is_new : negb (holds (log x) (last_index k) (last_term k));
      Ok x.[role := Follower].[installing := Some (t, k)]
  | FinishInstall =>  (* The snapshot atomically replaces the log, possibly several terms later. *)
      match installing x with
      | None => Ok x
      | Some (t, k) =>
          require term_durable_before_log : t <=? disk_term;
          Ok x.[installing := None].[log := k].[disk_log := k].[log_queue := []]
              .[commit := last_index k].[verified := 0]
      end
  | AbortInstall => Ok x.[installing := None]

  (* The oldest queued write reaches the disk. A write that failed stays queued until it is retried. *)
  | WriteBallot =>
      match ballot_queue x with [] => Ok x | b :: rest => Ok x.[disk_ballot := b].[ballot_queue := rest] end
  | WriteEntry torn =>
      match log_queue x with
      | [] => Ok x
      | (t, e) :: rest =>
          require term_durable_before_log : t <=? disk_term;
          Ok (if torn then x.[disk_log := up_to (index e - 1) (disk_log x)]  (* Only the truncation has happened. *)
              else x.[disk_log := put (disk_log x) e].[log_queue := rest])
      end
  | Crash c =>  (* The node loses its memory and its queues, and restarts. *)
      require snapshot_is_committed : (c <=? commit x) && is_durable x c;
      Ok (boot (disk_ballot x) (disk_log x) c)

  (* The node relies on a snapshot that it has got earlier, maybe in another term or before a crash. If its log lacks
     the snapshot, it begins an installation. The guard is not local, so the trace checker allows no such action. The
     proof about the core shows that it holds. *)
  | Restore k =>
      require snapshot_is_committed : is_settled s (term x) k;
      require not_installing : match installing x with None => true | Some _ => false end;
      Ok (if holds (log x) (last_index k) (last_term k)
          then x.[role := Follower].[commit := max (commit x) (last_index k)]
                .[verified := max (verified x) (if has_had_leader s (term x) then last_index k else 0)]
          else x.[role := Follower].[installing := Some (term x, k)])
  end.

Definition step (s : state) (n : nat) (a : action) : result state :=
  do x <- node_step s n (get s n) a;
  Ok {| nodes := update (nodes s) n x;
        network := match a with Transmit m => m :: network s | _ => network s end;
        reads_asked := match a with AskRead => reads_asked s + 1 | _ => reads_asked s end;
        decisions := match a with BecomeLeader | Commit _ => decision_of n x :: decisions s | _ => decisions s end |}.

(* [leads_to s z] says that some sequence of steps, possibly empty, takes s to z. *)
Inductive leads_to (s : state) : state -> Prop :=
| no_step : leads_to s s
| one_more_step y n a z : leads_to s y -> step y n a = Ok z -> leads_to s z.

Definition reachable := leads_to initial.

End Protocol.

Definition all_guards (g : guard) := true.
