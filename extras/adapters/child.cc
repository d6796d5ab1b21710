#include "extras/adapters/child.h"

#include <fcntl.h>
#include <poll.h>
#include <spawn.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstring>
#include <mutex>
#include <set>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace lockstep::sim::adapter {
namespace {

using ChildClock = std::chrono::steady_clock;

constexpr size_t kErrorBytesKept = 8 << 10;
constexpr int kSliceMillis = 100;

// Runs `script` in a new process group, with `streams` as its standard streams. Returns 0 or an errno value.
int SpawnShell(std::string script, std::array<int, 3> streams, int& pid) {
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  for (int target = 0; target < 3; ++target) posix_spawn_file_actions_adddup2(&actions, streams[target], target);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETPGROUP);
  std::string shell = "/bin/sh";
  std::string flag = "-c";
  const std::array<char*, 4> arguments = {shell.data(), flag.data(), script.data(), nullptr};
  const int error = posix_spawn(&pid, shell.c_str(), &actions, &attributes, arguments.data(), environ);
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&actions);
  return error;
}

// The GroupKeeper sends the list of process groups to a shell, which kills them when this program's socket closes.
class GroupKeeper {
 public:
  static GroupKeeper& Get() {
    static auto* const keeper = new GroupKeeper();
    return *keeper;
  }

  int error() const { return error_; }
  void Set(int group, bool is_running) {
    const std::lock_guard<std::mutex> lock(mutex_);
    if (is_running) groups_.insert(-group);
    if (!is_running) groups_.erase(-group);
    const std::string line = absl::StrJoin(groups_, " ") + "\n";
    while (send(socket_, line.data(), line.size(), MSG_NOSIGNAL) < 0 && errno == EINTR) continue;
  }

 private:
  GroupKeeper() {
    // This program inherits the orphans of a killed shell, so that it can wait for their end.
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    std::array<int, 2> ends = {};
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0) {
      error_ = errno;
      return;
    }
    int pid = 0;
    error_ = SpawnShell(R"(while read -r line; do groups=$line; done; [ -z "$groups" ] || kill -s KILL -- $groups)",
                        {ends[0], ends[0], ends[0]}, pid);
    close(ends[0]);
    socket_ = ends[1];
  }

  std::mutex mutex_;
  std::set<int> groups_;  // The numbers are negative, as `kill` wants them.
  int socket_ = -1;
  int error_ = 0;
};

void CloseOnce(int& descriptor) {
  if (descriptor >= 0) close(std::exchange(descriptor, -1));
}

// Appends what can be read at once. Returns the number of bytes, 0 at the end of the stream, or -1 for no data.
ssize_t ReadSome(int descriptor, std::string& to) {
  std::array<char, 16 << 10> piece;
  const ssize_t count = read(descriptor, piece.data(), piece.size());
  if (count > 0) to.append(piece.data(), static_cast<size_t>(count));
  return count < 0 && errno != EAGAIN && errno != EINTR ? 0 : count;
}

}  // namespace

absl::StatusOr<std::unique_ptr<Child>> Child::Start(const std::string& command, int patience_millis) {
  std::unique_ptr<Child> child(new Child(patience_millis));
  int error = GroupKeeper::Get().error();
  const auto make_pipe = [&error](int& reader, int& writer, const int& own_end) {
    std::array<int, 2> ends = {-1, -1};
    if (error == 0 && pipe2(ends.data(), O_CLOEXEC) != 0) error = errno;
    reader = ends[0];
    writer = ends[1];
    if (error == 0 && fcntl(own_end, F_SETFL, O_NONBLOCK) != 0) error = errno;
  };
  int output_writer = -1;
  int errors_writer = -1;
  make_pipe(child->input_reader_, child->input_, child->input_);
  make_pipe(child->output_reader_, output_writer, child->output_reader_);
  make_pipe(child->errors_reader_, errors_writer, child->errors_reader_);
  // The shell waits for a line until the keeper knows of it, so that it cannot outlive this program. A crash is an
  // ordinary result here, so it must not fill the disk with core files.
  if (error == 0) {
    error = SpawnShell("read -r _ || exit; ulimit -c 0; " + command,
                       {child->input_reader_, output_writer, errors_writer}, child->pid_);
  }
  CloseOnce(output_writer);
  CloseOnce(errors_writer);
  if (error != 0) return absl::ResourceExhaustedError(absl::StrCat("cannot be started: ", std::strerror(error)));
  GroupKeeper::Get().Set(child->pid_, true);
  if (write(child->input_, "\n", 1) != 1) return absl::ErrnoToStatus(errno, "cannot be started");
  return child;
}

Child::~Child() {
  if (pid_ > 0) {
    kill(-pid_, SIGKILL);
    kill(pid_, SIGKILL);  // The child may have left its group.
    GroupKeeper::Get().Set(pid_, false);
    while (waitpid(pid_, nullptr, 0) < 0 && errno == EINTR) continue;
    while (waitpid(-pid_, nullptr, 0) > 0 || errno == EINTR) continue;
  }
  for (int* const descriptor : {&input_, &input_reader_, &output_reader_, &errors_reader_}) CloseOnce(*descriptor);
}

void Child::ShareCpu() {
  if (std::exchange(cpu_, SharedCpu::Current()) != SharedCpu::Current()) SharedCpu::Attract(pid_);
}

absl::StatusOr<std::string_view> Child::Exchange(std::string_view input, std::string_view last_prefix) {
  is_used_ = is_used_ || !input.empty();
  const ChildClock::time_point start = ChildClock::now();
  absl::StatusOr<std::string_view> response = AwaitResponse(input, last_prefix);
  busy_seconds_ += std::chrono::duration<double>(ChildClock::now() - start).count();
  return response;
}

absl::StatusOr<std::string_view> Child::AwaitResponse(std::string_view input, std::string_view last_prefix) {
  output_.clear();
  size_t line = 0;
  size_t searched = 0;
  // Only slices that pass are counted, so a suspend of this program is not taken for the child's hang. Output without
  // the last line is no progress, because a loop that never ends may well write some.
  int waited_millis = 0;
  for (ChildClock::time_point slice_start = ChildClock::now(); output_.size() <= kResponseBytesMax;) {
    if (ChildClock::now() - slice_start >= std::chrono::milliseconds(kSliceMillis)) {
      slice_start = ChildClock::now();
      waited_millis += kSliceMillis;
      // The child's own children may keep its output open after its end.
      if (siginfo_t info = {}; HasExited(info) && ReadSome(output_reader_, output_) <= 0) return Ended();
      if (waited_millis >= patience_millis_) return Hung(std::string_view(output_).substr(line), last_prefix);
    }
    if (const absl::Status status = Await(input, kSliceMillis); !status.ok() && output_.size() == searched)
      return status;
    const std::string_view text = output_;
    for (size_t end = text.find('\n', searched); end != std::string_view::npos; end = text.find('\n', line)) {
      if (text.substr(line).starts_with(last_prefix)) {
        if (input.empty()) return text;
        return absl::InvalidArgumentError("responded before it had read all of its input");
      }
      line = end + 1;
    }
    searched = text.size();
  }
  return absl::InvalidArgumentError(
      absl::StrCat("wrote more than ", kResponseBytesMax >> 20, " MiB without ending its response"));
}

// Writes from `unwritten`, waits until a stream is ready, and reads what there is.
absl::Status Child::Await(std::string_view& unwritten, int timeout_millis) {
  const ssize_t written = unwritten.empty() ? 0 : write(input_, unwritten.data(), unwritten.size());
  if (written > 0) unwritten.remove_prefix(static_cast<size_t>(written));
  std::array<pollfd, 3> streams = {
      {{output_reader_, POLLIN, 0}, {errors_reader_, POLLIN, 0}, {unwritten.empty() ? -1 : input_, POLLOUT, 0}}};
  poll(streams.data(), streams.size(), timeout_millis);
  if (streams[1].revents != 0) ReadErrors();
  return streams[0].revents != 0 && ReadSome(output_reader_, output_) == 0 ? Ended() : absl::OkStatus();
}

// The child is not reaped, so that its id stays reserved.
bool Child::HasExited(siginfo_t& info) const {
  return waitid(P_PID, static_cast<id_t>(pid_), &info, WEXITED | WNOHANG | WNOWAIT) != 0 || info.si_pid != 0;
}

// Describes how the child has ended, or says that it has only closed its output.
absl::Status Child::Ended() {
  siginfo_t info = {};
  for (int millis = 0; millis < patience_millis_; ++millis) {
    ReadErrors();
    if (HasExited(info)) break;
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  for (size_t bytes = 0, count = 1; count != 0 && bytes < kResponseBytesMax; bytes += count) count = ReadErrors();
  if (info.si_pid == 0) return absl::AbortedError("closed its standard output");
  // A shell reports its child's signal as 128 plus the signal's number.
  const bool has_exited = info.si_code == CLD_EXITED;
  const int signal = has_exited ? info.si_status - 128 : info.si_status;
  if (signal <= 0 || signal >= 32) return absl::AbortedError(absl::StrCat("exited with status ", info.si_status));
  return absl::AbortedError(absl::StrCat("was ended by signal ", signal, " (", strsignal(signal), ")"));
}

// How much of a response has arrived depends on timing, so the error quotes none of it.
absl::Status Child::Hung(std::string_view unfinished_line, std::string_view last_prefix) const {
  if (!unfinished_line.empty() && unfinished_line.starts_with(last_prefix))
    return absl::DeadlineExceededError("has not ended its last line with a newline");
  return absl::DeadlineExceededError(
      absl::StrCat("has not ended its response in ", patience_millis_ / 1000.0, " s (--patience allows more)"));
}

size_t Child::ReadErrors() {
  const ssize_t count = errors_reader_ < 0 ? -1 : ReadSome(errors_reader_, errors_);
  if (count == 0) CloseOnce(errors_reader_);
  if (errors_.size() > kErrorBytesKept) errors_.erase(0, errors_.size() - kErrorBytesKept);
  return count > 0 ? static_cast<size_t>(count) : 0;
}

bool Child::EndsWithInput() {
  CloseInput();
  return absl::IsAborted(Exchange("", "").status()) && output_.empty();
}

void Child::CloseInput() { CloseOnce(input_); }

void Child::AwaitExit(ChildClock::time_point deadline) {
  for (siginfo_t info = {}; !HasExited(info) && ChildClock::now() < deadline; output_.clear()) {
    if (ReadErrors() == 0 && ReadSome(output_reader_, output_) <= 0)
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
}

}  // namespace lockstep::sim::adapter
