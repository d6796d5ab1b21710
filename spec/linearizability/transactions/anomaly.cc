#include "spec/linearizability/transactions/anomaly.h"

#include "absl/strings/str_cat.h"

namespace lockstep::linearizability::transactions {

namespace {

struct LevelTraits {
  std::string_view name;
  int isolation;  // A greater number restricts the reads more.
  int order;      // A level respects no order (0), that of each process (1), or real time (2).
};

LevelTraits TraitsOf(Consistency level) {
  constexpr LevelTraits kTraits[] = {{"strict-serializable", 4, 2},
                                     {"serializable", 4, 0},
                                     {"snapshot-isolation", 3, 0},
                                     {"read-committed", 1, 0},
                                     {"read-uncommitted", 0, 0},
                                     {"read-atomic", 2, 0},
                                     {"causal", 2, 1},
                                     {"strong-session-snapshot-isolation", 3, 1},
                                     {"strong-session-serializable", 4, 1}};
  return kTraits[static_cast<int>(level)];
}

}  // namespace

bool Implies(Consistency level, Consistency other) {
  return TraitsOf(level).isolation >= TraitsOf(other).isolation && TraitsOf(level).order >= TraitsOf(other).order;
}

std::string_view Name(Consistency level) { return TraitsOf(level).name; }

std::optional<Consistency> ConsistencyOf(std::string_view name) {
  for (const Consistency level : kAllLevels) {
    if (Name(level) == name) return level;
  }
  return std::nullopt;
}

std::vector<ExplanationLine> Explain(const History& history, const Anomaly& anomaly) {
  std::vector<ExplanationLine> lines;
  lines.push_back({!anomaly.is_cycle ? absl::StrCat(anomaly.name, ":")
                                     : absl::StrCat(anomaly.name, ": a ", anomaly.is_shortest ? "shortest " : "",
                                                    "cycle of ", anomaly.transactions.size(), " transactions")});
  for (size_t i = 0; i < anomaly.transactions.size(); ++i) {
    const OperationId id = anomaly.transactions[i];
    const uint32_t line = history.complete_line(id) != 0 ? history.complete_line(id) : history.invoke_line(id);
    lines.push_back(
        {absl::StrCat("  T", i + 1, line == 0 ? "" : absl::StrCat(" (line ", line, ")"), " ", history.Describe(id)),
         id});
  }
  for (const std::string& reason : anomaly.reasons) lines.push_back({"  " + reason});
  return lines;
}

}  // namespace lockstep::linearizability::transactions
