#include "sim/own/user_call.h"

#include <algorithm>
#include <exception>
#include <stdexcept>

#include "absl/strings/str_cat.h"
#include "sim/invariant.h"
#include "sim/own/quoted.h"
#include "sim/server_disk.h"
#include "sim/world.h"

namespace lockstep::sim {
namespace {

thread_local UserCallListener* user_call_listener = nullptr;

}  // namespace

std::string ToString(const UserCall& call) {
  constexpr size_t kCommandsMax = 3;
  std::string text = call.function;
  if (call.bytes.has_value()) return absl::StrCat(text, "(", Quoted(*call.bytes), ")");
  if (call.commands.empty()) return text;
  const char* separator = "(";
  for (const runtime::Command& command : call.commands.first(std::min(kCommandsMax, call.commands.size()))) {
    absl::StrAppend(&text, separator, Quoted(command.bytes), " at ", command.index);
    separator = ", ";
  }
  if (call.commands.size() > kCommandsMax) {
    absl::StrAppend(&text, " and ", call.commands.size() - kCommandsMax, " more");
  }
  return text + ")";
}

void SetUserCallListener(UserCallListener* listener) { user_call_listener = listener; }

UserCallScope::UserCallScope(World& world, const UserCall& call) : world_(world), call_(call) {
  if (user_call_listener != nullptr) user_call_listener->OnEnter(world_, call_);
}

UserCallScope::~UserCallScope() {
  if (user_call_listener != nullptr) user_call_listener->OnLeave(world_);
}

// The node turns some exceptions into error responses, so the run is failed here, before the node sees them.
void UserCallScope::ReportException() {
  const auto fail = [this](const char* property, const char* what) {
    world_.Fail(property, call_.node, absl::StrCat(Printable(what), ", thrown by ", ToString(call_)));
  };
  try {
    throw;
  } catch (const ProcessExit&) {
    throw;
  } catch (const InvariantError& error) {
    fail("InternalInvariant", error.what());
    throw;
  } catch (const std::exception& error) {
    fail("UncaughtException", error.what());
    throw;
  } catch (...) {
    constexpr const char* kWhat = "an object that is not a std::exception";
    fail("UncaughtException", kWhat);
    throw std::runtime_error(kWhat);
  }
}

}  // namespace lockstep::sim
