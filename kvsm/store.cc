#include "kvsm/store.h"

#include "core/check.h"
#include "kvsm/cache_misses.h"

namespace lockstep::kvsm {

Error Moment::Resolve(Revision wanted, Revision& at) const {
  if (wanted > revision) return Error::kFutureRev;
  if (wanted <= 0) {
    at = now;
    return Error::kNone;
  }
  if (wanted < compact_revision) return Error::kCompacted;
  at = wanted == revision ? now : wanted;
  return Error::kNone;
}

bool Store::Misses(std::string_view key, bool wants_value) const {
  if (engine_->work().misses() == nullptr) return false;
  VersionView found;
  return !CacheMisses::Attempt(engine_->work(), [&] {
    wants_value ? engine_->Find(key, kNewest, found) : engine_->FindWithoutValue(key, found);
  });
}

void Store::Put(std::string_view key, std::string_view value, LeaseId lease) {
  const Revision revision = revision_ + 1;
  VersionView made{key, value, revision, revision, 1, lease, changes_};
  VersionView before;
  LeaseId old_lease = 0;
  if (engine_->FindWithoutValue(key, before)) {
    made.create_revision = before.create_revision;
    made.version = before.version + 1;
    old_lease = before.lease;
  }
  engine_->Append(made);
  ++changes_;
  if (old_lease == lease) return;
  if (old_lease != 0) leases_.Detach(old_lease, key);
  if (lease != 0) leases_.Attach(lease, key);
}

bool Store::DeleteSome(const KeyRange& range, const Slice& slice, Engine::Visitor before, std::string& next) {
  return engine_->DeleteSome(
      range, revision_ + 1, changes_, slice,
      [&](const VersionView& version) {
        if (version.lease != 0 && range.wants_leases) leases_.Detach(version.lease, version.key);
        return before(version);
      },
      next);
}

bool Store::End() {
  if (changes_ == 0) return false;
  changes_ = 0;
  ++revision_;
  return true;
}

Error Store::CheckCompact(Revision revision) const {
  if (revision <= compact_revision_) return Error::kCompacted;
  return revision > revision_ ? Error::kFutureRev : Error::kNone;
}

bool Store::CompactSome(Revision revision, const Slice& slice) {
  LOCKSTEP_CHECK(changes_ == 0);
  if (engine_->CompactSome(revision, slice)) return true;
  compact_revision_ = revision;
  return false;
}

void Store::Restore(Revision revision, Revision compact_revision) {
  revision_ = settled_ = revision;
  compact_revision_ = compact_revision;
  if (compact_revision > 0) engine_->Compact(compact_revision);
}

void Store::RestoreVersion(const VersionView& version, bool is_base) {
  if (is_base) {
    engine_->LoadBase(version);
  } else {
    engine_->Append(version);
  }
}

}  // namespace lockstep::kvsm
