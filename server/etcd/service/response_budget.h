// ResponseBudget builds a member's responses within the memory budget's account for them. It creates every Draft.
//
// Long reads pass through an AdmissionQueue, because reads that all share the thread would all miss their deadlines.
// While the account is short, or unfinished responses take much of it, small responses are built as usual. Large ones
// pause, except the oldest, which pauses only for responses that clients have yet to receive. A read also waits to
// begin while its own connection is congested.
//
// Writes cannot pause, because the log is applied in order. Their replies may take half of the memory that is left.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_RESPONSE_BUDGET_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_RESPONSE_BUDGET_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "kvsm/command.h"
#include "kvsm/machine.h"
#include "runtime/bytes.h"
#include "runtime/clock.h"
#include "runtime/limits/admission_queue.h"
#include "runtime/limits/memory_budget.h"
#include "server/etcd/service/draft.h"
#include "server/etcd/service/options.h"
#include "server/etcd/service/slice_scheduler.h"
#include "server/rpc/rpc.h"

namespace lockstep::server {

class ResponseBudget {
 public:
  ResponseBudget(runtime::Clock& clock, runtime::Scheduler& scheduler, SliceScheduler& slices,
                 const ServiceOptions& options);

  // Returns the size of the largest response, which shrinks as the store grows.
  size_t limit() const;
  // Returns the size limit of the events that one watch receives together.
  size_t events_limit() const;
  // Returns the size up to which a response is small.
  size_t small_bytes() const { return small_bytes_; }
  // Returns the work (kvsm::Work) up to which a read is short. One unit copies about a kilobyte.
  uint64_t small_units() const { return std::max<uint64_t>(1, small_bytes_ >> 10); }
  // Returns the maximum size in bytes that the budget currently allows for the reply to a write.
  size_t WriteRoom() const;

  // These return drafts for responses that cannot wait: a small one, the result of a command, and a stream's message,
  // whose producer pauses while the client is behind.
  Draft DraftSmall() { return {memory_, small_bytes_}; }
  Draft DraftResult() { return {memory_, std::max(WriteRoom(), echo_bytes_max())}; }
  Draft DraftStreamed();
  // Returns a draft with the room of the one that a Step gets.
  Draft DraftStep() { return {memory_, step_room_bytes()}; }
  size_t step_room_bytes() const { return std::max(limit(), echo_bytes_max()) + small_bytes_; }

  // A Step builds more of a response in `draft`, and finishes the call once it is complete. It returns true if work
  // remains.
  using Step = std::function<bool(const kvsm::Slice& slice, Draft& draft)>;
  // Returns the part of `slice` that a new read may use at once. A read that needs more, or whose response of `bytes`
  // may not be sent at once, must begin again through Build.
  kvsm::Slice FirstSlice(const kvsm::Slice& slice) const;
  bool MayAnswerAtOnce(size_t bytes) const;

  // Response describes a response that is built over several event loop iterations.
  struct Response {
    std::shared_ptr<kvsm::Machine> keys;  // The response is read from this key-value store.
    std::shared_ptr<RpcControl> call;
    Step step;
    std::function<void()> omit;  // Finishes the call of a write without the response. It is null for a read.
    bool is_large = false;       // If true, even the first step waits for room.
  };
  // Runs `response.step` in later loop iterations, whenever the budget allows it.
  void Build(Response response);
  // Runs `retry` once the connection of a short read is no longer congested, ahead of the long reads that wait for the
  // same. It drops `retry` if the call ends first.
  void AwaitConnection(std::shared_ptr<RpcControl> call, std::function<void()> retry);
  // Returns `reply` unchanged, and counts its size against the budget until all copies of the result are destroyed.
  runtime::SharedBytes Count(runtime::SharedBytes reply);

  // Returns the queue of the long reads.
  runtime::AdmissionQueue& admission() { return admission_; }
  const runtime::AdmissionQueue& admission() const { return admission_; }

  // Counts a read whose response would be larger than limit() bytes, and returns its error.
  RpcStatus TooLarge() const;
  // Counts a write that was applied, but whose response is too large to send. Returns an error that says what the
  // write did.
  RpcStatus Omitted(kvsm::CommandKind kind, const kvsm::Reply& reply, size_t limit) const;

 private:
  struct Building {
    Response response;
    Draft draft;
    runtime::AdmissionQueue::Turn turn;
    int64_t since_micros = 0;
  };

  // A response that repeats a request or a stored value may take this much.
  size_t echo_bytes_max() const { return 2 * options_.request_bytes_max; }
  void Begin(Response response, runtime::AdmissionQueue::Turn turn);
  // Returns true if only the oldest of the large responses may grow.
  bool is_tight() const;
  bool MayGrow(uint64_t id) const;
  bool WaitsForConnection(const Building& building) const;
  bool WaitsForBudget(uint64_t id, const Building& building) const;
  // Returns true if a read has used a quarter of its timeout, and so has an older one that runs.
  bool GivesWay(uint64_t id, const Building& building) const;
  void Resume(uint64_t id);
  bool Continue(uint64_t id, const kvsm::Slice& slice);
  // Ends a response. Unless `why` is OK, that fails its call.
  void End(uint64_t id, const RpcStatus& why = {});
  // Resumes the paused responses that can go on.
  void Poll();

  runtime::Clock& clock_;
  SliceScheduler& slices_;
  const ServiceOptions& options_;
  const std::shared_ptr<runtime::MemoryBudget> memory_;
  const size_t small_bytes_;
  runtime::AdmissionQueue admission_;

  uint64_t last_id_ = 0;
  std::map<uint64_t, Building> building_;
  // Lists the responses that are being built, oldest first. It omits those that wait for their connection to drain.
  std::set<uint64_t> queue_;
  std::set<uint64_t> running_;
  std::vector<uint64_t> paused_;
  std::vector<std::pair<std::shared_ptr<RpcControl>, std::function<void()>>> short_reads_;
  runtime::MemoryCharge demand_;  // This waits in the budget for all paused responses.
  runtime::Timer poll_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_RESPONSE_BUDGET_H_
