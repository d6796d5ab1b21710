// This header defines the bootstrap protocol, which decides when a founder (a member of the initial configuration) with
// an empty disk may participate.
//
// Raft relies on votes and acknowledgements being durable. A founder with an empty disk is either new or has lost them,
// and it cannot tell which. The other founders can:
//
//     each disk gets a random id when it is first used
//     all founders have heard from each other -> each records the ids of all disks, once and permanently
//     all founders have recorded the same ids -> the cluster is formed: each records that, and participates
//
// So every other founder has recorded a participant's disk id. If the participant returns with an empty disk, and thus
// a new id, no founder with an intact disk accepts that id, and it never participates again. One intact disk among the
// other founders is enough. A majority cannot replace unanimity: with three members, two may acknowledge a write while
// the third is down. If one of the two loses its disk, it forms a majority with the third, and neither has the write.
//
// All founders are needed only until the cluster is formed. After that, a restart needs no other node. A founder may
// have recorded the disk ids but missed the end of the bootstrap. It participates as soon as it receives the bootstrap
// record (the disk ids and the "formed" flag) of any founder that already participates.
//
// These functions perform no I/O. founder.h drives them, and /spec/Founding.tla specifies the protocol.
#ifndef LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_FOUNDING_H_
#define LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_FOUNDING_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "core/configuration.h"

namespace lockstep::runtime {

// A DiskId is the random id that a disk gets at first use. It is 0 if the release that first used the disk had no ids.
using DiskId = uint64_t;

// A FoundingRecord is the bootstrap state that a node stores on disk and sends to the other founders.
struct FoundingRecord {
  DiskId disk = 0;
  // Holds the cluster's initial configuration. It is empty if that is unknown or if this node is not an initial member.
  Configuration founders;
  // Maps every initial member to its disk id. It is empty if the ids are unknown or not recorded yet.
  std::map<NodeId, DiskId> disks;
  bool formed = false;  // This flag is set once this node may participate in Raft.

  friend bool operator==(const FoundingRecord&, const FoundingRecord&) = default;
};

// Returns the initial bootstrap record of a node with the empty disk `disk`. The record lets the node participate in
// Raft immediately in two cases: the node starts a single-node cluster, or it joins an existing cluster.
FoundingRecord FirstRecord(NodeId self, DiskId disk, const Configuration& founders);

struct Founding {
  NodeId self;
  FoundingRecord record;
  // The following fields are not stored on disk.
  std::map<NodeId, DiskId> heard;  // Maps each initial member whose bootstrap record has arrived to its disk id.
  // Each initial member's disk has a random id. These members have recorded the same list of those ids as this node.
  std::set<NodeId> agreed;
};

// Processes the bootstrap record that `source` has sent. Afterwards `founding.record` must be made durable before it is
// sent or acted upon. Errors: FailedPrecondition, with advice for the operator, if this node and `source` cannot be
// initial members of the same cluster.
absl::Status Hear(Founding& founding, NodeId source, const FoundingRecord& told);

// Returns the initial members that this node still waits for. The list is empty once it has completed the bootstrap.
std::vector<NodeId> Awaited(const Founding& founding);

// Encodes a record as lines of text, for files and messages. The parser skips unknown lines.
std::string ToText(const FoundingRecord& record);
// Parses the result of ToText. Errors: InvalidArgument if `text` is not a record.
absl::StatusOr<FoundingRecord> ParseFoundingRecord(std::string_view text);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_FOUNDING_H_
