// Client sends commands and queries to a replicated group from another process.
//
//     lockstep::Client client({"host1:8001", "host2:8001"}, {});
//     const lockstep::Answer answer = client.Propose("add 5");
//
// The client finds the leader, and follows leader and membership changes. A command takes effect at most once, however
// often it is resent. Members accept clients at the address given to Node::ServeClients.
//
// Processes that host many groups are addressed through a handle, and share one connection among all groups:
//
//     const lockstep::Answer answer = client.group(7).Propose("add 5");
//
// All methods are thread-safe. Callbacks run one at a time on the client's own thread. A callback may submit further
// requests or destroy the client, but must not wait for it; see "Threads and callbacks" in docs/api.md.
#ifndef LOCKSTEP_RUNTIME_CLIENT_CLIENT_H_
#define LOCKSTEP_RUNTIME_CLIENT_CLIENT_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "runtime/driver/outcome.h"
#include "runtime/posix/call_timeout.h"
#include "runtime/posix/tls_files.h"

namespace lockstep {

namespace client {
class MultiCaller;
}  // namespace client

class GroupClient;

struct ClientOptions {
  // The cluster id must equal the members' `NodeOptions::cluster`. If it is 0, the client adopts the cluster id of the
  // first member that it reaches.
  uint64_t cluster = 0;
  // Requests beyond `requests_max` pending requests or `bytes_max` pending bytes are refused. At most `window`
  // requests, which may not exceed 1024, are in flight to a group at a time.
  size_t requests_max = 100'000;
  uint64_t bytes_max = 256 << 20;
  size_t window = 256;
  // A session times out after this long without a command. The members then discard the replies that they keep to
  // deduplicate this client's retries. The value must be at least the default timeout.
  int64_t session_micros = 600'000'000;
  // Without these files, connections are not encrypted. The certificate may have any name except that of a member.
  std::optional<TlsFiles> tls;
  // If false, a member's certificate need not carry the member's node name, but must be valid for the host name or
  // IP address that the client connects to.
  bool checks_certificate_names = true;
  CallTimeout default_timeout = std::chrono::seconds(10);  // Applies to the calls that name no timeout.
};

class Client final {
 public:
  // `members` lists the "host:port" of at least one member; the others are discovered. Starts connecting immediately.
  Client(std::vector<std::string> members, const ClientOptions& options);
  // Completes all pending requests, and waits at most one second to end the session. A request that a callback
  // submits meanwhile is discarded together with its callback, so that a chain of retries ends.
  ~Client();
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  // Returns an error if the configuration is unusable, for example because of an invalid address or certificate. The
  // client then refuses every request.
  const absl::Status& status() const;

  using Done = std::function<void(Answer)>;
  // A request without a `timeout` has the options' `default_timeout`.
  // These methods submit a request and call `done` exactly once with its answer.
  void Propose(std::string command, Done done, std::optional<CallTimeout> timeout = {});
  void Read(std::string query, ReadLevel level, Done done, std::optional<CallTimeout> timeout = {});
  // These methods block until the answer arrives. They are refused if called from a callback of this client.
  Answer Propose(std::string command, std::optional<CallTimeout> timeout = {});
  Answer Read(std::string query, ReadLevel level = ReadLevel::kLinearizable, std::optional<CallTimeout> timeout = {});
  // These methods return a future immediately. A callback of this client must not wait for the future.
  std::future<Answer> ProposeAsync(std::string command, std::optional<CallTimeout> timeout = {});
  std::future<Answer> ReadAsync(std::string query, ReadLevel level = ReadLevel::kLinearizable,
                                std::optional<CallTimeout> timeout = {});

  // Returns a handle for requests to `group`. Use it if the processes host many groups. The call is cheap.
  GroupClient group(uint64_t group);

  // Runs `task` on the client's thread, where it may use the MultiCaller until the client is destroyed. This method is
  // meant for libraries built on Client. Requests made directly on the MultiCaller do not count against `requests_max`
  // and `bytes_max`. If status() is an error, Post returns that error and `task` does not run.
  absl::Status Post(std::function<void(client::MultiCaller&)> task);
  // Returns true if called from a callback or a task of this client. Waiting for the client there would deadlock.
  bool IsOwnThread() const;

 private:
  friend class GroupClient;
  friend class ObjectClient;
  class Impl;

  // A timeout of 0 would convert to a null callback.
  void Propose(std::string command, int timeout) = delete;              // Use std::chrono.
  void Read(std::string query, ReadLevel level, int timeout) = delete;  // Use std::chrono.

  // Runs the program's `callback` after the current task of the client's thread, on which it must be called.
  void Defer(std::function<void()> callback);

  const std::shared_ptr<Impl> impl_;
};

// GroupClient sends requests to one of many groups. Its methods behave like those of Client. It may be copied, and must
// not be used after its Client has been destroyed.
//
// A request is refused with NotFound if all known processes respond and none hosts the group.
class GroupClient final {
 public:
  uint64_t id() const { return group_; }

  void Propose(std::string command, Client::Done done, std::optional<CallTimeout> timeout = {}) const;
  void Read(std::string query, ReadLevel level, Client::Done done, std::optional<CallTimeout> timeout = {}) const;
  Answer Propose(std::string command, std::optional<CallTimeout> timeout = {}) const;
  Answer Read(std::string query, ReadLevel level = ReadLevel::kLinearizable,
              std::optional<CallTimeout> timeout = {}) const;
  std::future<Answer> ProposeAsync(std::string command, std::optional<CallTimeout> timeout = {}) const;
  std::future<Answer> ReadAsync(std::string query, ReadLevel level = ReadLevel::kLinearizable,
                                std::optional<CallTimeout> timeout = {}) const;

 private:
  friend class Client;
  GroupClient(Client::Impl& client, uint64_t group) : client_(&client), group_(group) {}

  // A timeout of 0 would convert to a null callback.
  void Propose(std::string command, int timeout) const = delete;              // Use std::chrono.
  void Read(std::string query, ReadLevel level, int timeout) const = delete;  // Use std::chrono.

  Client::Impl* client_;
  uint64_t group_;
};

}  // namespace lockstep

#endif  // LOCKSTEP_RUNTIME_CLIENT_CLIENT_H_
