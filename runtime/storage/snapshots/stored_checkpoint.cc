#include "runtime/storage/snapshots/stored_checkpoint.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "base/crc32c.h"

namespace lockstep::runtime {
namespace {

constexpr uint64_t kHeadBytesMax = uint64_t{512} << 20;

}  // namespace

std::string StoredCheckpoint::PartsPrefix(const std::string& name, std::string_view head) {
  return absl::StrFormat("%s.%08x.", name, Crc32c(head));
}

absl::StatusOr<std::shared_ptr<const StoredCheckpoint>> StoredCheckpoint::Open(Files& files, const std::string& path,
                                                                               const std::string& name) {
  const auto bytes = ReadWholeFile(files, path, kHeadBytesMax);
  if (!bytes.ok()) return bytes.status();
  auto head = DecodeCheckpointHead(*bytes, path);
  if (!head.ok()) return head.status();
  if (!head->has_value() || (*head)->bytes.size() != bytes->size()) {
    return absl::DataLossError(absl::StrCat(path, ": its file list is incomplete"));
  }
  std::shared_ptr<const StoredCheckpoint> opened(
      new StoredCheckpoint(files, **std::move(head), PartsPrefix(name, *bytes)));
  for (size_t i = 0; i < opened->parts().size(); ++i) {
    const auto file = files.Open(opened->PathOf(i), OpenMode::kRead);
    const auto size = file.ok() ? (*file)->Size() : absl::StatusOr<uint64_t>(file.status());
    if (!size.ok() && !absl::IsNotFound(size.status())) return size.status();
    if (size.ok() && *size == opened->parts()[i].bytes) continue;
    return absl::DataLossError(absl::StrCat(opened->PathOf(i), " is missing or incomplete, and ", path, " needs it"));
  }
  return opened;
}

absl::StatusOr<size_t> StoredCheckpoint::Read(size_t part, uint64_t offset, std::span<char> out) const {
  const auto file = files_.Open(PathOf(part), OpenMode::kRead);
  if (!file.ok()) return file.status();
  return (*file)->Read(offset, out);
}

}  // namespace lockstep::runtime
