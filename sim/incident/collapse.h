// A Collapse is a period in which the cluster served less than half of its usual requests.
#ifndef LOCKSTEP_SIM_INCIDENT_COLLAPSE_H_
#define LOCKSTEP_SIM_INCIDENT_COLLAPSE_H_

#include <cstdint>
#include <optional>
#include <vector>

#include "sim/incident/series.h"
#include "sim/incident/trouble.h"

namespace lockstep::sim {

struct Collapse {
  int64_t from_micros = 0;
  int64_t until_micros = 0;
  double usual_per_second = 0;
  double per_second = 0;
};

// Returns the collapse that cost the most requests. Clients may also just have sent less, so a period counts only if
// its requests were much slower than before, or if it coincides with one of `causes`.
std::optional<Collapse> FindCollapse(const Series& ended, const Series& slowest_micros,
                                     const std::vector<Trouble>& causes);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_INCIDENT_COLLAPSE_H_
