// Prefetcher: clients' reads of keys that lie on disk: another thread reads them, and then the node's answers.
//
//     reads   a b | c d e f | g ...      what comes while keys are read (a b) waits for the next time (c d e f);
//     disk    [ a b ] [ c d e f ]        then all of them are read side by side
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_PREFETCHER_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_PREFETCHER_H_

#include <functional>
#include <utility>
#include <vector>

#include "kvsm/keys_of.h"
#include "runtime/lifetime.h"
#include "server/etcd/service/kv_machine.h"
#include "server/etcd/service/options.h"

namespace lockstep::runtime {

class Prefetcher {
 public:
  Prefetcher(const KvMachine& machine, const ServiceOptions& options) : machine_(machine), options_(options) {}

  // True: `done` runs later, once the keys that `request` looks up are at hand. False: they are already.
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
  std::vector<kvsm::WantedKey> keys_;  // To be read next, and for whom.
  std::vector<std::function<void()>> waiting_;
  bool is_reading_ = false;
  Lifetime lifetime_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_PREFETCHER_H_
