// MemberEnvironment is everything that a member of the key-value store needs from the operating system.
//
// The code in this directory makes no system call of its own. posix/posix_environment.h implements the interface with
// Linux and OpenSSL, and server/sim/member implements it with simulated disks, networks and time. All methods and
// callbacks run on the scheduler's thread. An environment outlives everything that it returns.
#ifndef LOCKSTEP_SERVER_MEMBER_ENVIRONMENT_H_
#define LOCKSTEP_SERVER_MEMBER_ENVIRONMENT_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "kvsm/disk/disk_options.h"
#include "runtime/clock.h"
#include "runtime/entropy.h"
#include "runtime/files.h"
#include "runtime/network.h"
#include "server/common/file_input.h"
#include "server/http/http_pages.h"
#include "server/member/settings.h"
#include "server/telemetry/process_metrics.h"

namespace lockstep::kvsm {
class DiskDatabase;
class Machine;
}  // namespace lockstep::kvsm

namespace lockstep::runtime {
class Group;
class NodeObserver;
class Recorder;
class StateMachine;
struct Command;
struct GroupOptions;
struct LogIdentity;
}  // namespace lockstep::runtime

namespace lockstep::server {

class MetricsText;
class SeldomLines;

// A DirectoryLock keeps other processes out of a directory until the lock is destroyed.
class DirectoryLock {
 public:
  virtual ~DirectoryLock() = default;
};

// An Executor runs jobs one at a time, off the scheduler's thread. The destructor waits for the running job and
// drops the queued ones; no `done` callback runs after that.
class Executor {
 public:
  virtual ~Executor() = default;
  // Runs `work`, and then `done` on the scheduler's thread.
  virtual void Run(std::function<void()> work, std::function<void()> done) = 0;
};

// This callback returns the expiry time of the certificate in use, in seconds since 1970. It is null without TLS.
using CertificateExpiry = std::function<int64_t()>;

struct PeerNetwork {
  std::unique_ptr<runtime::Network> network;
  CertificateExpiry certificate_expiry;
};

struct ClientNetworks {
  struct Port {
    std::unique_ptr<runtime::Network> network;
    bool is_encrypted = false;  // If true, the port serves only TLS clients.
  };

  std::map<std::string, Port> ports;  // Holds one port for each client and metrics address of the settings.
  // Each of these two networks is set if the corresponding address in Settings::zookeeper is set.
  std::unique_ptr<runtime::Network> zookeeper;
  std::unique_ptr<runtime::Network> secure_zookeeper;
  CertificateExpiry certificate_expiry;
};

struct ClientPortEvents {
  // Called when a client's certificate has been refused.
  std::function<void()> refused;
  // Called when the port stops accepting clients for the next `micros` microseconds. `arrived` counts the connections
  // that have begun to wait since the last call.
  std::function<void(const absl::Status& why, int64_t micros, uint32_t arrived)> paused;
};

// NodeParts holds the objects that a member's Raft node uses. All of them must outlive the node.
struct NodeParts {
  runtime::StateMachine& machine;
  runtime::NodeObserver& observer;
  // Takes the network for peer traffic, and returns a wrapper around it for the node to use. The wrapper lets the
  // member serve HTTP requests on the same port as Raft traffic.
  std::function<std::unique_ptr<runtime::Network>(runtime::Network&)> wrap_network;
};

// RunningNode is a started Raft node (a Group), with its files, directory lock and network. The destructor shuts it
// down cleanly.
class RunningNode {
 public:
  virtual ~RunningNode() = default;
  virtual runtime::Group& group() = 0;
  // Returns the recorder that captures the Raft node's execution for replay, or null if recording is off.
  virtual runtime::Recorder* recorder() = 0;
  // Returns an error for each of the Raft node's directories that other OS users can access.
  virtual std::vector<absl::Status> exposed_directories() const = 0;
};

// A HostMonitor watches the member from outside its event loop, until it is destroyed. This base class does nothing.
class HostMonitor {
 public:
  virtual ~HostMonitor() = default;
  // The member calls this several times a second. If the calls cease, the monitor logs that the loop hangs.
  virtual void OnLoopRuns() {}
  // Adds the size and the free space of the data directory's file system.
  virtual void AddMetrics(MetricsText& /*metrics*/) const {}
};

class MemberEnvironment {
 public:
  virtual ~MemberEnvironment() = default;

  // ---- The clock, scheduler and other resources of the member's process.

  virtual runtime::Clock& clock() = 0;
  virtual runtime::Scheduler& scheduler() = 0;
  virtual runtime::Entropy& entropy() = 0;
  virtual std::unique_ptr<Executor> MakeExecutor() = 0;
  // Adds the metrics of the process and of its event loop.
  virtual void AddProcessMetrics(MetricsText& metrics) const = 0;
  virtual std::unique_ptr<HostMonitor> MonitorHost(const Settings& /*settings*/) {
    return std::make_unique<HostMonitor>();
  }
  // The result is empty in an environment without file descriptors.
  virtual FileUsage file_usage() const { return {}; }
  // Halts the member at once, as a crash would, after an error that has been logged. Any thread may call it.
  [[noreturn]] virtual void Exit() = 0;

  // ---- Files. Every error names its path.

  // Returns a Files object rooted at `path`. The directory is created if it is missing.
  virtual absl::StatusOr<std::unique_ptr<runtime::Files>> OpenDirectory(const std::string& path) = 0;
  // Creates `path` if it is missing, and locks it. Errors: Unavailable if it is locked already.
  virtual absl::StatusOr<std::unique_ptr<DirectoryLock>> LockDirectory(const std::string& path) = 0;
  // Denies other users access to a directory.
  virtual absl::Status MakePrivate(const std::string& path) = 0;
  // Returns true if `path` exists. A dangling symbolic link counts, because its target may be on an unmounted volume.
  virtual absl::StatusOr<bool> Exists(const std::string& path) = 0;
  // Returns true if `path` exists and is not an empty directory.
  virtual absl::StatusOr<bool> HasContent(const std::string& path) = 0;
  // Removes `path` and everything below it, neither atomically nor durably. A missing path is no error.
  virtual absl::Status RemoveTree(const std::string& path) = 0;
  // Removes a directory if it is empty.
  virtual void RemoveIfEmpty(const std::string& path) = 0;
  // Returns the content of a small file. Errors: NotFound if there is none.
  virtual absl::StatusOr<std::string> ReadFile(const std::string& path) = 0;
  // Opens a file that another program wrote, for random-access reads. The file is not modified.
  virtual absl::StatusOr<FileInput> OpenInput(const std::string& path) = 0;
  // Replaces a file atomically and durably. It creates `directory` if that is missing. The background work of a
  // Files object may call it too.
  virtual absl::Status WriteFile(const std::string& directory, const std::string& name, std::string_view content) = 0;
  // Serves an HTTP request to list or download the recording files in `directory` (posix/recording_page.h). Any
  // thread may call it.
  virtual HttpResponse ServeRecordingPage(const std::string& directory, const HttpRequest& request) = 0;

  // ---- The disk engine.

  virtual absl::StatusOr<std::shared_ptr<kvsm::DiskDatabase>> OpenEngine(kvsm::DiskOptions options) = 0;
  // Removes the database in `directory`, if there is one.
  virtual absl::Status RemoveEngine(const std::string& directory) = 0;

  // ---- Networks, with TLS if the settings ask for it. `log` must outlive them. Opening a network fails if its
  // certificates cannot be loaded.

  virtual absl::StatusOr<PeerNetwork> OpenPeerNetwork(const Settings& settings, SeldomLines& log) = 0;
  virtual absl::StatusOr<ClientNetworks> OpenClientNetworks(const Settings& settings, SeldomLines& log,
                                                            ClientPortEvents events) = 0;

  // ---- The node.

  // Locks `options.directory` and starts a Raft node (a Group) on it. `settings` say how its connections are
  // secured and whether it records its execution for replay. Errors: those of opening and locking the directory, of
  // Group::Open and of Group::Start.
  virtual absl::StatusOr<std::unique_ptr<RunningNode>> StartNode(const Settings& settings,
                                                                 const runtime::GroupOptions& options,
                                                                 const NodeParts& parts) = 0;
  // A forced start does a leader's work without a node (forced_revision.h). It reports that `node` is about to take a
  // new term and commit its log, and each command that it is about to apply to `state`.
  virtual void OnOfflineElection(const runtime::LogIdentity& /*node*/) {}
  virtual void OnOfflineCommand(const runtime::LogIdentity& /*node*/, const std::shared_ptr<kvsm::Machine>& /*state*/,
                                const runtime::Command& /*command*/) {}
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_ENVIRONMENT_H_
