// One member of a cluster, run again from its recording.
//
// The recording has what the core was told; the core of this program does the rest, a step at a time, and is compared
// with what the recording says of each step. Damage and gaps are told as such: after them the node goes on from the
// next whole state that there is.
#ifndef LOCKSTEP_SIM_INCIDENT_MEMBER_H_
#define LOCKSTEP_SIM_INCIDENT_MEMBER_H_

#include <cstdint>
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

// What is next in a recording.
enum class MomentKind : uint8_t {
  kStep,    // The core takes `input`.
  kStart,   // The node starts, in the state that Take gives it.
  kResume,  // It goes on in that state, after steps that are not there.
  kNote,    // `note`.
  kLost,    // `words`: damage, or where the file was cut short.
  kEnd,
};

struct Moment {
  MomentKind kind = MomentKind::kEnd;
  int64_t time_micros = 0;  // Since 1970, by this member's clock.
  Input input;
  traces::proto::Note note;
  std::string words;
  bool is_whole = false;   // kStart: all that the node did before is there.
  bool is_damage = false;  // kLost: more may be missing than what a crash cuts off.
  // These describe the member's current life, and are set for every kind.
  uint64_t cluster = 0;
  int64_t election_timeout_micros = 0;  // 0 if the recording does not say.
};

// The core did something else than the recording says.
struct Difference {
  uint64_t first_step = 0;  // At one of these, counted since the node's start.
  uint64_t last_step = 0;
  int64_t time_micros = 0;
  std::string words;
};

class Member {
 public:
  // Errors: those of traces::RecordingFiles; InvalidArgument if there is no header to be read.
  static absl::StatusOr<Member> Open(const std::string& path);
  static absl::StatusOr<Member> OpenMerged(traces::MemberRecording recording);

  const std::string& path() const { return path_; }
  // Who it is, as the first header says.
  const traces::proto::Header& header() const { return header_; }
  NodeId id() const { return state_.id; }

  const Moment& next() const { return next_; }
  const Moment& taken() const { return taken_; }  // The one before: what happened last.
  // Lets it happen, and finds the next. After a difference: what it was; the steps up to the next whole state are left
  // out then.
  std::optional<Difference> Take();

  // After what was taken last.
  const State& state() const { return state_; }
  const EffectSink& effects() const { return effects_; }  // Of a step.
  uint64_t step() const { return step_; }                 // Since the node's start.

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
  int64_t WallMicros(int64_t now_micros) const { return now_micros + wall_offset_; }

  std::string path_;
  traces::RecordingReader reader_;
  traces::proto::Header header_;
  bool has_header_ = false;

  traces::proto::Record record_;
  int at_ = 0;  // The next of its inputs.
  Moment next_, taken_;

  State state_;
  std::optional<State> coming_;  // What kStart and kResume begin from.
  uint64_t coming_step_ = 0;
  traces::proto::Recording file_;  // Of the last header.
  EffectSink effects_;
  uint64_t step_ = 0;
  int64_t wall_offset_ = 0;            // From the clock of the inputs to the time since 1970.
  bool is_lost_ = true;                // The node's state is not known, until the next whole one.
  bool is_stopped_ = false;            // It said that it stops: nothing is missing behind that.
  std::optional<Difference> pending_;  // Found while the next moment was looked for.
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_INCIDENT_MEMBER_H_
