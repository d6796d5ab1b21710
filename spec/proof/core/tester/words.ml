(* Reads the encoding of tests/raft/proof/core_words.h. *)
let source = ref stdin
let buffer = Bytes.create 65536
let position = ref 0
let filled = ref 0

let byte () =
  if !position = !filled then begin
    position := 0;
    filled := input !source buffer 0 (Bytes.length buffer);
    if !filled = 0 then raise End_of_file
  end;
  incr position;
  Bytes.get_uint8 buffer (!position - 1)

let rec unsigned () =
  let low = byte () in
  if low < 128 then Z.of_int low else Z.add (Z.of_int (low - 128)) (Z.shift_left (unsigned ()) 7)

let signed () = Z.signed_extract (unsigned ()) 0 64
let small () = Z.to_int (unsigned ())
let bool () = small () <> 0
let option read () = if bool () then Some (read ()) else None

let list read () =
  let rec more count so_far = if count = 0 then List.rev so_far else more (count - 1) (read () :: so_far) in
  more (small ()) []

let text () = String.of_seq (List.to_seq (list (fun () -> Char.chr (small ())) ()))
