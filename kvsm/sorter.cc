#include "kvsm/sorter.h"

#include <iterator>

namespace lockstep::kvsm {

using etcdserverpb::RangeRequest;

Sorter::Sorter(const RangeRequest& request, size_t limit, bool copies)
    : target_(request.sort_target()),
      limit_(limit),
      copies_(copies),
      pairs_(Order{request.sort_order() == RangeRequest::DESCEND}) {}

Sorter::Rank Sorter::RankOf(const VersionView& version) const {
  switch (target_) {
    case RangeRequest::VERSION:
      return {version.version, {}};
    case RangeRequest::CREATE:
      return {version.create_revision, {}};
    case RangeRequest::MOD:
      return {version.mod_revision, {}};
    case RangeRequest::VALUE:
      return {0, version.value};
    default:
      return {added_, {}};  // Keys are added in ascending order, so sorting by arrival number sorts by key.
  }
}

void Sorter::Add(const VersionView& version) {
  ++added_;
  std::unique_ptr<Pair> pair;
  if (pairs_.size() < limit_) {
    pair = std::make_unique<Pair>();
  } else {
    has_dropped_ = true;
    const auto last = std::prev(pairs_.end());
    if (!pairs_.key_comp()(RankOf(version), last->first)) return;
    pair = Remove(last);
  }
  pair->version = version;
  if (copies_) {
    // Copy into a new string. Reusing the old one would keep the capacity of the largest pair that it has ever held.
    std::string copy;
    copy.reserve(version.key.size() + version.value.size());
    pair->copy.swap(copy.append(version.key).append(version.value));
    pair->version.key = std::string_view(pair->copy).substr(0, version.key.size());
    pair->version.value = std::string_view(pair->copy).substr(version.key.size());
  }
  bytes_ += kOverheadBytes + pair->copy.size();
  const Rank rank = RankOf(pair->version);
  pairs_.emplace(rank, std::move(pair));
}

void Sorter::Pop() { Remove(pairs_.begin()); }

std::unique_ptr<Sorter::Pair> Sorter::Remove(Pairs::iterator at) {
  std::unique_ptr<Pair> pair = std::move(at->second);
  pairs_.erase(at);
  bytes_ -= kOverheadBytes + pair->copy.size();
  return pair;
}

}  // namespace lockstep::kvsm
