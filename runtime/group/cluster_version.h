// ClusterVersionKeeper maintains the cluster version of a SessionMachine on one member.
//
// Each member states its supported version when it connects. Once all members are connected and support a higher
// version than the cluster's, the leader proposes it. From then on, members that support less are refused, because a
// release that does not know the version command would skip it. The version never falls.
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
  // Returns the highest version that all members support, or 0 if one of them is not connected.
  uint32_t CommonVersion() const;

  const PartHost host_;
  const SessionMachine& machine_;
  bool is_proposing_ = false;
  Timer timer_;
  Lifetime lifetime_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_CLUSTER_VERSION_H_
