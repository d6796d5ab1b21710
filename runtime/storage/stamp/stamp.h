// A Stamp says who has last written a directory, and how far that writer had got. One rule decides whether directories
// belong together: a directory is used only with a log that knows the writer of each of its stamps, and has got as far.
//
// A stamp is the name of an empty file, so it cannot be torn, and it can be renewed on a full disk. A directory without
// a stamp passes. All functions block, and none syncs.
#ifndef LOCKSTEP_RUNTIME_STORAGE_STAMP_STAMP_H_
#define LOCKSTEP_RUNTIME_STORAGE_STAMP_STAMP_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "runtime/files.h"

namespace lockstep::runtime {

struct Stamp {
  uint64_t writer = 0;  // This is a random number, or 0 if the stamp is malformed.
  uint64_t position = 0;
  std::string path;  // ReadStamps has found the stamp in this file.
};
using Stamps = std::vector<Stamp>;

// Parses "WRITER" or "WRITER-POSITION", which the file at `path` states.
Stamp ParseStamp(const std::string& text, std::string path);

// Returns the stamps of `directory`, which may be missing, including the files that release 0.3.0 wrote in their place.
absl::StatusOr<Stamps> ReadStamps(Files& files, const std::string& directory);

// Returns a stamp among `found` that breaks the rule, or null. `known` is what the log knows.
const Stamp* FindForeignStamp(const Stamps& found, const Stamps& known);

// Returns the path of `name` in `directory`, which is empty for the root.
std::string PathIn(const std::string& directory, const std::string& name);

// Returns the path of the file for `stamp` in `directory`.
std::string StampPath(const std::string& directory, const Stamp& stamp);
// Makes `stamp` the only one in `directory`.
absl::Status SetStamp(Files& files, const std::string& directory, const Stamp& stamp);
absl::Status RemoveStamps(Files& files, const std::string& directory);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_STORAGE_STAMP_STAMP_H_
