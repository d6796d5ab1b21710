#include "sim/full/calling_clients.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "runtime/client/caller.h"
#include "sim/full/goals.h"
#include "sim/full/seams.h"
#include "sim/wires.h"

namespace lockstep::sim {
namespace {

using runtime::ClientCallKind;

constexpr size_t kManyCalls = 4;

// ClientScheduler runs one client's tasks as simulation events, which arrive through Workload::TimeOut.
class ClientScheduler final : public runtime::Scheduler {
 public:
  ClientScheduler(World& world, uint32_t client) : world_(world), client_(client) {}
  runtime::TaskId RunAfter(int64_t delay_micros, runtime::Task task) override {
    tasks_.emplace(++last_, std::move(task));
    QueuedEvent event;
    event.kind = EventKind::kTimeout;
    event.detail = static_cast<uint16_t>(client_);
    event.argument = last_;
    world_.After(std::max<int64_t>(delay_micros, 0), event);
    return last_;
  }
  void Cancel(runtime::TaskId id) override { tasks_.erase(id); }
  void Run(runtime::TaskId id) {
    due_.push_back(id);
    if (world_.now < asleep_until_) return;
    for (const runtime::TaskId due : std::exchange(due_, {})) {
      auto task = tasks_.extract(due);
      if (!task.empty()) task.mapped()();
    }
  }
  // Suspends the client for `micros`. Tasks that become due meanwhile run afterwards, in their original order.
  void Sleep(int64_t micros) {
    asleep_until_ = std::max(asleep_until_, world_.now + micros);
    RunAfter(micros, [] {});
  }

 private:
  World& world_;
  const uint32_t client_;
  runtime::TaskId last_ = 0;
  std::map<runtime::TaskId, runtime::Task> tasks_;
  int64_t asleep_until_ = 0;
  std::vector<runtime::TaskId> due_;
};

// A server may advertise an alias of its client address: the address followed by StackWires::kAliasSuffix.
// ClientNetwork removes that suffix before it connects.
class ClientNetwork final : public runtime::Network {
 public:
  ClientNetwork(World& world, runtime::Network& inner) : world_(world), inner_(inner) {}
  std::unique_ptr<runtime::Connection> Connect(const std::string& address,
                                               runtime::ConnectionHandler& handler) override {
    const std::string port(absl::StripSuffix(address, StackWires::kAliasSuffix));
    if (port != address) Reach(world_, NodeGoal::kAnnouncedAddressUsed);
    return inner_.Connect(port, handler);
  }
  absl::StatusOr<std::unique_ptr<runtime::Listener>> Listen(const std::string& address, Accept accept) override {
    return inner_.Listen(address, std::move(accept));
  }

 private:
  World& world_;
  runtime::Network& inner_;
};

// ClientClock reports the true time, because clients have no clock faults.
class ClientClock final : public runtime::Clock {
 public:
  explicit ClientClock(const World& world) : world_(world) {}
  Now ReadMonotonic() const override { return {world_.now, 0}; }
  int64_t ReadWallMillis() const override { return world_.now / 1000; }

 private:
  const World& world_;
};

std::vector<std::string> AddressesOf(const Servers& servers) {
  std::vector<std::string> addresses;
  for (uint32_t n = 1; n <= servers.size(); ++n) addresses.push_back(StackWires::ClientAddress(n));
  return addresses;
}

client::CallerOptions OptionsOf(const Scenario& scenario) {
  const int64_t election = scenario.election_timeout_micros;
  client::CallerOptions options;
  options.connection.reconnect_min_micros = election / 10;
  options.connection.reconnect_max_micros = election;
  options.connection.connect_timeout_micros = 2 * election;
  options.connection.ping_micros = election / 2;
  options.connection.silence_micros = 2 * election;
  options.default_timeout_micros = scenario.request_timeout_micros;
  options.session_ttl_millis = scenario.session_ttl_millis;
  if (scenario.caller_window != 0) options.window = scenario.caller_window;
  options.retry_micros = std::max<int64_t>(election / 10, 2);
  return options;
}

}  // namespace

struct CallingClients::Process {
  Process(World& world, const Servers& servers, runtime::MemoryNetwork& network, uint32_t client)
      : clock(world),
        scheduler(world, client),
        entropy(world.choices),
        host(network, scheduler, StackWires::kClientHost),
        resolver(world, host),
        addresses(AddressesOf(servers)),
        options(OptionsOf(world.scenario)) {
    StartCaller();
  }

  void StartCaller() {
    callers.push_back(std::make_unique<client::Caller>(client::Caller::Host{clock, scheduler, entropy, resolver},
                                                       addresses, options));
  }

  ClientClock clock;
  ClientScheduler scheduler;
  NodeEntropy entropy;
  runtime::MemoryHost host;
  ClientNetwork resolver;
  size_t open_calls = 0;
  const std::vector<std::string> addresses;
  const client::CallerOptions options;
  std::vector<std::unique_ptr<client::Caller>> callers;  // The last caller is in use, and the others are being closed.
};

CallingClients::CallingClients(World& world, Servers& servers, runtime::MemoryNetwork& network,
                               Application& application, OutcomeCheck& outcomes)
    : Clients(world, servers, application.conversation()),
      world_(world),
      codec_(*application.codec()),
      outcomes_(outcomes),
      clients_per_process_(std::clamp(world.scenario.clients_per_caller, 1u, std::max(world.scenario.clients, 1u))) {
  for (uint32_t client = 0; client < world.scenario.clients; client += clients_per_process_) {
    processes_.push_back(std::make_unique<Process>(world, servers, network, client / clients_per_process_));
  }
}

CallingClients::~CallingClients() = default;

void CallingClients::TimeOut(uint32_t process, uint64_t task) { processes_[process]->scheduler.Run(task); }

void CallingClients::SuspendAny(int64_t micros) {
  if (processes_.empty()) return;
  processes_[world_.choices.Below(processes_.size())]->scheduler.Sleep(micros);
  world_.Inject(Fault::kSuspend, FaultPhase::kOnce, kNoNode, kNoNode, micros);
}

void CallingClients::RestartAny() {
  if (processes_.empty()) return;
  Process& process = *processes_[world_.choices.Below(processes_.size())];
  world_.Inject(Fault::kClientRestart, FaultPhase::kOnce, kNoNode);
  client::Caller* const closing = process.callers.back().get();
  process.StartCaller();
  closing->Close(world_.scenario.request_timeout_micros, [&process, closing] {
    process.scheduler.RunAfter(0, [&process, closing] {
      std::erase_if(process.callers, [closing](const auto& caller) { return caller.get() == closing; });
    });
  });
}

// Issues a stale read, and checks only that the call meets its deadline. The returned value is not checked.
// Whether a node was allowed to serve the read is checked separately, on the simulated node.
void CallingClients::ReadStale(Process& process, uint32_t key) {
  const int64_t timeout = world_.choices.Between(1, world_.scenario.request_timeout_micros);
  const auto check = [this, deadline = world_.now + timeout](const lockstep::Answer&) {
    const bool may_have_slept = world_.scenario.fault_ppm[Fault::kSuspend] != 0;
    if (world_.over || may_have_slept || world_.now <= deadline) return;
    world_.Fail("CallEndsInTimeProp", kNoNode, absl::StrCat("a call ended ", world_.now - deadline, " us late"));
  };
  process.callers.back()->Call(ClientCallKind::kReadStale, codec_.EncodeQuery(key), check, timeout);
}

void CallingClients::Try(uint32_t client, uint32_t) {
  const Asked asked = AskedBy(client);
  const ClientCallKind kind = !asked.reads  ? ClientCallKind::kPropose
                              : asked.lease ? ClientCallKind::kReadLease
                                            : ClientCallKind::kReadLinearizable;
  Process& process = *processes_[client / clients_per_process_];
  if (++process.open_calls == kManyCalls) Reach(world_, NodeGoal::kManyCallsInFlight);
  if (asked.reads && world_.Strikes(Fault::kClientRestart)) ReadStale(process, asked.key);
  process.callers.back()->Call(kind, asked.reads ? codec_.EncodeQuery(asked.key) : codec_.EncodePlain(asked.payload),
                               [this, client, asked, &process](const lockstep::Answer& answer) {
                                 --process.open_calls;
                                 if (world_.over || world_.failed()) return;
                                 if (asked.reads) {
                                   // NotFound is a valid result of a read.
                                   const bool told = answer.ok() || absl::IsNotFound(answer.why);
                                   const uint64_t result = told ? codec_.DecodeLookup(answer.ok(), answer.reply) : 0;
                                   return Complete(client, told ? Answer::kOk : Answer::kFailed, result, kNoNode);
                                 }
                                 if (answer.ok()) {
                                   return Complete(client, Answer::kOk, codec_.DecodePlain(asked.payload, answer.reply),
                                                   kNoNode);
                                 }
                                 const bool refused = answer.outcome == Outcome::kRefused;
                                 if (refused) outcomes_.OnRefused(asked.payload);
                                 if (!refused && absl::IsNotFound(answer.why))
                                   Reach(world_, NodeGoal::kSessionExpiredBetweenRetries);
                                 Complete(client, refused ? Answer::kFailed : Answer::kUnknown, 0, kNoNode);
                               });
}

}  // namespace lockstep::sim
