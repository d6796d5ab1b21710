#include "sim/incident/member.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/step.h"
#include "runtime/timing/recorded_notes.h"
#include "sim/invariant.h"
#include "traces/convert.h"
#include "traces/recording_digest.h"
#include "traces/state_convert.h"

namespace lockstep::sim {
namespace {

// If the offset between a member's wall clock and its monotonic clock changes by more than this, the wall clock is
// assumed to have been adjusted. Smaller changes come from rounding to milliseconds.
constexpr int64_t kClockSetMicros = 5'000;

// Returns true if the wall time stored in a batch of inputs can be taken as the time of the batch's last step.
//
// If the batch has a state digest, the result is true. A batch without a digest was written together with a
// later annotation (a Note record), and has that annotation's wall time. For such a batch the result is true
// only if its steps have no timestamps of their own, as in a simulation of the Raft core without the runtime.
bool HasWallTime(const traces::proto::Inputs& inputs) {
  if (inputs.inputs().empty() || inputs.wall_millis() == 0) return false;
  return inputs.digest_high() != 0 || inputs.digest_low() != 0 || inputs.inputs().rbegin()->now_micros() == 0;
}

}  // namespace

absl::StatusOr<traces::MemberRecording> RecordingAt(const std::string& path) {
  auto files = traces::RecordingFiles(path);
  if (!files.ok()) return files.status();
  traces::MemberRecording recording{path};
  for (std::string& file : *files) recording.pieces.push_back({std::move(file)});
  return recording;
}

absl::StatusOr<Member> Member::Open(const std::string& path) {
  absl::StatusOr<traces::MemberRecording> recording = RecordingAt(path);
  if (!recording.ok()) return recording.status();
  return OpenMerged(*std::move(recording));
}

absl::StatusOr<Member> Member::OpenMerged(traces::MemberRecording recording, TimeOf time_of) {
  Member member(std::move(recording));
  member.time_of_ = std::move(time_of);
  member.FindNext();
  if (member.has_header_) return member;
  const std::string why = member.next_.words.empty() ? member.path_ + " is empty" : member.next_.words;
  return absl::InvalidArgumentError(absl::StrCat("no recording can be read: ", why));
}

// ---- Reading -------------------------------------------------------------------------------------------

void Member::FindNext() {
  while (true) {
    if (record_.has_inputs() && at_ < record_.inputs().inputs_size()) {
      absl::StatusOr<Input> input = traces::FromProto(record_.inputs().inputs(at_));
      if (!input.ok()) {
        Lose(absl::StrCat(reader_.Place(), ": ", std::string(input.status().message())));
        break;
      }
      next_.kind = RecordedEventKind::kStep;
      StampStep(input->now.micros);
      next_.input = *std::move(input);
      break;
    }
    if (ReadRecord()) break;
  }
  next_.cluster = file_.cluster();
  next_.election_timeout_micros = file_.election_timeout_micros();
  next_.heartbeat_micros = file_.heartbeat_micros();
  next_.minor_version = minor_version_;
}

// Reads one record. Returns true if it produced the next event, which is then in next_.
bool Member::ReadRecord() {
  if (held_note_.has_value()) {
    TakeNote(*std::exchange(held_note_, std::nullopt));
    return true;
  }
  at_ = 0;
  const auto more = reader_.Next(&record_);
  if (!more.ok()) {
    record_.Clear();
    Lose(std::string(more.status().message()));
    next_.is_damage = !absl::IsOutOfRange(more.status());
    return true;
  }
  if (!*more) {
    record_.Clear();
    next_.kind = RecordedEventKind::kEnd;
    return true;
  }
  if (record_.has_header()) {
    TakeHeader();
    return false;
  }
  if (record_.has_state()) {
    TakeState(record_.state());
    return coming_.has_value() || next_.kind == RecordedEventKind::kLost;
  }
  if (record_.has_note()) {
    // A process that exits at once writes its last notes into a file without a state.
    constexpr int64_t kUnwrittenMicros = 1'000'000;
    if (std::exchange(awaits_state_, false) && !is_lost_ && step_micros_.has_value() &&
        record_.note().now_micros() - *step_micros_ > kUnwrittenMicros &&
        record_.note().words() != runtime::kStuckNote) {
      held_note_ = record_.note();
      Lose("the last steps before the member's exit were not written");
      next_.is_damage = false;
      return true;
    }
    TakeNote(record_.note());
    return true;
  }
  if (record_.has_inputs()) {
    const traces::proto::Inputs& inputs = record_.inputs();
    if (is_lost_) {
      record_.Clear();
    } else if (inputs.first_step() != step_ + 1 ||
               inputs.checks().size() != static_cast<size_t>(inputs.inputs_size())) {
      Lose(absl::StrCat(reader_.Place(), ": expected step ", step_ + 1, ", found ", inputs.first_step(), " and ",
                        inputs.checks().size(), " checks for ", inputs.inputs_size(), " steps"));
      record_.Clear();
      return true;
    } else if (HasWallTime(inputs)) {
      const int64_t offset = inputs.wall_millis() * 1000 - inputs.inputs().rbegin()->now_micros();
      if (std::llabs(offset - wall_offset_) > kClockSetMicros) wall_offset_ = offset;
    }
  }
  return false;  // Other record types, including those of later format versions, produce no event.
}

void Member::TakeHeader() {
  file_ = record_.header().recording();
  minor_version_ = record_.header().minor_version();
  awaits_state_ = true;
  wall_offset_ = file_.wall_millis() * 1000 - file_.now_micros();
  if (!std::exchange(has_header_, true)) header_ = record_.header();
  stints_of_files_.push_back(kNoStint);
}

void Member::TakeState(const traces::proto::State& from) {
  awaits_state_ = false;
  absl::StatusOr<State> state = traces::FromProto(from);
  if (!state.ok()) return Lose(absl::StrCat(reader_.Place(), ": ", std::string(state.status().message())));
  const bool goes_on = !is_lost_ && !is_stopped_ && state->start == state_.start && file_.steps() == step_;
  if (!goes_on && (stints_ == 0 || file_.steps() == 0 || state->start != state_.start)) {
    ++stints_;
    set_back_micros_ = 0;
    step_micros_.reset();
  }
  stints_of_files_.back() = stints_ - 1;
  if (goes_on) {
    // The same process has started a new recording file. The node state at the start of that file must equal the
    // replayed state.
    if (*state == state_) return;
  }
  Stamp(file_.now_micros(), file_.wall_millis());
  if (goes_on)
    pending_ = Difference{step_, step_, next_.time_micros, "the recorded complete state differs from the replayed one"};
  next_.kind = file_.steps() == 0 ? RecordedEventKind::kStart : RecordedEventKind::kResume;
  next_.is_whole = is_stopped_;
  coming_ = *std::move(state);
  coming_step_ = file_.steps();
}

void Member::TakeNote(const traces::proto::Note& note) {
  const int64_t offset = note.wall_millis() * 1000 - note.now_micros();
  if (note.wall_millis() != 0 && std::llabs(offset - wall_offset_) > kClockSetMicros) wall_offset_ = offset;
  next_.kind = RecordedEventKind::kNote;
  Stamp(note.now_micros(), note.wall_millis());
  next_.note = note;
  is_stopped_ = note.kind() == traces::proto::NOTE_KIND_STOPPED && !is_lost_;
}

void Member::Stamp(int64_t now_micros, int64_t wall_millis) {
  next_.stint = std::max<size_t>(stints_, 1) - 1;
  next_.own_micros = now_micros + set_back_micros_;
  next_.is_set_back = set_back_micros_ != 0;
  next_.wall_micros = wall_millis == 0 ? std::nullopt : std::optional(wall_millis * 1000);
  next_.time_micros =
      time_of_ ? std::max(next_.time_micros, time_of_(next_.stint, next_.own_micros)) : now_micros + wall_offset_;
}

void Member::StampStep(int64_t now_micros) {
  const traces::proto::Inputs& inputs = record_.inputs();
  if (inputs.inputs().rbegin()->now_micros() == 0) {
    // A simulated core without leases reads no clock, so the batch's wall time stands in for it.
    Stamp(wall_offset_, 0);
    if (!time_of_) next_.time_micros = wall_offset_;
    return;
  }
  set_back_micros_ += std::max<int64_t>(0, step_micros_.value_or(now_micros) - now_micros);
  step_micros_ = now_micros;
  Stamp(now_micros, at_ + 1 == inputs.inputs_size() && HasWallTime(inputs) ? inputs.wall_millis() : 0);
}

void Member::Lose(const std::string& words) {
  next_.kind = RecordedEventKind::kLost;
  next_.words = words;
  next_.is_damage = true;
  is_lost_ = true;
  is_stopped_ = false;
  record_.Clear();
}

// ---- Replaying -----------------------------------------------------------------------------------------

std::optional<Difference> Member::Take() {
  std::swap(next_, taken_);
  next_.time_micros = taken_.time_micros;
  std::optional<Difference> difference;
  if (taken_.kind == RecordedEventKind::kStep) {
    difference = Step();
  } else if (coming_.has_value()) {
    state_ = *std::exchange(coming_, std::nullopt);
    step_ = coming_step_;
    effects_.clear();
    is_lost_ = is_stopped_ = false;
  }
  if (!difference.has_value()) difference = std::exchange(pending_, std::nullopt);
  FindNext();
  return difference;
}

std::optional<Difference> Member::Step() {
  const traces::proto::Inputs& inputs = record_.inputs();
  ++step_;
  effects_.clear();
  try {
    const InvariantScope scope;
    lockstep::Step(state_, taken_.input, effects_);
  } catch (const InvariantError& broken) {
    return Differ(step_, step_, broken.what());
  }
  const auto check = static_cast<uint8_t>(inputs.checks()[static_cast<size_t>(at_++)]);
  if (traces::StepCheck(state_, effects_) != check) {
    return Differ(step_, step_,
                  absl::StrCat(lockstep::ToString(taken_.input.event), " had a different result in the recording"));
  }
  if (at_ < inputs.inputs_size() || (inputs.digest_high() == 0 && inputs.digest_low() == 0)) return std::nullopt;
  if (traces::StateDigest(state_) == Fingerprint{inputs.digest_high(), inputs.digest_low()}) return std::nullopt;
  return Differ(inputs.first_step(), step_, "the recorded state digest differs from the replayed one");
}

std::optional<Difference> Member::Differ(uint64_t from, uint64_t to, std::string words) {
  is_lost_ = true;
  record_.Clear();
  return Difference{from, to, taken_.time_micros, std::move(words)};
}

}  // namespace lockstep::sim
