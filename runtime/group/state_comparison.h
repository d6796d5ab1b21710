// StateComparison finds replicas whose state has diverged. It works for any state machine and adds nothing to the log.
//
// A round begins when the leader broadcasts its last log index. No member can have applied a later entry yet, so each
// one freezes its state at that index, hashes it in the background and reports the hash to all others. Each member then
// compares the hashes itself. A member skips the round if it misses the broadcast or installs a snapshot beyond the
// index. Members that support different versions are not compared, since their snapshots may differ in format.
//
// If states differ, only those members go on whose state a majority of the voters has. Without such a majority, no
// member can know that its state is right, so all that have seen the difference stop.
#ifndef LOCKSTEP_RUNTIME_GROUP_STATE_COMPARISON_H_
#define LOCKSTEP_RUNTIME_GROUP_STATE_COMPARISON_H_

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "runtime/group/part_host.h"
#include "runtime/lifetime.h"

namespace lockstep::runtime {

class StateComparison {
 public:
  // `Stop` stops this node for good, and tells the observer that `accused`, this node or kNoNode, has diverged.
  using Stop = std::function<void(NodeId accused, const absl::Status& why)>;
  // `version` is the newest application version that this node's state machine supports.
  StateComparison(const PartHost& host, uint32_t version, Stop stop);
  // Answers the pending Compare request, if there is one.
  ~StateComparison();
  StateComparison(const StateComparison&) = delete;
  StateComparison& operator=(const StateComparison&) = delete;

  // Begins a comparison of all members' states; see Group::CompareStates. `done` runs once, after this call returns.
  void Compare(AnswerDone done);
  // Asks for a comparison as soon as there is a leader, as after a start. Does nothing if periodic ones are off.
  void RequestRound();

  // NodeStatus reports the next two values as `diverged` and `state_checks_passed`.
  const absl::Status& diverged() const { return diverged_; }
  uint64_t passed() const { return passed_; }

 private:
  struct Report {
    Index index = 0;
    uint64_t version = 0;
    uint64_t bytes = 0;
    uint64_t crc32c = 0;
  };
  // Groups maps the size and checksum of a state to the members that have that state.
  using Groups = std::map<std::pair<uint64_t, uint64_t>, NodeSet>;
  // Round describes the latest comparison that this node participated in.
  struct Round {
    Index index = 0;
    int64_t began_micros = 0;
    bool is_hashed = false;
    bool has_passed = false;
    std::set<NodeId> accused;
  };

  void Poll();
  void Announce();
  void BeginRound(Index index);
  void OnHashed(const Report& own);
  void Receive(NodeId source, std::string_view bytes);
  void Send(NodeId dest, const std::string& note);
  void Broadcast(const std::string& note);
  Groups GroupReports() const;
  void Judge(bool is_overdue);
  void Accuse(NodeId node, const Groups& groups);
  absl::Status Difference(const Groups& groups) const;
  void Finish(const absl::Status& status);
  int64_t now_micros() const { return host_.clock.ReadMonotonic().micros; }

  const PartHost host_;
  const uint32_t version_;
  const Stop stop_;
  Round round_;
  bool is_hashing_ = false;
  // Holds each member's latest state hash, which may belong to a comparison that this node has not begun yet.
  std::map<NodeId, Report> reports_;
  AnswerDone done_;
  bool is_requested_ = false;  // A member has asked this leader to start a comparison.
  // Counts how many more times this node may ask the leader for a state comparison after startup.
  int requests_left_;
  int64_t next_request_micros_ = INT64_MIN;
  int64_t next_round_micros_;
  absl::Status diverged_;
  uint64_t passed_ = 0;
  Timer poll_timer_;
  Timer overdue_timer_;
  Lifetime round_lifetime_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_STATE_COMPARISON_H_
