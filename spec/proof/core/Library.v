(* The meaning of C++ control flow, integers and library operations, for the translation of core/. This file is trusted.

   A vector is a list with its first element in front, and an iterator is an index. A pointer into a vector is an
   optional index. absl::Status is a Boolean that says whether it is OK, and absl::StatusOr is an option. *)
From Coq Require Export NArith ZArith List Bool.
Export ListNotations.
Local Open Scope N_scope.

(* [Overflow] is a sum, product or cast that does not fit its type. [Undefined] is a failed LOCKSTEP_CHECK, a violated
   precondition of a library operation, a null pointer, an unsigned difference below zero, or exhausted fuel. *)
Inductive outcome (A : Type) := Done (a : A) | Overflow | Undefined.
Arguments Done {A}. Arguments Overflow {A}. Arguments Undefined {A}.

Definition bind {A B} (first : outcome A) (rest : A -> outcome B) :=
  match first with Done a => rest a | Overflow => Overflow | Undefined => Undefined end.
Notation "'let*' x ':=' first 'in' rest" := (bind first (fun x => rest))
  (at level 200, x pattern, first at level 200, rest at level 200,
   format "'[v' 'let*'  x  ':='  first  'in' '/' rest ']'").

Definition check (condition : bool) := if condition then Done tt else Undefined.

(** * Control flow. [S] is the type of the variables that change. A body that calls no continuation returns. *)

Definition join {S R} (rest : S -> R) (first : (S -> R) -> R) := first rest.

Fixpoint for_each {A S R} (items : list A) (s : S) (body : A -> S -> (S -> R) -> R) (rest : S -> R) : R :=
  match items with [] => rest s | item :: later => body item s (fun s => for_each later s body rest) end.

(* Runs the body up to 2^n - 1 times. *)
Fixpoint turns {S R} (n : nat) (body : S -> (S -> R) -> R) (s : S) (rest : S -> R) : R :=
  match n with O => rest s | S n => body s (fun s => turns n body s (fun s => turns n body s rest)) end.
Definition repeat_until_exit {S R} (s : S) (body : S -> (S -> outcome R) -> outcome R) :=
  turns 66 body s (fun _ => Undefined).

Definition recursion_limit := 32%nat.

(* Only a translation that measures coverage calls this function. *)
Definition probe {R} (branch : N) (rest : unit -> R) := rest tt.

(** * Integers *)

Definition fit_u32 (n : N) := if n <? 4294967296 then Done n else Overflow.
Definition fit_u64 (n : N) := if n <? 18446744073709551616 then Done n else Overflow.
Definition fit_i32 (z : Z) := if ((-2147483648 <=? z) && (z <? 2147483648))%Z then Done z else Overflow.
Definition fit_i64 (z : Z) :=
  if ((-9223372036854775808 <=? z) && (z <? 9223372036854775808))%Z then Done z else Overflow.
Definition to_unsigned (z : Z) := if (0 <=? z)%Z then Done (Z.to_N z) else Overflow.
Definition subtract (a b : N) := if b <=? a then Done (a - b) else Undefined.

(** * Optionals and vectors. The translator checks that [content] and [element] exist, so their defaults are unused. *)

Definition has_value {A} (o : option A) := match o with Some _ => true | None => false end.
Definition content {A} (default : A) (o : option A) := match o with Some a => a | None => default end.
Definition value_of {A} (o : option A) := match o with Some a => Done a | None => Undefined end.
Definition holds_value (o : option N) (n : N) := match o with Some m => m =? n | None => false end.

Section Vectors.
Context {A : Type}.
Implicit Types (l : list A) (i : N).

Definition size l := N.of_nat (length l).
Definition is_empty l := match l with [] => true | _ :: _ => false end.
Definition take i l := firstn (N.to_nat i) l.
Definition drop i l := skipn (N.to_nat i) l.
Definition element (default : A) l i := nth (N.to_nat i) l default.
Definition replace l i (a : A) := take i l ++ a :: drop (i + 1) l.
Definition indexes l := map N.of_nat (seq 0 (length l)).
Definition resize (default : A) l (n : N) := take n l ++ repeat default (N.to_nat (n - size l)).
Definition insert l i (a : A) := if i <=? size l then Done (take i l ++ a :: drop i l) else Undefined.
Definition erase l (first past : N) :=
  if (first <=? past) && (past <=? size l) then Done (take first l ++ drop past l) else Undefined.
Definition advance l i (distance : Z) :=
  let j := (Z.of_N i + distance)%Z in if ((0 <=? j) && (j <=? Z.of_N (size l)))%Z then Done (Z.to_N j) else Undefined.

(** * Algorithms *)

Fixpoint find_if l (test : A -> bool) : N :=
  match l with [] => 0 | a :: later => if test a then 0 else N.succ (find_if later test) end.

Definition stable_partition l (test : A -> bool) :=
  (size (filter test l), filter test l ++ filter (fun a => negb (test a)) l).

(* A binary search requires that the elements that pass its test come first. *)
Definition partition_point l (test : A -> bool) :=
  let i := find_if l (fun a => negb (test a)) in if existsb test (drop i l) then Undefined else Done i.
Definition lower_bound {B} l (b : B) (less : A -> B -> bool) := partition_point l (fun a => less a b).
Definition binary_search l (b : A) (less : A -> A -> bool) :=
  let* first := lower_bound l b less in
  let* past := partition_point l (fun a => negb (less b a)) in
  Done (first <? past).

Fixpoint any_of l (test : A -> outcome bool) :=
  match l with [] => Done false | a :: rest => let* yes := test a in if yes then Done true else any_of rest test end.
Fixpoint all_of l (test : A -> outcome bool) :=
  match l with [] => Done true | a :: rest => let* yes := test a in if yes then all_of rest test else Done false end.

(* The test is called once for each element, in order, and may change s. *)
Fixpoint erase_if_changing {S} l (s : S) (test : A -> S -> outcome (bool * S)) : outcome (list A * S) :=
  match l with
  | [] => Done ([], s)
  | a :: later =>
      let* (erased, s) := test a s in
      let* (kept, s) := erase_if_changing later s test in
      Done (if erased then kept else a :: kept, s)
  end.
Definition erase_if l (test : A -> outcome bool) :=
  let* (kept, _) := erase_if_changing l tt (fun a s => let* erased := test a in Done (erased, s)) in Done kept.

End Vectors.

Fixpoint insert_in_order (n : N) (l : list N) :=
  match l with [] => [n] | m :: later => if n <=? m then n :: l else m :: insert_in_order n later end.
Definition sort (l : list N) := fold_right insert_in_order [] l.
