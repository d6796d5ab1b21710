// CallbackGates lets the handles of one client wait for their callbacks, unless that wait would never end.
#ifndef LOCKSTEP_SERVER_EMBED_CALLBACK_GATES_H_
#define LOCKSTEP_SERVER_EMBED_CALLBACK_GATES_H_

#include <functional>
#include <map>
#include <mutex>

#include "runtime/posix/threads.h"

namespace lockstep::kv::internal {

class CallbackGates {
 public:
  // Each handle has a Gate. The mutex of the CallbackGates guards it.
  struct Gate {
    bool is_closed = false;
  };

  // `callback_thread` outlives this object.
  explicit CallbackGates(const runtime::threading::TaskThread& callback_thread) : callback_thread_(callback_thread) {}

  // Runs `callback` and returns true, unless `gate` is closed.
  bool Pass(const Gate& gate, const std::function<void()>& callback);
  // Closes `gate`, and waits for its running callback unless that is the caller or waits for the caller.
  void Close(Gate& gate);
  // Runs `wait`, which waits for all callbacks of the client.
  void AwaitAll(const std::function<void()>& wait);

 private:
  using ThreadId = runtime::threading::ThreadId;

  bool WaitsForCaller(const Gate& gate) const;

  const runtime::threading::TaskThread& callback_thread_;
  std::mutex mutex_;  // The mutex guards the remaining fields.
  runtime::threading::Condition changed_;
  std::multimap<const Gate*, ThreadId> running_;
  std::map<ThreadId, const Gate*> waiting_;
  ThreadId awaiting_all_ = 0;
};

}  // namespace lockstep::kv::internal

#endif  // LOCKSTEP_SERVER_EMBED_CALLBACK_GATES_H_
