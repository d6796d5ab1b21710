#include "server/member/publication.h"

namespace lockstep::server {
namespace {

constexpr int64_t kPollMicros = 20'000;

}  // namespace

void Publication::Begin(runtime::Consensus& node) {
  const auto retry = [this, &node] { timer_.Set(kPollMicros, [this, &node] { Begin(node); }); };
  if (!services_.figures().has_leader || !book_.IsPublished()) return retry();
  // A restarted member is already listed in its stale copy of the member table, so being listed is not enough.
  // A linearizable read confirms that it has caught up with the leader.
  const auto asked =
      node.Read("", ReadLevel::kLinearizable, lifetime_.Guard([this, retry](const runtime::Answer& answer) {
        if (is_stopped_) return;
        if (!answer.status.ok()) return retry();
        is_done_ = true;
        published_();
      }));
  if (!asked.ok()) retry();
}

bool Publication::Await(const std::shared_ptr<RpcCall>& call, std::function<void()> again) {
  if (book_.CanBeShown()) return false;
  std::erase_if(awaiting_, [](const auto& waiting) { return waiting.first->ended(); });
  awaiting_.emplace_back(call, std::move(again));
  return true;
}

void Publication::OnMembersChanged() {
  if (!book_.CanBeShown()) return;
  for (const auto& [call, again] : std::exchange(awaiting_, {})) scheduler_.RunAfter(0, lifetime_.Guard(again));
}

}  // namespace lockstep::server
