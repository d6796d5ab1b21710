#include "runtime/driver/restore_machine.h"

#include <vector>

#include "runtime/driver/cluster_note.h"
#include "runtime/machine/durable_machine.h"
#include "runtime/machine/exceptions.h"

namespace lockstep::runtime {

absl::Status RestoreMachine(StateMachine& machine, LogPosition last, SnapshotSource& source, uint64_t cluster) {
  DurableMachine* const durable = machine.durable();
  if (durable == nullptr) return CatchExceptions("Restore", [&] { return machine.Restore(source); });
  const Checkpoint* const files = source.checkpoint();
  // A serialized snapshot goes to Restore. So does, deliberately, a checkpoint in a storage format that the state
  // machine does not support: reading it as a byte stream fails with an error that tells the operator what to do.
  if (files == nullptr || files->form() != durable->checkpoint_form())
    return CatchExceptions("Restore", [&] { return durable->Restore(last, ClusterNotes(cluster), source); });
  std::vector<Note> notes;
  return CatchExceptions("RestoreFiles", [&] { return durable->RestoreFiles(last, *files, notes); });
}

}  // namespace lockstep::runtime
