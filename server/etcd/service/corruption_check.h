// CorruptionCheck compares the members' states, and raises the CORRUPT alarm for a member whose state differs.
//
// A kCheckState command marks a log position. Each member that applies it hashes its state at that position in the
// background and sends the result to all others. A member that disagrees with a majority of the voters is named in the
// alarm; if no majority agrees, the alarm names member 0.
//
// A member proposes a check when it has caught up after its start. It serves keys only once a majority has reported the
// same hash, or two election timeouts have passed without a result. If hashing is slow, the members first compare a
// summary, which is a quick checksum of the state's metadata (kvsm/state_hasher.h), and compare the full hashes later.
// The leader also proposes a check periodically, and so does any member that finds a peer to be an older copy.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_CORRUPTION_CHECK_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_CORRUPTION_CHECK_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "kvsm/state_hasher.h"
#include "server/common/peer_request.pb.h"
#include "server/etcd/service/context.h"

namespace lockstep::server {

class CorruptionCheck {
 public:
  explicit CorruptionCheck(ServiceContext& context);

  // Called once, when the member has caught up after its start.
  void OnCaughtUp();
  // Proposes a check in a later task, and again if a change of the leader may have lost the proposal.
  void Request();
  // Called right after the kCheckState command at `index` was applied, in the same event loop iteration.
  void OnCheckApplied(Index index);
  void OnReport(NodeId source, const runtime::proto::StateReport& report);

  // Returns the number of checks in which a majority of the voters reported the same full state hash as this member.
  uint64_t passed() const { return passed_; }

 private:
  struct Report {
    runtime::proto::StateReport state;
    int64_t received_micros = 0;
  };
  // Groups maps each reported value (a quick checksum or a full hash of the state) to the members that reported it.
  using Groups = std::map<uint64_t, std::set<NodeId>>;

  bool IsPossible() const;
  void Propose(int retries = 0);
  void SchedulePeriodicCheck();

  // Returns true if a compaction cannot free its memory until the hasher has finished.
  bool HoldsGarbage() const;
  void ScheduleSlice();
  void HashSlice(const kvsm::Slice& slice);
  void SendReport();

  void Evaluate(bool is_overdue);
  // Compares the values (full hashes or quick checksums) that the members have reported, and raises CORRUPT alarms
  // if they differ. Returns true if a majority of the voters has reported the same value as this member.
  bool Compare(const Groups& groups, bool is_overdue);
  void RaiseAlarm(uint64_t member, const Groups& groups);

  int64_t now_micros() const { return context_.clock.ReadMonotonic().micros; }

  ServiceContext& context_;

  // The next six fields describe the corruption check started by the last kCheckState command that this member
  // applied.
  runtime::proto::StateReport own_;
  std::optional<kvsm::StateHasher> hasher_;  // Hashes this member's state, and is empty once it has finished.
  std::shared_ptr<kvsm::Machine> hashed_;
  kvsm::Revision hashed_from_ = 0;  // The hasher keeps the history from this revision on.
  std::set<uint64_t> accused_;
  bool has_passed_ = false;

  // Holds each member's latest hash report. A report may arrive before this member has applied the kCheckState command
  // that it belongs to.
  std::map<NodeId, Report> reports_;
  int64_t credit_micros_;  // Hashing may take this much more time before it must pause.
  int64_t credited_at_micros_;
  int64_t rest_until_micros_ = 0;  // Hashing beyond the budget has put off the next periodic check until this time.
  bool is_slice_queued_ = false;
  uint64_t passed_ = 0;

  runtime::Timer start_;
  runtime::Timer periodic_;
  runtime::Timer slice_;
  runtime::Timer report_;
  runtime::Timer overdue_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_CORRUPTION_CHECK_H_
