// The order of an Abseil hash table depends on the addresses of its memory and of the program. That of any container
// with pointers as keys depends on them too. So a user's code allocates from a RepeatableHeap, which gives each run the
// same addresses, and programs are linked at a fixed address.
//
// This file's source replaces `operator new`, unless the program has its own. Only the first sixteen runs in one real
// process get such a heap, and none does under a sanitizer.
#ifndef LOCKSTEP_EXTRAS_PROGRAMS_REPEATABLE_HEAP_H_
#define LOCKSTEP_EXTRAS_PROGRAMS_REPEATABLE_HEAP_H_

#include <array>
#include <cstddef>

#include "sim/run.h"

namespace lockstep::sim::app {

class RepeatableHeap {
 public:
  // While a Scope is the innermost one of its thread, `operator new` uses that thread's heap if `is_used` is true.
  class Scope {
   public:
    explicit Scope(bool is_used);
    ~Scope();
    Scope(const Scope&) = delete;
    Scope& operator=(const Scope&) = delete;

    // Stops using the heap for the rest of the innermost scope.
    static void Leave();

   private:
    const bool was_used_;
  };

  // Becomes the heap of the calling thread. Its blocks stay valid after its end, because static variables may hold
  // them.
  RepeatableHeap();
  ~RepeatableHeap();
  RepeatableHeap(const RepeatableHeap&) = delete;
  RepeatableHeap& operator=(const RepeatableHeap&) = delete;

  // Returns null if the heap has no room.
  void* Allocate(size_t bytes);
  // Does nothing with a block of another RepeatableHeap.
  void Free(void* block);
  // Requires: some RepeatableHeap has allocated `block`.
  static size_t SizeOf(const void* block);

 private:
  struct Header;

  char* begin_ = nullptr;
  size_t used_ = 0;
  std::array<Header*, 64> free_{};  // The list at index n has blocks of 2^n bytes.
};

// Returns a runner that gives each run of `run` a heap. What records or observes the run does not allocate from it.
Runner WithRepeatableHeap(Runner run);

}  // namespace lockstep::sim::app

#endif  // LOCKSTEP_EXTRAS_PROGRAMS_REPEATABLE_HEAP_H_
