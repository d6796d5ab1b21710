#include "runtime/timing/step_times.h"

#include <algorithm>
#include <cstddef>
#include <variant>

namespace lockstep::runtime {

void StepTimes::OnStep(int64_t now_micros, const Event& event, const State& state, const EffectSink& effects) {
  TakeEvent(now_micros, event);
  for (const Effect& effect : effects) TakeEffect(now_micros, effect);
  // A snapshot may take the place of entries that were being applied.
  while (!applies_.empty() && applies_.front().first <= state.applied_index) applies_.pop_front();
  if (state.role != Role::kLeader) heartbeats_.clear();
  if (!std::holds_alternative<input::HeartbeatTimeout>(event)) return;
  std::erase_if(heartbeats_, [&](const auto& peer) { return !state.configuration().IsMember(peer.first); });
}

void StepTimes::TakeEvent(int64_t now_micros, const Event& event) {
  if (const auto* done = std::get_if<input::WriteDone>(&event)) {
    Finish(syncs_, done->write_id, {Operation::kSync, kNoNode, 0, now_micros});
  } else if (const auto* applied = std::get_if<input::Applied>(&event)) {
    Finish(applies_, applied->index, {Operation::kApply, kNoNode, 0, now_micros});
  } else if (const auto* received = std::get_if<input::Receive>(&event)) {
    const auto* const reply = std::get_if<HeartbeatReply>(&received->message.body);
    const auto peer = reply == nullptr ? heartbeats_.end() : heartbeats_.find(received->message.source);
    if (peer != heartbeats_.end())
      Finish(peer->second, reply->round, {Operation::kHeartbeat, peer->first, 0, now_micros});
  } else if (std::holds_alternative<input::WriteFailed>(event)) {
    syncs_.clear();
  }
}

void StepTimes::TakeEffect(int64_t now_micros, const Effect& effect) {
  const auto begin = [now_micros](Open& open, uint64_t number) {
    constexpr size_t kOpenMax = 1024;
    if (open.size() < kOpenMax && (open.empty() || number > open.back().first)) open.emplace_back(number, now_micros);
  };
  if (const auto* append = std::get_if<effect::AppendLog>(&effect)) {
    begin(syncs_, append->write_id);
  } else if (const auto* vote = std::get_if<effect::SaveVote>(&effect)) {
    begin(syncs_, vote->write_id);
  } else if (const auto* apply = std::get_if<effect::Apply>(&effect)) {
    begin(applies_, apply->last);
  } else if (const auto* send = std::get_if<effect::Send>(&effect)) {
    const auto* const heartbeat = std::get_if<Heartbeat>(&send->message.body);
    if (heartbeat != nullptr) begin(heartbeats_[send->message.dest], heartbeat->round);
  }
}

void StepTimes::Finish(Open& open, uint64_t number, Sample sample) {
  while (!open.empty() && open.front().first < number) open.pop_front();
  if (open.empty() || open.front().first != number) return;
  sample.from_micros = open.front().second;
  open.pop_front();
  if (sample.operation == Operation::kSync) {
    const int64_t age = sample.micros();
    sample.from_micros = std::max(sample.from_micros, std::exchange(synced_micros_, sample.until_micros));
    // Writes that finish together have shared one sync.
    if (8 * sample.micros() < age) return;
  }
  finished_(sample);
}

void StepTimes::VisitOpen(int64_t now_micros, const Sink& visit) const {
  if (!syncs_.empty()) visit({Operation::kSync, kNoNode, std::max(syncs_.front().second, synced_micros_), now_micros});
  if (!applies_.empty()) visit({Operation::kApply, kNoNode, applies_.front().second, now_micros});
  for (const auto& [peer, open] : heartbeats_) {
    if (!open.empty()) visit({Operation::kHeartbeat, peer, open.front().second, now_micros});
  }
}

void StepTimes::Clear() {
  synced_micros_ = 0;
  syncs_.clear();
  applies_.clear();
  heartbeats_.clear();
}

}  // namespace lockstep::runtime
