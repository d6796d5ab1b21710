// Host keeps a GroupSet running on one simulated computer.
#ifndef LOCKSTEP_EXTRAS_GROUPS_SIM_HOST_H_
#define LOCKSTEP_EXTRAS_GROUPS_SIM_HOST_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <set>

#include "extras/groups/host/group_set.h"
#include "extras/groups/host/placement/placement.h"
#include "extras/groups/sim/context.h"
#include "extras/groups/sim/mishandled_files.h"
#include "extras/groups/sim/process.h"
#include "runtime/memory/memory_files.h"
#include "sim/process/damage.h"
#include "sim/process/supervisor.h"

namespace lockstep::sim::multi {

class Host final : public Supervisor {
 public:
  // `context` outlives the host. The constructor schedules the first start of the host's process.
  Host(Context& context, uint32_t number);
  ~Host() override;

  NodeId id() const { return context_.processes[number_ - 1]; }
  // Returns null while no process exists on this host.
  Process* process() const { return static_cast<Process*>(process_.get()); }
  // groups() and placement() return null unless the process is running.
  runtime::GroupSet* groups();
  runtime::Placement* placement();
  // Returns this host's replica of `group` if that replica is running, and null otherwise.
  runtime::Group* FindWorking(GroupId group);

  // ---- The operator's actions.

  // Runs `action` in a task of the process, and gives it a callback to which it reports its status. `done` later
  // receives that status, outside the process. It receives Unavailable if the process is not running, or ends before
  // `action` has reported.
  void Call(std::function<void(runtime::Completion)> action, runtime::Completion done);
  // Makes the backup disk `disk` accessible to the running process, and returns its files. No faults are injected
  // there.
  runtime::Files& Mount(std::shared_ptr<runtime::MemoryDisk> disk);
  // Ends the process, and starts the next one on `disk`.
  void ReplaceDisk(std::shared_ptr<runtime::MemoryDisk> disk);
  // Stops the process, and lets `make` damage its disk. After a while, stops the process again and undoes the damage.
  // Requires: !is_damaged().
  void Mishandle(std::function<std::optional<Damage>()> make);
  bool is_damaged() const { return mishandled_.is_active(); }
  // Returns the files that an operator has ever put back.
  const std::set<std::string>& put_back() const { return mishandled_.put_back(); }
  // Returns true if an earlier process on this host has met an I/O error.
  bool has_had_io_error() const { return has_had_io_error_; }
  // Returns the number of processes that have exited with an error while they started.
  uint64_t failed_starts() const { return failed_starts_; }
  // Ends the process, and never starts another.
  void Retire();

  // ---- Supervisor.

  bool Leads() override;
  void Shutdown() override;
  void RunNextTask() override;

 private:
  struct Program;

  void Start() override;
  void StopProgram() override;
  bool OnEnded(bool has_crashed) override;
  void Open();
  void ServeAdministrators();
  runtime::GroupSetHooks MakeHooks();
  void OnRemoving(GroupRecord& group, NodeId replica);
  void OnRemoved(GroupRecord& group, NodeId replica);
  void OnReplicaStopped(GroupRecord& group, NodeId replica, const absl::Status& why, bool is_starting);

  Context& context_;
  std::unique_ptr<Program> program_;
  MishandledFiles mishandled_;
  uint64_t failed_starts_ = 0;
  bool has_had_io_error_ = false;
  runtime::Timer restart_timer_;  // After a replica has failed, this timer restarts the process, as an operator would.
};

// Server n is at index n - 1.
using Hosts = std::deque<Host>;

// Returns the hosts whose replica of `group` believes that it leads.
std::vector<Host*> FindLeaders(Hosts& hosts, GroupId group);

}  // namespace lockstep::sim::multi

#endif  // LOCKSTEP_EXTRAS_GROUPS_SIM_HOST_H_
