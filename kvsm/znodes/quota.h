// This file defines what znodes and sessions cost in the quota.
#ifndef LOCKSTEP_KVSM_ZNODES_QUOTA_H_
#define LOCKSTEP_KVSM_ZNODES_QUOTA_H_

#include <cstddef>
#include <cstdint>

namespace lockstep::znodes {

// A node costs this much besides its path, its data and its encoded ACL.
inline constexpr size_t kNodeOverheadBytes = 96;
inline constexpr int64_t kSessionQuotaBytes = 64;
// An ACL may grow to this encoded size even in a full store, so that an operator can lock out whoever has filled it.
inline constexpr size_t kFullStoreAclBytesMax = 256;

}  // namespace lockstep::znodes

#endif  // LOCKSTEP_KVSM_ZNODES_QUOTA_H_
