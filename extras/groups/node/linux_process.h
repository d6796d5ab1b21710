// LinuxProcess owns the Linux resources that a GroupSet runs on, and the GroupSet.
//
// It has no thread for its event loop. While the loop runs, only the loop's thread may call this object, except where
// a method says otherwise.
#ifndef LOCKSTEP_EXTRAS_GROUPS_NODE_LINUX_PROCESS_H_
#define LOCKSTEP_EXTRAS_GROUPS_NODE_LINUX_PROCESS_H_

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "extras/groups/host/group_set.h"
#include "extras/groups/host/placement/placement.h"
#include "extras/groups/node/backup_directories.h"
#include "extras/groups/node/multi_node.h"
#include "extras/groups/node/observers.h"
#include "runtime/node/node_metrics.h"
#include "runtime/node/node_vitals.h"
#include "runtime/posix/event_loop.h"
#include "runtime/posix/file_cache.h"
#include "runtime/posix/posix_entropy.h"
#include "runtime/posix/posix_files.h"
#include "runtime/posix/tcp_network.h"
#include "runtime/posix/tls.h"
#include "runtime/posix/worker_pool.h"

namespace lockstep::runtime {

class LinuxProcess final : private ReplicaDisks {
 public:
  explicit LinuxProcess(MultiNodeOptions options);
  // Requires: the loop is not running.
  ~LinuxProcess() override;

  // Opens the directories and the GroupSet. Call it once, before the loop runs. After an error the object can only be
  // destroyed. MultiNode::Start lists the errors.
  absl::Status Open(MachineFactory make_machine);
  // Waits for running background tasks to finish, and prevents new ones from starting. Any thread except a worker
  // thread may call it.
  void StopWorkers();
  // Stops all replicas, flushes the trace recording, and then calls `done`. Requires: StopWorkers has returned.
  void Close(const std::function<void()>& done);
  // Waits for the queued log lines, closes the files and unlocks the directories. Requires: Close has completed.
  void Release();

  absl::Status ServeClients(const std::string& address, const std::string& announced);
  // Stops leader balancing, and ends the pending replica moves.
  void StopBalancing();
  std::string Metrics();
  std::string metrics_address() const { return metrics_port_ == nullptr ? "" : metrics_port_->address(); }

  // Any thread may call loop(), backups() and options().
  EventLoop& loop() { return loop_; }
  BackupDirectories& backups() { return backups_; }
  const MultiNodeOptions& options() const { return options_; }
  // The results of groups() and placement() are valid until Close.
  GroupSet& groups() { return *groups_; }
  Placement& placement() { return *placement_; }

 private:
  // A Disk is a directory that holds replicas' files, and that is locked against other processes.
  struct Disk {
    std::unique_ptr<Descriptor> lock;
    std::unique_ptr<PosixFiles> files;
  };

  std::unique_ptr<Files> OpenView(DiskRole disk, const std::string& directory) override;
  absl::StatusOr<std::vector<std::string>> ListDirectories(DiskRole disk, const std::string& directory) override;
  absl::Status RemoveTree(DiskRole disk, const std::string& directory) override;
  FileCache& CacheOf(DiskRole disk);
  absl::Status OpenDisk(const std::string& directory, Disk& disk, std::unique_ptr<FileCache>& cache);
  absl::Status OpenDirectories();
  absl::Status OpenGroups(MachineFactory make_machine);
  void StartVitals(std::shared_ptr<TlsContext> tls);
  absl::Status ServeMetrics();
  absl::Status ServeAdministrators();
  void LogTroubles();
  // Returns null if the options have no certificates.
  absl::StatusOr<std::shared_ptr<TlsContext>> LoadCertificates(const TlsPolicy& policy);

  const MultiNodeOptions options_;
  // The file caches and the worker pool must outlive the loop, because tasks that are still queued in the loop when it
  // is destroyed may hold references into them.
  std::unique_ptr<FileCache> cache_;
  std::unique_ptr<FileCache> bulk_cache_;
  std::unique_ptr<WorkerPool> pool_;
  // Each of the following members may use the members declared before it.
  EventLoop loop_;
  PosixEntropy entropy_;
  Disk disk_;
  Disk bulk_disk_;  // Holds the replicas' bulk data if the option `data_directory` is set, and is otherwise unused.
  std::unique_ptr<PosixFiles> log_files_;
  std::unique_ptr<PosixFiles> recording_files_;
  std::unique_ptr<SharedRecorder> recorder_;
  std::unique_ptr<ProcessObservers> observers_;
  std::unique_ptr<TcpNetwork> network_;
  std::unique_ptr<TcpNetwork> client_network_;
  BackupDirectories backups_{loop_};
  std::unique_ptr<GroupSet> groups_;
  std::unique_ptr<NodeVitals> vitals_;
  std::unique_ptr<Placement> placement_;
  std::unique_ptr<AdminService> admin_;
  std::map<GroupId, absl::Status> logged_troubles_;
  Timer trouble_timer_{loop_};
  std::unique_ptr<TcpNetwork> metrics_network_;
  std::unique_ptr<MetricsPort> metrics_port_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_NODE_LINUX_PROCESS_H_
