#include "runtime/recording/shared_recorder.h"

#include <algorithm>
#include <array>
#include <utility>
#include <variant>

#include "base/crc32c.h"
#include "base/little_endian.h"
#include "base/varint.h"
#include "google/protobuf/arena.h"
#include "runtime/recording/core_build.h"
#include "runtime/recording/ring.h"
#include "traces/convert.h"
#include "traces/recording_digest.h"
#include "traces/state_convert.h"

namespace lockstep::runtime {
namespace {

using traces::SharedEntryKind;

constexpr size_t kBatchBytes = 512 << 10;
// Hashing a replica's Raft state (a digest) costs as much as several steps of the Raft core, so it is done only once in
// this many steps. Every step also has a one-byte checksum.
constexpr uint64_t kStepsPerDigest = 256;

// Cursor lets AppendVarint write to memory that is known to be large enough.
struct Cursor {
  using value_type = char;                     // NOLINT(readability-identifier-naming)
  void push_back(char byte) { *at++ = byte; }  // NOLINT(readability-identifier-naming)
  char* at;
};

absl::Status WriteFrame(Ring& ring, std::string& frame, bool begins_file) {
  const std::string_view entries = std::string_view(frame).substr(traces::kFrameHeaderBytes);
  StoreLittle(frame.data(), static_cast<uint32_t>(entries.size()));
  StoreLittle(frame.data() + sizeof(uint32_t), Crc32c(entries));
  absl::Status status = begins_file ? ring.BeginFile() : absl::OkStatus();
  if (status.ok() && begins_file) status = ring.Append(traces::kSharedRecordingLine);
  return status.ok() ? ring.Append(frame) : status;
}

}  // namespace

SharedRecorder::Track::Track(SharedRecorder& recorder, uint64_t group, const DriverOptions& options)
    : recorder_(recorder),
      group_(group),
      election_timeout_micros_(options.election_timeout_micros),
      heartbeat_micros_(options.heartbeat_micros) {}

SharedRecorder::Track::~Track() { Note(traces::proto::NOTE_KIND_STOPPED, ""); }

void SharedRecorder::Track::OnStarted(const DurableState& /*durable*/, const State& state,
                                      const EffectSink& /*effects*/) {
  steps_ = 0;
  if (!recorder_.status().ok()) return;
  AddState(state);
  Note(traces::proto::NOTE_KIND_STARTED, "");
}

void SharedRecorder::Track::OnStep(const Input& input, const State& state, const EffectSink& effects) {
  ++steps_;
  if (!recorder_.status().ok()) return;
  recorder_.AddStep(group_, steps_, input, traces::StepCheck(state, effects));
  // Record a hash of the Raft state periodically. Idle Raft groups all have the same step count, so the group's id is
  // added to keep them from all computing their hashes at the same time.
  if ((steps_ + group_) % kStepsPerDigest == 0) {
    const Fingerprint digest = traces::StateDigest(state);
    char* const bytes = recorder_.AddEntry(SharedEntryKind::kDigest, group_, steps_, 3 * sizeof(uint64_t));
    StoreLittle(bytes, static_cast<uint64_t>(recorder_.clock_.ReadWallMillis()));
    StoreLittle(bytes + sizeof(uint64_t), digest.high);
    StoreLittle(bytes + 2 * sizeof(uint64_t), digest.low);
  }
  if (file_ != recorder_.file_) AddState(state);
  recorder_.WriteIfFull();
}

void SharedRecorder::Track::OnStorage(const absl::Status& status) {
  Note(status.ok() ? traces::proto::NOTE_KIND_DISK_WORKS : traces::proto::NOTE_KIND_DISK_FAILED,
       std::string(status.message()));
}

void SharedRecorder::Track::OnStopped(const absl::Status& why) {
  Note(traces::proto::NOTE_KIND_FAILED, std::string(why.message()));
}

void SharedRecorder::Track::Log(LogNote note) { recorder_.AddLogged(file_ != 0 ? group_ : 0, std::move(note)); }

void SharedRecorder::Track::Note(traces::proto::NoteKind kind, std::string_view words) {
  if (file_ != 0) recorder_.AddNote(group_, kind, kNoNode, words);
}

void SharedRecorder::Track::AddState(const State& state) {
  file_ = recorder_.file_;
  traces::proto::Record whole;
  traces::ToProto(state, whole.mutable_state());
  const size_t bytes = whole.ByteSizeLong();
  // Skip a Raft state that is larger than the largest record that readers accept. The recorder tries to record the
  // state again when the next file begins.
  if (bytes > traces::kRecordBytesMax) return;
  traces::proto::Record header;
  header.mutable_header()->set_build(kCoreBuild);
  header.mutable_header()->set_minor_version(kRecordingMinorVersion);
  traces::proto::Recording& recording = *header.mutable_header()->mutable_recording();
  traces::ToProto(state.id, recording.mutable_node());
  recording.set_cluster(recorder_.options_.cluster);
  recording.set_group(group_);
  recording.set_file(file_);
  recording.set_steps(steps_);
  recording.set_now_micros(recorder_.clock_.ReadMonotonic().micros);
  recording.set_wall_millis(recorder_.clock_.ReadWallMillis());
  recording.set_election_timeout_micros(election_timeout_micros_);
  recording.set_heartbeat_micros(heartbeat_micros_);
  recorder_.AddRecord(group_, header);
  recorder_.AddRecord(group_, whole);
  recorder_.file_state_bytes_ += bytes + header.ByteSizeLong();
}

SharedRecorder::SharedRecorder(Files& files, const Clock& clock, Scheduler& scheduler, RecorderOptions options)
    : clock_(clock),
      options_(std::move(options)),
      writer_(files, clock, options_.directory, options_.bytes_max, [this] { OnSuspended(); }),
      timer_(scheduler) {}

SharedRecorder::~SharedRecorder() = default;

char* SharedRecorder::AddEntry(SharedEntryKind kind, uint64_t group, uint64_t step, size_t size) {
  if (batch_.empty()) {
    batch_.resize(traces::kFrameHeaderBytes);
    timer_.Set(RingWriter::kBatchMicros, [this] {
      NoteLogged();
      Write();
    });
  }
  const size_t begin = batch_.size();
  batch_.append(1 + VarintBytes(group) + VarintBytes(step) + VarintBytes(size) + size, '\0');
  Cursor cursor{batch_.data() + begin};
  cursor.push_back(static_cast<char>(kind));
  for (const uint64_t number : {group, step, uint64_t{size}}) AppendVarint(cursor, number);
  return cursor.at;
}

void SharedRecorder::AddShortStep(SharedEntryKind kind, uint64_t group, uint64_t step, uint8_t check,
                                  std::initializer_list<uint64_t> numbers) {
  size_t size = 1;
  for (const uint64_t number : numbers) size += VarintBytes(number);
  Cursor cursor{AddEntry(kind, group, step, size)};
  cursor.push_back(static_cast<char>(check));
  for (const uint64_t number : numbers) AppendVarint(cursor, number);
}

void SharedRecorder::AddStep(uint64_t group, uint64_t step, const Input& input, uint8_t check) {
  const auto now = static_cast<uint64_t>(input.now.micros);
  const auto error = static_cast<uint64_t>(input.now.error_micros);
  if (std::holds_alternative<input::HeartbeatTimeout>(input.event)) {
    return AddShortStep(SharedEntryKind::kHeartbeatTimeout, group, step, check, {now, error});
  }
  // The compact encodings below must cover every field of a message. If a message gains a field, its structured binding
  // stops compiling.
  if (const auto* const receive = std::get_if<input::Receive>(&input.event)) {
    const auto& [from, to, term, body] = receive->message;
    if (const auto* const heartbeat = std::get_if<Heartbeat>(&body)) {
      const auto& [commit_index, round] = *heartbeat;
      return AddShortStep(
          SharedEntryKind::kHeartbeat, group, step, check,
          {now, error, from.number, from.incarnation, to.number, to.incarnation, term, commit_index, round});
    }
    if (const auto* const reply = std::get_if<HeartbeatReply>(&body)) {
      const auto& [round, promise_micros] = *reply;
      if (promise_micros == 0) {
        return AddShortStep(SharedEntryKind::kHeartbeatReply, group, step, check,
                            {now, error, from.number, from.incarnation, to.number, to.incarnation, term, round});
      }
    }
  }
  // The protobuf arena starts with this block on the stack. Nearly all inputs fit into it, and need no heap allocation.
  alignas(uint64_t) std::array<char, 8192> block;
  google::protobuf::ArenaOptions arena_options;
  arena_options.initial_block = block.data();
  arena_options.initial_block_size = block.size();
  google::protobuf::Arena arena(arena_options);
  traces::proto::Input& encoded = *traces::proto::Input::default_instance().New(&arena);
  traces::ToProto(input, &encoded);
  char* const bytes = AddEntry(SharedEntryKind::kStep, group, step, 1 + encoded.ByteSizeLong());
  bytes[0] = static_cast<char>(check);
  encoded.SerializeWithCachedSizesToArray(reinterpret_cast<uint8_t*>(bytes + 1));
}

void SharedRecorder::AddRecord(uint64_t group, const traces::proto::Record& record) {
  char* const bytes = AddEntry(SharedEntryKind::kRecord, group, 0, record.ByteSizeLong());
  record.SerializeWithCachedSizesToArray(reinterpret_cast<uint8_t*>(bytes));
}

void SharedRecorder::AddNote(uint64_t group, traces::proto::NoteKind kind, NodeId peer, std::string_view words) {
  if (!status().ok()) return;
  traces::proto::Record record;
  FillNote(clock_, kind, peer, words, *record.mutable_note());
  AddRecord(group, record);
  WriteIfFull();
}

void SharedRecorder::AddLogged(uint64_t group, LogNote note) {
  logged_.Add({group, std::move(note), clock_.ReadMonotonic().micros});
  NoteLogged();
}

void SharedRecorder::NoteLogged() {
  if (!status().ok()) return;
  for (const LogNotes::Line& line : logged_.Take(clock_.ReadMonotonic().micros))
    AddNote(line.group, traces::proto::NOTE_KIND_OTHER, kNoNode, line.note.ToText());
}

void SharedRecorder::WriteIfFull() {
  if (batch_.size() >= std::min<uint64_t>(kBatchBytes, options_.bytes_max / Ring::kFilesMin)) Write();
}

void SharedRecorder::Write() {
  if (batch_.empty()) return;
  const uint64_t bytes = batch_.size();
  if (bytes > traces::kSharedFrameBytesMax) {
    return writer_.Suspend(absl::UnavailableError("a batch was too large for the recording"));
  }
  timer_.Stop();
  writer_.Write(bytes, [frame = std::exchange(batch_, {}), begins_file = std::exchange(batch_begins_file_, false)](
                           Ring& ring) mutable { return WriteFrame(ring, frame, begins_file); });
  if (!status().ok()) return;
  batch_.reserve(bytes + bytes / 8);
  // Each file repeats the full Raft states of the replicas, so a file is rotated only once it is twice as large as
  // those states. Otherwise the states alone could fill a file, and every step would begin a new file.
  file_bytes_ += bytes;
  if (file_bytes_ >= std::max(options_.bytes_max / Ring::kFilesMin, 2 * file_state_bytes_)) BeginFile();
}

void SharedRecorder::BeginFile() {
  ++file_;
  batch_begins_file_ = true;
  file_bytes_ = 0;
  file_state_bytes_ = 0;
}

void SharedRecorder::OnSuspended() {
  batch_ = {};
  timer_.Set(writer_.backoff_micros(), [this] {
    const auto why = writer_.Resume();
    if (!why.has_value()) return OnSuspended();
    BeginFile();
    Note(traces::proto::NOTE_KIND_RECORDING_LOST, kNoNode, *why);
  });
}

void SharedRecorder::Flush(Completion done) {
  logged_.EndPeriod();
  NoteLogged();
  Write();
  writer_.Flush(std::move(done));
}

}  // namespace lockstep::runtime
