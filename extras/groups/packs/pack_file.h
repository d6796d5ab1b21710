// These functions and classes do the I/O on a single pack: appending, reading and recovery. All of them block.
#ifndef LOCKSTEP_EXTRAS_GROUPS_PACKS_PACK_FILE_H_
#define LOCKSTEP_EXTRAS_GROUPS_PACKS_PACK_FILE_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "extras/groups/packs/pack_format.h"
#include "runtime/bytes.h"
#include "runtime/files.h"

namespace lockstep::runtime::packs {

// RecordWriter appends one batch of records to a pack. It combines small records into one write, and does not copy
// large ones. After an error it must not be used again.
class RecordWriter {
 public:
  // The first `synced_bytes` of `file` are durable, and the batch is written after them. `synced_bytes` is 0 for a
  // new pack.
  RecordWriter(File& file, PackId id, uint64_t synced_bytes);

  absl::Status Add(const DataReference& reference, std::string_view data);
  // Writes what is still buffered. The caller syncs the file.
  absl::Status Flush();

  uint64_t end() const { return written_ + buffer_.size(); }
  const std::vector<Record>& records() const { return records_; }

 private:
  File& file_;
  const PackId id_;
  const uint32_t synced_bytes_;
  uint64_t written_;
  std::string buffer_;
  std::vector<Record> records_;
};

// Returns a record's data, or DataLoss if it is incomplete or has the wrong checksum. `path` is used in messages.
absl::StatusOr<SharedBytes> ReadRecord(const File& file, const std::string& path, const Record& record);

struct RecoveredPack {
  std::vector<Record> records;  // The records are in ascending order of offset.
  uint64_t file_bytes = 0;
  bool needs_index = false;      // If true, a scan has found all of the pack's records, so an index should be written.
  bool is_accounted_for = true;  // If false, some bytes of the file are not part of a complete record.
  uint64_t written_bytes = 0;
};

// Finds the records of a pack in its index file, and by scanning what the index does not cover. Every record in the
// result that is not marked as torn is durable.
absl::StatusOr<RecoveredPack> RecoverPack(Files& files, const std::string& directory, PackId id);

}  // namespace lockstep::runtime::packs

#endif  // LOCKSTEP_EXTRAS_GROUPS_PACKS_PACK_FILE_H_
