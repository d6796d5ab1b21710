#include "server/zookeeper/lease.h"

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>
#include <variant>

#include "core/check.h"

namespace lockstep::zookeeper {
namespace {

// A server that is further behind than this does not look ahead, and sends its clients away.
constexpr size_t kLookAheadBytesMax = 16 << 20;
constexpr size_t kUnappliedBatchesMax = 1 << 16;
// As many confirmations are asked for in one lease period. An older one would prove nothing.
constexpr int kConfirmationsMax = 8;

}  // namespace

Lease::Lease(runtime::Clock& clock, Replica& replica, znodes::OwnerId owner, int32_t millis, Callbacks callbacks)
    : clock_(clock), replica_(replica), owner_(owner), millis_(millis), callbacks_(std::move(callbacks)) {}

// The leader's clock decides when the lease ends. The server relies on only 7/8 of it, in case that clock runs faster.
Lease::Instant Lease::EndOf(const Instant& start, int64_t millis) {
  const int64_t usable_millis = millis * 7 / 8;
  return {start.monotonic_micros + usable_millis * 1000, start.wall_millis + usable_millis};
}

int64_t Lease::overdue_micros() const {
  if (!proof_.has_value()) return INT64_MAX;
  const Instant now = Now();
  return std::max(now.monotonic_micros - proof_->end.monotonic_micros,
                  (now.wall_millis - proof_->end.wall_millis) * 1000);
}

bool Lease::is_renewing() const {
  return overdue_micros() < 0 || extended_micros_ > Now().monotonic_micros - int64_t{millis_} * 1000 / 2;
}

void Lease::OnStarted(int64_t sequence) {
  LOCKSTEP_CHECK(unapplied_.empty() || unapplied_.back().sequence < sequence);
  if (unapplied_.size() == kUnappliedBatchesMax) unapplied_.pop_front();
  unapplied_.push_back({sequence, Now()});
}

void Lease::OnApplied(int64_t sequence) {
  for (; !unapplied_.empty() && unapplied_.front().sequence <= sequence; unapplied_.pop_front()) {
    if (unapplied_.front().sequence != sequence) continue;
    applied_micros_ = unapplied_.front().time.monotonic_micros;
    Extend({applied_micros_, EndOf(unapplied_.front().time, millis_)});
  }
}

void Lease::Extend(const Proof& proof) {
  const int64_t end_micros = proof_.has_value() ? proof_->end.monotonic_micros : INT64_MIN;
  if (proof.end.monotonic_micros > end_micros) extended_micros_ = clock_.ReadMonotonic().micros;
  if (proof.end.monotonic_micros >= end_micros) proof_ = proof;
}

bool Lease::is_late() const {
  return !unapplied_.empty() &&
         Now().monotonic_micros - unapplied_.front().time.monotonic_micros >= int64_t{millis_} * 1000 / 8;
}

void Lease::MaybeLookAhead() {
  if (!is_late() || confirmations_ == kConfirmationsMax) return;
  const Instant now = Now();
  ++confirmations_;
  replica_.ConfirmLeader(lifetime_.Guard([this, now](bool is_confirmed) {
    --confirmations_;
    if (is_confirmed) LookAhead(now);
  }));
}

void Lease::LookAhead(const Instant& asked) {
  const Sighting sighting = FindUnapplied();
  const auto batch = std::ranges::lower_bound(unapplied_, sighting.sequence, {}, &Started::sequence);
  if (batch == unapplied_.end() || batch->sequence != sighting.sequence) return;
  const Instant if_kept = EndOf(batch->time, millis_);
  // The batch may be lost with its leader. The next leader is elected after `asked`.
  const Instant if_lost = EndOf(asked, sighting.left_millis);
  Extend({std::min(asked.monotonic_micros, batch->time.monotonic_micros),
          {std::min(if_kept.monotonic_micros, if_lost.monotonic_micros),
           std::min(if_kept.wall_millis, if_lost.wall_millis)}});
  callbacks_.extended();
}

Lease::Sighting Lease::FindUnapplied() const {
  Sighting sighting{.left_millis = millis_};
  size_t bytes = 0;
  std::set<znodes::SessionId> opened;
  std::optional<int64_t> renewed_millis;  // Holds the log time of this server's last batch among those visited.
  replica_.VisitUnapplied([&](std::string_view batch, int64_t log_millis) {
    bytes += batch.size();
    if (bytes > kLookAheadBytesMax || !znodes::IsWellFormedBatch(batch)) return false;
    znodes::JuteReader in(batch);
    const znodes::BatchHeader header = *znodes::TakeBatchHeader(in);
    while (!in.rest().empty()) {
      const znodes::Record record = *znodes::TakeRecord(in);
      const auto* const open = std::get_if<znodes::Open>(&record);
      if (open == nullptr) continue;
      if (header.owner == owner_) {
        opened.insert(open->session);
      } else if (opened.contains(open->session) || callbacks_.owns(open->session)) {
        return false;
      }
    }
    if (header.owner != owner_) return true;
    const int64_t left_millis = renewed_millis.has_value()
                                    ? *renewed_millis + millis_ - log_millis
                                    : replica_.state()->LeaseLeftMillis(owner_, log_millis).value_or(millis_);
    // The leader may have expired sessions while the lease had lapsed.
    if (left_millis <= 0) return false;
    renewed_millis = log_millis;
    sighting = {std::max(sighting.sequence, header.sequence), std::min(sighting.left_millis, left_millis)};
    return true;
  });
  return sighting;
}

}  // namespace lockstep::zookeeper
