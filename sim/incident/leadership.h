// Leadership tracks a cluster's leaders and outages across the recordings of all members.
//
// A leader is serving while a majority responds to it. An outage lasts from the last such contact until a leader
// commits in a later term, or until the same leader regains contact after more than an election timeout. Where the
// leader's recording is missing, the messages that its followers received are used instead.
#ifndef LOCKSTEP_SIM_INCIDENT_LEADERSHIP_H_
#define LOCKSTEP_SIM_INCIDENT_LEADERSHIP_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "sim/incident/incident.h"

namespace lockstep::sim {

struct Reign {
  NodeId leader;
  Term term = 0;
  int64_t from_micros = 0;
  int64_t until_micros = 0;  // This is the latest time at which the node is known to have been the leader.
};

// OutageCause says what happened to the leader at the beginning of an outage.
enum class OutageCause : uint8_t {
  kUnknown,  // The leader's recording does not cover that time.
  kCrashed,  // The leader's recording ends abruptly.
  kStopped,
  kFailed,
  kPaused,
  kHandedOver,
  kNoMajority,  // The leader was running, but no majority responded.
  kDeposed,     // The leader learned of a later term.
};

// Returns a machine-readable name, such as "noMajority".
const char* ToString(OutageCause cause);

// A Pause describes one outage: an interval in which no leader was serving.
struct Pause {
  NodeId old_leader, new_leader;  // `new_leader` is kNoNode if the recordings end during the outage.
  int64_t heard_micros = 0;       // The old leader last heard from a majority at this time.
  int64_t campaign_micros = 0;    // The new leader asked for votes at this time.
  int64_t elected_micros = 0;     // The new leader won the election at this time.
  int64_t commit_micros = 0;      // Service resumed at this time. If it never did, this is the end of the recordings.
  OutageCause cause = OutageCause::kUnknown;
  // If this is false, the election is not recorded, and campaign_micros and elected_micros equal heard_micros.
  bool has_election = false;
  bool is_upper_bound = false;     // Recordings are missing, so the cluster may have served for a part of this time.
  bool is_length_unknown = false;  // It includes a downtime that no clock has measured.
  std::vector<NodeId> absent;      // Lists the voters that were down or paused for most of the outage.
  int64_t micros() const { return commit_micros - heard_micros; }
};

class Leadership {
 public:
  // Processes the next event of the incident. Returns the outage that this event ends, or null.
  const Pause* Take(const Happened& happened);
  // Returns the outage that is still in progress, or null. Call it after the last event.
  const Pause* Finish();
  // Forgets the terms of the former cluster. Call it when a member has been restarted with --force-new-cluster.
  void BeginNewCluster();

  const std::vector<Reign>& reigns() const { return reigns_; }
  const std::vector<Pause>& outages() const { return outages_; }
  const std::optional<Pause>& longest() const { return longest_; }

 private:
  struct Absence {
    int64_t from_micros, until_micros;
  };
  struct View {
    NodeId id;
    // This is true if the recording of the member's events continues from its latest event to its next one without a
    // restart or a gap in between.
    bool is_recorded = false;
    int64_t last_micros = 0;
    int64_t campaign_micros = 0, elected_micros = 0;
    Term elected_term = 0;
    std::map<NodeId, int64_t> answered_micros;  // Maps each member to the time of its last response to this leader.
    // Lists the intervals in which the member was down or paused, since the last time a leader heard from a majority.
    std::vector<Absence> absences;
  };

  void RecordLeader(NodeId leader, Term term, bool is_current);
  void RecordAbsence(const Happened& happened, View& view);
  void TakeLeader(const Happened& happened, View& view);
  void Suspect(const Happened& happened);
  void Contact(int64_t micros, bool is_from_leader);
  void Serve(NodeId leader, Term term);
  void Close(NodeId new_leader, Term term, int64_t micros);
  const View* ViewOf(NodeId id) const;

  std::map<size_t, View> views_;
  int64_t now_ = 0;
  int64_t timeout_micros_ = 1'000'000;
  Configuration configuration_;      // This is the configuration of the leader that served last.
  Term resigned_term_ = 0;           // This is the latest term whose leader is known to have stepped down.
  std::map<Term, size_t> reign_of_;  // Maps each term to its index in reigns_.

  // These fields describe the leader that served last.
  NodeId leader_;
  Term term_ = 0;
  int64_t contact_micros_ = 0;
  OutageCause cause_ = OutageCause::kUnknown;
  int64_t cause_micros_ = 0;
  bool has_gap_ = false;           // This is true if a recording has skipped steps since `contact_micros_`.
  bool has_unknown_time_ = false;  // This is true if a downtime of unknown length has ended since then.

  std::vector<Reign> reigns_;
  std::vector<Pause> outages_;
  std::optional<Pause> longest_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_INCIDENT_LEADERSHIP_H_
