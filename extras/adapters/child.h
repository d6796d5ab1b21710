// This header starts an adapter's processes, exchanges lines with them, and ends them.
//
// Each child leads a process group of its own, which is killed as a whole. If this program is killed, a small shell
// that has been told the groups kills them.
#ifndef LOCKSTEP_EXTRAS_ADAPTERS_CHILD_H_
#define LOCKSTEP_EXTRAS_ADAPTERS_CHILD_H_

#include <chrono>
#include <csignal>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "extras/adapters/child_cpu.h"

namespace lockstep::sim::adapter {

inline constexpr size_t kResponseBytesMax = 4 << 20;

class Child {
 public:
  // Runs `command` with /bin/sh. The child hangs if it does not end a response within `patience_millis`.
  static absl::StatusOr<std::unique_ptr<Child>> Start(const std::string& command, int patience_millis);
  ~Child();
  Child(const Child&) = delete;
  Child& operator=(const Child&) = delete;

  // Writes `input`, and reads up to the end of the first line that begins with `last_prefix`. The result may go on
  // beyond that line, and is valid until the next call. After an error, the child is of no further use.
  // Errors: Aborted if the child has ended, DeadlineExceeded if it hangs, and InvalidArgument if it writes too much.
  // The message continues a sentence whose subject is the child.
  absl::StatusOr<std::string_view> Exchange(std::string_view input, std::string_view last_prefix);

  // Returns what the last Exchange has read, even if it has failed.
  std::string_view output() const { return output_; }
  // Returns the end of what the child has written to its standard error.
  const std::string& errors() const { return errors_; }
  void ForgetErrors() { errors_.clear(); }
  // Returns the CPU that the child shares with the thread that has last used it, or -1.
  int cpu() const { return cpu_; }
  // Moves the child to the CPU of this thread's SharedCpu.
  void ShareCpu();
  // Returns true if the child has got any input.
  bool is_used() const { return is_used_; }
  // Returns the time that exchanges have taken since the last call.
  double TakeBusySeconds() { return std::exchange(busy_seconds_, 0); }
  // Closes the child's input. Returns true if it then ends without more output.
  bool EndsWithInput();
  void CloseInput();
  // Waits until the child has exited, but not past `deadline`. Its output is dropped.
  void AwaitExit(std::chrono::steady_clock::time_point deadline);

 private:
  explicit Child(int patience_millis) : patience_millis_(patience_millis) {}
  absl::StatusOr<std::string_view> AwaitResponse(std::string_view input, std::string_view last_prefix);
  absl::Status Await(std::string_view& unwritten, int timeout_millis);
  bool HasExited(siginfo_t& info) const;
  absl::Status Ended();
  absl::Status Hung(std::string_view unfinished_line, std::string_view last_prefix) const;
  size_t ReadErrors();

  const int patience_millis_;
  int cpu_ = SharedCpu::Current();
  bool is_used_ = false;
  double busy_seconds_ = 0;
  int pid_ = 0;
  int input_ = -1;
  int input_reader_ = -1;  // This end stays open, so that a write to a dead child raises no SIGPIPE.
  int output_reader_ = -1;
  int errors_reader_ = -1;
  std::string output_;
  std::string errors_;
};

}  // namespace lockstep::sim::adapter

#endif  // LOCKSTEP_EXTRAS_ADAPTERS_CHILD_H_
