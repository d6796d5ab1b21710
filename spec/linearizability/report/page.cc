#include "spec/linearizability/report/page.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "absl/strings/str_cat.h"
#include "spec/linearizability/report/drawing.h"
#include "spec/linearizability/report/longest_order.h"
#include "spec/linearizability/transactions/inference.h"

namespace lockstep::linearizability::report {
namespace {

// The explanation's lines. Behind the first one come the conflict's operations, in order; they lead to the bars.
std::vector<ReportLine> Why(const format::HistoryFile& file, const CheckResult& result) {
  std::vector<ReportLine> why;
  const std::string words = ExplainConflict(file.history, file.semantics, result);
  size_t line = 0;
  for (size_t at = 0; at < words.size(); ++line) {
    const size_t end = std::min(words.find('\n', at), words.size());
    const bool operation = line >= 1 && line <= result.conflict.size();
    why.push_back({words.substr(at + (operation ? 2 : 0), end - at - (operation ? 2 : 0))});
    if (operation) why.back().operation = result.conflict[line - 1].id;
    at = end + 1;
  }
  return why;
}

// Describes the transactions of a cycle step by step, each with its link to the next one.
std::vector<CycleLink> CycleSteps(const History& history, const transactions::Anomaly& anomaly) {
  std::vector<CycleLink> rows;
  for (size_t i = 0; i < anomaly.links.size(); ++i) {
    std::vector<std::string> steps;
    TransactionStep single;
    for (const TransactionStep& step : transactions::StepsOf(history, anomaly.transactions[i], &single)) {
      const bool reads = step.kind == OperationKind::kRead;
      steps.push_back(absl::StrCat(std::string(Name(step.kind)), " ", history.key_name(step.key), reads ? " = " : " ",
                                   history.values().ToString(reads ? step.result : step.argument)));
    }
    const transactions::Link& link = anomaly.links[i];
    rows.push_back({std::move(steps), link.label, link.from_step, link.to_step});
  }
  return rows;
}

PageContent ContentOfFile(const format::HistoryFile& file, const PageOptions& options) {
  PageContent content{.title = file.name,
                      .verdict = options.verdict,
                      .facts = options.facts,
                      .assumed = file.assumed,
                      .times = file.times,
                      .time_unit_ns = file.time_unit_ns,
                      .operations_max = options.operations_max};
  for (const format::Note& note : file.notes) content.notes.emplace_back(note.position, note.text);
  return content;
}

}  // namespace

PageContent ContentOf(const format::HistoryFile& file, const CheckResult& result, const PageOptions& options) {
  PageContent content = ContentOfFile(file, options);
  content.longest = LongestOrder(file.history, file.semantics, result);
  if (options.anomalies.empty()) {
    content.why = Why(file, result);
    return content;
  }
  for (const transactions::Anomaly& anomaly : options.anomalies) {
    for (const transactions::ExplanationLine& line : transactions::Explain(file.history, anomaly))
      content.why.push_back({line.text, line.transaction});
  }
  const transactions::Anomaly& first = options.anomalies.front();
  if (first.is_cycle) content.cycle = first.transactions;
  content.links = CycleSteps(file.history, first);
  return content;
}

std::string MakePage(const format::HistoryFile& file, const CheckResult& result, const PageOptions& options) {
  return DrawPage(file.history, result, ContentOf(file, result, options));
}

std::string MakePage(const format::HistoryFile& file, Verdict verdict, const OwnReport& report,
                     const PageOptions& options) {
  return DrawOwnPage(file.history, verdict, report, ContentOfFile(file, options));
}

}  // namespace lockstep::linearizability::report
