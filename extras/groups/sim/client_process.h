// ClientProcess simulates an application that uses the production client library. Operation is one of its requests.
#ifndef LOCKSTEP_EXTRAS_GROUPS_SIM_CLIENT_PROCESS_H_
#define LOCKSTEP_EXTRAS_GROUPS_SIM_CLIENT_PROCESS_H_

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "extras/groups/client/objects/object_caller.h"
#include "extras/groups/sim/context.h"
#include "runtime/client/multi_caller.h"
#include "runtime/entropy.h"
#include "sim/command.h"
#include "sim/process/client_computer.h"

namespace lockstep::sim::multi {

// An Operation is one client request. The linearizability history of its Raft group records it as pending from its
// construction until End.
class Operation {
 public:
  // `done` receives true if the operation has succeeded.
  Operation(Context& context, GroupRecord& group, const Command& command, std::function<void(bool)> done);

  // Records the operation's outcome. Only the first call has an effect.
  void End(Answer answer, uint64_t result, const absl::Status& status);

  GroupRecord& group() const { return group_; }
  const Command& command() const { return command_; }
  bool has_ended() const { return done_ == nullptr; }
  // This timer delays the operation to simulate a slow source of uploaded data or a slow sink of downloaded data.
  runtime::Timer& timer() { return timer_; }

 private:
  void Report(Answer answer, const std::string& response) const;

  Context& context_;
  GroupRecord& group_;
  const Command command_;
  const uint64_t sequence_ = ++context_.world.counters.operations_invoked;
  std::function<void(bool)> done_;
  runtime::Timer timer_;
};

class ClientProcess final : private runtime::Entropy {
 public:
  // `context` outlives this object.
  ClientProcess(Context& context, const client::MultiCallerOptions& options);
  // Ends the simulated client process without closing its sessions. The outcome of its pending operations is unknown.
  ~ClientProcess() override;

  client::MultiCaller& caller() { return *caller_; }
  const client::ObjectCaller& objects() const { return *objects_; }
  // Keeps `operation` alive until the same client begins its next operation.
  void Track(std::shared_ptr<Operation> operation);

 private:
  uint64_t Draw() override { return random_.Bits(); }

  Choices random_;
  std::map<uint32_t, std::shared_ptr<Operation>> operations_;  // Maps each client to its latest operation.
  ClientComputer computer_;
  std::optional<client::MultiCaller> caller_;
  std::optional<client::ObjectCaller> objects_;
};

// Converts the outcome of a write to the Answer that the linearizability history records.
Answer AnswerOf(Outcome outcome);

}  // namespace lockstep::sim::multi

#endif  // LOCKSTEP_EXTRAS_GROUPS_SIM_CLIENT_PROCESS_H_
