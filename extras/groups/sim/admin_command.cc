#include "extras/groups/sim/admin_command.h"

#include <memory>
#include <string>
#include <utility>

namespace lockstep::sim::multi {

void AdminCommand::FailAtAnyStep() {
  lines_until_failure_ = context_.world.choices.Below(1 << context_.world.choices.Below(4));
  if (lines_until_failure_ == 0) context_.fails_next_step = true;
}

void AdminCommand::OnProgress(const std::string& line, const std::function<void()>& interrupt) {
  context_.Log(0, "command: " + line);
  if (lines_until_failure_ == 0 || --lines_until_failure_ != 0) return;
  if (context_.world.choices.Below(3) == 2) return interrupt();
  context_.fails_next_step = true;
}

void AdminCommand::RunIn(Terminal& terminal, const Call& call, const runtime::Completion& done) {
  const auto end_after = [this, &terminal, done](int64_t micros, const absl::Status& status) {
    terminal.timer.Set(micros, [this, &terminal, done, status] {
      terminal.admin.reset();
      terminal.process.reset();
      context_.fails_next_step = false;
      if (!status.ok()) context_.Log(0, "command: " + status.ToString());
      done(status);
    });
  };
  const int64_t election = context_.pace_micros();
  terminal.process.emplace(context_, context_.tuning.caller);
  const absl::Status interruption = absl::CancelledError("the operator has interrupted the command");
  const auto progress = [=, this](const std::string& line) {
    OnProgress(line, [&] { end_after(context_.world.choices.Between(0, election / 8), interruption); });
  };
  terminal.admin.emplace(terminal.process->caller(), client::AdminCallerOptions{election / 2, 20 * election, progress});
  if (context_.world.faults_on && context_.world.choices.Below(4) == 3)
    end_after(context_.DrawDuration() / 2, interruption);
  call(*terminal.admin, [end_after](const absl::Status& status) { end_after(0, status); });
}

void AdminCommand::Run(const Call& call, const runtime::Completion& done) {
  if (!context_.world.faults_on || context_.world.choices.Below(4) != 3) return RunIn(first_, call, done);
  const auto result = std::make_shared<absl::Status>();
  const auto end = [result, done, running = std::make_shared<int>(2)](const absl::Status& /*status*/) {
    if (--*running == 0) done(*result);
  };
  RunIn(first_, call, [result, end](const absl::Status& status) { end(*result = status); });
  repeat_timer_.Set(context_.world.choices.Between(0, context_.pace_micros()), [this, call, end] {
    if (first_.admin.has_value()) context_.Reach(Goal::kCommandRunTwice);
    RunIn(second_, call, end);
  });
}

void AdminCommand::Run(GroupId group, const client::Plan& plan, const runtime::Completion& done) {
  Run([=](client::AdminCaller& admin, client::AdminCaller::Done ended) { admin.Run(group, plan, std::move(ended)); },
      done);
}

}  // namespace lockstep::sim::multi
