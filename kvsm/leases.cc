#include "kvsm/leases.h"

#include "core/check.h"
#include "kvsm/varint.h"

namespace lockstep::kvsm {
namespace {

// Rows: "L" and the id: what the lease is; "K", the id and a key: that it holds the key.
constexpr char kLeaseRow = 'L';
constexpr char kKeyRow = 'K';
constexpr size_t kIdBytes = sizeof(LeaseId);

std::string RowName(char kind, LeaseId id, std::string_view key = {}) {
  std::string name(1, kind);
  name.append(reinterpret_cast<const char*>(&id), kIdBytes);
  name.append(key);
  return name;
}

LeaseId IdIn(std::string_view name) {
  LeaseId id = 0;
  name.copy(reinterpret_cast<char*>(&id), kIdBytes, 1);
  return id;
}

}  // namespace

void Leases::Keep(LeaseId id, const Lease& lease) {
  const size_t page_max = work_ == nullptr ? LeaseTerms::kPageMax : work_->Threshold(LeaseTerms::kPageMax);
  terms_.Set({id, lease.ttl_seconds, lease.deadline_millis}, page_max);
  if (engine_ == nullptr) return;
  std::string row;
  AppendVarint(row, static_cast<uint64_t>(lease.ttl_seconds));
  AppendVarint(row, static_cast<uint64_t>(lease.deadline_millis));
  engine_->SetRow(RowName(kLeaseRow, id), row);
}

bool Leases::Open(const Engine& engine) {
  bool is_whole = true;
  engine.ScanRows({&kLeaseRow, 1}, [&](std::string_view name, std::string_view value) {
    uint64_t ttl = 0;
    uint64_t deadline = 0;
    is_whole = is_whole && name.size() == 1 + kIdBytes && TakeVarint(value, ttl) && TakeVarint(value, deadline);
    if (is_whole) Grant(IdIn(name), static_cast<int64_t>(ttl), static_cast<int64_t>(deadline));
  });
  engine.ScanRows({&kKeyRow, 1}, [&](std::string_view name, std::string_view) {
    // Earlier releases let Proclaim store the empty key.
    const auto at = name.size() >= 1 + kIdBytes ? leases_.find(IdIn(name)) : leases_.end();
    is_whole = is_whole && at != leases_.end();
    if (is_whole) CountKey(at->second, *at->second.keys.emplace(name.substr(1 + kIdBytes)).first, 1);
  });
  return is_whole;
}

const Lease* Leases::Find(LeaseId id) const {
  const auto at = leases_.find(id);
  return at == leases_.end() ? nullptr : &at->second;
}

void Leases::Grant(LeaseId id, int64_t ttl_seconds, int64_t deadline_millis) {
  const auto [at, is_new] = leases_.try_emplace(id, Lease{ttl_seconds, deadline_millis, {}});
  LOCKSTEP_CHECK(is_new);
  Keep(id, at->second);
  by_deadline_.emplace(deadline_millis, id);
}

void Leases::KeepAlive(LeaseId id, int64_t deadline_millis) {
  const auto at = leases_.find(id);
  LOCKSTEP_CHECK(at != leases_.end());
  Lease& lease = at->second;
  if (deadline_millis <= lease.deadline_millis) return;
  by_deadline_.erase({lease.deadline_millis, id});
  lease.deadline_millis = deadline_millis;
  by_deadline_.emplace(deadline_millis, id);
  Keep(id, lease);
}

Lease Leases::Take(LeaseId id) {
  const auto at = leases_.find(id);
  LOCKSTEP_CHECK(at != leases_.end());
  by_deadline_.erase({at->second.deadline_millis, id});
  terms_.Erase(id);
  if (engine_ != nullptr) engine_->SetRow(RowName(kLeaseRow, id), {});
  for (LeaseKeys* const reader : readers_) reader->is_lost_ |= reader->id_ == id;
  Lease taken = std::move(at->second);
  leases_.erase(at);
  key_bytes_ -= taken.key_bytes;
  return taken;
}

void Leases::DetachAll(LeaseId id) {
  if (engine_ != nullptr) engine_->DropRows(RowName(kKeyRow, id));
}

int64_t Leases::bytes() const {
  constexpr int64_t kLeaseBytes = 192;
  return kLeaseBytes * static_cast<int64_t>(leases_.size()) + key_bytes_;
}

void Leases::CountKey(Lease& lease, std::string_view key, int64_t sign) {
  const int64_t bytes = sign * BytesOf({key, {}});
  lease.key_bytes += bytes;
  key_bytes_ += bytes;
}

bool Leases::PrepareAttach(LeaseId id) { return engine_ == nullptr || engine_->ReuseRows(RowName(kKeyRow, id)); }

void Leases::Attach(LeaseId id, std::string_view key) {
  const auto at = leases_.find(id);
  LOCKSTEP_CHECK(at != leases_.end());
  if (at->second.keys.emplace(key).second) CountKey(at->second, key, 1);
  for (LeaseKeys* const reader : readers_) reader->OnChange(id, key, /*was_attached=*/false);
  if (engine_ != nullptr) engine_->SetRow(RowName(kKeyRow, id, key), "1");
}

void Leases::Detach(LeaseId id, std::string_view key) {
  if (engine_ != nullptr) engine_->SetRow(RowName(kKeyRow, id, key), {});
  const auto at = leases_.find(id);
  if (at == leases_.end()) return;
  if (at->second.keys.erase(std::string(key)) != 0) CountKey(at->second, key, -1);
  for (LeaseKeys* const reader : readers_) reader->OnChange(id, key, /*was_attached=*/true);
}

bool Leases::Dismantle(const Slice& slice, Work& work) {
  while (!leases_.empty()) {
    auto& keys = leases_.begin()->second.keys;
    while (!keys.empty()) {
      if (slice.is_over()) return true;
      keys.erase(keys.begin());
      work.Spend(1);
    }
    leases_.erase(leases_.begin());
    work.Spend(1);
    if (slice.is_over()) return true;
  }
  return false;
}

std::vector<LeaseId> Leases::Expired(int64_t log_millis, size_t leases_max) const {
  std::vector<LeaseId> expired;
  for (const auto& [deadline, id] : by_deadline_) {
    if (deadline > log_millis || expired.size() > leases_max) break;
    expired.push_back(id);
  }
  return expired;
}

void LeaseKeys::OnChange(LeaseId id, std::string_view key, bool was_attached) {
  if (id == id_ && key >= next_) changed_.try_emplace(std::string(key), was_attached);
}

bool LeaseKeys::Read(const Slice& slice, Work& work, absl::FunctionRef<void(std::string_view)> visitor) {
  const absl::btree_set<std::string>& keys = leases_.Find(id_)->keys;
  for (auto now = keys.lower_bound(next_); now != keys.end() || !changed_.empty();) {
    const auto changed = changed_.begin();
    const bool has_changed = !changed_.empty() && (now == keys.end() || changed->first <= *now);
    const std::string& key = has_changed ? changed->first : *now;
    if (slice.is_over()) {
      next_ = key;
      return true;
    }
    work.Spend(1);
    work.SpendBytes(key.size());
    if (!has_changed || changed->second) visitor(key);
    if (now != keys.end() && *now == key) ++now;
    if (has_changed) changed_.erase(changed);
  }
  return false;
}

}  // namespace lockstep::kvsm
