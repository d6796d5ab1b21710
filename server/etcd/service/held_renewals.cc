#include "server/etcd/service/held_renewals.h"

#include <algorithm>
#include <optional>
#include <ranges>
#include <string_view>

#include "kvsm/api/lease.pb.h"
#include "kvsm/fields.h"
#include "kvsm/parse.h"

namespace lockstep::server {
namespace {

// No message defines this field, so the state machines of all releases skip it.
constexpr int kUnawaitedField = 2045;
// A renewal whose client waits is repeated this often in a TTL, as the client would.
constexpr int64_t kRepeatsPerTtl = 3;

size_t CountUnawaited(std::string_view body) {
  for (kvsm::Field field; kvsm::TakeField(body, field);) {
    if (field.number == kUnawaitedField) return field.value;
  }
  return 0;
}

}  // namespace

std::string EncodeRenewals(std::span<const int64_t> leases, size_t unawaited) {
  kvsm::proto::KeepAlive command;
  command.mutable_lease_ids()->Add(leases.begin(), leases.end());
  std::string body = command.SerializeAsString();
  kvsm::AppendNumberField(body, kUnawaitedField, unawaited);
  return body;
}

bool HeldRenewals::Leads() {
  if (node_ == nullptr || state().role != Role::kLeader) return false;
  if (std::exchange(term_, state().current_term) != state().current_term) {
    unlogged_.clear();
    unanswered_.clear();
  }
  return true;
}

void HeldRenewals::OnReceived(int64_t lease) {
  if (Leads() && machine_.state()->FindLease(lease) != nullptr) unlogged_.insert(lease);
}

std::vector<HeldRenewals::Renewal> HeldRenewals::RenewalsIn(const kvsm::Command& command) const {
  const kvsm::Machine& keys = *machine_.state();
  std::vector<Renewal> renewals;
  if (command.kind == kvsm::CommandKind::kLeaseGrant) {
    etcdserverpb::LeaseGrantRequest grant;
    // A grant must not renew another client's lease.
    if (kvsm::Parse(command.body, grant) && keys.FindLease(grant.id()) == nullptr) {
      renewals.push_back({grant.id(), grant.ttl(), command.log_millis});
    }
  } else if (kvsm::proto::KeepAlive request; kvsm::Parse(command.body, request)) {
    for (const int64_t id : request.lease_ids()) {
      // A follower may have applied a grant that the leader has not. No TTL is shorter than a second.
      const kvsm::Lease* const lease = keys.FindLease(id);
      renewals.push_back({id, lease != nullptr ? lease->ttl_seconds : 1, command.log_millis});
    }
    const size_t unawaited = std::min(CountUnawaited(command.body), renewals.size());
    for (Renewal& renewal : std::span(renewals).last(unawaited)) renewal.is_awaited = false;
  }
  return renewals;
}

absl::StatusOr<RequestId> HeldRenewals::Propose(runtime::SharedBytes command, runtime::AnswerDone done) {
  const std::optional<kvsm::Command> decoded = kvsm::DecodeCommand(command.view());
  const bool renews = decoded.has_value() && (decoded->kind == kvsm::CommandKind::kKeepAlive ||
                                              decoded->kind == kvsm::CommandKind::kLeaseGrant);
  if (!renews || !Leads()) return node_->Propose(std::move(command), std::move(done));
  const uint64_t number = ++last_number_;
  for (const Renewal& renewal : unanswered_[number] = RenewalsIn(*decoded)) unlogged_.erase(renewal.lease);
  auto proposed = node_->Propose(std::move(command), [this, number, done = std::move(done)](runtime::Answer answer) {
    OnAnswer(number, answer.ok());
    done(std::move(answer));
  });
  if (!proposed.ok()) OnAnswer(number, /*is_applied=*/false);
  return proposed;
}

void HeldRenewals::OnAnswer(uint64_t number, bool is_applied) {
  const auto answered = unanswered_.extract(number);
  if (answered.empty() || is_applied) return;
  for (const Renewal& renewal : answered.mapped()) {
    // Clients may name any number of leases that do not exist. The other renewals may be for a grant that is held.
    if (!renewal.is_awaited || machine_.state()->FindLease(renewal.lease) != nullptr) unlogged_.insert(renewal.lease);
  }
}

bool HeldRenewals::Repeat(int64_t log_millis) {
  if (!Leads()) return false;
  for (Renewal& renewal : unanswered_ | std::views::values | std::views::join) {
    if (!renewal.is_awaited) continue;
    // The proposal may yet be refused, so a lease that is due cannot rely on it.
    const kvsm::Lease* const lease = machine_.state()->FindLease(renewal.lease);
    const bool is_due = lease != nullptr && lease->deadline_millis <= log_millis;
    const int64_t age_millis = log_millis - renewal.log_millis;
    if (age_millis <= 0 || (!is_due && kRepeatsPerTtl * age_millis / 1000 < renewal.ttl_seconds)) continue;
    renewal.log_millis = log_millis;
    unlogged_.insert(renewal.lease);
  }
  const std::vector<int64_t> leases(unlogged_.begin(), unlogged_.end());
  for (const auto some : leases | std::views::chunk(options_.Threshold(kRenewalsPerCommandMax))) {
    const std::string body = EncodeRenewals(some, /*unawaited=*/some.size());
    runtime::SharedBytes command(kvsm::EncodeCommand(kvsm::CommandKind::kKeepAlive, log_millis, body));
    if (!Propose(std::move(command), [](const runtime::Answer&) {}).ok()) return false;
  }
  return true;
}

}  // namespace lockstep::server
