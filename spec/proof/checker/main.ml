(* The checker program. It reads runs from standard input and prints a verdict for each one that is not accepted.

   Exit status: 0 if all runs within the proof's assumptions are accepted and there is at least one; 1 if a run is
   refused or was stopped by another check; 2 if nothing could be checked. *)
open Printf

let usage = "usage: checker [--counts] [--require-all] [--spec] [--first-refusal] < STEPS"
let show_counts = ref false
let require_all = ref false
let is_spec = ref false
let first_refusal = ref false

let options =
  [ ("--counts", Arg.Set show_counts, " Print how often each action and observation occurred");
    ("--require-all", Arg.Set require_all, " Fail if one of these counts is zero");
    ("--spec", Arg.Set is_spec, " Require only what the specification can do");
    ("--first-refusal", Arg.Set first_refusal, " Stop at the first refusal") ]

let accepted = ref 0
let refused = ref 0
let stopped = ref 0
let outside = ref 0

let report name = function
  | Run.Accepted_run -> incr accepted
  | Run.Refused_run { where; rule; details } ->
      incr refused;
      printf "REFUSED %s, %s: %s\n" name where rule;
      List.iter (printf "  %s\n%!") details
  | Run.Stopped_run reason ->
      incr stopped;
      printf "STOPPED %s: %s\n%!" name reason
  | Run.Outside_run reason ->
      incr outside;
      printf "OUTSIDE %s: %s\n%!" name reason

let rec check_runs () =
  let finish name verdict =
    report name verdict;
    if not (!first_refusal && !refused > 0) then check_runs ()
  in
  match Reader.next () with
  | Reader.End_of_stream -> ()
  | Reader.Run { name; may_have_gaps } -> finish name (Run.check ~may_have_gaps)
  | Reader.Session_log name -> finish name (Session_log.check ())
  | _ -> Reader.fail "a record is outside any run"

let print_counts () =
  Array.iteri
    (fun kind name -> printf "  %-26s %10d%s" name Judge.counts.(kind) (if kind mod 3 = 2 then "\n" else "  "))
    Names.kinds;
  if Array.length Names.kinds mod 3 <> 0 then print_newline ()

let () =
  Arg.parse (Arg.align options) (fun word -> raise (Arg.Bad ("unexpected argument " ^ word))) usage;
  Gc.set { (Gc.get ()) with minor_heap_size = 1 lsl 20; space_overhead = 200 };
  (try check_runs ()
   with Reader.Malformed what ->
     eprintf "prove: %s\n" what;
     exit 2);
  if !show_counts then print_counts ();
  let is_missing kind name =
    !require_all && Judge.counts.(kind) = 0 && not (!is_spec && List.mem name Names.core_kinds)
  in
  let missing = List.filteri is_missing (Array.to_list Names.kinds) in
  if missing <> [] then printf "NEVER REACHED: %s\n" (String.concat ", " missing);
  let { Run.steps; gaps; lease_reads; late_reads; reads_in_gaps } = Run.totals in
  if lease_reads > 0 then printf "Partly checked: %d lease reads, because recordings share no clock.\n" lease_reads;
  if late_reads > 0 then printf "Partly checked: %d reads after their lease, which a host must discard.\n" late_reads;
  if gaps > 0 then
    printf "Recordings end without their last steps %d times; not checked: %d reads that those steps confirmed.\n" gaps
      reads_in_gaps;
  printf "%d accepted, %d refused, %d stopped by another check, %d outside the assumptions (%d steps)\n" !accepted
    !refused !stopped !outside steps;
  exit (if !refused + !stopped > 0 || missing <> [] then 1 else if !accepted = 0 then 2 else 0)
