// MemoryBudget bounds the memory that a member uses for its data and its clients. It divides that memory into accounts,
// and every buffer is charged to one of them through a MemoryCharge. A client's connection is a MemoryHolder.
//
// One policy applies to every account. An account is *short* while at least half of it is used. Then:
//
// 1. Whatever can wait does. Large messages are neither read nor built, and a connection that holds more than its
//    allowance starts no requests. Large transfers over slow links do not hold up the other connections' smaller
//    messages, however.
// 2. While something waits, the connections that have stalled are closed, the largest first.
// 3. Whatever cannot wait is refused once it would leave too little for the others.
//
// A response that exists is never dropped. If such responses exceed the budget, the largest connection is closed.
//
// All calls must come from the event loop's thread. Holders and charges keep the budget alive.
#ifndef LOCKSTEP_RUNTIME_LIMITS_MEMORY_BUDGET_H_
#define LOCKSTEP_RUNTIME_LIMITS_MEMORY_BUDGET_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string_view>

#include "runtime/clock.h"

namespace lockstep::runtime {

enum class Account : uint8_t {
  kData,         // This is the part of the store that stays in memory. The quota limits it.
  kConnections,  // Each connection is charged its protocol's state and its allowances.
  kRequests,     // These are open calls, and requests from their first byte until they are answered.
  kWork,         // These are parsed requests with many fields, and the indexes of backups.
  kResponses,    // These count from when they are built until they are sent.
  kWatches,
};
inline constexpr std::array<std::string_view, 6> kAccountNames = {"data", "connections", "requests",
                                                                  "work", "responses",   "watches"};

// PerAccount holds one value for each account.
template <typename Value>
struct PerAccount : std::array<Value, kAccountNames.size()> {
  Value& operator[](Account account) { return this->data()[static_cast<size_t>(account)]; }
  const Value& operator[](Account account) const { return this->data()[static_cast<size_t>(account)]; }
};

struct MemoryLimits {
  // Divides `total_bytes` among the accounts.
  static MemoryLimits Of(size_t total_bytes);
  // Returns limits that bound only requests and responses, which may take `buffer_bytes` together.
  static MemoryLimits ForBuffers(size_t buffer_bytes, size_t response_bytes_max);

  // Data beyond its account takes the others' room, but counts only up to this size, so that clients are still served.
  size_t data_bytes_max() const { return total_bytes / 3 * 2; }

  size_t total_bytes = 0;
  PerAccount<size_t> bytes{};
  // One response may exceed its account by this much, as far as the other accounts leave room.
  size_t response_bytes_max = 0;
  // If this is set, all accounts count as short while it returns true.
  std::function<bool()> is_short;
};

class MemoryCharge;
class MemoryHolder;

class MemoryBudget : public std::enable_shared_from_this<MemoryBudget> {
 public:
  // A connection may hold this many bytes of requests, and as many of responses, whatever the others hold.
  static constexpr size_t kAllowanceBytes = 16 << 10;
  static constexpr size_t kConnectionBytes = 3 * kAllowanceBytes;

  // The budget must be owned by a shared_ptr. `scheduler` must outlive the last charge that grows or waits.
  MemoryBudget(Scheduler& scheduler, MemoryLimits limits) : scheduler_(scheduler), limits_(std::move(limits)) {}

  const MemoryLimits& limits() const { return limits_; }
  size_t used(Account account) const { return used_[account]; }
  // Returns the part of `account` that connections hold.
  size_t held(Account account) const { return held_[account]; }
  // Returns the bytes that no account uses.
  size_t free_bytes() const;
  // Returns by how many bytes `account` may grow.
  size_t room(Account account) const;
  bool is_short(Account account) const;
  // Returns the size up to which a message may pass the large ones that wait. It shrinks as messages pass, so
  // that a flood of one size leaves room for smaller ones.
  size_t passing_bytes(Account account) const;
  bool has_room_for_connection() const {
    return used_[Account::kConnections] + kConnectionBytes <= limits_.bytes[Account::kConnections];
  }
  // Returns the size of the largest response that fits beside the data.
  size_t response_bytes_max() const;

  size_t waiting() const;
  uint64_t refusals() const { return refusals_; }
  uint64_t evictions() const { return evictions_; }

 private:
  friend class MemoryCharge;
  friend class MemoryHolder;

  bool is_overdrawn() const;
  // Returns the part of a connection's `held_bytes` that exceeds its share of `account`.
  size_t Excess(Account account, size_t held_bytes) const;
  // Runs `task` after `delay_micros`, unless `is_scheduled` says that it will run anyway.
  void Schedule(bool& is_scheduled, int64_t delay_micros, void (MemoryBudget::*task)());
  void WakeSoon();
  void Wake();
  void Tick();
  void EvictOverdrawn();
  // Closes the connection that `weight` ranks highest. Returns false if all weights are 0.
  bool Evict(const std::function<size_t(const MemoryHolder&)>& weight);

  Scheduler& scheduler_;
  const MemoryLimits limits_;
  PerAccount<size_t> used_{};
  PerAccount<size_t> held_{};
  PerAccount<size_t> excess_{};  // This is what connections hold beyond their shares.
  PerAccount<size_t> reserved_{};
  PerAccount<std::list<MemoryCharge*>> lines_;  // These charges wait, the oldest first.
  PerAccount<size_t> reservations_waiting_{};
  size_t prepaid_ = 0;  // This sums MemoryHolder::prepaid_bytes.
  size_t total_ = 0;
  std::list<MemoryHolder*> holders_;
  uint64_t last_holder_ = 0;
  uint64_t refusals_ = 0;
  uint64_t evictions_ = 0;
  bool will_wake_ = false;
  bool will_tick_ = false;
  bool will_evict_ = false;
};

class MemoryHolder {
 public:
  // The budget calls `evict` in a task of its own. That must free the connection's unsent bytes, and close it soon. A
  // holder without `evict` is no connection, and is never closed.
  MemoryHolder(std::shared_ptr<MemoryBudget> budget, std::function<void()> evict);
  MemoryHolder(const MemoryHolder&) = delete;
  MemoryHolder& operator=(const MemoryHolder&) = delete;
  ~MemoryHolder() { Close(); }

  // Records that the connection has sent or received `bytes`.
  void RecordTransfer(size_t bytes) { transferred_ += bytes; }
  // Returns true if the connection must not add to `account` until it holds less.
  bool is_congested(Account account) const {
    return held_[account] > MemoryBudget::kAllowanceBytes && budget_->is_short(account);
  }
  // Returns true while the client has yet to send a message for which memory is reserved.
  bool is_receiving() const { return receiving_ > 0; }
  size_t held(Account account) const { return held_[account]; }
  MemoryBudget& budget() const { return *budget_; }
  // Returns a positive number that no other holder of the budget has.
  uint64_t number() const { return number_; }
  // Must be called when the connection is destroyed. Its remaining charges still count.
  void Close();

 private:
  friend class MemoryBudget;
  friend class MemoryCharge;

  // Returns the bytes in `account` that only the client can free.
  size_t Owed(Account account) const;
  // Returns the bytes of requests that the connection's charge to Account::kConnections covers already.
  size_t prepaid_bytes() const;

  const std::shared_ptr<MemoryBudget> budget_;
  const uint64_t number_;
  std::function<void()> evict_;  // The function is null once the connection is closing.
  std::optional<std::list<MemoryHolder*>::iterator> position_;
  bool is_evicted_ = false;  // The connection's bytes count as free.
  PerAccount<size_t> held_{};
  size_t receiving_ = 0;
  size_t transferred_ = 0;  // Counts the bytes since `stalled_ticks_` was 0.
  int stalled_ticks_ = 0;
};

// A MemoryCharge counts one buffer against an account until it is destroyed. Without a budget, it allows everything.
class MemoryCharge {
 public:
  MemoryCharge() = default;
  // After a method that may wait has returned false, `on_room` is called in a later task, when it will return true.
  MemoryCharge(std::shared_ptr<MemoryBudget> budget, Account account, std::function<void()> on_room = nullptr);
  MemoryCharge(std::shared_ptr<MemoryHolder> holder, Account account, std::function<void()> on_room = nullptr);
  // Requires: `other` does not wait.
  MemoryCharge(MemoryCharge&& other) noexcept { *this = std::move(other); }
  MemoryCharge& operator=(MemoryCharge&& other) noexcept;
  ~MemoryCharge() { Release(); }

  size_t bytes() const { return bytes_; }
  // Records that the buffer holds `bytes`.
  void Set(size_t bytes);
  // Returns true if the buffer may grow by `bytes` that cannot wait. The owner must refuse them otherwise.
  bool Admits(size_t bytes);

  // The next three methods may wait.

  // Charges `bytes` more and returns true if it is this buffer's turn. They count as reserved until they are freed.
  bool Reserve(size_t bytes);
  // Returns true if the owner may start another request, whose response will be charged here.
  bool MayStart() { return Await(Wish::kStart); }
  // Returns true if the owner may build a large response, or another message of a stream.
  bool MayProduce() { return Await(Wish::kProduce); }

  // Records that the client has sent all that was reserved. Until then it must keep sending.
  void OnReceived();
  bool is_waiting() const { return place_.has_value(); }
  void StopWaiting();
  // Frees the bytes and forgets the budget. The destructor may then run on any thread.
  void Release();

 private:
  friend class MemoryBudget;
  enum class Wish : uint8_t { kStart, kProduce, kReserve };

  bool Allows(Wish wish) const;
  bool Await(Wish wish);

  std::shared_ptr<void> owner_;  // This keeps the next two alive.
  MemoryBudget* budget_ = nullptr;
  MemoryHolder* holder_ = nullptr;
  std::function<void()> on_room_;
  size_t bytes_ = 0;
  size_t reserved_ = 0;
  std::optional<std::list<MemoryCharge*>::iterator> place_;
  Account account_ = Account::kData;
  Wish wish_ = Wish::kStart;
  bool is_receiving_ = false;
  bool has_turn_ = false;  // The budget is calling `on_room_`.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_LIMITS_MEMORY_BUDGET_H_
