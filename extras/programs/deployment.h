// A Deployment describes one simulated run of an application: its processes, the resources that they share, and what
// must hold. All code of a run executes on one real thread, so checks can read the state of any process without locks.
#ifndef LOCKSTEP_EXTRAS_PROGRAMS_DEPLOYMENT_H_
#define LOCKSTEP_EXTRAS_PROGRAMS_DEPLOYMENT_H_

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "absl/status/status.h"
#include "server/embed/server.h"
#include "sim/run.h"

namespace lockstep::sim {

// FaultScript injects chosen faults, for a regression test. Processes, checks, operations of resources and the actions
// of Deployment::At may call it. Each method names a process, and takes effect at once.
class FaultScript {
 public:
  // A fault lasts from 0 to one hour, and any other duration fails the run. Only KeepDown also accepts kForever.
  using Duration = std::chrono::milliseconds;

  // As the duration of KeepDown, this is the rest of the run, with the wait for the Eventually checks.
  static constexpr Duration kForever = Duration::max();

  // Crashes the process with a loss of power. It restarts soon. If it is down already, its disk still loses power.
  virtual void Crash(std::string_view process) = 0;
  // Kills the process as SIGKILL would, so its files keep what was not synced. It restarts soon.
  virtual void Kill(std::string_view process) = 0;
  // Stops the process as SIGTERM would. It restarts soon. The run fails if it never exits.
  virtual void Stop(std::string_view process) = 0;
  // Keeps the process from starting within `duration` from now. This does not end it, so call Crash, Kill or Stop next.
  virtual void KeepDown(std::string_view process, Duration duration) = 0;
  virtual void Pause(std::string_view process, Duration duration) = 0;
  // Holds back what `from` sends to `to`. One of the two may be a resource.
  virtual void Cut(std::string_view from, std::string_view to, Duration duration) = 0;
  // Cuts the process off from all other processes, in both directions.
  virtual void Isolate(std::string_view process, Duration duration) = 0;
  virtual void StallDisk(std::string_view process, Duration duration) = 0;
  // Keeps the program's own files from growing.
  virtual void FillDisk(std::string_view process, Duration duration) = 0;
  // Sets the wall clock forward, or back if `by` is negative.
  virtual void JumpClock(std::string_view process, Duration by) = 0;

 protected:
  ~FaultScript() = default;
};

template <typename T>
class Resource;

class Deployment {
 public:
  virtual ~Deployment() = default;

  // ---- Processes. `main` runs again after a crash, and if it returns anything but 0. A crash runs no destructor.
  // A run has at most 32 processes, of which 7 may embed a member. Their names must differ.

  // Adds a process that needs no key-value store, such as one with a NodeThread or a lockstep::Client. A deployment
  // that has only such processes runs without servers.
  virtual void AddProcess(std::string name, std::function<int()> main) = 0;
  // Adds a process that calls the cluster over the network. `options` are ready for kv::Client::Connect.
  virtual void AddClient(std::string name, std::function<int(kv::ClientOptions options)> main) = 0;
  // Adds a process that embeds a member. `options` are ready for kv::Server::Start, and may differ at each start. If
  // there is no such process, the simulator runs servers of its own.
  virtual void AddMember(std::string name, std::function<int(kv::ServerOptions options)> main) = 0;
  // Lets `configure` change the options of every member.
  virtual void ConfigureServers(std::function<void(kv::ServerOptions&)> configure) = 0;

  // ---- State that outlives processes. It is destroyed at the end of the run.

  // Adds something outside the processes that answers with delays, such as shared storage or a device.
  template <typename T, typename... Arguments>
  Resource<T>& AddResource(std::string name, Arguments&&... arguments) {
    NameResource(name);
    return Make<Resource<T>>(*this, std::move(name), Make<T>(std::forward<Arguments>(arguments)...));
  }
  // Creates an object that any code may use at once, such as the records of a check.
  template <typename T, typename... Arguments>
  T& Make(Arguments&&... arguments) {
    const auto object = std::make_shared<T>(std::forward<Arguments>(arguments)...);
    Keep(object);
    return *object;
  }

  // ---- Checks. A report has the check's name and the message of its status.

  // Requires `check`, which must not wait, to pass after every step.
  virtual void Always(std::string name, std::function<absl::Status()> check) = 0;
  // Requires `check`, which must not wait, to pass at some time after the faults have ended, and in each quiet period
  // between two disturbances. The run awaits such checks in the order of their declaration, each for 30 times the time
  // scale.
  virtual void Eventually(std::string name, std::function<absl::Status()> check) = 0;
  // Does the same for a check that calls the store. It is repeated in a process of its own.
  virtual void Eventually(std::string name, std::function<absl::Status(kv::Client&)> check) = 0;
  // Requires that some run of the campaign calls the returned function. Declare it before you draw a random number.
  [[nodiscard]] virtual std::function<void()> Sometimes(std::string name) = 0;
  // Requires that `holds`, which must not wait, returns true after some step of some run.
  void Sometimes(const std::string& name, std::function<bool()> holds) {
    Always(name, [reach = Sometimes(name), holds = std::move(holds), has_held = false]() mutable {
      if (!has_held && holds()) {
        has_held = true;
        reach();
      }
      return absl::OkStatus();
    });
  }

  // ---- Scripted faults.

  // Runs `action`, which must not wait, at `time` after the start. The faults do not end before it.
  virtual void At(std::chrono::milliseconds time, std::function<void()> action) = 0;
  virtual FaultScript& faults() = 0;
  // Leaves only the scripted faults. Seeds still differ in their delays and in the order of threads.
  virtual void DisableRandomFaults() = 0;

  // ---- Options.

  // The durations of faults and of the run are proportional to the time scale. It is the longest lease that has been
  // granted, but from 2 to 60 seconds, and at least eight election timeouts. Raise it if your own timeouts are longer.
  // Requires: at most 10 minutes.
  virtual void RaiseTimeScale(std::chrono::milliseconds scale) = 0;
  // Lets processes read the real clock. Use it only if the reading decides nothing, as in a logging library.
  virtual void AllowRealClock() = 0;
  // Lets processes use real files. Use it only for files that never change, or that the program never reads.
  virtual void AllowRealFiles() = 0;
  // By default, an operator upgrades, damages and replaces members, which loses no write. Disable it if your program
  // manages the members itself.
  virtual void DisableOperator() = 0;
  // Lets the operator also restore a backup or force a new cluster, once in a run. Both can lose acknowledged writes.
  virtual void AllowDisasters() = 0;

  // ---- The following may also be called during the run.

  // Ends the run with a violation of the check `name`.
  virtual void Fail(std::string name, std::string_view evidence) = 0;
  virtual bool have_faults_ended() const = 0;
  // Returns false while the process is down. A paused process is running.
  virtual bool IsRunning(std::string_view process) = 0;

 private:
  template <typename T>
  friend class Resource;

  virtual void Keep(std::shared_ptr<void> object) = 0;
  virtual void NameResource(const std::string& name) = 0;
  virtual kv::Result<kv::Empty> CallResource(const std::string& name, std::string_view label, kv::Timeout timeout,
                                             std::function<void()> operation) = 0;
};

template <typename T>
class Resource {
 public:
  Resource(Deployment& deployment, std::string name, T& state)
      : deployment_(deployment), name_(std::move(name)), state_(state) {}

  // Sends a request from a process, and waits for the answer. `operation(T&)` runs exactly once, when the request
  // arrives, even if the process has crashed meanwhile. It must not wait. `label` names the call in reports.
  template <typename Operation>
  auto Call(std::string_view label, Operation operation) {
    using Value = std::decay_t<std::invoke_result_t<Operation&, T&>>;
    if constexpr (std::is_void_v<Value>) {
      deployment_.CallResource(name_, label, std::nullopt, [&] { operation(state_); }).IgnoreError();
    } else {
      std::optional<Value> value;
      deployment_.CallResource(name_, label, std::nullopt, [&] { value.emplace(operation(state_)); }).IgnoreError();
      return *std::move(value);
    }
  }

  // Works like Call, but can fail, and returns a kv::Result. After the outcome kUnknown, `operation(T&, arguments...)`
  // has run, will run later, or never will. So it captures nothing, and gets copies of `arguments`.
  template <typename Operation, typename... Arguments>
  auto TryCall(std::string_view label, std::chrono::milliseconds timeout, Operation operation, Arguments... arguments) {
    static_assert(!std::is_class_v<Operation> || std::is_empty_v<Operation>,
                  "the operation may run after TryCall has returned: pass arguments instead of capturing them");
    using Returned = std::decay_t<std::invoke_result_t<Operation&, T&, Arguments&...>>;
    using Value = std::conditional_t<std::is_void_v<Returned>, kv::Empty, Returned>;
    const auto value = std::make_shared<std::optional<Value>>();
    const auto ended = deployment_.CallResource(name_, label, timeout, [=, this]() mutable {
      if constexpr (std::is_void_v<Returned>) {
        std::invoke(operation, state_, arguments...);
        value->emplace();
      } else {
        value->emplace(std::invoke(operation, state_, arguments...));
      }
    });
    return ended.ok() ? kv::Result<Value>(*std::move(*value)) : kv::Result<Value>(ended.failure());
  }

  // Returns the state without a delay, for checks.
  const T& state() const { return state_; }

 private:
  Deployment& deployment_;
  const std::string name_;
  T& state_;
};

// Returns the status of a check.
inline absl::Status Require(bool holds, std::string_view otherwise) {
  return holds ? absl::OkStatus() : absl::FailedPreconditionError(std::string(otherwise));
}

// A KvApplication fills in the Deployment at the start of each run. It may draw from kv::this_process::Random.
using KvApplication = std::function<void(Deployment&)>;

// Returns a Runner for scenarios of Stack::kApplication.
Runner RunnerOf(KvApplication application);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_EXTRAS_PROGRAMS_DEPLOYMENT_H_
