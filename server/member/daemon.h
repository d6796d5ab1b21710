// Daemon: a member of the key-value store in this process: node, services and servers, put together and taken apart.
//
//     clients --> ClientServers --> Services --> Group <--> the other members
//                      `--> Pages                 `--> NodeMonitor, MemberMonitor
//
// Everything happens on the scheduler's thread. MemberServer (member_server.h) does what must come before.
#ifndef LOCKSTEP_SERVER_MEMBER_DAEMON_H_
#define LOCKSTEP_SERVER_MEMBER_DAEMON_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "runtime/group/group.h"
#include "runtime/lifetime.h"
#include "server/etcd/gateway/json_gateway.h"
#include "server/etcd/history/response_recorder.h"
#include "server/etcd/service/jwt.h"
#include "server/etcd/service/services.h"
#include "server/http/http_server.h"
#include "server/member/client_servers.h"
#include "server/member/environment.h"
#include "server/member/member_book.h"
#include "server/member/member_data.h"
#include "server/member/monitoring/bootstrap_monitor.h"
#include "server/member/monitoring/memory_monitor.h"
#include "server/member/monitoring/node_monitor.h"
#include "server/member/monitoring/service_monitor.h"
#include "server/member/publication.h"
#include "server/member/settings.h"
#include "server/rpc/health.h"
#include "server/telemetry/log_lines.h"
#include "server/telemetry/timed_machine.h"

namespace lockstep::server {

class SessionEnding;
class ZooKeeperPort;

class Daemon final : private SideChannel {
 public:
  // What the earlier steps of a start have opened.
  struct Resources {
    std::shared_ptr<const Jwt> jwt;    // It is null for simple tokens.
    PeerNetwork peers;                 // The member asks the others for their pages over this network.
    std::unique_ptr<MemberData> data;  // It has an identity.
  };

  // Opens the storage engine and the node, and begins to take part and to listen. `ready` is called when clients are
  // served; `stopped` when the member can go on no more, with the reason: Cancelled if it has been removed.
  // Errors: those of the settings' files and addresses, each with what to do.
  static absl::StatusOr<std::unique_ptr<Daemon>> Start(MemberEnvironment& env, const LogLines& log, SeldomLines& seldom,
                                                       Resources resources, std::function<void()> ready,
                                                       std::function<void(const absl::Status&)> stopped);
  ~Daemon() override;

  // Hands leadership over, lets the calls under way end, and tells `done`; all within a few seconds, plus the time
  // in which a leader applies what it has committed.
  void Shutdown(std::function<void()> done);

  const MemberRecord& record() const { return book_.record(); }
  const runtime::Group& group() const { return *node_; }
  const KvMachine& machine() const { return machine_; }
  // Returns the methods that the client port serves, for calls from within this process.
  const RpcMethods& methods() const { return methods_; }
  const ClientServers& client_servers() const { return clients_; }
  // Returns null if the member has no ZooKeeper address.
  const ZooKeeperPort* zookeeper() const { return zookeeper_.get(); }
  const Settings& settings() const { return settings_; }
  // Tells `done` whether this member has caught up with a leader that a majority follows now. Unlike a client's read,
  // this works on a learner and without a login.
  void ConfirmLeader(const std::function<void(bool)>& done) const;
  // Returns the content of /metrics.
  std::string WriteMetrics() const;

 private:
  struct Parts;  // Those that work with the node (daemon.cc).

  Daemon(MemberEnvironment& env, const LogLines& log, SeldomLines& seldom, Resources resources,
         std::function<void()> ready, std::function<void(const absl::Status&)> stopped);

  void AddMethods();
  // Returns a network on whose listening ports pages are served besides the node's protocol.
  std::unique_ptr<runtime::Network> SharePeerPort(runtime::Network& below);
  absl::Status OpenNode();
  absl::Status OpenZooKeeperPort();
  void Begin();
  // Takes the result of the write that makes later starts refuse a data directory that has lost the node's files.
  void OnLogRemembered(const absl::Status& status);
  void AnnounceReadiness();
  void OnPublished();
  // Calls `done` once `index` is applied, or applying has stalled. It last advanced at `progress_micros`.
  void AwaitApplied(Index index, int64_t progress_micros, const std::function<void()>& done);
  void Drain(std::function<void()> done, int64_t until_micros);
  // What runs long work on a thread of its own.
  JsonGateway::Aside Aside(const std::unique_ptr<Executor>& executor);
  // Implements ServiceObserver::Problems.
  std::vector<std::string> Problems() const;
  // Of the services. As the node ends it answers what other members have asked: nobody can be told any more.
  void Send(NodeId peer, std::string bytes) override {
    if (node_ != nullptr) node_->SendNote(peer, bytes);
  }
  void SendRepeatable(NodeId peer, std::string bytes) override {
    if (node_ != nullptr) node_->peers().SendRepeatableNote(/*group=*/0, peer, bytes);
  }
  void SendInOrder(NodeId peer, std::string bytes) override {
    if (node_ != nullptr) node_->peers().SendNoteInOrder(/*group=*/0, peer, bytes);
  }
  std::optional<uint32_t> VersionOf(NodeId peer) const override {
    return node_ != nullptr ? node_->ApplicationVersionOf(peer) : std::nullopt;
  }
  uint64_t CountLosses(NodeId peer) const override { return node_ != nullptr ? node_->peers().link(peer).losses : 0; }
  void RequireVersion(uint32_t version) override {
    if (node_ != nullptr) node_->RequireApplicationVersion(version);
  }
  void FilterMessages(const std::function<bool(const runtime::Envelope&)>& may_send) override { may_send_ = may_send; }

  MemberEnvironment& env_;
  const std::unique_ptr<MemberData> data_;
  const Settings settings_;
  const LogLines& log_;
  SeldomLines& seldom_;
  const std::function<void()> ready_;
  const std::function<void(const absl::Status&)> stopped_;
  bool is_stopping_ = false;
  std::function<bool(const runtime::Envelope&)> may_send_;  // Holds the filter of the services, if they have one.
  runtime::Lifetime lifetime_;

  KvMachine machine_;
  TimedMachine timed_machine_;
  MemberBook book_;
  ServiceMonitor service_monitor_;
  Services services_;
  MemoryMonitor memory_monitor_;
  BootstrapMonitor founding_;
  NodeMonitor node_watch_;

  std::unique_ptr<ResponseRecorder> response_recorder_;  // Null: what clients are told is not recorded.
  Health health_;
  RpcMethods methods_;
  RpcMethods no_methods_;
  JsonGateway gateway_;
  HttpService page_service_;     // Pages alone: for members and for metrics.
  HttpService refusal_service_;  // For those who ask at the members' port and are none.
  HttpServer page_server_;       // At the members' port, as the next.
  HttpServer refusal_server_;
  ClientServers clients_;
  Publication publication_;

  const PeerNetwork peers_;
  std::unique_ptr<RunningNode> running_;
  runtime::Group* node_ = nullptr;  // It belongs to `running_`, and is null while that starts or stops.
  std::unique_ptr<runtime::Consensus> space_guard_;  // The services reach the node through it.
  std::unique_ptr<SessionEnding> session_ending_;
  std::unique_ptr<ZooKeeperPort> zookeeper_;
  std::unique_ptr<Parts> parts_;
  // Last: what they do uses the others.
  const std::unique_ptr<Executor> worker_;  // For long JSON.
  const std::unique_ptr<Executor> password_worker_;
  const std::unique_ptr<Executor> reader_;  // For keys on disk.
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_DAEMON_H_
