// Schedule converts an interval of an incident into a scenario file, which can serve as a regression test.
//
// The scenario starts with an idle cluster, led by the member that was leader when the interval began. If there
// was no leader then, each member starts with those of its log entries that lie above the commit index common to
// all members. The members' events follow, minimized. The minimized file must still violate the same property.
// If none was violated, it must have the same milestones in the same order: leaders with their terms, restarts,
// and membership changes.
//
// The file is an approximation. It has few commands, and lacks unrecorded events such as the last second before a
// crash. So it is run in the simulator first, and is not produced if the outcome differs.
#ifndef LOCKSTEP_SIM_INCIDENT_SCHEDULE_H_
#define LOCKSTEP_SIM_INCIDENT_SCHEDULE_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <unordered_set>
#include <vector>

#include "absl/status/statusor.h"
#include "sim/incident/incident.h"
#include "sim/observer.h"
#include "sim/script/player.h"
#include "sim/script/script.h"
#include "sim/shrink/shrinker.h"
#include "sim/shrink/transcriber.h"

namespace lockstep::sim {

struct Milestone {
  enum class Kind : uint8_t { kLeads, kLeadsNoMore, kStartsAgain, kChangesMembers };
  Kind kind = Kind::kLeads;
  uint32_t server = 0;
  Term term = 0;  // The server leads, or led, in this term.
  friend bool operator==(const Milestone&, const Milestone&) = default;
};
std::string ToString(const std::vector<Milestone>& milestones);

class Milestones final : public Observer {
 public:
  void OnStart(const StartEvent& event) override { Started(event.node.number); }
  void OnStep(const StepEvent& event) override { Stepped(event.node.number, event.state, event.effects); }
  void Started(uint32_t server);
  void Stepped(uint32_t server, const State& state, const EffectSink& effects);
  void Leads(uint32_t server, Term term);  // Term 0 means that the server is not the leader.

  const std::vector<Milestone>& all() const { return all_; }

 private:
  std::map<uint32_t, Term> leads_;  // Maps each started server to the term in which it leads, or to 0.
  std::vector<Milestone> all_;
};

class Schedule final : public IncidentObserver {
 public:
  // Collects the events between the two Unix times while `incident` runs with this observer.
  Schedule(const Incident& incident, int64_t from_micros, int64_t until_micros);

  void OnMoment(const Happened& happened) override;
  void OnFinding(const Finding& finding) override;

  // Returns the scenario, minimized within the budget of `options`. Call it after Incident::Run. Returns NotFound if
  // the interval has no events. Returns FailedPrecondition, with both outcomes in the message, if the scenario's
  // outcome in the simulator differs from the recorded one.
  absl::StatusOr<Script> Write(const ShrinkOptions& options);
  // finding() returns the first violation found in the recordings. broken() returns the name of the property that
  // the exported scenario violates when the simulator runs it.
  const std::optional<Finding>& finding() const { return finding_; }
  const std::string& broken() const { return broken_; }
  int64_t from_micros() const { return from_micros_; }
  int64_t until_micros() const { return until_micros_; }

 private:
  struct Server {
    uint32_t number = 0;       // The server has this number in the scenario.
    uint32_t incarnation = 0;  // This incarnation of the real member becomes incarnation 0 in the scenario.
    bool has_begun = false;
    std::optional<State> state;  // Holds the server's initial state, if it is known.
  };

  void Begin();
  void BeginServer(Server& server, const State& state);
  void TakeStep(const Happened& happened);
  void TakeMessage(const Message& message, const Happened& happened);
  bool IsOneOfMany(const Happened& happened);
  Server& ServerOf(NodeId id);
  // These replace the node ids of the real cluster with the ids that the scenario uses.
  NodeId Named(NodeId id);
  Event Named(const Event& event);

  std::vector<Directive> SetupLines() const;
  std::vector<Directive> LogLines() const;
  bool PlaysAsWanted(const PlayResult& result, const Milestones& milestones) const;
  std::string PlayedInstead(const Script& script) const;
  void FindBrokenProperty(const Script& script);
  Script WithExpectations(const Script& script) const;

  const Incident& incident_;
  const int64_t from_micros_;
  const int64_t until_micros_;
  Transcriber transcriber_;
  bool has_begun_ = false;
  bool is_over_ = false;  // Becomes true once the step that violates a property has been added to the scenario.
  std::map<uint32_t, Server> servers_;  // The key is the member's number in the real cluster.
  uint32_t founders_ = 0;
  uint32_t learners_ = 0;
  uint32_t leader_ = 0;  // Holds the initial leader's number, or 0 if there was none.
  Term term_ = 0;        // The scenario starts in this term.
  Options options_;
  uint64_t arrivals_ = 0;
  std::unordered_set<uint64_t> sent_;  // Holds the fingerprints of the sent messages.
  uint64_t requests_ = 0;
  int64_t last_request_micros_ = 0;
  Milestones milestones_;
  std::optional<Finding> finding_;
  std::string broken_;
};

// The Schedules class builds scenarios for several intervals around a given time, each half as long as the one
// before. The simulator may fail to reproduce the recorded outcome of a long interval, so the class exports the
// longest one that it does reproduce.
class Schedules final : public IncidentObserver {
 public:
  Schedules(const Incident& incident, int64_t micros, int64_t length_micros);

  void OnMoment(const Happened& happened) override;
  void OnFinding(const Finding& finding) override;

  struct Written {
    Script script;
    const Schedule& schedule;
  };
  // Returns the scenario of the longest time interval whose outcome the simulator reproduces. If there is none,
  // returns the error of Schedule::Write for the full interval.
  absl::StatusOr<Written> Write(const ShrinkOptions& options);

 private:
  // Each Schedule covers one time interval of the incident. They are ordered from longest to shortest.
  std::vector<std::unique_ptr<Schedule>> schedules_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_INCIDENT_SCHEDULE_H_
