#include "server/zookeeper/hashes.h"

#include <openssl/err.h>
#include <openssl/evp.h>

#include <array>

namespace lockstep::zookeeper {

std::string HashOf(const std::string& algorithm, std::string_view bytes) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> hash;
  size_t size = 0;
  if (EVP_Q_digest(nullptr, algorithm.c_str(), nullptr, bytes.data(), bytes.size(), hash.data(), &size) != 1) {
    ERR_clear_error();
    return "";
  }
  return {hash.begin(), hash.begin() + size};
}

}  // namespace lockstep::zookeeper
