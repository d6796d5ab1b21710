(* The specifications of the functions with which a leader writes and sends its entries, and runs its rounds. *)
From Lockstep Require Export ActionCode.

#[export] Instance installing_spec : Spec Installing
  (forall x, post (Installing x) (fun b => b = is_installing (State_incoming x))).
Proof. start. run. Qed.

#[export] Instance find_peer_spec : Spec FindPeer (forall peers id, wp (FindPeer peers id) (fun r =>
  match r with Some i => (i < size peers)%N /\ Peer_id (element Peer_default peers i) = id | None => True end)).
Proof. start. run. loop (fun _ : unit => True). eapply indexes_middle; eassumption. Qed.

(* This loop copies the configurations that pass a test. *)
Lemma filter_snoc {A} (test : A -> bool) l a :
  filter test (l ++ [a]) = if test a then filter test l ++ [a] else filter test l.
Proof. rewrite filter_app. cbn. destruct (test a); [easy | apply app_nil_r]. Qed.

Lemma page_grows {ghost : Ghost} L (first i : N) m : entry_is L i m -> (first < i)%N ->
  map meta (slice first (i - 1 - first)%N L) ++ [m] = map meta (slice first (i + 1 - 1 - first)%N L) /\ (i <= size L)%N.
Proof.
  intros (e & _ & He & ->) Hi. assert (i - 1 < length L) by (apply nth_error_Some; congruence).
  split; [|unfold size; lia].
  replace (N.to_nat (i + 1 - 1 - first)) with (S (i - 1 - first)%N) by lia. rewrite (slice_next _ _ _ e), map_app;
    [easy|].
  rewrite <- He. f_equal. lia.
Qed.

Section Code.
Context {founded : Founded} {setting : Setting} {ghost : Ghost}.
Notation Net := (network before).

Ltac still_good := intros ? ? ? (? & ? & ? & ?); unfold peer_ok in *; peer_fields; repeat split; auto;
  exact no_snapshot_ok.

#[export] Instance become_probe_spec : Spec BecomeProbe (forall p next, post (BecomeProbe p next) (as_good p)).
Proof. start. run. still_good. Qed.

#[export] Instance become_replicate_spec : Spec BecomeReplicate (forall p, post (BecomeReplicate p) (as_good p)).
Proof. start. run. still_good. Qed.

#[export] Instance record_sent_spec : Spec RecordSent (forall p i bytes, post (RecordSent p i bytes) (as_good p)).
Proof. start. run; still_good. Qed.

#[export] Instance record_offset_spec : Spec RecordSnapshotOffset (forall p options offset,
  wp (RecordSnapshotOffset p options offset) (fun q => as_good p q /\
    Progress_recently_active q = Progress_recently_active p)).
Proof. start. run; still_good. Qed.

#[export] Instance record_match_spec : Spec RecordMatch (forall p i, post (RecordMatch p i) (fun r =>
  as_good (set_Progress_match_index (N.max (Progress_match_index p) i) p) (snd r))).
Proof.
  intros p i. start. run; [rewrite N.max_l by easy; still_good|]. rewrite (N.max_r (Progress_match_index p) i) by lia.

  loop (fun s : Progress * N => as_good (set_Progress_match_index i p) (fst s)); first [assumption | still_good].
Qed.

#[export] Instance write_log_spec : Spec WriteLog (forall c k j f, Inv (ahead k j f c) ->
  is_installing (v_incoming (view_of c)) = false -> post (WriteLog c) (fun z => steady (view_of c) (view_of z) /\
    Inv (ahead k j false z))).
Proof.
  start. know Inv_bounds as Hbounds. know Inv_applied as Hbase.
  run; change (Log_base_index (core_log L)) with base in *; rewrite N.max_l in * by lia.
  { move (set_failing _ false); [exact Hinv|]. same_log. lia. }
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
    cbn [effect_AppendLog_write_id]. unfold page.
    rewrite N.add_sub, attach_slice by first [lia | intros; apply N.leb_le; lia].
    eapply write_entries with (n := (size L - issued)%N) (f := false) in Hinv;
      [|show_log | assumption | assumption | normalize_goal; lia ..].
    normalize Hinv. replace (issued + (size L - issued))%N with (size L) in Hinv by lia. exact Hinv.
Qed.

#[export] Instance retry_spec : Spec RetryWrites (forall c, Inv (view_of c) ->
  post (RetryWrites c) (fun z => steady (view_of c) (view_of z) /\
    Inv (view_of z).[v_failing := v_failing (view_of z) && is_installing (v_incoming (view_of z))])).
Proof.
  start. run; try match goal with H : is_installing _ = _ |- _ => rewrite H end;
    cbn [content IncomingSnapshot_installing IncomingSnapshot_default];
    rewrite ?andb_true_r, ?andb_false_r; restore.
Qed.

(* The function gets a copy of a peer, and returns the changed peer q. *)
Notation is_peer c p := (peer_ok before (v_term (view_of c)) p).
Notation serves c z q := (quiet (view_of c) (view_of z) /\ is_peer c q /\ Inv (view_of z)).

#[export] Instance send_chunk_spec : Spec SendChunk (forall c p, Inv (view_of c) -> leads c -> is_peer c p ->
  Progress_recently_active (Peer_progress p) = true -> post (SendChunk c p) (fun r => serves c (fst r) (snd r))).
Proof.
  start. run. match goal with H : peer_ok _ _ _ |- _ => destruct H as (_ & [k Hk] & Hheard & _) end.
  intros K [_ HK] Hgood. exists (firstn k covered). pose proof (fits_first K (min k (length covered)) HK ltac:(lia))
    as Hsame.
  rewrite <- firstn_firstn, firstn_all in Hsame. split; [|split; [now apply Hheard|]].
  - split; [exact Hk|]. rewrite Hsame. now apply Forall_firstn.
  - split; [easy|]. exists (min k (length covered)). split; [lia | now rewrite Hsame].
Qed.

#[export] Instance start_snapshot_spec : Spec StartSnapshot (forall c p, Inv (view_of c) -> leads c -> is_peer c p ->
  post (StartSnapshot c p) (fun r => serves c (snd (fst r)) (snd r))).
Proof. start. know Inv_snapshot as Hsnapshot. run. Qed.

#[export] Instance send_page_spec : Spec SendPage (forall c p i t final L, shows (v_log (view_of c)) L ->
  Inv (view_of c) -> leads c -> is_peer c p -> (base <= i)%N -> holds (lift L) (i : N) (t : N) = true ->
  post (SendPage c p (mk_LogPosition i t) final) (fun r => serves c (fst r) (snd r))).
Proof.
  intros c p i t final L. revert c. start. run. change (LogPosition_index (mk_LogPosition i t)) with i in *.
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
    + unfold sendable. normalize_goal. same_log. intros Hgood. exists []. unfold well_made, model_body, carried, page.
      cbn [AppendEntries_previous AppendEntries_entries AppendEntries_configurations AppendEntries_commit_index
        LogPosition_index LogPosition_term].
      rewrite attach_slice by first [easy | intros; apply andb_true_intro; split;
        [apply N.ltb_lt | apply N.leb_le]; lia].
      split; [now apply Forall_firstn, Forall_skipn|]. split; [|repeat split; auto].
      { eapply incl_Forall, log_tidy; [apply incl_filter | | easy..]. destruct (Inv_facts _ Hinv) as (? & _ & C).
        apply C. }
      exists (final - i)%N.
      split; [unfold size in *; lia | easy].
Qed.

#[export] Instance send_append_spec : Spec SendAppend (forall c p even_empty, Inv (view_of c) -> leads c ->
  is_peer c p ->
  post (SendAppend c p even_empty) (fun r => serves c (snd (fst r)) (snd r))).
Proof. start. run; eauto using term_is_content, term_is_kept. Qed.

#[export] Instance resend_chunk_spec : Spec ResendChunkIfStalled
  (forall c p, Inv (view_of c) -> leads c -> is_peer c p -> Progress_recently_active (Peer_progress p) = true ->
   post (ResendChunkIfStalled c p) (fun r => serves c (fst r) (snd r))).
Proof. start. run. Qed.

#[export] Instance ask_whether_arrived_spec : Spec AskWhetherArrived
  (forall c p, Inv (view_of c) -> leads c -> is_peer c p ->
   post (AskWhetherArrived c p) (fun r => serves c (fst r) (snd r))).
Proof. start. run; eauto using term_is_content, term_is_kept. Qed.

Ltac serving_loop :=
  lazymatch goal with |- wp (repeat_until_exit (?c, ?p) _) _ => loop (fun s : Context * Peer =>
    serves c (fst s) (snd s)) end.

#[export] Instance send_news_spec : Spec SendNews
  (forall c p, Inv (view_of c) -> leads c -> is_peer c p ->
   post (SendNews c p) (fun r => serves c (fst r) (snd r))).
Proof. start. run. serving_loop. Qed.

#[export] Instance broadcast_spec : Spec BroadcastAppend
  (forall c, Inv (view_of c) -> leads c -> post (BroadcastAppend c) (stays steady c)).
Proof. start. run. steady_loop. Qed.

#[export] Instance reconcile_spec : Spec ReconcilePeers (forall config id i peers,
  post (ReconcilePeers config id i peers) (fun next => forall t : N, Forall (peer_ok before t) peers ->
    Forall (peer_ok before t) next)).
Proof.
  intros config id i peers. start. run.
  loop (fun next => forall t : N, Forall (peer_ok before t) peers -> Forall (peer_ok before t) next); [easy|..].
  all: intros t Hpeers; match goal with H : forall t : N, _ |- _ => specialize (H t Hpeers) end; peers_ok.
Qed.

#[export] Instance renew_lease_spec : Spec RenewLease (forall x,
  post (RenewLease x) (fun y => inert (view_with x host_before) (view_with y host_before))).
Proof.
  assert (Spec State_configuration (forall x, post (State_configuration x) (fun _ => True))) by (intros x;
    now apply post_any).
  start. run.
Qed.

Lemma heartbeat_sendable v id (i : N) : v_role v = Role_kLeader -> acknowledged Net (v_term v) id i ->
  sendable v id (MessageBody_Heartbeat (mk_Heartbeat (N.min (v_commit v) i) (v_round v))).
Proof.
  intros Hrole Hi L _ _. exists []. repeat split; [easy | cbn; lia | easy |]. exists i. split; [cbn; lia|].
  destruct Hi as [->|]; auto.
Qed.

#[export] Instance confirm_spec : Spec Confirm (forall c r, Inv (view_of c) ->
  may_get (v_id (view_of c)) r (PendingRead_read_index r) -> post (Confirm c r) (stays quiet c)).
Proof.
  unfold may_get. start. run.
  - rewrite (proj2 (NodeId_eqb_eq _ _)) in * by easy.
    lazymatch goal with |- context [_ ++ [?r]] => assert (confirmed_ok r) by assumption end. restore.
  - rewrite (proj2 (NodeId_eqb_neq _ _)) in * by easy. intros ? _ _. exists []. split; [easy|]. split; [|now left].
    now intros _.
Qed.

Lemma confirmed_part {A} (test : A -> bool) d l i : (i < size (filter test l))%N ->
  let a := element d (filter test l ++ filter (fun a => negb (test a)) l) i in In a l /\ test a = true.
Proof. unfold element, size. intros. rewrite app_nth1 by lia. apply filter_In, nth_In. lia. Qed.

Notation keeps_leading f := (forall c, Inv (view_of c) -> leads c -> post (f c) (stays steady c)).

Lemma begin_round_step fuel : Spec ConfirmRounds_within (keeps_leading (ConfirmRounds_within fuel)) ->
  keeps_leading (BeginRound_within (S fuel)).
Proof.
  intros Hconfirm c. cbv beta iota delta [BeginRound_within]. fold ConfirmRounds_within. revert c. open. do 2 assume.
  pose proof (begin_read _ Hinv eq_refl) as Hbegin. normalize Hbegin. know Inv_reads as Hreads. move next_round. run.
  all: try lazymatch goal with |- wp (for_each (indexes ?l) ?c _ (fun z => z)) _ =>
    lazymatch type of Hreads with pending_ok ?id _ _ ?t _ ?old =>
      loop (fun z => let reads := v_reads (view_of z) in
        inert (view_of c).[v_reads := reads] (view_of z) /\ size reads = size old /\ Forall (read_ok id before t) reads)
          end end.
  all: try match goal with H : indexes _ = _, E : size _ = size _ |- _ =>
    apply indexes_middle in H as [_ Hi]; rewrite <- E in Hi; merge_writes;
    first [now rewrite size_replace | apply Forall_insert, Hbegin, Forall_element; auto] end.
  all: steady_loop; apply heartbeat_sendable; [reflexivity|]; normalize_goal; know Inv_peers as Hpeers.
  all: match goal with H : ?peers = replace _ _ _ |- _ => subst peers | _ => idtac end.
  all: lazymatch goal with |- context [replace ?l ?i _] =>
    apply (Forall_element _ Peer_default _ i) in Hpeers; [|left; apply default_peer_ok];
      destruct (N.lt_ge_cases i (size l)) end.
  all: first [revert Hpeers; merge_writes; intros [Hi _]; exact Hi | left; unfold element, size in *;
    now rewrite nth_overflow by lia].
Qed.

Lemma confirm_rounds_step fuel :
  Spec BeginRoundIfWaiting_within (forall c, Inv (view_of c) ->
    post (BeginRoundIfWaiting_within fuel c) (stays steady c)) ->
  keeps_leading (ConfirmRounds_within (S fuel)).
Proof.
  intros Hwaiting c. cbv beta iota delta [ConfirmRounds_within stable_partition]. fold BeginRoundIfWaiting_within.
  revert c. open.
  do 2 assume. pose proof (fun n => confirm_reads _ L n Hinv ltac:(show_log) eq_refl) as Hconfirm.
  lazymatch type of Hinv with Inv ?v =>
    pose proof ((fun c value => quorum_value c value (has_round v)) : Spec Configuration_QuorumValue _) end.
  run.
  { intros id. run; unfold has_round; normalize_goal; auto. do 2 right. eexists.
    split; [|split; [eassumption | reflexivity]].
    eapply nth_error_In, element_exists. assumption. }
  all: match goal with H : forms_quorum _ _ |- _ => specialize (Hconfirm _ H); normalize Hconfirm end.
  all: lazymatch goal with |- wp (repeat_until_exit (?c, _) ?body) _ =>
    lazymatch body with context [size (filter ?test ?l)] =>
      let k := normal (size (filter test l)) in let reads := normal (v_reads (view_of c)) in let old := normal l in
      assert (incl reads old) by (apply incl_app; apply incl_filter);
      loop (fun s : Context * N => quiet (view_of c) (view_of (fst s)) /\ (snd s <= k)%N /\ Inv (view_of (fst s)))
        end end.
  all: try lia.
  all: lazymatch goal with |- context [element ?d (filter ?test ?l ++ _) ?i] =>
    destruct (confirmed_part test d l i) as [Hin Htest]; [lia|]; absorb Htest; now apply Hconfirm end.
Qed.

Lemma rounds_spec fuel : keeps_leading (BeginRound_within fuel) /\
  (forall c, Inv (view_of c) -> post (BeginRoundIfWaiting_within fuel c) (stays steady c)) /\
  keeps_leading (ConfirmRounds_within fuel).
Proof.
  induction fuel as [|fuel (Hbegin & Hwaiting & Hconfirm)]; [easy|].
  split; [now apply begin_round_step|]. split; [|now apply confirm_rounds_step].
  change (Spec BeginRound_within (keeps_leading (BeginRound_within fuel))) in Hbegin.
  intros c. cbv beta iota delta [BeginRoundIfWaiting_within]. fold BeginRound_within. revert c. open. assume. run.
Qed.

#[export] Instance begin_round_spec : Spec Core.BeginRound
  (forall c, Inv (view_of c) -> leads c -> post (Core.BeginRound c) (stays steady c)).
Proof. exact (proj1 (rounds_spec _)). Qed.

#[export] Instance if_waiting_spec : Spec BeginRoundIfWaiting
  (forall c, Inv (view_of c) -> post (BeginRoundIfWaiting c) (stays steady c)).
Proof. exact (proj1 (proj2 (rounds_spec _))). Qed.

#[export] Instance confirm_rounds_spec : Spec ConfirmRounds
  (keeps_leading ConfirmRounds).
Proof. exact (proj2 (proj2 (rounds_spec _))). Qed.

End Code.
