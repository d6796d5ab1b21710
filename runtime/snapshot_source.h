// These interfaces yield the content of a state machine's snapshot, as bytes or as files.
#ifndef LOCKSTEP_RUNTIME_SNAPSHOT_SOURCE_H_
#define LOCKSTEP_RUNTIME_SNAPSHOT_SOURCE_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"

namespace lockstep::runtime {

// A Checkpoint is a snapshot that consists of a durable state machine's own storage files.
//
// The other kind of snapshot, an image, is a byte stream that is independent of the storage format. A checkpoint
// works only between state machines with the same storage format, but neither side has to encode or decode it: the
// files are transferred unchanged.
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

// A state's content, piece by piece.
class SnapshotSource {
 public:
  virtual ~SnapshotSource() = default;
  // Looks for the next piece, for one turn of the host's thread. True: it has found nothing yet, and Read would take
  // longer.
  virtual bool Seek() { return false; }
  // Seek has returned true. False: it is to be called again, as often as it takes. True: `found` runs on the host's
  // thread when it is time for that.
  virtual bool Await(std::function<void()> /*found*/) { return false; }
  // The next piece, of about `bytes_wanted` bytes; empty at the end.
  virtual absl::StatusOr<std::string> Read(size_t bytes_wanted) = 0;
  // Not null: the state is these files, which last as long as this object, and there is nothing to Read.
  virtual const Checkpoint* checkpoint() const { return nullptr; }
};

// A snapshot whose content is one text: for state machines with a small state.
class TextSource final : public SnapshotSource {
 public:
  explicit TextSource(std::string text) : text_(std::move(text)) {}
  absl::StatusOr<std::string> Read(size_t bytes_wanted) override {
    std::string piece = text_.substr(at_, bytes_wanted);
    at_ += piece.size();
    return piece;
  }

 private:
  const std::string text_;
  size_t at_ = 0;
};

// All that is left of `source`, in memory.
inline absl::StatusOr<std::string> ReadToEnd(SnapshotSource& source) {
  std::string text;
  while (true) {
    const auto piece = source.Read(1 << 20);
    if (!piece.ok()) return piece.status();
    if (piece->empty()) return text;
    text += *piece;
  }
}

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_SNAPSHOT_SOURCE_H_
