#include "server/etcd/service/quota.h"

#include <algorithm>
#include <utility>

#include "kvsm/api/maintenance.pb.h"
#include "kvsm/znodes/state.h"
#include "server/etcd/service/context.h"

namespace lockstep::server {
namespace {

// This much metadata does not count, so that an operator can manage a store that is full of keys.
constexpr int64_t kFreeMetadataBytes = 1 << 20;
// Writes in flight may exceed the quota by this much, and readers may always hold this much history.
constexpr int64_t kOverdraftBytes = 8 << 20;
// The limits on open calls bound the total of the writes below this size.
constexpr int64_t kReservedBytesMin = 4 << 10;

// A record of metadata counts several times, because snapshots and responses copy all records at once.
int64_t RecordBytes(size_t encoded_bytes) { return 256 + 8 * static_cast<int64_t>(encoded_bytes); }

int64_t ZnodeBytes(const kvsm::Machine& keys) {
  return keys.znodes() == nullptr ? 0 : keys.znodes()->statistics().bytes;
}

// Lets a write wait until the store's size is known. Returns false.
bool Postpone(RpcControl& call) {
  if (!call.Postpone()) call.Finish(Overloaded("the store is close to its quota, and other writes are under way"));
  return false;
}

}  // namespace

Quota::Quota(ServiceContext& context)
    : context_(context),
      capacities_(context),
      capacities_timer_(context.scheduler),
      cache_bytes_(context.options.cache_bytes),
      data_(context.options.memory, runtime::Account::kData) {}

int64_t Quota::MetadataBytes() const {
  const kvsm::Machine& keys = context_.keys();
  const kvsm::Auth& auth = keys.auth();
  const std::pair<uint64_t, uint64_t> state(context_.machine.restores() + 1, auth.changes());
  if (std::exchange(auth_state_, state) != state) {
    auth_bytes_ = 0;
    for (const auto& [name, user] : auth.users()) auth_bytes_ += RecordBytes(user.ByteSizeLong());
    for (const auto& [name, role] : auth.roles()) auth_bytes_ += RecordBytes(role.ByteSizeLong());
  }
  const auto small_records = static_cast<int64_t>(auth.tokens().size() + keys.alarms().size());
  return keys.leases().bytes() + auth_bytes_ + small_records * RecordBytes(32);
}

Footprint Quota::Measure() const {
  const int64_t metadata = std::max<int64_t>(0, MetadataBytes() - kFreeMetadataBytes);
  return {.bytes = context_.keys().bytes() + metadata, .resident_bytes = metadata + ZnodeBytes(context_.keys())};
}

bool Quota::IsMemoryExhausted(const Footprint& data) const {
  const ServiceOptions& options = context_.options;
  const int64_t bytes = context_.keys().is_in_memory() ? data.bytes : data.resident_bytes;
  return (options.quota_follows_memory && std::cmp_greater(bytes, options.memory->limits().data_bytes_max())) ||
         (options.is_heap_full != nullptr && options.is_heap_full(bytes));
}

int64_t Quota::limit() const { return std::min(context_.options.quota_bytes, capacities_.OfMajority().bytes); }

int64_t Quota::UsedBytes() const {
  const Footprint data = Measure();
  const int64_t resident_bytes_max = context_.options.resident_quota_bytes;
  const bool is_memory_full = (resident_bytes_max > 0 && data.resident_bytes > resident_bytes_max) ||
                              data.resident_bytes > capacities_.OfMajority().resident_bytes ||
                              (IsMemoryExhausted(data) && !capacities_.CanOthersGoOn(data));
  return is_memory_full ? std::max(data.bytes, std::min(limit(), INT64_MAX - 1) + 1) : data.bytes;
}

void Quota::WatchCapacities() {
  const Footprint data = Measure();
  const bool is_exhausted = IsMemoryExhausted(data);
  if (!is_exhausted && !capacities_.IsNearSome(data)) return;
  capacities_timer_.Set(context_.options.election_timeout_micros, [this] { WatchCapacities(); });
  capacities_.Ask();
  const bool must_stop = is_exhausted && capacities_.is_settled() && capacities_.CanOthersGoOn(data);
  if (must_stop || !capacities_.own().Holds(data))
    context_.observer.OnStoreTooLarge(capacities_.own().resident_bytes, must_stop);
}

bool Quota::Admits(const std::shared_ptr<RpcControl>& call, int64_t bytes, int64_t copied_bytes) {
  const ServiceOptions& options = context_.options;
  if (options.quota_bytes <= 0) return true;
  const int64_t room = std::min(limit(), INT64_MAX - kOverdraftBytes) - UsedBytes();
  if (bytes <= room && bytes + copied_bytes <= room + kOverdraftBytes) {
    if (Reserve(call, bytes + copied_bytes, room + kOverdraftBytes)) return true;
    return Postpone(*call);
  }
  // The store's size means nothing while a command, such as a compaction, is partly applied.
  if (context_.keys().is_applying() || awaits_capacities()) return Postpone(*call);
  Refuse(*call, kvsm::Error::kNoSpace);
  // The QuotaKeeper answers an alarm by compacting all history, which cannot help a write that exceeds the whole quota.
  if (options.disarms_quota_alarm && bytes > limit()) return false;
  if (!context_.keys().HasAlarm(etcdserverpb::NOSPACE) && !std::exchange(is_raising_, true)) RaiseAlarm();
  return false;
}

bool Quota::AdmitsMetadata(const std::shared_ptr<RpcControl>& call, size_t request_bytes) {
  const int64_t bytes = RecordBytes(request_bytes);
  return (bytes < kReservedBytesMin && MetadataBytes() < kFreeMetadataBytes) || Admits(call, bytes);
}

bool Quota::Reserve(const std::shared_ptr<RpcControl>& call, int64_t bytes, int64_t room) {
  if (bytes < kReservedBytesMin) return true;
  if (write_bytes_ + bytes > room || writes_.size() > 2 * open_writes_) {
    std::erase_if(writes_, [this](const Write& write) {
      if (const auto open = write.call.lock(); open != nullptr && !open->ended()) return false;
      write_bytes_ -= write.bytes;
      return true;
    });
    open_writes_ = writes_.size();
  }
  if (write_bytes_ + bytes > room) return false;
  writes_.push_back({call, bytes});
  write_bytes_ += bytes;
  return true;
}

std::shared_ptr<void> Quota::AddReader(Abort abort) {
  return AddYieldingReader([memory = context_.options.memory, abort = std::move(abort)] {
    memory->Count(runtime::MemoryStrike::kEviction, runtime::Account::kData);
    abort(StatusOf(kvsm::Error::kCompacted));
  });
}

std::shared_ptr<void> Quota::AddYieldingReader(std::function<void()> release) {
  if (!context_.keys().is_in_memory()) return nullptr;
  std::erase_if(readers_, [](const Reader& reader) { return reader.release.expired(); });
  auto owned = std::make_shared<std::function<void()>>(std::move(release));
  readers_.push_back({owned, compacted_bytes_});
  return owned;
}

int64_t Quota::HeldBytesMax() const {
  const runtime::MemoryLimits& limits = context_.options.memory->limits();
  // The largest response is half of what the data leaves, so more history would make ordinary lists too large.
  if (limits.total_bytes != runtime::MemoryLimits::kNone) return static_cast<int64_t>(limits.total_bytes / 2);
  if (context_.options.quota_bytes <= 0) return INT64_MAX;
  return std::min(limit(), INT64_MAX - kOverdraftBytes) + kOverdraftBytes;
}

void Quota::ReleaseReaders() {
  const int64_t room = std::max(kOverdraftBytes, HeldBytesMax() - Measure().bytes);
  if (uncollected_bytes_ <= room) return;
  const auto kept = std::ranges::find_if(readers_, [&](const Reader& reader) {
    return !reader.release.expired() && compacted_bytes_ - reader.compacted_bytes <= room;
  });
  for (auto reader = readers_.begin(); reader != kept; ++reader) {
    if (reader->release.expired()) continue;
    context_.scheduler.RunAfter(0, [weak = reader->release] {
      if (const auto release = weak.lock()) (*release)();
    });
  }
  readers_.erase(readers_.begin(), kept);
}

void Quota::ChargeData() {
  const kvsm::Machine& keys = context_.keys();
  compacted_bytes_ += std::max<int64_t>(0, keys.uncollected_bytes() - uncollected_bytes_);
  uncollected_bytes_ = keys.uncollected_bytes();
  if (!readers_.empty()) ReleaseReaders();
  const int64_t store_bytes = keys.is_in_memory() ? keys.bytes() + uncollected_bytes_ : ZnodeBytes(keys);
  const auto bytes = static_cast<size_t>(MetadataBytes() + store_bytes);
  data_.Set(std::min(bytes + cache_bytes_, context_.options.memory->limits().data_bytes_max()));
  const Footprint data = Measure();
  if (!capacities_timer_.is_set() && capacities_.IsNearSome(data))
    capacities_timer_.Set(0, [this] { WatchCapacities(); });
  // A log that is being replayed can fill the memory before that timer fires.
  const Footprint own = capacities_.own();
  if (std::exchange(has_fitted_, own.Holds(data)) && !has_fitted_)
    context_.observer.OnStoreTooLarge(own.resident_bytes, /*must_stop=*/false);
}

void Quota::OnResized(uint64_t cache_bytes) {
  cache_bytes_ = cache_bytes;
  capacities_.OnResized();
  ChargeData();
}

void Quota::OnApplied() {
  ChargeData();
  if (context_.options.quota_bytes <= 0) return;
  const kvsm::Machine& keys = context_.keys();
  // Raise the NOSPACE alarm only if the znodes' total size has grown. An alarm that an operator has disarmed then stays
  // off until the next write that adds data, as it does for etcd's keys.
  const int64_t znode_bytes = ZnodeBytes(keys);
  const bool has_grown = std::exchange(znode_bytes_, znode_bytes) < znode_bytes;
  if (!has_grown || UsedBytes() <= limit() || awaits_capacities()) return;
  if (is_raising_ || !context_.duties.has_begun() || keys.HasAlarm(etcdserverpb::NOSPACE)) return;
  is_raising_ = true;
  context_.scheduler.RunAfter(0, [this] { RaiseAlarm(); });
}

void Quota::RaiseAlarm() {
  etcdserverpb::AlarmRequest alarm;
  alarm.set_action(etcdserverpb::AlarmRequest::ACTIVATE);
  alarm.set_memberid(context_.self());
  alarm.set_alarm(etcdserverpb::NOSPACE);
  context_.submitter.Submit(context_.access.Own(), kvsm::CommandKind::kAlarm, alarm.SerializeAsString(),
                            [this](const RpcStatus&, const kvsm::Reply&) { is_raising_ = false; });
}

}  // namespace lockstep::server
