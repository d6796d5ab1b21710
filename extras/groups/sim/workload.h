// Workload runs the clients, which read and write the registers and objects of all groups.
#ifndef LOCKSTEP_EXTRAS_GROUPS_SIM_WORKLOAD_H_
#define LOCKSTEP_EXTRAS_GROUPS_SIM_WORKLOAD_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "extras/groups/sim/client_process.h"
#include "extras/groups/sim/context.h"
#include "extras/groups/sim/object_requests.h"

namespace lockstep::sim::multi {

class Workload {
 public:
  using Done = std::function<void(bool)>;

  // `context` outlives this object.
  explicit Workload(Context& context);

  void Start();
  // Lets each client finish its current operation, and prevents it from beginning another.
  void Stop() { is_stopped_ = true; }
  bool is_quiet() const { return busy_clients_ == 0; }
  bool is_stopping() const { return is_stopped_ && !is_quiet(); }
  // Returns how long a get takes if each of its attempts times out.
  int64_t unserved_get_micros() const;
  // Starts the clients again in new programs, whose timeouts no backlog can reach. Requires: is_quiet().
  void StartPatiently();
  // Kills a client's program, and starts it again.
  void RestartProcess();

  // Each of these runs one operation in addition to those of the regular clients, and passes true to `done` if it
  // succeeds.
  void Read(GroupRecord& group, uint32_t key, Done done);
  void Write(GroupRecord& group, uint32_t key, Done done);
  void DeleteObject(GroupRecord& group, uint32_t key, Done done);
  // Writes to a register that nobody reads, and checks that the write was executed if it is acknowledged. Each value of
  // `program` names a client's program that is never restarted. Requires: `group` stores registers.
  void WriteUnread(GroupRecord& group, size_t program, Done done);

  ObjectRequests& objects() { return objects_; }
  // Checks each group's complete operation history for linearizability.
  HistoryVerdict Finish();

 private:
  void Think(uint32_t client);
  GroupRecord* DrawGroup();
  Command DrawCommand(uint32_t client, const GroupRecord& group);
  void SendBurst(uint32_t client, GroupRecord& group);
  ClientProcess& ProcessOf(uint32_t client);
  void Begin(GroupRecord& group, const Command& command, Done done);
  void BeginOnRegister(ClientProcess& process, const std::shared_ptr<Operation>& operation);

  Context& context_;
  World& world_;
  ObjectRequests objects_;
  uint64_t last_value_ = kEmptyObject;
  std::map<uint64_t, std::string> register_values_;
  // Maps each register to the value that was last read from it.
  std::map<std::pair<GroupId, uint32_t>, uint64_t> seen_;
  std::set<std::string> refused_;  // Holds the commands of bursts that had no effect, according to their answers.
  const uint32_t clients_;
  uint32_t next_client_ =
      clients_;  // Each call of Read, Write or DeleteObject takes a new client number from this counter.
  uint32_t busy_clients_ = 0;
  int64_t timeout_micros_ = context_.tuning.caller.caller.default_timeout_micros;  // No client waits longer for a call.
  bool is_stopped_ = false;
  std::vector<std::unique_ptr<ClientProcess>> processes_;
  std::map<size_t, ClientProcess> lasting_processes_;
};

}  // namespace lockstep::sim::multi

#endif  // LOCKSTEP_EXTRAS_GROUPS_SIM_WORKLOAD_H_
