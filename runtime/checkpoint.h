// A Checkpoint is a snapshot that consists of a durable state machine's own storage files.
//
// The other kind of snapshot, an image, is a byte stream that is independent of the storage format. A checkpoint
// works only between state machines with the same storage format, but neither side has to encode or decode it: the
// files are transferred unchanged.
#ifndef LOCKSTEP_RUNTIME_CHECKPOINT_H_
#define LOCKSTEP_RUNTIME_CHECKPOINT_H_

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace lockstep::runtime {

class Checkpoint {
 public:
  struct Part {  // Describes one file.
    std::string name;
    uint64_t bytes = 0;
    uint32_t crc32c = 0;

    friend bool operator==(const Part&, const Part&) = default;
  };

  virtual ~Checkpoint() = default;

  // Returns the name of the storage format. A state machine with another format cannot use the files.
  virtual const std::string& form() const = 0;
  virtual const std::vector<Part>& parts() const = 0;
  // Fills `out` from file `part`, starting at `offset`, like File::Read. Thread-safe.
  virtual absl::StatusOr<size_t> Read(size_t part, uint64_t offset, std::span<char> out) const = 0;
  // Returns the operating system's path of file `part`, so that the caller can hard-link it. Returns an empty string
  // if the file is accessible only through Read.
  virtual std::string PlaceOf(size_t /*part*/) const { return {}; }
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_CHECKPOINT_H_
