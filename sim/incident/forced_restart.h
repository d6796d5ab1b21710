// Recognizes a restart with --force-new-cluster in a member's recording, and works out what it lost.
#ifndef LOCKSTEP_SIM_INCIDENT_FORCED_RESTART_H_
#define LOCKSTEP_SIM_INCIDENT_FORCED_RESTART_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

#include "sim/incident/incident.h"

namespace lockstep::sim {

struct ForcedRestart {
  NodeId member;
  int64_t time_micros = 0;
  uint64_t former_cluster = 0;
  Index last_index = 0;       // The end of the log that the member took over.
  Index kept_index = 0;       // Up to here that log agrees with what the former cluster committed.
  Index committed_index = 0;  // What the former cluster had committed, as far as the recordings show.

  // Returns the number of committed entries that the new cluster lacks.
  Index lost_entries() const { return committed_index > kept_index ? committed_index - kept_index : 0; }
};

class ForcedRestarts {
 public:
  // Processes the next moment of the incident. Returns a value if that moment is a forced restart.
  std::optional<ForcedRestart> Take(const Happened& happened);

  // Returns true if some member has left this cluster by force.
  bool IsAbandoned(uint64_t cluster) const;

 private:
  struct Cluster {
    Index committed_index = 0;
    std::map<Term, Index> first_committed;  // The lowest index that is known to be committed with each term.
    bool is_abandoned = false;
  };
  std::map<uint64_t, Cluster> clusters_;
  std::map<size_t, uint64_t> cluster_of_;  // The key is the member's index.
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_INCIDENT_FORCED_RESTART_H_
