#include "runtime/rocks/storage_environment.h"

#include <rocksdb/env.h>
#include <rocksdb/file_system.h>
#include <sys/resource.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <deque>
#include <exception>
#include <mutex>
#include <system_error>
#include <utility>

#include "runtime/descriptors/standard_streams.h"

namespace lockstep::runtime {
namespace {

// Lowers the scheduling priority. On Linux this affects only the calling thread.
void LowerThreadPriority() {
  constexpr int kNiceness = 10;
  setpriority(PRIO_PROCESS, 0, kNiceness);
}

// ReaderPool has the threads that help with parallel reads. It starts them on demand, and they never exit. They
// keep the normal priority, because the event loop waits for them, and other programs would otherwise delay it.
class ReaderPool final {
 public:
  static ReaderPool& OfProcess() {
    static auto* const pool = new ReaderPool;
    return *pool;
  }

  void Run(size_t helpers, absl::FunctionRef<void()> work) {
    std::exception_ptr thrown;  // A storage engine's `failed` callback may throw on any of the threads.
    {
      Call call{*this, work, thrown};
      Submit(call, std::min(helpers, kThreadsMax));
      work();
    }
    if (thrown != nullptr) std::rethrow_exception(thrown);
  }

 private:
  static constexpr size_t kThreadsMax = 7;

  struct Call {
    // The destructor cancels this call's requests that no thread has started, and waits for the running ones.
    ~Call() {
      std::unique_lock lock(pool.mutex_);
      std::erase(pool.requests_, this);
      pool.has_finished_.wait(lock, [this] { return running == 0; });
    }

    ReaderPool& pool;
    absl::FunctionRef<void()> work;
    std::exception_ptr& thrown;
    size_t running = 0;
  };

  void Submit(Call& call, size_t helpers) {
    const std::lock_guard lock(mutex_);
    requests_.insert(requests_.end(), helpers, &call);
    try {
      for (; threads_ < helpers; ++threads_) std::thread([this] { Serve(); }).detach();
    } catch (const std::system_error&) {  // No thread could be started, so the caller does more of the work.
    }
    for (size_t i = 0; i < helpers; ++i) has_request_.notify_one();
  }

  void Serve() {
    std::unique_lock lock(mutex_);
    while (true) {
      has_request_.wait(lock, [this] { return !requests_.empty(); });
      Call& call = *requests_.front();
      requests_.pop_front();
      ++call.running;
      lock.unlock();
      try {
        call.work();
        lock.lock();
      } catch (...) {
        lock.lock();
        call.thrown = std::current_exception();
      }
      if (--call.running == 0) has_finished_.notify_all();
    }
  }

  std::mutex mutex_;  // Guards the members below, Call::thrown and Call::running.
  std::condition_variable has_request_;
  std::condition_variable has_finished_;
  std::deque<Call*> requests_;
  size_t threads_ = 0;
};

// RealDisk is the operating system's file system, on which no writable file becomes a standard stream.
class RealDisk final : public rocksdb::FileSystemWrapper {
 public:
  RealDisk() : FileSystemWrapper(rocksdb::FileSystem::Default()) {}

  const char* Name() const override { return "lockstep.RealDisk"; }
  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    FillStandardStreams();
    return target()->NewWritableFile(path, options, file, debug);
  }
  rocksdb::IOStatus ReopenWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                       std::unique_ptr<rocksdb::FSWritableFile>* file,
                                       rocksdb::IODebugContext* debug) override {
    FillStandardStreams();
    return target()->ReopenWritableFile(path, options, file, debug);
  }
  rocksdb::IOStatus NewRandomRWFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSRandomRWFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    FillStandardStreams();
    return target()->NewRandomRWFile(path, options, file, debug);
  }
};

class SystemEnvironment final : public StorageEnvironment {
 public:
  explicit SystemEnvironment(std::shared_ptr<rocksdb::Env> files)
      : files_(files != nullptr ? std::move(files) : rocksdb::NewCompositeEnv(std::make_shared<RealDisk>())) {}

  rocksdb::Env& env() override { return *files_; }
  std::unique_ptr<rocksdb::Env> MakeEnv(const std::shared_ptr<rocksdb::FileSystem>& files) override {
    return rocksdb::NewCompositeEnv(files);
  }

  int open_files_max() const override {
    constexpr rlim_t kLeast = 20;
    constexpr rlim_t kMost = 1000;
    // This many file descriptors are subtracted from the table cache's limit. They are for table files that are being
    // written, and for RocksDB's rounding up of the size of each cache shard.
    constexpr rlim_t kUncached = 16;
    rlimit limit{};
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return kLeast;
    return static_cast<int>(std::clamp(limit.rlim_cur / 8, kLeast + kUncached, kMost) - kUncached);
  }

  // RocksDB's compaction pool has one thread, so one task is enough to lower its priority.
  void LowerCompactionPriority() override {
    rocksdb::Env::Default()->Schedule([](void*) { LowerThreadPriority(); }, nullptr, rocksdb::Env::Priority::LOW);
  }

  std::jthread StartThread(std::function<void()> work) override {
    try {
      return std::jthread(work);
    } catch (const std::system_error&) {
      work();
      return {};
    }
  }

  void RunInParallel(size_t helpers, absl::FunctionRef<void()> work) override {
    if (helpers == 0) return work();
    ReaderPool::OfProcess().Run(helpers, work);
  }

  bool WaitUntil(absl::FunctionRef<bool()> condition, int64_t timeout_micros) override {
    std::unique_lock lock(mutex_);
    return changed_.wait_for(lock, std::chrono::microseconds(timeout_micros), condition);
  }

  void NotifyAll() override {
    const std::lock_guard lock(mutex_);
    changed_.notify_all();
  }

 private:
  const std::shared_ptr<rocksdb::Env> files_;
  std::mutex mutex_;
  std::condition_variable changed_;
};

}  // namespace

std::shared_ptr<StorageEnvironment> MakeSystemEnvironment(std::shared_ptr<rocksdb::Env> files) {
  return std::make_shared<SystemEnvironment>(std::move(files));
}

}  // namespace lockstep::runtime
