#include "kvsm/znodes/jute.h"

#include "base/big_endian.h"

namespace lockstep::znodes {
namespace {

constexpr int32_t kNullLength = -1;

}  // namespace

JuteWriter& JuteWriter::Bool(bool value) {
  out_.push_back(value ? '\1' : '\0');
  return *this;
}

JuteWriter& JuteWriter::Int(int32_t value) {
  AppendBig(out_, value);
  return *this;
}

JuteWriter& JuteWriter::Long(int64_t value) {
  AppendBig(out_, value);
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

void JuteWriter::PatchInt(size_t offset, int32_t value) { StoreBig(out_.data() + offset, value); }

bool JuteReader::Bool() { return Big<uint8_t>() != 0; }

int32_t JuteReader::Int() { return Big<int32_t>(); }

int64_t JuteReader::Long() { return Big<int64_t>(); }

std::optional<std::string_view> JuteReader::Buffer() {
  const int32_t length = Int();
  if (length >= 0) return Bytes(static_cast<size_t>(length));
  if (length != kNullLength) Fail();
  return std::nullopt;
}

size_t JuteReader::Count(size_t element_bytes_min) {
  const int32_t count = Int();
  if (count >= 0 && static_cast<size_t>(count) <= rest().size() / element_bytes_min) return static_cast<size_t>(count);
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
