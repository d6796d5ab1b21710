#include "cli/recording_check.h"

#include <cstdio>
#include <fstream>
#include <map>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "cli/escape.h"
#include "cli/terminal.h"
#include "server/etcd/history/response_summary.h"
#include "sim/incident/answers.h"
#include "sim/incident/story.h"
#include "spec/linearizability/one_line.h"

namespace lockstep::cli {
namespace {

using linearizability::OneLine;

// At most this many linearizability violations (pairs of contradictory responses) are printed, but all are counted.
constexpr uint64_t kShownMax = 10;

// KeyNames formats a key by its name if the name is known, and otherwise by its hash.
class KeyNames {
 public:
  explicit KeyNames(const RecordingCheckOptions& options) : options_(options) {}
  std::string Of(uint64_t cluster, uint64_t key) {
    if (key == 0) return "";
    if (!options_.keys_file.empty() && read_for_.insert(cluster).second) Read(cluster);
    const auto at = names_.find(key);
    return at == names_.end() ? absl::StrFormat("key %016x", key) : absl::StrCat("'", at->second, "'");
  }

 private:
  void Read(uint64_t cluster) {
    const server::SaltedHash hash(server::AnswersSalt(cluster, options_.salt));
    std::ifstream file(options_.keys_file);
    for (std::string key; std::getline(file, key);) names_[hash.OfKey(key)] = key;
  }

  const RecordingCheckOptions& options_;
  std::map<uint64_t, std::string> names_;
  // Lists the clusters for which the file of key names has already been read into `names_`. The file is read once per
  // cluster, because each cluster hashes keys with a different salt.
  std::set<uint64_t> read_for_;
};

std::string Describe(const sim::AnswersReport& report, const linearizability::Contradiction& found, KeyNames& names) {
  const auto words = [&](const linearizability::AnswerName& name) {
    return sim::InWords(report, name, names.Of(report.cluster, name.key));
  };
  const bool is_other = found.key != 0 && found.key != found.later.key;
  return absl::StrFormat("WRONG: %s\n  %s%s\n  that was %s\n\n", words(found.later), found.words,
                         is_other ? absl::StrCat(" (", names.Of(report.cluster, found.key), ")") : "",
                         words(found.earlier));
}

}  // namespace

FileVerdict JudgeRecordings(const std::vector<std::string>& paths, const RecordingCheckOptions& options) {
  FileVerdict verdict{.file = absl::StrJoin(paths, " "), .verdict = "error", .format = "recording"};
  if (!options.keys_file.empty() && !std::ifstream(options.keys_file).is_open()) {
    verdict.reason = absl::StrCat("--keys: ", OneLine(options.keys_file), " cannot be read");
    return verdict;
  }
  KeyNames names(options);
  uint64_t shown = 0;
  const auto report = sim::CheckAnswers(paths, options.clock_error_micros, [&](const auto& so_far, const auto& found) {
    if (shown++ < kShownMax) verdict.explanation += Describe(so_far, found, names);
  });
  if (!report.ok()) {
    verdict.reason = OneLine(std::string(report.status().message()));
    return verdict;
  }
  const linearizability::RevisionTotals& totals = report->totals;
  verdict.ignored = report->lost;
  for (const std::string& path : paths) {
    if (totals.answers == 0 || sim::HasAnswers(path)) continue;
    verdict.ignored.push_back(path + " has no responses: its member served no client, or ran without --record-answers");
  }
  for (const std::string& lost : verdict.ignored)
    std::fprintf(stderr, "Not known: %s\n", TerminalText(OneLine(lost)).c_str());
  // The revision that a write returned is a result too.
  verdict.basis = {.succeeded = totals.answers, .results = totals.facts + totals.changes};
  if (totals.answers == 0 || (report->is_damaged && totals.contradictions == 0)) {
    verdict.status = CheckStatus::kUnknown;
    verdict.verdict = report->is_damaged ? "unknown" : "empty";
    verdict.reason =
        report->is_damaged
            ? absl::StrCat("a recording is damaged, so the verdict is unknown (readable responses: ", totals.answers,
                           ", none of them wrong); save it again, or leave it out")
            : "the recordings contain no responses: start the members with --record-answers";
    std::fprintf(stderr, "lockstep check: %s\n", verdict.reason.c_str());
    return verdict;
  }
  verdict.status = totals.contradictions == 0 ? CheckStatus::kHolds : CheckStatus::kViolated;
  verdict.verdict = totals.contradictions == 0 ? "linearizable" : "not linearizable";
  if (report->clusters > 1) {
    verdict.assumed.emplace_back(
        "--force-new-cluster began a new history, which is checked separately; `replay` shows what it lost");
  }
  verdict.assumed.insert(verdict.assumed.end(), report->clocks.begin(), report->clocks.end());
  if (report->members.size() > 1 && report->doubt_micros > 0) {
    verdict.assumed.push_back(
        "the recordings were aligned by their messages, which order the responses of different "
        "members to within " +
        sim::DurationText(report->doubt_micros));
  }
  if (options.quiet) return verdict;
  for (const std::string& assumed : verdict.assumed) std::printf("Note: %s.\n", TerminalText(assumed).c_str());
  std::printf("%s", TerminalText(verdict.explanation).c_str());
  const Palette palette = PaletteFor(UseColor(stdout, false));
  std::printf("%s answers of %zu member%s, revisions %s to %s, %s .. %s UTC\n", WithThousands(totals.answers).c_str(),
              report->members.size(), report->members.size() == 1 ? "" : "s",
              WithThousands(static_cast<uint64_t>(totals.first_revision)).c_str(),
              WithThousands(static_cast<uint64_t>(totals.last_revision)).c_str(),
              sim::TimeText(report->first_micros).c_str(), sim::TimeText(report->last_micros).c_str());
  std::printf("%s\n", InWords(verdict.basis).c_str());
  if (totals.contradictions == 0) {
    std::printf("%slinearizable%s: each answer fits the revisions before it\n", palette.green, palette.reset);
    return verdict;
  }
  std::printf("%snot linearizable%s: %s answers contradict earlier ones%s\n", palette.red, palette.reset,
              WithThousands(totals.contradictions).c_str(), shown > kShownMax ? "; the first are above" : "");
  return verdict;
}

}  // namespace lockstep::cli
