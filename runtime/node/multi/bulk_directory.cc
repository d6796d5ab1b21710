#include "runtime/node/multi/bulk_directory.h"

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"

namespace lockstep::runtime {
namespace {

constexpr const char* kLocationFile = "bulk-data-location";
constexpr const char* kOwnerFile = "bulk-data-owner";
constexpr uint64_t kMarkerBytesMax = 4096;

// A marker is compared as a whole, so it needs no checksum.
std::string LocationMarker(bool is_separate) {
  return absl::StrCat("lockstep bulk data, format 1: ", is_separate ? "in another directory" : "here", "\n");
}

std::string OwnerMarker(const MultiNodeOptions& options) {
  return absl::StrCat("lockstep bulk data, format 1: cluster ", options.cluster, " process ", ToString(options.id),
                      "\n");
}

template <typename... Words>
absl::Status Mismatch(const Words&... words) {
  return absl::FailedPreconditionError(absl::StrCat(words...));
}

absl::Status CheckOwner(Files& bulk, bool is_first_start, const MultiNodeOptions& options) {
  const absl::StatusOr<std::string> owner = ReadWholeFile(bulk, kOwnerFile, kMarkerBytesMax);
  if (!owner.ok() && !absl::IsNotFound(owner.status())) return owner.status();
  if (owner.ok() && *owner != OwnerMarker(options)) {
    return Mismatch(options.data_directory, " holds the bulk data of another process or cluster, as its file '",
                    kOwnerFile, "' says: give this process its own `data_directory`");
  }
  if (!is_first_start) {
    if (owner.ok()) return absl::OkStatus();
    return Mismatch(options.data_directory, " does not hold the bulk data of ", options.directory,
                    ": mount its disk. If the data is lost, start with two empty directories and the next incarnation");
  }
  // A crash during the first start can leave the marker, but no data.
  const bool is_used = bulk.List("data").ok() || bulk.Open("identity", OpenMode::kRead).ok();
  if (!is_used) return absl::OkStatus();
  return Mismatch(options.data_directory, " holds data, but ", options.directory, " has no file '", kLocationFile,
                  "': mount its disk. If it is lost, start with two empty directories and the next incarnation");
}

}  // namespace

absl::Status CheckBulkDirectory(Files& files, Files* bulk, const MultiNodeOptions& options) {
  if (files.Open(kOwnerFile, OpenMode::kRead).ok()) {
    return Mismatch(options.directory, " is a directory for bulk data: give it as `data_directory`");
  }
  const absl::StatusOr<std::string> location = ReadWholeFile(files, kLocationFile, kMarkerBytesMax);
  if (!location.ok() && !absl::IsNotFound(location.status())) return location.status();
  if (location.ok() && *location != LocationMarker(bulk != nullptr)) {
    if (*location != LocationMarker(bulk == nullptr)) {
      return Mismatch(options.directory, "/", kLocationFile, " is damaged, or of a later release");
    }
    return Mismatch(options.directory, bulk == nullptr
                                           ? " keeps its bulk data in another directory: set `data_directory`"
                                           : " keeps its bulk data itself: leave `data_directory` empty");
  }
  return bulk == nullptr ? absl::OkStatus() : CheckOwner(*bulk, !location.ok(), options);
}

absl::Status MarkBulkDirectory(Files& files, Files* bulk, const MultiNodeOptions& options) {
  absl::Status status = files.Open(kLocationFile, OpenMode::kRead).status();
  // A start that crashed may have created the marker without syncing its name.
  if (status.ok()) return files.SyncDirectory("");
  if (!absl::IsNotFound(status)) return status;
  status = bulk == nullptr ? absl::OkStatus() : ReplaceFile(*bulk, "", kOwnerFile, OwnerMarker(options));
  return status.ok() ? ReplaceFile(files, "", kLocationFile, LocationMarker(bulk != nullptr)) : status;
}

}  // namespace lockstep::runtime
