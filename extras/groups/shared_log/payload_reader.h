// These functions read payloads from the segments of the shared log, and verify them.
//
// A segment is opened for each call, so the number of descriptors does not grow with the log.
#ifndef LOCKSTEP_EXTRAS_GROUPS_SHARED_LOG_PAYLOAD_READER_H_
#define LOCKSTEP_EXTRAS_GROUPS_SHARED_LOG_PAYLOAD_READER_H_

#include <span>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "extras/groups/shared_log/live_index.h"
#include "runtime/files.h"
#include "runtime/log_store.h"
#include "runtime/payload.h"

namespace lockstep::runtime::shared_log {

// Returns one payload for each location. Errors: DataLoss, with file and offset; those of the disk.
absl::StatusOr<std::vector<Payload>> ReadPayloads(Files& files, const std::string& directory,
                                                  std::span<const Location> locations);

// Runs ReadPayloads on the background thread of `files`. `done` must be safe to call after the caller is destroyed.
void ReadPayloadsInBackground(Files& files, const std::string& directory, std::vector<Location> locations,
                              LogStore::ReadDone done);

}  // namespace lockstep::runtime::shared_log

#endif  // LOCKSTEP_EXTRAS_GROUPS_SHARED_LOG_PAYLOAD_READER_H_
