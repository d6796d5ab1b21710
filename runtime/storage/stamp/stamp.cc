#include "runtime/storage/stamp/stamp.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "runtime/storage/stamp/migrate.h"

namespace lockstep::runtime {
namespace {

constexpr const char* kStampPrefix = "tie-";

absl::Status RemoveExcept(Files& files, const std::string& directory, const std::string& kept) {
  const auto stamps = ReadStamps(files, directory);
  absl::Status status = stamps.status();
  for (const Stamp& stamp : stamps.value_or(Stamps())) {
    if (stamp.path != kept) status.Update(files.Remove(stamp.path));
  }
  return status;
}

}  // namespace

Stamp ParseStamp(const std::string& text, std::string path) {
  const std::pair<std::string, std::string> fields = absl::StrSplit(text, absl::MaxSplits('-', 1));
  Stamp stamp{.path = std::move(path)};
  const bool has_position = fields.second.empty() || absl::SimpleAtoi(fields.second, &stamp.position);
  if (!has_position || !absl::SimpleHexAtoi(fields.first, &stamp.writer)) stamp.writer = 0;
  return stamp;
}

absl::StatusOr<Stamps> ReadStamps(Files& files, const std::string& directory) {
  const auto names = files.List(directory);
  if (absl::IsNotFound(names.status())) return Stamps();
  if (!names.ok()) return names.status();
  Stamps stamps;
  for (const std::string& name : *names) {
    if (name.starts_with(kStampPrefix)) {
      stamps.push_back(ParseStamp(name.substr(name.find('-') + 1), PathIn(directory, name)));
      continue;
    }
    const auto former = ReadFormerStamp(files, directory, name);
    if (!former.ok()) return former.status();
    if (const std::optional<Stamp>& stamp = *former; stamp.has_value()) stamps.push_back(*stamp);
  }
  return stamps;
}

const Stamp* FindForeignStamp(const Stamps& found, const Stamps& known) {
  const auto foreign = std::ranges::find_if(found, [&known](const Stamp& stamp) {
    return std::ranges::none_of(
        known, [&stamp](const Stamp& own) { return own.writer == stamp.writer && own.position >= stamp.position; });
  });
  return foreign == found.end() ? nullptr : &*foreign;
}

std::string PathIn(const std::string& directory, const std::string& name) {
  return directory.empty() ? name : absl::StrCat(directory, "/", name);
}

std::string StampPath(const std::string& directory, const Stamp& stamp) {
  const std::string name = absl::StrCat(kStampPrefix, absl::Hex(stamp.writer, absl::kZeroPad16));
  return PathIn(directory, stamp.position == 0 ? name : absl::StrCat(name, "-", stamp.position));
}

absl::Status SetStamp(Files& files, const std::string& directory, const Stamp& stamp) {
  const std::string path = StampPath(directory, stamp);
  const auto stamps = ReadStamps(files, directory);
  if (!stamps.ok()) return stamps.status();
  // A rename never leaves the directory without a stamp.
  absl::Status status;
  if (std::ranges::count(*stamps, path, &Stamp::path) == 0)
    status = stamps->empty() ? files.Open(path, OpenMode::kCreate).status() : files.Rename(stamps->front().path, path);
  return status.ok() && stamps->size() > 1 ? RemoveExcept(files, directory, path) : status;
}

absl::Status RemoveStamps(Files& files, const std::string& directory) { return RemoveExcept(files, directory, ""); }

}  // namespace lockstep::runtime
