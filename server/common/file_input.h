// FileInput gives random access to the first `size` bytes of a file.
#ifndef LOCKSTEP_SERVER_COMMON_FILE_INPUT_H_
#define LOCKSTEP_SERVER_COMMON_FILE_INPUT_H_

#include <cstdint>
#include <functional>
#include <span>
#include <string_view>

#include "absl/status/status.h"

namespace lockstep::server {

struct FileInput {
  // Returns an input that reads `bytes`, which must outlive it.
  static FileInput Of(std::string_view bytes) {
    return {bytes.size(), [bytes](uint64_t offset, std::span<char> out) {
              bytes.copy(out.data(), out.size(), offset);
              return absl::OkStatus();
            }};
  }

  uint64_t size = 0;
  // Fills all of `out` from `offset` on. It is never asked for bytes beyond `size`.
  std::function<absl::Status(uint64_t offset, std::span<char> out)> read;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_COMMON_FILE_INPUT_H_
