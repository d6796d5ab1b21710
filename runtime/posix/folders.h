// These functions create, list, sync and lock directories.
//
// The directories hold client data, so they and their files are private to the owner (0700, 0600), whatever the umask.
#ifndef LOCKSTEP_RUNTIME_POSIX_FOLDERS_H_
#define LOCKSTEP_RUNTIME_POSIX_FOLDERS_H_

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "runtime/posix/file_calls.h"
#include "runtime/posix/system_calls.h"

namespace lockstep::runtime {

// Durably creates a directory and its parents, unless they exist. Errors: FailedPrecondition if `path` is a file.
absl::Status MakeFolders(SystemCalls& calls, const std::string& path);

// Makes all earlier creations, renames and removals in the directory durable.
absl::Status SyncFolder(SystemCalls& calls, const std::string& path);

// Returns the names of all files in a directory in ascending order, or an error, but never a partial list.
absl::StatusOr<std::vector<std::string>> ListFiles(SystemCalls& calls, const std::string& path);

// Restricts a file or directory to its owner. Errors: PermissionDenied if another user owns it; FailedPrecondition for
// a shared directory such as / or /tmp.
absl::Status KeepPrivate(SystemCalls& calls, const std::string& path);

// Writes `content` to `folder`/`name` durably and atomically. Creates the directory if necessary.
absl::Status ReplaceFile(SystemCalls& calls, const std::string& folder, const std::string& name,
                         std::string_view content);

// Creates the directory `root` if necessary, and locks it until the returned descriptor is destroyed.
// Errors: Unavailable if another process holds the lock.
absl::StatusOr<std::unique_ptr<Descriptor>> LockFolder(const std::string& root,
                                                       SystemCalls& calls = SystemCalls::Kernel());

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_POSIX_FOLDERS_H_
