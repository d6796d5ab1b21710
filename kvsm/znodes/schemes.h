// This file defines which ids each ACL scheme accepts, and which identities they match.
#ifndef LOCKSTEP_KVSM_ZNODES_SCHEMES_H_
#define LOCKSTEP_KVSM_ZNODES_SCHEMES_H_

#include "kvsm/znodes/protocol.h"

namespace lockstep::znodes {

inline constexpr Id kAnyone = {"world", "anyone"};

// Returns true if a client may put `id` into an ACL. The schemes are world, digest, ip, x509 and sasl.
bool IsValidId(const Id& id);

// Returns true if the ACL's `id` names `identity`. For the scheme ip, `id` may be a network such as 10.0.0.0/8.
bool Matches(const Id& id, const Id& identity);

}  // namespace lockstep::znodes

#endif  // LOCKSTEP_KVSM_ZNODES_SCHEMES_H_
