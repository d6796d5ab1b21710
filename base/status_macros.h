// These macros return early from a function whose result is an absl::Status or an absl::StatusOr.
// Do not use them in core/, which is translated for the proof, or in an installed header.
#ifndef LOCKSTEP_BASE_STATUS_MACROS_H_
#define LOCKSTEP_BASE_STATUS_MACROS_H_

#include <utility>

#include "absl/status/status.h"

// Evaluates `expression`, which is an absl::Status, once. Returns it unless it is OK.
#define LOCKSTEP_RETURN_IF_ERROR(expression)                                                          \
  do {                                                                                                \
    if (::absl::Status lockstep_status = (expression); !lockstep_status.ok()) return lockstep_status; \
  } while (false)

// Evaluates `expression`, which is an absl::StatusOr, once. Returns its error, or else moves its value into `target`:
//
//     LOCKSTEP_ASSIGN_OR_RETURN(const Url url, ParseUrl(text));
//     LOCKSTEP_ASSIGN_OR_RETURN(options.url, ParseUrl(text));
//
// The macro is several statements, so it needs a line of its own, and braces as the body of an `if` or a loop.
// `target` must have no comma.
#define LOCKSTEP_ASSIGN_OR_RETURN(target, expression) \
  LOCKSTEP_INTERNAL_ASSIGN_OR_RETURN(LOCKSTEP_INTERNAL_JOIN(lockstep_result_, __LINE__), target, expression)

// NOLINTBEGIN(bugprone-macro-parentheses): `result` is a name, and `target` may be a declaration.
#define LOCKSTEP_INTERNAL_ASSIGN_OR_RETURN(result, target, expression) \
  auto result = (expression);                                          \
  if (!result.ok()) return std::move(result).status();                 \
  target = *std::move(result)
// NOLINTEND(bugprone-macro-parentheses)

#define LOCKSTEP_INTERNAL_JOIN(first, second) LOCKSTEP_INTERNAL_PASTE(first, second)
#define LOCKSTEP_INTERNAL_PASTE(first, second) first##second

#endif  // LOCKSTEP_BASE_STATUS_MACROS_H_
