// ClusterVersions maintains the replicated cluster version (kvsm/cluster_version.h) on one member.
//
// The leader raises the version once every member is connected and supports the new one. Each member that has caught
// up refuses peers that do not support the current version, because they could not apply its commands. An operator
// can lower the version with Maintenance.Downgrade, but not below 5.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_CLUSTER_VERSIONS_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_CLUSTER_VERSIONS_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "server/etcd/service/context.h"

namespace lockstep::server {

class ClusterVersions {
 public:
  static constexpr std::string_view kDowngradeMethod = "/etcdserverpb.Maintenance/Downgrade";

  explicit ClusterVersions(ServiceContext& context);
  void Register(ServiceMethods& methods);

  // Called once the Raft node exists, before it can lead.
  void Attach();
  // Called when the state machine, the Raft role or FreshReads::caught_up may have changed. It makes no synchronous
  // call into the Raft node.
  void Update();

  // Runs `then` once the cluster version is at least `version`. If the cluster version is lower, Require waits briefly,
  // because a new or just upgraded cluster is about to raise it. If it stays too low, `call` fails with
  // FailedPrecondition.
  void Require(uint32_t version, const std::shared_ptr<ServiceCall>& call, std::function<void()> then);

  // Serves a Downgrade request on the leader.
  void Downgrade(const kvsm::Asker& asker, std::string_view bytes, Submitter::CallDone done);
  // Returns the encoded response of a Downgrade that has taken effect.
  std::string DowngradeResult() const;

 private:
  void AwaitVersion(uint32_t version, int64_t deadline_micros, std::shared_ptr<ServiceCall> call,
                    std::function<void()> then);
  bool ShouldRaise() const;
  void TryToRaise();
  // Returns the first member that is disconnected or does not support `version`. Requires: this member leads.
  std::optional<NodeId> FindMemberBelow(uint32_t version) const;
  void Propose(uint32_t version, bool is_downgraded, const std::optional<CommandTag>& tag, Submitter::Done done);

  ServiceContext& context_;
  // Holds the cluster version and the downgrade flag that were last passed to the SideChannel and the ServiceObserver.
  std::pair<uint32_t, bool> announced_;
  uint32_t required_ = 0;  // The SideChannel refuses the peers that do not support this version.
  bool is_proposing_ = false;
  runtime::Timer announce_;
  runtime::Timer raise_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_CLUSTER_VERSIONS_H_
