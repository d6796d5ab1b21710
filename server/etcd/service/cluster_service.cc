#include "server/etcd/service/cluster_service.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "runtime/group/promotion.h"
#include "server/common/url.h"
#include "server/etcd/service/composed_response.h"
#include "server/etcd/service/member_id.h"

namespace lockstep::server {
namespace {

using etcdserverpb::Member;
using kvsm::CommandKind;
using kvsm::Error;
using kvsm::proto::ChangeMember;

constexpr int64_t kPublishMicros = 500'000;
constexpr int64_t kReconcileMicros = 50'000;
constexpr int64_t kHearingMicros = 10'000;

template <typename Urls>
bool ArePeerUrls(const Urls& urls) {
  return !urls.empty() && std::all_of(urls.begin(), urls.end(), [](const std::string& url) { return IsPeerUrl(url); });
}

template <typename Response>
std::string WithMembers(const kvsm::proto::ChangeMemberReply& reply, Response response = {}) {
  *response.mutable_members() = reply.members();
  return response.SerializeAsString();
}

}  // namespace

ClusterService::ClusterService(ServiceContext& context)
    : context_(context), publish_(context.scheduler), reconcile_(context.scheduler), hearing_(context.scheduler) {}

// A change is made where the leader is, whichever node it comes to.
void ClusterService::Register(ServiceMethods& methods) {
  for (const char* const name : {"MemberAdd", "MemberRemove", "MemberUpdate", "MemberPromote"}) {
    const std::string method = std::string("/etcdserverpb.Cluster/") + name;
    methods.Add(method, ServiceUnary([this, method](std::string_view bytes, Call call) {
                  context_.submitter.CallLeader(context_.access.Of(*call), method, bytes,
                                                [this, call](const RpcStatus& status, std::string_view response) {
                                                  if (!status.ok()) return call->Finish(status);
                                                  context_.ReplyWithResult(*call, 0, response);
                                                });
                }));
  }
  methods.Add("/etcdserverpb.Cluster/MemberList",
              ServiceUnary([this](std::string_view bytes, Call call) { List(bytes, std::move(call)); }));
}

void ClusterService::Run(Term term, const kvsm::Asker& asker, std::string_view method, std::string_view bytes,
                         Done done) {
  const kvsm::Auth& auth = context_.keys().auth();
  if (!LeadsIn(term)) return done(StatusOf(Error::kLeaderChanged), "");
  // The users and the table of members are current only once everything before this node's term is applied.
  if (!context_.duties.has_begun()) {
    context_.scheduler.RunAfter(kHearingMicros, [=, this, method = std::string(method), bytes = std::string(bytes)] {
      Run(term, asker, method, bytes, done);
    });
    return;
  }
  if (const Error denied = auth.IsRoot(asker); denied != Error::kNone) return done(StatusOf(denied), "");
  queue_.push_back({term, CommandTag::Of(bytes), std::string(method), std::string(bytes), std::move(done)});
  if (queue_.size() == 1) BeginNext();
}

void ClusterService::BeginNext() {
  const std::string method = queue_.front().method;
  const std::string request = std::move(queue_.front().request);
  Begin(method, request, [this](const RpcStatus& status, std::string_view response) {
    const Done done = std::move(queue_.front().done);
    queue_.pop_front();
    done(status, response);
    // Not within the call: there may be many that are refused.
    if (!queue_.empty()) context_.scheduler.RunAfter(0, [this] { BeginNext(); });
  });
}

void ClusterService::Begin(std::string_view method, const std::string& bytes, Done done) {
  if (!LeadsIn(queue_.front().term)) return done(StatusOf(Error::kLeaderChanged), "");
  const std::string_view name = method.substr(method.rfind('/') + 1);
  etcdserverpb::MemberAddRequest add;
  etcdserverpb::MemberRemoveRequest remove;
  etcdserverpb::MemberUpdateRequest update;
  etcdserverpb::MemberPromoteRequest promote;
  if (name == "MemberAdd" && add.ParseFromString(bytes)) return Add(add, std::move(done));
  if (name == "MemberRemove" && remove.ParseFromString(bytes)) return Remove(remove, std::move(done));
  if (name == "MemberUpdate" && update.ParseFromString(bytes)) return Update(update, std::move(done));
  if (name == "MemberPromote" && promote.ParseFromString(bytes)) return Promote(promote, std::move(done));
  done({RpcCode::kInternal, "grpc: the request cannot be read"}, "");
}

void ClusterService::List(std::string_view bytes, Call call) {
  etcdserverpb::MemberListRequest request;
  if (!ParseRequest(bytes, request, *call)) return;
  const auto answer = [this, call] {
    const Compose compose = [this](Draft& draft) {
      for (const auto& [id, member] : context_.keys().members().all()) {
        draft.AppendField(etcdserverpb::MemberListResponse::kMembersFieldNumber, member);
      }
    };
    ReplyWith(context_, call, compose, /*has_revision=*/false);
  };
  if (!request.linearizable()) return answer();
  context_.reads.Await([call, answer](const RpcStatus& status) {
    if (!status.ok()) return call->Finish(status);
    answer();
  });
}

// ---- The table, and the configuration behind it.

void ClusterService::ChangeTable(ChangeMember::Action action, const Member& member, Done done) {
  ChangeMember change;
  change.set_action(action);
  *change.mutable_member() = member;
  const bool allows_learners = action == ChangeMember::ADD && context_.options.learners_max > 1;
  if (allows_learners) change.set_learners_max(context_.options.learners_max);
  const bool lacks_version = allows_learners && context_.keys().cluster_version() < kvsm::kClusterVersionLearners;
  context_.submitter.SubmitAsLeader(
      queue_.front().term, queue_.front().tag, CommandKind::kChangeMember, change.SerializeAsString(),
      [=, this, done = std::move(done)](const RpcStatus& status, const kvsm::Reply& reply) {
        if (lacks_version && status.text == StatusOf(Error::kTooManyLearners).text) {
          return done(Explained(Error::kTooManyLearners,
                                "--max-learners needs cluster version 6: upgrade and start every member or remove "
                                "those that are gone, and cancel a downgrade"),
                      "");
        }
        if (!status.ok()) return done(status, "");
        Finish(queue_.front().method, reply, done);
      });
}

void ClusterService::Finish(std::string_view method, const kvsm::Reply& reply, Done done) {
  kvsm::proto::ChangeMemberReply told;
  told.ParseFromArray(reply.body.data(), static_cast<int>(reply.body.size()));
  const uint64_t member = told.member().id();
  if (method.ends_with("MemberUpdate")) return done({}, WithMembers<etcdserverpb::MemberUpdateResponse>(told));
  if (method.ends_with("MemberRemove")) {
    return Await(member, ChangeKind::kRemove, WithMembers<etcdserverpb::MemberRemoveResponse>(told), done);
  }
  if (method.ends_with("MemberPromote")) {
    return Await(member, ChangeKind::kAddVoter, WithMembers<etcdserverpb::MemberPromoteResponse>(told), done);
  }
  etcdserverpb::MemberAddResponse added;
  *added.mutable_member() = told.member();
  // Of two voters both are needed: nothing is decided until the new one has started, and whoever is to start it waits
  // for this answer.
  const bool is_needed = !told.member().islearner() && context_.consensus->state().configuration().voters.size() == 1;
  if (is_needed) return done({}, WithMembers(told, added));
  Await(member, told.member().islearner() ? ChangeKind::kAddLearner : ChangeKind::kAddVoter, WithMembers(told, added),
        done);
}

void ClusterService::Await(uint64_t member, ChangeKind change, std::string response, Done done) {
  const int64_t until_micros = context_.clock.ReadMonotonic().micros + context_.options.request_timeout_micros;
  waiting_.push_back({member, change, std::move(response), std::move(done), until_micros});
  OnChanged();
}

void ClusterService::EndWaiting(Error error) {
  for (const Waiting& waiting : std::exchange(waiting_, {})) {
    if (error == Error::kNone) {
      waiting.done({}, waiting.response);
    } else {
      waiting.done(StatusOf(error), "");
    }
  }
}

// The first difference. Whoever joins comes before whoever leaves.
std::optional<MemberChange> ClusterService::NextStep() const {
  const auto& members = context_.keys().members().all();
  const Configuration& now = context_.consensus->state().configuration();
  for (const auto& [id, member] : members) {
    const NodeId node = NodeOf(id);
    if (!(member.islearner() ? now.learners : now.voters).contains(node)) {
      return MemberChange{member.islearner() ? ChangeKind::kAddLearner : ChangeKind::kAddVoter, node};
    }
  }
  for (const NodeId node : now.Members()) {
    if (!members.contains(MemberOf(node))) return MemberChange{ChangeKind::kRemove, node};
  }
  return std::nullopt;
}

// Only a leader that has applied everything before its term knows what the table says. Before there are founders in
// the table it says nothing.
void ClusterService::Reconcile() {
  if (context_.consensus == nullptr || is_changing_) return;
  if (!context_.leads()) return FollowConfiguration();
  if (!context_.duties.has_begun() || context_.keys().members().last_number() == 0) return;
  const std::optional<MemberChange> step = NextStep();
  if (!step.has_value()) {
    // A leader before this one may have begun it: it counts once it is committed.
    const State& state = context_.consensus->state();
    if (state.log.configuration().index <= state.commit_index) return EndWaiting(Error::kNone);
    return reconcile_.Set(kReconcileMicros, [this] { Reconcile(); });
  }
  ConfigurationChange change;
  change.members.push_back(*step);
  const auto asked = context_.consensus->ChangeConfiguration(
      change, [this, step = *step](const runtime::Answer& answer) { OnStepEnded(step, answer); });
  is_changing_ = asked.ok();
  if (!asked.ok()) reconcile_.Set(kReconcileMicros, [this] { Reconcile(); });
}

void ClusterService::FollowConfiguration() {
  if (waiting_.empty()) return;
  const State& state = context_.consensus->state();
  if (!NextStep().has_value() && state.log.configuration().index <= state.commit_index) return EndWaiting(Error::kNone);
  if (context_.clock.ReadMonotonic().micros >= waiting_.back().until_micros) return EndWaiting(Error::kTimeout);
  reconcile_.Set(kReconcileMicros, [this] { Reconcile(); });
}

void ClusterService::OnStepEnded(MemberChange step, const runtime::Answer& answer) {
  is_changing_ = false;
  // A leader that has removed itself leads no more: it answers before it notices. Who waits for something else to
  // happen to that member goes on waiting.
  if (answer.status.ok()) {
    const uint64_t member = MemberOf(step.node);
    for (Waiting& waiting : std::exchange(waiting_, {})) {
      if (waiting.member == member && waiting.change == step.kind) {
        waiting.done({}, waiting.response);
      } else {
        waiting_.push_back(std::move(waiting));
      }
    }
  }
  reconcile_.Set(answer.status.ok() ? 0 : kReconcileMicros, [this] { Reconcile(); });
}

// ---- What the leader checks before.

void ClusterService::HearVoters(Done done, std::function<void()> then) {
  asked_round_ = context_.consensus->state().leading.round;
  AwaitVoters({}, std::move(done), std::move(then));
}

void ClusterService::AwaitVoters(Hearing hearing, Done done, std::function<void()> then) {
  if (!LeadsIn(queue_.front().term)) return done(StatusOf(Error::kLeaderChanged), "");
  const auto& members = context_.keys().members().all();
  const bool all_active = std::all_of(members.begin(), members.end(), [this](const auto& member) {
    return member.second.islearner() || IsActive(member.first);
  });
  // On a long link, the answers to earlier heartbeats arrive first.
  uint64_t rounds = 1;
  for (const Peer& peer : context_.consensus->state().leading.peers) {
    rounds += std::min(peer.progress.acked_round, asked_round_ + 1);
  }
  const int64_t now = context_.clock.ReadMonotonic().micros;
  if (rounds > hearing.rounds) hearing = {rounds, now + context_.TimeoutMicros()};
  if (all_active || now >= hearing.until_micros) return then();
  hearing_.Set(kHearingMicros,
               [this, hearing, done = std::move(done), then = std::move(then)] { AwaitVoters(hearing, done, then); });
}

bool ClusterService::IsActive(uint64_t member) const {
  if (member == context_.self()) return true;
  const std::vector<Peer>& peers = context_.consensus->state().leading.peers;
  return std::any_of(peers.begin(), peers.end(), [&](const Peer& peer) {
    return peer.id == NodeOf(member) && peer.progress.acked_round > asked_round_;
  });
}

Error ClusterService::MayAddVoter() const {
  size_t voters = 1;  // The new one, which has yet to start.
  size_t started = 0;
  bool all_active = true;
  for (const auto& [id, member] : context_.keys().members().all()) {
    if (member.islearner()) continue;
    ++voters;
    if (!member.name().empty()) ++started;
    all_active = all_active && IsActive(id);
  }
  const bool grows_from_one = voters == 2 && started == 1;
  if (!grows_from_one && started < voters / 2 + 1) return Error::kMemberNotEnoughStarted;
  return all_active ? Error::kNone : Error::kUnhealthy;
}

Error ClusterService::MayRemoveVoter(uint64_t removed) const {
  size_t voters = 0;
  size_t started = 0;
  size_t active = 0;
  for (const auto& [id, member] : context_.keys().members().all()) {
    if (member.islearner() || id == removed) continue;
    ++voters;
    if (!member.name().empty()) ++started;
    if (IsActive(id)) ++active;
  }
  if (started < voters / 2 + 1) return Error::kMemberNotEnoughStarted;
  // This holds for a silent member too: it may only be waiting for its disk, and would then commit its own removal.
  return active < voters / 2 + 1 ? Error::kUnhealthy : Error::kNone;
}

// ---- Changes.

void ClusterService::Add(const etcdserverpb::MemberAddRequest& request, Done done) {
  if (!ArePeerUrls(request.peerurls())) return done(StatusOf(Error::kMemberBadUrls), "");
  if (context_.keys().members().last_number() == 0) return done(StatusOf(Error::kUnhealthy), "");
  Member member;
  *member.mutable_peerurls() = request.peerurls();
  member.set_islearner(request.islearner());
  if (member.islearner()) return Admit(member, std::move(done));
  HearVoters(done, [this, member, done] {
    const Error error = MayAddVoter();
    if (error != Error::kNone) return done(StatusOf(error), "");
    Admit(member, done);
  });
}

// The table has every addition of earlier terms, and every one of this term whose outcome is known.
void ClusterService::Admit(Member member, Done done) {
  if (!context_.options.draws_member_ids) return ChangeTable(ChangeMember::ADD, member, std::move(done));
  const uint32_t number = std::max(context_.keys().members().last_number(), doubtful_number_) + 1;
  member.set_id(NewMemberId(number, context_.options.entropy->Draw()));
  ChangeTable(ChangeMember::ADD, member,
              [this, number, done = std::move(done)](const RpcStatus& status, std::string_view response) {
                if (!status.ok() && status.code != RpcCode::kFailedPrecondition) doubtful_number_ = number;
                done(status, response);
              });
}

void ClusterService::Remove(const etcdserverpb::MemberRemoveRequest& request, Done done) {
  const auto& members = context_.keys().members().all();
  const auto at = members.find(request.id());
  if (at == members.end()) return done(StatusOf(Error::kMemberNotFound), "");
  const Member member = at->second;
  if (member.islearner()) return ChangeTable(ChangeMember::REMOVE, member, std::move(done));
  HearVoters(done, [this, member, done] {
    const Error error = MayRemoveVoter(member.id());
    if (error != Error::kNone) return done(StatusOf(error), "");
    ChangeTable(ChangeMember::REMOVE, member, done);
  });
}

void ClusterService::Update(const etcdserverpb::MemberUpdateRequest& request, Done done) {
  if (!ArePeerUrls(request.peerurls())) return done(StatusOf(Error::kMemberBadUrls), "");
  Member member;
  member.set_id(request.id());
  *member.mutable_peerurls() = request.peerurls();
  ChangeTable(ChangeMember::UPDATE, member, std::move(done));
}

void ClusterService::Promote(const etcdserverpb::MemberPromoteRequest& request, Done done) {
  const auto& members = context_.keys().members().all();
  const auto at = members.find(request.id());
  if (at == members.end()) return done(StatusOf(Error::kMemberNotFound), "");
  if (!at->second.islearner()) return done(StatusOf(Error::kMemberNotLearner), "");
  // The leader probes a learner whose connection is lost. As a voter, that learner could block all commits.
  const State& state = context_.consensus->state();
  const auto peer = std::ranges::find(state.leading.peers, NodeOf(request.id()), &Peer::id);
  if (!runtime::HasCaughtUp(state, NodeOf(request.id())) || peer->progress.mode == ProgressMode::kProbe) {
    return done(StatusOf(Error::kLearnerNotReady), "");
  }
  ChangeTable(ChangeMember::PROMOTE, at->second, std::move(done));
}

// ---- Who is there from the beginning.

void ClusterService::Found() {
  ChangeMember change;
  change.set_action(ChangeMember::FOUND);
  for (const ServiceOptions::Founder& founder : context_.options.founders) {
    Member& member = *change.add_members();
    member.set_id(MemberOf(founder.node));
    member.set_name(founder.name);
    for (const std::string& url : founder.peer_urls) member.add_peerurls(url);
  }
  context_.submitter.Submit({}, CommandKind::kChangeMember, change.SerializeAsString(),
                            [this](const RpcStatus& status, const kvsm::Reply&) {
                              if (status.ok()) publish_.Set(0, [this] { Publish(); });
                            });
}

void ClusterService::Publish() {
  const ServiceOptions& options = context_.options;
  if (options.name.empty() || context_.consensus == nullptr) return;
  const kvsm::Members& members = context_.keys().members();
  if (context_.leads() && members.last_number() == 0 && !options.founders.empty()) Found();
  const auto at = members.all().find(context_.self());
  const bool is_known = at != members.all().end() && at->second.name() == options.name &&
                        std::equal(at->second.clienturls().begin(), at->second.clienturls().end(),
                                   options.client_urls.begin(), options.client_urls.end());
  if (!is_known && at != members.all().end()) {
    ChangeMember change;
    change.set_action(ChangeMember::PUBLISH);
    change.mutable_member()->set_id(context_.self());
    change.mutable_member()->set_name(options.name);
    for (const std::string& url : options.client_urls) change.mutable_member()->add_clienturls(url);
    context_.submitter.Submit({}, CommandKind::kChangeMember, change.SerializeAsString(),
                              [](const RpcStatus&, const kvsm::Reply&) {});
  }
  if (!is_known) publish_.Set(kPublishMicros, [this] { Publish(); });
}

}  // namespace lockstep::server
