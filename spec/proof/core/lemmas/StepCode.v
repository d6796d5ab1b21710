(* The specifications of Step and Start, and of the functions that hear from the disk. *)
From Lockstep Require Export SnapshotCode.

(* A follower that knows its leader forwards a read, and uses up a position. *)
Definition forwards (x : State) (e : Event) :=
  match e with
  | Event_Read _ => negb (Role_eqb (State_role x) Role_kLeader) && negb (NodeId_eqb (State_leader x) kNoNode)
  | _ => false
  end.
Definition advanced (x : State) (e : Event) :=
  set_State_next_read_position (if forwards x e then State_next_read_position x + 1 else State_next_read_position x) x.

(* The answers that the request can get are allowed. Nothing is claimed about a read by lease. *)
Definition may_ask {founded : Founded} (may_answer : N -> nat -> Prop) (s : state) (e : Event) :=
  match e with
  | Event_Read r => is_due s (may_answer (input_Read_request_id r)) (fun _ => True) /\
      (input_Read_mode r = input_ReadMode_kLease -> forall i, may_answer (input_Read_request_id r) i)
  | Event_TransferLeadership r => may_answer (input_TransferLeadership_request_id r) 0
  | _ => True
  end.
Definition is_noted {requests : Requests} (x : State) (e : Event) := forall r, e = Event_Read r ->
  forwards x e = true ->
  forwarded_as (State_id x) (State_start x) (State_next_read_position x) (input_Read_request_id r).

Section Code.
Context {founded : Founded} {setting : Setting} {ghost : Ghost}.
Notation Net := (network before).

#[export] Instance append_entries_spec : Spec ReceiveAppendEntries
  (forall c m r, Inv (view_of c) -> from_leader c m -> offers (v_term (view_of c)) m r ->
   post (ReceiveAppendEntries c m r) sound).
Proof.
  start. run; log_fields; try match goal with H : is_installing _ = false |- _ => rewrite H in * end.
  all: rewrite ?andb_false_r, ?log_size in * by auto; try restore.
  all: try (rewrite (N.min_l (N.min _ _)) in * by lia; first [restore | lia]).
  all: know Inv_applied as Hbase;
    match goal with H : offers _ _ _ |- _ => destruct (request_agrees _ _ _ _ _ _ _ Hinv ltac:(show_log) (proj2 H))
      as [Hfirst Hlater] end.
  all: cbn [v_commit] in Hfirst, Hlater; try (apply Hfirst; lia).
  all: try match goal with H : _ && _ = false |- _ => rewrite Hfirst, (proj2 (N.leb_le _ _)) in H by lia;
    discriminate H end.
  all: match goal with H : (base - _ - 1 < _)%N |- _ => apply carried_at, Hlater in H;
    [rename H into Hterm | lia..] end.
  all: replace (S _) with (N.to_nat base) in Hterm by lia; apply holds_lift in Hterm as [_ Hterm]; cbn [meta] in Hterm.
  all: rewrite <- fits_first, <- term_of_lift in Hterm by auto using base_covered; lia.
Qed.

#[export] Instance acknowledge_durable_spec : Spec AcknowledgeDurable
  (forall c, Inv (view_of c) -> post (AcknowledgeDurable c) (stays quiet c)).
Proof. start. run. lia. Qed.

#[export] Instance advance_durable_spec : Spec AdvanceDurableIndex (forall c, Inv (view_of c) ->
  post (AdvanceDurableIndex c) sound).
Proof.
  start. run. pose proof Hinv as Hfirst. revert Hfirst.
  lazymatch goal with |- Inv ?v -> _ => change (Inv v) with (id (Inv v)); intros Hfirst;
    loop (fun s : N * N => Inv v.[v_durable := snd s].[v_writes := drop (fst s) (v_writes v)]) end.
  all: try exact Hfirst.
  all: try (replace (Z.to_N _) with n in * by lia; cbn [take N.to_nat firstn app]; subst; restore).
  match goal with H : (?i < size _)%N |- _ => apply (element_exists PendingLogWrite_default), skipn_next in H end.
  move confirm_write; [|eassumption..]. unfold drop. now replace (N.to_nat (n + 1)) with (S n) by lia.
Qed.

#[export] Instance write_done_spec : Spec WriteDone (forall c id, Inv (view_of c) ->
  is_queued (queue (v_host (view_of c))) id = false -> post (WriteDone c id) sound).
Proof.
  start. run; try (subst; move ballot_done; restore). inert_loop.
  match goal with H : indexes _ = _ |- _ => apply indexes_middle in H as [_ H] end.
  eapply log_write_done in Hinv; [exact Hinv | eassumption | normalize_goal; same_host; congruence].
Qed.

(* The host h has abandoned some of its writes from [id] on, and is now z. *)
Definition has_failed (id : N) (h z : host) := exists kept parts,
  z = abandon kept parts h /\ (0 < id)%N /\ Forall (fun w => id <= fst w)%N (skipn kept (queue h)).

Lemma write_failed_spec c id h : Inv (view_of c).[v_host := h] -> has_failed id h (v_host (view_of c)) ->
  post (WriteFailed c id) sound.
Proof.
  revert c. start. match goal with H : has_failed _ _ _ |- _ =>
    destruct H as (kept & parts & Hhost & Hid & Hdropped) end.
  know Inv_bounds as Hbounds. pose proof (fail_unknown _ kept parts id Hinv) as Hunknown. normalize Hunknown.
  with_Inv ltac:(fun H => lazymatch type of H with Inv ?v => let ws := normal (v_writes v) in
    destruct (find_if_splits ws (fun w => id <=? write_id w)%N) as (past & future & -> & Hposition & Hpast & _) end).
  assert (Hfailed := fun vote => fail_write _ kept parts id past future vote Hinv Hid Hdropped eq_refl
    (Forall_impl _ (fun w => proj1 (N.leb_gt _ _)) Hpast)).
  cbv zeta in Hfailed. normalize Hfailed.
  assert (Hrest : drop (size (past ++ future)) (past ++ future) = []) by (unfold drop;
    now rewrite size_length, skipn_all).
  assert (Hlast : forall d, is_empty past = false -> write_last (element PendingLogWrite_default past (size past - 1)) =
    last (map write_last past) d).
  { destruct past as [|w past _] using rev_ind; [easy|]. intros.
    rewrite (element_last _ w), map_app by now destruct past. cbn [map]. now rewrite !last_last. }
  run; rewrite ?Hposition, ?take_app, ?Hrest, ?app_nil_r in *.
  { match goal with H : _ || _ = true |- _ => apply orb_prop in H as [H|H]; absorb H; [lia|] end. now rewrite Hunknown.
    }
  all: try (rewrite (Hlast Storage_durable_index) in * by assumption).
  all: try match goal with H : is_empty _ = true |- _ => destruct past; [|discriminate H] end.
  all: clear Hinv; lazymatch goal with |- Inv ?w => let vote := normal (v_vote_write w) in
    pose proof (Hfailed vote ltac:(lia)) as Hinv end.
  all: first [exact Hinv | eapply set_failing in Hinv; [exact Hinv | normalize_goal;
    same_log; now right]].
Qed.

Ltac message_fields :=
  cbv beta iota delta [Message_source Message_dest Message_term Message_body get_MessageBody_RequestVote
    get_MessageBody_RequestVoteReply get_MessageBody_AppendEntries get_MessageBody_Heartbeat
      get_MessageBody_InstallSnapshot
    get_MessageBody_ReadRequest].

#[export] Instance read_request_spec : Spec ReceiveReadRequest (forall c m r, Inv (view_of c) ->
  Message_source m <> v_id (view_of c) -> is_due before (may_reply (Message_source m) r) (fun _ => True) ->
  post (ReceiveReadRequest c m r) sound).
Proof.
  start. run. loop (fun _ : unit => True).
  lazymatch goal with |- Inv ?w => let id := normal (v_id w) in let t := normal (v_term w) in
    lazymatch w with context [_ ++ [?r]] => assert (read_ok id before t r) end end; [|restore].
  apply new_read_ok. unfold may_get. cbn. now rewrite (proj2 (NodeId_eqb_neq _ _)).
Qed.

#[export] Instance read_reply_spec : Spec ReceiveReadReply (forall c r, Inv (view_of c) ->
  (ReadReply_accepted r = true ->
   may_reply (v_id (view_of c)) (mk_ReadRequest (ReadReply_start r) (ReadReply_position r)) (ReadReply_read_index r)) ->
  post (ReceiveReadReply c r) sound).
Proof.
  start. know Inv_answers as Hall. destruct Hall as (_ & Hall & _). run.
  lazymatch goal with |- context [_ ++ [?r]] => assert (confirmed_ok r); [|restore] end.
  match goal with H : (find_if _ _ < _)%N |- _ =>
    apply (find_if_finds ForwardedRead_default), find_some in
      H as [[Hread _]%(proj1 (Forall_forall _ _) Hall) Hsame%N.eqb_eq] end.
  match goal with H : _ -> may_reply _ _ _ |- _ => destruct H as (id & Hid & ?); [easy|] end. cbn in Hid.
  rewrite Hsame in Hread. subst. unfold confirmed_ok. cbn. now rewrite (forwarded_once _ _ _ _ _ Hread Hid).
Qed.

#[export] Instance receive_spec : Spec Core.Receive (forall c m, Inv (view_of c) ->
  explained m (fun a => In a Net) -> is_informed before m -> post (Core.Receive c m) sound).
Proof.
  intros c [source dest t body] H (Hsource & K & Hmade & Hsent) Hinformed.
  unfold is_informed in Hinformed. cbn [Message_source Message_dest Message_term Message_body] in *.
  pose proof (sender_has_term _ _ before_regular _ _ _ Hsent : heard before t source) as Hheard.
  pose proof (sender_led _ _ before_regular _ _ _ Hsent) as Hled.
  assert (Hself : v_id (view_of c) = self) by (destruct (Inv_facts _ H) as (? & _ & C); apply C).
  revert c Hself H. destruct body as [r|r|r|r|r|r|r|r|r|r|r]; cbn [model_body well_made commit_in] in *.
  7: pose proof ((fun c m r => install_snapshot_spec c m r K) : Spec ReceiveInstallSnapshot _).
  7: pose proof (snapshot_settled _ _ before_regular _ _ _ Hsent); destruct Hmade.
  all: start; cbv beta delta [ReceiveStale]; message_fields; run.
  all: unfold asks_for_vote, answers, offers, is_from_leader, brings, has_replied; cbn [content Message_source] in *.
  all: try match goal with H : (?t <= ?u)%N, H' : (?u <= ?t)%N |- _ => assert (u = t) by lia; subst u end.
  all: repeat lazymatch goal with |- _ /\ _ => split end; try assumption; try (now apply Hled); intros.
  all: repeat match goal with H : _ = true |- _ => rewrite H in Hsent | H : _ = false |- _ => rewrite H in Hsent end.
  all: try specialize (Hmade ltac:(assumption)); cbn [andb negb] in *; subst; auto; try congruence; try lia.
Qed.

(* The host that was h before the input may give this input. *)
Definition may_come (h : host) (e : Event) :=
  match e with
  | Event_WriteFailed f => has_failed (input_WriteFailed_write_id f) h (host_after [])
  | Event_SnapshotInstalled r => has_ended r h (host_after [])
  | _ => h = host_after [] /\
      match e with
      | Event_Receive r => explained (input_Receive_message r) (fun a => In a Net) /\
          is_informed before (input_Receive_message r)
      | Event_WriteDone d => is_queued (queue (host_after [])) (input_WriteDone_write_id d) = false
      | _ => True
      end
  end.

#[export] Instance heartbeat_timeout_spec : Spec HeartbeatTimeout (forall c, Inv (view_of c) ->
  post (HeartbeatTimeout c) sound).
Proof. start. run. Qed.

Lemma read_spec c r : let x := Context_state c in Inv (view_with (advanced x (Event_Read r)) (v_host (view_of c))) ->
  may_ask may_answer before (Event_Read r) -> is_noted x (Event_Read r) -> post (Read c r) sound.
Proof.
  cbv zeta. unfold is_noted, advanced, may_ask, forwards. revert c. start.
  match goal with H : forall _, Event_Read _ = _ -> _ |- _ => specialize (H _ eq_refl); rename H into Hnoted end.
  destruct (Role_eqb State_role Role_kLeader) eqn:Hrole, (NodeId_eqb State_leader kNoNode) eqn:Hleader;
    cbn [negb andb] in Hinv, Hnoted;
    absorb Hrole; absorb Hleader; run; try congruence.
  all: try lazymatch goal with
       | |- context [_ ++ [mk_ConfirmedRead ?id ?i ?t]] =>
           assert (confirmed_ok (mk_ConfirmedRead id i t)) by (unfold confirmed_ok; destruct r as [? []]; cbn in *;
             easy || auto)
       | |- context [_ ++ [mk_PendingRead ?id ?n ?f _ _]] =>
           assert (read_ok n before State_current_term (mk_PendingRead id n f 0 0))
             by (apply new_read_ok; unfold may_get; cbn; now rewrite (proj2 (NodeId_eqb_eq _ _)))
       | |- context [_ ++ [?r]] => assert (Hnew : forwarded_ok State_id before State_start r) by (split; auto)
       end.
   all: try restore.
  lazymatch goal with |- sendable ?v _ _ => exact (request_sendable v _ _ Hnew) end.
Qed.

#[export] Instance transfer_spec : Spec TransferLeadership (forall c r, Inv (view_of c) ->
  may_answer (input_TransferLeadership_request_id r) 0 -> post (TransferLeadership c r) sound).
Proof.
  start. run; try discriminate. lazymatch goal with |- context [Some ?t] => assert (transfer_ok (Some t)) by easy end.
  restore.
Qed.

End Code.

Lemma step_preserves {founded : Founded} {setting : Setting} (old : Ghost) x input h :
  let e := Input_event input in Inv (view_with (advanced x e) h) -> may_ask may_answer before e -> is_noted x e ->
  may_come h e -> post (Step x input (mk_EffectSink [])) (fun r =>
    exists ghost : Ghost, Inv (view_with (fst r) (host_after (EffectSink_effects_ (snd r))))).
Proof.
  cbv zeta. intros H Hask Hnoted. assert (Hhalted : State_halted x = false) by (destruct (Inv_facts _ H) as (? & _ & C);
    apply C).
  pose proof ((fun c id => write_failed_spec c id h) : Spec WriteFailed _) as Hspec.
  destruct input as [e now]. cbn [Input_event] in *. revert x Hhalted H Hnoted. open. assume. intros H Hnoted Hevent.
  cbv beta iota delta [Step Input_event Input_now].
  repeat lazymatch goal with |- wp (match e with _ => _ end) _ => fail | _ => step end.
  apply post_weaken with (P := fun z => exists ghost : Ghost, Inv (view_of z)).
  - destruct e; cbv [may_come] in Hevent; absorb Hevent.
    all: try lazymatch goal with |- context [Act_visit_input_Read] =>
      apply post_weaken with (P := sound); [|eauto]; repeat apply post_bind;
      (eapply post_weaken; [apply read_spec; assumption | easy]) end.
    all: cbv beta iota delta [advanced forwards may_ask] in H, Hask; normalize H; absorb H.
    all: lazymatch goal with
         | |- context [Act_visit_input_SnapshotTaken] =>
             pose proof (taken_spec old : Spec SnapshotTaken _); run
         | |- context [Act_visit_input_SnapshotInstalled] =>
             pose proof ((fun c r => installed_spec old c r h) : Spec SnapshotInstalled _); run
         | _ => apply post_weaken with (P := sound); [run | eauto]
         end.
  - clear. intros z [ghost H].
    apply post_weaken with (P := fun r => Inv (view_with (fst r) (host_after (Core.EffectSink_effects_ (snd r)))));
      [|eauto].
    revert z H. open. assume. run.
Qed.
