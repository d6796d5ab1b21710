#include "sim/application/deployment.h"

#include <algorithm>
#include <deque>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "kvsm/api/lease.pb.h"
#include "kvsm/command.h"
#include "runtime/machine/state_machine.h"
#include "server/embed/this_process.h"
#include "sim/application/declaration.h"
#include "sim/process/run_result.h"

namespace lockstep::sim {
namespace app {
namespace {

constexpr int64_t kLeaseScaleSecondsMax = 60;
constexpr int kElectionTimeoutsPerTimeScale = 8;
constexpr std::chrono::minutes kTimeScaleMax(10);
// A new cluster usually has a leader after this time. Until then a fault only delays it.
constexpr int64_t kBootstrapMicros = 500'000;

class Simulation final : public Declaration {
 public:
  // `scenario` is that of `world`. Its times are stretched as the time scale grows.
  Simulation(World& world, Scenario& scenario)
      : world_(world), scenario_(scenario), context_(world), kernel_(context_) {
    context_.before_apply = [this](uint32_t, std::span<const runtime::Command> commands) { FollowLeases(commands); };
  }
  ~Simulation() override {
    hosts_.clear();
    operator_.reset();
    while (!objects_.empty()) objects_.pop_back();
  }

  void Run(const KvApplication& application) {
    kernel_.RunOutside("the declaration", [&] { application(*this); });
    if (names_.empty()) Refuse("the deployment has no process; call AddClient or AddMember");
    if (world_.failed()) return;
    has_started_ = true;
    StartProcesses();
    context_.tasks.RunAfter(kBootstrapMicros, [this] { operator_->Start(); });
    while (!world_.failed() && world_.now < scenario_.safety_micros && world_.step < scenario_.steps_max) Step();
    if (world_.failed() || !world_.checks.heals) return;
    operator_->Heal();
    while (!world_.failed() && world_.now < std::max(operator_->calm_micros(), kernel_.calm_micros())) Step();
    Await({"OperatorFinishesProp", [this] { return operator_->CheckIdle(); }});
    // A member that has quit during a replacement may have taken the majority with it, so no progress is owed.
    if (operator_->is_busy()) return;
    have_faults_ended_ = true;
    // Until the leases of dead processes have expired, their keys could satisfy a condition.
    const int64_t settled = world_.now + (has_leases_ ? kernel_.time_scale_micros() * 3 / 2 : 0);
    while (!world_.failed() && world_.now < settled) Step();
    for (const auto& condition : conditions_) Await(condition);
    Await({"NoDeadlockProp", [this, now = world_.now] { return kernel_.CheckMutexWaits(now); }});
    Await({"NoCrashLoopProp", [this] { return CheckStaysUp(); }});
  }

  using Declaration::Eventually;
  void Eventually(std::string name, std::function<absl::Status(kv::Client&)> check) override {
    auto& status = Make<std::optional<absl::Status>>();
    const auto main = [this, &status, check](ProgramHost& host) {
      const auto client = kv::Client::Connect(client_options_).value();
      while (!(status = check(*client))->ok()) {
        host.Hide();  // The repetitions would push the cause of a failure out of its report.
        kv::this_process::Sleep(std::chrono::microseconds(kernel_.time_scale_micros() / 8));
      }
      return 0;
    };
    Eventually(name, [this, &status, name, main] {
      if (status.has_value()) return *status;
      AddHost(Readable(name, 100), main, 0);
      return status.emplace(absl::UnknownError("the check has not returned"));
    });
  }
  void RaiseTimeScale(std::chrono::milliseconds scale) override {
    if (scale > kTimeScaleMax)
      return Refuse("the time scale can be at most 10 minutes; shorten your timeouts for the simulator");
    const int64_t old_millis = kernel_.time_scale_micros() / 1000;
    if (scale.count() <= old_millis) return;
    for (int64_t* micros : {&scenario_.safety_micros, &scenario_.liveness_bound_micros,
                            &scenario_.fault_interval_micros, &scenario_.fault_duration_max_micros}) {
      *micros = *micros * scale.count() / old_millis;
    }
    kernel_.SetTimeScale(scale.count() * 1000);
  }
  void AllowRealClock() override { kernel_.AllowRealClock(); }
  void Fail(std::string name, std::string_view evidence) override {
    world_.Fail(Readable(name, 100), kNoNode, Readable(evidence, 4000));
  }
  bool have_faults_ended() const override { return have_faults_ended_; }
  bool IsRunning(std::string_view process) override {
    if (!names_.contains(process)) Refuse("IsRunning: no process has the name " + std::string(process));
    return std::ranges::any_of(
        hosts_, [&](const ProgramHost& host) { return host.lane().name == process && host.process() != nullptr; });
  }

 private:
  void Keep(std::shared_ptr<void> object) override { objects_.push_back(std::move(object)); }
  void CallResource(const std::string& name, std::string_view label, const std::function<void()>& operation) override {
    kernel_.CallResource(name, label, operation);
  }

  // The network has links for kServersMax computers. Further processes share them, and so are partitioned together.
  ProgramHost& AddHost(std::string name, ProgramHost::MainFunction main, int64_t delay_micros) {
    const auto server = static_cast<uint32_t>(hosts_.size() % kServersMax + 1);
    return hosts_.emplace_back(context_, kernel_, Lane{std::move(name), server}, std::move(main), delay_micros);
  }

  kv::ServerOptions OptionsOf(uint32_t server, kv::ServerOptions options) {
    options.name = members_[server - 1].options.name;
    options.peer_url = options.initial_cluster.at(options.name);
    options.client_url = "http://" + StackWires::ClientAddress(server);
    options.log = [this, server](std::string_view line) {
      context_.Log(server, Readable(member::MessageOf(line), 1000));
    };
    for (const auto& configure : configurations_) kernel_.RunOutside("ConfigureServers", [&] { configure(options); });
    RaiseTimeScale(kElectionTimeoutsPerTimeScale * options.election_timeout);
    return options;
  }

  void StartProcesses() {
    const uint32_t own_servers = members_.empty() ? std::min(scenario_.servers, kServersMax) : 0;
    for (uint32_t number = 1; members_.size() < own_servers; ++number) {
      const std::string name = absl::StrCat("server-", number);
      if (names_.insert(name).second) members_.push_back({{.name = name}});
    }
    kv::ServerOptions shared{.data_dir = "data"};
    if (scenario_.disk_engine) shared.storage_engine = kv::StorageEngine::kDisk;
    // A run is too short to fill the usual history, so half of the runs keep a short one.
    shared.history_revisions = context_.Pick<int64_t>({shared.history_revisions, shared.history_revisions, 30, 5});
    for (uint32_t server = 1; server <= members_.size(); ++server) {
      shared.initial_cluster[members_[server - 1].options.name] = "http://" + StackWires::Address(server);
    }
    operator_.emplace(context_, kernel_, members_, mandate_);
    for (Member& member : members_) {
      member.options = OptionsOf(hosts_.size() + 1, shared);
      client_options_.endpoints.push_back(member.options.client_url);
      client_options_.credentials = member.options.credentials;
      const auto main = [this, &member](ProgramHost&) { return operator_->RunMember(member); };
      member.host = &AddHost(member.options.name, main, world_.NetworkDelay());
    }
    for (const auto& client : clients_) {
      kv::ClientOptions options = client_options_;
      std::rotate(options.endpoints.begin(),
                  options.endpoints.begin() + world_.choices.Between(0, std::ssize(members_) - 1),
                  options.endpoints.end());
      const auto main = [options, own = client.function](ProgramHost&) { return own(options); };
      AddHost(client.name, main, world_.choices.Between(0, 2 * kBootstrapMicros));
    }
  }

  void FollowLeases(std::span<const runtime::Command> commands) {
    for (const runtime::Command& command : commands) {
      const auto decoded = kvsm::DecodeCommand(command.bytes);
      if (!decoded.has_value() || kvsm::PlainKind(decoded->kind) != kvsm::CommandKind::kLeaseGrant) continue;
      etcdserverpb::LeaseGrantRequest grant;
      if (!grant.ParseFromString(std::string(decoded->body))) continue;
      has_leases_ = true;
      RaiseTimeScale(std::chrono::seconds(std::clamp<int64_t>(grant.ttl(), 0, kLeaseScaleSecondsMax)));
    }
  }

  absl::Status Evaluate(const Named<absl::Status()>& check) {
    absl::Status status;
    kernel_.RunOutside(check.name, [&] { status = check.function(); });
    return status;
  }

  void ShowCut() {
    for (ProgramHost& host : hosts_) {
      std::vector<std::string> names;
      for (uint32_t server = 1; server <= members_.size(); ++server) {
        if (cut_.contains(host.number(), server) || cut_.contains(server, host.number()))
          names.push_back(members_[server - 1].options.name);
      }
      host.ShowCut(absl::StrJoin(names, ", "));
    }
  }

  void Step() {
    context_.RunNextTask();
    for (ProgramHost& host : hosts_) host.ShowPause();
    if (std::exchange(cut_, context_.wires.cut()) != context_.wires.cut()) ShowCut();
    for (const auto& invariant : invariants_) {
      if (world_.failed()) return;
      if (const absl::Status status = Evaluate(invariant); !status.ok())
        Fail(invariant.name, std::string(status.message()));
    }
  }

  absl::Status CheckStaysUp() const {
    for (const ProgramHost& host : hosts_) {
      if (host.HasFailedSince(world_.now - kernel_.time_scale_micros()))
        return absl::AbortedError(host.lane().name + " keeps failing and restarting");
    }
    return absl::OkStatus();
  }

  void Await(const Named<absl::Status()>& condition) {
    for (const int64_t begin = world_.now; !world_.failed(); Step()) {
      const absl::Status status = Evaluate(condition);
      if (status.ok()) return;
      if (world_.now - begin < scenario_.liveness_bound_micros) continue;
      std::string why(status.message());
      for (const absl::Status& other : {CheckStaysUp(), kernel_.CheckMutexWaits(begin)}) {
        if (!other.ok() && other != status) absl::StrAppend(&why, "; ", other.message());
      }
      return Fail(condition.name, absl::StrCat("after ", (world_.now - begin) / 1'000'000,
                                               " seconds without faults: ", why, kernel_.lanes().DescribeOpenCalls()));
    }
  }

  World& world_;
  Scenario& scenario_;
  member::Context context_;
  Kernel kernel_;
  std::optional<Operator> operator_;
  std::vector<std::shared_ptr<void>> objects_;

  kv::ClientOptions client_options_;
  std::deque<ProgramHost> hosts_;
  LinkSet cut_;
  bool has_leases_ = false;
  bool have_faults_ended_ = false;
};

}  // namespace
}  // namespace app

Runner RunnerOf(KvApplication application) {
  return [application = std::move(application)](Scenario scenario, Choices& choices, Observer* observer,
                                                const Checks& checks) {
    if (!scenario.application_stack) return Run(scenario, choices, observer, checks);
    World world(scenario, choices, observer, checks);
    app::Simulation simulation(world, scenario);
    RunResult result = RunToResult(world, [&] {
      simulation.Run(application);
      return HistoryVerdict::kNotChecked;
    });
    // The member stack's goals and repetitions test the server. This stack's one goal is that some call succeeds.
    result.counters.service = {result.counters.operations_ok};
    result.rare_operations.clear();
    return result;
  };
}

}  // namespace lockstep::sim
