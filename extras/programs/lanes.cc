#include "extras/programs/lanes.h"

#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "base/crc32c.h"
#include "sim/own/quoted.h"

namespace lockstep::sim::app {

std::string Readable(std::string_view text, size_t bytes_max) {
  std::string readable;
  for (const char& c : text.substr(0, bytes_max)) {
    absl::ascii_iscntrl(c) ? readable += absl::CEscape({&c, 1}) : readable += c;
  }
  return AsUtf8(text.size() > bytes_max ? readable + "..." : readable);
}

void Lanes::Log(const Lane& lane, std::string_view text) {
  Report({lane, Kind::kLog, Readable(text, 1000)}, FaultPhase::kOnce, 0);
}

void Lanes::ShowFault(const Lane& lane, std::string_view text) {
  Report({lane, Kind::kFault, Readable(text, 1000)}, FaultPhase::kOnce, 0);
}

SpanId Lanes::Begin(const Lane& lane, Kind kind, std::string_view text) {
  const SpanId id = ++last_id_;
  Report(open_.emplace(id, Span{lane, kind, Readable(text, 400)}).first->second, FaultPhase::kBegin, id);
  return id;
}

bool Lanes::End(SpanId span, std::string_view result) {
  const auto open = open_.extract(span);
  if (open.empty()) return false;
  open.mapped().text += ": " + Readable(result, 200);
  Report(open.mapped(), FaultPhase::kEnd, span);
  return true;
}

void Lanes::EndAll(const Lane& lane, std::string_view result) {
  std::vector<SpanId> ids;
  for (const auto& [id, span] : open_) {
    if (&span.lane == &lane) ids.push_back(id);
  }
  for (const SpanId id : ids) End(id, result);
}

std::string Lanes::DescribeOpenCalls() const {
  constexpr size_t kBytesMax = 1000;
  std::string text;
  for (const auto& [id, span] : open_) {
    if (span.kind == Kind::kCall && text.size() < kBytesMax) text += "; " + span.lane.name + " waits in " + span.text;
  }
  return text;
}

void Lanes::Report(const Span& span, FaultPhase phase, SpanId id) {
  if (world_.over || world_.failed()) return;
  if (phase != FaultPhase::kEnd && span.kind != Kind::kFault) ++world_.counters.activities;
  world_.digest.Add(static_cast<uint64_t>(world_.now));
  if (digests_logs_ || span.kind != Kind::kLog) world_.digest.Add(Crc32c(span.text));
  if (world_.observer == nullptr) return;
  world_.observer->OnActivity({world_.now, span.kind, phase, id, span.lane.server, span.lane.name, span.text});
}

}  // namespace lockstep::sim::app
