#include "cli/check/check_verdict.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "cli/escape.h"
#include "cli/safe_output.h"
#include "nlohmann/json.hpp"
#include "spec/linearizability/one_line.h"

namespace lockstep::cli {
namespace {

using Json = nlohmann::ordered_json;
using linearizability::OneLine;

std::string Dump(const Json& json) { return json.dump(-1, ' ', false, Json::error_handler_t::replace); }

std::string Duration(double seconds) {
  return seconds < 0.0995 ? absl::StrFormat("%.2g ms", seconds * 1e3) : absl::StrFormat("%.2f s", seconds);
}

// Indents each line. A long line, such as a read of a hundred elements, is shortened by omitting its middle.
std::string Indented(std::string_view text) {
  constexpr size_t kShownMax = 240;
  constexpr size_t kEnd = 100;
  std::string indented;
  for (size_t at = 0; at < text.size();) {
    const size_t end = std::min(text.find('\n', at), text.size());
    std::string line(text.substr(at, end - at));
    if (line.size() > kShownMax) line = line.substr(0, kShownMax - kEnd) + " ... " + line.substr(line.size() - kEnd);
    absl::StrAppend(&indented, "  ", line, "\n");
    at = end + 1;
  }
  return indented;
}

std::string List(const char* heading, const std::vector<std::string>& items) {
  std::string text;
  for (const std::string& item : items)
    absl::StrAppendFormat(&text, "  %-8s %s\n", text.empty() ? heading : "", OneLine(item));
  return text;
}

// Returns the text below the first line of a verdict.
std::string Details(const FileVerdict& verdict, bool with_assumptions) {
  std::string text = verdict.reason.empty() ? "" : absl::StrCat("  ", verdict.reason, "\n");
  if (verdict.basis.operations() != 0) absl::StrAppend(&text, "  ", InWords(verdict.basis), "\n");
  if (with_assumptions) text += List("assumed:", verdict.assumed);
  text += List("ignored:", verdict.ignored) + Indented(verdict.explanation) + Indented(verdict.jepsen);
  const auto add_levels = [&text](const char* heading, const std::vector<std::string>& levels) {
    if (!levels.empty()) absl::StrAppend(&text, "  ", heading, ": ", absl::StrJoin(levels, ", "), "\n");
  };
  add_levels("strongest levels that hold", verdict.strongest_held);
  add_levels("weakest levels that fail", verdict.weakest_violated);
  add_levels("levels not decided", verdict.undecided_levels);
  return text + verdict.statistics;
}

}  // namespace

CheckStatus MoreSevere(CheckStatus a, CheckStatus b) {
  for (const CheckStatus status : {CheckStatus::kViolated, CheckStatus::kUnusable, CheckStatus::kUnknown}) {
    if (a == status || b == status) return status;
  }
  return CheckStatus::kHolds;
}

std::string Counted(size_t count, std::string_view noun) {
  return absl::StrCat(count, " ", std::string(noun), count == 1 ? "" : "s");
}

std::string StageInWords(linearizability::Stage stage) {
  using linearizability::Stage;
  switch (stage) {
    case Stage::kWitness:
      return "log order";
    case Stage::kZones:
      return "zones";
    case Stage::kFrontier:
      return "frontier";
    case Stage::kStateFrontier:
      return "state frontier";
    case Stage::kQueue:
      return "queue";
    case Stage::kSearch:
      break;
  }
  return "search";
}

std::string LogOrderInWords(const linearizability::History& history, const linearizability::CheckResult& result) {
  if (result.log_order != linearizability::LogOrder::kViolated ||
      result.verdict == linearizability::Verdict::kNotLinearizable)
    return "";
  std::string text = "The order that the log indices claim does not explain the answers, though another order does";
  absl::StrAppend(&text, result.log_order_evidence.empty() ? ".\n" : ":\n");
  for (linearizability::OperationId id : result.log_order_evidence) {
    absl::StrAppend(&text, "  ", OneLine(history.Describe(id)), ", log index ", history.log_index(id));
    if (const uint32_t line = history.invoke_line(id); line != 0) absl::StrAppend(&text, "  (line ", line, ")");
    absl::StrAppend(&text, "\n");
  }
  return text;
}

std::string Timing(const FileVerdict& verdict) {
  if (verdict.engine.empty()) return Duration(verdict.read_seconds + verdict.check_seconds);
  return absl::StrCat(verdict.engine, " ", Duration(verdict.check_seconds), ", read ", Duration(verdict.read_seconds));
}

std::string AsText(const FileVerdict& verdict, const TextOptions& options) {
  const char* color = verdict.status == CheckStatus::kHolds      ? "32"
                      : verdict.status == CheckStatus::kViolated ? "1;31"
                                                                 : "33";
  std::string text =
      absl::StrFormat("%-*s  ", static_cast<int>(options.name_width), TerminalText(OneLine(verdict.file)));
  text +=
      options.color ? absl::StrCat(Control("\033["), color, "m", verdict.verdict, Control("\033[0m")) : verdict.verdict;
  if (verdict.basis.operations() == 0) {
    const std::string map = verdict.map.empty() || options.is_one_of_many ? "" : "\n" + verdict.map;
    return text + TerminalText(": " + verdict.reason + "\n" + List("ignored:", verdict.ignored) + map);
  }
  constexpr size_t kVerdictWidth = 16;
  if (!verdict.engine.empty() && verdict.verdict.size() < kVerdictWidth)
    text.append(kVerdictWidth - verdict.verdict.size(), ' ');
  absl::StrAppend(&text, "  ", Counted(verdict.basis.operations(), "operation"),
                  verdict.keys > 1 ? ", " + Counted(verdict.keys, "key") : "", "; ", Timing(verdict), "\n");
  return text + TerminalText(Details(verdict, !options.is_one_of_many || verdict.status != CheckStatus::kHolds));
}

std::string AsJson(const FileVerdict& verdict) {
  Json json = {{"file", verdict.file}, {"status", static_cast<int>(verdict.status)}, {"verdict", verdict.verdict}};
  const auto add = [&json](const char* name, const std::string& text) {
    if (!text.empty()) json[name] = text;
  };
  add("reason", verdict.reason);
  add("map", verdict.map);
  add("format", verdict.format);
  add("model", verdict.model);
  add("consistency", verdict.consistency);
  add("engine", verdict.engine);
  json["operations"] = verdict.basis.operations();
  json["succeeded"] = verdict.basis.succeeded;
  json["failed"] = verdict.basis.failed;
  json["unknown"] = verdict.basis.unknown;
  json["results"] = verdict.basis.results;
  json["missingResults"] = verdict.basis.missing_results;
  json["assumed"] = verdict.assumed;
  json["ignored"] = verdict.ignored;
  json["decidingOptions"] = verdict.deciding_options;
  json["anomalies"] = Json::array();
  for (const FileVerdict::Anomaly& anomaly : verdict.anomalies) {
    json["anomalies"].push_back({{"name", anomaly.name}, {"lines", anomaly.lines}});
  }
  if (!verdict.weakest_violated.empty()) {
    json["levels"] = {
        {"hold", verdict.strongest_held}, {"fail", verdict.weakest_violated}, {"undecided", verdict.undecided_levels}};
  }
  add("explanation", verdict.explanation);
  add("jepsen", verdict.jepsen);
  add("report", verdict.statistics);
  json["seconds"] = verdict.read_seconds + verdict.check_seconds;
  return TerminalText(Dump(json)) + "\n";
}

std::string AsJunit(const std::vector<FileVerdict>& verdicts) {
  std::string cases;
  size_t failures = 0, errors = 0;
  double total = 0;
  for (const FileVerdict& verdict : verdicts) {
    const double seconds = verdict.read_seconds + verdict.check_seconds;
    total += seconds;
    absl::StrAppendFormat(&cases, "    <testcase classname=\"lockstep.check\" name=\"%s\" time=\"%.3f\">\n",
                          XmlText(verdict.file), seconds);
    const std::string details = XmlText(Details(verdict, /*with_assumptions=*/true));
    if (verdict.status == CheckStatus::kHolds) {
      absl::StrAppend(&cases, "      <system-out>", details, "</system-out>\n");
    } else {
      const bool is_failure = verdict.status == CheckStatus::kViolated;
      ++(is_failure ? failures : errors);
      const char* element = is_failure ? "failure" : "error";
      const std::string message = verdict.verdict + (verdict.reason.empty() ? "" : ": " + verdict.reason);
      absl::StrAppendFormat(&cases, "      <%s message=\"%s\">%s</%s>\n", element, XmlText(message), details, element);
    }
    cases += "    </testcase>\n";
  }
  return absl::StrFormat(
      "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuites>\n"
      "  <testsuite name=\"lockstep check\" tests=\"%d\" failures=\"%d\" errors=\"%d\" time=\"%.3f\">\n%s"
      "  </testsuite>\n</testsuites>\n",
      verdicts.size(), failures, errors, total, cases);
}

}  // namespace lockstep::cli
