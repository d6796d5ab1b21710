(* Steps of one node of the model, which explain one action of its host, and how the model's disk catches up. *)
From Lockstep Require Export Freshness.

(* The action is node [self]'s, and begins in the state [before] of the model. *)
Class Setting {founded : Founded} := {
  self : NodeId; before : state; host_before : host; known_requests :> Requests;
  before_regular : regular (model_config founding) before }.

(* Each of the entries A that node n has applied is in a log that is committed for good. *)
Definition applied_from s n (A : list (N * option full_entry)) := Forall (fun a : N * _ =>
  exists e k, snd a = Some e /\ good_entry e /\ stable s n k /\ In (model_entry (fst a) e) k) A.

Lemma applied_from_later s z n A : applied_from s n A -> grows s z -> applied_from z n A.
Proof. intros H Hz. revert H. apply Forall_impl. intros a (e & k & ? & ? & ? & ?). eauto 7 using stable_later. Qed.

Section History.
Variable founders : configuration.

(* Some node had the property P in s or earlier. *)
Definition was (s : state) (P : node -> Prop) :=
  exists y j, reachable all_guards founders y /\ leads_to all_guards founders y s /\ P (get y j).

Lemma was_later s z P : was s P -> leads_to all_guards founders s z -> was z P.
Proof. intros (y & j & ? & ? & ?) ?. exists y, j. eauto using leads_to_trans. Qed.

Definition has_committed (i t : nat) (x : node) :=
  role x = Leader /\ term x = t /\ committed_in_own_term x = true /\ holds (committed_log x) i t = true.

Context {requests : Requests}.

Definition outcome_true s (o : effect_Outcome) :=
  if (effect_Outcome_term o =? 0)%N then may_answer (effect_Outcome_request_id o) (effect_Outcome_index o)
  else was s (has_committed (effect_Outcome_index o) (effect_Outcome_term o)).
Definition outcomes_true s := Forall (outcome_true s).

Lemma outcomes_true_later s z O : outcomes_true s O -> leads_to all_guards founders s z -> outcomes_true z O.
Proof.
  intros H Hz. revert H. apply Forall_impl. unfold outcome_true. intros o. destruct (_ =? _)%N; eauto using was_later.
Qed.

End History.

Lemma guard_holds {A} (c : bool) g (rest : result A) r :
  c = true -> rest = r -> (if c || negb (all_guards g) then rest else Refused g) = r.
Proof. now intros ->. Qed.

(* Reduces the goal that an action succeeds to its guards. *)
Ltac allow := cbn [node_step receive may_send]; repeat (apply guard_holds; [|cbn [node_step receive may_send]]);
  try reflexivity.

Definition ballots (x : node) := disk_ballot x :: ballot_queue x.
Definition with_disks (x : node) b bq D Q := x.[disk_ballot := b].[ballot_queue := bq].[disk_log := D].[log_queue := Q].

Lemma with_own_disks x : x = with_disks x (disk_ballot x) (ballot_queue x) (disk_log x) (log_queue x).
Proof. now destruct x. Qed.

(** * The logs that the model's queue can leave *)

Definition above (k : nat) (Q : list (nat * entry)) := forallb (fun write => k <? index (snd write)) Q.

(* A crash with term t on the disk can leave the log l, and then loses no write at index k or below. *)
Fixpoint keeps (k t : nat) (l D : entries) (Q : list (nat * entry)) : Prop :=
  above k Q = true /\ l = D \/
  match Q with
  | [] => False
  | (u, e) :: rest => u <= t /\ (above k Q = true /\ l = up_to (index e - 1) D \/ keeps k t l (put D e) rest)
  end.

Lemma above_lower j k Q : j <= k -> above k Q = true -> above j Q = true.
Proof. unfold above. rewrite !forallb_forall. intros ? H w Hw%H%Nat.ltb_lt. apply Nat.ltb_lt. lia. Qed.

Lemma keeps_weaken j k t u l Q : j <= k -> t <= u -> forall D, keeps k t l D Q -> keeps j u l D Q.
Proof.
  intros Hj Hu. induction Q as [|[v e] Q IH]; intros D; cbn [keeps]; [tauto|].
  pose proof (above_lower j k ((v, e) :: Q) Hj). specialize (IH (put D e)). intuition lia.
Qed.

Lemma keeps_push k t l u e Q : k < index e -> forall D, keeps k t l D Q -> keeps k t l D (Q ++ [(u, e)]).
Proof.
  intros Hk%Nat.ltb_lt. assert (Habove : forall Q, above k Q = true -> above k (Q ++ [(u, e)]) = true).
  { unfold above. intros R HR. rewrite forallb_app, HR. cbn [forallb snd]. now rewrite Hk. }
  induction Q as [|[v a] Q IH]; intros D; cbn [keeps app].
  - specialize (Habove []). tauto.
  - specialize (Habove ((v, a) :: Q)). specialize (IH (put D a)). tauto.
Qed.

Lemma keeps_after k t l R Q : Forall (fun w => fst w <= t) Q -> forall D, keeps k t l (drained D Q) R ->
  keeps k t l D (Q ++ R).
Proof. induction 1 as [|[u e] Q]; [easy|]. intros D HD. right. auto. Qed.

Lemma keeps_prefix k t l Q : forall D, keeps k t l D Q -> up_to k l = up_to k (drained D Q).
Proof.
  induction Q as [|[u e] Q IH]; intros D [[H ->]|H]; try easy; [symmetry; now apply stages_agree|].
  destruct H as [_ [[H ->]|H]]; [|now apply IH]. rewrite (proj1 (stages_agree _ _ D H)).
  apply andb_prop in H as [?%Nat.ltb_lt _]. apply up_to_twice. cbn in *. lia.
Qed.

Lemma keeps_pop j k t l D u e Q : above j ((u, e) :: Q) = false -> j <= k -> keeps k t l D ((u, e) :: Q) ->
  u <= t /\ keeps k t l (put D e) Q.
Proof. intros Hj Hk. pose proof (above_lower j k ((u, e) :: Q) Hk). cbn [keeps]. intuition congruence. Qed.

Section Node.
Context {founded : Founded} {setting : Setting}.
Notation founders := (model_config founding).
Notation me := (number self).

(* Steps of this node alone can turn it into x, with the messages [net] sent. The entries A and outcomes O are true. *)
Record arrives (s : state) A O (net : list message) (x : node) := {
  reached_later : leads_to all_guards founders before s;
  reached_regular : regular founders s;
  reached_node : get s me = x;
  reached_others : forall j, j <> me -> get s j = get before j;
  reached_network : incl net (network s);
  reached_applied : applied_from s me A;
  reached_outcomes : outcomes_true founders s O }.
Definition becomes A O net x := exists s, arrives s A O net x.

Variables (A : list (N * option full_entry)) (O : list effect_Outcome).
Notation becomes' := (becomes A O).

Lemma reached_grows s net x : arrives s A O net x -> grows before s.
Proof. intros H. apply (run_grows founders); [apply before_regular | apply H]. Qed.

Lemma arrives_by s a net x y : arrives s A O net x -> forgets_commit a ->
  node_step all_guards founders s me x a = Ok y ->
  becomes' (match a with Transmit m => m :: net | _ => net end) y.
Proof.
  intros [Hs [Hreachable Htimely] Hx Hothers Hnet HA HO] Ha Hstep.
  eassert (Hz : Model.step all_guards founders s me a = Ok _) by (unfold Model.step; now rewrite Hx, Hstep).
  match type of Hz with _ = Ok ?r => set (z := r) in *; exists z end.
  assert (leads_to all_guards founders s z) by (econstructor; [constructor | exact Hz]).
  constructor; eauto using leads_to_trans, outcomes_true_later, applied_from_later, step_grows.
  - split; [eapply leads_to_trans | eapply step_timely]; eassumption.
  - unfold get. cbn [z nodes]. now rewrite lookup_update, Nat.eqb_refl.
  - intros j Hj. rewrite <- Hothers by easy. unfold get at 1. cbn [z nodes]. rewrite lookup_update.
    now destruct (Nat.eqb_spec me j) as [<-|].
  - destruct a; try exact Hnet. apply incl_cons; [now left | now apply incl_tl].
Qed.

Lemma becomes_by a net x y : becomes' net x ->
  (forall s, incl (net ++ network before) (network s) -> node_step all_guards founders s me x a = Ok y) ->
  forgets_commit a -> becomes' (match a with Transmit m => m :: net | _ => net end) y.
Proof.
  intros [s Hs] Hstep Ha. apply (arrives_by s a net x y Hs Ha), Hstep, incl_app;
    [apply Hs | apply (reached_grows _ _ _ Hs)].
Qed.

Lemma becomes_fewer net more x : becomes' more x -> incl net more -> becomes' net x.
Proof. intros [s []] ?. exists s. constructor; eauto using incl_tran. Qed.

Lemma becomes_after a net x y : becomes' net x ->
  match a with Crash (S _) => False | _ => forall s, node_step all_guards founders s me x a = Ok y end ->
    becomes' net y.
Proof.
  intros H Hstep. eapply becomes_fewer; [apply (becomes_by a net x y H)|];
    destruct a as [| | | | | | | | | | | | | | | | |[]|]; cbn [forgets_commit]; auto using incl_refl, incl_tl; easy.
Qed.

Lemma becomes_receiving from b net x y : becomes' net x -> In (Build_message from (term x) b) (net ++ network before) ->
  receive all_guards me x from b = Ok y -> becomes' net y.
Proof.
  intros H Hm Hy. apply (becomes_by (Model.Receive (Build_message from (term x) b)) net x y H); [|easy].
  intros s Hs.
  cbn [node_step]. do 2 (apply guard_holds; [now apply contains_true, Hs + apply Nat.eqb_refl|]). exact Hy.
Qed.

Lemma becomes_sending b net x : becomes' net x -> may_send all_guards x b = Ok tt ->
  becomes' net x.[outbox := Build_message me (term x) b :: outbox x].
Proof. intros H Hb. apply (becomes_after (Model.Send b) net x _ H). intros. cbn [node_step]. now rewrite Hb. Qed.

Lemma becomes_transmitting m net x : becomes' net x -> In m (outbox x) -> awaits m <= stamp (disk_ballot x) ->
  becomes' (m :: net) x.
Proof.
  intros H Hm Hstamp. apply (becomes_by (Transmit m) net x x H); [|easy]. intros s _. unfold awaits, stamp in Hstamp.
  pose proof (has_voted_bound (ballot_vote (disk_ballot x))). allow; [now apply contains_true | apply Nat.leb_le; lia|].
  destruct (Model.content m); try easy. destruct (Nat.eqb_spec (message_term m) (ballot_term (disk_ballot x))); [|easy].
  destruct (ballot_vote _); cbn [has_voted] in *; [now apply negb_true_iff, equal_false | lia].
Qed.

(* These facts follow from the model's own invariant. *)
Lemma becomes_facts net x : becomes' net x -> commit x <= length (log x) /\
  (role x = Leader -> config x = last_config founders (log x) /\ 2 * term x <= stamp (disk_ballot x) /\ 0 < term x).
Proof.
  intros [s [_ Hs <- _ _ _ _]]. split; [|now apply node_facts].
  destruct (commit_settled _ _ Hs me) as [_ <-]. apply prefix_length, up_to_prefix.
Qed.

(* The node's committed log, and what its peers have told it, are parts of one log. *)
Lemma becomes_settled net x t k : becomes' net x -> settled before t k ->
  (length k <= commit x -> k << log x) /\ (commit x <= length k -> committed_log x << k) /\
  (holds (log x) (length k) (last_term k) = true -> k << log x).
Proof.
  intros [s H] Hk. pose proof H as [_ Hs <- _ _ _ _]. destruct (commit_settled _ _ Hs me) as [Hcommit <-].
  apply (settled_later _ s _ t) in Hk; eauto using reached_grows.
  repeat split; eauto using settled_held, settled_by_length.
  intros ?. apply (prefix_trans _ (committed_log (get s me))); [eauto using settled_by_length | apply up_to_prefix].
Qed.

Lemma becomes_terms net x : becomes' net x -> disk_term before me <= ballot_term (disk_ballot x) <= term x.
Proof.
  intros [s H]. pose proof H as [_ Hs <- _ _ _ _].
  split; [apply (reached_grows _ _ _ H) | apply (node_facts _ _ Hs me)].
Qed.

Lemma is_settled_true s t k : regular founders s -> settled s t k -> k <> [] -> is_settled s t k = true.
Proof.
  intros Hs Hk Hsome. pose proof (settled_indexed _ _ Hs _ _ Hk). destruct Hk as [|(d & Hd & Ht & Hk)]; [easy|].
  apply existsb_exists. exists d. split; [easy|]. apply andb_true_intro.
  split; [now apply Nat.leb_le | apply equal_true].
  rewrite indexed_last by easy. apply up_to_length; [|easy]. apply (settled_indexed _ _ Hs t). right. eauto.
Qed.

Lemma becomes_trusting net x k : becomes' net x -> settled before (term x) k -> installing x = None ->
  holds (log x) (last_index k) (last_term k) = true -> exists v,
  becomes' net x.[role := Follower].[commit := max (commit x) (last_index k)].[verified := max (verified x) v] /\
  forall j, led before (term x) j -> v = last_index k.
Proof.
  intros [s H] Hk Hidle Hholds. pose proof (reached_grows _ _ _ H) as Hgrows. destruct k as [|e k].
  { exists 0. split; [|easy]. apply (arrives_by s StepDown _ _ _ H I). cbn [last_index]. now rewrite !Nat.max_0_r. }
  exists (if has_had_leader s (term x) then last_index (e :: k) else 0). split.
  - apply (arrives_by s (Restore (e :: k)) _ _ _ H I). allow; [|now rewrite Hidle | now rewrite Hholds].
    apply is_settled_true; [apply H | eauto using settled_later | easy].
  - intros j (d & ?%Hgrows & ?%Nat.eqb_eq & _).
    now rewrite (proj2 (existsb_exists _ _) : _ -> has_had_leader _ _ = true) by eauto.
Qed.

Lemma becomes_installing net x k : becomes' net x -> settled before (term x) k -> installing x = None -> k <> [] ->
  holds (log x) (last_index k) (last_term k) = false -> becomes' net x.[role := Follower].[installing :=
    Some (term x, k)].
Proof.
  intros [s H] Hk Hidle ? Hholds. apply (arrives_by s (Restore k) _ _ _ H I).
  allow; [|now rewrite Hidle | now rewrite Hholds].
  apply is_settled_true; [apply H | eauto using settled_later, reached_grows | easy].
Qed.

Lemma becomes_installed net x t k : becomes' net x -> installing x = Some (t, k) -> t <= disk_term before me ->
  verified x <= length k /\
  becomes' net x.[installing := None].[log := k].[disk_log := k].[log_queue := []].[commit :=
    last_index k].[verified := 0].
Proof.
  intros H Hk Ht. pose proof (becomes_terms _ _ H). split.
  - destruct H as [s [_ Hs <- _ _ _ _]]. eapply node_facts; eassumption.
  - apply (becomes_after FinishInstall _ _ _ H). intros s. cbn [node_step]. rewrite Hk. allow. apply Nat.leb_le. lia.
Qed.

Lemma becomes_applying net x new : becomes' net x -> term x <= ballot_term (disk_ballot x) ->
  Forall (fun a : N * _ => exists e, snd a = Some e /\ good_entry e /\
    In (model_entry (fst a) e) (committed_log x)) new ->
  becomes (new ++ A) O net x.
Proof.
  intros [s [? Hs <- ? ? ? ?]] Hterm Hnew. exists s. constructor; auto. apply Forall_app. split; [|easy]. revert Hnew.
  apply Forall_impl. intros a (e & ? & ? & ?). exists e, (committed_log (get s me)). repeat split; auto.
  eapply settled_later; [eapply commit_settled, Hs | apply grows_refl | exact Hterm].
Qed.

Lemma becomes_reporting net x o : becomes' net x ->
  (if (effect_Outcome_term o =? 0)%N then may_answer (effect_Outcome_request_id o) (effect_Outcome_index o)
   else has_committed (effect_Outcome_index o) (effect_Outcome_term o) x) -> becomes A (o :: O) net x.
Proof.
  intros [s [? Hs <- ? ? ? ?]] Ho. exists s. constructor; auto. constructor; [|easy]. unfold outcome_true.
  destruct (_ =? _)%N; [easy|]. exists s, me. split; [apply Hs | auto using no_step].
Qed.

(* The model writes ballots until one with the property P is on its disk. *)
Lemma write_ballots (P : ballot -> Prop) net x D Q bq : (forall b, P b \/ ~ P b) -> forall b,
  becomes' net (with_disks x b bq D Q) -> Exists P (b :: bq) -> exists c cq,
  becomes' net (with_disks x c cq D Q) /\ P c /\ forall a, In a (b :: bq) -> P a -> In a (c :: cq).
Proof.
  intros Hdecides. induction bq as [|next bq IH]; intros b H Hsome; (destruct (Hdecides b); [eauto|]).
  - apply Exists_cons in Hsome as [|[]%Exists_nil]. easy.
  - destruct (IH next) as (c & cq & ? & ? & Hkept); [now apply (becomes_after WriteBallot _ _ _ H) |
      now inversion Hsome|].
    exists c, cq. repeat split; auto. intros a [<-|]; [easy | auto].
Qed.

Lemma write_entry (torn : bool) net x b bq D t e Q : becomes' net (with_disks x b bq D ((t, e) :: Q)) ->
  t <= ballot_term b ->
  becomes' net (if torn then with_disks x b bq (up_to (index e - 1) D) ((t, e) :: Q) else with_disks x b bq
    (put D e) Q).
Proof.
  intros H Ht. apply (becomes_after (WriteEntry torn) _ _ _ H). intros s.
  apply guard_holds; [now apply Nat.leb_le | easy].
Qed.

Lemma crash_at k l net x b bq Q : forall D, becomes' net (with_disks x b bq D Q) -> keeps k (ballot_term b) l D Q ->
  becomes' net (boot b l 0).
Proof.
  assert (Hcrash : forall R, becomes' net (with_disks x b bq l R) -> above k R = true -> becomes' net (boot b l 0)).
  { intros R H HR. apply (becomes_after (Crash 0) _ _ _ H). intros s. allow. apply (above_lower 0 k); [lia | easy]. }
  induction Q as [|[t e] Q IH]; intros D H [[? ->]|Hlater]; eauto; [easy|]. destruct Hlater as [Ht [[? ->]|]].
  - eapply Hcrash; [apply (write_entry true)|]; eauto.
  - apply (IH (put D e)); [now apply (write_entry false _ _ _ _ _ t) | easy].
Qed.

End Node.
