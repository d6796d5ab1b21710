(* The language in which Example.v is written. A schedule changes its cluster only through [act]. *)
From Lockstep Require Export Host.
Local Open Scope N_scope.

(* [handled] counts the oldest messages, which have been delivered or lost. The latest action is first. *)
Record stage := { scene : cluster; handled : nat; actions : list (NodeId * host_action) }.
Definition schedule := stage -> option stage.

Definition nothing : schedule := Some.
Definition followed_by (a b : schedule) : schedule := fun s => match a s with Some z => b z | None => None end.
Infix ";;" := followed_by (at level 61, right associativity).
Definition for_all {A} (l : list A) (f : A -> schedule) := fold_right (fun a rest => f a ;; rest) nothing l.

Definition node (n : N) := mk_NodeId n 0.
Definition on (n : N) (a : host_action) : schedule := fun s =>
  option_map (fun c => Build_stage c (handled s) ((node n, a) :: actions s)) (act (scene s) (node n) a).
Definition given_host (n : N) (f : host -> schedule) : schedule := fun s =>
  f (host_of (server_of (scene s) (node n))) s.
Definition expect (n : N) (test : State -> bool) : schedule := fun s =>
  match up (scene s) (node n) with Some x => if test x then Some s else None | None => None end.

Definition founded_by (nodes : list N) :=
  let voters := map node nodes in
  Build_stage (new_cluster (set_Configuration_voters (mk_NodeSet voters) Configuration_default) voters) 0 [].

Definition options := set_Options_check_quorum false (set_Options_pre_vote false Options_default).
Definition boot_with o n : schedule := fun s =>
  given_host n (fun h => on n (Boot o (size (starts (scene s))) (size (items (saved_snapshot (disk h)))) 1)) s.
Definition boot := boot_with options.
Definition tell n e := on n (Tell (mk_Input e (mk_Now 0 0))).
Definition time_out n := tell n (Event_ElectionTimeout (mk_input_ElectionTimeout false)).
Definition heartbeat n := tell n (Event_HeartbeatTimeout mk_input_HeartbeatTimeout).
Definition propose n := tell n (Event_Propose (mk_input_Propose [mk_input_Proposal 1 10])).
Definition read n id := tell n (Event_Read (mk_input_Read id input_ReadMode_kReadIndex)).
Definition take_snapshot n i :=
  on n (StoreSnapshot i) ;; tell n (Event_SnapshotTaken (mk_input_SnapshotTaken i 1 true)).

Definition snapshot_all n : schedule := fun s =>
  let i := State_apply_index (content State_default (up (scene s) (node n))) in
  (tell n (Event_Applied (mk_input_Applied i)) ;; if i =? 0 then nothing else take_snapshot n i) s.

Definition complete_writes n := given_host n (fun h =>
  for_all (queue h) (fun w => on n Flush ;; tell n (Event_WriteDone (mk_input_WriteDone (fst w))))).

(* Reports what the core waits for: a stored chunk, the installation of the newest snapshot, and applied entries. *)
Definition complete_jobs n : schedule := fun s =>
  match up (scene s) (node n) with
  | Some x =>
      let chunk := IncomingSnapshot_store_write_id (content IncomingSnapshot_default (State_incoming x)) in
      (tell n (Event_SnapshotChunkStored (mk_input_SnapshotChunkStored chunk true)) ;; complete_writes n ;;
       given_host n (fun h =>
         match install h with
         | Asked p _ =>
             on n (StoreInstallation 0 true) ;; tell n (Event_SnapshotInstalled (mk_input_SnapshotInstalled p true))
         | _ => nothing
         end) ;;
       tell n (Event_Applied (mk_input_Applied (State_apply_index x)))) s
  | None => None
  end.

(* Delivers the new messages that are meant for one of the nodes, and loses the others. *)
Definition deliver_new (nodes : list N) : schedule := fun s =>
  let deliver age : schedule := fun z =>
    let position := (length (sent (scene z)) - 1 - age)%nat in
    let dest := nth position (map (fun m => NodeId_number (Message_dest m)) (sent (scene z))) 0 in
    if existsb (N.eqb dest) nodes then on dest (Deliver position (mk_Now 0 0)) z else Some z in
  let count := length (sent (scene s)) in
  for_all (seq (handled s) (count - handled s)) deliver (Build_stage (scene s) count (actions s)).

(* Delivers the latest AppendEntries of term t that was sent to node n, even if it was lost before. *)
Definition deliver_entries (n t : N) : schedule := fun s =>
  let is_wanted m := has_value (get_MessageBody_AppendEntries (Message_body m)) && (Message_term m =? t) &&
                     NodeId_eqb (Message_dest m) (node n) in
  on n (Deliver (N.to_nat (find_if (sent (scene s)) is_wanted)) (mk_Now 0 0)) s.

Definition round (nodes : list N) := for_all nodes complete_jobs ;; deliver_new nodes.
Definition settle (nodes : list N) := for_all (seq 0 16) (fun _ => round nodes).

(* Repeats the actions from the cluster c, as long as they pass the test. *)
Fixpoint replay (test : host_action -> bool) (c : cluster) (l : list (NodeId * host_action)) :=
  match l with
  | [] => Some c
  | (n, a) :: earlier => match replay test c earlier with Some y => if test a then act y n a else None | None =>
    None end
  end.

Lemma replay_is_run (permitted : cluster -> host_action -> Prop) test c : (forall y a, test a = true ->
  permitted y a) ->
  forall l z, replay test c l = Some z -> later_by permitted c z.
Proof.
  intros Htest. induction l as [|[n a] l IH]; cbn [replay]; intros z; [intros [= <-]; constructor|].
  destruct (replay test c l); [|easy]. destruct (test a) eqn:?; [|easy]. eauto using one_more_action.
Qed.
