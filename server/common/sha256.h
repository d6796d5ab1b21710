// Sha256 computes a SHA-256 digest incrementally.
#ifndef LOCKSTEP_SERVER_COMMON_SHA256_H_
#define LOCKSTEP_SERVER_COMMON_SHA256_H_

#include <openssl/evp.h>

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include "core/check.h"

namespace lockstep::server {

class Sha256 {
 public:
  static constexpr size_t kBytes = 32;

  Sha256() { LOCKSTEP_CHECK(context_ != nullptr && EVP_DigestInit_ex(context_.get(), EVP_sha256(), nullptr) == 1); }
  void Add(std::string_view bytes) {
    LOCKSTEP_CHECK(EVP_DigestUpdate(context_.get(), bytes.data(), bytes.size()) == 1);
  }
  // Returns the raw digest. The object must not be used afterwards.
  std::string Finish() {
    std::string digest(kBytes, '\0');
    LOCKSTEP_CHECK(EVP_DigestFinal_ex(context_.get(), reinterpret_cast<unsigned char*>(digest.data()), nullptr) == 1);
    return digest;
  }

 private:
  std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)> context_{EVP_MD_CTX_new(), EVP_MD_CTX_free};
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_COMMON_SHA256_H_
