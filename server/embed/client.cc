#include "server/embed/client.h"

#include "server/embed/backup_call.h"
#include "server/embed/dispatcher.h"
#include "server/embed/handle_states.h"
#include "server/embed/remote_loop.h"
#include "server/kv/administration.h"
#include "server/kv/operations.h"

namespace lockstep::kv {
namespace {

using internal::CallTraits;
using internal::ClientCore;
using internal::Done;
using internal::Label;
using internal::Quoted;

size_t BytesOf(const KeyRange& keys) { return keys.key().size() + keys.range_end().size(); }

size_t BytesOf(const Transaction& txn) {
  size_t bytes = 0;
  for (const Compare& compare : txn.when) bytes += sizeof compare + BytesOf(compare.keys) + compare.value.size();
  for (const auto* branch : {&txn.then, &txn.otherwise}) {
    for (const Transaction::Op& op : *branch) {
      bytes += sizeof op;
      if (const auto* range = std::get_if<RangeOp>(&op)) bytes += BytesOf(range->keys);
      if (const auto* put = std::get_if<PutOp>(&op)) bytes += put->key.size() + put->value.size();
      if (const auto* erase = std::get_if<DeleteOp>(&op)) bytes += BytesOf(erase->keys);
      if (const auto* nested = std::get_if<Transaction>(&op)) bytes += BytesOf(*nested);
    }
  }
  return bytes;
}

// Runs `operation(caller, arguments..., deadline, done)` on the client's event loop.
template <typename T, typename Operation, typename... Arguments>
Future<T> Dispatch(internal::Dispatcher& dispatcher, Timeout timeout, const CallTraits& traits, Operation operation,
                   Arguments... arguments) {
  return dispatcher.Call<T>(
      timeout, traits,
      [operation, ... arguments = std::move(arguments)](ClientCore& core, int64_t deadline, Done<T> done) mutable {
        operation(core.caller, std::move(arguments)..., deadline, std::move(done));
      });
}

}  // namespace

Client::Client(std::shared_ptr<internal::Dispatcher> dispatcher) : dispatcher_(std::move(dispatcher)) {}

absl::StatusOr<std::unique_ptr<Client>> Client::Connect(const ClientOptions& options) {
  std::unique_ptr<Client> client(new Client(std::make_shared<internal::Dispatcher>(options.default_timeout)));
  auto remote = internal::RemoteLoop::Start(options, client->dispatcher_);
  if (!remote.ok()) return remote.status();
  client->remote_ = *std::move(remote);
  return client;
}

Client::~Client() {
  remote_.reset();
  dispatcher_->FinishThreads();
}

Future<Empty> Client::WaitUntilReadyAsync(Timeout timeout) {
  return Dispatch<Empty>(*dispatcher_, timeout, {0, Label("WaitUntilReady")}, internal::WaitUntilReady);
}

// ---- Keys.

Future<GetResponse> Client::GetAsync(std::string key, GetOptions options, Timeout timeout) {
  const CallTraits traits{key.size(), Label("Get", key, options)};
  return dispatcher_->Call<GetResponse>(
      timeout, traits, [key = std::move(key), options](ClientCore& core, int64_t deadline, auto done) mutable {
        core.reads.Get(std::move(key), options, deadline, std::move(done));
      });
}

Future<RangeResponse> Client::RangeAsync(KeyRange keys, RangeOptions options, Timeout timeout) {
  const CallTraits traits{BytesOf(keys), Label("Range", keys, options)};
  return Dispatch<RangeResponse>(*dispatcher_, timeout, traits, internal::Range, RangeOp{std::move(keys), options});
}

Future<PutResponse> Client::PutAsync(std::string key, std::string value, PutOptions options, Timeout timeout) {
  const CallTraits traits{key.size() + value.size(), Label("Put", key, Quoted{value}, options)};
  return Dispatch<PutResponse>(*dispatcher_, timeout, traits, internal::Put,
                               PutOp{std::move(key), std::move(value), options});
}

Future<DeleteResponse> Client::DeleteAsync(KeyRange keys, DeleteOptions options, Timeout timeout) {
  const CallTraits traits{BytesOf(keys), Label("Delete", keys)};
  return Dispatch<DeleteResponse>(*dispatcher_, timeout, traits, internal::Delete, DeleteOp{std::move(keys), options});
}

Future<TxnResponse> Client::TxnAsync(Transaction txn, Timeout timeout) {
  const CallTraits traits{BytesOf(txn), Label("Txn", txn)};
  return Dispatch<TxnResponse>(*dispatcher_, timeout, traits, internal::Txn, std::move(txn));
}

Future<Empty> Client::CompactAsync(int64_t revision, Timeout timeout) {
  return Dispatch<Empty>(*dispatcher_, timeout, {0, Label("Compact", revision)}, internal::Compact, revision);
}

Future<Watcher> Client::WatchAsync(KeyRange keys, WatchOptions options, Timeout timeout) {
  const CallTraits traits{BytesOf(keys), Label("Watch", keys, options)};
  const auto state = std::make_shared<internal::WatchState>(dispatcher_);
  return dispatcher_->Call<Watcher>(
      timeout, traits,
      [state, keys = std::move(keys), options](ClientCore& core, int64_t deadline, Done<Watcher> done) {
        core.caller.Spawn<internal::WatchStream>(
            keys, options, deadline, [state, done](const Result<std::weak_ptr<internal::WatchStream>>& stream) {
              if (!stream.ok()) return done(stream.failure());
              state->activity = state->stream = *stream;
              done(Watcher(state));
            });
      });
}

// ---- Leases.

Future<LeaseInfo> Client::GrantLeaseAsync(std::chrono::seconds ttl, Timeout timeout) {
  return Dispatch<LeaseInfo>(*dispatcher_, timeout, {0, Label("GrantLease", ttl.count())}, internal::GrantLease,
                             ttl.count());
}

Future<LeaseHandle> Client::KeepAliveAsync(LeaseId lease, Timeout timeout) {
  const auto state = std::make_shared<internal::LeaseState>(dispatcher_);
  state->id = lease;
  return dispatcher_->Call<LeaseHandle>(
      timeout, {0, Label("KeepAlive", lease)}, [state](ClientCore& core, int64_t deadline, Done<LeaseHandle> done) {
        internal::KeepAlive(core.caller, state->id, state->Events(), deadline,
                            [state, done](const Result<std::weak_ptr<internal::Activity>>& keeper) {
                              if (!keeper.ok()) return done(keeper.failure());
                              state->activity = *keeper;
                              done(LeaseHandle(state));
                            });
      });
}

Future<LeaseInfo> Client::RenewLeaseAsync(LeaseId lease, Timeout timeout) {
  return Dispatch<LeaseInfo>(*dispatcher_, timeout, {0, Label("RenewLease", lease)}, internal::RenewLease, lease);
}

Future<LeaseInfo> Client::InspectLeaseAsync(LeaseId lease, Timeout timeout) {
  return Dispatch<LeaseInfo>(*dispatcher_, timeout, {0, Label("InspectLease", lease)}, internal::InspectLease, lease);
}

Future<Empty> Client::RevokeLeaseAsync(LeaseId lease, Timeout timeout) {
  return Dispatch<Empty>(*dispatcher_, timeout, {0, Label("RevokeLease", lease)}, internal::RevokeLease, lease);
}

// ---- Locks and elections.

Future<LockHandle> Client::CampaignAsync(std::string name, std::string value, LockOptions options, Timeout timeout) {
  const CallTraits traits{name.size() + value.size(),
                          value.empty() ? Label("Lock", name) : Label("Campaign", name, value)};
  const auto state = std::make_shared<internal::LockState>(dispatcher_);
  internal::LockRequest request{std::move(name), std::move(value), options.ttl.count(), options.wait, options.lease};
  // A call that waits for the lock has no timeout by default. Other calls keep the client's default timeout.
  if (options.wait && !timeout.has_value()) timeout = kNoTimeout;
  return dispatcher_->Call<LockHandle>(
      timeout, traits,
      [state, request = std::move(request)](ClientCore& core, int64_t deadline, Done<LockHandle> done) {
        core.caller.Spawn<internal::Contender>(
            request, state->Events(), deadline, [state, done](const Result<internal::Ownership>& ownership) {
              if (!ownership.ok()) return done(ownership.failure());
              state->ownership = *ownership;
              state->activity = ownership->contender;
              if (auto* const simulator = internal::Simulator::Current()) {
                const std::string& key = ownership->key;
                state->lock_span = simulator->BeginLock(key.substr(0, key.rfind('/')), ownership->token);
              }
              done(LockHandle(state));
            });
      });
}

Future<GetResponse> Client::LeaderAsync(std::string name, Timeout timeout) {
  const CallTraits traits{name.size(), Label("Leader", name)};
  return Dispatch<GetResponse>(*dispatcher_, timeout, traits, internal::Leader, std::move(name));
}

Future<Record> Client::WaitForLeaderAsync(std::string name, int64_t known_revision, Timeout timeout) {
  const CallTraits traits{name.size(), Label("WaitForLeader", name)};
  return dispatcher_->Call<Record>(
      timeout.value_or(kNoTimeout), traits,
      [name = std::move(name), known_revision](ClientCore& core, int64_t deadline, Done<Record> done) {
        core.caller.Spawn<internal::LeaderWaiter>(name, known_revision, deadline, std::move(done));
      });
}

// ---- The cluster.

Future<std::vector<Member>> Client::MembersAsync(Timeout timeout) {
  return Dispatch<std::vector<Member>>(*dispatcher_, timeout, {0, Label("Members")}, internal::ListMembers);
}

Future<Member> Client::AddLearnerAsync(std::string peer_url, Timeout timeout) {
  return Dispatch<Member>(*dispatcher_, timeout, {0, Label("AddLearner")}, internal::AddLearner, std::move(peer_url));
}

Future<Empty> Client::PromoteMemberAsync(uint64_t id, Timeout timeout) {
  return Dispatch<Empty>(*dispatcher_, timeout, {0, Label("PromoteMember", id)}, internal::PromoteMember, id);
}

Future<Empty> Client::UpdateMemberAsync(uint64_t id, std::string peer_url, Timeout timeout) {
  return Dispatch<Empty>(*dispatcher_, timeout, {0, Label("UpdateMember", id)}, internal::UpdateMember, id,
                         std::move(peer_url));
}

Future<Empty> Client::RemoveMemberAsync(uint64_t id, Timeout timeout) {
  return Dispatch<Empty>(*dispatcher_, timeout, {0, Label("RemoveMember", id)}, internal::RemoveMember, id);
}

Future<BackupInfo> Client::BackupAsync(std::string path, Timeout timeout) {
  return internal::StartBackup(dispatcher_, std::move(path), timeout.value_or(kNoTimeout));
}

Future<MemberStatus> Client::StatusAsync(Timeout timeout) {
  return Dispatch<MemberStatus>(*dispatcher_, timeout, {0, Label("Status")}, internal::ReadStatus);
}

Future<Empty> Client::TransferLeadershipAsync(uint64_t id, Timeout timeout) {
  return Dispatch<Empty>(*dispatcher_, timeout, {0, Label("TransferLeadership", id)}, internal::TransferLeadership, id);
}

Future<std::vector<Alarm>> Client::AlarmsAsync(Timeout timeout) {
  return Dispatch<std::vector<Alarm>>(*dispatcher_, timeout, {0, Label("Alarms")}, internal::ListAlarms);
}

Future<Empty> Client::DisarmAlarmAsync(Alarm alarm, Timeout timeout) {
  return Dispatch<Empty>(*dispatcher_, timeout, {0, Label("DisarmAlarm")}, internal::DisarmAlarm, alarm);
}

Future<Empty> Client::DefragmentAsync(Timeout timeout) {
  return Dispatch<Empty>(*dispatcher_, timeout, {0, Label("Defragment")}, internal::Defragment);
}

// ---- Users and roles.

Future<Empty> Client::SetAuthEnabledAsync(bool enabled, Timeout timeout) {
  return Dispatch<Empty>(*dispatcher_, timeout, {0, Label("SetAuthEnabled")}, internal::SetAuthEnabled, enabled);
}

Future<std::vector<std::string>> Client::UsersAsync(Timeout timeout) {
  return Dispatch<std::vector<std::string>>(*dispatcher_, timeout, {0, Label("Users")}, internal::ListUsers);
}

Future<Empty> Client::AddUserAsync(std::string user, std::string password, Timeout timeout) {
  const CallTraits traits{user.size() + password.size(), Label("AddUser", user)};
  return Dispatch<Empty>(*dispatcher_, timeout, traits, internal::AddUser, std::move(user), std::move(password));
}

Future<Empty> Client::ChangePasswordAsync(std::string user, std::string password, Timeout timeout) {
  const CallTraits traits{user.size() + password.size(), Label("ChangePassword", user)};
  return Dispatch<Empty>(*dispatcher_, timeout, traits, internal::ChangePassword, std::move(user), std::move(password));
}

Future<Empty> Client::DeleteUserAsync(std::string user, Timeout timeout) {
  const CallTraits traits{user.size(), Label("DeleteUser", user)};
  return Dispatch<Empty>(*dispatcher_, timeout, traits, internal::DeleteUser, std::move(user));
}

Future<std::vector<std::string>> Client::RolesOfAsync(std::string user, Timeout timeout) {
  const CallTraits traits{user.size(), Label("RolesOf", user)};
  return Dispatch<std::vector<std::string>>(*dispatcher_, timeout, traits, internal::RolesOf, std::move(user));
}

Future<Empty> Client::GrantRoleAsync(std::string user, std::string role, Timeout timeout) {
  const CallTraits traits{user.size() + role.size(), Label("GrantRole", user, role)};
  return Dispatch<Empty>(*dispatcher_, timeout, traits, internal::GrantRole, std::move(user), std::move(role));
}

Future<Empty> Client::RevokeRoleAsync(std::string user, std::string role, Timeout timeout) {
  const CallTraits traits{user.size() + role.size(), Label("RevokeRole", user, role)};
  return Dispatch<Empty>(*dispatcher_, timeout, traits, internal::RevokeRole, std::move(user), std::move(role));
}

Future<std::vector<std::string>> Client::RolesAsync(Timeout timeout) {
  return Dispatch<std::vector<std::string>>(*dispatcher_, timeout, {0, Label("Roles")}, internal::ListRoles);
}

Future<Empty> Client::AddRoleAsync(std::string role, Timeout timeout) {
  const CallTraits traits{role.size(), Label("AddRole", role)};
  return Dispatch<Empty>(*dispatcher_, timeout, traits, internal::AddRole, std::move(role));
}

Future<Empty> Client::DeleteRoleAsync(std::string role, Timeout timeout) {
  const CallTraits traits{role.size(), Label("DeleteRole", role)};
  return Dispatch<Empty>(*dispatcher_, timeout, traits, internal::DeleteRole, std::move(role));
}

Future<std::vector<Permission>> Client::PermissionsOfAsync(std::string role, Timeout timeout) {
  const CallTraits traits{role.size(), Label("PermissionsOf", role)};
  return Dispatch<std::vector<Permission>>(*dispatcher_, timeout, traits, internal::PermissionsOf, std::move(role));
}

Future<Empty> Client::GrantPermissionAsync(std::string role, KeyRange keys, Access access, Timeout timeout) {
  const CallTraits traits{role.size() + BytesOf(keys), Label("GrantPermission", role)};
  return Dispatch<Empty>(*dispatcher_, timeout, traits, internal::GrantPermission, std::move(role), std::move(keys),
                         access);
}

Future<Empty> Client::RevokePermissionAsync(std::string role, KeyRange keys, Timeout timeout) {
  const CallTraits traits{role.size() + BytesOf(keys), Label("RevokePermission", role)};
  return Dispatch<Empty>(*dispatcher_, timeout, traits, internal::RevokePermission, std::move(role), std::move(keys));
}

}  // namespace lockstep::kv
