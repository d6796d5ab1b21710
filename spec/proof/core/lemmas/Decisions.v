(* What the model's list of decisions shows, in runs in which a restart forgets the commit index.

   Whatever a node or a message then calls committed was committed in its term or an earlier one. So the leader of that
   term has it too, and a follower need not compare it. *)
From Lockstep Require Export Reads.

Definition decided s t i := i = 0 \/
  exists d, In d (decisions s) /\ decision_term d <= t /\ i <= last_index (decision_log d).
Definition settled s t k := k = [] \/ exists d, In d (decisions s) /\ decision_term d <= t /\ k << decision_log d.
Definition led s t n := exists d, In d (decisions s) /\ decision_term d = t /\ decider d = n.
Definition disk_term s n := ballot_term (disk_ballot (get s n)).

(* No crash takes node n back to a term before the one in which k was committed. *)
Definition stable s n k := settled s (disk_term s n) k.

Record grows s z := {
  network_grows : incl (network s) (network z);
  decisions_grow : incl (decisions s) (decisions z);
  disk_terms_grow : forall n, disk_term s n <= disk_term z n }.

Lemma decided_later s z t u i j : decided s t i -> incl (decisions s) (decisions z) -> t <= u -> j <= i ->
  decided z u j.
Proof. intros [|(d & ? & ? & ?)] ? ? ?; [left; lia | right]. exists d. split; [auto | lia]. Qed.

Lemma settled_later s z t u k : settled s t k -> grows s z -> t <= u -> settled z u k.
Proof. intros [|(d & ? & ? & ?)] [] ?; [now left | right]. exists d. repeat split; [auto | lia | easy]. Qed.

Lemma settled_prefix s t k p : settled s t k -> p << k -> settled s t p.
Proof. intros [->|(d & ? & ? & ?)] ?; [left; now apply prefix_of_nil | right]. exists d. repeat split; auto. chain. Qed.

Lemma stable_later s z n k : stable s n k -> grows s z -> stable z n k.
Proof. intros H Hz. apply (settled_later _ _ _ _ _ H Hz), Hz. Qed.

Lemma led_later s z t n : led s t n -> incl (decisions s) (decisions z) -> led z t n.
Proof. intros (d & ? & ?) ?. exists d. auto. Qed.

Lemma grows_refl s : grows s s.
Proof. constructor; auto using incl_refl. Qed.

(** * The invariant *)

Definition commit_in (b : body) :=
  match b with AppendEntries _ _ _ c | Heartbeat _ c _ => Some c | InstallSnapshot k => Some (last_index k) | _ =>
    None end.

Definition message_timely s m := forall c, commit_in (content m) = Some c ->
  decided s (message_term m) c /\ led s (message_term m) (sender m).

Record node_timely s n x := {
  commit_timely : decided s (term x) (commit x);
  install_timely : forall t k, installing x = Some (t, k) -> decided s (term x) (last_index k);
  leader_timely : role x = Leader -> led s (term x) n;
  outbox_timely : forall m, In m (outbox x) -> message_timely s m }.

Definition timely s := (forall n, node_timely s n (get s n)) /\ forall m, In m (network s) -> message_timely s m.

Definition forgets_commit (a : action) := match a with Crash (S _) => False | _ => True end.

Lemma message_timely_later s z m : incl (decisions s) (decisions z) -> message_timely s m -> message_timely z m.
Proof. intros Hz H c []%H. eauto using decided_later, led_later. Qed.

Lemma node_timely_later s z n x : incl (decisions s) (decisions z) -> node_timely s n x -> node_timely z n x.
Proof. intros Hz []. constructor; eauto using decided_later, led_later, message_timely_later. Qed.

Lemma follow_timely s n x i t new c y :
  follow all_guards x i t new c = Ok y -> node_timely s n x -> decided s (term x) c -> node_timely s n y.
Proof.
  intros Hfollow [Hcommit] Hc. passed Hfollow Hidle. passed Hfollow Hcheck.
  destruct (add_missing _ _ _) as [z|] eqn:Hz; [|discriminate]. finished Hfollow.
  assert (Hsame : commit z = commit x).
  { revert z Hz. induction new as [|e older IH]; cbn [add_missing]; intros z Hz; [now finished Hz|].
    destruct (add_missing _ _ older) as [w|]; [|discriminate].
    destruct (holds (log w) _ _); [|passed Hz Hnew]; finished Hz; now apply (IH w). }
  apply add_missing_keeps in Hz as (Hterm & Hrole & Hinstalling & Houtbox & _). node_fields.
  constructor; node_fields; rewrite ?Hterm, ?Hrole, ?Hinstalling, ?Houtbox, ?Hsame; try easy.
  apply Nat.max_case; [easy|]. eapply decided_later; eauto using incl_refl. lia.
Qed.

Section Decisions.
Variable founders : configuration.
Notation reachable := (reachable all_guards founders).
Notation leads_to := (leads_to all_guards founders).

Lemma node_step_timely s z n x a y : node_step all_guards founders s n x a = Ok y -> forgets_commit a ->
  (forall k, is_settled s (term x) k = true -> decided z (term x) (last_index k)) ->
  (forall m, In m (network s) -> message_timely z m) -> node_timely z n x ->
  match a with BecomeLeader | Commit _ => In (decision_of n y) (decisions z) | _ => True end -> node_timely z n y.
Proof.
  intros Hstep Ha Hsettled Hnetwork Hx Hnew. pose proof Hx as [Hcommit Hinstall Hleader Houtbox].
  pose proof (fun t u i j H => decided_later z z t u i j H (incl_refl _)) as Hlater.
  each_action a Hstep; to_props; try assumption; node_fields; subst.
  all: try match goal with H : In _ (network _) |- _ => apply Hnetwork in H; try destruct (H _ eq_refl);
    node_fields end.
  all: try (eapply follow_timely; eassumption).
  all: constructor; node_fields; try assumption; try discriminate; try (apply Nat.max_case; [assumption|]).
  all: try (intros ? ? [= <- <-]); try solve [auto | eapply Hlater; [eassumption | lia..]].
  - intros u k ?%Hinstall. eapply Hlater; [eassumption | lia..].
  - intros _. eexists. now split; [exact Hnew|].
  - destruct (le_lt_dec i (commit x)) as [|Hi]; [eapply Hlater; [eassumption | lia..]|]. right. eexists.
    split; [exact Hnew|].
    unfold decision_of, committed_in_own_term, committed_log, holds in *. node_fields. rewrite Nat.max_r by lia.
    match goal with H : _ && _ = true |- _ => apply andb_prop in H as [?%Nat.eqb_eq ->] end. cbn. lia.
  - intros m [<-|]; [|auto]. match goal with H : may_send _ _ _ = _ |- _ => rename H into Hsend end.
    destruct b; intros ? [= <-]; repeat apply guard_passed in Hsend as [? Hsend]; to_props; (split; [|auto]);
      (eapply Hlater; [eassumption | node_fields; lia..]).
  - eapply Hinstall. reflexivity.
  - destruct snapshot_index; [now left | easy].
  - easy.
Qed.

Lemma step_grows s n a z : reachable s -> step all_guards founders s n a = Ok z -> grows s z.
Proof.
  intros (H & N & R)%reachable_related Hstep. constructor.
  - now apply step_inversion in Hstep as (_ & _ & _ & ? & _).
  - destruct (decisions_after _ _ _ _ _ Hstep) as [->|[-> _]]; auto using incl_refl, incl_tl.
  - intros j. destruct (later_step _ _ _ _ _ _ _ R Hstep) as (G & M & Rz & _ & _ & Hevolves).
    pose proof (floor_grows _ _ (Hevolves j)) as Hfloor.
    rewrite (all_abstract _ _ _ _ R j), (all_abstract _ _ _ _ Rz j) in Hfloor. cbn [abstract floor] in Hfloor.
    unfold disk_term, stamp in *. pose proof (has_voted_bound (ballot_vote (disk_ballot (get z j)))). lia.
Qed.

Lemma run_grows s z : reachable s -> leads_to s z -> grows s z.
Proof.
  intros Hs. induction 1 as [|y n a z Hy [] Hstep]; [apply grows_refl|].
  apply step_grows in Hstep as []; [|eapply leads_to_trans; eassumption].
  constructor; eauto using incl_tran, Nat.le_trans.
Qed.

Lemma step_timely s n a z : reachable s -> timely s -> step all_guards founders s n a = Ok z -> forgets_commit a ->
  timely z.
Proof.
  intros Hs [Hnodes Hnetwork] Hstep Ha. destruct (step_grows _ _ _ _ Hs Hstep) as [_ Hz _].
  destruct (step_inversion _ _ _ _ _ Hstep) as (y & Hy & Hget & _ & Hnew & _). split.
  - intros j. rewrite Hget. destruct (Nat.eqb_spec n j) as [<-|]; [|eauto using node_timely_later].
    apply (node_step_timely _ _ _ _ _ _ Hy); eauto using node_timely_later, message_timely_later.
    + intros k (d & Hd & [Ht%Nat.leb_le Hk]%andb_prop)%existsb_exists. apply (proj1 (equal_true _ k)) in Hk.
      destruct (reachable_related _ _ Hs) as (H & N & R). right. exists d. do 2 (split; [auto|]).
      destruct (decision_offered _ _ _ _ R d _ _ Hd Ht (prefix_refl _)) as (_ & _ & ?%valid_indexed & _).
      rewrite <- Hk, (indexed_last (decision_log d)), indexed_last by eauto using indexed_prefix.
      now apply prefix_length.
    + unfold step in Hstep. rewrite Hy in Hstep. finished Hstep. destruct a; cbn; auto.
  - intros m Hm%Hnew. apply (message_timely_later s _ _ Hz). destruct Hm as [| ->]; [auto|].
    apply transmitted in Hy as (_ & ? & _). now apply (Hnodes n).
Qed.

Definition regular s := reachable s /\ timely s.

Lemma initial_regular : regular initial.
Proof. split; [constructor|]. split; [|easy]. intros n. constructor; try easy. now left. Qed.

(** * Consequences *)

Section Related.
Variables (s : state) (H : history) (N : nat -> replica).
Hypothesis R : related founders s H N.

Lemma settled_offered t k : settled s t k -> committed H k /\ offered H t k /\ valid founders H k.
Proof.
  intros [->|(d & Hd & Ht & Hk)]; [repeat split; auto using offered_now; now left|].
  now destruct (decision_offered _ _ _ _ R d t k) as (? & ? & ? & _).
Qed.

Lemma decided_settled t k : committed H k -> decided s t (length k) -> settled s t k.
Proof.
  intros Hk [|(d & Hd & Ht & Hlength)]; [left; now destruct k | right]. exists d. do 2 (split; [easy|]).
  destruct (decision_offered _ _ _ _ R d t (decision_log d)) as (Hq & _ & ?%valid_indexed & _); auto.
  rewrite indexed_last in Hlength by easy.
  destruct (committed_comparable _ _ _ (abstract_invariant _ _ _ _ R) _ _ Hk Hq); eauto using prefix_by_length.
Qed.

End Related.

Section Regular.
Variable s : state.
Hypothesis Hregular : regular s.

Ltac relate := destruct Hregular as [(H & N & R)%reachable_related [Hnodes Hnetwork]];
  pose proof (abstract_invariant _ _ _ _ R) as I.

Lemma settled_indexed t k : settled s t k -> indexed k.
Proof using Hregular. relate. now intros (_ & _ & ?%valid_indexed)%(settled_offered _ _ _ R). Qed.

Lemma settled_by_length t u k p : settled s t k -> settled s u p -> length k <= length p -> k << p.
Proof using Hregular.
  relate. intros [Hk _]%(settled_offered _ _ _ R) [Hp _]%(settled_offered _ _ _ R).
  destruct (committed_comparable _ _ _ I _ _ Hk Hp); eauto using prefix_by_length.
Qed.

Lemma settled_held t k n : settled s t k -> holds (log (get s n)) (length k) (last_term k) = true -> k << log (get s n).
Proof using Hregular.
  relate. intros (_ & _ & Hk)%(settled_offered _ _ _ R).
  apply (holds_iff_prefix _ _ _ _ Hk (related_valid _ _ _ _ n R)).
Qed.

Lemma commit_settled n : let x := get s n in settled s (term x) (committed_log x) /\
  length (committed_log x) = commit x.
Proof using Hregular.
  relate. destruct (committed_log_prefix _ _ _ _ n R) as (_ & Hlength & ?). split; [|easy].
  apply (decided_settled _ _ _ R); [easy|]. rewrite Hlength. apply Hnodes.
Qed.

Lemma sender_has_term j t b : In (Build_message j t b) (network s) -> t <= disk_term s j.
Proof using Hregular.
  relate. intros Hm. destruct (sent_sound _ _ _ _ _ _ (all_nodes _ _ _ _ R j) _ Hm eq_refl) as [Hstamp _].
  unfold awaits, stamp, disk_term in *. pose proof (has_voted_bound (ballot_vote (disk_ballot (get s j)))).
  node_fields. lia.
Qed.

Lemma sender_led j t b : In (Build_message j t b) (network s) -> commit_in b <> None -> led s t j.
Proof using Hregular. intros Hm%Hregular. destruct (commit_in b) eqn:Hb; [now destruct (Hm _ Hb) | easy]. Qed.

Lemma led_once t i j : led s t i -> led s t j -> i = j.
Proof using Hregular.
  relate. pose proof (proj1 (Forall_forall _ _) (all_decisions _ _ _ _ R)) as Hall.
  intros (d & [[] _]%Hall & ? & ?) (e & [[] _]%Hall & ? & ?). congruence.
Qed.

Lemma snapshot_settled j t k : In (Build_message j t (InstallSnapshot k)) (network s) -> settled s t k.
Proof using Hregular.
  relate. intros Hm. destruct (snapshot_sound _ _ _ _ R _ _ _ Hm) as (_ & ? & _ & Hlast).
  apply (decided_settled _ _ _ R); [easy|]. rewrite <- Hlast. now apply (Hnetwork _ Hm).
Qed.

(* A leader's entries agree with whatever is settled in its term. *)
Lemma entries_agree j t i u new c k : In (Build_message j t (AppendEntries i u new c)) (network s) -> settled s t k ->
  exists p, length p = i /\ last_term p = u /\ indexed (new ++ p) /\ (new ++ p << k \/ k << new ++ p).
Proof using Hregular.
  relate. intros (_ & (p & Hp & ? & ?) & _)%(network_means _ _ _ _ R) (_ & Hk & _)%(settled_offered _ _ _ R). exists p.
  repeat split; eauto using offered_comparable. eapply valid_indexed, in_leader_log; eassumption.
Qed.

Lemma heartbeat_within j n c r : In (Build_message j (term (get s n)) (Heartbeat n c r)) (network s) ->
  c <= length (log (get s n)).
Proof using Hregular. relate. now intros (p & ?%prefix_length & <- & _)%(heartbeat_commit_in_log _ _ _ _ _ R). Qed.

Lemma terms_rise n p q : p << q -> q << log (get s n) -> last_term p <= last_term q <= term (get s n).
Proof using Hregular.
  relate. intros Hp Hq. destruct (related_sound _ _ _ _ n R) as [_ [_ [Hvalid Hterm _] _ _ _ _]]. cbn in Hvalid, Hterm.
  pose proof (prefix_term _ _ _ _ Hvalid Hq). split; [eauto using prefix_term, valid_prefix | lia].
Qed.

Lemma settled_term t k : settled s t k -> last_term k <= t.
Proof using Hregular.
  relate. intros (_ & (u & ? & [_ ?]%(in_leader_log _ _ _ _ _ I) & _) & _)%(settled_offered _ _ _ R). lia.
Qed.

Lemma node_facts n : let x := get s n in disk_term s n <= term x /\
  (forall t k, installing x = Some (t, k) -> verified x <= length k) /\
  (role x = Leader -> config x = last_config founders (log x) /\ 2 * term x <= stamp (disk_ballot x) /\ 0 < term x).
Proof using Hregular.
  relate. split; [eapply disk_term_le, related_sound, R | split].
  - intros t k (_ & _ & p & _ & <- & ?)%(install_sound _ _ _ _ _ _ (all_nodes _ _ _ _ R n)). now apply prefix_length.
  - intros Hrole. destruct (all_leaders _ _ _ _ R n Hrole) as [[start Helected] _ Hconfig _ _ _]. split; [easy|].
    destruct (all_elections _ _ _ I _ _ _ Helected) as [_ ? Hfloor _ _]. rewrite (all_abstract _ _ _ _ R) in Hfloor.
    split; [exact Hfloor | lia].
Qed.

End Regular.
End Decisions.
