// An Observer is notified of what a State does while it applies commands. The server builds responses and watch events
// from these notifications.
#ifndef LOCKSTEP_KVSM_ZNODES_OBSERVER_H_
#define LOCKSTEP_KVSM_ZNODES_OBSERVER_H_

#include <cstdint>
#include <span>
#include <string_view>

#include "kvsm/znodes/batch.h"
#include "kvsm/znodes/protocol.h"

namespace lockstep::znodes {

// A Change is the cause of a watch event. Creating or deleting a node produces two changes: first one for the node,
// then a kChildrenChanged for its parent. Setting an ACL produces no change.
struct Change {
  EventType type = EventType::kCreated;
  std::string_view path;
  Zxid zxid = 0;
  // Holds the ACL of the node at `path`. For a deleted node, it holds the ACL from before the deletion.
  std::span<const Acl> acl;
};

// An observer's methods are called synchronously, and their arguments are valid only during the call. They must not
// change the state. All methods except OnChange may read the state, because no transaction is half applied then.
class Observer {
 public:
  virtual ~Observer() = default;

  // Is called before the first record of a batch. If it returns false, OnWrite is not called for this batch, and no
  // response is encoded.
  virtual bool OnBatch(const BatchHeader& header) = 0;

  // Reports each request in the log to create or resume a session (Open), whichever server sent it. `epoch` is the
  // session's new epoch, a number that increases each time the session is resumed. It is 0 if the request was refused.
  virtual void OnOpen(OwnerId owner, const Open& open, int64_t epoch) = 0;

  // Reports each change of a successful transaction, in order, and before OnWrite or OnSessionEnded.
  virtual void OnChange(const Change& change) = 0;

  // Reports that a Write record has been executed, successfully or not. `error` belongs in the response's header.
  // `body` is the rest of the response, and is empty unless `error` is kOk. For kCloseSession, OnSessionEnded follows.
  virtual void OnWrite(const Write& write, Error error, std::string_view body) = 0;

  // Reports that a session has been closed or has expired, and that its ephemeral nodes have been deleted.
  virtual void OnSessionEnded(SessionId session) = 0;

  // Reports each Note in the log, with the header of its batch.
  virtual void OnNote(const BatchHeader& /*header*/, const Note& /*note*/) {}
};

}  // namespace lockstep::znodes

#endif  // LOCKSTEP_KVSM_ZNODES_OBSERVER_H_
