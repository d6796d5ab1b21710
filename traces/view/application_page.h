// This page gives each process of a user's application a lane with its calls, locks, log lines and faults.
#ifndef LOCKSTEP_TRACES_VIEW_APPLICATION_PAGE_H_
#define LOCKSTEP_TRACES_VIEW_APPLICATION_PAGE_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "traces/view/story.h"

namespace lockstep::traces::view {

// Returns the page of the trace at `path`, or an empty string if that is no run of an application. Errors: those of
// Reader. If there are `sentences`, a failure's story has those instead of its own.
absl::StatusOr<std::string> ApplicationPage(const std::string& path, const std::string& name,
                                            std::vector<Sentence> sentences = {});

}  // namespace lockstep::traces::view

#endif  // LOCKSTEP_TRACES_VIEW_APPLICATION_PAGE_H_
