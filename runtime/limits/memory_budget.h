// MemoryBudget is the one pool from which a member takes the memory for its data and its clients. Every buffer is
// charged to an account through a MemoryCharge. An account has a small floor that the others leave to it, and may
// borrow whatever else is free, up to its cap if it has one. Whatever can be ended alone to free memory, such as a
// connection or one of its streams, is a MemoryHolder.
//
// An account is *short* once it could hardly grow any more, or has used half of its cap. Then:
//
// 1. Whatever can wait does. Large messages are neither read nor built, and a connection that holds more than its
//    allowance starts no requests. Large transfers over slow links do not hold up smaller messages, however.
// 2. While something waits, the holders that have stalled are ended, the largest first.
// 3. Whatever cannot wait is refused once it would leave too little for the others.
//
// The data and a response that exists cannot be refused. If they overdraw the pool, holders are ended: first those
// that have left the most unread for the longest, and then the largest.
//
// All calls must come from the event loop's thread. Holders and charges keep the budget alive.
#ifndef LOCKSTEP_RUNTIME_LIMITS_MEMORY_BUDGET_H_
#define LOCKSTEP_RUNTIME_LIMITS_MEMORY_BUDGET_H_

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "runtime/clock.h"

namespace lockstep::runtime {

enum class Account : uint8_t {
  kData,         // This is the part of the store that stays in memory. The quota limits it.
  kConnections,  // Each connection is charged the state of its protocols.
  kRequests,     // These are open calls, and requests from their first byte until they are answered.
  kWork,         // These are parsed requests with many fields, copies of writes in flight, and indexes of backups.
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
  static constexpr size_t kNone = SIZE_MAX / 4;

  // Returns limits that bound only requests and responses, which may take `buffer_bytes` together.
  static MemoryLimits ForBuffers(size_t buffer_bytes, size_t response_bytes_max);

  // Returns how much data leaves room to copy it, and to serve clients.
  size_t usual_data_bytes() const { return total_bytes / 3; }
  // More data takes the clients' room, but counts only up to this size, so that they are still served.
  size_t data_bytes_max() const { return total_bytes / 3 * 2; }

  size_t total_bytes = kNone;
  PerAccount<size_t> caps = {{kNone, kNone, kNone, kNone, kNone, kNone}};
  // One response may exceed its account's cap by this much, as far as the pool has room.
  size_t response_bytes_max = kNone;
  // If this is set, all accounts count as short while it returns true.
  std::function<bool()> is_short = nullptr;
};

// A MemoryStrike is what a client suffers for lack of memory. kResponseTooLarge means that the call needs too much by
// itself, for its response or for the history that it pins, however little the other clients hold.
enum class MemoryStrike : uint8_t { kRefusal, kEviction, kResponseTooLarge };

class MemoryCharge;
class MemoryHolder;

class MemoryBudget : public std::enable_shared_from_this<MemoryBudget> {
 public:
  // A connection may hold this many bytes of requests, and as many of responses, whatever the others hold.
  static constexpr size_t kAllowanceBytes = 16 << 10;
  // An idle connection takes about this much memory for its socket and its buffers, and the next number more for TLS.
  static constexpr size_t kConnectionBytes = 8 << 10;
  static constexpr size_t kTlsBytes = 24 << 10;

  // The budget must be owned by a shared_ptr. `scheduler` must outlive the last charge that grows or waits.
  MemoryBudget(Scheduler& scheduler, MemoryLimits limits) : scheduler_(scheduler), limits_(std::move(limits)) {}

  // Changes the size of the pool. Holders that no longer fit are ended.
  void Resize(size_t total_bytes);
  // `observer` is told of each strike, with the account that lacks memory. It may be null.
  void SetObserver(std::function<void(MemoryStrike, Account)> observer) { observer_ = std::move(observer); }
  // Counts a strike that a user of the budget has dealt itself.
  void Count(MemoryStrike strike, Account account);

  const MemoryLimits& limits() const { return limits_; }
  size_t used(Account account) const { return used_[account]; }
  // Returns the part of `account` that belongs to holders.
  size_t held(Account account) const { return held_[account]; }
  // Returns the responses within the connections' allowances. Nothing holds them back or ends them, so they do not
  // count against the cap, where they could keep a large response waiting forever.
  size_t allowed_response_bytes() const { return allowed_[Account::kResponses]; }
  // Returns the bytes that no account uses.
  size_t free_bytes() const;
  // Returns by how many bytes `account` may grow.
  size_t room(Account account) const { return std::min(CapRoom(account), PoolRoom(account)); }
  // Returns true if the account's cap leaves it less room than the pool does.
  bool is_capped(Account account) const { return CapRoom(account) < PoolRoom(account); }
  // Returns the size of which the account's users take fractions for their windows and thresholds.
  size_t scale(Account account) const;
  bool is_short(Account account) const;
  // Returns the size up to which a message may pass the large ones that wait. It shrinks as messages pass, so
  // that a flood of one size leaves room for smaller ones.
  size_t passing_bytes(Account account) const;
  bool has_room_for_connection() const { return room(Account::kConnections) >= 2 * (kConnectionBytes + kTlsBytes); }
  // Returns the size of the largest response that fits beside the data, the connections and the watches.
  size_t response_bytes_max() const;
  // Returns the unread bytes beyond which the cap on responses ends a client at once, even if it is the only one.
  size_t unread_bytes_max() const {
    return kAllowanceBytes + limits_.caps[Account::kResponses] + limits_.response_bytes_max;
  }

  size_t waiting() const;
  uint64_t refusals() const { return refusals_; }
  uint64_t evictions() const { return evictions_; }
  uint64_t responses_too_large() const { return responses_too_large_; }

 private:
  friend class MemoryCharge;
  friend class MemoryHolder;

  // Returns what stays in use when all calls have been answered.
  size_t lasting_bytes() const;
  size_t Floor(Account account) const;
  // Returns the part of `account` that counts against its cap.
  size_t CapUse(Account account) const;
  size_t CapRoom(Account account) const;
  size_t PoolRoom(Account account) const;
  bool is_overdrawn() const;
  // Returns true if the pool cannot hold its present holders, whatever the server finishes.
  bool is_overcommitted() const;
  // Returns the part of a holder's `held_bytes` that exceeds its share of the account's cap.
  size_t Excess(Account account, size_t held_bytes) const;
  // Adds `growth`, which wraps around if it is negative, to `account` and to `holder`, which may be null.
  void Book(MemoryHolder* holder, Account account, size_t growth);
  // Runs `task` after `delay_micros`, unless `is_scheduled` says that it will run anyway.
  void Schedule(bool& is_scheduled, int64_t delay_micros, void (MemoryBudget::*task)());
  void WakeSoon();
  void Wake();
  void Tick();
  void EvictStalled(Account account);
  void EvictSoonIfOverdrawn();
  void EvictOverdrawn();
  // While `is_needed` returns true, ends the holder that `weight` ranks highest. It spares those with a weight of 0.
  void Evict(Account account, const std::function<size_t(const MemoryHolder&)>& weight,
             const std::function<bool()>& is_needed);

  Scheduler& scheduler_;
  MemoryLimits limits_;
  std::function<void(MemoryStrike, Account)> observer_;
  PerAccount<size_t> used_{};
  PerAccount<size_t> held_{};
  PerAccount<size_t> excess_{};  // This is what holders have beyond their shares.
  PerAccount<size_t> reserved_{};
  PerAccount<std::list<MemoryCharge*>> lines_;  // These charges wait, the oldest first.
  PerAccount<size_t> reservations_waiting_{};
  PerAccount<size_t> allowed_{};  // This sums MemoryHolder::allowed_bytes.
  size_t total_ = 0;
  std::list<MemoryHolder*> holders_;
  uint64_t last_holder_ = 0;
  uint64_t transfers_ = 0;  // This count stands in for a clock.
  uint64_t refusals_ = 0;
  uint64_t evictions_ = 0;
  uint64_t responses_too_large_ = 0;
  bool will_wake_ = false;
  bool will_tick_ = false;
  bool will_evict_ = false;
};

// A MemoryHolder must be owned by a shared_ptr.
class MemoryHolder : public std::enable_shared_from_this<MemoryHolder> {
 public:
  // The budget calls `evict` in a task of its own. That must free the holder's unsent bytes, and end it soon. A holder
  // without `evict` is never ended.
  MemoryHolder(std::shared_ptr<MemoryBudget> budget, std::function<void()> evict);
  // Creates a stream of `connection`, which a proxy may share among many clients. What the stream holds neither holds
  // up the connection's other calls, nor makes the connection look stalled. All of it waits for the stream's client.
  MemoryHolder(std::shared_ptr<MemoryHolder> connection, std::function<void()> evict);
  MemoryHolder(const MemoryHolder&) = delete;
  MemoryHolder& operator=(const MemoryHolder&) = delete;
  ~MemoryHolder() { Close(); }

  // Records that the holder has sent or received `bytes`.
  void RecordTransfer(size_t bytes) {
    transferred_ += bytes;
    last_transfer_ = ++budget_->transfers_;
  }
  // Returns true if the holder must not add to `account` until it holds less.
  bool is_congested(Account account) const {
    return held(account) > MemoryBudget::kAllowanceBytes && budget_->is_short(account);
  }
  // Returns true while a client has yet to send a message for which memory is reserved.
  bool is_receiving() const { return receiving_ > 0 || of_streams_[Account::kRequests] > 0; }
  bool is_evicted() const { return is_evicted_; }
  // The result includes the requests of the holder's streams, but not their responses.
  size_t held(Account account) const {
    return held_[account] + (account == Account::kRequests ? of_streams_[account] : 0);
  }
  size_t held_by_streams(Account account) const { return of_streams_[account]; }
  MemoryBudget& budget() const { return *budget_; }
  // Returns a positive number that no other holder of the budget has.
  uint64_t number() const { return number_; }
  // Must be called before what `evict` uses is destroyed. The remaining charges still count.
  void Close();

 private:
  friend class MemoryBudget;
  friend class MemoryCharge;

  // Returns the bytes in `account` that only the client can free.
  size_t Owed(Account account) const;
  size_t Owed() const { return Owed(Account::kRequests) + Owed(Account::kResponses); }
  // Returns the bytes in `account` within the connection's allowance.
  size_t allowed_bytes(Account account) const;

  const std::shared_ptr<MemoryBudget> budget_;
  const uint64_t number_;
  std::shared_ptr<MemoryHolder> connection_;  // The pointer is null unless this is a stream.
  std::function<void()> evict_;               // The function is null once the holder is ending.
  std::optional<std::list<MemoryHolder*>::iterator> position_;
  bool is_evicted_ = false;  // The holder's bytes count as free.
  PerAccount<size_t> held_{};
  PerAccount<size_t> of_streams_{};
  size_t receiving_ = 0;
  size_t transferred_ = 0;  // Counts the bytes since `stalled_ticks_` was 0.
  int stalled_ticks_ = 0;
  uint64_t last_transfer_ = 0;  // The budget had counted this many when the holder last transferred, or began to owe.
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
  // Charges the buffer to another holder of the same budget. Requires: it has a holder.
  void MoveTo(const std::shared_ptr<MemoryHolder>& holder);
  // Returns true if the buffer may grow by `bytes` that cannot wait. The owner must refuse them otherwise.
  bool Admits(size_t bytes);

  // The next four methods may wait.

  // Charges `bytes` more and returns true if it is this buffer's turn. They count as reserved until they are freed.
  bool Reserve(size_t bytes);
  // Returns true if the owner may start another request, whose response will be charged here.
  bool MayStart() { return Await(Wish::kStart); }
  // Returns true if the owner may build a large response, or another message of a stream, of about `bytes`.
  bool MayProduce(size_t bytes = 0) { return Await(Wish::kProduce, bytes); }
  // Returns true if the owner may add a message of about `bytes`. A small one waits only for its own connection.
  bool MayAdd(size_t bytes) { return bytes <= MemoryBudget::kAllowanceBytes ? MayStart() : MayProduce(bytes); }

  // Records that the client has sent all that was reserved. Until then it must keep sending.
  void OnReceived();
  bool is_waiting() const { return place_.has_value(); }
  void StopWaiting();
  // Frees the bytes and forgets the budget. The destructor may then run on any thread.
  void Release();

 private:
  friend class MemoryBudget;
  enum class Wish : uint8_t { kStart, kProduce, kReserve };

  bool Allows(Wish wish, size_t bytes) const;
  bool is_allowed() const { return Allows(wish_, wished_bytes_); }
  bool Await(Wish wish, size_t bytes = 0);

  std::shared_ptr<void> owner_;  // This keeps the next two alive.
  MemoryBudget* budget_ = nullptr;
  MemoryHolder* holder_ = nullptr;
  std::function<void()> on_room_;
  size_t bytes_ = 0;
  size_t reserved_ = 0;
  size_t wished_bytes_ = 0;
  std::optional<std::list<MemoryCharge*>::iterator> place_;
  Account account_ = Account::kData;
  Wish wish_ = Wish::kStart;
  bool is_receiving_ = false;
  bool has_turn_ = false;  // The budget is calling `on_room_`.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_LIMITS_MEMORY_BUDGET_H_
