// Excerpt collects an interval of an incident in the terms of a scenario file.
//
// A scenario cannot start in the middle of an election or a membership change, so the excerpt begins at the last calm
// moment before the interval, or failing that, at the first one within it. A scenario also cannot hold every entry of
// a busy cluster. The excerpt keeps the log indexes that can decide an election, and renumbers them. The same indexes
// are kept in every log, so any two logs compare as they did in the incident.
#ifndef LOCKSTEP_SIM_INCIDENT_EXCERPT_H_
#define LOCKSTEP_SIM_INCIDENT_EXCERPT_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/state.h"
#include "sim/incident/incident.h"
#include "sim/script/directive.h"
#include "sim/shrink/transcriber.h"

namespace lockstep::sim {

// A Standing is the part of a node's state that decides elections. Nodes are identified by their scenario numbers.
struct Standing {
  Term term = 0;
  uint32_t voted_for = 0;
  Role role = Role::kFollower;
  uint32_t leader = 0;
  LogPosition last;
  Index commit_index = 0;
  Index durable_index = 0;
  bool is_saving_vote = false;
  friend bool operator==(const Standing&, const Standing&) = default;
};

// A Cue is one recorded event of one server, with the standing that the server had afterwards.
struct Cue {
  enum class Kind : uint8_t {
    kStep,
    kRestart,
    kResume,  // The server's recording begins or continues here, without a restart.
  };
  Kind kind = Kind::kStep;
  NodeId node;
  Standing standing;
  std::optional<Message> message;  // Holds the message that the step received.
  std::vector<Directive> lines;    // Holds the step's other input, unless `standing` implies it.
  bool changes_members = false;    // This is true if the step appended a configuration as the leader.
  bool is_last = false;            // This is true if the server's next steps are not recorded.
};

// A Cast is an excerpt with renumbered log indexes.
struct Cast {
  std::vector<Directive> setup;
  uint32_t leader = 0;                    // This server must be elected before the first cue, unless it is 0.
  std::map<uint32_t, Standing> standing;  // Holds each server's standing before the first cue, where it is known.
  std::set<uint32_t> running;             // Lists the servers whose recordings cover the start.
  std::vector<Cue> cues;
};

// Returns a line of a scenario file. `node` is 0 for a line that names no node.
Directive ScenarioLine(Verb verb, uint32_t node = 0, uint64_t number = 0, std::string word = "");

class Excerpt {
 public:
  // `incident` must outlive the excerpt. The times are Unix times.
  Excerpt(const Incident& incident, int64_t from_micros, int64_t until_micros);

  // Takes the incident's next event.
  void Take(const Happened& happened);
  // Keeps every log index that the latest events name, so that a violation among them finds the logs as they were.
  void KeepLatestIndexes();

  bool has_begun() const { return has_begun_; }
  int64_t from_micros() const { return has_begun_ ? begun_micros_ : from_micros_; }
  // Returns each member's number in the scenario, keyed by its number in the real cluster.
  std::map<uint32_t, uint32_t> numbers() const;
  // Returns the collected events, and leaves the excerpt without them. Requires: has_begun().
  Cast TakeCast();

 private:
  struct Server {
    uint32_t number = 0;
    uint32_t incarnation = 0;       // This incarnation of the real member is incarnation 0 in the scenario.
    std::optional<Standing> first;  // Holds the standing with which the server starts, if it is known.
    Log log;                        // Holds the log that belongs to `first`.
    bool is_running = false;        // This is true if the recording covers the start of the excerpt.
    bool has_run = false;           // This is true if the member ran before its next recorded start.
    std::optional<Standing> latest;
  };

  const State* CalmReference() const;
  void Begin(const State& reference, int64_t micros);
  void BeginServer(const State& state);
  void AddCue(const Happened& happened);
  void KeepIndexes(const Happened& happened);
  void KeepTermChanges(const Log& log, Index after);
  Server& ServerOf(NodeId id);
  NodeId Named(NodeId id);
  Event Named(Event event);
  Standing StandingOf(const State& state);
  Term TermAt(const Server& server, Index index) const;
  std::vector<Directive> SetupLines() const;

  const Incident& incident_;
  const int64_t from_micros_;
  const int64_t until_micros_;
  std::set<size_t> running_;  // Lists the members whose recordings continue after their latest event.
  bool has_begun_ = false;
  int64_t begun_micros_ = 0;

  std::map<uint32_t, Server> servers_;  // The key is the member's number in the real cluster.
  Configuration configuration_;
  Options options_;
  uint32_t leader_ = 0;
  Term term_ = 0;  // No entry has a later term at the start.
  Index commit_index_ = 0;
  std::set<Index> kept_;
  uint64_t requests_ = 0;
  Transcriber transcriber_{Scenario()};
  std::vector<Cue> cues_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_INCIDENT_EXCERPT_H_
