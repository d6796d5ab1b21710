// Recorder records the inputs of a running node's Raft core, so that its steps can be replayed.
//
//     driver --- OnStep ---> batch of inputs --- in the background ---> ring of files
//
// It observes a driver without affecting it: it never waits for the disk, and its errors do not reach the node. Inputs
// that cannot be written in time are dropped, and the recording resumes in a new file with the node's full state.
// Payloads are not recorded, because the core never sees them. traces/trace.proto defines the records.
#ifndef LOCKSTEP_RUNTIME_RECORDING_RECORDER_H_
#define LOCKSTEP_RUNTIME_RECORDING_RECORDER_H_

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "core/state.h"
#include "runtime/clock.h"
#include "runtime/driver/host.h"
#include "runtime/files.h"
#include "runtime/recording/log_notes.h"
#include "runtime/recording/ring_writer.h"
#include "traces/trace.pb.h"

namespace lockstep::runtime {

struct RecorderOptions {
  uint64_t bytes_max = 256 << 20;  // The files take at most this much space in total.
  std::string directory = "recording";
  // The following parameters of the node are stored in the recording.
  uint64_t cluster = 0;
  uint64_t group = 0;
  int64_t election_timeout_micros = 0;
  int64_t heartbeat_micros = 0;
};

// Fills in a note of the present time. Shortens `words`, and replaces its bytes that are not printable ASCII.
void FillNote(const Clock& clock, traces::proto::NoteKind kind, NodeId peer, std::string_view words,
              traces::proto::Note& note);

class Recorder final : public DriverObserver {
 public:
  // `files` must be dedicated to the recorder, so that no other work queues behind it. It and `clock` must outlive this
  // object.
  Recorder(Files& files, const Clock& clock, const RecorderOptions& options);
  // Records that the node has stopped, and writes the remaining records unless the disk hangs.
  ~Recorder() override;
  Recorder(const Recorder&) = delete;
  Recorder& operator=(const Recorder&) = delete;

  void OnStarted(const DurableState& durable, const State& state, const EffectSink& effects) override;
  void OnStep(const Input& input, const State& state, const EffectSink& effects) override;
  void OnStorage(const absl::Status& status) override;
  void OnStopped(const absl::Status& why) override;
  // Records an event that is not an input of the Raft core, such as a disk failure.
  void Note(traces::proto::NoteKind kind, NodeId peer, const std::string& words);
  // Records a warning or an error, within the limits of LogNotes. It must contain no key, value or secret.
  void Log(LogNote note);
  // Adds to the trace a response that this node has sent to a client. `told` describes the response, and its times
  // must come from the recorder's clock.
  void Keep(const traces::proto::Told& told);

  // Returns OK while recording, and otherwise the reason why recording is suspended.
  const absl::Status& status() const { return writer_.status(); }

 private:
  struct Batch;
  struct Progress;

  traces::proto::Record& AddRecord();
  // Finishes the record that is collecting the Raft core's inputs. `state` is the Raft state after the last input.
  void EndInputs(const State* state);
  RingWriter::Job TakeBatch();
  void NoteLogged();
  void Write();
  void BeginFile(const State& state);
  void OnSuspended();
  void TryAgain(const State& state);

  const Clock& clock_;
  const RecorderOptions options_;
  const std::shared_ptr<Progress> progress_;
  RingWriter writer_;
  LogNotes logged_;

  std::unique_ptr<Batch> batch_;  // New records are added to this batch.
  // Points to the batch's last record if that record holds Raft inputs, and is null otherwise.
  traces::proto::Inputs* inputs_ = nullptr;
  std::string checks_;                         // Holds a one-byte checksum for each step of the Raft core in `inputs_`.
  traces::proto::Answers* answers_ = nullptr;  // Points to the batch's client responses, or is null if it has none.
  uint64_t steps_ = 0;  // Counts the inputs that the Raft core has processed since the node's start.
  uint64_t files_begun_ = 0;
  bool started_ = false;
  int64_t next_try_micros_ = 0;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_RECORDING_RECORDER_H_
