// This header declares the small persistent records of a replica, such as its descriptor. They are stored as
// key-value metadata in the shared log, and /docs/formats.md lists their keys.
#ifndef LOCKSTEP_EXTRAS_GROUPS_HOST_REPLICA_RECORDS_H_
#define LOCKSTEP_EXTRAS_GROUPS_HOST_REPLICA_RECORDS_H_

#include <cstdint>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "extras/groups/host/group_set_options.h"
#include "extras/groups/shared_log/shared_log.h"
#include "runtime/clock.h"
#include "runtime/group/bootstrap/ancestry.h"
#include "runtime/group/machine_kind.h"
#include "runtime/group/shared_storage.h"
#include "runtime/lifetime.h"

namespace lockstep::runtime {

// ReplicaDescriptor holds the metadata that the log records when a replica is created.
struct ReplicaDescriptor {
  std::string kind;
  MachineKind machine = MachineKind::kPlain;
  FoundingRecord founding;
  bool is_restoring = false;     // The replica is being restored from a backup, and its state is not durable yet.
  uint64_t forced_identity = 0;  // Holds the group's identity if a forced restart began at this replica.
  Term forced_term = 0;          // That restart is complete once the replica's stored term has reached this one.
};

SharedLog::Metadata EncodeDescriptor(const ReplicaDescriptor& descriptor);
// Reads the descriptor of the replica of `group`. Returns DataLoss if the records are malformed or of a later version.
absl::StatusOr<ReplicaDescriptor> ReadDescriptor(const SharedLog& log, GroupId group);

// Returns the ancestry that the replica of `group` has stored.
Ancestry ReadAncestry(const SharedLog& log, GroupId group);
// Returns the identity of `group`, or 0 if its replica has not stored one.
uint64_t ReadGroupIdentity(const SharedLog& log, GroupId group);

// Returns true if `group` was restarted by force without the replica in `log`.
bool IsSuperseded(const SharedLog& log, GroupId group);
// Returns true if a peer has shown that the replica is an older copy.
bool IsRefused(const SharedLog& log, GroupId group);
// Returns true if a forced restart has given `group` a new identity, but has not yet made the replica in `log` its only
// member. Requires: that replica's LogStore is not open.
bool HasUnfinishedRestart(SharedLog& log, GroupId group);

// ReplicaRecords stores a Group's metadata records in the shared log. Completions are not called once this
// object has been destroyed.
class ReplicaRecords final : public GroupRecords {
 public:
  // `log` and `scheduler` outlive this object. If the record that marks the replica as rolled back cannot be saved, the
  // write is retried after `retry_micros`. SaveSuperseded passes `superseded` the reason for which the replica must
  // stop.
  ReplicaRecords(SharedLog& log, Scheduler& scheduler, GroupId group, int64_t retry_micros, Completion superseded)
      : log_(log),
        scheduler_(scheduler),
        group_(group),
        retry_micros_(retry_micros),
        superseded_(std::move(superseded)) {}

  // Returns DataLoss, with the recorded reason, if the replica's disk was found to have been rolled back to an
  // older copy.
  absl::Status CheckNotRefused() const;
  // Durably clears ReplicaDescriptor::is_restoring, to record that the restore from a backup has completed. If the
  // group has no identity, it gets one that derives from `random`.
  void SaveRestored(uint64_t random, Completion done);
  // Durably gives the group a new identity, which derives from `random`, and forgets all other members. `term` becomes
  // ReplicaDescriptor::forced_term.
  void SaveForced(uint64_t random, Term term, Completion done);
  // Records that the group was restarted without this replica. CheckNotRefused then returns FailedPrecondition.
  void SaveSuperseded(NodeId member) override;

  void SaveFounding(const FoundingRecord& record, Completion done) override;
  void SaveRefusal(const absl::Status& why, std::function<void()> tried) override;
  bool is_survivor() const override;
  std::string LoadPositions() const override;
  void SavePositions(std::string text, Completion done) override;
  absl::Status log_space() const override { return log_.space(0); }

 private:
  void Save(const SharedLog::Metadata& metadata, Completion done);

  SharedLog& log_;
  Scheduler& scheduler_;
  const GroupId group_;
  const int64_t retry_micros_;
  const Completion superseded_;
  Lifetime lifetime_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_HOST_REPLICA_RECORDS_H_
