#include "examples/filestore/names.h"

#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace filestore {

std::string FormatFile(const File& file) {
  return absl::StrCat(file.object, " ", file.group, " ", file.size, " ", absl::CEscape(file.name));
}

std::optional<File> ParseFile(std::string_view line) {
  const std::vector<std::string> fields = absl::StrSplit(std::string(line), absl::MaxSplits(' ', 3));
  File file;
  const bool parsed = fields.size() == 4 && absl::SimpleAtoi(fields[0], &file.object) &&
                      absl::SimpleAtoi(fields[1], &file.group) && absl::SimpleAtoi(fields[2], &file.size) &&
                      absl::CUnescape(fields[3], &file.name);
  if (!parsed || file.name.empty() || file.name.size() > kNameBytesMax) return std::nullopt;
  return file;
}

}  // namespace filestore
