#include "kvsm/query.h"

#include <algorithm>
#include <utility>

#include "kvsm/cache_misses.h"
#include "kvsm/permission.h"

namespace lockstep::kvsm {

Query::Query(std::shared_ptr<Machine> machine, bool holds, size_t bytes_max)
    : machine_(std::move(machine)),
      holds_(holds),
      moment_(holds ? machine_->store_.Held() : machine_->store_.Outside()),
      bytes_max_(bytes_max) {
  if (machine_->HasAlarm(etcdserverpb::AlarmType::CORRUPT)) error_ = Error::kCorrupt;
}

Query::Query(std::shared_ptr<Machine> machine, const etcdserverpb::RangeRequest& request, const Asker& asker,
             bool holds, size_t bytes_max)
    : Query(std::move(machine), holds, bytes_max) {
  if (error_ == Error::kNone) error_ = Permit(machine_->auth_, asker, request);
  if (error_ != Error::kNone) return;
  range_.emplace(request, bytes_max);
  error_ = range_->Begin(machine_->store_, moment_);
  if (error_ == Error::kNone) Hold(request.revision());
}

Query::Query(std::shared_ptr<Machine> machine, const etcdserverpb::TxnRequest& request, const Asker& asker, bool holds,
             size_t bytes_max)
    : Query(std::move(machine), holds, bytes_max) {
  if (error_ == Error::kNone) error_ = Permit(machine_->auth_, machine_->leases_, asker, request);
  if (error_ != Error::kNone) return;
  txn_.emplace(request, machine_->work(), bytes_max, moment_);
  Revision earliest = 0;
  for (const auto* const operations : {&request.success(), &request.failure()}) {
    for (const auto& operation : *operations) {
      const Revision revision = operation.request_range().revision();
      if (revision > 0) earliest = earliest == 0 ? revision : std::min(earliest, revision);
    }
  }
  Hold(earliest);
}

Query::Query(std::shared_ptr<Machine> machine, const etcdserverpb::RangeRequest& request, Revision revision,
             size_t bytes_max)
    : machine_(std::move(machine)), holds_(false), moment_{revision, revision}, bytes_max_(bytes_max) {
  range_.emplace(request, bytes_max);
  error_ = range_->Begin(machine_->store_, moment_);
}

void Query::Hold(Revision revision) {
  if (!holds_) return;
  const Revision oldest = std::max<Revision>(0, moment_.compact_revision);
  pinned_.emplace(machine_, revision <= 0 ? moment_.revision : std::clamp(revision, oldest, moment_.revision));
}

bool Query::Step(const Slice& slice) {
  return error_ == Error::kNone && CacheMisses::Step(machine_->work(), [&] { return Continue(slice); });
}

bool Query::Continue(const Slice& slice) {
  if (txn_.has_value()) {
    if (txn_->Step(machine_->store_, machine_->leases_, slice)) return true;
    error_ = txn_->error();
    response_ = txn_->TakeResponse();
    return false;
  }
  const bool more = range_->Step(machine_->store_.engine(), slice, [this](const VersionView& version) {
    AppendWithheldPair();
    AppendPair(version);
  });
  if (more) return true;
  AppendWithheldPair();
  response_.AppendNumber(3, range_->more() ? 1 : 0);
  response_.AppendNumber(4, range_->count());
  if (range_->is_too_large() || response_.size() > bytes_max_) error_ = Error::kResponseTooLarge;
  return false;
}

void Query::AppendPair(const VersionView& version) {
  const size_t before = response_.size();
  response_.AppendKeyValue(2, version);
  if (!holds_) return;
  last_key_.assign(version.key);
  last_bytes_ = response_.size() - before;
}

void Query::AppendWithheldPair() {
  if (!is_withheld_) return;
  const auto append = [this](const VersionView& version) { response_.AppendKeyValue(2, version); };
  range_->AddAgain(machine_->store_.engine(), last_key_, append);
  is_withheld_ = false;
}

Encoded Query::TakePart() {
  is_withheld_ = is_withheld_ || last_bytes_ > 0;
  response_.RemoveSuffix(std::exchange(last_bytes_, 0));
  return response_.Release();
}

size_t Query::bytes() const {
  return response_.size() + (txn_.has_value() ? txn_->bytes() : 0) + (range_.has_value() ? range_->sorting_bytes() : 0);
}

}  // namespace lockstep::kvsm
