// KvMachine: the replicated key-value store (kvsm/) as the state machine of a node.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_KV_MACHINE_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_KV_MACHINE_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "kvsm/machine.h"
#include "kvsm/storage.h"
#include "runtime/machine/durable_machine.h"
#include "runtime/machine/retired.h"
#include "runtime/machine/state_machine.h"

namespace lockstep::runtime {

class KvMachine final : public StateMachine, private DurableMachine {
 public:
  // Without a storage the state is in memory.
  explicit KvMachine(std::shared_ptr<kvsm::Storage> storage = nullptr);

  // Commands and replies are those of kvsm/command.h.
  void Apply(std::span<const Command> commands, std::vector<std::string>& replies) override;
  size_t ApplySome(std::span<const Command> commands, std::vector<std::string>& replies) override;
  std::function<void()> Prefetch(std::span<const Command> commands) override;
  // An etcdserverpb.RangeRequest; the reply is that of a command. Nothing, for whoever reads the state by itself once
  // it is fresh.
  absl::StatusOr<std::string> Lookup(std::string_view query) override;
  std::unique_ptr<SnapshotSource> Freeze() override;
  absl::Status Restore(SnapshotSource& source) override;
  void OnRestored() override;
  // If the storage's states last.
  DurableMachine* durable() override { return storage_->lasts() ? this : nullptr; }

  // The state; another one from OnRestored on. Host's thread.
  const std::shared_ptr<kvsm::Machine>& state() const { return state_; }
  const kvsm::Storage& storage() const { return *storage_; }
  // Which state that is: counts calls of OnRestored.
  uint64_t restores() const { return restores_; }

  // What the state takes where it is kept.
  int64_t stored_bytes() const {
    const int64_t bytes = storage_->stored_bytes();
    return bytes > 0 ? bytes : state_->bytes();
  }

  // `applied` is called after commands have been applied or another state restored, on the host's thread, within the
  // driver's turn: it must not call the driver.
  void SetApplied(std::function<void()> applied) { applied_ = std::move(applied); }
  // `compacting` is called before a compaction, with all that comes before it applied: after it some of that cannot be
  // told any more, unless it is pinned. As above.
  void SetCompacting(std::function<void()> compacting) { compacting_ = std::move(compacting); }
  // `reply_limit` is called before a command is applied, and returns the limit of its reply
  // (kvsm::Machine::SetReplyLimit). Without it, replies have any size. As above.
  void SetReplyLimit(std::function<size_t(const Command&)> reply_limit) { reply_limit_ = std::move(reply_limit); }
  // `check_applied` is called right after a command at which members compare their states, with its index. As above.
  void SetCheckApplied(std::function<void(Index)> check_applied) { check_applied_ = std::move(check_applied); }
  // `unsupported` is called once, instead of applying a command that this program does not know. ApplySome then applies
  // nothing more, so the host must stop the node. Without it such a command is refused like a malformed one. As above.
  void SetUnsupported(std::function<void(const absl::Status&)> unsupported) { unsupported_ = std::move(unsupported); }
  // Makes the machine compact by itself, so that it keeps at least `revisions` revisions and at most a tenth more. The
  // result depends only on the commands, so all replicas need the same limit. Zero turns this off. Requires: the state
  // is in memory.
  void SetHistoryLimit(int64_t revisions) { history_limit_ = revisions; }
  // What one turn does of long work, in kvsm::Work's units.
  void SetSlice(uint64_t units);

  // Frees what compaction and later states have let go, for one turn. False: there is nothing to do.
  bool Collect();

 private:
  // Of DurableMachine.
  absl::StatusOr<LogPosition> Open(std::vector<Note>& notes) override;
  absl::Status Commit(LogPosition last, std::span<const Note> notes) override;
  std::function<absl::Status()> Sync() override { return retired_.CloseWith(storage_->Sync()); }
  absl::Status Restore(LogPosition last, std::span<const Note> notes, SnapshotSource& source) override;
  std::string checkpoint_form() const override { return storage_->checkpoint_form(); }
  std::function<absl::StatusOr<Copied>()> Copy() override;
  absl::Status RestoreFiles(LogPosition last, const Checkpoint& files, std::vector<Note>& notes) override;
  // Finds the state that lasts in `storage`, for OnRestored. {0, 0}: there is none.
  absl::StatusOr<LogPosition> Find(kvsm::Storage& storage, std::vector<Note>& notes);
  static absl::Status Keep(kvsm::Machine& machine, LogPosition last, std::span<const Note> notes);

  // Returns true if `command` must not be applied, now or because of an earlier one.
  bool HaltsAt(const Command& command);

  void EnforceHistoryLimit();

  // Ends states whose place others have taken, once nobody reads them any more. False: there are none.
  bool EndOld();

  std::shared_ptr<kvsm::Storage> storage_;
  std::function<void()> applied_;
  std::function<void()> compacting_;
  std::function<void(Index)> check_applied_;
  std::function<void(const absl::Status&)> unsupported_;
  bool is_halted_ = false;
  int64_t history_limit_ = 0;
  std::function<size_t(const Command&)> reply_limit_;
  std::shared_ptr<kvsm::Machine> state_;
  uint64_t restores_ = 0;
  std::shared_ptr<kvsm::Machine> restored_;          // From Restore until OnRestored.
  std::shared_ptr<kvsm::Storage> restored_storage_;  // The same, if it is another one.
  Retired<kvsm::Storage> retired_;
  std::vector<std::shared_ptr<kvsm::Machine>> old_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_KV_MACHINE_H_
