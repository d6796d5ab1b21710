#include "runtime/node/event_logger.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <ctime>

#include "absl/strings/str_cat.h"
#include "runtime/posix/simulator.h"

namespace lockstep::runtime {
namespace {

constexpr size_t kProblemsMax = 1024;

}  // namespace

void LogToStandardError(LogSeverity severity, const std::string& message) {
  if (Simulator* const simulator = Simulator::Current()) return simulator->Log(message);
  constexpr std::array kNames = {"INFO", "WARNING", "ERROR"};
  const auto now = std::chrono::system_clock::now();
  const std::time_t seconds = std::chrono::system_clock::to_time_t(now);
  const auto millis = std::chrono::duration_cast<std::chrono::milliseconds>(now.time_since_epoch()).count() % 1000;
  std::tm utc{};
  std::array<char, 32> time{};
  if (gmtime_r(&seconds, &utc) != nullptr) std::strftime(time.data(), time.size(), "%Y-%m-%dT%H:%M:%S", &utc);
  std::fprintf(stderr, "%s.%03dZ %s lockstep: %s\n", time.data(), static_cast<int>(millis),
               kNames.at(static_cast<size_t>(severity)), message.c_str());
}

void EventLogger::Log(LogSeverity severity, const std::string& message) const {
  // A message may quote text from an exception or a peer. Line breaks in that text must not start a new log line.
  std::string line = absl::StrCat("node ", ToString(self_), ": ", message);
  std::ranges::replace_if(
      line, [](char c) { return static_cast<unsigned char>(c) < ' '; }, ' ');
  log_(severity, line);
}

void EventLogger::LogStatus(const absl::Status& status, const std::string& recovered) const {
  Log(status.ok() ? LogSeverity::kInfo : LogSeverity::kError, status.ok() ? recovered : std::string(status.message()));
}

void EventLogger::LogProblem(const std::string& whom, const absl::Status& why) {
  if (problems_.size() >= kProblemsMax) problems_.clear();
  if (std::exchange(problems_[whom], why) == why) return;
  Log(LogSeverity::kWarning, absl::StrCat("connection with ", whom, ": ", why.message()));
}

void EventLogger::OnStarted(const DurableState& durable, const State& state, const EffectSink& effects) {
  Log(LogSeverity::kInfo, absl::StrCat("started in term ", state.current_term, " with a log up to index ",
                                       state.log.last_index(), "; members: ", ToString(state.configuration())));
  ForwardingObserver::OnStarted(durable, state, effects);
}

void EventLogger::OnRoleChanged(const effect::RoleChanged& changed) {
  if (const NodeId previous = std::exchange(leader_, changed.leader); previous != leader_) {
    Log(LogSeverity::kInfo, leader_ == kNoNode
                                ? absl::StrCat("node ", ToString(previous), " is no longer the leader")
                                : absl::StrCat("node ", ToString(leader_), " is the leader of term ", changed.term));
  }
  ForwardingObserver::OnRoleChanged(changed);
}

void EventLogger::OnConfigurationChanged(const ConfigurationEntry& configuration) {
  Log(LogSeverity::kInfo,
      absl::StrCat("members from index ", configuration.index, ": ", ToString(configuration.configuration)));
  ForwardingObserver::OnConfigurationChanged(configuration);
}

void EventLogger::OnStorage(const absl::Status& status) {
  LogStatus(status, "the disk works again");
  ForwardingObserver::OnStorage(status);
}

void EventLogger::OnMachineStalled(const absl::Status& status) {
  LogStatus(status, "the state machine makes progress again");
  ForwardingObserver::OnMachineStalled(status);
}

void EventLogger::OnSlowingFor(NodeId member) {
  if (member == kNoNode) {
    Log(LogSeverity::kInfo, "writes are no longer slowed down");
  } else {
    Log(LogSeverity::kWarning, absl::StrCat("slowing writes down until node ", ToString(member),
                                            " has caught up; check its disk and its link"));
  }
  ForwardingObserver::OnSlowingFor(member);
}

void EventLogger::OnStopped(const absl::Status& why) {
  Log(LogSeverity::kError, absl::StrCat("stopped: ", why.message()));
  ForwardingObserver::OnStopped(why);
}

void EventLogger::OnConnected(NodeId peer, Channel channel) {
  const std::string whom = "node " + ToString(peer);
  if (channel == Channel::kMessages && problems_.erase(whom) != 0) Log(LogSeverity::kInfo, "connected to " + whom);
  ForwardingObserver::OnConnected(peer, channel);
}

void EventLogger::OnDisconnected(NodeId peer, Channel channel, const absl::Status& why, bool was_up) {
  if (channel == Channel::kMessages) LogProblem("node " + ToString(peer), why);
  ForwardingObserver::OnDisconnected(peer, channel, why, was_up);
}

void EventLogger::OnTrouble(const std::string& whom, const absl::Status& why) {
  // Track incoming and outgoing problems under different keys. Otherwise two alternating problems with one peer would
  // look like changes, and be logged again each time.
  LogProblem(whom + " (incoming)", why);
  ForwardingObserver::OnTrouble(whom, why);
}

void EventLogger::OnFounding(const absl::Status& status) {
  Log(status.ok() ? LogSeverity::kInfo : LogSeverity::kWarning,
      status.ok() ? "the bootstrap is complete" : std::string(status.message()));
  ForwardingObserver::OnFounding(status);
}

void EventLogger::OnTornWrite(const std::string& message) {
  Log(LogSeverity::kWarning, message);
  ForwardingObserver::OnTornWrite(message);
}

void EventLogger::OnRemoved(const absl::Status& why) {
  Log(LogSeverity::kWarning, std::string(why.message()));
  ForwardingObserver::OnRemoved(why);
}

void EventLogger::OnDiverged(NodeId node, const absl::Status& why) {
  Log(LogSeverity::kError, std::string(why.message()));
  ForwardingObserver::OnDiverged(node, why);
}

}  // namespace lockstep::runtime
