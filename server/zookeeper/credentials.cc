#include "server/zookeeper/credentials.h"

#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "kvsm/znodes/jute.h"

namespace lockstep::zookeeper {

std::string_view HostOf(std::string_view address) {
  const std::string_view host = address.substr(0, address.rfind(':'));
  return host.starts_with('[') && host.ends_with(']') ? host.substr(1, host.size() - 2) : host;
}

std::string DigestOf(std::string_view user_and_password) {
  std::array<unsigned char, SHA_DIGEST_LENGTH> hash;
  SHA1(reinterpret_cast<const unsigned char*>(user_and_password.data()), user_and_password.size(), hash.data());
  const std::string user(user_and_password.substr(0, user_and_password.find(':')));
  return absl::StrCat(user, ":", absl::Base64Escape(std::string(hash.begin(), hash.end())));
}

Credentials::Credentials(std::string_view address, std::string_view subject) {
  znodes::JuteWriter(encoded_).Ids({});
  if (!address.empty()) Add({"ip", HostOf(address)});
  if (!subject.empty()) Add({"x509", subject});
}

absl::Status Credentials::Login(std::string_view scheme, std::string_view secret, std::string_view super_digest) {
  if (scheme == "digest") {
    const std::string digest = DigestOf(secret);
    const znodes::Id id{"digest", digest};
    if (std::ranges::find(identities_, id) != identities_.end()) return absl::OkStatus();
    if (encoded_.size() + digest.size() > kBytesMax) {
      return absl::UnauthenticatedError(absl::StrCat("the connection's logins exceed ", kBytesMax, " bytes"));
    }
    Add(id);
    if (digest == super_digest) Add({"super", ""});
    return absl::OkStatus();
  }
  // An ip or x509 login adds no identity, because the connection got those identities when it was accepted.
  const bool has_certificate = std::ranges::any_of(identities_, [](const auto& id) { return id.scheme == "x509"; });
  if (scheme == "ip" || (scheme == "x509" && has_certificate)) return absl::OkStatus();
  return absl::UnauthenticatedError(
      "the client tried to log in with a scheme other than digest, ip, or x509 with a client certificate");
}

void Credentials::Add(const znodes::Id& id) {
  identities_.push_back(id);
  std::string encoded;
  znodes::JuteWriter(encoded).Ids(identities_);
  encoded_ = std::move(encoded);
  identities_ = znodes::JuteReader(encoded_).Ids();
}

}  // namespace lockstep::zookeeper
