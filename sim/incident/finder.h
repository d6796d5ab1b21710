// Finder selects the most interesting time in an incident. That is the time of the first violation, or of the first
// difference between replay and recording. Failing that, it is the time of the longest outage, or else the end.
#ifndef LOCKSTEP_SIM_INCIDENT_FINDER_H_
#define LOCKSTEP_SIM_INCIDENT_FINDER_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>

#include "sim/incident/incident.h"
#include "sim/incident/story.h"

namespace lockstep::sim {

// Finder forwards all events to a Story (the writer of incident reports), which detects the outages.
class Finder final : public IncidentObserver {
 public:
  explicit Finder(Story& story) : story_(story) {}

  void OnBegin(const std::shared_ptr<const Background>& background) override { story_.OnBegin(background); }
  void OnMoment(const Happened& happened) override {
    last_micros_ = std::max(last_micros_, happened.moment.time_micros);
    story_.OnMoment(happened);
  }
  void OnDifference(size_t member, const Difference& difference) override {
    Take(difference.time_micros);
    story_.OnDifference(member, difference);
  }
  void OnFinding(const Finding& finding) override {
    Take(finding.time_micros);
    story_.OnFinding(finding);
  }
  void OnEnd() override { story_.OnEnd(); }
  // Returns the Unix time of the incident's most interesting moment: the first violation or replay difference, or
  // else the longest outage, or else the last event.
  int64_t micros() const {
    if (wrong_micros_ != 0) return wrong_micros_;
    return story_.longest_pause().has_value() ? story_.longest_pause()->campaign_micros : last_micros_;
  }

 private:
  void Take(int64_t micros) {
    if (wrong_micros_ == 0) wrong_micros_ = micros;
  }
  Story& story_;
  int64_t wrong_micros_ = 0;
  int64_t last_micros_ = 0;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_INCIDENT_FINDER_H_
