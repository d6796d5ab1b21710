// These functions hash passwords with bcrypt. Hashing and comparing are slow by design, so they must not run on the
// node's thread.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_PASSWORDS_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_PASSWORDS_H_

#include <array>
#include <cstdint>
#include <string>

namespace lockstep::server {

inline constexpr int kBcryptCostMin = 4;
inline constexpr int kBcryptCostMax = 31;

using Salt = std::array<uint64_t, 2>;

// Returns true if bcrypt uses all of `password`: it has at most 72 bytes, and none of them is zero.
bool CanBeHashed(const std::string& password);
// Returns the hash, or an empty string if this system has no bcrypt. Each increment of `cost` doubles the time, and 10
// takes about 50 ms. Requires: CanBeHashed(password).
std::string HashPassword(const std::string& password, int cost, const Salt& salt);
// Returns true if `password` matches `hash`. Like bcrypt in etcd, it compares only the first 72 bytes, so users who set
// a longer password in an older etcd can still log in.
bool IsPassword(const std::string& password, const std::string& hash);
// Returns true if `text` has the form of a bcrypt hash.
bool IsBcryptHash(const std::string& text);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_PASSWORDS_H_
