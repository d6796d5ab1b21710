(* When a state of the model stands for a cluster, and why it still does after the other nodes have taken steps. *)
From Lockstep Require Export StartCode.

Definition current_rules (c : cluster) (a : host_action) :=
  match a with Boot options _ _ _ => Options_rules_revision options <> 0%N | _ => True end.

Definition is_waiting (h : host) (m : N * Message) := is_queued (queue h) (fst m).
Definition released (h : host) := with_writes h (disk h) (queue h) (filter (is_waiting h) (held h)).

Lemma server_of_put c n core h j :
  server_of (put_server c n core h) j = if NodeId_eqb n j then Build_server core (released h) else server_of c j.
Proof.
  unfold server_of. cbn [put_server servers find fst]. destruct (NodeId_eqb n j) eqn:Hj; [easy|].
  induction (servers c) as [|[k s] rest IH]; [easy|]. cbn [filter find fst].
  destruct (NodeId_eqb k n) eqn:Hk; cbn [negb find fst]; [apply NodeId_eqb_eq in Hk as ->;
    now rewrite Hj | now destruct (NodeId_eqb k j)].
Qed.

Lemma snapshot_performed effects : forall h,
  saved_snapshot (disk (fold_left perform effects h)) = saved_snapshot (disk h).
Proof.
  induction effects as [|e effects IH]; intros h; [easy|]. cbn [fold_left]. rewrite IH.
  destruct e as [[]|[]|[]|[]| |[]| | |[]| |[]| | | |]; try easy. cbn [perform]. now destruct (LogPosition_eqb _ _).
Qed.

Lemma snapshot_abandoned kept parts h : saved_snapshot (disk (abandon kept parts h)) = saved_snapshot (disk h).
Proof. cbn. now destruct kept, (queue h) as [|[? []]], parts. Qed.

Section Simulation.
Context {founded : Founded} {requests : Requests}.
Notation founders := (model_config founding).

(* The node x of the model stands for node n, which has this host, and runs in this state or not at all. *)
Definition stands_for s n (x : node) (core : option State) (h : host) :=
  match core with
  | Some y => exists (ghost : Ghost) L, let v := view_with y h in
      shows (State_log y) L /\ coherent n s L v /\ mirrors n s L x v /\ writes_agree L x v
  | None => good_drive (disk h) /\ queue h = [] /\ held h = [] /\ install h = NoInstallation /\
      x = boot (ballot_of (disk h)) (log_of (disk h)) 0
  end.

Definition keeps_snapshot s n (l : full_log) := good_log l /\ stable s (number n) (lift (items l)).
Definition is_snapshot s (l : full_log) := good_log l /\ exists t, settled s t (lift (items l)).

Definition server_ok (s : state) n (core : option State) (h : host) :=
  stands_for s n (get s (number n)) core h /\ applied_from s (number n) (applied_entries h) /\
  outcomes_true founders s (outcomes h) /\ keeps_snapshot s n (saved_snapshot (disk h)).

(* The state s of the model stands for the cluster c. *)
Record simulates (s : state) (c : cluster) := {
  is_regular : regular founders s;
  all_explained : Forall (fun m => explained m (fun a => In a (network s)) /\ is_informed s m) (sent c);
  all_snapshots : Forall (is_snapshot s) (snapshots c);
  all_servers : forall n, server_ok s n (up c n) (essence (host_of (server_of c n))) }.

End Simulation.

Record enlarges (old new : Requests) := {
  more_answers : forall id i, @may_answer old id i -> @may_answer new id i;
  more_starts : forall n start, @has_started old n start -> @has_started new n start;
  more_forwarded : forall n start i id, @forwarded_as old n start i id -> @forwarded_as new n start i id }.

Lemma enlarges_refl requests : enlarges requests requests.
Proof. now constructor. Qed.

Section Growth.
Context {founded : Founded}.
Notation founders := (model_config founding).
Variables (old new : Requests) (s z : state).
Hypotheses (Hnew : enlarges old new) (Hs : regular founders s) (Hlater : leads_to all_guards founders s z).
Let Hz : grows s z := run_grows _ _ _ (proj1 Hs) Hlater.

Lemma may_reply_later n r i : @may_reply old n r i -> @may_reply new n r i.
Proof. intros (id & ? & ?). exists id. split; now apply Hnew. Qed.

Lemma informed_later m : @is_informed _ old s m -> @is_informed _ new z m.
Proof.
  unfold is_informed. destruct (Message_body m); eauto using heard_later, may_reply_later.
  intros H. eapply due_weaken; eauto using may_reply_later.
Qed.

Lemma comes_later n t i K : comes n s t i K -> comes n z t i K.
Proof. intros (? & ? & ? & ? & ?). do 3 (split; [easy|]). eauto using heard_later, settled_later. Qed.

Lemma coherent_later (ghost : Ghost) n L v p : @coherent _ _ old n s L v ->
  (forall i id, @forwarded_as new n (v_start v) i id -> (i < p)%N) -> @coherent _ _ new n z L v.[v_position := p].
Proof.
  pose proof Hz as [Hnet Hdecisions _]. pose proof Hnew as [].
  intros [? ? ? Hincoming ? ? ? Hcandidate Hleader ? ? Hverified ? ? Hheld Hreads
    (Hconfirmed & Hforwarded & Htransfer) []] Hp.
  constructor; view_fields; eauto using led_later.
  - intros ? ?. destruct Hincoming; eauto using comes_later.
  - intros [? Hvotes]%Hcandidate. split; [easy|]. each Hvotes. intros b Hb [|]%Hb; [left | right]; auto.
  - intros (? & Hpeers & ?)%Hleader. split; [easy|]. split; [|easy]. each Hpeers. intros q (Hmatch & ? & ? & Hround).
    repeat split; eauto using heard_later; [destruct Hmatch | destruct Hround]; unfold acknowledged, has_replied; auto.
  - intros []%Hverified. eauto using led_later.
  - each Hheld. intros w. apply informed_later.
  - unfold pending_ok in *. destruct (v_role v); try easy. each Hreads. intros r Hr.
    eapply due_weaken; [exact Hr | easy | | easy].
    unfold may_get. destruct (NodeId_eqb _ _); auto using may_reply_later.
  - split; [each Hconfirmed; unfold confirmed_ok; auto|]. split; [|unfold transfer_ok in *; auto]. each Hforwarded.
    intros r [? Hr]. split; [auto|]. eapply due_weaken; eauto.
Qed.

Lemma stands_for_later n x y h p : @stands_for _ old s n x (Some y) h ->
  (forall i id, @forwarded_as new n (State_start y) i id -> (i < p)%N) ->
  @stands_for _ new z n x (Some (set_State_next_read_position p y)) h.
Proof.
  intros (ghost & L & ? & C & [? ? ? ? ? ? ? Hi] & ?) Hp. exists ghost, L. split; [easy|].
  split; [exact (coherent_later _ _ _ _ _ C Hp)|]. split; [constructor; try easy | easy]. unfold installs in *.
  cbn [view_with v_incoming set_State_next_read_position State_incoming] in *.
  destruct (is_installing _); [|easy]. destruct Hi as (? & t & K & ? & ? & ?). eauto 8 using comes_later.
Qed.

Lemma outcomes_later O : @outcomes_true founders old s O -> @outcomes_true founders new z O.
Proof. apply Forall_impl. intros o. unfold outcome_true. destruct (_ =? _)%N; [apply Hnew | eauto using was_later]. Qed.

Lemma keeps_snapshot_later n l : @keeps_snapshot founded s n l -> @keeps_snapshot founded z n l.
Proof. intros []. split; eauto using stable_later. Qed.

Lemma is_snapshot_later l : @is_snapshot founded s l -> @is_snapshot founded z l.
Proof. intros [? []]. split; eauto using settled_later. Qed.

End Growth.

Lemma position_bound {founded : Founded} {requests : Requests} s n x y h : stands_for s n x (Some y) h ->
  State_id y = n /\ has_started n (State_start y) /\
  forall i id, forwarded_as n (State_start y) i id -> (i < State_next_read_position y)%N.
Proof. intros (ghost & L & _ & C & _). split; apply C. Qed.

Lemma stands_for_stays {founded : Founded} {requests : Requests} s z n x core h : regular (model_config founding) s ->
  leads_to all_guards (model_config founding) s z -> stands_for s n x core h -> stands_for z n x core h.
Proof.
  destruct core as [y|]; [|easy]. intros Hs Hz H.
  exact (stands_for_later _ _ _ _ (enlarges_refl _) Hs Hz _ _ _ _ _ H (proj2 (proj2 (position_bound _ _ _ _ _ H)))).
Qed.
