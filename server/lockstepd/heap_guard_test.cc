#include "server/lockstepd/heap_guard.h"

#include <gtest/gtest.h>
#include <sys/resource.h>

#include <array>
#include <cstddef>
#include <cstdlib>
#include <new>

extern "C" void MallocExtension_ReleaseFreeMemory() __attribute__((weak));

namespace lockstep::server {
namespace {

bool CanAllocate(size_t bytes) {
  void* volatile const block = ::operator new(bytes, std::nothrow);
  const bool is_allocated = block != nullptr;
  ::operator delete(block);
  return is_allocated;
}

// Leaves 64 MiB free, of which every other block has been returned to the system, and lets the heap grow no further.
void ScatterFreeMemory() {
  constexpr size_t kBlockBytes = 512 << 10;
  std::array<void* volatile, 128> blocks{};
  CanAllocate(blocks.size() * kBlockBytes);
  for (void* volatile& block : blocks) block = ::operator new(kBlockBytes);
  for (size_t i = 0; i < blocks.size(); i += 2) ::operator delete(blocks[i]);
  MallocExtension_ReleaseFreeMemory();
  for (size_t i = 1; i < blocks.size(); i += 2) ::operator delete(blocks[i]);
  const rlimit limit{.rlim_cur = 1 << 20, .rlim_max = 1 << 20};
  setrlimit(RLIMIT_DATA, &limit);
}

// Returns the number of the first expectation that fails, or 0.
int AllocateInFullHeap() {
  ScatterFreeMemory();
  if (CanAllocate(48 << 20)) return 1;
  FitHeapToMemoryLimit();
  if (!CanAllocate(48 << 20)) return 2;
  return CanAllocate(256 << 20) ? 3 : 0;
}

TEST(HeapGuardTest, AnAllocationFailsOnlyIfTheJoinedFreeMemoryIsTooSmall) {
  if (MallocExtension_ReleaseFreeMemory == nullptr) GTEST_SKIP() << "This build does not use tcmalloc.";
  EXPECT_EXIT(std::_Exit(AllocateInFullHeap()), testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace lockstep::server
