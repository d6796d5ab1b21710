// Store: revisions, versions and compaction over an engine: what puts and deletions mean, one at a time.
//
// A write is a series of changes that ends with End: all have the next revision, numbered by `sub`, and are seen by
// what follows within the write. A write without changes takes no revision. A command is one write or several, and may
// take more than one turn: whoever asks from outside sees what the last whole command has left, since versions stay.
#ifndef LOCKSTEP_KVSM_STORE_H_
#define LOCKSTEP_KVSM_STORE_H_

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "kvsm/engine.h"
#include "kvsm/errors.h"
#include "kvsm/leases.h"
#include "kvsm/page_counts.h"

namespace lockstep::kvsm {

// As of when a question is answered.
struct Moment {
  Revision revision = 0;           // The latest there is.
  Revision now = kNewest;          // What the engine is to be asked for, to see what is there.
  Revision compact_revision = -1;  // Reads below it are refused.

  // What to ask the engine for, if a request names `wanted`; 0 and below: now. Errors: kFutureRev, kCompacted.
  Error Resolve(Revision wanted, Revision& at) const;
};

class Store {
 public:
  Store(std::unique_ptr<Engine> engine, Leases& leases) : engine_(std::move(engine)), leases_(leases) {}

  // The revision after the last whole command; 1 at the beginning.
  Revision revision() const { return settled_; }
  // -1: nothing is compacted.
  Revision compact_revision() const { return compact_revision_; }
  const Engine& engine() const { return *engine_; }
  Engine& engine() { return *engine_; }
  PageCounts& page_counts() const { return page_counts_; }

  // As the command under way sees it: with all that it has done so far.
  Moment Within() const { return {revision_ + (changes_ > 0 ? 1 : 0), kNewest, compact_revision_}; }
  // As everybody else does, in this turn ...
  Moment Outside() const { return {settled_, is_open_ ? settled_ : kNewest, compact_revision_}; }
  // ... or for as long as its revision is pinned.
  Moment Held() const { return {settled_, settled_, compact_revision_}; }

  // ---- Commands.
  void Open() { is_open_ = true; }
  // The command is whole: everybody sees what it has done.
  void Settle() {
    is_open_ = false;
    settled_ = revision_;
  }
  bool is_open() const { return is_open_; }

  // ---- Writes.
  // Returns true if the command must pause, because it cannot look `key` up without a load (cache_misses.h).
  bool Misses(std::string_view key, bool wants_value) const;
  // Returns true if the command must pause, because it cannot attach a key to `lease` without a load.
  bool MissesRowsOf(LeaseId lease) {
    return lease != 0 && leases_.Find(lease) != nullptr && !leases_.PrepareAttach(lease);
  }
  // Requires: the lease is there, if not 0. The previous version's lease lets the key go.
  void Put(std::string_view key, std::string_view value, LeaseId lease);
  // Deletes keys of `range`, from its beginning on, until `slice` is over; as Engine::DeleteSome.
  bool DeleteSome(const KeyRange& range, const Slice& slice, Engine::Visitor before, std::string& next);
  // How many keys the write under way has put or deleted so far.
  uint32_t changes() const { return changes_; }
  // Ends the write. True: it has changed something, and taken a revision.
  bool End();

  // Errors: kCompacted, kFutureRev. Requires: no write is under way.
  Error CheckCompact(Revision revision) const;
  // Compacts at a revision that has been checked, until `slice` is over. True: there is more to do, and nothing is
  // compacted before that is done.
  bool CompactSome(Revision revision, const Slice& slice);

  // ---- From a snapshot.
  void Restore(Revision revision, Revision compact_revision);
  void RestoreVersion(const VersionView& version, bool is_base);

 private:
  std::unique_ptr<Engine> engine_;
  Leases& leases_;
  Revision revision_ = 1;  // Of the last finished write.
  Revision settled_ = 1;
  Revision compact_revision_ = -1;
  uint32_t changes_ = 0;  // Of the write under way.
  bool is_open_ = false;
  mutable PageCounts page_counts_;
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_STORE_H_
