(* Everything that hosts may do with the cores of a cluster, as one executable function, [act]. This file is trusted.

   It states the contract of core/effect.h and core/input.h. No guard looks at a node's State. Timers, requests and
   reports that are not mentioned here may come at any time and with any values, so timer effects need no rule.

   A step's effects are performed at once. That includes a crash between two effects, because a later crash may lose
   every write that they queued, and no message has to be delivered. *)
From Lockstep Require Export Core.
Local Open Scope N_scope.

(** * Logs. The host keeps all entries from index 1, oldest first. A snapshot holds the entries that it replaces. *)

Record full_entry := { meta : EntryMeta; members : option Configuration }.
Record full_log := { origin : Configuration (* The configuration before the first entry. *); items : list full_entry }.

(* Pairs each of the entries after index i with its configuration, if it has one. *)
Fixpoint attach (i : N) (metas : list EntryMeta) (changes : list ConfigurationEntry) :=
  match metas with
  | [] => []
  | m :: later =>
      let change := find (fun c => ConfigurationEntry_index c =? i + 1) changes in
      Build_full_entry m (option_map ConfigurationEntry_configuration change) :: attach (i + 1) later changes
  end.

Fixpoint changes_after (i : N) (l : list full_entry) :=
  match l with
  | [] => []
  | e :: later =>
      match members e with Some c => [mk_ConfigurationEntry (i + 1) c] | None => [] end ++ changes_after (i + 1) later
  end.

Definition cut (i : N) (l : full_log) := Build_full_log (origin l) (take i (items l)).
Definition end_of (l : full_log) :=
  mk_LogPosition (size (items l)) (last (map (fun e => EntryMeta_term (meta e)) (items l)) 0).
Definition last_change (l : full_log) := last (changes_after 0 (items l)) (mk_ConfigurationEntry 0 (origin l)).
Definition compacted (base : N) (l : full_log) :=
  let kept := drop base (items l) in
  mk_Log (end_of (cut base l)) (map meta kept) (last_change (cut base l) :: changes_after base kept).

(** * Disks *)

Record drive := { saved_term : N; saved_vote : NodeId; saved_log : full_log; saved_snapshot : full_log }.
Definition with_log (d : drive) (l : full_log) := Build_drive (saved_term d) (saved_vote d) l (saved_snapshot d).
Definition with_snapshot (d : drive) (l : full_log) := Build_drive (saved_term d) (saved_vote d) (saved_log d) l.

Inductive write := PutBallot (t : N) (v : NodeId) | PutEntries (kept : N) (new : list full_entry).

(* A write of entries cuts the log, and then adds one entry after the other. This does the first [parts] steps. *)
Definition write_partly (parts : nat) (w : write) (d : drive) :=
  match parts, w with
  | O, _ => d
  | S _, PutBallot t v => Build_drive t v (saved_log d) (saved_snapshot d)
  | S n, PutEntries kept new =>
      with_log d (Build_full_log (origin (saved_log d)) (take kept (items (saved_log d)) ++ firstn n new))
  end.
Definition write_wholly (w : write) := write_partly (S match w with PutEntries _ new => length new | _ => O end) w.

(* The log may be compacted up to any [base] that the snapshot covers, and the snapshot may have any size. *)
Definition durable_state (d : drive) (base bytes : N) :=
  let s := saved_snapshot d in
  mk_DurableState (saved_term d) (saved_vote d) (mk_Snapshot (end_of s) (last_change s) bytes)
    (compacted (N.min base (N.min (size (items s)) (size (items (saved_log d))))) (saved_log d)).

(** * One host *)

Inductive installation :=
| NoInstallation | Asked (p : LogPosition) (earlier_writes : list N) | Installed (p : LogPosition).

Record host := {
  disk : drive;
  queue : list (N * write);     (* These writes have not reached the disk, oldest first, with their ids. *)
  held : list (N * Message);    (* Each of these messages waits for a write. *)
  install : installation;
  (* These two record what all Apply and Outcome effects have said so far. *)
  applied_entries : list (N * option full_entry); outcomes : list effect_Outcome }.

Definition with_writes (h : host) d q m := Build_host d q m (install h) (applied_entries h) (outcomes h).
Definition with_disk (h : host) d := with_writes h d (queue h) (held h).
Definition with_install (h : host) i := Build_host (disk h) (queue h) (held h) i (applied_entries h) (outcomes h).
Definition enqueue (h : host) (id : N) (w : write) := with_writes h (disk h) (queue h ++ [(id, w)]) (held h).
Definition is_queued (q : list (N * write)) (id : N) := existsb (fun w => fst w =? id) q.

Definition perform (h : host) (e : Effect) :=
  let d := disk h in
  match e with
  | Effect_SaveVote (mk_effect_SaveVote id t v) => enqueue h id (PutBallot t v)
  | Effect_AppendLog (mk_effect_AppendLog id first metas changes) =>
      enqueue h id (PutEntries (first - 1) (attach (first - 1) metas changes))
  | Effect_TruncateLog (mk_effect_TruncateLog id kept) => enqueue h id (PutEntries kept [])
  | Effect_Send (mk_effect_Send m after) => with_writes h d (queue h) ((after, m) :: held h)
  | Effect_Apply (mk_effect_Apply first final) =>  (* The entries are read from the disk. *)
      let entry i := (N.of_nat i, nth_error (items (saved_log d)) (i - 1)) in
      Build_host d (queue h) (held h) (install h)
        (map entry (seq (N.to_nat first) (N.to_nat (final + 1 - first))) ++ applied_entries h) (outcomes h)
  | Effect_Outcome o => Build_host d (queue h) (held h) (install h) (applied_entries h) (o :: outcomes h)
  | Effect_CompactLog (mk_effect_CompactLog p) =>
      if LogPosition_eqb (end_of (cut (LogPosition_index p) (saved_log d))) p then h
      else with_disk h (with_log d (saved_snapshot d))
  | Effect_InstallSnapshot (mk_effect_InstallSnapshot p _) => with_install h (Asked p (map fst (queue h)))
  | Effect_LoadEntries _ | Effect_SetTimer _ | Effect_TakeSnapshot _ | Effect_StoreSnapshotChunk _
  | Effect_ConfigurationChanged _ | Effect_RoleChanged _ | Effect_Halt _ => h
  end.

Definition flush (h : host) :=
  match queue h with [] => h | (_, w) :: later => with_writes h (write_wholly w (disk h)) later (held h) end.

(* All queued writes but the first [kept] are abandoned. If that includes the oldest, a part of it may be written. *)
Definition abandon (kept parts : nat) (h : host) :=
  let d := match kept, queue h with O, (_, w) :: _ => write_partly parts w (disk h) | _, _ => disk h end in
  with_writes h d (firstn kept (queue h)) (filter (fun m => negb (is_queued (skipn kept (queue h)) (fst m))) (held h)).

(* Returns the entries of a state machine that began with the entries l, and has applied [count] more. *)
Fixpoint applied_onto (h : host) (l : list full_entry) (count : nat) :=
  match count, find (fun a => fst a =? size l + 1) (applied_entries h) with
  | O, _ => Some l
  | S more, Some (_, Some e) => applied_onto h (l ++ [e]) more
  | S _, _ => None
  end.

(* Says whether the host may report the event, and returns the host afterwards. *)
Definition report (h : host) (e : Event) : option host :=
  let provided (condition : bool) h := if condition then Some h else None in
  match e with
  | Event_Receive _ | Event_WriteFailed _ => None  (* These have actions of their own. *)
  | Event_WriteDone (mk_input_WriteDone id) => provided (negb (is_queued (queue h) id)) h
  | Event_SnapshotTaken (mk_input_SnapshotTaken i _ true) => provided (i <=? size (items (saved_snapshot (disk h)))) h
  | Event_SnapshotInstalled (mk_input_SnapshotInstalled p true) =>
      provided match install h with Installed q => LogPosition_eqb p q | _ => false end (with_install h NoInstallation)
  | Event_SnapshotInstalled _ =>
      provided match install h with Installed _ => false | _ => true end (with_install h NoInstallation)
  | _ => Some h
  end.

(** * The cluster. A node that loses its disk comes back under a new NodeId. *)

Record server := { running : option State; host_of : host }.
Record cluster :=
  { servers : list (NodeId * server); sent : list Message; snapshots : list full_log; starts : list (NodeId * N) }.

Definition new_server (c : Configuration) :=
  let l := Build_full_log c [] in
  Build_server None (Build_host (Build_drive 0 kNoNode l l) [] [] NoInstallation [] []).

(* The [founders] start from the disk that Founding makes for [founding]. All other nodes start from an empty one. *)
Definition new_cluster (founding : Configuration) (founders : list NodeId) :=
  Build_cluster (map (fun n => (n, new_server founding)) founders) [] [] [].

Definition server_of (c : cluster) (n : NodeId) :=
  match find (fun s => NodeId_eqb (fst s) n) (servers c) with
  | Some s => snd s
  | None => new_server Configuration_default
  end.

(* Replaces the server of node n, and sends those of its messages that wait for no queued write. *)
Definition put_server (c : cluster) (n : NodeId) (x : option State) (h : host) :=
  let waits m := is_queued (queue h) (fst m) in
  let s := Build_server x (with_writes h (disk h) (queue h) (filter waits (held h))) in
  Build_cluster ((n, s) :: filter (fun s => negb (NodeId_eqb (fst s) n)) (servers c))
    (map snd (filter (fun m => negb (waits m)) (held h)) ++ sent c) (snapshots c) (starts c).

Inductive host_action :=
| Boot (options : Options) (start base bytes : N)
| Tell (input : Input)
| Deliver (position : nat) (now : Now)           (* Any message that was ever sent, whatever its destination. *)
| Flush                                          (* The oldest queued write reaches the disk. *)
| Fail (id : N) (kept parts : nat) (now : Now)   (* Write [id] fails. It and later ones may be abandoned. *)
| PowerOff (parts : nat)
| StoreSnapshot (index : N)
| StoreInstallation (position : nat) (empties_log : bool).

Definition step_core (c : cluster) (n : NodeId) (x : State) (h : host) (input : Input) :=
  match Step x input (mk_EffectSink []) with
  | Done (y, sink) => Some (put_server c n (Some y) (fold_left perform (EffectSink_effects_ sink) h))
  | Overflow | Undefined => None
  end.

(* Returns the cluster after an action of the host of node n, or None if the action is not possible. *)
Definition act (c : cluster) (n : NodeId) (a : host_action) : option cluster :=
  let h := host_of (server_of c n) in
  let d := disk h in
  match running (server_of c n), a with
  | None, Boot options start base bytes =>
      if existsb (fun s => NodeId_eqb (fst s) n && (snd s =? start)) (starts c) then None else
      let c := Build_cluster (servers c) (sent c) (snapshots c) ((n, start) :: starts c) in
      match Start n options start (durable_state d base bytes) (mk_EffectSink []) with
      | Done (Some x, sink) => Some (put_server c n (Some x) (fold_left perform (EffectSink_effects_ sink) h))
      | _ => None
      end
  | Some x, Tell input => match report h (Input_event input) with Some h => step_core c n x h input | None => None end
  | Some x, Deliver position now =>
      match nth_error (sent c) position with
      | Some m => step_core c n x h (mk_Input (Event_Receive (mk_input_Receive m)) now)
      | None => None
      end
  | Some x, Flush => Some (put_server c n (Some x) (flush h))
  | Some x, Fail id kept parts now =>
      if (0 <? id) && forallb (fun w => id <=? fst w) (skipn kept (queue h))
      then step_core c n x (abandon kept parts h) (mk_Input (Event_WriteFailed (mk_input_WriteFailed id)) now) else None
  | Some _, PowerOff parts =>
      Some (put_server c n None
              (Build_host (disk (abandon 0 parts h)) [] [] NoInstallation (applied_entries h) (outcomes h)))
  | Some x, StoreSnapshot i =>
      let old := saved_snapshot d in
      match applied_onto h (items old) (N.to_nat (i - size (items old))) with
      | Some l =>
          let s := Build_full_log (origin old) l in
          let z := put_server c n (Some x) (with_disk h (with_snapshot d s)) in
          Some (Build_cluster (servers z) (sent z) (s :: snapshots z) (starts z))
      | None => None
      end
  | Some x, StoreInstallation position empties_log =>  (* It may fail after the snapshot is stored. *)
      match install h, nth_error (snapshots c) position with
      | Asked p earlier, Some s =>
          if LogPosition_eqb (end_of s) p && negb (existsb (is_queued (queue h)) earlier) then
            Some (put_server c n (Some x)
              (if empties_log then with_install (with_disk h (with_log (with_snapshot d s) s)) (Installed p)
               else with_disk h (with_snapshot d s)))
          else None
      | _, _ => None
      end
  | _, _ => None
  end.

(* [later_by permitted c z] says that a sequence of permitted actions, possibly empty, takes c to z. *)
Inductive later_by (permitted : cluster -> host_action -> Prop) (c : cluster) : cluster -> Prop :=
| no_action : later_by permitted c c
| one_more_action y n a z : later_by permitted c y -> permitted y a -> act y n a = Some z -> later_by permitted c z.

Definition up (c : cluster) (n : NodeId) := running (server_of c n).
Definition applied (c : cluster) (n : NodeId) (i : N) (e : option full_entry) :=
  In (i, e) (applied_entries (host_of (server_of c n))).

(* Some node has reported that the proposal or change at index i, in term t, is done. Other outcomes have term 0. *)
Definition proposal_done (c : cluster) (i t : N) := exists n o,
  In o (outcomes (host_of (server_of c n))) /\ effect_Outcome_kind o = effect_OutcomeKind_kDone /\
  effect_Outcome_index o = i /\ effect_Outcome_term o = t /\ t <> 0.

(* Some node has reported that the read with this id is done, and that its state is fresh if it includes index i. *)
Definition read_done (c : cluster) (id i : N) := exists n o,
  In o (outcomes (host_of (server_of c n))) /\ effect_Outcome_kind o = effect_OutcomeKind_kDone /\
  effect_Outcome_request_id o = id /\ effect_Outcome_index o = i /\ effect_Outcome_term o = 0.
