// Lifetime is a data member that disables an object's pending callbacks when the object is destroyed.
//
//     scheduler_.RunAfter(0, lifetime_.Guard([this] { Resume(); }));   // Does nothing after destruction.
//
// Other threads may hold and destroy the result of Guard, but only the event loop thread may call it or use the object.
#ifndef LOCKSTEP_RUNTIME_LIFETIME_H_
#define LOCKSTEP_RUNTIME_LIFETIME_H_

#include <memory>
#include <utility>

namespace lockstep::runtime {

class Lifetime {
 public:
  Lifetime() = default;
  Lifetime(const Lifetime&) = delete;
  Lifetime& operator=(const Lifetime&) = delete;
  ~Lifetime() { End(); }

  // Returns a wrapper that calls `function` while the object is alive, and does nothing afterwards.
  template <typename Function>
  auto Guard(Function function) const {
    return [alive = alive_, function = std::move(function)](auto&&... arguments) {
      if (*alive) function(std::forward<decltype(arguments)>(arguments)...);
    };
  }

  // Returns a flag that becomes false when the lifetime ends. Check it after a callback that may destroy the object.
  std::shared_ptr<const bool> alive() const { return alive_; }

  // Disables all guarded callbacks now. Call it first in a destructor if other members call back when they are
  // destroyed.
  void End() { *alive_ = false; }
  bool has_ended() const { return !*alive_; }
  // Disables the callbacks guarded so far. Callbacks guarded later work normally.
  void Renew() {
    End();
    alive_ = std::make_shared<bool>(true);
  }

 private:
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_LIFETIME_H_
