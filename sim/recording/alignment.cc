#include "sim/recording/alignment.h"

#include "sim/stream_replay.h"
#include "traces/reader.h"

namespace lockstep::sim {

absl::StatusOr<std::vector<LabelledDraw>> ReadLabelledDraws(const std::string& path) {
  absl::StatusOr<traces::Reader> reader = traces::Reader::Open(path);
  if (!reader.ok()) return reader.status();
  std::vector<LabelledDraw> draws;
  for (traces::proto::Record record;;) {
    const absl::StatusOr<bool> more = reader->Next(&record);
    if (!more.ok()) return more.status();
    if (!*more) return draws;
    const traces::proto::Choices& piece = record.choices();
    const int count = piece.values_size();
    if (piece.bounds_size() != count || piece.streams_size() != count || piece.elapsed_micros_size() != count) {
      return reader->ErrorHere("expected a bound, a stream and a time for each choice");
    }
    int64_t micros = 0;
    for (int i = 0; i < count; ++i) {
      if (__builtin_add_overflow(micros, piece.elapsed_micros(i), &micros) || micros < 0) {
        return reader->ErrorHere("the time of a choice is out of range");
      }
      draws.push_back({{DrawStream::Unpack(piece.streams(i)), micros}, piece.bounds(i), piece.values(i)});
    }
  }
}

uint32_t FindAlignment(const Replayable& replayable, const Runner& run) {
  if (replayable.draws.empty() || !replayable.trace.end.has_violation()) return 0;
  for (uint32_t alignment = 0; alignment < StreamReplay::kAlignments; ++alignment) {
    StreamReplay source(replayable.draws, alignment);
    Choices choices = replayable.ChoicesFrom(source);
    if (replayable.IsReproducedBy(run(replayable.scenario, choices, nullptr, {}))) return alignment;
  }
  return 0;
}

}  // namespace lockstep::sim
