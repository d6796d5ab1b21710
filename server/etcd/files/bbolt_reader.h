// BboltReader: what the buckets of a bbolt file hold, in the order of their keys.
//
// It believes nothing: whatever the bytes are, it ends, stays within them, and says at which page they make no sense.
// Only headers have checksums, so that damage to keys and values themselves is for others to find.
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

namespace lockstep::runtime {

// Random access to the first `size` bytes of a file.
struct BboltInput {
  // Returns an input that reads `bytes`, which must outlive it.
  static BboltInput Of(std::string_view bytes);

  uint64_t size = 0;
  // Fills all of `out` from `offset` on. It is never asked for bytes beyond `size`.
  std::function<absl::Status(uint64_t offset, std::span<char> out)> read;
};

class BboltReader {
 public:
  // A node of the tree (a page with its overflow pages) that is larger than this is refused.
  static constexpr uint64_t kNodeBytesMax = 256 << 20;

  // Iterates over one tree. The views that key() and value() return are valid until the next call of Next().
  class Cursor {
   public:
    // Goes to the next entry; false: there is none, or the file is damaged (`status`).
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
    // The bytes that an entry names; false: they are not within its page.
    bool Take(const Place& place, size_t entry, uint64_t offset, uint64_t size, std::string_view& taken);
    void Fail(uint64_t page, const std::string& what);

    const BboltReader* file_;
    std::vector<Place> path_;
    uint64_t entered_ = 0;  // Pages: more than the file has are a circle.
    bool has_key_ = false;
    std::string key_;
    std::string_view value_;
    bool is_bucket_ = false;
    absl::Status status_;
  };

  // IsOne needs at most this many bytes from the beginning of a file.
  static constexpr size_t kProbeBytes = (1 << 20) + 512;
  // Whether `bytes` begin as such a file does.
  static bool IsOne(std::string_view bytes);
  // `bytes` outlive it. Errors: DataLoss.
  static absl::StatusOr<BboltReader> Open(std::string_view bytes) { return Open(BboltInput::Of(bytes)); }
  // Errors: DataLoss; those of the input.
  static absl::StatusOr<BboltReader> Open(BboltInput input);

  // The entries of a bucket; none, if there is no such bucket.
  Cursor Bucket(std::string_view name) const;
  Cursor Buckets() const;

 private:
  BboltReader(BboltInput input, size_t page_bytes) : input_(std::move(input)), page_bytes_(page_bytes) {}
  // Takes the header at page `page`, if it is valid and later than what is known.
  void TakeHeader(std::string_view front, uint64_t page);

  BboltInput input_;
  size_t page_bytes_;
  bool has_header_ = false;
  uint64_t transaction_ = 0;
  uint64_t root_ = 0;
  uint64_t pages_ = 0;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_ETCD_FILES_BBOLT_READER_H_
