#include "server/sim/member/clients/typed_errands.h"

#include <functional>
#include <vector>

#include "kvsm/machine.h"
#include "server/etcd/service/member_id.h"
#include "server/kv/administration.h"
#include "server/kv/backup_stream.h"
#include "server/kv/local_client.h"
#include "server/kv/operations.h"
#include "server/sim/member/clients/typed_generator.h"
#include "server/sim/member/clients/workload.h"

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
  client.caller().Spawn<api::BackupStream>(writer, deadline,
                                           client.Track<kv::BackupInfo>("SaveBackup", deadline, check));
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
  if (kind == 0)
    return api::ListMembers(caller, deadline, client.Track<std::vector<kv::Member>>("ListMembers", deadline));
  if (kind == 1)
    return api::AddLearner(caller, "no URL", deadline, client.Track<kv::Member>("AddLearner", deadline, must_fail));
  if (kind == 2)
    return api::PromoteMember(caller, kNobody, deadline, client.Track<Empty>("PromoteMember", deadline, must_fail));
  if (kind == 3)
    return api::RemoveMember(caller, kNobody, deadline, client.Track<Empty>("RemoveMember", deadline, must_fail));
  const Host* const host = fleet.Pick([&](const Host& any) { return fleet.IsMember(any) && any.was_ready(); });
  if (host == nullptr || host->cluster() != &client.cluster) return;
  api::UpdateMember(caller, server::MemberOf(host->node_id()), PeerUrl(host->number()), deadline,
                    client.Track<Empty>("UpdateMember", deadline));
}

// Tests a redundant call of EnableAuth, which an embedded member makes when it restarts. The call is made only if
// authentication is already on, because no simulated client other than AuthClients may turn it on.
void ConfirmAuth(const TypedContext& client, Fleet& fleet, int64_t deadline) {
  const Host* const host = fleet.PickListeningMember();
  if (host == nullptr || host->cluster() != &client.cluster || !host->store()->auth().enabled()) {
    return api::WaitUntilReady(client.caller(), deadline, client.Track<Empty>("WaitUntilReady", deadline));
  }
  if (client.choices().Below(2) == 1) {
    return api::SetAuthEnabled(client.caller(), true, deadline, client.Track<Empty>("SetAuthEnabled", deadline));
  }
  api::EnableAuth(client.caller(), kRoot, deadline, client.Track<Empty>("EnableAuth", deadline));
}

void Maintain(const TypedContext& client, Fleet& fleet, int64_t deadline) {
  api::Caller& caller = client.caller();
  const Host* const own =
      fleet.Pick([&](const Host& any) { return client.process != nullptr && any.process() == client.process; });
  const Host* const other = fleet.PickListeningMember();
  const uint64_t id = other == nullptr ? 0 : server::MemberOf(other->node_id());
  const auto tracked = [&](const char* call) { return client.Track<Empty>(call, deadline); };
  const auto check_status = [&client, own](const Result<kv::MemberStatus>& status) {
    client.Require(!status.ok() || own == nullptr || status->member_id == server::MemberOf(own->node_id()),
                   "WellFormedResponses", "the status is that of another member");
  };
  const auto check_alarms = [&client](const Result<std::vector<kv::Alarm>>& alarms) {
    client.Require(!alarms.ok() || alarms->empty() || client.context.clients_raise_alarms, "StatesAgree",
                   "an alarm is active");
  };
  const auto check_ready = [&client, own, acknowledged = client.cluster.newest_revision](const Result<Empty>& ready) {
    client.Require(!ready.ok() || own->store()->revision() >= acknowledged, "Linearizability",
                   "a member is ready, but lacks an acknowledged write");
  };
  switch (client.choices().Below(own == nullptr ? 5 : 8)) {
    case 0:
      return api::ReadStatus(caller, deadline, client.Track<kv::MemberStatus>("ReadStatus", deadline, check_status));
    case 1:
      return api::ListAlarms(caller, deadline,
                             client.Track<std::vector<kv::Alarm>>("ListAlarms", deadline, check_alarms));
    case 2:
      return api::DisarmAlarm(caller, {id, kv::Alarm::Type::kNoSpace}, deadline, tracked("DisarmAlarm"));
    case 3:
      return api::TransferLeadership(caller, id, deadline, tracked("TransferLeadership"));
    case 4:
      return api::Defragment(caller, deadline, tracked("Defragment"));
    default:
      return api::AwaitMajority(caller, *own->server(), deadline,
                                client.Track<Empty>("AwaitMajority", deadline, check_ready));
  }
}

// Changes and reads a user and a role that no other kind of client knows.
void ManageUsers(const TypedContext& client, int64_t deadline) {
  api::Caller& caller = client.caller();
  const std::string name = "typed";
  const kv::Permission granted{kv::KeyRange::Prefix("granted/"), kv::Access::kWrite};
  const auto changed = [&](const char* call) { return client.Track<Empty>(call, deadline); };
  const auto listed = [&](const char* call) { return client.Track<std::vector<std::string>>(call, deadline); };
  const auto check = [&client, granted](const Result<std::vector<kv::Permission>>& found) {
    client.Require(!found.ok() || found->empty() || *found == std::vector{granted}, "ResponsesMatchModel",
                   "a role has a permission that was not granted");
  };
  const std::function<void()> calls[] = {
      [&] { api::AddUser(caller, name, "", deadline, changed("AddUser")); },
      [&] { api::AddRole(caller, name, deadline, changed("AddRole")); },
      [&] { api::GrantRole(caller, name, name, deadline, changed("GrantRole")); },
      [&] { api::GrantPermission(caller, name, granted.keys, granted.access, deadline, changed("GrantPermission")); },
      [&] {
        api::PermissionsOf(caller, name, deadline,
                           client.Track<std::vector<kv::Permission>>("PermissionsOf", deadline, check));
      },
      [&] { api::RolesOf(caller, name, deadline, listed("RolesOf")); },
      [&] { api::ListUsers(caller, deadline, listed("ListUsers")); },
      [&] { api::ListRoles(caller, deadline, listed("ListRoles")); },
      [&] { api::ChangePassword(caller, name, name, deadline, changed("ChangePassword")); },
      [&] { api::RevokePermission(caller, name, granted.keys, deadline, changed("RevokePermission")); },
      [&] { api::RevokeRole(caller, name, name, deadline, changed("RevokeRole")); },
      [&] { api::DeleteRole(caller, name, deadline, changed("DeleteRole")); },
      [&] { api::DeleteUser(caller, name, deadline, changed("DeleteUser")); }};
  for (const auto& call : calls) {
    if (client.choices().Below(4) == 3) call();
  }
}

}  // namespace

void RunTypedErrand(const TypedContext& client, Fleet& fleet) {
  const int64_t deadline = client.DrawDeadline();
  switch (client.choices().Below(8)) {
    case 0:
    case 1:
      return RunGeneratedCalls(client);
    case 2:
      return Maintain(client, fleet, deadline);
    case 3:
      return api::Compact(client.caller(), client.cluster.newest_revision - 20, deadline,
                          client.Track<Empty>("Compact", deadline));
    case 4:
      return SaveBackup(client, deadline);
    case 5:
      return ConfirmAuth(client, fleet, deadline);
    case 6:
      // A member that has ever had a user restarts differently, so runs without this fault stay without users.
      if (client.context.has_fault(Fault::kAuthChange)) return ManageUsers(client, deadline);
      [[fallthrough]];
    default:
      return AskAboutMembers(client, fleet, deadline);
  }
}

}  // namespace lockstep::sim::member
