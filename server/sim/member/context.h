// Context holds what all parts of one simulation run of whole key-value servers share.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_CONTEXT_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_CONTEXT_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "server/sim/member/goals.h"
#include "server/zookeeper/options.h"
#include "sim/history.h"
#include "sim/process/stack_context.h"
#include "sim/process/step_checker.h"

namespace lockstep::kvsm {
class Machine;
}  // namespace lockstep::kvsm

namespace lockstep::runtime {
struct Command;
}  // namespace lockstep::runtime

namespace lockstep::server {
struct Settings;
}  // namespace lockstep::server

namespace lockstep::znodes::model {
class Model;
}  // namespace lockstep::znodes::model

namespace lockstep::sim::member {

// Issued holds the highest revision and the highest zxid that members have applied.
struct Issued {
  int64_t revision = 0;
  int64_t zxid = 0;
};

// ClusterRecord holds what the simulator knows about one cluster. A restore and --force-new-cluster each create a new
// cluster, with a new id and a new record.
struct ClusterRecord {
  uint32_t number = 0;  // Clusters are numbered from 0 in the order of their creation.
  uint64_t id = 0;      // Holds the cluster id, or 0 until the first member has started.
  // If this cluster was created from `parent`, it must hold all of the parent's writes up to `inherited_revision`.
  const ClusterRecord* parent = nullptr;
  int64_t inherited_revision = 0;
  // This cluster's initial znodes must equal those of the `parent` cluster at some zxid >= `inherited_zxid`. If
  // `imported_znodes` is set, they must equal the imported ones instead.
  int64_t inherited_zxid = 0;
  std::shared_ptr<const znodes::model::Model> imported_znodes;
  bool import_lacks_writes = false;
  // This cluster must begin above what all clusters had issued before its recovery, unless the operator has chosen its
  // revision, or has imported all writes of another system.
  std::optional<Issued> issued_before;
  int forced_starts = 0;  // Counts the starts of its members with --force-new-cluster.
  // Holds the ZooKeeper sessions that existed whenever its only voter started again with that flag.
  std::vector<int64_t> forced_out_sessions{};

  History history{0};
  int64_t newest_revision = 0;                // Holds the highest revision that a client has seen.
  int64_t applied_revision = 0;               // Holds the highest revision that a member has applied.
  int64_t newest_zxid = 0;                    // Holds the highest zxid that a member has applied.
  std::map<int64_t, int64_t> applied_micros;  // Maps each value of `applied_revision` to when it was reached.
  // Holds the values that clients have seen, by key and by the revision that wrote them.
  std::map<uint32_t, std::map<int64_t, uint64_t>> versions;
};

// Tuning holds the parameters that a simulation run chooses at random when it starts, in addition to its Scenario.
struct Tuning {
  uint32_t disk_engine_ppm = 0;  // A new member uses the disk engine with this probability.
  uint64_t engine_variant = 0;
  bool links_checkpoints = false;
  bool backups_are_images = false;
  bool checks_state_at_start = true;
  uint64_t threshold_divisor = 1;
  uint32_t calls_per_client = 1;
  const char* jwt_method = nullptr;  // Names the JWT signing method. Null selects etcd's simple tokens instead.
  bool restricts_hosts = false;      // If true, members have --host-whitelist and --cors.
  bool compacts_by_time = false;
  bool logs_everything = false;  // If this is false, log lines are formatted only in a run that has an Observer.
  uint64_t recording_bytes = 0;
  bool has_typed_clients = false;  // If true, the run has clients of the typed C++ API (server/kv).
  int64_t drift_ppm_max = 0;  // A process's monotonic clock runs at most this much faster or slower than true time.
  uint32_t old_release_version = 0;  // This is the highest cluster version that an old release supports.
  ServerSet zookeeper_servers = 0;   // These servers have a ZooKeeper port, unless they run an old release.
  zookeeper::Options zookeeper;
  bool has_observers = false;  // If true, the operator adds permanent learners, which serve clients.
  uint64_t slice_units = 0;    // If not 0, this overrides the work budget of one time slice (kvsm::Work::slice).
};

inline constexpr uint32_t kObserversMax = 2;

// Each member may use this many bytes for the buffers of its client connections.
inline constexpr uint64_t kClientBufferBytes = 1 << 20;

struct Context : StackContext {
  explicit Context(World& run);

  void Reach(Goal goal) { ++world.counters.service[static_cast<size_t>(goal)]; }
  // Requires: `name` is in kTypedCalls.
  void ReachTypedCall(std::string_view name);
  // Returns true if `message` reports an I/O error of a kind that the run has injected.
  bool IsInjectedIoError(std::string_view message) const;

  // Returns what a recovery that begins now must exceed.
  Issued IssuedSoFar() const;

  const Tuning tuning;
  // The operator manages only the newest cluster, which is the last element. Members of older clusters keep running.
  std::deque<ClusterRecord> clusters;
  std::map<uint64_t, GroupChecks> checks;     // The key is the cluster id.
  std::deque<GroupChecks> forgetful_checks;   // Each process that has a forgetful directory is a group of its own.
  int64_t last_renewal_micros = 0;            // A member has last applied a lease's grant or renewal at this time.
  std::map<int64_t, int64_t> renewal_micros;  // Holds the same for the renewals of each lease.
  int64_t series_end_micros = 0;              // A series of generated calls may rely on its lease until this time.
  bool clients_raise_alarms = false;
  // A failure of progress reports the last call that has failed, if that was recently.
  std::string last_failed_call;
  int64_t last_failed_micros = 0;
  // If this is set, it changes the settings of each member that starts.
  std::function<void(server::Settings&)> change_settings;
  // If this is set, it is called when a member begins a clean shutdown.
  std::function<void()> before_shutdown;
  // If this is set, it is called when a member slows down in the middle of a command.
  std::function<void()> while_applying;
  // If this is set, it is called when the member on `server` learns that a quorum has confirmed its leader.
  std::function<void(uint32_t server)> on_leader_confirmed;
  // If this is set, it is called before the member on `server` applies some of `commands`. `offline` is the state to
  // which a forced start applies them, and null for those of a running member.
  std::function<void(uint32_t server, const std::shared_ptr<kvsm::Machine>& offline,
                     std::span<const runtime::Command> commands)>
      before_apply;
  // If this is set, it is called after any member has applied `command`.
  std::function<void(std::string_view command, std::string_view reply)> after_apply;
  // If this is set, traces name the commands of log entries with it.
  std::function<std::string(std::string_view command)> describe_command;
};

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_CONTEXT_H_
