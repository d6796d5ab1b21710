#include "extras/groups/sim/client_process.h"

#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"

namespace lockstep::sim::multi {

Answer AnswerOf(Outcome outcome) {
  if (outcome == Outcome::kOk) return Answer::kOk;
  return outcome == Outcome::kRefused ? Answer::kFailed : Answer::kUnknown;
}

Operation::Operation(Context& context, GroupRecord& group, const Command& command, std::function<void(bool)> done)
    : context_(context), group_(group), command_(command), done_(std::move(done)), timer_(context.tasks) {
  if (context.world.observer != nullptr) Report(Answer::kPending, "");
  group.history.Begin(command.client, command);
}

void Operation::Report(Answer answer, const std::string& response) const {
  std::string words = absl::StrCat(ToString(command_.kind), " ", KeyName(command_.key), " of group ", group_.id);
  if (command_.kind == OperationKind::kCompareAndSet) absl::StrAppend(&words, " from ", command_.expected);
  if (command_.kind != OperationKind::kRead) absl::StrAppend(&words, " to ", command_.argument);
  if (!response.empty()) absl::StrAppend(&words, ": ", response);
  context_.world.observer->OnClient({.time_micros = context_.world.now,
                                     .client = command_.client,
                                     .sequence = sequence_,
                                     .kind = command_.kind,
                                     .key = command_.key,
                                     .answer = answer,
                                     .words = words});
}

void Operation::End(Answer answer, uint64_t result, const absl::Status& status) {
  World& world = context_.world;
  if (has_ended() || world.over) return;
  Counters& counters = world.counters;
  ++(answer == Answer::kOk       ? counters.operations_ok
     : answer == Answer::kFailed ? counters.operations_failed
                                 : counters.operations_unknown);
  world.digest.Add(result << 8 | static_cast<uint64_t>(answer));
  if (world.observer != nullptr) Report(answer, status.ok() ? absl::StrCat(result) : status.ToString());
  if (answer == Answer::kOk && command_.kind == OperationKind::kWrite) group_.is_written = true;
  group_.history.End(command_.client, answer, result);
  if (world.checks.history && group_.history.verdict() == History::Verdict::kNotLinearizable) {
    context_.Fail("Linearizability", group_, kNoNode, group_.history.Evidence());
  }
  context_.tasks.RunAfter(0, [done = std::exchange(done_, nullptr), answer] { done(answer == Answer::kOk); });
}

ClientProcess::ClientProcess(Context& context, const client::MultiCallerOptions& options)
    : random_(Choices::Seeded(context.world.choices.Bits() + ++context.processes_started)),
      computer_(context, /*drift_ppm_max=*/50'000) {
  std::vector<std::string> addresses;
  addresses.reserve(context.processes.size());
  for (const NodeId process : context.processes) addresses.push_back(StackWires::ClientAddress(process.number));
  caller_.emplace(client::MultiCaller::Host{computer_.tasks(), computer_.tasks(), *this, computer_.network()},
                  addresses, options);
  objects_.emplace(*caller_, context.tuning.object_client);
}

ClientProcess::~ClientProcess() {
  for (const auto& [client, operation] : operations_) operation->timer().Stop();
  caller_.reset();
  for (const auto& [client, operation] : operations_) {
    operation->timer().Stop();
    operation->End(Answer::kUnknown, 0, absl::CancelledError("the client has ended"));
  }
}

void ClientProcess::Track(std::shared_ptr<Operation> operation) {
  std::shared_ptr<Operation>& tracked = operations_[operation->command().client];
  if (tracked != nullptr) tracked->timer().Stop();
  tracked = std::move(operation);
}

}  // namespace lockstep::sim::multi
