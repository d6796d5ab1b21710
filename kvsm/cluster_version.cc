#include "kvsm/cluster_version.h"

#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "kvsm/command.pb.h"
#include "kvsm/parse.h"
#include "kvsm/znodes/batch.h"

namespace lockstep::kvsm {
namespace {

absl::Status Unsupported(const std::string& what) {
  return absl::FailedPreconditionError(
      absl::StrCat(what, ", but this program supports cluster versions up to ", kClusterVersionMax,
                   ". Start this member with the newer Lockstep that the other members run; its data is intact"));
}

}  // namespace

uint32_t RequiredVersion(CommandKind kind) {
  const CommandKind plain = PlainKind(kind);
  if (plain >= CommandKind::kZnodes) return kClusterVersionZnodes;
  if (plain > CommandKind::kChangeAuth) return kClusterVersionChecks;
  return plain == CommandKind::kChangeAuth || plain != kind ? kClusterVersionAuth : kClusterVersionFirst;
}

absl::Status CheckSupportedVersion(uint32_t version) {
  if (version <= kClusterVersionMax) return absl::OkStatus();
  return Unsupported(absl::StrCat("the cluster is at version ", version));
}

absl::Status CheckSupportedCommand(std::string_view bytes) {
  // Most commands are etcd requests that every cluster version supports, so they are accepted without decoding.
  const auto first = static_cast<CommandKind>(bytes.empty() ? 0 : bytes.front());
  if (first >= CommandKind::kPut && first <= CommandKind::kAlarm) return absl::OkStatus();
  const std::optional<Command> command = DecodeCommand(bytes);
  if (!command.has_value()) {
    return Unsupported(
        absl::StrCat("the log holds an unknown command (kind ", static_cast<int>(PlainKind(first)), ")"));
  }
  if (command->kind == CommandKind::kZnodes && !znodes::IsWellFormedBatch(command->body)) {
    return Unsupported("the log holds an unknown record of a ZooKeeper client");
  }
  // The bodies of the following kinds of command can hold values that only a newer release knows. The bodies of other
  // kinds are not checked here: if one does not parse, every release rejects the command in the same way, so replicas
  // cannot diverge.
  if (command->kind == CommandKind::kSetClusterVersion) {
    proto::SetClusterVersion request;
    if (Parse(command->body, request)) return CheckSupportedVersion(request.version());
  } else if (command->kind == CommandKind::kChangeMember) {
    proto::ChangeMember request;
    if (Parse(command->body, request) && !proto::ChangeMember::Action_IsValid(request.action())) {
      return Unsupported("the log holds an unknown membership change");
    }
  } else if (command->kind == CommandKind::kChangeAuth) {
    proto::ChangeAuth request;
    if (Parse(command->body, request) && request.change_case() == proto::ChangeAuth::CHANGE_NOT_SET &&
        !command->body.empty()) {
      return Unsupported("the log holds an unknown change of users or roles");
    }
  }
  return absl::OkStatus();
}

}  // namespace lockstep::kvsm
