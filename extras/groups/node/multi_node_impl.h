// MultiNode::Impl carries the calls of other threads to the event loop of a LinuxProcess.
#ifndef LOCKSTEP_EXTRAS_GROUPS_NODE_MULTI_NODE_IMPL_H_
#define LOCKSTEP_EXTRAS_GROUPS_NODE_MULTI_NODE_IMPL_H_

#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "extras/groups/host/group_set.h"
#include "extras/groups/node/linux_process.h"
#include "extras/groups/node/multi_node.h"
#include "runtime/node/request_queue.h"
#include "runtime/posix/loop_thread.h"

namespace lockstep::runtime {

class MultiNode::Impl {
 public:
  using Started = absl::StatusOr<RequestId>;

  explicit Impl(const MultiNodeOptions& options)
      : process(options),
        requests(thread, {.requests_max = options.requests_max, .bytes_max = options.request_bytes_max},
                 /*defers_callbacks=*/true, [this](GroupId id, RequestId request) {
                   if (Group* const group = groups().Find(id); group != nullptr) group->Cancel(request);
                 }) {}

  void ShutDown() {
    // Wait at most this long for PrepareShutdown, so that a hung log cannot block the shutdown. PrepareShutdown
    // saves how much of the Raft log each peer has acknowledged. That is needed only to detect a peer whose disk
    // was later rolled back to an older copy.
    constexpr int64_t kPrepareMicros = 5'000'000;
    thread.RunUntil([this](const std::function<void()>& done) {
      process.loop().RunAfter(kPrepareMicros, done);
      groups().PrepareShutdown([done](const absl::Status& /*status*/) { done(); });
    });
    process.StopWorkers();
    thread.RunPosted();
    requests.AbandonAll();
    thread.RunUntil([this](const std::function<void()>& done) { process.Close(done); });
  }

  GroupSet& groups() { return process.groups(); }
  int64_t NowMicros() { return process.loop().ReadMonotonic().micros; }

  // Returns the result of `work`, or an empty value if it cannot run.
  template <typename Work>
  auto Get(const Work& work) {
    decltype(work()) result{};
    thread.Run([&] { result = work(); }).IgnoreError();
    return result;
  }

  // Returns a request that calls `start(Group&, AnswerDone)` on this process's replica of group `id`. The request fails
  // if that replica is not running.
  template <typename Call>
  RequestQueue::Start OnGroup(GroupId id, Call start) {
    return [this, id, start = std::move(start)](const SharedBytes& /*payload*/, AnswerDone done) mutable -> Started {
      Group* const group = groups().Find(id);
      if (group == nullptr) return groups().CheckRunning(id);
      return start(*group, std::move(done));
    };
  }

  // Calls `start(GroupSet&, AnswerDone)` on the event loop and waits for its answer.
  template <typename Call>
  absl::Status AwaitOnSet(int64_t timeout_micros, Call start) {
    return requests
        .Await(0, {}, timeout_micros,
               [this, start](const SharedBytes& /*payload*/, AnswerDone done) -> Started {
                 start(groups(), std::move(done));
                 return RequestQueue::kNotCancellable;
               })
        .status;
  }

  // Returns a request that proposes its payload to group `id`. The closure is small enough to need no allocation.
  RequestQueue::Start Proposal(GroupId id) {
    return [this, id](SharedBytes command, AnswerDone done) -> Started {
      Group* const group = groups().Find(id);
      if (group == nullptr) return groups().CheckRunning(id);
      return group->Propose(std::move(command), std::move(done));
    };
  }

  RequestQueue::Start Query(GroupId id, ReadLevel level) {
    return [this, id, level](const SharedBytes& query, AnswerDone done) -> Started {
      Group* const group = groups().Find(id);
      if (group == nullptr) return groups().CheckRunning(id);
      return group->Read(std::string(query.view()), level, std::move(done));
    };
  }

  LinuxProcess process;
  LoopThread thread{process.loop()};
  RequestQueue requests;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_NODE_MULTI_NODE_IMPL_H_
