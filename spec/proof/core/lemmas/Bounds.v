(* The methods of Log and the functions on a peer's progress stay within their vectors, and their loops end. *)
From Lockstep Require Export Sets.
Local Open Scope N_scope.

Ltac normal t ::=
  let t := lazymatch t with forall _, _ => t | _ => lazymatch type of t with Prop => eval cbv zeta in t | _ =>
    t end end in
  let t := eval cbv beta iota delta [Log_base_index Log_base Log_configurations] in t in eval members in t.

Notation bottom l := (LogPosition_index (Log_base_ l)).
Notation top l := (bottom l + size (Log_entries_ l)).

Definition sum {A} (f : A -> N) (l : list A) := fold_right (fun a total => f a + total) 0 l.
Definition bytes_after (l : Log) (i : N) := sum EntryMeta_bytes (drop (i - bottom l) (Log_entries_ l)).
Definition latest (l : Log) := last (Log_configurations_ l) ConfigurationEntry_default.
Definition has_members (l : Log) := 0 < size (Log_configurations_ l).

Definition tidy_log (l : Log) := tidy_entries (Log_configurations_ l).

(* No vector in memory is longer. The loops over the configurations need this bound to end within their fuel. *)
Definition is_short (l : Log) := size (Log_configurations_ l) < two_to_64.

Lemma sum_snoc {A} (f : A -> N) l a : sum f (l ++ [a]) = sum f l + f a.
Proof. unfold sum. induction l; cbn; lia. Qed.

Lemma sum_next {A} (f : A -> N) d l i : i < size l -> sum f (drop i l) = f (element d l i) + sum f (drop (i + 1) l).
Proof. now intros ->%(drop_next d). Qed.

#[export] Instance last_index_total : Total Log_last_index
  (forall l, safe (Log_last_index l) (fun i => i = top l /\ top l < two_to_64)).
Proof. begin. go. Qed.

#[export] Instance at_total : Total Log_At (forall l i, bottom l < i <= top l -> safe (Log_At l i) (fun m =>
  bytes_after l (i - 1) = EntryMeta_bytes m + bytes_after l i)).
Proof.
  intros l i. begin. go. unfold bytes_after. replace (i - 1 - _) with (i - bottom l - 1) by lia.
  rewrite (sum_next _ EntryMeta_default) by lia. do 3 f_equal. lia.
Qed.

#[export] Instance term_at_total : Total Log_TermAt (forall l i, safe (Log_TermAt l i) (fun r =>
  match r with Some _ => bottom l <= i <= top l | None => i < bottom l \/ top l < i end)).
Proof. begin. go. Qed.

#[export] Instance matches_total : Total Log_Matches (forall l p, safe (Log_Matches l p) (fun yes : bool =>
  if yes then bottom l <= LogPosition_index p <= top l else True)).
Proof. begin. go. now destruct (holds_value _ _). Qed.

#[export] Instance last_term_total : Total Log_last_term (forall l, total (Log_last_term l)).
Proof. begin. go. Qed.

#[export] Instance up_to_date_total : Total Log_IsUpToDate (forall l p, total (Log_IsUpToDate l p)).
Proof. begin. go. Qed.

#[export] Instance configuration_total : Total Log_configuration (forall l, has_members l ->
  safe (Log_configuration l) (fun c => c = latest l)).
Proof. unfold has_members. begin. go. apply element_last. intros E. now rewrite E in *. Qed.

Lemma latest_tidy l : has_members l -> tidy_log l -> tidy (ConfigurationEntry_configuration (latest l)).
Proof.
  unfold has_members, tidy_log, latest. destruct (Log_configurations_ l) as [|c k _] using rev_ind; [easy|].
  rewrite last_last. now intros _ [_ ?%Forall_inv]%Forall_app.
Qed.

#[export] Instance last_at_most_total : Total Log_LastAtMost (forall l i t, total (Log_LastAtMost l i t)).
Proof. intros l. begin. go. until (fun i => bottom l <= i <= top l) (fun i : N => i). Qed.

#[export] Instance bytes_after_total : Total Log_BytesAfter
  (forall l i, bottom l <= i -> safe (Log_BytesAfter l i) (fun n => bytes_after l i <= n)).
Proof.
  intros l i. begin. go. rewrite N.max_l in * by easy.
  until (fun s : N * N => i < snd s /\ bytes_after l i = fst s + bytes_after l (snd s - 1)) (fun s : N * N =>
    two_to_64 - snd s).
  1, 2: rewrite N.add_sub; lia.
  unfold bytes_after, drop, size in *. rewrite (skipn_all2 (n := N.to_nat (_ - 1 - _))) in * by lia. cbn in *. lia.
Qed.

#[export] Instance configuration_at_total : Total Log_ConfigurationAt
  (forall l i, has_members l -> is_short l -> total (Log_ConfigurationAt l i)).
Proof.
  unfold has_members, is_short. intros l. begin. go. until (fun j => j < size (Log_configurations_ l)) (fun j : N => j).
Qed.

#[export] Instance may_campaign_total : Total MayCampaign
  (forall x, tidy_log (State_log x) -> is_short (State_log x) -> total (MayCampaign x)).
Proof.
  unfold is_short. begin. go. until (fun j => j <= size (Log_configurations_ State_log)) (fun j : N => j).
  match goal with H : tidy_log _ |- _ => apply (Forall_element _ _ _ _ H); lia end.
Qed.

Ltac log_parts := cbn [set_Log_base_ set_Log_entries_ set_Log_configurations_ Log_base_ Log_entries_ Log_configurations_
  LogPosition_index] in *.

(* The log k is l with one more entry of this size. *)
Notation lengthens l k bytes := (bottom k = bottom l /\ size (Log_entries_ k) = size (Log_entries_ l) + 1 /\
  forall i, i <= top l -> bytes_after k i = bytes_after l i + bytes).

Lemma bytes_after_append l m i : i <= top l -> bytes_after (Log_Append l m) i = bytes_after l i + EntryMeta_bytes m.
Proof.
  intros. unfold bytes_after, drop, size in *. cbn. rewrite skipn_app. replace (_ - length _)%nat with O by lia.
  apply sum_snoc.
Qed.

#[export] Instance append_total : Total Log_Append (forall l m, wp (Log_Append l m) (fun k =>
  lengthens l k (EntryMeta_bytes m) /\ (has_members l -> has_members k) /\ (tidy_log l -> tidy_log k) /\
    latest k = latest l)).
Proof. intros l m. repeat split; auto; [apply size_snoc | apply bytes_after_append]. Qed.

#[export] Instance append_configuration_total : Total Log_Append_Configuration (forall l m c,
  safe (Log_Append_Configuration l m c) (fun k => lengthens l k (EntryMeta_bytes m) /\ has_members k /\
    (tidy_log l -> tidy c -> tidy_log k) /\ ConfigurationEntry_index (latest k) = top l + 1)).
Proof.
  intros l m c. start. go; unfold has_members, tidy_log, latest; log_parts; rewrite ?last_last, ?size_snoc;
    cbn [ConfigurationEntry_index]; try lia.
  - apply (bytes_after_append l).
  - intros. now apply Forall_snoc.
Qed.

#[export] Instance truncate_after_total : Total Log_TruncateAfter (forall l i, has_members l -> is_short l ->
  bottom l <= i ->
  safe (Log_TruncateAfter l i) has_members).
Proof.
  unfold has_members, is_short. begin. go. until has_members (fun k => size (Log_configurations_ k));
    unfold has_members in *; log_parts;
    rewrite ?removelast_firstn_len; unfold size in *; rewrite ?firstn_length; lia.
Qed.

#[export] Instance compact_to_total : Total Log_CompactTo (forall l i, has_members l -> is_short l ->
  bottom l <= i <= top l ->
  safe (Log_CompactTo l i) (fun k => has_members k /\ top k = top l /\ latest k = latest l /\
    forall j, i <= j -> bytes_after k j = bytes_after l j)).
Proof.
  unfold has_members, is_short. intros l i. begin. go; try easy. replace (Z.to_N _) with (i - bottom l) by lia.
  until (fun k => 0 < size (Log_configurations_ k) /\ latest k = latest l /\ bottom k = i /\
                  Log_entries_ k = drop (i - bottom l) (Log_entries_ l)) (fun k => size (Log_configurations_ k)).
  all: unfold latest, bytes_after in *; log_parts; try change (take 0 _ ++ ?k) with k; rewrite ?size_drop; try lia.
  1: now destruct (Log_configurations_ s) as [|? []].
  all: match goal with H : Log_entries_ _ = _ |- _ => rewrite H end; rewrite ?size_drop; try lia.
  all: intros; unfold drop; rewrite skipn_add; do 2 f_equal; lia.
Qed.

(** * Progress *)

(* The log ends at index [final]. *)
Definition fine (final : N) (p : Progress) :=
  1 <= Progress_next_index p /\ sum InflightAppend_bytes (Progress_inflight p) <= Progress_inflight_bytes p /\
  OutgoingSnapshot_offset (Progress_snapshot p) <= Snapshot_bytes (OutgoingSnapshot_snapshot (Progress_snapshot p)) /\
  Progress_loading_first p <= Progress_loading_last p <= final.
Definition all_fine (final : N) := Forall (fun p => fine final (Peer_progress p)).

(* Each page that is sent lowers this number. *)
Definition room (p : Progress) :=
  match Progress_mode p with
  | ProgressMode_kProbe => if Progress_probe_sent p then 0 else 1
  | ProgressMode_kReplicate => 1 + (two_to_64 - Progress_next_index p)
  | ProgressMode_kSnapshot => 0
  end.

Lemma room_bound p : room p <= 2 * two_to_64.
Proof. unfold room. destruct (Progress_mode p), (Progress_probe_sent p); lia. Qed.

Lemma all_fine_later a b peers : all_fine a peers -> a <= b -> all_fine b peers.
Proof. intros H ?. revert H. apply Forall_impl. unfold fine. lia. Qed.

Lemma element_fine final peers i : all_fine final peers -> fine final (Peer_progress (element Peer_default peers i)).
Proof. intros H. apply (Forall_element _ _ _ _ H). left. unfold fine. cbn. lia. Qed.

Ltac progress_parts :=
  cbn [Peer_progress set_Peer_progress Progress_mode Progress_next_index Progress_probe_sent Progress_inflight
       Progress_inflight_bytes Progress_snapshot Progress_loading_first Progress_loading_last OutgoingSnapshot_snapshot
       OutgoingSnapshot_offset Snapshot_bytes set_OutgoingSnapshot_snapshot set_OutgoingSnapshot_offset
       set_OutgoingSnapshot_waiting set_OutgoingSnapshot_stalled set_Progress_mode set_Progress_match_index
       set_Progress_next_index set_Progress_sent_commit_index set_Progress_probe_sent set_Progress_recently_active
       set_Progress_acked_round set_Progress_inflight set_Progress_inflight_bytes set_Progress_snapshot
       set_Progress_loading_first set_Progress_loading_last set_Progress_stalled_checks set_Progress_snapshot_offset_max
       set_Progress_promise_micros].

Ltac by_parts := unfold fine in *; cbn -[N.add N.sub N.max sum] in *; try change (sum _ []) with 0; lia.

#[export] Instance become_probe_total : Total BecomeProbe (forall p next, safe (BecomeProbe p next) (fun q => forall n,
  fine n q)).
Proof. begin. go. by_parts. Qed.

#[export] Instance become_replicate_total : Total BecomeReplicate (forall p, safe (BecomeReplicate p) (fun q =>
  forall n, fine n q)).
Proof. begin. go. by_parts. Qed.

#[export] Instance become_snapshot_total : Total BecomeSnapshot
  (forall p s, wp (BecomeSnapshot p s) (fun q => room q = 0 /\ forall n, fine n p -> fine n q)).
Proof. begin. go. by_parts. Qed.

#[export] Instance record_offset_total : Total RecordSnapshotOffset
  (forall p options offset, wp (RecordSnapshotOffset p options offset) (fun q => forall n, fine n p -> fine n q)).
Proof. begin. go; easy. Qed.

Lemma has_room p options : MaySend p options = true -> 0 < room p.
Proof. unfold MaySend, room. destruct (negb _), (Progress_mode p), (Progress_probe_sent p); easy || lia. Qed.

#[export] Instance record_sent_total : Total RecordSent (forall p i bytes, safe (RecordSent p i bytes) (fun q =>
  (forall n, fine n p -> fine n q) /\ (0 < room p -> Progress_next_index p <= i -> room q < room p))).
Proof.
  intros p i bytes. start. unfold room. destruct (Progress_mode p) eqn:Hmode; go; progress_parts; rewrite ?Hmode;
    try easy; try lia.
  all: unfold fine; progress_parts; rewrite sum_snoc; cbn [InflightAppend_bytes]; lia.
Qed.

#[export] Instance record_match_total : Total RecordMatch (forall p i,
  sum InflightAppend_bytes (Progress_inflight p) <= Progress_inflight_bytes p ->
  safe (RecordMatch p i) (fun r => forall n, fine n p -> fine n (snd r))).
Proof.
  intros p i. begin. go; [easy|].
  until (fun s : Progress * N => snd s <= size (Progress_inflight (fst s)) /\
           sum InflightAppend_bytes (drop (snd s) (Progress_inflight (fst s))) <= Progress_inflight_bytes (fst s) /\
           forall n, fine n p -> fine n (set_Progress_inflight [] (fst s)))
        (fun s : Progress * N => two_to_64 - snd s).
  all: try match goal with H : ?j < size ?l |- _ => rewrite (sum_next _ InflightAppend_default l j H) in * end.
  all: rewrite ?Z.add_0_l, ?N2Z.id; progress_parts; try arithmetic.
  all: intros final Hp; try match goal with H : forall n, fine n _ -> _ |- _ => apply H in Hp end; revert Hp;
    unfold fine; progress_parts.
  all: cbn [take N.to_nat firstn app]; try rewrite (sum_next _ InflightAppend_default _ n) by assumption.
  all: assert (sum InflightAppend_bytes [] = 0) by easy; lia.
Qed.
