#include "sim/full/recovery_checks.h"

#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "runtime/group/backup.h"
#include "runtime/group/save_snapshot.h"
#include "sim/choices.h"
#include "sim/full/map_application.h"
#include "sim/full/solo_node.h"
#include "sim/full/stored_state.h"

namespace lockstep::sim {
namespace {

using runtime::MachineKind;

// A recovery procedure makes at most this many file-modifying operations before a power loss interrupts it.
constexpr uint64_t kInterruptionsMax = 80;

std::string Problem(std::string_view what, const absl::Status& status) {
  return absl::StrCat(std::string(what), ": ", status.ToString());
}

SoloNode::MachineMaker MakerOf(Application& application, bool is_durable) {
  return [&application, is_durable](const ServerDisk& disk) {
    return application.MakePlainMachine(is_durable ? &disk : nullptr);
  };
}

absl::Status Restore(Laboratory& laboratory, runtime::MemoryDisk& backup, runtime::MemoryDisk& disk,
                     const runtime::GroupOptions& options, MachineKind kind,
                     uint64_t operations = EndingFaults::kNever) {
  runtime::DiskFaults none;
  EndingFaults ending(operations);
  runtime::MemoryFiles from(backup, laboratory.clock, none), to(disk, laboratory.clock, ending);
  return runtime::RestoreBackup(from, to, laboratory.entropy, options, kind);
}

absl::Status RestoreWithPowerLoss(Laboratory& laboratory, runtime::MemoryDisk& backup, runtime::MemoryDisk& disk,
                                  const runtime::GroupOptions& options, Choices& choices) {
  const absl::Status first =
      Restore(laboratory, backup, disk, options, MachineKind::kSessions, choices.Below(kInterruptionsMax));
  CutPower(disk, choices.Bits());
  if (first.ok()) return first;
  // Repeats the interrupted restore. If the first attempt had written enough, the second is refused because the
  // directory is in use. That counts as success, and the caller verifies it by starting the node.
  const absl::Status second = Restore(laboratory, backup, disk, options, MachineKind::kSessions);
  return absl::IsFailedPrecondition(second) ? absl::OkStatus() : second;
}

// Saves the durable state on `disk` as a Raft snapshot, from which an in-memory state machine can start.
absl::Status SaveStateAsSnapshot(runtime::MemoryDisk& disk, const runtime::LogIdentity& identity,
                                 Application& application) {
  Laboratory laboratory(1);
  runtime::DiskFaults none;
  runtime::MemoryFiles files(disk, laboratory.clock, none);
  return WithStoredState(application, disk, [&](runtime::StateMachine* stored) {
    const ServerDisk server{disk, none, laboratory.clock};
    const std::unique_ptr<runtime::StateMachine> file_map = WithSessions(MakePlainMap(&server));
    return runtime::SaveSnapshot(files, laboratory.entropy, {.identity = identity, .segment_bytes = 4096},
                                 stored != nullptr ? *stored : *file_map);
  });
}

// Restarts the node of `identity` as the only member of a new cluster (GroupOptions::former). Returns a hash of the
// resulting state of the application's state machine, without the sessions.
absl::StatusOr<uint64_t> TakeOver(Application& application, runtime::MemoryDisk& disk,
                                  const runtime::LogIdentity& identity, bool is_durable, uint32_t version,
                                  Choices& choices) {
  runtime::GroupOptions options = SoloOptions(identity.cluster + 1, identity.node);
  options.former = {identity.cluster, {}};
  const SoloNode::MachineMaker make = MakerOf(application, is_durable);
  Laboratory laboratory(choices.Bits());
  if (is_durable) {
    SoloNode(laboratory, disk, choices.Below(kInterruptionsMax))
        .Start(options, make, MachineKind::kSessions, version)
        .IgnoreError();
    CutPower(disk, choices.Bits());
  }
  for (int starts = 1;; ++starts) {
    {
      SoloNode node(laboratory, disk);
      absl::Status status = node.Start(options, make, MachineKind::kSessions, version);
      if (status.ok()) status = node.Lead();
      if (!status.ok()) return status;
      if (!is_durable || starts == 2) return application.HashMachineState(node.plain_machine());
    }
    // An operator sets `former`, which forces a new cluster, only for the first start, and removes it for later ones.
    options.former.reset();
    CutPower(disk, choices.Bits());
  }
}

// Migration runs the steps of CheckAddingSessions on a map with one key.
class Migration {
 public:
  explicit Migration(uint64_t seed)
      : choices_(Choices::Seeded(seed)), laboratory_(seed), is_durable_(choices_.Below(2) == 0) {
    options_.founding.emplace().voters.insert(options_.id);
    options_.addresses[options_.id] = options_.listen_address;
  }

  std::string Run() {
    for (const auto step : {&Migration::RunPlain, &Migration::StartWrapped, &Migration::JoinWrappedAndBackUp,
                            &Migration::RestoreWrapped}) {
      if (std::string problem = (this->*step)(); !problem.empty()) return problem;
    }
    return "";
  }

 private:
  absl::Status Start(SoloNode& node, const runtime::GroupOptions& options, MachineKind kind) const {
    return node.Start(
        options, [this](const ServerDisk& disk) { return MakePlainMap(is_durable_ ? &disk : nullptr); }, kind);
  }

  // Sets the key to its next value. The reply must be the previous value.
  std::string Write(SoloNode& node, std::string_view where) {
    const std::string before = std::exchange(value_, value_ + "x");
    const absl::Status leads = node.Lead();
    if (!leads.ok()) return Problem(where, leads);
    const runtime::Answer answer = node.Await([&](runtime::AnswerDone done) {
      node.group().Propose(runtime::SharedBytes("key=" + value_), std::move(done)).IgnoreError();
    });
    if (!answer.status.ok()) return Problem(where, answer.status);
    if (answer.reply == before && node.plain_machine().Lookup("key").value_or("") == value_) return "";
    return absl::StrCat(std::string(where), ": a write found '", answer.reply, "' instead of '", before,
                        "', or had no effect");
  }

  std::string RunPlain() {
    SoloNode node(laboratory_, disk_);
    if (absl::Status status = Start(node, options_, MachineKind::kPlain); !status.ok()) {
      return Problem("a plain machine does not start", status);
    }
    for (uint64_t writes = 1 + choices_.Below(4); writes > 0; --writes) {
      if (std::string problem = Write(node, "a plain machine"); !problem.empty()) return problem;
      if (choices_.Below(3) == 0) node.group().TakeSnapshot();
    }
    return "";
  }

  std::string StartWrapped() {
    CutPower(disk_, choices_.Bits());
    if (choices_.Below(2) == 0) disk_.Remove("machine");  // Older data directories lack this file.
    SoloNode node(laboratory_, disk_);
    const absl::Status status = Start(node, options_, MachineKind::kSessions);
    return absl::IsFailedPrecondition(status) ? "" : Problem("a wrapped machine on a plain one's data", status);
  }

  std::string JoinWrappedAndBackUp() {
    runtime::DiskFaults none;
    runtime::MemoryFiles destination(backup_, laboratory_.clock, none);
    SoloNode node(laboratory_, disk_);
    if (absl::Status status = Start(node, options_, MachineKind::kPlain); !status.ok()) {
      return Problem("the plain machine does not start after the refusal", status);
    }
    if (std::string problem = Write(node, "the plain machine after the refusal"); !problem.empty()) return problem;
    if (std::string problem = Join(node); !problem.empty()) return problem;
    const runtime::Answer answer = node.Await([&](runtime::AnswerDone done) {
      node.group().Backup(destination, runtime::ReadLevel::kLinearizable, std::move(done));
    });
    return answer.status.ok() ? "" : Problem("the plain machine's backup", answer.status);
  }

  std::string Join(SoloNode& leader) {
    const runtime::GroupOptions options = SoloOptions(options_.cluster, {2, 0});
    runtime::MemoryDisk disk;
    SoloNode joiner(laboratory_, disk);
    if (absl::Status status = Start(joiner, options, MachineKind::kSessions); !status.ok()) {
      return Problem("a new node does not start", status);
    }
    const runtime::Answer added = leader.Await([&](runtime::AnswerDone done) {
      leader.group().AddMember(options.id, options.listen_address, std::move(done));
    });
    if (!added.status.ok()) return Problem("a new node cannot be added", added.status);
    const absl::Status stops = joiner.RunUntil([&] { return !joiner.group().status().stopped.ok(); });
    return stops.ok() ? "" : "a wrapped machine keeps following a plain one";
  }

  std::string RestoreWrapped() {
    const runtime::GroupOptions options = SoloOptions(options_.cluster + 1, options_.id);
    runtime::MemoryDisk disk;
    CutPower(backup_, choices_.Bits());
    absl::Status status = RestoreWithPowerLoss(laboratory_, backup_, disk, options, choices_);
    SoloNode node(laboratory_, disk);
    if (status.ok()) status = Start(node, options, MachineKind::kSessions);
    return status.ok() ? Write(node, "the wrapped machine") : Problem("the restore for a wrapped machine", status);
  }

  Choices choices_;
  Laboratory laboratory_;
  const bool is_durable_;
  runtime::GroupOptions options_ = SoloOptions(1, {1, 0});
  runtime::MemoryDisk disk_;
  runtime::MemoryDisk backup_;
  std::string value_;
};

}  // namespace

std::string CheckRestore(Application& application, runtime::MemoryDisk backup, runtime::ClusterId cluster, Index index,
                         uint32_t version, uint64_t seed) {
  Choices choices = Choices::Seeded(seed);
  Laboratory laboratory(seed);
  runtime::MemoryDisk disk;
  const runtime::GroupOptions options = SoloOptions(cluster + 1, {1, 0});
  if (Restore(laboratory, backup, disk, SoloOptions(cluster, options.id), MachineKind::kSessions).ok()) {
    return "the backup was restored under the id of its own cluster";
  }
  if (Restore(laboratory, backup, disk, options, MachineKind::kPlain).ok()) {
    return "a backup with sessions was restored for a plain machine";
  }
  absl::Status status = RestoreWithPowerLoss(laboratory, backup, disk, options, choices);
  if (!status.ok()) return Problem("the backup cannot be restored", status);
  if (Restore(laboratory, backup, disk, options, MachineKind::kSessions).ok())
    return "a restore replaced a node's data";
  const bool is_durable = choices.Below(2) == 0;
  const auto make = [&application, is_durable](const ServerDisk& own) {
    std::unique_ptr<runtime::StateMachine> machine = is_durable ? nullptr : application.MakePlainMachine(nullptr);
    return machine != nullptr ? std::move(machine) : application.MakePlainMachine(&own);
  };
  // A backup at index 0 has no state, and a directory without any command may be opened by either kind of machine.
  if (index != 0) {
    const absl::Status plain = SoloNode(laboratory, disk).Start(options, make, MachineKind::kPlain);
    if (!absl::IsFailedPrecondition(plain)) return Problem("a plain machine on restored data with sessions", plain);
  }
  SoloNode node(laboratory, disk);
  status = node.Start(options, make, MachineKind::kSessions, version);
  if (!status.ok()) return Problem("the restored node does not start", status);
  if (const uint64_t hash = application.HashMachineState(node.machine()); !application.Agrees(index, hash)) {
    return absl::StrCat("the restored state is not the one that a node had at ", index,
                        application.DescribeDisagreement(index, hash));
  }
  status = node.Lead();
  return status.ok() ? "" : Problem("the restored node does not lead", status);
}

std::string CheckDurableTakeover(Application& application, const runtime::MemoryDisk& disk,
                                 const runtime::LogIdentity& identity, uint32_t version, uint64_t seed) {
  Choices choices = Choices::Seeded(seed);
  runtime::MemoryDisk on_disk = disk.Durable(), in_memory = disk.Durable();
  const absl::StatusOr<uint64_t> state = TakeOver(application, on_disk, identity, true, version, choices);
  if (!state.ok()) return Problem("it does not become a new cluster", state.status());
  if (absl::Status status = SaveStateAsSnapshot(in_memory, identity, application); !status.ok()) {
    return Problem("its state does not become a snapshot", status);
  }
  const absl::StatusOr<uint64_t> expected = TakeOver(application, in_memory, identity, false, version, choices);
  // If the application has no in-memory state machine, there is no reference state to compare with.
  if (absl::IsUnimplemented(expected.status())) return "";
  if (!expected.ok()) return Problem("its snapshot does not become a new cluster", expected.status());
  if (*state == *expected) return "";
  return "as a new cluster, its state differs from that of an in-memory machine restored from its snapshot" +
         application.DescribeDifference(*state, *expected);
}

std::string CheckAddingSessions(uint64_t seed) { return Migration(seed).Run(); }

}  // namespace lockstep::sim
