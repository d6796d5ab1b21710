#include "runtime/rocks/manifest_tail.h"

#include <algorithm>
#include <bit>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "base/crc32c.h"
#include "base/little_endian.h"

namespace lockstep::runtime {
namespace {

// Returns true if a sector that overlaps [begin, end) has only zeros from `begin` on.
bool HasBlankSector(std::string_view file, size_t begin, size_t end) {
  constexpr size_t kSector = 512;
  for (size_t at = begin; at < std::min(end, file.size()); at += kSector - at % kSector) {
    if (file.substr(at, kSector - at % kSector).find_first_not_of('\0') == std::string_view::npos) return true;
  }
  return false;
}

// Returns the size of `block` without its torn records. A record has a masked checksum, a length, a type and its data.
size_t FindTornTail(std::string_view block) {
  constexpr size_t kHeader = 7;
  constexpr uint32_t kMask = 0xa282ead8;
  for (size_t at = 0; at + kHeader <= block.size();) {
    const size_t length = LoadLittle<uint16_t>(&block[at + 4]);
    const uint32_t checksum = std::rotr(Crc32c(block.substr(at + kHeader - 1, 1 + length)), 15) + kMask;
    if (checksum != LoadLittle<uint32_t>(&block[at]))
      return HasBlankSector(block, at, at + kHeader + length) ? at : block.size();
    at += kHeader + length;
  }
  return block.size();
}

class ManifestFile final : public rocksdb::FSSequentialFile {
 public:
  explicit ManifestFile(std::unique_ptr<FSSequentialFile> base) : base_(std::move(base)) {}

  rocksdb::IOStatus Read(size_t size, const rocksdb::IOOptions& options, rocksdb::Slice* result, char* scratch,
                         rocksdb::IODebugContext* debug) override {
    constexpr size_t kBlock = 32 << 10;  // No record spans two blocks.
    while (!is_at_end_ && unread_.size() < size) {
      std::string buffer(kBlock, '\0');
      rocksdb::Slice block;
      if (auto status = base_->Read(kBlock, options, &block, buffer.data(), debug); !status.ok()) return status;
      const size_t intact = FindTornTail({block.data(), block.size()});
      unread_.append(block.data(), intact);
      is_at_end_ = intact < kBlock;
    }
    *result = rocksdb::Slice(scratch, unread_.copy(scratch, size));
    unread_.erase(0, size);
    return rocksdb::IOStatus::OK();
  }
  rocksdb::IOStatus Skip(uint64_t) override { return rocksdb::IOStatus::NotSupported("skipping within a MANIFEST"); }

 private:
  const std::unique_ptr<FSSequentialFile> base_;
  std::string unread_;
  bool is_at_end_ = false;
};

}  // namespace

std::unique_ptr<rocksdb::FSSequentialFile> HideTornTail(std::unique_ptr<rocksdb::FSSequentialFile> manifest) {
  return std::make_unique<ManifestFile>(std::move(manifest));
}

}  // namespace lockstep::runtime
