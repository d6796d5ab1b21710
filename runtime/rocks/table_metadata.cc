#include "runtime/rocks/table_metadata.h"

#include <string>

#include "base/byte_reader.h"
#include "base/little_endian.h"

namespace lockstep::runtime {
namespace {

constexpr std::string_view kEndOfTable = "\xf7\xcf\xf4\x85\xb7\x41\xe2\x88";
// A compression type and a checksum follow each block.
constexpr uint64_t kBlockTrailerBytes = 5;

// RocksDB parses a table's properties block before it verifies the checksum, and fails an assertion if a damaged bit
// announces a hash index, which that block never has. Returns true if `bytes` are such a block.
bool AreDamagedProperties(std::string_view bytes) {
  // The block begins with three sizes and a key. It ends with its one restart offset, the number of such offsets with
  // the flag of the index, a compression type and a checksum.
  constexpr size_t kSizesBytes = 3;
  constexpr size_t kEndBytes = 13;
  constexpr size_t kBlockBytesMax = 4000;  // A longer read may be read-ahead, which can begin within a user's value.
  if (bytes.size() < kEndBytes || bytes.size() > kBlockBytesMax) return false;
  if (!bytes.substr(kSizesBytes).starts_with("rocksdb.")) return false;
  const std::string_view end = bytes.substr(bytes.size() - kEndBytes);
  // If the block's size is damaged instead, any of its bytes stand in those places. Read-ahead ends with the file.
  return (end[7] & 0x80) != 0 && !end.ends_with(kEndOfTable);
}

// Returns true if `metaindex` lists a block at `offset`, other than a filter. Only the index precedes such a block.
bool ListsBlockAt(std::string_view metaindex, uint64_t offset) {
  ByteReader in(metaindex);
  std::string name;
  // Each entry has three sizes, the part of its name that differs from the previous one, and the block's position.
  while (in.ok()) {
    const uint64_t shared_bytes = in.Varint();
    const uint64_t own_bytes = in.Varint();
    const uint64_t position_bytes = in.Varint();
    name = name.substr(0, shared_bytes).append(in.Bytes(own_bytes));
    ByteReader position(in.Bytes(position_bytes));
    if (name.starts_with("rocksdb.") && position.Varint() == offset && position.ok()) return true;
  }
  return false;
}

}  // namespace

bool TableMetadataCheck::TakeFooter(std::string_view bytes) {
  // A footer has a checksum type, the positions of two blocks, padding, the format and a magic number.
  constexpr size_t kFormatOffset = kTableFooterBytes - kEndOfTable.size() - sizeof(uint32_t);
  constexpr uint32_t kFirstFormatWithChecksum = 6;
  if (bytes.size() != kTableFooterBytes || !bytes.ends_with(kEndOfTable)) return false;
  if (LoadLittle<uint32_t>(bytes.data() + kFormatOffset) >= kFirstFormatWithChecksum) return false;
  ByteReader in(bytes.substr(1));
  metaindex_offset_ = in.Varint();
  in.Varint();  // This is the size of the metaindex.
  const uint64_t index_offset = in.Varint();
  index_end_ = index_offset + in.Varint() + kBlockTrailerBytes;
  return in.ok();
}

rocksdb::IOStatus TableMetadataCheck::OnRead(uint64_t offset, std::string_view bytes) {
  if (AreDamagedProperties(bytes)) return rocksdb::IOStatus::Corruption("the properties of a table are damaged");
  if (stage_ == Stage::kFooter) {
    stage_ = TakeFooter(bytes) ? Stage::kMetaindex : Stage::kDone;
  } else if (stage_ == Stage::kMetaindex) {
    stage_ = Stage::kDone;
    // A damaged footer can name another intact block as the index, which then passes its checksum.
    if (offset == metaindex_offset_ && !ListsBlockAt(bytes, index_end_))
      return rocksdb::IOStatus::Corruption("the footer or the metaindex of a table is damaged");
  }
  return rocksdb::IOStatus::OK();
}

}  // namespace lockstep::runtime
