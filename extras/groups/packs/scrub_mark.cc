#include "extras/groups/packs/scrub_mark.h"

#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace lockstep::runtime::packs {

std::optional<ScrubPosition> ScrubMark::Load() {
  for (const std::string& name : files_.List(directory_).value_or(std::vector<std::string>())) {
    const std::vector<std::string> parts = absl::StrSplit(name, '-');
    ScrubPosition position;
    if (parts.size() == 4 && parts[0] == "scrub" && absl::SimpleAtoi(parts[1], &position.pack.number) &&
        absl::SimpleAtoi(parts[2], &position.pack.salt) && absl::SimpleAtoi(parts[3], &position.offset)) {
      path_ = absl::StrCat(directory_, "/", name);
      return position;
    }
  }
  return std::nullopt;
}

void ScrubMark::Save(const std::optional<ScrubPosition>& position) {
  const std::string path = position.has_value() ? absl::StrCat(directory_, "/scrub-", position->pack.number, "-",
                                                               position->pack.salt, "-", position->offset)
                                                : "";
  if (path == path_) return;
  const absl::Status status = path.empty()    ? files_.Remove(path_)
                              : path_.empty() ? files_.Open(path, OpenMode::kCreate).status()
                                              : files_.Rename(path_, path);
  if (status.ok()) path_ = path;
  if (absl::IsNotFound(status)) path_.clear();
}

}  // namespace lockstep::runtime::packs
