// RoundTrips measures the round-trip times of a leader's heartbeats, from the Raft core's inputs and effects.
#ifndef LOCKSTEP_SERVER_TELEMETRY_ROUND_TRIPS_H_
#define LOCKSTEP_SERVER_TELEMETRY_ROUND_TRIPS_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <variant>

#include "core/effect.h"
#include "core/input.h"
#include "runtime/clock.h"
#include "runtime/durations.h"

namespace lockstep::runtime {

class RoundTrips {
 public:
  explicit RoundTrips(const Clock& clock) : clock_(clock) {}

  // Call this from DriverObserver::OnStep.
  void OnStep(const Input& input, const EffectSink& effects) {
    if (const auto* received = std::get_if<input::Receive>(&input.event)) {
      const auto* reply = std::get_if<HeartbeatReply>(&received->message.body);
      if (reply != nullptr) OnReply(received->message.source, reply->round);
    }
    for (const Effect& effect : effects) {
      const auto* send = std::get_if<effect::Send>(&effect);
      const auto* heartbeat = send == nullptr ? nullptr : std::get_if<Heartbeat>(&send->message.body);
      if (heartbeat != nullptr) OnSend(send->message.dest, heartbeat->round);
    }
  }
  // Returns the round-trip times for each peer.
  const std::map<NodeId, Durations>& durations() const { return durations_; }

 private:
  struct Round {
    uint64_t number = 0;
    int64_t begun_micros = 0;
  };
  static constexpr size_t kOpenMax = 64;  // At most this many unanswered heartbeats are tracked per peer.

  void OnSend(NodeId dest, uint64_t round) {
    std::deque<Round>& open = open_[dest];
    if (!open.empty() && round <= open.back().number) open.clear();  // Round numbers restart in each term.
    open.push_back({round, clock_.ReadMonotonic().micros});
    if (open.size() > kOpenMax) open.pop_front();
  }
  void OnReply(NodeId source, uint64_t round) {
    std::deque<Round>& open = open_[source];
    while (!open.empty() && open.front().number < round) open.pop_front();
    if (open.empty() || open.front().number != round) return;
    durations_[source].Add(clock_.ReadMonotonic().micros - open.front().begun_micros);
    open.pop_front();
  }

  const Clock& clock_;
  std::map<NodeId, std::deque<Round>> open_;
  std::map<NodeId, Durations> durations_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_TELEMETRY_ROUND_TRIPS_H_
