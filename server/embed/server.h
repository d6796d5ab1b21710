// Server runs one member of the key-value store inside this process. It is the server that lockstepd runs.
//
//     auto server = kv::Server::Start({.data_dir = "data"}).value();
//     server->client().Put("color", "red").value();
//
// A process may run any number of servers. A server that Start has created installs no signal handler, changes no
// resource limit of the process, and never terminates the process. Any thread may call any method.
#ifndef LOCKSTEP_SERVER_EMBED_SERVER_H_
#define LOCKSTEP_SERVER_EMBED_SERVER_H_

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "runtime/driver/driver_options.h"
#include "server/embed/client.h"
#include "server/member/settings.h"

namespace lockstep::kv {

namespace internal {
class ServerLoop;
}  // namespace internal

using server::RestoreOptions;
using server::Settings;

enum class StorageEngine : uint8_t {
  kMemory,  // The keys are in memory, and the log and the snapshots make them durable.
  kDisk,    // The keys are in RocksDB, so the data may be larger than memory.
};

// ServerOptions configures a member. The defaults give a durable single-member cluster that opens no port.
// URLs have the form http://HOST:PORT, https://HOST:PORT, unix://PATH or unixs://PATH.
struct ServerOptions {
  // `data_dir` is the only required option. The directory is created if it is missing, and has the same format as a
  // data directory of lockstepd.
  std::string data_dir = {};

  // ---- The cluster. A member takes its identity from these options only at its first start.

  std::string name = "default";
  // The other members reach this one at `peer_url`. If the URL is empty, no peer port is opened, and this member must
  // be the only one.
  std::string peer_url = {};
  std::string listen_peer_url = {};  // The default is `peer_url`.
  // Maps the name of each member, including this one, to its peer URL. If the map is empty, this member bootstraps a
  // cluster alone.
  std::map<std::string, std::string> initial_cluster = {};
  // Members with different cluster tokens refuse to form a cluster with each other.
  std::string cluster_token = "etcd-cluster";
  // If true, the member joins a running cluster, to which Client::AddLearner has added it.
  bool join_existing = false;
  // If `peer_tls.authority` is set, members verify each other's certificates. The files of `peer_tls` and
  // `client_tls` are read again when they change.
  TlsFiles peer_tls = {};
  std::chrono::milliseconds election_timeout = std::chrono::milliseconds(runtime::kDefaultElectionTimeoutMicros / 1000);

  // ---- Ports for clients in other processes.

  // If this URL is set, the member serves etcd's clients at it. Port 0 selects a free port, which Server::client_url
  // returns.
  std::string client_url = {};
  std::string advertise_client_url = {};  // The default is `client_url`.
  // If `authority` is set, each client must present a certificate, whose common name is the client's user name.
  TlsFiles client_tls = {};
  // If this URL is set, the member serves /metrics and /health at it. The client URL serves them too.
  std::string metrics_url = {};
  // If this HOST:PORT is set, the member serves ZooKeeper's clients at it. Port 0 selects a free port, which
  // Server::zookeeper_address returns. Only ACLs protect znodes: `enable_auth` does not apply to them.
  std::string zookeeper_address = {};
  // This address works like `zookeeper_address`, but with TLS. The port uses `client_tls`, and a client's certificate
  // gives the client an x509 identity.
  std::string secure_zookeeper_address = {};

  // ---- Storage.

  StorageEngine storage_engine = StorageEngine::kMemory;
  uint64_t cache_bytes = uint64_t{512} << 20;  // Sets the size of the disk engine's cache. The memory engine has none.
  // Writes are refused once the keys and their history take this many bytes. They resume by themselves when a
  // tenth of the quota is free again. The default stands for 2 GiB, of which at most a third of the memory limit may be
  // in memory. Any other value, including exactly 2 GiB, is used as it is.
  int64_t quota_bytes = (int64_t{2} << 30) + 1;
  // The leader automatically compacts the key history so that about this many revisions remain. While at least half
  // of `quota_bytes` is in use, it keeps at most 1,000 revisions, and fewer if they would fill the quota. Zero turns
  // automatic compaction off.
  int64_t history_revisions = 100'000;

  // ---- Authentication and the in-process client.

  // Server::client() logs in as this user if the cluster has authentication enabled.
  Credentials credentials = {};
  // If true, the member creates the user root with the password in `credentials`, whose user must be "root", and
  // enables authentication before it reports that it is ready. Calls at `client_url` wait until then. A member that
  // joins a cluster stops if authentication is off there.
  bool enable_auth = false;
  std::chrono::milliseconds default_timeout = std::chrono::seconds(5);

  // ---- Notifications.

  std::string log_level = "warn";  // The level is "debug", "info", "warn" or "error".
  // This callback receives each log line as JSON with a newline, on any of the server's threads. It must not block or
  // call the server. If it is null, lines go to standard error.
  std::function<void(std::string_view line)> log = {};
  // The next three callbacks run on the callback thread. `on_stopped` receives the status that Server::Wait returns; it
  // is not called if Server::Start has failed.
  std::function<void()> on_ready = {};
  std::function<void()> on_stopping = {};
  std::function<void(const absl::Status&)> on_stopped = {};

  // This optional callback gives access to all of lockstepd's settings. It is called with the settings that result from
  // the options above, and may modify them. Its changes are not validated, and Settings may change between
  // releases.
  std::function<void(Settings&)> configure = {};

  // ---- Recovery.

  // If true, this member continues alone with its data, as a new cluster. Use it only after a majority has been lost
  // for good: writes that this member had not received are lost, so the revision is raised and the history compacted.
  // While the option stays set, the cluster stays too, but an only voter raises and compacts at each start.
  bool force_new_cluster = false;
};

class Server {
 public:
  // Starts a member on a thread of its own, and returns once it has opened its data directory and its ports. It does
  // not wait for a leader, so one thread can start a whole cluster. A member of a restored cluster opens its directory
  // only when all other members have started; Start does not wait for that either. Errors: InvalidArgument for an
  // invalid option; Cancelled if the member has been removed; any error from opening the directory or the ports,
  // loading certificates, or joining the cluster.
  static absl::StatusOr<std::unique_ptr<Server>> Start(const ServerOptions& options);

  // Runs a member on the calling thread, for a dedicated server program such as lockstepd. The first time that
  // `stop_fd` (a signalfd, an eventfd or a pipe) is readable, the member stops gracefully, as with Stop; the second
  // time it stops at once. Run returns the same status as Wait. Notifications such as `on_stopping` run on the calling
  // thread too, whereas Start uses a separate callback thread. Unlike Start, Run also ignores SIGPIPE and SIGXFSZ, and
  // exits the process if the disk engine fails.
  static absl::Status Run(const ServerOptions& options, int stop_fd);

  // Prepares the unused directory `options.data_dir` from a backup file of Lockstep or etcd, as a member of a new
  // cluster. Restore the same file on every member of `options.initial_cluster`, and then start them.
  //
  // Unless `restore` sets `bump_revision` or `keep_revision`, the revision rises to the Unix time in microseconds and
  // the history is compacted, so that fencing tokens exceed those of the old cluster and of earlier recoveries.
  static absl::Status Restore(const std::string& backup_path, const ServerOptions& options,
                              const RestoreOptions& restore = {});

  // Calls Stop, and waits for the user's callbacks to return. A callback may destroy the server; the other callbacks
  // then run before that returns.
  ~Server();
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  // Returns the client of this member. It uses no socket, and works whether or not the member leads.
  Client& client() { return *client_; }

  // Waits until the member has caught up with a leader that a majority follows now. The timeout defaults to
  // ServerOptions::default_timeout; a member that was ready before gets at least 250 ms, or the election timeout if
  // that is shorter. Errors: DeadlineExceeded; if the member has stopped, the error that says why.
  absl::Status WaitUntilReady(Timeout timeout = {});

  // Returns this member's id. It is zero while a member of a restored cluster waits for the others.
  uint64_t member_id() const;

  // The next two methods return the URLs at which the member listens, with the port number that was actually bound.
  // They return an empty string if there is no such listener.
  std::string client_url() const;
  std::string metrics_url() const;
  // The next two methods return the HOST:PORT at which the member serves ZooKeeper's clients, with the port number that
  // was actually bound. They return an empty string if there is no such listener.
  std::string zookeeper_address() const;
  std::string secure_zookeeper_address() const;
  // Returns the metrics in Prometheus's text format.
  Result<std::string> Metrics(Timeout timeout = {});

  // Releases the client's locks, lets open calls finish, hands leadership over, and closes the data directory. That
  // takes a few seconds at most. Later calls of the client are refused.
  void Stop();
  // Waits until the member has stopped. It returns OK after Stop, Cancelled if the member was removed from its cluster,
  // and otherwise the failure. The directory and the ports are free by then.
  absl::Status Wait();

 private:
  explicit Server(std::shared_ptr<internal::ServerLoop> loop);

  const std::shared_ptr<internal::ServerLoop> loop_;
  const std::unique_ptr<Client> client_;
};

}  // namespace lockstep::kv

#endif  // LOCKSTEP_SERVER_EMBED_SERVER_H_
