// AdminCommand simulates an operator who runs `lockstep groups`, and sometimes the same command twice at once.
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
  explicit AdminCommand(Context& context)
      : context_(context), first_(context), second_(context), repeat_timer_(context.tasks) {}

  // Starts a client, and lets it make `call`. While there are faults, the operator may interrupt it, or repeat
  // the call in a second client without waiting. `done` gets the first client's result after both have ended.
  void Run(const Call& call, const runtime::Completion& done);
  void Run(GroupId group, const client::Plan& plan, const runtime::Completion& done);

 private:
  struct Terminal {
    explicit Terminal(Context& context) : timer(context.tasks) {}

    std::optional<ClientProcess> process;
    std::optional<client::AdminCaller> admin;
    runtime::Timer timer;
  };

  void RunIn(Terminal& terminal, const Call& call, const runtime::Completion& done);

  Context& context_;
  Terminal first_;
  Terminal second_;
  runtime::Timer repeat_timer_;
};

}  // namespace lockstep::sim::multi

#endif  // LOCKSTEP_SIM_MULTI_ADMIN_COMMAND_H_
