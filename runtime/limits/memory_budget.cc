#include "runtime/limits/memory_budget.h"

#include <algorithm>
#include <utility>

#include "core/check.h"

namespace lockstep::runtime {
namespace {

// These are the accounts' shares of the budget.
constexpr PerAccount<size_t> kShares = {{16, 8, 7, 4, 7, 6}};
constexpr size_t kShareSum = 48;
constexpr std::array<Account, 3> kWaitingAccounts = {Account::kRequests, Account::kWork, Account::kResponses};

// A connection has stalled if it has transferred neither 1/32 of what it holds nor 1 MiB in two seconds. That time is
// counted in ticks, so that a pause of this process does not make clients look stalled.
constexpr int64_t kTickMicros = 100'000;
constexpr int kStallTicks = 20;
constexpr size_t kProgressDivisor = 32;
constexpr size_t kProgressBytes = 1 << 20;
// A buffer with this many unsent bytes gets no more, so that an unread stream does not congest its connection.
constexpr size_t kBacklogBytes = 4 << 20;
// Reservations may take this fraction of an account, and one more. The beginnings of other requests need the rest.
constexpr size_t kReservedDivisor = 4;
// A connection's share is this fraction of an account, and a message that may pass others takes at most the next.
constexpr size_t kShareDivisor = 8;
constexpr size_t kPassingDivisor = 64;
// One task wakes at most this many charges of an account.
constexpr size_t kWakesMax = 256;

size_t Beyond(size_t bytes, size_t limit) { return bytes > limit ? bytes - limit : 0; }

}  // namespace

// ---- MemoryLimits.

MemoryLimits MemoryLimits::Of(size_t total_bytes) {
  MemoryLimits limits{.total_bytes = total_bytes, .response_bytes_max = total_bytes / 2};
  std::ranges::transform(kShares, limits.bytes.begin(), [=](size_t share) { return total_bytes / kShareSum * share; });
  return limits;
}

MemoryLimits MemoryLimits::ForBuffers(size_t buffer_bytes, size_t response_bytes_max) {
  MemoryLimits limits = Of(SIZE_MAX / 2);
  limits.bytes[Account::kRequests] = limits.bytes[Account::kResponses] = buffer_bytes / 2;
  limits.response_bytes_max = response_bytes_max;
  return limits;
}

// ---- MemoryBudget.

size_t MemoryBudget::free_bytes() const { return Beyond(limits_.total_bytes, total_); }

size_t MemoryBudget::room(Account account) const {
  return std::min(Beyond(limits_.bytes[account], used_[account]), free_bytes());
}

bool MemoryBudget::is_short(Account account) const {
  return used_[account] >= room(account) || (limits_.is_short != nullptr && limits_.is_short());
}

size_t MemoryBudget::passing_bytes(Account account) const {
  if (used_[account] >= free_bytes() || (limits_.is_short != nullptr && limits_.is_short())) return 0;
  const size_t limit = limits_.bytes[account];
  if (account == Account::kResponses) return Beyond(limit, used_[account] - excess_[account]) / kPassingDivisor;
  // Requests leave one quarter to the reservations, and another to what cannot wait.
  const size_t large = std::max(excess_[account], std::min(reserved_[account], limit / kReservedDivisor));
  return Beyond(limit, 2 * Beyond(used_[account], large)) / kPassingDivisor;
}

size_t MemoryBudget::Excess(Account account, size_t held_bytes) const {
  return Beyond(held_bytes, limits_.bytes[account] / kShareDivisor);
}

// A response exists twice while it is copied.
size_t MemoryBudget::response_bytes_max() const {
  return std::min(limits_.response_bytes_max, Beyond(limits_.total_bytes, used_[Account::kData]) / 2);
}

size_t MemoryBudget::waiting() const {
  size_t count = 0;
  for (const auto& line : lines_) count += line.size();
  return count;
}

bool MemoryBudget::is_overdrawn() const {
  return total_ > limits_.total_bytes ||
         held_[Account::kResponses] > limits_.bytes[Account::kResponses] + limits_.response_bytes_max;
}

void MemoryBudget::Schedule(bool& is_scheduled, int64_t delay_micros, void (MemoryBudget::*task)()) {
  if (std::exchange(is_scheduled, true)) return;
  scheduler_.RunAfter(delay_micros, [weak = weak_from_this(), &is_scheduled, task] {
    const std::shared_ptr<MemoryBudget> budget = weak.lock();
    if (budget == nullptr) return;
    is_scheduled = false;
    (*budget.*task)();
  });
}

void MemoryBudget::WakeSoon() { Schedule(will_wake_, 0, &MemoryBudget::Wake); }

void MemoryBudget::Wake() {
  for (const Account account : kWaitingAccounts) {
    // A callback may remove any charge from the line, so a marker keeps the position.
    std::list<MemoryCharge*>& line = lines_[account];
    const auto marker = line.insert(line.begin(), nullptr);
    size_t wakes = 0;
    for (size_t left = line.size(); left > 0 && wakes < kWakesMax && std::next(marker) != line.end(); --left) {
      MemoryCharge& charge = **std::next(marker);
      line.splice(std::next(marker, 2), line, marker);
      if (!charge.Allows(charge.wish_)) continue;
      ++wakes;
      charge.StopWaiting();
      charge.has_turn_ = true;
      // The callback is copied, because it may destroy the charge.
      std::function<void()>(charge.on_room_)();
    }
    line.erase(marker);
    if (wakes == kWakesMax) WakeSoon();
  }
}

void MemoryBudget::Tick() {
  for (MemoryHolder* const holder : holders_) {
    const size_t owed = holder->Owed(Account::kRequests) + holder->Owed(Account::kResponses);
    if (holder->transferred_ >= std::min(owed / kProgressDivisor, kProgressBytes)) {
      holder->transferred_ = 0;
      holder->stalled_ticks_ = 0;
    } else {
      ++holder->stalled_ticks_;
    }
  }
  for (const Account account : kWaitingAccounts) {
    std::list<MemoryCharge*>& line = lines_[account];
    const auto stalled_bytes = [account](const MemoryHolder& holder) {
      return holder.stalled_ticks_ >= kStallTicks && holder.evict_ != nullptr
                 ? Beyond(holder.held(account), kAllowanceBytes)
                 : 0;
    };
    const auto waits_for_others = [account](const MemoryCharge* charge) {
      const MemoryHolder* const holder = charge->holder_;
      return (holder == nullptr || (!holder->is_evicted_ && holder->Owed(account) == 0)) &&
             !charge->Allows(charge->wish_);
    };
    // Medium requests cannot wait, so they count as waiting once they are about to be refused.
    const auto is_needed = [&] {
      return std::ranges::any_of(line, waits_for_others) ||
             (account == Account::kRequests && room(account) < limits_.bytes[account] / 4);
    };
    // The oldest waiters may be more of the same clients, so the newest takes the place of each one that is closed.
    while (is_needed() && Evict(stalled_bytes)) {
      if (!line.empty()) line.splice(line.begin(), line, std::prev(line.end()));
    }
  }
  Wake();
  if (waiting() > 0) Schedule(will_tick_, kTickMicros, &MemoryBudget::Tick);
}

void MemoryBudget::EvictOverdrawn() {
  while (is_overdrawn() && Evict([](const MemoryHolder& holder) { return holder.Owed(Account::kResponses); })) continue;
}

bool MemoryBudget::Evict(const std::function<size_t(const MemoryHolder&)>& weight) {
  const auto heaviest = std::ranges::max_element(holders_, {}, [&](const auto* holder) { return weight(*holder); });
  if (heaviest == holders_.end() || weight(**heaviest) == 0) return false;
  MemoryHolder& victim = **heaviest;
  ++evictions_;
  victim.is_evicted_ = true;
  prepaid_ -= victim.prepaid_bytes();
  for (const Account account : kWaitingAccounts) {
    used_[account] -= victim.held_[account];
    held_[account] -= victim.held_[account];
    excess_[account] -= Excess(account, victim.held_[account]);
    total_ -= victim.held_[account];
  }
  std::exchange(victim.evict_, nullptr)();
  return true;
}

// ---- MemoryHolder.

MemoryHolder::MemoryHolder(std::shared_ptr<MemoryBudget> budget, std::function<void()> evict)
    : budget_(std::move(budget)), number_(++budget_->last_holder_), evict_(std::move(evict)) {
  if (evict_ == nullptr) return;
  position_ = budget_->holders_.insert(budget_->holders_.end(), this);
  budget_->used_[Account::kConnections] += MemoryBudget::kConnectionBytes;
  budget_->total_ += MemoryBudget::kConnectionBytes;
}

void MemoryHolder::Close() {
  if (!position_.has_value()) return;
  budget_->prepaid_ -= prepaid_bytes();
  evict_ = nullptr;
  budget_->holders_.erase(*std::exchange(position_, std::nullopt));
  budget_->used_[Account::kConnections] -= MemoryBudget::kConnectionBytes;
  budget_->total_ -= MemoryBudget::kConnectionBytes;
}

size_t MemoryHolder::Owed(Account account) const {
  if (evict_ == nullptr || held_[account] <= MemoryBudget::kAllowanceBytes) return 0;
  return account == Account::kResponses || is_receiving() ? held_[account] : 0;
}

size_t MemoryHolder::prepaid_bytes() const {
  return evict_ == nullptr ? 0 : std::min(held_[Account::kRequests], MemoryBudget::kAllowanceBytes);
}

// ---- MemoryCharge.

MemoryCharge::MemoryCharge(std::shared_ptr<MemoryBudget> budget, Account account, std::function<void()> on_room)
    : budget_(budget.get()), on_room_(std::move(on_room)), account_(account) {
  owner_ = std::move(budget);
}

MemoryCharge::MemoryCharge(std::shared_ptr<MemoryHolder> holder, Account account, std::function<void()> on_room)
    : budget_(holder != nullptr ? holder->budget_.get() : nullptr),
      holder_(holder.get()),
      on_room_(std::move(on_room)),
      account_(account) {
  owner_ = std::move(holder);
}

MemoryCharge& MemoryCharge::operator=(MemoryCharge&& other) noexcept {
  LOCKSTEP_CHECK(!other.is_waiting() && !other.is_receiving_);
  Release();
  owner_ = std::move(other.owner_);
  budget_ = std::exchange(other.budget_, nullptr);
  holder_ = std::exchange(other.holder_, nullptr);
  on_room_ = std::move(other.on_room_);
  bytes_ = std::exchange(other.bytes_, 0);
  reserved_ = std::exchange(other.reserved_, 0);
  account_ = other.account_;
  return *this;
}

void MemoryCharge::Set(size_t bytes) {
  const size_t before = std::exchange(bytes_, bytes);
  if (budget_ == nullptr || bytes == before) return;
  MemoryBudget& budget = *budget_;
  const bool may_wake = bytes < before && !budget.lines_[account_].empty();
  const bool was_short = may_wake && budget.is_short(account_);
  const bool was_congested = may_wake && holder_ != nullptr && holder_->is_congested(account_);
  const size_t unreserved = is_receiving_ ? Beyond(reserved_, bytes) : std::min(reserved_, Beyond(before, bytes));
  reserved_ -= unreserved;
  budget.reserved_[account_] -= unreserved;
  // The difference wraps around if the buffer shrinks.
  const size_t growth = bytes - before;
  if (holder_ != nullptr) {
    budget.prepaid_ -= holder_->prepaid_bytes();
    holder_->held_[account_] += growth;
    budget.prepaid_ += holder_->prepaid_bytes();
  }
  if (holder_ == nullptr || !holder_->is_evicted_) {
    budget.used_[account_] += growth;
    budget.total_ += growth;
    if (holder_ != nullptr) {
      const size_t held = holder_->held_[account_];
      budget.held_[account_] += growth;
      budget.excess_[account_] += budget.Excess(account_, held) - budget.Excess(account_, held - growth);
    }
  }
  // A count that has wrapped around breaks this order.
  LOCKSTEP_CHECK(budget.excess_[account_] <= budget.held_[account_] &&
                 budget.held_[account_] <= budget.used_[account_] && budget.used_[account_] <= budget.total_);
  LOCKSTEP_CHECK(budget.prepaid_ <= budget.held_[Account::kRequests]);
  if (bytes > before && budget.is_overdrawn()) budget.Schedule(budget.will_evict_, 0, &MemoryBudget::EvictOverdrawn);
  if (may_wake && (unreserved > 0 || (was_short && !budget.is_short(account_)) || (is_waiting() && Allows(wish_)) ||
                   (was_congested && !holder_->is_congested(account_)))) {
    budget.WakeSoon();
  }
}

// A connection, or a charge without one, leaves the others a quarter as much as it takes.
bool MemoryCharge::Admits(size_t bytes) {
  if (budget_ == nullptr) return true;
  const size_t own = (holder_ != nullptr ? holder_->held_[account_] : bytes_) + bytes;
  if (holder_ != nullptr && own <= MemoryBudget::kAllowanceBytes) return true;
  // Nothing holds back the requests within the other connections' allowances, so they must not take this one's room.
  size_t used = budget_->used_[account_];
  if (holder_ != nullptr && account_ == Account::kRequests) used -= budget_->prepaid_ - holder_->prepaid_bytes();
  if (bytes + own / 4 <= std::min(Beyond(budget_->limits_.bytes[account_], used), budget_->free_bytes())) return true;
  ++budget_->refusals_;
  return false;
}

bool MemoryCharge::Allows(Wish wish) const {
  if (holder_ != nullptr && holder_->is_evicted_) return false;
  const size_t limit = budget_->limits_.bytes[account_];
  // Reservations get their part of the account even while it is short, because what fills it may be waiting for them.
  if (wish == Wish::kReserve) {
    return budget_->reserved_[account_] < limit / kReservedDivisor && budget_->room(account_) > 0;
  }
  if (bytes_ >= kBacklogBytes) return false;
  // A stream can pause at no cost, so unread streams share what is left before the account is short.
  const size_t left = Beyond(budget_->room(account_), budget_->used_[account_]);
  if (wish == Wish::kProduce && holder_ != nullptr &&
      bytes_ > std::max(left / kPassingDivisor, MemoryBudget::kAllowanceBytes))
    return false;
  if (!budget_->is_short(account_)) return true;
  if (holder_ == nullptr) return wish == Wish::kStart;
  // The message may have any size, so it passes only while a few connections alone make the account short.
  const bool passes = budget_->passing_bytes(account_) > limit / kPassingDivisor / 2;
  return !holder_->is_congested(account_) && (wish == Wish::kStart || passes);
}

bool MemoryCharge::Await(Wish wish) {
  if (budget_ == nullptr) return true;
  const bool is_behind_others = wish == Wish::kReserve && !has_turn_ && budget_->reservations_waiting_[account_] > 0;
  has_turn_ = false;
  if (!is_behind_others && Allows(wish)) return true;
  if (on_room_ == nullptr) return false;
  if (!is_waiting()) {
    place_ = budget_->lines_[account_].insert(budget_->lines_[account_].end(), this);
    wish_ = wish;
    if (wish == Wish::kReserve) ++budget_->reservations_waiting_[account_];
    budget_->Schedule(budget_->will_tick_, kTickMicros, &MemoryBudget::Tick);
  }
  wish_ = std::min(wish_, wish);
  return false;
}

bool MemoryCharge::Reserve(size_t bytes) {
  if (budget_ == nullptr) return true;
  // A message that passes does not count as reserved, so that it cannot starve the reservations that wait.
  const bool passes = holder_ != nullptr && !holder_->is_evicted_ && !is_waiting() && !has_turn_ &&
                      holder_->held_[account_] + bytes <= budget_->passing_bytes(account_);
  if (!passes) {
    if (!Await(Wish::kReserve)) {
      // What is left of an earlier reservation may be the beginning of this message, and must not block it.
      if (reserved_ > 0) budget_->WakeSoon();
      budget_->reserved_[account_] -= std::exchange(reserved_, 0);
      return false;
    }
    reserved_ += bytes;
    budget_->reserved_[account_] += bytes;
  }
  if (holder_ != nullptr && !std::exchange(is_receiving_, true)) ++holder_->receiving_;
  Set(bytes_ + bytes);
  return true;
}

void MemoryCharge::OnReceived() {
  if (std::exchange(is_receiving_, false)) --holder_->receiving_;
}

void MemoryCharge::StopWaiting() {
  if (!is_waiting()) return;
  budget_->lines_[account_].erase(*std::exchange(place_, std::nullopt));
  if (wish_ == Wish::kReserve) --budget_->reservations_waiting_[account_];
}

void MemoryCharge::Release() {
  StopWaiting();
  OnReceived();
  Set(0);
  budget_ = nullptr;
  holder_ = nullptr;
  owner_ = nullptr;
}

}  // namespace lockstep::runtime
