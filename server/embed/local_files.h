// These functions give a program files on its own computer. In the simulator (lockstep/sim_kv.h), each process has a
// disk of its own, which stalls, fails and fills up.
//
// A change survives the end of the process. Only Sync makes it survive a loss of power: that of the file for its bytes,
// and that of its directory for its name. After a failed Sync, write the bytes again: a later Sync does not cover them.
//
// Any thread may call any function, and all of them block. Errors name the path: NotFound; ResourceExhausted if the
// disk is full; others if it fails. A write that fails may have written a part.
#ifndef LOCKSTEP_SERVER_EMBED_LOCAL_FILES_H_
#define LOCKSTEP_SERVER_EMBED_LOCAL_FILES_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace lockstep::kv::this_process::files {

// Returns at most `bytes_max` bytes from `offset` on.
absl::StatusOr<std::string> Read(const std::string& path, uint64_t offset = 0, size_t bytes_max = SIZE_MAX);

// These three create a missing file. Write empties an existing one first.
absl::Status Write(const std::string& path, std::string_view bytes);
absl::Status WriteAt(const std::string& path, uint64_t offset, std::string_view bytes);
absl::Status Append(const std::string& path, std::string_view bytes);

// Makes the bytes of a file, or the names in a directory, durable.
absl::Status Sync(const std::string& path);
// Sets the size of a file, and syncs it.
absl::Status Truncate(const std::string& path, uint64_t bytes);
// Gives a file new content atomically and durably, by way of the file `path` + ".new".
absl::Status Replace(const std::string& path, std::string_view bytes);

// Renames atomically. A file with the new name is removed.
absl::Status Rename(const std::string& from, const std::string& to);
// Removes a file or an empty directory.
absl::Status Remove(const std::string& path);
// Creates a directory and those above it durably, unless they exist.
absl::Status MakeDirectory(const std::string& path);
// Returns the names of the files and directories in a directory, in ascending order.
absl::StatusOr<std::vector<std::string>> List(const std::string& path);

}  // namespace lockstep::kv::this_process::files

#endif  // LOCKSTEP_SERVER_EMBED_LOCAL_FILES_H_
