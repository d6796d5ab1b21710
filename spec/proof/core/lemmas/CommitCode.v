(* The specifications of the functions with which a leader appends and commits entries, and changes its
   configuration. *)
From Lockstep Require Export ElectionCode.

Section Code.
Context {founded : Founded} {setting : Setting} {ghost : Ghost}.
Notation Net := (network before).
Notation newest L := (ConfigurationEntry_configuration (newest_change L)).

Lemma Inv_requests v : Inv v -> v_role v = Role_kLeader ->
  Forall (is_own (v_first_own v)) (v_proposals v) /\ change_is_own (v_first_own v) (v_change v).
Proof. intros (? & _ & C)%Inv_facts Hrole. now destruct (leading_ok _ _ _ _ C Hrole). Qed.

Lemma Inv_first_own v L : Inv v -> shows (v_log v) L -> v_role v = Role_kLeader -> (v_first_own v <= size L)%N.
Proof.
  intros H Hlog Hrole. destruct (leading_ok _ _ _ _ (Inv_coherent _ _ H Hlog) Hrole) as [[]]. unfold size. lia.
Qed.

Lemma report_done v L id reason leader (i t : N) lease h : Inv v -> shows (v_log v) L ->
  v_role v = Role_kLeader ->
  (v_first_own v <= i <= v_commit v)%N -> holds (lift L) i t = true -> v_host v = host_after h ->
  Inv v.[v_host := host_after
    (h ++ [Effect_Outcome (mk_effect_Outcome id effect_OutcomeKind_kDone reason leader i t lease)])].
Proof.
  intros H ? ? ? ? Hhost. rewrite after_outcome, <- Hhost.
  now apply (report_commit v L).
Qed.

#[export] Instance end_committed_spec : Spec EndCommitted
  (forall c from, Inv (view_of c) -> leads c -> post (EndCommitted c from) (stays steady c)).
Proof.
  start. run. inert_loop. quiet_loop. know Inv_requests as Hown. destruct Hown as [Hown _].
  eapply report_done in Hinv; [exact Hinv | normalize_goal; try show_log; auto using term_is_content ..].
  split; [|easy].
  apply (Forall_element _ _ _ _ Hown). auto.
Qed.

#[export] Instance append_configuration_spec :
  Spec AppendConfiguration (forall c new L, shows (v_log (view_of c)) L ->
  Inv (view_of c) -> leads c -> derives (newest L) (Some new) -> has_own_commit L (view_of c) ->
  (ConfigurationEntry_index (newest_change L) <= v_commit (view_of c))%N -> post (AppendConfiguration c new) sound).
Proof.
  intros c new L. revert c. start. run.
  lazymatch goal with |- Inv ?w => let p := normal (v_peers w) in eapply (set_leading _ p) in Hinv end;
    [normalize Hinv | normalize_goal; eauto; easy ..].
  move (append _ L (Build_full_entry (mk_EntryMeta _ 0 EntryKind_kConfiguration) (Some new)));
    first [exact Hinv | cbn; auto].
Qed.

Lemma derives_content old r : derives old r -> has_value r = true ->
  derives old (Some (content Configuration_default r)).
Proof. now destruct r. Qed.

(* Proves the invariant after the change under way has been set to the log's next index. *)
Ltac next_change :=
  know Inv_first_own as Hfirst;
  lazymatch goal with |- Inv ?w => let c := normal (v_change w) in with_Inv ltac:(fun H =>
    eapply (set_leading _ _ _ c) in H; [exact H | normalize_goal; eauto; try easy ..]) end;
  intros _ _ ? [= <-]; unfold is_own; cbn; lia.

#[export] Instance configuration_committed_spec :
  Spec ConfigurationCommitted (forall c L, shows (v_log (view_of c)) L ->
  Inv (view_of c) -> leads c -> has_own_commit L (view_of c) -> post (ConfigurationCommitted c) (fun r =>
    Inv (view_of (snd r)))).
Proof.
  intros c L. revert c. start. know Inv_requests as Hown. destruct Hown as [_ Hown]. run; auto using derives_content;
    try next_change.
  all: match goal with H : has_value ?c = true |- _ => is_var c; destruct c as [p|];
    [specialize (Hown p eq_refl) | easy] end.
  all: eapply report_done in Hinv; [normalize Hinv; restore | normalize_goal; try show_log;
    auto using term_is_content ..].
Qed.

#[export] Instance advance_commit_spec : Spec AdvanceCommitIndex
  (forall c, Inv (view_of c) -> leads c -> post (AdvanceCommitIndex c) sound).
Proof.
  start.
  with_Inv ltac:(fun H => lazymatch type of H with Inv ?v =>
    pose proof ((fun c value => quorum_value c value (has_stored v)) : Spec Configuration_QuorumValue _) end).
  run; try match goal with H : term_is _ _ _ |- _ => erewrite holds_value_iff in * by exact H end;
    try match goal with H : _ && _ = true |- _ => absorb H end.
  - intros id. run; unfold has_stored; normalize_goal; auto. do 2 right. eexists.
    split; [|split; [eassumption | reflexivity]].
    eapply nth_error_In, element_exists. assumption.
  - move commit_by_quorum; [exact Hinv | assumption..].
  - right. now rewrite N.max_r by lia.
Qed.

#[export] Instance propose_configuration_spec : Spec ProposeConfiguration
  (forall c request, Inv (view_of c) -> post (ProposeConfiguration c request) sound).
Proof.
  assert (Spec WhyNot (forall x L, shows (State_log x) L -> post (WhyNot x) (fun reason =>
    match reason with
    | effect_Reason_kNone => State_role x = Role_kLeader /\
      (ConfigurationEntry_index (newest_change L) <= State_commit_index x)%N /\
                             (LeaderState_term_start_index (State_leading x) <= State_commit_index x)%N
    | _ => True
    end))).
  { intros x L. revert x. start. run. }
  start. run; try discriminate; auto using derives_content; next_change.
Qed.

#[export] Instance propose_spec : Spec Core.Propose (forall c request, Inv (view_of c) ->
  post (Core.Propose c request) sound).
Proof.
  start. run.
  all: loop (fun s : Context * effect_Reason * bool => let v := view_of (fst (fst s)) in
         (snd (fst s) = effect_Reason_kNone \/ snd s = true -> v_role v = Role_kLeader) /\
         Inv v.[v_failing := snd s || v_failing v]); try (intuition congruence).
  all: match goal with H : _ -> ?role = Role_kLeader |- _ => is_var role; rewrite H in * by auto end.
  all: try easy; try (know Inv_incoming as Hnone; now rewrite Hnone).
  all: know Inv_first_own as Hfirst; cbn [orb].
  all: match goal with |- context [core_log (?L ++ [?e])] => move (append _ L e); [|discriminate] end.
  all: lazymatch goal with |- Inv ?w => let p := normal (v_proposals w) in eapply (set_leading _ _ p) in Hinv end.
  all: first [exact Hinv | normalize_goal; eauto; try easy].
  all: intros; apply Forall_snoc; [easy|]; unfold is_own; cbn [PendingProposal_index]; rewrite size_app; lia.
Qed.

(* Once a peer is found, the node is a leader. *)
Ltac has_peer := first [ know Inv_leads as Hleads; try subst; first [reflexivity | restore] ].

#[export] Instance acknowledge_spec : Spec Core.Acknowledge (forall c i index, Inv (view_of c) -> leads c ->
  acknowledged Net (v_term (view_of c)) (Peer_id (element Peer_default (v_peers (view_of c)) i)) index ->
  post (Core.Acknowledge c i index) sound).
Proof. start. run; has_peer. Qed.

(* The sender of the message m has answered in term t, and has acknowledged index i if it says so. *)
Definition answers (t : N) (m : Message) (says_so : bool) (i : N) := heard before t (Message_source m) /\
  (says_so = true -> In (Build_message (number (Message_source m)) t (Ack i)) Net).

#[export] Instance append_reply_spec : Spec ReceiveAppendEntriesReply (forall c m reply, Inv (view_of c) ->
  answers (v_term (view_of c)) m (AppendEntriesReply_accepted reply) (AppendEntriesReply_match_index reply) ->
  post (ReceiveAppendEntriesReply c m reply) sound).
Proof. unfold answers. start. run; subst; merge_writes; peer_fields. right. intuition congruence. Qed.

#[export] Instance heartbeat_reply_spec : Spec ReceiveHeartbeatReply
  (forall c m reply, Inv (view_of c) -> heard before (v_term (view_of c)) (Message_source m) ->
   has_replied Net (v_term (view_of c)) (Message_source m) (HeartbeatReply_round reply) ->
     post (ReceiveHeartbeatReply c m reply) sound).
Proof. start. run; subst; merge_writes; reflexivity. Qed.

#[export] Instance snapshot_reply_spec : Spec ReceiveInstallSnapshotReply (forall c m reply, Inv (view_of c) ->
  answers (v_term (view_of c)) m (InstallSnapshotReply_installed reply)
    (LogPosition_index (InstallSnapshotReply_last_included reply)) ->
  post (ReceiveInstallSnapshotReply c m reply) sound).
Proof.
  unfold answers. start. run; subst; merge_writes; peer_fields; [right; intuition congruence|].
  match goal with H : Progress_recently_active _ = _ |- _ => rewrite H end. now merge_writes.
Qed.

#[export] Instance entries_loaded_spec : Spec EntriesLoaded (forall c loaded, Inv (view_of c) ->
  post (EntriesLoaded c loaded) sound).
Proof. start. run; eauto using term_is_content, term_is_kept. steady_loop. Qed.

End Code.
