(* These lemmas say what one step of Model.v can change. The proofs about leases and clients use them. *)
From Lockstep Require Export Reads Clients.

(* The first k entries of the node's log are committed and on its disk. *)
Definition settled (x : node) k := k <= commit x /\ is_durable x k = true.

Lemma settled_add x e k : settled x k -> commit x < index e -> settled (add_entry x e) k.
Proof.
  unfold settled, is_durable. node_fields. intros [Hk Hdurable] He. rewrite forallb_app, Hdurable. cbn [forallb snd].
  now rewrite (proj2 (Nat.ltb_lt _ _)) by lia.
Qed.

Definition ballots (x : node) := Build_ballot (term x) (vote x) :: disk_ballot x :: ballot_queue x.

Lemma follow_frame x i t new c y :
  follow all_guards x i t new c = Ok y -> ballots y = ballots x /\ forall k, settled x k -> settled y k.
Proof.
  intros Hfollow. passed Hfollow Hidle. passed Hfollow Hcheck.
  destruct (add_missing _ _ _) as [z|] eqn:Hz; [|discriminate]. finished Hfollow.
  enough (ballots z = ballots x /\ forall k, settled x k -> settled z k) as [? Hkeeps].
  { split; [assumption|]. intros k []%Hkeeps. split; [node_fields; lia | assumption]. }
  revert z Hz. induction new as [|e older IH]; cbn [add_missing]; intros z Hz; [now finished Hz|].
  destruct (add_missing _ _ older) as [w|]; [|discriminate]. destruct (IH w eq_refl).
  destruct (holds (log w) _ _); [|passed Hz Hnew]; finished Hz; to_props; auto using settled_add.
Qed.

Section Frames.
Variable founders : configuration.
Notation node_step := (node_step all_guards founders).
Notation step := (step all_guards founders).

Lemma where_ballots_come_from s n x a y u c :
  node_step s n x a = Ok y -> In (Build_ballot u (Some c)) (ballots y) ->
  In (Build_ballot u (Some c)) (ballots x) \/ votes_in x a = Some u.
Proof.
  intros Hstep. each_action a Hstep; auto; try (apply follow_frame in Hstep as [-> _]; auto).
  all: unfold ballots; node_fields; cbn [In votes_in]; rewrite ?in_app_iff; cbn [In].
  1-3: intuition congruence.
  - replace (ballot_queue x). cbn [In]. tauto.
  - destruct (disk_ballot x). cbn. tauto.
Qed.

Definition has_vote (s : state) j u := exists c,
  In (Build_ballot u (Some c)) (ballots (get s j)) \/ In (Build_message j u (Vote c)) (outbox (get s j)) \/
  In (Build_message j u (Vote c)) (network s).

Variables (s : state) (H : history) (N : nat -> replica).
Hypothesis R : related founders s H N.
Let I := abstract_invariant _ _ _ _ R.

Lemma sent_term_durable m : In m (network s) -> message_term m <= ballot_term (disk_ballot (get s (sender m))).
Proof.
  intros Hm. destruct (sent_sound _ _ _ _ _ _ (all_nodes _ _ _ _ R _) m Hm eq_refl) as [Hstamp _].
  unfold awaits, stamp in Hstamp. pose proof (has_voted_bound (ballot_vote (disk_ballot (get s (sender m))))). lia.
Qed.

Lemma ballot_term_bound j b : In b (ballots (get s j)) -> ballot_term b <= term (get s j).
Proof.
  intros [<-|Hb]; [reflexivity|]. pose proof (ballots_ascend _ _ _ _ _ _ (all_nodes _ _ _ _ R j)) as Hascend.
  revert Hb Hascend. generalize (disk_ballot (get s j)). pose proof (has_voted_bound (vote (get s j))).
  induction (ballot_queue (get s j)) as [|next rest IH]; intros first [->|Hb] Hascend; try easy.
  3: apply (IH next Hb), Hascend.
  all: apply ascending_bounds in Hascend; unfold stamp in Hascend; node_fields; lia.
Qed.

Lemma vote_term_bound j u : has_vote s j u -> u <= term (get s j).
Proof.
  intros [c [Hb%ballot_term_bound|[Hm%(all_nodes _ _ _ _ R j)|Hm%sent_term_durable]]]; [easy..|].
  etransitivity; [exact Hm|]. apply ballot_term_bound. cbn. auto.
Qed.

Lemma transmits_own n m y : node_step s n (get s n) (Transmit m) = Ok y -> sender m = n /\ In m (outbox (get s n)).
Proof. intros (_ & Hm & _)%transmitted. split; [now apply (all_nodes _ _ _ _ R n) in Hm | assumption]. Qed.

Lemma where_votes_come_from n a z j u :
  step s n a = Ok z -> has_vote z j u -> has_vote s j u \/ j = n /\ votes_in (get s n) a = Some u.
Proof.
  intros (y & Hstep & Hget & _ & Hnew & _)%step_inversion [c Hvote]. unfold has_vote. rewrite Hget in Hvote.
  destruct Hvote as [Hvote|[Hvote|[| ->]%Hnew]]; [| |eauto|apply transmits_own in Hstep as [<- ?]; eauto].
  all: destruct (Nat.eqb_spec n j) as [<-|]; [|eauto].
  - destruct (where_ballots_come_from _ _ _ _ _ _ _ Hstep Hvote); eauto.
  - apply (where_reads_come_from _ _ _ _ _ _ Hstep) in Hvote as [|(b & Hsend & [= -> <-])]; [eauto|].
    passed Hsend Hcast. to_props. left. exists c. left. left. congruence.
Qed.

Lemma related_indexed n : indexed (log (get s n)).
Proof. eapply valid_indexed, related_valid, R. Qed.

Lemma commit_within_log n : commit (get s n) <= length (log (get s n)).
Proof. destruct (committed_log_prefix _ _ _ _ n R) as (?%prefix_length & ? & _). lia. Qed.

Lemma leader_frame n a y : let x := get s n in
  node_step s n x a = Ok y -> role y = Leader -> a <> BecomeLeader ->
  role x = Leader /\ term y = term x /\ log x << log y /\
  (commit y = commit x \/ log y = log x /\ quorum_reached x (matched x) (commit y) = true).
Proof.
  intros x Hstep Hrole Ha. pose proof (install_sound _ _ _ _ _ _ (all_nodes _ _ _ _ R n)) as Hinstall.
  pose proof (related_indexed n) as Hindexed. fold x in Hinstall, Hindexed. clearbody x.
  each_action a Hstep; try (apply follow_keeps in Hstep as [? _]); node_fields; try congruence; auto.
  1-2: rewrite (put_after _ _ (log x)); auto 6; cbn [index]; rewrite indexed_last by assumption; lia.
  - apply Nat.max_case; auto 6.
  - edestruct Hinstall; [reflexivity | congruence].
Qed.

Lemma machine_frame n a y : let x := get s n in
  node_step s n x a = Ok y ->
  match restored x (Raft a) with
  | Some l => l = committed_log y /\ log_queue y = []
  | None => forall k, settled x k -> settled y k
  end.
Proof.
  intros x Hstep. pose proof (commit_within_log n) as Hwithin.
  rewrite <- indexed_last in Hwithin by apply related_indexed.
  fold x in Hwithin. clearbody x. unfold restored.
  each_action a Hstep; try (now apply follow_frame in Hstep); auto.
  1-2: intros k Hk; apply (settled_add x _ k Hk); cbn [index]; lia.
  1-2: intros k []; split; [node_fields; lia | assumption].
  - unfold committed_log. node_fields. destruct e; cbn [up_to last_index]; now rewrite ?Nat.leb_refl.
  - unfold settled, is_durable. node_fields. replace (log_queue x). now intros k [? []%andb_prop].
  - intros k []. split; [node_fields; lia | assumption].
Qed.

(* A message mentions no entry and no round that the leader of its term has not yet made. *)
Lemma message_bounds m : In m (network s) ->
  index_in m <= length (leader_log H (message_term m)) /\ round_in m <= rounds H (message_term m).
Proof.
  destruct m as [j t b]. intros Hm. destruct (network_means _ _ _ _ R _ _ _ Hm) as [_ Hmeans].
  destruct b; cbn in *; try lia.
  - destruct Hmeans as [(p & Hp%prefix_length & <- & _) _]. rewrite app_length in Hp. lia.
  - destruct (snapshot_sound _ _ _ _ R _ _ _ Hm) as (?%prefix_length & _ & _ & ->). lia.
  - destruct Hmeans as (p & <- & [_ ?%prefix_length]%(acks_ok _ _ _ (all_replicas _ _ _ I j))). lia.
Qed.

Lemma committed_valid p : committed H p -> valid founders H p.
Proof. intros [->|(q & m & Hq & Hp)]; [easy|]. eauto using valid_prefix, commit_valid. Qed.

Lemma committed_by_length p q : committed H p -> committed H q -> length p <= length q -> p << q.
Proof. intros Hp Hq. destruct (committed_comparable _ _ _ I _ _ Hp Hq); eauto using prefix_by_length. Qed.

Lemma longest_commit : exists l, committed H l /\ forall p, committed H p -> p << l.
Proof.
  assert (Hsome : forall k, incl k (commits H) -> exists l, committed H l /\ forall q m, In (q, m) k -> q << l).
  { induction k as [|[q m] k IH]; [exists []; split; [now left | easy]|].
    intros [Hin (l & Hl & Hlongest)%IH]%incl_cons_inv. assert (Hq : committed H q) by (right; eauto).
    destruct (committed_comparable _ _ _ I q l Hq Hl); [exists l | exists q]; (split; [assumption|]);
      intros ? ? [[= <- _]|?%Hlongest]; chain. }
  destruct (Hsome _ (incl_refl _)) as (l & Hl & Hlongest). exists l. split; [assumption|].
  intros p [->|(q & m & ?%Hlongest & ?)]; chain.
Qed.

Lemma valid_created l e : valid founders H l -> In e l -> created H e.
Proof. intros Hl%valid_in_leader_log He. eexists. exact (prefix_in _ _ _ Hl He). Qed.

Lemma created_in_own_term e : created H e -> exists older,
  e :: older << leader_log H (entry_term e) /\ index e = S (length older).
Proof.
  intros [t (newer & older & Hlog)%in_split]. exists older.
  destruct (in_leader_log _ _ _ (e :: older) t I) as [Hvalid _]; [now exists newer|]. cbn in Hvalid. tauto.
Qed.

(* An index and a term identify an entry. *)
Lemma created_unique e e' : created H e -> created H e' -> index e = index e' -> entry_term e = entry_term e' -> e = e'.
Proof.
  intros (l & Hl & _)%created_in_own_term (k & Hk & _)%created_in_own_term Hindex Hterm. rewrite Hterm in Hl.
  apply (same_index_same_entry (leader_log H (entry_term e'))); eauto using prefix_in, in_eq.
  eapply valid_indexed, I.
Qed.

End Frames.
