// Engine: where versions of keys are kept, behind one small interface.
//
// A version is what a key was from one revision on, until its next version. The engine keeps them all, finds the one
// that counted at a revision, counts keys, tells what changed in order, and forgets what compaction allows. Revisions,
// transactions, leases and limits are the machine's matter (machine.h): to the engine a revision is a number that
// grows.
//
//     key    1    2    3    4    5    revision          compacted at 4: of "a" stays the version of 4, and
//     a     put       put  put                          of "c" the version of 2, since it still counts at 4;
//     b          put       del                          of "b" the deletion of 4, for who watches from 4 on;
//     c          put            put                     what 5 changed stays as it is
#ifndef LOCKSTEP_KVSM_ENGINE_H_
#define LOCKSTEP_KVSM_ENGINE_H_

#include <cstdint>
#include <functional>
#include <limits>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "kvsm/work.h"

namespace lockstep::kvsm {

using Revision = int64_t;

// Later than any revision: what is there now.
inline constexpr Revision kNewest = std::numeric_limits<Revision>::max();

// A version of a key. What it refers to lasts until the visitor that gets it returns, whatever that asks meanwhile;
// from Find, until the engine is next called. Where keeps_views() holds, it lasts until the engine forgets the version.
struct VersionView {
  std::string_view key;
  std::string_view value;
  Revision create_revision = 0;
  Revision mod_revision = 0;
  int64_t version = 0;  // Counts the key's changes since it came into being; 0: it is deleted.
  int64_t lease = 0;
  uint32_t sub = 0;  // Its place among the changes of its revision.

  bool is_deletion() const { return version == 0; }
  friend bool operator==(const VersionView&, const VersionView&) = default;
};

// A place among the changes.
struct ChangePosition {
  Revision revision = 0;
  uint32_t sub = 0;
};

// A key that is about to be looked up, and whether its value is wanted, too.
struct WantedKey {
  std::string key;
  bool wants_value = true;
};

// Keys in the order of their bytes: one, all from one on, or those in [begin, end).
struct KeyRange {
  enum class Kind : uint8_t { kOne, kFrom, kBetween };
  Kind kind = Kind::kOne;
  std::string_view begin;
  std::string_view end;  // kBetween.
  // Whoever does not want the values may be given versions without them: that spares an engine on disk some reading.
  bool wants_values = true;
  // The rest of a long range: many will be wanted at once.
  bool goes_on = false;
  // If false, a deletion need not report the keys that have a lease.
  bool wants_leases = true;

  static KeyRange One(std::string_view key) { return {Kind::kOne, key, {}}; }
  static KeyRange From(std::string_view begin) { return {Kind::kFrom, begin, {}}; }
  static KeyRange Between(std::string_view begin, std::string_view end) { return {Kind::kBetween, begin, end}; }
  // As requests say it: no `range_end` means one key, a zero byte all from `key` on.
  static KeyRange Of(std::string_view key, std::string_view range_end) {
    if (range_end.empty()) return One(key);
    if (range_end == std::string_view("\0", 1)) return From(key);
    return Between(key, range_end);
  }
  bool Contains(std::string_view key) const {
    if (kind == Kind::kOne) return key == begin;
    return key >= begin && (kind == Kind::kFrom || key < end);
  }
  KeyRange WithValues(bool wanted) const { return {kind, begin, end, wanted, goes_on, wants_leases}; }
};

// At the latest compacted revision and at each pinned one all that was there stays, and so does all that is newer.
class Engine {
 public:
  virtual ~Engine() = default;

  // Whether versions stay where they are, in memory.
  virtual bool keeps_views() const { return true; }

  // Whether the key can be looked up, and changed, without waiting for a disk.
  virtual bool IsAtHand(const WantedKey& /*wanted*/) const { return true; }
  // Work for another thread, after which these keys are at hand, as long as there is space for them.
  virtual std::function<void()> Prefetch(std::vector<WantedKey> /*keys*/) const {
    return [] {};
  }

  // The same before commands are applied: nothing is changed until that work has ended. Null: there is none.
  virtual std::function<void()> PrefetchForCommands(std::vector<WantedKey> /*keys*/) const { return nullptr; }
  // These keys are about to be looked up: they may be brought nearer, all at once. Changes nothing that can be seen.
  virtual void Expect(std::span<const std::string_view> /*keys*/) const {}

  // Return false to see no more. A visitor may ask, but not change anything.
  using Visitor = absl::FunctionRef<bool(const VersionView&)>;

  // Adds the newest change. Requires: it comes after all others by (mod_revision, sub); a deletion is of a key that is
  // there, but for deletions at the compacted revision itself.
  virtual void Append(const VersionView& version) = 0;
  // Deletes what is there in `range`, by key, each by the next change of `revision`, from `sub` on, until `slice` is
  // over. `before` hears of each what it was; if the range wants no values, maybe only of those with a lease. True:
  // there may be more, from `next` on. A miss (cache_misses.h) ends it like the slice. Requires: as Append.
  virtual bool DeleteSome(const KeyRange& range, Revision revision, uint32_t& sub, const Slice& slice, Visitor before,
                          std::string& next) = 0;
  // A whole state is about to be added, by LoadBase and Append. Until EndLoad nothing is asked.
  virtual void BeginLoad() {}
  // Adds a version from before the latest compaction, of a key that has none yet. Requires: BeginLoad; nothing has been
  // appended; keys ascend; it is no deletion.
  virtual void LoadBase(const VersionView& version) = 0;
  // All of it has been added. `visitor` hears of what is there now, by key, maybe without values. Errors:
  // ResourceExhausted, if the disk is full: this engine is of no use.
  virtual absl::Status EndLoad(Visitor visitor) {
    Scan(KeyRange::From("").WithValues(false), kNewest, visitor);
    return absl::OkStatus();
  }

  // ---- What counts at a revision; kNewest: now. Requires: it is not compacted, or pinned.

  // Whether the key is there; if so, `found` is what it is.
  virtual bool Find(std::string_view key, Revision at, VersionView& found) const = 0;
  // The same for what is there now, maybe without its value.
  virtual bool FindWithoutValue(std::string_view key, VersionView& found) const { return Find(key, kNewest, found); }
  // All that is there, by key.
  void Scan(const KeyRange& range, Revision at, Visitor visitor) const {
    ScanSome(range, at, Slice::Whole(work_), visitor, nullptr);
  }
  // The same until `slice` is over, whether it finds anything or not. True: there may be more, from `next` on, which
  // may be null. If the engine or the visitor throws a miss (cache_misses.h), `next` also follows the visited keys.
  virtual bool ScanSome(const KeyRange& range, Revision at, const Slice& slice, Visitor visitor,
                        std::string* next) const = 0;
  // Cost: for kNewest at most that of some thousand keys, else as Scan.
  virtual int64_t Count(const KeyRange& range, Revision at) const = 0;
  // The changes from `first` on, up to all of revision `last`, in their order, deletions too.
  virtual void ScanChanges(ChangePosition first, Revision last, Visitor visitor) const = 0;

  // ---- Forgetting.

  // What only revisions before `revision` can see may go, now or later. Requires: it is the latest compaction.
  void Compact(Revision revision) { CompactSome(revision, Slice::Whole(work_)); }
  // The same until `slice` is over or the cache is missed. True: there is more to do, and nothing is compacted yet.
  virtual bool CompactSome(Revision revision, const Slice& slice) = 0;
  // Goes on forgetting, for about so many versions. Changes nothing that can be seen; false: there is nothing to do.
  virtual bool Collect(size_t versions_max) = 0;
  // Returns true while the commands may be those that a start applies again. Their caller should not call Collect then.
  virtual bool may_be_replaying() const { return false; }
  // Makes Collect forget all that is compacted so far, even if waiting would save work.
  virtual void EndCollectionDelay() {}
  // Keeps all that can be seen from `revision` on, whatever is compacted, until it is unpinned as often as pinned.
  virtual void Pin(Revision revision) = 0;
  virtual size_t pinned_revisions() const = 0;
  virtual void Unpin(Revision revision) = 0;

  // ---- Lasting: of an engine whose state is found again at the next start (storage.h). By default nothing lasts.

  virtual bool is_persistent() const { return false; }
  // Rows for what belongs to the state besides its versions. An empty value: there is none.
  virtual void SetRow(std::string_view, std::string_view) {}
  // Removes all rows whose names begin with `prefix`, in constant time. Older programs refuse to open the state until
  // Collect has freed those rows. Requires: no such prefix begins with another.
  virtual void DropRows(std::string_view /*prefix*/) {}
  // Lets SetRow set the row `name` without reading, even if it has been dropped. Returns false if that needs a load.
  virtual bool ReuseRows(std::string_view /*name*/) { return true; }
  // Those whose name begins so, in their order.
  using RowVisitor = absl::FunctionRef<void(std::string_view name, std::string_view value)>;
  virtual void ScanRows(std::string_view, RowVisitor) const {}

  // Bulk rows are a second set of rows, which may number millions and change by the million in one command. They are
  // committed like other rows. Programs that do not know them refuse to open a state that has any.
  class RowCursor {
   public:
    virtual ~RowCursor() = default;
    // Visits the next rows in the order of their names, for about `units` units of work. Returns true if more remain.
    virtual bool ReadSome(uint64_t units, RowVisitor visitor) = 0;
  };
  // An empty value deletes the row.
  virtual void SetBulkRow(std::string_view /*name*/, std::string_view /*value*/) {}
  // Returns the current bulk rows, which any one thread may read while this engine changes them. Requires: is_persistent().
  virtual std::unique_ptr<RowCursor> FreezeBulkRows() { return nullptr; }

  // No command is half applied: all that has been changed since the last call, rows too, is written at once, so that a
  // crash leaves all of it or nothing. Errors: ResourceExhausted, if the disk is full or far behind: it is to be called
  // again before anything is changed.
  virtual absl::Status EndTurn() { return absl::OkStatus(); }
  // The state as it is now, for another thread to scan while this one changes it; null: this one must do.
  virtual std::unique_ptr<Engine> Freeze() const { return nullptr; }

  // Ends what it keeps, until `slice` is over; true: there is more. Nothing else may be asked of it any more.
  virtual bool Dismantle(const Slice& slice) = 0;

  // ---- Sizes, as an outsider sees them: what is compacted does not count, whether it is gone or not.
  virtual int64_t bytes() const = 0;
  virtual int64_t key_count() const = 0;  // That are there now.
  // Returns the size of the compacted versions that still take memory, because they are pinned or not yet collected.
  virtual int64_t uncollected_bytes() const { return 0; }

  // What has been done here, and by others for what is kept here.
  Work& work() const { return work_; }

 private:
  mutable Work work_;
};

// What a version counts for in bytes().
inline int64_t BytesOf(const VersionView& version) {
  constexpr int64_t kOverhead = 64;
  return kOverhead + static_cast<int64_t>(version.key.size() + version.value.size());
}

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_ENGINE_H_
