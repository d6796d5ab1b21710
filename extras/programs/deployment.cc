#include "extras/programs/deployment.h"

#include <algorithm>
#include <deque>
#include <vector>

#include "absl/strings/str_cat.h"
#include "extras/programs/declaration.h"
#include "extras/programs/impossible_faults.h"
#include "extras/programs/lease_watch.h"
#include "extras/programs/repeatable_heap.h"
#include "extras/programs/resource_call.h"
#include "server/embed/this_process.h"
#include "sim/application_run.h"
#include "sim/excuses.h"
#include "sim/process/run_result.h"
#include "sim/promises.h"

namespace lockstep::sim {
namespace app {
namespace {

constexpr std::chrono::seconds kLeaseScaleMax(60);
constexpr int kElectionTimeoutsPerTimeScale = 8;
constexpr std::chrono::minutes kTimeScaleMax(10);
// A new cluster usually has a leader after this time. Until then a fault only delays it.
constexpr int64_t kBootstrapMicros = 500'000;

class Simulation final : public Declaration {
 public:
  // `scenario` is that of `world`. Its times are stretched as the time scale grows.
  Simulation(World& world, Scenario& scenario)
      : world_(world), scenario_(scenario), context_(world), kernel_(context_) {
    context_.after_apply = [this](std::string_view command, std::string_view reply) {
      const std::optional<std::chrono::seconds> ttl = leases_.OnApplied(command, reply);
      has_leases_ = has_leases_ || ttl.has_value();
      if (ttl.has_value()) RaiseTimeScale(std::clamp(*ttl, {}, kLeaseScaleMax));
    };
    kernel_.nodes().on_election_timeout = [this](std::chrono::milliseconds timeout) {
      RaiseTimeScale(kElectionTimeoutsPerTimeScale * timeout);
    };
  }
  ~Simulation() override {
    hosts_.clear();
    operator_.reset();
    while (!objects_.empty()) objects_.pop_back();
  }

  void Run(const KvApplication& application) {
    kernel_.RunOutside("the declaration", [&] { application(*this); });
    if (names_.empty()) Refuse("the deployment has no process; call AddProcess, AddClient or AddMember");
    if (world_.failed()) return;
    const std::vector<Fault> impossible =
        ImpossibleFaults(uses_store_ || !members_.empty(), mandate_ != Mandate::kNothing);
    if (scenario_.steps_max == 0) {
      for (const Fault fault : impossible) kernel_.lanes().Log({std::string(kImpossibleFaultsLane)}, ToString(fault));
      if (has_own_servers()) kernel_.lanes().Log({std::string(kOwnServersLane)}, "");
      return;
    }
    has_started_ = true;
    // A script has its own times, so its run has no quiet period but the last.
    if (actions_due_ > 0 || scenario_.fault_ppm == FaultArray<uint32_t>()) scenario_.disturbances = {};
    ReplaceDisturbances(impossible, scenario_);
    world_.faults_on = !scenario_.has_disturbances();
    StartProcesses();
    context_.tasks.RunAfter(kBootstrapMicros, [this] {
      operator_->Start();
      faults_.Start(members_.size());
    });
    if (scenario_.has_disturbances()) RunDisturbances();
    while (!world_.failed() && ((world_.faults_on && world_.now < scenario_.safety_micros) || actions_due_ > 0) &&
           world_.step < scenario_.steps_max)
      Step();
    if (world_.failed() || !world_.checks.heals || checked_micros_ == world_.now) return;
    CheckQuietPeriod();
  }

  // Returns Counters::service (sim/application_run.h).
  std::vector<uint64_t> CountGoals() const {
    std::vector<uint64_t> counts = {kernel_.has_worked() ? world_.counters.operations_ok : 0};
    counts.insert(counts.end(), times_reached_.begin(), times_reached_.end());
    return counts;
  }

  using Declaration::Eventually;
  using Declaration::Sometimes;
  std::function<void()> Sometimes(std::string name) override {
    if (IsDeclaring() && world_.choices.draws() != draws_before_)
      Refuse("every run must declare the same Sometimes, so declare them before you call Random");
    if (scenario_.steps_max == 0) kernel_.lanes().Log({std::string(kSometimesLane)}, name);
    return [&times = times_reached_.emplace_back()] { ++times; };
  }
  void At(std::chrono::milliseconds time, std::function<void()> action) override {
    if (time.count() < 0 || time > std::chrono::hours(1)) return Refuse("At: the time must be from 0 to one hour");
    ++actions_due_;
    context_.tasks.RunAfter(time.count() * 1000 - world_.now, [this, action = std::move(action)] {
      kernel_.RunOutside("the script", action);
      // The fault gets time to have its effect.
      context_.tasks.RunAfter(kernel_.time_scale_micros(), [this] { --actions_due_; });
    });
  }
  FaultScript& faults() override { return faults_; }
  void DisableRandomFaults() override {
    if (IsDeclaring()) scenario_.fault_ppm = {};
    if (scenario_.steps_max == 0) kernel_.lanes().Log({std::string(kScriptLane)}, "");
  }
  void Eventually(std::string name, std::function<absl::Status(kv::Client&)> check) override {
    uses_store_ = true;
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
      // The next quiet period starts another process.
      if (status.has_value()) return status->ok() ? *std::exchange(status, std::nullopt) : *status;
      AddHost(Readable(name, 100), main, 0).actor().is_check = true;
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
  void AllowRealClock() override {
    kernel_.AllowRealClock();
    kernel_.lanes().IgnoreLogText();
  }
  void AllowRealFiles() override { kernel_.AllowRealFiles(); }
  void Fail(std::string name, std::string_view evidence) override {
    world_.Fail(Readable(name, 100), kNoNode, Readable(evidence, 4000));
  }
  bool have_faults_ended() const override {
    has_seen_end_ |= have_faults_ended_;
    return have_faults_ended_;
  }
  bool IsRunning(std::string_view process) override {
    if (!names_.contains(process)) Refuse("IsRunning: no process has the name " + std::string(process));
    return std::ranges::any_of(
        hosts_, [&](const ProgramHost& host) { return host.lane().name == process && host.process() != nullptr; });
  }

 private:
  // Requires: StartProcesses has not added those servers yet.
  bool has_own_servers() const { return members_.empty() && uses_store_; }

  void RunDisturbances() {
    Disturbances::Stack stack = operator_->MakeStack();
    stack.step = [this] { Step(); };
    stack.strike = [this] { Strike(); };
    stack.members = [] { return std::vector<Disturbances::Member>(); };
    stack.tend = [] { return ""; };
    stack.check_quiet = [this] {
      if (actions_due_ != 0 || (world_.checks.heals && !CheckQuietPeriod())) return false;
      // A program that has seen the end of the faults may rely on it, so this quiet period is its last.
      if (has_seen_end_) Exercise(world_, "quiet period");
      return !has_seen_end_;
    };
    stack.has_forecasts = false;
    StepUntil(kBootstrapMicros + world_.choices.Between(0, scenario_.safety_micros / 2));
    Disturbances(world_, context_.wires, std::move(stack)).Run();
  }

  // The fault may first strike at a moment of the program's own, such as one of its calls.
  void Strike() {
    const int64_t end = world_.now + world_.choices.Between(0, scenario_.fault_interval_micros);
    while (!world_.failed() && world_.disturbance.is_due && world_.now < end) Step();
    world_.choices.Below(2) == 0 ? operator_->InjectFaults() : faults_.Strike(members_.size());
  }

  // Returns false if the cluster owes no progress.
  bool CheckQuietPeriod() {
    operator_->Heal();
    for (ProgramHost& host : hosts_) host.SetHeldDown(false);
    while (!world_.failed() && world_.now < std::max(operator_->calm_micros(), kernel_.calm_micros())) Step();
    faults_.CorrectClocks();
    Await({"OperatorFinishesProp", [this] { return operator_->CheckIdle(); }});
    // A member that has quit during a replacement may have taken the majority with it.
    if (Take(world_, Excuse::kMemberQuit, operator_->is_busy())) return false;
    have_faults_ended_ = true;
    const Named<absl::Status()> stops = {"ShutdownFinishesProp", [this] { return CheckShutdowns(); }};
    Await(stops);
    // Until the leases of dead processes have expired, their keys could satisfy a condition.
    StepUntil(world_.now + (has_leases_ ? kernel_.time_scale_micros() * 3 / 2 : 0));
    // A check that remembered its progress from an earlier quiet period would pass at once, so each period has a copy.
    for (const auto& condition : conditions_) Await(Named(condition));
    Await(stops);  // The program or a check may have asked for another one.
    Await({"NoDeadlockProp", [this, now = world_.now] { return kernel_.CheckMutexWaits(now); }});
    Await({"NoCrashLoopProp", [this] { return CheckStaysUp(); }});
    have_faults_ended_ = has_seen_end_;
    checked_micros_ = world_.now;
    return true;
  }

  void StepUntil(int64_t micros) {
    while (!world_.failed() && world_.now < micros) Step();
  }

  void Keep(std::shared_ptr<void> object) override { objects_.push_back(std::move(object)); }
  kv::Result<kv::Empty> CallResource(const std::string& name, std::string_view label, kv::Timeout timeout,
                                     std::function<void()> operation) override {
    return CarryResourceCall(context_, kernel_, faults_, name, label, timeout, std::move(operation));
  }

  // The network has links for kServersMax computers. Further processes share them, and only ProgramFaults parts them.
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
    const uint32_t own_servers = has_own_servers() ? std::min(scenario_.servers, kServersMax) : 0;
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
    if (!members_.empty()) kernel_.nodes().NumberAfterStore();
    operator_.emplace(context_, kernel_, members_, members_.empty() ? Mandate::kNothing : mandate_);
    for (Member& member : members_) {
      member.options = OptionsOf(hosts_.size() + 1, shared);
      client_options_.endpoints.push_back(member.options.client_url);
      client_options_.credentials = member.options.credentials;
      const auto main = [this, &member](ProgramHost&) { return operator_->RunMember(member); };
      member.host = &AddHost(member.options.name, main, world_.NetworkDelay());
    }
    for (const auto& client : clients_) {
      const auto main = [this, own = client.function](ProgramHost&) {
        kv::ClientOptions options = client_options_;
        const auto first = members_.empty() ? 0 : static_cast<ptrdiff_t>(faults_.DrawFirstMember(members_.size()));
        std::rotate(options.endpoints.begin(), options.endpoints.begin() + first, options.endpoints.end());
        return own(options);
      };
      ProgramHost& host = AddHost(client.name, main, world_.choices.Between(0, 2 * kBootstrapMicros));
      const auto stream = world_.DrawAs(kPresenceStream, hosts_.size() - members_.size());
      host.SetHeldDown(world_.choices.Below(UINT32_MAX) == 0);
    }
  }

  absl::Status Evaluate(const Named<absl::Status()>& check) {
    absl::Status status;
    kernel_.RunOutside(check.name, [&] { status = check.function(); });
    return status;
  }

  void Step() {
    context_.RunNextTask();
    for (ProgramHost& host : hosts_) host.ShowPause();
    faults_.ShowCuts();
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

  absl::Status CheckShutdowns() const {
    const auto host = std::ranges::find_if(hosts_, &ProgramHost::is_stopping);
    if (host == hosts_.end()) return absl::OkStatus();
    return absl::AbortedError(host->lane().name + " was asked to stop, and has not exited");
  }

  void Await(const Named<absl::Status()>& condition) {
    for (const int64_t begin = world_.now; !world_.failed(); Step()) {
      const absl::Status status = Evaluate(condition);
      if (status.ok()) return;
      if (world_.now - begin < scenario_.liveness_bound_micros) continue;
      std::string why(status.message());
      for (const absl::Status& other : {CheckStaysUp(), CheckShutdowns(), kernel_.CheckMutexWaits(begin)}) {
        if (!other.ok() && other != status) absl::StrAppend(&why, "; ", other.message());
      }
      if (world_.failed()) return;
      Fail(condition.name, absl::StrCat("after ", (world_.now - begin) / 1'000'000, " seconds without faults: ", why,
                                        kernel_.lanes().DescribeOpenCalls()));
      return kernel_.ShowWaitingThreads();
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
  ProgramFaults faults_{context_, kernel_, hosts_, resources_};
  LeaseWatch leases_{kernel_.lanes()};
  std::deque<uint64_t> times_reached_;
  const uint64_t draws_before_ = world_.choices.draws();
  int actions_due_ = 0;
  bool has_leases_ = false;
  bool have_faults_ended_ = false;
  mutable bool has_seen_end_ = false;
  int64_t checked_micros_ = -1;  // The checks of the last quiet period ended at this time.
};

}  // namespace
}  // namespace app

Runner RunnerOf(KvApplication application) {
  const auto simulate = [application = std::move(application)](Scenario scenario, Choices& choices, Observer* observer,
                                                               const Checks& checks) {
    World world(scenario, choices, observer, checks);
    app::Simulation simulation(world, scenario);
    RunResult result = RunToResult(world, [&] {
      simulation.Run(application);
      return HistoryVerdict::kNotChecked;
    });
    // The member stack's goals and repetitions test the server.
    result.counters.service = simulation.CountGoals();
    result.rare_operations.clear();
    return result;
  };
  return [own = app::WithRepeatableHeap(simulate)](const Scenario& scenario, Choices& choices, Observer* observer,
                                                   const Checks& checks) {
    return scenario.stack == Stack::kApplication ? own(scenario, choices, observer, checks)
                                                 : Run(scenario, choices, observer, checks);
  };
}

}  // namespace lockstep::sim
