#include "cli/campaign/overview.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "cli/stacks/stacks.h"
#include "sim/faults.h"

namespace lockstep::cli {
namespace {

using sim::FaultRow;

constexpr struct {
  FaultRow::Group group;
  const char* title;
} kFaultGroups[] = {{FaultRow::Group::kNetwork, "network"},
                    {FaultRow::Group::kProcesses, "processes"},
                    {FaultRow::Group::kDisks, "disks"},
                    {FaultRow::Group::kClocks, "clocks"},
                    {FaultRow::Group::kUsers, "users"}};

// Returns the faults of `group` that occurred, in the order of their table, which begins with the most familiar ones.
// The result of another build may name a fault that this one lacks; it is listed with the users' faults.
std::vector<CoverageRow> FaultsInGroup(const Tally& tally, FaultRow::Group group) {
  std::vector<CoverageRow> rows;
  for (const CoverageSection& section : tally.coverage) {
    if (section.title != "faults") continue;
    for (const CoverageRow& row : section.rows) {
      const std::optional<sim::Fault> fault = sim::FaultNamed(row.name);
      if (row.times > 0 && (fault ? sim::RowOf(*fault).group : FaultRow::Group::kUsers) == group) rows.push_back(row);
    }
  }
  return rows;
}

// Returns what the fault of `row` does. Its description goes on, after a semicolon, with what its rate counts.
std::string InPlainWords(const CoverageRow& row) {
  const std::optional<sim::Fault> fault = sim::FaultNamed(row.name);
  const std::string description = fault ? sim::RowOf(*fault).description : row.name;
  return description.substr(0, description.find(';'));
}

// Appends what the faults of `rows` do to `line`, as far as that fits into `width` columns, and the number of the
// others.
void AppendFaults(const std::vector<CoverageRow>& rows, size_t width, std::string& line) {
  const auto rest = [&rows](size_t told) {
    const size_t others = rows.size() - told;
    return others > 0 ? absl::StrCat("; ", others, others == 1 ? " other kind" : " other kinds") : "";
  };
  line += InPlainWords(rows.front());
  size_t told = 1;
  for (; told < rows.size(); ++told) {
    const std::string next = "; " + InPlainWords(rows[told]);
    if (line.size() + next.size() + rest(told + 1).size() > width) break;
    line += next;
  }
  line += rest(told);
}

std::string CheckLine(const char* kind, const char* meaning) { return absl::StrFormat("  %-16s%s\n", kind, meaning); }

// The result of another build may name a stack that this one lacks. That stack gets the default description.
const sim::StackInfo& InfoOf(const CampaignPlan& plan) {
  static const sim::StackInfo unknown;
  const sim::StackInfo* const stack = sim::InfoNamed(plan.stack);
  return stack != nullptr ? *stack : unknown;
}

}  // namespace

std::string FaultOverview(const Tally& tally, int width, const Palette& palette) {
  std::string lines;
  for (const auto& [group, title] : kFaultGroups) {
    const std::vector<CoverageRow> rows = FaultsInGroup(tally, group);
    if (rows.empty()) continue;
    uint64_t times = 0;
    for (const CoverageRow& row : rows) times += row.times;
    std::string line = absl::StrFormat("  %-10s%11s  ", title, WithThousands(times));
    AppendFaults(rows, std::max(width, 0), line);
    absl::StrAppend(&lines, line, "\n");
  }
  return absl::StrCat(palette.bold, "Faults injected:", palette.reset, lines.empty() ? " none\n" : "\n", lines);
}

std::string CheckOverview(const CampaignPlan& plan, const Palette& palette) {
  std::string text = absl::StrCat(palette.bold, "Properties checked:", palette.reset, "\n");
  text += CheckLine("Raft's safety", "one leader per term, and no committed entry lost or changed");
  if (plan.has_adapter()) {
    text += CheckLine("durability", "votes and commits are on a quorum of the disks");
    text += CheckLine("processes", "no crash and no hang");
  } else {
    text += CheckLine("specification", "each Raft step is one that the formal specification allows");
  }
  const sim::StackInfo& stack = InfoOf(plan);
  const std::string own_check = stack.check.kind != nullptr ? CheckLine(stack.check.kind, stack.check.meaning) : "";
  if (stack.runs_users_program) return text + own_check;
  if (plan.is_own) {
    text += CheckLine("your machine", "its replicas agree, and its responses match its model");
  } else {
    text += CheckLine("linearizability", "the clients' responses fit a single order of operations");
  }
  text += CheckLine("progress", "the cluster serves again once a majority is healthy");
  text += own_check;
  if (!plan.adapter.waived.empty()) text += CheckLine("except", plan.adapter.waived.c_str());
  return text;
}

std::string NextSteps(const CampaignPlan& plan) {
  std::string other = "--list-faults describes the faults";
  const bool is_of_lockstep = !plan.is_own && !plan.has_adapter();
  if (const char* next = InfoOf(plan).next_step; is_of_lockstep && *next != '\0') absl::StrAppend(&other, "; ", next);
  // The demonstration exists only in a clone.
  if (is_of_lockstep && (plan.command == "run" || plan.command.ends_with("/run"))) {
    absl::StrAppend(&other, "; ", plan.command, " demo shows a failure");
  }
  return absl::StrCat("Next:  --minutes=10 searches longer; --counters shows how often each event occurred\n       ",
                      other, "\n");
}

}  // namespace lockstep::cli
