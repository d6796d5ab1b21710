#include "kvsm/disk/records.h"

#include "base/big_endian.h"
#include "kvsm/varint.h"

namespace lockstep::kvsm {
namespace {

constexpr size_t kStateBytes = 4;
// A zero byte within a key is encoded as {0, kZeroInKey}, and the end of a key as {0, kEndOfKey}. kZeroInKey is greater
// than kEndOfKey, so that "a" sorts before "a\0".
constexpr char kZeroInKey = '\xff';
constexpr char kEndOfKey = '\x01';
constexpr size_t kEndBytes = 2;

bool TakeNumber(std::string_view& rest, int64_t& number) {
  uint64_t bits = 0;
  if (!TakeVarint(rest, bits)) return false;
  number = static_cast<int64_t>(bits);
  return true;
}

void AppendNumbers(const VersionView& version, std::string& to) {
  AppendVarint(to, static_cast<uint64_t>(version.version));
  AppendVarint(to, static_cast<uint64_t>(version.mod_revision - version.create_revision));
  AppendVarint(to, static_cast<uint64_t>(version.lease));
}

bool TakeNumbers(std::string_view& rest, VersionView& version) {
  int64_t age = 0;
  if (!TakeNumber(rest, version.version) || !TakeNumber(rest, age) || !TakeNumber(rest, version.lease)) return false;
  version.create_revision = version.mod_revision - age;
  return true;
}

}  // namespace

std::string KeyPrefix(StateNumber state, std::string_view key) {
  std::string prefix;
  prefix.reserve(kStateBytes + key.size() + kEndBytes + kPlaceBytes);
  AppendBig(prefix, state);
  for (size_t zero = key.find('\0'); zero != std::string_view::npos; zero = key.find('\0')) {
    prefix.append(key.substr(0, zero + 1));
    prefix.push_back(kZeroInKey);
    key.remove_prefix(zero + 1);
  }
  prefix.append(key);
  prefix.push_back('\0');
  prefix.push_back(kEndOfKey);
  return prefix;
}

std::string VersionPlace(std::string_view prefix, Revision revision, uint32_t sub) {
  std::string place;
  place.reserve(prefix.size() + kPlaceBytes);
  place.append(prefix);
  AppendBig(place, ~static_cast<uint64_t>(revision));
  AppendBig(place, ~sub);
  return place;
}

std::string ChangePlace(StateNumber state, ChangePosition position) {
  std::string place;
  place.reserve(kStateBytes + kPlaceBytes);
  AppendBig(place, state);
  AppendBig(place, static_cast<uint64_t>(position.revision));
  AppendBig(place, position.sub);
  return place;
}

std::string RowPlace(StateNumber state, std::string_view name) {
  std::string place;
  place.reserve(kStateBytes + name.size());
  AppendBig(place, state);
  place.append(name);
  return place;
}

std::string EndOfState(StateNumber state) {
  std::string end;
  AppendBig(end, state + 1);
  return end;
}

std::string_view KeyIn(std::string_view prefix, std::string& space) {
  std::string_view key = prefix.substr(kStateBytes, prefix.size() - kStateBytes - kEndBytes);
  size_t zero = key.find('\0');
  if (zero == std::string_view::npos) return key;
  space.clear();
  for (; zero != std::string_view::npos; zero = key.find('\0')) {
    space.append(key.substr(0, zero + 1));
    key.remove_prefix(zero + 2);
  }
  space.append(key);
  return space;
}

ChangePosition PositionOfVersion(std::string_view place) {
  const std::string_view position = place.substr(place.size() - kPlaceBytes);
  return {static_cast<Revision>(~LoadBig<uint64_t>(position)), ~LoadBig<uint32_t>(position.substr(8))};
}

ChangePosition PositionOfChange(std::string_view place) {
  const std::string_view position = place.substr(place.size() - kPlaceBytes);
  return {static_cast<Revision>(LoadBig<uint64_t>(position)), LoadBig<uint32_t>(position.substr(8))};
}

void AppendVersion(const VersionView& version, bool with_value, std::string& to) {
  AppendNumbers(version, to);
  AppendVarint(to, uint64_t{version.value.size()} << 1 | (with_value ? 0 : 1));
  if (with_value) to.append(version.value);
}

bool ReadVersion(std::string_view record, VersionView& version, ValueInfo& value) {
  uint64_t bits = 0;
  if (!TakeNumbers(record, version) || !TakeVarint(record, bits)) return false;
  value = {(bits & 1) != 0, static_cast<int64_t>(bits >> 1)};
  version.value = record;
  return record.size() == (value.is_elsewhere ? 0 : static_cast<size_t>(value.bytes));
}

void AppendChange(const VersionView& version, const Predecessor& before, std::string& to) {
  AppendNumbers(version, to);
  AppendVarint(to, before.exists ? static_cast<uint64_t>(before.bytes) : 0);
  if (before.exists) {
    AppendVarint(to, static_cast<uint64_t>(version.mod_revision - before.position.revision));
    AppendVarint(to, before.position.sub);
  }
  AppendVarint(to, version.key.size());
  to.append(version.key);
  to.append(version.value);
}

bool ReadChange(std::string_view record, VersionView& version, Predecessor& before) {
  before = {};
  if (!TakeNumbers(record, version) || !TakeNumber(record, before.bytes)) return false;
  before.exists = before.bytes != 0;
  if (before.exists) {
    uint64_t age = 0;
    uint64_t sub = 0;
    if (!TakeVarint(record, age) || !TakeVarint(record, sub)) return false;
    before.position = {version.mod_revision - static_cast<Revision>(age), static_cast<uint32_t>(sub)};
  }
  uint64_t key_bytes = 0;
  if (!TakeVarint(record, key_bytes) || key_bytes > record.size()) return false;
  version.key = record.substr(0, key_bytes);
  version.value = record.substr(key_bytes);
  return true;
}

}  // namespace lockstep::kvsm
