#include "sim/incident/answers.h"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "sim/incident/story.h"
#include "traces/convert.h"
#include "traces/recording_index.h"
#include "traces/recording_reader.h"

namespace lockstep::sim {
namespace {

using linearizability::RevisionedAnswer;
namespace proto = traces::proto;

// If the offset between a member's wall clock and its monotonic clock changes by more than this, the wall clock is
// assumed to have been adjusted. Smaller changes come from rounding to milliseconds.
constexpr int64_t kClockStepMicros = 5'000;

const char* KindInWords(uint32_t kind) {
  switch (kind) {
    case proto::REQUEST_KIND_PUT:
      return "put";
    case proto::REQUEST_KIND_DELETE:
      return "delete";
    case proto::REQUEST_KIND_TRANSACTION:
      return "transaction";
    default:
      return "get";
  }
}

// Stream iterates over the responses to clients that one member's recording holds.
class Stream {
 public:
  explicit Stream(std::vector<traces::RecordingPiece> pieces)
      : reader_(traces::RecordingReader::OfPieces(std::move(pieces))) {}

  // Returns the next response, or null at the end. header() returns the header of that response's file.
  const proto::Told* next() const { return response_; }
  const proto::Recording& header() const { return header_; }
  int64_t WallMicros(int64_t now_micros) const { return now_micros + wall_offset_; }

  // Advances to the next response. Adds any unreadable part to `report`.
  void Advance(AnswersReport& report) {
    response_ = nullptr;
    while (at_ == record_.answers().told_size()) {
      at_ = 0;
      const auto more = reader_.Next(&record_);
      if (!more.ok()) {
        record_.Clear();
        report.lost.emplace_back(more.status().message());
        report.is_damaged = report.is_damaged || !absl::IsOutOfRange(more.status());
      } else if (!*more) {
        record_.Clear();
        return;
      } else if (record_.has_header()) {
        header_ = record_.header().recording();
        const int64_t offset = header_.wall_millis() * 1000 - header_.now_micros();
        if (std::llabs(offset - wall_offset_) > kClockStepMicros) wall_offset_ = offset;
      }
    }
    response_ = &record_.answers().told(at_++);
  }

 private:
  traces::RecordingReader reader_;
  proto::Record record_;
  int at_ = 0;
  const proto::Told* response_ = nullptr;
  proto::Recording header_;
  int64_t wall_offset_ = 0;  // Adding this to the member's monotonic clock gives Unix time.
};

RevisionedAnswer AnswerOf(const Stream& stream, uint32_t server) {
  const proto::Told& response = *stream.next();
  RevisionedAnswer answer;
  answer.name = {server,
                 static_cast<uint32_t>(response.kind()),
                 stream.WallMicros(response.begin_micros()),
                 stream.WallMicros(response.end_micros()),
                 response.revision(),
                 response.facts().empty() ? 0 : response.facts(0).key()};
  answer.changes = response.changes();
  answer.changes_more = response.changes_more();
  answer.may_be_old = response.may_be_old();
  answer.facts.reserve(static_cast<size_t>(response.facts_size()));
  for (const proto::KeyFact& fact : response.facts()) {
    answer.facts.push_back({fact.key(),
                            fact.value(),
                            fact.mod_revision(),
                            fact.changed(),
                            {fact.prefixes().begin(), fact.prefixes().end()}});
  }
  for (const proto::RangeFact& range : response.ranges()) {
    answer.ranges.push_back({range.range(), range.count(), {range.keys().begin(), range.keys().end()}});
  }
  return answer;
}

}  // namespace

absl::StatusOr<AnswersReport> CheckAnswers(
    const std::vector<std::string>& paths, const linearizability::RevisionOptions& options,
    const std::function<void(const AnswersReport& report, const linearizability::Contradiction& found)>&
        on_contradiction) {
  AnswersReport report;
  std::vector<std::unique_ptr<Stream>> streams;
  auto recordings = traces::MergeRecordings(paths);
  if (!recordings.ok()) return recordings.status();
  for (traces::MemberRecording& recording : *recordings) {
    streams.push_back(std::make_unique<Stream>(std::move(recording.pieces)));
    streams.back()->Advance(report);
  }
  // A cluster created by --force-new-cluster may have lost revisions, so each cluster is checked separately.
  std::map<uint64_t, linearizability::RevisionCheck> checks;
  while (true) {
    Stream* first = nullptr;
    int64_t first_micros = 0;
    for (const auto& stream : streams) {
      if (stream->next() == nullptr) continue;
      const int64_t micros = stream->WallMicros(stream->next()->end_micros());
      if (first == nullptr || micros < first_micros) {
        first = stream.get();
        first_micros = micros;
      }
    }
    if (first == nullptr) break;
    report.cluster = first->header().cluster();
    auto& check =
        checks.try_emplace(report.cluster, options, [&](const auto& found) { on_contradiction(report, found); })
            .first->second;
    const NodeId node = traces::FromProto(first->header().node());
    const auto known = std::find(report.members.begin(), report.members.end(), node);
    const auto server = static_cast<uint32_t>(known - report.members.begin());
    if (known == report.members.end()) report.members.push_back(node);
    if (report.first_micros == 0) report.first_micros = first_micros;
    report.last_micros = std::max(report.last_micros, first_micros);
    check.Add(AnswerOf(*first, server));
    first->Advance(report);
  }
  report.clusters = checks.size();
  for (auto& [cluster, check] : checks) {
    report.cluster = cluster;
    check.Finish();
    report.totals += check.totals();
  }
  return report;
}

bool HasAnswers(const std::string& path) {
  traces::RecordingReader reader(traces::RecordingFiles(path).value_or(std::vector<std::string>()));
  for (proto::Record record; reader.Next(&record).value_or(true);) {
    if (record.answers().told_size() != 0) return true;
  }
  return false;
}

std::string InWords(const AnswersReport& report, const linearizability::AnswerName& name, const std::string& key) {
  return absl::StrCat("a ", KindInWords(name.kind), key.empty() ? "" : " of ", key, " at member ",
                      ToString(report.members[name.server]), ", asked ", TimeText(name.begin_micros), ", answered ",
                      TimeText(name.end_micros).substr(11));
}

}  // namespace lockstep::sim
