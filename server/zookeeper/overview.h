// An Overview holds what the four-letter words and the AdminServer's commands both report.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_OVERVIEW_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_OVERVIEW_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "absl/functional/function_ref.h"
#include "server/zookeeper/context.h"

namespace lockstep::zookeeper {

inline constexpr char kNotServing[] = "This ZooKeeper instance is not currently serving requests";

// Returns a version string in ZooKeeper's format. Clients enable features according to the version number, and
// monitoring tools expect a build date.
std::string Version();
const char* NameOf(Mode mode);
// Returns ZooKeeper's name for the last operation of a connection. Its first operation is to open the session.
const char* AbbreviationOf(std::optional<znodes::OpCode> op);

struct ConnectionSummary {
  ConnectionId id = 0;
  std::string_view address;
  znodes::SessionId session = 0;  // The id is 0 if the connection has no session.
  int32_t timeout_millis = 0;
  int64_t accepted_wall_millis = 0;
  size_t requests_in_flight = 0;
  Traffic* traffic = nullptr;
  bool is_on_secure_port = false;
};

// An overview is valid only within the task that has taken it.
struct Overview {
  using Metric = std::variant<int64_t, size_t, double, std::string>;

  // Visits the values of "mntr", without their prefix.
  void VisitMetrics(absl::FunctionRef<void(const char* name, const Metric& value)> visit) const;
  // Returns 0 if the connection has no session.
  znodes::SessionId SessionOf(ConnectionId id) const;
  size_t requests_in_flight() const;
  // ZooKeeper counts the root twice.
  int64_t node_count() const { return statistics.nodes + 1; }
  znodes::Zxid zxid() const { return state == nullptr ? 0 : state->zxid(); }

  Context& context;
  const std::vector<ConnectionSummary> connections;  // They are in the order of their ids.
  const int64_t uptime_millis;
  const znodes::State* const state = context.replica.state();  // It is null until the cluster has znodes.
  const znodes::Statistics statistics = state == nullptr ? znodes::Statistics() : state->statistics();
};

}  // namespace lockstep::zookeeper

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_OVERVIEW_H_
