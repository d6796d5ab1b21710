#include "server/zookeeper/credentials.h"

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "kvsm/znodes/jute.h"
#include "server/zookeeper/digest_md5.h"
#include "server/zookeeper/hashes.h"

namespace lockstep::zookeeper {
namespace {

// Replaces each malformed sequence with U+FFFD as Java does, for which an encoded surrogate is a single sequence.
// utfcpp delimits such sequences otherwise, and would give a password another digest than ZooKeeper does.
std::string DecodeAsJava(std::string_view bytes) {
  std::string text;
  while (!bytes.empty()) {
    const auto at = [bytes](size_t i) { return i < bytes.size() ? static_cast<unsigned char>(bytes[i]) : 0; };
    const int lead = at(0);
    const size_t needed = lead < 0xc2 || lead > 0xf4 ? 1 : lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : 4;
    const bool is_out_of_range =
        (lead == 0xe0 && at(1) < 0xa0) || (lead == 0xf0 && at(1) < 0x90) || (lead == 0xf4 && at(1) >= 0x90);
    size_t size = 1;
    while (!is_out_of_range && size < needed && (at(size) & 0xc0) == 0x80) ++size;
    const bool is_surrogate = lead == 0xed && at(1) >= 0xa0;
    const bool is_valid = needed == 1 ? lead < 0x80 : size == needed && !is_surrogate;
    text += is_valid ? bytes.substr(0, size) : "\xef\xbf\xbd";
    bytes.remove_prefix(size);
  }
  return text;
}

}  // namespace

std::string_view HostOf(std::string_view address) {
  const std::string_view host = address.substr(0, address.rfind(':'));
  return host.starts_with('[') && host.ends_with(']') ? host.substr(1, host.size() - 2) : host;
}

std::string DigestOf(std::string_view user_and_password, const std::string& algorithm) {
  const std::string user(user_and_password.substr(0, user_and_password.find(':')));
  return absl::StrCat(user, ":", absl::Base64Escape(HashOf(algorithm, user_and_password)));
}

Credentials::Credentials(std::string_view address, std::string_view subject, const Options& options)
    : options_(options), is_admitted_(options.required_schemes.empty()) {
  znodes::JuteWriter(encoded_).Ids({});
  if (!address.empty()) Add({"ip", HostOf(address)});
  if (!subject.empty()) Add({"x509", subject});
  if (options.skips_acls) Add(kAclsSkipped);
}

absl::Status Credentials::Login(std::string_view scheme, std::string_view secret) {
  if (scheme == "digest") {
    // ZooKeeper hashes the decoded text, but the ACLs that earlier releases of Lockstep made have the hash of the
    // bytes. The two identities are equal for valid UTF-8.
    absl::Status status;
    for (const std::string& form : {DecodeAsJava(secret), std::string(secret)}) {
      const std::string digest = DigestOf(form, options_.digest_algorithm);
      status.Update(AddLogin({"digest", digest}, digest == options_.super_digest));
    }
    return status;
  }
  // An ip or x509 login adds no identity, because the connection got those identities when it was accepted.
  const bool has_certificate = std::ranges::any_of(identities_, [](const auto& id) { return id.scheme == "x509"; });
  if (scheme == "ip" || (scheme == "x509" && has_certificate)) return absl::OkStatus();
  return absl::UnauthenticatedError(
      "the client tried to log in with a scheme other than digest, ip, or x509 with a client certificate");
}

// Kerberos reads its keytab and its configuration for every login.
std::function<void()> Credentials::PrepareSasl(std::string_view token) {
  if (has_ended_sasl_ || prepared_ != nullptr) return nullptr;
  if (sasl_ == nullptr && !token.empty() && options_.start_kerberos != nullptr) {
    sasl_ = options_.start_kerberos();
    is_kerberos_ = true;
  }
  if (!is_kerberos_) return nullptr;
  prepared_ = std::make_shared<absl::StatusOr<SaslStep>>();
  return [sasl = sasl_, result = prepared_, token = std::string(token)] { *result = sasl->Step(token); };
}

absl::StatusOr<std::optional<std::string>> Credentials::StepSasl(std::string_view token, runtime::Entropy& entropy) {
  if (has_ended_sasl_) return absl::UnauthenticatedError("the client began a second SASL login on its connection");
  // The protocol does not name the mechanism, but only DIGEST-MD5 begins with an empty token.
  if (sasl_ == nullptr && token.empty() && !options_.sasl_passwords.empty()) {
    sasl_ = StartDigestMd5(options_.sasl_passwords, entropy);
  } else if (sasl_ == nullptr) {
    return absl::UnauthenticatedError(
        absl::StrCat("the client asked for SASL with ", token.empty() ? "DIGEST-MD5" : "Kerberos",
                     ", which this member does not offer; configure it in --zookeeper-jaas-file"));
  }
  LOCKSTEP_CHECK(is_kerberos_ == (prepared_ != nullptr));
  absl::StatusOr<SaslStep> step = is_kerberos_ ? *std::exchange(prepared_, nullptr) : sasl_->Step(token);
  if (step.ok() && !step->user.has_value()) return step->token;
  sasl_.reset();
  has_ended_sasl_ = true;
  if (!step.ok()) return step.status();
  const auto mapped = options_.sasl_identities.find(*step->user);
  if (!is_kerberos_ && mapped != options_.sasl_identities.end()) step->user = mapped->second;
  const bool is_super = std::ranges::contains(options_.sasl_super_users, *step->user);
  if (absl::Status status = AddLogin({"sasl", *step->user}, is_super); !status.ok()) return status;
  return step->token;
}

absl::Status Credentials::AddLogin(const znodes::Id& id, bool is_super) {
  if (std::ranges::contains(identities_, id)) return absl::OkStatus();
  if (encoded_.size() + id.id.size() > kBytesMax) {
    return absl::UnauthenticatedError(absl::StrCat("the connection's logins exceed ", kBytesMax, " bytes"));
  }
  Add(id);
  if (is_super) Add({"super", ""});
  return absl::OkStatus();
}

std::string Credentials::EncodeWith(const znodes::Id& marker) const {
  std::string encoded = encoded_;
  znodes::JuteWriter(encoded)
      .String(marker.scheme)
      .String(marker.id)
      .PatchInt(0, static_cast<int32_t>(identities_.size() + 1));
  return encoded;
}

void Credentials::Add(const znodes::Id& id) {
  is_admitted_ = is_admitted_ || std::ranges::contains(options_.required_schemes, id.scheme);
  identities_.push_back(id);
  std::string encoded;
  znodes::JuteWriter(encoded).Ids(identities_);
  encoded_ = std::move(encoded);
  identities_ = znodes::JuteReader(encoded_).Ids();
}

}  // namespace lockstep::zookeeper
