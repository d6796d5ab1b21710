#include "runtime/driver/cluster_note.h"

#include <string>

#include "absl/strings/str_cat.h"

namespace lockstep::runtime {
namespace {

constexpr const char* kKey = "driver/cluster";

std::string Hexadecimal(uint64_t cluster) { return absl::StrCat(absl::Hex(cluster)); }

}  // namespace

std::vector<Note> ClusterNotes(uint64_t cluster) {
  if (cluster == 0) return {};
  return {{kKey, Hexadecimal(cluster)}};
}

absl::Status CheckClusterNote(std::span<const Note> notes, uint64_t cluster, uint64_t former_cluster) {
  for (const Note& note : notes) {
    if (cluster == 0 || note.key != kKey) continue;
    if (note.value == Hexadecimal(cluster) || note.value == Hexadecimal(former_cluster)) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        "the state on disk belongs to cluster ", note.value, ", but the log belongs to cluster ", Hexadecimal(cluster),
        ". The state has not been changed. Restore the state that belongs to this log, or replace this "
        "node as if it had lost its disk"));
  }
  return absl::OkStatus();
}

}  // namespace lockstep::runtime
