(* Teaches [run] the invariant. The hypothesis Hinv is always the latest view for which the invariant is known. *)
From Lockstep Require Export Leading.

Section Facts.
Context {setting : Setting}.

Definition is_routine (e : Effect) :=
  match e with Effect_Outcome _ | Effect_InstallSnapshot _ | Effect_CompactLog _ => false | _ => true end.

Lemma after_routine effects e : is_routine e = true -> host_after (effects ++ [e]) = perform (host_after effects) e.
Proof.
  rewrite host_after_snoc. pose proof (essence_after effects) as H. destruct (host_after effects). injection H as <- H.
  destruct e as [[]|[]|[]|[]| |[]| | |[]| |[]| | | |]; try easy; intros _; unfold essence; cbn; now rewrite H.
Qed.

Lemma after_outcome effects o : host_after (effects ++ [Effect_Outcome o]) =
  if reports_commit o then perform (host_after effects) (Effect_Outcome o) else host_after effects.
Proof.
  rewrite host_after_snoc. pose proof (essence_after effects) as H. destruct (host_after effects). injection H as <- H.
  unfold essence. cbn. rewrite H. now destruct (reports_commit o).
Qed.

Lemma after_finish effects id kind reason leader i lease :
  host_after (effects ++ [Effect_Outcome (mk_effect_Outcome id kind reason leader i 0 lease)]) = host_after effects.
Proof. rewrite after_outcome. now destruct kind. Qed.

Lemma Inv_facts v : Inv v -> exists o L, v_log v = plain_log o L /\ coherent founding self (network before) o L v.
Proof. intros (o & L & x & ? & []). eauto. Qed.

Lemma Inv_incoming v : Inv v -> v_incoming v = None.
Proof. now intros (? & ? & _ & [])%Inv_facts. Qed.

Lemma Inv_idle v : Inv v -> v_role v <> Role_kLeader -> v_peers v = [] /\ v_proposals v = [] /\ v_change v = None.
Proof. now intros (? & ? & _ & [])%Inv_facts. Qed.

Lemma Inv_peers v : Inv v -> Forall (peer_ok (network before) (v_term v)) (v_peers v).
Proof.
  intros (? & ? & _ & [_ _ _ _ _ _ _ _ Hleader Hidle])%Inv_facts.
  destruct (v_role v); now (destruct Hidle as [->]; [easy|]) || apply Hleader.
Qed.

Lemma Inv_leads v i : Inv v -> (i < size (v_peers v))%N -> v_role v = Role_kLeader.
Proof.
  intros H Hi. pose proof (Inv_idle v H) as Hidle. destruct (v_role v); try easy; destruct Hidle as [E]; try easy;
    rewrite E in Hi; now destruct i.
Qed.

Lemma Inv_campaigner v : Inv v -> v_role v <> Role_kFollower -> is_configured (v_log v) /\ v_verified v = 0%N.
Proof. now intros (? & ? & -> & [])%Inv_facts. Qed.

Lemma Inv_bounds v o L : Inv v -> v_log v = plain_log o L ->
  (v_durable v <= v_issued v <= size L)%N /\ (v_failing v = false -> v_issued v = size L).
Proof.
  intros H Hlog. destruct (Inv_at _ _ _ H Hlog) as [x [C _ _ [_ _ _ _ _ _ _ _ _ _ _ []%rising_bounds ? _]]].
  split; [cbn in *; unfold size; lia | apply C].
Qed.

(* Some functions run while the model is ahead of the core in these three members. *)
Definition ahead (commit verified : N) (failing : bool) (c : Context) :=
  (view_of c).[v_commit := commit].[v_verified := verified].[v_failing := failing].

End Facts.

Declare Reduction views :=
  cbv beta iota delta [ahead view_with view_of steady quiet inert ballot_covered has_own_commit].
Declare Reduction view_members := cbv beta iota delta [set v_id v_term v_vote v_role v_log v_commit v_verified v_votes
  v_peers v_first_own v_proposals v_change v_incoming v_halted v_failing v_next_id v_vote_write v_saved_term
    v_saved_vote
  v_durable v_issued v_writes v_host].

Ltac normal t ::=
  let t := lazymatch t with forall _, _ => t | _ => lazymatch type of t with Prop => eval cbv zeta in t | _ =>
    t end end in
  let t := eval views in t in let t := eval members in t in eval view_members in t.
Ltac normalize H := let T := type of H in let N := normal T in change_no_check N in H.

(* Expresses the host in terms of the oldest list of effects that leads to the same one. *)
Ltac same_host :=
  repeat lazymatch goal with
  | |- context [host_after (_ ++ [Effect_Outcome _])] => rewrite after_finish
  | |- context [host_after (?effects ++ [?e])] => rewrite (after_routine effects e eq_refl); cbn [perform]
  | H : host_after ?new = _ |- context [host_after ?new] => rewrite H
  end.

Ltac absorb_other H ::=
  lazymatch type of H with
  | Inv ?v =>
      try match goal with Hold : Inv _ |- _ => assert_fails constr_eq Hold H; clear Hold end;
      let l := normal (v_log v) in
      let incoming := normal (v_incoming v) in
      let E := fresh in
      try (is_var incoming; pose proof (Inv_incoming v H) as E; normalize E; subst incoming);
      try (is_var l; let o := fresh "o" in let L := fresh "L" in
           destruct (Inv_plain _ H) as (o & L & E); normalize E; subst l);
      let name := fresh "Hinv" in rename H into name
  | _ => idtac
  end.

Ltac with_Inv tactic := lazymatch goal with H : Inv _ |- _ => tactic H end.

(* Applies a lemma of Moves.v or Leading.v to Hinv. Its premises that are not at hand become further goals. *)
Tactic Notation "move" uconstr(lemma) :=
  with_Inv ltac:(fun H => eapply lemma in H; [normalize H | normalize_goal; try solve [reflexivity | assumption] ..]).

(* Adds what a lemma of the form [Inv v -> ...] says about Hinv. *)
Tactic Notation "know" uconstr(lemma) "as" ident(name) :=
  with_Inv ltac:(fun H => epose proof H as name; eapply lemma in name; [normalize name | normalize_goal;
    solve [reflexivity | eassumption | congruence] ..]).

Ltac peer_fields :=
  cbn [Peer_id Peer_progress set_Peer_progress Progress_match_index set_Progress_mode set_Progress_match_index
       set_Progress_next_index set_Progress_sent_commit_index set_Progress_probe_sent set_Progress_recently_active
       set_Progress_acked_round set_Progress_inflight set_Progress_inflight_bytes set_Progress_snapshot
       set_Progress_loading_first set_Progress_loading_last set_Progress_stalled_checks set_Progress_snapshot_offset_max
       set_Progress_promise_micros].
Ltac same_match :=
  peer_fields; repeat (match goal with H : Progress_match_index ?p = _ |- context [Progress_match_index ?p] => rewrite H
                                     | H : Peer_id ?p = _ |- context [Peer_id ?p] => is_var p; rewrite H end;
                                       peer_fields).

Lemma default_peer_ok net t : peer_ok net t Peer_default.
Proof. now left. Qed.

(* Shows that every peer's match index is still one that it has acknowledged. *)
Ltac peers_ok :=
  lazymatch goal with
  | |- Forall _ (replace _ _ _) => apply Forall_insert; peers_ok
  | |- Forall _ (_ ++ [_]) => apply Forall_snoc; peers_ok
  | |- Forall _ _ => assumption
  | |- peer_ok _ _ (element _ _ _) => apply Forall_element; [peers_ok | left; apply default_peer_ok]
  | |- peer_ok _ _ _ => unfold peer_ok; same_match; peers_ok
  | |- acknowledged _ _ _ (N.max _ _) => apply N.max_case; peers_ok
  | |- acknowledged _ _ _ 0%N => now left
  | |- acknowledged ?net ?t (Peer_id ?p) (Progress_match_index _) => change (peer_ok net t p); is_element p; peers_ok
  | |- acknowledged _ _ _ _ => assumption
  end
with is_element p := lazymatch p with element _ _ _ => idtac end.

Ltac leading_ok :=
  intros; first [assumption | solve [peers_ok] | congruence | subst; easy | solve [auto using Forall_erase]].

(* Proves the invariant for a view that differs from Hinv's only in what a leader keeps, or in a failing disk. *)
Ltac restore :=
  lazymatch goal with
  | H : Inv ?v |- Inv ?w =>
      let same field := (let a := normal (field v) in let b := normal (field w) in unify a b) in
      tryif (same v_peers; same v_proposals; same v_change) then idtac else
        (let p := normal (v_peers w) in let r := normal (v_proposals w) in let c := normal (v_change w) in
         apply (set_leading v p r c) in H; [normalize H | normalize_goal; solve [leading_ok] ..]);
      tryif same v_failing then idtac else
        (let f := normal (v_failing w) in
         apply (set_failing _ f) in H; [normalize H |
           normalize_goal; solve [easy | auto | intros _ ? ? [_ <-]%plain_log_injective; auto]]);
      exact H
  end.

Ltac nothing_to_say := intros ? ? _ _; split; [first [exact I | reflexivity | discriminate] | discriminate].

Ltac at_hand ::=
  same_host;
  try lazymatch goal with
  | |- Inv _ => restore
  | |- sendable _ _ _ => nothing_to_say
  | |- Progress_match_index _ = _ => same_match; reflexivity
  | |- Peer_id _ = _ => first [assumption | same_match; reflexivity]
  | |- _ = _ => first [reflexivity | assumption]
  | |- _ <> _ => first [assumption | discriminate]
  | _ => assumption
  end.

(* Each write to a peer mentions the old peers several times, so the new ones get a name. *)
Ltac name_parts c ::=
  try lazymatch c with
  | mk_Context _ _ _ _ _ =>
      let v := normal (view_of c) in
      let peers := normal (v_peers v) in
      lazymatch peers with
      | replace _ _ _ => let H := fresh in assert (H : Inv v) by (same_host; restore); absorb H; remember peers
      end
  end.

Ltac context_of T :=
  lazymatch T with
  | Context => constr:(fun c : Context => c)
  | (?A * ?B)%type => let inner := context_of A in constr:(fun s : A * B => inner (fst s))
  end.

(* Applies an invariant that relates the context to the one at the beginning of the current loop. *)
Ltac loop_since relation :=
  let s := lazymatch goal with
           | |- wp (for_each _ ?s _ _) _ => s | |- wp (repeat_until_exit ?s _) _ =>
             s | |- wp (erase_if_changing _ ?s _) _ => s
           end in
  let T := type of s in
  let c := context_of T in
  let v := normal (view_of (c s)) in
  loop (fun z : T => relation v (view_of (c z))).

Notation keeping R := (fun v w : view => R v w /\ Inv w).
Ltac inert_loop := loop_since inert.
Ltac quiet_loop := loop_since (keeping quiet).
Ltac steady_loop := loop_since (keeping steady).

(* These are the usual postconditions of a function that gets the context c. *)
Notation is_inert c := (fun z => inert (view_of c) (view_of z)).
Notation stays R c := (fun z => R (view_of c) (view_of z) /\ Inv (view_of z)).
Notation sound := (fun z => Inv (view_of z)).
Notation leads c := (v_role (view_of c) = Role_kLeader).
