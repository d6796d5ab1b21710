#include "kvsm/znodes/jute.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>

namespace lockstep::znodes {
namespace {

constexpr int32_t kNullLength = -1;

static_assert(std::endian::native == std::endian::little);

template <typename Integer>
Integer SwapBytes(Integer value) {
  if constexpr (sizeof(Integer) == 4) return static_cast<Integer>(__builtin_bswap32(static_cast<uint32_t>(value)));
  return static_cast<Integer>(__builtin_bswap64(static_cast<uint64_t>(value)));
}

template <typename Integer>
auto ToBigEndian(Integer value) {
  return std::bit_cast<std::array<char, sizeof(Integer)>>(SwapBytes(value));
}

// Decodes a big-endian integer. Returns 0 if `bytes` is empty.
template <typename Integer>
Integer FromBigEndian(std::string_view bytes) {
  Integer value = 0;
  if (!bytes.empty()) std::memcpy(&value, bytes.data(), sizeof(value));
  return SwapBytes(value);
}

}  // namespace

JuteWriter& JuteWriter::Bool(bool value) {
  out_.push_back(value ? '\1' : '\0');
  return *this;
}

JuteWriter& JuteWriter::Int(int32_t value) {
  out_.append(ToBigEndian(value).data(), 4);
  return *this;
}

JuteWriter& JuteWriter::Long(int64_t value) {
  out_.append(ToBigEndian(value).data(), 8);
  return *this;
}

JuteWriter& JuteWriter::String(std::string_view value) {
  Int(static_cast<int32_t>(value.size()));
  out_.append(value);
  return *this;
}

JuteWriter& JuteWriter::Buffer(std::optional<std::string_view> value) {
  return value.has_value() ? String(*value) : Int(kNullLength);
}

JuteWriter& JuteWriter::Strings(std::span<const std::string_view> values) {
  Int(static_cast<int32_t>(values.size()));
  for (const std::string_view value : values) String(value);
  return *this;
}

JuteWriter& JuteWriter::Ids(std::span<const Id> ids) {
  Int(static_cast<int32_t>(ids.size()));
  for (const Id& id : ids) String(id.scheme).String(id.id);
  return *this;
}

JuteWriter& JuteWriter::Acls(std::span<const Acl> acls) {
  Int(static_cast<int32_t>(acls.size()));
  for (const Acl& acl : acls) Int(acl.permissions).String(acl.id.scheme).String(acl.id.id);
  return *this;
}

JuteWriter& JuteWriter::NodeStat(const Stat& stat) {
  Long(stat.czxid).Long(stat.mzxid).Long(stat.ctime).Long(stat.mtime);
  Int(stat.version).Int(stat.cversion).Int(stat.aversion);
  return Long(stat.ephemeral_owner).Int(stat.data_length).Int(stat.child_count).Long(stat.pzxid);
}

void JuteWriter::PatchInt(size_t offset, int32_t value) { std::ranges::copy(ToBigEndian(value), out_.data() + offset); }

void JuteReader::Fail() {
  ok_ = false;
  rest_ = {};
}

std::string_view JuteReader::Take(size_t count) {
  if (count > rest_.size()) {
    Fail();
    return {};
  }
  const std::string_view taken = rest_.substr(0, count);
  rest_.remove_prefix(count);
  return taken;
}

bool JuteReader::Bool() { return Take(1).find_first_not_of('\0') != std::string_view::npos; }

int32_t JuteReader::Int() { return FromBigEndian<int32_t>(Take(4)); }

int64_t JuteReader::Long() { return FromBigEndian<int64_t>(Take(8)); }

std::optional<std::string_view> JuteReader::Buffer() {
  const int32_t length = Int();
  if (length >= 0) return Take(static_cast<size_t>(length));
  if (length != kNullLength) Fail();
  return std::nullopt;
}

size_t JuteReader::Count(size_t element_bytes_min) {
  const int32_t count = Int();
  if (count >= 0 && static_cast<size_t>(count) <= rest_.size() / element_bytes_min) return static_cast<size_t>(count);
  if (count != kNullLength) Fail();
  return 0;
}

std::vector<std::string_view> JuteReader::Strings() {
  std::vector<std::string_view> values(Count(4));
  for (std::string_view& value : values) value = String();
  return values;
}

std::vector<Id> JuteReader::Ids() {
  std::vector<Id> ids(Count(8));
  for (Id& id : ids) {
    id.scheme = String();
    id.id = String();
  }
  return ids;
}

std::vector<Acl> JuteReader::Acls() {
  std::vector<Acl> acls(Count(12));
  for (Acl& acl : acls) {
    acl.permissions = Int();
    acl.id.scheme = String();
    acl.id.id = String();
  }
  return acls;
}

Stat JuteReader::NodeStat() {
  Stat stat;
  stat.czxid = Long();
  stat.mzxid = Long();
  stat.ctime = Long();
  stat.mtime = Long();
  stat.version = Int();
  stat.cversion = Int();
  stat.aversion = Int();
  stat.ephemeral_owner = Long();
  stat.data_length = Int();
  stat.child_count = Int();
  stat.pzxid = Long();
  return stat;
}

}  // namespace lockstep::znodes
