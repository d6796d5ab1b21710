(* Teaches [run] the invariant. The hypothesis Hinv is always the latest view for which the invariant is known. *)
From Lockstep Require Export Answers.

Section Facts.
Context {founded : Founded} {setting : Setting}.

Definition is_routine (e : Effect) :=
  match e with Effect_Outcome _ | Effect_CompactLog _ => false | _ => true end.

Lemma after_routine effects e : is_routine e = true -> host_after (effects ++ [e]) = perform (host_after effects) e.
Proof.
  rewrite host_after_snoc. pose proof (essence_after effects) as H. destruct (host_after effects). injection H as H.
  destruct e as [[]|[]|[]|[]| |[]| | |[]| |[]| | | |]; try easy; intros _; unfold essence; cbn; now rewrite H.
Qed.

Lemma after_outcome effects o : host_after (effects ++ [Effect_Outcome o]) =
  if is_done o then perform (host_after effects) (Effect_Outcome o) else host_after effects.
Proof.
  rewrite host_after_snoc. pose proof (essence_after effects) as H. destruct (host_after effects). injection H as H.
  unfold essence. cbn. rewrite H. now destruct (is_done o).
Qed.

Lemma after_finish effects o : is_done o = false -> host_after (effects ++ [Effect_Outcome o]) = host_after effects.
Proof. intros H. now rewrite after_outcome, H. Qed.

Lemma after_compaction effects p :
  end_of (cut (LogPosition_index p) (saved_log (disk (host_after effects)))) = p ->
  host_after (effects ++ [Effect_CompactLog (mk_effect_CompactLog p)]) = host_after effects.
Proof.
  intros H. rewrite host_after_snoc. cbn [perform]. rewrite (proj2 (LogPosition_eqb_eq _ _) H). apply essence_after.
Qed.

(* Some functions run while the model is ahead of the core in these three members. *)
Definition ahead (commit verified : N) (failing : bool) (c : Context) :=
  (view_of c).[v_commit := commit].[v_verified := verified].[v_failing := failing].

Context {ghost : Ghost}.

Lemma Inv_facts v : Inv v -> exists L, shows (v_log v) L /\ coherent self before L v.
Proof. intros (L & x & ? & []). eauto. Qed.

Lemma Inv_incoming v : Inv v -> v_role v <> Role_kFollower -> v_incoming v = None.
Proof. intros (? & _ & C)%Inv_facts. apply C. Qed.

Lemma Inv_snapshot v : Inv v -> snapshot_ok (v_snapshot v).
Proof. intros (? & _ & C)%Inv_facts. exists (length covered). rewrite firstn_all. apply C. Qed.

Lemma Inv_applied v : Inv v -> LogPosition_index (Snapshot_last_included (v_snapshot v)) = size covered /\
  (base <= size covered <= v_applied v /\ v_applied v <= v_apply v <= v_commit v /\ v_apply v <= v_durable v)%N.
Proof.
  intros (? & _ & [_ _ _ _ _ _ _ _ _ _ _ _ [-> _] ? _ _ _ _])%Inv_facts. pose proof base_covered. unfold size in *.
  split; [easy | lia].
Qed.

Lemma Inv_idle v : Inv v -> v_role v <> Role_kLeader ->
  v_peers v = [] /\ v_proposals v = [] /\ v_change v = None /\ v_round v = 0%N /\ v_reads v = [].
Proof.
  intros (? & _ & C)%Inv_facts Hrole. destruct (idle_ok _ _ _ _ C Hrole) as (? & ? & ?).
  pose proof (reads_pend _ _ _ _ C).
  now destruct (v_role v).
Qed.

Lemma Inv_peers v : Inv v -> Forall (peer_ok before (v_term v)) (v_peers v).
Proof.
  intros (? & _ & [_ _ _ _ _ _ _ _ Hleader Hidle])%Inv_facts.
  destruct (v_role v); now (destruct Hidle as [->]; [easy|]) || apply Hleader.
Qed.

Lemma Inv_leads v i : Inv v -> (i < size (v_peers v))%N -> v_role v = Role_kLeader.
Proof.
  intros H Hi. pose proof (Inv_idle v H) as Hidle. destruct (v_role v); try easy; destruct Hidle as [E]; try easy;
    rewrite E in Hi; now destruct i.
Qed.

Lemma Inv_campaigner v : Inv v -> v_role v <> Role_kFollower -> is_configured (v_log v) /\ v_verified v = 0%N.
Proof. intros (? & [-> _] & C)%Inv_facts Hrole. now apply (campaigner_ok _ _ _ _ C) in Hrole. Qed.

Lemma Inv_bounds v L : Inv v -> shows (v_log v) L ->
  (v_durable v <= v_issued v <= size L)%N /\ (v_failing v = false -> v_issued v = size L).
Proof.
  intros H Hlog. destruct (Inv_at _ _ H Hlog) as [x [C _ _ [_ _ _ _ _ _ _ _ _ _ _ []%rising_bounds ? _]]].
  split; [cbn in *; unfold size; lia | apply C].
Qed.

End Facts.

Declare Reduction views :=
  cbv beta iota delta [ahead view_with view_of steady quiet inert ballot_covered has_own_commit].

Ltac normal t ::=
  let t := lazymatch t with forall _, _ => t | _ => lazymatch type of t with Prop => eval cbv zeta in t | _ =>
    t end end in
  let t := eval views in t in let t := eval members in t in eval view_members in t.
Ltac normalize H := let T := type of H in let N := normal T in change_no_check N in H.

(* Expresses the host in terms of the oldest list of effects that leads to the same one. *)
Ltac same_host :=
  repeat lazymatch goal with
  | |- context [host_after (?effects ++ [Effect_Outcome ?o])] => rewrite (after_finish effects o)
    by (reflexivity || assumption)
  | |- context [host_after (?effects ++ [?e])] => rewrite (after_routine effects e eq_refl); cbn [perform]
  | H : host_after ?new = _ |- context [host_after ?new] => rewrite H
  end.

Ltac absorb_other H ::=
  lazymatch type of H with
  | Inv ?v =>
      try match goal with Hold : Inv _ |- _ => assert_fails constr_eq Hold H; clear Hold end;
      let l := normal (v_log v) in
      try (is_var l; let L := fresh "L" in let E := fresh in
           destruct (Inv_shows _ H) as (L & E & ?); normalize E; subst l);
      let name := fresh "Hinv" in rename H into name
  | shows _ _ => let E := fresh in destruct H as [E ?]; absorb E
  | _ => idtac
  end.

Ltac show_log := split; [reflexivity | solve [auto]].

Ltac with_Inv tactic := lazymatch goal with H : Inv _ |- _ => tactic H end.

(* Applies a lemma of Moves.v or Leading.v to Hinv. Its premises that are not at hand become further goals. *)
Tactic Notation "move" uconstr(lemma) :=
  with_Inv ltac:(fun H => eapply lemma in H; [normalize H | normalize_goal;
    try solve [reflexivity | assumption | show_log] ..]).

(* Adds what a lemma of the form [Inv v -> ...] says about Hinv. *)
Tactic Notation "know" uconstr(lemma) "as" ident(name) :=
  with_Inv ltac:(fun H => epose proof H as name; eapply lemma in name; [normalize name | normalize_goal;
    solve [reflexivity | eassumption | congruence | show_log] ..]).

Ltac peer_fields :=
  cbn [Peer_id Peer_progress set_Peer_progress Progress_match_index Progress_recently_active Progress_acked_round
       Progress_snapshot OutgoingSnapshot_snapshot set_OutgoingSnapshot_offset set_OutgoingSnapshot_waiting
       set_OutgoingSnapshot_stalled set_Progress_mode set_Progress_match_index
       set_Progress_next_index set_Progress_sent_commit_index set_Progress_probe_sent set_Progress_recently_active
       set_Progress_acked_round set_Progress_inflight set_Progress_inflight_bytes set_Progress_snapshot
       set_Progress_loading_first set_Progress_loading_last set_Progress_stalled_checks set_Progress_snapshot_offset_max
       set_Progress_promise_micros].

Section Peers.
Context {founded : Founded} {ghost : Ghost}.

Lemma no_snapshot_ok : snapshot_ok Snapshot_default.
Proof. exists 0. split; [easy|]. exists Configuration_default. split; [now right | easy]. Qed.

Lemma default_peer_ok s t id : peer_ok s t (mk_Peer id Progress_default).
Proof. split; [now left|]. split; [exact no_snapshot_ok|]. split; [easy | now left]. Qed.

(* The progress q differs from p in nothing that needs a message as its evidence. *)
Definition as_good (p q : Progress) := forall s t id, peer_ok s t (mk_Peer id p) -> peer_ok s t (mk_Peer id q).

End Peers.

(* Merges the writes to one element of a vector. *)
Ltac merge_writes :=
  repeat match goal with H : (?i < size ?l)%N |- _ =>
    match goal with
    | |- context [element ?d (replace l i ?a) i] => rewrite (element_replace d l i a H)
    | |- context [replace (replace l i ?a) i ?b] => rewrite (replace_twice l i a b H)
    end end.

(* Shows that each peer's progress is still backed by its messages. *)
Ltac peers_ok :=
  lazymatch goal with
  | |- Forall _ (replace _ _ _) => merge_writes; apply Forall_insert; peers_ok
  | |- Forall _ (_ ++ [_]) => apply Forall_snoc; peers_ok
  | |- Forall _ _ => assumption
  | |- peer_ok _ _ (element _ _ _) => apply Forall_element; [peers_ok | left; apply default_peer_ok]
  | |- peer_ok ?s ?t (set_Peer_progress ?q ?p) =>
      tryif is_var q
      then match goal with H : as_good ?r q |- _ => apply H; change (peer_ok s t (set_Peer_progress r p)); peers_ok end
      else peer_parts s t
  | |- peer_ok ?s ?t _ => first [assumption | apply default_peer_ok | peer_parts s t]
  end
with peer_parts s t :=
  merge_writes; unfold peer_ok; peer_fields;
  let known p := (let H := fresh in assert (H : peer_ok s t p) by peers_ok; destruct H as (? & ? & ? & ?)) in
  lazymatch goal with |- acknowledged _ _ (Peer_id ?p) ?i /\ _ =>
    lazymatch i with context [Progress_match_index ?q] =>
      tryif is_var q then known (set_Peer_progress q p) else known p end
  end;
  repeat split; try apply N.max_case; solve [auto | discriminate | congruence].

Ltac leading_ok :=
  intros; first [assumption | solve [peers_ok] | congruence | subst; easy | solve [auto using Forall_erase]].

Ltac requests_ok :=
  intros; first [ assumption | discriminate | apply Forall_nil | congruence | eapply incl_Forall; eassumption
                | apply Forall_erase; assumption | apply Forall_snoc; assumption | subst; now apply incl_l_nil
                | match goal with H : transfer_ok _ |- _ => intros _; now apply H end ].

(* Introduces premises up to one of the form [shows l L], and identifies L with the entries that are known. *)
Ltac same_log :=
  repeat lazymatch goal with |- shows _ _ -> _ => fail | _ => intro end;
  lazymatch goal with |- shows (core_log ?K) ?L -> _ =>
    let H := fresh in intro H; apply (shows_once _ K L) in H; [subst L | show_log] end.

(* Proves the invariant for a view that differs from Hinv's only in what a leader keeps, or in a failing disk. *)
Ltac restore :=
  lazymatch goal with
  | H : Inv ?v |- Inv ?w =>
      let same field := (let a := normal (field v) in let b := normal (field w) in unify a b) in
      tryif (same v_peers; same v_proposals; same v_change) then idtac else
        (let p := normal (v_peers w) in let r := normal (v_proposals w) in let c := normal (v_change w) in
         apply (set_leading v p r c) in H; [normalize H | normalize_goal; solve [leading_ok] ..]);
      tryif (same v_confirmed; same v_forwarded; same v_transfer) then idtac else
        (let c := normal (v_confirmed w) in let f := normal (v_forwarded w) in let t := normal (v_transfer w) in
         apply (set_answers _ c f t) in H; [normalize H | normalize_goal; solve [requests_ok] ..]);
      tryif same v_reads then idtac else
        (let r := normal (v_reads w) in apply (set_reads _ r) in H; [normalize H | normalize_goal;
          solve [requests_ok] ..]);
      tryif same v_leader then idtac else
        (let l := normal (v_leader w) in apply (set_leader _ l) in H; [normalize H | easy]);
      tryif same v_failing then idtac else
        (let f := normal (v_failing w) in
         apply (set_failing _ f) in H; [normalize H |
           normalize_goal; solve [easy | auto | intros ->; auto using andb_false_r | same_log; auto]]);
      exact H
  end.

Ltac nothing_to_say := intros ? _ _; exists []; split; [first [exact I | discriminate] |
  split; [first [exact I | discriminate] | exact (or_introl eq_refl)]].

Ltac at_hand ::=
  same_host;
  try lazymatch goal with
  | |- Inv ?v => tryif is_evar v then eassumption else restore
  | |- sendable _ _ _ => nothing_to_say
  | |- shows _ _ => show_log
  | |- fits _ => solve [auto]
  | |- peer_ok _ _ _ => first [assumption | let H := fresh in know Inv_peers as H; peers_ok | peers_ok]
  | |- is_installing _ = false => first [reflexivity | assumption | let H := fresh in know Inv_incoming as H;
    now rewrite H]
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
      | replace ?old ?i ?p =>
          let H := fresh in assert (H : Inv v) by (same_host; restore); absorb H;
          try match goal with Hi : (i < size old)%N, Hid : Peer_id (element ?d old i) = ?id |- _ =>
            assert ((i < size peers)%N /\ Peer_id (element d peers i) = id) as []
              by (rewrite (size_replace old i p Hi), (element_replace d old i p Hi); exact (conj Hi Hid)) end;
          remember peers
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
