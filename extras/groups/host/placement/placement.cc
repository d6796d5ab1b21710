#include "extras/groups/host/placement/placement.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "extras/groups/host/placement/leader_balancer.h"
#include "extras/groups/host/placement/replica_mover.h"
#include "extras/groups/host/placement/replica_rebuilder.h"

namespace lockstep::runtime {

absl::Status ValidatePlacementOptions(const PlacementOptions& options) {
  constexpr int64_t kDayMicros = int64_t{86'400} * 1'000'000;
  constexpr uint32_t kTransfersLimit = 1000;
  if (options.balance_micros <= 0 || options.balance_micros > kDayMicros) {
    return absl::InvalidArgumentError("`balance_micros` must be positive and at most a day");
  }
  if (options.transfers_max == 0 || options.transfers_max > kTransfersLimit) {
    return absl::InvalidArgumentError(absl::StrCat("`transfers_max` must be between 1 and ", kTransfersLimit));
  }
  if (options.move_poll_micros <= 0 || options.move_poll_micros > kDayMicros) {
    return absl::InvalidArgumentError("`move_poll_micros` must be positive and at most a day");
  }
  if (options.move_stall_micros < options.move_poll_micros) {
    return absl::InvalidArgumentError("`move_stall_micros` must be at least `move_poll_micros`");
  }
  return absl::OkStatus();
}

Placement::Placement(Scheduler& scheduler, Entropy& entropy, GroupSet& groups, const PlacementOptions& options)
    : mover_(std::make_unique<ReplicaMover>(scheduler, groups, options)),
      balancer_(options.balances_leaders
                    ? std::make_unique<LeaderBalancer>(scheduler, entropy, groups, *mover_, options)
                    : nullptr),
      rebuilder_(options.rebuilds_replicas ? std::make_unique<ReplicaRebuilder>(scheduler, groups, *mover_) : nullptr) {
  LOCKSTEP_CHECK(ValidatePlacementOptions(options).ok());
}

Placement::~Placement() = default;

void Placement::MoveReplica(const ReplicaMove& move, AnswerDone done) { mover_->Start(move, std::move(done)); }

bool Placement::IsMoving(GroupId group) const { return mover_->IsMoving(group); }

PlacementStats Placement::stats() const {
  PlacementStats stats = balancer_ == nullptr ? PlacementStats() : balancer_->stats();
  stats.moves_completed = mover_->completed();
  if (rebuilder_ != nullptr) stats.rebuilds_begun = rebuilder_->begun();
  return stats;
}

}  // namespace lockstep::runtime
