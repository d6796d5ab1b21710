#include "runtime/multi/bulk_identity.h"

#include <string>

#include "absl/strings/str_format.h"

namespace lockstep::runtime {
namespace {

constexpr const char* kStoreName = "store";
constexpr const char* kPendingStoreName = "store.pending";
constexpr uint64_t kStoreFileBytesMax = 4096;

// Returns the content of a file, or an empty string if there is no such file.
absl::StatusOr<std::string> ReadStoreFile(Files& files, const char* name) {
  auto text = ReadWholeFile(files, name, kStoreFileBytesMax);
  if (absl::IsNotFound(text.status())) return std::string();
  return text;
}

}  // namespace

absl::StatusOr<bool> CheckBulkIdentity(Files& own, Files& bulk, bool has_started) {
  const auto bound = ReadStoreFile(own, kStoreName);
  if (!bound.ok()) return bound.status();
  const auto expected = bound->empty() ? ReadStoreFile(own, kPendingStoreName) : bound;
  if (!expected.ok()) return expected.status();
  const auto found = ReadStoreFile(bulk, kStoreName);
  if (!found.ok()) return found.status();
  if (found->empty() && (bound->empty() || !has_started)) return false;
  if (*found == *expected) return !bound->empty();
  return absl::FailedPreconditionError(
      "the directory for bulk data belongs to another store, because the files 'store' and 'data/store' differ or one "
      "is missing. Nothing has been changed: mount or name this process's own directory. If it is the right one and "
      "one of those files is damaged or lost, remove both");
}

absl::Status BindBulkDirectory(Files& own, Files& bulk, Entropy& entropy) {
  auto text = ReadStoreFile(own, kStoreName);
  if (text.ok() && text->empty()) text = ReadStoreFile(own, kPendingStoreName);
  if (!text.ok()) return text.status();
  if (text->empty()) *text = absl::StrFormat("lockstep store, format 1: %016x\n", entropy.Draw());
  absl::Status status = ReplaceFile(own, "", kPendingStoreName, *text);
  if (status.ok()) status = ReplaceFile(bulk, "", kStoreName, *text);
  if (status.ok()) status = own.Rename(kPendingStoreName, kStoreName);
  return status.ok() ? own.SyncDirectory("") : status;
}

}  // namespace lockstep::runtime
