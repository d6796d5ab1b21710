#include "server/etcd/service/cluster_versions.h"

#include <algorithm>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "kvsm/api/maintenance.pb.h"
#include "kvsm/cluster_version.h"
#include "runtime/payload.h"
#include "server/etcd/service/errors.h"
#include "server/etcd/service/member_id.h"

namespace lockstep::server {
namespace {

using etcdserverpb::DowngradeRequest;
using kvsm::Error;

// The leader checks its peers' versions this many times per ServiceOptions::poll_micros. A request that waits for a
// cluster version polls at the same rate.
constexpr int64_t kVersionPolls = 20;

constexpr uint32_t kDowngradeVersionMin = 5;

RpcStatus VersionTooLow(uint32_t needed, uint32_t current) {
  return {RpcCode::kFailedPrecondition,
          absl::StrCat("lockstep: this request needs cluster version ", needed, ", but the cluster is at version ",
                       current, ": upgrade and start every member, or remove those that are gone")};
}

// Returns the lowest cluster version that a peer must support to apply the snapshot in `envelope`, or its entries
// after `index`. The sender's state, which is at least as new as its snapshot, has `state_version`.
uint32_t VersionNeededFor(const runtime::Envelope& envelope, uint32_t state_version, Index index) {
  const auto* const append = std::get_if<AppendEntries>(&envelope.message.body);
  if (append == nullptr) return state_version;
  uint32_t needed = kvsm::kClusterVersionFirst;
  auto payload = envelope.payloads.rbegin();
  for (Index at = append->last_index(); at > std::max(index, append->previous.index); --at) {
    if (append->entries[at - append->previous.index - 1].kind != EntryKind::kCommand) continue;
    LOCKSTEP_CHECK(payload != envelope.payloads.rend());
    const auto command = kvsm::DecodeCommand((payload++)->bytes.view());
    if (!command.has_value()) continue;
    needed = std::max(needed, kvsm::RequiredVersion(command->kind));
    kvsm::proto::SetClusterVersion set;
    if (command->kind == kvsm::CommandKind::kSetClusterVersion && set.ParseFromString(std::string(command->body))) {
      needed = std::max(needed, set.version());
    }
  }
  return needed;
}

// Returns the version to which a leader raises its cluster.
uint32_t WantedVersion(const ServiceOptions& options) {
  return std::min(options.cluster_version_max,
                  options.learners_max > 1 ? kvsm::kClusterVersionLearners : kvsm::kClusterVersionDefault);
}

// Reports the downgrade to `version` once a snapshot includes the log up to `index`. Until then, a program that
// supports only that version would replay the entry that raised the version, and stop at it.
void ReportDowngradeAfterSnapshot(ServiceContext& context, runtime::Timer& timer, uint32_t version, Index index) {
  if (context.consensus->state().snapshot.last_included.index >= index) {
    return context.observer.OnClusterVersion(version, /*is_downgraded=*/true);
  }
  timer.Set(context.options.poll_micros(),
            [&context, &timer, version, index] { ReportDowngradeAfterSnapshot(context, timer, version, index); });
  context.consensus->ReclaimLogSpace();
}

}  // namespace

ClusterVersions::ClusterVersions(ServiceContext& context)
    : context_(context), announce_(context.scheduler), raise_(context.scheduler) {
  // The leader rejects a forwarded command that requires a higher cluster version than the current one, because the
  // follower's view of the version may be out of date.
  context_.submitter.SetForwardedCheck([this](kvsm::CommandKind kind) {
    const uint32_t needed = kvsm::RequiredVersion(kind);
    const uint32_t current = context_.keys().cluster_version();
    return needed <= current || kind == kvsm::CommandKind::kSetClusterVersion ? RpcStatus()
                                                                              : VersionTooLow(needed, current);
  });
}

void ClusterVersions::Register(ServiceMethods& methods) {
  methods.Add(std::string(kDowngradeMethod),
              ServiceUnary([this](std::string_view bytes, std::shared_ptr<ServiceCall> call) {
                context_.submitter.CallLeader(context_.access.Of(*call), std::string(kDowngradeMethod), bytes,
                                              [this, call](const RpcStatus& status, std::string_view response) {
                                                if (!status.ok()) return call->Finish(status);
                                                call->Reply(0, response);
                                              });
              }));
}

// A member refuses peers only by the entries that it has applied, and only once it has caught up. Of all other entries,
// it sends no peer one that the peer would skip.
void ClusterVersions::Attach() {
  context_.channel->FilterMessages([this](const runtime::Envelope& envelope) {
    if (envelope.payloads.empty()) return true;
    const uint32_t current = context_.keys().cluster_version();
    const bool is_enforced = required_ == current;
    const uint32_t supported =
        context_.channel->VersionOf(envelope.message.dest).value_or(std::max(required_, kvsm::kClusterVersionFirst));
    return supported >= kvsm::kClusterVersionMax ||
           supported >=
               VersionNeededFor(envelope, current, is_enforced ? context_.consensus->state().applied_index : 0);
  });
}

void ClusterVersions::Update() {
  if (ShouldRaise() && !raise_.is_set()) raise_.Set(0, [this] { TryToRaise(); });
  // A member that is still replaying its log may reach a cluster version that a later entry lowers again. It must not
  // yet refuse peers below that version, because it may have to receive that entry from one of them.
  if (!context_.reads.caught_up()) return;
  const std::pair<uint32_t, bool> current(context_.keys().cluster_version(), context_.keys().is_downgraded());
  if (std::exchange(announced_, current) == current) return;
  announce_.Set(0, [this] {
    required_ = announced_.first;
    context_.channel->RequireVersion(required_);
    if (announced_.second) {
      return ReportDowngradeAfterSnapshot(context_, announce_, announced_.first,
                                          context_.consensus->state().apply_index);
    }
    context_.observer.OnClusterVersion(announced_.first, /*is_downgraded=*/false);
  });
}

void ClusterVersions::Require(uint32_t version, const std::shared_ptr<ServiceCall>& call, std::function<void()> then) {
  AwaitVersion(version, context_.clock.ReadMonotonic().micros + context_.TimeoutMicros() * 2, call, std::move(then));
}

void ClusterVersions::AwaitVersion(uint32_t version, int64_t deadline_micros, std::shared_ptr<ServiceCall> call,
                                   std::function<void()> then) {
  if (context_.keys().cluster_version() >= version) return then();
  context_.reads.Await([=, this](const RpcStatus& status) {
    if (call->ended()) return;
    if (!status.ok()) return call->Finish(status);
    const uint32_t current = context_.keys().cluster_version();
    if (current >= version) return then();
    // A leader election may have used up the time allowed for the cluster version to rise, so this function runs one
    // more time after the deadline, with `deadline_micros` set to 0. If the version is still too low then, the call
    // fails.
    if (deadline_micros == 0) return call->Finish(VersionTooLow(version, current));
    const bool is_late = context_.clock.ReadMonotonic().micros >= deadline_micros;
    context_.scheduler.RunAfter(context_.options.poll_micros() / (is_late ? 2 : kVersionPolls),
                                [=, this] { AwaitVersion(version, is_late ? 0 : deadline_micros, call, then); });
  });
}

// ---- The leader.

bool ClusterVersions::ShouldRaise() const {
  const uint32_t wanted = WantedVersion(context_.options);
  return context_.keys().cluster_version() < wanted && wanted >= kvsm::kClusterVersionChecks &&
         !context_.keys().is_downgraded() && context_.leads();
}

void ClusterVersions::TryToRaise() {
  if (!ShouldRaise()) return;
  raise_.Set(context_.options.poll_micros() / kVersionPolls, [this] { TryToRaise(); });
  uint32_t version = WantedVersion(context_.options);
  // Members of different releases that all know znodes must be able to use them.
  while (version > kvsm::kClusterVersionZnodes && FindMemberBelow(version).has_value()) --version;
  if (version <= context_.keys().cluster_version()) return;
  if (is_proposing_ || !context_.duties.has_begun() || FindMemberBelow(version).has_value()) return;
  is_proposing_ = true;
  Propose(version, /*is_downgraded=*/false, std::nullopt,
          [this](const RpcStatus&, const kvsm::Reply&) { is_proposing_ = false; });
}

std::optional<NodeId> ClusterVersions::FindMemberBelow(uint32_t version) const {
  const auto is_below = [&](NodeId member) {
    return member != context_.options.self && context_.channel->VersionOf(member).value_or(0) < version;
  };
  for (const NodeId member : context_.consensus->state().configuration().Members()) {
    if (is_below(member)) return member;
  }
  // Check etcd's member list too, because a new member appears there before it appears in the Raft configuration.
  for (const auto& [id, member] : context_.keys().members().all()) {
    if (is_below(NodeOf(id))) return NodeOf(id);
  }
  return std::nullopt;
}

void ClusterVersions::Propose(uint32_t version, bool is_downgraded, const std::optional<CommandTag>& tag,
                              Submitter::Done done) {
  kvsm::proto::SetClusterVersion command;
  command.set_version(version);
  command.set_is_downgraded(is_downgraded);
  context_.submitter.SubmitAsLeader(context_.consensus->state().current_term, tag,
                                    kvsm::CommandKind::kSetClusterVersion, command.SerializeAsString(),
                                    std::move(done));
}

std::string ClusterVersions::DowngradeResult() const {
  etcdserverpb::DowngradeResponse response;
  response.set_version(absl::StrCat(context_.keys().cluster_version()));
  return response.SerializeAsString();
}

void ClusterVersions::Downgrade(const kvsm::Asker& asker, std::string_view bytes, Submitter::CallDone done) {
  const auto refuse = [&done](Error error) { done(StatusOf(error), ""); };
  DowngradeRequest request;
  if (!request.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())) ||
      !DowngradeRequest::DowngradeAction_IsValid(request.action())) {
    return done({RpcCode::kInvalidArgument, "lockstep: the action must be VALIDATE, ENABLE or CANCEL"}, "");
  }
  if (!context_.duties.has_begun()) return refuse(Error::kLeaderChanged);
  const kvsm::Machine& keys = context_.keys();
  if (const Error denied = keys.auth().IsRoot(asker); denied != Error::kNone) return refuse(denied);

  const bool cancels = request.action() == DowngradeRequest::CANCEL;
  uint32_t target = WantedVersion(context_.options);
  if (cancels) {
    if (!keys.is_downgraded()) return refuse(Error::kNoInflightDowngrade);
  } else if (keys.znodes() != nullptr) {
    return done({RpcCode::kFailedPrecondition,
                 absl::StrCat("lockstep: the cluster holds ZooKeeper data, which needs cluster version ",
                              keys.cluster_version(), ", so it cannot be downgraded")},
                "");
  } else {
    if (!absl::SimpleAtoi(request.version(), &target) || target < kDowngradeVersionMin) {
      return done(Explained(Error::kInvalidDowngradeTargetVersion,
                            absl::StrCat("lockstep takes its own cluster versions, not etcd's: give a whole number of "
                                         "at least ",
                                         kDowngradeVersionMin, " that is below the current ", keys.cluster_version(),
                                         ". A rollback to release 0.4.0 needs no downgrade")),
                  "");
    }
    if (target >= keys.cluster_version()) {
      return refuse(keys.is_downgraded() ? Error::kDowngradeInProcess : Error::kInvalidDowngradeTargetVersion);
    }
  }
  // A downgrade requires all members to be connected. A member that was offline during the downgrade would keep
  // refusing connections from its downgraded peers, and so could never learn of the downgrade.
  if (const std::optional<NodeId> member = FindMemberBelow(target); member.has_value()) {
    return done({RpcCode::kFailedPrecondition,
                 absl::StrCat("lockstep: member ", HexId(*member), " is not connected or lacks cluster version ",
                              target, ": start it with this release, or remove it")},
                "");
  }
  etcdserverpb::DowngradeResponse response;
  response.set_version(absl::StrCat(request.action() == DowngradeRequest::VALIDATE ? keys.cluster_version() : target));
  if (request.action() == DowngradeRequest::VALIDATE) return done({}, response.SerializeAsString());
  Propose(target, /*is_downgraded=*/!cancels, CommandTag::Of(bytes),
          [done = std::move(done), response](const RpcStatus& status, const kvsm::Reply&) {
            done(status, response.SerializeAsString());
          });
}

}  // namespace lockstep::server
