// Ends the ZooKeeper sessions that --force-new-cluster inherits. Their clients may have seen writes that the surviving
// member lacks, such as the creation of a lock, and would never learn that those are gone.
//
// The commands end them at once only at cluster version 4. From version 5 on, the state machine has disowned the
// sessions by then (znodes::State::DisownSessions), so their ephemeral nodes stay for one more timeout. At either
// version, the commands open the stand-in for the sessions that the member lacks (kvsm/znodes/recovered_sessions.h).
#ifndef LOCKSTEP_SERVER_MEMBER_FORMER_SESSIONS_H_
#define LOCKSTEP_SERVER_MEMBER_FORMER_SESSIONS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "runtime/group/data_directory.h"

namespace lockstep::znodes {
class State;
}  // namespace lockstep::znodes

namespace lockstep::server {

// Returns commands that leave no session to resume if they are applied after the whole log of `data`. There are none if
// the snapshot and the log have no znodes. Errors: those of reading the snapshot and the log.
absl::StatusOr<std::vector<std::string>> SessionEndingCommands(runtime::DataDirectory& data);

// SessionEnder does the same for a running member, whose observers may be serving clients meanwhile. It first opens the
// stand-in, at which every server stops serving the sessions that exist (server/zookeeper/recovery_gate.h). It then
// ends those sessions, and spares the later ones.
class SessionEnder {
 public:
  // Returns true if no transaction of `state` is partly applied.
  static bool CanRead(const znodes::State& state);
  // Returns the batches to submit next, or none if the work is done or a recovery has just done it.
  // Requires: the last batches have been answered, and CanRead(state).
  std::vector<std::string> NextBatches(const znodes::State& state);
  // Reports that one of those batches has been applied.
  void OnApplied() { has_stand_in_ = true; }

 private:
  bool has_stand_in_ = false;
  std::optional<std::vector<int64_t>> sessions_;  // Holds the ids of the sessions to end.
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_FORMER_SESSIONS_H_
