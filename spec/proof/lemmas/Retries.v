(* A session passes each sequence number to the inner machine at most once, and repeats the reply of that call. *)
From Lockstep Require Export Outcomes Sessions.

Section Retries.
Variables (setup : session_setup) (decode : nat -> nat * session_command).
Notation results := (results setup).
Notation run := (run_sessions setup decode).

(* From [first_open] on, a session remembers exactly the replies of its calls. *)
Definition remembers l x :=
  forall k r, first_open x <= k -> In (k, r) (replies x) <-> In r (results l (session_id x, k)).

Record sessions_ok (next : nat) (xs : list session) (l : list call) := {
  at_most_once : forall key, length (results l key) <= 1;
  later_ids_unused : forall id k, next <= id -> results l (id, k) = [];
  all_remember : forall x, In x xs -> session_id x < next /\ remembers l x }.
Notation state_ok next s := (sessions_ok next (sessions s) (calls s)).

Lemma fewer_sessions a b xs ys l : sessions_ok a xs l -> a <= b -> incl ys xs -> sessions_ok b ys l.
Proof.
  intros [? Hunused Hall] Hab Hys. constructor; [assumption | intros; apply Hunused; lia |].
  intros x []%Hys%Hall. split; [lia | assumption].
Qed.

Lemma one_more_session next x xs l :
  sessions_ok next xs l -> session_id x < next -> remembers l x -> sessions_ok next (x :: xs) l.
Proof. intros [] ? ?. constructor; auto. intros y [<-|]; auto. Qed.

Lemma numbered_ok next s x index k wanted c : state_ok next s -> In x (sessions s) ->
  let (z, reply) := apply_numbered setup s x index k wanted c in
  state_ok next z /\ forall r, reply = Answer r -> In r (results (calls z) (session_id x, k)).
Proof.
  intros Hok [Hid Hx]%Hok. unfold apply_numbered. set (first := max _ _). set (kept := filter _ _).
  assert (Hkept : remembers (calls s) (Session (session_id x) (ttl x) (log_time s) first kept)).
  { intros j r Hj. cbn in *. unfold kept. rewrite filter_In, Nat.leb_le, (Hx j r) by lia. tauto. }
  assert (Hothers : sessions_ok next (other_sessions s (session_id x)) (calls s)).
  { eapply fewer_sessions; eauto. apply incl_filter. }
  pose proof (fun Hid => one_more_session _ _ _ _ Hothers Hid Hkept) as Hsame. specialize (Hsame Hid).
  destruct (Nat.ltb_spec k first) as [|Hk]; [easy|]. destruct (find _ kept) as [[j r]|] eqn:Hfind.
  { apply find_some in Hfind as [Hin <-%Nat.eqb_eq]. split; [assumption|]. intros ? [= <-]. now apply Hkept. }
  destruct (_ <=? _); [easy|]. assert (Hnone : results (calls s) (session_id x, k) = []).
  { destruct (results _ _) as [|r] eqn:E; [reflexivity|].
    assert (In (k, r) kept) as Hin%(find_none _ _ Hfind); [|now to_props]. apply Hkept; cbn; rewrite ?E; cbn; auto. }
  split; [apply one_more_session; [constructor | assumption |]|]; unfold remembers;
    cbn [calls Sessions.results origin session_id first_open replies].
  - intros key. destruct (_ == _) eqn:E; [to_props; injection E as <-; now rewrite Hnone | apply Hok].
  - intros id j Hlater. destruct (_ == _) eqn:E; [to_props; injection E; lia | now apply Hok].
  - intros y [[? Hy]%Hok Hother]%filter_In. split; [assumption|]. intros j r.
    destruct (_ == _) eqn:E; to_props; [congruence | apply Hy].
  - intros j r Hj%(Hkept j r). destruct (_ == _) eqn:E; to_props; cbn in Hj |- *; intuition congruence.
  - intros r [= <-]. rewrite (proj2 (equal_true _ _) eq_refl). now left.
Qed.

Lemma session_step_ok s index millis command : state_ok index s ->
  let (z, reply) := session_step setup s index millis command in
  state_ok (S index) z /\
  forall id k wanted c r, command = Numbered id k wanted c -> reply = Answer r -> In r (results (calls z) (id, k)).
Proof.
  intros Hs.
  assert (Hok : state_ok (S index) (advance_time s millis)) by (eapply fewer_sessions; eauto; apply incl_filter).
  destruct command as [c|t|id k wanted c|id|]; cbn [session_step].
  - split; [|easy]. destruct Hok. now constructor.
  - destruct (_ <=? _); split; try easy. apply one_more_session; auto.
    intros k r _. cbn. now rewrite (later_ids_unused _ _ _ Hs).
  - destruct (find_session _ _) as [x|] eqn:Hx; [|easy]. apply find_some in Hx as [Hx <-%Nat.eqb_eq].
    pose proof (numbered_ok _ _ _ index k wanted c Hok Hx) as Hz. destruct (apply_numbered _ _ _ _ _ _ _), Hz.
    split; [assumption|]. intros ? ? ? ? r [= <- <- _ _]. auto.
  - split; [|easy]. eapply fewer_sessions; [exact Hok | auto | apply incl_filter].
  - split; [|easy]. eauto using fewer_sessions, incl_refl.
Qed.

Notation calls_after l := (calls (fst (run (commands_in l)))).

Lemma run_ok l : indexed l -> state_ok (S (length l)) (fst (run (commands_in l))).
Proof.
  induction l as [|e l IH]; [now constructor; auto|]. intros [He Hl%IH]. cbn [commands_in flat_map length].
  fold (commands_in l). destruct (command e) as [|c]; cbn [app run_sessions]; [eauto using fewer_sessions, incl_refl|].
  rewrite He. apply (session_step_ok _ _ (fst (decode c)) (snd (decode c))) in Hl.
  now destruct (session_step _ _ _ _ _).
Qed.

Lemma results_stay p l key : p << l -> incl (results (calls_after p) key) (results (calls_after l) key).
Proof.
  intros [newer ->] r Hr. unfold commands_in in *. rewrite flat_map_app.
  induction (flat_map _ newer) as [|[i c] rest IH]; [assumption|]. cbn [app run_sessions].
  unfold session_step, apply_numbered.
  repeat match goal with
         | |- context [match ?subject with _ => _ end] =>
             destruct subject; cbn [fst calls advance_time Sessions.results]
         end; auto using in_cons.
Qed.

Variables (founders : configuration) (clocks : timing).
Hypothesis Hdrift : drift_is_bounded clocks.

Lemma retries_are_safe s session k : runs_to all_guards founders clocks empty_system s ->
  exists result,
    (forall n, results (calls_after (applied_by s n)) (session, k) << [result]) /\
    forall id c l wanted inner_command r, In (Returned id (Command c) l) (told (served s)) ->
      snd (decode c) = Numbered session k wanted inner_command -> snd (run (commands_in l)) = Answer r ->
      r = result /\ results (calls_after l) (session, k) = [r].
Proof.
  intros (H & N & [_ [R _ _ _] B _ Hmachines])%(reached_ok _ _ Hdrift).
  destruct (longest_commit _ _ _ _ R) as (whole & Hwhole & Hlongest).
  assert (Hindexed : forall p, committed H p -> indexed p) by eauto using valid_indexed, committed_valid.
  set (result := hd 0 (results (calls_after whole) (session, k))). exists result.
  assert (Hone : forall p, committed H p -> results (calls_after p) (session, k) << [result]).
  { intros p Hp. pose proof (results_stay _ _ (session, k) (Hlongest p Hp)) as Hstay. subst result.
    apply Hindexed, run_ok, at_most_once with (key := (session, k)) in Hp, Hwhole.
    destruct (results (calls_after p) _) as [|r [|]]; [auto | specialize (Hstay r (in_eq _ _)) | cbn in Hp; lia].
    destruct (results (calls_after whole) _) as [|r' [|]]; [easy | | cbn in Hwhole; lia].
    now destruct Hstay as [->|[]]. }
  split; [intros n; apply Hone, Hmachines|]. intros id c l wanted inner_command r Hin Hdecode Hreply.
  pose proof (replies_committed _ _ _ _ B _ _ _ Hin) as Hl.
  enough (Hr : In r (results (calls_after l) (session, k))).
  { apply Hone, prefix_of_cons in Hl as [E|E%prefix_of_nil]; rewrite E in *; [now destruct Hr as [->|[]] | easy]. }
  destruct (outcomes_ok _ _ (told_ok _ _ _ _ B) _ Hin) as (e & older & -> & Hc & _).
  destruct (Hindexed _ Hl) as [He Hok%run_ok%(session_step_ok _ _ (fst (decode c)) (snd (decode c)))].
  revert Hreply. cbn [commands_in flat_map]. fold (commands_in older). rewrite Hc, He. cbn [app run_sessions].
  destruct (session_step _ _ _ _ _), Hok. eauto.
Qed.

End Retries.
