// This file holds what the simulated users of the typed C++ API (server/kv) share.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_TYPED_CONTEXT_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_TYPED_CONTEXT_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "server/kv/client_core.h"
#include "server/sim/member/context.h"
#include "server/sim/member/process.h"

namespace lockstep::sim::member {

// TypedLedger records what the typed clients of one cluster have seen.
struct TypedLedger {
  std::set<uint64_t> refused_values;
  std::map<uint64_t, int64_t> revisions_of_values;
  int64_t last_token = 0;
  // Points to the true time until which the current holder may assume that it owns the lock. The pointer expires when
  // the holder gives the lock up.
  std::weak_ptr<const int64_t> lock_expiry;
};

// TypedContext gives one client of the typed C++ API access to its cluster and to the simulation's shared state.
struct TypedContext {
  kv::internal::Caller& caller() const { return core->caller; }
  Choices& choices() const { return context.world.choices; }
  // Returns a key that no other kind of client uses.
  std::string Key(const std::string& name) const { return "t/" + std::to_string(cluster.number) + "/" + name; }
  int64_t DrawDeadline() const {
    return caller().now() + context.Pick<int64_t>({2'000'000, 6'000'000, 300'000, 5'000});
  }
  // Returns true if the client's process has died. A dead process still finishes its current scheduler task, but the
  // results that it sees are not checked.
  bool is_dead() const { return process != nullptr && process->is_dead(); }
  void Require(bool condition, const std::string& property, const std::string& evidence) const {
    if (!condition && !is_dead()) context.world.Fail(property, kNoNode, "typed client: " + evidence);
  }
  void RunAfter(int64_t micros, std::function<void()> task) const {
    caller().scheduler().RunAfter(micros, lifetime.Guard(std::move(task)));
  }

  // Runs `start`, and sometimes cancels what it has started a little later.
  void MaybeCancel(const std::function<void()>& start) const {
    const kv::internal::Caller::Span span = caller().Collect(start);
    if (choices().Below(8) != 7) return;
    RunAfter(choices().Between(0, 4) * context.world.NetworkDelay(),
             [this, span] { caller().Cancel(span, absl::CancelledError("the call was cancelled")); });
  }

  // Wraps the callback of a call, and checks that it runs once, by the deadline, and without an internal error.
  template <typename T>
  kv::internal::Done<T> Track(const char* what, int64_t deadline, kv::internal::Done<T> done = nullptr) const {
    context.ReachTypedCall(what);
    const auto has_ended = std::make_shared<bool>(false);
    // The second timer lets the call end first if its deadline has passed while the process was paused.
    RunAfter(deadline - caller().now(), [=, this] {
      RunAfter(2,
               [=, this] { Require(*has_ended, "DeadlineKept", std::string(what) + " has outlasted its deadline"); });
    });
    return [=, this](kv::Result<T> result) {
      if (is_dead()) return;
      Require(!std::exchange(*has_ended, true), "DeadlineKept", std::string(what) + " has ended twice");
      const bool is_corrupt = absl::IsDataLoss(result.status()) && !context.clients_raise_alarms;
      const bool is_internal = absl::IsInternal(result.status()) || is_corrupt;
      Require(!is_internal || context.IsInjectedIoError(result.status().ToString()), "WellFormedResponses",
              std::string(what) + " fails with " + result.status().ToString());
      if (done != nullptr) done(std::move(result));
    };
  }

  Context& context;
  ClusterRecord& cluster;
  TypedLedger& ledger;
  const Process* const process;  // The process is null for a remote client.
  std::unique_ptr<kv::internal::ClientCore> core;
  runtime::Lifetime lifetime = {};
};

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_TYPED_CONTEXT_H_
