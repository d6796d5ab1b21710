// This header writes and reads the fields of the object store's binary formats: varints, 4-byte checksums and
// length-prefixed strings.
#ifndef LOCKSTEP_RUNTIME_OBJECTS_FIELDS_H_
#define LOCKSTEP_RUNTIME_OBJECTS_FIELDS_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "core/varint.h"
#include "runtime/data_store.h"
#include "runtime/little_endian.h"

namespace lockstep::runtime::objects {

inline void AppendText(std::string& to, std::string_view text) {
  AppendVarint(to, text.size());
  to += text;
}

inline void AppendReference(std::string& to, const DataReference& entry) {
  AppendVarint(to, entry.position.index);
  AppendVarint(to, entry.position.term);
  AppendVarint(to, entry.bytes);
  AppendLittle(to, entry.crc32c);
}

// FieldReader reads fields in sequence. After a truncated field, ok() is false and all results are zero or empty.
class FieldReader {
 public:
  explicit FieldReader(std::string_view bytes) : rest_(bytes) {}

  uint64_t Number() {
    uint64_t number = 0;
    ok_ = ok_ && TakeVarint(rest_, number);
    return ok_ ? number : 0;
  }
  uint32_t Size() {
    const uint64_t number = Number();
    ok_ = ok_ && number <= UINT32_MAX;
    return ok_ ? static_cast<uint32_t>(number) : 0;
  }
  DataReference Reference() { return {{Number(), Number()}, Size(), Checksum()}; }
  uint32_t Checksum() {
    const std::string_view bytes = Bytes(sizeof(uint32_t));
    return ok_ ? LoadLittle<uint32_t>(bytes.data()) : 0;
  }
  std::string_view Text() { return Bytes(Number()); }
  std::string_view Bytes(uint64_t count) {
    ok_ = ok_ && count <= rest_.size();
    if (!ok_) return {};
    return std::exchange(rest_, rest_.substr(count)).substr(0, count);
  }
  std::string_view Rest() { return Bytes(rest_.size()); }

  bool ok() const { return ok_; }
  // Returns true if all fields were complete and no bytes are left.
  bool done() const { return ok_ && rest_.empty(); }

 private:
  std::string_view rest_;
  bool ok_ = true;
};

}  // namespace lockstep::runtime::objects

#endif  // LOCKSTEP_RUNTIME_OBJECTS_FIELDS_H_
