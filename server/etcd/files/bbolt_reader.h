// BboltReader reads the entries of the buckets in a bbolt file, in key order.
//
// The input is untrusted. For any input, the reader terminates, stays within bounds, and reports the page at which the
// structure is invalid. Only the headers have checksums, so the reader cannot detect damage within keys and values.
//
// The reader loads pages on demand. A cursor keeps only the pages between the root and its current leaf in memory.
#ifndef LOCKSTEP_SERVER_ETCD_FILES_BBOLT_READER_H_
#define LOCKSTEP_SERVER_ETCD_FILES_BBOLT_READER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/common/file_input.h"

namespace lockstep::server {

using BboltInput = FileInput;

class BboltReader {
 public:
  // The reader refuses a B+tree node (a page with its overflow pages) of more than this many bytes.
  static constexpr uint64_t kNodeBytesMax = 256 << 20;

  // Iterates over one tree. The views that key() and value() return are valid until the next call of Next().
  class Cursor {
   public:
    // Advances to the next entry. Returns false at the end, or on an error (see status()).
    bool Next();
    std::string_view key() const { return key_; }
    std::string_view value() const { return value_; }
    bool is_bucket() const { return is_bucket_; }
    // Returns DataLoss if the file is damaged, or the error of a failed read.
    const absl::Status& status() const { return status_; }

   private:
    friend class BboltReader;
    struct Place {
      uint64_t page = 0;
      std::string bytes;
      bool is_leaf = false;
      size_t entries = 0;
      size_t next = 0;
    };

    explicit Cursor(const BboltReader& file) : file_(&file) {}
    void Enter(uint64_t page);
    void EnterBytes(uint64_t page, std::string bytes);
    bool Read(uint64_t offset, std::span<char> out);
    // Sets `taken` to the `size` bytes that start `offset` bytes after entry number `entry` of a page. Returns false if
    // they extend beyond the page.
    bool Take(const Place& place, size_t entry, uint64_t offset, uint64_t size, std::string_view& taken);
    void Fail(uint64_t page, const std::string& what);

    const BboltReader* file_;
    std::vector<Place> path_;
    // Counts the pages that the cursor has visited. If this exceeds the file's page count, the tree has a cycle.
    uint64_t entered_ = 0;
    bool has_key_ = false;
    std::string key_;
    std::string_view value_;
    bool is_bucket_ = false;
    absl::Status status_;
  };

  // IsOne needs at most this many bytes from the beginning of a file to recognize it as a bbolt file.
  static constexpr size_t kProbeBytes = (1 << 20) + 512;
  // Returns true if `bytes` begin like a bbolt file.
  static bool IsOne(std::string_view bytes);
  // Opens a file that is in memory. `bytes` must outlive the reader. Errors: DataLoss.
  static absl::StatusOr<BboltReader> Open(std::string_view bytes) { return Open(FileInput::Of(bytes)); }
  // Opens the file that `input` reads. Errors: DataLoss; any error from reading `input`.
  static absl::StatusOr<BboltReader> Open(FileInput input);

  // Returns a cursor over the entries of a bucket. The cursor is empty if the bucket does not exist.
  Cursor Bucket(std::string_view name) const;
  Cursor Buckets() const;

 private:
  BboltReader(FileInput input, size_t page_bytes) : input_(std::move(input)), page_bytes_(page_bytes) {}
  // Uses the meta page `page` (0 or 1) if it is valid and not older than the meta page that is already in use.
  void TakeHeader(std::string_view front, uint64_t page);

  FileInput input_;
  size_t page_bytes_;
  bool has_header_ = false;
  uint64_t transaction_ = 0;
  uint64_t root_ = 0;
  uint64_t pages_ = 0;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_FILES_BBOLT_READER_H_
