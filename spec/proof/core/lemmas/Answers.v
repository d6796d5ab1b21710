(* The changes of a view that concern reads, and the other requests that are done without a commit. *)
From Lockstep Require Export Snapshots.

Section Answers.
Context {founded : Founded} {setting : Setting} {ghost : Ghost}.
Notation founders := (model_config founding).

Lemma Inv_answers v : Inv v -> answers_ok (v_id v) before (v_confirmed v) (v_start v) (v_forwarded v) (v_transfer v).
Proof. intros (L & x & _ & [C _ _ _]). rewrite (proj1 (id_is_self _ _ _ _ C)). apply C. Qed.

Lemma Inv_reads v : Inv v -> pending_ok (v_id v) before (v_role v) (v_term v) (v_round v) (v_reads v).
Proof. intros (L & x & _ & [C _ _ _]). rewrite (proj1 (id_is_self _ _ _ _ C)). apply C. Qed.

Lemma set_answers v confirmed forwarded transfer : Inv v ->
  (Forall confirmed_ok (v_confirmed v) -> Forall confirmed_ok confirmed) ->
  (Forall (forwarded_ok (v_id v) before (v_start v)) (v_forwarded v) ->
    Forall (forwarded_ok (v_id v) before (v_start v)) forwarded) ->
  (transfer_ok (v_transfer v) -> transfer_ok transfer) ->
  Inv v.[v_confirmed := confirmed].[v_forwarded := forwarded].[v_transfer := transfer].
Proof.
  intros (L & x & Hlog & [C X M W]). rewrite (proj1 (id_is_self _ _ _ _ C)). intros. relink L x C M.
  destruct answers_wait as (? & ? & ?). repeat split; auto.
Qed.

Lemma set_reads v reads : Inv v ->
  (v_role v = Role_kLeader -> Forall (read_ok (v_id v) before (v_term v)) (v_reads v) ->
    Forall (read_ok (v_id v) before (v_term v)) reads) ->
  (v_role v <> Role_kLeader -> v_reads v = [] -> reads = []) -> Inv v.[v_reads := reads].
Proof.
  intros (L & x & Hlog & [C X M W]). rewrite (proj1 (id_is_self _ _ _ _ C)). intros Hleader Hidle. relink L x C M.
  unfold pending_ok in *. destruct (v_role v); auto; (split; [|apply Hidle]); easy.
Qed.

Lemma report_answer v id reason leader (i : N) lease : Inv v -> may_answer id i -> let h := v_host v in
  Inv v.[v_host := perform h (Effect_Outcome (mk_effect_Outcome id effect_OutcomeKind_kDone reason leader i 0 lease))].
Proof. intros (L & x & Hlog & [C X M W]) ? h. relink L x C M. now apply becomes_reporting. Qed.

Lemma next_round v : Inv v -> v_role v = Role_kLeader -> Inv v.[v_round := (v_round v + 1)%N].
Proof.
  intros (L & x & Hlog & [C X M W]) Hrole. pose proof M as [_ _ Hleader _ _ _ _ _ Hround].
  rewrite Hrole in Hleader, Hround.
  apply (becomes_after _ _ Model.BeginRound _ _ x.[round := round x + 1]) in X; [|intros; allow; now apply equal_true].
  relink L x.[round := round x + 1] C M; [now rewrite Hrole in *|]. intros _. rewrite Hround by easy. lia.
Qed.

Lemma begin_read v : Inv v -> v_role v = Role_kLeader -> (v_first_own v <= v_commit v)%N ->
  forall r, read_ok (v_id v) before (v_term v) r ->
  read_ok (v_id v) before (v_term v) (set_PendingRead_read_index (v_commit v)
    (set_PendingRead_round (v_round v + 1) r)).
Proof.
  intros (L & x & _ & H) Hrole Hown r (y & Hy & Hbefore & Hr & _). exists y. do 3 (split; [easy|]). intros _.
  apply (fun E => own_commit _ _ _ _ H Hrole (or_introl E)) in Hown.
  destruct H as [_ [s [Hs _ <- _ _ _ _]] [Hterm _ Hleader _ Hcommit _ _ _ Hround] _]. rewrite Hrole in Hleader, Hround.
  cbn [set_PendingRead_read_index set_PendingRead_round PendingRead_round PendingRead_read_index].
  rewrite N2Nat.inj_add, <- Hterm, <- Hcommit, <- Hround by easy. apply next_round_promises; eauto using leads_to_trans.
Qed.

Definition has_round (v : view) id (r : N) := id = v_id v \/ r = 0%N \/
  exists p, In p (v_peers v) /\ Peer_id p = id /\ Progress_acked_round (Peer_progress p) = r.

Lemma confirm_reads v L (answered : N) : Inv v -> shows (v_log v) L -> v_role v = Role_kLeader ->
  forms_quorum (ConfigurationEntry_configuration (newest_change L)) (reaches (has_round v) answered) ->
  forall r, In r (v_reads v) -> PendingRead_round r <> 0%N -> (PendingRead_round r <= answered)%N ->
  may_get (v_id v) r (PendingRead_read_index r).
Proof.
  intros H Hlog Hrole Hquorum r Hr Hbegun Hanswered. pose proof (Inv_reads _ H) as Hreads. rewrite Hrole in Hreads.
  apply (proj1 (Forall_forall _ _) Hreads) in Hr as (y & _ & Hy & Hget & Hpromise). apply Hget.
  destruct (Inv_at _ _ H Hlog) as [x [C X [Hterm _ Hleader Hentries] _]]. rewrite Hrole in Hleader.
  destruct (configuration_agrees _ _ C (proj2 Hlog)) as [Hformed Hconfig]; [congruence|].
  destruct (proj2 (becomes_facts _ _ _ _ X) Hleader) as [Hcached _]. destruct X as [s X].
  pose proof (reached_grows _ _ _ _ _ X) as [Hnet _ _]. destruct X as [Hs _ <- _ _ _ _].
  set (replied p := (PendingRead_round r <=? Progress_acked_round (Peer_progress p))%N).
  apply (Hpromise Hbegun s (number self) (fun j => (j =? number self) || existsb (fun p =>
    (number (Peer_id p) =? j) && replied p) (v_peers v)));
    eauto using leads_to_trans.
  - rewrite Hcached, Hentries, Hconfig. apply Hquorum; [|easy]. intros id (k & [->|[->|(p & Hp & <- & <-)]] & ?);
      [|lia|].
    + now rewrite (proj1 (id_is_self _ _ _ _ C)), Nat.eqb_refl.
    + apply orb_true_iff. right. apply existsb_exists. exists p. rewrite Nat.eqb_refl.
      split; [easy | apply N.leb_le; lia].
  - intros j [?%Nat.eqb_eq|(p & Hp & [<-%Nat.eqb_eq ?%N.leb_le]%andb_prop)%existsb_exists]%orb_prop; [now left | right].
    destruct (leading_ok _ _ _ _ C Hrole) as (_ & Hpeers & _).
    apply (proj1 (Forall_forall _ _) Hpeers) in Hp as (_ & _ & _ & [|?%Hnet]); [lia|]. eexists.
    split; [|eassumption]. lia.
Qed.

Lemma new_read_ok id t request origin forwarded :
  is_due before (may_get id (mk_PendingRead request origin forwarded 0 0)) (fun _ => True) ->
  read_ok id before t (mk_PendingRead request origin forwarded 0 0).
Proof. intros H. eapply due_weaken; [exact H | constructor | easy..]. Qed.

Lemma request_sendable v dest r : forwarded_ok (v_id v) before (v_start v) r ->
  sendable v dest (MessageBody_ReadRequest (mk_ReadRequest (v_start v) (ForwardedRead_position r))).
Proof.
  intros [? Hdue] L _ _. exists []. split; [easy|]. split; [|now left].
  eapply due_weaken; [exact Hdue | constructor | | easy]. intros i ?. eexists. eauto.
Qed.

End Answers.
