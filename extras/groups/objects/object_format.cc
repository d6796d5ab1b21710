#include "extras/groups/objects/object_format.h"

#include <array>

#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "extras/groups/objects/fields.h"

namespace lockstep::runtime::objects {
namespace {

// Every request begins with this magic number and format version.
constexpr std::string_view kRequestMagic = "ob\x01";

// Multiplies two polynomials modulo the CRC polynomial. The coefficient of x^0 is the highest bit.
constexpr uint32_t MultiplyPolynomials(uint32_t a, uint32_t b) {
  constexpr uint32_t kPolynomial = 0x82F63B78;
  uint32_t product = 0;
  // The loop uses bit masks instead of branches, which the CPU could not predict.
  for (; a != 0; a <<= 1) {
    product ^= b & (0 - (a >> 31));
    b = (b >> 1) ^ (kPolynomial & (0 - (b & 1)));
  }
  return product;
}

// Element [i][n] is x^(8 * n * 128^i), which shifts a checksum by n * 128^i bytes.
constexpr std::array<std::array<uint32_t, 128>, 10> kByteShifts = [] {
  std::array<std::array<uint32_t, 128>, 10> shifts{};
  uint32_t unit = uint32_t{1} << (31 - 8);
  for (auto& row : shifts) {
    row[0] = uint32_t{1} << 31;
    for (size_t n = 1; n < row.size(); ++n) row[n] = MultiplyPolynomials(row[n - 1], unit);
    unit = MultiplyPolynomials(row.back(), unit);
  }
  return shifts;
}();

std::string EncodeRequest(const ObjectRequest& request) {
  constexpr size_t kFixedBytesMax = 48;
  std::string encoded;
  encoded.reserve(kFixedBytesMax + request.key.size() + request.bytes.size());
  encoded += kRequestMagic;
  encoded += static_cast<char>(request.kind);
  AppendVarint(encoded, request.id);
  AppendVarint(encoded, request.offset);
  AppendVarint(encoded, request.length);
  AppendLittle(encoded, request.crc32c);
  AppendText(encoded, request.key);
  encoded += request.bytes;
  return encoded;
}

absl::Status CheckRange(const char* what, uint64_t value, uint64_t least, uint64_t most) {
  if (value >= least && value <= most) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(what, " is ", value, ", but must be from ", least, " to ", most));
}

absl::Status CheckLimits(const ObjectRequest& request) {
  size_t key_min = 1;
  size_t key_max = kKeyBytesMax;
  size_t bytes_min = 0;
  size_t bytes_max = 0;
  absl::Status status;
  switch (request.kind) {
    case RequestKind::kChunk:
      key_min = key_max = 0;
      bytes_min = 1;
      bytes_max = kChunkBytesMax;
      status = CheckRange("the chunk's offset", request.offset, 0, uint64_t{kChunkBytesMax} * kChunksPerObjectMax);
      break;
    case RequestKind::kPut:
      bytes_max = kChunkBytesMax;
      break;
    case RequestKind::kAbort:
    case RequestKind::kExpire:
    case RequestKind::kDiskFull:
      key_min = key_max = 0;
      break;
    case RequestKind::kRead:
      status = CheckRange("the length to read", request.length, 0, kReadBytesMax);
      break;
    case RequestKind::kList:
      key_min = 0;
      bytes_max = kKeyBytesMax;
      status = CheckRange("the number of objects to list", request.length, 1, kListObjectsMax);
      break;
    case RequestKind::kCommit:
    case RequestKind::kDelete:
    case RequestKind::kStat:
      break;
    default:
      return absl::InvalidArgumentError(absl::StrCat("unknown kind of request ", static_cast<int>(request.kind)));
  }
  status.Update(CheckRange("the size of the key", request.key.size(), key_min, key_max));
  status.Update(CheckRange("the size of the data", request.bytes.size(), bytes_min, bytes_max));
  return status;
}

void AppendInfo(std::string& to, const ObjectInfo& object) {
  AppendText(to, object.key);
  AppendVarint(to, object.version);
  AppendVarint(to, object.length);
  AppendLittle(to, object.crc32c);
}

ObjectInfo TakeInfo(FieldReader& reader) {
  // The fields are read in the right order, because C++ evaluates a braced list from left to right.
  return {std::string(reader.Text()), reader.Number(), reader.Number(), reader.Checksum()};
}

absl::Status MalformedReply() { return absl::DataLossError("the reply is not that of an object group"); }

absl::Status TakeStatus(FieldReader& reader) {
  const uint64_t code = reader.Number();
  if (!reader.ok() || code > static_cast<uint64_t>(absl::StatusCode::kUnauthenticated)) return MalformedReply();
  if (code == 0) return absl::OkStatus();
  return {static_cast<absl::StatusCode>(code), std::string(reader.Rest())};
}

}  // namespace

uint32_t CombineCrc32c(uint32_t first, uint32_t second, uint64_t second_bytes) {
  for (size_t i = 0; second_bytes != 0 && first != 0; ++i, second_bytes /= 128) {
    first = MultiplyPolynomials(kByteShifts[i][second_bytes % 128], first);
  }
  return first ^ second;
}

std::string EncodeChunk(UploadId upload, uint64_t offset, uint32_t crc32c, std::string_view bytes) {
  return EncodeRequest({.kind = RequestKind::kChunk, .id = upload, .offset = offset, .crc32c = crc32c, .bytes = bytes});
}

std::string EncodeCommit(UploadId upload, std::string_view key, uint64_t length, uint32_t crc32c) {
  return EncodeRequest({.kind = RequestKind::kCommit, .id = upload, .length = length, .crc32c = crc32c, .key = key});
}

std::string EncodePut(std::string_view key, uint32_t crc32c, std::string_view bytes) {
  return EncodeRequest({.kind = RequestKind::kPut, .crc32c = crc32c, .key = key, .bytes = bytes});
}

std::string EncodeDelete(std::string_view key) { return EncodeRequest({.kind = RequestKind::kDelete, .key = key}); }

std::string EncodeAbort(UploadId upload) { return EncodeRequest({.kind = RequestKind::kAbort, .id = upload}); }

std::string EncodeExpire(uint64_t idle_millis) {
  return EncodeRequest({.kind = RequestKind::kExpire, .length = idle_millis});
}

std::string EncodeDiskFull(uint64_t node) { return EncodeRequest({.kind = RequestKind::kDiskFull, .id = node}); }

std::string EncodeGroupFull(uint64_t node, uint64_t objects_max) {
  return EncodeRequest({.kind = RequestKind::kDiskFull, .id = node, .length = objects_max});
}

std::string EncodeStat(std::string_view key) { return EncodeRequest({.kind = RequestKind::kStat, .key = key}); }

std::string EncodeRead(std::string_view key, uint64_t version, uint64_t offset, uint64_t length) {
  return EncodeRequest({.kind = RequestKind::kRead, .id = version, .offset = offset, .length = length, .key = key});
}

std::string EncodeList(std::string_view prefix, std::string_view after, uint64_t limit) {
  return EncodeRequest({.kind = RequestKind::kList, .length = limit, .key = prefix, .bytes = after});
}

absl::StatusOr<ObjectRequest> DecodeRequest(std::string_view encoded) {
  FieldReader reader(encoded);
  const std::string_view head = reader.Bytes(kRequestMagic.size() + 1);
  if (!head.starts_with(kRequestMagic)) {
    return absl::InvalidArgumentError("this is an object group, and the request is not in version 1 of its format");
  }
  const ObjectRequest request{static_cast<RequestKind>(head.back()),
                              reader.Number(),
                              reader.Number(),
                              reader.Number(),
                              reader.Checksum(),
                              reader.Text(),
                              reader.Rest()};
  if (!reader.ok()) return absl::InvalidArgumentError("the request is truncated");
  if (absl::Status status = CheckLimits(request); !status.ok()) return status;
  return request;
}

std::string EncodeStatusReply(const absl::Status& status) {
  return std::string(1, static_cast<char>(status.code())).append(status.message().data(), status.message().size());
}

std::string EncodeInfoReply(const ObjectInfo& object) {
  std::string reply(1, '\0');
  AppendInfo(reply, object);
  return reply;
}

std::string EncodeReadReplyHeader(const ObjectInfo& object, uint32_t crc32c) {
  std::string reply = EncodeInfoReply(object);
  AppendLittle(reply, crc32c);
  return reply;
}

std::string EncodeListReply(const ObjectPage& list) {
  std::string reply(1, '\0');
  AppendVarint(reply, list.has_more ? 1 : 0);
  for (const ObjectInfo& object : list.objects) AppendInfo(reply, object);
  return reply;
}

absl::Status DecodeStatusReply(std::string_view reply) {
  FieldReader reader(reply);
  return TakeStatus(reader);
}

absl::StatusOr<ObjectInfo> DecodeInfoReply(std::string_view reply) {
  FieldReader reader(reply);
  if (absl::Status status = TakeStatus(reader); !status.ok()) return status;
  ObjectInfo object = TakeInfo(reader);
  if (!reader.done()) return MalformedReply();
  return object;
}

absl::StatusOr<ReadReply> DecodeReadReply(std::string_view reply) {
  FieldReader reader(reply);
  if (absl::Status status = TakeStatus(reader); !status.ok()) return status;
  ReadReply read{TakeInfo(reader), reader.Checksum(), reader.Rest()};
  if (!reader.ok()) return MalformedReply();
  if (Crc32c(read.bytes) != read.crc32c) {
    return absl::DataLossError("the data was damaged between the replica and this client: read it again");
  }
  return read;
}

absl::StatusOr<ObjectPage> DecodeListReply(std::string_view reply) {
  FieldReader reader(reply);
  if (absl::Status status = TakeStatus(reader); !status.ok()) return status;
  ObjectPage list;
  list.has_more = reader.Number() != 0;
  while (reader.ok() && !reader.done()) list.objects.push_back(TakeInfo(reader));
  if (!reader.ok()) return MalformedReply();
  return list;
}

}  // namespace lockstep::runtime::objects
