#include "cli/campaign/verdict.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "cli/campaign/overview.h"
#include "cli/campaign/report.h"
#include "cli/coverage_table.h"
#include "cli/escape.h"
#include "cli/failure.h"
#include "extras/adapters/goals.h"
#include "nlohmann/json.hpp"

namespace lockstep::cli {
namespace {

using ReportJson = nlohmann::ordered_json;

std::string GroupReport(const FailureGroup& group, const CampaignPlan& plan, const Palette& palette) {
  return absl::StrCat(DescribeFailure(group.smallest, plan.command, palette, AdapterOption(plan)),
                      "Again:  ", FuzzCommand(plan, {group.smallest.seed, 1}), "\n");
}

std::string UnfinishedReason(const CampaignSummary& summary) {
  if (!summary.is_resumable) return "it was interrupted";
  if (summary.shard || summary.plan.shards == 1) return "run the same `fuzz` command again to resume";
  std::vector<uint32_t> left = summary.missing;
  left.insert(left.end(), summary.unfinished.begin(), summary.unfinished.end());
  std::ranges::sort(left);
  return absl::StrCat("run ", left.size() == 1 ? "shard " : "shards ", IndexList(left), " again to complete it");
}

std::string UnfinishedLine(const CampaignSummary& summary, const Palette& palette) {
  const CampaignPlan& plan = summary.plan;
  const uint64_t planned = summary.shard ? SeedsOfShard(plan, *summary.shard).count : plan.seeds;
  const std::string seeds = plan.seeds == 0
                                ? SeedsWord(summary.tally.seeds)
                                : absl::StrCat(WithThousands(summary.tally.seeds), " of ", SeedsWord(planned));
  return absl::StrCat(palette.yellow, "UNFINISHED", palette.reset, ": ",
                      summary.tally.failures.empty() ? "no violation in " : "stopped after ", seeds, "; ",
                      UnfinishedReason(summary));
}

std::string FailedText(const CampaignSummary& summary, const Palette& palette) {
  const Tally& tally = summary.tally;
  std::string text = TotalsLine(tally.size()) + "\n";
  for (const FailureGroup& group : tally.failures) {
    absl::StrAppend(&text, "\n", GroupReport(group, summary.plan, palette));
  }
  std::string ending = ShardGaps(summary);
  if (!summary.IsFinished()) absl::StrAppend(&ending, UnfinishedLine(summary, palette), "\n");
  if (tally.failing_seeds() > 1) {
    absl::StrAppend(&ending, palette.red, palette.bold, "FAILED", palette.reset, ": ",
                    WithThousands(tally.failing_seeds()), " of ", SeedsWord(tally.seeds), " violate ",
                    tally.failures.size(), tally.failures.size() == 1 ? " property\n" : " properties\n");
    for (const FailureGroup& group : tally.failures) {
      absl::StrAppend(&ending, "  ", group.property(), ": ", GroupLine(group), "\n");
    }
  }
  return ending.empty() ? text : absl::StrCat(text, "\n", ending);
}

// Returns the last lines of a campaign without a violation: how to repeat it, and the verdict.
std::string PassedEnding(const CampaignSummary& summary, const Palette& palette) {
  std::string text;
  if (summary.range) absl::StrAppend(&text, "Again: ", FuzzCommand(summary.plan, *summary.range), "\n");
  text += RepetitionNote(summary.tally) + ShardGaps(summary);
  if (summary.is_resumable && !summary.IsFinished()) return absl::StrCat(text, UnfinishedLine(summary, palette), "\n");
  if (summary.HasFailed())
    return absl::StrCat(text, palette.red, "FAILED", palette.reset, ": ", summary.vacuity(), "\n");
  CampaignSize size = summary.tally.size();
  size.interrupted = !summary.IsFinished();
  return absl::StrCat(text, PassVerdict(size, NeverExercised(summary.tally.coverage), palette), "\n");
}

// Returns the lines that follow the coverage table of a campaign without a violation.
std::string PassedText(const CampaignSummary& summary, const Palette& palette) {
  return absl::StrCat(TotalsLine(summary.tally.size()), "\n\n", PassedEnding(summary, palette));
}

ReportJson GroupJson(const FailureGroup& group, const CampaignPlan& plan) {
  const RecordedFailure& run = group.smallest;
  ReportJson smallest;
  smallest["seed"] = run.seed;
  smallest["step"] = run.violation.step;
  smallest["timeMicros"] = run.violation.time_micros;
  if (run.violation.node != kNoNode) smallest["node"] = ToString(run.violation.node);
  smallest["evidence"] = run.violation.evidence;
  if (!run.violation.output.empty()) smallest["output"] = run.violation.output;
  smallest[run.trace.empty() ? "traceError" : "trace"] = run.trace.empty() ? run.trace_error : run.trace;
  if (plan.has_adapter() || !run.is_repeatable) smallest["repeatable"] = run.is_repeatable;
  smallest["again"] = FuzzCommand(plan, {run.seed, 1});
  ReportJson json;
  json["property"] = group.property();
  json["count"] = group.count;
  json["seeds"] = group.seeds;
  json["smallest"] = std::move(smallest);
  return json;
}

ReportJson OptionsJson(const CampaignPlan& plan) {
  ReportJson json;
  json["stack"] = plan.stack;
  json["startSeed"] = plan.start_seed;
  if (plan.seeds > 0) json["seeds"] = plan.seeds;
  if (plan.seeds == 0) json["minutes"] = plan.minutes;
  if (plan.nodes > 0) json["nodes"] = plan.nodes;
  json["faults"] = plan.faults;
  json["diskEngine"] = plan.disk_engine;
  if (plan.has_adapter()) {
    json["adapter"] = {
        {"command", plan.adapter.command}, {"greeting", plan.adapter.greeting}, {"waived", plan.adapter.waived}};
  }
  return json;
}

// Returns a JUnit <testcase> with one child element, whose tag is `element` and whose text is `details`. A
// non-empty `message` becomes an attribute of the child.
std::string JunitCase(const CampaignSummary& summary, const std::string& name, const char* element,
                      const std::string& message, const std::string& details) {
  return absl::StrFormat(
      "    <testcase classname=\"lockstep.fuzz.%s\" name=\"%s\">\n      <%s%s>%s</%s>\n    </testcase>\n",
      XmlText(summary.plan.stack), XmlText(name), element,
      message.empty() ? "" : absl::StrCat(" message=\"", XmlText(message), "\""), XmlText(details), element);
}

}  // namespace

std::string GroupLine(const FailureGroup& group) {
  return absl::StrCat(SeedsWord(group.count), " (", absl::StrJoin(group.seeds, ", "),
                      group.count > group.seeds.size() ? ", ..." : "", "); the smallest is seed ", group.smallest.seed,
                      ", with ", WithThousands(group.smallest.violation.step), " steps",
                      group.smallest.is_repeatable ? "" : " (not repeatable)");
}

std::string RepetitionNote(const Tally& tally) {
  for (const CoverageSection& section : tally.coverage) {
    const auto row = std::ranges::find(section.rows, sim::adapter::kRunDifferedName, &CoverageRow::name);
    if (row == section.rows.end() || row->seeds == 0) continue;
    return absl::StrCat("Not repeatable: ", SeedsWord(row->seeds),
                        " gave another run when repeated, so a failure could not be shrunk.\n");
  }
  return "";
}

std::string ShardGaps(const CampaignSummary& summary) {
  std::string text;
  if (summary.shard || summary.plan.shards == 1) return text;
  const auto add = [&](const char* kind, const std::vector<uint32_t>& shards, const char* remark) {
    if (shards.empty()) return;
    absl::StrAppend(&text, kind, " shards (of ", summary.plan.shards, "): ", IndexList(shards), remark, "\n");
  };
  add("Missing", summary.missing, "");
  add("Unfinished", summary.unfinished, "");
  add("Stopped", summary.stopped, "; each ended at its first violation, and continues with --keep-going");
  return text;
}

std::string CampaignText(const CampaignSummary& summary, int width, const Palette& palette, bool shows_counters) {
  const Tally& tally = summary.tally;
  if (!tally.failures.empty()) return FailedText(summary, palette);
  if (shows_counters) {
    return absl::StrCat(CoverageTable(tally.coverage, width, palette), "\n", PassedText(summary, palette));
  }
  if (tally.seeds == 0) return PassedText(summary, palette);
  // An unfinished campaign's verdict says itself what to do next.
  const bool has_next = summary.IsFinished() && summary.stopped.empty();
  return absl::StrCat(TotalsLine(tally.size()), "\n", FaultOverview(tally, width, palette),
                      CheckOverview(summary.plan, palette), has_next ? NextSteps(summary.plan) : "",
                      PassedEnding(summary, palette));
}

std::string CampaignJson(const CampaignSummary& summary) {
  const Tally& tally = summary.tally;
  ReportJson json;
  json["verdict"] = summary.HasFailed() ? "failed" : summary.IsFinished() ? "passed" : "unfinished";
  if (const std::string why = summary.vacuity(); !why.empty()) json["vacuity"] = why;
  json["version"] = summary.plan.version;
  json["build"] = summary.plan.build;
  json["options"] = OptionsJson(summary.plan);
  ReportJson& shards = json["shards"];
  shards["count"] = summary.plan.shards;
  if (summary.shard) shards["index"] = *summary.shard;
  shards["missing"] = summary.missing;
  shards["unfinished"] = summary.unfinished;
  shards["stopped"] = summary.stopped;
  json["seeds"] = tally.seeds;
  json["steps"] = tally.steps;
  json["simulatedMicros"] = tally.simulated_micros;
  json["faults"] = tally.faults;
  ReportJson& operations = json["operations"];
  operations["invoked"] = tally.operations.invoked;
  operations["ok"] = tally.operations.ok;
  operations["failed"] = tally.operations.failed;
  operations["unknown"] = tally.operations.unknown;
  json["seconds"] = tally.seconds;
  if (summary.range) json["again"] = FuzzCommand(summary.plan, *summary.range);
  json["failures"] = ReportJson::array();
  for (const FailureGroup& group : tally.failures) json["failures"].push_back(GroupJson(group, summary.plan));
  json["neverExercised"] = NeverExercised(tally.coverage);
  json["coverage"] = ReportJson::object();
  for (const CoverageSection& section : tally.coverage) {
    ReportJson& rows = json["coverage"][section.title] = ReportJson::object();
    for (const CoverageRow& row : section.rows) {
      rows[row.name]["times"] = row.times;
      rows[row.name]["seeds"] = row.seeds;
    }
  }
  return json.dump(-1, ' ', false, ReportJson::error_handler_t::replace) + "\n";
}

std::string CampaignJunit(const CampaignSummary& summary) {
  const Tally& tally = summary.tally;
  std::vector<std::string> cases;
  cases.reserve(tally.failures.size() + 1);
  for (const FailureGroup& group : tally.failures) {
    cases.push_back(
        JunitCase(summary, group.property(), "failure", GroupLine(group), GroupReport(group, summary.plan, {})));
  }
  if (const std::string why = summary.vacuity(); !why.empty())
    cases.push_back(JunitCase(summary, "campaign", "failure", why, why));
  const size_t failures = cases.size();
  if (!summary.IsFinished()) {
    cases.push_back(JunitCase(summary, "campaign", "error", UnfinishedLine(summary, {}), ShardGaps(summary)));
  }
  if (cases.empty()) cases.push_back(JunitCase(summary, "campaign", "system-out", "", PassedText(summary, {})));
  const std::string shard = summary.shard ? absl::StrCat(" --shard=", *summary.shard, "/", summary.plan.shards) : "";
  return absl::StrFormat(
      "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuites>\n"
      "  <testsuite name=\"lockstep fuzz%s\" tests=\"%d\" failures=\"%d\" errors=\"%d\" time=\"%.3f\">\n%s"
      "  </testsuite>\n</testsuites>\n",
      shard, cases.size(), failures, summary.IsFinished() ? 0 : 1, tally.seconds, absl::StrJoin(cases, ""));
}

}  // namespace lockstep::cli
