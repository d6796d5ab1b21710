(* Extracts the checker to OCaml. Every directive in this file is trusted. *)
From Coq Require Import Extraction ExtrOcamlBasic ExtrOcamlNatInt.
From Lockstep Require Import Checker Sessions.

(* Numbers become 63-bit integers. The reader refuses numbers above 2^60, so sums of two cannot overflow. *)
Extract Inlined Constant Nat.eqb => "(fun (a : int) b -> a = b)".
Extract Inlined Constant Nat.leb => "(fun (a : int) b -> a <= b)".
Extract Inlined Constant Nat.ltb => "(fun (a : int) b -> a < b)".
Extract Inlined Constant Nat.eq_dec => "(fun (a : int) b -> a = b)".
Extract Inlined Constant Init.Nat.max => "(fun (a : int) b -> if a < b then b else a)".
Extract Inlined Constant Init.Nat.min => "(fun (a : int) b -> if a < b then a else b)".
Extract Inlined Constant Init.Nat.sub => "(fun (a : int) b -> if a < b then 0 else a - b)".

(* OCaml's [compare] is structural, and skips the parts that two values share in memory. *)
Extract Constant same_log => "(fun a b -> Stdlib.compare a b = 0)".

Extraction Inline set equal compare_values.
Extraction "proved.ml" check_event unchecked status_of session_step no_sessions.
