// Workload reads, writes and compare-and-sets registers in all clusters of a run, and checks the responses.
//
// Each cluster has its own keys and its own history, which must be linearizable. A cluster created by a restore or by
// --force-new-cluster must also hold what its parent had written up to ClusterRecord::inherited_revision.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_WORKLOAD_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_WORKLOAD_H_

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "kvsm/api/kv.pb.h"
#include "server/sim/member/clients/api.h"
#include "server/sim/member/context.h"
#include "server/sim/member/fleet.h"
#include "sim/command.h"

namespace lockstep::sim::member {

inline constexpr Method kRange{"/etcdserverpb.KV/Range", "/v3/kv/range"};
inline constexpr Method kPut{"/etcdserverpb.KV/Put", "/v3/kv/put"};
inline constexpr Method kTxn{"/etcdserverpb.KV/Txn", "/v3/kv/txn"};
// All keys that the workload uses as registers lie in this range.
inline constexpr const char* kRegistersBegin = "k/";
inline constexpr const char* kRegistersEnd = "k0";

// Returns the prefix of the keys of all registers of `cluster`.
std::string PrefixOf(const ClusterRecord& cluster);
std::string KeyOf(const ClusterRecord& cluster, uint32_t key);
// Decodes a value that is stored under a key into the register's integer value.
uint64_t ValueOf(const std::string& text);

class Workload {
 public:
  // A Done callback receives true if the call has succeeded.
  using Done = std::function<void(bool)>;

  // The arguments outlive this object.
  Workload(Context& context, Fleet& fleet, Api& api);

  // The clients make calls from Start until Stop.
  void Start();
  void Stop() { is_stopped_ = true; }

  // Makes one call in addition to those of the regular clients. Only one such call may be pending.
  void CallOnce(const Host& host, OperationKind kind, uint32_t key, Done done);
  // Reads and checks the keys that the cluster of `host` has inherited from its parent cluster. Requires: the cluster
  // was created by a restore or by --force-new-cluster.
  void ReadInherited(const Host& host, Done done);

  // Generates a random operation for an outside client, such as TypedRegisters, and adds its invocation to the history.
  // The operation gets a client number that no pending operation has.
  Command BeginGuest(ClusterRecord& cluster);
  // Records in the history the outcome of `operation`, which a client outside this class obtained from BeginGuest and
  // executed. `revision` is the revision of the write that the operation made or read, or 0 if there is none.
  void EndGuest(ClusterRecord& cluster, const Command& operation, Answer answer, uint64_t result, int64_t revision);
  // Encodes a register's integer value as the string that is stored under its key.
  std::string TextOf(uint64_t value) const;

  // Checks the histories of all clusters for linearizability.
  HistoryVerdict Finish();

  // Calls all members concurrently and without pauses, and then calls done(true). From now on, the run fails if the
  // outcome of a new call is unknown.
  void RunWithoutFaults(const Done& done);

 private:
  uint32_t NewGuest();
  void CallRepeatedly(uint32_t client, int count, const Done& done);
  void Think(uint32_t client);
  void Act(uint32_t client);
  Command DrawOperation(uint32_t client);
  void Begin(ClusterRecord& cluster, Command& operation);
  void End(ClusterRecord& cluster, const Command& operation, Answer answer, uint64_t result, int64_t revision);
  void Invoke(const Host& host, Command operation, Done done);
  // `revision` is the revision of the write that the operation made or read, or 0 if there is none.
  void Complete(ClusterRecord& cluster, const Command& operation, const server::RpcStatus& status, uint64_t result,
                int64_t revision);
  void CheckHeader(ClusterRecord& cluster, const etcdserverpb::ResponseHeader& header);
  void CheckInherited(const ClusterRecord& cluster, const etcdserverpb::RangeResponse& response);
  void Report(const Command& operation, Answer answer, uint64_t result);

  Context& context_;
  World& world_;
  Fleet& fleet_;
  Api& api_;
  const uint32_t clients_;
  std::vector<uint64_t> last_seen_;  // Holds the last value seen for each key, which a compare-and-set expects.
  // BeginGuest gives each operation of an outside client a temporary client number for the history. This set holds the
  // numbers that are in use.
  std::set<uint32_t> guests_;
  uint64_t next_value_ = 1;
  uint64_t first_calm_sequence_ = UINT64_MAX;
  uint64_t next_sequence_ = 1;
  bool is_stopped_ = false;
};

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_WORKLOAD_H_
