#include "server/embed/exit_hook.h"

#include <unistd.h>

#include <cstdlib>
#include <mutex>
#include <set>
#include <utility>
#include <vector>

namespace lockstep::kv::internal {
namespace {

struct ExitHooks {
  struct Hook {
    pid_t process = 0;  // A forked child inherits the hooks, but not the threads that they stop.
    std::weak_ptr<void> owner;
    std::function<void()> stop;
  };

  static ExitHooks& OfProcess() {
    static auto* const hooks = new ExitHooks;
    return *hooks;
  }

  void Run() {
    std::unique_lock lock(mutex);
    const std::vector<Hook> due = std::exchange(all, {});
    lock.unlock();
    for (const Hook& hook : due) {
      if (const auto owner = hook.owner.lock(); owner != nullptr && hook.process == getpid()) hook.stop();
    }
  }

  std::mutex mutex;
  std::set<Library> libraries;
  std::vector<Hook> all;  // The newest hook is the first, so a client stops before the server that it calls.
};

}  // namespace

void StopAtExit(Library library, std::weak_ptr<void> owner, std::function<void()> stop) {
  ExitHooks& hooks = ExitHooks::OfProcess();
  const std::lock_guard lock(hooks.mutex);
  if (hooks.libraries.insert(library).second) std::atexit([] { ExitHooks::OfProcess().Run(); });
  std::erase_if(hooks.all, [](const ExitHooks::Hook& hook) { return hook.owner.expired(); });
  hooks.all.insert(hooks.all.begin(), {getpid(), std::move(owner), std::move(stop)});
}

}  // namespace lockstep::kv::internal
