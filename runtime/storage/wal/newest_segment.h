// The file `newest` names the newest segment that holds acknowledged records.
//
// Nothing in a segment says that a later one exists. If segment N is the newest and is lost, a preallocated
// segment N+1 reveals the gap in the numbering. But N+1 may not exist yet, and without this file the log would
// then look complete. The file also has the log's salt, which reveals segments that were copied from another log.
#ifndef LOCKSTEP_RUNTIME_STORAGE_WAL_NEWEST_SEGMENT_H_
#define LOCKSTEP_RUNTIME_STORAGE_WAL_NEWEST_SEGMENT_H_

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "runtime/files.h"

namespace lockstep::runtime {

// Returns the segment number recorded in the file `newest`. It is 0 if the file is missing, as in the logs of
// earlier releases, or if its write was torn. Errors: FailedPrecondition if it has another salt; those of the disk.
absl::StatusOr<uint32_t> ReadNewestSegment(Files& files, const std::string& directory, uint32_t salt);

// Removes the file, if it exists, and does not sync the directory. Errors: those of the disk.
absl::Status ForgetNewestSegment(Files& files, const std::string& directory);

// Creates or replaces the file `newest` so that it names `segment`, and blocks until it is durable. Errors:
// those of the disk.
absl::Status SaveNewestSegment(Files& files, const std::string& directory, uint32_t salt, uint32_t segment);

// Opens the file for UpdateNewestSegment. Errors: NotFound; those of the disk.
absl::StatusOr<std::unique_ptr<File>> OpenNewestSegment(Files& files, const std::string& directory);

// Overwrites `file` in place, which needs no free space. `done` runs once that is durable.
void UpdateNewestSegment(File& file, uint32_t salt, uint32_t segment, const Completion& done);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_STORAGE_WAL_NEWEST_SEGMENT_H_
