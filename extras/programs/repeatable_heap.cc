#include "extras/programs/repeatable_heap.h"

#include <dlfcn.h>
#include <sys/mman.h>

#include <atomic>
#include <bit>
#include <cstdint>
#include <cstdlib>
#include <new>
#include <utility>

#include "absl/container/flat_hash_set.h"
#include "sim/observer.h"

namespace absl {
ABSL_NAMESPACE_BEGIN

// Abseil seeds its hashes with the address of this variable, which would otherwise lie in a shared library.
[[gnu::weak]] const void* const hash_internal::MixingHashState::kSeed = &kSeed;

// Without NDEBUG, Abseil shuffles its tables through one of these two, depending on its version.
namespace container_internal {
[[gnu::weak]] bool ShouldInsertBackwards(size_t /*hash*/, const ctrl_t* /*ctrl*/) { return false; }
[[gnu::weak]] bool ShouldInsertBackwardsForDebug(size_t /*capacity*/, size_t /*hash*/, const ctrl_t* /*ctrl*/) {
  return false;
}
}  // namespace container_internal

ABSL_NAMESPACE_END
}  // namespace absl

namespace lockstep::sim::app {

// This function is null unless a sanitizer is linked.
[[gnu::weak]] size_t SanitizerHeapBytes() __asm__("__sanitizer_get_heap_size");

namespace {

constexpr uintptr_t kHeapBytes = uintptr_t{1} << 32;
constexpr uintptr_t kHeapsMax = 16;
constexpr uintptr_t kFirstHeap = kHeapsMax * kHeapBytes;

std::atomic<uintptr_t> heaps_made = 0;
std::atomic<uint32_t> mapped_heaps = 0;  // Each heap has one bit.
thread_local RepeatableHeap* thread_heap = nullptr;
thread_local bool is_heap_used = false;

void* AllocateBlock(size_t bytes) {
  if (void* const block = is_heap_used && thread_heap != nullptr ? thread_heap->Allocate(bytes) : nullptr) return block;
  static void* const next = dlsym(RTLD_NEXT, "_Znwm");
  void* const block = next != nullptr ? reinterpret_cast<void* (*)(size_t)>(next)(bytes) : std::malloc(bytes);
  return block != nullptr ? block : throw std::bad_alloc();
}

bool IsInHeap(const void* block) {
  const uintptr_t heap = (reinterpret_cast<uintptr_t>(block) - kFirstHeap) / kHeapBytes;
  return heap < kHeapsMax && (mapped_heaps >> heap & 1) != 0;
}

void FreeBlock(void* block) {
  static void* const next = dlsym(RTLD_NEXT, "_ZdlPv");
  if (!IsInHeap(block)) return next != nullptr ? reinterpret_cast<void (*)(void*)>(next)(block) : std::free(block);
  if (thread_heap != nullptr) thread_heap->Free(block);
}

// Bystanders passes a run's draws and events on. Those that a user's thread can cause leave its heap first.
class Bystanders final : public Choices::Source, public Observer {
 public:
  Bystanders(Choices& choices, Observer* observer) : choices_(choices), observer_(observer) {}

  uint64_t Choose(uint64_t bound) override { return ChooseFor(choices_.label(), bound); }
  uint64_t ChooseFor(const DrawLabel& label, uint64_t bound) override {
    const RepeatableHeap::Scope elsewhere(false);
    const Choices::Scope scope(choices_, label);
    return choices_.Below(bound);
  }

  void OnStart(const StartEvent& event) override { Tell(&Observer::OnStart, event); }
  void OnCrash(const CrashEvent& event) override { Tell(&Observer::OnCrash, event); }
  void OnStep(const StepEvent& event) override { Tell(&Observer::OnStep, event); }
  void OnMessage(const MessageEvent& event) override { Tell(&Observer::OnMessage, event); }
  void OnFault(const FaultEvent& event) override { Tell(&Observer::OnFault, event); }
  void OnCut(const CutEvent& event) override { Tell(&Observer::OnCut, event); }
  void OnActivity(const ActivityEvent& event) override { Tell(&Observer::OnActivity, event); }
  void OnLog(int64_t micros, NodeId node, std::string_view text) override {
    Tell(&Observer::OnLog, micros, node, text);
  }
  void OnHealed(int64_t micros) override { Tell(&Observer::OnHealed, micros); }

 private:
  void Tell(auto method, const auto&... arguments) {
    const RepeatableHeap::Scope elsewhere(false);
    (observer_->*method)(arguments...);
  }

  Choices& choices_;
  Observer* const observer_;
};

}  // namespace

struct alignas(std::max_align_t) RepeatableHeap::Header {
  size_t size_class;  // This is 0 while the block is free.
  Header* next_free;
};

RepeatableHeap::Scope::Scope(bool is_used) : was_used_(std::exchange(is_heap_used, is_used)) {}

RepeatableHeap::Scope::~Scope() { is_heap_used = was_used_; }

void RepeatableHeap::Scope::Leave() { is_heap_used = false; }

RepeatableHeap::RepeatableHeap() {
  const uintptr_t number = heaps_made++;
  if (number >= kHeapsMax || SanitizerHeapBytes != nullptr) return;
  void* const wanted = std::bit_cast<void*>(kFirstHeap + number * kHeapBytes);
  void* const mapped =
      mmap(wanted, kHeapBytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  if (mapped == wanted) {
    begin_ = static_cast<char*>(mapped);
    mapped_heaps |= 1U << number;
    thread_heap = this;
  } else if (mapped != MAP_FAILED) {
    munmap(mapped, kHeapBytes);
  }
}

RepeatableHeap::~RepeatableHeap() { thread_heap = nullptr; }

void* RepeatableHeap::Allocate(size_t bytes) {
  if (bytes >= (kHeapBytes - used_) / 64) return nullptr;
  const auto size_class = static_cast<size_t>(std::bit_width(bytes + sizeof(Header)));
  Header* header = free_[size_class];
  if (header != nullptr) {
    free_[size_class] = header->next_free;
  } else {
    header = new (begin_ + used_) Header;
    used_ += size_t{1} << size_class;
  }
  header->size_class = size_class;
  return header + 1;
}

void RepeatableHeap::Free(void* block) {
  if (block < begin_ || block >= begin_ + used_) return;
  Header* const header = static_cast<Header*>(block) - 1;
  const size_t size_class = std::exchange(header->size_class, 0);
  // The program has freed this block twice, or has overrun the one before it.
  if (size_class == 0 || size_class >= free_.size()) __builtin_trap();
  header->next_free = std::exchange(free_[size_class], header);
}

size_t RepeatableHeap::SizeOf(const void* block) {
  return (size_t{1} << (static_cast<const Header*>(block) - 1)->size_class) - sizeof(Header);
}

// RocksDB passes blocks from `operator new` to this function of the C library.
[[gnu::weak]] size_t UsableSize(void* block) __asm__("malloc_usable_size");
size_t UsableSize(void* block) {
  static void* const next = dlsym(RTLD_NEXT, "malloc_usable_size");
  return IsInHeap(block) ? RepeatableHeap::SizeOf(block) : reinterpret_cast<size_t (*)(void*)>(next)(block);
}

Runner WithRepeatableHeap(Runner run) {
  return [run = std::move(run)](const Scenario& scenario, Choices& choices, Observer* observer, const Checks& checks) {
    RepeatableHeap heap;
    Bystanders bystanders(choices, observer);
    Choices shielded = Choices::FromSource(bystanders);
    return run(scenario, shielded, observer != nullptr ? &bystanders : nullptr, checks);
  };
}

}  // namespace lockstep::sim::app

[[gnu::weak]] void* operator new(size_t bytes) { return lockstep::sim::app::AllocateBlock(bytes); }
[[gnu::weak]] void operator delete(void* block) noexcept { lockstep::sim::app::FreeBlock(block); }
[[gnu::weak]] void operator delete(void* block, size_t /*bytes*/) noexcept { operator delete(block); }
