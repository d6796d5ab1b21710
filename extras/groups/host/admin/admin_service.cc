#include "extras/groups/host/admin/admin_service.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "extras/groups/host/inventory.h"
#include "extras/groups/host/replica_records.h"
#include "runtime/group/backup.h"
#include "runtime/machine/exceptions.h"
#include "runtime/storage/snapshots/image.h"

namespace lockstep::runtime {
namespace {

constexpr size_t kTroubleBytesMax = 2000;
constexpr size_t kBackupNameBytesMax = 100;
constexpr size_t kReportedProcessesMax = 4096;
// A leader that no majority has confirmed within this many election timeouts reports without the confirmation.
constexpr int64_t kConfirmationTimeouts = 2;

// Returns the description of a request that changes something, or null if there is no such verb.
const char* DescribeVerb(AdminVerb verb) {
  switch (verb) {
    case AdminVerb::kCreate:
      return "create the group";
    case AdminVerb::kAddReplica:
      return "create a replica";
    case AdminVerb::kDelete:
      return "delete the replica";
    case AdminVerb::kDestroy:
      return "destroy the group";
    case AdminVerb::kReleaseId:
      return "release the id of the destroyed group";
    case AdminVerb::kJoin:
      return "add or promote a member";
    case AdminVerb::kMove:
      return "move a member";
    case AdminVerb::kLeave:
      return "remove a member";
    case AdminVerb::kForceRestart:
      return "force a restart";
    case AdminVerb::kBackup:
      return "take a backup";
    case AdminVerb::kRestore:
      return "restore a backup";
    default:
      return nullptr;
  }
}

bool IsBackupName(const std::string& name) {
  const auto is_allowed = [](char c) { return absl::ascii_isalnum(c) || c == '-' || c == '_' || c == '.'; };
  return !name.empty() && name.size() <= kBackupNameBytesMax && name[0] != '.' && std::ranges::all_of(name, is_allowed);
}

// Returns an error if `backup` is of another group or kind than `request` says. The backup of a single node names
// neither. RestoreGroup reports a backup that cannot be read.
absl::Status CheckOrigin(Files& backup, const AdminRequest& request) {
  const auto image = ImageReader::Open(backup, "backup");
  if (const GroupId source = image.ok() ? (*image)->header().group : 0; source != 0 && source != request.source) {
    return absl::FailedPreconditionError(
        absl::StrCat("the directory holds a backup of group ", source, ", not of group ", request.source));
  }
  const absl::StatusOr<std::string> kind = ReadWholeFile(backup, kBackupKindName, kKindBytesMax);
  if (!kind.ok()) return absl::IsNotFound(kind.status()) ? absl::OkStatus() : kind.status();
  if (*kind == request.kind) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("the backup is of the kind '", absl::CHexEscape(*kind), "': name that kind"));
}

// Calls `before_backup` or `after_backup`, unless it is null or does not apply to `request`.
absl::Status CallBackupHook(const decltype(AdminOptions::before_backup)& hook, const AdminRequest& request) {
  if (hook == nullptr || request.is_stale) return absl::OkStatus();
  return CatchExceptions("the program's function for backups", [&] { return hook(request.group, request.name); });
}

// Returns the first `count_max` of `numbers` that are above `after`.
std::vector<uint64_t> TakeAbove(const std::set<uint64_t>& numbers, uint64_t after, size_t count_max) {
  std::vector<uint64_t> taken;
  for (auto at = numbers.upper_bound(after); at != numbers.end() && taken.size() < count_max; ++at)
    taken.push_back(*at);
  return taken;
}

// Turns the errors that another attempt or another leader may not meet into Unavailable.
Answer AsRetryable(const Answer& answer) {
  const absl::Status& status = answer.status;
  const bool is_transient =
      (answer.reason != effect::Reason::kNone && answer.reason != effect::Reason::kInvalidChange) ||
      absl::IsUnknown(status) || absl::IsCancelled(status) || absl::IsAborted(status);
  return {.status = !status.ok() && is_transient ? absl::UnavailableError(status.message()) : status};
}

}  // namespace

AdminService::AdminService(Host host, AdminOptions options) : host_(std::move(host)), options_(std::move(options)) {
  if (!options_.administrators.empty()) host_.groups.SetAdministration(std::bind_front(&AdminService::Handle, this));
}

AdminService::~AdminService() { host_.groups.SetAdministration(nullptr); }

void AdminService::Handle(const std::string& client, std::string_view bytes, const AnswerDone& done) {
  if (!std::ranges::contains(options_.administrators, client)) {
    host_.log(
        absl::StrCat("refused an administrative call of '", absl::CHexEscape(client), "', who is no administrator"));
    return done(
        {absl::PermissionDeniedError(absl::StrCat("the certificate of '", client, "' is not an administrator's"))});
  }
  const absl::StatusOr<AdminRequest> request = DecodeAdminRequest(bytes);
  if (!request.ok()) return done({request.status()});
  if (request->process != kNoNode && request->process != host_.groups.options().id) {
    return done({absl::UnavailableError("another process has taken this address")});
  }
  const bool wants_report = request->verb == AdminVerb::kDescribe || request->verb == AdminVerb::kList;
  if (wants_report && request->source < kReportVersion) {
    return done({absl::FailedPreconditionError("this client is of a release before 0.4.0: upgrade it")});
  }
  if (request->verb == AdminVerb::kDescribe) return Describe(request->group, done);
  if (request->verb == AdminVerb::kList) return done(Reply(List(request->group)));
  if (request->verb == AdminVerb::kForget) {
    host_.log(absl::StrCat("the administrator '", client, "' asks to forget process ", request->replica.number));
    Forget(request->replica.number);
    return done({});
  }
  const char* const what = DescribeVerb(request->verb);
  if (what == nullptr) return done({absl::InvalidArgumentError("this release does not know the request")});
  host_.log(absl::StrCat("group ", request->group, ": the administrator '", client, "' asks to ", what));
  const auto log_refusal = lifetime_.Guard([this, what, group = request->group](const absl::Status& why) {
    host_.log(absl::StrCat("group ", group, ": the request to ", what, " has failed: ", why.message()));
  });
  Change(*request, [done, log_refusal](const Answer& answer) {
    if (!answer.ok()) log_refusal(answer.status);
    done(AsRetryable(answer));
  });
}

// ---- Changes -------------------------------------------------------------------------------------------

void AdminService::Change(const AdminRequest& request, const AnswerDone& done) {
  GroupSet& groups = host_.groups;
  const auto started = [done](const absl::StatusOr<NodeId>& id) { done({id.status()}); };
  const auto ended = [done](const absl::Status& status) { done({status}); };
  switch (request.verb) {
    case AdminVerb::kCreate: {
      std::vector<NodeId> founders;
      for (const auto& [process, address] : request.peers) {
        founders.push_back(process);
        if (process != groups.options().id) groups.transport().peers().SuggestAddress(process, address);
      }
      return groups.CreateGroup(request.group, request.kind, FoundersOn(founders), started);
    }
    case AdminVerb::kAddReplica:
      return groups.AddReplica(request.group, request.kind, started);
    case AdminVerb::kDelete:
      return Delete(request, done);
    case AdminVerb::kDestroy:
      return groups.DestroyGroup(request.group, ended);
    case AdminVerb::kReleaseId:
      return groups.ReleaseId(request.group, ended);
    case AdminVerb::kForceRestart:
      return groups.ForceRestart(request.group, started);
    case AdminVerb::kBackup:
    case AdminVerb::kRestore:
      return Copy(request, done);
    default:
      // The request rests on a view of the group that may be out of date, so the client must look again after any
      // error.
      return ChangeMembers(request, [done](const Answer& answer) {
        done({answer.status.ok() ? answer.status : absl::UnavailableError(answer.status.message())});
      });
  }
}

void AdminService::ChangeMembers(const AdminRequest& request, const AnswerDone& done) {
  Group* const group = host_.groups.Find(request.group);
  if (group == nullptr) return done({host_.groups.CheckRunning(request.group)});
  const Configuration& members = group->state().configuration();
  if (request.verb == AdminVerb::kLeave) {
    if (members.IsVoter(request.replica) && members.voters.size() <= request.voters) {
      return done({absl::FailedPreconditionError(absl::StrCat("fewer than ", request.voters, " voters would remain"))});
    }
    return group->Remove(request.replica, done);
  }
  if (request.peers.size() != 1) return done({absl::InvalidArgumentError("the request must name one new replica")});
  const auto& [replica, address] = request.peers.front();
  if (request.verb == AdminVerb::kMove) {
    return host_.placement().MoveReplica({request.group, request.replica, replica, address, request.voters}, done);
  }
  members.learners.contains(replica) ? group->Promote(replica, done) : group->AddMember(replica, address, done);
}

void AdminService::Delete(const AdminRequest& request, const AnswerDone& done) {
  GroupSet& groups = host_.groups;
  if (groups.log().Find(request.group).replica != request.replica) return done({});
  if (request.voters == 1 && groups.status(request.group).has_value() && !ReportOn(request.group).is_empty())
    return done({absl::UnavailableError("the replica is no longer empty")});
  groups.RemoveReplica(request.group, Removal::kForced, [done](const absl::Status& status) { done({status}); });
}

void AdminService::Forget(uint32_t number) {
  host_.groups.inventory().Refresh();  // A repeated call must still find the number known.
  MultiTransport& transport = host_.groups.transport();
  for (const auto& [process, traffic] : transport.peers().traffic()) {
    if (process.number == number) transport.Forget(process);
  }
}

void AdminService::RunAside(std::function<void()> work, std::function<void()> done) const {
  if (host_.run_aside != nullptr) return host_.run_aside(std::move(work), std::move(done));
  work();
  done();
}

void AdminService::Copy(const AdminRequest& request, const AnswerDone& done) {
  if (options_.backup_directory.empty()) {
    return done(
        {absl::FailedPreconditionError("this process has no directory for backups: set `admin.backup_directory`")});
  }
  if (!IsBackupName(request.name)) {
    return done({absl::InvalidArgumentError(
        "the name of a backup has 1 to 100 letters, digits, '-', '_' and '.', and does not begin with '.'")});
  }
  const bool writes = request.verb == AdminVerb::kBackup;
  const std::string path =
      absl::StrCat(options_.backup_directory, "/", request.name, "/", writes ? request.group : request.source);
  // Backups belong on other storage, which may hang while this process's own disks work.
  const auto place = std::make_shared<absl::StatusOr<BackupPlace>>();
  const auto checked = std::make_shared<absl::Status>();
  auto open = [=, open_backup = host_.open_backup, before = options_.before_backup] {
    *place = open_backup(path, writes);
    if (place->ok()) *checked = writes ? CallBackupHook(before, request) : CheckOrigin(*(*place)->files, request);
  };
  RunAside(std::move(open), lifetime_.Guard([=, this] {
    if (!place->ok()) return done({place->status()});
    if (checked->ok()) return CopyAt(**place, request, done);
    (*place)->close({*checked});
    done({*checked});
  }));
}

void AdminService::CopyAt(const BackupPlace& place, const AdminRequest& request, const AnswerDone& done) {
  const auto conclude = lifetime_.Guard([this, request, done] {
    const auto status = std::make_shared<absl::Status>();
    RunAside([status, request, after = options_.after_backup] { *status = CallBackupHook(after, request); },
             lifetime_.Guard([status, done] { done({*status}); }));
  });
  const auto finish = [close = place.close, verb = request.verb, conclude, done](const Answer& answer) {
    close(answer);
    answer.ok() && verb == AdminVerb::kBackup ? conclude() : done(answer);
  };
  const ReadLevel level = request.is_stale ? ReadLevel::kStale : ReadLevel::kLinearizable;
  if (request.verb == AdminVerb::kBackup) return host_.groups.Backup(request.group, *place.files, level, finish);
  const auto restored = [finish](const absl::StatusOr<NodeId>& id) { finish({id.status()}); };
  if (request.voters == 1) return host_.groups.RestoreLostGroup(request.group, request.kind, *place.files, restored);
  host_.groups.RestoreGroup(request.group, request.kind, *place.files, restored);
}

// ---- Reports -------------------------------------------------------------------------------------------

ProcessReport AdminService::List(GroupId after) const {
  ProcessReport page;
  for (const GroupId id : host_.groups.groups()) {
    if (id <= after || page.replicas.size() == kReplicasPerPage) continue;
    ReplicaReport& replica = page.replicas.emplace_back(ReportOn(id));
    replica.lost_keys.clear();
    replica.metrics.clear();
  }
  Inventory& inventory = host_.groups.inventory();
  if (after == 0) inventory.Refresh();
  std::ranges::set_union(TakeAbove(inventory.Find(Inventory::Fact::kGroup), after, kReplicasPerPage),
                         TakeAbove(options_.needed_groups, after, kReplicasPerPage),
                         std::back_inserter(page.known_groups));
  page.known_groups.resize(std::min(page.known_groups.size(), kReplicasPerPage));
  for (const GroupId id : page.known_groups) {
    if (inventory.IsDestroyed(id)) page.destroyed_groups.push_back(id);
  }
  page.known_processes = TakeAbove(inventory.Find(Inventory::Fact::kProcess), 0, kReportedProcessesMax);
  return page;
}

void AdminService::Describe(GroupId id, const AnswerDone& done) {
  const auto pending = std::make_shared<AnswerDone>(done);
  const auto answer = lifetime_.Guard([this, id, pending](bool has_majority) {
    if (*pending == nullptr) return;
    const LoggedGroup::State logged = host_.groups.log().Find(id).state;
    ProcessReport report{.has_destroyed = logged == LoggedGroup::State::kDestroyed,
                         .has_removed = logged == LoggedGroup::State::kRemoved};
    if (host_.groups.inventory().Find(Inventory::Fact::kGroup).contains(id)) report.known_groups = {id};
    if (host_.groups.status(id).has_value()) {
      ReplicaReport& replica = report.replicas.emplace_back(ReportOn(id));
      if (has_majority && replica.leads) {
        const State& state = host_.groups.Find(id)->state();
        replica.is_confirmed = replica.configuration_index <= state.commit_index && !state.configuration().joint();
      }
    }
    std::exchange(*pending, nullptr)(Reply(std::move(report)));
  });
  Group* const group = host_.groups.Find(id);
  if (group == nullptr || group->state().role != Role::kLeader) return answer(false);
  host_.scheduler.RunAfter(kConfirmationTimeouts * group->options().driver.election_timeout_micros,
                           [answer] { answer(false); });
  if (!group->AwaitCurrentState([answer](const Answer& read) { answer(read.status.ok()); }).ok()) answer(false);
}

ReplicaReport AdminService::ReportOn(GroupId id) const {
  ReplicaStatus status = *host_.groups.status(id);
  const NodeStatus& node = status.node;
  const Configuration& members = node.configuration.configuration;
  const bool is_working = status.phase == ReplicaPhase::kRunning && node.stopped.ok() && node.removed.ok();
  ReplicaReport report{
      .group = id,
      .id = status.id,
      .kind = status.kind,
      .trouble = std::string(status.health().message().substr(0, kTroubleBytesMax)),
      .is_working = is_working,
      .is_changing = status.phase == ReplicaPhase::kCreating || status.phase == ReplicaPhase::kRemoving,
      .leads = is_working && node.role == Role::kLeader,
      .is_moving = host_.placement().IsMoving(id),
      .was_forced = status.was_forced,
      .has_addresses = !members.addresses.empty(),
      .term = node.term,
      .last_index = node.last_index,
      .applied_index = node.applied_index,
      .configuration_index = node.configuration.index,
      .copied_bytes = status.machine.copied_bytes,
      .lost_keys = std::move(status.machine.lost_keys),
      .needed_bytes = status.machine.needed_bytes};
  for (const NodeId member : members.Members())
    (members.IsVoter(member) ? report.voters : report.learners).push_back(member);
  if (members.joint()) {
    report.incoming_voters.assign(members.voters.begin(), members.voters.end());
    report.outgoing_voters.assign(members.outgoing_voters.begin(), members.outgoing_voters.end());
  }
  if (const auto descriptor = ReadDescriptor(host_.groups.log(), id); descriptor.ok()) {
    report.identity = ReadGroupIdentity(host_.groups.log(), id);
    report.is_restoring = descriptor->is_restoring;
    report.is_founding = !descriptor->founding.formed;
  }
  for (const MachineReport::Metric& metric : status.machine.metrics)
    report.metrics.emplace_back(metric.name, metric.value);
  if (const Group* const group = host_.groups.Find(id)) {
    const State& state = group->state();
    report.last_term = state.log.TermAt(node.last_index).value_or(0);
    if (state.incoming.has_value()) report.copied_bytes += state.incoming->next_offset;
  }
  return report;
}

Answer AdminService::Reply(ProcessReport report) const {
  report.free_bytes = host_.groups.free_data_bytes();
  report.id = host_.groups.options().id;
  report.peer_address = host_.groups.announced_address();
  return {.reply = EncodeProcessReport(std::move(report))};
}

}  // namespace lockstep::runtime
