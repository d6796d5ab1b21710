#include "server/etcd/service/line_search.h"

#include <algorithm>

#include "kvsm/cache_misses.h"
#include "kvsm/range_request.h"

namespace lockstep::server {
namespace {

bool CanRead(const kvsm::Machine& keys, kvsm::Revision at) {
  return at > 0 && at >= keys.compact_revision() && at <= keys.revision() && !keys.HasAlarm(etcdserverpb::CORRUPT);
}

}  // namespace

std::optional<mvccpb::KeyValue> LineSearch::FindFirstAt(const kvsm::Machine& keys, kvsm::Revision at) {
  if (!CanRead(keys, at)) return std::nullopt;
  if (progress_.at != at || progress_.before != kFirst) progress_ = {.begun_at = at};
  return Complete(keys, at);
}

// A key that is created later goes to the end of the line, so an earlier scan holds for as long as its key exists, even
// if it has read several revisions. Only a scan of one revision can show that the whole line was empty.
std::optional<mvccpb::KeyValue> LineSearch::FindBefore(const kvsm::Machine& keys, kvsm::Revision created) {
  if (progress_.at != 0 && progress_.before == created && CanRead(keys, keys.revision())) {
    if (!progress_.is_complete && !CanRead(keys, progress_.at)) progress_.at = keys.revision();
    std::optional<mvccpb::KeyValue> found = Complete(keys, kvsm::kNewest);
    const bool is_none = progress_.created == 0 && (created != kFirst || progress_.at == progress_.begun_at);
    if (found.has_value() || is_none) return found;
    if (kvsm::CacheMisses* const misses = keys.work().misses()) misses->OnAdvanced();
  }
  progress_ = {.begun_at = keys.revision(), .before = created};
  return CanRead(keys, progress_.at) ? Complete(keys, kvsm::kNewest) : std::nullopt;
}

std::optional<mvccpb::KeyValue> LineSearch::Complete(const kvsm::Machine& keys, kvsm::Revision at) {
  const auto keep_best = [this](const kvsm::VersionView& version) {
    const kvsm::Revision created = version.create_revision;
    const bool is_better = progress_.before == kFirst ? progress_.created == 0 || created < progress_.created
                                                      : progress_.created < created && created < progress_.before;
    if (is_better && created <= progress_.begun_at) {
      progress_.key = version.key;
      progress_.created = created;
    }
    return true;
  };
  if (!progress_.is_complete) {
    const std::string from = std::max(begin_, progress_.next);
    keys.Scan(kvsm::KeyRange::Of(from, end_).WithValues(false), progress_.at, keep_best, progress_.next);
    progress_.is_complete = true;
  }
  kvsm::VersionView version;
  if (progress_.created == 0 || !keys.Find(progress_.key, at, version)) return std::nullopt;
  if (version.create_revision != progress_.created) return std::nullopt;
  keys.work().SpendBytes(version.key.size() + version.value.size());
  mvccpb::KeyValue pair;
  kvsm::ToKeyValue(version, pair);
  return pair;
}

}  // namespace lockstep::server
