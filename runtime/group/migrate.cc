#include "runtime/group/migrate.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>
#include <span>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "runtime/machine/sessions.h"

namespace lockstep::runtime {
namespace {

// At most this many commands, and this many bytes, are read from the log to infer whether a SessionMachine wrote it.
constexpr size_t kInspectedCommandsMax = 4096;
constexpr uint64_t kInspectedBytesMax = 64 << 20;

// This state machine accepts any snapshot without reading it.
class AnyState final : public StateMachine {
 public:
  void Apply(std::span<const Command> /*commands*/, std::vector<std::string>& /*replies*/) override {}
  absl::StatusOr<std::string> Lookup(std::string_view /*query*/) override { return ""; }
  std::unique_ptr<SnapshotSource> Freeze() override { return nullptr; }
  absl::Status Restore(SnapshotSource& /*source*/) override { return absl::OkStatus(); }
};

absl::StatusOr<std::string> FindEvidenceInSnapshot(SnapshotStore& snapshots) {
  const auto source = snapshots.OpenCurrent();
  if (!source.ok()) return source.status();
  AnyState inner;
  SessionMachine machine(inner, UINT16_MAX);
  const absl::Status status = static_cast<StateMachine&>(machine).Restore(**source);
  if (status.ok()) return std::string();
  if (!absl::IsDataLoss(status)) return status;
  return absl::StrCat("or its snapshot is damaged: ", status.message());
}

// The log is accepted if any command refers to a session that was registered earlier in the log. Otherwise, it is
// rejected if at least one command is not in the session format, and accepted if all are.
absl::StatusOr<std::string> FindEvidenceInLog(DataDirectory& data) {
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
    if (registered.contains(SessionOfCommand(command))) return std::string();
    if (RegistersSession(command)) registered.insert(index);
    if (malformed == 0 && !IsSessionCommand(command)) malformed = index;
  }
  if (malformed == 0) return std::string();
  return absl::StrCat("the entry at index ", malformed,
                      " is not a session command; if it was proposed by mistake, start once with "
                      "`checks_machine_kind` set to false");
}

}  // namespace

absl::StatusOr<std::string> FindEvidenceOfPlainMachine(DataDirectory& data) {
  if (data.snapshots->current().has_value() && data.snapshots->checkpoint_form().empty()) {
    return FindEvidenceInSnapshot(*data.snapshots);
  }
  // If the log was compacted but there is no snapshot image, the state machine keeps its state on disk. SessionMachine
  // itself checks that such a state was written with sessions, so only an uncompacted log is inspected here.
  if (data.stored.log.base_index() != 0) return std::string();
  return FindEvidenceInLog(data);
}

}  // namespace lockstep::runtime
