#include "server/zookeeper/batcher.h"

#include <algorithm>
#include <utility>
#include <variant>

namespace lockstep::zookeeper {
namespace {

// No more records are added to a batch once it has this many bytes.
constexpr size_t kBatchBytes = 256 << 10;
// A probe follows a failed batch after this delay, so that an overloaded leader is not flooded.
constexpr int64_t kProbeMicros = 50'000;

}  // namespace

Batcher::Batcher(runtime::Clock& clock, runtime::Scheduler& scheduler, Replica& replica, znodes::OwnerId owner,
                 int32_t lease_millis, Lease::Callbacks lease_callbacks, OnLost on_lost)
    : clock_(clock),
      replica_(replica),
      owner_(owner),
      lease_(clock, replica, owner, lease_millis, std::move(lease_callbacks)),
      on_lost_(std::move(on_lost)),
      submit_(scheduler),
      probe_(scheduler),
      report_(scheduler) {}

int64_t Batcher::Add(const znodes::Record& record, runtime::AdmissionQueue::Turn turn) {
  // A session's earlier server may answer for the rest of its own lease, which this server's lease must then outlast.
  const auto* const open = std::get_if<znodes::Open>(&record);
  const bool takes_over = open != nullptr && !open->is_new && replica_.state() != nullptr;
  const int64_t needed_millis = takes_over ? replica_.state()->LongestLeaseMillis(/*other_than=*/owner_) : 0;
  if (unsubmitted_.empty() || unsubmitted_.back().bytes.size() >= kBatchBytes ||
      unsubmitted_.back().lease_millis < needed_millis) {
    StartBatch(needed_millis);
  }
  znodes::AppendRecord(record, unsubmitted_.back().bytes);
  if (turn != nullptr) unapplied_.back().turns.push_back(std::move(turn));
  return unsubmitted_.back().sequence;
}

void Batcher::RenewLease() {
  const int64_t elapsed_micros = clock_.ReadMonotonic().micros - last_started_.micros;
  const int64_t interval_micros = int64_t{lease_.millis()} * 1000 / (lease_.is_late() ? 10 : 4);
  if (last_started_.sequence == 0 || elapsed_micros >= interval_micros) StartBatch();
  lease_.MaybeLookAhead();
}

void Batcher::StartBatch(int64_t lease_millis) {
  const int64_t now = clock_.ReadMonotonic().micros;
  last_started_ = {last_started_.sequence + 1, now};
  while (!unapplied_.empty() && now - unapplied_.front().micros >= int64_t{lease_.millis()} * 1000)
    unapplied_.pop_front();
  unapplied_.push_back(last_started_);
  lease_.OnStarted(last_started_.sequence);

  Unsubmitted& batch = unsubmitted_.emplace_back();
  batch.sequence = last_started_.sequence;
  batch.lease_millis = static_cast<int32_t>(std::clamp<int64_t>(lease_millis, lease_.millis(), INT32_MAX));
  znodes::AppendBatchHeader({.owner = owner_,
                             .sequence = batch.sequence,
                             .lease_millis = batch.lease_millis,
                             .wall_millis = clock_.ReadWallMillis()},
                            batch.bytes);
  if (!submit_.is_set()) submit_.Set(0, [this] { SubmitAll(); });
}

void Batcher::SubmitAll() {
  const int64_t now = clock_.ReadMonotonic().micros;
  for (Unsubmitted& batch : std::exchange(unsubmitted_, {})) {
    replica_.Submit(std::move(batch.bytes), lifetime_.Guard([this, now, sequence = batch.sequence](bool is_applied) {
      if (is_applied) accepted_micros_ = std::max(accepted_micros_, now);
      if (!is_applied) last_failed_ = std::max(last_failed_, sequence);
      // A batch that has timed out may still be crossing a slow link. It is lost only if a later one arrives first.
      if (is_applied || sequence <= last_applied_ || sequence != last_started_.sequence) return;
      probe_.Set(kProbeMicros, [this] { StartBatch(); });
    }));
  }
}

void Batcher::OnApplied(int64_t sequence) {
  if (sequence > last_applied_ + 1) Suspect(sequence - 1);
  last_applied_ = std::max(last_applied_, sequence);
  while (!unapplied_.empty() && unapplied_.front().sequence <= sequence) unapplied_.pop_front();
  lease_.OnApplied(sequence);
}

void Batcher::SuspectAll() {
  // Report only the submitted batches as possibly lost. Those not submitted yet will go to the new leader.
  Suspect(last_started_.sequence - static_cast<int64_t>(unsubmitted_.size()));
}

void Batcher::Suspect(int64_t sequence) {
  if (sequence <= last_suspected_) return;
  last_suspected_ = sequence;
  // The report includes the batches that have overtaken this one, because their writes were dropped as out of order.
  if (!report_.is_set()) report_.Set(0, [this] { on_lost_(std::max(last_suspected_, last_applied_)); });
}

}  // namespace lockstep::zookeeper
