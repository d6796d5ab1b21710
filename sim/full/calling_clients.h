// CallingClients: the clients of a run of whole nodes ask by the client that is shipped (/client/caller.h).
//
// What they ask, and how their history is judged, is that of client.h. How they find the leader, try again and give up
// is the shipped code's: it runs on connections to every server, on the run's queue and its draws. Several
// clients may share one process, whose Caller then has many calls in flight in one session.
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
  // All outlive this object.
  CallingClients(World& world, Servers& servers, runtime::MemoryNetwork& network, Application& application,
                 OutcomeCheck& outcomes);
  ~CallingClients() override;

  // The tasks of a client's process.
  void TimeOut(uint32_t process, uint64_t task) override;
  // Lets one process sleep for `micros`. Its session may expire meanwhile.
  void SuspendAny(int64_t micros);
  // Closes the client of one process, which then continues with a new one.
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
