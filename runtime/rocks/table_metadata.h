// TableMetadataCheck finds damage in the parts of a table file that RocksDB 7.8 uses without having verified them.
#ifndef LOCKSTEP_RUNTIME_ROCKS_TABLE_METADATA_H_
#define LOCKSTEP_RUNTIME_ROCKS_TABLE_METADATA_H_

#include <rocksdb/io_status.h>

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace lockstep::runtime {

inline constexpr size_t kTableFooterBytes = 53;

// One object sees all reads of one open file. RocksDB reads the footer and the metaindex block first, on one thread.
// After those two reads, the object no longer changes, and is thread-safe.
class TableMetadataCheck {
 public:
  // Returns Corruption if `bytes`, which were read at `offset`, would make RocksDB abort or misread the table.
  rocksdb::IOStatus OnRead(uint64_t offset, std::string_view bytes);

 private:
  enum class Stage : uint8_t { kFooter, kMetaindex, kDone };

  // Returns false if `bytes` are no footer, or one that has a checksum.
  bool TakeFooter(std::string_view bytes);

  Stage stage_ = Stage::kFooter;
  uint64_t metaindex_offset_ = 0;
  uint64_t index_end_ = 0;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_ROCKS_TABLE_METADATA_H_
