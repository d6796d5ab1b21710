#include "cli/campaign/report.h"

#include <algorithm>
#include <cstdio>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "cli/stacks/stacks.h"
#include "core/effect.h"
#include "core/types.h"
#include "sim/excuses.h"
#include "sim/promises.h"
#include "spec/properties/goals.h"

namespace lockstep::cli {
namespace {

// "22 h 13 min", "4 min 5 s", "12.3 s".
std::string LongTime(double seconds) {
  const auto whole = static_cast<uint64_t>(seconds);
  if (whole >= 3600) return absl::StrCat(WithThousands(whole / 3600), " h ", whole / 60 % 60, " min");
  if (whole >= 60) return absl::StrCat(whole / 60, " min ", whole % 60, " s");
  char text[32];
  std::snprintf(text, sizeof text, "%.1f s", seconds);
  return text;
}

// The first few of `names`, and how many more.
std::string Listed(const std::vector<std::string>& names) {
  constexpr size_t kNamesMax = 6;
  std::string text;
  for (size_t i = 0; i < std::min(names.size(), kNamesMax); ++i) absl::StrAppend(&text, i > 0 ? ", " : "", names[i]);
  if (names.size() > kNamesMax) absl::StrAppend(&text, " and ", names.size() - kNamesMax, " more");
  return text;
}

// The line avoids the word "failed", which a reader would take for the campaign's verdict.
std::string OperationsLine(const OperationTotals& operations) {
  const std::string line = absl::StrCat(WithThousands(operations.invoked), " client operations: ",
                                        WithThousands(operations.ok), " served");
  if (operations.ok == operations.invoked) return line;
  // An operation that never ended, as when its process crashed, has no clear answer either.
  const uint64_t unknown = operations.invoked - operations.ok - operations.failed;
  return absl::StrCat(line, ", ", WithThousands(operations.failed), " refused, ", WithThousands(unknown),
                      " without a clear answer (normal under faults)");
}

// A run's list of counters may end before the last goal.
uint64_t CountAt(const std::vector<uint64_t>& counts, size_t i) { return i < counts.size() ? counts[i] : 0; }

CoverageSection FaultSection(const sim::Counters& times, const sim::Counters& seeds,
                             const std::vector<sim::Fault>& faults, const sim::StackInfo& stack) {
  CoverageSection section = {"faults", {}};
  for (const sim::Fault fault : faults) {
    if (times.faults[fault] == 0 && std::ranges::count(stack.optional_faults, fault) != 0) continue;
    section.rows.push_back({ToString(fault), times.faults[fault], seeds.faults[fault]});
  }
  return section;
}

// Returns the sections of the core, with `faults` in their midst.
std::vector<CoverageSection> CoreSections(const sim::Counters& times, const sim::Counters& seeds,
                                          const CoverageSection& faults, const sim::StackInfo& stack) {
  const auto is_absent = [&stack](std::string_view row) { return std::ranges::count(stack.absent_rows, row) != 0; };
  std::vector<CoverageSection> sections = {
      {"actions", {}}, {"effects", {}}, faults, {"transitions", {}}, {"goals", {}}};
  for (size_t i = 0; i < sim::kActionCount; ++i) {
    if (is_absent(sim::ActionNameAt(i))) continue;
    sections[0].rows.push_back({sim::ActionNameAt(i), times.actions[i], seeds.actions[i]});
  }
  for (size_t i = 0; i < sim::kEffectCount; ++i) {
    const bool halts = i == Effect(effect::Halt{}).index();
    sections[1].rows.push_back({sim::EffectNameAt(i), times.effects[i], seeds.effects[i], halts});
  }
  for (size_t i = 0; i < sim::kTransitionCount; ++i) {
    sections[3].rows.push_back({ToString(static_cast<sim::Transition>(i)), times.transitions[i], seeds.transitions[i]});
  }
  for (size_t i = 0; i < spec::kGoalCount; ++i) {
    const auto goal = static_cast<spec::Goal>(i);
    if (is_absent(Name(goal))) continue;
    sections[4].rows.push_back(
        {Name(goal), CountAt(times.goals, i), CountAt(seeds.goals, i), goal == spec::Goal::kHalted});
  }
  return sections;
}

}  // namespace

std::vector<CoverageSection> CoverageOf(const sim::Counters& times, const sim::Counters& seeds,
                                        const std::vector<sim::Fault>& faults, sim::Stack stack) {
  const sim::StackInfo& info = sim::InfoOf(stack);
  std::vector<CoverageSection> sections = {FaultSection(times, seeds, faults, info)};
  if (info.counts_core) sections = CoreSections(times, seeds, sections.front(), info);
  if (!info.goals.empty()) sections.push_back({info.goals_title, {}});
  for (size_t i = 0; i < info.goals.size(); ++i) {
    sections.back().rows.push_back({info.goals[i], CountAt(times.service, i), CountAt(seeds.service, i)});
  }
  for (CoverageSection& section : sections) {
    for (CoverageRow& row : section.rows) row.hoped_never |= std::ranges::count(info.unwanted_rows, row.name) != 0;
  }
  return sections;
}

void AddPromisesAndExcuses(const sim::Counters& times, const sim::Counters& seeds, sim::Stack stack,
                           std::vector<CoverageSection>& coverage) {
  CoverageSection promises{"promises", {}};
  for (size_t i = 0; i < sim::Promises().size(); ++i) {
    const sim::Promise& promise = sim::Promises()[i];
    if (!promise.IsCheckedOn(stack)) continue;
    CoverageRow row{"", CountAt(times.promises, i), CountAt(seeds.promises, i)};
    for (const CoverageSection& section : coverage) {
      const auto witness = std::ranges::find(section.rows, promise.witness, &CoverageRow::name);
      if (witness != section.rows.end()) row = *witness;
    }
    row.name = absl::StrCat("'", promise.text, "'");
    promises.rows.push_back(row);
  }
  coverage.push_back(promises);
  coverage.push_back({"excuses", {}});
  for (size_t i = 0; i < sim::kExcuseNames.size(); ++i)
    coverage.back().rows.push_back(
        {sim::kExcuseNames[i], CountAt(times.excuses, i), CountAt(seeds.excuses, i), /*hoped_never=*/true});
}

std::string SeedsWord(uint64_t seeds) { return WithThousands(seeds) + (seeds == 1 ? " seed" : " seeds"); }

std::string TotalsLine(const CampaignSize& size) {
  const double seconds = std::max(size.seconds, 1e-3);
  return absl::StrCat(SeedsWord(size.seeds), ", ", WithThousands(size.steps), " Raft steps, ",
                      WithThousands(size.faults), " faults\n", OperationsLine(size.operations), "\n",
                      LongTime(size.simulated_seconds), " simulated in ", LongTime(size.seconds), ": ",
                      Short(static_cast<double>(size.steps) / seconds), " steps/s, ",
                      Short(size.simulated_seconds / seconds), " simulated seconds per second");
}

std::string PassVerdict(const CampaignSize& size, const std::vector<std::string>& never, const Palette& palette) {
  const std::string interrupted = size.interrupted ? "interrupted; " : "";
  if (size.seeds == 0) {
    return absl::StrCat(palette.yellow, "NOTHING CHECKED", palette.reset, ": ", interrupted, "no run has ended");
  }
  const std::string passed = absl::StrCat("no violation in ", SeedsWord(size.seeds));
  if (never.empty()) {
    return absl::StrCat(palette.green, "PASSED", palette.reset, ": ", interrupted, passed,
                        "; every planned fault and situation occurred");
  }
  return absl::StrCat(palette.yellow, "PASSED, INCOMPLETE", palette.reset, ": ", interrupted, passed, ", but ",
                      never.size(), never.size() == 1 ? " planned situation was" : " planned situations were",
                      " never exercised: ", Listed(never));
}

std::string FailureReport(uint64_t seed, const sim::Violation& violation, const std::vector<std::string>& last_lines,
                          const Palette& palette) {
  char time[32];
  std::snprintf(time, sizeof time, "%.3f", static_cast<double>(violation.time_micros) / 1000);
  // These two name what has happened to an adapter, and not what should hold.
  const bool is_event = violation.property == "Crash" || violation.property == "Hang";
  std::string report =
      absl::StrCat(palette.red, palette.bold, "FAILED", palette.reset, ": ", violation.property,
                   is_event ? "" : " does not hold", ", seed ", seed, ", step ", violation.step, ", ",
                   violation.node == kNoNode ? "cluster" : "node " + ToString(violation.node), ", at ", time, " ms\n");
  absl::StrAppend(&report, "  ", absl::StrReplaceAll(violation.evidence, {{"\n", "\n  "}}), "\n");
  if (!violation.output.empty()) absl::StrAppend(&report, "\n", violation.output);
  if (!last_lines.empty()) report += "\nThe last events:\n";
  for (const std::string& line : last_lines) absl::StrAppend(&report, line, "\n");
  return report;
}

}  // namespace lockstep::cli
