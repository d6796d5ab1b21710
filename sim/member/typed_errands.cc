#include "sim/member/typed_errands.h"

#include <functional>
#include <vector>

#include "kvsm/machine.h"
#include "server/etcd/service/member_id.h"
#include "server/kv/backup_stream.h"
#include "server/kv/operations.h"
#include "sim/member/typed_generator.h"
#include "sim/member/workload.h"

namespace lockstep::sim::member {
namespace {

namespace api = kv::internal;
using kv::Empty;
using kv::Result;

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
    case 1:
      return RunGeneratedCalls(client);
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
