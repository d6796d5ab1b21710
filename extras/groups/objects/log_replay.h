// LogReplay applies the log of an object replica that does not run, although the data of some entries may be lost.
//
// The state needs only the head of a command, which is all that precedes its data. An entry whose head is intact is
// therefore applied exactly as on any other replica. If the head is lost too, so is the key. A later Commit names the
// object of such a chunk, but nothing names that of a Put.
#ifndef LOCKSTEP_EXTRAS_GROUPS_OBJECTS_LOG_REPLAY_H_
#define LOCKSTEP_EXTRAS_GROUPS_OBJECTS_LOG_REPLAY_H_

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "extras/groups/objects/bare_machine.h"
#include "extras/groups/packs/pack_store.h"
#include "runtime/machine/sessions.h"
#include "runtime/payload.h"

namespace lockstep::runtime::objects {

// Returns the verified head of a stored entry, even if its data is damaged. It blocks. Errors: those of Load.
absl::StatusOr<std::string> ReadHead(PackStore& packs, const DataReference& entry);

class LogReplay {
 public:
  absl::Status Restore(SnapshotSource& snapshot) { return sessions_.Restore(snapshot); }

  // Each command of the log is passed to one of these three, in order.
  void Apply(LogPosition position, const Payload& command);
  void ApplyHead(const DataReference& entry, std::string head);
  void SkipLost(const DataReference& entry);

  const ObjectTable& objects() const { return machine_.state.objects(); }
  // Stores the skipped entries as objects under kLostWritesPrefix, and returns the snapshot of the resulting state.
  std::unique_ptr<SnapshotSource> Finish();

 private:
  struct Machine final : BareMachine {
    void Apply(std::span<const Command> commands, std::vector<std::string>& replies) override;

    uint64_t lost_bytes = 0;  // The skipped entries have this many bytes that no Commit has claimed.
  };

  Machine machine_;
  // A stopped process may have groups of other kinds, with any cluster version.
  SessionMachine sessions_{machine_, UINT16_MAX};
  std::vector<DataReference> skipped_;
};

}  // namespace lockstep::runtime::objects

#endif  // LOCKSTEP_EXTRAS_GROUPS_OBJECTS_LOG_REPLAY_H_
