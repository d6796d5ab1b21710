#include "extras/groups/host/bulk_identity.h"

#include <algorithm>

#include "runtime/remedy.h"
#include "runtime/storage/stamp/stamp.h"

namespace lockstep::runtime {
namespace {

constexpr uint64_t kBound = 1;

}  // namespace

absl::StatusOr<bool> CheckBulkIdentity(Files& own, Files& bulk, bool has_started) {
  auto known = ReadStamps(own, "");
  const auto found = ReadStamps(bulk, "");
  if (!known.ok() || !found.ok()) return known.ok() ? found.status() : known.status();
  Stamps bound = *known;
  std::erase_if(bound, [](const Stamp& stamp) { return stamp.position < kBound; });
  if (found->empty() && (bound.empty() || !has_started)) return false;
  for (Stamp& stamp : *known) stamp.position = kBound;
  if (FindForeignStamp(*found, *known) == nullptr && FindForeignStamp(bound, *found) == nullptr) return !bound.empty();
  return WithRemedy(
      absl::FailedPreconditionError(
          "the directory for bulk data belongs to another store, because the files 'tie-*' and 'data/tie-*' (or "
          "'store' and 'data/store') differ or one is missing. Nothing has been changed: mount or name this process's "
          "own directory. If it is the right one and one of those files is lost, remove the other"),
      {Remedy::Action::kRepairFiles});
}

absl::Status BindBulkDirectory(Files& own, Files& bulk, Entropy& entropy) {
  const auto known = ReadStamps(own, "");
  if (!known.ok()) return known.status();
  const auto set = [](Files& files, const Stamp& stamp) {
    const absl::Status status = SetStamp(files, "", stamp);
    return status.ok() ? files.SyncDirectory("") : status;
  };
  // An earlier release adds a second pair of files, and a crash must not leave half of it.
  if (known->size() > 1) return absl::OkStatus();
  const Stamp first = known->empty() ? Stamp{std::max<uint64_t>(1, entropy.Draw())} : known->front();
  if (first.path == StampPath("", {first.writer, kBound}) && bulk.Open(first.path, OpenMode::kRead).ok())
    return absl::OkStatus();
  absl::Status status = first.position < kBound ? set(own, first) : absl::OkStatus();
  if (status.ok()) status = set(bulk, {first.writer, kBound});
  return status.ok() ? set(own, {first.writer, kBound}) : status;
}

}  // namespace lockstep::runtime
