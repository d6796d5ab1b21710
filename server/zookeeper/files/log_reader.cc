#include "server/zookeeper/files/log_reader.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "kvsm/znodes/jute.h"

namespace lockstep::zookeeper::files {
namespace {

// A log starts with the magic and format version 2. The database id follows, which ZooKeeper does not use.
constexpr std::string_view kLogSignature("ZKLG\0\0\0\2", 8);
constexpr std::string_view kLogMagic = kLogSignature.substr(0, 4);
constexpr size_t kLogHeaderBytes = 16;
constexpr size_t kFrameBytes = 12;
constexpr char kEndOfRecord = 'B';
// ContainsRecord verifies the checksums of at most this many apparent records, which bounds its running time.
constexpr int kRecordCandidatesMax = 64;

struct Frame {
  bool is_plausible() const { return checksum <= UINT32_MAX && length <= kRecordBytesMax; }

  uint64_t checksum = 0;
  size_t length = 0;
};

Frame ParseFrame(std::string_view bytes) {
  znodes::JuteReader in(bytes);
  return {static_cast<uint64_t>(in.Long()), static_cast<uint32_t>(in.Int())};
}

bool IsZero(std::string_view bytes) { return bytes.find_first_not_of('\0') == std::string_view::npos; }

// Consumes `stream`, and returns true if it held only zeros.
bool EndsWithZeros(Stream& stream) {
  while (true) {
    const std::string_view piece = stream.Take(1 << 16);
    if (piece.empty() || !IsZero(piece)) return piece.empty();
  }
}

// Distinguishes a damaged record header from a torn write. `body` holds the bytes after a header with `checksum`, and
// appears to be one incomplete transaction. Returns true if a complete record ends inside `body`, either this header's
// record or a later one. In that case the header is damaged.
bool ContainsRecord(std::string_view body, uint64_t checksum) {
  uint32_t prefix_checksum = 1;
  int candidates = 0;
  for (size_t summed = 0, end = body.find(kEndOfRecord); end != std::string_view::npos;
       summed = end, end = body.find(kEndOfRecord, end + 1)) {
    prefix_checksum = ExtendAdler32(prefix_checksum, body.substr(summed, end - summed));
    if (prefix_checksum == checksum) return true;
    const std::string_view rest = body.substr(end + 1);
    const Frame next = ParseFrame(rest);
    if (!next.is_plausible() || next.length == 0 || kFrameBytes + next.length >= rest.size()) continue;
    if (rest[kFrameBytes + next.length] != kEndOfRecord) continue;
    if (++candidates > kRecordCandidatesMax) return true;
    if (ExtendAdler32(1, rest.substr(kFrameBytes, next.length)) == next.checksum) return true;
  }
  return false;
}

// Reads the records of a log file. Sets `offset` to the start of each record before it reads that record.
absl::StatusOr<LogEnd> ReadRecords(Stream& stream, uint64_t& offset, bool& has_unknown_version,
                                   absl::FunctionRef<absl::Status(const Transaction&)> visit) {
  const std::string_view header = stream.Take(kLogHeaderBytes);
  if (!header.starts_with(kLogMagic)) {
    // The server may have been killed before it wrote all of the header.
    const std::string_view written = header.substr(0, header.find_last_not_of('\0') + 1);
    if (kLogSignature.starts_with(written) && EndsWithZeros(stream)) return LogEnd{0};
    return absl::DataLossError("this is not a transaction log of ZooKeeper");
  }
  has_unknown_version = !header.starts_with(kLogSignature);
  while (true) {
    offset = stream.offset();
    const std::string_view frame_bytes = stream.Take(kFrameBytes);
    const bool is_blank = IsZero(frame_bytes);
    const Frame frame = ParseFrame(frame_bytes);
    if (frame.length > kRecordBytesMax) return absl::DataLossError("the header of a record is damaged");

    const std::string_view body = stream.Take(frame.length + 1);
    const char last_byte = body.size() > frame.length ? body.back() : '\0';
    if (frame.length == 0 || last_byte != kEndOfRecord) {
      if (last_byte != '\0' || !frame.is_plausible() || ContainsRecord(body, frame.checksum) ||
          !EndsWithZeros(stream)) {
        return LogEnd{.damage = absl::DataLossError("a record is damaged, so the rest of this file cannot be read")};
      }
      return is_blank ? LogEnd{} : LogEnd{offset};
    }
    const std::string_view bytes = body.substr(0, frame.length);
    if (ExtendAdler32(1, bytes) != frame.checksum) {
      return absl::DataLossError("a record does not match its checksum");
    }
    const auto transaction = DecodeTransaction(bytes);
    if (!transaction.ok()) return transaction.status();
    if (absl::Status status = visit(*transaction); !status.ok()) return status;
  }
}

}  // namespace

absl::StatusOr<LogEnd> ReadLog(const std::string& path, FileInput input,
                               absl::FunctionRef<absl::Status(const Transaction&)> visit) {
  Stream stream = Stream::Plain(std::move(input));
  uint64_t offset = 0;
  bool has_unknown_version = false;
  auto end = ReadRecords(stream, offset, has_unknown_version, visit);
  // Check for a read error first, because ReadRecords cannot distinguish one from the end of the file.
  if (!stream.status().ok()) return stream.status();
  const auto locate = [&](const absl::Status& status) {
    return absl::Status(status.code(), absl::StrCat(path, ", offset ", offset, ": ", status.message()));
  };
  if (!end.ok()) return locate(end.status());
  if (!end->damage.ok()) end->damage = locate(end->damage);
  end->has_unknown_version = has_unknown_version && offset > kLogHeaderBytes;
  return end;
}

}  // namespace lockstep::zookeeper::files
