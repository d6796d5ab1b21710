#include "runtime/group/machine_kind.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "runtime/machine/sessions.h"

namespace lockstep::runtime {
namespace {

constexpr const char* kKindFileName = "machine";
constexpr uint64_t kKindFileBytesMax = 4096;
// At most this many commands, and this many bytes, are read from the log to infer whether a SessionMachine wrote it.
constexpr size_t kInspectedCommandsMax = 4096;
constexpr uint64_t kInspectedBytesMax = 64 << 20;

std::string KindText(MachineKind kind) {
  return absl::StrCat("lockstep machine, format 1: ", std::string(ToString(kind)), "\n");
}

absl::StatusOr<std::optional<MachineKind>> ReadKind(Files& files) {
  const auto text = ReadWholeFile(files, kKindFileName, kKindFileBytesMax);
  if (absl::IsNotFound(text.status())) return std::optional<MachineKind>();
  if (!text.ok()) return text.status();
  for (const MachineKind kind : {MachineKind::kPlain, MachineKind::kSessions}) {
    if (*text == KindText(kind)) return std::optional(kind);
  }
  return absl::DataLossError(
      "the file 'machine' is damaged, or of a later version: start that version, or copy the file from another member");
}

absl::Status KindMismatch(MachineKind started_as, const std::string& evidence) {
  if (started_as == MachineKind::kPlain) {
    return absl::FailedPreconditionError(absl::StrCat("this data was written with a SessionMachine (", evidence,
                                                      "), and has not been changed: wrap the machine again"));
  }
  return absl::FailedPreconditionError(absl::StrCat(
      "this data was written without a SessionMachine (", evidence,
      "), and has not been changed. To add sessions, start the unwrapped machine, take a backup, and restore that with "
      "the wrapped one (RestoreBackup)"));
}

bool HasCommands(const DataDirectory& data) {
  const Log& log = data.stored.log;
  if (log.base_index() != 0 || data.snapshots->current().has_value()) return true;
  for (Index index = log.first_index(); index <= log.last_index(); ++index) {
    if (log.At(index).kind == EntryKind::kCommand) return true;
  }
  return false;
}

// This state machine accepts any snapshot without reading it.
class AnyState final : public StateMachine {
 public:
  void Apply(std::span<const Command> /*commands*/, std::vector<std::string>& /*replies*/) override {}
  absl::StatusOr<std::string> Lookup(std::string_view /*query*/) override { return ""; }
  std::unique_ptr<SnapshotSource> Freeze() override { return nullptr; }
  absl::Status Restore(SnapshotSource& /*source*/) override { return absl::OkStatus(); }
};

absl::Status CheckSnapshotHasSessions(SnapshotStore& snapshots) {
  const auto source = snapshots.OpenCurrent();
  if (!source.ok()) return source.status();
  AnyState inner;
  SessionMachine machine(inner, UINT16_MAX);
  const absl::Status status = static_cast<StateMachine&>(machine).Restore(**source);
  if (!absl::IsDataLoss(status)) return status;
  return KindMismatch(MachineKind::kSessions, absl::StrCat("or its snapshot is damaged: ", status.message()));
}

// Returns an error if the log appears to have been written by a state machine without sessions. The log is accepted if
// any command refers to a session that was registered earlier in the log. Otherwise, it is rejected if at least one
// command is not in the session format, and accepted if all are.
absl::Status CheckLogHasSessions(DataDirectory& data) {
  const Log& log = data.stored.log;
  std::set<SessionId> registered;
  Index malformed = 0;
  size_t commands = 0;
  uint64_t bytes = 0;
  for (Index index = 1; index <= log.last_index() && commands < kInspectedCommandsMax && bytes < kInspectedBytesMax;
       ++index) {
    const auto is_here = [index](const DataReference& reference) { return reference.position.index == index; };
    if (log.At(index).kind != EntryKind::kCommand || std::ranges::any_of(data.stored.outside, is_here)) continue;
    const auto payloads = data.log->Read(index, index);
    if (!payloads.ok()) return payloads.status();
    const std::string_view command = payloads->front().bytes.view();
    ++commands;
    bytes += command.size();
    if (registered.contains(SessionOfCommand(command))) return absl::OkStatus();
    if (RegistersSession(command)) registered.insert(index);
    if (malformed == 0 && !IsSessionCommand(command)) malformed = index;
  }
  if (malformed == 0) return absl::OkStatus();
  return KindMismatch(MachineKind::kSessions,
                      absl::StrCat("the entry at index ", malformed,
                                   " is not a session command; if it was proposed by mistake, start once with "
                                   "`checks_machine_kind` set to false"));
}

}  // namespace

std::string_view ToString(MachineKind kind) { return kind == MachineKind::kSessions ? "sessions" : "plain"; }

absl::Status CheckRecordedKind(Files& files, MachineKind kind) {
  const auto recorded = ReadKind(files);
  if (!recorded.ok()) return recorded.status();
  return recorded->value_or(kind) == kind ? absl::OkStatus() : KindMismatch(kind, "according to the file 'machine'");
}

absl::Status CheckMachineKind(Files& files, DataDirectory& data, MachineKind kind) {
  const auto recorded = ReadKind(files);
  if (!recorded.ok()) return recorded.status();
  if (*recorded == kind) return absl::OkStatus();
  if (!HasCommands(data)) {
    const absl::Status status = RecordMachineKind(files, kind);
    // The directory has no commands yet, so its record of the state machine's kind may be overwritten. If the disk is
    // too full for that write, the node may still start, unless the failure leaves a record of the other kind in place.
    return absl::IsResourceExhausted(status) && !recorded->has_value() ? absl::OkStatus() : status;
  }
  if (recorded->has_value()) return KindMismatch(kind, "according to the file 'machine'");
  // If the state machine appears to have no sessions, do not check it against the log or the snapshot: it may be a
  // custom wrapper around a SessionMachine.
  if (kind == MachineKind::kPlain) return absl::OkStatus();
  if (data.snapshots->current().has_value() && data.snapshots->checkpoint_form().empty()) {
    return CheckSnapshotHasSessions(*data.snapshots);
  }
  // If the log was compacted but there is no snapshot image, the state machine keeps its state on disk. SessionMachine
  // itself checks that such a state was written with sessions, so only an uncompacted log is inspected here.
  return data.stored.log.base_index() == 0 ? CheckLogHasSessions(data) : absl::OkStatus();
}

absl::Status RecordMachineKind(Files& files, MachineKind kind) {
  if (const auto recorded = ReadKind(files); recorded.ok() && *recorded == kind) return absl::OkStatus();
  return ReplaceFile(files, "", kKindFileName, KindText(kind));
}

}  // namespace lockstep::runtime
