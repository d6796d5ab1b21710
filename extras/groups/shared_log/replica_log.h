// ReplicaLog is the LogStore of one replica in the shared log.
#ifndef LOCKSTEP_EXTRAS_GROUPS_SHARED_LOG_REPLICA_LOG_H_
#define LOCKSTEP_EXTRAS_GROUPS_SHARED_LOG_REPLICA_LOG_H_

#include <cstdint>
#include <functional>
#include <vector>

#include "absl/status/statusor.h"
#include "extras/groups/shared_log/committer.h"
#include "extras/groups/shared_log/format.h"
#include "extras/groups/shared_log/live_index.h"
#include "runtime/lifetime.h"
#include "runtime/log_store.h"

namespace lockstep::runtime::shared_log {

class ReplicaLog final : public LogStore {
 public:
  // The group must have a live replica for as long as this object exists. The destructor calls `closed`.
  ReplicaLog(Committer& committer, uint64_t group, std::function<void()> closed);
  ~ReplicaLog() override;

  void SaveVote(Term term, NodeId voted_for) override;
  void Append(const effect::AppendLog& write, std::vector<Payload> payloads) override;
  void Truncate(Index last) override;
  void Reset(LogPosition base, const ConfigurationEntry& configuration) override;
  void Compact(LogPosition base, const ConfigurationEntry& configuration) override;

  void Commit(Completion done) override;
  bool committing() const override { return is_committing_; }
  bool has_collected() const override { return !collected_.empty(); }
  uint64_t collected_bytes() const override { return collected_bytes_; }

  absl::StatusOr<std::vector<Payload>> Read(Index first, Index last) override;
  void ReadInBackground(Index first, Index last, ReadDone done) override;

 private:
  void Collect(GroupRecord record);
  void Resolve(std::vector<GroupRecord>& records) const;
  std::vector<Location> CommandsIn(Index first, Index last) const;

  Committer& committer_;
  const uint64_t group_;
  const ReplicaSlots& durable_;
  const std::function<void()> closed_;
  std::vector<GroupRecord> collected_;
  uint64_t collected_bytes_ = 0;
  bool is_committing_ = false;
  Lifetime lifetime_;
};

}  // namespace lockstep::runtime::shared_log

#endif  // LOCKSTEP_EXTRAS_GROUPS_SHARED_LOG_REPLICA_LOG_H_
