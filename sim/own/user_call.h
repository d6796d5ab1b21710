// CallUser wraps every call from the simulator into a user's state machine, model or workload.
//
// It turns an exception into a violation that names the call. It also tells a listener which call is running, so that
// a crash or an endless loop can be attributed to it (cli/isolation).
#ifndef LOCKSTEP_SIM_OWN_USER_CALL_H_
#define LOCKSTEP_SIM_OWN_USER_CALL_H_

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "core/types.h"
#include "runtime/machine/state_machine.h"

namespace lockstep::sim {

class World;

struct UserCall {
  const char* function = "";
  NodeId node;  // The node is kNoNode for calls into the model and the workload.
  // At most one of `bytes` and `commands` is set. It holds the argument of the call.
  std::optional<std::string_view> bytes;
  std::span<const runtime::Command> commands;
};

// Returns, for example, "Apply('mkdir /a' at 5, 'delete /a' at 6)".
std::string ToString(const UserCall& call);

class UserCallListener {
 public:
  virtual ~UserCallListener() = default;
  // Reports that a call begins. `call` lives until the matching OnLeave.
  virtual void OnEnter(const World& world, const UserCall& call) = 0;
  virtual void OnLeave(const World& world) = 0;
};

// Sets the listener for the runs of this thread. It may be null.
void SetUserCallListener(UserCallListener* listener);

// A UserCallScope exists while a call into the user's code runs. Most callers use CallUser, which creates one and
// rethrows the user's exceptions. The simulator's destructors must not throw, so they create one directly.
class UserCallScope {
 public:
  UserCallScope(World& world, const UserCall& call);
  ~UserCallScope();
  UserCallScope(const UserCallScope&) = delete;
  UserCallScope& operator=(const UserCallScope&) = delete;

  // Fails the run because of the exception that is being handled, and throws. A ProcessExit, which only ends a
  // simulated process, does not fail the run.
  [[noreturn]] void ReportException();

 private:
  World& world_;
  const UserCall call_;
};

template <typename Function>
auto CallUser(World& world, const UserCall& call, const Function& function) {
  UserCallScope scope(world, call);
  try {
    return function();
  } catch (...) {
    scope.ReportException();
  }
}

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_OWN_USER_CALL_H_
