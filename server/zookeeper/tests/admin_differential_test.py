"""Compares the AdminServer's answers on the leaders of Debian's ZooKeeper and of $LOCKSTEPD."""

import contextlib

import ensemble
import migration_source as source
from wire import EPHEMERAL, Op

COMMANDS = "conf cons dump envi isro lead mntr obsr ruok srvr stat voting_view wchc wchp wchs zabstate nothing".split()
# These fields have the same values, and the others the same types.
EQUAL = {"command", "error", "is_leader", "read_only", "node_count", "znode_count", "ephemerals_count", "watch_count",
         "server_state", "peer_state", "num_paths", "num_total_watches", "leader_ip", "zabstate", "voting",
         "learner_type", "last_operation", "session_timeout"}
# These fields describe ZooKeeper's internals. Most fields of "envi" and "mntr" do too.
OMITTED = {"client_port_listen_backlog", "expiry_time_to_session_ids", "client_response", "proposal_stats",
           "fsync_threshold_exceed_count", "client_response_stats", "provider_null", "data_dir_size", "log_dir_size",
           "auth_failed_count", "non_mtlsremote_conn_count", "non_mtlslocal_conn_count", "election_addresses",
           "client_address", "quorum_address", "election_address"}


def shape(value, name=""):
    if isinstance(value, dict):
        return {"ID" if key.isdigit() else key: shape(each, key) for key, each in value.items()
                if key not in OMITTED and not key.startswith("lockstep") and key != "followers"}
    if isinstance(value, list):
        return [shape(each) for each in value]
    return value if name in EQUAL else type(value)


def observe(address, admin):
    with ensemble.open_session(address) as connection:
        connection.call(Op.CREATE, "/a", mode=EPHEMERAL)
        connection.call(Op.GET_DATA, "/a", watch=True)
        return {name: shape(ensemble.admin_command(admin, name)) for name in COMMANDS}


def test_the_fields_are_those_of_zookeeper():
    with ensemble.lockstep(start=False) as cluster:
        admins = {address: (cluster.host, cluster.next_port()) for address in cluster.addresses}
        servers, _ = source.make_ensemble(cluster.directory, cluster.addresses, cluster.next_port)
        with contextlib.ExitStack() as stack:
            for server, member in zip(servers, cluster.members):
                member.flags["zookeeper-admin-urls"] = "http://%s:%d" % admins[server.address]
                with open(server.home / "zoo.cfg", "a") as config:
                    config.write("admin.enableServer=true\nadmin.serverAddress=%s\nadmin.serverPort=%d\n"
                                 % admins[server.address])
                stack.callback(server.kill)
                server.start()
            for server in servers:
                server.wait()
            address = next(filter(source.Server.is_leader, servers)).address
            theirs = observe(address, admins[address])
        cluster.start_all()
        address = cluster.address(cluster.leader())
        for name, ours in observe(address, admins[address]).items():
            assert ours == ({key: theirs[name][key] for key in ours} if name in ("envi", "mntr") else theirs[name])
