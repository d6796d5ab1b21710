// OlderLog accompanies a member that an operator has started on an older copy of its log.
//
// The member cannot notice that by itself, so it is safe only among members that know of the loss (docs/limits.md).
// Among those it must take no part, whatever faults strike. The operator puts the newest directory back as soon as it
// could meet another one, and otherwise after the member has stopped or after some time.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_CHECKS_OLDER_LOG_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_CHECKS_OLDER_LOG_H_

#include <cstdint>
#include <memory>
#include <set>

#include "runtime/memory/memory_files.h"
#include "server/sim/member/context.h"
#include "sim/process/damage.h"

namespace lockstep::sim::member {

class Host;

// Returns true if `damage`, which has just been done to `disk`, may have left a log that is intact but older.
bool MayShortenLog(const Damage& damage, const runtime::MemoryDisk& disk);

class OlderLog {
 public:
  // `context` outlives this object. `newest` is the member's disk from before the operator's mistake.
  OlderLog(Context& context, std::shared_ptr<runtime::MemoryDisk> newest);

  // Returns true if the operator puts the newest directory back before the next task of `member`'s process.
  bool IsOver(const Host& member);
  const std::shared_ptr<runtime::MemoryDisk>& newest() const { return newest_; }

 private:
  Context& context_;
  const std::shared_ptr<runtime::MemoryDisk> newest_;
  const int64_t deadline_micros_;
  std::set<uint64_t> knowing_;  // Holds the ids of the processes that know of the loss.
};

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_CHECKS_OLDER_LOG_H_
