#include "extras/groups/sim/replica_checker.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "extras/groups/objects/object_format.h"
#include "runtime/group/bootstrap/sole_voter.h"
#include "runtime/machine/sessions.h"

namespace lockstep::sim::multi {
namespace {

std::string Quoted(std::string_view text) {
  constexpr size_t kBytesMax = 40;
  return absl::StrCat("'", absl::CHexEscape(std::string(text.substr(0, kBytesMax))),
                      text.size() > kBytesMax ? "...'" : "'");
}

std::string NameObjectCommand(const runtime::objects::ObjectRequest& request) {
  using enum runtime::objects::RequestKind;
  switch (request.kind) {
    case kChunk:
      return absl::StrCat("the chunk at offset ", request.offset, " of upload ", request.id);
    case kCommit:
      return absl::StrCat("the commit of upload ", request.id, " as ", Quoted(request.key));
    case kPut:
      return absl::StrCat("a put of ", request.bytes.size(), " bytes as ", Quoted(request.key));
    case kDelete:
      return "the deletion of " + Quoted(request.key);
    case kAbort:
      return absl::StrCat("the abort of upload ", request.id);
    case kExpire:
      return "a command that expires idle uploads";
    case kDiskFull:
      return "the refusal of a write for lack of space";
    default:
      return "";
  }
}

}  // namespace

ReplicaChecker::ReplicaChecker(Context& context, const Process& process, GroupRecord& group, NodeId id, Events events)
    : StepChecker(context.world, process, id, nullptr), context_(context), group_(group), events_(std::move(events)) {
  if (!is_checking()) return;
  ReplicaRecord& record = group.replicas[id];
  is_first_start_ = !std::exchange(record.has_started, true);
  if (is_first_start_) record.lineage = group.serving;
  if (record.is_removed && process.server() != context.rolled_back_server) {
    context.Fail("RemovedStaysRemoved", group, id, "the replica runs again after its removal");
  }
}

GroupChecks& ReplicaChecker::ChooseChecks(const State& state) {
  ReplicaRecord& record = group_.replicas[id_];
  const std::optional<Index> needed = std::exchange(record.needed_index, std::nullopt);
  // A removed replica does no harm on older files, unless they make it the only voter.
  const bool is_outdated = needed == 0 ? runtime::IsSoleVoter(state) : state.log.last_index() < needed.value_or(0);
  // Only a forced restart raises the term of a replica that does not run.
  const bool is_forced = context_.forces_restarts && !is_first_start_ && state.current_term > record.term;
  record.term = state.current_term;
  if (is_outdated || is_forced) {
    record.lineage = group_.lineages.size();
    const GroupId alias = group_.lineages.emplace_back().id = context_.MakeAlias();
    if (is_forced) {
      group_.serving = record.lineage;
      group_.committed = {};
    }
    context_.Log(process_.server(),
                 absl::StrCat("group ", group_.id, ": ", ToString(id_), " goes on as group ", alias));
  } else if (needed.has_value()) {
    group_.lineages[record.lineage].monitor.DiskLost(world_.step, id_);
  }
  return group_.lineages[record.lineage];
}

std::string ReplicaChecker::NameCommand(std::string_view command) const {
  if (runtime::RegistersSession(command)) return "a command that opens a session";
  if (runtime::IsSessionCommand(command)) {
    if (command.front() == runtime::EncodeEndSession(0, 1).front()) return "a command that ends a session";
    const std::string head = runtime::SessionOfCommand(command) != 0 ? runtime::EncodeSessionCommand(0, 1, 1, 1, "")
                                                                     : runtime::EncodePlainCommand(0, "");
    command.remove_prefix(std::min(command.size(), head.size()));
  }
  if (!group_.stores_objects()) return "the command " + Quoted(command);
  const auto request = runtime::objects::DecodeRequest(command);
  return request.ok() ? NameObjectCommand(*request) : "";
}

void ReplicaChecker::OnStarted(const DurableState& durable, const State& state, const EffectSink& effects) {
  if (is_checking()) events_.started(state);
  if (is_checking() && !group_.first_last_index.has_value()) {
    group_.first_snapshot_index = state.snapshot.last_included.index;
    group_.first_last_index = state.log.last_index();
  }
  StepChecker::OnStarted(durable, state, effects);
}

void ReplicaChecker::OnStep(const Input& input, const State& state, const EffectSink& effects) {
  StepChecker::OnStep(input, state, effects);
  if (!is_checking()) return;
  ReplicaRecord& record = group_.replicas[id_];
  record.term = state.current_term;
  const ConfigurationEntry& committed = state.log.ConfigurationAt(state.commit_index);
  const bool is_newer = committed.index > group_.committed.index || group_.committed.configuration.voters.empty();
  if (record.lineage == group_.serving && is_newer) group_.committed = committed;
  events_.stepped(input, effects);
}

void ReplicaChecker::OnStopped(const absl::Status& why) {
  if (!process_.is_dead()) events_.stopped(why);
}

void ReplicaChecker::OnDiverged(NodeId node, const absl::Status& why) {
  if (is_checking()) context_.Fail("StatesAgree", group_, node, why.ToString());
}

}  // namespace lockstep::sim::multi
