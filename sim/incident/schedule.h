// Schedule converts an interval of an incident into a scenario file.
//
// Excerpt collects the members' events, Reenact turns them into lines, and those are minimized. The file is an
// approximation. It has few commands, and reconstructs unrecorded events such as the last second before a crash. So it
// is run in the simulator first, and is not produced if the outcome differs:
//  - The file of an interval with a violation is a regression test. It must violate a property by a bug of this
//    program's core, and it expects no outcome, so that it passes with the fix.
//  - Any other file must have the same milestones in the same order: leaders with their terms, restarts, and membership
//    changes. It expects these leaders. It is no regression test, because the recorded code passes it.
#ifndef LOCKSTEP_SIM_INCIDENT_SCHEDULE_H_
#define LOCKSTEP_SIM_INCIDENT_SCHEDULE_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "sim/incident/excerpt.h"
#include "sim/incident/incident.h"
#include "sim/observer.h"
#include "sim/script/player.h"
#include "sim/script/script.h"
#include "sim/shrink/shrinker.h"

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
  void ChangedMembers(uint32_t server, Term term) { all_.push_back({Milestone::Kind::kChangesMembers, server, term}); }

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
  // the interval has no events. Returns FailedPrecondition if the scenario's outcome in the simulator differs from the
  // recorded one.
  absl::StatusOr<Script> Write(const ShrinkOptions& options);
  // finding() returns the first violation that the recordings have in the interval. broken() returns the name of the
  // property that the exported scenario violates when the simulator runs it.
  const std::optional<Finding>& finding() const { return finding_; }
  const std::string& broken() const { return broken_; }
  // Returns the time at which the scenario begins, which is a calm moment near the start of the interval.
  int64_t from_micros() const { return excerpt_.from_micros(); }
  int64_t until_micros() const { return until_micros_; }
  bool Covers(int64_t micros) const { return micros >= from_micros_ && micros <= until_micros_; }

 private:
  absl::StatusOr<Script> ShrinkToViolation(const Script& script, const ShrinkOptions& options);

  const int64_t from_micros_;
  const int64_t until_micros_;
  Excerpt excerpt_;
  std::optional<Finding> finding_;
  uint64_t findings_ = 0;
  bool is_violating_ = false;  // The next event violates a property.
  std::string broken_;
};

// The Schedules class builds scenarios for several intervals around a given time, each half as long as the one
// before. The simulator may fail to reproduce the recorded outcome of a long interval, so the class exports the
// longest one that it does reproduce.
class Schedules final : public IncidentObserver {
 public:
  Schedules(const Incident& incident, int64_t micros, int64_t length_micros);

  void OnMoment(const Happened& happened) override;
  void OnDifference(size_t member, const Difference& difference) override;
  void OnFinding(const Finding& finding) override;

  struct Written {
    Script script;
    const Schedule& schedule;
    std::string purpose;  // Says, in lines for the user, whether the file is a regression test.
  };
  // Returns the scenario of the longest time interval whose outcome the simulator reproduces. If the full interval has
  // a violation, so has the scenario. Errors: those of Schedule::Write for the full interval; FailedPrecondition, with
  // what to do instead, if no violation is reproduced, or if the replay differs from the recording in the interval.
  absl::StatusOr<Written> Write(const ShrinkOptions& options);

 private:
  std::string PurposeOf(const Schedule& schedule) const;

  std::optional<int64_t> violation_micros_;   // Holds the time of the first violation, in the interval or not.
  std::optional<int64_t> difference_micros_;  // Holds the time of the first difference in the interval.
  // Each Schedule covers one time interval of the incident. They are ordered from longest to shortest.
  std::vector<std::unique_ptr<Schedule>> schedules_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_INCIDENT_SCHEDULE_H_
