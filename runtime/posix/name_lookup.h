// NameLookup is the interface for host name resolution. SystemNames implements it with the system's resolver.
//
// SystemNames calls getaddrinfo on a separate thread for each lookup, so that lookups do not block each other. A DNS
// library such as c-ares would need no threads, but /etc/nsswitch.conf may list sources other than DNS and /etc/hosts,
// and names must resolve as they do in every other program.
#ifndef LOCKSTEP_RUNTIME_POSIX_NAME_LOOKUP_H_
#define LOCKSTEP_RUNTIME_POSIX_NAME_LOOKUP_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "runtime/posix/event_loop.h"
#include "runtime/posix/socket_address.h"

namespace lockstep::runtime {

class NameLookup {
 public:
  virtual ~NameLookup() = default;
  // A lookup yields a non-empty list of addresses without ports. Errors: NotFound if the name has none; Unavailable if
  // the lookup failed.
  using Found = absl::StatusOr<std::vector<SocketAddress>>;
  // Looks up the addresses of one family (AF_INET or AF_INET6). `done` runs later on the loop's thread, possibly after
  // minutes, and never after this object has been destroyed.
  virtual void Look(const std::string& host, int family, std::function<void(Found)> done) = 0;
};

class SystemNames final : public NameLookup {
 public:
  explicit SystemNames(EventLoop& loop);
  ~SystemNames() override;

  void Look(const std::string& host, int family, std::function<void(Found)> done) override;

 private:
  struct Shared;
  const std::shared_ptr<Shared> shared_;  // The lookup threads share this state, and may outlive this object.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_POSIX_NAME_LOOKUP_H_
