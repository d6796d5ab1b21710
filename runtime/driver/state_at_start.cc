#include "runtime/driver/state_at_start.h"

#include <algorithm>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"

namespace lockstep::runtime {

absl::StatusOr<bool> GoesOnFrom(LogPosition state, const std::optional<Snapshot>& snapshot, const Log& log) {
  // Ignore a snapshot that is older than the log's compaction point: the on-disk state has superseded it.
  const bool has_snapshot = snapshot.has_value() && snapshot->last_included.index >= log.base_index();
  const LogPosition taken = has_snapshot ? snapshot->last_included : LogPosition{};
  if (state.index > std::max(log.last_index(), taken.index)) {
    return absl::DataLossError(absl::StrCat(
        "the state on disk is at entry ", ToString(state), " but the log ends at ", log.last_index(), ":",
        log.last_term(),
        ": either the log has lost entries that this node acknowledged, and it must not vote: rejoin it under a new "
        "incarnation; or the state is another node's or an earlier incarnation's: remove it, but keep the log"));
  }
  if (has_snapshot) {
    // An on-disk state newer than the snapshot is usable only if the log contains both the state's last applied entry
    // and the snapshot's last entry. A log that lacks the latter is about to be discarded in favor of the snapshot.
    return state == taken || (state.index > taken.index && log.Matches(taken) && log.Matches(state));
  }
  if (log.Matches(state)) return true;
  if (state.index == 0) {
    return absl::DataLossError(absl::StrCat("the log begins after ", ToString(log.base()),
                                            " and there is neither a state on disk nor a snapshot of the earlier "
                                            "entries: restore the state, or rejoin this "
                                            "node under a new incarnation"));
  }
  return absl::DataLossError(absl::StrCat(
      "the state on disk is at entry ", ToString(state), ", which the log does not have: it begins after ",
      ToString(log.base()), " and ends at ", log.last_index(), ":", log.last_term(),
      ", and there is no snapshot: the state is an older copy, another node's or an earlier incarnation's; restore "
      "this node's own state, or remove the state and rejoin this node under a new incarnation"));
}

}  // namespace lockstep::runtime
