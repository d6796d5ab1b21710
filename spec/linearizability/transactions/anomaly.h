// This file defines consistency levels and the anomalies that violate them. The names follow Adya's thesis and the Elle
// paper.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_TRANSACTIONS_ANOMALY_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_TRANSACTIONS_ANOMALY_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "spec/linearizability/history.h"

namespace lockstep::linearizability::transactions {

// The levels are listed from the strongest to the weakest.
enum class Consistency : uint8_t { kStrictSerializable, kSerializable, kSnapshotIsolation, kReadCommitted };

// Returns "strict-serializable", "serializable", "snapshot-isolation" or "read-committed".
std::string_view Name(Consistency level);
std::optional<Consistency> ConsistencyOf(std::string_view name);

struct Anomaly {
  std::string name;  // Examples of names are "G1a" and "G-single-realtime".
  // Lists the transactions involved, in cycle order for a cycle. `reasons` calls them T1, T2, and so on.
  std::vector<OperationId> transactions;
  std::vector<std::string> reasons;  // A cycle has one reason for each edge. Other anomalies have a single reason.
  bool is_cycle = false;
  bool is_shortest = false;  // If true, the search for a shorter cycle of this kind was exhaustive.
};

// An ExplanationLine is one line of an anomaly's explanation. It concerns one transaction if `transaction` is set.
struct ExplanationLine {
  std::string text;
  std::optional<OperationId> transaction;
};

std::vector<ExplanationLine> Explain(const History& history, const Anomaly& anomaly);

}  // namespace lockstep::linearizability::transactions

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_TRANSACTIONS_ANOMALY_H_
