// This file implements SASL's mechanism DIGEST-MD5 (RFC 2831) on the seams, so that it runs in the simulator and in
// the static programs.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_DIGEST_MD5_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_DIGEST_MD5_H_

#include <map>
#include <memory>
#include <string>

#include "runtime/entropy.h"
#include "server/zookeeper/sasl.h"

namespace lockstep::zookeeper {

// `passwords` maps each user to the password, and must outlive the exchange.
std::unique_ptr<SaslExchange> StartDigestMd5(const std::map<std::string, std::string>& passwords,
                                             runtime::Entropy& entropy);

}  // namespace lockstep::zookeeper

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_DIGEST_MD5_H_
