// Nemesis schedules the faults and the simulated operator's procedures, such as moving a replica.
#ifndef LOCKSTEP_SIM_MULTI_NEMESIS_H_
#define LOCKSTEP_SIM_MULTI_NEMESIS_H_

#include <cstdint>
#include <memory>
#include <optional>

#include "runtime/memory/memory_files.h"
#include "sim/multi/context.h"
#include "sim/multi/host.h"
#include "sim/multi/operator.h"
#include "sim/multi/workload.h"

namespace lockstep::sim::multi {

// OlderCopy is a copy of a server's disk, taken while faults are being injected. At the end of the simulation run,
// the server is restarted on this copy, as if its disk had been rolled back to an old backup.
struct OlderCopy {
  NodeId process;
  std::shared_ptr<runtime::MemoryDisk> disk;
};

class Nemesis {
 public:
  // The arguments outlive this object.
  Nemesis(Context& context, Hosts& hosts, Operator& person, Workload& workload);

  void Start();
  // Ends all faults permanently. The operator keeps replacing lost replicas.
  void Heal();
  const std::optional<OlderCopy>& older_copy() const { return older_copy_; }

 private:
  void Tick();
  // Decides at random whether to inject `fault`. If so, returns a random host that has a process, and otherwise null.
  Host* Victim(Fault fault);
  // Returns a random group that clients may use, or null if there is none.
  GroupRecord* PickGroup();
  // Decides at random whether to inject `fault`. If so, returns the host of a random group's leader. Otherwise
  // returns null.
  Host* Leader(Fault fault);
  void Cut(Fault fault, LinkSet links);
  void InjectNetworkFaults();
  void InjectDiskFaults();
  void DamageFile();
  void InjectProcessFaults();
  void InjectReplicaFaults();
  void StartProcedures();

  Context& context_;
  World& world_;
  Hosts& hosts_;
  Operator& operator_;
  Workload& workload_;
  std::optional<OlderCopy> older_copy_;
  runtime::Timer tick_timer_;
  runtime::Timer cut_timer_;
};

}  // namespace lockstep::sim::multi

#endif  // LOCKSTEP_SIM_MULTI_NEMESIS_H_
