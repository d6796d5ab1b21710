#include "extras/groups/sim/machines.h"

#include <span>
#include <stdexcept>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "extras/groups/objects/object_format.h"
#include "extras/groups/sim/replica_checker.h"
#include "runtime/machine/forwarding_machine.h"
#include "runtime/machine/map_machine.h"

namespace lockstep::sim::multi {
namespace {

using Commands = std::span<const runtime::Command>;

std::string GroupTag(GroupId group) { return absl::StrCat("@", group, "."); }

// Registers is a MapMachine that checks that each command was meant for its group.
class Registers final : public runtime::StateMachine {
 public:
  Registers(Context& context, const Process& process, GroupRecord& group, NodeId id)
      : context_(context), process_(process), group_(group), id_(id) {}

  void Apply(Commands commands, std::vector<std::string>& replies) override {
    map_.Apply(commands, replies);
    if (process_.is_dead()) return;
    for (const runtime::Command& command : commands) {
      const std::string text(command.bytes);
      if (group_.replicas[id_].lineage == group_.serving) group_.executed[command.index] = text;
      const bool is_inherited = group_.origin != nullptr && command.index <= group_.first_last_index;
      if (absl::StrContains(text.substr(text.rfind('=') + 1), GroupTag(is_inherited ? group_.origin->id : group_.id)))
        continue;
      context_.Fail("GroupIsolation", group_, id_,
                    absl::StrCat("entry ", command.index, " was not proposed to this group: ", text.substr(0, 60)));
    }
  }
  // A missing key reads as an empty string. Returning NotFound would be ambiguous, because a client also receives
  // NotFound when the group does not exist.
  absl::StatusOr<std::string> Lookup(std::string_view query) override { return map_.Lookup(query).value_or(""); }
  std::unique_ptr<runtime::SnapshotSource> Freeze() override { return map_.Freeze(); }
  absl::Status Restore(runtime::SnapshotSource& source) override { return map_.Restore(source); }

 private:
  Context& context_;
  const Process& process_;
  GroupRecord& group_;
  const NodeId id_;
  runtime::MapMachine map_;
};

// This wrapper reports applied commands to the group's Raft property monitor, and injects exceptions.
class MonitoredMachine final : public CheckedMachine, private runtime::ForwardingMachine {
 public:
  MonitoredMachine(Context& context, const Process& process, GroupRecord& group, NodeId id,
                   std::unique_ptr<runtime::ReplicaMachine> replica, runtime::objects::ObjectReplica* objects)
      : ForwardingMachine(replica->machine()),
        context_(context),
        process_(process),
        group_(group),
        id_(id),
        replica_(std::move(replica)),
        objects_(objects) {}

  runtime::objects::ObjectReplica* objects() override { return objects_; }

  runtime::StateMachine& machine() override { return *this; }
  void AdjustOptions(runtime::ReplicaOptions& options) override {
    options.driver.machine_thread = group_.kind == kThreadedRegistersKind;
    replica_->AdjustOptions(options);
  }
  runtime::SnapshotStore& WrapSnapshots(runtime::SnapshotStore& store) override {
    return replica_->WrapSnapshots(store);
  }
  absl::Status RecognizeBulkData() override { return replica_->RecognizeBulkData(); }
  void OnStarted(runtime::Group& group) override { replica_->OnStarted(group); }
  runtime::MachineReport Report() const override { return replica_->Report(); }
  runtime::BulkBackup* bulk_backup() override { return replica_->bulk_backup(); }
  void OnStopping() override {
    is_stopping_ = true;
    replica_->OnStopping();
  }

 private:
  void Apply(Commands commands, std::vector<std::string>& replies) override {
    for (size_t applied = 0; applied < commands.size();) applied += ApplySome(commands.subspan(applied), replies);
  }

  size_t ApplySome(Commands commands, std::vector<std::string>& replies) override {
    World& world = context_.world;
    const bool is_checking = !process_.is_dead() && !is_stopping_;
    if (is_checking && world.Strikes(Fault::kMachineException)) {
      world.Inject(Fault::kMachineException, FaultPhase::kOnce, id_);
      group_.replicas[id_].has_thrown = true;
      throw std::runtime_error(kInjectedException);
    }
    const size_t applied = inner_.ApplySome(commands, replies);
    if (!is_checking) return applied;
    if (objects_ != nullptr && applied > 0 && context_.has_fault(Fault::kBackup)) {
      const std::string query = runtime::objects::EncodeList("", "", runtime::objects::kListObjectsMax);
      group_.executed[commands[applied - 1].index] = inner_.Lookup(query).value_or("");
    }
    GroupChecks& checks = group_.lineages[group_.replicas[id_].lineage];
    for (const runtime::Command& command : commands.first(applied)) {
      const uint64_t payload = uint64_t{1} << 32 | Crc32c(command.bytes);
      checks.monitor.AppliedCommand(world.step, id_, command.index, payload, /*operation=*/0);
    }
    checks.Report(world);
    return applied;
  }

  Context& context_;
  const Process& process_;
  GroupRecord& group_;
  const NodeId id_;
  const std::unique_ptr<runtime::ReplicaMachine> replica_;
  runtime::objects::ObjectReplica* const objects_;
  bool is_stopping_ = false;
};

}  // namespace

std::string EncodeRegisterValue(uint64_t value, GroupId group, size_t padding_bytes) {
  return value == 0 ? "" : absl::StrCat(value, GroupTag(group), std::string(padding_bytes, 'x'));
}

std::optional<uint64_t> DecodeRegisterValue(std::string_view text) {
  uint64_t value = 0;
  if (text.empty() || absl::SimpleAtoi(std::string(text.substr(0, text.find('@'))), &value)) return value;
  return std::nullopt;
}

absl::StatusOr<std::unique_ptr<CheckedMachine>> MakeCheckedMachine(Context& context, const Process& process,
                                                                   const runtime::ReplicaContext& replica) {
  GroupRecord* const record = context.FindRecord(replica.group, process.server());
  if (record == nullptr || record->kind != replica.kind) {
    const std::string why = absl::StrCat("nobody has created a group ", replica.group, " of kind '", replica.kind, "'");
    context.world.Fail("GroupIsolation", replica.id, why);
    return absl::InvalidArgumentError(why);
  }
  GroupRecord& group = *record;
  std::unique_ptr<runtime::ReplicaMachine> inner;
  runtime::objects::ObjectReplica* objects = nullptr;
  if (group.stores_objects()) {
    auto made = runtime::objects::MakeObjectReplica(replica, context.tuning.objects);
    if (!made.ok()) return made.status();
    objects = made->get();
    inner = *std::move(made);
  } else {
    inner = std::make_unique<runtime::ReplicaWithSessions<Registers>>(context, process, group, replica.id);
  }
  return std::make_unique<MonitoredMachine>(context, process, group, replica.id, std::move(inner), objects);
}

}  // namespace lockstep::sim::multi
