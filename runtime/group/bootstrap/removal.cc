#include "runtime/group/bootstrap/removal.h"

#include <algorithm>
#include <array>
#include <cstdint>

#include "absl/strings/str_cat.h"
#include "runtime/group/bootstrap/number_line.h"
#include "runtime/group/bootstrap/sole_voter.h"

namespace lockstep::runtime::removal {
namespace {

bool VotesWithout(const State& state, NodeId other) {
  return state.configuration().IsVoter(state.id) && !state.configuration().IsMember(other);
}

}  // namespace

bool HasRemoved(const State& state, const roster::Roster& mine, NodeId other) {
  return VotesWithout(state, other) && mine.Find(other).seen != AcknowledgedPosition();
}

bool IsStranger(const State& state, const roster::Roster& mine, NodeId other) {
  return VotesWithout(state, other) && mine.Find(other).seen == AcknowledgedPosition();
}

std::string EncodeAbsence(const State& state, const roster::Roster& mine, NodeId removed) {
  return absl::StrCat(mine.group, " ", mine.Find(removed).identity.value, " ", state.log.configuration().index, " ",
                      state.log.last_term());
}

// A sole voter stores every entry before it is committed, so it cannot miss the change that begins its removal. Later
// terms or entries prove nothing, because a learner may have them from an older copy of a former sole voter.
absl::Status CheckAbsence(const State& state, const roster::Roster& mine, NodeId source, std::string_view absence) {
  if (!IsSoleVoter(state) || !state.configuration().IsMember(source)) return absl::OkStatus();
  const std::string line = absl::StrCat(" ", std::string(absence), "\n");
  std::array<uint64_t, 4> numbers{};
  if (std::string_view rest = line; !TakeLine(rest, "", numbers) || !rest.empty())
    return absl::InvalidArgumentError(absl::StrCat("the handshake of node ", ToString(source), " is malformed"));
  const auto [group, identity, index, last_term] = numbers;
  if (group == 0 || group != mine.group || identity != mine.Find(state.id).identity.value) return absl::OkStatus();
  const Index own = state.log.configuration().index;
  // A deposed leader may have any configuration at any index, but only in an earlier term than this node's.
  const bool is_later = index > own && last_term >= state.log.TermAt(std::max(own, state.log.base_index()));
  if (!is_later) return absl::OkStatus();
  return absl::DataLossError(absl::StrCat(
      "these files are an older copy of a removed member: they make it the only voter, but node ", ToString(source),
      " is a voter of the later configuration at index ", index, ", which lacks it. Do not start this member again"));
}

}  // namespace lockstep::runtime::removal
