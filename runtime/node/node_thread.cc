#include "runtime/node/node_thread.h"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <future>
#include <mutex>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "runtime/node/observer_thread.h"
#include "runtime/posix/absolute_path.h"

namespace lockstep::runtime {
namespace {

Answer Refused(const absl::Status& status) { return {status, effect::Reason::kNone, kNoNode, 0, ""}; }

// Longer timeouts are cut to this, about a century, so that adding the time cannot overflow.
constexpr int64_t kTimeoutMicrosMax = int64_t{3'000'000'000} * 1'000'000;

Answer TimedOut() {
  Answer late = Refused(absl::UnknownError("it may have happened, or may yet: not answered within the time allowed"));
  late.reason = effect::Reason::kTimedOut;
  return late;
}

// Returns a future for the answer to the request that `ask` makes with its argument.
std::future<RequestAnswer> AsFuture(const std::function<absl::Status(AnswerDone)>& ask) {
  const auto promise = std::make_shared<std::promise<RequestAnswer>>();
  std::future<RequestAnswer> future = promise->get_future();
  const absl::Status status = ask([promise](const Answer& answer) { promise->set_value(answer); });
  if (!status.ok()) promise->set_value(Refused(status));
  return future;
}

// Where one caller waits.
class Waiting {
 public:
  void Tell(Answer answer) {
    const std::lock_guard lock(mutex_);
    answer_ = std::move(answer);
    told_.notify_one();
  }
  std::optional<Answer> Wait(int64_t micros) {
    std::unique_lock lock(mutex_);
    told_.wait_for(lock, std::chrono::microseconds(std::min(micros, kTimeoutMicrosMax)),
                   [this] { return answer_.has_value(); });
    return std::move(answer_);
  }

 private:
  std::mutex mutex_;
  std::condition_variable told_;
  std::optional<Answer> answer_;  // Guarded by mutex_.
};

}  // namespace

absl::StatusOr<std::unique_ptr<NodeThread>> NodeThread::Start(const NodeOptions& options, StateMachine& machine,
                                                              NodeObserver* observer) {
  std::unique_ptr<NodeThread> thread(new NodeThread(options.driver.requests));
  NodeOptions used = options;
  if (options.driver.machine_thread && (observer != nullptr || options.log != nullptr)) {
    thread->observer_thread_ = std::make_unique<ObserverThread>(observer, options.driver.heartbeat_micros);
    ObserverThread* const notifier = thread->observer_thread_.get();
    observer = notifier;
    if (options.log != nullptr) {
      const auto log = std::make_shared<const LogFunction>(options.log);
      used.log = [notifier, log](LogSeverity severity, const std::string& message) {
        notifier->PostOptional([log, severity, message] { (*log)(severity, message); });
      };
    }
  }
  auto node = Node::Start(thread->loop_, used, machine, observer);
  if (!node.ok()) return node.status();
  thread->node_ = *std::move(node);
  thread->thread_ = std::thread([loop = &thread->loop_] { loop->Run(); });
  return thread;
}

NodeThread::NodeThread(const RequestLimits& limits) : limits_(limits) {}

NodeThread::~NodeThread() {
  if (!thread_.joinable()) return;
  // Behind everything that has been handed over.
  std::promise<void> ended;
  loop_.Post([this, &ended] {
    node_.reset();
    ended.set_value();
  });
  ended.get_future().wait();
  // The loop runs until the last handler has returned, because that may call this object.
  if (observer_thread_ != nullptr) observer_thread_->Join();
  loop_.Post([this] { loop_.Stop(); });
  thread_.join();
}

void NodeThread::CheckCaller() const { LOCKSTEP_CHECK(std::this_thread::get_id() != thread_.get_id()); }

absl::Status NodeThread::Post(uint64_t bytes, Ask ask, AnswerDone done) {
  const size_t count = ++posted_;
  const uint64_t held = posted_bytes_ += bytes;
  if (count > limits_.requests_max || (count > 1 && held > limits_.bytes_max)) {
    --posted_;
    posted_bytes_ -= bytes;
    return absl::ResourceExhaustedError("too many requests wait for this node: try again later");
  }
  loop_.Post([this, bytes, ask = std::move(ask), done = std::move(done)] {
    --posted_;
    posted_bytes_ -= bytes;
    if (node_ == nullptr) return done(Refused(absl::FailedPreconditionError("this node is shutting down")));
    const auto id = ask(*node_, done);
    if (!id.ok()) done(Refused(id.status()));
  });
  return absl::OkStatus();
}

absl::Status NodeThread::Propose(SharedBytes command, AnswerDone done) {
  const uint64_t bytes = command.size();
  return Post(
      bytes,
      [command = std::move(command)](Node& node, AnswerDone told) { return node.Propose(command, std::move(told)); },
      std::move(done));
}

absl::Status NodeThread::Read(std::string query, ReadLevel level, AnswerDone done) {
  const uint64_t bytes = query.size();
  return Post(
      bytes,
      [query = std::move(query), level](Node& node, AnswerDone told) {
        return node.Read(query, level, std::move(told));
      },
      std::move(done));
}

NodeThread::Ask NodeThread::WithTimeout(Ask ask, int64_t timeout_micros) {
  return [this, ask = std::move(ask), timeout_micros](Node& node, AnswerDone told) {
    const auto timer = std::make_shared<Timer>(loop_);
    // The timer and the request each hold `told`, and whichever comes first takes it.
    const auto pending = std::make_shared<AnswerDone>(std::move(told));
    auto id = ask(node, [timer, pending](Answer answer) {
      timer->Stop();
      if (*pending != nullptr) std::exchange(*pending, nullptr)(std::move(answer));
    });
    if (!id.ok()) return id;
    timer->Set(std::clamp<int64_t>(timeout_micros, 0, kTimeoutMicrosMax), [this, pending, id = *id] {
      if (node_ != nullptr) node_->Cancel(id);
      std::exchange(*pending, nullptr)(TimedOut());
    });
    return id;
  };
}

absl::Status NodeThread::Propose(SharedBytes command, AnswerDone done, int64_t timeout_micros) {
  const uint64_t bytes = command.size();
  Ask ask = [command = std::move(command)](Node& node, AnswerDone told) {
    return node.Propose(command, std::move(told));
  };
  return Post(bytes, WithTimeout(std::move(ask), timeout_micros), std::move(done));
}

absl::Status NodeThread::Read(std::string query, ReadLevel level, AnswerDone done, int64_t timeout_micros) {
  const uint64_t bytes = query.size();
  Ask ask = [query = std::move(query), level](Node& node, AnswerDone told) {
    return node.Read(query, level, std::move(told));
  };
  return Post(bytes, WithTimeout(std::move(ask), timeout_micros), std::move(done));
}

std::future<RequestAnswer> NodeThread::ProposeAsync(std::string command, int64_t timeout_micros) {
  return AsFuture(
      [&](AnswerDone done) { return Propose(SharedBytes(std::move(command)), std::move(done), timeout_micros); });
}

std::future<RequestAnswer> NodeThread::ReadAsync(std::string query, ReadLevel level, int64_t timeout_micros) {
  return AsFuture([&](AnswerDone done) { return Read(std::move(query), level, std::move(done), timeout_micros); });
}

Answer NodeThread::Await(uint64_t bytes, const Ask& ask, int64_t timeout_micros) {
  CheckCaller();
  const auto waiting = std::make_shared<Waiting>();
  const auto id = std::make_shared<RequestId>(0);  // Of the node's thread.
  const absl::Status posted = Post(
      bytes,
      [ask, id](Node& node, AnswerDone told) {
        auto asked = ask(node, std::move(told));
        if (asked.ok()) *id = *asked;
        return asked;
      },
      [waiting](Answer answer) { waiting->Tell(std::move(answer)); });
  if (!posted.ok()) return Refused(posted);
  std::optional<Answer> answer = waiting->Wait(timeout_micros);
  if (answer.has_value()) return *std::move(answer);
  loop_.Post([this, id] {
    if (node_ != nullptr) node_->Cancel(*id);
  });
  return TimedOut();
}

Answer NodeThread::Propose(std::string command, int64_t timeout_micros) {
  const uint64_t bytes = command.size();
  return Await(
      bytes,
      [shared = SharedBytes(std::move(command))](Node& node, AnswerDone told) {
        return node.Propose(shared, std::move(told));
      },
      timeout_micros);
}

Answer NodeThread::Read(std::string query, ReadLevel level, int64_t timeout_micros) {
  const uint64_t bytes = query.size();
  return Await(
      bytes,
      [query = std::move(query), level](Node& node, AnswerDone told) {
        return node.Read(query, level, std::move(told));
      },
      timeout_micros);
}

Answer NodeThread::ChangeConfiguration(const ConfigurationChange& change, int64_t timeout_micros) {
  return Await(
      0, [change](Node& node, AnswerDone told) { return node.ChangeConfiguration(change, std::move(told)); },
      timeout_micros);
}

Answer NodeThread::TransferLeadership(NodeId target, int64_t timeout_micros) {
  return Await(
      0, [target](Node& node, AnswerDone told) { return node.TransferLeadership(target, std::move(told)); },
      timeout_micros);
}

Answer NodeThread::AwaitEnd(const std::function<void(Node&, AnswerDone)>& ask, int64_t timeout_micros) {
  return Await(
      0,
      [ask](Node& node, AnswerDone told) {
        ask(node, std::move(told));
        return absl::StatusOr<RequestId>(0);
      },
      timeout_micros);
}

Answer NodeThread::HandOver(int64_t timeout_micros) {
  return AwaitEnd([](Node& node, AnswerDone told) { node.HandOver(std::move(told)); }, timeout_micros);
}

Answer NodeThread::AddMember(NodeId member, const std::string& address, int64_t timeout_micros) {
  return AwaitEnd([member, address](Node& node, AnswerDone told) { node.AddMember(member, address, std::move(told)); },
                  timeout_micros);
}

Answer NodeThread::Promote(NodeId member, int64_t timeout_micros) {
  return AwaitEnd([member](Node& node, AnswerDone told) { node.Promote(member, std::move(told)); }, timeout_micros);
}

Answer NodeThread::Remove(NodeId member, int64_t timeout_micros) {
  return AwaitEnd([member](Node& node, AnswerDone told) { node.Remove(member, std::move(told)); }, timeout_micros);
}

Answer NodeThread::Backup(const std::string& directory, ReadLevel level, int64_t timeout_micros) {
  return AwaitEnd([path = paths::AbsolutePath(directory), level](
                      Node& node, AnswerDone told) { node.Backup(path, level, std::move(told)); },
                  timeout_micros);
}

Answer NodeThread::CompareStates(int64_t timeout_micros) {
  return AwaitEnd([](Node& node, AnswerDone told) { node.CompareStates(std::move(told)); }, timeout_micros);
}

absl::Status NodeThread::WaitUntilReady(int64_t timeout_micros) {
  constexpr std::chrono::milliseconds kRetryDelay(10);
  const auto deadline =
      std::chrono::steady_clock::now() + std::chrono::microseconds(std::min(timeout_micros, kTimeoutMicrosMax));
  while (true) {
    const NodeStatus current = status();
    if (!current.stopped.ok()) return current.stopped;
    absl::Status obstacle = current.ready;
    const auto left =
        std::chrono::duration_cast<std::chrono::microseconds>(deadline - std::chrono::steady_clock::now());
    if (obstacle.ok()) {
      const Ask ask = [](Node& node, AnswerDone told) { return node.AwaitCurrentState(std::move(told)); };
      obstacle = Await(0, ask, left.count()).status;
    }
    if (obstacle.ok()) return obstacle;
    if (std::chrono::steady_clock::now() + kRetryDelay >= deadline) {
      return absl::DeadlineExceededError(absl::StrCat("the node is not ready: ", obstacle.message()));
    }
    std::this_thread::sleep_for(kRetryDelay);
  }
}

absl::Status NodeThread::ServeClients(const std::string& address, const std::string& announced) {
  absl::Status status = absl::FailedPreconditionError("this node is shutting down");
  Run([&](Node& node) { status = node.ServeClients(address, announced); });
  return status;
}

NodeStatus NodeThread::status() {
  NodeStatus status;
  status.stopped = status.ready = absl::FailedPreconditionError("this node is shutting down");
  Run([&status](Node& node) { status = node.status(); });
  return status;
}

std::string NodeThread::Metrics() {
  std::string text;
  Run([&text](Node& node) { text = node.Metrics(); });
  return text;
}

void NodeThread::Run(const std::function<void(Node&)>& work) {
  CheckCaller();
  std::promise<void> ran;
  loop_.Post([this, &work, &ran] {
    if (node_ != nullptr) work(*node_);
    ran.set_value();
  });
  ran.get_future().wait();
}

}  // namespace lockstep::runtime
