// Tests which JSON Web Tokens are accepted.
#include "server/etcd/service/jwt.h"

#include <gtest/gtest.h>
#include <openssl/bio.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/pem.h>
#include <openssl/x509.h>

#include <memory>
#include <string>
#include <tuple>

#include "absl/strings/escaping.h"

namespace lockstep::server {
namespace {

struct Pair {
  std::string secret;
  std::string open;
};

Pair MakePair(EVP_PKEY* key) {
  const auto read = [](BIO* bio) {
    char* bytes = nullptr;
    const long size = BIO_get_mem_data(bio, &bytes);
    std::string text(bytes, static_cast<size_t>(size));
    BIO_free(bio);
    return text;
  };
  BIO* const secret = BIO_new(BIO_s_mem());
  BIO* const open = BIO_new(BIO_s_mem());
  PEM_write_bio_PrivateKey(secret, key, nullptr, nullptr, 0, nullptr, nullptr);
  PEM_write_bio_PUBKEY(open, key);
  EVP_PKEY_free(key);
  return {read(secret), read(open)};
}

std::shared_ptr<const Jwt> Make(const std::string& method, const std::string& secret, const std::string& open = "") {
  auto jwt = Jwt::Make({.method = method, .private_key = secret, .public_key = open, .ttl_seconds = 60});
  EXPECT_TRUE(jwt.ok()) << jwt.status();
  return jwt.ok() ? *jwt : nullptr;
}

TEST(JwtTest, ATokenIsAcceptedWithItsKeyUntilItExpires) {
  const Pair rsa = MakePair(EVP_PKEY_Q_keygen(nullptr, nullptr, "RSA", size_t{2048}));
  const Pair curve = MakePair(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"));
  const Pair wide = MakePair(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-521"));
  const Pair edwards = MakePair(EVP_PKEY_Q_keygen(nullptr, nullptr, "ED25519"));
  const struct {
    const char* method;
    Pair keys;
  } cases[] = {
      {"HS256", {"a secret", ""}}, {"RS256", rsa}, {"RS512", rsa}, {"PS384", rsa}, {"ES256", curve}, {"ES512", wide},
      {"EdDSA", edwards}};
  for (const auto& [method, keys] : cases) {
    const auto signer = Make(method, keys.secret);
    ASSERT_NE(signer, nullptr) << method;
    const std::string token = signer->Sign({"ann", 7}, 1000);
    const auto reader = keys.open.empty() ? signer : Make(method, "", keys.open);
    ASSERT_NE(reader, nullptr) << method;
    EXPECT_EQ(reader->can_sign(), keys.open.empty());
    const auto claims = reader->Verify(token, 1059);
    ASSERT_TRUE(claims.has_value()) << method;
    EXPECT_EQ(claims->user, "ann");
    EXPECT_EQ(claims->revision, 7u);
    EXPECT_FALSE(reader->Verify(token, 1060).has_value()) << method;
    // Changing any byte invalidates the token, except that the last character of a base64 text may have unused bits.
    for (size_t i = 0; i + 1 < token.size(); i += 7) {
      std::string changed = token;
      changed[i] = changed[i] == 'A' ? 'B' : 'A';
      EXPECT_FALSE(reader->Verify(changed, 1000).has_value()) << method << " " << i;
    }
    EXPECT_FALSE(Make("HS512", "another secret")->Verify(token, 1000).has_value());
  }
  EXPECT_FALSE(Make("RS512", rsa.secret)->Verify(Make("RS256", rsa.secret)->Sign({"ann", 7}, 0), 0).has_value());
}

TEST(JwtTest, KeysThatDoNotFitAreRefused) {
  const Pair curve = MakePair(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"));
  for (const auto& [method, secret, open] :
       {std::tuple("none", "x", ""), std::tuple("RS256", curve.secret.c_str(), ""), std::tuple("ES256", "no key", ""),
        std::tuple("ES256", "", "no key"), std::tuple("HS256", "", ""), std::tuple("", "", "")}) {
    EXPECT_FALSE(Jwt::Make({.method = method, .private_key = secret, .public_key = open}).ok()) << method;
  }
  for (const char* const token : {"", ".", "..", "a.b.c", "e30.e30."}) {
    EXPECT_FALSE(Make("ES256", curve.secret)->Verify(token, 0).has_value()) << token;
  }
}

TEST(JwtTest, ClaimsOfOtherIssuersAreReadAsInEtcd) {
  const auto is_valid_at_100 = [](const std::string& claims) {
    const std::string text =
        absl::WebSafeBase64Escape(R"({"alg":"HS256"})") + "." + absl::WebSafeBase64Escape("{" + claims + "}");
    unsigned char signature[32];
    HMAC(EVP_sha256(), "key", 3, reinterpret_cast<const unsigned char*>(text.data()), text.size(), signature, nullptr);
    const std::string token = text + "." + absl::WebSafeBase64Escape(std::string(signature, signature + 32));
    return Make("HS256", "key")->Verify(token, 100).has_value();
  };
  EXPECT_TRUE(is_valid_at_100(R"("username":"ann","revision":7,"exp":101,"nbf":100)"));
  EXPECT_FALSE(is_valid_at_100(R"("username":"ann","revision":7,"exp":200,"nbf":101)"));
  EXPECT_FALSE(is_valid_at_100(R"("username":"ann","revision":7,"exp":200,"nbf":"soon")"));
  EXPECT_FALSE(is_valid_at_100(R"("username":"ann","revision":7,"exp":"never")"));
  EXPECT_TRUE(is_valid_at_100(R"("username":"ann","revision":7.0)"));
  EXPECT_FALSE(is_valid_at_100(R"("username":"ann","revision":-1)"));
  EXPECT_FALSE(is_valid_at_100(R"("revision":7)"));
}

TEST(JwtTest, ThePublicKeyMayBeACertificateAndMustMatch) {
  EVP_PKEY* const key = EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256");
  X509* const certificate = X509_new();
  X509_gmtime_adj(X509_getm_notBefore(certificate), 0);
  X509_gmtime_adj(X509_getm_notAfter(certificate), 60);
  X509_set_pubkey(certificate, key);
  X509_sign(certificate, key, EVP_sha256());
  BIO* const bio = BIO_new(BIO_s_mem());
  PEM_write_bio_X509(bio, certificate);
  char* bytes = nullptr;
  const long size = BIO_get_mem_data(bio, &bytes);
  const std::string pem(bytes, static_cast<size_t>(size));
  BIO_free(bio);
  X509_free(certificate);
  const std::string token = Make("ES256", MakePair(key).secret, pem)->Sign({"ann", 7, 42}, 0);
  EXPECT_EQ(Make("ES256", "", pem)->Verify(token, 0).value().cluster_id, 42u);

  const Pair other = MakePair(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"));
  EXPECT_FALSE(Jwt::Make({.method = "ES256", .private_key = other.secret, .public_key = pem}).ok());
}

}  // namespace
}  // namespace lockstep::server
