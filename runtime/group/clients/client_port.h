// ClientPort serves clients in other processes (/client).
//
//     client --- calls ---> ClientPort ---> the node
//            <-- replies, and who leads --'
//
// The port forwards each call to the node, and returns the node's answer with a verdict on whether a retry can succeed.
// A client that violates the protocol is disconnected. Buffered calls and replies count against a MemoryBudget: the
// port stops reading from a client that does not read its replies or whose next call does not fit, and disconnects a
// client whose next reply does not fit. Under overload, calls wait for their turn or are refused (call_admission.h).
//
// A port serves either the one group of a node, or all groups of a process that hosts many.
#ifndef LOCKSTEP_RUNTIME_GROUP_CLIENTS_CLIENT_PORT_H_
#define LOCKSTEP_RUNTIME_GROUP_CLIENTS_CLIENT_PORT_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "core/state.h"
#include "runtime/clock.h"
#include "runtime/codec/hello.h"
#include "runtime/driver/consensus.h"
#include "runtime/driver/driver.h"
#include "runtime/group/clients/client_protocol.h"
#include "runtime/lifetime.h"
#include "runtime/network.h"

namespace lockstep::runtime {

class CallAdmission;
class MemoryBudget;

struct ClientPortOptions {
  ClusterId cluster = 0;
  NodeId self;
  std::string listen_address;  // The form is "host:port". Port 0 selects a free port.
  uint64_t command_bytes_max = 0;
  FrameLimits frames;
  uint64_t unsent_bytes_max = 256 << 20;  // One client may leave at most this many bytes of replies unread.
  int64_t hello_timeout_micros = 2'000'000;
  uint64_t buffer_bytes_max = 256 << 20;  // All clients share a MemoryBudget of this size.
  // The port measures queueing delays on this clock, which must outlive it. Without one, every call starts at once.
  const Clock* clock = nullptr;
  int64_t election_timeout_micros = kDefaultElectionTimeoutMicros;  // The port's target latency follows from this.
  // If this is set, it is told whenever a client is disconnected for lack of memory, with the remedy.
  std::function<void(const absl::Status& why)> on_eviction = nullptr;
};

class ClientPort {
 public:
  // Member is the port's interface to the node. As with Driver, each request is answered exactly once, and never within
  // the call.
  struct Member {
    std::function<absl::StatusOr<RequestId>(SharedBytes command, AnswerDone done)> propose;
    std::function<absl::StatusOr<RequestId>(std::string query, ReadLevel level, AnswerDone done)> read;
    std::function<const State&()> state;
  };
  // `scheduler`, `network` and the node must outlive this object.
  ClientPort(Scheduler& scheduler, Network& network, Member member, ClientPortOptions options);
  // Returns this process's replica of `group`, which takes commands that are encoded for a SessionMachine. The port
  // does not keep the pointer. If the function returns an error, clients receive it in ClientGroupStatus::serving.
  using FindGroup = std::function<absl::StatusOr<Consensus*>(uint64_t group)>;
  // Serves all groups of a process. `options.self` is the id of the process.
  ClientPort(Scheduler& scheduler, Network& network, FindGroup find_group, ClientPortOptions options);
  ~ClientPort();

  // Access extends a port for many groups. `client` is the name in the client's certificate. Either function may be
  // null.
  struct Access {
    // Returns an error if the client may not make this call.
    std::function<absl::Status(const std::string& client, uint64_t group, bool writes)> authorize;
    // Answers a call that names no group.
    std::function<void(const std::string& client, std::string_view request, AnswerDone done)> administer;
  };
  void SetAccess(Access access) { access_ = std::move(access); }

  // Returns an error if the address is invalid or cannot be bound.
  absl::Status Listen();
  std::string address() const { return listener_ == nullptr ? "" : listener_->address(); }

  // Call when the role, the term or the leader may have changed. It is safe to call from a driver observer.
  void OnRoleChanged();
  // On a port for many groups, call this instead of OnRoleChanged, and also when FindGroup's result may have changed.
  void OnGroupChanged(uint64_t group);
  // Sets the client addresses that the port sends to its clients: those of the group's members or, on a port for many
  // groups, those of all known processes.
  void SetMembers(std::vector<std::string> members);
  const std::vector<std::string>& members() const { return members_; }
  // These return the number of unanswered calls, and the bytes of calls and replies that the port buffers.
  size_t open_calls() const;
  size_t buffer_bytes() const;
  // Returns the number of clients that have been disconnected for lack of memory.
  uint64_t evictions() const;

 private:
  class ClientConnection;

  void Accept(std::unique_ptr<Connection> connection);
  void HandleHello(ClientConnection& client, const ClientHello& hello);
  void HandleCall(ClientConnection& client, const ClientCall& call);
  void HandleWatch(ClientConnection& client, const ClientWatch& watch);
  absl::StatusOr<RequestId> Submit(const ClientCall& call, AnswerDone done);
  void Reply(uint64_t client, ClientReply reply);
  void Retire(ClientConnection& client);
  ClientMemberStatus CurrentStatus() const;
  ClientGroupStatus CurrentStatus(uint64_t group) const;
  void AnnounceStatus();
  bool Takes(const ClientCall& call) const {
    return (call.group != 0) == serves_many() || access_.administer != nullptr;
  }
  bool serves_many() const { return find_group_ != nullptr; }

  Scheduler& scheduler_;
  Network& network_;
  const Member member_;  // Exactly one of `member_` and `find_group_` is set.
  FindGroup find_group_;
  Access access_;
  const ClientPortOptions options_;
  Lifetime lifetime_;
  const std::shared_ptr<MemoryBudget> budget_;
  std::unique_ptr<CallAdmission> admission_;  // It is null without a clock.
  std::vector<std::string> members_;
  ClientMemberStatus announced_;
  std::set<uint64_t> changed_groups_;
  std::unique_ptr<Listener> listener_;
  std::map<uint64_t, std::unique_ptr<ClientConnection>> clients_;  // The key is the connection number.
  uint64_t next_client_ = 1;
  Timer announce_timer_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_CLIENTS_CLIENT_PORT_H_
