// Prefetcher loads the keys that clients' reads need from disk on another thread, so that the node's thread can serve
// the reads without blocking.
//
//     reads   a b | c d e f | g ...      reads that arrive during one batch (a b) form the next batch (c d e f);
//     disk    [ a b ] [ c d e f ]        the keys of a batch are loaded in parallel
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_PREFETCHER_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_PREFETCHER_H_

#include <functional>
#include <utility>
#include <vector>

#include "kvsm/keys_of.h"
#include "runtime/lifetime.h"
#include "server/etcd/service/options.h"
#include "server/store/kv_machine.h"

namespace lockstep::server {

class Prefetcher {
 public:
  Prefetcher(const KvMachine& machine, const ServiceOptions& options) : machine_(machine), options_(options) {}

  // Returns false if the keys that `request` looks up are already in memory. Otherwise returns true, and runs `done`
  // once they are loaded.
  template <typename Request>
  bool Await(const Request& request, const std::function<void()>& done) {
    if (options_.prefetch == nullptr || machine_.state()->is_in_memory()) return false;
    std::vector<kvsm::WantedKey> keys;
    kvsm::AddKeysOf(request, keys);
    return Await(std::move(keys), done);
  }

 private:
  bool Await(std::vector<kvsm::WantedKey> keys, const std::function<void()>& done);
  void Begin();

  const KvMachine& machine_;
  const ServiceOptions& options_;
  std::vector<kvsm::WantedKey> keys_;  // Collects the keys of the next batch.
  std::vector<std::function<void()>> waiting_;
  bool is_reading_ = false;
  runtime::Lifetime lifetime_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_PREFETCHER_H_
