#include "server/etcd/service/passwords.h"

#include <crypt.h>
#include <openssl/crypto.h>

#include <algorithm>
#include <memory>

namespace lockstep::server {
namespace {

constexpr size_t kPasswordBytesMax = 72;

// Returns an empty string if `setting` is not a valid bcrypt setting.
std::string Crypt(const std::string& password, const char* setting) {
  const auto space = std::make_unique<crypt_data>();
  const char* const hash = crypt_r(password.c_str(), setting, space.get());
  return hash == nullptr || *hash != '$' ? "" : hash;
}

}  // namespace

bool CanBeHashed(const std::string& password) {
  return password.size() <= kPasswordBytesMax && !password.contains('\0');
}

std::string HashPassword(const std::string& password, int cost, const Salt& salt) {
  std::array<char, sizeof salt> bytes;
  const auto* const begin = reinterpret_cast<const char*>(salt.data());
  std::copy(begin, begin + bytes.size(), bytes.begin());
  std::array<char, CRYPT_GENSALT_OUTPUT_SIZE> setting;
  const auto count = static_cast<unsigned long>(std::clamp(cost, kBcryptCostMin, kBcryptCostMax));
  if (crypt_gensalt_rn("$2b$", count, bytes.data(), static_cast<int>(bytes.size()), setting.data(),
                       static_cast<int>(setting.size())) == nullptr) {
    return "";
  }
  return Crypt(password, setting.data());
}

bool IsBcryptHash(const std::string& text) {
  // A bcrypt hash consists of a prefix such as "$2a$10$" and 53 characters of salt and digest.
  constexpr size_t kHashBytes = 60;
  constexpr size_t kPrefixBytes = 7;
  const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
  const auto is_encoded = [&](char c) {
    return c == '.' || c == '/' || is_digit(c) || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
  };
  if (text.size() != kHashBytes || !is_digit(text[4]) || !is_digit(text[5]) || text[6] != '$') return false;
  const int cost = (text[4] - '0') * 10 + (text[5] - '0');
  return (text.starts_with("$2a$") || text.starts_with("$2b$") || text.starts_with("$2y$")) && cost >= kBcryptCostMin &&
         cost <= kBcryptCostMax && std::all_of(text.begin() + kPrefixBytes, text.end(), is_encoded);
}

bool IsPassword(const std::string& password, const std::string& hash) {
  const std::string significant = password.substr(0, kPasswordBytesMax);
  if (!CanBeHashed(significant) || !IsBcryptHash(hash)) return false;
  const std::string mine = Crypt(significant, hash.c_str());
  return mine.size() == hash.size() && CRYPTO_memcmp(mine.data(), hash.data(), hash.size()) == 0;
}

}  // namespace lockstep::server
