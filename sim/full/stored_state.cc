#include "sim/full/stored_state.h"

#include <memory>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "runtime/machine/durable_machine.h"
#include "runtime/machine/forwarding_machine.h"
#include "runtime/machine/sessions.h"
#include "runtime/memory/memory_clock.h"
#include "sim/full/disk_audit.h"

namespace lockstep::sim {
namespace {

struct OwnedMachines {
  explicit OwnedMachines(std::unique_ptr<runtime::StateMachine> own)
      : machine(std::move(own)), sessions(*machine, UINT16_MAX) {}
  const std::unique_ptr<runtime::StateMachine> machine;
  runtime::SessionMachine sessions;
};

class OwningMachine final : private OwnedMachines, public runtime::ForwardingMachine {
 public:
  explicit OwningMachine(std::unique_ptr<runtime::StateMachine> own)
      : OwnedMachines(std::move(own)), ForwardingMachine(static_cast<runtime::StateMachine&>(sessions)) {}
  void Apply(std::span<const runtime::Command> commands, std::vector<std::string>& replies) override {
    inner_.Apply(commands, replies);
  }
  size_t ApplySome(std::span<const runtime::Command> commands, std::vector<std::string>& replies) override {
    return inner_.ApplySome(commands, replies);
  }
};

}  // namespace

std::unique_ptr<runtime::StateMachine> WithSessions(std::unique_ptr<runtime::StateMachine> machine) {
  return std::make_unique<OwningMachine>(std::move(machine));
}

absl::Status WithStoredState(Application& application, runtime::MemoryDisk& disk,
                             absl::FunctionRef<absl::Status(runtime::StateMachine*)> use) {
  if (!disk.IsDirectory(kStateFolder)) return use(nullptr);
  runtime::MemoryClock clock;
  runtime::DiskFaults none;
  bool has_ended = false;
  std::unique_ptr<runtime::StateMachine> machine;
  absl::Status status;
  try {
    // The process id is 0, which no simulated server's process uses.
    machine = application.OpenStoredState({disk, none, clock, 0, [&] { return has_ended; }, [&] { has_ended = true; }});
    status = use(machine.get());
  } catch (const ProcessExit& exit) {
    status = exit.why;
  }
  has_ended = true;
  return status;
}

std::string CheckStoredState(Application& application, const runtime::MemoryDisk& disk, LogPosition last) {
  return application.ComparesStateAt(last.index) ? CheckCrashedState(application, disk.Durable(), last) : "";
}

std::string CheckCrashedState(Application& application, runtime::MemoryDisk durable, LogPosition last) {
  std::string problem;
  const absl::Status status = WithStoredState(application, durable, [&](runtime::StateMachine* machine) {
    if (machine == nullptr) {
      problem = CheckDurableState(durable, kStateFolder, last);
      return absl::OkStatus();
    }
    std::vector<runtime::Note> notes;
    const absl::StatusOr<LogPosition> found = machine->durable()->Open(notes);
    if (!found.ok()) return found.status();
    if (found->index < last.index) {
      problem = absl::StrCat("the state after ", ToString(last),
                             " was reported durable, but the disk has the one after ", ToString(*found));
    } else if (const uint64_t hash = application.HashMachineState(*machine); !application.Agrees(found->index, hash)) {
      problem = absl::StrCat("the disk has a different state after ", ToString(*found), " than a node had there",
                             application.DescribeDisagreement(found->index, hash));
    }
    return absl::OkStatus();
  });
  return status.ok() ? problem : absl::StrCat("the state on the disk does not open: ", status.ToString());
}

}  // namespace lockstep::sim
