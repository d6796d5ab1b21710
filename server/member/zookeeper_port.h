// ZooKeeperPort runs a member's ZooKeeper server (server/zookeeper), and connects it to the member's Raft log and
// state machine.
//
// Only a member with a ZooKeeper address has this object, but every member applies the commands of ZooKeeper's
// clients.
#ifndef LOCKSTEP_SERVER_MEMBER_ZOOKEEPER_PORT_H_
#define LOCKSTEP_SERVER_MEMBER_ZOOKEEPER_PORT_H_

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "runtime/group/group.h"
#include "runtime/lifetime.h"
#include "server/common/apply_stall.h"
#include "server/member/client_servers.h"
#include "server/member/environment.h"
#include "server/member/publication.h"
#include "server/member/session_ending.h"
#include "server/member/settings.h"
#include "server/store/kv_machine.h"
#include "server/store/replicated_store.h"
#include "server/telemetry/log_lines.h"
#include "server/zookeeper/replica.h"
#include "server/zookeeper/server.h"

namespace lockstep::server {

class ZooKeeperPort final : public zookeeper::Replica {
 public:
  // Member holds the components that a ZooKeeperPort uses. They must outlive it.
  struct Member {
    MemberEnvironment& env;
    const Settings& settings;
    SeldomLines& seldom;
    KvMachine& machine;
    ReplicatedStore& store;
    runtime::Group& node;
    const Publication& publication;
    const SessionEnding& ending;
    std::function<bool()> has_disk_space;
  };

  // Listens on the ZooKeeper addresses of the settings. `clients` keeps the sockets, and must be closed before this
  // object is destroyed. Errors: InvalidArgument for the options; a failure to bind an address.
  static absl::StatusOr<std::unique_ptr<ZooKeeperPort>> Open(const Member& member, ClientServers& clients);
  // Closes all connections. Their sessions stay alive.
  ~ZooKeeperPort() override;
  ZooKeeperPort(const ZooKeeperPort&) = delete;
  ZooKeeperPort& operator=(const ZooKeeperPort&) = delete;

  // Refuses new connections, and closes each existing one once its requests are answered.
  void Shutdown() { server_->Shutdown(); }
  zookeeper::ServerStatistics statistics() const { return server_->statistics(); }
  zookeeper::ServedRequests TakeServed() { return server_->TakeServed(); }
  // Returns why the port has not served yet, or an empty string once it has, or if that takes an operator's action.
  // A rolling upgrade would never end if each member's readiness waited for the upgrade of the next.
  std::string WhyStarting();

  // The following methods implement zookeeper::Replica.
  const znodes::State* state() const override { return member_.machine.state()->znodes(); }
  zookeeper::ReplicaStatus status() const override;
  zookeeper::ReplicaHealth health() const override;
  void Submit(std::string batch, std::function<void(bool is_applied)> done) override;
  runtime::AdmissionQueue* writes() override { return &member_.store.writes(); }
  void AwaitFresh(std::function<void(bool is_fresh)> done) override;
  void RunAside(std::function<void()> work, std::function<void()> done) override;
  void ConfirmLeader(std::function<void(bool is_confirmed)> done) override;
  void VisitUnapplied(BatchVisitor visit) const override;
  int64_t latency_micros() const override { return member_.node.headway().latency_micros; }
  int64_t election_timeout_micros() const override;

 private:
  explicit ZooKeeperPort(const Member& member);

  void StartServer(const zookeeper::Options& options);
  void ServeAdmin(const std::string& path, const std::shared_ptr<HttpReply>& reply);
  // Runs once per election timeout.
  void Poll();
  void PollStall();
  void WarnIfHalfProtected();
  void WarnIfRecovering();
  uint32_t needed_cluster_version() const;
  // Returns the reason why new connections are refused, or an empty string.
  std::string WhyUnavailable() const;

  const Member member_;
  runtime::Timer poll_timer_;
  ApplyStall stall_;
  runtime::Timer stall_timer_;
  // These hold the term and the leader's heartbeat round at the last poll, and at the one before it.
  std::pair<Term, uint64_t> last_round_;
  std::pair<Term, uint64_t> earlier_round_;
  bool is_half_protected_ = false;
  bool is_recovering_ = false;
  bool has_started_ = false;
  runtime::Lifetime lifetime_;
  std::unique_ptr<zookeeper::Server> server_;
  std::unique_ptr<Executor> worker_;  // The first blocking call creates it.
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_ZOOKEEPER_PORT_H_
