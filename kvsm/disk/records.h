// This file encodes the disk engine's RocksDB keys (called places) and values. The keys are encoded so that their
// bytewise order is the order in which they are read.
//
//     versions:  state | key | inverted revision and sub -> metadata, and the value or its size   (newest first)
//     changes:   state | revision | sub                  -> metadata, predecessor, key, value
//     rows:      state | name                            -> other data of the state
//
// Several states may share one database, so each has a number (database.h).
#ifndef LOCKSTEP_KVSM_DISK_RECORDS_H_
#define LOCKSTEP_KVSM_DISK_RECORDS_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "kvsm/engine.h"

namespace lockstep::kvsm {

using StateNumber = uint32_t;

// The revision and sub-revision take this many bytes. They follow the KeyPrefix in a version's RocksDB key.
inline constexpr size_t kPlaceBytes = 12;

// ---- RocksDB keys.

// Returns the prefix that all versions of `key` share, and that no version of another key has.
std::string KeyPrefix(StateNumber state, std::string_view key);
// Returns the RocksDB key of a version. If `sub` is the largest sub-revision, a seek to the returned key finds the
// newest version at or before `revision`. `revision` may be kNewest.
std::string VersionPlace(std::string_view prefix, Revision revision, uint32_t sub);
std::string ChangePlace(StateNumber state, ChangePosition position);
std::string RowPlace(StateNumber state, std::string_view name);
// Returns an exclusive upper bound for all RocksDB keys of the state.
std::string EndOfState(StateNumber state);

// Decodes the client's key from a KeyPrefix. The result points into `prefix` or into the scratch buffer `space`.
std::string_view KeyIn(std::string_view prefix, std::string& space);
ChangePosition PositionOfVersion(std::string_view place);
ChangePosition PositionOfChange(std::string_view place);

// ---- RocksDB values.

// Encodes a version record. If `with_value` is false, the record omits the value, which is then found in the `changes`
// column family under the same revision and sub-revision.
void AppendVersion(const VersionView& version, bool with_value, std::string& to);
struct ValueInfo {
  bool is_elsewhere = false;
  int64_t bytes = 0;
};
// Decodes a version record, and returns false if it is malformed. The caller must already have set the key, revision
// and sub-revision of `version` from the RocksDB key.
bool ReadVersion(std::string_view record, VersionView& version, ValueInfo& value);

// A Predecessor describes the previous version of a key, which a put or a deletion replaced.
struct Predecessor {
  bool exists = false;
  ChangePosition position;
  int64_t bytes = 0;  // Holds the accounted size (BytesOf) of the replaced version.
};

void AppendChange(const VersionView& version, const Predecessor& before, std::string& to);
// Like ReadVersion, but decodes a change record, which includes the key.
bool ReadChange(std::string_view record, VersionView& version, Predecessor& before);

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_DISK_RECORDS_H_
