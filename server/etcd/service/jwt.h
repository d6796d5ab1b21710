// Jwt signs and verifies JSON Web Tokens, which authenticate a user without any state on the server. Members that share
// a key accept each other's tokens.
//
//     header {"alg":"RS256","typ":"JWT"} . claims {"exp":…,"lockstep_cluster":…,"revision":…,"username":…} . signature
//
// Each of the three parts is in base64url.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_JWT_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_JWT_H_

#include <openssl/evp.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace lockstep::server {

class Jwt {
 public:
  struct Keys {
    std::string method;  // The method is EdDSA, or one of HS, RS, PS and ES followed by 256, 384 or 512.
    // Holds a PEM private key, or the secret for HS methods. If it is empty, tokens can be verified but not issued.
    std::string private_key;
    std::string public_key;  // Holds a PEM public key or certificate, which must match the private key if there is one.
    int64_t ttl_seconds = 300;
  };
  struct Claims {
    std::string user;
    uint64_t revision = 0;  // Holds the revision of the users and roles (kvsm::Auth) at the time of the login.
    // Identifies the cluster that issued the token, or is 0 if the token names none. A restored cluster has a new id
    // and refuses the old cluster's tokens. That matters because a restore rolls the auth revision back, so an old
    // token could otherwise become valid again.
    uint64_t cluster_id = 0;
  };

  // Creates a signer and verifier. Errors: InvalidArgument if the algorithm or the keys are unusable.
  static absl::StatusOr<std::shared_ptr<const Jwt>> Make(const Keys& keys);

  bool can_sign() const { return can_sign_; }
  // Requires: can_sign().
  std::string Sign(const Claims& claims, int64_t now_seconds) const;
  // Returns nothing if the signature or the claims are invalid, or the time is outside [nbf, exp).
  std::optional<Claims> Verify(std::string_view token, int64_t now_seconds) const;

 private:
  enum class Family : uint8_t { kHmac, kRsa, kRsaPss, kEcdsa, kEd25519 };
  struct End {
    void operator()(EVP_PKEY* key) const { EVP_PKEY_free(key); }
  };
  Jwt() = default;
  std::string SignatureOf(std::string_view text) const;
  bool IsSignature(std::string_view text, std::string_view signature) const;
  // Sets the padding parameters that the algorithm family needs.
  bool Prepare(EVP_PKEY_CTX* context) const;

  std::string method_;
  Family family_ = Family::kHmac;
  const EVP_MD* digest_ = nullptr;  // The hash algorithm is null if the key type determines it (EdDSA).
  int64_t ttl_seconds_ = 0;
  bool can_sign_ = false;
  std::unique_ptr<EVP_PKEY, End> key_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_JWT_H_
