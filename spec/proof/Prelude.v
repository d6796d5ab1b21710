(* General-purpose definitions: record updates, finite maps, equality and prefixes. Nothing here is specific to Raft. *)
From Coq Require Export Arith Bool Lia List.
Export ListNotations.

(* [x.[field := value]] is the record x with one field replaced. *)
Class Setter {R T} (field : R -> T) := set : T -> R -> R.
Arguments set {R T} field {Setter} _ _ /.
Notation "x .[ field := value ]" :=
  (set field value x) (at level 2, left associativity, format "x .[ field  :=  value ]").

(* Derives the setter of a field from [copy], a function that rebuilds a record from all of its fields. *)
Ltac derive_setter copy field :=
  let body := eval red in copy in
  lazymatch eval pattern field in body with
  | ?rebuild _ => let setter := eval cbv beta in (fun value => rebuild (fun _ => value)) in exact setter
  end.

(* A finite map with numbers as keys. *)
Definition table (A : Type) := list (nat * A).

Fixpoint lookup {A} (default : A) (t : table A) (key : nat) : A :=
  match t with
  | [] => default
  | (k, v) :: rest => if k =? key then v else lookup default rest key
  end.

Fixpoint update {A} (t : table A) (key : nat) (value : A) : table A :=
  match t with
  | [] => [(key, value)]
  | (k, v) :: rest => if k =? key then (k, value) :: rest else (k, v) :: update rest key value
  end.

(* [a == b] compares two values structurally, for any type that has an instance of Comparable. *)
Class Comparable A := compare_values : forall a b : A, {a = b} + {a <> b}.
Definition equal {A} `{Comparable A} (a b : A) : bool := if compare_values a b then true else false.
Infix "==" := equal (at level 70).

#[export] Instance nat_comparable : Comparable nat := Nat.eq_dec.
#[export] Instance bool_comparable : Comparable bool := bool_dec.
#[export] Instance list_comparable {A} `{Comparable A} : Comparable (list A) := list_eq_dec compare_values.
#[export] Instance option_comparable {A} `{Comparable A} : Comparable (option A).
Proof. intros a b. decide equality. Defined.
#[export] Instance pair_comparable {A B} `{Comparable A} `{Comparable B} : Comparable (A * B).
Proof. intros a b. decide equality. Defined.

Ltac derive_comparable := intros a b; decide equality; apply compare_values.

Definition contains {A} `{Comparable A} (l : list A) (a : A) : bool := existsb (equal a) l.

(* [a << b] says that log a is a prefix of log b. Logs have their newest entry first, so b is a with more in front. *)
Definition prefix {A} (a b : list A) := exists newer, b = newer ++ a.
Infix "<<" := prefix (at level 70).
