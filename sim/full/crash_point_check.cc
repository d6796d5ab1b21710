#include "sim/full/crash_point_check.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "sim/full/solo_node.h"
#include "sim/full/stored_state.h"

namespace lockstep::sim {

void CrashPointCheck::OnCrashPoint(const std::string& path, bool is_restoring) {
  // Opening a copy is slow, so only restores, which are rare, are always checked.
  if (!path.starts_with(kStateFolder) || !(is_restoring || IsSampled(durable_.index))) return;
  if (entropy_.Draw() % ++points_ != 0) return;
  chosen_disk_ = disk_.Clone();
  chosen_point_ = absl::StrCat("an operation on ", path, is_restoring ? " during a restore" : "");
}

std::string CrashPointCheck::OnDurable(LogPosition last) {
  const LogPosition previous = std::exchange(durable_, last);
  if (std::exchange(points_, 0) == 0) return "";
  CutPower(chosen_disk_, entropy_.Draw());
  const std::string problem = CheckCrashedState(application_, std::exchange(chosen_disk_, {}), previous);
  return problem.empty() ? "" : absl::StrCat("if the power had failed before ", chosen_point_, ": ", problem);
}

}  // namespace lockstep::sim
