// KindExchange stops a follower if it has a SessionMachine and its leader has none, or vice versa (machine_kind.h).
//
// This happens when an operator adds a SessionMachine to one member and gives it an empty directory. Nodes tell each
// other whether they have a SessionMachine, but only those that have one start the exchange.
#ifndef LOCKSTEP_RUNTIME_GROUP_KIND_EXCHANGE_H_
#define LOCKSTEP_RUNTIME_GROUP_KIND_EXCHANGE_H_

#include <string_view>

#include "runtime/group/machine_kind.h"
#include "runtime/group/part_host.h"

namespace lockstep::runtime {

class KindExchange {
 public:
  KindExchange(const PartHost& host, MachineKind kind);
  ~KindExchange();
  KindExchange(const KindExchange&) = delete;
  KindExchange& operator=(const KindExchange&) = delete;

  // Call when the leader or the configuration has changed. It is safe to call from an observer.
  void OnClusterChanged();

 private:
  void Announce();
  void Send(NodeId dest);
  void Receive(NodeId source, std::string_view bytes);

  const PartHost host_;
  const MachineKind kind_;
  int announcements_left_ = 0;
  Timer timer_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_KIND_EXCHANGE_H_
