// Visitors are the occasional clients of a run: monitoring tools, watchers, an administrator and faulty clients.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_VISITORS_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_VISITORS_H_

#include "runtime/clock.h"
#include "server/sim/member/clients/administrator.h"
#include "server/sim/member/clients/api.h"
#include "server/sim/member/context.h"
#include "server/sim/member/fleet.h"

namespace lockstep::sim::member {

class Visitors {
 public:
  // The arguments outlive this object.
  Visitors(Context& context, Fleet& fleet, Api& api)
      : context_(context), fleet_(fleet), api_(api), administrator_(context, fleet, api), timer_(context.tasks) {}

  // Starts sending the members occasional requests from simulated monitoring tools, watchers, an administrator and
  // faulty clients. The requests continue until Stop is called.
  void Start();
  void Stop() { timer_.Stop(); }

 private:
  void Visit(const Host& host);

  Context& context_;
  Fleet& fleet_;
  Api& api_;
  Administrator administrator_;
  runtime::Timer timer_;
};

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_VISITORS_H_
