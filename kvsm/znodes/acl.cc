#include "kvsm/znodes/acl.h"

#include <algorithm>
#include <tuple>

#include "absl/container/btree_set.h"
#include "kvsm/znodes/jute.h"
#include "kvsm/znodes/schemes.h"

namespace lockstep::znodes {
namespace {

constexpr int32_t kEveryPermission = -1;

// A client's IP address is an identity too, but it does not count as a login.
bool IsLogin(const Id& identity) {
  return identity.scheme == "digest" || identity.scheme == "x509" || identity.scheme == "sasl";
}

bool MayName(const Id& id, Identities identities) {
  return IsValidId(id) && (id.scheme != "sasl" || std::ranges::contains(identities, kSaslAllowed));
}

}  // namespace

int32_t GrantedPermissions(std::span<const Acl> acl, Identities identities) {
  // ZooKeeper treats an empty ACL as open to everyone. Only a znode imported from ZooKeeper's files can have one.
  if (acl.empty()) return kEveryPermission;
  for (const Id& identity : identities) {
    if (identity.scheme == "super") return kEveryPermission;
  }
  int32_t granted = 0;
  for (const Acl& entry : acl) {
    if ((entry.permissions & ~granted) == 0) continue;
    bool is_match = entry.id == kAnyone;
    for (size_t i = 0; !is_match && i < identities.size(); ++i) is_match = Matches(entry.id, identities[i]);
    if (is_match) granted |= entry.permissions;
  }
  return granted;
}

bool ResolveAcl(std::span<const Acl> requested, Identities identities, std::string& encoded) {
  encoded.clear();
  JuteWriter out(encoded);
  out.Int(0);
  int32_t count = 0;
  const auto append = [&](int32_t permissions, const Id& id) {
    out.Int(permissions).String(id.scheme).String(id.id);
    ++count;
  };
  absl::btree_set<std::tuple<int32_t, std::string_view, std::string_view>> seen;
  for (const Acl& entry : requested) {
    if (requested.size() > 1 && !seen.emplace(entry.permissions, entry.id.scheme, entry.id.id).second) continue;
    const int32_t count_before = count;
    if (entry.id.scheme == "auth") {
      for (const Id& identity : identities) {
        if (IsLogin(identity)) append(entry.permissions, identity);
      }
    } else if (MayName(entry.id, identities)) {
      append(entry.permissions, entry.id);
    }
    if (count == count_before || encoded.size() > kAclBytesMax) return false;
  }
  out.PatchInt(0, count);
  return count > 0;
}

void AppendMaskedAcl(std::span<const Acl> acl, std::string& out) {
  JuteWriter writer(out);
  writer.Int(static_cast<int32_t>(acl.size()));
  for (const Acl& entry : acl) {
    writer.Int(entry.permissions).String(entry.id.scheme);
    const size_t colon = entry.id.id.find(':');
    if (entry.id.scheme == "digest" && colon != std::string_view::npos) {
      writer.String(std::string(entry.id.id.substr(0, colon)) + ":x");
    } else {
      writer.String(entry.id.id);
    }
  }
}

std::string_view OpenAclEncoding() {
  static constexpr char kBytes[] = "\0\0\0\1\0\0\0\37\0\0\0\5world\0\0\0\6anyone";
  return {kBytes, sizeof kBytes - 1};
}

SharedAcl AclTable::Intern(std::string_view encoded) {
  if (const auto found = entries_.find(encoded); found != entries_.end()) return SharedAcl(*found->second);
  auto owned = std::make_unique<Entry>(Entry{.table = this, .encoded = std::string(encoded)});
  Entry& entry = *owned;
  JuteReader in(entry.encoded);
  entry.list = in.Acls();
  if (!in.ok() || !in.rest().empty()) return SharedAcl();
  entries_.emplace(std::string_view(entry.encoded), std::move(owned));
  return SharedAcl(entry);
}

SharedAcl::~SharedAcl() {
  if (entry_ == nullptr || --entry_->references > 0) return;
  auto& entries = entry_->table->entries_;
  entries.erase(entries.find(encoded()));
}

}  // namespace lockstep::znodes
