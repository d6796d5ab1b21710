// Counts the operations and results that support a verdict, so that a history that tests nothing is not reported as a
// pass.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_REPORT_BASIS_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_REPORT_BASIS_H_

#include <cstddef>
#include <string>

#include "spec/linearizability/history.h"

namespace lockstep::linearizability::report {

struct Basis {
  size_t succeeded = 0;
  size_t failed = 0;
  size_t unknown = 0;
  // Counts the returned values that the checker had to match against the model. A transaction has one per read.
  size_t results = 0;
  size_t missing_results = 0;  // Counts the successful reads whose result the file does not record.

  size_t operations() const { return succeeded + failed + unknown; }
  void Count(Outcome outcome) {
    ++(outcome == Outcome::kOk ? succeeded : outcome == Outcome::kFail ? failed : unknown);
  }
};

Basis BasisOf(const History& history, const Semantics& semantics);

// Returns why a "linearizable" verdict would prove nothing for a history with these counts, or an empty string if the
// verdict would be meaningful.
std::string WhyVacuous(const Basis& basis);

// Returns true if no result can show a lost or stale write, because each was invoked before anything was known to have
// changed its key. It is false for a history without results.
bool NoReadCouldFail(const History& history, const Semantics& semantics);

// Returns a summary such as "rests on 2 successful operations and 1 result; 1 failed, 3 of unknown outcome".
std::string InWords(const Basis& basis);

}  // namespace lockstep::linearizability::report

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_REPORT_BASIS_H_
