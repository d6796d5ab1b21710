// A fault at a random time seldom falls into a state that lasts for one round trip, such as an uncommitted change of
// members. A Moment is the beginning of such a state. ProcessNemesis aims faults at some of them.
#ifndef LOCKSTEP_SIM_PROCESS_MOMENTS_H_
#define LOCKSTEP_SIM_PROCESS_MOMENTS_H_

#include <array>
#include <cstdint>
#include <optional>
#include <variant>

#include "core/effect.h"

namespace lockstep::sim {

enum class Moment : uint8_t {
  kStarted,
  kVoted,
  kElected,
  kMembersChanged,
  kLogTruncated,
  kTakingSnapshot,
  kReceivingSnapshot,
  kInstallingSnapshot,
};

// One in so many moments of each kind is the first to meet a fault. The rarer a kind is, the lower are its odds.
inline constexpr std::array<uint64_t, 8> kOddsOfMoments = {6, 24, 3, 3, 2, 32, 4, 2};
static_assert(kOddsOfMoments.size() == static_cast<size_t>(Moment::kInstallingSnapshot) + 1);

// Returns the moment that an effect of the Raft core begins, if any.
inline std::optional<Moment> MomentOf(const Effect& effect) {
  if (std::holds_alternative<effect::SaveVote>(effect)) return Moment::kVoted;
  if (std::holds_alternative<effect::ConfigurationChanged>(effect)) return Moment::kMembersChanged;
  if (std::holds_alternative<effect::TruncateLog>(effect)) return Moment::kLogTruncated;
  if (std::holds_alternative<effect::TakeSnapshot>(effect)) return Moment::kTakingSnapshot;
  if (std::holds_alternative<effect::StoreSnapshotChunk>(effect)) return Moment::kReceivingSnapshot;
  if (std::holds_alternative<effect::InstallSnapshot>(effect)) return Moment::kInstallingSnapshot;
  const auto* const changed = std::get_if<effect::RoleChanged>(&effect);
  return changed != nullptr && changed->role == Role::kLeader ? std::optional(Moment::kElected) : std::nullopt;
}

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_PROCESS_MOMENTS_H_
