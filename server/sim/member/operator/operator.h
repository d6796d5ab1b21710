// Operator carries out the procedures of docs/operations on the newest cluster. A hasty operator abandons one
// procedure for the next.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_OPERATOR_OPERATOR_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_OPERATOR_OPERATOR_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "runtime/memory/memory_files.h"
#include "server/sim/member/clients/api.h"
#include "server/sim/member/context.h"
#include "server/sim/member/fleet.h"
#include "server/sim/member/operator/procedure.h"

namespace lockstep::sim::member {

class Operator {
 public:
  // The arguments outlive this object.
  Operator(Context& context, Fleet& fleet, Api& api)
      : context_(context),
        world_(context.world),
        fleet_(fleet),
        api_(api),
        procedure_(context, fleet, api),
        backup_(context, fleet, api) {}

  // Bootstraps the first cluster by starting its initial members.
  void Found();

  bool may_begin() const { return is_hasty_ || (procedure_.is_idle() && backup_.is_idle()); }
  bool may_change_members() const { return procedure_.is_idle() || (is_hasty_ && is_change_acknowledged_); }

  // Each of these begins a procedure if the cluster allows it.
  void ChangeMembership();  // Requires: may_change_members().
  void ReplaceMember();     // Requires: may_change_members().
  void Restore();
  void ForceNewCluster();

  // Saves a copy of the data directory of some member that has none yet.
  void CopyDirectory();
  void DiscardCopies() { copies_.clear(); }
  // Restarts a member with any one file or directory from its copy, or on the whole copy.
  void RollBackPart();
  // Appends steps that restart a member on its copy, and check that the member refuses to run.
  // That is guaranteed only if a member that has seen the newer state is reachable, so call this after the faults have
  // ended. Requires: procedure().is_idle().
  void TryOlderCopy();
  // Does the same with an empty directory, for the only founder of a cluster that has grown.
  void EmptySoleFounder();
  // Stops a minority, and asks for changes of the members that would cost the quorum. The cluster must refuse them.
  void RiskQuorum();

  Procedure& procedure() { return procedure_; }
  // Returns the steps that save a backup beside procedure(). The last one begins the restore.
  Procedure& backup() { return backup_; }

 private:
  struct OlderCopy {
    Host* host = nullptr;
    uint64_t generation = 0;
    Index last_index = 0;
    bool has_one_voter = false;
    std::shared_ptr<runtime::MemoryDisk> disk;
  };

  CommandLine DrawCommandLine(std::vector<uint32_t> initial_cluster);
  std::vector<uint32_t> MemberNumbers();
  ClusterRecord& AddCluster(const ClusterRecord& parent);
  // Abandons the procedure that is under way.
  void BeginProcedure();
  // The methods below append steps to the queue `procedure_`. No steps may be appended after a call of Add(), because
  // the steps of Add() append further steps when they run.
  void Add(Host& host, bool as_observer = false);
  // Adds an observer if there is room for one, and returns true if so.
  bool AddObserver();
  // Restarts the only voter, which still has --force-new-cluster, once clients use its cluster.
  void RepeatForcedStart(Host& survivor);
  // Runs `member add`.
  void Announce(const std::string& peer_url, bool as_learner);
  void Remove(NodeId node);
  void StartWithEmptyDirectory(Host& founder);
  void ImportFromZooKeeper(const std::vector<uint32_t>& servers);
  // Restores the newest cluster's members, each from its element of `backups`, and waits until they are ready.
  void InstallRestored(const std::vector<uint32_t>& servers, const std::vector<std::shared_ptr<const Backup>>& backups);
  // Restores only servers.back(), and gives it data or flags that differ from those that the other servers will get.
  // That server must not become ready.
  void InstallDifferently(const std::vector<uint32_t>& servers, const std::shared_ptr<const Backup>& backup);
  // Requires that `revision`, which a bump has passed over, counts as compacted.
  void CheckBumpedOver(int64_t revision);
  void CheckImportedKeys(const std::string& prefix, const std::map<std::string, std::string>& expected);
  // Waits until each current member of the cluster has become ready at least once, and has stored a committed
  // configuration whose voters are exactly the current members, and whose learners are the observers.
  void Settle();
  void AwaitRestarts();
  // Starts `host` on `disk`, waits until it has stopped, and puts its own disk back.
  void ExpectRefusal(Host& host, std::shared_ptr<runtime::MemoryDisk> disk, Goal goal);
  bool HasCopy(const Host& host);
  bool LeaderKnowsNewerState(const OlderCopy& copy);

  Context& context_;
  World& world_;
  Fleet& fleet_;
  Api& api_;
  Procedure procedure_;
  Procedure backup_;
  const bool is_hasty_ = world_.choices.Below(2) != 0;
  bool is_change_acknowledged_ = false;   // The procedure only waits until all members know a membership change.
  std::map<uint32_t, OlderCopy> copies_;  // The key is the server's number.
};

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_OPERATOR_OPERATOR_H_
