// Context holds what the ZooKeeper clients and checks of one run share.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_SIM_CONTEXT_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_SIM_CONTEXT_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "runtime/clock.h"
#include "runtime/memory/memory_network.h"
#include "server/zookeeper/options.h"
#include "server/zookeeper/sim/goals.h"
#include "sim/world.h"

namespace lockstep::sim::zk {

class Ledger;

// A Login is a digest credential, as the client sends it and as ZooKeeper decodes it.
struct Login {
  std::string_view credential;
  std::string_view decoded = credential;
};

inline constexpr Login kAlice{"alice:\xe4", "alice:\ufffd"};
inline constexpr Login kBob{"bob:b"};
inline constexpr Login kSuper{"super:s"};
inline constexpr std::string_view kSaslUser = "carol";
inline constexpr std::string_view kSaslPassword = "c";

// Draws the options of all servers of a run. The timeouts and limits are small, so that a short run reaches them.
zookeeper::Options DrawOptions(Choices& choices, const Scenario& scenario);

// Completes those options (sim/settings.h).
void DrawSettings(const World& world, zookeeper::Options& options);

// A Target is the ZooKeeper port of one member.
struct Target {
  uint32_t server = 0;
  std::string address;
  Ledger* ledger = nullptr;  // Points to the recorded znode history of the member's cluster.
};

// A PortStamp changes whenever a member has a reason of its own to close a connection. It holds the member's process,
// and the number of connections that it has dropped with a report. It is empty if the member is down or stopping.
using PortStamp = std::optional<std::pair<uint64_t, int64_t>>;

struct Context {
  void Reach(Goal goal) { ++world.counters.service[first_goal + static_cast<size_t>(goal)]; }
  bool is_observed() const { return world.observer != nullptr && !world.over; }
  // Adds a line to the trace. `server` is 0 for a line that concerns no single server.
  void Log(uint32_t server, std::string_view text) const;
  // Returns true once in `count` calls on average. A random choice of 0, which the shrinker prefers, gives false.
  bool OneIn(uint64_t count) { return world.choices.Below(count) == count - 1; }
  template <typename T>
  T Pick(std::initializer_list<T> items) {
    return items.begin()[world.choices.Below(items.size())];
  }
  // Returns an IPv4 address that no other connection of the run has, with `client` as its second byte. Each write in
  // the log includes its connection's address, by which the Ledger identifies the sender.
  std::string NewAddress(uint32_t client);
  // Returns the identity of "user:password" with the run's digest algorithm. It stays valid for the run.
  std::string_view DigestOf(std::string_view login);

  World& world;
  runtime::Scheduler& tasks;
  runtime::MemoryNetwork& network;
  const zookeeper::Options& options;
  const int64_t drift_ppm_max;  // Bounds each member's clock drift. It is 0 in a run without drift.
  // A coverage goal is a rare situation that the simulation should reach. The array Counters::service counts how often
  // each goal was reached, and this is the index of the first ZooKeeper goal in it.
  const size_t first_goal;
  // Returns the ZooKeeper port of a random member of the cluster of `ledger`, or of any cluster if `ledger` is null.
  const std::function<std::optional<Target>(const Ledger* ledger)> pick_target;
  const std::function<PortStamp(uint32_t server)> stamp_of;
  std::map<uint32_t, uint32_t> addresses = {};  // Counts the addresses of each client.
  std::set<std::string> digests;
  // Maps the last token of each correct SASL login to the identity that it proves.
  std::map<std::string, std::string_view, std::less<>> sasl_proofs;
};

}  // namespace lockstep::sim::zk

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_SIM_CONTEXT_H_
