(* The relation between what the core believes of its writes, the host's disk and queue, and the model's.

   The model's disk lags. Whatever a crash can leave on the real disk is still ahead of it in its queues. *)
From Lockstep Require Export Messages.

Definition ballot_of (d : drive) := Build_ballot (saved_term d) (model_vote (saved_vote d)).
Definition log_of (d : drive) := lift (items (saved_log d)).
Definition good_log {founded : Founded} (l : full_log) := is_origin (origin l) /\ Forall good_entry (items l).
Notation good_drive d := (good_log (saved_log d)).

(* These are the members of Storage that matter. *)
Record book := Book { next_id : N; vote_write : N; saved : ballot; durable : N; issued : N; writes :
  list PendingLogWrite }.

Notation write_id := PendingLogWrite_write_id.
Notation write_last := PendingLogWrite_last.

(* The writes confirm ever more of the log, from [low] to [high]. *)
Fixpoint rising (low : N) (ws : list PendingLogWrite) (high : N) :=
  match ws with [] => low = high | w :: rest => (low <= write_last w)%N /\ rising (write_last w) rest high end.

Definition lowered (k : N) (w : PendingLogWrite) := set_PendingLogWrite_last (N.min (write_last w) k) w.
Definition cut_book (k : N) (b : book) :=
  Book (next_id b) (vote_write b) (saved b) (N.min (durable b) k) (N.min (issued b) k) (map (lowered k) (writes b)).

Lemma rising_bounds ws : forall low high, rising low ws high ->
  (low <= high)%N /\ Forall (fun w => low <= write_last w <= high)%N ws.
Proof.
  induction ws as [|w ws IH]; intros low high; cbn; [split; [lia | easy]|]. intros [? [? Hws]%IH]. split; [lia|].
  constructor; [lia|]. revert Hws. apply Forall_impl. lia.
Qed.

Lemma rising_push ws w : forall low high, rising low ws high -> (high <= write_last w)%N ->
  rising low (ws ++ [w]) (write_last w).
Proof. induction ws; cbn; [intros; lia|]. intros ? ? [] ?. eauto. Qed.

Lemma rising_cut k ws : forall low high, rising low ws high -> rising (N.min low k) (map (lowered k) ws) (N.min high k).
Proof. induction ws; cbn; [congruence|]. intros ? ? []. split; [lia | auto]. Qed.

Lemma rising_prefix a b : forall low high, rising low (a ++ b) high ->
  rising low a (last (map write_last a) low) /\ (last (map write_last a) low <= high)%N.
Proof.
  destruct a as [|w a _] using rev_ind; [now intros ? ? []%rising_bounds|]. rewrite map_app. cbn [map].
  induction a as [|v a IH]; intros low high [Hlow H]; rewrite last_last; [now apply rising_bounds in H|].
  apply IH in H. now rewrite last_last in H.
Qed.

Lemma rising_ends (P : N -> Prop) ws : forall low high, rising low ws high -> P low ->
  Forall (fun w => P (write_last w)) ws -> P high.
Proof. induction ws; cbn; [congruence|]. intros ? ? [] _ []%Forall_cons_iff. eauto. Qed.

Definition stamped (s : nat) (z : drive) := s <= stamp (ballot_of z).
Definition kept_by D Q (k : N) (z : drive) := keeps k (saved_term z) (log_of z) D Q.

(* The core has the log L and the ballot [now]. B, D, Q and [out] are the model's ballots, disk, queue and outbox. *)
Record writes_ok {founded : Founded} L (now : ballot) (B : list ballot) D Q (out : list message) (b :
  book) d q (waiting :
  list (N * Message)) := {
  ids_issued : (0 < next_id b)%N /\ Forall (fun w => 0 < fst w < next_id b)%N q;
  now_queued : In now B;
  disks_possible : sure d q 0 (fun z => In (ballot_of z) B /\ stamp (ballot_of z) <= stamp now /\ good_drive z);
  saved_is_sure : sure d q 0 (stamped (stamp (saved b)));
  vote_is_sure : vote_write b <> 0%N -> sure d q (vote_write b) (stamped (stamp now));
  held_are_sure : Forall (fun w => explained (snd w) (fun m =>
    In m out /\ sure d q (fst w) (stamped (awaits m)))) waiting;
  queue_leads_to_log : drained D Q = lift L;
  queue_terms : Forall (fun w => fst w <= ballot_term now) Q;
  durable_is_sure : sure d q 0 (kept_by D Q (durable b));
  writes_are_sure : Forall (fun w => sure d q (write_id w) (kept_by D Q (write_last w))) (writes b);
  writes_known : Forall (fun w => (write_id w < next_id b)%N /\ (PendingLogWrite_done w = true ->
    is_queued q (write_id w) = false)) (writes b);
  writes_rise : rising (durable b) (writes b) (issued b);
  issued_in_log : issued b <= length L;
  prefixes_possible : forall k, durable b <= k <= length L -> keeps k (ballot_term now) (lift (firstn k L)) D Q }.

Ltac book_fields := cbn [cut_book next_id vote_write saved durable issued writes] in *.
Ltac each H := revert H; apply Forall_impl.

Lemma stamp_term a c : stamp a <= stamp c -> ballot_term a <= ballot_term c.
Proof. unfold stamp. pose proof (has_voted_bound (ballot_vote c)). lia. Qed.

Section Writes.
Context {founded : Founded}.
Variables (L : list full_entry) (now : ballot) (B : list ballot) (D : entries) (Q :
  list (nat * entry)).
Variables (out : list message) (b : book) (d : drive) (q : list (N * write)) (waiting : list (N * Message)).
Hypothesis W : writes_ok L now B D Q out b d q waiting.

Lemma zero_not_queued : is_queued q 0 = false.
Proof. apply not_queued. destruct (ids_issued _ _ _ _ _ _ _ _ _ _ W) as [_ H]. each H. lia. Qed.

Lemma kept_items k z : kept_by D Q k z -> firstn k (items (saved_log z)) = firstn k L.
Proof.
  intros H%keeps_prefix. destruct W. apply lift_injective. unfold log_of in H. rewrite <- !up_to_lift. congruence.
Qed.

Lemma durable_on_disk : firstn (durable b) (items (saved_log d)) = firstn (durable b) L.
Proof. apply kept_items. eapply sure_now; [apply W | apply zero_not_queued]. Qed.

Lemma issued_is_final : kept_by D Q (issued b) (final d q).
Proof.
  destruct W as [_ _ _ _ _ _ _ _ Hdurable Hwrites _ Hrise _ _].
  apply (rising_ends (fun k => kept_by D Q k (final d q)) _ _ _ Hrise); [|each Hwrites; intros w Hw]; eapply sure_final;
    eassumption.
Qed.

(* A new write may neither take back a ballot, nor lose an entry that has been issued. *)
Lemma enqueue_ok w : (forall parts, let z := write_partly parts w (final d q) in
    In (ballot_of z) B /\ stamp (ballot_of (final d q)) <= stamp (ballot_of z) <= stamp now /\ good_drive z /\
    kept_by D Q (issued b) z) ->
  writes_ok L now B D Q out (Book (next_id b + 1) (vote_write b) (saved b) (durable b) (issued b) (writes b)) d
    (q ++ [(next_id b, w)]) waiting.
Proof.
  intros Hw. cbv zeta in Hw. destruct W as [[Hnext Hids] ? ? ? ? Hheld ? ? ? Hwrites Hknown Hrise ? ?].
  apply rising_bounds in Hrise as Hbounds. destruct Hbounds as [? Hbounds].
  assert (Hstamp : forall id s, sure d q id (stamped s) -> sure d (q ++ [(next_id b, w)]) id (stamped s)).
  { intros id s Hs. apply sure_push; [easy|]. intros parts. apply sure_final in Hs. specialize (Hw parts).
    unfold stamped in *. lia. }
  assert (Hkept : forall id k, (k <= issued b)%N -> sure d q id (kept_by D Q k) ->
    sure d (q ++ [(next_id b, w)]) id (kept_by D Q k)).
  { intros id k Hk Hs. apply sure_push; [easy|]. intros parts. eapply keeps_weaken; [| |apply Hw]; lia. }
  constructor; book_fields; auto.
  - split; [lia|]. apply Forall_snoc; [each Hids | cbn]; lia.
  - apply sure_push; [easy|]. intros parts. specialize (Hw parts). tauto.
  - each Hheld. intros m Hm. eapply explained_weaken; [exact Hm|]. cbv beta. intuition.
  - pose proof (Forall_and Hwrites Hbounds) as Hboth. each Hboth. intros v []. apply Hkept; [lia | easy].
  - each Hknown. intros v [Hid Hdone]. split; [lia|]. intros Hq%Hdone. rewrite is_queued_app, Hq.
    apply not_queued. repeat constructor. cbn. lia.
Qed.

Lemma final_possible : In (ballot_of (final d q)) B /\ stamp (ballot_of (final d q)) <= stamp now /\
  good_drive (final d q).
Proof. exact (sure_final _ _ _ _ (disks_possible _ _ _ _ _ _ _ _ _ _ W)). Qed.

Lemma put_ballot_ok (t : N) v : now = Build_ballot t (model_vote v) ->
  writes_ok L now B D Q out (Book (next_id b + 1) (next_id b) (saved b) (durable b) (issued b) (writes b)) d
    (q ++ [(next_id b, PutBallot t v)]) waiting.
Proof.
  intros Hnow. destruct final_possible as (? & Hstamp & ?). pose proof issued_is_final as Hissued.
  destruct (enqueue_ok (PutBallot t v)).
  - intros [|parts] z; [auto|]. change (ballot_of z) with (Build_ballot t (model_vote v)). rewrite <- Hnow.
    split; [apply W|]. do 2 (split; [easy|]). apply stamp_term in Hstamp. rewrite Hnow in Hstamp.
    eapply keeps_weaken; [| |exact Hissued]; easy.
  - constructor; auto. intros _. apply sure_pushed. rewrite Hnow. apply le_n.
Qed.

(* The ballot is durable, or a write of it is under way. *)
Definition is_covered := saved b = now \/ vote_write b <> 0%N.

Lemma put_entries_ok (n : N) : is_covered -> Forall good_entry L -> (issued b + n)%N <= length L ->
  writes_ok L now B D Q out
    (Book (next_id b + 1) (vote_write b) (saved b) (durable b) (issued b + n)
       (writes b ++ [mk_PendingLogWrite (next_id b) (issued b + n) false]))
    d (q ++ [(next_id b, PutEntries (issued b) (slice (issued b) n L))]) waiting.
Proof.
  intros Hcovered Hgood Hn. destruct final_possible as (? & Hstamp & ? & _).
  assert (Hterm : ballot_term now <= saved_term (final d q)).
  { apply (stamp_term now (ballot_of _)). destruct Hcovered as [<-|]; eapply (sure_final _ _ _ (stamped _));
      now apply W. }
  destruct (rising_bounds _ _ _ (writes_rise _ _ _ _ _ _ _ _ _ _ W)) as [Hdurable _].
  assert (Hitems : forall parts, take (issued b) (items (saved_log (final d q))) ++ firstn parts
    (slice (issued b) n L) =
                                 firstn (issued b + min parts n) L).
  { intros. unfold take, slice. now rewrite (kept_items _ _ issued_is_final), firstn_firstn, firstn_add. }
  assert (Hkept : forall parts (k : N), k <= issued b + min parts n ->
    kept_by D Q k (write_partly (S parts) (PutEntries (issued b) (slice (issued b) n L)) (final d q))).
  { intros parts k Hk. unfold kept_by, log_of. cbn. rewrite Hitems.
    eapply keeps_weaken; [exact Hk | exact Hterm | apply W; lia]. }
  destruct (enqueue_ok (PutEntries (issued b) (slice (issued b) n L))).
  - intros [|parts]; [pose proof final_possible; pose proof issued_is_final; cbn; intuition|]. cbv zeta.
    repeat split; auto; [cbn; rewrite Hitems; now apply Forall_firstn | apply Hkept; lia].
  - constructor; book_fields; auto.
    + apply Forall_snoc; [easy|]. apply sure_pushed, Hkept. rewrite slice_length; cbn; lia.
    + apply Forall_snoc; [easy|]. cbn. split; [lia | easy].
    + apply (rising_push _ (mk_PendingLogWrite _ _ _) _ (issued b)); [easy | cbn; lia].
Qed.

Lemma new_ballot_ok c : stamp now <= stamp c ->
  writes_ok L c (B ++ [c]) D Q out (Book (next_id b) 0 (saved b) (durable b) (issued b) (writes b)) d q waiting.
Proof.
  intros Hc. pose proof (stamp_term _ _ Hc). destruct W as [? ? Hdisks ? ? ? ? Hterms ? ? ? ? ? Hprefixes].
  constructor; book_fields; auto using in_elt; [| easy | each Hterms; lia | eauto using keeps_weaken].
  eapply sure_weaken; [exact Hdisks|]. intros z (? & ? & ?). split; [apply in_or_app; auto | split; [lia | easy]].
Qed.

Lemma longer_outbox_ok m : writes_ok L now B D Q (m :: out) b d q waiting.
Proof.
  destruct W as [? ? ? ? ? Hheld]. constructor; auto. each Hheld. intros w Hw. eapply explained_weaken; [exact Hw|].
  cbn. tauto.
Qed.

Lemma hold_ok after m : after = 0%N /\ saved b = now \/ after = vote_write b /\ after <> 0%N ->
  explained m (fun a => In a out /\ awaits a <= stamp now) -> writes_ok L now B D Q out b d q ((after, m) :: waiting).
Proof.
  intros Hafter Hm. assert (Hsure : sure d q after (stamped (stamp now))) by (destruct Hafter as [[-> <-]|[-> ?]];
    now apply W).
  destruct W. constructor; auto. constructor; [|easy]. eapply explained_weaken; [exact Hm|]. intros a [].
  split; [easy|].
  eapply sure_weaken; [exact Hsure|]. unfold stamped. lia.
Qed.

Lemma ballot_done_ok : vote_write b <> 0%N -> is_queued q (vote_write b) = false ->
  writes_ok L now B D Q out (Book (next_id b) 0 now (durable b) (issued b) (writes b)) d q waiting.
Proof. intros. destruct W. constructor; book_fields; eauto using sure_done; easy. Qed.

Lemma write_done_ok past w future : writes b = past ++ w :: future -> is_queued q (write_id w) = false ->
  writes_ok L now B D Q out
    (Book (next_id b) (vote_write b) (saved b) (durable b) (issued b)
      (past ++ set_PendingLogWrite_done true w :: future)) d q waiting.
Proof.
  intros Hwrites Hdone. destruct W as [? ? ? ? ? ? ? ? ? Hsure Hknown Hrise]. rewrite Hwrites in *.
  rewrite Forall_app, Forall_cons_iff in Hsure, Hknown.
  constructor; book_fields; auto; rewrite ?Forall_app, ?Forall_cons_iff; try easy.
  clear - Hrise. revert Hrise. generalize (durable b). induction past; cbn; intuition.
Qed.

Lemma confirm_ok w rest : writes b = w :: rest -> PendingLogWrite_done w = true ->
  writes_ok L now B D Q out (Book (next_id b) (vote_write b) (saved b) (N.max (durable b) (write_last w))
    (issued b) rest) d q waiting.
Proof.
  intros Hwrites Hdone. destruct W as [? ? ? ? ? ? ? ? ? Hsure Hknown Hrise ? Hprefixes]. rewrite Hwrites in *.
  apply Forall_cons_iff in Hsure as [], Hknown as [[]]. destruct Hrise. rewrite N.max_r by easy.
  constructor; book_fields; eauto using sure_done. intros. apply Hprefixes. lia.
Qed.

Lemma flush_ok i w later : q = (i, w) :: later -> writes_ok L now B D Q out b (write_wholly w d) later waiting.
Proof.
  intros Hq. destruct W as [[? Hids] ? ? ? ? Hheld ? ? ? Hsure Hknown]. rewrite Hq in *.
  constructor; eauto using sure_flush, Forall_inv_tail.
  - each Hheld. intros m Hm. eapply explained_weaken; [exact Hm|]. cbv beta. intuition eauto using sure_flush.
  - each Hsure. eauto using sure_flush.
  - each Hknown. intros v [? Hdone]. split; [easy|]. now intros []%Hdone%orb_false_elim.
Qed.

(* The core forgets the writes from [failed] on, and the host abandons no others. *)
Lemma fail_ok h kept parts (failed : N) past future : disk h = d -> queue h = q -> held h = waiting ->
  (0 < failed)%N -> Forall (fun w => failed <= fst w)%N (skipn kept q) ->
  writes b = past ++ future -> Forall (fun w => write_id w < failed)%N past -> forall v, v = 0%N \/ v = vote_write b /\
    is_queued (skipn kept q) v = false ->
  let z := abandon kept parts h in
  writes_ok L now B D Q out (Book (next_id b) v (saved b) (durable b) (last (map write_last past) (durable b)) past)
    (disk z) (queue z) (held z).
Proof.
  intros Hd Hq Hwaiting Hfailed Hdropped Hwrites Hpast v Hv z.
  assert (Hsurvives : forall id P, sure d q id P -> is_queued (skipn kept q) id = false ->
    sure (disk z) (queue z) id P).
  { rewrite <- Hd, <- Hq. intros. now apply sure_abandon. }
  assert (Hearlier : forall id, (id < failed)%N -> is_queued (skipn kept q) id = false).
  { intros. apply not_queued. each Hdropped. lia. }
  destruct W as [[? Hids] ? ? ? ? Hheld ? ? ? Hsure Hknown Hrise]. rewrite Hwrites in *.
  apply Forall_app in Hsure as [Hsure _], Hknown as [Hknown _]. apply rising_prefix in Hrise as [].
  constructor; book_fields; auto; try lia.
  - split; [easy|]. cbn. rewrite Hq. now apply Forall_firstn.
  - destruct Hv as [|[-> ?]]; [easy | auto].
  - apply Forall_forall. intros m [Hm Hwaits%negb_true_iff]%filter_In. rewrite Hwaiting, Hq in *.
    eapply explained_weaken; [exact (proj1 (Forall_forall _ _) Hheld m Hm)|]. cbv beta. intuition.
  - pose proof (Forall_and Hsure Hpast) as Hboth. each Hboth. intuition.
  - each Hknown. intros w [? Hdone]. split; [easy|]. intros Hw%Hdone. cbn [z abandon with_writes queue].
    rewrite <- (firstn_skipn kept q), is_queued_app in Hw. rewrite Hq. now apply orb_false_elim in Hw.
Qed.

Lemma cut_nothing (k : N) : (issued b <= k)%N -> cut_book k b = b.
Proof.
  intros Hk. destruct (rising_bounds _ _ _ (writes_rise _ _ _ _ _ _ _ _ _ _ W)) as [? Hbounds]. clear W.
  destruct b. unfold cut_book. book_fields. f_equal; try lia.
  induction Hbounds as [|[]]; cbn in *; f_equal; auto. unfold lowered, set_PendingLogWrite_last. cbn. f_equal. lia.
Qed.

Lemma add_entry_ok (k : N) e : k <= length L ->
  writes_ok (firstn k L ++ [e]) now B D (Q ++ [(ballot_term now, model_entry (S k) e)]) out
    (cut_book k b) d q waiting.
Proof.
  intros Hk. destruct W as [? ? ? ? ? ? Hdrained Hterms Hdurable Hsure Hknown ? ? Hprefixes].
  assert (Hlength : length (firstn k L ++ [e]) = S k) by (rewrite app_length, firstn_length; cbn; lia).
  assert (Hkept : forall id j, sure d q id (kept_by D Q j) ->
    sure d q id (kept_by D (Q ++ [(ballot_term now, model_entry (S k) e)]) (N.min j k))).
  { intros id j Hj z Hz%Hj. apply keeps_push; [cbn; lia|]. eapply keeps_weaken; [| |exact Hz]; lia. }
  constructor; book_fields; rewrite ?Forall_map, ?Hlength; auto using rising_cut, Forall_snoc; try lia.
  - now rewrite drained_push, Hdrained, put_lift.
  - each Hsure. intros w. apply Hkept.
  - intros j Hj. destruct (Nat.eq_dec j (S k)) as [->|].
    + apply keeps_after; [easy|]. right. split; [easy|]. right. left.
      now rewrite Hdrained, put_lift, firstn_all2 by lia.
    + rewrite firstn_app, firstn_firstn, firstn_length. replace (j - _) with 0 by lia.
      rewrite app_nil_r, Nat.min_l by lia.
      destruct (Nat.eq_dec j k) as [->|]; [|apply keeps_push; [cbn | apply Hprefixes]; lia].
      apply keeps_after; [easy|]. right. split; [easy|]. left. unfold above. cbn [forallb snd model_entry index].
      rewrite Hdrained, up_to_lift, andb_true_r, Nat.ltb_lt. split; [|do 2 f_equal]; lia.
Qed.

Lemma fewer_ballots_ok s C : sure d q 0 (stamped s) -> (forall c, In c B -> s <= stamp c -> In c C) ->
  writes_ok L now C D Q out b d q waiting.
Proof.
  intros Hs HC. pose proof (sure_final _ _ _ _ Hs) as Hfinal. pose proof final_possible. unfold stamped in Hfinal.
  destruct W as [? ? Hdisks]. constructor; auto; [apply HC; [easy | lia]|].
  intros z Hz. specialize (Hs z Hz). specialize (Hdisks z Hz). cbv beta in Hdisks. intuition.
Qed.

Lemma pop_entry_ok t e rest : Q = (t, e) :: rest -> above (durable b) Q = false ->
  sure d q 0 (stamped (2 * t)) /\ writes_ok L now B (put D e) rest out b d q waiting.
Proof.
  intros HQ Habove. destruct W as [? ? ? ? ? ? ? Hterms Hdurable Hsure ? Hrise ? Hprefixes]. rewrite HQ in *.
  destruct (rising_bounds _ _ _ Hrise) as [_ Hbounds]. split; [|constructor; eauto using Forall_inv_tail].
  - intros z []%Hdurable%(keeps_pop _ _ _ _ _ _ _ _ Habove (le_n _)). unfold stamped, stamp.
    cbn [ballot_of ballot_term]. lia.
  - now intros z []%Hdurable%(keeps_pop _ _ _ _ _ _ _ _ Habove (le_n _)).
  - pose proof (Forall_and Hsure Hbounds) as Hboth. each Hboth. intros w [Hw ?] z Hz%Hw.
    eapply keeps_pop; [exact Habove | lia | exact Hz].
  - intros k Hk. eapply keeps_pop; [exact Habove | lia | auto].
Qed.

(* A snapshot l has replaced the log, and the core has heard of it. *)
Lemma replace_ok l : forallb is_ballot q = true -> good_log l -> let K := items l in
  writes_ok K now B (lift K) [] out (Book (next_id b) (vote_write b) (saved b) (size K) (size K) [])
    (with_log d l) q waiting.
Proof.
  intros Hq Hl K. destruct W as [? ? Hdisks ? ? Hheld].
  assert (Hstamp : forall id s, sure d q id (stamped s) -> sure (with_log d l) q id (stamped s)).
  { intros id s Hs z (y & ?%Hs & ->)%ballots_only; easy. }
  constructor; book_fields; auto; try easy; rewrite ?size_length; try lia.
  - intros z (y & ?%Hdisks & ->)%ballots_only; easy.
  - each Hheld. intros m Hm. eapply explained_weaken; [exact Hm|]. cbv beta. intuition.
  - intros z (y & _ & ->)%ballots_only; [now left | easy].
  - intros k Hk. left. now rewrite firstn_all2 by lia.
Qed.

End Writes.

Definition tagged (t i : nat) new := map (pair t) (rev (lift_after i new)).

Lemma tagged_snoc t i new e : tagged t i (new ++ [e]) = tagged t i new ++ [(t, model_entry (S (i + length new)) e)].
Proof. unfold tagged. rewrite lift_snoc. apply map_app. Qed.

Lemma append_entry_ok {founded : Founded} L now B D Q out b d q waiting e : writes_ok L now B D Q out b d q waiting ->
  writes_ok (L ++ [e]) now B D (Q ++ [(ballot_term now, model_entry (S (length L)) e)]) out b d q waiting.
Proof.
  intros W. generalize (add_entry_ok _ _ _ _ _ _ _ _ _ _ W (size L) e).
  rewrite (cut_nothing _ _ _ _ _ _ _ _ _ _ W), size_length, firstn_all; [auto|]. destruct W. unfold size. lia.
Qed.

Lemma add_entries_ok {founded : Founded} L now B D Q out b d q waiting (k : N) e more :
  writes_ok L now B D Q out b d q waiting ->
  k <= length L ->
  writes_ok (firstn k L ++ e :: more) now B D (Q ++ tagged (ballot_term now) k (e :: more)) out
    (cut_book k b) d q waiting.
Proof.
  intros W Hk. induction more as [|a more IH] using rev_ind; [now apply add_entry_ok|].
  rewrite app_comm_cons, tagged_snoc, !app_assoc. apply (append_entry_ok _ _ _ _ _ _ _ _ _ _ a) in IH.
  now rewrite app_length, firstn_length_le in IH.
Qed.

Lemma fewer_held_ok {founded : Founded} L now B D Q out b d q waiting fewer : writes_ok L now B D Q out b d q waiting ->
  incl fewer waiting ->
  writes_ok L now B D Q out b d q fewer.
Proof. intros [] ?. constructor; eauto using incl_Forall. Qed.

(** * The model's disk catches up *)

Section CatchingUp.
Context {founded : Founded} {setting : Setting}.
Variables (A : list (N * option full_entry)) (O : list effect_Outcome) (x : node).
Variables (L : list full_entry) (now : ballot) (out : list message) (b : book) (d : drive).
Variables (q : list (N * write)) (waiting : list (N * Message)).

Definition lags net c cq D Q := becomes A O net (with_disks x c cq D Q) /\
  writes_ok L now (c :: cq) D Q out b d q waiting.

Lemma ballots_catch_up s net c cq D Q : lags net c cq D Q -> sure d q 0 (stamped s) ->
  exists c' cq', lags net c' cq' D Q /\ s <= stamp c'.
Proof.
  intros [H W] Hs. destruct (write_ballots A O (fun a => s <= stamp a) net x D Q cq) with (2 :=
    H) as (c' & cq' & ? & ? & ?); [lia| |].
  - apply Exists_exists. exists (ballot_of (final d q)).
    split; [eapply final_possible, W | exact (sure_final _ _ _ _ Hs)].
  - exists c', cq'. split; [split|]; eauto using fewer_ballots_ok.
Qed.

Lemma log_catches_up net Q : forall c cq D, lags net c cq D Q -> exists c' cq' D' Q', lags net c' cq' D' Q' /\
  above (durable b) Q' = true.
Proof.
  induction Q as [|[t e] Q IH]; intros c cq D H; [eauto 6|]. destruct (above (durable b) ((t, e) :: Q)) eqn:Habove;
    [eauto 6|].
  destruct (pop_entry_ok _ _ _ _ _ _ _ _ _ _ (proj2 H) _ _ _ eq_refl Habove) as [Hterm _].
  destruct (ballots_catch_up _ _ _ _ _ _ H Hterm) as (c' & cq' & [H' W] & Hstamp). apply (IH c' cq' (put D e)). split.
  - apply (write_entry A O false _ _ _ _ _ t); [easy|]. unfold stamp in Hstamp.
    pose proof (has_voted_bound (ballot_vote c')). lia.
  - now apply (pop_entry_ok _ _ _ _ _ _ _ _ _ _ W t).
Qed.

Lemma crash_leaves z net c cq D Q : lags net c cq D Q -> future 0 d q z ->
  becomes A O net (boot (ballot_of z) (log_of z) 0) /\ good_drive z.
Proof.
  intros [H W] Hz. destruct (disks_possible _ _ _ _ _ _ _ _ _ _ W z Hz) as (Hin & _ & Hplain). split; [|easy].
  destruct (write_ballots A O (eq (ballot_of z)) net x D Q cq) with (2 := H) as (c' & cq' & H' & <- & _).
  - intros a. repeat decide equality.
  - apply Exists_exists. eauto.
  - eapply crash_at; [exact H' | now apply (durable_is_sure _ _ _ _ _ _ _ _ _ _ W)].
Qed.

End CatchingUp.
