#include "sim/incident/answers.h"

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "sim/incident/background.h"
#include "sim/incident/bounds.h"
#include "sim/incident/member.h"
#include "sim/incident/story.h"
#include "traces/convert.h"
#include "traces/recording_index.h"
#include "traces/recording_reader.h"

namespace lockstep::sim {
namespace {

using linearizability::RevisionedAnswer;
namespace proto = traces::proto;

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
  Stream(std::vector<traces::RecordingPiece> pieces, const Background& background, size_t member)
      : reader_(traces::RecordingReader::OfPieces(std::move(pieces))), background_(background), member_(member) {}

  // Returns the next response, or null at the end. header() returns the header of that response's file.
  const proto::Told* next() const { return response_; }
  const proto::Recording& header() const { return header_; }
  // Returns the index in the survey of the process that sent the next response, or Member::kNoStint.
  size_t stint() const { return stint_; }
  int64_t TimeOf(int64_t own_micros) const {
    return stint_ != Member::kNoStint ? background_.time.At(stint_, own_micros)
                                      : own_micros + header_.wall_millis() * 1000 - header_.now_micros();
  }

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
        const std::vector<size_t>& stints = background_.survey.stints_of_files[member_];
        stint_ = files_ < stints.size() ? stints[files_++] : Member::kNoStint;
        if (stint_ != Member::kNoStint) stint_ += background_.survey.first_stint[member_];
      }
    }
    response_ = &record_.answers().told(at_++);
  }

 private:
  traces::RecordingReader reader_;
  const Background& background_;
  const size_t member_;
  size_t files_ = 0;
  size_t stint_ = Member::kNoStint;
  proto::Record record_;
  int at_ = 0;
  const proto::Told* response_ = nullptr;
  proto::Recording header_;
};

RevisionedAnswer AnswerOf(const Stream& stream, uint32_t server) {
  const proto::Told& response = *stream.next();
  RevisionedAnswer answer;
  answer.name = {server,
                 static_cast<uint32_t>(response.kind()),
                 stream.TimeOf(response.begin_micros()),
                 stream.TimeOf(response.end_micros()),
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

// Returns the greatest difference between any two readings of wall clocks, compared with the common time.
int64_t WallSpread(const Background& background) {
  int64_t least = 0, greatest = 0;
  for (size_t at = 0; at < background.survey.stints.size(); ++at) {
    for (const Stint::WallReading& reading : background.survey.stints[at].walls) {
      least = std::min(least, background.time.ErrorAt(at, reading));
      greatest = std::max(greatest, background.time.ErrorAt(at, reading));
    }
  }
  return greatest - least;
}

// Precedence tells the checker which responses certainly preceded a request, and notes where that stays in doubt.
class Precedence {
 public:
  Precedence(const Background& background, std::optional<int64_t> wall_error_micros, AnswersReport& report)
      : background_(background), bounds_(background.survey, wall_error_micros), report_(report) {}

  // Takes the response that is checked next, and returns its AnswerName::server.
  uint32_t Take(const Stream& stream) {
    const NodeId id = traces::FromProto(stream.header().node());
    const auto [server, is_new] = server_of_.try_emplace({id, stream.stint()}, servers_.size());
    if (is_new) {
      servers_.push_back({stream.stint()});
      report_.servers.push_back(id);
      if (!std::ranges::contains(report_.members, id)) report_.members.push_back(id);
      if (stream.stint() != Member::kNoStint && !bounds_.IsSteady(stream.stint())) unsteady_.insert(id);
    }
    current_ = server->second;
    own_begin_micros_ = stream.next()->begin_micros();
    begin_micros_ = stream.TimeOf(own_begin_micros_);
    servers_[current_].end_micros = stream.TimeOf(stream.next()->end_micros());
    return current_;
  }

  int64_t CertainlyBefore(uint32_t server) {
    const size_t earlier = servers_[server].stint, later = servers_[current_].stint;
    const bool has_clocks = earlier != Member::kNoStint && later != Member::kNoStint;
    const auto reading = has_clocks ? bounds_.Before(earlier, later, own_begin_micros_) : std::nullopt;
    if (!reading.has_value()) {
      if (servers_[server].end_micros < begin_micros_)
        unordered_.insert(std::minmax(report_.servers[server], report_.servers[current_]));
      return INT64_MIN;
    }
    const int64_t bound = background_.time.At(earlier, *reading);
    if (servers_[server].end_micros >= bound)
      report_.doubt_micros = std::max(report_.doubt_micros, begin_micros_ - bound);
    return bound;
  }

  void ReportDoubts() {
    for (const NodeId id : unsteady_) {
      report_.clocks.push_back(absl::StrCat("the monotonic clock of ", report_.names.Of(id),
                                            " or of a peer stopped, jumped or ran at a wrong rate, so only chains of "
                                            "messages order its responses"));
    }
    for (const auto& [a, b] : unordered_) {
      report_.clocks.push_back(
          absl::StrCat("no recorded message orders some responses of ", report_.names.Of(a),
                       a == b ? "" : " and " + report_.names.Of(b),
                       ", so a stale read among them would pass; add the leader's recording, or give --clock-error"));
    }
  }

 private:
  struct Server {
    size_t stint = 0;
    int64_t end_micros = 0;  // Its latest response ended at this time.
  };

  const Background& background_;
  Bounds bounds_;
  AnswersReport& report_;
  std::map<std::pair<NodeId, size_t>, uint32_t> server_of_;
  std::vector<Server> servers_;
  std::set<NodeId> unsteady_;
  std::set<std::pair<NodeId, NodeId>> unordered_;
  // These describe the response that is being checked.
  uint32_t current_ = 0;
  int64_t own_begin_micros_ = 0;
  int64_t begin_micros_ = 0;
};

}  // namespace

absl::StatusOr<AnswersReport> CheckAnswers(
    const std::vector<std::string>& paths, std::optional<int64_t> wall_error_micros,
    const std::function<void(const AnswersReport& report, const linearizability::Contradiction& found)>&
        on_contradiction) {
  AnswersReport report;
  std::vector<std::unique_ptr<Stream>> streams;
  auto recordings = traces::MergeRecordings(paths);
  if (!recordings.ok()) return recordings.status();
  const Background background(*recordings);
  report.names = background.survey.names;
  for (const ClockFinding& finding : background.clocks) {
    if (finding.kind != ClockFinding::Kind::kUnaligned) report.clocks.push_back(ClockText(finding, report.names));
  }
  for (const EarlyEnd& end : background.early_ends) report.lost.push_back(EarlyEndText(end, report.names));
  constexpr int64_t kRoundingMicros = 5'000;
  if (wall_error_micros.has_value() && WallSpread(background) - kRoundingMicros > *wall_error_micros) {
    report.clocks.push_back(absl::StrCat("--clock-error is ignored, because the clocks were up to ",
                                         DurationText(WallSpread(background)), " apart"));
    wall_error_micros.reset();
  }
  Precedence precedence(background, wall_error_micros, report);
  linearizability::RevisionOptions options;
  options.certainly_before = [&precedence](uint32_t server) { return precedence.CertainlyBefore(server); };
  for (traces::MemberRecording& recording : *recordings) {
    streams.push_back(std::make_unique<Stream>(std::move(recording.pieces), background, streams.size()));
    streams.back()->Advance(report);
  }
  // A cluster created by --force-new-cluster may have lost revisions, so each cluster is checked separately.
  std::map<uint64_t, linearizability::RevisionCheck> checks;
  while (true) {
    Stream* first = nullptr;
    int64_t first_micros = 0;
    for (const auto& stream : streams) {
      if (stream->next() == nullptr) continue;
      const int64_t micros = stream->TimeOf(stream->next()->end_micros());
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
    if (report.first_micros == 0) report.first_micros = first_micros;
    report.last_micros = std::max(report.last_micros, first_micros);
    check.Add(AnswerOf(*first, precedence.Take(*first)));
    first->Advance(report);
  }
  precedence.ReportDoubts();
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
  return absl::StrCat("a ", KindInWords(name.kind), key.empty() ? "" : " of ", key, " at ",
                      report.names.Of(report.servers[name.server]), ", asked ", TimeText(name.begin_micros),
                      ", answered ", TimeText(name.end_micros).substr(11));
}

}  // namespace lockstep::sim
