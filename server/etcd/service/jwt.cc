#include "server/etcd/service/jwt.h"

#include <openssl/bio.h>
#include <openssl/crypto.h>
#include <openssl/ecdsa.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>
#include <openssl/x509.h>

#include <algorithm>
#include <iterator>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

namespace lockstep::server {
namespace {

const unsigned char* Bytes(std::string_view text) { return reinterpret_cast<const unsigned char*>(text.data()); }
unsigned char* Bytes(std::string& text) { return reinterpret_cast<unsigned char*>(text.data()); }

absl::Status Refuse(const std::string& why) { return absl::InvalidArgumentError("invalid JWT options: " + why); }

std::string Encode(std::string_view text) {
  return absl::WebSafeBase64Escape(absl::string_view(text.data(), text.size()));
}

std::optional<std::string> Decode(std::string_view text) {
  std::string decoded;
  if (!absl::WebSafeBase64Unescape(absl::string_view(text.data(), text.size()), &decoded)) return std::nullopt;
  return decoded;
}

EVP_PKEY* ReadPem(const std::string& pem, bool is_private) {
  BIO* const text = BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size()));
  // The passphrase callback always fails, so an encrypted key is refused instead of causing a prompt.
  const auto never = [](char*, int, int, void*) { return -1; };
  EVP_PKEY* key = is_private ? PEM_read_bio_PrivateKey(text, nullptr, never, nullptr)
                             : PEM_read_bio_PUBKEY(text, nullptr, never, nullptr);
  if (key == nullptr && !is_private && BIO_reset(text) > 0) {
    X509* const certificate = PEM_read_bio_X509(text, nullptr, never, nullptr);
    if (certificate != nullptr) key = X509_get_pubkey(certificate);
    X509_free(certificate);
  }
  BIO_free(text);
  return key;
}

// Converts an ECDSA signature from OpenSSL's DER to the JWT format, which is two numbers of `bytes` bytes each.
std::string FromDer(const std::string& der, size_t bytes) {
  const unsigned char* at = Bytes(std::string_view(der));
  ECDSA_SIG* const pair = d2i_ECDSA_SIG(nullptr, &at, static_cast<long>(der.size()));
  std::string plain(2 * bytes, '\0');
  if (pair != nullptr) {
    BN_bn2binpad(ECDSA_SIG_get0_r(pair), Bytes(plain), static_cast<int>(bytes));
    BN_bn2binpad(ECDSA_SIG_get0_s(pair), Bytes(plain) + bytes, static_cast<int>(bytes));
  }
  ECDSA_SIG_free(pair);
  return plain;
}

std::string ToDer(std::string_view plain) {
  const auto half = static_cast<int>(plain.size() / 2);
  ECDSA_SIG* const pair = ECDSA_SIG_new();
  ECDSA_SIG_set0(pair, BN_bin2bn(Bytes(plain), half, nullptr), BN_bin2bn(Bytes(plain) + half, half, nullptr));
  std::string der(static_cast<size_t>(i2d_ECDSA_SIG(pair, nullptr)), '\0');
  unsigned char* at = Bytes(der);
  i2d_ECDSA_SIG(pair, &at);
  ECDSA_SIG_free(pair);
  return der;
}

struct EndContext {
  void operator()(EVP_MD_CTX* context) const { EVP_MD_CTX_free(context); }
};
using Context = std::unique_ptr<EVP_MD_CTX, EndContext>;

// Returns the claims if they are well formed and valid at `now_seconds`. As in etcd, "exp" and "nbf" are optional.
std::optional<Jwt::Claims> ReadClaims(const nlohmann::json& json, int64_t now_seconds) {
  if (!json.is_object()) return std::nullopt;
  const auto now = static_cast<double>(now_seconds);
  if (const auto exp = json.find("exp"); exp != json.end() && !(exp->is_number() && now < exp->get<double>())) {
    return std::nullopt;
  }
  if (const auto nbf = json.find("nbf"); nbf != json.end() && !(nbf->is_number() && now >= nbf->get<double>())) {
    return std::nullopt;
  }
  const auto user = json.find("username");
  const auto revision = json.find("revision");
  if (user == json.end() || !user->is_string() || revision == json.end() || !revision->is_number()) return std::nullopt;
  // Some issuers write every number as a float.
  if (revision->get<double>() < 0 || revision->get<double>() >= 0x1p63) return std::nullopt;
  Jwt::Claims claims{user->get<std::string>(), revision->get<uint64_t>()};
  // The cluster id is encoded as a string, because many JSON libraries round 64-bit numbers.
  const auto cluster = json.find("lockstep_cluster");
  if (cluster != json.end() &&
      !(cluster->is_string() && absl::SimpleAtoi(cluster->get<std::string>(), &claims.cluster_id))) {
    return std::nullopt;
  }
  return claims;
}

}  // namespace

absl::StatusOr<std::shared_ptr<const Jwt>> Jwt::Make(const Keys& keys) {
  static constexpr struct {
    std::string_view name;
    Family family;
    int key_type;
  } kFamilies[] = {{"HS", Family::kHmac, EVP_PKEY_HMAC},
                   {"RS", Family::kRsa, EVP_PKEY_RSA},
                   {"PS", Family::kRsaPss, EVP_PKEY_RSA},
                   {"ES", Family::kEcdsa, EVP_PKEY_EC},
                   {"Ed", Family::kEd25519, EVP_PKEY_ED25519}};
  const auto* const family = std::find_if(std::begin(kFamilies), std::end(kFamilies),
                                          [&](const auto& known) { return keys.method.starts_with(known.name); });
  const std::string size = keys.method.size() < 2 ? "" : keys.method.substr(2);
  const bool is_known =
      family != std::end(kFamilies) &&
      (family->family == Family::kEd25519 ? size == "DSA" : size == "256" || size == "384" || size == "512");
  if (!is_known) {
    return Refuse(
        absl::StrCat("unknown sign-method '", keys.method, "'; use HS, RS, PS or ES with 256, 384 or 512, or EdDSA"));
  }
  std::shared_ptr<Jwt> jwt(new Jwt());
  jwt->method_ = keys.method;
  jwt->family_ = family->family;
  jwt->ttl_seconds_ = keys.ttl_seconds;
  jwt->can_sign_ = !keys.private_key.empty();
  if (family->family != Family::kEd25519) {
    jwt->digest_ = size == "256" ? EVP_sha256() : size == "384" ? EVP_sha384() : EVP_sha512();
  }
  if (family->family == Family::kHmac) {
    if (!jwt->can_sign_) return Refuse("priv-key must name a file that holds the secret");
    jwt->key_.reset(EVP_PKEY_new_raw_private_key(EVP_PKEY_HMAC, nullptr, Bytes(std::string_view(keys.private_key)),
                                                 keys.private_key.size()));
  } else {
    jwt->key_.reset(ReadPem(jwt->can_sign_ ? keys.private_key : keys.public_key, jwt->can_sign_));
  }
  const bool is_pem = family->family != Family::kHmac;
  if (jwt->key_ == nullptr || (is_pem && EVP_PKEY_get_base_id(jwt->key_.get()) != family->key_type)) {
    return Refuse(absl::StrCat(jwt->can_sign_ ? "priv-key" : "pub-key", " holds no key for ", keys.method));
  }
  if (is_pem && jwt->can_sign_ && !keys.public_key.empty()) {
    const std::unique_ptr<EVP_PKEY, End> public_key(ReadPem(keys.public_key, /*is_private=*/false));
    if (public_key == nullptr || EVP_PKEY_eq(public_key.get(), jwt->key_.get()) != 1) {
      return Refuse("pub-key does not hold the public key of priv-key");
    }
  }
  return jwt;
}

bool Jwt::Prepare(EVP_PKEY_CTX* context) const {
  return family_ != Family::kRsaPss || (EVP_PKEY_CTX_set_rsa_padding(context, RSA_PKCS1_PSS_PADDING) > 0 &&
                                        EVP_PKEY_CTX_set_rsa_pss_saltlen(context, RSA_PSS_SALTLEN_DIGEST) > 0);
}

std::string Jwt::SignatureOf(std::string_view text) const {
  const Context context(EVP_MD_CTX_new());
  EVP_PKEY_CTX* of_key = nullptr;
  size_t size = 0;
  if (EVP_DigestSignInit(context.get(), &of_key, digest_, nullptr, key_.get()) <= 0 || !Prepare(of_key) ||
      EVP_DigestSign(context.get(), nullptr, &size, Bytes(text), text.size()) <= 0) {
    return "";
  }
  std::string signature(size, '\0');
  if (EVP_DigestSign(context.get(), Bytes(signature), &size, Bytes(text), text.size()) <= 0) return "";
  signature.resize(size);
  if (family_ != Family::kEcdsa) return signature;
  return FromDer(signature, static_cast<size_t>(EVP_PKEY_get_bits(key_.get()) + 7) / 8);
}

bool Jwt::IsSignature(std::string_view text, std::string_view signature) const {
  if (family_ == Family::kHmac) {
    const std::string mine = SignatureOf(text);
    return !mine.empty() && mine.size() == signature.size() &&
           CRYPTO_memcmp(mine.data(), signature.data(), mine.size()) == 0;
  }
  if (signature.empty()) return false;
  const std::string theirs = family_ == Family::kEcdsa ? ToDer(signature) : std::string(signature);
  const Context context(EVP_MD_CTX_new());
  EVP_PKEY_CTX* of_key = nullptr;
  return EVP_DigestVerifyInit(context.get(), &of_key, digest_, nullptr, key_.get()) > 0 && Prepare(of_key) &&
         EVP_DigestVerify(context.get(), Bytes(std::string_view(theirs)), theirs.size(), Bytes(text), text.size()) == 1;
}

std::string Jwt::Sign(const Claims& claims, int64_t now_seconds) const {
  const nlohmann::json header = {{"alg", method_}, {"typ", "JWT"}};
  nlohmann::json body = {{"username", claims.user}, {"revision", claims.revision}, {"exp", now_seconds + ttl_seconds_}};
  if (claims.cluster_id != 0) body["lockstep_cluster"] = std::to_string(claims.cluster_id);
  const std::string text = absl::StrCat(Encode(header.dump()), ".", Encode(body.dump()));
  return absl::StrCat(text, ".", Encode(SignatureOf(text)));
}

std::optional<Jwt::Claims> Jwt::Verify(std::string_view token, int64_t now_seconds) const {
  const size_t first = token.find('.');
  const size_t last = token.rfind('.');
  if (first == std::string_view::npos || first == last) return std::nullopt;
  const auto signature = Decode(token.substr(last + 1));
  if (!signature.has_value() || !IsSignature(token.substr(0, last), *signature)) return std::nullopt;
  const auto header = Decode(token.substr(0, first));
  const auto body = Decode(token.substr(first + 1, last - first - 1));
  if (!header.has_value() || !body.has_value()) return std::nullopt;
  const auto header_json = nlohmann::json::parse(*header, nullptr, /*allow_exceptions=*/false);
  // Refuse a token whose header names any algorithm but the configured one, because the key is valid only for that one.
  if (!header_json.is_object() || !header_json.contains("alg") || header_json.at("alg") != method_) return std::nullopt;
  return ReadClaims(nlohmann::json::parse(*body, nullptr, /*allow_exceptions=*/false), now_seconds);
}

}  // namespace lockstep::server
