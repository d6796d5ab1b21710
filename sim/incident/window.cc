#include "sim/incident/window.h"

#include <variant>

#include "core/fingerprint.h"
#include "core/start.h"

namespace lockstep::sim {
namespace {

// Recordings that are saved together end within this time of each other.
constexpr int64_t kSaveSkewMicros = 500'000;

}  // namespace

void Window::OnMoment(const Happened& happened) {
  const int64_t time = happened.moment.time_micros;
  const State& state = happened.state;
  if (const int64_t rest = time + happened.pause_micros - from_micros_; time < from_micros_ && rest > 0 && steps_ == 0)
    recorder_.OnFault({0, Fault::kPause, FaultPhase::kOnce, state.id, kNoNode, rest});
  if (time < from_micros_ || time > until_micros_) return;
  const RecordedEventKind kind = happened.moment.kind;
  if (kind == RecordedEventKind::kLost) return;
  EndSilentLanes(happened, time - from_micros_);
  if (kind == RecordedEventKind::kStep) {
    TakeStep(happened, time - from_micros_);
  } else if (kind == RecordedEventKind::kStart || kind == RecordedEventKind::kResume) {
    const DurableState durable{state.current_term, state.voted_for, state.snapshot, state.log};
    recorder_.OnStart({time - from_micros_, state.id, durable, state, happened.effects});
  }
  if (happened.pause_micros > 0) {
    recorder_.OnFault(
        {time - from_micros_, Fault::kPause, FaultPhase::kOnce, state.id, kNoNode, happened.pause_micros});
  }
  const RecordedEventKind next = happened.next == nullptr ? RecordedEventKind::kStep : happened.next->kind;
  if (next == RecordedEventKind::kStart) recorder_.OnCrash({time - from_micros_, state.id});
  if (next == RecordedEventKind::kEnd || next == RecordedEventKind::kLost) silent_[state.id] = time - from_micros_;
}

// Marks a member as down once the other recordings continue past the end of its own. The end of its recording alone
// does not prove a crash, because a recording also ends when it is saved.
void Window::EndSilentLanes(const Happened& happened, int64_t time_micros) {
  const bool elects = happened.state.role != happened.role_before;
  std::erase_if(silent_, [&](const auto& silent) {
    if (!elects && silent.first != happened.state.id && time_micros - silent.second < kSaveSkewMicros) return false;
    recorder_.OnCrash({time_micros, silent.first});
    return true;
  });
}

void Window::TakeStep(const Happened& happened, int64_t time_micros) {
  const State& state = happened.state;
  if (const auto* receive = std::get_if<input::Receive>(&happened.moment.input.event)) {
    const auto sent = messages_.find(FingerprintOf(receive->message).low);
    if (sent != messages_.end()) {
      recorder_.OnMessage({time_micros, MessageFate::kDelivered, sent->second, receive->message});
      messages_.erase(sent);
    }
  }
  recorder_.OnStep(
      {++steps_, time_micros, state.id, happened.moment.input, happened.effects, happened.effects.size(), state});
  for (const Effect& effect : happened.effects) {
    const auto* send = std::get_if<effect::Send>(&effect);
    if (send == nullptr) continue;
    messages_[FingerprintOf(send->message).low] = ++last_message_;
    recorder_.OnMessage({time_micros, MessageFate::kSent, last_message_, send->message});
  }
}

// This is called after the violating step has been replayed, but before OnMoment is called for that step.
void Window::OnFinding(const Finding& finding) {
  if (violation_.has_value() || finding.time_micros < from_micros_ || finding.time_micros > until_micros_) return;
  violation_ =
      Violation{finding.property, steps_ + 1, finding.time_micros - from_micros_, finding.node, finding.evidence};
}

void Window::End() {
  RunResult result;
  result.steps = steps_;
  result.simulated_micros = until_micros_ - from_micros_;
  result.violation = violation_;
  recorder_.End(result);
}

}  // namespace lockstep::sim
