// Checks that the responses in a cluster's recordings are linearizable.
//
// The check makes one pass over all recordings in time order, in bounded memory (spec/linearizability/revisions.h).
// One response precedes another only if bounds.h proves it. Corrupt or missing parts are reported, and count as
// unknown.
#ifndef LOCKSTEP_SIM_INCIDENT_ANSWERS_H_
#define LOCKSTEP_SIM_INCIDENT_ANSWERS_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "core/types.h"
#include "sim/incident/names.h"
#include "spec/linearizability/revisions.h"

namespace lockstep::sim {

struct AnswersReport {
  linearizability::RevisionTotals totals;
  uint64_t cluster = 0;         // Identifies the cluster whose responses are being checked.
  size_t clusters = 0;          // Counts the clusters. There are several after --force-new-cluster.
  std::vector<NodeId> members;  // Lists the members that responded.
  std::vector<NodeId> servers;  // Maps AnswerName::server, which is one process, to the id of its member.
  MemberNames names;
  std::vector<std::string> clocks;  // Describes the faults of clocks, and where the order of responses is unknown.
  // Responses of two members that were up to this far apart could not be ordered. Wholly unknown orders do not count.
  int64_t doubt_micros = 0;
  std::vector<std::string> lost;  // Describes each unreadable part of the recordings.
  int64_t first_micros = 0;       // Holds the Unix time of the first response.
  int64_t last_micros = 0;        // Holds the Unix time of the last response.
  bool is_damaged = false;        // A recording has an unreadable part that a crash does not explain.
};

// Calls `on_contradiction` for each contradiction. The `report` that it receives is up to date, except for the totals.
// `wall_error_micros` is the user's bound on the difference between wall clocks, which is ignored if it is refuted.
// Returns NotFound if a recording is missing, and InvalidArgument for members of unrelated clusters.
absl::StatusOr<AnswersReport> CheckAnswers(
    const std::vector<std::string>& paths, std::optional<int64_t> wall_error_micros,
    const std::function<void(const AnswersReport& report, const linearizability::Contradiction& found)>&
        on_contradiction);

// Returns true if the recording at `path` has a readable response.
bool HasAnswers(const std::string& path);

// Returns text like "a put of KEY at member 2, asked 2026-12-19 03:12:04.123456, answered 03:12:04.125000".
std::string InWords(const AnswersReport& report, const linearizability::AnswerName& name, const std::string& key);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_INCIDENT_ANSWERS_H_
