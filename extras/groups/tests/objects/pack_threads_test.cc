#include <gtest/gtest.h>

#include <atomic>
#include <string>
#include <thread>
#include <vector>

#include "base/crc32c.h"
#include "extras/groups/packs/pack_store.h"
#include "runtime/posix/event_loop.h"
#include "runtime/posix/posix_files.h"

namespace lockstep::runtime {
namespace {

Datum MakeDatum(Index index) {
  const std::string bytes(500, static_cast<char>(index));
  return {{{index, 1}, static_cast<uint32_t>(bytes.size()), Crc32c(bytes)}, SharedBytes(bytes)};
}

TEST(PackThreadsTest, PinnedEntriesStayReadableWhileTheyMove) {
  EventLoop loop;
  const auto files = PosixFiles::Make(loop, testing::TempDir() + "/pack_threads", SyncMethod::kThread);
  ASSERT_TRUE(files.ok()) << files.status();
  PackStore store(**files, {.pack_bytes = 16 << 10});
  ASSERT_TRUE(store.Open({}).ok());
  store.EnableCollection();
  const std::vector<Datum> kept{MakeDatum(1), MakeDatum(2), MakeDatum(3)};
  for (const Datum& datum : kept) store.Pin(datum.reference);
  ASSERT_TRUE(store.Put(kept).ok());

  std::atomic<bool> is_over = false;
  std::vector<std::jthread> threads;
  threads.emplace_back([&] {
    while (!is_over) store.Scrub();
  });
  threads.emplace_back([&] {
    while (!is_over) {
      for (const Datum& datum : kept) {
        const auto data = store.Load(datum.reference);
        ASSERT_TRUE(data.ok() && *data == datum.data) << data.status();
      }
    }
  });
  // Each round writes garbage (unpinned entries) next to the live (pinned) entries, so that garbage collection must
  // move the live ones.
  for (Index round = 1; round <= 100; ++round) {
    std::vector<Datum> garbage;
    garbage.reserve(8);
    for (Index i = 0; i < 8; ++i) garbage.push_back(MakeDatum(round * 8 + i));
    const std::jthread writer([&] { EXPECT_TRUE(store.Put(garbage).ok()); });
    EXPECT_TRUE(store.Collect().ok());
  }
  is_over = true;
  threads.clear();
  EXPECT_GT(store.stats().rewritten_bytes, 0u);
  EXPECT_EQ(store.stats().damaged_reads, 0u);
}

}  // namespace
}  // namespace lockstep::runtime
