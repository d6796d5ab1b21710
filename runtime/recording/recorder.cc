#include "runtime/recording/recorder.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <utility>
#include <vector>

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

namespace proto = traces::proto;

// A batch of records is written after at most this long. A crash loses at most this interval of the recording, plus one
// second of unsynced data.
constexpr int64_t kBatchMicros = 250'000;
constexpr int kBatchInputs = 4096;
constexpr uint64_t kBatchBytes = 1 << 20;  // A batch takes at most this much memory.
constexpr int64_t kSyncMicros = 1'000'000;
// If more than this many bytes wait to be written, the disk is too slow and further records are dropped.
constexpr uint64_t kWaitingBytesMax = 32 << 20;
constexpr int64_t kBackoffMinMicros = 1'000'000;
constexpr int64_t kBackoffMaxMicros = 60'000'000;
// Shutdown waits this long for writes in progress.
constexpr std::chrono::seconds kLastWrite(1);

}  // namespace

// A Batch holds records that are written together.
struct Recorder::Batch {
  google::protobuf::Arena arena;
  std::vector<proto::Record*> records;
  uint64_t begins_file = 0;  // If this batch starts a new file, this is that file's sequence number; otherwise it is 0.
  int64_t begun_micros = 0;
};

// WriteQueue passes batches from the node's event loop thread to the background thread.
struct Recorder::WriteQueue {
  WriteQueue(Files& files, const RecorderOptions& options) : ring(files, options.directory, options.bytes_max) {}

  std::mutex mutex;
  std::deque<std::unique_ptr<Batch>> batches;  // `mutex` guards this queue.
  std::atomic<uint64_t> files_begun{0};
  std::atomic<uint64_t> file_bytes{0};  // Holds the size of the current file.
  // `mutex` guards this flag. A std::timed_mutex would do, but g++ 12's ThreadSanitizer misses its timed lock.
  bool is_writing = false;
  std::condition_variable has_written;
  Ring ring;                  // Only the thread that has set `is_writing` uses `ring` and `synced_micros`.
  int64_t synced_micros = 0;  // Holds the time of the last sync, taken from the batches' timestamps.

  // Calls WriteAll, unless another thread keeps doing so for longer than kLastWrite. That happens only at shutdown.
  absl::Status WriteAlone() {
    std::unique_lock lock(mutex);
    if (is_writing && !has_written.wait_for(lock, kLastWrite, [this] { return !is_writing; })) return absl::OkStatus();
    is_writing = true;
    lock.unlock();
    absl::Status status = WriteAll();
    lock.lock();
    is_writing = false;
    has_written.notify_one();
    return status;
  }

  // Writes all queued batches.
  absl::Status WriteAll() {
    while (true) {
      std::unique_ptr<Batch> batch;
      {
        const std::lock_guard lock(mutex);
        if (batches.empty()) return absl::OkStatus();
        batch = std::move(batches.front());
        batches.pop_front();
      }
      if (absl::Status status = Write(*batch); !status.ok()) return status;
    }
  }

  absl::Status Write(const Batch& batch) {
    std::string bytes;
    if (batch.begins_file != 0) {
      if (absl::Status status = ring.BeginFile(); !status.ok()) return status;
      batch.records.front()->mutable_header()->mutable_recording()->set_file(ring.file_number());
      bytes = traces::FirstLine();
      file_bytes = 0;
      files_begun = batch.begins_file;
    }
    for (const proto::Record* record : batch.records) {
      if (absl::Status status = traces::AppendFrame(*record, &bytes); !status.ok()) return status;
    }
    if (absl::Status status = ring.Append(bytes); !status.ok()) return status;
    file_bytes = ring.file_bytes();
    if (batch.begun_micros - synced_micros < kSyncMicros) return absl::OkStatus();
    synced_micros = batch.begun_micros;
    return ring.Sync();
  }
};

Recorder::Recorder(Files& files, const Clock& clock, const RecorderOptions& options)
    : files_(files), clock_(clock), options_(options), write_queue_(std::make_shared<WriteQueue>(files, options)) {}

Recorder::~Recorder() {
  lifetime_.End();
  Note(proto::NOTE_KIND_STOPPED, kNoNode, "");
  if (batch_ == nullptr) return;
  {
    const std::lock_guard lock(write_queue_->mutex);
    write_queue_->batches.push_back(std::move(batch_));
  }
  write_queue_->WriteAlone().IgnoreError();
}

proto::Record& Recorder::AddRecord() {
  if (batch_ == nullptr) {
    batch_ = std::make_unique<Batch>();
    batch_->begun_micros = clock_.ReadMonotonic().micros;
  }
  batch_->records.push_back(proto::Record::default_instance().New(&batch_->arena));
  return *batch_->records.back();
}

void Recorder::OnStarted(const DurableState&, const State& state, const EffectSink&) {
  started_ = true;
  steps_ = 0;
  BeginFile(state);
  Note(proto::NOTE_KIND_STARTED, kNoNode, "");
}

void Recorder::OnStep(const Input& input, const State& state, const EffectSink& effects) {
  ++steps_;
  if (!status_.ok()) return TryAgain(state);
  if (inputs_ == nullptr) {
    inputs_ = AddRecord().mutable_inputs();
    inputs_->set_first_step(steps_);
  }
  traces::ToProto(input, inputs_->add_inputs());
  checks_.push_back(static_cast<char>(traces::StepCheck(state, effects)));
  const bool is_full = inputs_->inputs_size() >= kBatchInputs || batch_->arena.SpaceAllocated() >= kBatchBytes;
  if (!is_full && input.now.micros - batch_->begun_micros < kBatchMicros) return;
  EndInputs(&state);
  Write();
  if (write_queue_->files_begun == files_begun_ && write_queue_->file_bytes >= options_.bytes_max / Ring::kFilesMin)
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
  if (!status_.ok()) return;
  proto::Header* header = AddRecord().mutable_header();
  batch_->begins_file = ++files_begun_;
  header->set_build(kCoreBuild);
  proto::Recording* recording = header->mutable_recording();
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
  if (waiting_bytes_ > 0 && waiting_bytes_ + bytes > kWaitingBytesMax) {
    return Suspend(absl::UnavailableError("the disk was too slow for the recording"));
  }
  waiting_bytes_ += bytes;
  {
    const std::lock_guard lock(write_queue_->mutex);
    write_queue_->batches.push_back(std::move(batch_));
  }
  files_.RunInBackground([write_queue = write_queue_] { return write_queue->WriteAlone(); },
                         lifetime_.Guard([this, bytes](const absl::Status& status) {
                           waiting_bytes_ -= bytes;
                           if (!status.ok()) Suspend(status);
                         }));
}

void Recorder::Suspend(const absl::Status& why) {
  batch_ = nullptr;
  inputs_ = nullptr;
  answers_ = nullptr;
  checks_.clear();
  if (!status_.ok()) return;
  status_ = why;
  backoff_micros_ = std::clamp(2 * backoff_micros_, kBackoffMinMicros, kBackoffMaxMicros);
  next_try_micros_ = clock_.ReadMonotonic().micros + backoff_micros_;
}

void Recorder::TryAgain(const State& state) {
  if (waiting_bytes_ > 0 || clock_.ReadMonotonic().micros < next_try_micros_) return;
  const std::string why(status_.message());
  status_ = absl::OkStatus();
  BeginFile(state);
  Note(proto::NOTE_KIND_RECORDING_LOST, kNoNode, why);
}

void Recorder::OnStorage(const absl::Status& status) {
  Note(status.ok() ? proto::NOTE_KIND_DISK_WORKS : proto::NOTE_KIND_DISK_FAILED, kNoNode,
       std::string(status.message()));
}

void Recorder::OnStopped(const absl::Status& why) {
  Note(proto::NOTE_KIND_FAILED, kNoNode, std::string(why.message()));
  Write();
}

void Recorder::Keep(const proto::Told& told) {
  if (!started_ || !status_.ok()) return;
  if (answers_ == nullptr) answers_ = AddRecord().mutable_answers();
  *answers_->add_told() = told;
}

void Recorder::Note(proto::NoteKind kind, NodeId peer, const std::string& words) {
  if (!started_ || !status_.ok()) return;
  EndInputs(nullptr);
  proto::Note* note = AddRecord().mutable_note();
  note->set_now_micros(clock_.ReadMonotonic().micros);
  note->set_wall_millis(clock_.ReadWallMillis());
  note->set_kind(kind);
  if (peer != kNoNode) traces::ToProto(peer, note->mutable_peer());
  note->set_words(words.substr(0, 1000));
}

}  // namespace lockstep::runtime
