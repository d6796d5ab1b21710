#include "cli/isolation/worker_process.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <mutex>
#include <new>
#include <optional>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "cli/isolation/crash_handler.h"
#include "cli/isolation/watchdog.h"

namespace lockstep::cli {

// The worker and its parent both map this memory. The worker's output from offset `flushed` to offset `sent` is in
// `buffer`, and earlier output has been written to the pipe. So no bytes are lost if the worker dies, and sending
// rarely needs a system call.
struct WorkerChannel::Shared {
  std::atomic<uint64_t> progress = 0;
  std::atomic<uint64_t> flushed = 0;
  std::atomic<uint64_t> sent = 0;
  std::atomic<int> signal = 0;
  std::atomic<bool> has_returned = false;
  std::atomic<bool> has_stalled = false;
  std::array<char, kWorkerNoteBytes> note;
  std::array<char, 32 << 10> buffer;
};

void WorkerChannel::Send(std::string_view bytes) {
  while (!bytes.empty()) {
    if (shared_.sent - shared_.flushed == shared_.buffer.size()) Flush();
    const uint64_t sent = shared_.sent;
    const size_t used = sent - shared_.flushed;
    const size_t count = bytes.copy(shared_.buffer.data() + used, shared_.buffer.size() - used);
    shared_.sent.store(sent + count, std::memory_order_release);
    bytes.remove_prefix(count);
  }
}

void WorkerChannel::Flush() {
  for (std::string_view rest(shared_.buffer.data(), shared_.sent - shared_.flushed); !rest.empty();) {
    const ssize_t written = write(pipe_, rest.data(), rest.size());
    if (written < 0 && errno != EINTR) _exit(EXIT_FAILURE);
    if (written > 0) rest.remove_prefix(static_cast<size_t>(written));
  }
  shared_.flushed = shared_.sent.load();
}

void WorkerChannel::Progress() { shared_.progress.store(shared_.progress + 1, std::memory_order_relaxed); }

std::span<char> WorkerChannel::note() { return shared_.note; }

void WorkerChannel::GiveUp() {
  shared_.has_stalled = true;
  std::abort();
}

namespace {

constexpr int kTickMillis = 10;
// A dying worker has this many polling intervals (kTickMillis) to print its stack.
constexpr int kDyingTicksMax = 1000;
constexpr size_t kOutputBytesMax = 64 << 10;

class WorkerPipe {
 public:
  WorkerPipe() = default;
  WorkerPipe(const WorkerPipe&) = delete;
  WorkerPipe& operator=(const WorkerPipe&) = delete;
  ~WorkerPipe() {
    Close(ends_[0]);
    Close(ends_[1]);
  }

  bool Open() { return pipe2(ends_.data(), O_CLOEXEC) == 0 && fcntl(ends_[0], F_SETFL, O_NONBLOCK) == 0; }
  int read_end() const { return ends_[0]; }
  int write_end() const { return ends_[1]; }
  void CloseWriteEnd() { Close(ends_[1]); }
  // Passes one chunk of the available bytes to `take`, or returns false if there are none. Closes the pipe on EOF.
  bool ReadSome(absl::FunctionRef<void(std::string_view)> take) {
    if (ends_[0] < 0) return false;
    std::array<char, 64 << 10> piece;
    const ssize_t count = read(ends_[0], piece.data(), piece.size());
    if (count == 0) Close(ends_[0]);
    if (count > 0) take({piece.data(), static_cast<size_t>(count)});
    return count > 0;
  }

 private:
  static void Close(int& end) {
    if (end >= 0) close(end);
    end = -1;
  }

  std::array<int, 2> ends_ = {-1, -1};
};

class Worker {
 public:
  Worker(const WorkerOptions& options, absl::FunctionRef<void(std::string_view)> receive)
      : options_(options), receive_(receive) {}
  Worker(const Worker&) = delete;
  Worker& operator=(const Worker&) = delete;
  ~Worker() {
    if (pid_ > 0 && !status_.has_value()) {
      kill(pid_, SIGKILL);
      Reap(0);
    }
    if (shared_ != nullptr) munmap(shared_, sizeof(*shared_));
  }

  // Returns false, and sets errno, if the process cannot be created.
  bool Start(absl::FunctionRef<void(WorkerChannel&)> work) {
    void* const memory = mmap(nullptr, sizeof(*shared_), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (memory == MAP_FAILED) return false;
    shared_ = new (memory) WorkerChannel::Shared;
    // Forks are serialized, because a worker that inherited another worker's write ends would keep those pipes open.
    static std::mutex forking;
    const std::lock_guard<std::mutex> lock(forking);
    if (!stream_.Open() || (options_.output != WorkerOutput::kInherit && !errors_.Open())) return false;
    PrepareCrashHandler();
    std::fflush(nullptr);  // Without a flush, both processes would write the buffered output.
    const pid_t caller = getpid();
    pid_ = fork();
    if (pid_ == 0) Work(caller, work);
    if (pid_ < 0) return false;
    stream_.CloseWriteEnd();
    errors_.CloseWriteEnd();
    return true;
  }

  WorkerEnd Await() {
    Watchdog watchdog(pid_, options_.stall_seconds, kStalledGrowthBytes);
    Clock::time_point checked = Clock::now();
    double waited_seconds = 0;
    while (!status_.has_value()) {
      waited_seconds += Poll();
      ReadPipes();
      // The pipe closes when the worker process ends.
      if (stream_.read_end() < 0) {
        kill(pid_, SIGKILL);
        Reap(0);
      } else if (Clock::now() - checked >= std::chrono::milliseconds(kTickMillis) && !Reap(WNOHANG)) {
        Supervise(watchdog, waited_seconds);
        checked = Clock::now();
        waited_seconds = 0;
      }
    }
    while (ReadPipes()) {
    }
    ReceiveUnflushed();
    WorkerEnd end = Describe();
    end.longest_pause_seconds = watchdog.longest_pause_seconds();
    return end;
  }

 private:
  using Clock = std::chrono::steady_clock;

  // Runs the worker. It is noexcept because an exception must not unwind into the copy of the caller's stack.
  [[noreturn]] void Work(pid_t caller, absl::FunctionRef<void(WorkerChannel&)> work) noexcept {
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != caller) _exit(EXIT_FAILURE);
    // Ignore the signals that terminals and job schedulers send to every process of a job, so that they do not look
    // like a crash of the simulator run. The parent decides whether to finish the run, and the worker dies with the
    // parent.
    std::signal(SIGINT, SIG_IGN);
    std::signal(SIGTERM, SIG_IGN);
    if (errors_.write_end() >= 0) dup2(errors_.write_end(), STDERR_FILENO);
    InstallCrashHandler(shared_->signal, options_.output != WorkerOutput::kDiscard);
    // The exit handlers and static destructors inherited from the parent process must not run in the worker.
    on_exit([](int status, void*) { _exit(status); }, nullptr);
    WorkerChannel channel(*shared_, stream_.write_end());
    work(channel);
    std::fflush(stdout);
    shared_->has_returned = true;
    _exit(EXIT_SUCCESS);
  }

  // Waits at most kTickMillis for the worker's output, and returns the seconds waited. The result is capped, so that
  // time during which this process was stopped by a signal does not count as a stall.
  double Poll() const {
    std::array<pollfd, 2> pipes = {{{stream_.read_end(), POLLIN, 0}, {errors_.read_end(), POLLIN, 0}}};
    const Clock::time_point began = Clock::now();
    poll(pipes.data(), pipes.size(), kTickMillis);
    return std::min(std::chrono::duration<double>(Clock::now() - began).count(), kTickMillis / 1000.0);
  }

  bool ReadPipes() {
    const bool has_output = errors_.ReadSome([this](std::string_view text) {
      if (options_.output == WorkerOutput::kCapture) output_ += text;
      if (output_.size() > kOutputBytesMax) output_.erase(0, output_.size() - kOutputBytesMax);
    });
    const bool has_stream = stream_.ReadSome([this](std::string_view bytes) {
      received_ += bytes.size();
      receive_(bytes);
    });
    return has_output || has_stream;
  }

  void Supervise(Watchdog& watchdog, double waited_seconds) {
    if (shared_->signal != 0 || shared_->has_stalled) {
      if (++dying_ticks_ > kDyingTicksMax) kill(pid_, SIGKILL);
    } else if (watchdog.HasStalled(shared_->progress, waited_seconds)) {
      shared_->has_stalled = true;
      kill(pid_, options_.output == WorkerOutput::kDiscard ? SIGKILL : SIGABRT);
    }
  }

  // Returns true if the process has ended. If the program ignores SIGCHLD, the status is lost and reads as 0.
  bool Reap(int flags) {
    int status = 0;
    pid_t reaped = 0;
    do {
      reaped = waitpid(pid_, &status, flags);
    } while (reaped < 0 && errno == EINTR);
    if (reaped != 0) status_ = status;
    return reaped != 0;
  }

  // Delivers the bytes left in the shared buffer. Validates the counters, because the worker may have corrupted them.
  void ReceiveUnflushed() {
    const uint64_t flushed = shared_->flushed, sent = shared_->sent;
    if (flushed > received_ || received_ >= sent || sent - flushed > shared_->buffer.size()) return;
    receive_({shared_->buffer.data() + (received_ - flushed), sent - received_});
  }

  WorkerEnd Describe() const {
    WorkerEnd end{.output = output_, .note = std::string(shared_->note.data(), shared_->note.size())};
    if (shared_->has_returned) return end;
    end.kind = shared_->has_stalled ? WorkerEnd::Kind::kStalled : WorkerEnd::Kind::kCrashed;
    const int status = status_.value_or(0);
    const int signal = shared_->signal != 0 ? shared_->signal.load() : WIFSIGNALED(status) ? WTERMSIG(status) : 0;
    end.crash = signal != 0 ? "crashed with " + DescribeSignal(signal)
                            : absl::StrCat("ended the process with exit status ", WEXITSTATUS(status));
    return end;
  }

  const WorkerOptions options_;
  const absl::FunctionRef<void(std::string_view)> receive_;
  WorkerChannel::Shared* shared_ = nullptr;
  WorkerPipe stream_;
  WorkerPipe errors_;
  pid_t pid_ = -1;
  std::optional<int> status_;  // The wait status is set once the process has been reaped.
  uint64_t received_ = 0;
  int dying_ticks_ = 0;
  std::string output_;
};

}  // namespace

absl::StatusOr<WorkerEnd> RunInWorker(const WorkerOptions& options, absl::FunctionRef<void(WorkerChannel&)> work,
                                      absl::FunctionRef<void(std::string_view)> receive) {
  Worker worker(options, receive);
  if (worker.Start(work)) return worker.Await();
  return absl::ResourceExhaustedError(absl::StrCat("cannot create a worker process: ", std::strerror(errno)));
}

}  // namespace lockstep::cli
