// Credentials holds the authenticated identities of one connection. They are valid only for that connection, so a
// client logs in again after it has reconnected.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_CREDENTIALS_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_CREDENTIALS_H_

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "kvsm/znodes/protocol.h"
#include "runtime/entropy.h"
#include "server/zookeeper/options.h"
#include "server/zookeeper/sasl.h"

namespace lockstep::zookeeper {

// With Options::skips_acls, every connection has this identity. Its scheme passes every permission check.
inline constexpr znodes::Id kAclsSkipped = {"super", "skipACL"};

class Credentials {
 public:
  // Every write carries its connection's identities into the log, so their encoded size is limited.
  static constexpr size_t kBytesMax = 16 << 10;

  // `address` is the client's address, and `subject` is the subject of its TLS certificate. Either may be empty.
  // `options` must outlive this object.
  Credentials(std::string_view address, std::string_view subject, const Options& options);
  Credentials(const Credentials&) = delete;
  Credentials& operator=(const Credentials&) = delete;

  // Handles an auth request. As in ZooKeeper, a digest login with a wrong password succeeds, and yields an identity
  // that no ACL names. Errors: Unauthenticated if the scheme is unknown or the identities would exceed kBytesMax.
  absl::Status Login(std::string_view scheme, std::string_view secret);
  // Returns the work that must have run before StepSasl gets `token`, or null if there is none left. That work may
  // block, run on another thread, and outlive this object.
  std::function<void()> PrepareSasl(std::string_view token);
  // Handles one step of a SASL login, and returns the token for the client. As in ZooKeeper, a connection has
  // one attempt. Errors: Unauthenticated.
  absl::StatusOr<std::optional<std::string>> StepSasl(std::string_view token, runtime::Entropy& entropy);

  // Returns true if the identities satisfy Options::required_schemes.
  bool is_admitted() const { return is_admitted_; }
  // Returns the encoding of the identities, followed by `marker`.
  std::string EncodeWith(const znodes::Id& marker) const;

  // The results of identities() and encoded() are valid until the next login.
  znodes::Identities identities() const { return identities_; }
  std::string_view encoded() const { return encoded_; }

 private:
  absl::Status AddLogin(const znodes::Id& id, bool is_super);
  void Add(const znodes::Id& id);

  const Options& options_;
  bool is_admitted_;
  bool has_ended_sasl_ = false;
  std::shared_ptr<SaslExchange> sasl_;  // This is null unless a SASL login is in progress.
  bool is_kerberos_ = false;
  std::shared_ptr<absl::StatusOr<SaslStep>> prepared_;  // The work of PrepareSasl leaves its result here.
  std::string encoded_;
  std::vector<znodes::Id> identities_;  // The identities point into `encoded_`.
};

// Returns the host of "host:port", without the brackets of an IPv6 address.
std::string_view HostOf(std::string_view address);

// Returns the digest identity for "user:password", which is "user:" followed by base64(hash("user:password")).
std::string DigestOf(std::string_view user_and_password, const std::string& algorithm = "SHA1");

}  // namespace lockstep::zookeeper

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_CREDENTIALS_H_
