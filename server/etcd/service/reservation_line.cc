#include "server/etcd/service/reservation_line.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "server/etcd/service/errors.h"

namespace lockstep::server {

void ReservationLine::Await(std::shared_ptr<RpcControl> call, std::string_view request, size_t bytes, Start start) {
  // The budget for requests bounds only the calls that have not ended.
  std::erase_if(waiters_, [](const Waiter& waiter) { return waiter.call->ended(); });
  const auto is_own = [&call](const Waiter& waiter) {
    return waiter.call->metadata().connection == call->metadata().connection;
  };
  const size_t room = memory_->room(account_);
  const bool is_small = bytes <= memory_->passing_bytes(account_) || memory_->used(account_) + 2 * bytes < room;
  if ((!waiters_.empty() || room == 0) && is_small && std::ranges::none_of(waiters_, is_own)) {
    const auto charge = std::make_shared<runtime::MemoryCharge>(memory_, account_);
    charge->Set(bytes);
    return start(request, charge);
  }
  waiters_.push_back({std::move(call), std::string(request), bytes, std::move(start), timeouts_});
  if (waiters_.size() == 1) StartWaiters();
  if (!poll_.is_set()) Poll();
}

void ReservationLine::Poll() {
  const int64_t micros = options_.poll_micros() / 4 + 1;
  std::vector<std::shared_ptr<RpcControl>> failing;
  for (Waiter& waiter : waiters_) {
    const bool is_late = waiter.waited_micros > options_.request_timeout_micros;
    if (is_late && waiter.earlier_timeouts < timeouts_) failing.push_back(waiter.call);
    waiter.waited_micros += micros;
  }
  for (const auto& call : failing) {
    memory_->Count(runtime::MemoryStrike::kRefusal, account_);
    call->Finish(Overloaded("the large requests before this one time out; try another member"));
  }
  std::erase_if(waiters_, [](const Waiter& waiter) { return waiter.call->ended(); });
  if (waiters_.empty()) return next_room_.reset();
  poll_.Set(micros, [this] { Poll(); });
}

void ReservationLine::StartWaiters() {
  while (!waiters_.empty()) {
    if (next_room_ == nullptr)
      next_room_ = std::make_shared<runtime::MemoryCharge>(memory_, account_, [this] { StartWaiters(); });
    if (!next_room_->Reserve(waiters_.front().bytes)) return;
    const std::shared_ptr<runtime::MemoryCharge> room = std::exchange(next_room_, nullptr);
    const Waiter waiter = std::move(waiters_.front());
    waiters_.pop_front();
    if (!waiter.call->ended()) waiter.start(waiter.request, room);
  }
}

}  // namespace lockstep::server
