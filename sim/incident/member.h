// Member replays the recording of one cluster member.
//
// The recording holds the inputs of the member's Raft core. The Raft core in this program executes them step by step,
// and each result is compared with the recorded one. Corruption and gaps are reported, and the replay resumes at the
// next point where the recording holds the node's complete state.
#ifndef LOCKSTEP_SIM_INCIDENT_MEMBER_H_
#define LOCKSTEP_SIM_INCIDENT_MEMBER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "core/effect.h"
#include "core/input.h"
#include "core/state.h"
#include "traces/recording_index.h"
#include "traces/recording_reader.h"
#include "traces/trace.pb.h"

namespace lockstep::sim {

// RecordedEventKind says what happened in a RecordedEvent, which is one event in a member's recording.
enum class RecordedEventKind : uint8_t {
  kStep,    // The Raft core processes `input`.
  kStart,   // The node starts. Replaying this event loads the node's recorded initial state.
  kResume,  // The replay resumes from a complete state after a gap.
  kNote,    // `note` holds an event that the runtime recorded outside the Raft core, such as a shutdown.
  kLost,    // The file is corrupt or truncated here, as `words` describes.
  kEnd,
};

struct RecordedEvent {
  RecordedEventKind kind = RecordedEventKind::kEnd;
  int64_t time_micros = 0;             // This is a Unix time, by the Member's TimeOf.
  size_t stint = 0;                    // Counts the member's earlier processes in the recording.
  int64_t own_micros = 0;              // This is the time by the process's monotonic clock, without its steps back.
  bool is_set_back = false;            // That clock has stepped back.
  std::optional<int64_t> wall_micros;  // This is present if the wall clock was read at this event.
  Input input;
  traces::proto::Note note;
  std::string words;
  // For kStart, this is true if the node's previous process recorded a clean shutdown, so that none of its last
  // steps are missing from the recording.
  bool is_whole = false;
  // For kLost, this is true if the recording file may lack more than the unwritten tail that a crash would lose.
  bool is_damage = false;
  // These four fields describe the member's current process, and are set for every kind of event.
  uint64_t cluster = 0;
  int64_t election_timeout_micros = 0;  // The timeout is 0 if the recording does not state it.
  int64_t heartbeat_micros = 0;         // So is this interval.
  uint32_t minor_version = 0;           // This is the version of the recording's format.
};

// A Difference describes where the replay of the Raft core differs from the recording.
struct Difference {
  // The replay began to differ from the recording somewhere from `first_step` to `last_step`. Steps are counted
  // from the node's start.
  uint64_t first_step = 0;
  uint64_t last_step = 0;
  int64_t time_micros = 0;
  std::string words;
};

// Returns the one recording at `path`. Errors: those of traces::RecordingFiles.
absl::StatusOr<traces::MemberRecording> RecordingAt(const std::string& path);

class Member {
 public:
  // A TimeOf converts a reading of a process's monotonic clock to Unix time. If it is null, the wall clock is used.
  using TimeOf = std::function<int64_t(size_t stint, int64_t own_micros)>;
  static constexpr size_t kNoStint = SIZE_MAX;

  // Opens the recording at `path`. Returns the errors of traces::RecordingFiles, or InvalidArgument if the recording
  // has no readable header.
  static absl::StatusOr<Member> Open(const std::string& path);
  static absl::StatusOr<Member> OpenMerged(traces::MemberRecording recording, TimeOf time_of = nullptr);

  const std::string& path() const { return path_; }
  // Returns the first header, which identifies the member.
  const traces::proto::Header& header() const { return header_; }
  NodeId id() const { return state_.id; }

  const RecordedEvent& next() const { return next_; }
  const RecordedEvent& taken() const { return taken_; }  // Returns the event that the last call of Take replayed.
  // Replays the next event, and reads the one after it. If the result differs from the recording, returns the
  // difference and skips the steps up to the next complete state.
  std::optional<Difference> Take();

  // Returns the state after the last call of Take.
  const State& state() const { return state_; }
  const EffectSink& effects() const { return effects_; }  // Returns the last step's effects.
  uint64_t step() const { return step_; }                 // Returns the number of steps since the node's start.
  // Returns true while steps are skipped, because the node's state is unknown.
  bool is_lost() const { return is_lost_; }
  // Returns for each file header that has been read the stint that wrote the file, or kNoStint if that is unknown.
  const std::vector<size_t>& stints_of_files() const { return stints_of_files_; }

 private:
  explicit Member(traces::MemberRecording recording)
      : path_(std::move(recording.name)), reader_(traces::RecordingReader::OfPieces(std::move(recording.pieces))) {}

  void FindNext();
  bool ReadRecord();
  void TakeHeader();
  void TakeState(const traces::proto::State& from);
  void TakeNote(const traces::proto::Note& note);
  void Lose(const std::string& words);
  std::optional<Difference> Step();
  std::optional<Difference> Differ(uint64_t from, uint64_t to, std::string words);
  // Sets the times of the next event. `wall_millis` is 0 if the wall clock was not read.
  void Stamp(int64_t now_micros, int64_t wall_millis);
  void StampStep(int64_t now_micros);

  std::string path_;
  traces::RecordingReader reader_;
  traces::proto::Header header_;
  bool has_header_ = false;
  TimeOf time_of_;
  std::vector<size_t> stints_of_files_;
  size_t stints_ = 0;
  int64_t set_back_micros_ = 0;         // The current process's monotonic clock has stepped back by this much in all.
  std::optional<int64_t> step_micros_;  // This is that clock's reading at the last step.

  traces::proto::Record record_;
  int at_ = 0;  // Holds the index of the next input in record_.
  RecordedEvent next_, taken_;

  State state_;
  std::optional<State> coming_;  // Holds the node state that the next kStart or kResume event loads.
  uint64_t coming_step_ = 0;
  traces::proto::Recording file_;  // Holds the Recording message of the latest file header.
  uint32_t minor_version_ = 0;
  bool awaits_state_ = false;                     // The latest file header has not been followed by a state.
  std::optional<traces::proto::Note> held_note_;  // This follows the next event.
  EffectSink effects_;
  uint64_t step_ = 0;
  int64_t wall_offset_ = 0;            // Adding this to an input's timestamp gives Unix time.
  bool is_lost_ = true;                // This is true while the node's state is unknown.
  bool is_stopped_ = false;            // This is true after a clean shutdown, which loses no steps.
  std::optional<Difference> pending_;  // Holds a difference that FindNext has found, until Take returns it.
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_INCIDENT_MEMBER_H_
