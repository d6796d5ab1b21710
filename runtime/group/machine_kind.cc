#include "runtime/group/machine_kind.h"

#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "runtime/group/migrate.h"

namespace lockstep::runtime {
namespace {

constexpr const char* kKindFileName = "machine";
constexpr uint64_t kKindFileBytesMax = 4096;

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
  const auto evidence = FindEvidenceOfPlainMachine(data);
  if (!evidence.ok()) return evidence.status();
  return evidence->empty() ? absl::OkStatus() : KindMismatch(kind, *evidence);
}

absl::Status RecordMachineKind(Files& files, MachineKind kind) {
  if (const auto recorded = ReadKind(files); recorded.ok() && *recorded == kind) return absl::OkStatus();
  return ReplaceFile(files, "", kKindFileName, KindText(kind));
}

}  // namespace lockstep::runtime
