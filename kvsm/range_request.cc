#include "kvsm/range_request.h"

#include <algorithm>

#include "core/check.h"

namespace lockstep::kvsm {
namespace {

using etcdserverpb::RangeRequest;
using etcdserverpb::RangeResponse;

bool IsFiltered(const RangeRequest& request) {
  return request.min_mod_revision() != 0 || request.max_mod_revision() != 0 || request.min_create_revision() != 0 ||
         request.max_create_revision() != 0;
}

// A bound of 0 is none.
bool Fits(const RangeRequest& request, const VersionView& version) {
  const auto within = [](int64_t revision, int64_t min, int64_t max) {
    return (min == 0 || revision >= min) && (max == 0 || revision <= max);
  };
  return within(version.mod_revision, request.min_mod_revision(), request.max_mod_revision()) &&
         within(version.create_revision, request.min_create_revision(), request.max_create_revision());
}

// Key order is what a scan yields: nothing is to be sorted then.
bool IsSorted(const RangeRequest& request) {
  return request.sort_target() != RangeRequest::KEY || request.sort_order() == RangeRequest::DESCEND;
}

}  // namespace

bool IsShort(const RangeRequest& request, uint64_t page_keys_max) {
  const bool is_page = request.limit() > 0 && static_cast<uint64_t>(request.limit()) <= page_keys_max;
  return request.range_end().empty() || request.count_only() || (is_page && !IsSorted(request) && !IsFiltered(request));
}

void ToKeyValue(const VersionView& version, mvccpb::KeyValue& pair) {
  pair.set_key(version.key.data(), version.key.size());
  pair.set_create_revision(version.create_revision);
  pair.set_mod_revision(version.mod_revision);
  pair.set_version(version.version);
  pair.set_value(version.value.data(), version.value.size());
  pair.set_lease(version.lease);
}

RangeScan::RangeScan(const RangeRequest& request, size_t bytes_max)
    : request_(request),
      limit_(request.limit() > 0 ? static_cast<size_t>(request.limit()) : SIZE_MAX),
      bytes_max_(bytes_max),
      is_filtered_(IsFiltered(request)),
      is_sorted_(IsSorted(request)) {}

Error RangeScan::Begin(const Store& store, const Moment& moment) {
  const Error error = moment.Resolve(request_.revision(), at_);
  if (error != Error::kNone) return error;
  // Of what is there now the engine knows the number; later it would have to be counted.
  const bool counts = request_.count_only() || (limit_ != SIZE_MAX && !is_filtered_ && !is_sorted_);
  const bool has_total = counts && at_ != kNewest && at_ == store.revision() && !store.is_open();
  // An engine on disk reads to count, which only a step may do.
  awaits_total_ = has_total && !store.engine().keeps_views();
  if (has_total && !awaits_total_) CountFromNewest(store.engine());
  const bool is_page = counts && !request_.count_only() && !request_.range_end().empty();
  if (!is_page || (at_ == kNewest ? store.is_open() : at_ > store.revision())) return Error::kNone;
  page_counts_ = &store.page_counts();
  page_revision_ = std::min(at_, store.revision());
  // The range may end before it begins.
  const bool is_empty = !KeyRange::Of(request_.key(), request_.range_end()).Contains(request_.key());
  if (has_total || at_ == kNewest || is_empty) return Error::kNone;
  if (const auto* const earlier = page_counts_->Find(at_, request_.key(), request_.range_end())) earlier_ = *earlier;
  return Error::kNone;
}

void RangeScan::CountFromNewest(const Engine& engine) {
  const KeyRange range = KeyRange::Of(request_.key(), request_.range_end());
  int64_t count = engine.Count(range, kNewest);
  bool is_complete = true;
  if (awaits_total_) {
    const uint64_t enough = engine.work().done() + engine.work().slice();
    engine.ScanChanges({at_ + 1, 0}, kNewest, [&](const VersionView& change) {
      if (range.Contains(change.key) && change.version <= 1) count += change.is_deletion() ? 1 : -1;
      engine.work().SpendBytes(change.value.size());
      is_complete = engine.work().done() < enough;
      return is_complete;
    });
  }
  if (is_complete) total_ = count;
  awaits_total_ = false;
}

// Clients spread the pages of a list over all members, so this member may have missed several.
bool RangeScan::CountFromEarlierPage(const Engine& engine, const Slice& slice) {
  constexpr size_t kMissedPagesMax = 32;
  const auto is_near = [this] { return skipped_ / kMissedPagesMax < limit_; };
  const auto skip = [&](const VersionView&) {
    ++skipped_;
    return is_near();
  };
  const std::string from = earlier_->key;
  const bool more =
      engine.ScanSome(KeyRange::Between(from, request_.key()).WithValues(false), at_, slice, skip, &earlier_->key);
  if (more && is_near()) return true;
  if (is_near()) total_ = earlier_->count - static_cast<int64_t>(skipped_);
  earlier_.reset();
  return false;
}

bool RangeScan::Step(const Engine& engine, const Slice& slice, Add add) {
  if (awaits_total_) CountFromNewest(engine);
  if (earlier_.has_value() && CountFromEarlierPage(engine, slice)) return true;
  if (!scanned_ && ScanSome(engine, slice, add)) return true;
  if (page_counts_ != nullptr && more_ && !is_too_large()) {
    page_counts_->Add({page_revision_, request_.key(), request_.range_end(), count_});
  }
  scanned_ = true;
  return sorter_.has_value() && AddSorted(engine, slice, add);
}

// The count is of all keys in the range, whatever the bounds and the limit leave of them.
bool RangeScan::ScanSome(const Engine& engine, const Slice& slice, Add add) {
  const bool is_by_value = is_sorted_ && request_.sort_target() == RangeRequest::VALUE;
  const KeyRange range =
      KeyRange::Of(request_.key(), request_.range_end())
          .WithValues(is_by_value || !(request_.keys_only() || request_.count_only() || FindsValuesLater(engine)));
  const bool knows_total = total_ >= 0 || at_ == kNewest;
  const auto total = [&] { return total_ >= 0 ? total_ : engine.Count(range, at_); };
  if (request_.count_only() && knows_total) {
    count_ = total();
    return false;
  }
  const std::string from = next_;
  const bool only_counts = more_ && !is_sorted_;
  KeyRange rest = only_counts ? range.WithValues(false) : range;
  if (!from.empty()) {
    rest.begin = from;
    rest.goes_on = true;
  }
  bool all_counted = false;
  const bool more = engine.ScanSome(
      rest, at_, slice,
      [&](const VersionView& version) {
        if (request_.count_only() || (is_filtered_ && !Fits(request_, version))) {
          // The key only counts.
        } else if (is_sorted_) {
          Keep(engine, version);
        } else if (added_ < limit_) {
          AddPair(engine, version, add);
        } else {
          more_ = true;
          all_counted = !is_filtered_ && knows_total;
        }
        ++count_;
        return !all_counted && !is_too_large();
      },
      &next_);
  if (all_counted) count_ = total();
  return more && !all_counted && !is_too_large();
}

bool RangeScan::FindsValuesLater(const Engine& engine) const {
  return is_sorted_ && limit_ != SIZE_MAX && request_.sort_target() != RangeRequest::VALUE && !engine.keeps_views();
}

void RangeScan::AddPair(const Engine& engine, VersionView version, Add add) {
  VersionView found;
  if (request_.keys_only()) {
    version.value = {};
  } else if (FindsValuesLater(engine)) {
    LOCKSTEP_CHECK(engine.Find(version.key, at_, found));
    version.value = found.value;
  }
  engine.work().SpendBytes(version.key.size() + version.value.size());
  add(version);
  ++added_;
  added_bytes_ += KeyValueBytes(version);
}

void RangeScan::AddAgain(const Engine& engine, std::string_view key, Add add) const {
  engine.Scan(KeyRange::One(key).WithValues(!request_.keys_only()), at_, [&](VersionView version) {
    if (request_.keys_only()) version.value = {};
    add(version);
    return true;
  });
}

void RangeScan::Keep(const Engine& engine, VersionView version) {
  if (!sorter_.has_value()) sorter_.emplace(request_, limit_, /*copies=*/!engine.keeps_views());
  const bool is_by_value = request_.sort_target() == RangeRequest::VALUE;
  if (!is_by_value && (request_.keys_only() || FindsValuesLater(engine))) version.value = {};
  if (!engine.keeps_views()) engine.work().SpendBytes(version.key.size() + version.value.size());
  sorter_->Add(version);
  more_ = sorter_->has_dropped();
}

bool RangeScan::AddSorted(const Engine& engine, const Slice& slice, Add add) {
  for (; !sorter_->empty() && !is_too_large(); sorter_->Pop()) {
    if (slice.is_over()) return true;
    engine.work().Spend(1);
    AddPair(engine, sorter_->front(), add);
  }
  return false;
}

Error Range(const Store& store, const RangeRequest& request, RangeResponse& response) {
  RangeScan scan(request);
  const Error error = scan.Begin(store, store.Outside());
  if (error != Error::kNone) return error;
  scan.Step(store.engine(), Slice::Whole(store.engine().work()),
            [&response](const VersionView& version) { ToKeyValue(version, *response.add_kvs()); });
  response.set_count(scan.count());
  response.set_more(scan.more());
  return Error::kNone;
}

}  // namespace lockstep::kvsm
