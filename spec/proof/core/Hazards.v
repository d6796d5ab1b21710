(* Runs in which one mistake of the core would falsify a theorem of CoreTheorems.v.

   tests/raft/proof/refutations.txt names such a mistake for each run, so the statements and the host can expose real bugs.
   *)
From Lockstep Require Import Schedules.
Local Open Scope N_scope.

Definition leaders (c : cluster) := filter (fun x => Role_eqb (State_role x) Role_kLeader)
  (flat_map (fun s => match running (snd s) with Some x => [x] | None => [] end) (servers c)).
Definition of_all_hosts {A} (f : host -> list A) (c : cluster) := flat_map (fun s => f (host_of (snd s))) (servers c).

Definition has_two_leaders c := existsb (fun a => existsb (fun b =>
  (State_current_term a =? State_current_term b) && negb (NodeId_eqb (State_id a) (State_id b))) (leaders c))
    (leaders c).

Definition has_applied_nothing c := existsb (fun a => negb (has_value (snd a))) (of_all_hosts applied_entries c).

Definition has_lost_a_proposal c :=
  let lacks (o : effect_Outcome) (x : State) :=
    match effect_Outcome_kind o, Log_TermAt (State_log x) (effect_Outcome_index o) with
    | effect_OutcomeKind_kDone, Done t =>
        (0 <? effect_Outcome_term o) && (effect_Outcome_term o <=? State_current_term x) &&
        negb (holds_value t (effect_Outcome_term o))
    | _, _ => false
    end in
  existsb (fun o => existsb (lacks o) (leaders c)) (of_all_hosts outcomes c).

(* Returns whether the run ends in a violation, or None if the host does not allow it. *)
Definition violates (run : option stage) :=
  option_map (fun s => let c := scene s in has_two_leaders c || has_applied_nothing c || has_lost_a_proposal c) run.

Definition among (nodes : list N) (s : schedule) := (for_all nodes boot ;; s) (founded_by nodes).
Definition restart n := on n (PowerOff 0) ;; boot n.
Definition campaign n nodes := time_out n ;; round nodes ;; round nodes.

Definition rivals := among [1; 2; 3] (time_out 1 ;; campaign 2 [1; 2; 3]).
Definition voter_restarts :=
  among [1; 2; 3] (campaign 1 [1; 3] ;; deliver_new [] ;; restart 3 ;; campaign 2 [2; 3]).
Definition vote_is_lost := among [1; 2; 3]
  (time_out 1 ;; complete_writes 1 ;; deliver_new [3] ;; deliver_new [1] ;; deliver_new [] ;; restart 3 ;;
   campaign 2 [2; 3]).

(* Node 1 leads and gets a proposal. After the events, node 2 campaigns among the nodes. *)
Definition after_a_proposal (events : schedule) (nodes : list N) := among [1; 2; 3]
  (time_out 1 ;; settle [1; 2; 3] ;; propose 1 ;; events ;; deliver_new [] ;; campaign 2 nodes).

Definition stale_candidate := after_a_proposal (settle [1; 3]) [2; 3].
Definition second_proposal := after_a_proposal
  (complete_writes 1 ;; deliver_new [2; 3] ;; for_all [2; 3] complete_writes ;; propose 1 ;; deliver_new [1]) [2; 3].
Definition follower_crashes :=
  after_a_proposal (complete_writes 1 ;; deliver_new [3] ;; deliver_new [1] ;; restart 3) [2; 3].
Definition leader_crashes :=
  after_a_proposal (deliver_new [3] ;; complete_writes 3 ;; deliver_new [1] ;; restart 1) [1; 2].
Definition write_fails :=
  let fail := given_host 3 (fun h => for_all (firstn 1 (queue h)) (fun w => on 3 (Fail (fst w) 0 0 (mk_Now 0 0)))) in
  after_a_proposal (complete_writes 1 ;; deliver_new [3] ;; fail ;; propose 1 ;; settle [1; 3]) [2; 3].
Definition slow_follower := among [1; 2; 3]
  (time_out 1 ;; settle [1; 2; 3] ;; propose 1 ;;
   for_all [1; 2; 3] (fun _ => for_all [1; 2] complete_jobs ;; deliver_new [1; 2; 3])).

Definition hazards := [rivals; voter_restarts; vote_is_lost; stale_candidate; second_proposal;
                       follower_crashes; leader_crashes; write_fails; slow_follower].
