// LogModel extends the reference model (Model) with the replicated commands: batches, session epochs, leases and
// expiry. It is the test oracle for the commands of znodes::State. Unlike State, it applies each command in a single
// call.
#ifndef LOCKSTEP_KVSM_ZNODES_MODEL_LOG_MODEL_H_
#define LOCKSTEP_KVSM_ZNODES_MODEL_LOG_MODEL_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "kvsm/znodes/batch.h"
#include "kvsm/znodes/model/model.h"
#include "kvsm/znodes/observer.h"

namespace lockstep::znodes::model {

class LogModel {
 public:
  struct Session {
    Password password{};
    int32_t timeout_millis = 0;
    OwnerId owner = 0;
    int64_t epoch = 0;
    int64_t last_number = 0;
  };

  // These methods correspond to the methods of State.
  void Apply(std::string_view batch, int64_t log_millis, bool no_space, Observer& observer);
  bool HasExpired(int64_t log_millis) const;
  void Expire(int64_t log_millis, Observer& observer);
  void ExtendLeases(int64_t log_millis);
  void SetConfig(std::string servers, Observer& observer);

  const Model& tree() const { return tree_; }
  const std::map<SessionId, Session>& sessions() const { return sessions_; }

 private:
  int64_t ClockAt(int64_t log_millis) const;
  void SetTime(int64_t log_millis);
  Moment Next() const { return {.zxid = tree_.zxid() + 1, .log_millis = clock_millis_}; }
  std::optional<SessionId> ExpiredSession(int64_t clock_millis) const;
  std::optional<std::string> DueNode(int64_t clock_millis) const;
  int64_t ApplyOpen(const Open& open, const BatchHeader& header);
  void ApplyWrite(const Write& write, const Moment& moment, bool wants_response, Observer& observer);
  void EndSession(SessionId session, Observer& observer);
  void Forget(SessionId session);

  Model tree_;
  std::map<SessionId, Session> sessions_;
  std::map<OwnerId, int64_t> lease_ends_;
  std::optional<int64_t> log_millis_;
  int64_t clock_millis_ = 0;  // Advances by each increase of the commands' log timestamps, and ignores decreases.
};

}  // namespace lockstep::znodes::model

#endif  // LOCKSTEP_KVSM_ZNODES_MODEL_LOG_MODEL_H_
