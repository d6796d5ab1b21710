#include "kvsm/znodes/sessions.h"

#include <algorithm>
#include <limits>

#include "kvsm/znodes/row_format.h"

namespace lockstep::znodes {
namespace {

// Returns the first element of `map` whose row name sorts after `after`.
template <typename Map>
auto FirstRowAfter(const Map& map, char tag, std::string_view after) {
  if (const std::optional<int64_t> id = ParseIdRowName(tag, after)) return map.upper_bound(*id);
  return after.empty() || after.front() < tag ? map.begin() : map.end();
}

}  // namespace

const SessionRow* Sessions::Find(SessionId id) const {
  const auto found = sessions_.find(id);
  return found == sessions_.end() ? nullptr : &found->second;
}

void Sessions::Visit(absl::FunctionRef<void(const SessionRow&)> visitor) const {
  const auto negative = sessions_.lower_bound(std::numeric_limits<SessionId>::min());
  for (auto at = negative; at != sessions_.end(); ++at) visitor(at->second);
  for (auto at = sessions_.begin(); at != negative; ++at) visitor(at->second);
  work_.Spend(sessions_.size());
}

void Sessions::VisitLeases(absl::FunctionRef<void(OwnerId, std::optional<int64_t>)> visitor) const {
  for (const auto& [id, owner] : owners_) visitor(id, owner.deadline_millis);
}

std::optional<SessionId> Sessions::FirstExpired(int64_t clock_millis) const {
  for (const auto& [id, owner] : owners_) {
    const auto& [timeout_millis, session] = *owner.by_timeout.begin();
    if (owner.deadline_millis.has_value() && *owner.deadline_millis + timeout_millis < clock_millis) return session;
  }
  return std::nullopt;
}

void Sessions::Put(const SessionRow& session, int64_t deadline_millis) {
  if (const SessionRow* const old = Find(session.id)) {
    // A resumed session replaces its old entry. Each server that owns sessions has a lease that keeps them alive, and
    // removing its last session drops the lease. So if the owner stays the same, carry over the lease's deadline.
    if (old->owner == session.owner) {
      deadline_millis = std::max(deadline_millis, owners_.at(old->owner).deadline_millis.value_or(0));
    }
    Remove(session.id);
  }
  WillChange(kSessionTag, session.id);
  LoadSession(session);
  Renew(session.owner, deadline_millis);
}

void Sessions::Remove(SessionId id) {
  WillChange(kSessionTag, id);
  const auto session = sessions_.find(id);
  const auto owner = owners_.find(session->second.owner);
  owner->second.by_timeout.erase({session->second.timeout_millis, id});
  sessions_.erase(session);
  if (journal_.is_active()) journal_.DidDelete(row_name_);
  if (owner->second.by_timeout.empty()) {
    WillChange(kLeaseTag, owner->first);
    owners_.erase(owner);
  }
  work_.Spend(1);
}

bool Sessions::ConsumeWriteNumber(const Write& write) {
  const auto found = sessions_.find(write.session);
  if (found == sessions_.end()) return false;
  SessionRow& session = found->second;
  if (write.epoch != session.epoch || write.number != session.last_number + 1) return false;
  WillChange(kSessionTag, session.id);
  session.last_number = write.number;
  return true;
}

void Sessions::Renew(OwnerId owner, int64_t deadline_millis) {
  const auto found = owners_.find(owner);
  if (found == owners_.end() || found->second.deadline_millis >= deadline_millis) return;
  WillChange(kLeaseTag, owner);
  found->second.deadline_millis = deadline_millis;
}

void Sessions::RenewAll(int64_t deadline_millis) {
  for (const auto& [id, owner] : owners_) Renew(id, deadline_millis);
  work_.Spend(owners_.size());
}

void Sessions::DisownAll() {
  // No log holds enough Open records to raise an epoch this far.
  constexpr int64_t kEpochStep = int64_t{1} << 40;
  for (auto& [id, session] : sessions_) {
    WillChange(kSessionTag, id);
    ++session.password.front();
    session.epoch += kEpochStep;
  }
  work_.Spend(sessions_.size());
}

void Sessions::LoadLease(OwnerId owner, int64_t deadline_millis) { owners_[owner].deadline_millis = deadline_millis; }

void Sessions::LoadSession(const SessionRow& session) {
  sessions_.emplace(session.id, session);
  owners_[session.owner].by_timeout.emplace(session.timeout_millis, session.id);
}

bool Sessions::HasUnusedLease() const {
  return std::any_of(owners_.begin(), owners_.end(), [](const auto& owner) { return owner.second.by_timeout.empty(); });
}

void Sessions::WillChange(char tag, int64_t id) {
  if (!journal_.is_active()) return;
  SetIdRowName(tag, id, row_name_);
  journal_.WillChange(row_name_);
}

void Sessions::ReadRow(std::string_view name, std::string& value) const {
  value.clear();
  if (const std::optional<SessionId> id = ParseIdRowName(kSessionTag, name)) {
    if (const SessionRow* const session = Find(*id)) SetSessionValue(*session, value);
  } else if (const std::optional<OwnerId> owner = ParseIdRowName(kLeaseTag, name)) {
    const auto found = owners_.find(*owner);
    if (found == owners_.end() || !found->second.deadline_millis.has_value()) return;
    SetLeaseValue(*found->second.deadline_millis, value);
  }
}

bool Sessions::ScanRows(std::string_view after, RowScanner scanner) const {
  std::string name;
  std::string value;
  for (auto at = FirstRowAfter(owners_, kLeaseTag, after); at != owners_.end(); ++at) {
    if (!at->second.deadline_millis.has_value()) continue;
    SetIdRowName(kLeaseTag, at->first, name);
    SetLeaseValue(*at->second.deadline_millis, value);
    if (!scanner(name, value)) return false;
  }
  for (auto at = FirstRowAfter(sessions_, kSessionTag, after); at != sessions_.end(); ++at) {
    SetIdRowName(kSessionTag, at->first, name);
    SetSessionValue(at->second, value);
    if (!scanner(name, value)) return false;
  }
  return true;
}

bool Sessions::Dismantle(const kvsm::Slice& slice) {
  while (!sessions_.empty()) {
    Remove(sessions_.begin()->first);
    if (slice.is_over()) return true;
  }
  return false;
}

}  // namespace lockstep::znodes
