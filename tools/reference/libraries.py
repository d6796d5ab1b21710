"""Lists the pages of the API reference, with the rules that hold for all calls of a page."""

import dataclasses


@dataclasses.dataclass
class Library:
    threads: str
    errors: str
    # A page has these headers, and those that the public header includes directly.
    headers: str = ""
    # It also has these types from other headers.
    types: tuple[str, ...] = ()


CALLBACKS = "[Threads and callbacks](../api.md#threads-and-callbacks) says what your callbacks may call."
KV_CALLBACKS = "[Callbacks](../key-value.md#callbacks) have rules of their own."
REQUESTS = "Every request can fail with [the common errors](../api.md#errors)."
STATUS = "A call that can fail returns a status."
VIOLATIONS = "A violation is part of the run's result. `Main` returns [an exit status](../cli.md#the-program-lockstep)."

# Each key names a header in include/lockstep. A declaration appears only on the first page that has it.
LIBRARIES = {
    "kv_client": Library(
        f"Any thread may call a client, its handles and `this_process`. A future has one consumer. {KV_CALLBACKS}",
        REQUESTS,
        "server/embed/client.h server/embed/future.h server/embed/handles.h server/kv/types.h"),
    "kv_server": Library(
        f"Any thread may call a server. {KV_CALLBACKS}", STATUS,
        "server/embed/server.h", ("RestoreOptions",)),
    "node": Library(
        "Any thread may call a `NodeThread`. Only the thread of its `EventLoop` may call a `Node`. Only the node may "
        f"call a running state machine. {CALLBACKS}", REQUESTS,
        """runtime/node/node_thread.h runtime/machine/state_machine.h runtime/driver/outcome.h runtime/group/observer.h
        runtime/observers.h runtime/node/node.h runtime/node/node_options.h runtime/group/group_options.h
        runtime/driver/driver_options.h runtime/machine/durable_machine.h runtime/posix/event_loop.h
        runtime/posix/call_timeout.h runtime/posix/tls_files.h"""),
    "client": Library(f"Any thread may make any call. {CALLBACKS}", REQUESTS),
    "disk": Library("Only the state machine's methods may use the tables while the node runs.", STATUS),
    "groups": Library(
        f"Any thread may call a `MultiNode`. Only its event loop may call a `ReplicaMachine`. {CALLBACKS}", REQUESTS,
        """extras/groups/node/multi_node.h extras/groups/host/group_set_options.h
        extras/groups/host/transport/catch_up_options.h runtime/posix/worker_pool_options.h
        extras/groups/host/replica_machine.h"""),
    "objects": Library(
        f"Any thread may call an `ObjectClient`. Only the node's event loop may call an `ObjectReplica`. {CALLBACKS}",
        REQUESTS, "extras/groups/client/objects/object_client.h extras/groups/objects/object_types.h"),
    "kv": Library("Any thread may encode and decode. Only the node may call the store.", STATUS),
    "core": Library(
        "The functions touch only their arguments. Use each `State` from one thread at a time.",
        "`Step` cannot fail; it reports a refused request as an effect.",
        "core/start.h core/step.h core/input.h core/effect.h core/options.h core/types.h core/configuration.h"),
    "check": Library("Use each history and builder from one thread at a time.", STATUS,
                     """spec/linearizability/check.h spec/linearizability/history.h spec/linearizability/value.h
                     spec/linearizability/certificate.h spec/linearizability/own_history.h"""),
    "sim": Library("All code of one run executes on one thread. `Main` and `Fuzz` fork.", VIOLATIONS,
                   "sim/own/modelled_application.h"),
    "sim_disk": Library("Only the code of a simulated run may make these calls.", VIOLATIONS),
    "sim_kv": Library("Only the code of a simulated run may call a `Deployment`, a `Resource` or a `FaultScript`.",
                      VIOLATIONS, "extras/programs/deployment.h"),
}
