(* The specifications of Step and Start, and of the functions that hear from the disk. *)
From Lockstep Require Export FollowingCode.

Section Code.
Context {setting : Setting}.
Notation Net := (network before).

#[export] Instance append_entries_spec : Spec ReceiveAppendEntries
  (forall c m r, Inv (view_of c) -> offers (v_term (view_of c)) m r -> post (ReceiveAppendEntries c m r) sound).
Proof.
  start. run; log_fields; try (cbn in *; lia); rewrite ?size_map in *.
  all: try (rewrite (N.min_l (N.min _ _)) in * by lia; first [restore | lia]).
  all: try congruence.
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
    intros _ ? ? [_ <-]%plain_log_injective; now right]].
Qed.

Definition is_chunk (m : Message) := match Message_body m with MessageBody_InstallSnapshot _ => True | _ => False end.

Ltac message_fields :=
  cbv beta iota delta [Message_source Message_dest Message_term Message_body get_MessageBody_RequestVote
    get_MessageBody_RequestVoteReply get_MessageBody_AppendEntries get_MessageBody_Heartbeat
      get_MessageBody_InstallSnapshot
    get_MessageBody_ReadRequest].

#[export] Instance read_request_spec : Spec ReceiveReadRequest (forall c m r, Inv (view_of c) ->
  post (ReceiveReadRequest c m r) sound).
Proof. start. run. loop (fun _ : unit => True). Qed.

#[export] Instance receive_spec : Spec Core.Receive (forall c m, Inv (view_of c) ->
  explained m (fun a => In a Net) -> ~ is_chunk m -> post (Core.Receive c m) sound).
Proof.
  intros c [source dest t body] H (Hsource & Hmade & Hsent) Hchunk.
  cbn [Message_source Message_dest Message_term Message_body] in *.
  revert c H. destruct body as [r|r|r|r|r|r|r|r|r|r|r]; [..|now destruct Hchunk| | | |].
  all: start; cbv beta delta [ReceiveStale]; message_fields; run.
  all: unfold asks_for_vote, acknowledges, offers; cbn [model_body well_made content Message_source] in *.
  all: try (split; [assumption|]); intros; repeat match goal with H : _ = true |- _ => rewrite H in Hsent | H :
    _ = false |- _ => rewrite H in Hsent end.
  all: try specialize (Hsent _ eq_refl); try specialize (Hmade ltac:(assumption)); try congruence.
  all: match goal with |- In (Build_message _ (N.to_nat ?u) _) _ => replace u with t by lia; congruence end.
Qed.

(* The host that was h before the input may give this input. *)
Definition may_come (h : host) (e : Event) :=
  match e with
  | Event_WriteFailed f => has_failed (input_WriteFailed_write_id f) h (host_after [])
  | _ => h = host_after [] /\
      match e with
      | Event_Receive r => explained (input_Receive_message r) (fun a => In a Net) /\
        ~ is_chunk (input_Receive_message r)
      | Event_WriteDone d => is_queued (queue (host_after [])) (input_WriteDone_write_id d) = false
      | Event_SnapshotTaken _ => False
      | _ => True
      end
  end.

#[export] Instance heartbeat_timeout_spec : Spec HeartbeatTimeout (forall c, Inv (view_of c) ->
  post (HeartbeatTimeout c) sound).
Proof. start. run. Qed.

#[export] Instance read_spec : Spec Read (forall c r, Inv (view_of c) -> post (Read c r) sound).
Proof. start. run. Qed.

#[export] Instance transfer_spec : Spec TransferLeadership (forall c r, Inv (view_of c) ->
  post (TransferLeadership c r) sound).
Proof. start. run. Qed.

Lemma step_preserves x input h : Inv (view_with x h) -> stopped h = false -> may_come h (Input_event input) ->
  post (Step x input (mk_EffectSink [])) (fun r => Inv (view_with (fst r) (host_after (EffectSink_effects_ (snd r))))).
Proof.
  intros H Hrunning. assert (Hhalted : State_halted x = false).
  { destruct (Inv_facts _ H) as (? & ? & _ & [_ _ _ _ Hhalt]). cbn in Hhalt.
    destruct (State_halted x); intuition congruence. }
  pose proof ((fun c id => write_failed_spec c id h) : Spec WriteFailed _) as Hspec. clear Hrunning.
  destruct input as [e now]. revert x H Hhalted. open. do 2 assume. cbn [Input_event]. intros Hevent.
  cbv beta iota delta [Step Input_event Input_now].
  repeat lazymatch goal with |- wp (match e with _ => _ end) _ => fail | _ => step end.
  apply post_weaken with (P := sound); [destruct e; cbv [may_come] in Hevent; absorb Hevent | open; assume]; run.
Qed.

End Code.

Definition started (n : NodeId) (d : drive) (h : host) o L :=
  View n (saved_term d) (saved_vote d) Role_kFollower (plain_log o L) 0 0 [] [] 0 [] None None false false 1 0
    (saved_term d) (saved_vote d) (size L) (size L) [] h.

Lemma start_spec n options token t v o L base bytes :
  let d := Build_drive t v (Build_full_log o L) (Build_full_log o []) in
  post (Start n options token (durable_state d base bytes) (mk_EffectSink [])) (fun r => forall x, fst r = Some x ->
    n <> kNoNode /\ (forall h, view_with x h = started n d h o L) /\ forall h,
      fold_left perform (EffectSink_effects_ (snd r)) h = h).
Proof.
  intros d. replace (durable_state d base bytes) with
    (mk_DurableState t v (mk_Snapshot (mk_LogPosition 0 0) (mk_ConfigurationEntry 0 o) bytes) (plain_log o L)).
  - cbv beta iota delta [Start DurableState_term DurableState_voted_for DurableState_log DurableState_snapshot
      Snapshot_last_included].
    assert (holds (lift L) 0 0 = true) by (apply holds_lift; cbn; lia).
    run; try easy; try (cbn [LogPosition_index LogPosition_term N.to_nat] in *; congruence).
    intros x [= <-]. split; [now intros -> | easy].
  - unfold durable_state. cbn [d saved_snapshot items]. change (size []) with 0%N. now rewrite N.min_0_l, N.min_0_r.
Qed.
