// Fuzzes the verification of JSON Web Tokens.
//
// If the first byte is even, the rest is a token, which is verified with a key of each family. If it is odd, the rest
// is a header and claims with a newline between them. They get a valid signature, so that they reach the JSON parser.
#include <openssl/hmac.h>
#include <openssl/pem.h>

#include <array>
#include <memory>

#include "absl/strings/escaping.h"
#include "core/check.h"
#include "server/etcd/service/jwt.h"
#include "tests/fuzzers/fuzzer.h"

namespace lockstep::tests {
namespace {

using server::Jwt;

constexpr std::string_view kSecret = "a secret for the fuzzer";
constexpr int64_t kNow = 1000;

// Returns `key` as PEM and frees it.
std::string ToPem(EVP_PKEY* key) {
  BIO* const out = BIO_new(BIO_s_mem());
  LOCKSTEP_CHECK(PEM_write_bio_PrivateKey(out, key, nullptr, nullptr, 0, nullptr, nullptr) == 1);
  std::string pem(BIO_ctrl_pending(out), '\0');
  BIO_read(out, pem.data(), static_cast<int>(pem.size()));
  BIO_free(out);
  EVP_PKEY_free(key);
  return pem;
}

// Returns one verifier for each family of signature algorithms. The first is HS256.
const std::vector<std::shared_ptr<const Jwt>>& Verifiers() {
  static const auto* const verifiers = [] {
    const std::string rsa = ToPem(EVP_PKEY_Q_keygen(nullptr, nullptr, "RSA", size_t{1024}));
    const std::vector<Jwt::Keys> keys = {{"HS256", std::string(kSecret)},
                                         {"RS256", rsa},
                                         {"PS256", rsa},
                                         {"ES256", ToPem(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"))},
                                         {"EdDSA", ToPem(EVP_PKEY_Q_keygen(nullptr, nullptr, "ED25519"))}};
    auto* const made = new std::vector<std::shared_ptr<const Jwt>>;
    for (const Jwt::Keys& each : keys) made->push_back(Jwt::Make(each).value());
    return made;
  }();
  return *verifiers;
}

std::string Encode(std::string_view text) { return absl::WebSafeBase64Escape({text.data(), text.size()}); }

std::string SignWithHmac(std::string_view header, std::string_view claims) {
  const std::string text = Encode(header) + "." + Encode(claims);
  std::array<unsigned char, 32> mac{};
  HMAC(EVP_sha256(), kSecret.data(), static_cast<int>(kSecret.size()),
       reinterpret_cast<const unsigned char*>(text.data()), text.size(), mac.data(), nullptr);
  return text + "." + Encode(std::string(mac.begin(), mac.end()));
}

}  // namespace

std::vector<std::string> FuzzSeeds() {
  std::vector<std::string> seeds = {
      "1{\"alg\":\"HS256\",\"typ\":\"JWT\"}\n{\"exp\":2e3,\"nbf\":5,\"revision\":3,\"username\":\"r\\u00e9\"}",
      "1{\"alg\":\"HS256\"}\n{\"exp\":2000,\"lockstep_cluster\":\"12\",\"revision\":3,\"username\":\"a\",\"x\":[{}]}"};
  for (const auto& jwt : Verifiers()) seeds.push_back("0" + jwt->Sign({"root", 7}, kNow));
  return seeds;
}

bool FuzzOne(std::string_view input) {
  if (input.empty()) return false;
  const std::string_view rest = input.substr(1);
  if ((input[0] & 1) == 0) {
    bool is_accepted = false;
    for (const auto& jwt : Verifiers()) {
      const auto claims = jwt->Verify(rest, kNow);
      // No mutated input may yield a valid token with different claims.
      if (claims.has_value()) LOCKSTEP_CHECK(claims->user == "root" && claims->revision == 7);
      is_accepted = is_accepted || claims.has_value();
    }
    return is_accepted;
  }
  const size_t newline = rest.find('\n');
  if (newline == std::string_view::npos) return false;
  const Jwt& jwt = *Verifiers().front();
  const auto claims = jwt.Verify(SignWithHmac(rest.substr(0, newline), rest.substr(newline + 1)), kNow);
  if (!claims.has_value()) return false;
  const auto again = jwt.Verify(jwt.Sign(*claims, kNow), kNow);
  LOCKSTEP_CHECK(again.has_value() && again->user == claims->user && again->revision == claims->revision);
  return true;
}

}  // namespace lockstep::tests
