#include "extras/groups/shared_log/format.h"

#include <charconv>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "base/little_endian.h"
#include "runtime/codec/configuration_codec.h"

namespace lockstep::runtime::shared_log {
namespace {

constexpr std::string_view kMagic = "LKSTPSHL";
constexpr uint32_t kVersion = 1;
// Payloads of at least this size are written straight from their own buffers. Smaller ones are copied.
constexpr size_t kOwnPartBytes = 4096;

uint64_t PackNode(NodeId node) { return uint64_t{node.incarnation} << 32 | node.number; }
NodeId UnpackNode(uint64_t packed) { return {static_cast<uint32_t>(packed), static_cast<uint32_t>(packed >> 32)}; }

bool NamesNode(Op op) { return op == Op::kReplica || op == Op::kVote; }

// The checksum covers the log's salt and the frame's address. A frame left over in a reused file, or bytes in a
// payload that look like a frame, therefore fail the check.
uint32_t FrameHeaderCrc(const char* header, uint32_t salt, LogAddress address) {
  char seed[8];
  StoreLittle(seed, address.number());
  return ExtendCrc32c(ExtendCrc32c(salt, {seed, sizeof seed}), {header + 4, kFrameHeaderBytes - 4});
}

// Encodes the fixed-size head of `record` at `head`, which the caller has zeroed.
void StoreHead(char* head, const GroupRecord& record) {
  head[0] = static_cast<char>(record.op);
  head[1] = record.op == Op::kReplica ? static_cast<char>(record.state) : static_cast<char>(record.kind);
  StoreLittle(head + 4, record.size);
  StoreLittle(head + 8, static_cast<uint32_t>(record.payload.bytes.size()));
  StoreLittle(head + 12, record.payload.crc32c);
  StoreLittle(head + 16, record.group);
  StoreLittle(head + 24, NamesNode(record.op) ? PackNode(record.node) : record.position.index);
  StoreLittle(head + 32, record.position.term);
}

// Decodes all fields of a record except its payload bytes. Returns false if `head` is not a valid record header.
bool LoadHead(const char* head, GroupRecord& record) {
  const auto variant = static_cast<uint8_t>(head[1]);
  record.op = static_cast<Op>(head[0]);
  record.size = LoadLittle<uint32_t>(head + 4);
  record.payload.crc32c = LoadLittle<uint32_t>(head + 12);
  record.group = LoadLittle<uint64_t>(head + 16);
  if (NamesNode(record.op)) {
    record.node = UnpackNode(LoadLittle<uint64_t>(head + 24));
  } else {
    record.position.index = LoadLittle<uint64_t>(head + 24);
  }
  record.position.term = LoadLittle<uint64_t>(head + 32);
  if (record.op < Op::kReplica || record.op > Op::kMetadata || LoadLittle<uint16_t>(head + 2) != 0) return false;
  if (record.op == Op::kReplica) {
    record.state = static_cast<LoggedGroup::State>(variant);
    return record.state >= LoggedGroup::State::kLive && record.state <= LoggedGroup::State::kDestroyed;
  }
  record.kind = static_cast<EntryKind>(variant);
  return record.kind <= EntryKind::kConfiguration;
}

}  // namespace

std::string FilePath(const std::string& directory, std::string_view prefix, uint32_t number) {
  return absl::StrCat(directory, "/", std::string(prefix), absl::Hex(number, absl::kZeroPad8));
}

SegmentPaths PathsIn(const std::string& directory) {
  return {directory, [](const std::string& in, uint32_t number) { return FilePath(in, kSegmentPrefix, number); },
          [](const std::string& in, uint32_t number) { return FilePath(in, kSparePrefix, number); }};
}

std::optional<uint32_t> NumberInFileName(std::string_view name, std::string_view prefix) {
  if (!name.starts_with(prefix)) return std::nullopt;
  name.remove_prefix(prefix.size());
  uint32_t number = 0;
  const auto [end, error] = std::from_chars(name.data(), name.data() + name.size(), number, 16);
  if (name.size() != 8 || error != std::errc() || end != name.data() + name.size()) return std::nullopt;
  return number;
}

std::string EncodeFileHeader(const FileHeader& header) {
  std::string bytes(kMagic);
  AppendLittle(bytes, kVersion);
  AppendLittle(bytes, header.salt);
  AppendLittle(bytes, uint64_t{header.segment});
  AppendLittle(bytes, header.cluster);
  AppendLittle(bytes, PackNode(header.process));
  AppendLittle(bytes, header.file_bytes);
  bytes.resize(kFileHeaderBytes - 4, '\0');
  AppendLittle(bytes, Crc32c(bytes));
  return bytes;
}

absl::StatusOr<FileHeader> DecodeFileHeader(std::string_view bytes) {
  if (bytes.size() < kFileHeaderBytes || !bytes.starts_with(kMagic) ||
      Crc32c(bytes.substr(0, kFileHeaderBytes - 4)) != LoadLittle<uint32_t>(&bytes[kFileHeaderBytes - 4])) {
    return absl::DataLossError("the segment has no valid header");
  }
  if (const auto version = LoadLittle<uint32_t>(&bytes[8]); version != kVersion) {
    return absl::FailedPreconditionError(absl::StrCat("the format version is ", version, ", but this program reads ",
                                                      kVersion, ": use the program that wrote it"));
  }
  return FileHeader{.salt = LoadLittle<uint32_t>(&bytes[12]),
                    .segment = LoadLittle<uint32_t>(&bytes[16]),
                    .cluster = LoadLittle<uint64_t>(&bytes[24]),
                    .process = UnpackNode(LoadLittle<uint64_t>(&bytes[32])),
                    .file_bytes = LoadLittle<uint64_t>(&bytes[40])};
}

GroupRecord MakeReplicaRecord(uint64_t group, LoggedGroup::State state, NodeId replica) {
  return {.op = Op::kReplica, .state = state, .group = group, .node = replica};
}

GroupRecord MakeBaseRecord(Op op, uint64_t group, LogPosition base, const ConfigurationEntry& configuration) {
  return {.op = op,
          .group = group,
          .position = base,
          .payload = MakePayload(SharedBytes(EncodeConfiguration(configuration)))};
}

GroupRecord MakeMetadataRecord(uint64_t group, std::string_view key, std::string_view value) {
  return {.op = Op::kMetadata,
          .size = static_cast<uint32_t>(key.size()),
          .group = group,
          .payload = MakePayload(SharedBytes(std::string(key).append(value)))};
}

void EncodeFrame(uint32_t salt, LogAddress address, std::span<const GroupRecord> records, FrameHeader& header,
                 GatheredBytes& out) {
  uint64_t record_bytes = 0;
  uint64_t copied_bytes = FirstPayloadOffset(records.size());
  for (const GroupRecord& record : records) {
    record_bytes += record.encoded_bytes();
    if (record.payload.bytes.size() < kOwnPartBytes) copied_bytes += record.payload.bytes.size();
  }
  const size_t begin = out.last.size();
  // Reserve two extra blocks, because the writer later adds zeros and the seal.
  out.last.reserve(begin + copied_bytes + (records.empty() ? 0 : 2 * kBlockBytes));
  out.last.resize(begin + FirstPayloadOffset(records.size()), '\0');
  char* const at = &out.last[begin];
  for (size_t i = 0; i < records.size(); ++i) StoreHead(at + FirstPayloadOffset(i), records[i]);

  header.records = static_cast<uint32_t>(records.size());
  header.heads_crc = Crc32c({at + kFrameHeaderBytes, records.size() * kRecordHeadBytes});
  header.bytes = static_cast<uint32_t>(FrameBytes(record_bytes));
  StoreLittle(at + 4, header.previous_crc);
  StoreLittle(at + 8, address.segment);
  StoreLittle(at + 12, header.bytes);
  StoreLittle(at + 16, header.records);
  StoreLittle(at + 20, header.heads_crc);
  StoreLittle(at + 24, header.synced.number());
  StoreLittle(at + 32, header.first_segment);
  StoreLittle(at + 36, header.last_segment);
  header.crc = FrameHeaderCrc(at, salt, address);
  StoreLittle(at, header.crc);

  for (const GroupRecord& record : records) {
    const SharedBytes& payload = record.payload.bytes;
    if (payload.size() < kOwnPartBytes) {
      out.last += payload.view();
      continue;
    }
    if (!out.last.empty()) out.parts.emplace_back(std::exchange(out.last, {}));
    out.parts.push_back(payload);
  }
  out.last.append(RoundUp8(record_bytes) - record_bytes, '\0');
}

std::optional<FrameHeader> DecodeFrameHeader(std::string_view segment, uint32_t salt, LogAddress address) {
  if (address.offset + kFrameHeaderBytes > segment.size()) return std::nullopt;
  const char* const at = &segment[address.offset];
  if (LoadLittle<uint32_t>(at + 8) != address.segment) return std::nullopt;
  if (LoadLittle<uint32_t>(at) != FrameHeaderCrc(at, salt, address)) return std::nullopt;
  return FrameHeader{.previous_crc = LoadLittle<uint32_t>(at + 4),
                     .synced = LogAddress::FromNumber(LoadLittle<uint64_t>(at + 24)),
                     .first_segment = LoadLittle<uint32_t>(at + 32),
                     .last_segment = LoadLittle<uint32_t>(at + 36),
                     .crc = LoadLittle<uint32_t>(at),
                     .records = LoadLittle<uint32_t>(at + 16),
                     .heads_crc = LoadLittle<uint32_t>(at + 20),
                     .bytes = LoadLittle<uint32_t>(at + 12)};
}

absl::StatusOr<std::vector<GroupRecord>> DecodeFrameRecords(const SharedBytes& segment, uint64_t offset,
                                                            const FrameHeader& header) {
  uint64_t used = FirstPayloadOffset(header.records);
  if (used > header.bytes) return absl::InvalidArgumentError("the frame is too small for its records");
  if (offset + header.bytes > segment.size()) return absl::DataLossError("the frame is incomplete");
  const char* const frame = segment.data() + offset;
  if (Crc32c({frame + kFrameHeaderBytes, used - kFrameHeaderBytes}) != header.heads_crc) {
    return absl::DataLossError("the frame's records do not match their checksum");
  }
  std::vector<GroupRecord> records(header.records);
  for (size_t i = 0; i < records.size(); ++i) {
    GroupRecord& record = records[i];
    const char* const head = frame + FirstPayloadOffset(i);
    const auto payload_bytes = LoadLittle<uint32_t>(head + 8);
    if (!LoadHead(head, record) || used + payload_bytes > header.bytes) {
      return absl::InvalidArgumentError(absl::StrCat("record ", i, " of the frame is malformed"));
    }
    // Do not verify an empty payload. If an entry's command is stored outside the log, in the DataStore, its record
    // has no payload but still carries the checksum of that command.
    if (payload_bytes == 0) continue;
    record.payload.bytes = segment.Part(offset + used, payload_bytes);
    used += payload_bytes;
    if (!record.payload.intact()) {
      return absl::DataLossError(absl::StrCat("a payload of group ", record.group, " does not match its checksum"));
    }
  }
  if (RoundUp8(used) != header.bytes) return absl::InvalidArgumentError("the frame is larger than its records");
  return records;
}

}  // namespace lockstep::runtime::shared_log
