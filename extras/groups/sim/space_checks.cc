#include "extras/groups/sim/space_checks.h"

#include <algorithm>
#include <set>

#include "absl/strings/str_cat.h"
#include "extras/groups/sim/process_checker.h"
#include "sim/process/directories.h"

namespace lockstep::sim::multi {
namespace {

using runtime::DiskRole;

// These are generous bounds on the size of one entry's log record without its command, and on the total size of a
// group's log records other than entries.
constexpr uint64_t kEntryRecordBytes = 64;
constexpr uint64_t kGroupRecordBytes = 512;
// The shared log may have this many segments beyond those that its live data needs. The bound allows for two
// segments of tolerated garbage, for nearly empty segments (which the log counts as half full), and for the current
// and next segments.
constexpr uint64_t kExtraSegments = 6;

uint64_t BytesAt(Host& host, const std::string& directory) {
  uint64_t bytes = 0;
  for (const std::string& path : FilesAt(host.disk(), directory)) bytes += host.disk().Content(path).size();
  return bytes;
}

}  // namespace

std::string FindOversizedLog(const Context& context, Host& host) {
  uint64_t live_bytes = 0;
  for (const auto& [id, group] : context.groups) {
    live_bytes += kGroupRecordBytes;
    const runtime::Group* const replica = host.FindWorking(id);
    if (replica == nullptr) continue;
    const Log& log = replica->state().log;
    for (Index index = log.first_index(); index <= log.last_index(); ++index) {
      live_bytes += kEntryRecordBytes + (group.stores_objects() ? 0 : log.At(index).bytes);
    }
  }
  // A large batch of writes can make a segment larger than usual, so the bound uses the size of the largest segment.
  const std::string directory = PathOn(context.tuning, DiskRole::kLog, "shared-log");
  uint64_t segment_bytes = 0;
  uint64_t bytes = 0;
  for (const std::string& path : FilesAt(host.disk(), directory)) {
    if (path.starts_with(directory + "/newest")) continue;  // It has one block, whatever the log holds.
    segment_bytes = std::max(segment_bytes, BytesAt(host, path));
    bytes += BytesAt(host, path);
  }
  const uint64_t bound = 4 * live_bytes + kExtraSegments * segment_bytes + context.tuning.process.spare_bytes_max;
  if (bytes <= bound) return "";
  return absl::StrCat("the shared log takes ", bytes, " bytes for at most ", live_bytes, " live ones");
}

std::string FindLeftovers(const Context& context, Host& host) {
  for (const auto& [id, group] : context.groups) {
    for (const auto& [replica, record] : group.replicas) {
      if (runtime::ProcessOf(replica) != host.id() || !record.is_removed) continue;
      for (const DiskRole disk : {DiskRole::kLog, DiskRole::kData}) {
        const std::string directory = DirectoryOfReplica(context.tuning, disk, id, replica);
        if (host.disk().IsDirectory(directory)) return absl::StrCat("the directory ", directory, " is still there");
      }
    }
  }
  return "";
}

std::string FindUnreturnedPacks(const Context& context, Host& host) {
  for (const auto& [id, group] : context.groups) {
    const runtime::objects::ObjectReplica* const objects = FindObjects(*host.groups(), id);
    if (objects == nullptr) continue;
    const NodeId replica = host.groups()->Find(id)->state().id;
    uint64_t bytes = 0;
    for (const std::string& file :
         FilesAt(host.disk(), DirectoryOfReplica(context.tuning, DiskRole::kData, id, replica))) {
      // A store must not delete an index that an operator has brought without its pack.
      const bool is_stray = host.put_back().contains(file) && file.ends_with(".index") &&
                            !host.disk().Exists(file.substr(0, file.rfind('.')) + ".pack");
      if (!is_stray) bytes += BytesAt(host, file);
    }
    const runtime::objects::ObjectStatus status = objects->status();
    if (bytes < context.tuning.objects.packs.pack_bytes / 4 && status.uploads == 0) continue;
    return absl::StrCat("group ", id, " has no objects and ", status.uploads, " uploads, but takes ", bytes,
                        " bytes, with ", status.packs.live_entries, " live entries");
  }
  return "";
}

}  // namespace lockstep::sim::multi
