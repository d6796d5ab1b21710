#include "kvsm/range_request.h"

#include <algorithm>
#include <utility>

#include "core/check.h"

namespace lockstep::kvsm {
namespace {

using etcdserverpb::RangeRequest;
using etcdserverpb::RangeResponse;

// Sorted at once; what is more is merged.
constexpr size_t kRunMax = 512;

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

bool IsLess(RangeRequest::SortTarget target, const VersionView& a, const VersionView& b) {
  switch (target) {
    case RangeRequest::VERSION:
      return a.version < b.version;
    case RangeRequest::CREATE:
      return a.create_revision < b.create_revision;
    case RangeRequest::MOD:
      return a.mod_revision < b.mod_revision;
    case RangeRequest::VALUE:
      return a.value < b.value;
    default:
      return a.key < b.key;
  }
}

// `version` as it is in `copies`, where its bytes are added.
VersionView Copy(VersionView version, std::deque<std::string>& copies) {
  std::string& bytes = copies.emplace_back();
  bytes.reserve(version.key.size() + version.value.size());
  bytes.append(version.key).append(version.value);
  version.value = std::string_view(bytes).substr(version.key.size());
  version.key = std::string_view(bytes).substr(0, version.key.size());
  return version;
}

}  // namespace

bool IsShort(const RangeRequest& request) {
  const bool is_page = request.limit() > 0 && static_cast<uint64_t>(request.limit()) <= Work::kSliceDefault;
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

RangeScan::RangeScan(const RangeRequest& request)
    : request_(request),
      limit_(request.limit() > 0 ? static_cast<size_t>(request.limit()) : SIZE_MAX),
      is_filtered_(IsFiltered(request)),
      is_sorted_(IsSorted(request)) {}

Error RangeScan::Begin(const Store& store, const Moment& moment) {
  const Error error = moment.Resolve(request_.revision(), at_);
  if (error != Error::kNone) return error;
  // Of what is there now the engine knows the number; later it would have to be counted.
  const bool counts = request_.count_only() || (limit_ != SIZE_MAX && !is_filtered_ && !is_sorted_);
  if (counts && at_ != kNewest && at_ == store.revision() && !store.is_open()) {
    total_ = store.engine().Count(KeyRange::Of(request_.key(), request_.range_end()), kNewest);
  }
  return Error::kNone;
}

bool RangeScan::Step(const Engine& engine, const Slice& slice, Add add) {
  if (!scanned_) {
    if (ScanSome(engine, slice, add)) return true;
    scanned_ = true;
    EndRun();
    for (size_t run = 0; run < runs_.size(); ++run) heap_.push_back(run);
    std::make_heap(heap_.begin(), heap_.end(), [this](size_t a, size_t b) { return IsLater(a, b); });
  }
  return Merge(engine, slice, add);
}

// The count is of all keys in the range, whatever the bounds and the limit leave of them.
bool RangeScan::ScanSome(const Engine& engine, const Slice& slice, Add add) {
  const bool is_by_value = is_sorted_ && request_.sort_target() == RangeRequest::VALUE;
  const KeyRange range = KeyRange::Of(request_.key(), request_.range_end())
                             .WithValues(is_by_value || !(request_.keys_only() || request_.count_only() ||
                                                          FindsValuesLater(engine)));
  const bool knows_total = total_ >= 0 || at_ == kNewest;
  const auto total = [&] { return total_ >= 0 ? total_ : engine.Count(range, at_); };
  if (request_.count_only() && knows_total) {
    count_ = total();
    return false;
  }
  const std::string from = next_;
  KeyRange rest = range;
  if (!from.empty()) {
    rest.begin = from;
    rest.goes_on = true;
  }
  bool all_counted = false;
  const bool more = engine.ScanSome(
      rest, at_, slice,
      [&](const VersionView& version) {
        ++count_;
        if (request_.count_only() || (is_filtered_ && !Fits(request_, version))) return true;
        if (is_sorted_) {
          Keep(engine, version);
        } else if (added_ < limit_) {
          AddPair(engine, version, add);
        } else {
          more_ = true;
          all_counted = !is_filtered_ && knows_total;
          return !all_counted;
        }
        return true;
      },
      &next_);
  if (all_counted) count_ = total();
  return more && !all_counted;
}

bool RangeScan::FindsValuesLater(const Engine& engine) const {
  return is_sorted_ && limit_ < kRunMax && request_.sort_target() != RangeRequest::VALUE && !engine.keeps_views();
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
}

// ---- Order. Whatever is equal stays in the order of the keys.

bool RangeScan::Comes(const VersionView& a, const VersionView& b) const {
  const bool down = request_.sort_order() == RangeRequest::DESCEND;
  return down ? IsLess(request_.sort_target(), b, a) : IsLess(request_.sort_target(), a, b);
}

void RangeScan::Keep(const Engine& engine, VersionView version) {
  if (runs_.empty() || runs_.back().versions.size() == kRunMax) {
    EndRun();
    runs_.emplace_back();
  }
  Run& run = runs_.back();
  if (request_.keys_only() && request_.sort_target() != RangeRequest::VALUE) version.value = {};
  run.versions.push_back(engine.keeps_views() ? version : Copy(version, run.copies));
}

void RangeScan::EndRun() {
  if (runs_.empty()) return;
  Run& run = runs_.back();
  std::stable_sort(run.versions.begin(), run.versions.end(),
                   [this](const VersionView& a, const VersionView& b) { return Comes(a, b); });
  // Of each run at most `limit_` can be in the response; one more says that there is more.
  if (run.versions.size() - 1 <= limit_) return;
  run.versions.resize(limit_ + 1);
  if (run.copies.empty()) return;
  std::deque<std::string> copies;
  for (VersionView& version : run.versions) version = Copy(version, copies);
  run.copies = std::move(copies);
}

bool RangeScan::IsLater(size_t run, size_t other) const {
  const VersionView& a = runs_[run].versions[runs_[run].next];
  const VersionView& b = runs_[other].versions[runs_[other].next];
  return Comes(b, a) || (!Comes(a, b) && other < run);
}

bool RangeScan::Merge(const Engine& engine, const Slice& slice, Add add) {
  const auto later = [this](size_t a, size_t b) { return IsLater(a, b); };
  while (!heap_.empty()) {
    if (added_ == limit_) {
      more_ = true;
      return false;
    }
    if (slice.is_over()) return true;
    std::pop_heap(heap_.begin(), heap_.end(), later);
    Run& run = runs_[heap_.back()];
    engine.work().Spend(1);
    AddPair(engine, run.versions[run.next++], add);
    if (run.next == run.versions.size()) {
      run.versions = {};
      run.copies = {};
      heap_.pop_back();
    } else {
      std::push_heap(heap_.begin(), heap_.end(), later);
    }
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
