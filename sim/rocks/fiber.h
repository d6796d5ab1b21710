// A Fiber is a call stack of its own that runs on its caller's thread, and only while the caller resumes it.
#ifndef LOCKSTEP_SIM_ROCKS_FIBER_H_
#define LOCKSTEP_SIM_ROCKS_FIBER_H_

#include <functional>
#include <memory>

namespace lockstep::sim {

class Fiber final {
 public:
  // The first Resume calls `body`, which must not throw.
  explicit Fiber(std::function<void()> body);
  // If the body has not returned, the objects on its stack are not destroyed.
  ~Fiber();
  Fiber(const Fiber&) = delete;
  Fiber& operator=(const Fiber&) = delete;

  // Runs the body until it suspends or returns. Returns true if it has returned.
  bool Resume();
  // Returns control to the caller of Resume. Only the body may call this.
  void Suspend();

 private:
  struct Context;
  static void Enter() noexcept;

  const std::unique_ptr<Context> context_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_ROCKS_FIBER_H_
