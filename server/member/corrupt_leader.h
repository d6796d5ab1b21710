// A leader computes the replies to all members' writes and logins from its own state. CorruptLeaderGuard therefore
// makes a leader that has the alarm CORRUPT transfer leadership to a voter that does not have it.
#ifndef LOCKSTEP_SERVER_MEMBER_CORRUPT_LEADER_H_
#define LOCKSTEP_SERVER_MEMBER_CORRUPT_LEADER_H_

#include <cstddef>
#include <cstdint>

#include "runtime/clock.h"
#include "runtime/driver/consensus.h"
#include "server/store/kv_machine.h"

namespace lockstep::runtime {

class CorruptLeaderGuard {
 public:
  // Checks the alarms every `interval_micros`. The other arguments outlive this object.
  CorruptLeaderGuard(Scheduler& scheduler, int64_t interval_micros, const KvMachine& machine, Consensus& node);

 private:
  void Check();

  const int64_t interval_micros_;
  const KvMachine& machine_;
  Consensus& node_;
  size_t attempts_ = 0;
  Timer timer_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_MEMBER_CORRUPT_LEADER_H_
