// NamesReplica is a replica of the names group: a NameMachine with sessions.
//
// A new group takes its first id from the wall clock, which a state machine must not read. The leader therefore appends
// its time to the commands that may need it (names.h), before they enter the log.
#ifndef LOCKSTEP_EXAMPLES_FILESTORE_NAMES_REPLICA_H_
#define LOCKSTEP_EXAMPLES_FILESTORE_NAMES_REPLICA_H_

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/str_cat.h"
#include "examples/filestore/name_machine.h"
#include "lockstep/groups.h"

namespace filestore {

class NamesReplica final : public lockstep::ReplicaMachine {
 public:
  explicit NamesReplica(const lockstep::ReplicaContext& context) : dating_(sessions_, context.clock) {}

  lockstep::StateMachine& machine() override { return dating_; }

 private:
  class DatingMachine final : public lockstep::runtime::ForwardingMachine, private lockstep::runtime::TimedCommands {
   public:
    DatingMachine(lockstep::SessionMachine& sessions, const lockstep::runtime::Clock& clock)
        : ForwardingMachine(sessions), sessions_(sessions), clock_(clock) {}

    void Apply(std::span<const lockstep::Command> commands, std::vector<std::string>& replies) override {
      sessions_.Apply(commands, replies);
    }
    size_t ApplySome(std::span<const lockstep::Command> commands, std::vector<std::string>& replies) override {
      return sessions_.ApplySome(commands, replies);
    }
    TimedCommands* timed() override { return this; }

   private:
    int64_t log_millis() const override { return sessions_.log_millis(); }
    std::string ProposedAt(int64_t millis, std::string_view command) const override {
      std::string logged = sessions_.timed()->ProposedAt(millis, command);
      if (lockstep::runtime::SessionOfCommand(command) == 0 || command.size() < header_bytes_) return logged;
      const std::string_view request = command.substr(header_bytes_);
      // Below kNamesVersion, the group refuses a `reserve` with a time.
      if (request == "sweep" || (request.starts_with("reserve ") && sessions_.cluster_version() >= kNamesVersion))
        absl::StrAppend(&logged, " ", clock_.ReadWallMillis());
      return logged;
    }

    lockstep::SessionMachine& sessions_;
    const lockstep::runtime::Clock& clock_;
    const size_t header_bytes_ = lockstep::runtime::EncodeSessionCommand(0, 0, 0, 0, "").size();
  };

  NameMachine names_;
  lockstep::SessionMachine sessions_{names_, kNamesVersion};
  DatingMachine dating_;
};

}  // namespace filestore

#endif  // LOCKSTEP_EXAMPLES_FILESTORE_NAMES_REPLICA_H_
