#include "tests/load/lean/messages.h"

#include <cstddef>
#include <cstdint>

#include "base/varint.h"

namespace lockstep::lean_load {
namespace {

enum WireType : uint8_t { kVarint = 0, kFixed64 = 1, kBytes = 2, kFixed32 = 5 };

constexpr uint64_t Tag(uint64_t field, WireType type) { return field << 3 | type; }

constexpr uint64_t kKeyTag = Tag(1, kBytes);            // This is a field of PutRequest, RangeRequest and KeyValue.
constexpr uint64_t kValueTag = Tag(2, kBytes);          // This is a field of PutRequest.
constexpr uint64_t kSerializableTag = Tag(7, kVarint);  // This is a field of RangeRequest.
constexpr uint64_t kHeaderTag = Tag(1, kBytes);         // This is a field of PutResponse and RangeResponse.
constexpr uint64_t kRevisionTag = Tag(3, kVarint);      // This is a field of ResponseHeader.
constexpr uint64_t kPairTag = Tag(2, kBytes);           // This is a field of RangeResponse.
constexpr uint64_t kCountTag = Tag(4, kVarint);         // This is a field of RangeResponse.

void AppendBytesField(std::string& out, uint64_t tag, std::string_view bytes) {
  AppendVarint(out, tag);
  AppendVarint(out, bytes.size());
  out.append(bytes);
}

struct Field {
  size_t occurrences = 0;  // The count is 0 if the field is absent or its message is malformed.
  uint64_t number = 0;
  std::string_view bytes;
};

// Scans the whole protobuf message, and returns the last field that has the tag `wanted_tag`.
Field FindField(std::string_view message, uint64_t wanted_tag) {
  Field field;
  while (!message.empty()) {
    uint64_t tag = 0;
    uint64_t number = 0;
    if (!TakeVarint(message, tag) || tag >> 3 == 0) return {};
    const uint64_t type = tag & 7;
    const bool is_fixed = type == kFixed64 || type == kFixed32;
    if (!is_fixed && ((type != kVarint && type != kBytes) || !TakeVarint(message, number))) return {};
    uint64_t length = type == kBytes ? number : 0;
    if (is_fixed) length = type == kFixed64 ? 8 : 4;
    if (length > message.size()) return {};
    if (tag == wanted_tag) field = {field.occurrences + 1, number, message.substr(0, length)};
    message.remove_prefix(length);
  }
  return field;
}

}  // namespace

void EncodePut(std::string_view key, std::string_view value, std::string& out) {
  out.clear();
  AppendBytesField(out, kKeyTag, key);
  AppendBytesField(out, kValueTag, value);
}

void EncodeRange(std::string_view key, bool is_serializable, std::string& out) {
  out.clear();
  AppendBytesField(out, kKeyTag, key);
  if (!is_serializable) return;
  AppendVarint(out, kSerializableTag);
  AppendVarint(out, 1);
}

bool HasRevision(std::string_view message) {
  return FindField(FindField(message, kHeaderTag).bytes, kRevisionTag).number > 0;
}

bool HasOnlyKey(std::string_view message, std::string_view key) {
  const Field pair = FindField(message, kPairTag);
  return pair.occurrences == 1 && FindField(pair.bytes, kKeyTag).bytes == key &&
         FindField(message, kCountTag).number == 1 && HasRevision(message);
}

}  // namespace lockstep::lean_load
