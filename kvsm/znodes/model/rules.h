// These are the model's rules for paths and ACLs.
#ifndef LOCKSTEP_KVSM_ZNODES_MODEL_RULES_H_
#define LOCKSTEP_KVSM_ZNODES_MODEL_RULES_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kvsm/znodes/protocol.h"

namespace lockstep::znodes::model {

// A Grant is an ACL entry. Unlike Acl, it owns its strings.
struct Grant {
  int32_t permissions = 0;
  std::string scheme;
  std::string id;

  friend bool operator==(const Grant&, const Grant&) = default;
};

// Returns true if a node may have this path.
bool IsLegalPath(std::string_view path);

// Returns true if `acl` gives one of the `permissions` to `identities`.
bool Allows(const std::vector<Grant>& acl, int32_t permissions, Identities identities);

// Returns the ACL that a node gets when a client with `identities` asks for `requested`, or nothing if that is invalid.
std::optional<std::vector<Grant>> StoredAcl(const std::vector<Acl>& requested, Identities identities);

// Returns the Jute encoding of `acl`.
std::string EncodeAcl(const std::vector<Grant>& acl);

}  // namespace lockstep::znodes::model

#endif  // LOCKSTEP_KVSM_ZNODES_MODEL_RULES_H_
