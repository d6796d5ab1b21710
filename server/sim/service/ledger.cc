#include "server/sim/service/ledger.h"

#include <algorithm>
#include <limits>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "kvsm/api/lease.pb.h"
#include "kvsm/command.pb.h"
#include "kvsm/deferred_ranges.h"
#include "server/common/command_tag.h"
#include "server/sim/service/evidence.h"
#include "server/sim/service/habits.h"

namespace lockstep::sim {
namespace {

using kvsm::CommandKind;
using kvsm::Error;

template <typename Message>
Message Read(std::string_view bytes) {
  Message message;
  message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
  return message;
}

// Returns true if `reply` is `whole`, or is `whole` with its keys and values omitted.
bool Agrees(std::string_view whole, std::string_view reply) {
  if (whole == reply) return true;
  const auto expected = kvsm::DecodeReply(whole);
  const auto given = kvsm::DecodeReply(reply);
  return given.has_value() && given->error == Error::kResponseOmitted && expected->error == Error::kNone &&
         given->revision == expected->revision && expected->body.starts_with(given->body);
}

}  // namespace

std::string_view Ledger::RequestOf(const kvsm::Command& command) {
  const bool is_tagged = command.kind != CommandKind::kZnodes && server::CommandTag::Of(command.body).has_value();
  return command.body.substr(0, command.body.size() - (is_tagged ? server::CommandTag::kBytes : 0));
}

void Ledger::Expect(const etcdserverpb::TxnRequest& request) {
  // The server's thresholds decide which ranges are long.
  for (const uint64_t divisor : kThresholdDivisors) {
    kvsm::Work work;
    work.SetThresholdDivisor(divisor);
    if (kvsm::DeferrableRanges(request, work).empty()) continue;
    asked_as_[kvsm::WithCounts(request, work).SerializeAsString()] = request.SerializeAsString();
  }
}

std::string Ledger::Apply(Index index, Term term, std::string_view command, std::string_view reply, int64_t now) {
  just_expired_.clear();
  const auto known = std::lower_bound(entries_.begin(), entries_.end(), index,
                                      [](const Entry& entry, Index wanted) { return entry.index < wanted; });
  if (known != entries_.end()) {
    if (known->index != index) return absl::StrCat("a command at index ", index, " where others applied none");
    if (Agrees(known->reply, reply)) return "";
    return absl::StrCat("at index ", index, ", this node and the first disagree about ",
                        DescribeWrongReply(command, known->reply, reply));
  }
  const std::string expected = model_.Apply(command);
  const auto decoded = kvsm::DecodeCommand(command);
  if (!Agrees(expected, reply)) {
    return absl::StrCat("at index ", index, ", the store and the model disagree about ",
                        DescribeWrongReply(command, expected, reply));
  }
  Entry entry;
  entry.index = index;
  entry.term = term;
  if (decoded.has_value()) {
    entry.kind = decoded->kind;
    entry.body.assign(RequestOf(*decoded));
  }
  entry.reply = expected;
  const auto told = kvsm::DecodeReply(expected);
  entry.error = told->error;
  entry.response = told->body;
  if (const auto asked = asked_as_.find(entry.body); entry.kind == CommandKind::kTxn && asked != asked_as_.end()) {
    entry.is_deferred = true;
    entry.body = asked->second;
  }
  const bool compacts = entry.error == Error::kNone && entry.kind == CommandKind::kCompact;
  if (compacts || entry.error != Error::kNone) {
    // To the archive only the time goes on.
    const int64_t millis = decoded.has_value() ? decoded->log_millis : 0;
    archive_.Apply(kvsm::EncodeCommand(CommandKind::kAlarm, millis, ""));
  } else if (entry.is_deferred) {
    // The archive takes it as it was asked, and so tells what the client must hear.
    const std::string whole =
        archive_.Apply(std::string(command.substr(0, command.size() - decoded->body.size())) + entry.body);
    entry.response = kvsm::DecodeReply(whole)->body;
  } else {
    archive_.Apply(command);
  }
  entry.revision = told->revision;
  entries_.push_back(std::move(entry));
  commands_.emplace_back(command);
  const Entry& entered = entries_.back();
  if (!first_.contains(entered.revision)) {
    first_[entered.revision] = size();
    // The new ones are the last of the list.
    const int64_t before = changes_.empty() ? 1 : changes_.back().mod;
    auto at = archive_.changes().end();
    while (at != archive_.changes().begin() && std::prev(at)->mod > before) --at;
    std::set<std::string_view> put_keys;
    for (; at != archive_.changes().end(); ++at) {
      if (at->version != 0 && !put_keys.insert(at->key).second) {
        return absl::StrCat("the command at index ", index, " puts ", at->key, " twice");
      }
      bytes_put_ += kVersionOverhead + static_cast<int64_t>(at->key.size() + at->value.size());
      changes_.push_back(*at);
    }
  }
  if (compacts) compactions_[size()] = model_.compact_revision();
  NoteLeases(entered, now);
  NoteMembers(entered);
  NoteUsers(entered);
  return "";
}

void Ledger::NoteUsers(const Entry& entry) {
  if (entry.error == Error::kNone && entry.kind == CommandKind::kChangeAuth) {
    users_.emplace_back(size(), model_.users());
    const auto change = Read<kvsm::proto::ChangeAuth>(entry.body);
    const auto note = [this](const auto& request) { passwords_[request.name()][size()] = request.hashedpassword(); };
    if (change.has_add_user()) note(change.add_user());
    if (change.has_change_password()) note(change.change_password());
  }
}

bool Ledger::CouldWrite(const std::string& user, const std::string& key, size_t position) const {
  const kvsm::Asker asker{kvsm::Asker::Kind::kUser, user, std::numeric_limits<uint64_t>::max()};
  const auto state = std::find_if(users_.rbegin(), users_.rend(), [&](const auto& at) { return at.first <= position; });
  return state->second.WantsKeys(asker, true, key, "") == Error::kNone;
}

std::vector<std::string> Ledger::PasswordsOf(const std::string& user, size_t first, size_t last) const {
  std::vector<std::string> hashes;
  const auto changes = passwords_.find(user);
  if (changes == passwords_.end()) return hashes;
  for (const auto& [position, hash] : changes->second) {
    if (position <= first) hashes.clear();
    if (position <= last) hashes.push_back(hash);
  }
  return hashes;
}

std::pair<size_t, size_t> Ledger::CountReadable(const std::string& user, const std::string& key, const std::string& end,
                                                size_t first, size_t last) const {
  const kvsm::Asker asker{kvsm::Asker::Kind::kUser, user, std::numeric_limits<uint64_t>::max()};
  size_t readable = 0;
  size_t count = 0;
  for (size_t i = 0; i < users_.size(); ++i) {
    const size_t until = i + 1 < users_.size() ? users_[i + 1].first : std::numeric_limits<size_t>::max();
    if (until <= first || users_[i].first > last) continue;
    ++count;
    if (users_[i].second.WantsKeys(asker, false, key, end) == Error::kNone) ++readable;
  }
  return {readable, count};
}

bool Ledger::CouldRead(const std::string& user, const std::string& key, const std::string& end, size_t first,
                       size_t last) const {
  return CountReadable(user, key, end, first, last).first > 0;
}

bool Ledger::CouldAlwaysRead(const std::string& user, const std::string& key, const std::string& end, size_t first,
                             size_t last) const {
  const auto [readable, count] = CountReadable(user, key, end, first, last);
  return readable == count;
}

void Ledger::NoteMembers(const Entry& entry) {
  if (entry.error != Error::kNone || entry.kind != CommandKind::kChangeMember) return;
  const auto told = Read<kvsm::proto::ChangeMemberReply>(kvsm::DecodeReply(entry.reply)->body);
  Table& table = tables_.emplace_back(size(), Table()).second;
  for (const etcdserverpb::Member& member : told.members()) table.emplace(member.id(), member);
}

void Ledger::NoteLeases(const Entry& entry, int64_t now) {
  if (entry.error != Error::kNone) return;
  const std::string_view body = kvsm::DecodeReply(entry.reply)->body;
  if (entry.kind == CommandKind::kLeaseGrant) {
    const auto granted = Read<etcdserverpb::LeaseGrantResponse>(body);
    leases_[granted.id()] = {granted.ttl(), size(), 0, 0, leases_.contains(granted.id())};
  } else if (entry.kind == CommandKind::kLeaseRevoke) {
    leases_[Read<etcdserverpb::LeaseRevokeRequest>(entry.body).id()].ended = size();
  } else if (entry.kind == CommandKind::kExpireLeases) {
    const auto expired = Read<kvsm::proto::ExpireLeasesReply>(body);
    for (const int64_t id : expired.lease_ids()) {
      leases_[id].ended = size();
      leases_[id].expired_at = now;
      just_expired_.push_back(id);
    }
  }
}

int64_t Ledger::CompactRevisionAt(size_t position) const {
  const auto after = compactions_.upper_bound(position);
  return after == compactions_.begin() ? -1 : std::prev(after)->second;
}

size_t Ledger::LastAt(int64_t revision) const {
  const auto next = first_.upper_bound(revision);
  return next == first_.end() ? size() : next->second - 1;
}

size_t Ledger::ChangesFrom(int64_t revision) const {
  const auto at = std::lower_bound(changes_.begin(), changes_.end(), revision,
                                   [](const Change& change, int64_t wanted) { return change.mod < wanted; });
  return static_cast<size_t>(at - changes_.begin());
}

Error Ledger::RangeAt(int64_t revision, etcdserverpb::RangeRequest request,
                      etcdserverpb::RangeResponse& response) const {
  if (request.revision() <= 0) request.set_revision(revision);
  return archive_.Range(request, response);
}

std::optional<Ledger::Change> Ledger::FirstCreated(const std::string& prefix, int64_t revision) const {
  std::optional<Change> first;
  for (const auto& [key, change] : StateAt(revision)) {
    if (!key.starts_with(prefix)) continue;
    if (!first.has_value() || change.create < first->create) first = change;
  }
  return first;
}

int64_t Ledger::EndOf(const std::string& key, int64_t created, int64_t revision) const {
  for (size_t i = ChangesFrom(revision + 1); i < changes_.size(); ++i) {
    const Change& change = changes_[i];
    if (change.key == key && (change.version == 0 || change.create != created)) return change.mod;
  }
  return std::numeric_limits<int64_t>::max();
}

const Ledger::LeaseLife* Ledger::FindLease(int64_t id) const {
  const auto at = leases_.find(id);
  return at == leases_.end() ? nullptr : &at->second;
}

}  // namespace lockstep::sim
