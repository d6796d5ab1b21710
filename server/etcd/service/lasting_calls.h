// LastingCalls remembers long-lived calls without keeping them alive, so that they can be ended together.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_LASTING_CALLS_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_LASTING_CALLS_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>

#include "server/rpc/rpc.h"

namespace lockstep::server {

class LastingCalls {
 public:
  void Add(const std::shared_ptr<RpcControl>& call, int64_t now_micros) {
    if (calls_.size() >= 2 * open_count_) {
      std::erase_if(calls_, HasEnded);
      open_count_ = calls_.size();
    }
    calls_.push_back({call, now_micros});
  }

  // Returns true if any call is still open.
  bool HasOpen() {
    while (!calls_.empty() && HasEnded(calls_.back())) calls_.pop_back();
    return !calls_.empty();
  }

  // Ends the calls that were added at `micros` or earlier.
  void FinishUpTo(int64_t micros, const RpcStatus& status) {
    while (!calls_.empty() && calls_.front().added_micros <= micros) {
      const std::shared_ptr<RpcControl> call = calls_.front().call.lock();
      calls_.pop_front();
      if (call != nullptr) call->Finish(status);
    }
  }

 private:
  struct Entry {
    std::weak_ptr<RpcControl> call;
    int64_t added_micros = 0;
  };

  static bool HasEnded(const Entry& entry) {
    const std::shared_ptr<RpcControl> call = entry.call.lock();
    return call == nullptr || call->ended();
  }

  std::deque<Entry> calls_;
  size_t open_count_ = 0;  // This many calls were open when the ended ones were last removed.
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_LASTING_CALLS_H_
