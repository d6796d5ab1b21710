(* tester --equal|--host|--probes PROGRAM SOURCE ARGUMENT...

   Starts PROGRAM, which is tests/raft/proof/core_steps, with the remaining arguments, and compares its calls with the
   extracted core. With --host, each run must also be a run of Host.v. With --probes, it prints the numbers of the
   branches that unmutated calls have taken. The exit status is 1 if a run fails. *)
let () =
  Gc.set { (Gc.get ()) with minor_heap_size = 4_000_000; space_overhead = 400 };
  let option = Sys.argv.(1) and arguments = Array.sub Sys.argv 2 (Array.length Sys.argv - 2) in
  let records, answers = Unix.open_process_args arguments.(0) arguments in
  let source = arguments.(1) and runs = ref 0 and refused = ref 0 in
  Words.source := records;
  let has_run () =
    match Char.chr (Words.byte ()) with
    | 'R' -> true
    | _ -> failwith "a run does not begin"
    | exception End_of_file -> false
  in
  while has_run () do
    let name = Words.text () in
    incr runs;
    match Compare.run answers with
    | calls -> (
        try if option = "--host" then Accept.run calls
        with Accept.Refused why ->
          incr refused;
          Printf.printf "REFUSED %s, %s\n%!" name why)
    | exception Compare.Different why ->
        Printf.printf "DIFFERENT %s, after %d steps in all: %s in Coq\n" name !Compare.steps why;
        exit 1
  done;
  Printf.printf "%s: %d steps and %d mutated calls are equal; %d mutated calls have no result\n" source !Compare.steps
    !Compare.mutants !Compare.skipped;
  if option = "--host" then Printf.printf "%s: the host accepts %d of %d runs\n" source (!runs - !refused) !runs;
  if option = "--probes" then Probes.print_taken ();
  exit (if Unix.close_process (records, answers) = Unix.WEXITED 0 && !refused = 0 then 0 else 1)
