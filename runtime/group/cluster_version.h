// ClusterVersionKeeper maintains the cluster version of a SessionMachine on one member.
//
// The cluster version is the replicated application version that all members use. Each member reports the version that
// it supports when it connects. Once all members are connected and support a higher version, the leader proposes it.
// From then on, members that support only a lower version are refused, because a release that does not know the
// command that raises the version would skip that command. The cluster version never decreases.
#ifndef LOCKSTEP_RUNTIME_GROUP_CLUSTER_VERSION_H_
#define LOCKSTEP_RUNTIME_GROUP_CLUSTER_VERSION_H_

#include <cstdint>

#include "runtime/group/part_host.h"
#include "runtime/lifetime.h"
#include "runtime/machine/sessions.h"

namespace lockstep::runtime {

class ClusterVersionKeeper {
 public:
  // `machine` outlives this object.
  ClusterVersionKeeper(const PartHost& host, const SessionMachine& machine);

  // Call when the leader or the configuration has changed. It is safe to call from an observer.
  void OnClusterChanged();

 private:
  void Poll();
  // Returns the highest application version that all members support, or 0 if one of them is not connected.
  uint32_t CommonVersion() const;

  const PartHost host_;
  const SessionMachine& machine_;
  bool is_proposing_ = false;
  Timer timer_;
  Lifetime lifetime_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_CLUSTER_VERSION_H_
