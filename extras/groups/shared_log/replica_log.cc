#include "extras/groups/shared_log/replica_log.h"

#include <algorithm>
#include <span>
#include <utility>

#include "core/check.h"
#include "extras/groups/shared_log/payload_reader.h"
#include "runtime/codec/configuration_codec.h"

namespace lockstep::runtime::shared_log {
namespace {

// Returns the term of the entry at `index` once `records` have been applied. Requires: there is such an entry.
Term TermAfter(const ReplicaSlots& durable, std::span<const GroupRecord> records, Index index) {
  for (auto record = records.rbegin(); record != records.rend(); ++record) {
    if (record->op == Op::kAppend && record->position.index == index) return record->position.term;
  }
  return durable.At(index).meta.term;
}

}  // namespace

ReplicaLog::ReplicaLog(Committer& committer, uint64_t group, std::function<void()> closed)
    : committer_(committer), group_(group), durable_(committer.index().Slots(group)), closed_(std::move(closed)) {}

ReplicaLog::~ReplicaLog() { closed_(); }

void ReplicaLog::Collect(GroupRecord record) {
  collected_bytes_ += record.encoded_bytes();
  collected_.push_back(std::move(record));
}

void ReplicaLog::SaveVote(Term term, NodeId voted_for) {
  Collect({.op = Op::kVote, .group = group_, .position = {0, term}, .node = voted_for});
}

void ReplicaLog::Append(const effect::AppendLog& write, std::vector<Payload> payloads) {
  if (write.entries.empty()) return Truncate(write.first - 1);
  auto payload = payloads.begin();
  auto configuration = write.configurations.begin();
  if (collected_.empty()) collected_.reserve(write.entries.size());
  Index index = write.first;
  for (const EntryMeta& entry : write.entries) {
    GroupRecord record{
        .op = Op::kAppend, .kind = entry.kind, .size = entry.bytes, .group = group_, .position = {index++, entry.term}};
    if (entry.kind == EntryKind::kCommand) {
      LOCKSTEP_CHECK(payload != payloads.end() && (payload->bytes.empty() || payload->bytes.size() == entry.bytes));
      record.payload = std::move(*payload++);
    } else if (entry.kind == EntryKind::kConfiguration) {
      LOCKSTEP_CHECK(configuration != write.configurations.end() && configuration->index == record.position.index);
      record.payload = MakePayload(SharedBytes(EncodeConfiguration(*configuration++)));
    }
    Collect(std::move(record));
  }
}

void ReplicaLog::Truncate(Index last) { Collect({.op = Op::kTruncate, .group = group_, .position = {last, 0}}); }

void ReplicaLog::Reset(LogPosition base, const ConfigurationEntry& configuration) {
  LOCKSTEP_CHECK(configuration.index <= base.index);
  Collect(MakeBaseRecord(Op::kReset, group_, base, configuration));
}

void ReplicaLog::Compact(LogPosition base, const ConfigurationEntry& configuration) {
  LOCKSTEP_CHECK(configuration.index <= base.index);
  Collect(MakeBaseRecord(Op::kCompact, group_, base, configuration));
}

// Turns a compaction into a reset (which discards all entries) unless the entry at the index of the new log base
// has the base's term. This is decided before the write, because the segment that holds that index may be deleted
// before recovery replays the record. The method also validates each record, because one record that a replay
// rejects would prevent all groups from starting.
void ReplicaLog::Resolve(std::vector<GroupRecord>& records) const {
  LogPosition base = durable_.base;
  Index last = durable_.last_index();
  for (size_t i = 0; i < records.size(); ++i) {
    GroupRecord& record = records[i];
    const LogPosition at = record.position;
    if (record.op == Op::kAppend) {
      LOCKSTEP_CHECK(base.index < at.index && at.index <= last + 1);
      last = at.index;
    } else if (record.op == Op::kTruncate) {
      LOCKSTEP_CHECK(base.index <= at.index);
      last = std::min(last, at.index);
    } else if (record.op == Op::kCompact || record.op == Op::kReset) {
      const bool is_entry = base.index < at.index && at.index <= last;
      const bool holds = is_entry ? TermAfter(durable_, {records.data(), i}, at.index) == at.term : at == base;
      if (!holds) record.op = Op::kReset;
      if (record.op == Op::kReset) last = at.index;
      base = at;
    }
  }
}

void ReplicaLog::Commit(Completion done) {
  LOCKSTEP_CHECK(!is_committing_);
  is_committing_ = true;
  Resolve(collected_);
  collected_bytes_ = 0;
  const auto committed = [this, done = std::move(done)](const absl::Status& status) {
    is_committing_ = false;
    if (!status.ok()) {
      collected_.clear();
      collected_bytes_ = 0;
    }
    done(status);
  };
  committer_.Submit(group_, std::exchange(collected_, {}), lifetime_.Guard(committed));
}

std::vector<Location> ReplicaLog::CommandsIn(Index first, Index last) const {
  LOCKSTEP_CHECK(durable_.base.index < first && last <= durable_.last_index());
  std::vector<Location> locations;
  for (Index index = first; index <= last; ++index) {
    const EntrySlot& entry = durable_.At(index);
    LOCKSTEP_CHECK(!entry.is_outside());
    if (entry.meta.kind == EntryKind::kCommand) locations.push_back(entry.at);
  }
  return locations;
}

absl::StatusOr<std::vector<Payload>> ReplicaLog::Read(Index first, Index last) {
  return ReadPayloads(committer_.files(), committer_.options().directory, CommandsIn(first, last));
}

void ReplicaLog::ReadInBackground(Index first, Index last, ReadDone done) {
  ReadPayloadsInBackground(committer_.files(), committer_.options().directory, CommandsIn(first, last),
                           lifetime_.Guard(std::move(done)));
}

}  // namespace lockstep::runtime::shared_log
