// Recognizes a restart with --force-new-cluster in a member's recording, and determines which committed entries
// the restart lost.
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
  Index last_index = 0;       // The member's log ended at this index when it was restarted.
  Index kept_index = 0;       // Up to this index, the member's log agrees with what the former cluster committed.
  Index committed_index = 0;  // The former cluster had committed up to this index, as far as the recordings show.
  bool is_split = false;      // The former cluster has committed more entries since.

  // Returns the number of committed entries that the new cluster lacks.
  Index lost_entries() const { return committed_index > kept_index ? committed_index - kept_index : 0; }
};

class ForcedRestarts {
 public:
  // Processes the next event of the incident. Returns a value if that event is a restart with --force-new-cluster.
  std::optional<ForcedRestart> Take(const Happened& happened);

  // Returns true if some member of `cluster` has been restarted with --force-new-cluster.
  bool IsAbandoned(uint64_t cluster) const;

 private:
  struct Cluster {
    Index committed_index = 0;
    std::map<Term, Index> first_committed;  // Maps each term to the lowest index known to be committed with that term.
    bool is_abandoned = false;
  };
  // Maps the first index of each term in a log's uncommitted end to that term.
  using Terms = std::map<Index, Term>;
  struct Tail {
    Terms terms;
    Index last_index = 0;
  };
  static Tail TailOf(const State& state);

  std::map<size_t, Tail> tails_;  // The key is a member's index in the incident.
  std::map<uint64_t, Cluster> clusters_;
  std::map<size_t, uint64_t> cluster_of_;  // Maps a member's index in the incident to its cluster id.
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_INCIDENT_FORCED_RESTART_H_
