(* Counts the branches that the extracted core takes, if it was translated with probes. *)
let taken = Array.make 4096 false
let is_counting = ref true
let hit branch = if !is_counting then taken.(Z.to_int branch) <- true

(* Returns the number of branches in the translator's list, and the names of those that were never taken. *)
let missed file =
  let channel = open_in file in
  let names = String.split_on_char '\n' (String.trim (really_input_string channel (in_channel_length channel))) in
  (List.length names, List.filteri (fun i _ -> not taken.(i)) names)
