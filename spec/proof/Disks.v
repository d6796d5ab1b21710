(* This file computes what a node's disk holds from the writes that the core issued and the host's reports about them.
   It follows the contract in core/effect.h and core/input.h, and does not look at the state of the model. *)
From Lockstep Require Export Model.

(* The ids of a node's writes increase until it restarts. *)
Inductive disk_event :=
| SavesBallot (id : nat) (b : ballot)
| SavesEntries (id kept : nat) (new : entries)    (* The write replaces everything after index [kept] with [new]. *)
| Completed (id : nat) | Failed (id : nat)
| Replaced (last_id : nat) (snapshot : entries)   (* A snapshot that was issued after write [last_id] is installed. *)
| Recovered (b : ballot) (l : entries)            (* The node starts, and finds this on its disk. *)
| Unrecorded.                                     (* The node's steps are missing until it restarts. *)

Record log_save := LogSave { save_id : nat; save_kept : nat; save_new : entries; save_done : bool }.

Record disk := {
  is_recorded : bool;
  ballot_saves : list (nat * ballot); log_saves : list log_save;  (* These writes are under way, oldest first. *)
  stored_ballots : list ballot;                                   (* The host has reported these as written. *)
  stored_log : entries }.

Definition copy_disk := fun d =>
  Build_disk (is_recorded d) (ballot_saves d) (log_saves d) (stored_ballots d) (stored_log d).
#[export] Hint Extern 1 (@Setter disk _ ?field) => derive_setter copy_disk field : typeclass_instances.
#[export] Instance ballot_comparable : Comparable ballot. Proof. derive_comparable. Defined.

Definition empty_disk := Build_disk true [] [] [Build_ballot 0 None] [].

(* Writes take effect in order, so a completion also covers the earlier ballots. *)
Definition store_ballots (d : disk) (id : nat) :=
  let (earlier, rest) := partition (fun w => fst w <=? id) (ballot_saves d) in
  d.[ballot_saves := rest].[stored_ballots := map snd earlier ++ stored_ballots d].

(* A log write counts only once all earlier ones are done, because the failure of one of those would void it. *)
Fixpoint store_entries (d : disk) (saves : list log_save) :=
  match saves with
  | LogSave _ kept new true :: rest => store_entries d.[stored_log := new ++ up_to kept (stored_log d)] rest
  | _ => d.[log_saves := saves]
  end.

Definition disk_step (d : disk) (e : disk_event) :=
  match e with
  | SavesBallot id b => d.[ballot_saves := ballot_saves d ++ [(id, b)]]
  | SavesEntries id kept new => d.[log_saves := log_saves d ++ [LogSave id kept new false]]
  | Completed id =>
      let mark w := if save_id w =? id then LogSave id (save_kept w) (save_new w) true else w in
      store_entries (store_ballots d id) (map mark (log_saves d))
  | Failed id =>
      d.[ballot_saves := filter (fun w => negb (fst w =? id)) (ballot_saves d)]
       .[log_saves := filter (fun w => save_id w <? id) (log_saves d)]
  | Replaced last_id snapshot => (store_ballots d last_id).[log_saves := []].[stored_log := snapshot]
  | Recovered b l => Build_disk true [] [] [b] l
  | Unrecorded => d.[is_recorded := false]
  end.
