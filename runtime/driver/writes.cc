#include "runtime/driver/writes.h"

#include <utility>
#include <variant>

namespace lockstep::runtime {

void Writes::BeginAfter(LogPosition base, const ConfigurationEntry& configuration) {
  beginning_ = {base, configuration};
  Begin();
}

void Writes::Begin() {
  if (!beginning_.has_value() || collected_.begins || committing_.begins) return;
  collected_.begins = true;
  log_.Reset(beginning_->base, beginning_->configuration);
}

void Writes::Collect(const effect::SaveVote& write) {
  if (failing_ != 0) return;
  Begin();
  log_.SaveVote(write.term, write.voted_for);
  collected_.ids.push_back(write.write_id);
}

void Writes::Collect(const effect::AppendLog& write, std::vector<Payload> payloads) {
  if (failing_ != 0) return;
  Begin();
  log_.Append(write, std::move(payloads));
  collected_.ids.push_back(write.write_id);
}

void Writes::Collect(const effect::TruncateLog& write) {
  if (failing_ != 0) return;
  Begin();
  log_.Truncate(write.last);
  collected_.ids.push_back(write.write_id);
}

void Writes::Compact(LogPosition base, const ConfigurationEntry& configuration) {
  if (beginning_.has_value()) return;  // The log is emptied.
  log_.Compact(base, configuration);
  collected_.compaction = {base, configuration};
  failed_compaction_.reset();
}

void Writes::RetryCompaction() {
  if (const std::optional<Beginning> failed = failed_compaction_) Compact(failed->base, failed->configuration);
}

void Writes::Reset(LogPosition base, const ConfigurationEntry& configuration, Completion done) {
  Begin();
  log_.Reset(base, configuration);
  collected_.resets.push_back(std::move(done));
  // To repeat a compaction now would move the log's base back.
  collected_.compaction = committing_.compaction = failed_compaction_ = std::nullopt;
}

void Writes::Hold(WriteId after, Envelope envelope) {
  if (failing_ != 0) return;
  // Of answers to heartbeats the last one says all; while a disk stalls, they would pile up.
  if (std::holds_alternative<HeartbeatReply>(envelope.message.body)) {
    const auto [first, last] = held_.equal_range(after);
    for (auto at = first; at != last; ++at) {
      Message& message = at->second.message;
      if (message.dest != envelope.message.dest || !std::holds_alternative<HeartbeatReply>(message.body)) continue;
      message = std::move(envelope.message);
      return;
    }
  }
  held_.emplace(after, std::move(envelope));
}

void Writes::MaybeCommit() {
  if (log_.committing() || !log_.has_collected()) return;
  committing_ = std::exchange(collected_, {});
  log_.Commit(lifetime_.Guard([this](const absl::Status& status) { Committed(status); }));
}

void Writes::Committed(const absl::Status& status) {
  Batch batch = std::exchange(committing_, {});
  if (!status.ok()) {
    // The store has dropped what was collected meanwhile, too.
    Batch dropped = std::exchange(collected_, {});
    batch.ids.insert(batch.ids.end(), dropped.ids.begin(), dropped.ids.end());
    for (Completion& reset : dropped.resets) batch.resets.push_back(std::move(reset));
    if (!batch.ids.empty()) failing_ = batch.ids.back();
    if (batch.compaction.has_value()) failed_compaction_ = batch.compaction;
    if (dropped.compaction.has_value()) failed_compaction_ = dropped.compaction;
  } else {
    RetryCompaction();
  }
  for (const WriteId id : batch.ids) {
    if (status.ok()) {
      input_(input::WriteDone{id});
    } else {
      input_(input::WriteFailed{id});
    }
  }
  for (const Completion& reset : batch.resets) reset(status);
  if (status.ok() && batch.begins) beginning_.reset();
  committed_(status);
}

std::vector<Envelope> Writes::Release(WriteId id, bool done) {
  std::vector<Envelope> free;
  if (id == failing_) failing_ = 0;
  const auto [first, last] = held_.equal_range(id);
  if (done) {
    for (auto at = first; at != last; ++at) free.push_back(std::move(at->second));
  }
  held_.erase(first, last);
  return free;
}

}  // namespace lockstep::runtime
