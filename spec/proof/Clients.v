(* This layer adds requests, outcomes and each node's state machine to Leases.v. Each of its steps is one step of that
   layer, so the theorems about Model.v hold here too.

   A state machine is represented by the entries that it has applied, and a reply by the entries that it was computed
   from. An entry stores command c as [S c], which is c + 1, so that 0 can stand for no command. *)
From Lockstep Require Export Leases Linearizability.

Inductive stage := Waiting (op : operation) | Appended (e : entry) | Confirmed (q read_index : nat).
Record request := Request { request_id : nat; request_node : nat; request_stage : stage }.

Record clients := {
  pending : list request;                (* These requests have no outcome yet. *)
  machines : table entries;              (* This table holds what each node has applied. *)
  (* No guard reads the last two fields; they exist for the theorems. *)
  owners : list (nat * entry);           (* Each pair is a request and an entry that was appended for it. *)
  told : list (client_event entries) }.  (* This is the history. *)

Record system := { protocol : timed; served : clients }.

#[export] Instance operation_comparable : Comparable operation. Proof. derive_comparable. Defined.
#[export] Instance stage_comparable : Comparable stage. Proof. derive_comparable. Defined.
#[export] Instance request_comparable : Comparable request. Proof. derive_comparable. Defined.
Definition copy_clients := fun c => Build_clients (pending c) (machines c) (owners c) (told c).
#[export] Hint Extern 1 (@Setter clients _ ?field) => derive_setter copy_clients field : typeclass_instances.

Definition empty_system := Build_system (Build_timed initial 0 [] []) (Build_clients [] [] [] []).
Definition node_of (s : system) (n : nat) := get (raft (protocol s)) n.
Definition applied_by (s : system) (n : nat) := lookup [] (machines (served s)) n.

Definition commands_in (l : entries) := flat_map (fun e => match command e with S c => [(index e, c)] | 0 => [] end) l.

Definition with_reply {R} (f : entries -> operation -> R) (e : client_event entries) :=
  match e with
  | Invoked id op => Invoked id op | Returned id op l => Returned id op (f l op) | Rejected id => Rejected id
  end.

(* This is the history that clients see if every node runs the state machine m. *)
Definition history_of {R} (m : machine R) (s : system) :=
  map (with_reply (fun l => m (commands_in l))) (told (served s)).

Inductive client_action :=
| Timed (a : timed_action) | Apply (first last : nat)
| Invoke (id : nat) (op : operation) | Reject (id : nat) (op : operation)
| Abandon (id : nat)                                                      (* The outcome is unknown. *)
| Propose (id c : nat) | Done (id c i t : nat)                            (* Command c is at index i, in term t. *)
| Confirm (id q read_index : nat) | ConfirmByLease (id q : nat)
| Return (id q i : nat).                                                  (* Query q reads the state after index i. *)

(* Commands take their ids from the same counter as reads. *)
Definition protocol_action (a : client_action) :=
  match a with Timed a => a | Invoke _ _ => Raft AskRead | Propose _ c => Raft (Append (S c) None) | _ => Wait 0 end.

Definition permits_read (id read_index : nat) (m : message) :=
  match content m with ReadReply id' i _ => (id' =? id) && (i <=? read_index) | _ => false end.

Definition may_return (id n q i : nat) (r : request) :=
  match request_stage r with Confirmed _ k => (r == Request id n (Confirmed q k)) && (k <=? i) | _ => false end.

Definition tell (c : clients) (e : client_event entries) := c.[told := e :: told c].
Definition keep (c : clients) (r : request) := c.[pending := r :: pending c].
Definition close (c : clients) (id : nat) := c.[pending := filter (fun r => negb (request_id r =? id)) (pending c)].

(* A restart or an installed snapshot replaces the state machine with the one that this function returns. *)
Definition restored (x : node) (a : timed_action) :=
  match a, installing x with
  | Raft (Crash i), _ => Some (up_to i (disk_log x))
  | Raft FinishInstall, Some (_, snapshot) => Some snapshot
  | _, _ => None
  end.

Section Clients.
Variables (enabled : guard -> bool) (founders : configuration) (clocks : timing).

Notation "'require' g : condition ; rest" := (if condition || negb (enabled g) then rest else Refused g)
  (at level 200, g at level 0, condition at level 100, rest at level 200).

Definition clients_step (s : system) (n : nat) (a : client_action) : result clients :=
  let c := served s in
  let x := node_of s n in
  match a with
  | Timed a =>
      require command_was_requested : match a with Raft (Append cmd _) => cmd =? 0 | _ => true end;
      Ok c.[machines := match restored x a with Some l => update (machines c) n l | None => machines c end]
  | Apply first last =>
      require apply_in_order : (first =? last_index (applied_by s n) + 1) && (first <=? last);
      require apply_committed : last <=? commit x;
      require apply_durable : is_durable x last;
      Ok c.[machines := update (machines c) n (firstn (last + 1 - first) (up_to last (log x)) ++ applied_by s n)]

  | Invoke id op =>
      require id_is_new : id =? reads_asked (raft (protocol s));
      Ok (keep (tell c (Invoked id op)) (Request id n (Waiting op)))
  | Reject id op =>
      require rejected_has_no_entry : contains (pending c) (Request id n (Waiting op));
      Ok (tell (close c id) (Rejected id))
  | Abandon id => Ok (close c id)

  | Propose id cmd =>
      let e := Build_entry (last_index (log x) + 1) (term x) (S cmd) None in
      require request_is_waiting : contains (pending c) (Request id n (Waiting (Command cmd)));
      Ok (keep (close c id).[owners := (id, e) :: owners c] (Request id n (Appended e)))
  | Done id cmd i t =>  (* The reply is fixed from now on, although the node may compute it later. *)
      require done_own_entry : contains (pending c) (Request id n (Appended (Build_entry i t (S cmd) None)));
      require done_committed : holds (committed_log x) i t;
      Ok (tell (close c id) (Returned id (Command cmd) (up_to i (committed_log x))))

  | Confirm id q i =>
      require request_is_waiting : contains (pending c) (Request id n (Waiting (Query q)));
      require read_was_confirmed : existsb (permits_read id i) (network (raft (protocol s)));
      Ok (keep c (Request id n (Confirmed q i)))
  | ConfirmByLease id q =>
      require request_is_waiting : contains (pending c) (Request id n (Waiting (Query q)));
      do _ <- holds_lease enabled clocks (protocol s) n;
      Ok (keep c (Request id n (Confirmed q (commit x))))
  | Return id q i =>
      let seen := up_to i (applied_by s n) in
      require read_index_reached : existsb (may_return id n q i) (pending c);
      require read_from_machine : last_index seen =? i;
      Ok (tell (close c id) (Returned id (Query q) seen))
  end.

Definition system_step (s : system) (n : nat) (a : client_action) : result system :=
  do p <- timed_step enabled founders clocks (protocol s) n (protocol_action a);
  do c <- clients_step s n a;
  Ok (Build_system p c).

(* [runs_to s z] says that some sequence of steps, possibly empty, takes s to z. *)
Inductive runs_to (s : system) : system -> Prop :=
| empty_run : runs_to s s
| longer_run y n a z : runs_to s y -> system_step y n a = Ok z -> runs_to s z.

End Clients.
