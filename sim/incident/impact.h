// Impact measures what clients suffered. It uses the servers' summaries of their calls. In recordings without any, it
// uses the requests that reached a Raft core.
#ifndef LOCKSTEP_SIM_INCIDENT_IMPACT_H_
#define LOCKSTEP_SIM_INCIDENT_IMPACT_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "sim/incident/background.h"
#include "sim/incident/collapse.h"
#include "sim/incident/coverage.h"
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
    bool is_partial = false;  // The recordings may miss requests or faults, as the text says.
    std::string impact;
    std::string cause;
  };
  Headline Summarize(const Diagnosis& diagnosis, const Coverage& coverage, const std::vector<Pause>& outages,
                     const Background& background) const;

 private:
  void TakeStep(const Happened& happened);
  // Returns the sentence that counts the requests, and lists the errors of those that failed.
  std::string RequestsText(bool is_partial) const;

  Requests served_;
  Requests in_cores_;
  std::map<size_t, std::map<RequestId, int64_t>> open_;  // Holds the times at which each member's requests began.
  std::map<std::string, int64_t> errors_;                // Counts the failed requests by their error.
  std::map<size_t, int64_t> refused_;                    // Counts the refused calls of each member's next summary.
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_INCIDENT_IMPACT_H_
