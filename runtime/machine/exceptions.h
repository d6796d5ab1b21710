// This header converts the exceptions of a state machine to errors.
#ifndef LOCKSTEP_RUNTIME_MACHINE_EXCEPTIONS_H_
#define LOCKSTEP_RUNTIME_MACHINE_EXCEPTIONS_H_

#include <exception>
#include <string>

#include "absl/status/status.h"

namespace lockstep::runtime {

// HostException is the base class of exceptions that the environment, not the state machine, throws while the state
// machine runs. The simulator uses one to crash a simulated process. These exceptions are never converted to errors.
struct HostException {};

// Returns the result of `call`, which is a Status or a StatusOr. If `call` throws, returns an Internal error that names
// `method` and quotes the exception.
template <typename Call>
auto CatchExceptions(const char* method, const Call& call) -> decltype(call()) {
  std::string what;
  try {
    return call();
  } catch (const HostException&) {
    throw;
  } catch (const std::exception& error) {
    what = error.what();
  } catch (...) {
    // The current exception is null while the thread is being cancelled, and a cancellation must not be swallowed.
    if (std::current_exception() == nullptr) throw;
    what = "it is not a std::exception";
  }
  return absl::InternalError(std::string("the state machine threw an exception in ") + method + ": " + what);
}

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_MACHINE_EXCEPTIONS_H_
