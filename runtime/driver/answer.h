// This header defines a node's answer to a request.
#ifndef LOCKSTEP_RUNTIME_DRIVER_ANSWER_H_
#define LOCKSTEP_RUNTIME_DRIVER_ANSWER_H_

#include <functional>
#include <string>

#include "absl/status/status.h"
#include "core/effect.h"
#include "core/types.h"
#include "runtime/driver/outcome.h"

namespace lockstep::runtime {

using ReadLevel = ::lockstep::ReadLevel;

// A node answers each request with this type, which programs call NodeAnswer.
struct Answer {
  // OK: done. Unknown: it may have happened, or may yet. Any other error: it has not happened and will not.
  absl::Status status;
  effect::Reason reason = effect::Reason::kNone;
  NodeId leader;      // The leader known here.
  Index index = 0;    // Proposal, change: the entry's index, if done. Read: the state is of at least here.
  std::string reply;  // The state machine's.

  bool ok() const { return status.ok(); }

  // Converts to the type that a Client returns too, so that a program needs to know only that one.
  operator lockstep::Answer() const {  // NOLINT(google-explicit-constructor)
    if (status.ok()) return {Outcome::kOk, status, reply};
    return {absl::IsUnknown(status) ? Outcome::kUnknown : Outcome::kRefused, status, reply};
  }
};

using AnswerDone = std::function<void(Answer)>;

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DRIVER_ANSWER_H_
