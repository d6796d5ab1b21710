// Incident replays the recordings of a cluster's members in causal order and in common time, and checks them.
//
// Each member's steps are checked against the specification (spec/refinement) and the single-node properties. The
// members are also checked against each other. Unrecorded steps count as unknown, never as wrong.
#ifndef LOCKSTEP_SIM_INCIDENT_INCIDENT_H_
#define LOCKSTEP_SIM_INCIDENT_INCIDENT_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "sim/incident/background.h"
#include "sim/incident/member.h"
#include "sim/incident/order.h"
#include "spec/properties/cluster_facts.h"
#include "spec/properties/followed_node.h"
#include "spec/refinement/refinement.h"

namespace lockstep::sim {

// A Finding is a violated property, or a step that the specification does not allow.
struct Finding {
  std::string property;  // The name is "Refinement" for a step that the specification does not allow.
  NodeId node;
  uint64_t step = 0;  // Steps are counted from the node's start.
  int64_t time_micros = 0;
  std::string evidence;
};

// Happened describes one recorded event of a member, together with the member's state after that event.
struct Happened {
  size_t member = 0;
  const RecordedEvent& moment;
  const State& state;
  const EffectSink& effects;
  Role role_before = Role::kFollower;
  Term term_before = 0;
  Index commit_before = 0;
  const RecordedEvent* next = nullptr;  // Points to the member's next recorded event.
  // Holds the length of the member's pause after this event, or 0 if there is none. A pause is an interval without
  // events that is longer than the member's timers allow.
  int64_t pause_micros = 0;
  bool ends_early = false;  // The recording ends with this event, but the member kept running.
  // The member starts, and no clock tells for how long it was down. The common time leaves out some of that time.
  bool ends_unknown_downtime = false;
};

// Returns true if the event is a message from the member's leader that only a leader sends. A former leader still
// refuses requests and asks for votes.
bool HearsLeader(const Happened& happened);

class IncidentObserver {
 public:
  virtual ~IncidentObserver() = default;
  // Incident::Run calls this before the first event.
  virtual void OnBegin(const std::shared_ptr<const Background>&) {}
  virtual void OnMoment(const Happened&) {}
  virtual void OnDifference(size_t /*member*/, const Difference&) {}
  virtual void OnFinding(const Finding&) {}
  // Incident::Run calls this after the last event.
  virtual void OnEnd() {}
};

struct IncidentTotals {
  uint64_t steps = 0;
  uint64_t differences = 0;
  uint64_t findings = 0;
  uint64_t unexplained_messages = 0;
  bool is_damaged = false;  // A recording has an unreadable part that a crash does not explain.

  // Returns an error if nothing was checked, so that no report may say that the properties hold.
  absl::Status RequireSteps() const {
    if (steps + differences + findings != 0) return absl::OkStatus();
    return absl::DataLossError("the recordings hold no readable step, so nothing was checked; save them again");
  }
};

// Opens `recordings`, from which `background` was made, such that their events have the common time. Returns the errors
// of Member::Open.
absl::StatusOr<std::vector<Member>> OpenInCommonTime(const std::vector<traces::MemberRecording>& recordings,
                                                     const std::shared_ptr<const Background>& background);

class Incident {
 public:
  // Opens the recordings of one cluster's members. Several saved recordings of one member are merged. Returns the
  // errors of traces::MergeRecordings and Member::Open.
  static absl::StatusOr<Incident> Open(const std::vector<std::string>& paths);
  // Returns an incident that replays the same recordings from their beginning. That is quicker than Open.
  absl::StatusOr<Incident> Reopen() const { return OpenAligned(recordings_, background_); }

  const Background& background() const { return *background_; }
  const std::vector<Member>& members() const { return *members_; }
  // Replays all recordings to their end.
  IncidentTotals Run(IncidentObserver& observer);

 private:
  explicit Incident(std::vector<Member> members)
      : members_(std::make_unique<std::vector<Member>>(std::move(members))), checks_(members_->size()) {}

  static absl::StatusOr<Incident> OpenAligned(const std::vector<traces::MemberRecording>& recordings,
                                              const std::shared_ptr<const Background>& background);

  struct Checks {
    std::optional<spec::FollowedNode> laws;
    std::optional<spec::NodeRefinement> refinement;
    NodeId id;  // The id changes when a member loses its disk.
    uint64_t cluster = 0;
    Index commit_index = 0;
  };

  void Begin(size_t at, const RecordedEvent& recorded);
  void Check(size_t at, const RecordedEvent& recorded);
  void Report(Finding finding);
  void Report(const spec::Violation& violation, size_t at, int64_t time_micros);

  std::vector<traces::MemberRecording> recordings_;
  std::shared_ptr<const Background> background_;
  std::unique_ptr<std::vector<Member>> members_;  // The address must be stable, because Order refers to it.
  std::vector<Checks> checks_;
  std::map<uint64_t, spec::ClusterFacts> facts_;  // The map is keyed by cluster id, which --force-new-cluster changes.
  IncidentObserver* observer_ = nullptr;
  IncidentTotals totals_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_INCIDENT_INCIDENT_H_
