// PackStore is a DataStore that appends commands to large files (packs), and lets a state machine keep them there after
// the log has dropped them. Each byte is written once, with one sync for each batch.
//
// An entry is identified by its whole DataReference. It is *live* while the log refers to it (from Open or Store until
// Forget) or while it is pinned. Collect frees the space of the other entries. Where an entry is stored is local to
// this replica, and may change at any time.
//
// Pins are kept only in memory. After a restart the store therefore frees nothing until EnableCollection is called:
//
//     store.Open(held);           // The driver calls this.
//     store.Pin(references);      // The machine restores its snapshot.
//     store.EnableCollection();   // Entries after the snapshot are safe, because the log refers to them.
//
// Thread safety: Open must return before any other call except Takes, Pin and Unpin. After that, every method may be
// called from any thread. Methods marked "Blocks" do disk I/O; the others never wait for the disk. Reads run in
// parallel with each other and with writes. No file stays open between calls.
#ifndef LOCKSTEP_EXTRAS_GROUPS_PACKS_PACK_STORE_H_
#define LOCKSTEP_EXTRAS_GROUPS_PACKS_PACK_STORE_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "extras/groups/packs/pack_options.h"
#include "runtime/bytes.h"
#include "runtime/data_store.h"
#include "runtime/files.h"

namespace lockstep::runtime {

class PackStore final : public DataStore {
 public:
  // `files` must outlive the store. The constructor does no I/O.
  PackStore(Files& files, PackStoreOptions options);
  ~PackStore() override;

  // ---- Methods that the Raft log calls (the DataStore interface) ----

  bool Takes(uint32_t bytes) const override;
  // Opens the store, blocking on disk I/O. `held` lists the entries that the Raft log refers to. The DataStore
  // interface allows Open to remove all other entries, but this store keeps them. Returns InvalidArgument for
  // invalid options.
  absl::Status Open(std::span<const DataReference> held) override;
  // Blocks. After an error, such as ResourceExhausted for a full disk, earlier entries are intact and the call may be
  // repeated.
  absl::Status Store(std::span<const Datum> data) override;
  // Reads the entry, blocking on disk I/O, and verifies its checksum. Returns NotFound if it is not stored, DataLoss
  // if it is damaged, or the disk's error. After any error, ListMissing reports the entry for as long as the Raft
  // log refers to it or it is pinned.
  absl::StatusOr<SharedBytes> Load(const DataReference& reference) override;
  void Forget(std::span<const DataReference> references) override;

  // ---- Methods that the state machine calls ----

  // Protects entries from garbage collection until a matching number of Unpin calls. An entry may be pinned before
  // it is stored.
  void Pin(std::span<const DataReference> references);
  void Pin(const DataReference& reference) { Pin({&reference, 1}); }
  // Requires: each entry is pinned. An entry that a snapshot on disk lists must stay pinned as long as a restart may
  // restore that snapshot.
  void Unpin(std::span<const DataReference> references);
  void Unpin(const DataReference& reference) { Unpin({&reference, 1}); }

  // Returns true if the entry is stored durably and is not known to be damaged. Pin it first, or the answer may be
  // out of date at once.
  bool Contains(const DataReference& reference) const;

  // Blocks. Returns `bytes` bytes of an entry from `offset` on. The whole entry is read and verified. Returns
  // OutOfRange if the range exceeds the entry, and otherwise the errors of Load.
  absl::StatusOr<SharedBytes> Read(const DataReference& reference, uint32_t offset, uint32_t bytes);

  // Blocks. Reads the first bytes of an entry into `out`, although they may be damaged. If the pack is truncated, the
  // rest of `out` stays as it is. Returns NotFound if the entry is not stored, or the disk's error.
  // Requires: `out` is no larger than the entry.
  absl::Status ReadUnverified(const DataReference& reference, std::span<char> out);

  // Durably stores entries that do not come from the log, such as those fetched from a peer, and replaces damaged
  // copies. The call blocks on disk I/O. The caller must Pin the entries in `data` first. Returns InvalidArgument,
  // and stores nothing, if some data does not match its reference; otherwise it behaves like Store.
  absl::Status Put(std::span<const Datum> data);

  // Returns up to `count_max` live entries that are absent or damaged, in ascending order of log index.
  std::vector<DataReference> ListMissing(size_t count_max) const;

  // Blocks. Verifies the next `step_bytes` of live entries on the disk; ListMissing reports the damaged ones. Returns
  // true if this step completed a pass over the store. The next call then starts a new pass. A pass continues
  // after a restart.
  bool Scrub();

  // Blocks. Exempts the packs with an entry after `last` from garbage collection, until an operator removes their
  // marks.
  absl::Status KeepPacksBeyond(Index last);

  // Allows Collect to free space. Call it once the state machine has pinned every entry that it still needs from
  // before the restart.
  void EnableCollection();
  // Keeps all entries, live or not, while `is_paused` is true.
  void PauseCollection(bool is_paused);
  // Makes Collect also rewrite each pack of which a sixteenth is garbage, if its live entries fit into `room_bytes`.
  // That copies up to 15 bytes for each byte that it frees, so it suits a disk that is nearly full. Zero ends it.
  void CollectEagerly(uint64_t room_bytes);
  // Returns true if Collect has work to do.
  bool NeedsCollection() const;
  // Performs one step of garbage collection, blocking on disk I/O. It removes packs without live entries, or else
  // moves live entries out of the pack with the smallest live fraction. Call it again while NeedsCollection is true,
  // with a delay after an error. It works even on a full disk, because the store preallocates a file for this
  // purpose once its total size reaches `pack_bytes`. No error or crash loses a live entry.
  absl::Status Collect();

  PackStoreStats stats() const;

 private:
  class Impl;
  const std::unique_ptr<Impl> impl_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_PACKS_PACK_STORE_H_
