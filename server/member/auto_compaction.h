// AutoCompaction makes the leader compact history that is older than --auto-compaction-retention, which is a duration
// or a number of revisions.
#ifndef LOCKSTEP_SERVER_MEMBER_AUTO_COMPACTION_H_
#define LOCKSTEP_SERVER_MEMBER_AUTO_COMPACTION_H_

#include <cstdint>
#include <functional>
#include <map>
#include <utility>

#include "runtime/clock.h"
#include "server/member/settings.h"
#include "server/store/kv_machine.h"
#include "server/telemetry/log_lines.h"

namespace lockstep::server {

class AutoCompaction {
 public:
  // `leads` returns true if this member is the leader, and `compact` proposes a compaction. All references must outlive
  // this object.
  AutoCompaction(const runtime::Clock& clock, runtime::Scheduler& scheduler, const Settings& settings,
                 const LogLines& log, const KvMachine& machine, std::function<bool()> leads,
                 std::function<void(int64_t revision)> compact)
      : clock_(clock),
        settings_(settings),
        log_(log),
        machine_(machine),
        leads_(std::move(leads)),
        compact_(std::move(compact)),
        timer_(scheduler) {}

  void Begin();
  void Stop() { timer_.Stop(); }

 private:
  void LimitRevisions();
  void CompactTo(int64_t revision);

  const runtime::Clock& clock_;
  const Settings& settings_;
  const LogLines& log_;
  const KvMachine& machine_;
  const std::function<bool()> leads_;
  const std::function<void(int64_t revision)> compact_;
  std::map<int64_t, int64_t> revisions_;  // Maps a sample time to the revision at that time.
  runtime::Timer timer_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_AUTO_COMPACTION_H_
