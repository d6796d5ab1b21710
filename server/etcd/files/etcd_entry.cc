#include "server/etcd/files/etcd_entry.h"

#include <cstdint>
#include <limits>
#include <utility>

#include "absl/strings/escaping.h"
#include "kvsm/api/auth.pb.h"
#include "kvsm/command.h"
#include "kvsm/command.pb.h"

namespace lockstep::server {
namespace {

using kvsm::CommandKind;

constexpr uint64_t kNormalEntryType = 0;  // etcd calls this type EntryNormal.

// Converts the password in `request` to the raw hash that the state machine expects. A user without a password gets an
// empty hash.
template <typename Request>
void SetHash(const HashPasswordOf& hash, Request& request) {
  std::string text;
  if (!request.password().empty()) {
    text = hash(request.password());
  } else if (!absl::Base64Unescape(request.hashedpassword(), &text)) {
    text = "";
  }
  request.clear_password();
  request.set_hashedpassword(text);
}

// Returns the auth change in `command`, or an empty message if `command` is not an auth change.
kvsm::proto::ChangeAuth ChangeOf(const runtime::proto::EtcdCommand& command, const HashPasswordOf& hash) {
  kvsm::proto::ChangeAuth change;
  if (command.has_auth_enable()) {
    change.mutable_enable();
  } else if (command.has_auth_disable()) {
    change.mutable_disable();
  } else if (command.has_auth_user_add()) {
    change.mutable_add_user()->ParseFromString(command.auth_user_add());
    SetHash(hash, *change.mutable_add_user());
  } else if (command.has_auth_user_delete()) {
    change.mutable_delete_user()->ParseFromString(command.auth_user_delete());
  } else if (command.has_auth_user_change_password()) {
    change.mutable_change_password()->ParseFromString(command.auth_user_change_password());
    SetHash(hash, *change.mutable_change_password());
  } else if (command.has_auth_user_grant_role()) {
    change.mutable_grant_role()->ParseFromString(command.auth_user_grant_role());
  } else if (command.has_auth_user_revoke_role()) {
    change.mutable_revoke_role()->ParseFromString(command.auth_user_revoke_role());
  } else if (command.has_auth_role_add()) {
    change.mutable_add_role()->ParseFromString(command.auth_role_add());
  } else if (command.has_auth_role_delete()) {
    change.mutable_delete_role()->ParseFromString(command.auth_role_delete());
  } else if (command.has_auth_role_grant_permission()) {
    change.mutable_grant_permission()->ParseFromString(command.auth_role_grant_permission());
  } else if (command.has_auth_role_revoke_permission()) {
    change.mutable_revoke_permission()->ParseFromString(command.auth_role_revoke_permission());
  }
  return change;
}

}  // namespace

void ApplyEtcdEntry(const runtime::proto::EtcdEntry& entry, const HashPasswordOf& hash, kvsm::Machine& machine) {
  runtime::proto::EtcdCommand command;
  if (entry.type() != kNormalEntryType || !command.ParseFromString(entry.data())) return;
  const runtime::proto::EtcdCommand::Header& header = command.header();
  const kvsm::Asker user = header.username().empty() ? kvsm::Asker()
                                                     : kvsm::Asker{kvsm::Asker::Kind::kUser, header.username(),
                                                                   std::numeric_limits<uint64_t>::max()};
  const auto apply = [&machine](const kvsm::Asker& asker, CommandKind kind, std::string body) {
    kvsm::AddAsker(asker, kind, body);
    std::string reply;
    machine.Apply(kvsm::EncodeCommand(kind, 0, body), reply);
  };
  const auto change_keys = [&](CommandKind kind, const std::string& body) {
    // Apply the request only if auth is disabled or the request's auth revision is current. etcd likewise refuses a
    // request if users or roles have changed since it was authorized.
    if (!machine.auth().enabled() || header.auth_revision() >= machine.auth().revision()) apply(user, kind, body);
  };
  if (command.has_put()) return change_keys(CommandKind::kPut, command.put());
  if (command.has_delete_range()) return change_keys(CommandKind::kDeleteRange, command.delete_range());
  if (command.has_txn()) return change_keys(CommandKind::kTxn, command.txn());
  if (command.has_lease_revoke()) return change_keys(CommandKind::kLeaseRevoke, command.lease_revoke());
  // etcd checks permissions for compactions, lease grants and alarms before it appends them to its Raft log, so they
  // are applied here without another check.
  const kvsm::Asker anybody = machine.auth().enabled() ? kvsm::Asker::Member() : kvsm::Asker();
  if (command.has_compaction()) return apply(anybody, CommandKind::kCompact, command.compaction());
  if (command.has_lease_grant()) return apply(anybody, CommandKind::kLeaseGrant, command.lease_grant());
  if (command.has_alarm()) return apply(anybody, CommandKind::kAlarm, command.alarm());
  const kvsm::proto::ChangeAuth change = ChangeOf(command, hash);
  if (change.change_case() == kvsm::proto::ChangeAuth::CHANGE_NOT_SET) return;
  apply(user, CommandKind::kChangeAuth, change.SerializeAsString());
}

}  // namespace lockstep::server
