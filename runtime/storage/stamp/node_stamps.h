// A node's log, its snapshots and any further parts are used only with each other's copy from the same start. Two
// copies of a log can write different entries with the same index and term, so a state that one has applied would pass
// for the other's.
//
// Each start is a new writer (stamp.h). It stamps the node's directory, and then each part. If one copy has been
// written over another, the directories have the stamps of both. The file `former-ties` lists those of earlier starts.
// It comes from the upper copy, so it has the other's stamp only if the upper one is newer.
//
// All functions block. `node` is the path of the node's directory. `others` are the parts beside `log/` and
// `snapshots/`, of which an empty path names a root that contains `node`.
#ifndef LOCKSTEP_RUNTIME_STORAGE_STAMP_NODE_STAMPS_H_
#define LOCKSTEP_RUNTIME_STORAGE_STAMP_NODE_STAMPS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "runtime/files.h"
#include "runtime/storage/stamp/stamp.h"

namespace lockstep::runtime {

struct MixedCopies {
  enum class Kind : uint8_t {
    kOtherCopy,   // The part was last used with another copy of the node's directory.
    kOlderPart,   // The part is older than the node's directory, as after an interrupted copy.
    kOlderOnTop,  // An older copy has been written over a newer one.
  };

  Kind kind = Kind::kOtherCopy;
  std::string part;
  Stamps stamps;  // These show the mix. There are at least two for kOlderOnTop, and otherwise at least one.
};

// Returns nullopt if the parts belong together. Changes no file.
absl::StatusOr<std::optional<MixedCopies>> FindMixedCopies(Files& files, const std::string& node,
                                                           const std::vector<std::string>& others);

// Replaces the stamps with that of the random number `writer`. The directories still match after an error or a crash.
// Requires: they exist, and match.
absl::Status RenewStamps(Files& files, uint64_t writer, const std::string& node,
                         const std::vector<std::string>& others);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_STORAGE_STAMP_NODE_STAMPS_H_
