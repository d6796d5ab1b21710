(* Runs of Host.v, which Coq computes. The first shows that the host allows what a cluster is for, and that the
   translated core does it: two leaders in turn, a crash, an installed snapshot, a joint change of the voters, and a
   read at a follower. *)
From Lockstep Require Import CoreTheorems Schedules Hazards.
Local Open Scope N_scope.

Definition first_leader :=
  boot 1 ;; boot 2 ;; boot 3 ;; time_out 1 ;; settle [1; 2; 3] ;; propose 1 ;; settle [1; 2; 3].

(* Node 2 succeeds node 1, commits without it, and compacts its log. *)
Definition second_leader :=
  on 1 (PowerOff 0) ;; time_out 2 ;; settle [2; 3] ;; propose 2 ;; settle [2; 3] ;; take_snapshot 2 4.

Definition catching_up := boot 1 ;; heartbeat 2 ;; settle [1; 2; 3].

(* Nodes 4 and 5 replace node 3. *)
Definition change :=
  let wishes := [mk_MemberChange ChangeKind_kAddVoter (node 4); mk_MemberChange ChangeKind_kAddVoter (node 5);
                 mk_MemberChange ChangeKind_kRemove (node 3)] in
  let request := mk_input_ProposeConfiguration 9 (mk_ConfigurationChange wishes Transition_kAuto []) in
  boot 4 ;; boot 5 ;; tell 2 (Event_ProposeConfiguration request) ;; settle [1; 2; 3; 4; 5].

Definition leads (n t : N) := expect n (fun x => Role_eqb (State_role x) Role_kLeader && (State_current_term x =? t)).
Definition has_installed (n i : N) := expect n (fun x => Log_base_index (State_log x) =? i).
Definition has_applied (n i : N) := expect n (fun x => State_applied_index x =? i).
Definition has_been_joint (n : N) := expect n (fun x =>
  existsb (fun c => Configuration_joint (ConfigurationEntry_configuration c)) (Log_configurations (State_log x))).

Definition story :=
  first_leader ;; leads 1 1 ;; second_leader ;; leads 2 2 ;; catching_up ;; has_installed 1 4 ;;
  change ;; has_been_joint 2 ;; has_applied 5 6 ;; read 5 10 ;; settle [1; 2; 4; 5].

Example a_cluster_works : has_value (story (founded_by [1; 2; 3])) = true.
Proof. vm_compute. reflexivity. Qed.

(* That run meets the premises of the theorems, so they are about something. *)
Example the_theorems_apply : exists founding c, run founding c /\ proposal_done c 2 1 /\ read_done c 10 6.
Proof.
  set (first := founded_by [1; 2; 3]).
  set (is_current a := match a with Boot o _ _ _ => negb (Options_rules_revision o =? 0) | _ => true end).
  set (result := replay is_current (scene first) (actions (content first (story first)))).
  set (is_done i t id o := match effect_Outcome_kind o with effect_OutcomeKind_kDone => true | _ => false end &&
    (effect_Outcome_index o =? i) && (effect_Outcome_term o =? t) && (effect_Outcome_request_id o =? id)).
  set (reports c n i t id := existsb (is_done i t id) (outcomes (host_of (server_of c (node n))))).
  assert (H : option_map (fun c => reports c 1 2 1 1 && reports c 5 6 0 10) result = Some true)
    by (vm_compute; reflexivity).
  assert (Hrun := replay_is_run current_rules is_current (scene first)). unfold result in H.
  destruct (replay _ _ _) as [c|] eqn:Hc; [|discriminate H].
  apply Hrun in Hc; [|now intros ? [] ?; try apply N.eqb_neq, negb_true_iff]. injection H as H.
  assert (Hreports : forall n i t id, reports c n i t id = true -> exists m o,
    In o (outcomes (host_of (server_of c m))) /\
    effect_Outcome_kind o = effect_OutcomeKind_kDone /\ effect_Outcome_request_id o = id /\
    effect_Outcome_index o = i /\ effect_Outcome_term o = t).
  { intros n i t id (o & Hin & Ho)%existsb_exists. exists (node n), o. unfold is_done in Ho.
    rewrite !andb_true_iff, !N.eqb_eq in Ho. now destruct (effect_Outcome_kind o). }
  apply andb_prop in H as [(n & o & ? & ? & _ & ? & ?)%Hreports Hread%Hreports]. eexists _, c.
  split; [split; [|eexists; exact Hc]; now repeat constructor|]. split; [now exists n, o | exact Hread].
Qed.

(* In the second run, node 3 learns of a commit while the term of that commit is not on its disk. If it applies the
   entry, and a snapshot gets to the disk first, a crash takes it back to an earlier term. It then takes a late message
   of a deposed leader for a conflict with a committed entry. *)
Definition late_message (revision : N) :=
  for_all [1; 2; 4; 5] boot ;; boot_with (set_Options_rules_revision revision options) 3 ;;
  time_out 1 ;; settle [1; 2; 3; 4; 5] ;;
  (* Entry 2 of term 1 reaches only node 3. Node 2 wins term 2, and its own entry 2 reaches nobody. *)
  propose 1 ;; settle [1; 3] ;; time_out 2 ;; round [2; 4; 5] ;; round [2; 4; 5] ;; leads 2 2 ;; deliver_new [] ;;
  (* Node 1 commits the older entry in term 3, and node 4 succeeds it. *)
  on 1 (PowerOff 0) ;; boot 1 ;; time_out 1 ;; complete_writes 1 ;; time_out 1 ;; settle [1; 4; 5] ;;
  time_out 4 ;; settle [1; 4; 5] ;;
  (* Node 3 hears from both while none of its writes completes, and takes a snapshot of all that it has applied. *)
  deliver_entries 3 3 ;; deliver_entries 3 4 ;; expect 3 (fun x => 2 <=? State_commit_index x) ;; snapshot_all 3 ;;
  restart 3 ;; deliver_entries 3 2.

Definition halts (revision : N) := option_map (fun s => option_map State_halted (up (scene s) (node 3)))
  (late_message revision (founded_by [1; 2; 3; 4; 5])).

(* Revision 0 of the rules, which only replays old recordings, applies such an entry. The current one waits. *)
Example a_late_message_causes_no_halt : halts kRulesRevision = Some (Some false) /\ halts 0 = Some (Some true).
Proof. vm_compute. now split. Qed.

(* The host allows each run of Hazards.v, and the core withstands it. *)
Example hazards_do_no_harm : map violates hazards = map (fun _ => Some false) hazards.
Proof. vm_compute. reflexivity. Qed.
