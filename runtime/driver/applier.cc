#include "runtime/driver/applier.h"

#include <algorithm>
#include <new>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "runtime/driver/cluster_note.h"
#include "runtime/machine/durable_machine.h"
#include "runtime/machine/exceptions.h"

namespace lockstep::runtime {
namespace {

constexpr int64_t kFirstRetryMicros = 1000;

// Prefetching is only a hint, so its exceptions are ignored. Apply meets the same fault if there is one.
std::function<void()> PrefetchWork(StateMachine& machine, std::span<const Command> commands) {
  std::function<void()> work;
  CatchExceptions("Prefetch", [&] {
    work = machine.Prefetch(commands);
    return absl::OkStatus();
  }).IgnoreError();
  return work;
}

void RunPrefetch(const std::function<void()>& work) {
  CatchExceptions("Prefetch", [&work] {
    if (work != nullptr) work();
    return absl::OkStatus();
  }).IgnoreError();
}

}  // namespace

void Applier::Apply(Index first, Index last, const Log& log, Index committed) {
  LOCKSTEP_CHECK(idle() && first == applied_ + 1 && last >= first);
  next_ = first;
  last_ = last;
  committed_ = std::max(last, committed);
  log_ = &log;
  if (has_applied_) {
    ApplyLater();
  } else {
    ApplySlice();
  }
}

Index Applier::EndOfSlice() const {
  uint64_t bytes = log_->At(next_).bytes;
  Index last = next_;
  while (last < last_ && last != boundary_ && last - next_ + 1 < options_.apply_commands_max) {
    bytes += log_->At(last + 1).bytes;
    const bool is_at_hand = next_ <= read_through_ ? last < read_through_ : cache_.Find(last + 1) != nullptr;
    if (bytes > options_.apply_bytes_max || !is_at_hand) break;
    ++last;
  }
  return last;
}

void Applier::ApplySlice() {
  const bool is_read = next_ <= read_through_;
  if (!is_read && cache_.Find(next_) == nullptr) return ReadAhead();
  const Index last = EndOfSlice();
  std::vector<Payload> payloads;
  payloads.reserve(last - next_ + 1);
  for (Index index = next_; index <= last; ++index) {
    if (log_->At(index).kind != EntryKind::kCommand) continue;
    LOCKSTEP_CHECK(is_read != read_.empty());
    payloads.push_back(is_read ? read_.back() : *cache_.Find(index));
    if (is_read) read_.pop_back();
  }
  if (last == read_through_) read_.shrink_to_fit();
  ApplyCommands(last, std::move(payloads));
}

void Applier::ReadAhead() {
  LOCKSTEP_CHECK(read_.empty());
  uint64_t bytes = log_->At(next_).bytes;
  Index last = next_;
  while (last < committed_ && cache_.Find(last + 1) == nullptr) {
    bytes += log_->At(last + 1).bytes + sizeof(Payload);
    if (bytes > options_.apply_bytes_max) break;
    ++last;
  }
  host_.log.ReadInBackground(next_, last, lifetime_.Guard([this, last](absl::StatusOr<std::vector<Payload>> read) {
    if (!read.ok()) return callbacks_.failed(read.status());
    read_ = *std::move(read);
    std::ranges::reverse(read_);
    read_through_ = last;
    ApplySlice();
  }));
}

void Applier::ApplyCommands(Index last, std::vector<Payload> payloads) {
  auto batch = std::make_shared<Batch>();
  batch->payloads = std::move(payloads);
  batch->commands.reserve(batch->payloads.size());
  for (Index index = next_; index <= last; ++index) {
    const EntryMeta& entry = log_->At(index);
    if (entry.kind != EntryKind::kCommand) continue;
    const size_t at = batch->commands.size();
    LOCKSTEP_CHECK(at < batch->payloads.size());
    const Payload& payload = batch->payloads[at];
    batch->commands.push_back({index, entry.term, payload.bytes.view(), 0, 0, payload.bytes.view(), payload.crc32c});
  }
  const bool may_wait = calls_.has_thread() || batch->commands.empty();
  std::function<void()> prefetch = may_wait ? nullptr : PrefetchWork(host_.machine, batch->commands);
  if (prefetch == nullptr) return Begin(last, std::move(batch));
  AwaitPrefetch(std::move(prefetch), batch, [this, last, batch] { Begin(last, batch); });
}

void Applier::AwaitPrefetch(std::function<void()> work, std::shared_ptr<const Batch> batch,
                            std::function<void()> then) {
  calls_.RunWatched(
      [batch = std::move(batch), work = std::move(work)] {
        RunPrefetch(work);
        return absl::OkStatus();
      },
      lifetime_.Guard([then = std::move(then)](const absl::Status&) { then(); }));
}

void Applier::Begin(Index last, std::shared_ptr<const Batch> batch) {
  slice_last_ = last;
  done_ = 0;
  batch_ = std::move(batch);
  if (calls_.has_thread() && !is_whole()) {
    ApplyAll();
  } else {
    ApplySome();
  }
}

void Applier::ApplySome() {
  const std::span<const Command> rest = std::span<const Command>(batch_->commands).subspan(done_);
  replies_.clear();
  if (rest.empty()) return EndSome(0);
  if (!std::exchange(has_applied_, true)) {
    host_.scheduler.RunAfter(0, lifetime_.Guard([this] { has_applied_ = false; }));
  }
  size_t applied = 0;
  const absl::Status status = CatchExceptions("Apply", [&] {
    applied = host_.machine.ApplySome(rest, replies_);
    return absl::OkStatus();
  });
  if (CheckApplied(status, applied)) EndSome(applied);
}

// The node may end before the state machine has: what that works on is kept for it.
void Applier::ApplyAll() {
  auto replies = std::make_shared<std::vector<std::string>>();
  calls_.Run(
      [&machine = host_.machine, batch = batch_, replies] {
        RunPrefetch(PrefetchWork(machine, batch->commands));
        return CatchExceptions("Apply", [&] {
          machine.Apply(batch->commands, *replies);
          return absl::OkStatus();
        });
      },
      lifetime_.Guard([this, replies](const absl::Status& status) {
        replies_ = std::move(*replies);
        if (CheckApplied(status, batch_->commands.size())) EndSome(replies_.size());
      }));
}

bool Applier::CheckApplied(const absl::Status& status, size_t applied) {
  if (status.ok() && replies_.size() == applied) return true;
  const std::vector<Command>& commands = batch_->commands;
  const Index failed = commands[std::min(done_ + replies_.size(), commands.size() - 1)].index;
  const std::string why =
      status.ok() ? absl::StrCat("the state machine added ", replies_.size(), " replies for ", applied, " commands")
                  : std::string(status.message());
  const char* const remedy =
      why.ends_with(std::bad_alloc().what()) ? "give the process more memory" : "start a program that can apply it";
  callbacks_.failed(absl::InternalError(
      absl::StrCat("the entry at index ", failed, " could not be applied: ", why,
                   ". The entry stays in the log and is applied again after a restart: ", remedy)));
  return false;
}

void Applier::EndSome(size_t applied) {
  const std::shared_ptr<const Batch> batch = batch_;
  const size_t first = done_;
  LOCKSTEP_CHECK(applied <= batch->commands.size() - first && replies_.size() == applied);
  done_ += applied;
  if (is_whole()) {
    applied_ = slice_last_;
    next_ = slice_last_ + 1;
  } else if (applied > 0) {
    applied_ = batch->commands[done_ - 1].index;
  }
  for (size_t i = 0; i < applied; ++i) callbacks_.reply(batch->commands[first + i].index, std::move(replies_[i]));
  if (lifetime_.has_ended()) return;
  if (is_whole() && host_.machine.durable() != nullptr) return Commit();
  if (applied == 0 && !is_whole()) {
    // The state machine may have stopped because it would have to wait for its disk.
    std::function<void()> prefetch = PrefetchWork(host_.machine, std::span(batch->commands).subspan(done_, 1));
    if (prefetch != nullptr) return AwaitPrefetch(std::move(prefetch), batch, [this] { ApplySome(); });
  }
  GoOn();
}

void Applier::Commit() {
  committing_ = true;
  DurableMachine& durable = *host_.machine.durable();
  const LogPosition last = {applied_, log_->At(applied_).term};
  calls_.Run(
      [&durable, last, notes = ClusterNotes(is_marked_ ? 0 : options_.cluster)] {
        return CatchExceptions("Commit", [&] { return durable.Commit(last, notes); });
      },
      lifetime_.Guard([this](const absl::Status& status) { Committed(status); }));
}

void Applier::Committed(const absl::Status& status) {
  if (!status.ok() && !absl::IsResourceExhausted(status)) return callbacks_.failed(status);
  const bool was_full = std::exchange(is_full_, !status.ok());
  if (was_full || is_full_) callbacks_.storage(status);
  if (is_full_) {
    // A disk that is only behind with its writes is often ready again within a millisecond.
    retry_micros_ = was_full ? std::min(2 * retry_micros_, kFullDiskMicros) : kFirstRetryMicros;
    host_.scheduler.RunAfter(retry_micros_, lifetime_.Guard([this] { Commit(); }));
    return;
  }
  committing_ = false;
  is_marked_ = true;
  GoOn();
}

void Applier::GoOn() {
  if (is_whole()) callbacks_.slice_ended();
  if (!idle()) return ApplyLater();
  batch_ = std::make_shared<Batch>();
  done_ = 0;
  callbacks_.applied(applied_);
}

void Applier::ApplyLater() {
  host_.scheduler.RunAfter(0, lifetime_.Guard([this] {
    if (is_whole()) {
      ApplySlice();
    } else {
      ApplySome();
    }
  }));
}

}  // namespace lockstep::runtime
