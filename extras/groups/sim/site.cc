#include "extras/groups/sim/site.h"

#include <algorithm>
#include <deque>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "extras/groups/objects/object_format.h"
#include "extras/groups/sim/admin_command.h"
#include "extras/groups/sim/failed_commands.h"
#include "extras/groups/sim/site_host.h"
#include "runtime/remedy.h"
#include "sim/careless/operator.h"

namespace lockstep::sim::multi {
namespace {

using runtime::Completion;
using runtime::Remedy;
using CallKind = client::MultiCaller::CallKind;

class GroupSite final : public careless::Site {
 public:
  explicit GroupSite(Context& context) : Site(context), context_(context) {
    for (const NodeId process : context.processes)
      hosts_.push_back(&servers_.emplace_back(*this, context, group_, process.number));
    clients_.emplace_back(context, context.tuning.caller);
  }

  void Found() override {
    ledger().AddHistory(group_);
    world_.faults_on = false;
    Sleep(context_.pace_micros());
    const absl::Status status = Await([this](const Completion& done) { Create(group_, done); });
    if (!status.ok()) world_.Fail("Liveness", kNoNode, status.ToString());
    world_.faults_on = true;
  }

  void Write(const std::string& key, Completion done) override { WriteTo(group_, key, done); }
  void Read(const std::string& key, Completion done) override { ReadFrom(group_, key, done); }

  void Administer(Completion done) override {
    const uint32_t server = DrawServer();
    const uint32_t other = world_.choices.Below(2) == 0 ? 0 : DrawServer();
    const auto voters = static_cast<uint32_t>(world_.choices.Below(3));
    const std::string arguments = absl::StrCat(" ", server, " ", other, " --voters=", voters);
    switch (world_.choices.Below(10)) {
      case 0:
        return BackUp(done);
      case 1:
        return Create(group_, done);
      case 2:
        if (world_.faults_on) context_.assumes_raft = false;
        return Run(absl::StrCat("force-restart ", other), group_, client::PlanForceRestart(other), done);
      case 3:
        return Run(
            "replace" + arguments, [=](auto& admin, auto ended) { admin.Replace(server, other, voters, ended); }, done);
      case 4:
        return Run(
            "drain" + arguments, [=](auto& admin, auto ended) { admin.Drain(server, voters, ended); }, done);
      case 5:
        if (backups_.empty())
          return Run(
              "forget" + arguments, [=](auto& admin, auto ended) { admin.Forget(server, ended); }, done);
        return Restore(context_.Pick(backups_), voters == 0 ? ++last_group_ : group_, done);
      case 6:
      case 7:
        return Run("remove" + arguments, group_, client::PlanRemove(server, voters), done);
      default:
        return Run("move to" + arguments, group_, client::PlanMove(other, server, voters), done);
    }
  }

  void Reinstall(careless::SiteHost& host) override {
    Say(absl::StrCat("gives server ", host.number(), " empty directories and the next incarnation"));
    Wipe(host);
    ++context_.processes[host.number() - 1].incarnation;
  }

  // The operator asks for a voter on every server.
  void FollowAdvice(int /*round*/) override {
    for (SiteHost& host : servers_) {
      if (!host.refusal().ok()) Follow({runtime::RemedyOf(host.refusal()).action, host.number()}).IgnoreError();
    }
    for (const SiteHost& host : servers_) {
      absl::Status status = Run(absl::StrCat("add ", host.number()), client::PlanMove(0, host.number(), 0));
      for (int depth = 0; depth < kRemediesMax && !status.ok(); ++depth) status = Follow(runtime::RemedyOf(status));
    }
  }

  void ProvokeRefusals(const std::function<std::string()>& /*write*/) override {
    SiteHost& host = servers_[DrawServer() - 1];
    if (host.state() != nullptr && Await([&host](const Completion& done) { host.ForceFollower(done); }).ok())
      return world_.Fail("MistakeRefused", kNoNode, "a group that has a leader has been restarted by force");
    if (Run("create with another kind", client::PlanCreate(kThreadedRegistersKind, {host.number()})).ok())
      world_.Fail("MistakeRefused", kNoNode, "a group has been created with the id of one that serves");
    DrillFailedCommands({*this, context_, servers_, commands_, kind_,
                         [this](GroupId group, const Completion& done) { WriteTo(group, "drill0", done); },
                         [this](GroupId group, const Completion& done) { ReadFrom(group, "drill0", done); }});
  }

 private:
  struct SavedBackup {
    std::string name;
    GroupId group;
    careless::Writes writes;
  };

  static constexpr size_t kClientsMax = 4;
  static constexpr int kRemediesMax = kServersMax + 2;  // A remedy may be refused in turn, and name another.

  uint32_t DrawServer() { return context_.Pick(hosts_)->number(); }

  // New clients open their sessions beside old ones, also right after a recovery.
  ClientProcess& DrawClient() {
    if (clients_.size() < kClientsMax && world_.choices.Below(32) == 31)
      clients_.emplace_back(context_, context_.tuning.caller);
    return clients_[world_.choices.Below(clients_.size())];
  }

  void WriteTo(GroupId group, const std::string& key, const Completion& done) {
    if (kind_ == kObjectsKind) {
      return DrawClient().objects().Put(group, key, ValueOf(key), nullptr,
                                        [done](const ObjectWriteResult& result) { done(result.status); });
    }
    DrawClient().caller().Call(group, CallKind::kPropose, key + "=" + ValueOf(key),
                               [done](const lockstep::Answer& answer) { done(answer.why); });
  }

  void ReadFrom(GroupId group, const std::string& key, const Completion& done) {
    std::string query = kind_ == kObjectsKind ? runtime::objects::EncodeRead(key, 0, 0, ValueOf(key).size()) : key;
    DrawClient().caller().Call(
        group, CallKind::kReadLinearizable, std::move(query), [=, this](const lockstep::Answer& answer) {
          done(answer.why.ok() ? CheckValue(key, answer.reply) : absl::UnavailableError(answer.why.ToString()));
        });
  }

  // One object in ten needs an upload, whose name a recovery must not give out again.
  const std::string& ValueOf(const std::string& key) {
    const size_t padding = kind_ == kObjectsKind && key.ends_with('0') ? context_.tuning.object_client.chunk_bytes : 0;
    return values_.try_emplace(key, key + std::string(padding, '.')).first->second;
  }

  absl::Status CheckValue(const std::string& key, const std::string& reply) {
    const absl::Status missing = absl::NotFoundError("the key is missing, or has another value");
    if (kind_ != kObjectsKind) return reply == ValueOf(key) ? absl::OkStatus() : missing;
    const auto read = runtime::objects::DecodeReadReply(reply);
    return !read.ok() || read->bytes == ValueOf(key) ? read.status() : missing;
  }

  void Run(const std::string& words, const AdminCommand::Call& call, const Completion& done) {
    Say("groups " + words);
    AdminCommand& command = commands_.emplace_back(context_);
    if (world_.faults_on && world_.choices.Below(4) == 3) command.FailAtAnyStep();
    command.Run(call, done);
  }
  void Run(const std::string& words, GroupId group, const client::Plan& plan, const Completion& done) {
    Run(
        words, [=](auto& admin, auto ended) { admin.Run(group, plan, ended); }, done);
  }
  absl::Status Run(const std::string& words, const client::Plan& plan) {
    return Await([&](const Completion& done) { Run(words, group_, plan, done); });
  }

  void Create(GroupId group, const Completion& done) {
    std::vector<uint32_t> numbers;
    const size_t count = std::min(servers_.size(), context_.Pick<size_t>({3, 3, 3, 1, 2}));
    for (uint32_t number = DrawServer(); numbers.size() < count; number = number % servers_.size() + 1)
      numbers.push_back(number);
    // An operator who thinks that the group is gone chooses servers that respond.
    const auto is_down = [this](uint32_t number) { return servers_[number - 1].process() == nullptr; };
    if (!std::ranges::all_of(numbers, is_down) && world_.choices.Below(4) != 0) std::erase_if(numbers, is_down);
    Run("create " + absl::StrJoin(numbers, ","), group, client::PlanCreate(kind_, numbers), done);
  }

  void BackUp(const Completion& done) {
    const SavedBackup backup{absl::StrCat(commands_.size()), group_, ledger().Owed()};
    Run("backup " + backup.name, group_, client::PlanBackup(backup.name, 0, /*is_stale=*/false),
        [this, backup, done](const absl::Status& status) {
          if (status.ok()) backups_.push_back(backup);
          done(status);
        });
  }

  void Restore(const SavedBackup& backup, GroupId group, const Completion& done) {
    if (group == group_ && group != backup.group) ledger().Diverge(backup.writes, "another group's backup is restored");
    const auto check = [this, is_live = group == group_ && ledger().is_intact(), done](const absl::Status& status) {
      if (status.ok() && is_live && ledger().is_intact())
        world_.Fail("WritesKept", kNoNode, "a backup has been restored with the id of a group that exists");
      done(status);
    };
    Run(absl::StrCat("restore ", backup.name, " as ", group), group,
        client::PlanRestore(kind_, backup.name, backup.group, DrawServer()), SwitchAfter(group, backup.writes, check));
  }

  // Returns a callback that lets the clients use `group` if it has been created, with the writes `kept`.
  Completion SwitchAfter(GroupId group, const careless::Writes& kept, const Completion& done) {
    return [=, this](const absl::Status& status) {
      if (status.ok() && group > group_) {
        for (const uint64_t write : careless::Writes(ledger().unapplied())) ledger().OnApplied(write);
        ledger().Diverge(kept, "the clients go on with another group");
        ledger().AddHistory(group_ = group);
      }
      done(status);
    };
  }

  absl::Status Follow(const Remedy& remedy) {
    const std::string words = absl::StrCat(ToString(remedy.action), " ", remedy.process, ", as advised");
    const careless::Writes surviving = Surviving([](careless::SiteHost& host) { return host.state() != nullptr; });
    absl::Status status;
    switch (remedy.action) {
      case Remedy::Action::kRepairFiles:
        if (remedy.process == 0) break;
        context_.Reach(Goal::kAdvisedProcessReplaced);
        servers_[remedy.process - 1].Halt();
        Reinstall(servers_[remedy.process - 1]);
        servers_[remedy.process - 1].Resume();
        break;
      case Remedy::Action::kRebuildReplica:
        return Run(words, client::PlanMove(remedy.process, remedy.process, 0));
      case Remedy::Action::kRemoveReplica:
        context_.Reach(Goal::kAdvisedReplicaRemoved);
        return Run(words, client::PlanRemove(remedy.process, 1));
      case Remedy::Action::kForceRestart:
        context_.Reach(Goal::kAdvisedRestartForced);
        context_.assumes_raft = false;
        ledger().ExpectRecovery(surviving);
        status = Run(words, client::PlanForceRestart(remedy.process));
        ledger().ExpectRecovery(std::nullopt);
        return status;
      case Remedy::Action::kDeleteObjects:
        Say(words);
        for (const std::string& key : servers_[remedy.process - 1].ListLostKeys()) {
          Await([&](const Completion& done) {
            DrawClient().objects().Delete(group_, key,
                                          [done](const ObjectWriteResult& result) { done(result.status); });
          }).IgnoreError();
        }
        break;
      case Remedy::Action::kRestore:
        ledger().CheckAllLost(Surviving());
        return Await([this, group = ++last_group_](const Completion& done) {
          backups_.empty() ? Create(group, SwitchAfter(group, {}, done)) : Restore(backups_.back(), group, done);
        });
      default:
        break;
    }
    Sleep(2 * context_.pace_micros());
    return status;
  }

  Context& context_;
  const std::string kind_ = world_.choices.Chance(context_.tuning.object_group_ppm / 2) ? kObjectsKind : kRegistersKind;
  std::map<std::string, std::string> values_;  // A put refers to its value until it ends.
  GroupId group_ = 1;
  GroupId last_group_ = 1;
  std::vector<SavedBackup> backups_;
  std::deque<SiteHost> servers_;
  std::deque<ClientProcess> clients_;
  std::deque<AdminCommand> commands_;
};

}  // namespace

RunResult SimulateCarelessOperator(World& world) {
  Context context(world, DrawTuning(world.choices, world.scenario));
  GroupSite site(context);
  return careless::Operate(site);
}

}  // namespace lockstep::sim::multi
