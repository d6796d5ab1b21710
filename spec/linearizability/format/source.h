// The bytes of one history file, and where in it each byte lies.
//
// Idea: a file is mapped, never copied, so readers work on views of it, unless it must be unpacked (packed_text.h); a
// line number is computed only when a message or a monotone LineCounter asks for it. Contract: views into text() live
// as long as the Source. Left to others: what the bytes mean (edn.h, json.h, jepsen_log.h, protobuf.h).
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_SOURCE_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_SOURCE_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace lockstep::linearizability::format {

class Source {
 public:
  // Opens the file of that name; "-" is standard input.
  // Errors: NotFound, FailedPrecondition for a directory, Internal when it cannot be read, those of packed_text.h; the
  // message names the file.
  static absl::StatusOr<Source> Open(const std::string& name);
  // A source that holds `text`, called `name` in messages.
  static Source FromText(std::string name, std::string text);
  // Returns a source that holds the texts of `files`, which are parts of one run. Its lines are counted through all of
  // them, but its errors name the file. Requires: there is a file.
  static Source Join(const std::vector<Source>& files);

  // Returns one source for each joined file, or else this one. Each has the offsets of the whole, and ends with its
  // file.
  std::vector<Source> Parts() const;
  // Returns the offset of the first character, behind a byte order mark.
  size_t begin() const;
  // Returns "a.json:3" for a line of joined files, and else "line 3".
  std::string LineName(uint32_t line) const;
  bool is_joined() const { return files_ != nullptr; }

  std::string_view text() const { return {data_.get(), size_}; }
  const std::string& name() const { return name_; }

  // A place as people count it: lines and columns from 1, a column being a byte.
  struct Place {
    uint32_t line;
    uint32_t column;
  };
  Place PlaceOf(size_t offset) const;

  // InvalidArgument `name:line:column: message`; in a file that is no text, `name: byte N: message`.
  absl::Status ErrorAt(size_t offset, std::string_view message) const;
  // The same, saying what was expected and what stands there instead.
  absl::Status Expected(size_t offset, std::string_view expected) const;

 private:
  struct File {
    std::string name;
    size_t begin;
    uint32_t lines_before;
  };

  static absl::StatusOr<Source> OpenAsItIs(const std::string& name);
  Source(std::string name, std::shared_ptr<const char> data, size_t size)
      : name_(std::move(name)), data_(std::move(data)), size_(size) {}

  std::string name_;
  std::shared_ptr<const char> data_;  // its deleter unmaps or frees
  size_t size_;
  size_t begin_ = 0;
  std::shared_ptr<const std::vector<File>> files_;
};

// Line numbers for offsets that never decrease. Cost: one pass over the text in all.
class LineCounter {
 public:
  explicit LineCounter(std::string_view text) : text_(text) {}
  // Requires: `offset` is not below an earlier one.
  uint32_t LineOf(size_t offset);

 private:
  std::string_view text_;
  size_t at_ = 0;
  uint32_t line_ = 1;
};

}  // namespace lockstep::linearizability::format

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_SOURCE_H_
