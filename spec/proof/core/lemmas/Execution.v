(* The tactic [run] executes a translated function symbolically, in a goal of the form [post (f x) Q] or [wp (f x) P].

   It follows both sides of each branch, and stops at loops. At a call it uses the callee's [Spec] if there is one.
   Otherwise it enters a callee that returns a part of the state, and assumes nothing about the result of any other.
   The context is always kept as a constructor applied to variables, so that reading a member evaluates at once. *)
From Lockstep Require Export Vectors Core.

Class Spec {F} (f : F) (statement : Prop) := specification : statement.

Definition with_value {R} (r : R) (P : R -> Prop) := P r.

Lemma wp_let {R} (r : R) P : wp r P -> with_value r P.
Proof. auto. Qed.

(* The kernel must never run a loop to compare two programs. *)
Global Strategy expand [with_value join].
Global Strategy 100 [wp if_done bind for_each erase_if_changing].
Global Strategy 200 [repeat_until_exit].

Declare Reduction members := cbv beta iota delta [fst snd
  Context_state Context_effects Context_now Context_configuration_changed Context_patience_began
  set_Context_state set_Context_effects set_Context_configuration_changed set_Context_patience_began
  EffectSink_effects_ set_EffectSink_effects_
  State_id State_options State_start State_current_term State_voted_for State_log State_snapshot State_storage
  State_role State_leader State_commit_index State_apply_index State_applied_index State_snapshot_wanted
  State_vote_withheld State_halted State_leading State_candidacy State_following State_incoming State_transfer
  State_confirmed_reads State_next_read_position State_deferred_term
  set_State_id set_State_options set_State_start set_State_current_term set_State_voted_for set_State_log
  set_State_snapshot set_State_storage set_State_role set_State_leader set_State_commit_index set_State_apply_index
  set_State_applied_index set_State_snapshot_wanted set_State_vote_withheld set_State_halted set_State_leading
  set_State_candidacy set_State_following set_State_incoming set_State_transfer set_State_confirmed_reads
  set_State_next_read_position set_State_deferred_term
  Storage_next_write_id Storage_pending_vote_write Storage_durable_term Storage_durable_vote Storage_durable_index
  Storage_issued_index Storage_pending_log_writes Storage_failing Storage_waiting
  set_Storage_next_write_id set_Storage_pending_vote_write set_Storage_durable_term set_Storage_durable_vote
  set_Storage_durable_index set_Storage_issued_index set_Storage_pending_log_writes set_Storage_failing
  set_Storage_waiting
  LeaderState_peers LeaderState_term_start_index LeaderState_uncommitted_bytes LeaderState_proposals LeaderState_change
  LeaderState_round LeaderState_round_began_micros LeaderState_confirmed_round LeaderState_reads
  LeaderState_lease_until_micros LeaderState_lease_revoked
  set_LeaderState_peers set_LeaderState_term_start_index set_LeaderState_uncommitted_bytes set_LeaderState_proposals
  set_LeaderState_change set_LeaderState_round set_LeaderState_round_began_micros set_LeaderState_confirmed_round
  set_LeaderState_reads set_LeaderState_lease_until_micros set_LeaderState_lease_revoked
  CandidateState_votes CandidateState_leader_transfer CandidateState_defers
  set_CandidateState_votes set_CandidateState_leader_transfer set_CandidateState_defers
  FollowerState_verified_index FollowerState_acked_index FollowerState_reads
  set_FollowerState_verified_index set_FollowerState_acked_index set_FollowerState_reads
  State_default Storage_default LeaderState_default CandidateState_default FollowerState_default
  VoteDurable TermCommitted].

(* Specs.v extends these four tactics. *)
Ltac name_parts t := idtac.
Ltac normal t := eval members in t.
Ltac absorb_other H := idtac.
Ltac at_hand := eassumption.

Ltac head_of t := lazymatch t with ?f _ => head_of f | _ => t end.

Ltac is_opened T :=
  lazymatch T with
  | Context => idtac | State => idtac | Storage => idtac | LeaderState => idtac | CandidateState => idtac
  | FollowerState => idtac | EffectSink => idtac | (_ * _)%type => idtac
  end.

(* Takes the variables at the front of the goal apart, and introduces them. *)
Ltac open :=
  repeat lazymatch goal with
  | |- forall _ : ?T, _ =>
      lazymatch type of T with
      | Prop => fail
      | _ => tryif is_opened T then (let x := fresh in intro x; case x; clear x) else intro
      end
  end.

Lemma NodeId_eqb_eq a b : NodeId_eqb a b = true <-> a = b.
Proof. destruct a, b. unfold NodeId_eqb. cbn. rewrite andb_true_iff, !N.eqb_eq. intuition congruence. Qed.

Lemma NodeId_eqb_neq a b : NodeId_eqb a b = false <-> a <> b.
Proof. now rewrite <- NodeId_eqb_eq, not_true_iff_false. Qed.

Lemma LogPosition_eqb_eq a b : LogPosition_eqb a b = true <-> a = b.
Proof. destruct a, b. unfold LogPosition_eqb. cbn. rewrite andb_true_iff, !N.eqb_eq. intuition congruence. Qed.

Lemma Role_eqb_eq a b : Role_eqb a b = true -> a = b.
Proof. now destruct a, b. Qed.

Lemma Role_eqb_neq a b : Role_eqb a b = false -> a <> b.
Proof. now destruct a, b. Qed.

Lemma Reason_eqb_eq a b : effect_Reason_eqb a b = true -> a = b.
Proof. now destruct a, b. Qed.

Lemma Reason_eqb_neq a b : effect_Reason_eqb a b = false -> a <> b.
Proof. intros H ->. now destruct b. Qed.

(* Adds what the hypothesis H says to the context, as propositions and substitutions. *)
Ltac absorb H :=
  let both := (let A := fresh "H" in let B := fresh "H" in destruct H as [A B]; absorb A; absorb B) in
  lazymatch type of H with
  | True => clear H
  | False => destruct H
  | ?a = ?a => clear H
  | ?a <> ?a => now destruct H
  | true = false => discriminate H
  | false = true => discriminate H
  | _ /\ _ => both
  | _ && _ = true => apply andb_prop in H; both
  | _ || _ = false => apply orb_false_elim in H; both
  | negb _ = true => apply negb_true_iff in H; absorb H
  | negb _ = false => apply negb_false_iff in H; absorb H
  | (_ =? _)%N = true => apply N.eqb_eq in H
  | (_ =? _)%N = false => apply N.eqb_neq in H
  | (_ <? _)%N = true => apply N.ltb_lt in H
  | (_ <? _)%N = false => apply N.ltb_ge in H
  | (_ <=? _)%N = true => apply N.leb_le in H
  | (_ <=? _)%N = false => apply N.leb_gt in H
  | NodeId_eqb _ _ = true => apply NodeId_eqb_eq in H
  | NodeId_eqb _ _ = false => apply NodeId_eqb_neq in H
  | Role_eqb _ _ = true => apply Role_eqb_eq in H; try discriminate H; absorb H
  | Role_eqb _ _ = false => apply Role_eqb_neq in H; absorb H
  | effect_Reason_eqb _ _ = true => apply Reason_eqb_eq in H; try discriminate H; absorb H
  | effect_Reason_eqb _ _ = false => apply Reason_eqb_neq in H; absorb H
  | has_value (Some _) = _ => first [discriminate H | clear H]
  | has_value None = _ => first [discriminate H | clear H]
  | has_value ?o = false => try (is_var o; destruct o; [discriminate H | clear H])
  | LogPosition_eqb _ _ = true => apply LogPosition_eqb_eq in H
  | Some _ = Some _ => injection H as H; absorb H
  | ?a = _ => tryif is_var a then try subst a else idtac
  | match ?a with _ => _ end => tryif is_var a then (destruct a; absorb H) else idtac
  | _ => absorb_other H
  end.

Ltac normalize_goal := lazymatch goal with |- ?G => let N := normal G in change_no_check N end.

(* Introduces the premise at the front of the goal. *)
Ltac assume :=
  lazymatch goal with
  | |- ?A -> ?B => let N := normal A in change_no_check (N -> B); let H := fresh "H" in intro H; absorb H
  end.

(* Splits a goal that is no program, and proves the parts that are at hand. *)
Ltac conclude :=
  normalize_goal;
  repeat lazymatch goal with |- _ /\ _ => split | |- True => exact I | |- ?a = ?a => reflexivity end;
  try lazymatch goal with |- wp _ _ => fail | _ => at_hand end.

Ltac continue := cbv beta; lazymatch goal with |- wp _ _ => idtac | _ => conclude end.

Ltac use_spec S :=
  first [eapply post_weaken; [eapply S|] | eapply wp_weaken; [eapply S|]]; [conclude .. | cbv beta; open; assume;
    continue].

(* Continues without any knowledge about the result of the current term. *)
Ltac ignore := first [simple apply post_any | simple apply wp_any]; open; continue.

Ltac is_state T :=
  lazymatch T with
  | outcome ?A => is_state A
  | (?A * ?B)%type => first [is_state A | is_state B]
  | Peer => idtac | Progress => idtac | list PendingProposal => idtac
  | _ => is_opened T
  end.

Ltac enter_callee r P := let f := head_of r in let body := eval cbv beta delta [f] in r in change_no_check (wp body P).

(* Succeeds unless f only selects or replaces a part of a value. *)
Ltac is_function f r :=
  lazymatch f with @element => fail | @replace => fail | @app => fail | @content => fail | Peer_progress => fail | _ =>
    idtac end;
  let body := eval cbv beta delta [f] in r in
  let g := head_of body in
  lazymatch g with mk_Peer => fail | mk_Progress => fail | _ => idtac end.

Ltac call r P :=
  let f := head_of r in
  let T := type of r in
  first [ let S := constr:(_ : Spec f _) in let statement := lazymatch type of S with Spec _ ?s => s end in
          let H := fresh in pose proof (S : statement) as H; use_spec H; clear H
        | is_const f; is_state T;
          is_function f r;
          enter_callee r P
        | lazymatch T with outcome _ => ignore | _ => name_parts r; simple apply wp_value; continue end ].

Ltac branch r c T P :=
  let f := head_of c in
  lazymatch T with
  | bool =>
      let v := normal c in
      lazymatch r with if _ then ?a else ?b => change_no_check (wp (if v then a else b) P) end; simple apply wp_if;
        assume
  | _ =>
      tryif is_constructor f then progress cbv beta iota else
      lazymatch eval pattern c in r with
      | ?rest _ =>
          tryif is_state T then (change_no_check (with_value c (fun x => wp (rest x) P)); cbv beta; simple apply wp_let)
          else (let v := normal c in change_no_check (wp (rest v) P); cbv beta; destruct v eqn:?)
      end
  end.

Ltac step :=
  lazymatch goal with
  | |- wp ?r ?P =>
      lazymatch r with
      | let x := ?v in @?rest x =>
          change_no_check (with_value v (fun x => wp (rest x) P)); cbv beta; simple apply wp_let
      | bind _ _ => simple apply post_bind
      | Done ?a => let v := normal a in change_no_check (wp (Done v) P); simple apply post_done; continue
      | Undefined => exact I
      | join ?rest ?first => change_no_check (wp (first rest) P); cbv beta
      | for_each _ _ _ _ => fail
      | repeat_until_exit _ _ => fail
      | erase_if_changing _ _ _ => fail
      | match ?c with _ => _ end => let T := type of c in branch r c T P
      | _ =>
          let v := normal r in
          change_no_check (wp v P);
          lazymatch v with
          | fit_u64 _ => simple apply post_fit_u64; continue
          | fit_i64 _ => simple apply post_fit_i64; continue
          | subtract _ _ => simple apply post_subtract; assume; continue
          | check _ => simple apply post_check; assume; continue
          | value_of _ => simple apply post_value_of; intro; assume; continue
          | advance _ _ _ => simple apply post_advance; continue
          | erase _ _ _ => simple apply post_erase; assume; continue
          | insert _ _ _ => simple apply post_insert; continue
          | _ =>
              let f := head_of v in
              tryif (is_var f; lazymatch v with _ _ => idtac end)
              then (match goal with H : forall z, _ -> wp (f z) _ |- _ => apply H; clear H; conclude | _ =>
                call v P end)
              else call v P
          end
      end
  end.

Ltac run := repeat step.

(* Begins the proof of a specification: takes the arguments apart, and enters the function. *)
Ltac start :=
  try lazymatch goal with |- Spec _ ?statement => change statement end;
  repeat (open; assume); open;
  lazymatch goal with |- wp ?r ?P => enter_callee r P end.

(* These tactics apply the invariant I to the current loop, and execute its body and what follows it. *)
Ltac loop_over I :=
  lazymatch goal with
  | |- wp (for_each ?items ?s ?body ?rest) ?P =>
      let l := normal items in
      change_no_check (wp (for_each l s body rest) P); apply (wp_for_each I);
      [conclude | cbv beta; open; intro; assume; intro; cbv beta iota | cbv beta; open; assume; cbv beta iota]
  end; run.

Ltac loop I :=
  lazymatch goal with
  | |- wp (@for_each ?A _ _ _ _ _ _) _ => loop_over (fun _ : list A => I)
  | |- wp (repeat_until_exit _ _) _ =>
      apply (post_repeat I); [conclude | cbv beta; open; assume; intro; cbv beta iota]; run
  | |- wp (erase_if_changing _ _ _) _ =>
      apply (post_erase_if I); [conclude | cbv beta; open; assume | cbv beta; open; assume; continue]; run
  end.
