// A worker process sends a run's random draws, events and result to its parent process in this byte stream.
//
// Both ends are the same program, so trivially copyable values are sent as raw bytes. The Raft nodes' states are too
// large to send after each step. The reader recomputes them by passing the same inputs to the Raft step function.
#ifndef LOCKSTEP_CLI_ISOLATION_RUN_STREAM_H_
#define LOCKSTEP_CLI_ISOLATION_RUN_STREAM_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "sim/choices.h"
#include "sim/observer.h"
#include "sim/run.h"

namespace lockstep::cli {

// RunWriter encodes a simulator run. It supports only simulations of whole nodes and of applications.
class RunWriter final : public sim::Observer {
 public:
  explicit RunWriter(std::function<void(std::string_view)> send) : send_(std::move(send)) {}

  // Records that the simulator drew a random number below `bound`.
  void OnDraw(uint64_t bound);
  // Sets the label of the draws that follow.
  void OnLabel(const sim::DrawLabel& label);
  void OnResult(const sim::RunResult& result);

  void OnStart(const sim::StartEvent& event) override;
  void OnCrash(const sim::CrashEvent& event) override;
  void OnStep(const sim::StepEvent& event) override;
  void OnMessage(const sim::MessageEvent& event) override;
  void OnFault(const sim::FaultEvent& event) override;
  void OnCut(const sim::CutEvent& event) override;
  void OnClient(const sim::ClientEvent& event) override;
  void OnActivity(const sim::ActivityEvent& event) override;
  void OnLog(int64_t time_micros, NodeId node, std::string_view text) override;
  void OnHealed(int64_t time_micros) override;

 private:
  template <typename... Fields>
  void Write(char tag, const Fields&... fields);

  const std::function<void(std::string_view)> send_;
  std::string body_;
  std::string head_;
  sim::DrawLabel label_;
};

// RunReader decodes the stream. It replays the run's random draws on `choices`, and reports the run's events to
// `observer`, which may be null.
class RunReader {
 public:
  // `choices` must be in the state in which the writer's run began. `choices` and `observer` must outlive this object.
  RunReader(sim::Choices& choices, sim::Observer* observer) : choices_(choices), observer_(observer) {}

  // Consumes the next bytes of the stream. After a malformed message, the rest of the stream has no effect.
  void Take(std::string_view bytes);
  // Returns the simulator run's result, or nullopt if the stream was incomplete.
  std::optional<sim::RunResult>& result() { return result_; }

 private:
  class Fields;
  bool Read(char tag, Fields& fields);
  bool ReadStart(Fields& fields);
  bool ReadStep(Fields& fields);
  bool ReadResult(Fields& fields);

  sim::Choices& choices_;
  sim::Observer* const observer_;
  std::string pending_;  // Buffers the beginning of an incomplete message.
  sim::DrawLabel label_;
  bool is_malformed_ = false;
  std::map<std::pair<uint64_t, NodeId>, State> states_;  // The key is a group and a node.
  EffectSink effects_;
  std::optional<sim::RunResult> result_;
};

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_ISOLATION_RUN_STREAM_H_
