// CallingClients is the workload for simulations of whole nodes. It sends its operations through the production client
// library (runtime/client/caller.h).
//
// The operations and the history check are those of client.h. Leader discovery, retries and deadlines are the
// production code's, running on simulated connections and in virtual time. Several clients may share one process, whose
// Caller then has many calls in flight in one session.
#ifndef LOCKSTEP_SIM_FULL_CALLING_CLIENTS_H_
#define LOCKSTEP_SIM_FULL_CALLING_CLIENTS_H_

#include <cstdint>
#include <memory>
#include <vector>

#include "runtime/memory/memory_network.h"
#include "sim/client.h"
#include "sim/full/application.h"
#include "sim/full/outcome_check.h"

namespace lockstep::sim {

class CallingClients final : public Clients {
 public:
  // All arguments must outlive this object.
  CallingClients(World& world, Servers& servers, runtime::MemoryNetwork& network, Application& application,
                 OutcomeCheck& outcomes);
  ~CallingClients() override;

  // Runs a scheduled task of a client's process.
  void TimeOut(uint32_t process, uint64_t task) override;
  // Suspends a random client process for `micros`. Its session may expire meanwhile.
  void SuspendAny(int64_t micros);
  // Closes the client::Caller of a random client process, which then continues with a new Caller.
  void RestartAny();

 protected:
  void Try(uint32_t client, uint32_t server) override;

 private:
  struct Process;

  void ReadStale(Process& process, uint32_t key);

  World& world_;
  OperationCodec& codec_;
  OutcomeCheck& outcomes_;
  const uint32_t clients_per_process_;
  std::vector<std::unique_ptr<Process>> processes_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_FULL_CALLING_CLIENTS_H_
