#include "extras/groups/objects/pack_label.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "runtime/storage/stamp/stamp.h"

namespace lockstep::runtime::objects {
namespace {

constexpr int64_t kLabelPauseMicros = 50'000;

}  // namespace

absl::Status PackLabel::Check() {
  if (replica_.identity == 0) return absl::OkStatus();
  const auto stamps = ReadStamps(host_.writer, host_.options.packs.directory);
  if (!stamps.ok()) return stamps.status();
  if (const Stamp* const foreign = FindForeignStamp(*stamps, {{replica_.identity, replica_.last_index}})) {
    const std::string why =
        foreign->writer != replica_.identity
            ? "the packs belong to another replica: put this replica's own bulk data back"
            : absl::StrCat("the log is an older copy, because it ends at entry ", replica_.last_index,
                           " and the packs have seen entry ", foreign->position, ": put the newest log back");
    return absl::FailedPreconditionError(
        absl::StrCat(why, ". Nothing has been changed. To use these packs anyway, and lose the chunks that this log ",
                     "does not know, delete the file ", foreign->path));
  }
  was_found_ = !stamps->empty();
  for (const Stamp& stamp : *stamps) wanted_ = written_ = std::max(written_, stamp.position);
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

// A directory can hold many packs, so it is listed only once.
absl::Status PackLabel::Write(Index index) {
  const std::string& directory = host_.options.packs.directory;
  const Stamp stamp{replica_.identity, index};
  const std::string to = StampPath(directory, stamp);
  absl::Status status = path_.empty() ? SetStamp(host_.writer, directory, stamp) : host_.writer.Rename(path_, to);
  path_ = status.ok() ? to : "";
  return status;
}

}  // namespace lockstep::runtime::objects
