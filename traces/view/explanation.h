// This file explains a violation to a reader who knows neither its property nor its notation.
#ifndef LOCKSTEP_TRACES_VIEW_EXPLANATION_H_
#define LOCKSTEP_TRACES_VIEW_EXPLANATION_H_

#include <cstdint>
#include <string>
#include <vector>

#include "traces/trace.pb.h"

namespace lockstep::traces::view {

struct Explanation {
  // The subject decides which story is told. All failures of progress are about the cluster.
  enum class Subject : uint8_t { kCluster, kEntry, kElection, kClients };
  struct Other {
    uint64_t step = 0;
    std::string text;
  };

  Subject subject = Subject::kCluster;
  std::string text;           // This is the evidence.
  std::string meaning;        // This says why the property matters, if that is known.
  uint64_t index = 0;         // This is the index of the log entry in question, or 0.
  uint64_t lost_index = 0;    // This is the index of a write that the evidence calls lost, or 0.
  std::vector<Other> others;  // A run of an adapter may violate further properties.
};

// Leaves the evidence unchanged if the property is not one of Raft's.
Explanation Explain(const proto::Violation& violation, bool has_adapter = false);

}  // namespace lockstep::traces::view

#endif  // LOCKSTEP_TRACES_VIEW_EXPLANATION_H_
