// HealthPages serves the liveness and readiness endpoints, in etcd's format.
//
//     /livez    the process works. It ignores the quorum, because a failed probe causes a restart, which cannot help.
//     /readyz   this member can serve clients
//     /health   the older endpoint, which combines both
#ifndef LOCKSTEP_SERVER_MEMBER_MONITORING_HEALTH_PAGES_H_
#define LOCKSTEP_SERVER_MEMBER_MONITORING_HEALTH_PAGES_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "runtime/clock.h"
#include "runtime/group/group.h"
#include "runtime/lifetime.h"
#include "server/etcd/service/services.h"
#include "server/http/http_pages.h"
#include "server/member/monitoring/vitals.h"
#include "server/member/publication.h"
#include "server/store/kv_machine.h"

namespace lockstep::server {

class ZooKeeperPort;

class HealthPages {
 public:
  // All references must outlive this object. `zookeeper` is null if the member has no such port.
  HealthPages(runtime::Scheduler& scheduler, const KvMachine& machine, const Services& services,
              const Publication& publication, const Vitals& vitals, runtime::Group& node, ZooKeeperPort* zookeeper,
              bool is_observer)
      : scheduler_(scheduler),
        machine_(machine),
        services_(services),
        publication_(publication),
        vitals_(vitals),
        node_(node),
        zookeeper_(zookeeper),
        is_observer_(is_observer) {}

  // Returns false if the path is not a health endpoint. Otherwise responds, possibly later, and returns true.
  bool Serve(const HttpRequest& request, const std::shared_ptr<HttpReply>& reply);

  // The next two methods return the numbers of successful and of failed /health requests.
  uint64_t successes() const { return successes_; }
  uint64_t failures() const { return failures_; }

 private:
  // Maps the name of each check to the reason for its failure, which is empty if the check passes.
  using Checks = std::map<std::string, std::string, std::less<>>;

  void ServeHealth(const HttpRequest& request, const std::shared_ptr<HttpReply>& reply);
  Checks RunChecks(bool is_live) const;
  // Calls `done` with true if a linearizable read succeeds within five seconds, or longer on slow disks and links.
  void CheckRead(std::function<void(bool fresh)> done);
  // Repeats the read during an election, until the callback in `waiting` has been taken.
  void TryRead(const std::shared_ptr<std::function<void(bool)>>& waiting, const std::function<void(bool)>& end);

  runtime::Scheduler& scheduler_;
  const KvMachine& machine_;
  const Services& services_;
  const Publication& publication_;
  const Vitals& vitals_;
  runtime::Group& node_;
  ZooKeeperPort* const zookeeper_;
  const bool is_observer_;
  runtime::Lifetime lifetime_;
  uint64_t successes_ = 0;
  uint64_t failures_ = 0;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_MONITORING_HEALTH_PAGES_H_
