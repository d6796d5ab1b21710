// SharedRecorder records the inputs of all replicas of one process in one ring of files.
//
//     driver of group 7 --- Track --+
//     driver of group 8 --- Track --+--> one batch --- in the background ---> ring of files
//
// Like Recorder, it never waits for the disk, and its errors do not reach the replicas. Steps that cannot be written in
// time are dropped, and each replica resumes with its complete state. traces/shared_recording_format.h defines the
// format. All methods must be called on the scheduler's thread.
#ifndef LOCKSTEP_RUNTIME_RECORDING_SHARED_RECORDER_H_
#define LOCKSTEP_RUNTIME_RECORDING_SHARED_RECORDER_H_

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "runtime/clock.h"
#include "runtime/driver/host.h"
#include "runtime/files.h"
#include "runtime/recording/recorder.h"
#include "runtime/recording/ring_writer.h"
#include "traces/shared_recording_format.h"
#include "traces/trace.pb.h"

namespace lockstep::runtime {

class SharedRecorder {
 public:
  // A Track records one replica. Its destructor records that the replica has stopped.
  class Track final : public DriverObserver {
   public:
    // `recorder` outlives this object.
    Track(SharedRecorder& recorder, uint64_t group, const DriverOptions& options);
    ~Track() override;
    Track(const Track&) = delete;
    Track& operator=(const Track&) = delete;

    void OnStarted(const DurableState& durable, const State& state, const EffectSink& effects) override;
    void OnStep(const Input& input, const State& state, const EffectSink& effects) override;
    void OnStorage(const absl::Status& status) override;
    void OnStopped(const absl::Status& why) override;
    // Works like SharedRecorder::Log for this replica.
    void Log(LogNote note);

   private:
    void AddState(const State& state);
    void Note(traces::proto::NoteKind kind, std::string_view words);

    SharedRecorder& recorder_;
    const uint64_t group_;
    uint64_t steps_ = 0;
    uint64_t file_ = 0;  // Holds the number of the last recording file that has this replica's full Raft state, or 0.
    const int64_t election_timeout_micros_;
    const int64_t heartbeat_micros_;
  };

  // Of the options, only `bytes_max`, `directory` and `cluster` are used. The background thread of `files` must be
  // dedicated to the recorder. The other arguments outlive this object, and `files` outlives its background work.
  SharedRecorder(Files& files, const Clock& clock, Scheduler& scheduler, RecorderOptions options);
  // The destructor writes nothing. Call Flush first.
  ~SharedRecorder();
  SharedRecorder(const SharedRecorder&) = delete;
  SharedRecorder& operator=(const SharedRecorder&) = delete;

  // Records an event that concerns all groups.
  void Note(traces::proto::NoteKind kind, NodeId peer, std::string_view words) { AddNote(0, kind, peer, words); }
  // Records a warning or an error that concerns all groups, like Recorder::Log.
  void Log(LogNote note) { AddLogged(0, std::move(note)); }
  // Writes and syncs all that has been recorded, and then calls `done`.
  void Flush(Completion done);

  // Returns OK while recording, and otherwise the reason why recording is suspended.
  const absl::Status& status() const { return writer_.status(); }

 private:
  // Appends an entry of `size` bytes to the batch, and returns a pointer to where the caller must write those bytes.
  char* AddEntry(traces::SharedEntryKind kind, uint64_t group, uint64_t step, size_t size);
  void AddStep(uint64_t group, uint64_t step, const Input& input, uint8_t check);
  void AddShortStep(traces::SharedEntryKind kind, uint64_t group, uint64_t step, uint8_t check,
                    std::initializer_list<uint64_t> numbers);
  void AddRecord(uint64_t group, const traces::proto::Record& record);
  void AddNote(uint64_t group, traces::proto::NoteKind kind, NodeId peer, std::string_view words);
  void AddLogged(uint64_t group, LogNote note);
  void NoteLogged();
  void WriteIfFull();
  void Write();
  void BeginFile();
  void OnSuspended();

  const Clock& clock_;
  const RecorderOptions options_;
  RingWriter writer_;
  LogNotes logged_;
  std::string batch_;  // Holds the current batch in its file format, with the frame header not yet filled in.
  bool batch_begins_file_ = true;
  uint64_t file_ = 1;  // Numbers the current file, counting from this object's construction.
  uint64_t file_bytes_ = 0;
  uint64_t file_state_bytes_ = 0;
  Timer timer_;  // Fires to write the pending records, or to resume a suspended recording.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_RECORDING_SHARED_RECORDER_H_
