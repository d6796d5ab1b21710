// ReportedSessions keeps the timeouts of silent sessions running when their server crashes, pauses or is cut off.
//
//   a server reports a session as silent       it answers that client again only once a later report is applied
//   its lease lapses while the report stands   the session's epoch is forfeited, and its connection is closed
//   a forfeited epoch's timeout has passed     any server expires it, unless the client has resumed the session
//
// Only the order and the timestamps of the log decide what is forfeited, so a session's own server learns of it before
// it answers again. Nothing here is a part of the replicated state. A server that lacks a report does nothing, and the
// session then expires a whole timeout after the lease (kvsm/znodes/batch.h). All times are State::clock_millis.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_REPORTED_SESSIONS_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_REPORTED_SESSIONS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "kvsm/znodes/batch.h"
#include "kvsm/znodes/state.h"
#include "server/zookeeper/silence_report.h"

namespace lockstep::zookeeper {

// It must see every batch that is applied, so a server replaces it after a snapshot.
class ReportedSessions {
 public:
  explicit ReportedSessions(znodes::OwnerId self) : self_(self) {}

  // Call this at the start of each batch. Returns the sessions of this server that have just been forfeited.
  std::vector<znodes::SessionId> OnBatch(const znodes::BatchHeader& header, const znodes::State& state);
  // Takes a report, or nothing for a note that cannot be read, which may have retracted any report.
  void OnReport(const znodes::BatchHeader& header, const std::optional<SilenceReport>& report, int64_t clock_millis);
  // Call this when a session has been resumed or has ended.
  void Forget(znodes::SessionId session) { forfeited_.erase(session); }

  // Returns true if another server's session may need to be expired. Batches must then keep the clock running.
  bool is_watching() const;
  // Returns a bounded number of the records that are due, and returns each again after `retry_millis`.
  std::vector<znodes::Expire> TakeDue(int64_t clock_millis, int64_t retry_millis);

 private:
  struct Reporter {
    int64_t number = 0;          // This is the highest number among the server's reports,
    int64_t applied_millis = 0;  // and that report was applied at this time.
    int64_t lease_end_millis = 0;
    std::vector<SilentSession> sessions;
  };
  struct Forfeited {
    int64_t epoch = 0;
    int64_t deadline_millis = 0;
  };

  znodes::OwnerId self_;
  // A report that was made by this time is not trusted, because a later one may have overtaken it unseen.
  std::optional<int64_t> unseen_millis_;
  std::map<znodes::OwnerId, Reporter> reporters_;
  std::map<znodes::SessionId, Forfeited> forfeited_;
};

}  // namespace lockstep::zookeeper

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_REPORTED_SESSIONS_H_
