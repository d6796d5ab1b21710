// An Impasse explains why a history violates a user-defined model: it shows how far an order can get, and what stops
// it.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_IMPASSE_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_IMPASSE_H_

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "spec/linearizability/certificate.h"
#include "spec/linearizability/history.h"

namespace lockstep::linearizability {

struct Impasse {
  Order order;            // This order explains all responses before that of `stuck`.
  OperationId stuck = 0;  // No order explains the response of this operation and all earlier ones.
};

// A DescribedImpasse also has the states at the end of its order, in words.
struct DescribedImpasse : Impasse {
  static constexpr size_t kStepsMax = 200;
  // These are the states before and after each of the last steps, of which there are at most kStepsMax. The last
  // element is the state that the whole order leaves.
  std::vector<std::string> states;
};

// A ReportLine is a line of an explanation. It may be about one operation.
struct ReportLine {
  std::string text;
  std::optional<OperationId> operation;
};

// A Labeler returns an operation and its response in words.
using Labeler = std::function<std::string(OperationId)>;

// An OwnReport holds what the text and the page of a verdict on a user-defined model show.
struct OwnReport {
  Labeler label;
  std::vector<Order> orders;         // A linearizable history has an order for each independent part.
  std::optional<OperationId> stuck;  // The response of this operation is impossible. It may be known without `impasse`.
  std::optional<DescribedImpasse> impasse;
  std::vector<ReportLine> lines;  // These explain a violation, or the lack of a verdict.
};

// This line stands in place of an impasse that was not found.
inline constexpr char kNoImpasse[] = "the longest order that works is not shown, because it took too long to find";

// Returns the last few steps of the order with the states that they leave, and then the impossible operation.
std::vector<ReportLine> ExplainImpasse(const DescribedImpasse& impasse, const Labeler& label);

// Returns "a or b or c" for `count` possible states, but describes only the first few.
std::string JoinStates(size_t count, const std::function<std::string(size_t)>& describe);

// Returns the lines as text, with those about an operation indented. Control characters are escaped.
std::string JoinLines(const std::vector<ReportLine>& lines);

}  // namespace lockstep::linearizability

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_IMPASSE_H_
