#include "runtime/recording/recorder.h"

#include <algorithm>
#include <atomic>
#include <mutex>
#include <span>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "google/protobuf/arena.h"
#include "runtime/recording/core_build.h"
#include "runtime/recording/ring.h"
#include "traces/convert.h"
#include "traces/frame.h"
#include "traces/recording_digest.h"
#include "traces/state_convert.h"

namespace lockstep::runtime {
namespace {

constexpr size_t kNoteBytesMax = 1000;
constexpr int kBatchInputs = 4096;
constexpr uint64_t kBatchBytes = 1 << 20;  // A batch takes at most this much memory.
constexpr size_t kUnwrittenMax = 256;

bool IsReport(const traces::proto::Record& record) {
  return record.has_note() && record.note().kind() == traces::proto::NOTE_KIND_OTHER;
}

}  // namespace

// A Batch holds records that are written together.
struct Recorder::Batch {
  google::protobuf::Arena arena;
  std::vector<traces::proto::Record*> records;
  uint64_t begins_file = 0;  // If this batch starts a new file, this is that file's sequence number; otherwise it is 0.
  int64_t begun_micros = 0;
};

// Progress tells the event loop's thread how far the background thread has written.
struct Recorder::Progress {
  // Keeps what `records` say of the member's log and calls, which often explains why they could not be written.
  void KeepUnwritten(std::span<traces::proto::Record* const> records) {
    const std::lock_guard lock(mutex);
    for (const traces::proto::Record* record : records) {
      if (IsReport(*record) && unwritten.size() < kUnwrittenMax) unwritten.push_back(record->note());
    }
  }
  std::vector<traces::proto::Note> TakeUnwritten() {
    const std::lock_guard lock(mutex);
    std::ranges::stable_sort(unwritten, {}, &traces::proto::Note::now_micros);
    return std::exchange(unwritten, {});
  }

  std::atomic<uint64_t> files_begun{0};
  std::atomic<uint64_t> file_bytes{0};  // Holds the size of the current file.
  std::mutex mutex;                     // Guards `unwritten`.
  std::vector<traces::proto::Note> unwritten;
};

void FillNote(const Clock& clock, traces::proto::NoteKind kind, NodeId peer, std::string_view words,
              traces::proto::Note& note) {
  note.set_now_micros(clock.ReadMonotonic().micros);
  note.set_wall_millis(clock.ReadWallMillis());
  note.set_kind(kind);
  if (peer != kNoNode) traces::ToProto(peer, note.mutable_peer());
  // A protobuf string must be valid UTF-8. An error's text may not be, especially after it has been truncated.
  // Control characters would act on the terminal that shows a report.
  std::string text(words.substr(0, kNoteBytesMax));
  std::ranges::replace_if(
      text, [](char c) { return !absl::ascii_isprint(c); }, '?');
  note.set_words(std::move(text));
}

Recorder::Recorder(Files& files, const Clock& clock, const RecorderOptions& options)
    : clock_(clock),
      options_(options),
      progress_(std::make_shared<Progress>()),
      writer_(files, clock, options.directory, options.bytes_max, [this] { OnSuspended(); }) {}

Recorder::~Recorder() {
  logged_.EndPeriod();
  NoteLogged();
  Note(traces::proto::NOTE_KIND_STOPPED, kNoNode, "");
  if (batch_ != nullptr) writer_.WriteNow(TakeBatch());
}

RingWriter::Job Recorder::TakeBatch() {
  return [batch = std::shared_ptr<Batch>(std::move(batch_)), progress = progress_](Ring& ring) {
    std::string bytes;
    std::span<traces::proto::Record* const> rest = batch->records;
    absl::Status status = batch->begins_file != 0 ? ring.BeginFile() : absl::OkStatus();
    if (status.ok() && batch->begins_file != 0) {
      batch->records.front()->mutable_header()->mutable_recording()->set_file(ring.file_number());
      bytes = traces::FirstLine();
      progress->file_bytes = 0;
      progress->files_begun = batch->begins_file;
    }
    // Each report ends a write, so after a failed one, no report in `rest` is whole on the disk.
    for (size_t count = 0; status.ok() && count < rest.size();) {
      status = traces::AppendFrame(*rest[count], &bytes);
      if (!status.ok() || (!IsReport(*rest[count++]) && count < rest.size())) continue;
      status = ring.Append(std::exchange(bytes, {}));
      progress->file_bytes = ring.file_bytes();
      if (status.ok()) rest = rest.subspan(std::exchange(count, 0));
    }
    progress->KeepUnwritten(rest);
    return status;
  };
}

traces::proto::Record& Recorder::AddRecord() {
  if (batch_ == nullptr) {
    batch_ = std::make_unique<Batch>();
    batch_->begun_micros = clock_.ReadMonotonic().micros;
  }
  batch_->records.push_back(traces::proto::Record::default_instance().New(&batch_->arena));
  return *batch_->records.back();
}

void Recorder::OnStarted(const DurableState&, const State& state, const EffectSink&) {
  started_ = true;
  steps_ = 0;
  BeginFile(state);
  Note(traces::proto::NOTE_KIND_STARTED, kNoNode, "");
}

void Recorder::OnStep(const Input& input, const State& state, const EffectSink& effects) {
  ++steps_;
  if (!status().ok()) return TryAgain(state);
  if (inputs_ == nullptr) {
    inputs_ = AddRecord().mutable_inputs();
    inputs_->set_first_step(steps_);
  }
  traces::ToProto(input, inputs_->add_inputs());
  checks_.push_back(static_cast<char>(traces::StepCheck(state, effects)));
  const bool is_full = inputs_->inputs_size() >= kBatchInputs || batch_->arena.SpaceAllocated() >= kBatchBytes;
  if (!is_full && input.now.micros - batch_->begun_micros < RingWriter::kBatchMicros) return;
  EndInputs(&state);
  NoteLogged();
  Write();
  if (progress_->files_begun == files_begun_ && progress_->file_bytes >= options_.bytes_max / Ring::kFilesMin)
    BeginFile(state);
}

void Recorder::EndInputs(const State* state) {
  if (inputs_ == nullptr) return;
  inputs_->set_wall_millis(clock_.ReadWallMillis());
  inputs_->set_checks(std::exchange(checks_, {}));
  if (state != nullptr) {
    const Fingerprint digest = traces::StateDigest(*state);
    inputs_->set_digest_high(digest.high);
    inputs_->set_digest_low(digest.low);
  }
  inputs_ = nullptr;
}

void Recorder::BeginFile(const State& state) {
  EndInputs(nullptr);
  Write();
  if (!status().ok()) return;
  traces::proto::Header* header = AddRecord().mutable_header();
  batch_->begins_file = ++files_begun_;
  header->set_build(kCoreBuild);
  header->set_minor_version(kRecordingMinorVersion);
  traces::proto::Recording* recording = header->mutable_recording();
  traces::ToProto(state.id, recording->mutable_node());
  recording->set_cluster(options_.cluster);
  recording->set_group(options_.group);
  recording->set_steps(steps_);
  recording->set_now_micros(clock_.ReadMonotonic().micros);
  recording->set_wall_millis(clock_.ReadWallMillis());
  recording->set_election_timeout_micros(options_.election_timeout_micros);
  recording->set_heartbeat_micros(options_.heartbeat_micros);
  traces::ToProto(state, AddRecord().mutable_state());
}

void Recorder::Write() {
  answers_ = nullptr;
  if (batch_ == nullptr) return;
  const uint64_t bytes = batch_->arena.SpaceAllocated();
  writer_.Write(bytes, TakeBatch());
}

void Recorder::OnSuspended() {
  if (batch_ != nullptr) progress_->KeepUnwritten(batch_->records);
  batch_ = nullptr;
  inputs_ = nullptr;
  answers_ = nullptr;
  checks_.clear();
  next_try_micros_ = clock_.ReadMonotonic().micros + writer_.backoff_micros();
}

void Recorder::TryAgain(const State& state) {
  if (clock_.ReadMonotonic().micros < next_try_micros_) return;
  const auto why = writer_.Resume();
  if (!why.has_value()) return;
  BeginFile(state);
  Note(traces::proto::NOTE_KIND_RECORDING_LOST, kNoNode, *why);
  if (!status().ok()) return;
  // The notes keep the time of their first attempt only in their text, because a recording's time never goes back.
  const int64_t now_micros = clock_.ReadMonotonic().micros;
  for (const traces::proto::Note& note : progress_->TakeUnwritten()) {
    const std::optional<LogNote> logged = LogNote::FromText(note.words());
    const int64_t seconds = (now_micros - note.now_micros()) / 1'000'000;
    Note(traces::proto::NOTE_KIND_OTHER, kNoNode,
         logged.has_value() ? Postponed(*logged, seconds).ToText() : note.words());
  }
}

void Recorder::OnStorage(const absl::Status& status) {
  Note(status.ok() ? traces::proto::NOTE_KIND_DISK_WORKS : traces::proto::NOTE_KIND_DISK_FAILED, kNoNode,
       std::string(status.message()));
}

void Recorder::OnStopped(const absl::Status& why) {
  Note(traces::proto::NOTE_KIND_FAILED, kNoNode, std::string(why.message()));
  Write();
}

void Recorder::Keep(const traces::proto::Told& told) {
  if (!started_ || !status().ok()) return;
  if (answers_ == nullptr) answers_ = AddRecord().mutable_answers();
  *answers_->add_told() = told;
}

void Recorder::Log(LogNote note) {
  logged_.Add({.note = std::move(note), .logged_micros = clock_.ReadMonotonic().micros});
  NoteLogged();
}

void Recorder::NoteLogged() {
  if (!started_ || !status().ok()) return;
  for (const LogNotes::Line& line : logged_.Take(clock_.ReadMonotonic().micros))
    Note(traces::proto::NOTE_KIND_OTHER, kNoNode, line.note.ToText());
}

void Recorder::Note(traces::proto::NoteKind kind, NodeId peer, const std::string& words) {
  if (!started_ || !status().ok()) return;
  EndInputs(nullptr);
  FillNote(clock_, kind, peer, words, *AddRecord().mutable_note());
}

}  // namespace lockstep::runtime
