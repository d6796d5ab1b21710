// This file defines the bucket names, keys and number encodings of etcd's database.
#ifndef LOCKSTEP_SERVER_ETCD_FILES_ETCD_FORM_H_
#define LOCKSTEP_SERVER_ETCD_FILES_ETCD_FORM_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "base/big_endian.h"

namespace lockstep::server::etcd {

inline constexpr std::string_view kAlarms = "alarm";
inline constexpr std::string_view kAuth = "auth";
inline constexpr std::string_view kRoles = "authRoles";
inline constexpr std::string_view kUsers = "authUsers";
inline constexpr std::string_view kCluster = "cluster";
inline constexpr std::string_view kKeys = "key";
inline constexpr std::string_view kLeases = "lease";
inline constexpr std::string_view kMembers = "members";
inline constexpr std::string_view kMembersRemoved = "members_removed";
inline constexpr std::string_view kMeta = "meta";
// Only Lockstep writes and reads this bucket, and only if there are znodes. Its keys are 8-byte sequence numbers from
// 0, because a znode path may be too long for a bbolt key. Each value is one row (kvsm/znodes/rows.h): the size of the
// row's name as a varint, the name, and the row's value.
inline constexpr std::string_view kZnodes = "lockstep.znodes";

inline constexpr std::string_view kAuthEnabled = "authEnabled";
inline constexpr std::string_view kAuthRevision = "authRevision";
inline constexpr std::string_view kLogIndex = "consistent_index";
inline constexpr std::string_view kCompactionBegun = "scheduledCompactRev";
inline constexpr std::string_view kCompactionEnded = "finishedCompactRev";

// In the "key" bucket, a version's key consists of the revision (8 bytes), '_' and the sub-revision (8 bytes),
// followed by 't' for a deletion (a tombstone).
inline constexpr size_t kVersionPlaceBytes = 17;
inline constexpr char kDeletionMark = 't';

inline std::string VersionPlace(int64_t revision, uint32_t sub, bool is_deletion = false) {
  std::string place;
  AppendBig(place, static_cast<uint64_t>(revision));
  place.push_back('_');
  AppendBig<uint64_t>(place, sub);
  if (is_deletion) place.push_back(kDeletionMark);
  return place;
}

}  // namespace lockstep::server::etcd

#endif  // LOCKSTEP_SERVER_ETCD_FILES_ETCD_FORM_H_
