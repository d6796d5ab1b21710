#include "server/common/fresh_reads.h"

#include <algorithm>
#include <utility>

namespace lockstep::server {
namespace {

constexpr int64_t kReadRetryMicros = 20'000;
// So long reads wait for the answer to those before, at most.
constexpr int64_t kTurnMicrosMax = 10'000;
// After a round that has answered this many reads, the next one waits for a third of that round's duration, within
// these bounds. The clients' next reads can then share it. Timers are too coarse for a shorter wait.
constexpr size_t kBusyReads = 4;
constexpr int64_t kGatherMicrosMin = 50;
constexpr int64_t kGatherMicrosMax = 300;
// A timer that is late by this fraction of the timeout shows that the process has stood still.
constexpr int64_t kPauseDivisor = 8;

}  // namespace

void FreshReads::Attach(runtime::Consensus& consensus) {
  consensus_ = &consensus;
  CatchUp();
}

void FreshReads::CatchUp() {
  Await([this](const RpcStatus& status) {
    if (!status.ok() && !consensus_->state().halted) CatchUp();
  });
}

void FreshReads::Await(Done done) {
  if (next_ == nullptr) {
    next_ = std::make_shared<Batch>();
    next_->patience = Patience(clock_.ReadMonotonic().micros, headway());
    SetTimeout(next_, timeout_micros_);
    FlushSoon();
  }
  ++waiting_count_;
  next_->reads.push_back(std::move(done));
}

// A node that hears its leader but cannot apply, for example on a stalled disk, does not answer at all.
void FreshReads::SetTimeout(const std::shared_ptr<Batch>& batch, int64_t micros) {
  batch->timeout = scheduler_.RunAfter(micros, [this, batch, due = clock_.ReadMonotonic().micros + micros] {
    const int64_t now = clock_.ReadMonotonic().micros;
    // A node that wakes from a pause needs time to find the leader.
    if (now - due > timeout_micros_ / kPauseDivisor) return SetTimeout(batch, std::min(now - due, timeout_micros_));
    if (batch->patience.Extends(now, headway())) return SetTimeout(batch, timeout_micros_);
    if (batch == next_) Flush();
    End(batch, status_of_(RequestError::kTimeout));
  });
}

// Each question costs several nodes the same, however many reads wait for it: while one is under way, reads gather for
// the next.
void FreshReads::FlushSoon() {
  flush_.Set(under_way_ == nullptr ? 0 : kTurnMicrosMax, [this] { Flush(); });
}

void FreshReads::Flush() {
  flush_.Stop();
  under_way_ = std::exchange(next_, nullptr);
  Ask(under_way_);
}

void FreshReads::Ask(std::shared_ptr<Batch> batch) {
  if (consensus_ != nullptr) {
    batch->patience.Reroute(headway());
    auto answered = [this, batch, asked_micros = clock_.ReadMonotonic().micros](const runtime::Answer& answer) {
      const int64_t pause = std::min((clock_.ReadMonotonic().micros - asked_micros) / 3, kGatherMicrosMax);
      const bool gathers = batch == under_way_ && batch->reads.size() >= kBusyReads && pause >= kGatherMicrosMin;
      OnAnswer(batch, answer);
      if (gathers && next_ != nullptr) flush_.Set(pause, [this] { Flush(); });
    };
    const auto asked = consensus_->Read("", ReadLevel::kLinearizable, std::move(answered));
    if (asked.ok()) return;
    if (!absl::IsResourceExhausted(asked.status())) return End(batch, status_of_(RequestError::kStopped));
  }
  scheduler_.RunAfter(kReadRetryMicros, [this, batch] { OnAnswer(batch, {absl::UnavailableError("not asked yet")}); });
}

// A read that was refused has done nothing: it is asked again as long as there is time.
void FreshReads::OnAnswer(std::shared_ptr<Batch> batch, const runtime::Answer& answer) {
  if (batch == under_way_) {
    under_way_ = nullptr;
    if (next_ != nullptr) FlushSoon();
  }
  if (answer.status.ok()) {
    if (!std::exchange(caught_up_, true) && on_caught_up_ != nullptr) on_caught_up_();
    return End(batch, {});
  }
  if (batch->reads.empty()) return;
  if (consensus_ != nullptr && consensus_->state().halted) return End(batch, status_of_(RequestError::kStopped));
  scheduler_.RunAfter(kReadRetryMicros, [this, batch = std::move(batch)] { Ask(batch); });
}

void FreshReads::End(const std::shared_ptr<Batch>& batch, const RpcStatus& status) {
  scheduler_.Cancel(batch->timeout);
  waiting_count_ -= batch->reads.size();
  for (Done& done : std::exchange(batch->reads, {})) done(status);
}

}  // namespace lockstep::server
