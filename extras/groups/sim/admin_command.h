// AdminCommand simulates an operator who runs `lockstep groups`, and sometimes the same command twice at once.
#ifndef LOCKSTEP_EXTRAS_GROUPS_SIM_ADMIN_COMMAND_H_
#define LOCKSTEP_EXTRAS_GROUPS_SIM_ADMIN_COMMAND_H_

#include <functional>
#include <optional>
#include <string>

#include "extras/groups/client/admin/admin_caller.h"
#include "extras/groups/sim/client_process.h"
#include "extras/groups/sim/context.h"

namespace lockstep::sim::multi {

class AdminCommand {
 public:
  using Call = std::function<void(client::AdminCaller&, client::AdminCaller::Done)>;

  // `context` outlives this object.
  explicit AdminCommand(Context& context)
      : context_(context), first_(context), second_(context), repeat_timer_(context.tasks) {}

  // Lets the next Run fail at one of its steps. Either the operator interrupts it there, or the step's process fails.
  void FailAtAnyStep();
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
  void OnProgress(const std::string& line, const std::function<void()>& interrupt);

  Context& context_;
  uint64_t lines_until_failure_ = 0;  // A command prints a line before each new step. If this is 0, none fails.
  Terminal first_;
  Terminal second_;
  runtime::Timer repeat_timer_;
};

}  // namespace lockstep::sim::multi

#endif  // LOCKSTEP_EXTRAS_GROUPS_SIM_ADMIN_COMMAND_H_
