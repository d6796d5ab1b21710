// Vitals drives the member's periodic measurements, keeps their results in the recording, and knows why the member
// cannot serve.
#ifndef LOCKSTEP_SERVER_MEMBER_MONITORING_VITALS_H_
#define LOCKSTEP_SERVER_MEMBER_MONITORING_VITALS_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "runtime/clock.h"
#include "server/common/apply_stall.h"
#include "server/member/environment.h"
#include "server/member/monitoring/call_monitor.h"
#include "server/member/monitoring/node_monitor.h"
#include "server/store/kv_machine.h"

namespace lockstep::server {

class ZooKeeperPort;

class Vitals {
 public:
  // All of these must outlive the Vitals.
  struct Sources {
    MemberEnvironment& env;
    const Settings& settings;
    const LogLines& log;
    SeldomLines& seldom;
    const KvMachine& machine;
    RunningNode& node;
    NodeMonitor& node_monitor;
    HttpCounters& calls;
    ZooKeeperPort* zookeeper;  // This is null if the member does not serve ZooKeeper's clients.
  };
  explicit Vitals(const Sources& sources);
  // Records the last warnings and errors, which may say why the member stops.
  ~Vitals() { RecordLog(); }

  // Maps the name of each readiness check to the reason for its failure, which is empty if it passes.
  std::map<std::string, std::string> Checks() const;
  void AddMetrics(MetricsText& metrics) const;
  // Logs and records how the calls since the last period have fared. Call it once more before a clean exit.
  void EndPeriod(int64_t now_micros);

 private:
  void Poll();
  void RecordLog() const;
  // Records the members' names when they change, and again now and then, because old parts of a recording are deleted.
  void RecordNames(int64_t now_micros);

  const Sources from_;
  const int64_t unit_micros_;
  CallMonitor calls_;
  ApplyStall stall_;
  const std::unique_ptr<HostMonitor> host_;
  runtime::Timer timer_;
  int64_t period_begun_micros_;
  int64_t blocked_before_micros_ = 0;
  std::map<NodeId, std::string> recorded_names_;
  int64_t named_micros_ = 0;
  bool was_recording_ = true;
  bool was_full_ = false;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_MONITORING_VITALS_H_
