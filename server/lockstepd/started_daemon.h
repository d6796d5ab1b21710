// StartedDaemon runs lockstepd as a child process with a single-member cluster, for tests of its external behaviour.
#ifndef LOCKSTEP_SERVER_LOCKSTEPD_STARTED_DAEMON_H_
#define LOCKSTEP_SERVER_LOCKSTEPD_STARTED_DAEMON_H_

#include <sys/types.h>

#include <functional>
#include <string>
#include <vector>

namespace lockstep::runtime {

class StartedDaemon {
 public:
  // The daemon keeps its data in `directory`/data and writes its stderr to `directory`/errors. `before` runs in the
  // child process before exec. `flags` are added to those of the single-member cluster.
  explicit StartedDaemon(const std::string& directory, const std::function<void()>& before = nullptr,
                         const std::vector<std::string>& flags = {});
  // Kills the daemon if it is still running.
  ~StartedDaemon();
  StartedDaemon(const StartedDaemon&) = delete;
  StartedDaemon& operator=(const StartedDaemon&) = delete;

  // Returns the daemon's next systemd notification, or an empty string after a timeout of one minute.
  std::string NextNotice();
  void Signal(int signal) const;
  // Waits until the daemon has taken over the handling of SIGTERM.
  void AwaitCatchesSignals() const;
  // Waits for the daemon to exit. Returns its exit status, or 128 plus the number of the signal that killed it.
  int Wait();
  std::string Errors() const;

 private:
  const std::string directory_;
  const int notices_;
  pid_t pid_ = -1;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_LOCKSTEPD_STARTED_DAEMON_H_
