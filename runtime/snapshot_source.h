// SnapshotSource yields the content of a state machine's snapshot.
#ifndef LOCKSTEP_RUNTIME_SNAPSHOT_SOURCE_H_
#define LOCKSTEP_RUNTIME_SNAPSHOT_SOURCE_H_

#include <cstddef>
#include <functional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "runtime/checkpoint.h"

namespace lockstep::runtime {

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
