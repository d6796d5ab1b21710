#include "runtime/group/save_snapshot.h"

#include <optional>
#include <vector>

#include "core/check.h"
#include "runtime/driver/cluster_note.h"
#include "runtime/driver/restore_machine.h"
#include "runtime/driver/state_at_start.h"
#include "runtime/group/offline_files.h"
#include "runtime/machine/durable_machine.h"

namespace lockstep::runtime {

absl::Status VerifyCurrentSnapshot(SnapshotStore& snapshots) {
  constexpr size_t kPieceBytes = 1 << 20;
  if (!snapshots.current().has_value()) return absl::OkStatus();
  const auto source = snapshots.OpenCurrent();
  if (!source.ok()) return source.status();
  while (true) {
    const auto piece = (*source)->Read(kPieceBytes);
    if (!piece.ok() || piece->empty()) return piece.status();
  }
}

bool IsAheadOfLog(LogPosition state, const StoredLog& stored) {
  return state.index > stored.log.last_index() && state.term == stored.term;
}

absl::Status SaveSnapshot(Files& files, Entropy& entropy, const DataDirectoryOptions& options, StateMachine& machine) {
  LOCKSTEP_CHECK(machine.durable() != nullptr);
  OfflineFiles offline(files, "");
  auto data = OpenDataDirectory(offline, entropy, options);
  if (!data.ok()) return data.status();
  std::vector<Note> notes;
  const auto state = machine.durable()->Open(notes);
  if (!state.ok()) return state.status();
  if (absl::Status status = CheckClusterNote(notes, options.identity.cluster); !status.ok()) return status;
  const std::optional<Snapshot> current = data->snapshots->current();
  const auto goes_on = GoesOnFrom(*state, current, data->stored.log);
  const bool replaces_log = !goes_on.ok() && options.may_be_refused && IsAheadOfLog(*state, data->stored);
  if (!goes_on.ok() && !replaces_log) return goes_on.status();
  const bool is_checkpoint = !data->snapshots->checkpoint_form().empty();
  Snapshot snapshot;
  if (replaces_log) {
    snapshot = {*state, data->stored.log.configuration(), 0};
  } else if (!*goes_on && is_checkpoint) {
    // The node received this checkpoint but stopped before its state machine had restored it, so restore it now.
    const auto source = data->snapshots->OpenCurrent();
    if (!source.ok()) return source.status();
    if (absl::Status status = RestoreMachine(machine, current->last_included, **source, options.identity.cluster);
        !status.ok())
      return status;
    machine.OnRestored();
    snapshot = *current;
  } else {
    const bool is_saved = current.has_value() && current->last_included == *state && !is_checkpoint;
    if (!*goes_on || state->index == 0) return VerifyCurrentSnapshot(*data->snapshots);
    // A damaged snapshot of this state is written again.
    if (is_saved && VerifyCurrentSnapshot(*data->snapshots).ok()) return absl::OkStatus();
    snapshot = {*state, data->stored.log.ConfigurationAt(state->index), 0};
  }
  absl::Status result = absl::InternalError("the snapshot has not been taken");
  data->snapshots->Take(snapshot.last_included, snapshot.configuration, machine.Freeze(),
                        [&result](const absl::StatusOr<Snapshot>& taken) { result = taken.status(); });
  offline.Settle();
  return result;
}

}  // namespace lockstep::runtime
