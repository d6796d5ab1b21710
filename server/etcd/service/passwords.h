// Passwords as bcrypt's hashes, which take long to make and to compare, on purpose: not for the node's thread.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_PASSWORDS_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_PASSWORDS_H_

#include <array>
#include <cstdint>
#include <string>

namespace lockstep::runtime {

inline constexpr int kBcryptCostMin = 4;
inline constexpr int kBcryptCostMax = 31;

using Salt = std::array<uint64_t, 2>;

// Whether bcrypt sees all of it: at most 72 bytes, none of them zero.
bool CanBeHashed(const std::string& password);
// Each step of `cost` doubles the time; 10 takes some 50 ms. Requires: CanBeHashed. Empty: this system has no bcrypt.
std::string HashPassword(const std::string& password, int cost, const Salt& salt);
// Returns true if `password` matches `hash`. Like bcrypt in etcd, it compares only the first 72 bytes, so users who got
// a longer password from an older etcd can log in.
bool IsPassword(const std::string& password, const std::string& hash);
// Returns true if `text` has the form of a bcrypt hash.
bool IsBcryptHash(const std::string& text);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_PASSWORDS_H_
