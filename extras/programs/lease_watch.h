// LeaseWatch follows the leases in the commands that the members apply, and shows when one expires.
#ifndef LOCKSTEP_EXTRAS_PROGRAMS_LEASE_WATCH_H_
#define LOCKSTEP_EXTRAS_PROGRAMS_LEASE_WATCH_H_

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "extras/programs/lanes.h"
#include "kvsm/api/kv.pb.h"

namespace lockstep::sim::app {

class LeaseWatch {
 public:
  explicit LeaseWatch(Lanes& lanes) : lanes_(lanes) {}

  // Returns the TTL if `command` asks for a lease. Every member reports each command.
  std::optional<std::chrono::seconds> OnApplied(std::string_view command, std::string_view reply);

 private:
  void Note(const etcdserverpb::PutRequest& put);
  void Note(const etcdserverpb::TxnRequest& txn);

  Lanes& lanes_;
  std::map<int64_t, std::string> uses_;  // Describes the first put with each lease.
  std::set<int64_t> expired_;
};

}  // namespace lockstep::sim::app

#endif  // LOCKSTEP_EXTRAS_PROGRAMS_LEASE_WATCH_H_
