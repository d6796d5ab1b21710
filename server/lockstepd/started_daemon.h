// StartedDaemon: lockstepd as a process, a cluster of one, for tests of what operators and systems see of it.
#ifndef LOCKSTEP_SERVER_LOCKSTEPD_STARTED_DAEMON_H_
#define LOCKSTEP_SERVER_LOCKSTEPD_STARTED_DAEMON_H_

#include <sys/types.h>

#include <functional>
#include <string>
#include <vector>

namespace lockstep::runtime {

class StartedDaemon {
 public:
  // Keeps its files in `folder`/data, its errors in `folder`/errors. `before` runs in the process before the program;
  // `flags` are said besides those of a cluster of one.
  explicit StartedDaemon(const std::string& folder, const std::function<void()>& before = nullptr,
                         const std::vector<std::string>& flags = {});
  // Kills it, if it still runs.
  ~StartedDaemon();
  StartedDaemon(const StartedDaemon&) = delete;
  StartedDaemon& operator=(const StartedDaemon&) = delete;

  // What systemd would hear next of it; empty: nothing for a minute.
  std::string NextNotice();
  void Signal(int signal) const;
  // Waits until it takes SIGTERM in a way of its own.
  void AwaitCatchesSignals() const;
  // Waits for its end: the exit status, or 128 + the signal that ended it.
  int Wait();
  std::string Errors() const;

 private:
  const std::string folder_;
  const int notices_;
  pid_t pid_ = -1;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_LOCKSTEPD_STARTED_DAEMON_H_
