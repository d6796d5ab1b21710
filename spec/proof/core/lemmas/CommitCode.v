(* The specifications of the functions with which a leader appends and commits entries, and changes its
   configuration. *)
From Lockstep Require Export ElectionCode.

Section Code.
Context {setting : Setting}.
Notation Net := (network before).
Notation newest o L := (ConfigurationEntry_configuration (newest_change o L)).

Lemma Inv_requests v : Inv v -> v_role v = Role_kLeader ->
  Forall (is_own (v_first_own v)) (v_proposals v) /\ change_is_own (v_first_own v) (v_change v).
Proof. intros (? & ? & _ & C)%Inv_facts Hrole. now destruct (leading_ok _ _ _ _ _ _ C Hrole). Qed.

Lemma Inv_first_own v o L : Inv v -> v_log v = plain_log o L -> v_role v = Role_kLeader -> (v_first_own v <= size L)%N.
Proof.
  intros H Hlog Hrole. destruct (leading_ok _ _ _ _ _ _ (Inv_coherent _ _ _ H Hlog) Hrole) as [[]]. unfold size. lia.
Qed.

Lemma report_done v o L id reason leader (i t : N) lease h : Inv v -> v_log v = plain_log o L ->
  v_role v = Role_kLeader ->
  (v_first_own v <= i <= v_commit v)%N -> holds (lift L) i t = true -> v_host v = host_after h ->
  Inv v.[v_host := host_after
    (h ++ [Effect_Outcome (mk_effect_Outcome id effect_OutcomeKind_kDone reason leader i t lease)])].
Proof.
  intros H ? ? ? ? Hhost. rewrite after_outcome, <- Hhost. destruct (reports_commit _); [|now destruct v].
  now apply (report_commit v o L).
Qed.

#[export] Instance end_committed_spec : Spec EndCommitted
  (forall c from, Inv (view_of c) -> leads c -> post (EndCommitted c from) (stays steady c)).
Proof.
  start. run. inert_loop. quiet_loop. know Inv_requests as Hown. destruct Hown as [Hown _].
  eapply report_done in Hinv; [exact Hinv | normalize_goal; auto using term_is_content ..]. split; [|easy].
  apply (Forall_element _ _ _ _ Hown). auto.
Qed.

#[export] Instance append_configuration_spec :
  Spec AppendConfiguration (forall c new o L, v_log (view_of c) = plain_log o L ->
  Inv (view_of c) -> leads c -> derives (newest o L) (Some new) -> has_own_commit L (view_of c) ->
  (ConfigurationEntry_index (newest_change o L) <= v_commit (view_of c))%N -> post (AppendConfiguration c new) sound).
Proof.
  intros c new o L. revert c. start. run.
  lazymatch goal with |- Inv ?w => let p := normal (v_peers w) in eapply (set_leading _ p) in Hinv end;
    [normalize Hinv | normalize_goal; eauto; easy ..].
  move (append _ o L (Build_full_entry (mk_EntryMeta _ 0 EntryKind_kConfiguration) (Some new)));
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
  Spec ConfigurationCommitted (forall c o L, v_log (view_of c) = plain_log o L ->
  Inv (view_of c) -> leads c -> has_own_commit L (view_of c) -> post (ConfigurationCommitted c) (fun r =>
    Inv (view_of (snd r)))).
Proof.
  intros c o L. revert c. start. know Inv_requests as Hown. destruct Hown as [_ Hown]. run; auto using derives_content;
    try next_change.
  all: match goal with H : has_value ?c = true |- _ => is_var c; destruct c as [p|];
    [specialize (Hown p eq_refl) | easy] end.
  all: eapply report_done in Hinv; [normalize Hinv; restore | normalize_goal; auto using term_is_content ..].
Qed.

#[export] Instance advance_commit_spec : Spec AdvanceCommitIndex
  (forall c, Inv (view_of c) -> leads c -> post (AdvanceCommitIndex c) sound).
Proof.
  start.
  with_Inv ltac:(fun H => lazymatch type of H with Inv ?v =>
    pose proof ((fun c value => quorum_value c value (has_stored v)) : Spec Configuration_QuorumValue _) end).
  run; try match goal with H : term_is _ _ _ |- _ => erewrite holds_value_iff in * by exact H end.
  - intros id. run; unfold has_stored; normalize_goal; auto. do 2 right. eexists.
    split; [|split; [eassumption | reflexivity]].
    eapply nth_error_In, element_exists. assumption.
  - move commit_by_quorum; [exact Hinv | assumption..].
  - right. now rewrite N.max_r by lia.
Qed.

#[export] Instance propose_configuration_spec : Spec ProposeConfiguration
  (forall c request, Inv (view_of c) -> post (ProposeConfiguration c request) sound).
Proof.
  assert (Spec WhyNot (forall x o L, State_log x = plain_log o L -> post (WhyNot x) (fun reason =>
    match reason with
    | effect_Reason_kNone => State_role x = Role_kLeader /\
      (ConfigurationEntry_index (newest_change o L) <= State_commit_index x)%N /\
                             (LeaderState_term_start_index (State_leading x) <= State_commit_index x)%N
    | _ => True
    end))).
  { intros x o L. revert x. start. run. }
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
  all: try easy.
  all: know Inv_first_own as Hfirst; cbn [orb].
  all: match goal with |- context [plain_log ?o (?L ++ [?e])] => move (append _ o L e); [|discriminate] end.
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

Definition acknowledges (t : N) (m : Message) (r : AppendEntriesReply) := AppendEntriesReply_accepted r = true ->
  In (Build_message (number (Message_source m)) t (Ack (AppendEntriesReply_match_index r))) Net.

#[export] Instance append_reply_spec : Spec ReceiveAppendEntriesReply (forall c m reply, Inv (view_of c) ->
  acknowledges (v_term (view_of c)) m reply -> post (ReceiveAppendEntriesReply c m reply) sound).
Proof.
  start. run. subst. rewrite element_replace by assumption. same_match. right. unfold acknowledges in *.
  intuition congruence.
Qed.

#[export] Instance heartbeat_reply_spec : Spec ReceiveHeartbeatReply
  (forall c m reply, Inv (view_of c) -> post (ReceiveHeartbeatReply c m reply) sound).
Proof. start. run. Qed.

#[export] Instance snapshot_reply_spec : Spec ReceiveInstallSnapshotReply (forall c m reply, Inv (view_of c) ->
  InstallSnapshotReply_installed reply = false -> post (ReceiveInstallSnapshotReply c m reply) sound).
Proof. start. run; congruence. Qed.

#[export] Instance entries_loaded_spec : Spec EntriesLoaded (forall c loaded, Inv (view_of c) ->
  post (EntriesLoaded c loaded) sound).
Proof. start. run; auto using term_is_content. steady_loop. Qed.

End Code.
