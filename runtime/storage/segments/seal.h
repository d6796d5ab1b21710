// A seal ends each write of a log, and lets recovery tell a torn batch from a damaged one (FORMAT.md).
//
// A power loss leaves each sector of a write either old or new. The seal has the fingerprint of what each sector of its
// batch held before. If the seal is whole and no sector is old, the whole batch was written, so an invalid record in it
// is damage.
#ifndef LOCKSTEP_RUNTIME_STORAGE_SEGMENTS_SEAL_H_
#define LOCKSTEP_RUNTIME_STORAGE_SEGMENTS_SEAL_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "runtime/bytes.h"
#include "runtime/files.h"

namespace lockstep::runtime::segments {

struct SegmentId {
  uint32_t salt = 0;
  uint32_t number = 0;
};

// Holds the fingerprints of a segment's sectors. Those beyond its end are blank.
using Fingerprints = std::vector<uint32_t>;

// Returns how much of a segment must stay free behind a batch of `batch_bytes`, for a mark and the seal.
uint64_t SealRoom(uint64_t batch_bytes);

// Adds the fingerprints of the bytes from `begin` to `end` of `file`. Both are multiples of the block size.
// Errors: DataLoss if two reads differ; those of the disk.
absl::Status Survey(const File& file, const std::string& path, uint64_t begin, uint64_t end, Fingerprints& former);

// A Remainder describes what follows the valid records of a segment.
struct Remainder {
  // Says why no power loss explains it, and is empty if one does.
  std::string damage;
  // An interrupted write was to reach this offset. It is the end of the valid records if there is no sign of one.
  uint64_t torn_end = 0;
};

// Judges a segment whose valid records end at `end`, which is 0 if it has none. `content` has its bytes from offset 0.
Remainder JudgeRemainder(std::string_view content, SegmentId segment, uint64_t end);

// Sealer knows what each sector of the log's current segment holds, and completes the writes to that segment.
class Sealer {
 public:
  // Prepares the recovered segment for writing. It writes `unproven`, which ends at `end`, again, erases the torn write
  // behind it (at least up to `torn_end`), and durably records that everything before `end` is synced.
  // Errors: those of Survey.
  absl::Status Resume(File& file, const std::string& path, SegmentId segment, std::string_view unproven, uint64_t end,
                      uint64_t torn_end);
  // Continues in the segment `number`, which has the content `former`.
  void Begin(uint32_t number, uint64_t file_bytes, Fingerprints former);

  // Completes a write at `offset` that consists of `parts` and then `last`, and whose bytes before `synced` are
  // durable. It appends `last`, zeros and the seal to `parts`. The seal is left out unless SealRoom is free.
  void Seal(uint64_t offset, uint64_t synced, std::vector<SharedBytes>& parts, std::string last);

 private:
  absl::Status Repair(File& file, const std::string& path, std::string_view unproven, uint64_t end, uint64_t torn_end);
  // Returns the end of the write whose records end at `end`, and whose seal has `seal_bytes`.
  uint64_t WriteEnd(uint64_t end, uint64_t seal_bytes) const;
  void SetBlank(uint64_t begin, uint64_t end);

  SegmentId segment_;
  uint64_t file_bytes_ = 0;
  Fingerprints former_;
};

}  // namespace lockstep::runtime::segments

#endif  // LOCKSTEP_RUNTIME_STORAGE_SEGMENTS_SEAL_H_
