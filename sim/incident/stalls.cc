#include "sim/incident/stalls.h"

#include <variant>

#include "runtime/timing/episode.h"

namespace lockstep::sim {

std::vector<Stalls::Interval> Stalls::Take(const Happened& happened, int64_t last_micros, int64_t stalled_micros,
                                           const runtime::StepTimes& times) {
  constexpr int64_t kWakingMicros = 10'000;
  constexpr int kCoincidencesMin = 2;
  constexpr size_t kDoubtfulMax = 1024;
  const RecordedEvent& event = happened.moment;
  const int64_t now = event.time_micros, unit = runtime::ReportUnitMicros(event.election_timeout_micros);
  if (event.heartbeat_micros > 0 && now - last_micros > event.heartbeat_micros + runtime::Baseline::Floor(unit)) {
    lapse_ = Lapse{{last_micros, now}};
    times.VisitOpen(now, [this](const runtime::StepTimes::Sample& sample) {
      lapse_->had_open_work |= sample.operation != runtime::StepTimes::Operation::kHeartbeat;
    });
  }
  if (!lapse_.has_value() || now - lapse_->interval.second > kWakingMicros || event.kind != RecordedEventKind::kStep)
    return {};
  const Event& input = event.input.event;
  // A leader with leases puts off its next heartbeat for up to half an election timeout while the last is unanswered.
  const bool may_wait =
      happened.state.options.lease_micros != 0 && now - lapse_->interval.first < 3 * event.election_timeout_micros / 4;
  if (happened.role_before == Role::kLeader && !may_wait) return {std::exchange(lapse_, std::nullopt)->interval};

  Lapse& lapse = *lapse_;
  lapse.ends_with_work |=
      std::holds_alternative<input::WriteDone>(input) || std::holds_alternative<input::Applied>(input);
  lapse.ends_with_message |= std::holds_alternative<input::Receive>(input);
  lapse.ends_with_timer |= std::holds_alternative<input::ElectionTimeout>(input);
  const bool follows_stall =
      stalled_micros != 0 && !runtime::Episode(stalled_micros).IsOverAt(lapse.interval.first, unit);
  // No timer of a running voter is as long as this.
  if (follows_stall && lapse.ends_with_timer && now - lapse.interval.first > 9 * event.election_timeout_micros / 4)
    return {std::exchange(lapse_, std::nullopt)->interval};
  const bool is_coincidence = lapse.had_open_work && lapse.ends_with_work &&
                              (lapse.ends_with_message || lapse.ends_with_timer || follows_stall);
  // The lapses of a member that is cut off end with nothing but its timer.
  if ((is_coincidence || lapse.ends_with_message) && !std::exchange(lapse.is_listed, true)) {
    if (runtime::Episode(series_until_micros_).IsOverAt(lapse.interval.first, unit) ||
        doubtful_.size() == kDoubtfulMax) {
      doubtful_.clear();
      coincidences_ = 0;
    }
    doubtful_.push_back(lapse.interval);
    series_until_micros_ = now;
  }
  if (is_coincidence) {
    coincidences_ += follows_stall ? kCoincidencesMin : 1;
    lapse_.reset();
  }
  return coincidences_ >= kCoincidencesMin ? std::exchange(doubtful_, {}) : std::vector<Interval>();
}

}  // namespace lockstep::sim
