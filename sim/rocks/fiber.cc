#include "sim/rocks/fiber.h"

#include <sys/mman.h>
#include <ucontext.h>
#include <unistd.h>

#include <cstddef>
#include <utility>
#include <vector>

#include "core/check.h"

// These symbols are null unless the program runs under the sanitizer that defines them. Its own headers may have
// declared them already.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wredundant-decls"
// NOLINTBEGIN(bugprone-reserved-identifier,readability-identifier-naming)
extern "C" {
[[gnu::weak]] void __sanitizer_start_switch_fiber(void** fake_stack, const void* bottom, size_t size);
[[gnu::weak]] void __sanitizer_finish_switch_fiber(void* fake_stack, const void** old_bottom, size_t* old_size);
[[gnu::weak]] void __asan_unpoison_memory_region(const volatile void* begin, size_t size);
[[gnu::weak]] void* __tsan_get_current_fiber();
[[gnu::weak]] void* __tsan_create_fiber(unsigned flags);
[[gnu::weak]] void __tsan_destroy_fiber(void* fiber);
[[gnu::weak]] void __tsan_switch_to_fiber(void* fiber, unsigned flags);
}
// NOLINTEND(bugprone-reserved-identifier,readability-identifier-naming)
#pragma GCC diagnostic pop

namespace lockstep::sim {
namespace {

constexpr size_t kStackBytes = 1 << 20;

struct Unmap {
  void operator()(void* stack) const { munmap(stack, kStackBytes); }
};
using StackMemory = std::unique_ptr<void, Unmap>;

// A run creates hundreds of fibers, so each thread reuses its stacks.
thread_local std::vector<StackMemory> free_stacks;
thread_local Fiber* entering = nullptr;

StackMemory TakeStack() {
  if (!free_stacks.empty()) {
    StackMemory stack = std::move(free_stacks.back());
    free_stacks.pop_back();
    return stack;
  }
  void* const stack =
      mmap(nullptr, kStackBytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0);
  LOCKSTEP_CHECK(stack != MAP_FAILED);
  // The lowest page is a guard page, so that a stack overflow faults.
  LOCKSTEP_CHECK(mprotect(stack, static_cast<size_t>(sysconf(_SC_PAGESIZE)), PROT_NONE) == 0);
  return StackMemory(stack);
}

// Side holds the registers and the stack of one party to a stack switch: the fiber, or the code that resumes it.
struct Side {
  ucontext_t registers{};
  const void* stack = nullptr;
  size_t stack_bytes = 0;
  void* tsan_fiber = nullptr;
};

void FinishSwitch(void* fake_stack, Side& left) {
  if (__sanitizer_finish_switch_fiber != nullptr) {
    __sanitizer_finish_switch_fiber(fake_stack, &left.stack, &left.stack_bytes);
  }
}

void Switch(Side& from, Side& to, bool returns) {
  void* fake_stack = nullptr;
  if (__sanitizer_start_switch_fiber != nullptr) {
    __sanitizer_start_switch_fiber(returns ? &fake_stack : nullptr, to.stack, to.stack_bytes);
  }
  if (__tsan_switch_to_fiber != nullptr) {
    from.tsan_fiber = __tsan_get_current_fiber();
    __tsan_switch_to_fiber(to.tsan_fiber, 0);
  }
  swapcontext(&from.registers, &to.registers);
  FinishSwitch(fake_stack, to);
}

}  // namespace

struct Fiber::Context {
  std::function<void()> body;
  StackMemory stack = TakeStack();
  Side own;
  Side caller;
  bool has_returned = false;
};

Fiber::Fiber(std::function<void()> body) : context_(std::make_unique<Context>()) {
  context_->body = std::move(body);
  Side& own = context_->own;
  own.stack = context_->stack.get();
  own.stack_bytes = kStackBytes;
  if (__tsan_create_fiber != nullptr) own.tsan_fiber = __tsan_create_fiber(0);
  getcontext(&own.registers);
  own.registers.uc_stack.ss_sp = context_->stack.get();
  own.registers.uc_stack.ss_size = kStackBytes;
  makecontext(&own.registers, &Fiber::Enter, 0);
}

Fiber::~Fiber() {
  if (__tsan_destroy_fiber != nullptr) __tsan_destroy_fiber(context_->own.tsan_fiber);
  if (__asan_unpoison_memory_region != nullptr) __asan_unpoison_memory_region(context_->stack.get(), kStackBytes);
  free_stacks.push_back(std::move(context_->stack));
}

void Fiber::Enter() noexcept {
  Context& context = *entering->context_;
  FinishSwitch(nullptr, context.caller);
  context.body();
  context.has_returned = true;
  Switch(context.own, context.caller, /*returns=*/false);
}

bool Fiber::Resume() {
  entering = this;
  Switch(context_->caller, context_->own, /*returns=*/true);
  return context_->has_returned;
}

void Fiber::Suspend() { Switch(context_->own, context_->caller, /*returns=*/true); }

}  // namespace lockstep::sim
