#include "runtime/posix/pooled_files.h"

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <future>
#include <latch>
#include <map>
#include <numeric>
#include <random>
#include <thread>

#include "gtest/gtest.h"
#include "runtime/posix/posix_files.h"

namespace lockstep::runtime {
namespace {

using QueuePtr = std::shared_ptr<WorkerPool::Queue>;

QueuePtr NewQueue() { return std::make_shared<WorkerPool::Queue>(); }

TEST(WorkerPool, RunsEachQueueInOrder) {
  constexpr int kQueues = 20;
  constexpr int kJobs = 500;
  std::vector<std::vector<int>> seen(kQueues);
  std::latch done(kQueues * kJobs);
  const auto pool = WorkerPool::Start({.threads = 4}).value();
  std::vector<QueuePtr> queues(kQueues);
  std::ranges::generate(queues, NewQueue);
  for (int job = 0; job < kJobs; ++job) {
    for (size_t i = 0; i < queues.size(); ++i) {
      pool->Add(queues[i], [&, i, job] {
        seen[i].push_back(job);
        done.count_down();
      });
    }
  }
  done.wait();
  pool->Stop();  // ThreadSanitizer sees this join, but not a wait that ends within libstdc++.
  std::vector<int> expected(kJobs);
  std::iota(expected.begin(), expected.end(), 0);
  for (const std::vector<int>& each : seen) EXPECT_EQ(each, expected);
}

TEST(WorkerPool, HungJobsDelayOnlyTheirQueuesAndSpareThreadsEnd) {
  constexpr size_t kHung = 6;
  std::latch release(1);
  std::latch all_done(kHung);
  std::promise<void> ran;
  std::atomic<size_t> followers = 0;
  const auto pool = WorkerPool::Start({.threads = 2, .spare_threads_max = 8, .blocked_micros = 1000}).value();
  for (size_t i = 0; i < kHung; ++i) {
    const QueuePtr queue = NewQueue();
    pool->Add(queue, [&] { release.wait(); });
    pool->Add(queue, [&] {
      ++followers;
      all_done.count_down();
    });
  }
  pool->Add(NewQueue(), [&] { ran.set_value(); });
  ran.get_future().wait();
  EXPECT_EQ(followers, 0);
  EXPECT_GT(pool->stats().threads, 2);
  release.count_down();
  all_done.wait();
  while (pool->stats().threads > 2) std::this_thread::yield();
  EXPECT_EQ(followers, kHung);
}

TEST(WorkerPool, NeverExceedsItsLimit) {
  std::latch release(1);
  const auto pool = WorkerPool::Start({.threads = 1, .spare_threads_max = 2, .blocked_micros = 1000}).value();
  for (int i = 0; i < 10; ++i) pool->Add(NewQueue(), [&] { release.wait(); });
  while (pool->stats().blocked < 3) std::this_thread::yield();
  EXPECT_EQ(pool->stats().threads, 3);
  EXPECT_EQ(pool->stats().waiting_queues, 7);
  release.count_down();
}

TEST(WorkerPool, RefusesUnusableOptions) {
  EXPECT_TRUE(absl::IsInvalidArgument(WorkerPool::Start({.threads = 0}).status()));
  EXPECT_TRUE(absl::IsInvalidArgument(WorkerPool::Start({.blocked_micros = 0}).status()));
}

class PooledFilesTest : public testing::Test {
 protected:
  static constexpr size_t kIdleFilesMax = 2;

  ~PooledFilesTest() override { std::filesystem::remove_all(root_); }

  static ptrdiff_t OpenDescriptors() { return std::distance(std::filesystem::directory_iterator("/proc/self/fd"), {}); }

  static std::string ContentOf(const File& file) {
    std::string content(file.Size().value(), '\0');
    content.resize(file.Read(0, content).value());
    return content;
  }

  const std::string root_ = testing::TempDir() + "/pooled_files";
  EventLoop loop_;
  const std::unique_ptr<PosixFiles> base_ = PosixFiles::Make(loop_, root_, SyncMethod::kThread).value();
  FileCache cache_{*base_, kIdleFilesMax};
  const std::unique_ptr<WorkerPool> pool_ = WorkerPool::Start({.threads = 2}).value();
  PooledFiles files_{loop_, *pool_, cache_, "groups/7"};
};

TEST_F(PooledFilesTest, CreatesItsDirectoryWithTheFirstFile) {
  EXPECT_TRUE(files_.List("").value().empty());
  EXPECT_TRUE(absl::IsNotFound(files_.List("below").status()));
  EXPECT_TRUE(absl::IsNotFound(files_.Open("a", OpenMode::kRead).status()));
  EXPECT_NE(files_.FreeBytes(), UINT64_MAX);
  EXPECT_TRUE(std::filesystem::is_empty(root_));
  ASSERT_TRUE(ReplaceFile(files_, "", "a", "text").ok());
  EXPECT_EQ(ReadWholeFile(*base_, "groups/7/a", 100).value(), "text");
}

TEST_F(PooledFilesTest, IdleFilesHoldNoDescriptorsUnlessTheyHaveUnsyncedWrites) {
  const ptrdiff_t before = OpenDescriptors();
  std::vector<std::unique_ptr<File>> open;
  for (int i = 0; i < 20; ++i) {
    open.push_back(files_.Open(std::to_string(i), OpenMode::kCreate).value());
    ASSERT_TRUE(open.back()->Write(0, std::to_string(i)).ok());
  }
  EXPECT_GE(OpenDescriptors(), before + 20);
  for (const auto& file : open) ASSERT_TRUE(file->Sync().ok());
  for (size_t i = 0; i < open.size(); ++i) EXPECT_EQ(ContentOf(*open[i]), std::to_string(i));
  EXPECT_LE(OpenDescriptors(), before + 2 * static_cast<ptrdiff_t>(kIdleFilesMax));
  open.clear();
  EXPECT_EQ(OpenDescriptors(), before);
}

TEST_F(PooledFilesTest, OpenFilesKeepTheirContentThroughRenamesAndRemovals) {
  std::mt19937 random(1);
  const auto any_name = [&random] { return std::to_string(random() % 6); };
  std::map<std::string, std::string> named;
  std::vector<std::pair<std::unique_ptr<File>, std::string>> open(12);
  for (int step = 0; step < 600; ++step) {
    const std::string name = any_name();
    const auto action = random() % 4;
    if (!named.contains(name)) {
      named[name] = std::to_string(step);
      ASSERT_TRUE(files_.Open(name, OpenMode::kCreate).value()->Write(0, named[name]).ok());
    } else if (action == 0) {
      ASSERT_TRUE(files_.Remove(name).ok());
      named.erase(name);
    } else if (action == 1) {
      const std::string to = any_name();
      ASSERT_TRUE(files_.Rename(name, to).ok());
      const std::string content = named.extract(name).mapped();
      named[to] = content;
    } else {
      open[random() % open.size()] = {files_.Open(name, OpenMode::kRead).value(), named[name]};
    }
    for (const auto& [file, content] : open) {
      if (file == nullptr) continue;
      ASSERT_EQ(ContentOf(*file), content) << "step " << step;
    }
  }
}

TEST_F(PooledFilesTest, AReaderSurvivesConcurrentRenames) {
  ASSERT_TRUE(ReplaceFile(files_, "", "0", "text").ok());
  FileCache uncached(*base_, 0);
  const std::unique_ptr<File> file = uncached.Open("groups/7/0", OpenMode::kRead).value();
  std::atomic<bool> is_renaming = true;
  std::jthread renamer([&] {
    for (int i = 0; i < 2000; ++i) {
      EXPECT_TRUE(uncached.Rename("groups/7/" + std::to_string(i), "groups/7/" + std::to_string(i + 1)).ok());
    }
    is_renaming = false;
  });
  while (is_renaming) ASSERT_EQ(ContentOf(*file), "text");
}

TEST_F(PooledFilesTest, ADestroyedViewDoesNotWaitAndCompletesNothing) {
  std::latch began(1);
  std::latch release(1);
  int calls = 0;
  auto view = std::make_unique<PooledFiles>(loop_, *pool_, cache_, "other");
  view->RunInBackground(
      [&] {
        began.count_down();
        release.wait();
        return absl::OkStatus();
      },
      [&](const absl::Status&) { ++calls; });
  view->RunInBackground([&] { return absl::InternalError(std::to_string(++calls)); }, [](const absl::Status&) {});
  began.wait();
  view.reset();
  release.count_down();
  while (pool_->stats().completed_jobs == 0) std::this_thread::yield();
  absl::Status result;
  files_.RunInBackground([] { return absl::AbortedError("result"); },
                         [&](const absl::Status& status) {
                           result = status;
                           loop_.Stop();
                         });
  loop_.Run();
  EXPECT_EQ(result, absl::AbortedError("result"));
  EXPECT_EQ(calls, 0);
}

}  // namespace
}  // namespace lockstep::runtime
