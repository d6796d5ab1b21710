// KvMachine adapts the key-value store (kvsm/) to the StateMachine interface of a node.
#ifndef LOCKSTEP_SERVER_STORE_KV_MACHINE_H_
#define LOCKSTEP_SERVER_STORE_KV_MACHINE_H_

#include <algorithm>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "kvsm/cache_misses.h"
#include "kvsm/machine.h"
#include "kvsm/storage.h"
#include "runtime/machine/durable_machine.h"
#include "runtime/machine/retired.h"
#include "runtime/machine/state_machine.h"

namespace lockstep::server {

class KvMachine final : public runtime::StateMachine, private runtime::DurableMachine {
 public:
  // If `storage` is null, the state is kept in memory.
  explicit KvMachine(std::shared_ptr<kvsm::Storage> storage = nullptr);

  // kvsm/command.h defines the encoding of the commands and their replies.
  void Apply(std::span<const runtime::Command> commands, std::vector<std::string>& replies) override;
  size_t ApplySome(std::span<const runtime::Command> commands, std::vector<std::string>& replies) override;
  std::function<void()> Prefetch(std::span<const runtime::Command> commands) override;
  // `query` is a serialized etcdserverpb.RangeRequest, and the reply has the format of a command's reply. An empty
  // query reads nothing; it is for callers that read the state directly once it is up to date.
  absl::StatusOr<std::string> Lookup(std::string_view query) override;
  std::unique_ptr<runtime::SnapshotSource> Freeze() override;
  absl::Status Restore(runtime::SnapshotSource& source) override;
  void OnRestored() override;
  // Returns null unless the storage is persistent.
  runtime::DurableMachine* durable() override { return storage_->is_persistent() ? this : nullptr; }

  // Returns the current state, which OnRestored replaces. Call it only on the node's event loop thread.
  const std::shared_ptr<kvsm::Machine>& state() const { return state_; }
  const kvsm::Storage& storage() const { return *storage_; }
  // Returns how often OnRestored has been called. Callers compare this count to detect that state() was replaced.
  uint64_t restores() const { return restores_; }
  // Returns how often ApplySome has stopped within a command. It rises while a long command advances.
  uint64_t pauses() const { return pauses_; }

  // Returns the size of the keys and their history. It is never zero, because etcd's tools divide by it.
  int64_t used_bytes() const { return std::max(state_->bytes(), kvsm::BytesOf({})); }
  // Returns the number of bytes that the state occupies in its storage engine, but at least the size that counts
  // against the quota. The disk engine compresses, and etcd's tools compare this number with the quota.
  int64_t stored_bytes() const { return std::max(storage_->stored_bytes(), used_bytes()); }

  // `applied` is called after commands have been applied or a snapshot has been restored. It runs on the node's event
  // loop thread, from within the driver, and must not call the driver. The same rules apply to the callbacks below.
  void SetApplied(std::function<void()> applied) { applied_ = std::move(applied); }
  // `compacting` is called before a compaction, once all earlier commands are applied. It is the last chance to read or
  // pin the revisions that the compaction discards.
  void SetCompacting(std::function<void()> compacting) { compacting_ = std::move(compacting); }
  // `reply_limit` is called before a command is applied, and returns the size limit of its reply
  // (kvsm::Machine::SetReplyLimit). By default, replies have no limit.
  void SetReplyLimit(std::function<size_t(const runtime::Command&)> reply_limit) {
    reply_limit_ = std::move(reply_limit);
  }
  // `wants_previous` returns true if the value that a write to the key replaces will be read, and so is worth
  // prefetching.
  void SetWantsPrevious(std::function<bool(std::string_view key)> wants_previous) {
    wants_previous_ = std::move(wants_previous);
  }
  // `replied` is called right after each command has been applied. It may take the reply's contents.
  void SetReplied(std::function<void(const runtime::Command&, std::string& reply)> replied) {
    replied_ = std::move(replied);
  }
  // `check_applied` is called right after each kCheckState command (corruption_check.h) has been applied, and
  // receives that command's log index.
  void SetCheckApplied(std::function<void(Index)> check_applied) { check_applied_ = std::move(check_applied); }
  // Sets the callback for a command that this release does not know. The first such command is not applied:
  // `unsupported` is called once, and ApplySome applies nothing more, so the owner must stop the node. If no
  // callback is set, such a command is refused like a malformed one.
  void SetUnsupported(std::function<void(const absl::Status&)> unsupported) { unsupported_ = std::move(unsupported); }
  // The function is called on the thread of Restore, with the size of the snapshot that it has read before and after
  // each piece. An error ends the restore. Set it before the node starts.
  using Loading = std::function<absl::Status(uint64_t before_bytes, uint64_t bytes)>;
  void SetLoading(Loading loading) { loading_ = std::move(loading); }
  // `before_users` is called on another thread before the state gets its first user or role, from a command or a
  // snapshot. It may be called more than once. Set it before the node starts.
  void SetBeforeUsers(std::function<void()> before_users) { before_users_ = std::move(before_users); }
  // Reports every change that a command makes to the znodes to `observer`, even after a snapshot has been restored.
  // `replaced` is called when a snapshot has replaced the state. Either argument may be null.
  void SetZnodeObserver(znodes::Observer* observer, std::function<void()> replaced);
  // Makes the state machine compact its history automatically, so that it keeps at least `revisions` revisions and at
  // most a tenth more. The compactions are part of applying commands, so all replicas need the same limit. Zero turns
  // this off. Requires: the state is in memory.
  void SetHistoryLimit(int64_t revisions) { history_limit_ = revisions; }
  // Sets the length of a time slice: how many kvsm::Work units a long operation may use in one event loop iteration.
  void SetSlice(uint64_t units);

  // Does a bounded amount of garbage collection. It frees compacted versions, and old copies of the store that a
  // snapshot has replaced. Returns false if there is no garbage.
  bool Collect();

 private:
  // The following methods implement DurableMachine.
  absl::StatusOr<LogPosition> Open(std::vector<runtime::Note>& notes) override;
  absl::Status Commit(LogPosition last, std::span<const runtime::Note> notes) override;
  std::function<absl::Status()> Sync() override { return retired_.CloseWith(storage_->Sync()); }
  absl::Status Restore(LogPosition last, std::span<const runtime::Note> notes,
                       runtime::SnapshotSource& source) override;
  std::string checkpoint_form() const override { return storage_->checkpoint_form(); }
  std::function<absl::StatusOr<Copied>()> Copy() override;
  absl::Status RestoreFiles(LogPosition last, const runtime::Checkpoint& files,
                            std::vector<runtime::Note>& notes) override;
  // Opens the key-value state persisted in `storage`. The next call of OnRestored replaces the current state with
  // it. Returns the log position of the opened state, or {0, 0} if `storage` holds no state.
  absl::StatusOr<LogPosition> Find(kvsm::Storage& storage, std::vector<runtime::Note>& notes);
  static absl::Status Keep(kvsm::Machine& machine, LogPosition last, std::span<const runtime::Note> notes);

  // Works like kvsm::Machine::ApplySome, but also stops where the command would wait for the disk.
  bool ApplyFromCache(std::string_view command, const kvsm::Slice& slice, std::string& reply);
  std::function<void()> PrefetchKeys(std::span<const runtime::Command> commands);
  // Keeps `machine` for the next call of OnRestored.
  void SetRestored(std::unique_ptr<kvsm::Machine> machine);
  // Returns true if `command` must not be applied, because it or an earlier command is unsupported.
  bool HaltsAt(const runtime::Command& command);

  void EnforceHistoryLimit();

  // Does one step of destroying an old store that a snapshot has replaced, skipping stores that still have readers.
  // Returns true if any old store remains, with or without readers.
  bool EndOld();

  std::shared_ptr<kvsm::Storage> storage_;
  std::function<void()> applied_;
  std::function<void()> compacting_;
  std::function<void(Index)> check_applied_;
  std::function<void(const absl::Status&)> unsupported_;
  Loading loading_;
  std::function<void()> before_users_;
  znodes::Observer* znode_observer_ = nullptr;
  std::function<void()> replaced_;
  bool is_halted_ = false;
  kvsm::CacheMisses misses_;
  bool is_stuck_ = false;  // The last call of ApplySome has ended no command.
  uint64_t pauses_ = 0;
  int64_t history_limit_ = 0;
  std::function<size_t(const runtime::Command&)> reply_limit_;
  std::function<bool(std::string_view)> wants_previous_;
  std::function<void(const runtime::Command&, std::string&)> replied_;
  std::shared_ptr<kvsm::Machine> state_;
  uint64_t restores_ = 0;
  std::shared_ptr<kvsm::Machine> restored_;  // Holds the new state from Restore until OnRestored.
  // Holds the storage that backs `restored_`. It is null if `restored_` is backed by the current `storage_`.
  std::shared_ptr<kvsm::Storage> restored_storage_;
  runtime::Retired<kvsm::Storage> retired_;
  std::vector<std::shared_ptr<kvsm::Machine>> old_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_STORE_KV_MACHINE_H_
