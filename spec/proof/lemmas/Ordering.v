(* A history whose replies fit one log is linearizable. Commands take their turns in the order of that log. Each query
   follows the last entry that it saw, and queries that saw the same entries are in the order of their replies. *)
From Lockstep Require Export Logs Clients.

Notation events := (list (client_event entries)).

(* The request was invoked, and every reply before that satisfies P. *)
Definition invoked_after (P : entries -> Prop) (h : events) id op :=
  exists before, Invoked id op :: before << h /\ forall id' op' p, In (Returned id' op' p) before -> P p.

Lemma invoked_after_weaken (P Q : entries -> Prop) h k id op :
  invoked_after P h id op -> h << k -> (forall p, P p -> Q p) -> invoked_after Q k id op.
Proof. intros (before & ? & ?) ? ?. exists before. split; [chain | eauto]. Qed.

Lemma invoked_before P h id op id' op' p before :
  invoked_after P h id op -> Returned id' op' p :: before << h -> ~ P p -> In (Invoked id op) before.
Proof.
  intros (earlier & Hinvoked & HP) Hreturned Hnot.
  destruct (prefix_comparable _ _ _ Hinvoked Hreturned) as [[[=]|]%prefix_of_cons|[[=]|]%prefix_of_cons];
    [|destruct Hnot]; eauto using prefix_in, in_eq.
Qed.

Definition ends id (e : client_event entries) :=
  match e with Invoked _ _ => False | Returned id' _ _ | Rejected id' => id' = id end.
Definition is_open (h : events) id := forall e, In e h -> ~ ends id e.

(* Each request has at most one outcome, and a reply follows its request. *)
Fixpoint well_formed (h : events) :=
  match h with
  | [] => True
  | e :: before => well_formed before /\ (forall id, ends id e -> is_open before id) /\
                   forall id op p, e = Returned id op p -> In (Invoked id op) before
  end.

Lemma one_outcome h id a b : well_formed h -> In a h -> In b h -> ends id a -> ends id b -> a = b.
Proof.
  induction h as [|e h IH]; [easy|]. intros (Hh & Hopen & _) [<-|Ha] [<-|Hb] Ea Eb; auto; exfalso.
  - exact (Hopen id Ea b Hb Eb).
  - exact (Hopen id Eb a Ha Ea).
Qed.

Lemma reply_was_invoked h k id op p : well_formed h -> k << h -> In (Returned id op p) k -> In (Invoked id op) (tl k).
Proof.
  intros Hh [newer ->]. induction newer; [cbn in Hh | apply IHnewer, Hh]. induction k as [|e k IH]; [easy|].
  destruct Hh as (Hk & _ & Hinvoked). intros [|]; [eauto|]. eapply prefix_in; [apply prefix_tail | auto].
Qed.

Definition outcome_ok (h : events) (owners : list (nat * entry)) (outcome : client_event entries) :=
  match outcome with
  | Invoked _ _ => True
  | Rejected id => forall e, ~ In (id, e) owners
  | Returned id (Command c) p => exists e older, p = e :: older /\ command e = S c /\ In (id, e) owners
  | Returned id (Query q) p =>
      (forall e, ~ In (id, e) owners) /\ invoked_after (fun o => length o <= length p) h id (Query q)
  end.

Record history_ok (h : events) (owners : list (nat * entry)) := {
  history_formed : well_formed h;
  one_owner : forall a b e e', In (a, e) owners -> In (b, e') owners -> a = b <-> e = e';
  owner_invoked : forall id e, In (id, e) owners ->
    exists c, command e = S c /\ invoked_after (fun p => ~ In e p) h id (Command c);
  outcomes_ok : forall outcome, In outcome h -> outcome_ok h owners outcome }.

Lemma index_bound l e : indexed l -> In e l -> index e <= length l.
Proof. induction l as [|x l IH]; cbn; [easy|]. intros [Hx Hl] [->|He%IH]; auto. lia. Qed.

Lemma commands_sorted l : indexed l -> StronglySorted gt (map fst (commands_in l)).
Proof.
  induction l as [|e l IH]; [constructor|]. intros [He Hl]. cbn. destruct (command e); [auto|].
  constructor; [auto|]. apply Forall_map, Forall_flat_map, Forall_forall. intros x Hx%index_bound; [|assumption].
  destruct (command x); constructor; [cbn; lia | constructor].
Qed.

Section Order.
Variables (h : events) (owners : list (nat * entry)).
Hypothesis Hok : history_ok h owners.

Definition queries (l : entries) : events -> list turn := flat_map (fun e =>
  match e with Returned id (Query q) p => if p == l then [Turn id (Query q) 0] else [] | _ => [] end).

Definition turn_of (e : entry) :=
  match find (fun o => snd o == e) owners, command e with
  | Some (id, _), S c => [Turn id (Command c) (index e)]
  | _, _ => []
  end.

(* This function returns the turns up to that of the last entry of l. *)
Fixpoint turns (l : entries) := match l with [] => [] | e :: older => turn_of e ++ queries older h ++ turns older end.

Lemma in_queries l k t : In t (queries l k) -> exists id q, t = Turn id (Query q) 0 /\ In (Returned id (Query q) l) k.
Proof.
  intros ([|id [|q] p|] & Hin & Ht)%in_flat_map; try easy. destruct (p == l) eqn:Hp; [|easy].
  to_props. destruct Ht as [<-|[]]. subst. eauto.
Qed.

Lemma turn_of_cases e : turn_of e = [] /\ (forall id, ~ In (id, e) owners) \/
  exists id c, turn_of e = [Turn id (Command c) (index e)] /\ command e = S c /\ In (id, e) owners.
Proof.
  unfold turn_of. destruct (find _ owners) as [[id e']|] eqn:Hfind; [right | left].
  - apply find_some in Hfind as [Hin He]. to_props. cbn in He. subst e'.
    destruct (owner_invoked _ _ Hok _ _ Hin) as (c & -> & _). eauto.
  - split; [reflexivity|]. intros id Hin%(find_none _ _ Hfind). now to_props.
Qed.

Lemma in_turns l t : In t (turns l) ->
  (exists e c, turn_op t = Command c /\ command e = S c /\ In e l /\ In (turn_id t, e) owners) \/
  (exists q p, turn_op t = Query q /\ length p < length l /\ In (Returned (turn_id t) (Query q) p) h).
Proof.
  induction l as [|e l IH]; [easy|]. cbn [turns In length]. rewrite !in_app_iff.
  intros [Ht|[(id & q & -> & ?)%in_queries|[(e' & c & ?)|(q & p & ? & ? & ?)]%IH]].
  - destruct (turn_of_cases e) as [[E _]|(id & c & E & ? & ?)]; rewrite E in Ht; [easy|].
    destruct Ht as [<-|[]]. left. exists e, c. auto.
  - right. exists q, l. auto.
  - left. exists e', c. tauto.
  - right. exists q, p. auto.
Qed.

Lemma queries_change_nothing l k rest : commands_of (queries l k ++ rest) = commands_of rest.
Proof. induction k as [|[|id [|q] p|] k IH]; auto. cbn [queries flat_map]. now destruct (p == l). Qed.

Definition all_owned (l : entries) := forall e, In e l -> command e <> 0 -> exists id, In (id, e) owners.

Lemma turns_commands l : all_owned l -> commands_of (turns l) = commands_in l.
Proof.
  induction l as [|e l IH]; [easy|]. intros Howned. cbn [turns commands_in flat_map]. fold (commands_in l).
  rewrite <- IH, <- (queries_change_nothing l h (turns l)) by (intros x Hx; apply Howned; now right).
  destruct (turn_of_cases e) as [[-> Hnone]|(id & c & -> & -> & _)]; [|reflexivity].
  destruct (command e) eqn:Hc; [reflexivity|]. destruct (Howned e) as [id []%Hnone]; [now left | lia].
Qed.

Lemma turns_grow p l : p << l -> queries p h ++ turns p << queries l h ++ turns l.
Proof.
  intros [newer ->]. induction newer as [|e newer IH]; [auto|]. cbn [app turns]. rewrite app_assoc.
  eapply prefix_trans; [exact IH | apply prefix_app].
Qed.

Lemma queries_unique l : NoDup (map turn_id (turns l)) -> NoDup (map turn_id (queries l h ++ turns l)).
Proof.
  intros Hturns. generalize (incl_refl h), (history_formed _ _ Hok). generalize h at 1 3 4. intros k.
  induction k as [|e k IH]; [easy|]. intros [He Hk]%incl_cons_inv (Hformed & Hopen & _). specialize (IH Hk Hformed).
  destruct e as [|id [|q] p|]; auto. cbn [queries flat_map]. destruct (p == l) eqn:Hp; [to_props; subst p | assumption].
  constructor; [|assumption]. intros (t & Hid & [Ht|Ht]%in_app_or)%in_map_iff; cbn in Hid; subst id.
  - apply in_queries in Ht as (id & q' & -> & Hin). now apply (Hopen id eq_refl _ Hin).
  - apply in_turns in Ht as [(e & c & _ & _ & _ & Hin)|(q' & p & _ & Hp & Hin)].
    + now apply (outcomes_ok _ _ Hok _ He) in Hin.
    + injection (one_outcome _ _ _ _ (history_formed _ _ Hok) He Hin eq_refl eq_refl) as _ ->. lia.
Qed.

Lemma turns_unique l : indexed l -> NoDup (map turn_id (queries l h ++ turns l)).
Proof.
  induction l as [|e l IH]; intros Hl; apply queries_unique; [constructor|]. destruct Hl as [He Hl]. cbn [turns].
  destruct (turn_of_cases e) as [[-> _]|(id & c & -> & _ & Howner)]; [auto|]. constructor; [|auto].
  intros (t & Hid & [Ht|Ht]%in_app_or)%in_map_iff; cbn in Hid; subst id.
  - apply in_queries in Ht as (id & q & -> & Hin). now apply (outcomes_ok _ _ Hok _ Hin) in Howner.
  - apply in_turns in Ht as [(e' & c' & _ & _ & Hbound%(index_bound _ _ Hl) & Hin)|(q & p & _ & _ & Hin)].
    + assert (e = e') as <- by now apply (one_owner _ _ Hok _ _ _ _ Howner Hin). lia.
    + now apply (outcomes_ok _ _ Hok _ Hin) in Howner.
Qed.

Lemma turns_not_rejected l t : In t (queries l h ++ turns l) -> ~ In (Rejected (turn_id t)) h.
Proof.
  intros [(id & q & -> & Hin)%in_queries|[(e & c & _ & _ & _ & Hin)|(q & p & _ & _ & Hin)]%in_turns]%in_app_or Hno.
  2: now apply (outcomes_ok _ _ Hok _ Hno) in Hin.
  all: discriminate (one_outcome _ _ _ _ (history_formed _ _ Hok) Hno Hin eq_refl eq_refl).
Qed.

Lemma turns_were_invoked id op p before t :
  Returned id op p :: before << h -> In t (turns p) -> In (Invoked (turn_id t) (turn_op t)) before.
Proof.
  intros Hreturned [(e & c & -> & Hc & He & Hin)|(q & o & -> & Ho & Hin)]%in_turns.
  - apply (owner_invoked _ _ Hok) in Hin as (c' & Hc' & Hinvoked). replace c with c' by congruence.
    eapply invoked_before; eauto.
  - apply (outcomes_ok _ _ Hok) in Hin as [_ Hinvoked]. eapply invoked_before; eauto. cbn. lia.
Qed.

Lemma reply_has_turn id op p before : Returned id op p :: before << h ->
  exists k i earlier, k << Returned id op p :: before /\ queries p k ++ turns p = Turn id op i :: earlier.
Proof.
  intros Hreturned. destruct op as [c|q].
  - destruct (outcomes_ok _ _ Hok _ (prefix_in _ _ _ Hreturned (in_eq _ _))) as (e & older & -> & Hc & Hin).
    exists []. cbn [turns].
    destruct (turn_of_cases e) as [[_ Hnone]|(id' & c' & -> & Hc' & Hin')]; [now apply Hnone in Hin|].
    assert (id = id') as <- by now apply (one_owner _ _ Hok _ _ _ _ Hin Hin'). replace c with c' by congruence.
    cbn [queries flat_map app]. eauto.
  - do 3 eexists. split; [apply prefix_refl|]. cbn [queries flat_map]. now rewrite (proj2 (equal_true p p)).
Qed.

Lemma log_linearizes {R} (m : machine R) l :
  indexed l -> all_owned l -> (forall id op p, In (Returned id op p) h -> p << l) ->
  Linearizable m (map (with_reply (fun p => m (commands_in p))) h).
Proof.
  intros Hl Howned Hreplies. exists (queries l h ++ turns l). split; [now apply turns_unique|]. split; [|split].
  - intros t Ht%turns_not_rejected ([] & [=] & Hin)%in_map_iff. congruence.
  - rewrite queries_change_nothing, turns_commands by assumption. now apply commands_sorted.
  - intros id op reply ? [? (after & ? & Hh & _ & ([|? ? p|] & before & -> & [=] & <-)%map_eq_cons)%map_eq_app].
    subst id0 op0 reply. assert (Hreturned : Returned id op p :: before << h) by now exists after.
    assert (Hp : p << l) by eauto using prefix_in, in_eq.
    destruct (reply_has_turn _ _ _ _ Hreturned) as (k & i & earlier & Hk & Hturn).
    exists i, earlier. cbn zeta. rewrite <- Hturn. split; [|split].
    + eapply prefix_trans; [|apply turns_grow, Hp]. destruct (prefix_trans _ _ _ Hk Hreturned) as [newer E].
      exists (queries p newer). rewrite app_assoc. f_equal. rewrite E. apply flat_map_app.
    + rewrite queries_change_nothing, turns_commands; [reflexivity|]. intros e He. eauto using prefix_in.
    + intros t Ht. apply in_map_iff. exists (Invoked (turn_id t) (turn_op t)). split; [reflexivity|].
      apply in_app_or in Ht as [(id' & q & -> & Hin)%in_queries|]; [|eauto using turns_were_invoked].
      eapply (reply_was_invoked _ _ _ _ _ (history_formed _ _ Hok) Hreturned), prefix_in; eauto.
Qed.

End Order.
