// Server speaks ZooKeeper's client protocol on the connections that it is given.
//
// It runs on the scheduler's thread, and reaches the operating system only through its arguments.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_SERVER_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_SERVER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "kvsm/znodes/observer.h"
#include "runtime/clock.h"
#include "runtime/entropy.h"
#include "runtime/limits/memory_budget.h"
#include "runtime/network.h"
#include "server/zookeeper/options.h"
#include "server/zookeeper/replica.h"

namespace lockstep::zookeeper {

struct ServerStatistics {
  int64_t connections = 0;
  int64_t requests_in_flight = 0;
  int64_t watches = 0;
  int64_t buffer_bytes = 0;
  int64_t writes_admitted = 0;  // Counts the writes that wait for their turn or have it.
  // The remaining fields are totals since the server started.
  int64_t packets_received = 0;
  int64_t packets_sent = 0;
  // Counts the connections that the server has closed because of a problem that it reports to the operator, such
  // as an exceeded connection limit. Normal closes are not counted.
  int64_t connections_dropped = 0;
  int64_t sessions_expired = 0;  // Counts the sessions that this server has expired.
  bool is_shut_down = false;
  // These say what waits after a recovery (recovery_gate.h).
  bool defers_clients = false;
  bool defers_ephemerals = false;
};

// ServedRequests sums up the requests that have ended. Opening a session is a request, and a ping is none.
struct ServedRequests {
  int64_t ended = 0;
  int64_t failed =
      0;  // Counts those that the server refused or could not serve, or for which the client waited in vain.
  int64_t slowest_micros = 0;
  std::string error;                        // This says why the last one failed that was not refused.
  std::map<std::string, int64_t> refusals;  // Counts the refused ones by their reason.

  // Counts a request, which is among those that have `ended`, as refused.
  void Refuse(std::string_view reason) {
    ++failed;
    ++refusals[std::string(reason)];
  }
};

// Returns InvalidArgument, naming the option, if the server cannot run with `options`.
absl::Status CheckOptions(const Options& options);

class Server {
 public:
  // This callback receives the reason why the server has closed the connection from `address`.
  using DropReporter = std::function<void(std::string_view address, const absl::Status& why)>;

  // All references must outlive the server. Without `memory`, it has a budget of its own.
  // Requires: CheckOptions accepts `options`.
  Server(runtime::Clock& clock, runtime::Scheduler& scheduler, runtime::Entropy& entropy, Replica& replica,
         const Options& options, DropReporter report, std::shared_ptr<runtime::MemoryBudget> memory = nullptr);
  // Closes all connections. Their sessions stay alive, so that clients can resume them on another member.
  ~Server();
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  // Serves a connection that a listener has accepted.
  void Accept(std::unique_ptr<runtime::Connection> connection, bool is_on_secure_port = false);

  // The znode state machine must report every command that it applies to this observer, while the server exists.
  znodes::Observer& observer();
  // Must be called when a snapshot has replaced the state. It may be called from a callback of the Raft driver.
  void OnStateReplaced();
  // Must be called when the member has learned of a new leader. It may be called from a callback of the Raft driver.
  void OnLeaderChanged();

  // Closes new connections at once, and each existing one when it has answered the requests that it has received.
  void Shutdown();

  ServerStatistics statistics() const;
  // Returns the requests that have ended since the last call.
  ServedRequests TakeServed();
  // Returns the JSON answer to a command of ZooKeeper's AdminServer, or nothing if the caller must ask again later.
  std::optional<std::string> RunAdminCommand(std::string_view name);

 private:
  class Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace lockstep::zookeeper

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_SERVER_H_
