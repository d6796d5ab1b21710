// Resolver caches the addresses of host names, and returns them in the order in which to try them.
//
// Addresses change; a container gets a new one at every start. Each connection therefore triggers a new lookup, unless
// the result is less than a second old. The cached result is used if the lookup is slow or fails, so members that have
// connected once can reconnect during a DNS outage. A response that the name does not exist discards the cached result.
//
// IPv6 and IPv4 addresses alternate [RFC 8305]. After a connection is made, its address moves to the end of the list
// until the connection has stayed up for a while, because the name may also resolve to an unrelated server that accepts
// connections.
#ifndef LOCKSTEP_RUNTIME_POSIX_RESOLVER_H_
#define LOCKSTEP_RUNTIME_POSIX_RESOLVER_H_

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "runtime/clock.h"
#include "runtime/lifetime.h"
#include "runtime/posix/name_lookup.h"
#include "runtime/posix/socket_address.h"

namespace lockstep::runtime {

class Resolver {
 public:
  // All arguments must outlive this object.
  Resolver(const Clock& clock, Scheduler& scheduler, NameLookup& lookup)
      : clock_(clock), scheduler_(scheduler), lookup_(lookup) {}
  ~Resolver() { lifetime_.End(); }
  Resolver(const Resolver&) = delete;
  Resolver& operator=(const Resolver&) = delete;

  // Calls `done` later with a non-empty list of addresses without ports, or with an error. There is no timeout: a
  // caller that gives up ignores the callback, and its next call finds the result in the cache.
  using Done = std::function<void(const NameLookup::Found&)>;
  void Resolve(const std::string& host, Done done);

  // Call Connected when a connection to `address` of `host` is established, and Lasted once it has stayed up.
  void Connected(const std::string& host, const SocketAddress& address);
  void Lasted(const std::string& host, const SocketAddress& address);

 private:
  // An Answer is the cached result for one address family.
  struct Answer {
    bool is_pending = false;  // This flag is set while a lookup is in progress.
    int64_t answered_at = 0;
    int64_t found_at = 0;
    std::vector<SocketAddress> addresses;
    absl::Status error;
  };
  struct Name {
    std::array<Answer, 2> answers;  // The IPv6 result comes first, and then the IPv4 result.
    std::vector<Done> waiting;
    // Holds the addresses that have accepted a connection which has not yet proved stable. A higher value means a more
    // recent connection, and that the address is tried later.
    std::map<std::string, uint64_t> used;
  };

  void OnLookupDone(const std::string& host, size_t family, NameLookup::Found found);
  void NotifyAfter(const std::string& host, int64_t delay_micros);
  void NotifyWaiters(const std::string& host);
  std::vector<SocketAddress> Order(const Name& name) const;

  const Clock& clock_;
  Scheduler& scheduler_;
  NameLookup& lookup_;
  Lifetime lifetime_;
  std::map<std::string, Name> names_;
  uint64_t uses_ = 0;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_POSIX_RESOLVER_H_
