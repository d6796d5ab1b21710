(* The model has numbers where the core has node ids and commands. These maps to numbers are injective. *)
From Coq Require Cantor.
From Lockstep Require Export Decisions.
From Lockstep Require Export Host Execution.

Definition injective {A} (f : A -> nat) := forall a b, f a = f b -> a = b.

Definition couple (a b : nat) := Cantor.to_nat (a, b).

Lemma couple_injective a b c d : couple a b = couple c d -> a = c /\ b = d.
Proof. intros H%(f_equal Cantor.of_nat). unfold couple in H. rewrite !Cantor.cancel_of_to in H. now injection H. Qed.
Global Opaque couple.

Fixpoint list_code {A} (f : A -> nat) (l : list A) :=
  match l with [] => 0 | a :: rest => S (couple (f a) (list_code f rest)) end.

Lemma list_code_injective {A} (f : A -> nat) : injective f -> injective (list_code f).
Proof.
  intros Hf a. induction a as [|x a IH]; intros [|y b] H; try easy. injection H as [->%Hf ->%IH]%couple_injective. easy.
Qed.

Definition number (n : NodeId) := couple (NodeId_number n) (NodeId_incarnation n).

Lemma number_injective : injective number.
Proof. intros [] [] [H%N2Nat.inj H'%N2Nat.inj]%couple_injective. cbn in *. congruence. Qed.

Definition set_code (s : NodeSet) := list_code number (NodeSet_ids_ s).
Definition address_code (a : MemberAddress) :=
  couple (number (MemberAddress_node a)) (list_code N.to_nat (MemberAddress_address a)).
Definition configuration_code (c : Configuration) :=
  couple (list_code set_code [Configuration_voters c; Configuration_outgoing_voters c; Configuration_learners c;
                              Configuration_learners_next c])
    (couple (Nat.b2n (Configuration_auto_leave c)) (list_code address_code (Configuration_addresses c))).

Lemma configuration_code_injective : injective configuration_code.
Proof.
  assert (Hset : injective set_code) by (intros [] [] H%(list_code_injective _ number_injective); cbn in H; congruence).
  assert (Haddress : injective address_code).
  { intros [] [] [H%number_injective H'%(list_code_injective _ N2Nat.inj)]%couple_injective. cbn in *. congruence. }
  intros [? ? ? ? a ?] [? ? ? ? b ?] [Hsets%(list_code_injective _ Hset) Hrest]%couple_injective.
  apply couple_injective in Hrest as [Hleave Haddresses%(list_code_injective _ Haddress)]. cbn in *.
  destruct a, b; try discriminate; congruence.
Qed.

Definition kind_code (k : EntryKind) :=
  match k with EntryKind_kNoOp => 0 | EntryKind_kCommand => 1 | EntryKind_kConfiguration => 2 end.

Definition entry_code (e : full_entry) :=
  couple (couple (EntryMeta_term (meta e)) (EntryMeta_bytes (meta e)))
    (couple (kind_code (EntryMeta_kind (meta e))) match members e with Some c => S (configuration_code c) | None =>
      0 end).

Lemma entry_code_injective : injective entry_code.
Proof.
  intros [[t b k] m] [[t' b' k'] m'] [[Ht%N2Nat.inj Hb%N2Nat.inj]%couple_injective
    [Hk Hm]%couple_injective]%couple_injective.
  cbn [meta members EntryMeta_term EntryMeta_bytes EntryMeta_kind] in *. subst. f_equal; [now destruct k, k'|].
  destruct m, m'; try easy. f_equal. now apply configuration_code_injective, eq_add_S.
Qed.

Global Opaque number entry_code.

Definition numbers (s : NodeSet) := map number (NodeSet_ids_ s).
Definition model_config (c : Configuration) :=
  Build_configuration (numbers (Configuration_voters c)) (numbers (Configuration_outgoing_voters c)).
Definition model_vote (n : NodeId) := if NodeId_eqb n kNoNode then None else Some (number n).
Definition model_role (r : Role) := match r with Role_kLeader => Leader | Role_kCandidate => Candidate | _ =>
  Follower end.

Lemma model_vote_some n : n <> kNoNode -> model_vote n = Some (number n).
Proof. unfold model_vote. now intros ->%NodeId_eqb_neq. Qed.
