#include "kvsm/memory/memory_engine.h"

#include <algorithm>

#include "core/check.h"

namespace lockstep::kvsm {
namespace {

// So many keys in a row that are there no more, and a scan of what is there now leaps over the others.
constexpr uint64_t kGoneMax = 64;
// Revisions whose garbage is counted for one unit of work.
constexpr uint64_t kRevisionsPerUnit = 64;

}  // namespace

void MemoryEngine::Append(const VersionView& version) {
  work().Spend(1);
  const Revision revision = version.mod_revision;
  const int64_t bytes = BytesOf(version);
  bytes_ += bytes;
  if (garbage_.empty()) garbage_first_ = revision;
  Version* const made = Version::Make(version);
  const Version* const before = keys_.Add(made, work());
  // A version goes with the compaction that its successor survives, a deletion one revision later than that.
  if (before != nullptr && !before->is_deletion) {
    AddGarbage(before->mod_revision == revision ? revision + 1 : revision, BytesOf(before->view()));
  }
  if (version.is_deletion()) AddGarbage(revision + 1, bytes);
  changes_.push_back(made);
}

// As so many calls of Append, but without looking for each key again.
bool MemoryEngine::DeleteSome(const KeyRange& range, Revision revision, uint32_t& sub, const Slice& slice,
                              Visitor before, std::string& next) {
  const Versions* const first = keys_.FindThere(range.begin);
  if (first == nullptr) return false;
  if (garbage_.empty()) garbage_first_ = revision;
  bool more = false;
  keys_.ChangeFrom(first->key(), [&](Versions& versions) {
    const std::string_view key = versions.key();
    if (!range.Contains(key)) return false;
    if (slice.is_over()) {
      more = true;
      next.assign(key);
      return false;
    }
    work().Spend(1);
    if (!versions.is_there()) return true;
    work().Spend(1);
    const VersionView found = versions.newest()->view();
    before(found);
    const VersionView deletion{key, {}, 0, revision, 0, 0, sub++};
    bytes_ += BytesOf(deletion);
    AddGarbage(found.mod_revision == revision ? revision + 1 : revision, BytesOf(found));
    AddGarbage(revision + 1, BytesOf(deletion));
    Version* const made = Version::Make(deletion);
    versions.Add(made);
    changes_.push_back(made);
    return true;
  });
  return more;
}

void MemoryEngine::LoadBase(const VersionView& version) {
  bytes_ += BytesOf(version);
  keys_.Add(Version::Make(version), work());
}

void MemoryEngine::AddGarbage(Revision revision, int64_t bytes) {
  LOCKSTEP_CHECK(revision >= garbage_first_);
  const auto at = static_cast<size_t>(revision - garbage_first_);
  if (at >= garbage_.size()) garbage_.resize(at + 1);
  garbage_[at] += bytes;
}

bool MemoryEngine::Find(std::string_view key, Revision at, VersionView& found) const {
  work().Spend(1);
  const Versions* const versions = keys_.Find(key);
  const Version* const version = versions == nullptr ? nullptr : versions->At(at);
  if (version == nullptr || version->is_deletion) return false;
  found = version->view();
  return true;
}

bool MemoryEngine::ScanSome(const KeyRange& range, Revision at, const Slice& slice, Visitor visitor,
                            std::string* next) const {
  if (range.kind == KeyRange::Kind::kOne) {
    VersionView found;
    if (Find(range.begin, at, found)) visitor(found);
    return false;
  }
  const uint64_t gone_max = work().Threshold(kGoneMax);
  std::string_view from = range.begin;
  while (true) {
    bool more = false;
    bool enough = false;
    uint64_t gone = 0;
    keys_.Scan(from, [&](const Versions& versions) {
      const std::string_view key = versions.key();
      if (range.kind == KeyRange::Kind::kBetween && key >= range.end) return false;
      if (enough || slice.is_over()) {
        more = true;
        if (next != nullptr) next->assign(key);
        return false;
      }
      work().Spend(1);
      const Version* const version = versions.At(at);
      if (version != nullptr && !version->is_deletion) {
        gone = 0;
        enough = !visitor(version->view());
        return !enough || next != nullptr;
      }
      if (at != kNewest || ++gone < gone_max) return true;
      from = key;
      return false;
    });
    if (more || enough || gone < gone_max) return more;
    const Versions* const there = keys_.FindThere(from);
    if (there == nullptr) return false;
    from = there->key();
  }
}

int64_t MemoryEngine::Count(const KeyRange& range, Revision at) const {
  if (at == kNewest && range.kind != KeyRange::Kind::kOne) {
    const int64_t before_end = range.kind == KeyRange::Kind::kFrom ? keys_.count() : keys_.CountBefore(range.end);
    return std::max<int64_t>(0, before_end - keys_.CountBefore(range.begin));
  }
  int64_t count = 0;
  Scan(range, at, [&count](const VersionView&) {
    ++count;
    return true;
  });
  return count;
}

void MemoryEngine::ScanChanges(ChangePosition first, Revision last, Visitor visitor) const {
  auto at =
      std::lower_bound(changes_.begin(), changes_.end(), first, [](const Version* version, ChangePosition position) {
        return version->mod_revision < position.revision ||
               (version->mod_revision == position.revision && version->sub < position.sub);
      });
  for (; at != changes_.end() && (*at)->mod_revision <= last; ++at) {
    work().Spend(1);
    if (!visitor((*at)->view())) return;
  }
}

// ---- Forgetting.

bool MemoryEngine::CompactSome(Revision revision, const Slice& slice) {
  LOCKSTEP_CHECK(revision >= compacted_);
  const uint64_t revisions_per_unit = work().Threshold(kRevisionsPerUnit);
  while (!garbage_.empty() && garbage_first_ <= revision) {
    if (slice.is_over()) return true;
    for (uint64_t i = 0; i < revisions_per_unit && !garbage_.empty() && garbage_first_ <= revision; ++i) {
      bytes_ -= garbage_.front();
      uncollected_bytes_ += garbage_.front();
      garbage_.pop_front();
      ++garbage_first_;
    }
    work().Spend(1);
  }
  compacted_ = revision;
  return false;
}

void MemoryEngine::Unpin(Revision revision) {
  const auto at = pins_.find(revision);
  LOCKSTEP_CHECK(at != pins_.end());
  if (--at->second == 0) pins_.erase(at);
}

Revision MemoryEngine::Horizon() const {
  return pins_.empty() ? compacted_ : std::min(compacted_, pins_.begin()->first);
}

bool MemoryEngine::Collect(size_t versions_max) {
  const Revision horizon = Horizon();
  if (horizon > collected_at_) {
    collected_at_ = horizon;
    collected_ = 0;
  }
  for (; versions_max > 0; --versions_max) {
    if (collected_ == changes_.size() || changes_[collected_]->mod_revision > horizon) return false;
    work().Spend(1);
    Version* const change = changes_[collected_];
    if (change->mod_revision == horizon) {
      ++collected_;  // Who watches from the compacted revision on sees it still.
      CollectBefore(*change);
    } else {
      changes_.pop_front();
      CollectBefore(*change);
    }
  }
  return true;
}

// Frees what `change` has made invisible from collected_at_ on: the version before it and, once it is not even seen as
// a change, a deletion itself. Of its key nothing older is left: that went with the changes before.
void MemoryEngine::CollectBefore(const Version& change) {
  const bool goes_too = change.is_deletion && change.mod_revision < collected_at_;
  if (change.view().version == 1 && !goes_too) {
    // It has come into being: what was before was a deletion, and went by itself unless it is as new as this.
    return;
  }
  const Version* const self = &change;
  keys_.Change(change.key(), [&](Versions& versions) {
    const auto drop_oldest = [&] {
      uncollected_bytes_ -= BytesOf(versions.oldest()->view());
      versions.DropOldest();
    };
    while (versions.oldest() != self && versions.oldest()->mod_revision < collected_at_) drop_oldest();
    if (goes_too && versions.oldest() == self) drop_oldest();
  });
}

}  // namespace lockstep::kvsm
