(* Names and descriptions of guards, actions and observations, for refusals and counts. *)
open Proved
open Printf

let guard = function
  | Term_grows -> "term_grows: a term only increases"
  | Is_candidate -> "is_candidate: only a candidate becomes leader"
  | Is_leader -> "is_leader: only a leader may do this"
  | Vote_once -> "vote_once: a node votes once per term"
  | Candidate_up_to_date -> "candidate_up_to_date: the candidate's log must be at least as up to date as the voter's"
  | Vote_quorum -> "vote_quorum: a leader needs durable votes from a quorum of its latest configuration"
  | Commit_own_term -> "commit_own_term: a leader counts replicas only for entries of its own term"
  | Commit_quorum -> "commit_quorum: a commit needs acknowledgements from a quorum of the latest configuration"
  | Change_after_own_commit -> "change_after_own_commit: a leader commits in its term before it changes members"
  | One_change_at_a_time -> "one_change_at_a_time: the previous configuration must be committed"
  | Change_overlaps -> "change_overlaps: a change is joint, or differs by one voter"
  | Was_sent -> "was_sent: a message that is received must have been sent"
  | Same_term -> "same_term: a message counts only in its own term"
  | Addressed_to_me -> "addressed_to_me: a vote or heartbeat counts only for its addressee"
  | Log_matches -> "log_matches: the log must hold the entry that precedes the new ones"
  | Keeps_committed -> "keeps_committed: a committed entry is never replaced"
  | Not_installing -> "not_installing: no entries are accepted while a snapshot is being installed"
  | Snapshot_is_new -> "snapshot_is_new: a snapshot never replaces a log that holds its last entry"
  | Request_shows_log -> "request_shows_log: a vote request names the last entry of the candidate's log"
  | Vote_was_cast -> "vote_was_cast: a node sends only the vote that it has recorded"
  | Entries_from_log -> "entries_from_log: a leader sends only what its log holds"
  | Commit_is_known -> "commit_is_known: a leader announces no more than it has committed"
  | Commit_was_acked -> "commit_was_acked: a heartbeat commits no more than its follower has acknowledged"
  | Ack_verified -> "ack_verified: a node acknowledges only what it knows to match the leader's log"
  | Ack_durable -> "ack_durable: a node acknowledges only what is on its disk"
  | Round_was_seen -> "round_was_seen: a node names only heartbeat rounds that it has begun or seen"
  | Was_queued -> "was_queued: a node transmits only messages that it has created"
  | Term_durable_before_send -> "term_durable_before_send: a message waits until its term is on disk"
  | Vote_durable_before_send -> "vote_durable_before_send: a vote waits until it is on disk"
  | Term_durable_before_log -> "term_durable_before_log: a log write reaches the disk after the term that issued it"
  | Snapshot_is_committed -> "snapshot_is_committed: a node restarts only from a committed and durable snapshot"
  | Read_was_asked -> "read_was_asked: a leader picks a read index only after the read was requested"
  | Read_after_own_commit -> "read_after_own_commit: a leader commits in its term before it picks a read index"
  | Read_was_begun -> "read_was_begun: a read needs a read index and a heartbeat round that began after its request"
  | Read_quorum -> "read_quorum: a quorum must have answered the read's heartbeat round"
  | Promise_kept -> "promise_kept: a node does not vote within a lease of hearing its leader or restarting"
  | Answers_what_it_heard -> "answers_what_it_heard: a follower answers only what restarted its election timer"
  | Handover_by_leader -> "handover_by_leader: only a leader tells another node to campaign"
  | Lease_from_round_start -> "lease_from_round_start: a lease counts from the start of its heartbeat round"
  | Lease_quorum -> "lease_quorum: a quorum must have answered the lease's heartbeat round"
  | Lease_at_leader -> "lease_at_leader: only a leader holds a lease"
  | Lease_after_own_commit -> "lease_after_own_commit: a leader commits in its term before it uses a lease"
  | Lease_unexpired -> "lease_unexpired: a quorum must have answered a round that began less than a lease ago"
  | Lease_not_handed_over -> "lease_not_handed_over: a leader that has handed over has no lease in that term"
  | Id_is_new -> "id_is_new: every request has an id of its own"
  | Command_was_requested -> "command_was_requested: a leader appends only commands that were proposed to it"
  | Request_is_waiting -> "request_is_waiting: the request must be open at this node, and have no entry"
  | Done_own_entry -> "done_own_entry: an outcome names the entry that was appended for its request"
  | Done_committed -> "done_committed: a command is done only once its entry is committed"
  | Rejected_has_no_entry -> "rejected_has_no_entry: a command that has been appended is never rejected"
  | Read_was_confirmed -> "read_was_confirmed: a read is served at or after an index that a leader confirmed"
  | Read_index_reached -> "read_index_reached: a read is served only at or after its confirmed index"
  | Read_from_machine -> "read_from_machine: a read is served only from entries that were applied"
  | Apply_in_order -> "apply_in_order: entries are applied once each, in order"
  | Apply_committed -> "apply_committed: only committed entries are applied"
  | Apply_durable -> "apply_durable: a node applies only what is on its own disk"

let body_kind = function
  | RequestVote _ -> 0 | Vote _ -> 1 | AppendEntries _ -> 2 | InstallSnapshot _ -> 3 | Ack _ -> 4 | Heartbeat _ -> 5
  | HeartbeatAck _ -> 6 | ReadReply _ -> 7

let body_kinds =
  [ "RequestVote"; "Vote"; "AppendEntries"; "InstallSnapshot"; "Ack"; "Heartbeat"; "HeartbeatAck"; "ReadReply" ]

(* The specification has no leases and no outcomes of commands, so its walks cannot reach these kinds. *)
let core_kinds =
  [ "Wait"; "Hear"; "Renew"; "HandOver"; "HoldsLease"; "ConfirmByLease"; "Done"; "Reject"; "Abandon" ]

(* The kinds of events that are counted. [kind] returns an index into this array. *)
let kinds =
  Array.of_list
    ([ "UpdateTerm"; "Campaign"; "BecomeLeader"; "StepDown"; "Append empty entry"; "Append configuration";
       "Append joint configuration"; "Commit"; "BeginRound"; "Invoke"; "BeginRead"; "Transmit"; "BeginInstall";
       "FinishInstall"; "AbortInstall"; "WriteBallot"; "WriteEntry"; "WriteEntry torn"; "Crash"; "Status";
       "UsesConfig"; "Committed"; "Return" ]
    @ List.map (( ^ ) "Send ") body_kinds
    @ List.map (( ^ ) "Receive ") body_kinds
    @ [ "Propose"; "Confirm"; "Apply"; "Applied"; "Disk"; "Sent"; "SentSnapshot" ]
    @ core_kinds
    @ [ "Receive that truncates"; "Crash that loses writes" ])

let truncation = Array.length kinds - 2
let lost_write = Array.length kinds - 1

let action_kind = function
  | Timed (Raft action) -> (
      match action with
      | UpdateTerm _ -> 0 | Campaign -> 1 | BecomeLeader -> 2 | StepDown -> 3 | Append (_, None) -> 4
      | Append (_, Some { outgoing = []; _ }) -> 5 | Append _ -> 6 | Commit _ -> 7 | BeginRound -> 8 | AskRead -> 9
      | BeginRead _ -> 10 | Transmit _ -> 11 | BeginInstall _ -> 12 | FinishInstall -> 13 | AbortInstall -> 14
      | WriteBallot -> 15 | WriteEntry false -> 16 | WriteEntry true -> 17 | Crash _ | Restore _ -> 18
      | Send body -> 23 + body_kind body
      | Receive message -> 31 + body_kind message.content)
  | Invoke _ -> 9 | Return _ -> 22 | Propose _ -> 39 | Confirm _ -> 40 | Apply _ -> 41 | Timed (Wait _) -> 46
  | Timed (Hear _) -> 47 | Timed (Renew _) -> 48 | Timed HandOver -> 49 | ConfirmByLease _ -> 51 | Done _ -> 52
  | Reject _ -> 53 | Abandon _ -> 54

let kind = function
  | Act (_, action) | Did (_, action) -> action_kind action
  | Status _ -> 19 | UsesConfig _ -> 20 | Committed _ -> 21 | Applied _ -> 42 | Disk _ -> 43 | Sent _ -> 44
  | SentSnapshot _ -> 45 | HoldsLease _ -> 50

let position log = sprintf "%d:%d" (last_index log) (last_term log)

let body = function
  | RequestVote (i, t) -> sprintf "RequestVote with log %d:%d" i t
  | Vote candidate -> "Vote for " ^ Reader.node_name candidate
  | AppendEntries (i, t, entries, c) -> sprintf "AppendEntries of %d after %d:%d, commit %d" (List.length entries) i t c
  | InstallSnapshot snapshot -> "InstallSnapshot up to " ^ position snapshot
  | Ack i -> sprintf "Ack %d" i
  | Heartbeat (n, c, r) -> sprintf "Heartbeat to %s, commit %d, round %d" (Reader.node_name n) c r
  | HeartbeatAck r -> sprintf "HeartbeatAck %d" r
  | ReadReply (id, i, r) -> sprintf "ReadReply to read %d, index %d, round %d" id i r

let message m = sprintf "(%s) from %s in term %d" (body m.content) (Reader.node_name m.sender) m.message_term
let vote = Option.fold ~none:"none" ~some:Reader.node_name

let status s =
  sprintf "term %d, vote %s, %s, log %d:%d, commit %d:%d" s.seen_term (vote s.seen_vote)
    (if s.seen_leader then "leader" else "not leader")
    s.seen_last_index s.seen_last_term s.seen_commit s.seen_commit_term

let configuration c =
  let set nodes = "(" ^ String.concat " " (List.map Reader.node_name nodes) ^ ")" in
  if c.outgoing = [] then set c.voters else set c.voters ^ "&&" ^ set c.outgoing

let action = function
  | Timed (Raft (UpdateTerm t)) -> sprintf "UpdateTerm %d" t
  | Timed (Raft (Commit i)) -> sprintf "Commit %d" i
  | Timed (Raft (Crash i)) -> sprintf "Crash with a snapshot at %d" i
  | Timed (Raft (Append (_, Some c))) -> "Append configuration " ^ configuration c
  | Timed (Raft (Send b)) -> sprintf "Send (%s)" (body b)
  | Timed (Raft (Transmit m)) -> "Transmit " ^ message m
  | Timed (Raft (Receive m)) -> "Receive " ^ message m
  | Apply (first, last) -> sprintf "Apply %d to %d" first last
  | Done (id, _, i, t) -> sprintf "Done: request %d has entry %d:%d" id i t
  | Confirm (id, _, i) | Return (id, _, i) -> sprintf "Return: read %d is served at index %d" id i
  | other -> kinds.(action_kind other)

let event e =
  match e with
  | Act (_, a) | Did (_, a) -> action a
  | Status (_, s) -> "Status " ^ status s
  | UsesConfig (_, c) -> "UsesConfig " ^ configuration c
  | Committed (_, entries) -> "Committed up to " ^ position entries
  | Disk (_, SavesEntries (id, kept, entries)) -> sprintf "Disk: write %d, after %d up to %s" id kept (position entries)
  | Disk (_, SavesBallot (id, { ballot_term; ballot_vote })) ->
      sprintf "Disk: write %d, term %d, vote %s" id ballot_term (vote ballot_vote)
  | Applied (_, i) -> sprintf "Applied %d" i
  | Sent m -> "Sent " ^ message m
  | HoldsLease (_, until) -> sprintf "HoldsLease until %d" until
  | _ -> kinds.(kind e)
