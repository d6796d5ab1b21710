// SessionEnding ends ZooKeeper's sessions after a start that has ignored --force-new-cluster. An only voter serves at
// once after such a start, although its files may be an older copy that lacks a lock.
//
// That start leaves a marker (MemberRecord::has_sessions_to_end), so that a later one finishes the work with or without
// the flag. Every member has this object, because its observers may serve ZooKeeper's clients even if it does not.
#ifndef LOCKSTEP_SERVER_MEMBER_SESSION_ENDING_H_
#define LOCKSTEP_SERVER_MEMBER_SESSION_ENDING_H_

#include "runtime/clock.h"
#include "runtime/driver/consensus.h"
#include "runtime/lifetime.h"
#include "server/member/former_sessions.h"
#include "server/member/member_book.h"
#include "server/member/publication.h"
#include "server/member/settings.h"
#include "server/store/kv_machine.h"
#include "server/store/replicated_store.h"
#include "server/telemetry/log_lines.h"

namespace lockstep::server {

class SessionEnding {
 public:
  // Member holds the components that a SessionEnding uses. They must outlive it.
  struct Member {
    runtime::Scheduler& scheduler;
    const Settings& settings;
    SeldomLines& seldom;
    MemberBook& book;
    const KvMachine& machine;
    ReplicatedStore& store;
    const Publication& publication;
    const runtime::Consensus& node;
  };

  // Begins the work if the marker is set.
  explicit SessionEnding(const Member& member);
  SessionEnding(const SessionEnding&) = delete;
  SessionEnding& operator=(const SessionEnding&) = delete;

  // Returns true while no ZooKeeper client may be admitted, because this start or the next would end its session.
  bool is_pending() const { return is_pending_; }
  // Returns true while the member must neither report that it is ready, nor let observers catch up, which would then
  // admit clients. That is while the work is pending, and needs neither an operator nor another voter.
  bool is_awaited() const;

 private:
  bool is_only_voter() const;
  bool is_corrupt() const;
  void Continue();
  void ContinueSoon();
  void RemoveMarker();

  const Member member_;
  bool is_pending_;
  SessionEnder ender_;
  runtime::Timer timer_;
  runtime::Lifetime lifetime_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_SESSION_ENDING_H_
