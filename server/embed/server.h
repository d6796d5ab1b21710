// Server runs one member of the key-value store inside this process. It is the server that lockstepd runs.
//
//     auto server = kv::Server::Start({.data_dir = "data"}).value();
//     server->client().Put("color", "red").value();
//
// A process may run any number of servers. A server that Start has created installs no signal handler, changes no
// resource limit of the process, and never terminates the process. Any thread may call any method.
#ifndef LOCKSTEP_SERVER_EMBED_SERVER_H_
#define LOCKSTEP_SERVER_EMBED_SERVER_H_

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/embed/client.h"
#include "server/embed/server_options.h"
#include "server/member/restore_options.h"

namespace lockstep::kv {

namespace internal {
class ServerLoop;
}  // namespace internal

using runtime::RestoreOptions;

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
