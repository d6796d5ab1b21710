(* Every step of Clients.v keeps the history consistent with the committed log. Theorems.v restates the results. *)
From Lockstep Require Export Promises Ordering.

Ltac client_fields :=
  cbn [set pending machines owners told tell keep close request_id request_node request_stage protocol served] in *.

(** * The bookkeeping of requests *)

Section Books.
Variables (H : history) (fresh : nat -> entries -> Prop).

Definition has_no_entry c id := forall e, ~ In (id, e) (owners c).
Definition waits c id op := has_no_entry c id /\ invoked_after (fresh id) (told c) id op.

Definition request_ok next c r := let id := request_id r in
  id < next /\ is_open (told c) id /\
  match request_stage r with
  | Waiting op => waits c id op | Confirmed q _ => waits c id (Query q) | Appended e => In (id, e) (owners c)
  end.

Record books_ok next c := {
  told_ok : history_ok (told c) (owners c);
  pending_ok : forall r, In r (pending c) -> request_ok next c r;
  ids_unused : forall id, next <= id -> is_open (told c) id /\ has_no_entry c id;
  owned_created : forall id e, In (id, e) (owners c) -> created H e;
  replies_committed : forall id op p, In (Returned id op p) (told c) -> committed H p }.

Lemma keep_ok next c r : books_ok next c -> request_ok next c r -> books_ok next (keep c r).
Proof. intros [? Hpending ? ? ?] Hr. constructor; auto. intros ? [<-|Hin]; [exact Hr | exact (Hpending _ Hin)]. Qed.

Lemma close_ok next c id : books_ok next c -> books_ok next (close c id).
Proof. intros [? Hpending ? ? ?]. constructor; auto. intros r [Hin _]%filter_In. exact (Hpending _ Hin). Qed.

Lemma tell_ok next c e :
  books_ok next c -> outcome_ok (told c) (owners c) e ->
  (forall id, ends id e -> id < next /\ is_open (told c) id /\ forall r, In r (pending c) -> request_id r <> id) ->
  (forall id op p, e = Returned id op p -> In (Invoked id op) (told c) /\ committed H p) -> books_ok next (tell c e).
Proof.
  intros [[Hformed ? Hinvoked Houtcomes] Hpending Hunused ? ?] He Hends Hreply.
  constructor; [constructor | ..]; client_fields; auto.
  - split; [assumption|]. split; [apply Hends | apply Hreply].
  - intros id x (cmd & ? & ?)%Hinvoked. eauto using invoked_after_weaken.
  - intros o Hin. assert (Ho : outcome_ok (told c) (owners c) o) by (destruct Hin as [<-|]; auto).
    destruct o as [|? [] ?|]; auto. destruct Ho. split; eauto using invoked_after_weaken.
  - intros r Hr. destruct (Hpending r Hr) as (? & ? & Hstage). split; [assumption|]. split.
    + intros o [<-|]; [|auto]. intros (_ & _ & Hclosed)%Hends. now apply (Hclosed r).
    + destruct (request_stage r); auto; destruct Hstage; split; client_fields; eauto using invoked_after_weaken.
  - intros id Hid. destruct (Hunused id Hid). split; [|assumption]. intros o [<-|]; [intros ?%Hends; lia | auto].
  - intros id op p [[]%Hreply|]; eauto.
Qed.

Lemma finish_ok next c r e :
  books_ok next c -> In r (pending c) -> ends (request_id r) e -> outcome_ok (told c) (owners c) e ->
  (forall id op p, e = Returned id op p -> (exists P, invoked_after P (told c) id op) /\ committed H p) ->
  books_ok next (tell (close c (request_id r)) e).
Proof.
  intros B (? & ? & _)%B Hends He Hreply. apply tell_ok; auto using close_ok.
  - intros id Hid. replace id with (request_id r) by (destruct e; cbn in *; easy || congruence).
    repeat split; auto. intros other [_ ?]%filter_In. now to_props.
  - intros id op p [(P & before & Hbefore & _) ?]%Hreply. split; [exact (prefix_in _ _ _ Hbefore (in_eq _ _)) | easy].
Qed.

Lemma propose_ok next c id n cmd e :
  books_ok next c -> In (Request id n (Waiting (Command cmd))) (pending c) -> command e = S cmd -> created H e ->
  (forall other, ~ In (other, e) (owners c)) -> (forall other op p, In (Returned other op p) (told c) -> ~ In e p) ->
  books_ok next (keep (close c id).[owners := (id, e) :: owners c] (Request id n (Appended e))).
Proof.
  intros [[? Hone ? Houtcomes] Hpending Hunused ? ?] (Hid & Hopen & Hnone & before & Hbefore & _)%Hpending Hc
    He Hnew Hunseen.
  client_fields. apply keep_ok; [|repeat split; cbn; auto].
  assert (Hothers : forall other, other <> id -> has_no_entry c other ->
    forall x, ~ In (other, x) ((id, e) :: owners c)).
  { intros other ? Hother x [|[]%Hother]. congruence. }
  constructor; [constructor | ..]; client_fields; auto.
  - intros a b x y [[= <- <-]|Ha] [[= <- <-]|Hb]; auto; [easy|..]; split; intros ?; subst; exfalso;
      solve [eapply Hnone; eauto | eapply Hnew; eauto].
  - intros a x [[= <- <-]|]; [|auto]. exists cmd. split; [assumption|]. exists before. split; [assumption|].
    intros ? ? p Hp. exact (Hunseen _ _ _ (prefix_in _ _ _ Hbefore (in_cons _ _ _ Hp))).
  - intros o Ho. specialize (Hopen o Ho). apply Houtcomes in Ho.
    destruct o as [|? [] ?|]; cbn [outcome_ok ends] in *; auto.
    + destruct Ho as (x & older & ? & ? & ?). eauto 6 using in_cons.
    + destruct Ho. auto.
  - intros r [(? & ? & Hstage)%Hpending Hr]%filter_In. to_props. repeat split; auto.
    destruct (request_stage r); [|now right|]; (split; [refine (Hothers _ Hr _)|]); apply Hstage.
  - intros other Hother. destruct (Hunused other Hother). split; [|refine (Hothers _ _ _); [lia|]]; assumption.
  - intros a x [[= _ <-]|]; eauto.
Qed.

End Books.

Lemma books_weaken H G (P Q : nat -> entries -> Prop) a b c :
  books_ok H P a c -> extends H G -> (forall id p, P id p -> Q id p) -> a <= b -> books_ok G Q b c.
Proof.
  intros [? Hpending Hunused Hcreated ?] X HQ Hab. constructor; eauto using committed_extends.
  - intros r (? & ? & Hstage)%Hpending. repeat split; [lia | assumption |].
    destruct (request_stage r); auto; destruct Hstage; split; eauto using invoked_after_weaken.
  - intros id Hid. apply Hunused. lia.
  - intros id e [t He]%Hcreated. exists t. exact (prefix_in _ _ _ (logs_grow _ _ X t) He).
Qed.

Lemma runs_to_trans enabled founders clocks s y z :
  runs_to enabled founders clocks s y -> runs_to enabled founders clocks y z -> runs_to enabled founders clocks s z.
Proof. intros Hy. induction 1; eauto using longer_run. Qed.

Notation raft_of s := (raft (protocol s)).

(* This tactic leaves one goal for each action of Clients.v, with its guards as hypotheses. *)
Ltac each_client_action a Hstep :=
  destruct a; cbn [clients_step] in Hstep; repeat apply guard_passed in Hstep as [? Hstep];
  try (destruct (holds_lease _ _ _ _) as [[]|] eqn:?; [|discriminate]); finished Hstep.

Section Outcomes.
Variables (founders : configuration) (clocks : timing).
Notation timed_step := (timed_step all_guards founders clocks).
Notation system_step := (system_step all_guards founders clocks).
Notation runs_to := (runs_to all_guards founders clocks).
Notation timed_ok s := (timed_ok founders clocks (protocol s)).

(** * Runs project to runs of Model.v *)

Lemma system_inversion s n a z : system_step s n a = Ok z ->
  timed_step (protocol s) n (protocol_action a) = Ok (protocol z) /\
  exists c, clients_step all_guards clocks s n a = Ok c /\ served z = c.
Proof.
  unfold Clients.system_step. destruct (timed_step _ _ _); [|discriminate].
  destruct (clients_step _ _ _ _ _); [|discriminate]. intros [= <-]. eauto.
Qed.

Lemma run_projects s z : runs_to s z -> leads_to all_guards founders (raft_of s) (raft_of z).
Proof.
  induction 1 as [|y n a z _ IH [(_ & _ & _ & Hraft)%timed_inversion _]%system_inversion]; [apply no_step|].
  destruct (protocol_action a); [eauto using one_more_step | now rewrite Hraft..].
Qed.

Lemma ids_grow s z : runs_to s z -> reads_asked (raft_of s) <= reads_asked (raft_of z).
Proof. intros Hrun%run_projects. induction Hrun as [|y n a w _ IH (_ & _ & _ & _ & _ & ?)%step_inversion]; lia. Qed.

Hypothesis Hdrift : drift_is_bounded clocks.

Definition next_entry (x : node) cmd := Build_entry (last_index (log x) + 1) (term x) (S cmd) None.

Lemma system_refines s H N n a z : timed_ok s H N -> system_step s n a = Ok z ->
  exists G M, timed_ok z G M /\ extends H G /\ forall e, created G e -> command e <> 0 ->
    created H e \/ exists id cmd, a = Propose id cmd /\ e = next_entry (node_of s n) cmd.
Proof.
  intros T (Htimed & c & Hc & _)%system_inversion. pose proof T as [R _ _ _].
  destruct (timed_inversion _ _ _ _ _ _ Htimed) as (_ & _ & _ & Hraft). destruct (protocol_action a) eqn:Ha.
  2-5: rewrite <- Hraft in R; exists H, N; eauto 6 using timed_preserves.
  destruct (later_step _ _ _ _ _ _ _ R Hraft) as (G & M & Rz & Hnew & X & _). exists G, M.
  split; [eauto using timed_preserves|]. split; [assumption|]. intros e [|(cmd & k & -> & ->)]%Hnew Hcmd; [now left|].
  destruct a; try discriminate; cbn in Ha; [subst; passed Hc Hzero; now to_props | injection Ha as <- <-; eauto].
Qed.

Lemma timed_run s H N z : timed_ok s H N -> runs_to s z -> exists G M, timed_ok z G M /\ extends H G.
Proof.
  intros T. induction 1 as [|y n a z _ (G & M & Ty & X) Hstep]; [eauto|].
  destruct (system_refines _ _ _ _ _ _ Ty Hstep) as (F & L & ? & ? & _). eauto using extends_trans.
Qed.

(** * The invariant *)

(* Every read index that the request has, or will get, covers p. *)
Definition covers s id (p : entries) :=
  forall z n q i, runs_to s z -> In (Request id n (Confirmed q i)) (pending (served z)) -> length p <= i.

Definition machine_ok H (x : node) l := committed H l /\ settled x (length l).

Record system_ok s H N := {
  was_reached : runs_to empty_system s;
  protocol_ok : timed_ok s H N;
  served_ok : books_ok H (covers s) (reads_asked (raft_of s)) (served s);
  commands_owned : forall e, created H e -> command e <> 0 -> exists id, In (id, e) (owners (served s));
  machines_ok : forall n, machine_ok H (node_of s n) (applied_by s n) }.

Lemma new_request_covers s H N id p :
  system_ok s H N -> reads_asked (raft_of s) <= id -> committed H p -> covers s id p.
Proof.
  intros [Hs%run_projects T B _ _] Hid Hp z j q i. induction 1 as [|y n a z Hy IH (_ & c & Hc & ->)%system_inversion].
  { intros [Hold _]%B. cbn in Hold. lia. }
  each_client_action a Hc; client_fields; cbn [In]; rewrite ?filter_In; try (intuition discriminate).
  all: intros [[= -> -> -> <-]|]; [|auto].
  - assert (exists m, In m (network (raft_of y)) /\ permits_read id read_index m = true) as (m & Hm & Hpermits)
      by now apply existsb_exists.
    apply (fresh_for_ever _ _ _ _ (raft_related _ _ _ _ _ T) _ Hs (run_projects _ _ Hy)) in Hm.
    unfold message_is_fresh, permits_read in *. destruct (content m); try discriminate. to_props. subst.
    destruct Hp as [->|(whole & o & Hcommit%(Hm Hid) & Hp%prefix_length)]; cbn; lia.
  - destruct (timed_run _ _ _ _ T Hy) as (G & M & Ty & X). eapply lease_covers_commits; eauto using committed_extends.
Qed.

Lemma machine_is_prefix s H N n l : related founders s H N -> machine_ok H (get s n) l ->
  l << committed_log (get s n) /\ up_to (length l) (log (get s n)) = l.
Proof.
  intros R (Hl & Hcommit & _). destruct (committed_log_prefix _ _ _ _ n R) as (? & ? & ?).
  assert (l << committed_log (get s n)) by (eapply committed_by_length; eauto; lia).
  split; [assumption|]. apply up_to_length; [eapply related_indexed, R | chain].
Qed.

Lemma committed_last s H N p : related founders s H N -> committed H p -> last_index p = length p.
Proof. eauto using indexed_last, valid_indexed, committed_valid. Qed.

Lemma apply_ok s H N n l last : let x := get s n in
  related founders s H N -> machine_ok H x l -> last_index l < last -> settled x last ->
  machine_ok H x (firstn (last + 1 - (last_index l + 1)) (up_to last (log x)) ++ l).
Proof.
  cbn zeta. intros R [Hl _]. rewrite (committed_last _ _ _ _ R Hl). intros Hlast Hsettled. pose proof Hsettled as [? _].
  pose proof (commit_within_log _ _ _ _ R n). set (p := up_to last _).
  assert (Hlength : length p = last) by (apply length_up_to; [eapply related_indexed, R | lia]).
  assert (Hp : committed H p).
  { unfold p. rewrite <- (up_to_twice _ (commit (get s n))) by assumption.
    eapply committed_prefix; [apply up_to_prefix | eapply committed_log_prefix, R]. }
  replace (_ ++ l) with p; [split; congruence|]. clearbody p.
  destruct (committed_by_length _ _ _ _ R l p Hl Hp) as [new ->]; [lia|]. rewrite app_length in Hlength.
  replace (_ - _) with (length new + 0) by lia. rewrite firstn_app_2. cbn. now rewrite app_nil_r.
Qed.

Lemma machines_step s H N n a z G M j :
  system_ok s H N -> system_step s n a = Ok z -> timed_ok z G M -> extends H G ->
  machine_ok G (node_of z j) (applied_by z j).
Proof.
  intros [_ [R _ _ _] _ _ Hmachines] ((_ & _ & _ & Hraft)%timed_inversion & c & Hc & Hz)%system_inversion [Rz _ _ _] X.
  assert (Hold : machine_ok G (node_of s j) (applied_by s j)) by
    (destruct (Hmachines j); split; eauto using committed_extends).
  assert (Hnew : machine_ok G (node_of z j)
    match restored (node_of s n) (protocol_action a) with
    | Some l => if n =? j then l else applied_by s j | None => applied_by s j
    end).
  { unfold node_of in *. destruct (protocol_action a); try now rewrite Hraft.
    destruct (committed_log_prefix _ _ _ _ j Rz) as (_ & Hlength & ?).
    apply step_inversion in Hraft as (y & Hy%(machine_frame _ _ _ _ R) & Hget & _). rewrite Hget in *.
    destruct (restored _ _), (Nat.eqb_spec n j) as [<-|]; auto; [|destruct Hold; split; auto].
    destruct Hy as [-> Hqueue]. unfold machine_ok, settled, is_durable. now rewrite Hlength, Hqueue. }
  unfold applied_by at 1. rewrite Hz. clear Hz. each_client_action a Hc; try exact Hnew; client_fields.
  - cbn [protocol_action] in Hnew. destruct (restored _ _); now rewrite ?lookup_update.
  - rewrite lookup_update. destruct (Nat.eqb_spec n j) as [<-|]; [|exact Hnew]. to_props. subst first.
    unfold node_of. cbn in Hraft. rewrite Hraft in *. eapply apply_ok; eauto; [lia | now split].
Qed.

Lemma appended_is_new s H N n cmd z G M : let e := next_entry (get s n) cmd in
  related founders s H N -> related founders z G M -> step all_guards founders s n (Append (S cmd) None) = Ok z ->
  ~ created H e /\ created G e.
Proof.
  intros e R Rz (y & Hy & Hget & _)%step_inversion. passed Hy Hrole. finished Hy. to_props. split.
  - intros (older & Hlog%prefix_length & Hindex)%(created_in_own_term _ _ _ _ R). cbn in Hlog, Hindex.
    rewrite <- (has_leader_log _ _ _ _ (all_leaders _ _ _ _ R n Hrole)) in Hlog.
    rewrite indexed_last in Hindex by eapply related_indexed, R. lia.
  - eapply valid_created; [apply (related_valid _ _ _ _ n Rz)|]. rewrite Hget, Nat.eqb_refl. now left.
Qed.

Lemma return_was_confirmed id n q i l :
  existsb (may_return id n q i) l = true -> exists k, In (Request id n (Confirmed q k)) l /\ k <= i.
Proof.
  intros (r & Hr & Hfits)%existsb_exists. unfold may_return in Hfits. destruct (request_stage r); try discriminate.
  to_props. subst. eauto.
Qed.

Lemma books_step s H N n a z G M :
  system_ok s H N -> system_step s n a = Ok z -> timed_ok z G M -> extends H G ->
  books_ok G (covers z) (reads_asked (raft_of z)) (served z).
Proof.
  intros Hok Hstep [Rz _ _ _] X. pose proof Hok as [_ [R _ _ _] B _ Hmachines].
  assert (Hrun : runs_to s z) by eauto using longer_run, empty_run.
  assert (Hcovers : forall id p, covers s id p -> covers z id p) by (unfold covers; eauto using runs_to_trans).
  pose proof (books_weaken _ _ _ _ _ _ _ B X Hcovers (ids_grow _ _ Hrun)) as Bz.
  apply system_inversion in Hstep as ((_ & _ & _ & Hraft)%timed_inversion & c & Hc & ->).
  destruct a as [| |id op|id op|id|id cmd|id cmd i t|id q i|id q|id q i]; cbn [clients_step protocol_action] in *.
  1-2: repeat apply guard_passed in Hc as [_ Hc]; finished Hc; now destruct Bz.
  - (* Invoke *)
    passed Hc Hid. finished Hc. to_props. apply keep_ok; [now apply tell_ok|].
    destruct (ids_unused _ _ _ _ B id); [lia|]. repeat split; client_fields; auto.
    + injection Hraft as <-. cbn. lia.
    + intros e [<-|]; auto.
    + exists (told (served s)). split; [auto|]. intros ? ? p Hp%(replies_committed _ _ _ _ B).
      eapply Hcovers, new_request_covers; eauto. lia.
  - (* Reject *)
    passed Hc Hr. finished Hc. to_props. apply (finish_ok _ _ _ _ _ _ Bz Hr); try easy.
    now apply B in Hr as (_ & _ & []).
  - (* Abandon *) finished Hc. now apply close_ok.
  - (* Propose *)
    passed Hc Hr. finished Hc. to_props. destruct (appended_is_new _ _ _ _ _ _ _ _ R Rz Hraft) as [Hnew Hcreated].
    eapply propose_ok; eauto.
    + now intros other Hin%(owned_created _ _ _ _ B).
    + intros other op p Hp%(replies_committed _ _ _ _ B) Hin. eauto using valid_created, committed_valid.
  - (* Done *)
    passed Hc Hr. passed Hc Hholds. finished Hc. apply andb_prop in Hholds as [Hi Ht]. to_props.
    destruct (pending_ok _ _ _ _ B _ Hr) as (_ & _ & Howner). client_fields. set (p := up_to i _) in *.
    assert (Hp : committed H p) by (eapply committed_prefix; [apply up_to_prefix | eapply committed_log_prefix, R]).
    pose proof (owned_created _ _ _ _ B _ _ Howner) as He. apply (finish_ok _ _ _ _ _ _ Bz Hr); [easy | ..].
    + destruct p as [|e older]; [apply (created_in_own_term _ _ _ _ R) in He as (? & _ & He); cbn in *; lia|].
      exists e, older. split; [reflexivity|]. rewrite <- (created_unique _ _ _ _ R _ e He); auto.
      eauto using valid_created, committed_valid, in_eq.
    + intros ? ? ? [= <- <- <-]. apply (owner_invoked _ _ (told_ok _ _ _ _ B)) in Howner as (? & [= <-] & ?).
      eauto using committed_extends.
  - (* Confirm *) passed Hc Hr. passed Hc Hreply. finished Hc. to_props. apply Bz in Hr. now apply keep_ok.
  - (* ConfirmByLease *)
    passed Hc Hr. destruct (holds_lease _ _ _ _); [|discriminate]. finished Hc. to_props. apply Bz in Hr.
    now apply keep_ok.
  - (* Return *)
    passed Hc Hr. passed Hc Hi. finished Hc. to_props. apply return_was_confirmed in Hr as (k & Hr & Hk).
    destruct (pending_ok _ _ _ _ B _ Hr) as (_ & _ & Hnone & Hinvoked). set (p := up_to i _) in *.
    assert (Hp : committed H p) by (eapply committed_prefix; [apply up_to_prefix | apply Hmachines]).
    rewrite (committed_last _ _ _ _ R Hp) in Hi. apply (finish_ok _ _ _ _ _ _ Bz Hr); [easy | ..].
    + split; [exact Hnone|]. eapply invoked_after_weaken; [exact Hinvoked | auto |].
      intros o Ho. specialize (Ho s _ _ _ (empty_run _ _ _ _) Hr). lia.
    + intros ? ? ? [= <- <- <-]. eauto using committed_extends.
Qed.

Lemma system_run s H N z : system_ok s H N -> runs_to s z -> exists G M, system_ok z G M /\ extends H G.
Proof.
  intros Hs. induction 1 as [|y n a z _ (G & M & Hy & X) Hstep]; [eauto|]. pose proof Hy as [? T _ Howned _].
  destruct (system_refines _ _ _ _ _ _ T Hstep) as (F & L & Tz & X' & Hnew). exists F, L.
  split; [|eauto using extends_trans]. constructor; eauto using longer_run, books_step, machines_step.
  apply system_inversion in Hstep as (_ & c & Hc & ->). intros e He Hcmd.
  destruct (Hnew e He Hcmd) as [[id Hid]%Howned|(id & cmd & -> & ->)]; [|assumption|]; exists id.
  - each_client_action a Hc; client_fields; auto using in_cons.
  - passed Hc Hr. finished Hc. now left.
Qed.

Lemma reached_ok s : runs_to empty_system s -> exists H N, system_ok s H N.
Proof.
  intros (H & N & ? & _)%(system_run _ empty_history (fun _ => empty_replica)); [eauto|].
  constructor; [apply empty_run | constructor; [apply initial_related | easy..] | now repeat constructor | ..].
  - now intros e [].
  - split; [now left | easy].
Qed.

(** * The results *)

Lemma history_is_linearizable Reply (m : machine Reply) s : runs_to empty_system s -> Linearizable m (history_of m s).
Proof.
  intros (H & N & [_ [R _ _ _] B Howned _])%reached_ok.
  destruct (longest_commit _ _ _ _ R) as (l & Hl%(committed_valid _ _ _ _ R) & Hlongest).
  apply (log_linearizes _ _ (told_ok _ _ _ _ B) m l); eauto using valid_indexed, replies_committed.
  intros e He. eauto using valid_created.
Qed.

Lemma applied_is_settled s n : runs_to empty_system s ->
  applied_by s n << committed_log (node_of s n) /\ applied_by s n << disk_log (node_of s n).
Proof.
  intros (H & N & [_ [R _ _ _] _ _ Hmachines])%reached_ok.
  destruct (machine_is_prefix _ _ _ _ _ R (Hmachines n)) as [? Hlog]. split; [assumption|].
  destruct (Hmachines n) as (_ & _ & [Hdisk _]%(stages_agree _ _ (disk_log (node_of s n)))). unfold node_of in *.
  now rewrite <- Hlog, <- (queue_drains _ _ _ _ _ _ (all_nodes _ _ _ _ R n)), Hdisk.
Qed.

Lemma commands_take_effect_once s id : runs_to empty_system s -> let c := served s in
  (forall e e', In (id, e) (owners c) -> In (id, e') (owners c) -> e = e') /\
  (In (Rejected id) (told c) -> forall e, ~ In (id, e) (owners c)) /\
  (forall cmd l, In (Returned id (Command cmd) l) (told c) -> exists e, In (id, e) (owners c) /\ command e = S cmd /\
     forall n, index e <= last_index (applied_by s n) -> In e (applied_by s n)) /\
  (forall n e, In e (applied_by s n) -> command e <> 0 -> exists owner, In (owner, e) (owners c)).
Proof.
  intros (H & N & [_ [R _ _ _] [[_ Hone _ Houtcomes] _ _ _ Hreplies] Howned Hmachines])%reached_ok. repeat split.
  - intros e e' He He'. now apply (Hone _ _ _ _ He He').
  - apply (Houtcomes (Rejected id)).
  - intros cmd l Hin. destruct (Houtcomes _ Hin) as (e & older & -> & ? & ?). apply Hreplies in Hin.
    exists e. repeat split; auto. intros n Hindex. destruct (Hmachines n) as [Hn _].
    apply (prefix_in (e :: older)); [|now left]. eapply committed_by_length; eauto.
    now rewrite <- !(committed_last _ _ _ _ R).
  - intros n e He. destruct (Hmachines n). eauto using valid_created, committed_valid.
Qed.

Lemma lease_is_safe s z i j :
  runs_to empty_system s -> runs_to s z -> holds_lease all_guards clocks (protocol z) i = Ok tt ->
  commit (node_of s j) <= commit (node_of z i) /\
  (role (node_of s j) = Leader -> term (node_of s j) <= term (node_of z i)) /\
  (holds_lease all_guards clocks (protocol z) j = Ok tt -> i = j).
Proof.
  intros (H & N & [_ T _ _ _])%reached_ok (G & M & Tz & X)%(timed_run _ _ _ _ T) Hi. destruct T as [R _ _ _].
  destruct (lease_excludes_rivals _ _ _ _ _ _ Tz Hi) as (Hrole & _ & Hlatest). unfold node_of. repeat split.
  - destruct (committed_log_prefix _ _ _ _ j R) as (_ & <- & ?).
    eapply lease_covers_commits; eauto using committed_extends.
  - intros [[start ?] _ _ _ _ _]%(all_leaders _ _ _ _ R). apply (Hlatest j). exists start. now apply X.
  - intros (Hj & _ & Hlatest')%(lease_excludes_rivals _ _ _ _ _ _ Tz). destruct Tz as [Rz _ _ _].
    apply (all_leaders _ _ _ _ Rz), is_elected in Hrole, Hj.
    rewrite (Nat.le_antisymm _ _ (Hlatest _ _ Hj) (Hlatest' _ _ Hrole)) in Hj. destruct Hrole, Hj. congruence.
Qed.

End Outcomes.
