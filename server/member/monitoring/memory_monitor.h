// MemoryMonitor keeps a member's memory pool at the size that the process may use, and logs what the pool's limits do
// to clients.
#ifndef LOCKSTEP_SERVER_MEMBER_MONITORING_MEMORY_MONITOR_H_
#define LOCKSTEP_SERVER_MEMBER_MONITORING_MEMORY_MONITOR_H_

#include <atomic>
#include <cstdint>

#include "runtime/clock.h"
#include "runtime/limits/memory_budget.h"
#include "server/etcd/service/services.h"
#include "server/http/http_options.h"
#include "server/member/settings.h"
#include "server/store/kv_machine.h"
#include "server/telemetry/log_lines.h"

namespace lockstep::server {

class MemoryMonitor {
 public:
  // All references must outlive this object, and `machine` must restore no snapshot once it is destroyed.
  MemoryMonitor(runtime::Scheduler& scheduler, const Settings& settings, const LogLines& log, SeldomLines& seldom,
                KvMachine& machine, Services& services);
  ~MemoryMonitor();
  MemoryMonitor(const MemoryMonitor&) = delete;
  MemoryMonitor& operator=(const MemoryMonitor&) = delete;

  // Logs the connections that the servers of `service` close against their clients' wishes.
  void LogForcedCloses(HttpService& service, const char* port);

 private:
  void OnStrike(runtime::MemoryStrike strike, runtime::Account account);
  // This method runs on the thread that loads a snapshot.
  absl::Status OnLoading(uint64_t before_bytes, uint64_t bytes) const;
  void Poll();

  const Settings& settings_;
  const LogLines& log_;
  SeldomLines& seldom_;
  KvMachine& machine_;
  Services& services_;
  std::atomic<uint64_t> pool_bytes_;
  std::atomic<uint64_t> data_bytes_ = 0;  // The present state stays in memory while a snapshot is loaded.
  uint64_t restores_ = 0;                 // The engine's cache was last sized after this many restores.
  runtime::Timer timer_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_MONITORING_MEMORY_MONITOR_H_
