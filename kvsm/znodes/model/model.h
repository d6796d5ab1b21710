// Model is ZooKeeper's tree, written as plainly as possible. It is the oracle for znodes::State, and shares no logic
// with it. It knows nothing of logs or connections: the caller orders the transactions and chooses their zxids.
#ifndef LOCKSTEP_KVSM_ZNODES_MODEL_MODEL_H_
#define LOCKSTEP_KVSM_ZNODES_MODEL_MODEL_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "kvsm/znodes/model/rules.h"
#include "kvsm/znodes/protocol.h"
#include "kvsm/znodes/request.h"

namespace lockstep::znodes::model {

// An Event is the model's form of znodes::Change: a change to a znode that can trigger a watch.
struct Event {
  EventType type = EventType::kCreated;
  std::string path;
  Zxid zxid = 0;
  std::vector<Grant> acl;

  friend bool operator==(const Event&, const Event&) = default;
};

struct Outcome {
  Error error = Error::kOk;  // Holds the error code for the response's header.
  std::string body;          // Holds the response's body, which is empty unless `error` is kOk.
  std::vector<Event> events;
};

// Moment holds the zxid, the times and the disk-full flag with which one transaction executes.
struct Moment {
  Zxid zxid = 0;
  int64_t wall_millis = 0;  // Changed nodes get this time as their ctime or mtime.
  int64_t log_millis = 0;   // The command's log timestamp affects only Node::due_millis.
  bool no_space = false;
};

struct Node {
  std::optional<std::string> data;
  std::vector<Grant> acl;
  Stat stat;  // Every field of the Stat is kept up to date.
  int32_t next_sequence = 0;
  bool is_container = false;
  int64_t ttl_millis = 0;  // Zero means that the node has no TTL.
  int64_t due_millis = 0;  // If IsRemovable is true, the node may be removed after this log timestamp.

  friend bool operator==(const Node&, const Node&) = default;
};

class Model {
 public:
  // Creates the nodes /, /zookeeper, /zookeeper/config and /zookeeper/quota.
  Model();
  // Creates a model that already holds these znodes and sessions, as after an import of ZooKeeper's data.
  Model(std::map<std::string, Node> nodes, std::set<SessionId> sessions, Zxid zxid);

  // ---- Transactions. In the real server, each one consumes a zxid, even a write that fails. Resuming a session
  // consumes no zxid.

  void OpenSession(SessionId session, const Moment& moment);
  // Deletes the session's ephemeral nodes in the order of their paths.
  std::vector<Event> EndSession(SessionId session, const Moment& moment);
  // Executes a request for which IsWrite is true, including kCloseSession. Returns kSessionExpired if `session` is not
  // open.
  Outcome Write(SessionId session, Identities identities, const Request& request, const Moment& moment);
  // Deletes a container or TTL node. Requires: IsRemovable(path).
  std::vector<Event> Remove(const std::string& path, const Moment& moment);
  // Replaces the data of /zookeeper/config.
  std::vector<Event> SetConfig(std::string_view data, const Moment& moment);

  // ---- Reads.

  // Executes exists, getData, getACL, getChildren, getChildren2, getEphemerals or getAllChildrenNumber. Lists of names
  // are sorted.
  Outcome Read(SessionId session, Identities identities, const Operation& read) const;
  // Returns true for a childless node that has a TTL, or that is a container and has had a child.
  bool IsRemovable(const std::string& path) const;

  const std::map<std::string, Node>& nodes() const { return nodes_; }
  const std::set<SessionId>& sessions() const { return sessions_; }
  // Returns the zxid of the last transaction.
  Zxid zxid() const { return zxid_; }

  friend bool operator==(const Model&, const Model&) = default;

 private:
  struct Call;

  const Node* Find(std::string_view path) const;
  Error Execute(const Operation& operation, Call& call);
  Error Create(const Operation& create, Call& call);
  Error Delete(const Operation& operation, Call& call);
  Error SetDataOrCheck(const Operation& operation, Call& call);
  Error SetAcl(const Operation& operation, Call& call);
  void Multi(const Request& request, Call& call);
  void Erase(const std::string& path, const Moment& moment, std::vector<Event>& events);

  std::map<std::string, Node> nodes_;
  std::set<SessionId> sessions_;
  Zxid zxid_ = 0;
};

}  // namespace lockstep::znodes::model

#endif  // LOCKSTEP_KVSM_ZNODES_MODEL_MODEL_H_
