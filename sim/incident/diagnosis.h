// Diagnosis measures the members' disks, links and lives from their recordings, and names what was wrong with them.
#ifndef LOCKSTEP_SIM_INCIDENT_DIAGNOSIS_H_
#define LOCKSTEP_SIM_INCIDENT_DIAGNOSIS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "runtime/timing/episode.h"
#include "runtime/timing/recorded_notes.h"
#include "runtime/timing/step_times.h"
#include "sim/incident/incident.h"
#include "sim/incident/series.h"
#include "sim/incident/stalls.h"
#include "sim/incident/trouble.h"

namespace lockstep::sim {

class Diagnosis {
 public:
  struct Tracks {
    Series sync_micros;        // An unfinished sync counts with its age.
    Series round_trip_micros;  // These are the leader's heartbeats to the member.
    Series lag_entries;        // These entries are committed, but the member has not applied them.
  };

  // Processes the next event of the incident.
  void Take(const Happened& happened);
  // Call this after the last event.
  void Finish();

  const std::vector<Trouble>& causes() const { return causes_; }
  const std::map<NodeId, Tracks>& tracks() const { return tracks_; }
  // Returns the end of the latest of the member's long stalls, or 0.
  int64_t StalledUntil(NodeId id) const;
  int64_t unit_micros() const { return unit_micros_; }
  // These return the distinct messages that the members have logged.
  const std::set<std::string>& logged_errors() const { return logged_errors_; }
  const std::set<std::string>& logged_warnings() const { return logged_warnings_; }
  // Returns the time at which the recordings end.
  int64_t end_micros() const { return end_micros_; }

 private:
  using Sample = runtime::StepTimes::Sample;
  using Link = std::pair<NodeId, NodeId>;  // The sender comes first.

  struct View {
    std::optional<runtime::StepTimes> times;
    bool is_recorded = false;     // The recording continues after the latest event, without a gap or a restart.
    int64_t alive_micros = 0;     // The member was last recorded or heard at this time.
    int64_t recorded_micros = 0;  // This is the time of the last event, not counting the end of a gap.
    bool has_failed_write = false;
    bool cannot_record = false;  // The process ran on without recording, as `recording save` has seen.
    std::string disk_error;
    std::string end;  // This says how the process ended, if it recorded that.
    // While the member is not recorded, its leader has seen its log end here for this period.
    Index match_index = 0;
    runtime::Episode stuck{0};
    Stalls stalls;
    std::vector<int64_t> resignations;  // The member stopped leading at these times.
  };

  // A Transit times one message with entries at a time, by the clocks of both members.
  struct Transit {
    std::pair<Term, Index> entry;
    int64_t sent_micros = 0;
    int64_t least_micros = INT64_MAX;  // The fastest message shows how far the clocks differ.
  };

  // A Loss is the end of a connection, or a refusal of one, as the member that dialled has recorded it.
  struct Loss {
    Link link;
    int64_t micros = 0;
    std::string why;
  };

  void TakeStep(const Happened& happened, View& view);
  // Records that the current member's process did not run for a while.
  void ObserveStall(int64_t from_micros, int64_t until_micros);
  void TakeNote(const traces::proto::Note& note, View& view);
  void TakeRefusal(const runtime::RefusalNote& refusal);
  void TakeSample(const Sample& sample, bool is_finished);
  void TakeReceived(const Message& message, const State& state);
  void TimeEntries(const Message& message, bool has_arrived);
  void TakeSent(NodeId dest);
  // Records that `member` had trouble from `from_micros` until now.
  void Observe(TroubleKind kind, NodeId member, int64_t from_micros, NodeId peer = kNoNode,
               const std::string& detail = "");
  void ObserveOnce(TroubleKind kind, int64_t from_micros, int64_t until_micros, std::string detail);
  void Close(Trouble trouble);
  // Adds the last reason that the ends of a lost link have recorded for it.
  void QuoteLoss(Trouble& lost) const;

  // These describe the current event.
  NodeId id_;
  int64_t now_ = 0;
  int64_t unit_micros_ = 1'000'000;

  std::map<NodeId, View> views_;
  std::map<NodeId, Tracks> tracks_;
  std::map<uint64_t, Index> commit_indexes_;  // The key is the cluster id.
  Configuration configuration_;               // This is the configuration of the last leader that committed.
  // The members' disks are compared with each other, and so are their state machines. Each link has its own baseline.
  std::map<std::pair<runtime::StepTimes::Operation, Link>, runtime::Baseline> baselines_;
  std::map<Link, runtime::Episode> unheard_;  // These messages were sent since the last one arrived.
  std::map<std::tuple<TroubleKind, NodeId, NodeId>, Trouble> open_;
  std::map<Link, Transit> transits_;
  std::vector<Loss> losses_;
  std::map<std::pair<NodeId, std::string>, Trouble> refusals_;  // These are open too. The key has their reason.
  std::set<std::string> logged_errors_;
  std::set<std::string> logged_warnings_;
  int64_t end_micros_ = 0;
  std::vector<Trouble> observed_;
  std::vector<Trouble> causes_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_INCIDENT_DIAGNOSIS_H_
