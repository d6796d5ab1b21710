// Nemesis schedules the faults and the operator's procedures.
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

// OlderCopy is a copy of a server's disk, which the last phase of the run puts back.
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
  // Returns a random host with a process if `fault` strikes, and null otherwise.
  Host* Victim(Fault fault);
  // Returns a random group, or null if none is open.
  GroupRecord* PickGroup();
  // Returns the leader of a random group if `fault` strikes, and null otherwise.
  Host* Leader(Fault fault);
  void Cut(Fault fault, LinkSet links);
  void StrikeNetwork();
  void StrikeDisks();
  void DamageFile();
  void StrikeProcesses();
  void StrikeReplicas();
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
