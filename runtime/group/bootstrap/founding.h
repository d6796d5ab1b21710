// Founding: when a founder whose disk is empty may take part.
//
// A vote and an acknowledgement are promises that live on a disk. A founder whose disk is empty is either new or has
// forgotten what it promised, and its own disk cannot tell which. The other founders can:
//
//     each disk gets an id, drawn at random when it is first used
//     all founders have heard each other      -> each records the ids of all disks: once, for good
//     all founders have recorded the same ids -> the cluster is formed: each records that, and takes part
//
// So whoever takes part has its disk's id in the record of every other founder. If it comes back with an empty disk,
// and so with another id, no founder whose disk is intact ever records that one, and it never takes part again: one
// intact disk among the other founders is enough. Nothing less than all will do. Of three members one may be down while
// a write is acknowledged by two; if one of those loses its disk, it finds a majority with the one that was down, and
// neither knows of the write.
//
// Until the cluster is formed every founder is needed. From then on nobody is: a founder that recorded the ids and has
// not heard of the end takes part as soon as one that does tells it, and a restart asks nobody.
//
// Everything here is a function of its arguments. founder.h carries it out; /spec/Founding.tla is the same as a
// specification.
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

// 0: of a disk that was first used before ids were drawn.
using DiskId = uint64_t;

// What a node keeps on its disk about the founding of its cluster, and what it tells the other founders.
struct FoundingRecord {
  DiskId disk = 0;
  Configuration founders;          // The first configuration; empty: not a founder, or not known.
  std::map<NodeId, DiskId> disks;  // Of all founders. Empty: nothing is recorded yet, or not known.
  bool formed = false;             // This node takes part.

  friend bool operator==(const FoundingRecord&, const FoundingRecord&) = default;
};

// The record of a node that has just been given the empty disk `disk`. Whoever founds a cluster alone, or joins one,
// takes part at once.
FoundingRecord FirstRecord(NodeId self, DiskId disk, const Configuration& founders);

struct Founding {
  NodeId self;
  FoundingRecord record;
  // Since the process began:
  std::map<NodeId, DiskId> heard;  // The disks of those that have spoken,
  std::set<NodeId> agreed;         // and who has recorded the same ids as this node.
};

// Takes in the record that `source` has told. Afterwards `founding.record` must be durable before it is told to anybody
// or acted upon. Errors: FailedPrecondition if the two cannot be founders of one cluster: what is wrong, and what an
// operator can do.
absl::Status Hear(Founding& founding, NodeId source, const FoundingRecord& told);

// The founders without which this node cannot go on; none once it takes part.
std::vector<NodeId> Awaited(const Founding& founding);

// A record as lines of text: in files and between nodes. Lines that are not known are passed over.
std::string ToText(const FoundingRecord& record);
// Errors: InvalidArgument: that is no record.
absl::StatusOr<FoundingRecord> ParseFoundingRecord(std::string_view text);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_FOUNDING_H_
