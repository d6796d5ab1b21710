(* tester PROGRAM STACK FIRST_SEED COUNT MUTATE [--host] [--probes=FILE]

   Starts PROGRAM, which is tests/proof/core_steps, with the next four arguments, and compares its calls with the
   extracted core. With --host, each run must also be a run of Host.v. The exit status is 1 if a run fails. *)
let () =
  Gc.set { (Gc.get ()) with minor_heap_size = 4_000_000; space_overhead = 400 };
  let arguments = Array.sub Sys.argv 1 5 and options = Array.to_list Sys.argv in
  let records, answers = Unix.open_process_args arguments.(0) arguments in
  let count = int_of_string arguments.(3) and stack = arguments.(1) and refused = ref 0 in
  Words.source := records;
  for _ = 1 to count do
    if Words.byte () <> Char.code 'R' then failwith "a run does not begin";
    let seed = Z.to_string (Words.unsigned ()) in
    match Compare.run answers with
    | calls -> (
        try if List.mem "--host" options then Accept.run calls
        with Accept.Refused why ->
          incr refused;
          Printf.printf "REFUSED %s seed %s, %s\n%!" stack seed why)
    | exception Compare.Different why ->
        Printf.printf "DIFFERENT %s seed %s, after %d steps in all: %s in Coq\n" stack seed !Compare.steps why;
        exit 1
  done;
  Printf.printf "%s: %d steps and %d mutated calls are equal; %d mutated calls have no result\n" stack !Compare.steps
    !Compare.mutants !Compare.skipped;
  if List.mem "--host" options then Printf.printf "%s: the host accepts %d of %d runs\n" stack (count - !refused) count;
  List.iter
    (fun option ->
      match String.split_on_char '=' option with
      | [ "--probes"; file ] ->
          let branches, missed = Probes.missed file in
          List.iter (Printf.printf "never taken: %s\n") missed;
          Printf.printf "%s: %d of %d branches were taken\n" stack (branches - List.length missed) branches
      | _ -> ())
    options;
  exit (if Unix.close_process (records, answers) = Unix.WEXITED 0 && !refused = 0 then 0 else 1)
