#include "runtime/objects/pack_label.h"

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

namespace lockstep::runtime::objects {
namespace {

constexpr const char* kLabelPrefix = "owner-";
constexpr int64_t kLabelPauseMicros = 50'000;

}  // namespace

std::string PackLabel::Prefix() const {
  return absl::StrCat(kLabelPrefix, absl::Hex(replica_.identity, absl::kZeroPad16), "-");
}

absl::Status PackLabel::Check() {
  const std::string& directory = host_.options.packs.directory;
  const auto names = host_.writer.List(directory);
  if (replica_.identity == 0 || absl::IsNotFound(names.status())) return absl::OkStatus();
  if (!names.ok()) return names.status();
  for (const std::string& name : *names) {
    if (!name.starts_with(kLabelPrefix)) continue;
    const auto refuse = [&](const std::string& why) {
      return absl::FailedPreconditionError(
          absl::StrCat(why, ". Nothing has been changed. To use these packs anyway, and lose the chunks that this log ",
                       "does not know, delete the file ", directory, "/", name));
    };
    Index index = 0;
    if (!name.starts_with(Prefix()) || !absl::SimpleAtoi(name.substr(Prefix().size()), &index)) {
      return refuse("the packs belong to another replica: put this replica's own bulk data back");
    }
    if (index > replica_.last_index) {
      return refuse(absl::StrCat("the log is an older copy, because it ends at entry ", replica_.last_index,
                                 " and the packs have seen entry ", index, ": put the newest log back"));
    }
    was_found_ = true;
    wanted_ = written_ = std::max(written_, index);
  }
  return absl::OkStatus();
}

void PackLabel::Raise(Index index) {
  wanted_ = std::max(wanted_, index);
  WriteSoon();
}

void PackLabel::WriteSoon() {
  if (replica_.identity == 0 || wanted_ == written_ || pause_.is_set() || std::exchange(is_writing_, true)) return;
  host_.writer.RunInBackground([this, index = wanted_] { return Write(index); },
                               host_.lifetime.Guard([this, index = wanted_](const absl::Status& status) {
                                 is_writing_ = false;
                                 if (!status.ok()) return;
                                 written_ = index;
                                 pause_.Set(kLabelPauseMicros, host_.lifetime.Guard([this] { WriteSoon(); }));
                               }));
}

absl::Status PackLabel::Write(Index index) {
  Files& files = host_.writer;
  const std::string& directory = host_.options.packs.directory;
  std::string from = std::exchange(path_, "");
  if (from.empty()) {
    const auto names = files.List(directory);
    if (!names.ok()) return names.status();
    for (const std::string& name : *names) {
      if (name.starts_with(Prefix())) from = absl::StrCat(directory, "/", name);
    }
  }
  const std::string to = absl::StrCat(directory, "/", Prefix(), index);
  absl::Status status;
  if (from != to) status = from.empty() ? files.Open(to, OpenMode::kCreate).status() : files.Rename(from, to);
  if (status.ok()) path_ = to;
  return status;
}

}  // namespace lockstep::runtime::objects
