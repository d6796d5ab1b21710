(* The changes of a view that preserve the invariant, because actions of the model explain them. No C++ appears here. *)
From Lockstep Require Export Views.

Ltac fields := unfold ballots, with_disks in *; node_fields; view_fields.

(* Evaluates a chain of updates from the inside. Any other order takes exponential time. *)
Ltac flat t :=
  lazymatch t with
  | @set ?R ?T ?field ?setter ?value ?r =>
      let r := flat r in
      let t := eval cbv beta delta [set] in (@set R T field setter value r) in
      eval cbn [term vote role log commit verified round installing outbox granted matched answered reads config
                disk_ballot ballot_queue disk_log log_queue v_id v_options v_term v_vote v_role v_leader v_log
                v_snapshot v_commit v_apply v_applied v_verified v_votes v_peers v_first_own v_proposals v_change
                v_incoming v_halted v_failing v_next_id v_vote_write v_saved_term v_saved_vote v_durable v_issued
                v_writes v_round v_reads v_start v_position v_confirmed v_forwarded v_transfer v_host] in t
  | enter_term _ _ _ => let t := eval cbv beta delta [enter_term set_ballot] in t in flat t
  | _ => t
  end.
Tactic Notation "name" ident(y) constr(t) := let t := flat t in pose (y := t).

(* Shows the invariant for the node y and the entries L. It leaves the parts that do not hold as before. *)
Ltac relink L y C M :=
  lazymatch goal with |- Inv ?v => let v := flat v in change_no_check (Inv v) end;
  exists L, y; split; [first [assumption | split; [reflexivity | try solve [auto]]]|]; [..|constructor;
  [ destruct C; constructor; try assumption; view_fields;
    try lazymatch goal with |- (size covered <= _ <= _ /\ _)%N => try lia end
  | try assumption
  | destruct M; constructor; try assumption; fields
  | try assumption ]].

Section Moves.
Context {founded : Founded} {setting : Setting} {ghost : Ghost}.
Notation founders := (model_config founding).
Notation me := (number self).
Notation Net := (network before).

Lemma Inv_shows v : Inv v -> exists L, shows (v_log v) L.
Proof. intros (L & _ & ? & _). eauto. Qed.

Lemma Inv_at L v : Inv v -> shows (v_log v) L -> exists x, linked L [] x v.
Proof. intros (K & x & HK & ?) <-%(shows_once _ _ _ HK). eauto. Qed.

Lemma Inv_coherent L v : Inv v -> shows (v_log v) L -> coherent self before L v.
Proof. intros H Hlog. now destruct (Inv_at _ _ H Hlog) as [x []]. Qed.

(** * Changes that the model does not see *)

Lemma set_failing v f : Inv v -> (f = false -> forall L, shows (v_log v) L ->
  v_failing v = false \/ (size L <= v_issued v)%N) ->
  Inv v.[v_failing := f].
Proof.
  intros (L & x & Hlog & [C X M W]) Hf. relink L x C M. intros ->. destruct (Hf eq_refl L Hlog); [auto|].
  destruct W. cbn in *. unfold size in *. lia.
Qed.

Lemma set_votes v votes : Inv v ->
  (v_role v = Role_kCandidate -> forall b, In b votes ->
     In b (v_votes v) \/ vote_ok Net (v_id v) (v_term v) (v_saved_term v = v_term v /\ v_saved_vote v = v_vote v) b) ->
  Inv v.[v_votes := votes].
Proof.
  intros (L & x & Hlog & [C X M W]) Hvotes. pose proof C as [[Hid _] _ _ _ _ _ _ Hcandidate]. relink L x C M.
  intros Hrole. destruct (Hcandidate Hrole) as [? Hold]. split; [easy|]. rewrite Forall_forall in *.
  intros b [|Hb]%(Hvotes Hrole); [now apply Hold|]. rewrite Hid in Hb. intros [(? & Hterm & Hvote)|]%Hb;
    [left | now right].
  unfold ballot_now. cbn. now rewrite Hterm, Hvote.
Qed.

Lemma set_leading v peers proposals change : Inv v ->
  (v_role v = Role_kLeader -> Forall (peer_ok before (v_term v)) (v_peers v) ->
    Forall (peer_ok before (v_term v)) peers) ->
  (v_role v = Role_kLeader -> Forall (is_own (v_first_own v)) (v_proposals v) ->
    Forall (is_own (v_first_own v)) proposals) ->
  (v_role v = Role_kLeader -> change_is_own (v_first_own v) (v_change v) -> change_is_own (v_first_own v) change) ->
  (v_role v <> Role_kLeader -> v_peers v = [] -> v_proposals v = [] -> v_change v = None ->
    peers = [] /\ proposals = [] /\ change = None) ->
  Inv v.[v_peers := peers].[v_proposals := proposals].[v_change := change].
Proof. intros (L & x & Hlog & [C X M W]) ? ? ? ?. relink L x C M; tauto. Qed.

Lemma set_leader v leader : Inv v -> (leader <> kNoNode -> led before (v_term v) (number leader)) ->
  Inv v.[v_leader := leader].
Proof. intros (L & x & Hlog & [C X M W]) ?. relink L x C M. auto. Qed.

Lemma forget_verified v : Inv v -> Inv v.[v_verified := 0%N].
Proof. intros (L & x & Hlog & [C X M W]). relink L x C M; try easy; [|lia]. intros H. now apply campaigner_ok in H. Qed.

Lemma not_installing L x v : mirrors self before L x v -> is_installing (v_incoming v) = false ->
  installing x = None /\ install (v_host v) = NoInstallation.
Proof. intros [_ _ _ _ _ _ _ H _] Hidle. unfold installs in H. now rewrite Hidle in H. Qed.

Lemma installs_nothing L inc model i l q : is_installing inc = false -> model = None /\ i = NoInstallation ->
  installs self before L inc model i l q.
Proof. unfold installs. now intros ->. Qed.

Lemma set_incoming v inc : Inv v -> is_installing (v_incoming v) = false -> is_installing inc = false ->
  inc = None \/ v_role v = Role_kFollower /\ (exists K, comes self before (v_term v) (incoming_of inc) K) ->
  Inv v.[v_incoming := inc].
Proof.
  intros (L & x & Hlog & [C X M W]) Hidle%(not_installing _ _ _ M) ? Hinc. relink L x C M; auto using installs_nothing.
  - intros ? _. now destruct Hinc as [->|].
  - intros Hrole. destruct Hinc as [|[]]; [|easy]. now apply campaigner_ok in Hrole.
Qed.

Lemma set_applied v i : Inv v -> (v_applied v <= i <= v_apply v)%N -> Inv v.[v_applied := i].
Proof. intros (L & x & Hlog & [C X M W]) ?. relink L x C M. Qed.

(** * Writes *)

Definition ballot_covered (v : view) := v_saved_term v = v_term v /\ v_saved_vote v = v_vote v \/ v_vote_write v <> 0%N.

Lemma next_id_positive v : Inv v -> (0 < v_next_id v)%N.
Proof. intros (L & x & _ & [_ _ _ W]). apply W. Qed.

(* The writes change, but no entries are added to them. *)
Lemma installs_later L inc model i l q r : installs self before L inc model i l q ->
  (forall w, In w r -> In w q \/ is_ballot w = true) -> forall k, (forall p, i = Installed p -> k = l) ->
  installs self before L inc model i k r.
Proof.
  unfold installs. destruct (is_installing inc); [|easy]. intros (? & t & K & ? & ? & ? & Hhost) Hr k Hk.
  split; [easy|]. exists t, K. do 3 (split; [easy|]). destruct i; cbn in *; rewrite ?Forall_forall,
    ?forallb_forall in *.
  - easy.
  - split; [easy|]. intros w [|]%Hr; [now apply Hhost | auto].
  - rewrite (Hk _ eq_refl). do 3 (split; [easy|]). intros w [|]%Hr; [now apply Hhost | auto].
Qed.

Lemma installed_queue L x v p : mirrors self before L x v -> install (v_host v) = Installed p ->
  forallb is_ballot (queue (v_host v)) = true.
Proof.
  intros [_ _ _ _ _ _ _ H _] Hp. unfold installs in H. rewrite Hp in H.
  destruct (is_installing _); [now destruct H as (_ & ? & ? & _ & _ & _ & _ & _ & _ & ?) | easy].
Qed.

(* Writes that come after an installation leave the log alone. *)
Lemma known_write L x v id w rest parts : mirrors self before L x v -> queue (v_host v) = (id, w) :: rest ->
  let h := v_host v in
  known_drive (install h) (write_partly parts w (disk h)) = write_partly parts w (known_disk h) /\
  forall p, install h = Installed p -> saved_log (write_partly parts w (disk h)) = saved_log (disk h).
Proof.
  intros M Hq h. pose proof (fun p => installed_queue _ _ _ p M) as Hballots. rewrite Hq in Hballots.
  fold h in Hballots.
  destruct parts, w, (install h); try easy; discriminate (Hballots _ eq_refl).
Qed.

Lemma known_abandon L x v kept parts : mirrors self before L x v -> let h := v_host v in
  known_drive (install h) (disk (abandon kept parts h)) = disk (abandon kept parts (with_disk h (known_disk h))) /\
  forall p, install h = Installed p -> saved_log (disk (abandon kept parts h)) = saved_log (disk h).
Proof. intros M h. cbn. destruct kept, (queue h) as [|[]] eqn:Hq; try easy. eapply known_write; eassumption. Qed.

Lemma write_ballot v : Inv v -> Inv v.[v_next_id := (v_next_id v + 1)%N].[v_vote_write := v_next_id v]
  .[v_host := enqueue (v_host v) (v_next_id v) (PutBallot (v_term v) (v_vote v))].
Proof.
  intros (L & x & Hlog & [C X M W]). relink L x C M; [|now apply (put_ballot_ok _ _ _ _ _ _ _ _ _ _ W)].
  eapply installs_later; [eassumption | | easy]. intros w [|[<-|[]]]%in_app_or; auto.
Qed.

Lemma write_entries v L (n : N) f : Inv v -> shows (v_log v) L -> ballot_covered v ->
  is_installing (v_incoming v) = false -> (v_issued v + n <= size L)%N -> (f = false -> v_issued v + n = size L)%N ->
  Inv v.[v_next_id := (v_next_id v + 1)%N].[v_issued := (v_issued v + n)%N].[v_failing := f]
       .[v_writes := v_writes v ++ [mk_PendingLogWrite (v_next_id v) (v_issued v + n) false]]
       .[v_host := enqueue (v_host v) (v_next_id v) (PutEntries (v_issued v) (slice (v_issued v) n L))].
Proof.
  intros H Hlog Hcovered Hidle Hn Hf. destruct (Inv_at _ _ H Hlog) as [x [C X M W]].
  pose proof (not_installing _ _ _ M Hidle). relink L x C M; [now apply installs_nothing|].
  apply (put_entries_ok _ _ _ _ _ _ _ _ _ _ W); [|apply C | cbn; unfold size in Hn; lia].
  destruct Hcovered as [[Hterm Hvote]|]; [left | now right]. cbn. now rewrite Hterm, Hvote.
Qed.

Lemma ballot_done v : Inv v -> v_vote_write v <> 0%N -> is_queued (queue (v_host v)) (v_vote_write v) = false ->
  Inv v.[v_vote_write := 0%N].[v_saved_term := v_term v].[v_saved_vote := v_vote v].
Proof.
  intros (L & x & Hlog & [C X M W]) ? ?. pose proof (candidate_ok _ _ _ _ C) as Hcandidate. relink L x C M.
  - intros [? Hvotes]%Hcandidate. split; [easy|]. each Hvotes. intros b Hb [[]|]%Hb; [left | right]; easy.
  - now apply (ballot_done_ok _ _ _ _ _ _ _ _ _ _ W).
Qed.

Lemma log_write_done v i : Inv v -> (i < size (v_writes v))%N -> let w :=
  element PendingLogWrite_default (v_writes v) i in
  is_queued (queue (v_host v)) (write_id w) = false -> Inv v.[v_writes :=
    replace (v_writes v) i (set_PendingLogWrite_done true w)].
Proof.
  intros (L & x & Hlog & [C X M W]) (past & future & Hwrites & <-)%(split_at PendingLogWrite_default) w ?.
  fold w in Hwrites. clearbody w. rewrite Hwrites, replace_middle. relink L x C M.
  now apply (write_done_ok _ _ _ _ _ _ _ _ _ _ W).
Qed.

Lemma confirm_write v w rest : Inv v -> v_writes v = w :: rest -> PendingLogWrite_done w = true ->
  Inv v.[v_durable := N.max (v_durable v) (write_last w)].[v_writes := rest].
Proof. intros (L & x & Hlog & [C X M W]) ? ?. relink L x C M. now apply (confirm_ok _ _ _ _ _ _ _ _ _ _ W). Qed.

Lemma fail_write v kept parts (failed : N) past future vote_write : Inv v -> (0 < failed)%N ->
  Forall (fun w => failed <= fst w)%N (skipn kept (queue (v_host v))) ->
  v_writes v = past ++ future -> Forall (fun w => write_id w < failed)%N past ->
  vote_write = 0%N \/ vote_write = v_vote_write v /\ (vote_write < failed)%N ->
  let issued := last (map write_last past) (v_durable v) in
  Inv v.[v_writes := past].[v_issued := issued].[v_vote_write := vote_write].[v_failing := true].[v_host :=
    abandon kept parts (v_host v)].
Proof.
  intros (L & x & Hlog & [C X M W]) ? Hdropped ? ? Hvote issued.
  destruct (known_abandon _ _ _ kept parts M) as [Hknown Hkept]. relink L x C M; [easy | | |].
  { eapply incl_Forall; [apply incl_filter | eassumption]. }
  { eapply installs_later; [eassumption | | exact Hkept]. intros w Hw. left. rewrite <- (firstn_skipn kept).
    auto using in_or_app. }
  view_fields. change (install (abandon _ _ _)) with (install (v_host v)). rewrite Hknown.
  apply (fail_ok _ _ _ _ _ _ _ _ _ _ W (with_disk (v_host v) (known_disk (v_host v))) kept parts failed past future);
    auto.
  destruct Hvote as [|[]]; [now left | right]. split; [easy|]. apply not_queued. each Hdropped. cbn. lia.
Qed.

Lemma fail_unknown v kept parts (failed : N) : Inv v -> (v_next_id v <= failed)%N ->
  Forall (fun w => failed <= fst w)%N (skipn kept (queue (v_host v))) -> abandon kept parts (v_host v) = v_host v.
Proof.
  intros (L & x & _ & [_ _ _ [[_ Hids]]]) Hfailed Hdropped. apply (Forall_skipn _ kept) in Hids. unfold abandon.
  pose proof (firstn_skipn kept (queue (v_host v))) as Hqueue.
  destruct (skipn kept _); [|apply Forall_inv in Hids, Hdropped; cbn in Hids; lia]. rewrite app_nil_r in Hqueue.
  destruct (v_host v) as [d q waiting]. unfold with_writes. cbn in *. f_equal; [|easy|].
  - destruct kept; [now rewrite <- Hqueue | easy].
  - clear. induction waiting; cbn; congruence.
Qed.

(** * The model's disk and network catch up *)

Lemma linked_lags L net x v c cq D Q : linked L net x v ->
  lags (applied_entries (v_host v)) (outcomes (v_host v)) x L (ballot_now v) (outbox x) (book_of v)
    (known_disk (v_host v))
    (queue (v_host v)) (held (v_host v)) net c cq D Q -> linked L net (with_disks x c cq D Q) v.
Proof. intros [C _ [] _] []. now constructor. Qed.

Lemma lags_now L net x v : linked L net x v ->
  lags (applied_entries (v_host v)) (outcomes (v_host v)) x L (ballot_now v) (outbox x) (book_of v)
    (known_disk (v_host v))
    (queue (v_host v)) (held (v_host v)) net (disk_ballot x) (ballot_queue x) (disk_log x) (log_queue x).
Proof. intros [_ X _ W]. split; [now rewrite <- with_own_disks | exact W]. Qed.

Lemma durable_in_model L net x v : linked L net x v -> exists y, linked L net y v /\ is_durable y (v_durable v) =
  true /\ verified y = verified x.
Proof.
  intros H. destruct (log_catches_up _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ (lags_now _ _ _ _ H)) as
    (c & cq & D & Q & ? & ?).
  exists (with_disks x c cq D Q). auto using linked_lags.
Qed.

Lemma transmit L net x v m : linked L net x v -> In m (outbox x) ->
  sure (known_disk (v_host v)) (queue (v_host v)) 0 (stamped (awaits m)) ->
  exists y, linked L (m :: net) y v /\ granted y = granted x.
Proof.
  intros H Hm Hsure. destruct (ballots_catch_up _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ (lags_now _ _ _ _ H) Hsure) as
    (c & cq & Hlags & ?).
  apply (linked_lags _ _ _ _ _ _ _ _ H) in Hlags as [C X M W]. exists (with_disks x c cq (disk_log x) (log_queue x)).
  split; [|easy]. constructor; auto using becomes_transmitting.
Qed.

Lemma create L net x v b : linked L net x v -> may_send all_guards x b = Ok tt ->
  linked L net x.[outbox := Build_message me (term x) b :: outbox x] v.
Proof.
  intros [C X [] W] Hb. constructor; [easy | now apply becomes_sending | now constructor | now apply longer_outbox_ok].
Qed.

Lemma count_ack L net x v j i : linked L net x v -> i = 0 \/ In (Build_message j (v_term v) (Ack i)) (net ++ Net) ->
  exists y, linked L net y v /\ i <= lookup 0 (matched y) j /\ forall k, lookup 0 (matched x) k <= lookup 0
    (matched y) k.
Proof.
  intros H [->|Hack]; [exists x; auto with arith|]. destruct H as [C X M W].
  exists x.[matched := Model.advance (matched x) j i].
  rewrite <- (same_term _ _ _ _ _ M) in Hack. split; [|node_fields; unfold Model.advance; split; [|intros k];
    rewrite lookup_update].
  - destruct M. constructor; [easy | now apply (becomes_receiving _ _ _ _ _ _ _ X Hack) | now constructor | exact W].
  - rewrite Nat.eqb_refl. lia.
  - destruct (Nat.eqb_spec j k); subst; lia.
Qed.

Lemma linked_Inv L net x v : linked L net x v -> shows (v_log v) L -> Inv v.
Proof.
  intros [C X M W] ?. exists L, x. split; [easy|]. constructor; auto. eapply becomes_fewer; [exact X | easy].
Qed.

(** * Messages *)

(* The leader of this follower's term has the entries K, which are committed. *)
Definition is_offered (v : view) K := v_role v = Role_kFollower /\ is_installing (v_incoming v) = false /\
  settled before (v_term v) (lift K) /\ exists j, led before (v_term v) j.

Lemma settled_in_log L net x v t K : linked L net x v -> settled before t (lift K) -> length K <= v_commit v ->
  holds (lift L) (size K) (term_of K) = true.
Proof.
  intros [_ X [_ _ _ Hlog Hcommit] _] HK ?. apply holds_position. rewrite <- Hlog.
  apply (proj1 (becomes_settled _ _ _ _ _ _ X HK)). rewrite lift_length. lia.
Qed.

Lemma trust L x v K : linked L [] x v -> is_offered v K -> holds (lift L) (size K) (term_of K) = true ->
  exists y, linked L [] y v.[v_commit := N.max (v_commit v) (size K)] /\ length K <= verified y.
Proof.
  intros [C X M W] (Hrole & [Hidle _]%(not_installing _ _ _ M) & HK & j & Hled) Hholds.
  pose proof M as [Hterm _ _ Hlog].
  rewrite <- Hterm in HK, Hled. rewrite size_length, term_of_lift, <- Hlog, <- lift_last_index in Hholds.
  destruct (becomes_trusting _ _ _ _ _ X HK Hidle Hholds) as (i & Y & ->%(fun H => H j Hled)).
  rewrite lift_last_index in Y.
  eexists. split; [constructor; [destruct C; constructor; try assumption | exact Y | destruct M; constructor
    | exact W]|].
  all: fields; try assumption; rewrite ?Hrole; try easy; unfold size in *; lia.
Qed.

(* The node may create this message of the model. *)
Definition may_say L (v : view) (b : body) :=
  match b with
  | Model.RequestVote i t => i = length L /\ t = last_term (lift L)
  | Model.Vote c => model_vote (v_vote v) = Some c
  | Model.AppendEntries i t new c => v_role v = Role_kLeader /\ c <= v_commit v /\ holds (lift L) i t = true /\
      exists n, i + n <= length L /\ new = lift_after i (slice i n L)
  | Model.InstallSnapshot k => v_role v = Role_kLeader /\ exists n, n <= length covered /\ k = lift (firstn n L)
  | Ack i => i <= v_durable v /\ (i <= v_verified v \/ i <= v_commit v /\ exists K, length K = i /\ is_offered v K)
  | HeartbeatAck r => r = 0 \/ v_role v = Role_kFollower /\
      exists from c, c <= v_commit v /\ In (Build_message from (v_term v) (Model.Heartbeat (number (v_id v)) c r)) Net
  | Model.Heartbeat j c r => v_role v = Role_kLeader /\ c <= v_commit v /\ r <= v_round v /\
      exists i, c <= i /\ (i = 0 \/ In (Build_message j (v_term v) (Ack i)) Net)
  | _ => False
  end.

Definition sendable (v : view) dest (body : MessageBody) := forall L, shows (v_log v) L -> Forall good_entry L ->
  exists K, well_made K (v_term v) body /\ is_informed before (mk_Message (v_id v) dest (v_term v) body) /\
    may_say L v (model_body K dest body).

Lemma model_may_say L x v b : linked L [] x v -> fits L -> may_say L v b -> exists y, linked L [] y v /\
  may_send all_guards y b = Ok tt.
Proof.
  intros H HL%fits_bounds Hb. destruct b as [i t|c|i t new c|k|i|j c r|r|]; cbn [may_say] in Hb; try easy.
  - exists x. split; [easy|]. allow. destruct Hb as [-> ->].
    now rewrite (same_log _ _ _ _ _ (is_mirrored _ _ _ _ H)), lift_last_index, !Nat.eqb_refl.
  - exists x. split; [easy|]. allow. apply equal_true. now rewrite (same_vote _ _ _ _ _ (is_mirrored _ _ _ _ H)).
  - exists x. split; [easy|].
    destruct H as [_ _ [_ _ Hrole Hlog Hcommit] _], Hb as (Hleader & Hc & Hholds & n & Hn & ->).
    allow; [now rewrite Hrole, Hleader | | apply Nat.leb_le; lia].
    rewrite Hlog, Hholds, lift_length, slice_length, lift_last_index, up_to_lift, firstn_add, lift_app,
      firstn_length_le by lia.
    rewrite (proj2 (Nat.leb_le _ _) Hn), andb_true_r. apply equal_true. fold (slice i n L). cbn [Nat.add].
    rewrite firstn_app, firstn_all2, lift_length, slice_length, Nat.sub_diag by (rewrite ?lift_length, ?slice_length;
      lia). apply app_nil_r.
  - exists x. split; [easy|]. destruct H as [C _ [_ _ Hrole Hlog Hcommit] _], Hb as (Hleader & n & Hn & ->).
    pose proof (applied_bounds _ _ _ _ C). allow; rewrite ?lift_last_index, ?firstn_length_le by lia.
    + now rewrite Hrole, Hleader.
    + apply equal_true. now rewrite Hlog, up_to_lift.
    + apply Nat.leb_le. unfold size in *. lia.
  - assert (exists y, linked L [] y v /\ i <= verified y) as (y & Hy & Hi).
    { destruct Hb as [_ [|(Hi & K & <- & HK)]]; [exists x; split; [easy | destruct H as [_ _ [] _]; lia]|].
      destruct (trust _ _ _ _ H HK) as (y & Hy & ?); [eapply settled_in_log; [exact H | apply HK | easy]|].
      exists y. rewrite N.max_l in Hy by (unfold size; lia). now destruct v. }
    destruct (durable_in_model _ _ _ _ Hy) as (z & Hz & Hdurable & Hsame). exists z. split; [easy|].
    allow; [apply Nat.leb_le; lia | now apply (above_lower i (v_durable v))].
  - destruct Hb as (Hleader & Hc & ? & i & Hi & Hack). destruct (count_ack _ _ _ _ j i H Hack) as (y & Hy & ? & _).
    exists y. split; [easy|]. destruct Hy as [_ _ [_ _ Hrole _ ? _ _ _ Hround] _]. rewrite Hleader in Hrole, Hround.
    specialize (Hround ltac:(easy)). allow; [now rewrite Hrole | apply Nat.leb_le; lia..].
  - destruct Hb as [->|(Hrole & from & c & Hc & Hm)]; [now exists x|]. destruct H as [C X M W].
    rewrite <- (same_term _ _ _ _ _ M), (proj1 (id_is_self _ _ _ _ C)) in Hm.
    name y (x.[role := Follower].[commit := max (commit x) c].[round := max (round x) r]).
    apply (becomes_receiving _ _ _ _ [] _ y) with (2 := Hm) in X; [|allow; apply Nat.eqb_refl].
    exists y. split; [|allow; apply Nat.leb_le; cbn; lia]. constructor; [easy | easy | | exact W].
    destruct M. constructor; try assumption; rewrite ?Hrole; try easy. cbn. lia.
Qed.

Lemma send v dest body after : Inv v -> sendable v dest body ->
  after = 0%N /\ v_saved_term v = v_term v /\ v_saved_vote v = v_vote v \/ after = v_vote_write v /\ after <> 0%N ->
  let h := v_host v in
  Inv v.[v_host := with_writes h (disk h) (queue h) ((after, mk_Message (v_id v) dest (v_term v) body) :: held h)].
Proof.
  intros (L & x & Hlog & H) Hbody Hafter h. pose proof (is_coherent _ _ _ _ H) as [[Hid Hself] _ Hgood].
  destruct (Hbody L Hlog Hgood) as (K & Hmade & ? & Hsay).
  destruct (model_may_say _ _ _ _ H (proj2 Hlog) Hsay) as (y & Hy & Hb). apply (create _ _ _ _ _ Hy) in Hb as [C X M W].
  lazymatch type of X with becomes _ _ _ ?z => relink L z C M end; [now constructor|].
  apply (hold_ok _ _ _ _ _ _ _ _ _ _ W).
  - destruct Hafter as [(? & Hterm & Hvote)|]; [left | now right]. cbn. now rewrite Hterm, Hvote.
  - unfold explained. cbn [Message_source Message_dest Message_term Message_body]. rewrite Hid. split; [easy|].
    exists K. split; [easy|]. rewrite (same_term _ _ _ _ _ (is_mirrored _ _ _ _ Hy)). split; [now left|].
    unfold awaits, stamp. cbn [message_term Model.content ballot_now ballot_term ballot_vote].
    destruct (model_body _ _ _); try lia. cbn in Hsay. now rewrite Hsay.
Qed.

(** * Terms, votes and roles *)

Lemma stamp_later (t u : N) a b : (t < u)%N -> stamp (Build_ballot t a) <= stamp (Build_ballot u b).
Proof. unfold stamp. cbn [ballot_term ballot_vote]. pose proof (has_voted_bound a). lia. Qed.

Lemma step_down v role leader votes first : Inv v ->
  role = Role_kFollower /\ leader = kNoNode \/ role = Role_kPreCandidate /\ leader = v_leader v /\
    v_role v <> Role_kLeader /\ is_configured (v_log v) /\ v_verified v = 0%N /\ v_incoming v = None ->
  Inv v.[v_role := role].[v_leader := leader].[v_votes := votes].[v_peers := []].[v_first_own := first]
       .[v_proposals := []].[v_change := None].[v_round := 0%N].[v_reads := []].
Proof.
  intros (L & x & Hlog & [C X M W]) Hrole. apply (becomes_after _ _ StepDown _ _ x.[Model.role := Follower]) in X;
    [|easy].
  rewrite (proj1 Hlog) in Hrole. relink L x.[Model.role := Follower] C M; destruct Hrole as [[-> ->]|(-> & -> & ?)];
    try easy.
  intros _. now apply leader_known.
Qed.

Lemma raise_term v t inc : Inv v -> v_role v = Role_kFollower -> v_leader v = kNoNode -> (v_term v < t)%N ->
  inc = (if is_installing (v_incoming v) then v_incoming v else None) ->
  Inv v.[v_term := t].[v_vote := kNoNode].[v_vote_write := 0%N].[v_verified := 0%N].[v_incoming := inc].
Proof.
  intros (L & x & Hlog & [C X M W]) Hrole Hleader Ht ->. name y (enter_term x t None).
  apply (becomes_after _ _ (Model.UpdateTerm t) _ _ y) in X.
  - pose proof (not_installing _ _ _ M). pose proof (reads_pend _ _ _ _ C) as Hreads. rewrite Hrole in Hreads.
    relink L y C M; rewrite ?Hrole; try easy.
    + destruct (is_installing (v_incoming v)) eqn:?; intros ? ?; easy || congruence.
    + destruct (is_installing (v_incoming v)); auto using installs_nothing.
    + apply (new_ballot_ok _ _ _ _ _ _ _ _ _ _ W). now apply stamp_later.
  - intros. allow. apply Nat.ltb_lt. destruct M. lia.
Qed.

Lemma campaign v : Inv v -> v_role v <> Role_kLeader -> is_configured (v_log v) -> v_verified v = 0%N ->
  v_incoming v = None ->
  Inv v.[v_leader := kNoNode].[v_term := (v_term v + 1)%N].[v_vote := v_id v].[v_vote_write := 0%N].[v_role :=
    Role_kCandidate].[v_votes :=
    []].
Proof.
  intros (L & x & Hlog & [C X M W]) Hrole Hconfigured Hverified Hnone. destruct (id_is_self _ _ _ _ C) as [-> Hself].
  name y ((enter_term x (v_term v + 1)%N (model_vote self)).[role := Candidate].[installing := None]).
  apply (becomes_after _ _ Campaign _ _ y) in X.
  - rewrite (proj1 Hlog) in Hconfigured. destruct (not_installing _ _ _ M); [now rewrite Hnone|].
    assert (v_round v = 0%N /\ v_reads v = []) as [] by (pose proof (reads_pend _ _ _ _ C); now destruct (v_role v)).
    relink L y C M; unfold y; fields; rewrite ?Hnone; try easy; try lia; auto.
    apply (new_ballot_ok _ _ _ _ _ _ _ _ _ _ W). apply stamp_later. cbn. lia.
  - intros. unfold y. cbn [node_step]. rewrite model_vote_some, (same_term _ _ _ _ _ M) by easy.
    now rewrite N2Nat.inj_add.
Qed.

Lemma grant v L source (p : LogPosition) : Inv v -> shows (v_log v) L -> v_vote v = kNoNode ->
  source <> kNoNode ->
  v_role v <> Role_kCandidate -> not_ahead (lift L) (LogPosition_term p) (LogPosition_index p) ->
  In (Build_message (number source) (v_term v) (Model.RequestVote (LogPosition_index p) (LogPosition_term p))) Net ->
  Inv v.[v_vote := source].[v_vote_write := 0%N].
Proof.
  intros H Hlog Hnone Hsource Hrole Hahead Hm. destruct (Inv_at _ _ H Hlog) as [x [C X M W]].
  pose proof M as [Hterm Hvote _ Hentries]. rewrite <- Hterm in Hm.
  set (y := set_ballot x (v_term v) (model_vote source)).
  apply (becomes_receiving _ _ _ _ [] _ y) with (2 := Hm) in X.
  - relink L y C M; try easy. apply (new_ballot_ok _ _ _ _ _ _ _ _ _ _ W). unfold stamp, ballot_now. cbn.
    rewrite Hnone. cbn. lia.
  - allow; [apply equal_true; now rewrite Hvote, Hnone | | unfold y; now rewrite model_vote_some, Hterm].
    unfold not_ahead in Hahead. rewrite lift_length in Hahead.
    now rewrite Hentries, lift_last_index, orb_true_iff, andb_true_iff, Nat.ltb_lt, Nat.eqb_eq, Nat.leb_le.
Qed.

End Moves.
