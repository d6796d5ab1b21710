#include "extras/groups/objects/object_report.h"

#include <algorithm>
#include <string>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"

namespace lockstep::runtime::objects {
namespace {

constexpr size_t kKeysInMessageMax = 10;

absl::Status HealthOf(const ObjectStatus& status, const ObjectOptions& options) {
  if (!status.disk.ok()) return status.disk;
  if (status.lost_objects > 0) {
    const bool is_certain = absl::IsDataLoss(status.repair);
    std::string text = absl::StrCat("no replica", is_certain ? "" : " that responds", " has intact chunks of ",
                                    status.lost_objects, status.lost_objects == 1 ? " object (" : " objects (");
    for (size_t i = 0; i < std::min(status.lost_keys.size(), kKeysInMessageMax); ++i) {
      absl::StrAppend(&text, i == 0 ? "\"" : ", \"", absl::CHexEscape(status.lost_keys[i]), "\"");
    }
    absl::StrAppend(&text, status.lost_objects > kKeysInMessageMax ? ", ...): " : "): ",
                    is_certain ? "put each again, or delete it" : "bring the other replicas back");
    if (std::ranges::any_of(status.lost_keys,
                            [](const std::string& key) { return key.starts_with(kLostWritesPrefix); })) {
      absl::StrAppend(&text,
                      ". Writes were lost together with their keys, so other objects may be missing or outdated");
    }
    return {status.repair.code(), text};
  }
  if (status.unreadable_entries > 0) {
    return absl::UnavailableError(
        "the log needs a chunk that no replica that responds has: bring the other replicas back, or force a restart");
  }
  if (status.full_process != 0) {
    return absl::ResourceExhaustedError(
        absl::StrCat("the data disk of process ", status.full_process, " is full: delete objects or add space"));
  }
  if (options.objects_max != 0 && status.objects >= options.objects_max) {
    return absl::ResourceExhaustedError("the group has reached `objects_max`: delete objects or use another group");
  }
  return absl::OkStatus();
}

}  // namespace

MachineReport ReportOf(const ObjectStatus& status, const ObjectOptions& options) {
  const PackStoreStats& packs = status.packs;
  MachineReport report{HealthOf(status, options), status.disk.ok(), status.lost_keys, status.fetched_bytes};
  report.needed_bytes = status.object_bytes + options.free_bytes_min;
  report.metrics = {
      {"objects", "The objects in the group.", status.objects},
      {"object_bytes", "The size of those objects.", status.object_bytes},
      {"uploads", "The unfinished uploads.", status.uploads},
      {"pack_bytes", "The size of the replica's packs.", packs.disk_bytes},
      {"garbage_bytes", "The part of the packs that is no longer needed.",
       packs.disk_bytes - std::min(packs.disk_bytes, packs.live_bytes)},
      {"pack_rewritten_bytes_total", "The bytes that garbage collection has copied.", packs.rewritten_bytes},
      {"collection_failing", "1 if the last step of garbage collection failed.", !status.collection.ok()},
      {"data_disk_full", "1 while a voter's full disk makes the group refuse data.", status.full_process != 0},
      {"data_disk_hung", "1 while the data disk completes no reads.", !status.disk.ok()},
      {"scrubbed_bytes", "The part of the packs that the running scrub has covered.", packs.scrubbed_bytes},
      {"scrub_passes_total", "The completed passes of the scrub.", status.scrub_passes},
      {"damaged_reads_total", "The reads of chunks that failed.", packs.damaged_reads},
      {"missing_chunks", "The chunks that wait to be fetched or repaired.", packs.missing_entries},
      {"repaired_chunks_total", "The chunks that were repaired from a peer.", status.repaired_chunks},
      {"lost_objects", "The objects with a chunk that no replica has supplied.", status.lost_objects},
      // Administrative commands read this metric too (extras/groups/client/admin/plans.cc).
      {"unreadable_entries", "The needed log entries whose chunks no replica has supplied.", status.unreadable_entries},
  };
  return report;
}

}  // namespace lockstep::runtime::objects
