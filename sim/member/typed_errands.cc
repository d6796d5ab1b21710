#include "sim/member/typed_errands.h"

#include <algorithm>
#include <functional>
#include <vector>

#include "kvsm/machine.h"
#include "server/etcd/service/member_id.h"
#include "server/kv/backup_stream.h"
#include "server/kv/operations.h"
#include "sim/member/workload.h"

namespace lockstep::sim::member {
namespace {

namespace api = kv::internal;
using kv::Empty;
using kv::KeyRange;
using kv::Result;

constexpr const char* kWellFormed = "WellFormedResponses";

void ReadNewestRegisters(const TypedContext& client, int64_t deadline) {
  const int64_t revision = std::max<int64_t>(0, client.cluster.newest_revision - client.choices().Between(0, 5));
  const kv::RangeOp op{KeyRange::Prefix(PrefixOf(client.cluster)),
                       {.limit = 2, .revision = revision, .sort_by = kv::SortBy::kModRevision, .descending = true}};
  const auto check = [&client, revision](const Result<kv::RangeResponse>& range) {
    if (!range.ok() || range->records.empty()) return;
    const std::vector<kv::Record>& records = range->records;
    client.Require(std::ssize(records) == std::min<int64_t>(2, range->count) && range->more == (range->count > 2) &&
                       std::ranges::is_sorted(records, std::greater(), &kv::Record::mod_revision) &&
                       (revision == 0 || records.front().mod_revision <= revision),
                   kWellFormed, "a range ignores its limit, its order or its revision");
  };
  api::Range(client.caller(), op, deadline, client.Track<kv::RangeResponse>("a range", deadline, check));
}

// Runs a nested transaction, which must read its own write whatever other clients do.
void RunNestedTxn(const TypedContext& client, int64_t deadline) {
  const std::string key = client.Key("scratch");
  const std::string other = client.Key("other");
  const kv::Transaction nested{.when = {kv::Compare::ModRevision(other, kv::Relation::kEqual, 0),
                                        kv::Compare::Lease(other, kv::Relation::kEqual, 0)},
                               .then = {kv::RangeOp{key}}};
  const kv::Transaction txn{
      .then = {kv::PutOp{key, "written", {.return_previous = true}}, kv::DeleteOp{KeyRange::From("\xff")}, nested}};
  const auto check = [&client](const Result<kv::TxnResponse>& response) {
    if (!response.ok()) return;
    const auto& inner = std::get<kv::TxnResponse>(response->responses.at(2));
    const kv::Record& read = std::get<kv::RangeResponse>(inner.responses.at(0)).records.at(0);
    client.Require(read.value == "written" && read.mod_revision == response->revision, kWellFormed,
                   "a transaction does not read its own write");
  };
  api::Txn(client.caller(), txn, deadline, client.Track<kv::TxnResponse>("a transaction", deadline, check));
}

void DeleteScratch(const TypedContext& client, int64_t deadline) {
  // Half of the deletions use an empty key range.
  const bool is_empty = client.choices().Below(2) != 0;
  const KeyRange keys = KeyRange::Between(client.Key("s"), is_empty ? "" : client.Key("t"));
  const auto check = [&client, is_empty](const Result<kv::DeleteResponse>& response) {
    client.Require(
        !response.ok() || (response->deleted == std::ssize(response->previous) && response->deleted <= !is_empty),
        kWellFormed, "a deletion has removed the wrong keys");
  };
  api::Delete(client.caller(), {keys, {.return_previous = true}}, deadline,
              client.Track<kv::DeleteResponse>("a deletion", deadline, check));
}

void SaveBackup(const TypedContext& client, int64_t deadline) {
  const auto writer = [&client](const std::string&, std::function<void(const absl::Status&)> written) {
    client.RunAfter(1000, [written = std::move(written)] { written(absl::OkStatus()); });
  };
  const auto check = [&client, acknowledged = client.cluster.newest_revision](const Result<kv::BackupInfo>& backup) {
    if (!backup.ok()) return;
    client.Require(backup->revision >= acknowledged, "InheritedWrites", "a backup lacks an acknowledged write");
    client.context.Reach(Goal::kTypedBackupSaved);
  };
  client.caller().Spawn<api::BackupStream>(writer, deadline, client.Track<kv::BackupInfo>("a backup", deadline, check));
}

// Makes membership requests that change nothing or must be refused, because only the Operator may change the
// membership.
void AskAboutMembers(const TypedContext& client, Fleet& fleet, int64_t deadline) {
  constexpr uint64_t kNobody = 0xbad0bad0bad;
  const auto must_fail = [&client](const auto& result) {
    client.Require(!result.ok(), "BadRequestsRefused", "an invalid change of members has succeeded");
  };
  api::Caller& caller = client.caller();
  const uint64_t kind = client.choices().Below(5);
  if (kind == 0) return api::ListMembers(caller, deadline, client.Track<std::vector<kv::Member>>("a list", deadline));
  if (kind == 1)
    return api::AddLearner(caller, "no URL", deadline, client.Track<kv::Member>("an add", deadline, must_fail));
  if (kind == 2)
    return api::PromoteMember(caller, kNobody, deadline, client.Track<Empty>("a promotion", deadline, must_fail));
  if (kind == 3)
    return api::RemoveMember(caller, kNobody, deadline, client.Track<Empty>("a removal", deadline, must_fail));
  const Host* const host = fleet.Pick([&](const Host& any) { return fleet.IsMember(any) && any.was_ready(); });
  if (host == nullptr || host->cluster() != &client.cluster) return;
  api::UpdateMember(caller, runtime::MemberOf(host->node_id()), PeerUrl(host->number()), deadline,
                    client.Track<Empty>("an update", deadline));
}

// Tests a redundant call of EnableAuth, which an embedded member makes when it restarts. The call is made only if
// authentication is already on, because no simulated client other than AuthClients may turn it on.
void ConfirmAuth(const TypedContext& client, Fleet& fleet, int64_t deadline) {
  const Host* const host = fleet.PickListeningMember();
  if (host == nullptr || host->cluster() != &client.cluster || !host->store()->auth().enabled()) {
    return api::WaitUntilReady(client.caller(), deadline, client.Track<Empty>("a wait until ready", deadline));
  }
  api::EnableAuth(client.caller(), kRoot, deadline, client.Track<Empty>("enabling authentication", deadline));
}

}  // namespace

void RunTypedErrand(const TypedContext& client, Fleet& fleet) {
  const int64_t deadline = client.DrawDeadline();
  switch (client.choices().Below(8)) {
    case 0:
      return ReadNewestRegisters(client, deadline);
    case 1:
      return RunNestedTxn(client, deadline);
    case 2:
      return DeleteScratch(client, deadline);
    case 3:
      return api::Compact(client.caller(), client.cluster.newest_revision - 20, deadline,
                          client.Track<Empty>("a compaction", deadline));
    case 4:
      return SaveBackup(client, deadline);
    case 5:
      return ConfirmAuth(client, fleet, deadline);
    default:
      return AskAboutMembers(client, fleet, deadline);
  }
}

}  // namespace lockstep::sim::member
