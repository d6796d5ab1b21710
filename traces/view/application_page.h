// This page gives each process of a user's application a lane with its calls, locks, log lines and faults.
#ifndef LOCKSTEP_TRACES_VIEW_APPLICATION_PAGE_H_
#define LOCKSTEP_TRACES_VIEW_APPLICATION_PAGE_H_

#include <string>

#include "absl/status/statusor.h"

namespace lockstep::traces::view {

// Returns the page of the trace at `path`, or an empty string if that is no run of an application. Errors: those of
// Reader.
absl::StatusOr<std::string> ApplicationPage(const std::string& path, const std::string& name);

}  // namespace lockstep::traces::view

#endif  // LOCKSTEP_TRACES_VIEW_APPLICATION_PAGE_H_
