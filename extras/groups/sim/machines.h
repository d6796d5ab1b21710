// This file has the state machines of the simulated groups, and the checks of the commands that they apply.
#ifndef LOCKSTEP_EXTRAS_GROUPS_SIM_MACHINES_H_
#define LOCKSTEP_EXTRAS_GROUPS_SIM_MACHINES_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "extras/groups/host/replica_machine.h"
#include "extras/groups/objects/object_replica.h"
#include "extras/groups/sim/context.h"
#include "extras/groups/sim/process.h"

namespace lockstep::sim::multi {

// This is the message of the exceptions that the fault `machine-exception` injects.
inline constexpr char kInjectedException[] = "an injected exception";

// Encodes a value for a group that stores registers in a MapMachine. The text contains the number `value`, which is
// unique within the simulator run, and the id of the group that it is written to. The value 0 is encoded as the empty
// string, which is the initial value of every register.
std::string EncodeRegisterValue(uint64_t value, GroupId group, size_t padding_bytes);
// Returns the number in a result of EncodeRegisterValue, or nullopt if `text` is malformed.
std::optional<uint64_t> DecodeRegisterValue(std::string_view text);

class CheckedMachine : public runtime::ReplicaMachine {
 public:
  // Returns the object store's replica, or null if the group stores registers.
  virtual runtime::objects::ObjectReplica* objects() = 0;
};

// Creates the state machine for `replica.kind`. The arguments must outlive it.
absl::StatusOr<std::unique_ptr<CheckedMachine>> MakeCheckedMachine(Context& context, const Process& process,
                                                                   const runtime::ReplicaContext& replica);

}  // namespace lockstep::sim::multi

#endif  // LOCKSTEP_EXTRAS_GROUPS_SIM_MACHINES_H_
