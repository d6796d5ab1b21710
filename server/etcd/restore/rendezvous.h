// Rendezvous lets the members of a restored cluster agree on a new cluster id at their first start.
//
// The id cannot be computed from the backup and the flags. A second restore with the same inputs would get the same id,
// and members of the two clusters would accept each other. Instead, every restore gives the data directory a random id,
// its disk id. The members exchange their plans, refuse those with different data or flags, and agree on the disk ids
// by the bootstrap protocol (runtime/group/bootstrap/founding.h). The cluster id is a hash of all disk ids.
// Each disk id belongs to one restore, so the members also agree on the time of the latest one, and thus on the
// revision.
//
// A member that has finished sends no more messages, and its last message may be lost. So a member that knows all disk
// ids also connects to the others under the final cluster id. If a peer accepts that connection, the peer has finished,
// which proves that every member has recorded the same ids.
#ifndef LOCKSTEP_SERVER_ETCD_RESTORE_RENDEZVOUS_H_
#define LOCKSTEP_SERVER_ETCD_RESTORE_RENDEZVOUS_H_

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "runtime/clock.h"
#include "runtime/entropy.h"
#include "runtime/group/bootstrap/founding.h"
#include "runtime/network.h"
#include "runtime/peers/peers.h"
#include "server/etcd/restore/plan.h"

namespace lockstep::server {

class Rendezvous final : private runtime::PeersObserver {
 public:
  struct Options {
    // Configures the peer connections. Rendezvous overwrites the fields `cluster` and `self`.
    runtime::PeersOptions peers;
    // Maps each member to its "host:port".
    std::map<NodeId, std::string> addresses;
    // Called to store the RestorePlan durably whenever it has changed.
    std::function<absl::Status(const RestorePlan&)> save;
    // Called once, in a separate task: with OK when the members have agreed, or with the error that `save` returned.
    std::function<void(const absl::Status&)> done;
  };

  // The references must outlive this object. Requires: `plan.founding.formed` is false.
  Rendezvous(runtime::Scheduler& scheduler, runtime::Entropy& entropy, runtime::Network& network, RestorePlan plan,
             Options options);

  // Listens and starts to contact the other members. Errors: any error from listening at this member's address.
  absl::Status Start();

  const RestorePlan& plan() const { return plan_; }
  // Returns OK once the members have agreed on the cluster id. Otherwise it returns FailedPrecondition if a member was
  // restored from another backup or with other flags, or Unavailable with a list of the members that have not answered.
  // Both error messages tell the operator what to do.
  absl::Status status() const;

 private:
  // Called when a peer has accepted a connection under the newly agreed cluster id, which proves that the peer has
  // finished the agreement.
  void OnConnected(NodeId peer, runtime::Channel channel) override;
  std::unique_ptr<runtime::Peers> MakePeers(uint64_t cluster, runtime::PeersObserver* observer) const;
  void Broadcast();
  void Receive(NodeId source, std::string_view bytes);
  // Returns FailedPrecondition if this member's RestorePlan and a peer's (`other`) differ so that the two members
  // cannot form one cluster.
  absl::Status Compare(const RestorePlan& other) const;
  // Saves the bootstrap state `next` durably, and then makes it the current state.
  void Adopt(runtime::Founding next, int64_t recovery_millis);
  // Returns the time that belongs to the disk ids of `next`, which has just heard `other`.
  int64_t RecoveryMillisOf(const runtime::Founding& next, const RestorePlan& other) const;
  const std::string& NameOf(NodeId member) const { return plan_.members[member.number - 1].name; }

  runtime::Scheduler& scheduler_;
  runtime::Entropy& entropy_;
  runtime::Network& network_;
  const Options options_;
  RestorePlan plan_;
  runtime::Founding founding_;
  std::map<NodeId, absl::Status> conflicts_;
  std::map<NodeId, int64_t> heard_millis_;  // Holds the times of the restores in `founding_.heard`.
  bool has_ended_ = false;
  std::unique_ptr<runtime::Peers> peers_;
  // Dials peers under the new cluster id, to detect those that have finished. It does not listen.
  std::unique_ptr<runtime::Peers> probe_;
  runtime::Timer broadcast_timer_;
  runtime::Timer done_timer_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_RESTORE_RENDEZVOUS_H_
