#include "runtime/storage/stamp/migrate.h"

#include <cstdint>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_split.h"

namespace lockstep::runtime {
namespace {

constexpr uint64_t kStoreFileBytesMax = 4096;

bool IsOwnerLabel(const std::string& name) {
  const std::vector<std::string> fields = absl::StrSplit(name, '-');
  return fields.size() == 3 && fields[0] == "owner" && fields[1].size() == 16;
}

}  // namespace

// An operator's own files may have similar names.
absl::StatusOr<std::optional<Stamp>> ReadFormerStamp(Files& files, const std::string& directory,
                                                     const std::string& name) {
  const std::string path = PathIn(directory, name);
  if (IsOwnerLabel(name)) return std::optional(ParseStamp(name.substr(name.find('-') + 1), path));
  if ((name != "store" && name != "store.pending") || files.List(path).ok()) return std::optional<Stamp>();
  const auto text = ReadWholeFile(files, path, kStoreFileBytesMax);
  if (!text.ok() && !absl::IsResourceExhausted(text.status())) return text.status();
  if (!text.ok() || !text->starts_with("lockstep store, ")) return std::optional<Stamp>();
  Stamp stamp = ParseStamp(text->substr(text->rfind(' ') + 1), path);
  stamp.position = name == "store" ? 1 : 0;
  return std::optional(stamp);
}

}  // namespace lockstep::runtime
