// MemberServer is one member of the key-value store, from the first look at its data directory to its shutdown.
//
// It runs four steps in order:
// 1. FinishRestore completes a pending restore from a backup, and waits for the other restored members.
// 2. MemberData::Open opens the data directory. Before a forced start, RivalSearch looks for the former leader.
// 3. Introduction asks the other members for the ids of a new member. For any other, RivalSearch looks for its
// original.
// 4. Daemon runs the Raft node and serves clients.
//
// No other code assembles a member: lockstepd runs this class on a PosixEnvironment, and server/sim/member on a
// simulated one. It never blocks to wait for other members, so several servers can share one scheduler. Destroying it
// is safe at any step.
#ifndef LOCKSTEP_SERVER_MEMBER_MEMBER_SERVER_H_
#define LOCKSTEP_SERVER_MEMBER_MEMBER_SERVER_H_

#include <functional>
#include <memory>

#include "absl/status/status.h"
#include "server/member/environment.h"
#include "server/member/settings.h"
#include "server/telemetry/log_lines.h"

namespace lockstep::server {

class Daemon;

class MemberServer {
 public:
  // All three callbacks must be set, and none may destroy the server.
  struct Callbacks {
    // Called once, possibly within Start: with OK when the member listens, or with the reason why it cannot.
    std::function<void(const absl::Status&)> started;
    // Called when the member has caught up with a leader and serves clients.
    std::function<void()> ready;
    // Called when a started member cannot continue and should be destroyed. The code is Cancelled if the member was
    // removed from the cluster.
    std::function<void(const absl::Status&)> stopped;
  };

  // `env` and `log` must outlive this object.
  MemberServer(MemberEnvironment& env, Settings settings, const LogLines& log, Callbacks callbacks);
  ~MemberServer();
  MemberServer(const MemberServer&) = delete;
  MemberServer& operator=(const MemberServer&) = delete;

  // Runs the startup as far as possible without waiting for other members, and continues it in tasks of the scheduler.
  // Call it once.
  void Start();
  // Hands leadership over, lets open calls finish, and calls `done` within a few seconds. Requires: daemon() is set.
  void Shutdown(std::function<void()> done);

  // Returns null until the member has started.
  const Daemon* daemon() const { return daemon_.get(); }
  // Returns true while the start waits for the other members of a restored cluster.
  bool awaits_restored_members() const;

 private:
  struct Startup;

  absl::Status OpenNetwork();
  absl::Status OpenData();
  // Returns the callback of a RivalSearch, which continues the startup with `next`.
  std::function<void(const absl::Status&)> AfterSearch(absl::Status (MemberServer::*next)());
  absl::Status StartDaemon();
  // Calls `started` if a startup step has failed or the daemon is now running.
  void AfterStep(const absl::Status& status);

  MemberEnvironment& env_;
  const Settings settings_;
  const LogLines& log_;
  const Callbacks callbacks_;
  SeldomLines seldom_;
  std::unique_ptr<Startup> startup_;  // The pointer is null before and after the startup.
  std::unique_ptr<Daemon> daemon_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_MEMBER_SERVER_H_
