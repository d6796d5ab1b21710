#include "runtime/storage/stamp/node_stamps.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace lockstep::runtime {
namespace {

constexpr const char* kFormerStampsName = "former-ties";
constexpr size_t kFormerStampsBytesMax = 16 << 10;  // This holds the stamps of 780 starts.

std::vector<std::string> StampedParts(const std::string& node, std::vector<std::string> others) {
  others.insert(others.begin(), {PathIn(node, "log"), PathIn(node, "snapshots")});
  return others;
}

// The root's stamps outlast a node's directory that was deleted, and would not match those of the next one.
absl::Status RemoveOrphanedStamps(Files& files) {
  const auto orphans = ReadStamps(files, "");
  if (!orphans.ok() || orphans->empty()) return orphans.status();
  const absl::Status status = RemoveStamps(files, "");
  return status.ok() ? files.SyncDirectory("") : status;
}

bool IsListed(const std::string& list, const Stamp& stamp) {
  return absl::StrContains(list, StampPath("", stamp) + "\n");
}

// Puts `stamps` first in the list at `path`, which needs no sync: without it, a mix of two copies is merely refused.
absl::Status RecordFormerStamps(Files& files, const std::string& path, const Stamps& stamps) {
  const absl::StatusOr<std::string> older = ReadWholeFile(files, path, kFormerStampsBytesMax);
  const auto file = files.Open(path, older.ok() ? OpenMode::kReadWrite : OpenMode::kCreate);
  // A copy from before the list existed would not overwrite it, so its stamp must stay unlisted.
  if (!file.ok() || !older.ok()) return file.status();
  std::string text;
  for (const Stamp& stamp : stamps) absl::StrAppend(&text, StampPath("", stamp), "\n");
  return (*file)->Write(0, (text + *older).substr(0, kFormerStampsBytesMax));
}

// A start leaves one stamp in the log before it gives the snapshots a new one, so no crash leaves two in both.
absl::StatusOr<std::optional<MixedCopies>> FindOlderOnTop(Files& files, const std::string& node,
                                                          const std::string& former) {
  auto shared = ReadStamps(files, PathIn(node, "log"));
  const auto of_snapshots = ReadStamps(files, PathIn(node, "snapshots"));
  if (!shared.ok() || !of_snapshots.ok()) return shared.ok() ? of_snapshots.status() : shared.status();
  std::erase_if(*shared, [&](const Stamp& stamp) {
    return FindForeignStamp({stamp}, *of_snapshots) != nullptr || IsListed(former, stamp);
  });
  if (shared->size() < 2) return std::nullopt;
  return MixedCopies{MixedCopies::Kind::kOlderOnTop, PathIn(node, "log"), *shared};
}

}  // namespace

absl::StatusOr<std::optional<MixedCopies>> FindMixedCopies(Files& files, const std::string& node,
                                                           const std::vector<std::string>& others) {
  using enum MixedCopies::Kind;
  const auto own = ReadStamps(files, node);
  if (!own.ok()) return own.status();
  const auto list = ReadWholeFile(files, PathIn(node, kFormerStampsName), kFormerStampsBytesMax);
  if (!list.ok() && !absl::IsNotFound(list.status())) return list.status();
  const std::string former = list.value_or("");
  const auto is_older = [&former](const Stamp& stamp) { return IsListed(former, stamp); };
  for (const std::string& part : StampedParts(node, others)) {
    const auto stamps = ReadStamps(files, part);
    if (!stamps.ok()) return stamps.status();
    if (stamps->empty()) continue;
    if (const Stamp* const foreign = FindForeignStamp(*stamps, *own)) return MixedCopies{kOtherCopy, part, {*foreign}};
    if (!part.empty() && std::ranges::all_of(*stamps, is_older)) return MixedCopies{kOlderPart, part, *stamps};
  }
  return FindOlderOnTop(files, node, former);
}

absl::Status RenewStamps(Files& files, uint64_t writer, const std::string& node,
                         const std::vector<std::string>& others) {
  const auto former = ReadStamps(files, node);
  if (!former.ok()) return former.status();
  const Stamp stamp{writer};
  absl::Status status = former->empty() ? RemoveOrphanedStamps(files) : absl::OkStatus();
  if (status.ok()) status = files.Open(StampPath(node, stamp), OpenMode::kCreate).status();
  if (status.ok()) status = files.SyncDirectory(node);
  for (const std::string& part : StampedParts(node, others)) {
    // A renamed stamp would keep its permissions, and nothing else restricts those of the root's.
    if (status.ok() && part.empty()) status = files.Open(StampPath(part, stamp), OpenMode::kCreate).status();
    if (status.ok()) status = SetStamp(files, part, stamp);
    if (status.ok()) status = files.SyncDirectory(part);
  }
  if (!status.ok()) return status;
  status = RecordFormerStamps(files, PathIn(node, kFormerStampsName), *former);
  // A full disk has no room for the list, but its stamps are renewed.
  if (absl::IsResourceExhausted(status)) status = absl::OkStatus();
  status.Update(SetStamp(files, node, stamp));
  return status;
}

}  // namespace lockstep::runtime
