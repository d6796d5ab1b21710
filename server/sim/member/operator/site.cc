#include "server/sim/member/operator/site.h"

#include <algorithm>
#include <deque>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "kvsm/api/cluster.pb.h"
#include "kvsm/api/kv.pb.h"
#include "kvsm/api/maintenance.pb.h"
#include "runtime/remedy.h"
#include "server/etcd/service/member_id.h"
#include "server/http/grpc_format.h"
#include "server/member/recovery_plan.h"
#include "server/sim/member/clients/api.h"
#include "server/sim/member/clients/rpc_response.h"
#include "server/sim/member/operator/site_host.h"
#include "server/sim/member/operator/wrong_files.h"
#include "server/sim/service/evidence.h"
#include "sim/careless/operator.h"

namespace lockstep::sim::member {
namespace {

using runtime::Completion;

class MemberSite final : public careless::Site {
 public:
  explicit MemberSite(Context& context) : Site(context), context_(context) {
    for (uint32_t number = 1; number <= std::min(world_.scenario.founders + 1, kServersMax); ++number)
      hosts_.push_back(&servers_.emplace_back(*this, context, number));
  }

  void Found() override {
    std::vector<uint32_t> founders = AllNumbers();
    founders.resize(std::min<size_t>(founders.size(), world_.scenario.founders));
    for (const uint32_t number : founders) Install(servers_[number - 1], {founders});
    ledger().AddHistory(FoundedClusterId(SettingsOf(context_, 1, context_.clusters.front(), {founders})));
  }

  void Write(const std::string& key, Completion done) override {
    etcdserverpb::PutRequest put;
    put.set_key(key);
    Call<etcdserverpb::PutResponse>("KV/Put", put, nullptr, std::move(done));
  }

  void Read(const std::string& key, Completion done) override {
    etcdserverpb::RangeRequest range;
    range.set_key(key);
    const auto count = std::make_shared<int64_t>();
    Call<etcdserverpb::RangeResponse>(
        "KV/Range", range, [count](const auto& response) { *count = response.count(); },
        [count, done](const absl::Status& status) {
          done(status.ok() && *count == 0 ? absl::NotFoundError("the key is missing") : status);
        });
  }

  void Administer(Completion done) override {
    const uint64_t kind = world_.choices.Below(6);
    const State* const view = PickServer().state();
    if (kind == 0 || view == nullptr || view->configuration().voters.empty()) return BackUp(done);
    const NodeSet members = view->configuration().Members();
    const uint64_t member = server::MemberOf(context_.Pick(std::vector(members.begin(), members.end())));
    if (kind <= 2) return Change<etcdserverpb::MemberRemoveRequest>("Cluster/MemberRemove", member, done);
    if (kind == 3) return Change<etcdserverpb::MemberPromoteRequest>("Cluster/MemberPromote", member, done);
    // As in etcd, a sole voter accepts a second one, and then waits for it. That is no violation of QuorumKept.
    const auto is_alone = [](SiteHost& host) {
      return host.Leads() && host.state()->configuration().voters.size() == 1;
    };
    const bool as_learner =
        world_.choices.Below(3) == 2 || (!world_.faults_on && std::ranges::any_of(servers_, is_alone));
    Add(context_.Pick(AllNumbers()), as_learner, done);
  }

  void Reinstall(careless::SiteHost& any) override {
    SiteHost& host = servers_[any.number() - 1];
    const uint64_t kind = world_.choices.Below(8);
    if (kind >= 5) {
      if (backups_.empty()) return BackUp([](const absl::Status&) {});
      const size_t backup = world_.choices.Below(backups_.size());
      if (world_.choices.Below(2) == 0) Wipe(host, context_.Pick<std::string>({"", kNodeDirectory}));
      return Restore(host, backup, context_.Pick<std::vector<uint32_t>>({{host.number()}, {1, 2}, AllNumbers()}));
    }
    if (kind < 3 || !host.is_used()) return Join(host, context_.Pick<std::string>({"", kNodeDirectory}));
    bool& flag = kind == 3 ? host.line().uses_disk_engine : host.line().forces_new_cluster;
    flag = !flag;
    Say(absl::StrCat("sets --", kind == 3 ? "storage-engine=disk" : "force-new-cluster", flag ? " on" : " off",
                     " for server ", host.number()));
  }

  // A refusal's own remedy needs a cluster that serves. Every refusal also points to `lockstepd inspect`.
  void FollowAdvice(int round) override {
    bool has_helped = false;
    for (SiteHost& host : servers_) {
      using enum runtime::Remedy::Action;
      const auto action = runtime::RemedyOf(host.refusal()).action;
      if (round % 2 == 0 && host.is_used() && (action == kRepairFiles || action == kAddMember) && Replace(host)) {
        context_.Reach(Goal::kRemedyFollowed);
        has_helped = true;
      }
    }
    if (!has_helped && (round % 2 != 0 || !FollowAlarms())) FollowInspect();
  }

  void ProvokeRefusals(const std::function<std::string()>& write) override {
    Await([this](const Completion& done) { BackUp(done); }).IgnoreError();
    const auto save = [this](const SiteHost& host) { return SaveFrom(host); };
    StartOnWrongFiles(*this, context_, servers_, write, save, backups_.empty() ? "" : backups_.back().bytes);
  }

 private:
  struct SavedBackup {
    std::string bytes;
    careless::Writes writes;
  };

  static constexpr int kAttempts = 10;
  static constexpr int64_t kStartTimeouts = 40;

  std::vector<uint32_t> AllNumbers() const {
    std::vector<uint32_t> numbers;
    numbers.reserve(servers_.size());
    for (const SiteHost& host : servers_) numbers.push_back(host.number());
    return numbers;
  }

  SiteHost& PickServer() {
    std::vector<SiteHost*> running;
    for (SiteHost& host : servers_) {
      if (host.is_ready()) running.push_back(&host);
    }
    return running.empty() ? servers_[world_.choices.Below(servers_.size())] : *context_.Pick(running);
  }

  // ---- Commands.

  HttpCall CallTo(const SiteHost& host) const {
    return {.protocol = Protocol::kHttp2, .address = ClientAddress(host.number(), context_.clusters.front())};
  }

  // Calls any server. `take` gets each response, and may be null.
  template <typename Response>
  void Call(const std::string& method, const google::protobuf::Message& request,
            const std::function<void(const Response&)>& take, Completion done) {
    Send(CallTo(PickServer()), method, request, take, std::move(done));
  }

  template <typename Response>
  void Send(HttpCall call, const std::string& method, const google::protobuf::Message& request,
            const std::function<void(const Response&)>& take, Completion done, int64_t timeouts = 4) {
    call.target = "/etcdserverpb." + method;
    call.headers["content-type"] = "application/grpc";
    server::AppendGrpcMessage(request.SerializeAsString(), call.body);
    const auto finish = [this, method, take, done = std::move(done)](const HttpResult& result) {
      const RpcResponse response = DecodeGrpcResponse(result);
      for (const std::string& bytes : response.messages) {
        if (Response message; take != nullptr && message.ParseFromString(bytes)) take(message);
      }
      const auto status = response.status.value_or(server::RpcStatus{RpcCode::kDeadlineExceeded, "timeout"});
      if (!method.starts_with("KV")) context_.Log(0, absl::StrCat(method, " ends: ", status.ok() ? "OK" : status.text));
      done({static_cast<absl::StatusCode>(status.code), status.text});
    };
    api_.Fetch(std::move(call), timeouts * context_.pace_micros(), finish);
  }

  template <typename Request>
  void Change(const std::string& method, uint64_t member, const Completion& done) {
    Say(absl::StrCat(method, " ", ToString(server::NodeOf(member))));
    Request request;
    request.set_id(member);
    Call<etcdserverpb::MemberListResponse>(method, request, nullptr, done);
  }

  void Add(uint32_t server, bool as_learner, const Completion& done) {
    Say(absl::StrCat("adds server ", server, as_learner ? " as a learner" : ""));
    etcdserverpb::MemberAddRequest add;
    add.add_peerurls(PeerUrl(server));
    add.set_islearner(as_learner);
    // An impatient operator promotes a learner before it has been started.
    const auto learner = std::make_shared<uint64_t>();
    Call<etcdserverpb::MemberAddResponse>(
        "Cluster/MemberAdd", add, [learner](const auto& added) { *learner = added.member().id(); },
        [=, this](const absl::Status& status) {
          if (!status.ok() || !as_learner || world_.choices.Below(2) == 0) return done(status);
          Change<etcdserverpb::MemberPromoteRequest>("Cluster/MemberPromote", *learner, done);
        });
  }

  void BackUp(const Completion& done) {
    const auto backup = std::make_shared<SavedBackup>(SavedBackup{"", ledger().Owed()});
    HttpCall call = CallTo(PickServer());
    if (world_.choices.Below(2) == 0) call.headers["hasleader"] = "true";
    Send<etcdserverpb::SnapshotResponse>(
        std::move(call), "Maintenance/Snapshot", etcdserverpb::SnapshotRequest(),
        [backup](const auto& part) { backup->bytes += part.blob(); },
        [this, backup, done](const absl::Status& status) {
          if (status.ok()) backups_.push_back(*backup);
          done(status);
        });
  }

  absl::StatusOr<std::string> SaveFrom(const SiteHost& host) {
    const auto bytes = std::make_shared<std::string>();
    const absl::Status status = Await([&](const Completion& done) {
      Send<etcdserverpb::SnapshotResponse>(
          CallTo(host), "Maintenance/Snapshot", etcdserverpb::SnapshotRequest(),
          [bytes](const auto& part) { *bytes += part.blob(); }, done, kStartTimeouts);
    });
    if (!status.ok()) return status;
    return *bytes;
  }

  void Install(SiteHost& host, CommandLine line) {
    host.line() = std::move(line);
    host.line().uses_disk_engine = world_.choices.Chance(context_.tuning.disk_engine_ppm);
    host.SetUsed(true);
    host.Resume();
  }

  void Join(SiteHost& host, const std::string& deleted) {
    Say(absl::StrCat("deletes /", deleted, " on server ", host.number(), ", and lets it join"));
    host.Halt();
    if (!host.disk().Paths().empty()) Wipe(host, deleted);
    Install(host, {.initial_cluster = AllNumbers(), .joins = true});
  }

  void Restore(SiteHost& host, size_t backup, std::vector<uint32_t> servers) {
    if (!std::ranges::contains(servers, host.number())) servers.push_back(host.number());
    Install(host, {servers});
    const absl::Status status = host.Restore(backups_[backup].bytes);
    Say(absl::StrCat("restores backup ", backup, " on server ", host.number(), ": ", status.ToString()));
    if (absl::IsFailedPrecondition(status)) return;
    if (status.ok() && !host.note().held.empty() && !host.note().is_mixed)
      world_.Fail("WritesKept", {host.number(), 0}, "a restore has replaced a member's files");
    host.note() = {.held = status.ok() ? backups_[backup].writes : careless::Writes(), .is_mixed = true};
    ledger().OnFilesChanged(host.note(), Surviving());
  }

  // ---- Advice.

  // Repeats a command until it succeeds, or fails with the code `tolerated`.
  bool Insist(const std::function<void(Completion)>& command, absl::StatusCode tolerated = absl::StatusCode::kOk) {
    for (int attempt = 0; attempt < kAttempts; ++attempt) {
      if (const absl::Status status = Await(command); status.ok() || status.code() == tolerated) return true;
      Sleep(context_.pace_micros());
    }
    return false;
  }

  bool Remove(uint64_t member) {
    return Insist(
        [&](const Completion& done) {
          Change<etcdserverpb::MemberRemoveRequest>("Cluster/MemberRemove", member, done);
        },
        absl::StatusCode::kNotFound);
  }

  bool AwaitReady(const SiteHost& host) {
    RunUntil([&host] { return host.is_ready() || !host.refusal().ok(); }, kStartTimeouts);
    return host.is_ready();
  }

  bool AddAndJoin(SiteHost& host, const std::string& deleted, bool as_learner = false) {
    const auto add = [&](const Completion& done) { Add(host.number(), as_learner, done); };
    if (!Insist(add, absl::StatusCode::kFailedPrecondition)) return false;
    Join(host, deleted);
    return AwaitReady(host);
  }

  // Returns the ID of the member with the URL of `host`, 0 if there is none, and nothing if the call fails.
  std::optional<uint64_t> FindMember(const SiteHost& host) {
    const auto found = std::make_shared<uint64_t>();
    const auto find = [found, url = PeerUrl(host.number())](const etcdserverpb::MemberListResponse& list) {
      for (const etcdserverpb::Member& member : list.members()) {
        if (std::ranges::contains(member.peerurls(), url)) *found = member.id();
      }
    };
    etcdserverpb::MemberListRequest request;
    request.set_linearizable(true);
    const auto list = [&](const Completion& done) {
      Call<etcdserverpb::MemberListResponse>("Cluster/MemberList", request, find, done);
    };
    return Insist(list) ? std::optional(*found) : std::nullopt;
  }

  bool Promote(const SiteHost& host) {
    const std::optional<uint64_t> learner = FindMember(host);
    return learner.has_value() && Insist([&](const Completion& done) {
             Change<etcdserverpb::MemberPromoteRequest>("Cluster/MemberPromote", *learner, done);
           });
  }

  bool Replace(SiteHost& host) {
    const std::optional<uint64_t> former = FindMember(host);
    return former.has_value() && (*former == 0 || Remove(*former)) && AddAndJoin(host, "");
  }

  // Replaces the members that CORRUPT alarms name, or all but one if they name none, and disarms the alarms. Only a
  // second history excuses such an alarm, so any other stays, and fails the run.
  bool FollowAlarms() {
    using etcdserverpb::AlarmResponse;
    if (!ledger().has_diverged()) return false;
    const auto accused = std::make_shared<std::set<uint64_t>>();
    const auto take = [accused](const AlarmResponse& response) {
      for (const etcdserverpb::AlarmMember& alarm : response.alarms()) {
        if (alarm.alarm() == etcdserverpb::CORRUPT) accused->insert(alarm.memberid());
      }
    };
    etcdserverpb::AlarmRequest request;
    const auto call = [&](const Completion& done) { Call<AlarmResponse>("Maintenance/Alarm", request, take, done); };
    if (!Await(call).ok() || accused->empty()) return false;
    const SiteHost* const kept = &PickServer();
    for (SiteHost& host : servers_) {
      if (host.state() == nullptr) continue;
      const bool is_wrong =
          *accused->rbegin() == 0 ? &host != kept : accused->contains(server::MemberOf(host.state()->id));
      if (is_wrong && !Replace(host)) return false;
    }
    request.set_action(etcdserverpb::AlarmRequest::DEACTIVATE);
    request.set_alarm(etcdserverpb::CORRUPT);
    return std::ranges::all_of(*accused, [&](uint64_t member) {
      request.set_memberid(member);
      return Insist(call);
    });
  }

  void FollowInspect() {
    std::vector<server::Inspection> found;
    for (SiteHost& host : servers_) {
      host.Halt();
      host.SetUsed(false);
      host.line().forces_new_cluster = false;
      const server::Inspection& last = found.emplace_back(host.Inspect());
      found.back().directory = absl::StrCat("server ", host.number());
      context_.Log(host.number(),
                   absl::StrCat("inspect: ", ToString(last.record.value_or(server::MemberRecord()).self), " at ",
                                last.last.index, " of ", ToString(last.members), ": ", last.refusal.ToString()));
    }
    std::vector<server::RecoveryPlan> plans = PlanRecovery(found);
    std::erase_if(plans, [](const server::RecoveryPlan& plan) { return plan.newest == nullptr; });
    // The operator chooses among several clusters, and stays with that choice.
    auto plan = std::ranges::find_if(plans, [chosen = &found[chosen_]](const server::RecoveryPlan& any) {
      return std::ranges::contains(any.usable, chosen);
    });
    if (plan == plans.end()) plan = plans.begin();
    const careless::Writes surviving = Surviving([&](careless::SiteHost& host) {
      const server::Inspection& own = found[host.number() - 1];
      return !absl::IsCancelled(own.refusal) &&
             (plans.empty() || (own.record.has_value() && own.record->cluster_id == plan->cluster_id));
    });
    if (plans.empty()) return BeginAgain(surviving);
    chosen_ = HomeOf(*plan->newest).number() - 1;
    const std::vector<server::RecoveryStep>& steps = plan->has_majority ? plan->repair : plan->forced;
    MoveDirectoriesHome(steps, found);
    // All directories were inspected, so the other members are lost for good.
    if (!plan->has_majority) ledger().ExpectRecovery(surviving);
    for (const server::RecoveryStep& step : steps) {
      if (!Take(step)) return;
    }
    context_.Reach(plan->has_majority ? Goal::kInspectedAndRepaired : Goal::kInspectedAndForced);
  }

  // Returns the server that has the usual flags of the directory's member.
  SiteHost& HomeOf(const server::Inspection& directory) {
    const std::string& address = directory.record->addresses.at(directory.record->self);
    return *std::ranges::find(servers_, address,
                              [](const SiteHost& host) { return StackWires::Address(host.number()); });
  }

  void MoveDirectoriesHome(const std::vector<server::RecoveryStep>& steps,
                           const std::vector<server::Inspection>& found) {
    std::vector<const server::Inspection*> places;
    places.reserve(found.size());
    for (const server::Inspection& directory : found) places.push_back(&directory);
    for (const server::RecoveryStep& step : steps) {
      if (step.directory == nullptr) continue;
      const auto from = static_cast<size_t>(std::ranges::find(places, step.directory) - places.begin());
      const size_t to = HomeOf(*step.directory).number() - 1;
      if (from == to) continue;
      std::swap(places[from], places[to]);
      std::swap(servers_[from].disk(), servers_[to].disk());
      std::swap(servers_[from].note(), servers_[to].note());
    }
  }

  bool Take(const server::RecoveryStep& step) {
    using enum server::RecoveryStep::Action;
    if (step.action == kRemove) return Remove(server::MemberOf(step.member));
    SiteHost& host = HomeOf(*step.directory);
    if (step.action == kPromote) return Promote(host);
    if (step.action == kJoin) return AddAndJoin(host, kNodeDirectory, step.is_learner);
    Say(absl::StrCat("starts server ", host.number(), step.action == kForce ? " with --force-new-cluster" : ""));
    if (host.line().initial_cluster.empty()) host.line().initial_cluster = {host.number()};
    host.line().forces_new_cluster = step.action == kForce;
    host.SetUsed(true);
    host.Resume();
    if (step.action == kStartAndStop) {
      Sleep(context_.pace_micros());
      host.Halt();
    }
    return step.action != kForce || AwaitReady(host);
  }

  void BeginAgain(const careless::Writes& surviving) {
    ledger().CheckAllLost(surviving);
    ledger().Diverge({}, "no directory is usable");
    Wipe(servers_.front());
    chosen_ = 0;
    backups_.empty() ? Install(servers_.front(), {{1}}) : Restore(servers_.front(), backups_.size() - 1, {1});
  }

  Context& context_;
  std::deque<SiteHost> servers_;
  std::vector<SavedBackup> backups_;
  size_t chosen_ = 0;  // The operator goes on with the cluster of the server at this index.
  ClientComputer computer_{context_};
  Api api_{context_, computer_};
};

}  // namespace

RunResult SimulateCarelessOperator(World& world) {
  Context context(world);
  context.describe_command = DescribeCommand;
  MemberSite site(context);
  return careless::Operate(site);
}

}  // namespace lockstep::sim::member
