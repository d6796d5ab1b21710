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
  // A voter's election timer ends within two timeouts, unless its driver extends it for slow disks or links. So a
  // longer lapse is strong evidence, but no proof.
  const bool has_missed_timer =
      happened.state.configuration().IsVoter(happened.state.id) &&
      now - lapse.interval.first > 2 * event.election_timeout_micros + runtime::Baseline::Floor(unit);
  const bool is_coincidence = (has_missed_timer && (lapse.ends_with_message || follows_stall)) ||
                              (lapse.had_open_work && lapse.ends_with_work &&
                               (lapse.ends_with_message || lapse.ends_with_timer || follows_stall));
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
