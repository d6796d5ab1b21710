// LineSearch finds a key of a line (line.h) by the order of creation.
//
// Its methods may throw a miss (kvsm/cache_misses.h). The same question then resumes the scan, so a line may be larger
// than the cache. They find nothing while the alarm CORRUPT is active.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_LINE_SEARCH_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_LINE_SEARCH_H_

#include <optional>
#include <string>
#include <utility>

#include "kvsm/api/kv.pb.h"
#include "kvsm/machine.h"

namespace lockstep::server {

class LineSearch {
 public:
  // The line consists of the keys from `begin` to `end`, which is given as in a request.
  LineSearch(std::string begin, std::string end) : begin_(std::move(begin)), end_(std::move(end)) {}

  // Returns the oldest key at revision `at`, or nothing if that revision is compacted.
  std::optional<mvccpb::KeyValue> FindFirstAt(const kvsm::Machine& keys, kvsm::Revision at);
  // Returns the oldest key that exists now, or nothing if there was none at revision(), which is not before the first
  // call.
  std::optional<mvccpb::KeyValue> FindFirst(const kvsm::Machine& keys) { return FindBefore(keys, kFirst); }
  // Returns the youngest key that exists now, and was created before the revision `created`, which is not in the
  // future.
  std::optional<mvccpb::KeyValue> FindBefore(const kvsm::Machine& keys, kvsm::Revision created);

  kvsm::Revision revision() const { return progress_.at; }
  // Forgets the last question, so that the next call counts as the first.
  void Reset() { progress_ = {}; }

 private:
  static constexpr kvsm::Revision kFirst = 0;

  struct Progress {
    kvsm::Revision begun_at = 0;
    kvsm::Revision at = begun_at;  // The scan reads this revision. A compaction moves it to the present.
    kvsm::Revision before = kFirst;
    std::string next{};  // The scan resumes at this key.
    bool is_complete = false;
    std::string key{};           // This is the best key so far.
    kvsm::Revision created = 0;  // Holds the revision that created `key`, or 0 if there is none.
  };

  // Completes the scan, and returns its key if that still exists at revision `at`.
  std::optional<mvccpb::KeyValue> Complete(const kvsm::Machine& keys, kvsm::Revision at);

  const std::string begin_;
  const std::string end_;
  Progress progress_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_LINE_SEARCH_H_
