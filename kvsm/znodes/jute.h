// Jute is ZooKeeper's serialization format. Integers are big-endian. A string, buffer or vector starts with its length
// as a 32-bit integer, and the length -1 means null.
#ifndef LOCKSTEP_KVSM_ZNODES_JUTE_H_
#define LOCKSTEP_KVSM_ZNODES_JUTE_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/byte_reader.h"
#include "kvsm/znodes/protocol.h"

namespace lockstep::znodes {

// JuteWriter appends values to a string, which must outlive it.
class JuteWriter {
 public:
  explicit JuteWriter(std::string& out) : out_(out) {}

  JuteWriter& Bool(bool value);
  JuteWriter& Int(int32_t value);
  JuteWriter& Long(int64_t value);
  JuteWriter& String(std::string_view value);
  JuteWriter& Buffer(std::optional<std::string_view> value);
  JuteWriter& Strings(std::span<const std::string_view> values);
  JuteWriter& Ids(std::span<const Id> ids);
  JuteWriter& Acls(std::span<const Acl> acls);
  JuteWriter& NodeStat(const Stat& stat);

  // Replaces the integer that was written at `offset` of the string.
  void PatchInt(size_t offset, int32_t value);

 private:
  std::string& out_;
};

// JuteReader reads the values that JuteWriter writes.
class JuteReader : public ByteReader {
 public:
  using ByteReader::ByteReader;

  bool Bool();
  int32_t Int();
  int64_t Long();
  // Returns an empty string for null, because some clients encode the empty string that way.
  std::string_view String() { return Buffer().value_or(std::string_view()); }
  std::optional<std::string_view> Buffer();
  // Returns the length of a vector, or 0 for null. Fails if the rest of the input cannot hold that many elements of
  // `element_bytes_min` bytes, so the caller may reserve space for them.
  size_t Count(size_t element_bytes_min);
  std::vector<std::string_view> Strings();
  std::vector<Id> Ids();
  std::vector<Acl> Acls();
  Stat NodeStat();
};

}  // namespace lockstep::znodes

#endif  // LOCKSTEP_KVSM_ZNODES_JUTE_H_
