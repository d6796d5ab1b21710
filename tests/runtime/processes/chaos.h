// Chaos: three real processes under load, killed, stopped, restarted and cut off from each other; then a verdict.
//
// Beside what strikes all the time, each run has three ordeals, one after the other, in which nothing else strikes: the
// leader's disk hangs; nobody reaches anybody, and then everybody again; a member that has acknowledged writes loses
// its disk and is started as before, with the one that was down meanwhile. It must not take part; then it is replaced.
// The first two last a quarter of the run, up to half a minute and up to a minute.
//
// The clients' history is written in our NDJSON, for `./run check` and for anybody; it ends with a read of every key
// that was written once, so that an acknowledged write that is lost is a contradiction.
#ifndef LOCKSTEP_TESTS_RUNTIME_PROCESSES_CHAOS_H_
#define LOCKSTEP_TESTS_RUNTIME_PROCESSES_CHAOS_H_

#include <cstdint>
#include <map>
#include <string>

#include "absl/status/statusor.h"

namespace lockstep::tests {

struct ChaosPlan {
  std::string program;  // Becomes a replica.
  std::string folder;   // Of the nodes' files.
  std::string history;  // The file to be written.
  double seconds = 30;
  uint64_t seed = 1;
  bool talks = false;  // Prints what it does.
};

struct ChaosReport {
  uint64_t acknowledged = 0;  // Writes.
  uint64_t failed = 0;        // Operations that did not happen,
  uint64_t unknown = 0;       // or may have.
  uint64_t reads = 0;
  uint64_t lost = 0;                  // Acknowledged writes to keys of their own that are not there.
  std::map<std::string, int> faults;  // How many of each kind.
  std::map<std::string, int> news;    // What the nodes said of themselves: roles, storage, stops.
  uint64_t snapshots = 0;             // Nodes that end with a snapshot.
  // The longest time without an acknowledged write in which two nodes ran, reached each other and had disks that
  // worked.
  double longest_pause_seconds = 0;
};

// More than that is an outage, also on a busy machine.
inline constexpr double kPauseSecondsMax = 15;

// Below the nodes' folder: their recordings as they were before one of them lost its disk, and its recording with it.
inline constexpr char kBeforeTheLoss[] = "/before-the-loss";

// Errors: the cluster did not come back, or a node stopped for good.
absl::StatusOr<ChaosReport> RunChaos(const ChaosPlan& plan);

// Reads the history and decides it: the verdict in words, with the conflict if there is one.
struct HistoryVerdict {
  bool linearizable = false;
  std::string text;
  size_t operations = 0;
};
absl::StatusOr<HistoryVerdict> CheckHistory(const std::string& file);

// Runs the nodes again from what they recorded below `folder`, every property checked.
struct ReplayVerdict {
  uint64_t steps = 0;
  uint64_t differences = 0;  // Steps that led to something else then.
  uint64_t violations = 0;
  std::string text;             // The first of both.
  double recorded_seconds = 0;  // From the first moment to the last,
  double replayed_seconds = 0;  // and how long that took now.
  bool good() const { return steps > 0 && differences == 0 && violations == 0; }
};
absl::StatusOr<ReplayVerdict> ReplayNodes(const std::string& folder);

}  // namespace lockstep::tests

#endif  // LOCKSTEP_TESTS_RUNTIME_PROCESSES_CHAOS_H_
