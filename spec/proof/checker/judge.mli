(* Holds the state of the model. The state changes only through the extracted [check_event]. *)

type t

(* Raised when the model refuses an event. [rule] names the guard or the observation, and [details] has the values. *)
exception Refusal of { rule : string; details : string list }

(* Only the holder of a witness can report observations. The translator gets none. *)
type witness

(* [create founders duration] begins a run whose leases last for [duration]. *)
val create : Proved.configuration -> int -> t * witness
val observe : witness -> Proved.event -> unit
val propose : t -> int -> Proved.client_action -> unit
val state : t -> Proved.checked
val protocol : t -> Proved.timed
val node : t -> int -> Proved.node
val reads_asked : t -> int

(* The number of accepted events of each of [Names.kinds], over all runs. *)
val counts : int array
