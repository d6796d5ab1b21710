#include "extras/groups/node/observers.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "runtime/group/recorded_observer.h"
#include "runtime/node/observer_thread.h"
#include "runtime/recording/shared_recorder.h"

namespace lockstep::runtime {
namespace {

// Owns the chain of a replica's observers: the trace recorder, the event logger, and the program's observer.
class ReplicaObserver final : public ForwardingObserver {
 public:
  // `program` is the application's own observer. Events go to `logger`, which must forward them to `program`, or
  // straight to `program` if `logger` is null. `program` may be null too.
  ReplicaObserver(std::unique_ptr<NodeObserver> program, std::unique_ptr<NodeObserver> logger)
      : ForwardingObserver(logger != nullptr ? logger.get() : program.get()),
        program_(std::move(program)),
        logger_(std::move(logger)) {}

  void Record(SharedRecorder& recorder, GroupId group, const DriverOptions& options) {
    track_.emplace(recorder, group, options);
  }

  void RecordLogged(LogSeverity severity, const std::string& line) {
    if (track_.has_value() && severity != LogSeverity::kInfo) track_->Log({severity == LogSeverity::kError, line});
  }

  void OnStarted(const DurableState& durable, const State& state, const EffectSink& effects) override {
    if (track_.has_value()) track_->OnStarted(durable, state, effects);
    ForwardingObserver::OnStarted(durable, state, effects);
  }
  DriverObserver& step_observer() override {
    if (program_ == nullptr && track_.has_value()) return *track_;
    return *this;
  }
  // Raft steps bypass the logger, which would ignore them.
  void OnStep(const Input& input, const State& state, const EffectSink& effects) override {
    if (track_.has_value()) track_->OnStep(input, state, effects);
    if (program_ != nullptr) program_->OnStep(input, state, effects);
  }
  void OnStorage(const absl::Status& status) override {
    if (track_.has_value()) track_->OnStorage(status);
    ForwardingObserver::OnStorage(status);
  }
  void OnStopped(const absl::Status& why) override {
    if (track_.has_value()) track_->OnStopped(why);
    ForwardingObserver::OnStopped(why);
  }

 private:
  const std::unique_ptr<NodeObserver> program_;
  const std::unique_ptr<NodeObserver> logger_;
  std::optional<SharedRecorder::Track> track_;
};

}  // namespace

ProcessObservers::ProcessObservers(const MultiNodeOptions& options, SharedRecorder* recorder)
    : options_(options),
      recorder_(recorder),
      log_thread_(options.log == nullptr ? nullptr : std::make_unique<ObserverThread>(nullptr, 0)),
      log_(log_thread_ == nullptr ? nullptr : log_thread_->WrapLog(options.log)),
      connections_(
          options.id, [this](LogSeverity severity, const std::string& line) { Log(severity, line); }, nullptr) {}

ProcessObservers::~ProcessObservers() = default;

void ProcessObservers::Log(LogSeverity severity, std::string line) {
  if (recorder_ != nullptr && severity != LogSeverity::kInfo) recorder_->Log({severity == LogSeverity::kError, line});
  Print(severity, std::move(line));
}

void ProcessObservers::Print(LogSeverity severity, std::string line) {
  if (log_thread_ == nullptr) return;
  // A log line may quote an error message from the program. Line breaks in that message must not start a new log line.
  std::ranges::replace_if(
      line, [](char c) { return static_cast<unsigned char>(c) < ' '; }, ' ');
  log_(severity, line);
}

GroupSetHooks ProcessObservers::hooks() {
  GroupSetHooks hooks;
  hooks.make_observer = [this](GroupId group, GroupOptions& options) { return MakeReplicaObserver(group, options); };
  hooks.replica_failed = [this](GroupId group, NodeId replica, const absl::Status& why) {
    Log(LogSeverity::kError, absl::StrCat("group ", group, ": node ", ToString(replica), ": ", why.message()));
  };
  hooks.replica_removed = [this](GroupId group, NodeId replica) {
    Log(LogSeverity::kInfo, absl::StrCat("group ", group, ": node ", ToString(replica), ": the replica is deleted"));
  };
  hooks.torn_write = [this](const std::string& message) { Log(LogSeverity::kWarning, message); };
  return hooks;
}

std::unique_ptr<NodeObserver> ProcessObservers::MakeReplicaObserver(GroupId group, GroupOptions& options) {
  std::unique_ptr<NodeObserver> program = options_.make_observer ? options_.make_observer(group) : nullptr;
  options.driver.reports_leading = program != nullptr;
  std::unique_ptr<NodeObserver> logger;
  const auto owner = std::make_shared<ReplicaObserver*>();  // It is made from the logger, and set before any event.
  if (log_thread_ != nullptr) {
    const auto log = [this, group, owner](LogSeverity severity, const std::string& line) {
      (*owner)->RecordLogged(severity, line);
      Print(severity, absl::StrCat("group ", group, ": ", line));
    };
    logger = std::make_unique<EventLogger>(options.id, log, program.get());
  }
  auto observer = std::make_unique<ReplicaObserver>(std::move(program), std::move(logger));
  *owner = observer.get();
  if (recorder_ != nullptr) observer->Record(*recorder_, group, options.driver);
  return observer;
}

void ProcessObservers::OnConnected(NodeId peer, Channel channel) {
  if (recorder_ != nullptr && channel == Channel::kMessages) {
    recorder_->Note(traces::proto::NOTE_KIND_CONNECTED, peer, "");
  }
  connections_.OnConnected(peer, channel);
}

void ProcessObservers::OnDisconnected(NodeId peer, Channel channel, const absl::Status& why, bool was_up) {
  if (recorder_ != nullptr && IsRecordedLoss(channel, why, was_up)) {
    recorder_->Note(traces::proto::NOTE_KIND_DISCONNECTED, peer, std::string(why.message()));
  }
  connections_.OnDisconnected(peer, channel, why, was_up);
}

void ProcessObservers::OnTrouble(const std::string& whom, const absl::Status& why) {
  connections_.OnTrouble(whom, why);
}

}  // namespace lockstep::runtime
