#include "extras/groups/packs/pack_format.h"

#include <charconv>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "base/crc32c.h"
#include "base/little_endian.h"

namespace lockstep::runtime::packs {
namespace {

constexpr std::string_view kPackMagic = "LSTPPACK";
constexpr std::string_view kIndexMagic = "LSTPPIDX";
constexpr uint32_t kVersion = 1;

constexpr size_t kPrefixBytes = 12;  // The magic number and the version take this many bytes.
constexpr size_t kChecksumBytes = 4;
constexpr size_t kReferenceBytes = 24;
constexpr size_t kIndexRowBytes = kReferenceBytes + 5;
constexpr size_t kHexDigits = 16;

std::string Stem(PackId id) { return absl::StrFormat("%016x-%016x", id.number, id.salt); }

std::optional<PackId> ParseName(std::string_view name, std::string_view extension) {
  if (name.size() != 2 * kHexDigits + 1 + extension.size()) return std::nullopt;
  PackId id;
  const char* const salt = name.data() + kHexDigits + 1;
  std::from_chars(name.data(), name.data() + kHexDigits, id.number, 16);
  std::from_chars(salt, salt + kHexDigits, id.salt, 16);
  if (name != absl::StrCat(Stem(id), std::string(extension))) return std::nullopt;
  return id;
}

// Returns a checksum that covers `bytes`, the pack's id and the offset.
uint32_t ChecksumAt(PackId id, uint64_t offset, std::string_view bytes) {
  char place[24];
  StoreLittle(place, id.number);
  StoreLittle(place + 8, id.salt);
  StoreLittle(place + 16, offset);
  return ExtendCrc32c(Crc32c({place, sizeof place}), bytes);
}

void AppendReference(const DataReference& reference, std::string& out) {
  AppendLittle<uint64_t>(out, reference.position.index);
  AppendLittle<uint64_t>(out, reference.position.term);
  AppendLittle(out, reference.bytes);
  AppendLittle(out, reference.crc32c);
}

DataReference LoadReference(const char* from) {
  return {{LoadLittle<uint64_t>(from), LoadLittle<uint64_t>(from + 8)},
          LoadLittle<uint32_t>(from + 16),
          LoadLittle<uint32_t>(from + 20)};
}

absl::Status CheckVersion(std::string_view prefix) {
  const auto version = LoadLittle<uint32_t>(prefix.data() + kPackMagic.size());
  if (version == kVersion) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat("the file has format version ", version,
                                                    ", but this program reads ", "version ", kVersion,
                                                    "; start the release that wrote it"));
}

}  // namespace

std::string PackName(PackId id) { return Stem(id) + ".pack"; }
std::string IndexName(PackId id) { return Stem(id) + ".index"; }
std::optional<PackId> ParsePackName(std::string_view name) { return ParseName(name, ".pack"); }
std::optional<PackId> ParseIndexName(std::string_view name) { return ParseName(name, ".index"); }

std::string EncodePackHeader() {
  std::string out(kPackMagic);
  AppendLittle(out, kVersion);
  AppendLittle(out, Crc32c(out));
  return out;
}

absl::Status CheckPackHeader(std::string_view bytes) {
  const bool intact = bytes.size() >= kPackHeaderBytes && bytes.starts_with(kPackMagic) &&
                      LoadLittle<uint32_t>(bytes.data() + kPrefixBytes) == Crc32c(bytes.substr(0, kPrefixBytes));
  return intact ? CheckVersion(bytes) : absl::OkStatus();
}

void AppendRecordHeader(PackId id, uint64_t offset, const RecordHeader& header, std::string& out) {
  const size_t start = out.size();
  out += kRecordMagic;
  AppendReference(header.reference, out);
  AppendLittle(out, header.synced_bytes);
  AppendLittle(out, ChecksumAt(id, offset, std::string_view(out).substr(start)));
}

std::optional<RecordHeader> DecodeRecordHeader(PackId id, uint64_t offset, std::string_view bytes) {
  constexpr size_t kSummedBytes = kRecordHeaderBytes - kChecksumBytes;
  if (bytes.size() < kRecordHeaderBytes || !bytes.starts_with(kRecordMagic)) return std::nullopt;
  if (LoadLittle<uint32_t>(bytes.data() + kSummedBytes) != ChecksumAt(id, offset, bytes.substr(0, kSummedBytes))) {
    return std::nullopt;
  }
  const char* const fields = bytes.data() + kRecordMagic.size();
  return RecordHeader{LoadReference(fields), LoadLittle<uint32_t>(fields + kReferenceBytes)};
}

std::string EncodeIndex(PackId id, std::span<const Record> records) {
  std::string out(kIndexMagic);
  out.reserve(kPrefixBytes + records.size() * kIndexRowBytes + kChecksumBytes);
  AppendLittle(out, kVersion);
  for (const Record& record : records) {
    AppendReference(record.reference, out);
    AppendLittle(out, record.offset);
    out.push_back(record.torn ? '\1' : '\0');
  }
  AppendLittle(out, ChecksumAt(id, 0, out));
  return out;
}

absl::StatusOr<std::vector<Record>> DecodeIndex(PackId id, std::string_view bytes) {
  if (bytes.size() < kPrefixBytes + kChecksumBytes || !bytes.starts_with(kIndexMagic)) {
    return absl::DataLossError("the file is not an index");
  }
  const std::string_view summed = bytes.substr(0, bytes.size() - kChecksumBytes);
  if (LoadLittle<uint32_t>(bytes.data() + summed.size()) != ChecksumAt(id, 0, summed)) {
    return absl::DataLossError("the index has a wrong checksum");
  }
  if (absl::Status status = CheckVersion(bytes); !status.ok()) return status;
  std::string_view rows = summed.substr(kPrefixBytes);
  if (rows.size() % kIndexRowBytes != 0) return absl::DataLossError("the index ends within a row");
  std::vector<Record> records;
  records.reserve(rows.size() / kIndexRowBytes);
  for (; !rows.empty(); rows.remove_prefix(kIndexRowBytes)) {
    records.push_back({LoadReference(rows.data()), LoadLittle<uint32_t>(rows.data() + kReferenceBytes),
                       rows[kIndexRowBytes - 1] != '\0'});
  }
  return records;
}

}  // namespace lockstep::runtime::packs
