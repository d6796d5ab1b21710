#include "server/member/session_ending.h"

#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::server {

SessionEnding::SessionEnding(const Member& member)
    : member_(member), is_pending_(member.book.record().has_sessions_to_end), timer_(member.scheduler) {
  if (!is_pending_) return;
  // Other voters either refuse an older copy, or bring it up to date.
  const bool has_work = is_only_voter();
  timer_.Set(0, [this, has_work] { has_work ? Continue() : RemoveMarker(); });
}

bool SessionEnding::is_awaited() const { return is_pending_ && is_only_voter() && !is_corrupt(); }

bool SessionEnding::is_only_voter() const {
  const State& state = member_.node.state();
  return !state.configuration().joint() && state.configuration().voters == NodeSet{state.id};
}

bool SessionEnding::is_corrupt() const {
  return member_.publication.is_done() && member_.machine.state()->HasAlarm(etcdserverpb::CORRUPT);
}

void SessionEnding::Continue() {
  if (!member_.publication.is_done()) return ContinueSoon();
  const znodes::State* const state = member_.machine.state()->znodes();
  if (state == nullptr) return RemoveMarker();
  if (!SessionEnder::CanRead(*state) || is_corrupt() || !member_.store.is_open()) return ContinueSoon();
  const std::vector<std::string> batches = ender_.NextBatches(*state);
  if (batches.empty()) return RemoveMarker();
  member_.seldom.Warn("ending ZooKeeper's sessions",
                      {{"why", "--force-new-cluster was set, so these files may be an older copy: remove the flag"}});
  const auto left = std::make_shared<size_t>(batches.size());
  for (const std::string& batch : batches) {
    member_.store.SubmitZnodes(batch, lifetime_.Guard([this, left](bool is_applied) {
      if (is_applied) ender_.OnApplied();
      if (--*left == 0) ContinueSoon();
    }));
  }
}

void SessionEnding::ContinueSoon() {
  timer_.Set(member_.settings.heartbeat_micros, [this] { Continue(); });
}

void SessionEnding::RemoveMarker() {
  member_.book.ForgetSessionsToEnd(lifetime_.Guard([this](const absl::Status& status) {
    is_pending_ = false;
    if (status.ok()) return;
    member_.seldom.Warn("the next start may end ZooKeeper's sessions again", {{"why", std::string(status.message())}});
  }));
}

}  // namespace lockstep::server
