// GroupOptions holds the identity, addresses, timeouts and limits of one member of a replicated group.
#ifndef LOCKSTEP_RUNTIME_GROUP_GROUP_OPTIONS_H_
#define LOCKSTEP_RUNTIME_GROUP_GROUP_OPTIONS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "core/configuration.h"
#include "runtime/driver/driver_options.h"

namespace lockstep::runtime {

// Determines how a node's Propose treats a command if the state machine is a SessionMachine.
enum class CommandEncoding : uint8_t {
  // A command produced by an Encode function of sessions.h is passed on unchanged, and its reply is returned encoded.
  // Any other command goes to the wrapped state machine, and the caller gets the wrapped state machine's reply.
  kDetect,
  // Every command goes to the wrapped state machine. Choose this if commands can begin with bytes from untrusted users.
  kPlain,
};

// Returns true if `command` is to be passed to a SessionMachine unchanged, without adding a session header. That is
// never so for kPlain. For kDetect, it is so if the command begins with a marked session header.
bool IsEncoded(CommandEncoding encoding, std::string_view command);

// A cluster of which a majority is lost for good, and whose data a node of a new cluster takes over (new_cluster.h).
struct FormerCluster {
  uint64_t cluster = 0;
  // Applied after everything that its log holds, before all that comes: what the state machine has to know of the
  // change.
  std::vector<std::string> commands;
};

struct GroupOptions {
  GroupOptions() {
    driver.snapshot_log_bytes = 256 << 20;
    driver.core.snapshot_trailing_entries = 4096;
    driver.core.snapshot_trailing_bytes = 64 << 20;
  }

  // ---- Identity. The data directory records the identity, and cannot be opened with a different one.

  // The cluster id is a random non-zero number, the same on all nodes. Nodes of other clusters are refused.
  uint64_t cluster = 0;
  // This id identifies the Raft group within its cluster. Several groups may share a cluster id.
  uint64_t group = 0;
  // Nodes are numbered from 1. A node that lost its disk returns with the next incarnation and an empty directory, and
  // joins as a new member.
  NodeId id;
  // Each member of a new cluster sets this to the same initial configuration. A node that joins later leaves it empty
  // and waits to be added. This option is ignored once the node has files.
  std::optional<Configuration> founding;
  // This option is dangerous. If it is true, an initial member with an empty directory starts voting without asking the
  // others whether it has lost an earlier disk. If it has, it may vote twice in a term, and acknowledged writes may be
  // lost.
  bool unsafe_may_vote_twice = false;
  // This option recovers from the permanent loss of a majority. On the surviving node, put the old cluster's id here,
  // and set the `cluster` option to a new id. The node becomes the only member of the new cluster, and keeps its whole
  // log. Writes that the lost members acknowledged and the survivor never received are gone. The option is ignored once
  // this takeover is done.
  std::optional<FormerCluster> former;
  // Set this to the newest version of the replicated application that the program supports. Peers learn it when
  // they connect (ApplicationVersionOf). Start numbering at 3: a peer that announces no application version
  // counts as version 2. With a SessionMachine, that state machine's supported version is used instead of this option.
  uint32_t application_version = 0;

  // ---- The state machine.

  CommandEncoding command_encoding = CommandEncoding::kDetect;
  // If true, a node without a SessionMachine refuses a data directory that was written with one, and vice versa. Set it
  // to false only if that refusal is mistaken; otherwise data is lost.
  bool checks_machine_kind = true;
  // The members compare hashes of their states at this interval, and after each start. A comparison reads the whole
  // state, and needs Freeze to yield equal bytes for equal states. If it is 0, only CompareStates compares them.
  int64_t state_check_micros = 0;
  // If true, a node stops when a comparison finds different states and no majority of the voters has its own. It then
  // refuses to start. False is dangerous: the node goes on, and may answer from a state that it knows to be wrong.
  bool stops_if_diverged = true;
  // If true and no leader lease is configured (`driver.core.lease_micros` is 0), the leader gets a lease of 4/5 of the
  // election timeout. This enables the observer's OnLeading, which is called only if there is a lease. Lease reads use
  // only an explicitly configured lease; without one, they are served as linearizable reads. A crashed leader that
  // has an observer is then replaced only after an election timeout.
  bool derives_lease = false;

  // ---- The data directory, network addresses and TLS certificate checks.

  // Node creates and locks the data directory at this path. Group uses the path only in error messages.
  std::string directory;
  std::string listen_address = "127.0.0.1:0";  // The form is "host:port". Port 0 selects a free port.
  std::string announced_address;               // Peers connect to this address. The default is the listening one.
  // Maps the other members to their addresses. For a member that is not listed, this node uses the address that was
  // passed to AddMember and replicated, or else the one that the member announces in its first handshake. It believes
  // only the process that answers there, so a member that moves needs its new address here, or through AddMember.
  std::map<NodeId, std::string> addresses;
  // If false, a peer's certificate need not name that peer: any certificate that the CA has signed is accepted.
  bool checks_certificate_names = true;
  // If true, a peer's certificate must be valid for the host in that peer's address.
  bool checks_certificate_hosts = false;

  // ---- Timeouts and limits. The limits should be the same on all nodes.

  DriverOptions driver;               // Group fills in the node id, the group id and the cluster ids.
  uint64_t segment_bytes = 64 << 20;  // Each log segment file has this size.
  // At most this many bytes are queued for sending on each channel to a peer. Further messages are dropped and resent
  // later. No command may be larger than this limit.
  uint64_t send_bytes_max = 128 << 20;
  // The delay before a reconnection backs off between these two bounds, up to a third of the election timeout.
  int64_t reconnect_min_micros = 20'000;
  int64_t reconnect_max_micros = 1'000'000;
  int64_t hello_timeout_micros = 2'000'000;
  // At this interval a node checks whether it was removed, and asks for the client addresses that it lacks. AddMember
  // waits for ten intervals for the new node to answer.
  int64_t member_poll_micros = 500'000;
};

// Returns the lease that a driver with these options has, configured or derived, or 0 if it has none.
int64_t LeaseMicrosOf(const GroupOptions& options);

// Returns InvalidArgument, naming the field, if no group can run with these options. It does not check `directory` or
// the syntax of addresses, which depend on the file system and the network.
absl::Status ValidateGroupOptions(const GroupOptions& options);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_GROUP_OPTIONS_H_
