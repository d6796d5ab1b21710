#include "runtime/driver/state_exporter.h"

#include <string>
#include <utility>
#include <vector>

#include "runtime/driver/background_source.h"
#include "runtime/driver/frozen_state.h"
#include "runtime/driver/log_tail.h"

namespace lockstep::runtime {
namespace {

constexpr size_t kExportPieceBytes = 1 << 20;
constexpr int64_t kExportPollMicros = 100'000;
constexpr size_t kTailBatchEntries = 4096;

// TailCopy passes the log entries up to `last` to a sink, one batch at a time.
struct TailCopy {
  void From(Index first) const {
    if (first > last.index) return done(absl::OkStatus());
    if (!IsInLog(first)) return done(Replaced());
    std::vector<EntryMeta> entries;
    Index next = first;
    for (size_t bytes = 0; next <= last.index && bytes < kExportPieceBytes && entries.size() < kTailBatchEntries;) {
      bytes += entries.emplace_back(state.log.At(next++)).bytes;
    }
    const auto write = [self = *this, first, next, entries](absl::StatusOr<std::vector<Payload>> read) {
      if (!self.IsInLog(first)) return self.done(Replaced());
      if (!read.ok()) return self.done(read.status());
      self.host.files.RunInBackground(
          [sink = self.sink, entries, payloads = *std::move(read)] { return sink->AppendEntries(entries, payloads); },
          self.lifetime.Guard(
              [self, next](const absl::Status& status) { status.ok() ? self.From(next) : self.done(status); }));
    };
    host.log.ReadInBackground(first, next - 1, lifetime.Guard(write));
  }
  bool IsInLog(Index first) const {
    // An installation empties the log on disk before the core's log follows.
    if (state.incoming.has_value() && state.incoming->installing) return false;
    return first >= state.log.first_index() && state.log.Matches(last) && last.index <= state.storage.durable_index;
  }
  static absl::Status Replaced() {
    return absl::AbortedError("the log was truncated or compacted while the backup read it: try again");
  }

  const Host& host;
  const State& state;
  Lifetime& lifetime;
  std::shared_ptr<LogTailSink> sink;
  LogPosition last;
  Completion done;
};

}  // namespace

void StateExporter::Add(Export wanted) {
  if (waiting_.has_value() && waiting_->index == 0) {
    return Refuse(wanted, absl::UnavailableError("a backup is about to read this node's state: try again later"));
  }
  if (waiting_.has_value())
    Refuse(*waiting_, absl::AbortedError("a later request for this node's state replaced this one"));
  applier_.EndSliceAt(wanted.index);
  waiting_ = std::move(wanted);
  Poll();
}

void StateExporter::Refuse(const Export& refused, const absl::Status& why) {
  host_.scheduler.RunAfter(0, lifetime_.Guard([done = refused.done, why] { done(why); }));
}

void StateExporter::Poll() {
  if (!waiting_.has_value()) return;
  const Index applied = applier_.applied();
  if (waiting_->index != 0 && applied > waiting_->index) {
    Refuse(*waiting_, absl::AbortedError("this node's state is already past the requested index"));
    return waiting_.reset();
  }
  // `term` is empty if the Raft log does not know the last applied entry. This happens briefly when a snapshot is
  // installed: the state machine is already restored, but the log has not yet been reset to the snapshot's position.
  const std::optional<Term> term = state_.log.TermAt(applied);
  const bool can_freeze = !running_.has_value() && applier_.is_whole() && !snapshotter_.taking() &&
                          !snapshotter_.restoring() && term.has_value();
  if (!can_freeze || applied < waiting_->index) {
    if (!timer_.is_set()) timer_.Set(kExportPollMicros, [this] { Poll(); });
    return;
  }
  running_ = std::exchange(waiting_, std::nullopt);
  running_->index = applied;
  Freeze({applied, *term});
}

void StateExporter::Stop() {
  lifetime_.End();
  timer_.Stop();
  waiting_.reset();
}

void StateExporter::Freeze(LogPosition position) {
  snapshotter_.SetExporting(true);
  const auto freeze = [&machine = host_.machine, frozen = frozen_] {
    auto source = FrozenState::Of(machine);
    if (!source.ok()) return source.status();
    *frozen = *std::move(source);
    return absl::OkStatus();
  };
  const auto begin = [this, position,
                      configuration = state_.log.ConfigurationAt(position.index)](const absl::Status& status) {
    source_ = std::move(*frozen_);
    if (!status.ok()) return ContinueAfter([status] { return status; });
    // Read the frozen state on the same thread as when a snapshot is written: the file I/O thread for an on-disk state,
    // and otherwise the state machine's thread, if it has one.
    if (host_.machine.durable() != nullptr) {
      source_ = std::make_unique<BackgroundSource>(host_.files, std::move(source_));
    } else if (calls_.has_thread()) {
      source_ = std::make_unique<BackgroundSource>(calls_.background(), std::move(source_));
    }
    const auto copy_tail = [this, position](const absl::Status& begun) {
      if (!begun.ok()) return End(begun);
      const auto sink = std::dynamic_pointer_cast<LogTailSink>(running_->sink);
      const Index last = state_.storage.durable_index;
      if (sink == nullptr || last <= position.index) return ReadPiece();
      const auto copied = [this](const absl::Status& result) { result.ok() ? ReadPiece() : End(result); };
      const LogPosition end{last, state_.log.TermAt(last).value_or(0)};
      TailCopy{host_, state_, lifetime_, sink, end, copied}.From(position.index + 1);
    };
    host_.files.RunInBackground(
        [sink = running_->sink, position, configuration] { return sink->Begin(position, configuration); },
        lifetime_.Guard(copy_tail));
  };
  calls_.Run(freeze, lifetime_.Guard(begin));
}

void StateExporter::ReadPiece() {
  if (source_->Seek()) {
    if (!source_->Await(lifetime_.Guard([this] { ReadPiece(); }))) ContinueAfter(absl::OkStatus);
    return;
  }
  absl::StatusOr<std::string> piece = source_->Read(kExportPieceBytes);
  if (!piece.ok()) return End(piece.status());
  if (!piece->empty()) {
    return ContinueAfter([sink = running_->sink, piece = *std::move(piece)] { return sink->Append(piece); });
  }
  // Release the snapshot source now. A BackgroundSource destroys the frozen state in a background task, and that task
  // must be queued before the next call of StateMachine::Freeze.
  source_.reset();
  host_.files.RunInBackground([sink = running_->sink] { return sink->Finish(); },
                              lifetime_.Guard([this](const absl::Status& status) { End(status); }));
}

void StateExporter::ContinueAfter(std::function<absl::Status()> work) {
  host_.files.RunInBackground(std::move(work), lifetime_.Guard([this](const absl::Status& status) {
    if (!status.ok()) return End(status);
    ReadPiece();
  }));
}

void StateExporter::End(const absl::Status& status) {
  source_.reset();
  snapshotter_.SetExporting(false);
  Export ended = *std::exchange(running_, std::nullopt);
  ended.sink.reset();  // Release the sink first, because `done` may destroy the sink's destination.
  ended.done(status.ok() ? absl::StatusOr<Index>(ended.index) : status);
}

}  // namespace lockstep::runtime
