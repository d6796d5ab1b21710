// This header reads the files that the first release 0.3.0 wrote in place of stamps. SetStamp renames them.
#ifndef LOCKSTEP_RUNTIME_STORAGE_STAMP_MIGRATE_H_
#define LOCKSTEP_RUNTIME_STORAGE_STAMP_MIGRATE_H_

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "runtime/files.h"
#include "runtime/storage/stamp/stamp.h"

namespace lockstep::runtime {

// Returns the stamp for which the file `name` in `directory` stands, or nothing if it is no such file.
// Errors: those of the disk.
absl::StatusOr<std::optional<Stamp>> ReadFormerStamp(Files& files, const std::string& directory,
                                                     const std::string& name);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_STORAGE_STAMP_MIGRATE_H_
