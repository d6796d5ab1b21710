// This file encodes and decodes packs and their index files. FORMAT.md is the specification.
#ifndef LOCKSTEP_EXTRAS_GROUPS_PACKS_PACK_FORMAT_H_
#define LOCKSTEP_EXTRAS_GROUPS_PACKS_PACK_FORMAT_H_

#include <compare>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "runtime/data_store.h"

namespace lockstep::runtime::packs {

inline constexpr uint32_t kPackHeaderBytes = 16;
inline constexpr uint32_t kRecordHeaderBytes = 36;
inline constexpr std::string_view kRecordMagic = "LSpr";

// A PackId identifies a pack file. Packs that are written later have higher numbers.
struct PackId {
  uint64_t number = 0;
  uint64_t salt = 0;

  friend auto operator<=>(const PackId&, const PackId&) = default;  // NOLINT(modernize-use-nullptr)
};

// A Record is one stored copy of a log entry's data in a pack file.
struct Record {
  DataReference reference;
  uint32_t offset = 0;  // The record's header starts at this offset.
  bool torn = false;    // Recovery found the header, but not the intact data.

  uint64_t data_offset() const { return uint64_t{offset} + kRecordHeaderBytes; }
  uint64_t end() const { return data_offset() + reference.bytes; }
  friend bool operator==(const Record&, const Record&) = default;
};

// Returns the space that an entry takes in a pack.
inline uint64_t RecordBytes(const DataReference& reference) { return uint64_t{kRecordHeaderBytes} + reference.bytes; }

struct RecordHeader {
  DataReference reference;
  uint32_t synced_bytes = 0;  // This many leading bytes of the pack were durable when the record was written.
};

std::string PackName(PackId id);
std::string IndexName(PackId id);
// The next two functions return nothing unless `name` is a result of PackName or IndexName, respectively.
std::optional<PackId> ParsePackName(std::string_view name);
std::optional<PackId> ParseIndexName(std::string_view name);

std::string EncodePackHeader();
// Returns FailedPrecondition if `bytes` is an intact header of an unknown version. A damaged header is not an error,
// because every record can be verified without it.
absl::Status CheckPackHeader(std::string_view bytes);

// A record header is valid only in the pack and at the offset for which it was encoded.
void AppendRecordHeader(PackId id, uint64_t offset, const RecordHeader& header, std::string& out);
// Returns nothing unless `bytes` starts with a valid header.
std::optional<RecordHeader> DecodeRecordHeader(PackId id, uint64_t offset, std::string_view bytes);

std::string EncodeIndex(PackId id, std::span<const Record> records);
// Returns DataLoss if the file is damaged or belongs to another pack, and FailedPrecondition for an unknown version.
absl::StatusOr<std::vector<Record>> DecodeIndex(PackId id, std::string_view bytes);

}  // namespace lockstep::runtime::packs

#endif  // LOCKSTEP_EXTRAS_GROUPS_PACKS_PACK_FORMAT_H_
