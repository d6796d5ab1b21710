(* Every run of a cluster is a run of the model. The proof learns of each start and of each forwarded read on the
   way. *)
From Lockstep Require Export Cluster.

Definition with_core (c : cluster) n (y : State) :=
  Build_cluster ((n, Build_server (Some y) (host_of (server_of c n))) :: servers c) (sent c) (snapshots c) (starts c).

Lemma starts_after c n a z : act c n a = Some z ->
  match a with
  | Boot _ start _ _ => starts z = (n, start) :: starts c /\ ~ In (n, start) (starts c)
  | _ => starts z = starts c
  end.
Proof.
  unfold act, step_core. destruct (running _), a; try easy;
    repeat match goal with |- match ?x with _ => _ end = _ -> _ => destruct x eqn:?; try discriminate end;
      intros [= <-]; try easy.
  split; [easy|]. intros Hin. match goal with H : existsb _ _ = false |- _ => apply not_true_iff_false in H as [] end.
  apply existsb_exists. eexists. split; [exact Hin|]. cbn. now rewrite N.eqb_refl, (proj2 (NodeId_eqb_eq _ _)).
Qed.

Section Runs.
Context {founded : Founded}.
Notation founders := (model_config founding).

(* The cluster z differs from c at most in the positions of the next reads, and these are unused. *)
Lemma simulates_more (old new : Requests) s c z : enlarges old new -> @simulates _ old s c ->
  sent z = sent c -> snapshots z = snapshots c ->
  (forall n, host_of (server_of z n) = host_of (server_of c n) /\
     match up c n with
     | Some y => exists p, (up z n = Some y /\ p = State_next_read_position y \/
       up z n = Some (set_State_next_read_position p y)) /\
                 forall i id, @forwarded_as new n (State_start y) i id -> (i < p)%N
     | None => up z n = None
     end) -> @simulates _ new s z.
Proof.
  intros Hnew [Hs Hsent Hsnapshots Hservers] E F Hnodes. constructor; rewrite ?E, ?F; try easy.
  - each Hsent. intros m []. split; [easy|]. now apply (informed_later old new s s Hnew Hs (no_step _ _ _)).
  - intros n. destruct (Hservers n) as (Hn & ? & ? & ?), (Hnodes n) as [-> Hcore].
    split; [|split; [easy | split; [now apply (outcomes_later old new s s Hnew Hs (no_step _ _ _)) | easy]]].
    destruct (up c n) as [y|]; [|now rewrite Hcore]. destruct Hcore as (p & Hcore & Hp).
    pose proof (stands_for_later _ _ _ _ Hnew Hs (no_step _ _ _) _ _ _ _ _ Hn Hp) as Hlater.
    destruct Hcore as [[-> ->]| ->]; exact Hlater.
Qed.

Lemma simulates_same (old new : Requests) s c : enlarges old new -> @simulates _ old s c ->
  (forall n start i id, @forwarded_as new n start i id -> @forwarded_as old n start i id) -> @simulates _ new s c.
Proof.
  intros Hnew H Hsame. apply (simulates_more old new s c c); try easy. intros n. split; [easy|].
  destruct (@all_servers _ old _ _ H n) as [Hn _]. destruct (up c n); [|easy]. eexists. split; [now left|].
  intros i id Hi%Hsame. now apply (@position_bound _ old) in Hn as (_ & _ & Hn); apply Hn in Hi.
Qed.

(* The state s of the model stands for the cluster c, and all answers so far have the property P. *)
Definition tracks P s c := exists requests : Requests,
  may_answer = P /\ simulates s c /\ forall n start, has_started n start -> In (n, start) (starts c).

Definition is_allowed P s (a : host_action) := match a with Tell (mk_Input e _) => may_ask P s e | _ => True end.

Lemma tracks_weaken (P Q : N -> nat -> Prop) s c : tracks P s c -> (forall id i, P id i -> Q id i) -> tracks Q s c.
Proof.
  intros (old & <- & H & ?) HQ. exists (Build_Requests Q has_started forwarded_as forwarded_once forwarded_started).
  split; [easy|]. split; [|easy]. now apply (simulates_same old).
Qed.

Lemma forwarding_follows (old : Requests) s c n y r now z : simulates s c -> up c n = Some y ->
  forwards y (Event_Read r) = true ->
  may_ask may_answer s (Event_Read r) ->
    step_core c n y (host_of (server_of c n)) (mk_Input (Event_Read r) now) = Some z ->
  exists new : Requests, @may_answer new = @may_answer old /\ @has_started new = @has_started old /\ is_followed s z.
Proof.
  intros H Hup Hforwards Hask Hstep. destruct (all_servers _ _ H n) as [Hn _]. rewrite Hup in Hn.
  apply position_bound in Hn as (Hid & Hstarted & Hbound).
  set (noted j start i id := forwarded_as j start i id \/
    j = n /\ start = State_start y /\ i = State_next_read_position y /\ id = input_Read_request_id r).
  assert (Honce : forall j start i a b, noted j start i a -> noted j start i b -> a = b).
  { intros j start i a b [Ha|(? & ? & ? & ?)] [Hb|(? & ? & ? & ?)]; subst; eauto using forwarded_once;
      [apply Hbound in Ha | apply Hbound in Hb]; lia. }
  assert (Hsome : forall j start i id, noted j start i id -> has_started j start).
  { intros j start i id [|(-> & -> & _)]; eauto using forwarded_started. }
  set (new := Build_Requests may_answer has_started noted Honce Hsome). exists new. do 2 (split; [easy|]).
  set (c' := with_core c n (advanced y (Event_Read r))).
  assert (Hserver : forall j, server_of c' j =
    if NodeId_eqb n j then Build_server (Some (advanced y (Event_Read r)))
      (host_of (server_of c n)) else server_of c j).
  { intros j. unfold server_of at 1. cbn [c' with_core servers find fst]. now destruct (NodeId_eqb n j). }
  assert (H' : @simulates _ new s c').
  { apply (simulates_more old new s c); try easy; [constructor; cbn; unfold noted; auto|]. intros j. unfold up at 2 3 4.
    rewrite Hserver. destruct (NodeId_eqb n j) eqn:Hj; absorb Hj.
    - subst j. rewrite Hup. split; [easy|]. eexists. split; [now right|]. rewrite Hforwards.
      intros i id [?%Hbound|]; lia.
    - split; [easy|]. fold (up c j). destruct (@all_servers _ old _ _ H j) as [Hother _]. destruct (up c j); [|easy].
      eexists. split; [now left|]. intros i id [Hi|[]]; [|congruence].
      apply (@position_bound _ old) in Hother as (_ & _ & Hother). eauto. }
  pose proof (proj2 (NodeId_eqb_eq n n) eq_refl) as Hn.
  apply (@step_follows _ new s c' n (host_of (server_of c n)) H' y (advanced y (Event_Read r))
    (mk_Input (Event_Read r) now));
    unfold up; rewrite ?Hserver, ?Hn; try easy.
  - intros ? [= <-] _. right. auto.
  - revert Hstep. unfold step_core, put_server. cbn [c' with_core servers filter fst]. now rewrite Hn.
Qed.

Lemma act_tracked P s c n a z : tracks P s c -> current_rules c a -> is_allowed P s a -> act c n a = Some z ->
  exists t, leads_to all_guards founders s t /\ tracks P t z.
Proof.
  intros (old & <- & H & Hstarts) Hrules Ha Hact. pose proof (starts_after _ _ _ _ Hact) as Hz.
  assert (Hplain : is_prepared s c n a -> starts z = starts c -> exists t, leads_to all_guards founders s t /\
    tracks may_answer t z).
  { intros Hprepared E. destruct (act_follows _ _ _ _ _ H Hrules Hprepared Hact) as (t & ? & ?). exists t.
    split; [easy|].
    exists old. now rewrite E. }
  destruct a as [options start| [e now]| | | | | |]; try now apply Hplain.
  - destruct Hz as [Hz Hfresh]. clear Hplain.
    set (new := Build_Requests may_answer (fun j i => In (j, i) (starts z)) forwarded_as forwarded_once
      ltac:(intros j i k id ?%forwarded_started%Hstarts; cbv beta; rewrite Hz; now right)).
    apply (simulates_same old new) in H; [|constructor; try easy; intros j i ?%Hstarts; cbn; rewrite Hz;
      now right | easy].
    apply (@act_follows _ new s) in Hact as (t & ? & ?); try easy; [exists t; split; [easy | now exists new]|].
    split; [cbn; rewrite Hz; now left|]. now intros i id ?%(@forwarded_started old)%Hstarts.
  - destruct (up c n) as [y|] eqn:Hup; [destruct (forwards y e) eqn:Hforwards|];
      try (apply Hplain; [split; [|congruence]|]; easy).
    destruct e; try easy. unfold act in Hact. fold (up c n) in Hact. rewrite Hup in Hact.
    apply (forwarding_follows old s) in Hact as (new & E & F & t & ? & ?); try easy. exists t. split; [easy|].
    exists new.
    now rewrite Hz, F.
Qed.

Lemma later_tracked P (permitted : cluster -> host_action -> Prop) s c z : tracks P s c -> later_by permitted c z ->
  (forall y a, permitted y a -> current_rules y a /\ forall t, leads_to all_guards founders s t -> is_allowed P t a) ->
  exists t, leads_to all_guards founders s t /\ tracks P t z.
Proof.
  intros H Hz Hpermitted. induction Hz as [|y n a z _ (t & ? & Ht) [? Ha]%Hpermitted Hz];
    [exists s; auto using no_step|].
  apply (act_tracked P t) in Hz as (u & ? & ?); eauto using leads_to_trans.
Qed.

Lemma new_cluster_tracked P nodes : tracks P initial (new_cluster founding nodes).
Proof.
  exists (Build_Requests P (fun _ _ => False) (fun _ _ _ _ => False) ltac:(easy) ltac:(easy)). split; [easy|].
  split; [apply new_cluster_simulated | easy].
Qed.

(* A request that may get any answer is allowed at any time. *)
Lemma allowed_anyway (P : N -> nat -> Prop) s a : reachable all_guards founders s ->
  (forall e now, a = Tell (mk_Input e now) -> match e with
     | Event_Read r => forall i, P (input_Read_request_id r) i
     | Event_TransferLeadership r => P (input_TransferLeadership_request_id r) 0
     | _ => True
     end) -> is_allowed P s a.
Proof.
  destruct a as [|[e now]| | | | | |]; try easy. intros Hs H. specialize (H _ _ eq_refl). destruct e; try easy.
  split; [|easy]. exists s. auto using no_step.
Qed.

Definition anything (id : N) (i : nat) := True.

Lemma tracks_reachable P s c : tracks P s c -> reachable all_guards founders s.
Proof. intros (requests & _ & H & _). apply H. Qed.

Lemma later_follows s c z : tracks anything s c -> later_by current_rules c z ->
  exists t, leads_to all_guards founders s t /\ tracks anything t z.
Proof.
  intros H Hz. apply (later_tracked _ _ _ _ _ H Hz). intros y a ?. split; [easy|]. intros t Ht.
  apply allowed_anyway; [exact (leads_to_trans _ _ _ _ _ (tracks_reachable _ _ _ H) Ht) | now intros []].
Qed.

End Runs.
