// MemoryEngine: the engine in memory: a tree of keys, and the changes since the compaction in their order.
//
// Forgetting is put off: a compaction is noted at once, and what it lets go is freed bit by bit. Each change up to the
// compaction frees the version before it; a deletion also itself. So the work is that of the changes, not of the keys.
#ifndef LOCKSTEP_KVSM_MEMORY_MEMORY_ENGINE_H_
#define LOCKSTEP_KVSM_MEMORY_MEMORY_ENGINE_H_

#include <deque>
#include <map>
#include <memory>
#include <span>
#include <string_view>

#include "kvsm/engine.h"
#include "kvsm/memory/key_index.h"
#include "kvsm/storage.h"

namespace lockstep::kvsm {

class MemoryEngine : public Engine {
 public:
  void Append(const VersionView& version) override;
  bool DeleteSome(const KeyRange& range, Revision revision, uint32_t& sub, const Slice& slice, Visitor before,
                  std::string& next) override;
  void LoadBase(const VersionView& version) override;
  bool Find(std::string_view key, Revision at, VersionView& found) const override;
  void Expect(std::span<const std::string_view> keys) const override { keys_.Expect(keys); }
  bool ScanSome(const KeyRange& range, Revision at, const Slice& slice, Visitor visitor,
                std::string* next) const override;
  int64_t Count(const KeyRange& range, Revision at) const override;
  void ScanChanges(ChangePosition first, Revision last, Visitor visitor) const override;
  bool CompactSome(Revision revision, const Slice& slice) override;
  bool Collect(size_t versions_max) override;
  void Pin(Revision revision) override { ++pins_[revision]; }
  size_t pinned_revisions() const override { return pins_.size(); }
  void Unpin(Revision revision) override;
  bool Dismantle(const Slice& slice) override { return keys_.FreeSome(slice, work()); }
  int64_t bytes() const override { return bytes_; }
  int64_t key_count() const override { return keys_.count(); }
  int64_t uncollected_bytes() const override { return uncollected_bytes_; }

 private:
  // What can be forgotten: what only revisions before this one can see.
  Revision Horizon() const;
  void AddGarbage(Revision revision, int64_t bytes);
  void CollectBefore(const Version& change);

  KeyIndex keys_;
  std::deque<Version*> changes_;  // Those that may still be seen as changes, in order. They are in keys_, too.
  size_t collected_ = 0;          // Of changes_: before these nothing is left to free, for `collected_at_`.
  Revision collected_at_ = 0;
  Revision compacted_ = 0;
  std::map<Revision, int> pins_;

  int64_t bytes_ = 0;
  int64_t uncollected_bytes_ = 0;
  // How many bytes a compaction at each revision from garbage_first_ on sets free.
  std::deque<int64_t> garbage_;
  Revision garbage_first_ = 1;
};

class MemoryStorage final : public Storage {
 public:
  std::unique_ptr<Engine> MakeEngine() override { return std::make_unique<MemoryEngine>(); }
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_MEMORY_MEMORY_ENGINE_H_
