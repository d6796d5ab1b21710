// This file checks ZooKeeper's access control lists (ACLs), and lets znodes with equal ACLs share one copy.
#ifndef LOCKSTEP_KVSM_ZNODES_ACL_H_
#define LOCKSTEP_KVSM_ZNODES_ACL_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "kvsm/znodes/protocol.h"

namespace lockstep::znodes {

// A client cannot set an ACL whose Jute encoding is larger than this.
inline constexpr size_t kAclBytesMax = 64 << 10;

// Returns the permission bits that `acl` grants to `identities`.
int32_t GrantedPermissions(std::span<const Acl> acl, Identities identities);

// Sets `encoded` to the Jute encoding of the ACL that is stored when a client with `identities` asks for `requested`.
// Repeated entries are dropped, and then each entry of the scheme "auth" is replaced with the client's logins. Returns
// false if the ACL is empty, too large or has an invalid id, or if it uses "auth" and the client has no login.
bool ResolveAcl(std::span<const Acl> requested, Identities identities, std::string& encoded);

// Appends the Jute encoding of `acl`, with the password hash in each "digest" entry replaced by "x".
void AppendMaskedAcl(std::span<const Acl> acl, std::string& out);

// Returns the Jute encoding of the ACL that grants everything to anyone.
std::string_view OpenAclEncoding();

class SharedAcl;

// AclTable holds one copy of each ACL that is in use. It must outlive its SharedAcls.
class AclTable {
 public:
  AclTable() = default;
  AclTable(const AclTable&) = delete;
  AclTable& operator=(const AclTable&) = delete;

  // Returns an empty SharedAcl if `encoded` is not the Jute encoding of an ACL.
  SharedAcl Intern(std::string_view encoded);

 private:
  friend class SharedAcl;

  struct Entry {
    AclTable* table = nullptr;
    size_t references = 0;
    std::string encoded;
    std::vector<Acl> list;  // The entries' strings point into `encoded`.
  };

  absl::btree_map<std::string_view, std::unique_ptr<Entry>> entries_;
};

// SharedAcl is a reference-counted handle to an immutable ACL. It is as small as a pointer, because each znode has one.
class SharedAcl {
 public:
  SharedAcl() = default;
  SharedAcl(SharedAcl&& other) noexcept : entry_(std::exchange(other.entry_, nullptr)) {}
  SharedAcl& operator=(SharedAcl&& other) noexcept {
    std::swap(entry_, other.entry_);
    return *this;
  }
  ~SharedAcl();

  bool has_value() const { return entry_ != nullptr; }
  // These accessors require has_value(). For equal ACLs, they return views of the same memory.
  std::span<const Acl> list() const { return entry_->list; }
  std::string_view encoded() const { return entry_->encoded; }

 private:
  friend class AclTable;
  explicit SharedAcl(AclTable::Entry& entry) : entry_(&entry) { ++entry.references; }

  AclTable::Entry* entry_ = nullptr;
};

}  // namespace lockstep::znodes

#endif  // LOCKSTEP_KVSM_ZNODES_ACL_H_
