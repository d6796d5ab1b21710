#include "traces/groups.h"

#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "traces/reader.h"

namespace lockstep::traces {

absl::StatusOr<uint64_t> ChooseGroup(const std::string& path, uint64_t wanted) {
  absl::StatusOr<Reader> reader = Reader::Open(path);
  if (!reader.ok()) return reader.status();
  std::set<uint64_t> groups;
  uint64_t last = 0;
  for (proto::Record record;;) {
    const absl::StatusOr<bool> more = reader->Next(&record);
    if (!more.ok()) return more.status();
    if (!*more) break;
    if (!record.has_step() || record.group() == 0) continue;
    last = record.group();
    groups.insert(last);
  }
  if (wanted == 0) return last;
  if (groups.contains(wanted)) return wanted;
  const std::string advice = groups.empty() ? "omit --group" : "choose one of " + absl::StrJoin(groups, ", ");
  return absl::NotFoundError(absl::StrCat(path, " has no group ", wanted, ": ", advice));
}

}  // namespace lockstep::traces
