(* One run of Host.v, which Coq computes. It shows that the host allows what a cluster is for, and that the translated
   core does it: two leaders in turn, a crash, an installed snapshot, and a joint change of the voters. *)
From Lockstep Require Import Schedules.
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
  change ;; has_been_joint 2 ;; has_applied 5 6.

Example a_cluster_works : has_value (story three_founders) = true.
Proof. vm_compute. reflexivity. Qed.
