// Requests: what callers have asked of a node and not been answered yet. Each is answered exactly once.
//
// The table keeps the budgets (number and bytes) and turns the core's outcomes into answers. What a request means to
// the core is the driver's matter.
#ifndef LOCKSTEP_RUNTIME_DRIVER_REQUESTS_H_
#define LOCKSTEP_RUNTIME_DRIVER_REQUESTS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "core/effect.h"
#include "core/types.h"
#include "runtime/driver/answer.h"
#include "runtime/driver/driver_options.h"
#include "runtime/driver/shared_resources.h"

namespace lockstep::runtime {

// What to tell the caller: a status whose message says what happened and what to do.
absl::Status StatusOf(const effect::Outcome& outcome);
inline Answer AnswerOf(const effect::Outcome& outcome) {
  return {StatusOf(outcome), outcome.reason, outcome.leader, outcome.index, ""};
}

enum class RequestKind : uint8_t { kProposal, kRead, kOther };

struct Request {
  RequestKind kind = RequestKind::kOther;
  uint64_t bytes = 0;  // That it counts against the budget.
  std::string query;   // kRead.
  AnswerDone done;
  bool is_repeatable = false;  // kProposal: see Driver::ProposeRepeatable.
  LogPosition entry = {};      // kProposal: where the log has it, once it does.
};

class Requests {
 public:
  // If `shared` is not null, the requests also count against its budgets. It outlives this object.
  explicit Requests(RequestLimits limits, SharedResources* shared = nullptr)
      : limits_(limits),
        count_share_(shared != nullptr ? &shared->requests : nullptr),
        bytes_share_(shared != nullptr ? &shared->request_bytes : nullptr) {}

  // Takes a request in. Errors: InvalidArgument for a command that is too large, ResourceExhausted if the budgets do not
  // allow it now; then `request.done` is not called.
  absl::StatusOr<RequestId> Add(Request request);
  // Takes it out, without an answer; nothing if it has been taken out already.
  std::optional<Request> Take(RequestId id);
  Request* Find(RequestId id);
  // Returns an id for a request of the node itself, which nobody waits for and no budget limits.
  RequestId ReserveId() { return ++last_id_; }
  // Answers all that are open.
  void EndAll(const absl::Status& status, effect::Reason reason);

  size_t size() const { return open_.size(); }
  uint64_t bytes() const { return bytes_; }

 private:
  void UpdateShares();

  const RequestLimits limits_;
  BudgetShare count_share_;
  BudgetShare bytes_share_;
  std::map<RequestId, Request> open_;
  uint64_t bytes_ = 0;
  RequestId last_id_ = 0;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DRIVER_REQUESTS_H_
