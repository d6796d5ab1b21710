// Nemesis schedules the faults of replicas and the simulated operator's procedures, such as moving a replica.
#ifndef LOCKSTEP_EXTRAS_GROUPS_SIM_NEMESIS_H_
#define LOCKSTEP_EXTRAS_GROUPS_SIM_NEMESIS_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "extras/groups/sim/context.h"
#include "extras/groups/sim/host.h"
#include "extras/groups/sim/operator.h"
#include "extras/groups/sim/workload.h"
#include "runtime/memory/memory_files.h"
#include "sim/process/process_nemesis.h"

namespace lockstep::sim::multi {

// OlderCopy is a copy of a server's disk, taken while faults are being injected. At the end of the simulation run,
// the server is restarted on this copy, as if its disk had been rolled back to an old backup.
struct OlderCopy {
  NodeId process;
  std::shared_ptr<runtime::MemoryDisk> disk;
};

class Nemesis final : public ProcessNemesis {
 public:
  // The arguments outlive this object.
  Nemesis(Context& context, Hosts& hosts, Operator& person, Workload& workload);

  // Sets the disks of another store with the same ids, by server. The fault foreign-copy needs them.
  void SetTwins(std::vector<runtime::MemoryDisk> disks) { twins_ = std::move(disks); }
  const std::optional<OlderCopy>& older_copy() const { return older_copy_; }
  // Asks the replica of `id` on `host` to pass its leadership on.
  static void HandOver(Host& host, GroupId id);
  // Declares that a disaster or a rollback has struck. The operator goes on with its work only if `has_operator`.
  void BeginRepair(bool has_operator) {
    is_repairing_ = true;
    has_operator_ = has_operator;
  }

 private:
  void InjectOwnFaults() override;
  Host* Victim(Fault fault) { return static_cast<Host*>(ProcessNemesis::Victim(fault)); }
  // Returns a random group that clients may use, or null if there is none.
  GroupRecord* PickGroup();
  void InjectFileFaults();
  void DamageFile();
  // Returns the disk from which `fault` takes files, or null.
  const runtime::MemoryDisk* DrawSource(Fault fault, const Host& host);
  void InjectReplicaFaults();
  void StartProcedures();

  Context& context_;
  Hosts& hosts_;
  Operator& operator_;
  Workload& workload_;
  std::optional<OlderCopy> older_copy_;
  std::vector<runtime::MemoryDisk> twins_;
  bool is_repairing_ = false;
  bool has_operator_ = true;
};

}  // namespace lockstep::sim::multi

#endif  // LOCKSTEP_EXTRAS_GROUPS_SIM_NEMESIS_H_
