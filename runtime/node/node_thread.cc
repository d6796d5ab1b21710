#include "runtime/node/node_thread.h"

#include <algorithm>
#include <chrono>
#include <mutex>
#include <type_traits>
#include <utility>

#include "absl/strings/str_cat.h"
#include "runtime/node/node_internals.h"
#include "runtime/node/observer_thread.h"
#include "runtime/node/request_queue.h"
#include "runtime/posix/absolute_path.h"
#include "runtime/posix/loop_thread.h"
#include "runtime/posix/simulator.h"

namespace lockstep::runtime {

struct NodeThread::Impl {
  // Without a thread of its own, the state machine may be used by a callback, which therefore cannot be deferred.
  explicit Impl(const DriverOptions& options)
      : requests(thread, options.requests, /*defers_callbacks=*/options.machine_thread,
                 [this](uint64_t /*group*/, RequestId id) { node->Cancel(id); }) {}

  RequestQueue::Start Proposal() {
    return [this](SharedBytes command, AnswerDone done) {
      return NodeInternals::GroupOf(*node).Propose(std::move(command), std::move(done));
    };
  }

  RequestQueue::Start Query(ReadLevel level) {
    const auto read = [this, level](const SharedBytes& query, AnswerDone done) {
      return node->Read(std::string(query.view()), level, std::move(done));
    };
    if (level != ReadLevel::kStale) return read;
    // Stale reads are a kind of their own, so that they do not queue behind reads that wait for a leader.
    return [read](const SharedBytes& query, AnswerDone done) { return read(query, std::move(done)); };
  }

  // Calls `method` with `arguments` on the node's thread, and waits for its answer.
  template <typename Result, typename... Parameters, typename... Arguments>
  Answer Await(std::string_view verb, int64_t timeout_micros, Result (Node::*method)(Parameters...),
               Arguments... arguments) {
    const auto start = [=, this](const SharedBytes& /*payload*/, AnswerDone done) {
      if constexpr (std::is_void_v<Result>) {
        (*node.*method)(arguments..., std::move(done));
        return RequestQueue::kNotCancellable;
      } else {
        return (*node.*method)(arguments..., std::move(done));
      }
    };
    return requests.Await(0, {}, timeout_micros, start, verb);
  }

  EventLoop loop;
  LoopThread thread{loop};
  RequestQueue requests;
  std::unique_ptr<ObserverThread> observer_thread;
  std::unique_ptr<Node> node;
};

absl::StatusOr<std::unique_ptr<NodeThread>> NodeThread::Start(const NodeOptions& options, StateMachine& machine,
                                                              NodeObserver* observer) {
  auto impl = std::make_shared<Impl>(options.driver);
  NodeOptions used = options;
  if (options.driver.machine_thread && (observer != nullptr || options.log != nullptr)) {
    impl->observer_thread = std::make_unique<ObserverThread>(observer, options.driver.heartbeat_micros);
    if (observer != nullptr) observer = impl->observer_thread.get();
    used.log = impl->observer_thread->WrapLog(options.log);
  }
  auto node = Node::Start(impl->loop, used, machine, observer);
  if (!node.ok()) return node.status();
  impl->node = *std::move(node);
  const absl::Status started = impl->thread.Start([&self = *impl] {
    self.node.reset();
    self.requests.AbandonAll();
  });
  if (!started.ok()) return started;
  return std::unique_ptr<NodeThread>(new NodeThread(std::move(impl)));
}

NodeThread::NodeThread(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}

NodeThread::~NodeThread() {
  if (impl_->observer_thread != nullptr) impl_->observer_thread->MuteIfCurrent();
  impl_->thread.Stop(impl_);
  impl_->observer_thread.reset();
}

absl::Status NodeThread::Propose(std::string command, AnswerDone done, CallTimeout timeout) {
  return impl_->requests.Submit(0, SharedBytes(std::move(command)), timeout.micros(), impl_->Proposal(),
                                std::move(done), "Propose");
}

absl::Status NodeThread::Read(std::string query, ReadLevel level, AnswerDone done, CallTimeout timeout) {
  return impl_->requests.Submit(0, SharedBytes(std::move(query)), timeout.micros(), impl_->Query(level),
                                std::move(done), "Read");
}

std::future<lockstep::Answer> NodeThread::ProposeAsync(std::string command, CallTimeout timeout) {
  return impl_->requests.Begin<lockstep::Answer>(0, SharedBytes(std::move(command)), timeout.micros(),
                                                 impl_->Proposal(), "Propose");
}

std::future<lockstep::Answer> NodeThread::ReadAsync(std::string query, ReadLevel level, CallTimeout timeout) {
  return impl_->requests.Begin<lockstep::Answer>(0, SharedBytes(std::move(query)), timeout.micros(),
                                                 impl_->Query(level), "Read");
}

Answer NodeThread::Propose(std::string command, CallTimeout timeout) {
  return impl_->requests.Await(0, SharedBytes(std::move(command)), timeout.micros(), impl_->Proposal(), "Propose");
}

Answer NodeThread::Read(std::string query, ReadLevel level, CallTimeout timeout) {
  return impl_->requests.Await(0, SharedBytes(std::move(query)), timeout.micros(), impl_->Query(level), "Read");
}

Answer NodeThread::ChangeConfiguration(const ConfigurationChange& change, CallTimeout timeout) {
  return impl_->Await("ChangeConfiguration", timeout.micros(), &Node::ChangeConfiguration, change);
}

Answer NodeThread::TransferLeadership(NodeId target, CallTimeout timeout) {
  return impl_->Await("TransferLeadership", timeout.micros(), &Node::TransferLeadership, target);
}

Answer NodeThread::HandOver(CallTimeout timeout) { return impl_->Await("HandOver", timeout.micros(), &Node::HandOver); }

Answer NodeThread::AddMember(NodeId node, const std::string& address, CallTimeout timeout) {
  return impl_->Await("AddMember", timeout.micros(), &Node::AddMember, node, address);
}

Answer NodeThread::Promote(NodeId node, CallTimeout timeout) {
  return impl_->Await("Promote", timeout.micros(), &Node::Promote, node);
}

Answer NodeThread::RemoveMember(NodeId node, CallTimeout timeout) {
  return impl_->Await("RemoveMember", timeout.micros(), &Node::RemoveMember, node);
}

Answer NodeThread::Backup(const std::string& directory, ReadLevel level, CallTimeout timeout) {
  return impl_->Await("Backup", timeout.micros(), &Node::Backup, paths::AbsolutePath(directory), level);
}

Answer NodeThread::CompareStates(CallTimeout timeout) {
  return impl_->Await("CompareStates", timeout.micros(), &Node::CompareStates);
}

absl::Status NodeThread::WaitUntilReady(CallTimeout timeout) {
  constexpr std::chrono::microseconds kRetryDelay(10'000);
  if (absl::Status status = impl_->thread.CheckMayWait(); !status.ok()) return status;
  const SpanId span = BeginRequest("WaitUntilReady", "");
  const auto end = [span](absl::Status status) {
    EndRequest(span, status.ok() ? Outcome::kOk : Outcome::kRefused, status, "");
    return status;
  };
  const auto left_micros = [this, deadline = impl_->requests.Deadline(timeout.micros())] {
    return deadline - impl_->loop.ReadMonotonic().micros;
  };
  while (true) {
    const NodeStatus current = status();
    if (!current.stopped.ok()) return end(current.stopped);
    absl::Status obstacle = current.ready;
    if (obstacle.ok()) obstacle = impl_->Await("", left_micros(), &Node::AwaitCurrentState).status;
    if (obstacle.ok()) return end(obstacle);
    if (left_micros() <= kRetryDelay.count()) {
      return end(absl::DeadlineExceededError(absl::StrCat("the node is not ready: ", obstacle.message())));
    }
    std::mutex mutex;
    std::unique_lock lock(mutex);
    threading::Condition().WaitFor(lock, kRetryDelay, [] { return false; });
  }
}

absl::Status NodeThread::ServeClients(const std::string& address, const std::string& announced) {
  absl::Status status;
  const absl::Status ran = impl_->thread.Run([&] { status = impl_->node->ServeClients(address, announced); });
  return ran.ok() ? status : ran;
}

NodeStatus NodeThread::status() {
  NodeStatus status;
  const absl::Status ran = impl_->thread.Run([&] { status = impl_->node->status(); });
  if (!ran.ok()) status.stopped = status.ready = ran;
  return status;
}

std::string NodeThread::Metrics() {
  std::string text;
  Run([&text](Node& node) { text = node.Metrics(); });
  return text;
}

void NodeThread::Run(const std::function<void(Node&)>& work) {
  impl_->thread.Run([&] { work(*impl_->node); }).IgnoreError();
}

}  // namespace lockstep::runtime
