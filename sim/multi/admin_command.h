// AdminCommand simulates an operator who runs `lockstep groups`, one command at a time.
#ifndef LOCKSTEP_SIM_MULTI_ADMIN_COMMAND_H_
#define LOCKSTEP_SIM_MULTI_ADMIN_COMMAND_H_

#include <functional>
#include <optional>

#include "client/admin/admin_caller.h"
#include "sim/multi/client_process.h"
#include "sim/multi/context.h"

namespace lockstep::sim::multi {

class AdminCommand {
 public:
  using Call = std::function<void(client::AdminCaller&, client::AdminCaller::Done)>;

  // `context` outlives this object.
  explicit AdminCommand(Context& context) : context_(context), timer_(context.tasks) {}

  // Starts a client, and lets it make `call`. While there are faults, the operator may interrupt it. `done` runs after
  // the client has ended.
  void Run(const Call& call, const runtime::Completion& done);
  void Run(GroupId group, const client::Plan& plan, const runtime::Completion& done);

 private:
  Context& context_;
  std::optional<ClientProcess> process_;
  std::optional<client::AdminCaller> admin_;
  runtime::Timer timer_;
};

}  // namespace lockstep::sim::multi

#endif  // LOCKSTEP_SIM_MULTI_ADMIN_COMMAND_H_
