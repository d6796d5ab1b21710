// Stream reads a file from front to back, and decompresses it if necessary.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_FILES_STREAM_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_FILES_STREAM_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "server/common/file_input.h"

namespace lockstep::zookeeper::files {

using server::FileInput;

// A field or transaction of more bytes than this is treated as damage. ZooKeeper's own limit, jute.maxbuffer, is 1 MiB
// by default.
inline constexpr size_t kRecordBytesMax = 64 << 20;

inline constexpr std::string_view kSnapshotMagic = "ZKSN";

// Extends the Adler-32 `checksum` with `bytes`. The checksum of an empty input is 1.
uint32_t ExtendAdler32(uint32_t checksum, std::string_view bytes);

class Stream {
 public:
  class Source;

  // Reads the bytes of `input` as they are.
  static Stream Plain(FileInput input);
  // Recognizes gzip and the stream format of snappy-java by their first bytes. Any other input is read as it is.
  static Stream Decompressing(FileInput input);

  ~Stream();

  // Returns the next `count` bytes, which are valid until the next call. Returns fewer at the end of the file, and
  // after an error. Memory is allocated only for bytes actually read, so `count` may be an untrusted length.
  std::string_view Take(size_t count);

  // Returns the total number of bytes that Take has returned.
  uint64_t offset() const { return offset_; }
  bool is_compressed() const { return is_compressed_; }
  // Returns DataLoss if the compressed data is damaged, or the error of a failed read.
  const absl::Status& status() const { return status_; }

 private:
  Stream(std::unique_ptr<Source> source, bool is_compressed);

  std::unique_ptr<Source> source_;  // The source is null once it has been read to its end.
  const bool is_compressed_;
  std::string buffer_;
  size_t taken_ = 0;  // Take has already returned this many bytes from the front of the buffer.
  uint64_t offset_ = 0;
  absl::Status status_;
};

}  // namespace lockstep::zookeeper::files

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_FILES_STREAM_H_
