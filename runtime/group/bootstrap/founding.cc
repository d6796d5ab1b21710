#include "runtime/group/bootstrap/founding.h"

#include "absl/strings/str_cat.h"

namespace lockstep::runtime {
namespace {

// Returns the end of an error message: it advises the operator to replace `whom`, a member that may have lost its
// votes and acknowledgements.
std::string Replace(const std::string& whom) {
  return absl::StrCat(". Remove ", whom,
                      " from the cluster and add it again, as after the loss of a disk: it may have "
                      "lost votes or entries that it had acknowledged");
}

size_t OthersOf(const Founding& founding) { return founding.record.founders.Members().size() - 1; }

// Returns true if `disks` records a disk other than `disk` for `id`.
bool IsAnother(const std::map<NodeId, DiskId>& disks, NodeId id, DiskId disk) {
  const auto at = disks.find(id);
  return at != disks.end() && at->second != disk;
}

// Returns an error if this node and `source` cannot be initial members (founders) of the same cluster.
absl::Status Compare(const Founding& founding, NodeId source, const FoundingRecord& told) {
  const FoundingRecord& mine = founding.record;
  const std::string other = absl::StrCat("node ", ToString(source));
  const auto refuse = [](const std::string& why) { return absl::FailedPreconditionError(why); };
  if (mine.formed && told.formed) return absl::OkStatus();
  if (told.formed && told.disks.empty()) {
    return refuse(
        absl::StrCat(other, " is already active and cannot tell whether this node ever was", Replace("this member")));
  }
  if (mine.formed && mine.disks.empty()) {
    return refuse(absl::StrCat(other, " has an empty disk, and this node cannot tell whether it was ever active",
                               Replace("that member")));
  }
  if (!mine.founders.IsMember(source)) {
    return refuse(absl::StrCat(other, " is not one of the initial members ", ToString(mine.founders)));
  }
  if (told.founders != mine.founders) {
    return refuse(absl::StrCat(other, " was founded as one of ", ToString(told.founders), ", this node as one of ",
                               ToString(mine.founders),
                               ": founders must be started with the same members. To enlarge a running cluster, add "
                               "the new member to it, and start it as a joining member"));
  }
  if (IsAnother(told.disks, founding.self, mine.disk)) {
    return refuse(
        absl::StrCat(other, " knows this node with a different disk, whose data is lost", Replace("this member")));
  }
  if (IsAnother(mine.disks, source, told.disk)) {
    return refuse(absl::StrCat(other, " has lost its disk", Replace("that member")));
  }
  if (!mine.disks.empty() && !told.disks.empty() && mine.disks != told.disks) {
    return refuse(absl::StrCat(other,
                               " and this node disagree about the founders' disks: one founder has lost its "
                               "disk before the cluster was formed. Nothing can have been written: empty the "
                               "directories of all founders and start them again"));
  }
  return absl::OkStatus();
}

}  // namespace

FoundingRecord FirstRecord(NodeId self, DiskId disk, const Configuration& founders) {
  FoundingRecord record{disk, founders, {}, false};
  if (founders.Members().size() > 1) return record;
  if (founders.IsMember(self)) record.disks[self] = disk;
  record.formed = true;
  return record;
}

absl::Status Hear(Founding& founding, NodeId source, const FoundingRecord& told) {
  FoundingRecord& mine = founding.record;
  if (absl::Status status = Compare(founding, source, told); !status.ok()) return status;
  if (mine.formed) return absl::OkStatus();
  founding.heard[source] = told.disk;
  if (mine.disks.empty()) {
    if (!told.disks.empty()) {
      mine.disks = told.disks;
    } else if (founding.heard.size() == OthersOf(founding)) {
      mine.disks = founding.heard;
      mine.disks[founding.self] = mine.disk;
    }
  }
  if (mine.disks.empty() || told.disks != mine.disks) return absl::OkStatus();
  founding.agreed.insert(source);
  mine.formed = told.formed || founding.agreed.size() == OthersOf(founding);
  return absl::OkStatus();
}

std::vector<NodeId> Awaited(const Founding& founding) {
  std::vector<NodeId> awaited;
  if (founding.record.formed) return awaited;
  for (NodeId id : founding.record.founders.Members()) {
    const bool done = founding.record.disks.empty() ? founding.heard.contains(id) : founding.agreed.contains(id);
    if (id != founding.self && !done) awaited.push_back(id);
  }
  return awaited;
}

}  // namespace lockstep::runtime
