#include "server/member/auto_compaction.h"

#include <algorithm>
#include <iterator>

#include "absl/strings/str_cat.h"

namespace lockstep::server {
namespace {

// The store's revision is sampled ten times per retention period. The sampling interval is clamped to these bounds.
constexpr int64_t kSampleMicrosMax = 300'000'000;
constexpr int64_t kSampleMicrosMin = 100'000;

}  // namespace

void AutoCompaction::Begin() {
  if (settings_.compaction_micros == 0 && settings_.compaction_revisions == 0) return;
  const int64_t step =
      settings_.compaction_micros == 0 ? settings_.compaction_check_micros : settings_.compaction_micros / 10;
  timer_.Set(std::clamp(step, kSampleMicrosMin, kSampleMicrosMax), [this] { Begin(); });
  const int64_t revision = machine_.state()->revision();
  if (settings_.compaction_revisions != 0) return LimitRevisions();
  const int64_t now = clock_.ReadMonotonic().micros;
  revisions_[now] = revision;
  const auto kept = revisions_.upper_bound(now - settings_.compaction_micros);
  if (kept == revisions_.begin()) return;
  const int64_t old = std::prev(kept)->second;
  revisions_.erase(revisions_.begin(), std::prev(kept));
  CompactTo(old);
}

void AutoCompaction::LimitRevisions() {
  const kvsm::Machine& keys = *machine_.state();
  int64_t limit = settings_.compaction_revisions;
  if (keys.bytes() > settings_.quota_bytes / 2) limit = std::min(limit, settings_.compaction_revisions_near_quota);
  // `limit` is the number of recent revisions to keep. Each compaction is itself a replicated write, so if this
  // function runs often, postpone the compaction until it would free at least a tenth of that number.
  const bool checks_often = settings_.compaction_check_micros < kSampleMicrosMax;
  if (checks_often && keys.revision() - limit - keys.compact_revision() < limit / 10) return;
  CompactTo(keys.revision() - limit);
}

void AutoCompaction::CompactTo(int64_t revision) {
  if (!leads_() || revision <= machine_.state()->compact_revision()) return;
  // The store would refuse the command, and it would be proposed again at every check.
  if (machine_.state()->HasAlarm(etcdserverpb::CORRUPT)) return;
  log_.Info("compacting", {{"revision", absl::StrCat(revision)}});
  compact_(revision);
}

}  // namespace lockstep::server
