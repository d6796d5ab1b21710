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

// The levels are only partially ordered; see Implies. docs/histories.md defines them.
enum class Consistency : uint8_t {
  kStrictSerializable,
  kSerializable,
  kSnapshotIsolation,
  kReadCommitted,
  kReadUncommitted,
  kReadAtomic,
  kCausal,
  kSessionSnapshotIsolation,
  kSessionSerializable,
};

// Each level in this list precedes all that it implies.
inline constexpr Consistency kAllLevels[] = {Consistency::kStrictSerializable, Consistency::kSessionSerializable,
                                             Consistency::kSerializable,       Consistency::kSessionSnapshotIsolation,
                                             Consistency::kSnapshotIsolation,  Consistency::kCausal,
                                             Consistency::kReadAtomic,         Consistency::kReadCommitted,
                                             Consistency::kReadUncommitted};

// Returns true if every history that satisfies `level` also satisfies `other`.
bool Implies(Consistency level, Consistency other);

// Returns true if a transaction must see the earlier transactions of its process.
inline bool HasSessions(Consistency level) { return Implies(level, Consistency::kCausal); }

// Returns the level's name for --consistency, such as "snapshot-isolation".
std::string_view Name(Consistency level);
std::optional<Consistency> ConsistencyOf(std::string_view name);

// A Link is an edge of a cycle, from a step of one transaction to a step of the next.
struct Link {
  std::string label;   // The label is "ww", "wr", "rw", "rt" or "process".
  int from_step = -1;  // A step of -1 stands for the whole transaction.
  int to_step = -1;
};

struct Anomaly {
  std::string name;  // Examples of names are "G1a" and "G-single-realtime".
  // Lists the transactions involved, in cycle order for a cycle. `reasons` calls them T1, T2, and so on.
  std::vector<OperationId> transactions;
  std::vector<std::string> reasons;  // A cycle has one reason for each edge. Other anomalies have a single reason.
  bool is_cycle = false;
  bool is_shortest = false;  // If true, the search for a shorter cycle of this kind was exhaustive.
  std::vector<Link> links;   // A cycle has one link for each edge.
};

// An ExplanationLine is one line of an anomaly's explanation. It concerns one transaction if `transaction` is set.
struct ExplanationLine {
  std::string text;
  std::optional<OperationId> transaction;
};

std::vector<ExplanationLine> Explain(const History& history, const Anomaly& anomaly);

}  // namespace lockstep::linearizability::transactions

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_TRANSACTIONS_ANOMALY_H_
