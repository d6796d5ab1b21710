// C++ tests start lockstepd, or etcd, which accepts the same flags, through these classes.
#ifndef LOCKSTEP_TESTS_SUPPORT_DAEMON_H_
#define LOCKSTEP_TESTS_SUPPORT_DAEMON_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "tests/runtime/processes/process.h"
#include "tests/support/scratch.h"

namespace lockstep::tests {

std::string LockstepdPath();
// The launcher finds this program through PATH.
inline constexpr const char* kEtcdPath = "etcd";

// The defaults describe the only member of a cluster.
struct DaemonMember {
  std::string program = LockstepdPath();
  std::string name = "m1";
  std::string client_url = "http://" + NewAddress();
  std::string peer_url = "http://" + NewAddress();
  std::string initial_cluster = name + "=" + peer_url;
};

// StartedDaemon runs one member as a child process.
class StartedDaemon {
 public:
  // The daemon keeps its data in `directory`/data and writes its stderr to `directory`/errors. `before` runs in the
  // child process before exec. `flags` are added to those that describe `member`.
  explicit StartedDaemon(const std::string& directory, const std::function<void()>& before = nullptr,
                         const std::vector<std::string>& flags = {}, const DaemonMember& member = {});
  // Kills the daemon if it is still running.
  ~StartedDaemon();
  StartedDaemon(const StartedDaemon&) = delete;
  StartedDaemon& operator=(const StartedDaemon&) = delete;

  // Returns the daemon's next systemd notification, or an empty string after a timeout of one minute.
  std::string NextNotice();
  void Signal(int signal) const { process_.Signal(signal); }
  // Waits until the daemon has taken over the handling of SIGTERM.
  void AwaitCatchesSignals() const;
  // Waits for the daemon to exit. Returns its exit status, or 128 plus the number of the signal that killed it.
  int Wait() { return process_.Wait(); }
  std::string Errors() const;

 private:
  const std::string directory_;
  const int notices_;
  Process process_;
};

// DaemonCluster runs a StartedDaemon for each member of a new cluster.
class DaemonCluster {
 public:
  // If there is a certificate, the client ports use TLS without asking clients for certificates.
  DaemonCluster(const std::string& program, size_t members, const std::string& cert_file = "",
                const std::string& key_file = "");

  const std::vector<std::string>& client_urls() const { return client_urls_; }
  void Start(size_t member);
  void Kill(size_t member) { daemons_[member].reset(); }
  void Signal(size_t member, int signal) const { daemons_[member]->Signal(signal); }

 private:
  const std::string directory_ = NewDirectory();
  const std::vector<std::string> flags_;
  std::vector<DaemonMember> members_;
  std::vector<std::string> client_urls_;
  std::vector<std::unique_ptr<StartedDaemon>> daemons_;
};

}  // namespace lockstep::tests

#endif  // LOCKSTEP_TESTS_SUPPORT_DAEMON_H_
