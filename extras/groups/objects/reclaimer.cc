#include "extras/groups/objects/reclaimer.h"

#include <algorithm>

#include "extras/groups/objects/object_format.h"
#include "runtime/machine/sessions.h"

namespace lockstep::runtime::objects {
namespace {

// The leader proposes this many Expire commands per upload timeout. Upload expiry is measured by the timestamps
// in the log, and a new leader resumes counting from the last command's timestamp. Frequent commands therefore
// bound the time that goes uncounted in a leader change.
constexpr int64_t kExpiresPerTimeout = 8;
// Garbage collection stays eager for this many maintenance intervals after the disk was nearly full, so that the
// deletions with which an operator responds return all of their space.
constexpr int64_t kEagerTicks = 600;
// A replica that waits for its turn to collect tries this many times per maintenance interval.
constexpr int64_t kTriesPerTick = 10;

}  // namespace

void Reclaimer::Tick() {
  const int64_t now = host_.NowMicros();
  if (state_.upload_count() == 0 || group_.state().role != Role::kLeader) {
    commit_micros_.clear();
  } else if (now - expired_micros_ >= host_.options.upload_timeout_micros / kExpiresPerTimeout) {
    ProposeExpire();
  }
  MaybeSnapshot(now);
  MaybeAdvanceLog(now);
  MaybeEnableCollection(now);
  if (!is_collecting_) Collect();
}

void Reclaimer::ProposeExpire() {
  if (is_proposing_ || group_.state().role != Role::kLeader) return;
  expired_micros_ = host_.NowMicros();
  const auto done = [this](const Answer&) {
    is_proposing_ = false;
    if (std::ssize(commit_micros_) > kExpiresPerTimeout) commit_micros_.erase(commit_micros_.begin());
    commit_micros_.push_back(host_.NowMicros() - expired_micros_);
  };
  const std::string command = EncodePlainCommand(0, EncodeExpire(IdleMillis()));
  is_proposing_ = group_.Propose(SharedBytes(command), host_.lifetime.Guard(done)).ok();
}

// A chunk has the timestamp of its proposal, but its client is not idle until the chunk has been committed. That wait
// may span two Expire commands. The first one only measures it.
uint64_t Reclaimer::IdleMillis() const {
  if (commit_micros_.empty()) return UINT64_MAX;
  return static_cast<uint64_t>((host_.options.upload_timeout_micros + 2 * std::ranges::max(commit_micros_)) / 1000);
}

void Reclaimer::MaybeSnapshot(int64_t now_micros) {
  const State& raft = group_.state();
  // No new replica can install a snapshot that lists a lost chunk, even if its object has been deleted since.
  const auto has_chunks = [](const PackStoreStats& stats) { return stats.packs != 0 || stats.missing_entries != 0; };
  // The Raft core ignores a snapshot that is taken before the replica knows its group's members.
  if (raft.applied_index <= raft.snapshot.last_included.index || !has_chunks(host_.packs.stats()) ||
      raft.log.ConfigurationAt(raft.applied_index).configuration.voters.empty()) {
    changed_micros_.reset();
    return;
  }
  if (!changed_micros_.has_value()) changed_micros_ = now_micros;
  // The delay grows by one microsecond per byte of the last snapshot, which is about one second per MiB.
  const int64_t delay_micros = host_.options.reclaim_micros + static_cast<int64_t>(raft.snapshot.bytes);
  if (now_micros - *changed_micros_ < delay_micros && !store_.is_full()) return;
  changed_micros_.reset();
  group_.TakeSnapshot();
}

// Requests a new log entry if the log stays uncompacted for too long after a snapshot. That happens when a crash
// or a failed write loses the compaction that follows the snapshot. The Raft core compacts again only after a
// newer snapshot, which needs a new entry.
void Reclaimer::MaybeAdvanceLog(int64_t now_micros) {
  const State& raft = group_.state();
  const Index oldest = store_.oldest_held();
  if (oldest == 0 || oldest > raft.snapshot.last_included.index) {
    stuck_micros_.reset();
    return;
  }
  if (!stuck_micros_.has_value()) {
    stuck_micros_ = now_micros;
    stuck_timeout_micros_ = std::max(host_.options.reclaim_micros, host_.options.maintenance_micros);
  }
  if (now_micros - *stuck_micros_ < stuck_timeout_micros_ || raft.leader == kNoNode) return;
  stuck_micros_ = now_micros;
  stuck_timeout_micros_ *= 2;
  if (raft.role == Role::kLeader) return ProposeExpire();
  exchange_.Signal(raft.leader, NoteKind::kAdvanceLog);
}

// Enables garbage collection once the replica has run long enough for a leader to resend a snapshot, or if the
// disk is full. If a restart interrupted a snapshot installation, the chunks that were already fetched are no
// longer pinned. The wait keeps them from being collected before the snapshot arrives again.
void Reclaimer::MaybeEnableCollection(int64_t now_micros) {
  const State& raft = group_.state();
  const bool needs_no_snapshot =
      now_micros - started_micros_ >= host_.options.reclaim_micros && group_.ready().ok() && !raft.incoming.has_value();
  if (needs_no_snapshot || store_.is_full()) host_.packs.EnableCollection();
}

void Reclaimer::Collect() {
  const uint64_t free_bytes = host_.disk.free_bytes;
  const int64_t now = host_.NowMicros();
  if (free_bytes / 2 < host_.options.free_bytes_min) {
    eager_until_micros_ = now + kEagerTicks * host_.options.maintenance_micros;
  }
  const bool is_eager = now < eager_until_micros_;
  host_.packs.CollectEagerly(is_eager ? free_bytes - free_bytes / 4 : 0);
  is_collecting_ = host_.packs.NeedsCollection();
  token_.reset();
  if (!is_collecting_) {
    collection_status_ = absl::OkStatus();
    return;
  }
  if (is_eager && !host_.disk.collector.expired()) {
    host_.scheduler.RunAfter(1 + host_.options.maintenance_micros / kTriesPerTick,
                             host_.lifetime.Guard([this] { Collect(); }));
    return;
  }
  if (is_eager) host_.disk.collector = token_ = std::make_shared<bool>();
  const auto step = [&packs = host_.packs, &store = store_] {
    absl::Status status = packs.Collect();
    store.MeasureSpace();
    return status;
  };
  host_.writer.RunInBackground(step, host_.lifetime.Guard([this](const absl::Status& status) {
    collection_status_ = status;
    is_collecting_ = false;
    status.ok() ? Collect() : token_.reset();
  }));
}

}  // namespace lockstep::runtime::objects
