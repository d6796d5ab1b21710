// This header writes and reads the fields of the object store's binary formats: varints, 4-byte checksums and
// length-prefixed strings.
#ifndef LOCKSTEP_EXTRAS_GROUPS_OBJECTS_FIELDS_H_
#define LOCKSTEP_EXTRAS_GROUPS_OBJECTS_FIELDS_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "base/byte_reader.h"
#include "base/little_endian.h"
#include "base/varint.h"
#include "runtime/data_store.h"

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
class FieldReader : public ByteReader {
 public:
  using ByteReader::ByteReader;

  uint64_t Number() { return Varint(); }
  uint32_t Size() { return static_cast<uint32_t>(Varint(UINT32_MAX)); }
  DataReference Reference() { return {{Number(), Number()}, Size(), Checksum()}; }
  uint32_t Checksum() { return LoadLittle<uint32_t>(Array<sizeof(uint32_t)>().data()); }
  std::string_view Text() { return Sized(); }
  std::string_view Rest() { return Bytes(rest().size()); }
};

}  // namespace lockstep::runtime::objects

#endif  // LOCKSTEP_EXTRAS_GROUPS_OBJECTS_FIELDS_H_
