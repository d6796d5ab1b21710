// FreshReads: waits until this node's state is as fresh as a read now needs it.
//
//     reads   a b | c d e f | g ...      what comes while a question is under way (a b) waits for the next (c d e f),
//     asked   [ a b ] [ c d e f ]        whose answer cannot be older than any of them
#ifndef LOCKSTEP_SERVER_COMMON_FRESH_READS_H_
#define LOCKSTEP_SERVER_COMMON_FRESH_READS_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "runtime/clock.h"
#include "runtime/driver/consensus.h"
#include "server/common/patience.h"
#include "server/common/request_error.h"
#include "server/rpc/rpc.h"

namespace lockstep::server {

class FreshReads {
 public:
  FreshReads(runtime::Clock& clock, runtime::Scheduler& scheduler, int64_t timeout_micros, RequestErrorStatus status_of)
      : clock_(clock),
        scheduler_(scheduler),
        timeout_micros_(timeout_micros),
        status_of_(status_of),
        flush_(scheduler) {}
  void Attach(runtime::Consensus& consensus);

  // `done` runs later, and reads the state then and there. Errors: kTimeout, kStopped.
  using Done = std::function<void(const RpcStatus& status)>;
  void Await(Done done);
  size_t waiting() const { return waiting_count_; }
  // Whether the state has been fresh once since the node's start. Before, it may be older than what was read here in an
  // earlier life: what is applied again comes from the log, once this node knows again what is committed.
  bool caught_up() const { return caught_up_; }
  // `callback` is called once, when caught_up() becomes true. It must not call the node.
  void SetCaughtUp(std::function<void()> callback) { on_caught_up_ = std::move(callback); }

 private:
  // Reads that are asked for together.
  struct Batch {
    Patience patience;
    runtime::TaskId timeout = 0;
    std::vector<Done> reads;  // This is empty once the batch has ended.
  };

  runtime::Headway headway() const { return consensus_ != nullptr ? consensus_->headway() : runtime::Headway(); }
  void CatchUp();
  void SetTimeout(const std::shared_ptr<Batch>& batch, int64_t micros);
  void FlushSoon();
  void Flush();
  void Ask(std::shared_ptr<Batch> batch);
  void OnAnswer(std::shared_ptr<Batch> batch, const runtime::Answer& answer);
  void End(const std::shared_ptr<Batch>& batch, const RpcStatus& status);

  runtime::Clock& clock_;
  runtime::Scheduler& scheduler_;
  const int64_t timeout_micros_;
  const RequestErrorStatus status_of_;
  runtime::Consensus* consensus_ = nullptr;
  std::shared_ptr<Batch> next_;
  std::shared_ptr<Batch> under_way_;  // Asked for last, and not answered yet.
  size_t waiting_count_ = 0;
  bool caught_up_ = false;
  std::function<void()> on_caught_up_;
  runtime::Timer flush_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_COMMON_FRESH_READS_H_
