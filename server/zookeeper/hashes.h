// This file computes the hashes that logins need.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_HASHES_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_HASHES_H_

#include <string>
#include <string_view>

namespace lockstep::zookeeper {

// Returns the hash of `bytes`, or an empty string if the algorithm is unknown. `algorithm` is a name such as "SHA-256".
std::string HashOf(const std::string& algorithm, std::string_view bytes);

}  // namespace lockstep::zookeeper

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_HASHES_H_
