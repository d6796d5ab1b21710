(* The specifications of the functions with which a leader writes and sends its entries, and runs its rounds. *)
From Lockstep Require Export ActionCode.

Notation matches p := (fun q => Progress_match_index q = Progress_match_index p).

#[export] Instance become_probe_spec : Spec BecomeProbe (forall p next, post (BecomeProbe p next) (matches p)).
Proof. start. run. Qed.

#[export] Instance become_replicate_spec : Spec BecomeReplicate (forall p, post (BecomeReplicate p) (matches p)).
Proof. start. run. Qed.

#[export] Instance become_snapshot_spec : Spec BecomeSnapshot (forall p s, wp (BecomeSnapshot p s) (matches p)).
Proof. start. run. Qed.

#[export] Instance record_sent_spec : Spec RecordSent (forall p i bytes, post (RecordSent p i bytes) (matches p)).
Proof. start. run. Qed.

#[export] Instance record_offset_spec : Spec RecordSnapshotOffset
  (forall p options offset, wp (RecordSnapshotOffset p options offset) (matches p)).
Proof. start. run. Qed.

#[export] Instance record_match_spec : Spec RecordMatch (forall p i,
  post (RecordMatch p i) (fun r => Progress_match_index (snd r) = N.max (Progress_match_index p) i)).
Proof.
  intros p i. start. run; [lia|]. loop (fun s : Progress * N => Progress_match_index (fst s) = i); same_match; lia.
Qed.

#[export] Instance find_peer_spec : Spec FindPeer (forall peers id, wp (FindPeer peers id) (fun r =>
  match r with Some i => (i < size peers)%N /\ Peer_id (element Peer_default peers i) = id | None => True end)).
Proof. start. run. loop (fun _ : unit => True). eapply indexes_middle; eassumption. Qed.

(* This loop copies the configurations that pass a test. *)
Lemma filter_snoc {A} (test : A -> bool) l a :
  filter test (l ++ [a]) = if test a then filter test l ++ [a] else filter test l.
Proof. rewrite filter_app. cbn. destruct (test a); [easy | apply app_nil_r]. Qed.

Lemma page_grows L (first i : N) m : entry_is L i m -> (first < i)%N ->
  map meta (slice first (i - 1 - first)%N L) ++ [m] = map meta (slice first (i + 1 - 1 - first)%N L) /\ (i <= size L)%N.
Proof.
  intros (e & _ & He & ->) Hi. assert (i - 1 < length L) by (apply nth_error_Some; congruence).
  split; [|unfold size; lia].
  replace (N.to_nat (i + 1 - 1 - first)) with (S (i - 1 - first)%N) by lia. rewrite (slice_next _ _ _ e), map_app;
    [easy|].
  rewrite <- He. f_equal. lia.
Qed.

Section Code.
Context {setting : Setting}.
Notation Net := (network before).

#[export] Instance write_log_spec : Spec WriteLog (forall c k j f, Inv (ahead k j f c) ->
  post (WriteLog c) (fun z => steady (view_of c) (view_of z) /\ Inv (ahead k j false z))).
Proof.
  start. know Inv_bounds as Hbounds. run; change (Log_base_index (plain_log o L)) with 0%N in *; rewrite N.max_0_r in *.
  { move (set_failing _ false); [exact Hinv|]. intros _ ? ? [_ <-]%plain_log_injective. lia. }
  match goal with |- context [mk_effect_AppendLog ?id (?first + 1)] => rename id into write;
    rename first into issued end.
  loop (fun s : effect_AppendLog * N => (issued < snd s <= size L + 1)%N /\
          fst s = mk_effect_AppendLog write (issued + 1) (map meta (slice issued (snd s - 1 - issued)%N L)) []).
  all: try match goal with H : entry_is _ _ _ |- _ => apply (page_grows _ issued) in H as [Hpage ?]; [|lia] end;
    try lia.
  - now replace (issued + 1 - 1 - issued)%N with 0%N by lia.
  - now rewrite <- Hpage.
  - match goal with H : (size L < ?i)%N |- _ => replace (i - 1 - issued)%N with (size L - issued)%N by lia end.
    set (test := fun c => (issued + 1 <=? ConfigurationEntry_index c)%N). set (page := map meta _).
    loop_over (fun past w => w = mk_effect_AppendLog write (issued + 1) page (filter test past)).
    1, 2: rewrite filter_snoc; destruct (test a) eqn:Htest; unfold test in Htest; absorb Htest; easy || lia.
    cbn [effect_AppendLog_write_id]. unfold page. rewrite N.add_sub, attach_slice by (intros; apply N.leb_le; lia).
    eapply write_entries with (n := (size L - issued)%N) (f := false) in Hinv;
      [|reflexivity | assumption | normalize_goal; lia ..].
    normalize Hinv. replace (issued + (size L - issued))%N with (size L) in Hinv by lia. exact Hinv.
Qed.

#[export] Instance retry_spec : Spec RetryWrites (forall c, Inv (view_of c) ->
  post (RetryWrites c) (fun z => steady (view_of c) (view_of z) /\ Inv (view_of z).[v_failing := false])).
Proof. start. run. Qed.

(* The function gets a copy of a peer, and keeps its id and its match index. *)
Notation serves c p := (fun z q =>
  quiet (view_of c) (view_of z) /\ Peer_id q = Peer_id p /\
  Progress_match_index (Peer_progress q) = Progress_match_index (Peer_progress p) /\ Inv (view_of z)).

#[export] Instance send_chunk_spec : Spec SendChunk
  (forall c p, Inv (view_of c) -> post (SendChunk c p) (fun r => serves c p (fst r) (snd r))).
Proof. start. run. Qed.

#[export] Instance send_page_spec : Spec SendPage (forall c p i t final o L, v_log (view_of c) = plain_log o L ->
  Inv (view_of c) -> leads c -> holds (lift L) (i : N) (t : N) = true ->
  post (SendPage c p (mk_LogPosition i t) final) (fun r => serves c p (fst r) (snd r))).
Proof.
  intros c p i t final o L. revert c. start. run. change (LogPosition_index (mk_LogPosition i t)) with i in *.
  match goal with |- context [set_AppendEntries_commit_index ?k] => rename k into known end.
  match goal with H : holds _ _ _ = true |- _ => pose proof H as [Hwithin _]%holds_lift end.
  loop (fun s : AppendEntries * N * N => (i < snd s <= final + 1)%N /\ (snd s <= size L + 1)%N /\
          fst (fst s) = mk_AppendEntries (mk_LogPosition i t) known (map meta (slice i (snd s - 1 - i)%N L)) []).
  all: repeat match goal with H : entry_is _ _ _ |- _ => apply (page_grows _ i) in H as [? ?]; [|lia] end;
    try (unfold size in *; lia).
  - now replace (i + 1 - 1 - i)%N with 0%N by lia.
  - cbv [set_AppendEntries_entries]. cbn. congruence.
  - match goal with H : (final < ?j)%N |- _ => replace (j - 1 - i)%N with (final - i)%N by lia end.
    set (test := fun c => (i <? ConfigurationEntry_index c)%N && (ConfigurationEntry_index c <=? final)%N).
    set (page := map meta _).
    loop_over (fun past r => r = mk_AppendEntries (mk_LogPosition i t) known page (filter test past)).
    + rewrite filter_snoc. unfold test. now rewrite (proj2 (N.ltb_lt _ _)), (proj2 (N.leb_le _ _)).
    + rewrite filter_snoc. unfold test. match goal with H : _ && _ = false |- _ => now rewrite H end.
    + intros ? ? [<- <-]%plain_log_injective Hgood. unfold well_made, model_body, carried, page.
      cbn [AppendEntries_previous AppendEntries_entries AppendEntries_configurations AppendEntries_commit_index
        LogPosition_index LogPosition_term].
      rewrite attach_slice by (intros; apply andb_true_intro; split; [apply N.ltb_lt | apply N.leb_le]; lia).
      split; [now apply Forall_firstn, Forall_skipn|]. intros ? [= <-]. repeat split; auto. exists (final - i)%N.
      split; [unfold size in *; lia | easy].
Qed.

#[export] Instance send_append_spec : Spec SendAppend (forall c p even_empty, Inv (view_of c) -> leads c ->
  post (SendAppend c p even_empty) (fun r => serves c p (snd (fst r)) (snd r))).
Proof. start. run; auto using term_is_content. Qed.

#[export] Instance resend_chunk_spec : Spec ResendChunkIfStalled
  (forall c p, Inv (view_of c) -> post (ResendChunkIfStalled c p) (fun r => serves c p (fst r) (snd r))).
Proof. start. run. Qed.

#[export] Instance ask_whether_arrived_spec : Spec AskWhetherArrived
  (forall c p, Inv (view_of c) -> leads c -> post (AskWhetherArrived c p) (fun r => serves c p (fst r) (snd r))).
Proof. start. run; auto using term_is_content. Qed.

Ltac serving_loop :=
  lazymatch goal with |- wp (repeat_until_exit (?c, ?p) _) _ => loop (fun s : Context * Peer =>
    serves c p (fst s) (snd s)) end.

#[export] Instance send_news_spec : Spec SendNews
  (forall c p, Inv (view_of c) -> leads c -> post (SendNews c p) (fun r => serves c p (fst r) (snd r))).
Proof. start. run. serving_loop. Qed.

#[export] Instance broadcast_spec : Spec BroadcastAppend
  (forall c, Inv (view_of c) -> leads c -> post (BroadcastAppend c) (stays steady c)).
Proof. start. run. steady_loop. Qed.

#[export] Instance reconcile_spec : Spec ReconcilePeers (forall config id i peers,
  post (ReconcilePeers config id i peers) (fun next => forall t : N, Forall (peer_ok Net t) peers ->
    Forall (peer_ok Net t) next)).
Proof.
  intros config id i peers. start. run.
  loop (fun next => forall t : N, Forall (peer_ok Net t) peers -> Forall (peer_ok Net t) next); [easy|..].
  all: intros t Hpeers; match goal with H : forall t : N, _ |- _ => specialize (H t Hpeers) end; peers_ok.
Qed.

#[export] Instance renew_lease_spec : Spec RenewLease (forall x,
  post (RenewLease x) (fun y => inert (view_with x host_before) (view_with y host_before))).
Proof.
  assert (Spec State_configuration (forall x, post (State_configuration x) (fun _ => True))) by (intros x;
    now apply post_any).
  start. run.
Qed.

Lemma heartbeat_sendable v (i : N) p round : Inv v -> v_role v = Role_kLeader ->
  let q := element Peer_default (v_peers v) i in
  Progress_match_index (Peer_progress p) = 0%N \/ Progress_match_index (Peer_progress q) = Progress_match_index
    (Peer_progress p) ->
  sendable v (Peer_id q) (MessageBody_Heartbeat (mk_Heartbeat (N.min (v_commit v) (Progress_match_index
    (Peer_progress p))) round)).
Proof.
  intros H%Inv_peers Hrole q Hp o L _ _. split; [easy|]. intros ? [= <-]. repeat split; [easy | lia |].
  exists (Progress_match_index (Peer_progress p)). split; [lia|]. destruct Hp as [-> | <-]; [now left|].
  destruct (Forall_element _ Peer_default _ i H) as [E|]; [left; apply default_peer_ok | left; fold q in E;
    lia | now right].
Qed.

Lemma rounds_spec fuel :
  (forall c, Inv (view_of c) -> leads c -> post (BeginRound_within fuel c) (stays steady c)) /\
  (forall c, Inv (view_of c) -> post (BeginRoundIfWaiting_within fuel c) (stays steady c)) /\
  (forall c, Inv (view_of c) -> post (ConfirmRounds_within fuel c) (stays steady c)).
Proof.
  induction fuel as [|fuel (Hbegin & Hwaiting & Hconfirm)]; [easy|].
  change (Spec BeginRound_within (forall c, Inv (view_of c) -> leads c ->
    post (BeginRound_within fuel c) (stays steady c))) in Hbegin.
  change (Spec BeginRoundIfWaiting_within (forall c, Inv (view_of c) ->
    post (BeginRoundIfWaiting_within fuel c) (stays steady c))) in Hwaiting.
  change (Spec ConfirmRounds_within (forall c, Inv (view_of c) ->
    post (ConfirmRounds_within fuel c) (stays steady c))) in Hconfirm.
  (split; [|split]); intros c; cbv beta iota delta [BeginRound_within BeginRoundIfWaiting_within ConfirmRounds_within];
    fold BeginRound_within BeginRoundIfWaiting_within ConfirmRounds_within; revert c; open; repeat assume; run.
  all: repeat first [lazymatch goal with |- wp (for_each _ _ _ _) _ => lazymatch goal with |- wp _ (if_done _) =>
    steady_loop | _ => inert_loop end end | quiet_loop].
  all: lazymatch goal with |- sendable ?v (Peer_id (element _ _ ?i)) _ => assert (Hnow : Inv v) by restore;
    apply (heartbeat_sendable v i _ _ Hnow eq_refl) end.
  all: normalize_goal; subst; lazymatch goal with |- context [replace ?l ?i _] =>
    destruct (N.lt_ge_cases i (size l)) end.
  all: first [right; now rewrite element_replace | left; unfold element, size in *; now rewrite nth_overflow by lia].
Qed.

#[export] Instance begin_round_spec : Spec Core.BeginRound
  (forall c, Inv (view_of c) -> leads c -> post (Core.BeginRound c) (stays steady c)).
Proof. exact (proj1 (rounds_spec _)). Qed.

#[export] Instance if_waiting_spec : Spec BeginRoundIfWaiting
  (forall c, Inv (view_of c) -> post (BeginRoundIfWaiting c) (stays steady c)).
Proof. exact (proj1 (proj2 (rounds_spec _))). Qed.

#[export] Instance confirm_rounds_spec : Spec ConfirmRounds
  (forall c, Inv (view_of c) -> post (ConfirmRounds c) (stays steady c)).
Proof. exact (proj2 (proj2 (rounds_spec _))). Qed.

End Code.
