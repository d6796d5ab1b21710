#include "server/etcd/service/prefetcher.h"

#include <iterator>

namespace lockstep::server {

bool Prefetcher::Await(std::vector<kvsm::WantedKey> keys, const std::function<void()>& done) {
  std::erase_if(keys, [this](const kvsm::WantedKey& wanted) { return machine_.state()->IsAtHand(wanted); });
  if (keys.empty()) return false;
  std::move(keys.begin(), keys.end(), std::back_inserter(keys_));
  waiting_.push_back(done);
  if (!is_reading_) Begin();
  return true;
}

void Prefetcher::Begin() {
  is_reading_ = true;
  options_.prefetch(machine_.state()->Prefetch(std::exchange(keys_, {})),
                    lifetime_.Guard([this, ready = std::exchange(waiting_, {})] {
                      is_reading_ = false;
                      if (!waiting_.empty()) Begin();
                      for (const std::function<void()>& done : ready) done();
                    }));
}

}  // namespace lockstep::server
