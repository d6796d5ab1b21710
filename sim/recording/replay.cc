#include "sim/recording/replay.h"

#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "sim/recording/recorder.h"
#include "sim/recording/scenario_record.h"
#include "sim/request_note.h"

namespace lockstep::sim {
namespace {

// The comparison reports a trace that cannot be read, so this function does not.
bool HasRequestNotes(const std::string& path) {
  absl::StatusOr<traces::Reader> reader = traces::Reader::Open(path);
  for (traces::proto::Record record; reader.ok() && reader->Next(&record).value_or(false);) {
    if (IsRequestNote(record.log().text())) return true;
  }
  return false;
}

// Shows what is behind the records of starts, crashes and steps.
class ShowingRecorder : public Recorder {
 public:
  ShowingRecorder(Sink sink, const ReplayView& view, const std::string& path)
      : Recorder(std::move(sink)), view_(view), path_(path) {}

  void OnStart(const StartEvent& event) override {
    Recorder::OnStart(event);
    if (view_.state) view_.state(event.state);
    if (view_.observer != nullptr) view_.observer->OnStart(event);
  }
  void OnCrash(const CrashEvent& event) override {
    Recorder::OnCrash(event);
    if (view_.observer != nullptr) view_.observer->OnCrash(event);
  }
  void OnStep(const StepEvent& event) override {
    Recorder::OnStep(event);
    if (view_.state) view_.state(event.state);
    if (view_.observer != nullptr) view_.observer->OnStep(event);
  }
  // The traces of earlier releases have no request notes, so their replays have none either.
  void OnLog(int64_t time_micros, NodeId node, std::string_view text) override {
    if (IsRequestNote(text)) {
      if (!has_notes_.has_value()) has_notes_ = HasRequestNotes(path_);
      if (!*has_notes_) return;
    }
    Recorder::OnLog(time_micros, node, text);
  }

 private:
  const ReplayView& view_;
  const std::string& path_;
  std::optional<bool> has_notes_;
};

absl::StatusOr<EventTally> TallyOf(const std::string& path) {
  absl::StatusOr<traces::Reader> reader = traces::Reader::Open(path);
  if (!reader.ok()) return reader.status();
  EventTally tally;
  for (traces::proto::Record record;; tally.Take(record)) {
    const absl::StatusOr<bool> more = reader->Next(&record);
    if (!more.ok()) return more.status();
    if (!*more) return tally;
  }
}

absl::Status AppendDraws(const traces::Reader& reader, const traces::proto::Choices& piece,
                         std::vector<LabelledDraw>& draws) {
  const int count = piece.values_size();
  if (piece.bounds_size() != count || piece.streams_size() != count || piece.elapsed_micros_size() != count) {
    return reader.ErrorHere("expected a bound, a stream and a time for each choice");
  }
  int64_t micros = 0;
  for (int i = 0; i < count; ++i) {
    if (__builtin_add_overflow(micros, piece.elapsed_micros(i), &micros) || micros < 0) {
      return reader.ErrorHere("the time of a choice is out of range");
    }
    draws.push_back({{DrawStream::Unpack(piece.streams(i)), micros}, piece.bounds(i), piece.values(i)});
  }
  return absl::OkStatus();
}

std::string NameOfFailure(const std::string& property, std::string evidence) {
  if (property != "InternalInvariant") return property;
  // The evidence begins with FILE:LINE.
  if (const size_t colon = evidence.find(':'); colon != std::string::npos) {
    evidence.erase(colon, evidence.find_first_not_of("0123456789", colon + 1) - colon);
  }
  return absl::StrCat(property, " (", evidence, ")");
}

}  // namespace

std::string FailureName(const traces::proto::Violation& violation) {
  return NameOfFailure(violation.property(), violation.evidence());
}

bool Replayable::IsReproducedBy(const RunResult& result) const {
  return result.violation.has_value() &&
         NameOfFailure(result.violation->property, result.violation->evidence) == FailureName(trace.end.violation());
}

absl::StatusOr<Replayable> LoadTrace(const std::string& path) {
  absl::StatusOr<traces::Reader> reader = traces::Reader::Open(path);
  if (!reader.ok()) return reader.status();
  std::vector<LabelledDraw> draws;
  absl::StatusOr<traces::Summary> trace = traces::ReadSummary(*reader, [&](const auto& header, const auto& piece) {
    return header.minor_version() == 0 ? absl::OkStatus() : AppendDraws(*reader, piece, draws);
  });
  if (!trace.ok()) return trace.status();
  const absl::StatusOr<Scenario> scenario = FromProto(trace->header.scenario());
  if (!scenario.ok()) {
    return absl::Status(scenario.status().code(),
                        absl::StrCat(path, ": record 1: ", std::string(scenario.status().message())));
  }
  if (trace->choices.size() != trace->end.draws()) {
    return absl::DataLossError(absl::StrCat(path, ": the trace holds ", trace->choices.size(),
                                            " choices; expected the ", trace->end.draws(), " that its end counts"));
  }
  return Replayable{path, *std::move(trace), *scenario, std::move(draws)};
}

absl::StatusOr<ReplayReport> Replay(const Replayable& replayable, const ReplayView& view) {
  absl::StatusOr<traces::Reader> recorded = traces::Reader::Open(replayable.path);
  if (!recorded.ok()) return recorded.status();
  traces::Comparison comparison(*recorded);
  absl::Status status;
  EventTally repeated;
  ShowingRecorder recorder(
      [&](const traces::proto::Record& record) {
        if (status.ok()) status = comparison.Take(record);
        repeated.Take(record);
        if (view.record) view.record(record);
      },
      view, replayable.path);
  StreamReplay source(replayable.draws, view.alignment);
  Choices choices = replayable.ChoicesFrom(source);
  ReplayReport report;
  report.result = view.run(replayable.scenario, choices, &recorder, {});
  // A trace also counts the draws of the run's destructors.
  report.result.draws = choices.draws();
  recorder.End(report.result);
  if (status.ok()) status = comparison.Finish();
  if (!status.ok()) return status;
  report.divergence = comparison.divergence();
  if (!report.divergence.has_value()) return report;
  const absl::StatusOr<EventTally> original = TallyOf(replayable.path);
  if (!original.ok()) return original.status();
  report.faults = original->FaultsIn(repeated);
  report.operations = original->OperationsIn(repeated);
  return report;
}

}  // namespace lockstep::sim
