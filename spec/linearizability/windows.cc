#include "spec/linearizability/windows.h"

#include <algorithm>
#include <utility>

#include "spec/linearizability/frontier.h"

namespace lockstep::linearizability {
namespace {

constexpr uint32_t kFailuresMax = 6;
constexpr size_t kWaitMax = 64;  // The prefix waits for an open access until so many others have begun.
constexpr size_t kCutsMax = size_t{1} << kFailuresMax;

}  // namespace

Windows::Windows(std::span<const Access> accesses, Value initial, Meter* meter, size_t size)
    : accesses_(accesses), meter_(meter), size_(size), is_ordered_(accesses.size()), cuts_{{initial}} {
  for (uint32_t i = 0; i < accesses.size(); ++i) {
    const Access& access = accesses[i];
    if (access.optional) optional_[{access.set, access.Observes(), access.expect}].push_back(i);
  }
  answer_.decision = Decision::kExhausted;
}

uint32_t Windows::IndexOf(OperationId id) const {
  return static_cast<uint32_t>(std::ranges::lower_bound(accesses_, id, {}, &Access::id) - accesses_.begin());
}

std::vector<uint32_t> Windows::Members(size_t end) const {
  const Cut& cut = cuts_.back();
  std::vector<uint32_t> members = cut.open;
  for (size_t i = cut.next; i < end; ++i) members.push_back(static_cast<uint32_t>(i));
  // Few of the older optional accesses are needed, and each one multiplies the configurations. A compare-and-set is
  // left out unless it helps an access at which an attempt has failed.
  for (const auto& [effect, indices] : optional_) {
    const auto [set, compares, expect] = effect;
    const auto helps = [&, set = set, expect = expect](const Access& stuck) {
      return stuck.expect == (stuck.guard == Access::Guard::kEqual ? set : expect);
    };
    if (compares && failures_ + 1 < kFailuresMax && std::ranges::none_of(stuck_, helps)) continue;
    size_t wanted = 1 + (compares ? failures_ / 3 : failures_);
    const auto last = std::ranges::lower_bound(indices, cut.next);
    auto at = last;
    while (at != indices.begin() && wanted != 0) {
      if (is_ordered_[*--at]) continue;
      members.push_back(*at);
      --wanted;
    }
    meter_->Spend(static_cast<uint64_t>(last - at) / 64);
  }
  meter_->Spend(members.size() + optional_.size());
  std::ranges::sort(members);
  return members;
}

Position Windows::CommitLimit(const std::vector<uint32_t>& members, size_t end) const {
  if (end == accesses_.size()) return kNever;
  // The last quarter of a window only shows that the prefix can be continued.
  size_t first = end - 1 - size_ / 4;
  // The window has not tested an access that ends after it, which may need any of the values since its invocation.
  for (const uint32_t index : members) {
    const Access& access = accesses_[index];
    if (!access.optional && access.complete > accesses_[end].invoke && index + (kWaitMax << failures_) > end)
      first = std::min<size_t>(first, index);
  }
  return accesses_[first].invoke;
}

void Windows::Commit(const std::vector<uint32_t>& members, const Order& order, size_t end) {
  const Position limit = CommitLimit(members, end);
  size_t length = order.size();
  while (length != 0 && accesses_[IndexOf(order[length - 1])].complete >= limit) --length;
  Cut cut{cuts_.back().value, answer_.order.size() + length, end};
  for (size_t i = 0; i < length; ++i) {
    const uint32_t index = IndexOf(order[i]);
    is_ordered_[index] = true;
    if (accesses_[index].writes) cut.value = accesses_[index].set;
    answer_.order.push_back(order[i]);
  }
  for (const uint32_t index : members) {
    if (!is_ordered_[index] && !accesses_[index].optional) cut.open.push_back(index);
  }
  cuts_.push_back(std::move(cut));
  if (cuts_.size() > kCutsMax) cuts_.pop_front();
  failures_ = 0;
  stuck_.clear();
}

bool Windows::Retreat(const Access& stuck, size_t end) {
  failed_end_ = end;
  if (std::ranges::count(stuck_, stuck.id, &Access::id) == 0) {
    stuck_.push_back(stuck);
    return true;
  }
  for (size_t back = (size_t{1} << failures_) / 4; back != 0 && cuts_.size() > 1; --back) cuts_.pop_back();
  for (; answer_.order.size() > cuts_.back().ordered; answer_.order.pop_back())
    is_ordered_[IndexOf(answer_.order.back())] = false;
  return ++failures_ <= kFailuresMax;
}

bool Windows::Advance(uint64_t steps) {
  Meter meter = meter_->Part(steps);
  bool is_done = false;
  while (!is_done && !meter.exhausted() && !meter_->exhausted()) {
    const size_t end = std::min(std::max(cuts_.back().next + size_, failed_end_), accesses_.size());
    const std::vector<uint32_t> members = Members(end);
    // An access that ends after the window may depend on later ones, so it need not take effect here.
    const Position horizon = end == accesses_.size() ? kNever : accesses_[end].invoke;
    std::vector<Access> window;
    for (const uint32_t index : members) {
      Access access = accesses_[index];
      if (access.complete > horizon) access.optional = true, access.complete = kNever;
      if (access.writes || !access.optional) window.push_back(access);
    }
    Meter part = meter.Part(UINT64_MAX);
    const Answer found = CheckFrontier(window, cuts_.back().value, /*want_order=*/true, &part);
    meter.Spend(part.steps());
    if (found.decision == Decision::kExhausted) break;
    if (found.decision == Decision::kLinearizable) {
      Commit(members, found.order, end);
      is_done = end == accesses_.size();
      if (is_done) answer_.decision = Decision::kLinearizable;
    } else {
      is_done = found.decision == Decision::kInapplicable ||
                !Retreat(*std::ranges::find(window, found.event, &Access::complete), end);
    }
  }
  meter_->Spend(meter.steps());
  return is_done;
}

}  // namespace lockstep::linearizability
