(* Every action of a host that involves no snapshot is a sequence of steps of the model. *)
From Lockstep Require Export StepCode.

Definition no_snapshots (c : cluster) (a : host_action) :=
  match a with
  | StoreSnapshot _ | StoreInstallation _ _ | Tell (mk_Input (Event_SnapshotTaken _) _) => False
  | Deliver position _ => forall m, nth_error (sent c) position = Some m -> ~ is_chunk m
  | _ => True
  end.

Section Cluster.
Variable first : Configuration.
Hypothesis first_well_formed : well_formed first.
Notation founders := (model_config first).

(* The node x of the model stands for node n, which has this host, and runs in this state or not at all. *)
Definition stands_for net n (x : node) (core : option State) (h : host) :=
  match core with
  | Some y => exists o L, let v := view_with y h in
      State_log y = plain_log o L /\ coherent first n net o L v /\ mirrors L x v /\ writes_agree o L x v
  | None => exists o, (o = first \/ o = Configuration_default) /\ plain_drive o (disk h) /\ queue h = [] /\
    held h = [] /\
      x = boot (ballot_of (disk h)) (log_of (disk h)) 0
  end.

Definition server_ok (s : state) (l : entries) n (core : option State) (h : host) :=
  stands_for (network s) n (get s (number n)) core h /\ applied_from l (applied_entries h) /\
    outcomes_true founders s (outcomes h).

(* The state s of the model stands for the cluster c. All entries that were ever applied are in the log l. *)
Record simulates (s : state) (l : entries) (c : cluster) := {
  is_reachable : reachable all_guards founders s;
  was_committed : was founders s (fun x => committed_log x = l);
  all_explained : Forall (fun m => explained m (fun a => In a (network s))) (sent c);
  all_servers : forall n, server_ok s l n (up c n) (essence (host_of (server_of c n))) }.

Lemma coherent_grows n net more o L v : coherent first n net o L v -> incl net more -> coherent first n more o L v.
Proof.
  intros [? ? ? ? ? ? ? Hcandidate Hleader] Hnet. constructor; auto.
  - intros [? Hvotes]%Hcandidate. split; [easy|]. each Hvotes. intros b Hb [|]%Hb; [left | right]; auto.
  - intros (? & Hpeers & ?)%Hleader. split; [easy|]. split; [|easy]. each Hpeers. intros p [|]; [left | right]; auto.
Qed.

Lemma stands_for_grows net more n x core h : stands_for net n x core h -> incl net more -> stands_for more n x core h.
Proof. destruct core; [|easy]. intros (o & L & ? & ? & ?) ?. exists o, L. cbv zeta. eauto using coherent_grows. Qed.

Definition is_waiting (h : host) (m : N * Message) := is_queued (queue h) (fst m).
Definition released (h : host) := with_writes h (disk h) (queue h) (filter (is_waiting h) (held h)).

Lemma server_of_put c n core h j :
  server_of (put_server c n core h) j = if NodeId_eqb n j then Build_server core (released h) else server_of c j.
Proof.
  unfold server_of. cbn [put_server servers find fst]. destruct (NodeId_eqb n j) eqn:Hj; [easy|].
  induction (servers c) as [|[k s] rest IH]; [easy|]. cbn [filter find fst].
  destruct (NodeId_eqb k n) eqn:Hk; cbn [negb find fst]; [apply NodeId_eqb_eq in Hk as ->;
    now rewrite Hj | now destruct (NodeId_eqb k j)].
Qed.

Section Action.
Variables (s : state) (l : entries) (c : cluster) (n : NodeId) (h0 : host).
Hypothesis Hsimulates : simulates s l c.
Local Instance acting : Setting := Build_Setting first n s h0 l first_well_formed (is_reachable _ _ _ Hsimulates).

Definition is_followed (z : cluster) := exists t k, leads_to all_guards founders s t /\ simulates t k z.
Notation seen := (essence (host_of (server_of c n))).

Lemma begins : becomes (applied_entries seen) (outcomes seen) [] (get s (number n)).
Proof.
  exists s, l. destruct (all_servers _ _ _ Hsimulates n) as (_ & ? & ?). repeat split; auto using no_step, incl_refl.
  apply Hsimulates.
Qed.

Lemma ends core h net x : becomes (applied_entries h) (outcomes (essence h)) net x ->
  stands_for (network s) n x core (essence (released h)) ->
  (forall m, In m (held h) -> is_waiting h m = false -> explained (snd m) (fun a => In a net)) ->
    is_followed (put_server c n core h).
Proof.
  intros (t & k & Ht & Hx & Hothers & [Hnet Hold]%incl_app_inv & Hk & Hwas & ? & ?) Hstands Hsent. exists t, k.
  split; [easy|].
  constructor; [eapply leads_to_trans; [apply Hsimulates | exact Ht] | easy | |].
  - apply Forall_app. split.
    + apply Forall_map, Forall_forall. intros m [Hm ?%negb_true_iff]%filter_In.
      eapply explained_weaken; [now apply Hsent | exact Hnet].
    + generalize (all_explained _ _ _ Hsimulates). apply Forall_impl. intros m Hm.
      eapply explained_weaken; [exact Hm | exact Hold].
  - intros j. unfold up, server_ok. rewrite server_of_put. destruct (NodeId_eqb n j) eqn:Hj.
    + apply NodeId_eqb_eq in Hj as <-. cbn [self acting] in Hx. rewrite Hx. split; [|easy].
      eapply stands_for_grows; eassumption.
    + apply NodeId_eqb_neq in Hj. rewrite Hothers by (intros ?%number_injective; now subst).
      destruct (all_servers _ _ _ Hsimulates j) as (? & ? & ?).
      split; [eapply stands_for_grows | split; [eapply applied_from_longer | eapply outcomes_true_later]]; eassumption.
Qed.

Lemma release o L v messages : incl messages (held (v_host v)) -> forall x, linked o L [] x v ->
  exists net y, linked o L net y v /\ forall m, In m messages -> is_waiting (v_host v) m = false ->
    explained (snd m) (fun a => In a net).
Proof.
  induction messages as [|m messages IH]; intros Hheld x Hx; [now exists [], x|].
  apply incl_cons_inv in Hheld as [Hm Hheld].
  destruct (IH Hheld x Hx) as (net & y & Hy & Hsent). destruct (is_waiting (v_host v) m) eqn:Hwaits.
  { exists net, y. split; [easy|]. intros a [<-|]; [congruence | auto]. }
  destruct (proj1 (Forall_forall _ _) (held_are_sure _ _ _ _ _ _ _ _ _ _ _ (is_written _ _ _ _ _ Hy)) m Hm) as
    (? & ? & Hbody).
  destruct (model_body _ _) as [b|] eqn:Hb.
  - destruct (Hbody b eq_refl) as [Hout Hsure]. destruct (transmit _ _ _ _ _ _ Hy Hout) as (z & Hz & _);
      [eapply sure_done; eassumption|].
    eexists _, z. split; [exact Hz|]. intros a [<-|] ?; [|eapply explained_weaken; [now apply Hsent | now right]].
    repeat split; auto. rewrite Hb. intros ? [= <-]. now left.
  - exists net, y. split; [easy|]. intros a [<-|] ?; [|auto]. repeat split; auto. now rewrite Hb.
Qed.

Lemma ends_running y h : Inv (view_with y (essence h)) -> is_followed (put_server c n (Some y) h).
Proof.
  intros (o & L & x & Hlog & Hx). destruct (release _ _ _ _ (incl_refl _) _ Hx) as (net & z & [C X M W] & Hsent).
  apply (ends _ _ net z); [exact X | | exact Hsent]. exists o, L. split; [easy|]. split; [now destruct C|].
  split; [now destruct M|].
  eapply fewer_held_ok; [exact W | apply incl_filter].
Qed.

Lemma begins_running y : up c n = Some y -> Inv (view_with y seen).
Proof.
  intros Hup. destruct (all_servers _ _ _ Hsimulates n) as [H _]. rewrite Hup in H.
  destruct H as (o & L & ? & ? & ? & ?).
  exists o, L, (get s (number n)). split; [easy|]. constructor; auto. exact begins.
Qed.

Lemma step_follows y input z : up c n = Some y -> stopped h0 = stopped seen -> may_come seen (Input_event input) ->
  step_core c n y h0 input = Some z -> is_followed z.
Proof.
  unfold step_core. intros H%begins_running -> Hevent. destruct (stopped seen) eqn:Hstopped; [easy|].
  pose proof (step_preserves _ _ _ H Hstopped Hevent) as Hstep. destruct (Step _ _ _) as [[]| |]; try easy.
  intros [= <-].
  now apply ends_running.
Qed.

Lemma flush_follows y : up c n = Some y -> is_followed (put_server c n (Some y) (flush (host_of (server_of c n)))).
Proof.
  intros H%begins_running. apply ends_running. unfold flush. destruct (queue _) as [|[i w] q] eqn:Hq; [easy|].
  destruct H as (o & L & x & ? & [C X M W]). exists o, L, x. split; [easy|].
  constructor; [now destruct C | easy | now destruct M|].
  exact (flush_ok _ _ _ _ _ _ _ _ _ _ _ W _ _ _ Hq).
Qed.

Lemma crash_follows y parts : up c n = Some y -> let h := host_of (server_of c n) in
  is_followed (put_server c n None (Build_host (disk (abandon 0 parts h)) [] [] NoInstallation false (applied_entries h)
    (outcomes h))).
Proof.
  intros (o & L & x & _ & H)%begins_running h. pose proof H as [C _ _ W].
  destruct (crash_leaves _ _ _ _ _ _ _ _ _ _ _ (disk (abandon 0 parts h)) _ _ _ _ _ (lags_now _ _ _ _ _ H)) as [X ?].
  - pose proof (zero_not_queued _ _ _ _ _ _ _ _ _ _ _ W) as Hzero. cbn in *. fold h in Hzero |- *.
    destruct (queue h) as [|[]]; [easy|]. left. eauto.
  - eapply ends; [exact X | | easy]. exists o. split; [apply C | easy].
Qed.

Lemma boot_follows options token base bytes y sink : up c n = None -> let h := host_of (server_of c n) in
  Start n options token (durable_state (disk h) base bytes) (mk_EffectSink []) = Done (Some y, sink) ->
  is_followed (put_server c n (Some y) (fold_left perform (EffectSink_effects_ sink) h)).
Proof.
  intros Hup h Hstart. destruct (all_servers _ _ _ Hsimulates n) as [H _]. rewrite Hup in H. pose proof begins as X.
  fold h in H, X.
  destruct H as (o & Ho & Hplain & Hqueue & Hheld & Hx). rewrite Hx in X.
  destruct h as [[t v [o' L] snapshot] q waiting].
  pose proof Hplain as (Horigin & Hsnapshot & Hgood). cbn in Horigin, Hsnapshot, Hgood, Hqueue, Hheld.
  subst o' snapshot q waiting.
  pose proof (start_spec n options token t v o L base bytes) as Hspec. cbn [disk] in Hstart. cbv zeta in Hspec.
  rewrite Hstart in Hspec.
  destruct (Hspec y eq_refl) as (? & Hview & Heffects). cbn [snd] in Heffects. rewrite Heffects. apply ends_running.
  rewrite Hview.
  eexists o, L, _. split; [easy|]. constructor; [now constructor | exact X | now constructor|].
  constructor; cbn; auto; try easy; try (intros z ->; cbn; auto); rewrite ?size_length; try lia.
  all: try apply le_n; try now left.
  intros k Hk. left. now rewrite firstn_all2 by lia.
Qed.

End Action.

Lemma act_follows s l c n a z : simulates s l c -> no_snapshots c a -> act c n a = Some z -> is_followed s z.
Proof.
  intros H Ha. unfold act. fold (up c n). set (h := host_of (server_of c n)).
  destruct (up c n) as [y|] eqn:Hup, a as [options token base bytes|[e now]|position now| |id kept parts now|parts| |];
    try easy.
  - cbn [Input_event]. destruct (report h e) as [h'|] eqn:Hreport; [|easy]. intros Hstep.
    assert (Hsame : essence h' = essence h /\ may_come (setting := acting s l c n h' H) (essence h') e).
    { destruct e as [| | | |[id]| | | | | | | | | |[p []]| |]; cbn in Hreport; try easy;
        try (now injection Hreport as <-).
      - destruct (is_queued _ _) eqn:Hid; [easy|]. now injection Hreport as <-.
      - destruct (match install h with Installed _ => _ | _ => _ end); [now injection Hreport as <- | easy].
      - destruct (match install h with Installed _ => _ | _ => _ end); [now injection Hreport as <- | easy]. }
    destruct Hsame as [Hsame Hevent]. rewrite Hsame in Hevent.
    exact (step_follows s l c n h' H y (mk_Input e now) z Hup (f_equal stopped Hsame) Hevent Hstep).
  - destruct (nth_error _ _) as [m|] eqn:Hm; [|easy]. apply (step_follows s l c n h H); [easy..|]. split; [easy|].
    split; [|auto].
    exact (proj1 (Forall_forall _ _) (all_explained _ _ _ H) m (nth_error_In _ _ Hm)).
  - intros [= <-]. now apply (flush_follows s l c n h H).
  - destruct (_ && _) eqn:Hguard; [|easy]. apply andb_prop in Hguard as [?%N.ltb_lt Hlater].
    apply (step_follows s l c n _ H); [easy..|]. exists kept, parts. repeat split; [easy|].
    apply Forall_forall. intros w Hw. apply N.leb_le. exact (proj1 (forallb_forall _ _) Hlater w Hw).
  - intros [= <-]. now apply (crash_follows s l c n h H y).
  - destruct (Start _ _ _ _ _) as [[[y|] sink]| |] eqn:Hstart; try easy. intros [= <-].
    eapply (boot_follows s l c n h H); eassumption.
Qed.

Lemma later_follows s l c z : simulates s l c -> later_by no_snapshots c z -> is_followed s z.
Proof.
  intros H. induction 1 as [|y n a z _ (t & k & ? & Ht) Ha Hz]; [exists s, l; auto using no_step|].
  destruct (act_follows _ _ _ _ _ _ Ht Ha Hz) as (u & j & ? & ?). exists u, j. eauto using leads_to_trans.
Qed.

Lemma new_cluster_simulated nodes : simulates initial [] (new_cluster first nodes).
Proof.
  constructor; [constructor | exists initial, 0; repeat constructor | constructor|]. intros n. unfold up.
  assert (exists o, (o = first \/ o = Configuration_default) /\ server_of (new_cluster first nodes) n = new_server o) as
    (o & ? & ->).
  { unfold server_of. cbn. induction nodes; cbn; [|destruct (NodeId_eqb _ _)]; eauto. }
  split; [|split; constructor]. exists o. repeat split; [easy | constructor].
Qed.

End Cluster.
