#include "server/etcd/service/maintenance_service.h"

#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "kvsm/api/maintenance.pb.h"
#include "server/etcd/service/composed_response.h"
#include "server/etcd/service/member_id.h"
#include "server/etcd/service/snapshot_stream.h"

namespace lockstep::server {
namespace {

using kvsm::CommandKind;
using kvsm::Error;

constexpr int64_t kDefragmentMicros = 10'000;  // Between two looks.

// Has the log trimmed, and returns the result of the snapshot that this needs. A snapshot that is under way may be too
// old. A leader that keeps its log for a follower takes none, which is no error.
kvsm::Storage::Poll TrimLog(ServiceContext& context) {
  const bool was_busy = !context.observer.SnapshotResult().has_value();
  context.consensus->ReclaimLogSpace();
  return [&context, must_repeat = was_busy,
          index = context.consensus->state().applied_index]() mutable -> std::optional<absl::Status> {
    if (context.consensus->state().snapshot.last_included.index >= index) return absl::OkStatus();
    if (context.observer.SnapshotResult().has_value() && std::exchange(must_repeat, false))
      context.consensus->ReclaimLogSpace();
    return context.observer.SnapshotResult();
  };
}

void ReplyWhenDefragmented(ServiceContext& context, kvsm::Storage::Poll poll, std::shared_ptr<ServiceCall> call) {
  if (call->ended()) return;
  const std::optional<absl::Status> result = poll();
  if (!result.has_value()) {
    context.scheduler.RunAfter(kDefragmentMicros, [&context, poll = std::move(poll), call = std::move(call)] {
      ReplyWhenDefragmented(context, poll, call);
    });
  } else if (result->ok()) {
    call->Reply(context.keys().revision());
  } else {
    call->Finish({absl::IsResourceExhausted(*result) ? RpcCode::kResourceExhausted : RpcCode::kInternal,
                  absl::StrCat("etcdserver: defragmentation failed: ", std::string(result->message()))});
  }
}

void ComposeStatus(const ServiceContext& context, Draft& draft) {
  constexpr int kErrors = etcdserverpb::StatusResponse::kErrorsFieldNumber;
  const State& state = context.consensus->state();
  const kvsm::Machine& keys = context.keys();
  etcdserverpb::StatusResponse response;
  response.set_version(context.options.version);
  response.set_dbsize(context.machine.stored_bytes());
  response.set_dbsizeinuse(context.machine.used_bytes());
  response.set_dbsizequota(context.quota.limit());
  response.set_storageversion(MinorVersionOf(context.options.version));
  response.mutable_downgradeinfo()->set_enabled(keys.is_downgraded());
  if (keys.is_downgraded()) response.mutable_downgradeinfo()->set_targetversion(absl::StrCat(keys.cluster_version()));
  response.set_leader(MemberOf(state.leader));
  response.set_raftindex(state.commit_index);
  response.set_raftterm(state.current_term);
  response.set_raftappliedindex(state.applied_index);
  response.set_islearner(state.configuration().learners.contains(state.id));
  draft.Append(response);
  if (state.leader == kNoNode) draft.AppendField(kErrors, kvsm::InfoOf(Error::kNoLeader).text);
  for (const std::string& problem : context.observer.Problems()) draft.AppendField(kErrors, problem);
  for (const auto& [member, type] : keys.alarms()) {
    draft.AppendField(kErrors, absl::StrCat("memberID:", member, " alarm:", etcdserverpb::AlarmType_Name(type), " "));
  }
}

}  // namespace

void MaintenanceService::Status(std::string_view, Call call) {
  if (context_.consensus == nullptr) return Refuse(*call, Error::kStopped);
  ReplyWith(context_, call, [this](Draft& draft) { ComposeStatus(context_, draft); });
}

void MaintenanceService::Alarm(std::string_view bytes, Call call) {
  etcdserverpb::AlarmRequest request;
  if (!ParseRequest(bytes, request, *call)) return;
  if (request.action() == etcdserverpb::AlarmRequest::ACTIVATE && !context_.quota.AdmitsMetadata(call, 0)) return;
  context_.submitter.Submit(context_.access.Of(*call), CommandKind::kAlarm, bytes,
                            [this, call](const RpcStatus& status, const kvsm::Reply& reply) {
                              if (!status.ok()) return call->Finish(status);
                              context_.ReplyWithResult(*call, reply.revision, reply.body);
                            });
}

// Waits for garbage collection, then has the log trimmed and the storage engine's files rewritten.
void MaintenanceService::Defragment(std::string_view, Call call) {
  if (call->ended()) return;
  call->OnExecute();
  context_.machine.state()->EndCollectionDelay();
  // It waits for the collector, which goes at its own pace.
  if (context_.turns.FromCache([this] { return context_.machine.state()->Collect(1); })) {
    context_.collection.WakeUp();
    context_.scheduler.RunAfter(kDefragmentMicros, [this, call = std::move(call)] { Defragment({}, call); });
    return;
  }
  if (context_.consensus == nullptr) return Refuse(*call, Error::kStopped);
  kvsm::Storage::Poll poll = TrimLog(context_);
  // The files of a persistent engine are its snapshot, so their rewrite has the result.
  if (context_.machine.storage().is_persistent()) poll = context_.machine.storage().Defragment();
  ReplyWhenDefragmented(context_, std::move(poll), std::move(call));
}

// ---- Hashes.

void MaintenanceService::SumUp(const Call& call, kvsm::Revision last,
                               std::function<void(uint32_t, kvsm::Revision)> done) {
  auto step = [reader = std::make_shared<kvsm::VersionReader>(context_.machine.state(), last),
               &work = context_.machine.state()->work(), hash = kvsm::VersionHash(),
               done = std::move(done)](const kvsm::Slice& slice, Draft&) mutable {
    const bool more = reader->Read([&](const kvsm::VersionView& version, bool is_base) {
      hash.Add(version, is_base);
      work.Spend(1);
      work.SpendBytes(version.value.size());
      return !slice.is_over();
    });
    if (!more) done(hash.value(), reader->compact_revision());
    return more;
  };
  context_.responses.Build({.keys = context_.machine.state(), .call = call, .step = std::move(step)});
}

void MaintenanceService::Hash(std::string_view, Call call) {
  const kvsm::Revision last = context_.keys().revision();
  SumUp(call, last, [this, call, last](uint32_t hash, kvsm::Revision) {
    etcdserverpb::HashResponse response;
    response.set_hash(hash);
    call->Reply(last, response);
  });
}

void MaintenanceService::HashKv(std::string_view bytes, Call call) {
  etcdserverpb::HashKVRequest request;
  if (!ParseRequest(bytes, request, *call)) return;
  const kvsm::Machine& keys = context_.keys();
  const kvsm::Revision now = keys.revision();
  const kvsm::Revision last = request.revision() <= 0 ? now : request.revision();
  if (last > now) return Refuse(*call, Error::kFutureRev);
  if (last < keys.compact_revision()) return Refuse(*call, Error::kCompacted);
  SumUp(call, last, [this, call, last, now](uint32_t hash, kvsm::Revision compact_revision) {
    etcdserverpb::HashKVResponse response;
    response.set_hash(hash);
    response.set_compact_revision(compact_revision);
    response.set_hash_revision(last);
    call->Reply(now, response);
  });
}

// ---- Leadership.

void MaintenanceService::MoveLeader(std::string_view bytes, Call call) {
  etcdserverpb::MoveLeaderRequest request;
  if (!ParseRequest(bytes, request, *call)) return;
  if (!context_.leads()) return Refuse(*call, Error::kNotLeader);
  const NodeId target = NodeOf(request.targetid());
  const State& state = context_.consensus->state();
  if (!state.configuration().voters.contains(target)) return Refuse(*call, Error::kBadLeaderTransferee);
  if (target == state.id) return call->Reply(0);
  const auto asked = context_.consensus->TransferLeadership(target, [this, call](const runtime::Answer& answer) {
    if (answer.status.ok()) return call->Reply(0);
    const bool bad = answer.reason == effect::Reason::kInvalidTarget;
    Refuse(*call, bad ? Error::kBadLeaderTransferee : Error::kTimeout);
  });
  if (!asked.ok()) call->Finish(Overloaded("the leader cannot take more requests"));
}

void MaintenanceService::Register(ServiceMethods& methods) {
  const auto add = [&](const char* name, void (MaintenanceService::*method)(std::string_view, Call)) {
    methods.Add(
        std::string("/etcdserverpb.Maintenance/") + name,
        ServiceUnary([this, method](std::string_view bytes, Call call) { (this->*method)(bytes, std::move(call)); }));
  };
  add("Status", &MaintenanceService::Status);
  add("Alarm", &MaintenanceService::Alarm);
  add("Defragment", &MaintenanceService::Defragment);
  add("Hash", &MaintenanceService::Hash);
  add("HashKV", &MaintenanceService::HashKv);
  add("MoveLeader", &MaintenanceService::MoveLeader);
  methods.Add("/etcdserverpb.Maintenance/Snapshot", ServiceBegin([this](Call call) -> std::unique_ptr<RpcStream> {
                return BeginSnapshotStream(context_, leaderless_, std::move(call));
              }));
}

}  // namespace lockstep::server
