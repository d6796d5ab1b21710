#include "sim/multi/admin_command.h"

#include <string>
#include <utility>

namespace lockstep::sim::multi {

void AdminCommand::Run(const Call& call, const runtime::Completion& done) {
  const auto end_after = [this, done](int64_t micros, const absl::Status& status) {
    timer_.Set(micros, [this, done, status] {
      admin_.reset();
      process_.reset();
      if (!status.ok()) context_.Log(0, "command: " + status.ToString());
      done(status);
    });
  };
  const int64_t election = context_.election_micros();
  process_.emplace(context_, context_.tuning.caller);
  admin_.emplace(process_->caller(),
                 client::AdminCallerOptions{election / 2, 20 * election,
                                            [this](const std::string& line) { context_.Log(0, "command: " + line); }});
  if (context_.world.faults_on && context_.world.choices.Below(4) == 3) {
    end_after(context_.DrawDuration() / 2, absl::CancelledError("the operator has interrupted the command"));
  }
  call(*admin_, [end_after](const absl::Status& status) { end_after(0, status); });
}

void AdminCommand::Run(GroupId group, const client::Plan& plan, const runtime::Completion& done) {
  Run([&](client::AdminCaller& admin, client::AdminCaller::Done ended) { admin.Run(group, plan, std::move(ended)); },
      done);
}

}  // namespace lockstep::sim::multi
