// HealthPages: whether this process shall live, whether clients shall come, and why not; in etcd's words.
//
//     /livez    this process works: a probe that fails restarts it, which helps nobody who waits for a quorum
//     /readyz   clients are served here
//     /health   both, as it was before there were the two others
#ifndef LOCKSTEP_SERVER_MEMBER_HEALTH_PAGES_H_
#define LOCKSTEP_SERVER_MEMBER_HEALTH_PAGES_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "runtime/clock.h"
#include "runtime/group/group.h"
#include "runtime/lifetime.h"
#include "server/etcd/service/kv_machine.h"
#include "server/etcd/service/services.h"
#include "server/http/http_pages.h"
#include "server/member/publication.h"

namespace lockstep::runtime {

class HealthPages {
 public:
  // Everything outlives this object.
  HealthPages(Scheduler& scheduler, const KvMachine& machine, const Services& services, const Publication& publication,
              Group& node)
      : scheduler_(scheduler), machine_(machine), services_(services), publication_(publication), node_(node) {}

  // Answers, now or later, if the path is one of these; returns whether it is.
  bool Serve(const HttpRequest& request, const std::shared_ptr<HttpReply>& reply);

  // Of /health.
  uint64_t successes() const { return successes_; }
  uint64_t failures() const { return failures_; }

 private:
  using Checks = std::map<std::string, std::string, std::less<>>;  // Why each fails; empty: it does not.

  void ServeHealth(const HttpRequest& request, const std::shared_ptr<HttpReply>& reply);
  Checks RunChecks(bool is_live) const;
  // Whether the state can be read, fresh, within a second.
  void CheckRead(std::function<void(bool fresh)> done);

  Scheduler& scheduler_;
  const KvMachine& machine_;
  const Services& services_;
  const Publication& publication_;
  Group& node_;
  Lifetime lifetime_;
  uint64_t successes_ = 0;
  uint64_t failures_ = 0;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_MEMBER_HEALTH_PAGES_H_
