// Impact measures what clients suffered. It uses the servers' summaries of their calls. In recordings without any, it
// uses the requests that reached a Raft core.
#ifndef LOCKSTEP_SIM_INCIDENT_IMPACT_H_
#define LOCKSTEP_SIM_INCIDENT_IMPACT_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "sim/incident/background.h"
#include "sim/incident/collapse.h"
#include "sim/incident/diagnosis.h"
#include "sim/incident/leadership.h"
#include "sim/incident/series.h"

namespace lockstep::sim {

class Impact {
 public:
  struct Requests {
    Series ended{Series::Merge::kSum, 1'000'000};
    Series failed{Series::Merge::kSum, 1'000'000};
    Series slowest_micros{Series::Merge::kLargest, 1'000'000};
  };

  void Take(const Happened& happened);

  const Requests& requests() const { return has_summaries() ? served_ : in_cores_; }
  bool has_summaries() const { return !served_.ended.buckets().empty(); }

  // A Headline has a few sentences in each field.
  struct Headline {
    bool has_suffered = false;
    std::string impact;
    std::string cause;
  };
  Headline Summarize(const Diagnosis& diagnosis, const std::vector<Pause>& outages, const Background& background) const;

 private:
  void TakeStep(const Happened& happened);
  // Returns the cause during which the clients suffered most. Requires: there is one.
  const Trouble& LikelyCause(const Diagnosis& diagnosis, const std::vector<Pause>& outages,
                             const std::optional<Collapse>& collapse) const;

  Requests served_;
  Requests in_cores_;
  std::map<size_t, std::map<RequestId, int64_t>> open_;  // Holds the times at which each member's requests began.
  std::string error_;                                    // This is from the summary with the most failures.
  int64_t error_count_ = 0;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_INCIDENT_IMPACT_H_
