(* The specifications of core/following.cc, and of the functions of core/storage.cc that hear from the disk. *)
From Lockstep Require Export CommitCode.

#[export] Instance request_end_spec : Spec AppendEntries_last_index (forall r, post (AppendEntries_last_index r)
  (fun i => i = LogPosition_index (AppendEntries_previous r) + size (carried r))%N).
Proof. start. run. unfold size, carried. now rewrite attach_length. Qed.

#[export] Instance configuration_of_spec : Spec ConfigurationOf
  (forall r i, post (ConfigurationOf r i) (fun c => change_at i (AppendEntries_configurations r) = Some c)).
Proof. start. run. unfold change_at. erewrite find_if_finds by assumption. reflexivity. Qed.

#[export] Instance owes_spec {ghost : Ghost} : Spec Owes (forall x L, shows (State_log x) L ->
  post (Owes x) (fun owes : bool => if owes then True else (size L <= Storage_issued_index (State_storage x))%N)).
Proof. intros x L. revert x. start. run. destruct (_ || _) eqn:Howes; [easy | now absorb Howes]. Qed.

Lemma carried_at r (next : N) : let i := LogPosition_index (AppendEntries_previous r) in (i < next)%N ->
  (next - i - 1 < size (AppendEntries_entries r))%N ->
  nth_error (carried r) (next - i - 1)%N =
  Some (Build_full_entry (element EntryMeta_default (AppendEntries_entries r) (next - i - 1))
    (change_at next (AppendEntries_configurations r))).
Proof.
  intros i Hi H%(element_exists EntryMeta_default). unfold carried. rewrite (attach_nth _ _ _ _ _ H). do 3 f_equal.
  fold i. lia.
Qed.

Lemma for_each_element {A R} (f : A -> A) d (put : list A -> R) (l : list A) body (P : R -> Prop) :
  (forall k i again, body i (put k) again = again (put (replace k i (f (element d k i))))) ->
  P (put (map f l)) -> wp (for_each (indexes l) (put l) body (fun s => s)) P.
Proof.
  intros Hbody HP. apply (wp_for_each (fun past s => exists a b, l = a ++ b /\ size a = size past /\
    s = put (map f a ++ b))).
  - now exists [], l.
  - intros past i future s again [-> Hi]%indexes_middle (a & b & -> & Hsize & ->) Hagain. rewrite Hbody. apply Hagain.
    rewrite size_app in Hi. destruct b as [|x b]; [change (size []) with 0%N in Hi; lia|]. exists (a ++ [x]), b.
    rewrite !size_app, map_app, <- !app_assoc, <- Hsize, <- (size_map f a), element_middle, replace_middle. easy.
  - intros s (a & b & -> & Hsize & ->). rewrite size_indexes, size_app in Hsize.
    destruct b; [now rewrite !app_nil_r in * | unfold size in Hsize; cbn [length] in Hsize; lia].
Qed.

(* The message m is from the leader of term t, and that is another node. *)
Definition is_from_leader s (t : N) (id : NodeId) (m : Message) :=
  Message_source m <> id /\ Message_source m <> kNoNode /\ led s t (number (Message_source m)).
Notation from_leader c m := (is_from_leader before (v_term (view_of c)) (v_id (view_of c)) m).

Section Code.
Context {founded : Founded} {setting : Setting} {ghost : Ghost}.
Notation Net := (network before).

#[export] Instance accept_spec : Spec Accept (forall c leader i, Inv (view_of c) -> (i <= v_verified (view_of c))%N ->
  post (Accept c leader i) (stays quiet c)).
Proof. start. run. intros ? _ _. exists []. repeat split; cbn; lia. Qed.

#[export] Instance accept_leader_spec : Spec AcceptLeader (forall c m, Inv (view_of c) -> from_leader c m ->
  post (AcceptLeader c m) (fun r : bool * _ => let v := view_of c in let w := view_of (snd r) in
    fst r = true /\ v_role w = Role_kFollower /\ v_id w = v_id v /\ v_term w = v_term v /\
    Inv w.[v_failing := v_failing w && is_installing (v_incoming w)])).
Proof.
  unfold is_from_leader. start. know (sole_leader _ (Message_source m)) as Hsole. destruct Hsole as [? Hsole]. run.
  match goal with H : _ || _ = true |- _ => apply orb_prop in H as [H|H]; absorb H end; tauto.
Qed.

#[export] Instance heartbeat_spec : Spec ReceiveHeartbeat (forall c m r, Inv (view_of c) -> from_leader c m ->
  In (Build_message (number (Message_source m)) (v_term (view_of c))
        (Model.Heartbeat (number (v_id (view_of c))) (Heartbeat_commit_index r) (Heartbeat_round r))) Net ->
          post (ReceiveHeartbeat c m r) sound).
Proof.
  start. run; [know heartbeat_in_log as Hwithin; lia | move commit_by_heartbeat; [restore | eassumption] |].
  intros ? _ _. exists []. do 2 (split; [easy|]). right. split; [easy|]. do 2 eexists. split; [|eassumption]. cbn. lia.
Qed.

Definition offers (t : N) (m : Message) (r : AppendEntries) := Forall good_entry (carried r) /\
  let p := AppendEntries_previous r in
  In (Build_message (number (Message_source m)) t (Model.AppendEntries (LogPosition_index p) (LogPosition_term p)
        (lift_after (LogPosition_index p) (carried r)) (AppendEntries_commit_index r))) Net.

(* The model takes a request in one step, which the truncation only begins. The step leaves the entries K. *)
Definition follows_to K (k commit verified : N) (v : view) :=
  v.[v_log := core_log K].[v_commit := commit].[v_verified := verified].[v_failing := true]
   .[v_durable := N.min (v_durable v) k].[v_issued := N.min (v_issued v) k].[v_writes := map (lowered k) (v_writes v)].

Lemma truncate_log c (k : N) L K commit verified : shows (v_log (view_of c)) L -> (k < size L)%N ->
  (k <= size K)%N -> fits K -> is_installing (v_incoming (view_of c)) = false ->
  Inv (view_of c).[v_failing := false] ->
  (forall v, steady (view_of c) v -> Inv v -> Inv (follows_to K k commit verified v)) ->
  post (TruncateLog c k) (fun z => let v := view_of c in let w := view_of z in
    steady v.[v_log := core_log (firstn k L)] w /\
    Inv w.[v_log := core_log K].[v_commit := commit].[v_verified := verified].[v_failing := true]).
Proof.
  revert c. start. match goal with H : forall v : view, _ |- _ => rename H into Hfollows end. run; try lia.
  all: lazymatch goal with |- wp (for_each (indexes ?l) ?c ?body ?rest) ?P =>
         let l := normal l in
         lazymatch eval pattern l in c with ?put _ =>
           apply (for_each_element (lowered k) PendingLogWrite_default put l body P); [reflexivity|] end end; cbv beta;
             run.
  all: know Inv_bounds as Hbounds; apply Hfollows in Hinv; [|now conclude]; unfold follows_to in Hinv; normalize Hinv.
  all: eapply write_entries with (n := 0%N) (f := true) in Hinv; [|show_log | assumption | assumption | normalize_goal;
    easy || lia ..].
  all: normalize Hinv; rewrite N.add_0_r in Hinv; destruct Hbounds as [_ Hissued]; rewrite Hissued in * by easy.
  all: rewrite (N.min_r (size L)), ?N.min_id in * by lia; exact Hinv.
Qed.

Lemma follow_request v L m r (next k : N) : Inv v -> shows (v_log v) L -> v_role v = Role_kFollower ->
  is_installing (v_incoming v) = false -> offers (v_term v) m r ->
  let p := AppendEntries_previous r in let i := LogPosition_index p in let agreed := (i + size (carried r))%N in
  holds (lift L) i (LogPosition_term p) = true -> (i < next)%N ->
  (forall j e, (i + N.of_nat j + 1 < next)%N -> nth_error (carried r) j = Some e ->
    holds (lift L) (S (i + j)) (EntryMeta_term (meta e)) = true) ->
  match nth_error (carried r) (next - i - 1)%N with
  | None => k = size L
  | Some e => (k = next - 1)%N /\ (k <= size L)%N /\ (k = size L \/ v_commit v <= k)%N /\
    holds (lift L) next (EntryMeta_term (meta e)) = false
  end ->
  let new := skipn (next - i - 1)%N (carried r) in
  Inv (follows_to (firstn k L ++ new) k (N.max (v_commit v) (N.min (AppendEntries_commit_index r) agreed))
    (N.max (v_verified v) agreed) v)
        .[v_failing := if new then v_failing v else true].
Proof.
  intros H Hlog Hrole Hidle [Hgood Hm] p i agreed Hholds Hnext Hold Hnew new. fold p i in Hm.
  set (old := firstn (next - i - 1)%N (carried r)).
  assert (Hsplit : carried r = old ++ new) by (symmetry; apply firstn_skipn). cbv zeta in Hm. rewrite Hsplit in Hm.
  apply (follow_leader v L _ i (LogPosition_term p) _ k old new H Hlog Hrole) in Hm; auto.
  - cbv zeta in Hm. rewrite <- Hsplit in Hm. destruct v. unfold follows_to. normalize Hm. normalize_goal. exact Hm.
  - now apply Forall_skipn.
  - intros j e []%nth_error_firstn. apply Hold; [lia | easy].
  - unfold new. destruct (nth_error _ _) as [e|] eqn:He; [|now rewrite skipn_all2 by now apply nth_error_None].
    rewrite (skipn_next _ _ _ He). assert ((next - i - 1)%N < length (carried r)) by (apply nth_error_Some; congruence).
    destruct Hnew as (? & ? & ? & ?). unfold old, agreed, size in *.
    rewrite firstn_length.
    replace (S k) with (N.to_nat next) by lia. repeat split; auto; lia.
Qed.

Lemma cut_nothing_of v L : Inv v -> shows (v_log v) L ->
  N.min (v_durable v) (size L) = v_durable v /\ N.min (v_issued v) (size L) = v_issued v /\
    map (lowered (size L)) (v_writes v) = v_writes v.
Proof.
  intros H Hlog. destruct (Inv_at _ _ H Hlog) as [x [_ _ _ W]].
  now injection (cut_nothing _ _ _ _ _ _ _ _ _ _ W (size L) (proj2 (proj1 (Inv_bounds _ _ H Hlog)))).
Qed.

(* Appends the request's entries from index [next] on. *)
Ltac append_loop r L next :=
  lazymatch goal with |- wp (repeat_until_exit (?c, _) _) _ =>
    loop (fun s : Context * N => let i := LogPosition_index (AppendEntries_previous r) in
      (next <= snd s <= i + size (carried r) + 1)%N /\
      inert (view_of c).[v_log := core_log (L ++ slice (next - i - 1)%N (snd s - next)%N (carried r))]
        (view_of (fst s)))
  end.

#[export] Instance append_new_spec : Spec AppendNew (forall c m r first L, shows (v_log (view_of c)) L ->
  let v := view_of c in let p := AppendEntries_previous r in let agreed := (LogPosition_index p + size (carried r))%N in
  Inv v.[v_failing := false] -> v_role v = Role_kFollower -> is_installing (v_incoming v) = false ->
  offers (v_term v) m r -> holds (lift L) (LogPosition_index p) (LogPosition_term p) = true ->
  first = (N.max (LogPosition_index p) base + 1)%N ->
  post (AppendNew c m r first) (fun result : bool * _ => let w := view_of (snd result) in
    fst result = true /\ v_commit w = v_commit v /\ v_verified w = v_verified v /\
    (agreed <= base + size (Log_entries_ (v_log w)))%N /\
    Inv (ahead (N.max (v_commit v) (N.min (AppendEntries_commit_index r) agreed)) (N.max (v_verified v) agreed) false
      (snd result)))).
Proof.
  intros c m r first L. revert c. cbv zeta. start. set (i := LogPosition_index (AppendEntries_previous r)) in *.
  match goal with H : offers _ _ _ |- _ => rename H into Hoffers end.
  match goal with H : holds _ _ _ = true |- _ => pose proof H as [Hwithin _]%holds_lift; rename H into Hprevious end.
  pose proof (proj2 (request_agrees _ L _ _ _ _ _ Hinv ltac:(show_log) (proj2 Hoffers))) as Hagrees.
  cbn [v_commit] in Hagrees.
  know Inv_applied as Hbase. destruct Hbase as [_ Hbase]. pose proof (fits_bounds L ltac:(eassumption)) as Hfits.
  fold i in Hagrees.
  run.
  apply post_weaken with (P := fun next : N => (N.max i base < next)%N /\ (next <= size L + 1)%N /\
    (forall j e, (i + N.of_nat j + 1 < next)%N -> nth_error (carried r) j = Some e ->
      holds (lift L) (S (i + j)) (EntryMeta_term (meta e)) = true) /\
    forall e, nth_error (carried r) (next - i - 1)%N = Some e -> holds (lift L) next (EntryMeta_term (meta e)) = false).
  { loop (fun next : N => (N.max i base < next)%N /\ (next <= size L + 1)%N /\
      forall j e, (i + N.of_nat j + 1 < next)%N -> nth_error (carried r) j = Some e ->
        holds (lift L) (S (i + j)) (EntryMeta_term (meta e)) = true).
    all: fold i; try match goal with H : term_is _ _ _ |- _ =>
      erewrite holds_value_iff, (proj2 (N.leb_le base _)) in * by (exact H || lia); cbn [andb] in * end.
    all: try (unfold size; lia).
    - intros j e ? ?. apply Hagrees; [easy | lia].
    - match goal with H : holds _ _ _ = true |- _ => apply holds_lift in H end. unfold size. lia.
    - intros j e Hj He. match goal with H : (?s - i - 1 < _)%N |- _ => apply carried_at in H as Hat;
        [fold i in Hat | fold i; lia];
        destruct (Nat.eq_dec j (s - i - 1)%N) as [->|]; [replace (S _) with (N.to_nat s) by lia | match goal with H :
          forall j e, _ |- _ => apply H; [lia | easy] end] end.
      rewrite Hat in He. now injection He as <-.
    - intros e. unfold i. rewrite carried_at by (assumption || lia). now intros [= <-].
    - intros e He. match type of He with nth_error ?l ?n = _ => assert (n < length l) by (apply nth_error_Some;
        congruence) end. unfold size in *. lia. }
  intros next (Hnext & Hreach & Hold & Hconflict).
  assert (Hfollows := fun v k H Hlog Hrole Hidle Hoffers =>
    follow_request v L m r next k H Hlog Hrole Hidle Hoffers Hprevious ltac:(lia) Hold).
  cbv zeta in Hfollows. fold i in Hfollows. clear Hold. set (n := (next - i - 1)%N) in *.
  assert (Hstep : forall K j e, (next <= j)%N -> nth_error (carried r) (j - i - 1)%N = Some e ->
     (K ++ slice n (j - next)%N (carried r)) ++ [e] = K ++ slice n (j + 1 - next)%N (carried r)).
  { intros K j e Hj He. replace (N.to_nat (j + 1 - next)) with (S (j - next)%N) by lia.
    rewrite (slice_next _ _ _ e), app_assoc; [easy|].
    rewrite <- He. f_equal. lia. }
  assert (Hall : forall j, (i + size (carried r) < j)%N -> slice n (j - next)%N (carried r) = skipn n (carried r)).
  { intros. apply firstn_all2. rewrite skipn_length. unfold size in *. lia. }
  assert (Hsize : size (skipn n (carried r)) = (size (carried r) - n)%N) by (unfold size; rewrite skipn_length; lia).
  assert (Hkept : size (firstn (next - 1)%N L) = (next - 1)%N) by (unfold size in *; rewrite firstn_length; lia).
  destruct (nth_error (carried r) n) as [e|] eqn:He.
  2: { apply nth_error_None in He. run; try (unfold size in *; lia); [log_fields; rewrite log_size by easy;
    unfold size in *; lia|].
       know cut_nothing_of as Hcut.
       eapply Hfollows in Hinv; [|show_log | reflexivity | assumption | assumption | reflexivity].
       unfold follows_to in Hinv. normalize Hinv.
       destruct Hcut as (Hdurable & Hissued & Hwrites).
       now rewrite Hdurable, Hissued, Hwrites, skipn_all2, size_length, firstn_all, app_nil_r in Hinv. }
  specialize (Hconflict e eq_refl). assert (n < length (carried r)) by (apply nth_error_Some; congruence).
  lazymatch type of Hagrees with context [_ <= N.to_nat ?commit] => assert (commit < next)%N end.
  { apply N.nle_gt. intros ?. rewrite <- not_true_iff_false in Hconflict. apply Hconflict.
    replace (N.to_nat next) with (S (i + n)) by lia. apply Hagrees; [easy | lia]. }
  assert (fits (firstn (next - 1)%N L)) by (apply fits_firstn; [easy | unfold size in *; lia]).
  rewrite (skipn_next _ _ _ He) in Hfollows. cbv iota in Hfollows. rewrite <- (skipn_next _ _ _ He) in Hfollows.
  pose proof ((fun c k => truncate_log c k L (firstn (next - 1)%N L ++ skipn n (carried r))
    ltac:(with_Inv ltac:(fun H => lazymatch type of H with Inv ?v => let c := normal (v_commit v) in
       exact (N.max c (N.min (AppendEntries_commit_index r) (i + size (carried r)))) end))
    ltac:(with_Inv ltac:(fun H => lazymatch type of H with Inv ?v => let c := normal (v_verified v) in
       exact (N.max c (i + size (carried r))) end))) : Spec TruncateLog _).
  run; try (unfold size in *; rewrite ?app_length; lia).
  1: { intros []. normalize_goal. assume. assume.
       pose proof (Hfollows _ (next - 1)%N Hinv ltac:(show_log) eq_refl ltac:(assumption) Hoffers) as Hnew.
       unfold follows_to in *.
       normalize Hnew. normalize_goal.
       apply Hnew. repeat split; auto; lia. }
  2: know cut_nothing_of as Hcut; destruct Hcut as (Hdurable & Hissued & Hwrites).
  2: pose proof (Hfollows _ (size L) Hinv ltac:(show_log) eq_refl ltac:(assumption) Hoffers ltac:(repeat split; auto;
    lia)) as Hnew.
  2: clear Hinv; rename Hnew into Hinv; unfold follows_to in Hinv; normalize Hinv; rewrite Hdurable, Hissued, Hwrites,
    size_length, firstn_all in Hinv.
  all: lazymatch type of Hinv with context [core_log (?K ++ _)] => append_loop r K next end; fold i; try lia.
  all: try (rewrite N.sub_diag; apply f_equal, eq_sym, app_nil_r).
  all: try (fold n; rewrite Hall by lia; first [exact Hinv | log_fields; rewrite log_size, size_app by auto; lia]).
  all: apply f_equal, Hstep; [easy|]; unfold i; rewrite carried_at by (assumption || lia); do 2 f_equal; try assumption.
  all: lazymatch goal with |- change_at ?j _ = None =>
    pose proof (carried_at r j ltac:(lia) ltac:(assumption)) as Hentry end.
  all: apply nth_error_In, (proj1 (Forall_forall _ _) (proj1 Hoffers)) in Hentry; unfold good_entry in Hentry;
    cbn [members meta] in Hentry.
  all: destruct (change_at _ _); [|easy]; destruct Hentry as [Hkind _]; fold i in Hkind; now rewrite Hkind in *.
Qed.

End Code.
