(* Extracts the translated core and the host to OCaml, for the tester. No theorem depends on this file. *)
From Coq Require Import Extraction ExtrOcamlBasic ExtrOcamlNatInt ExtrOcamlZBigInt.
From Lockstep Require Import Host.

Set Extraction KeepSingleton.
Extract Inlined Constant N.of_nat => "Big_int_Z.big_int_of_int".
Extract Inlined Constant N.to_nat => "Big_int_Z.int_of_big_int".
Extract Inlined Constant N.eqb => "Big_int_Z.eq_big_int".
Extract Inlined Constant N.ltb => "Big_int_Z.lt_big_int".
Extract Inlined Constant N.leb => "Big_int_Z.le_big_int".
Extract Inlined Constant length => "Stdlib.List.length".
Extract Constant probe => "(fun branch rest -> Probes.hit branch; rest ())".
Extraction Inline bind check.
Extraction "core.ml" Step Start Founding act new_cluster up.
