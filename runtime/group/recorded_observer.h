// RecordedObserver passes a node's events to a Recorder, and then to another observer.
#ifndef LOCKSTEP_RUNTIME_GROUP_RECORDED_OBSERVER_H_
#define LOCKSTEP_RUNTIME_GROUP_RECORDED_OBSERVER_H_

#include <string>

#include "absl/status/status.h"
#include "runtime/group/forwarding_observer.h"
#include "runtime/group/group_options.h"
#include "runtime/recording/recorder.h"

namespace lockstep::runtime {

// Returns the Recorder options for a member with these `options`. Its trace is limited to `bytes_max` bytes.
inline RecorderOptions RecorderOptionsOf(const GroupOptions& options, uint64_t bytes_max) {
  return {.bytes_max = bytes_max,
          .cluster = options.cluster,
          .group = options.group,
          .election_timeout_micros = options.driver.election_timeout_micros,
          .heartbeat_micros = options.driver.heartbeat_micros};
}

// Returns true if a recording keeps the end of a connection. Of the attempts that fail, it keeps only the refusals.
inline bool IsRecordedLoss(Channel channel, const absl::Status& why, bool was_up) {
  return channel == Channel::kMessages && (was_up || absl::IsPermissionDenied(why));
}

class RecordedObserver final : public ForwardingObserver {
 public:
  // `next` may be null.
  RecordedObserver(Files& files, const Clock& clock, const RecorderOptions& options, NodeObserver* next)
      : ForwardingObserver(next), recorder_(files, clock, options) {}
  Recorder& recorder() { return recorder_; }

  void OnStarted(const DurableState& durable, const State& state, const EffectSink& effects) override {
    recorder_.OnStarted(durable, state, effects);
    ForwardingObserver::OnStarted(durable, state, effects);
  }
  void OnStep(const Input& input, const State& state, const EffectSink& effects) override {
    recorder_.OnStep(input, state, effects);
    ForwardingObserver::OnStep(input, state, effects);
  }
  void OnStorage(const absl::Status& status) override {
    recorder_.OnStorage(status);
    ForwardingObserver::OnStorage(status);
  }
  void OnStopped(const absl::Status& why) override {
    recorder_.OnStopped(why);
    ForwardingObserver::OnStopped(why);
  }
  void OnConnected(NodeId peer, Channel channel) override {
    if (channel == Channel::kMessages) recorder_.Note(traces::proto::NOTE_KIND_CONNECTED, peer, "");
    ForwardingObserver::OnConnected(peer, channel);
  }
  void OnDisconnected(NodeId peer, Channel channel, const absl::Status& why, bool was_up) override {
    if (IsRecordedLoss(channel, why, was_up)) {
      recorder_.Note(traces::proto::NOTE_KIND_DISCONNECTED, peer, std::string(why.message()));
    }
    ForwardingObserver::OnDisconnected(peer, channel, why, was_up);
  }

 private:
  Recorder recorder_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_RECORDED_OBSERVER_H_
