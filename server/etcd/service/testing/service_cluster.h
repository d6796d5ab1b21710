// ServiceCluster: whole nodes in memory with the services on them, and clients of theirs, for tests.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_TESTING_SERVICE_CLUSTER_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_TESTING_SERVICE_CLUSTER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "core/check.h"
#include "kvsm/parse.h"
#include "runtime/driver/testing/memory_cluster.h"
#include "runtime/memory/memory_entropy.h"
#include "server/etcd/service/services.h"
#include "server/rpc/memory_rpc.h"
#include "server/rpc/rpc.h"
#include "server/store/kv_machine.h"

namespace lockstep::server {

class ServiceCluster {
 public:
  explicit ServiceCluster(uint32_t founders) : cluster_(founders), founders_(founders) {
    options.cluster_id = 42;
    options.entropy = &entropy_;
    options.bcrypt_cost = 4;
  }
  ~ServiceCluster() {
    while (!nodes_.empty()) Stop(nodes_.begin()->first);
  }

  void StartAll() {
    for (uint32_t number = 1; number <= founders_; ++number) {
      if (!nodes_.contains(number)) Start(number);
    }
  }
  void Start(uint32_t number);
  // Ends its process.
  void Stop(uint32_t number);

  runtime::MemoryCluster& cluster() { return cluster_; }
  runtime::MemoryClock& clock() { return cluster_.clock(); }
  Services& services(uint32_t number) { return *nodes_.at(number)->services; }
  const kvsm::Machine& keys(uint32_t number) { return *nodes_.at(number)->machine->state(); }
  // Returns the state for a test to corrupt.
  kvsm::Machine& mutable_keys(uint32_t number) { return *nodes_.at(number)->machine->state(); }
  // Any node but this one that is up.
  uint32_t Other(uint32_t number) const {
    for (const auto& [other, node] : nodes_) {
      if (other != number) return other;
    }
    return 0;
  }

  // A call ends with its node.
  std::shared_ptr<MemoryRpc> Begin(uint32_t number, std::string_view method, RpcMetadata metadata = {});
  // Runs until the call ends, at most so long; how it ended.
  template <typename Response, typename Request>
  RpcStatus Call(uint32_t number, std::string_view method, const Request& request, Response* response,
                 int64_t limit_micros = 20'000'000) {
    const std::shared_ptr<MemoryRpc> call = Begin(number, method, metadata);
    call->Write(request.SerializeAsString());
    return Await(*call, response, limit_micros);
  }
  template <typename Response>
  RpcStatus Await(MemoryRpc& call, Response* response, int64_t limit_micros = 20'000'000) {
    std::optional<std::string> message;
    clock().RunUntil(
        [&] {
          if (!message.has_value()) message = call.Take();
          return call.status().has_value();
        },
        limit_micros);
    if (message.has_value()) LOCKSTEP_CHECK(kvsm::Parse(*message, *response));
    return call.status().value_or(RpcStatus{RpcCode::kDeadlineExceeded, "not answered"});
  }
  // Runs until the stream has its next message; false: none came.
  template <typename Response>
  bool Next(MemoryRpc& call, Response* response, int64_t limit_micros = 20'000'000) {
    std::optional<std::string> message;
    clock().RunUntil(
        [&] {
          if (!message.has_value()) message = call.Take();
          return message.has_value();
        },
        limit_micros);
    return message.has_value() && kvsm::Parse(*message, *response);
  }

  ServiceOptions options;  // Of nodes started from now on; `self` is filled in.
  RpcMetadata metadata;    // Of what Call calls.
  // If this is set, it makes the engines of the nodes that start from now on.
  std::shared_ptr<kvsm::Storage> storage;
  // If this is set, the services that start from now on read this clock. It must outlive them.
  runtime::Clock* service_clock = nullptr;

 private:
  struct Node final : runtime::DriverObserver, SideChannel {
    Node(ServiceCluster& owner, uint32_t its_number) : cluster(owner), number(its_number) {}
    void OnRoleChanged(const effect::RoleChanged&) override { services->OnRoleChanged(); }
    void Send(NodeId peer, std::string bytes) override { cluster.Deliver(number, peer.number, std::move(bytes)); }
    std::optional<uint32_t> VersionOf(NodeId peer) const override {
      const auto at = cluster.nodes_.find(peer.number);
      return at == cluster.nodes_.end() ? std::nullopt : std::optional(at->second->version);
    }

    ServiceCluster& cluster;
    const uint32_t number;
    const uint32_t version = cluster.options.cluster_version_max;
    std::unique_ptr<KvMachine> machine;
    std::unique_ptr<Services> services;
    RpcMethods methods;
    std::vector<std::weak_ptr<MemoryRpc>> calls;
  };

  void Deliver(uint32_t source, uint32_t dest, std::string bytes);

  runtime::MemoryEntropy entropy_{7};
  runtime::MemoryCluster cluster_;
  const uint32_t founders_;
  std::map<uint32_t, std::unique_ptr<Node>> nodes_;
  uint64_t starts_ = 0;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_TESTING_SERVICE_CLUSTER_H_
