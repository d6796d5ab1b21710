// A leader computes the replies to all members' writes and logins from its own state. CorruptLeaderGuard therefore
// makes a leader that has the alarm CORRUPT transfer leadership to a voter that does not have it.
#ifndef LOCKSTEP_SERVER_MEMBER_CORRUPT_LEADER_H_
#define LOCKSTEP_SERVER_MEMBER_CORRUPT_LEADER_H_

#include <cstddef>
#include <cstdint>

#include "runtime/clock.h"
#include "runtime/driver/consensus.h"
#include "server/store/kv_machine.h"

namespace lockstep::server {

class CorruptLeaderGuard {
 public:
  // Checks the alarms every `interval_micros`. The other arguments outlive this object.
  CorruptLeaderGuard(runtime::Scheduler& scheduler, int64_t interval_micros, const KvMachine& machine,
                     runtime::Consensus& node);

 private:
  void Check();

  const int64_t interval_micros_;
  const KvMachine& machine_;
  runtime::Consensus& node_;
  size_t attempts_ = 0;
  runtime::Timer timer_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_CORRUPT_LEADER_H_
