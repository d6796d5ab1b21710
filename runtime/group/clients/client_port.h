// ClientPort: where a member serves clients of other processes (/client).
//
//     client --- calls ---> ClientPort ---> the node
//            <-- replies, and who leads --'
//
// It decides nothing: what a client asks goes to the node, and what the node answers goes back, with a verdict on
// whether asking again makes sense. A client that violates the protocol is disconnected. Buffered calls and replies
// count against a BufferBudget: the port stops reading from a client that does not read its replies, and disconnects a
// client whose next call or reply does not fit.
#ifndef LOCKSTEP_RUNTIME_GROUP_CLIENTS_CLIENT_PORT_H_
#define LOCKSTEP_RUNTIME_GROUP_CLIENTS_CLIENT_PORT_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "core/state.h"
#include "runtime/clock.h"
#include "runtime/codec/hello.h"
#include "runtime/driver/driver.h"
#include "runtime/group/clients/client_protocol.h"
#include "runtime/lifetime.h"
#include "runtime/network.h"

namespace lockstep::runtime {

class BufferBudget;

struct ClientPortOptions {
  ClusterId cluster = 0;
  NodeId self;
  std::string listen_address;  // "host:port"; port 0: any.
  uint64_t command_bytes_max = 0;
  FrameLimits frames;
  uint64_t unsent_bytes_max = 256 << 20;  // Replies that a client may leave untaken.
  int64_t hello_timeout_micros = 2'000'000;
  uint64_t buffer_bytes_max = 256 << 20;  // The BufferBudget of all clients together.
};

class ClientPort {
 public:
  // The node, as Driver has it: each request is answered once, never within the call.
  struct Member {
    std::function<absl::StatusOr<RequestId>(SharedBytes command, AnswerDone done)> propose;
    std::function<absl::StatusOr<RequestId>(std::string query, ReadLevel level, AnswerDone done)> read;
    std::function<const State&()> state;
  };
  // Everything outlives this object.
  ClientPort(Scheduler& scheduler, Network& network, Member member, ClientPortOptions options);
  ~ClientPort();

  // Errors: those of the address.
  absl::Status Listen();
  std::string address() const { return listener_ == nullptr ? "" : listener_->address(); }

  // A role, a term or a leader may have changed. May come from an observer of the driver.
  void OnRoleChanged();
  // Where clients reach the members.
  void SetMembers(std::vector<std::string> members);
  const std::vector<std::string>& members() const { return members_; }

 private:
  class Guest;

  void Accept(std::unique_ptr<Connection> connection);
  void Greet(Guest& guest, const ClientHello& hello);
  void Take(Guest& guest, const ClientCall& call);
  void Reply(uint64_t guest, ClientReply reply);
  void Retire(Guest& guest);
  ClientNews News() const;
  void TellNews();

  Scheduler& scheduler_;
  Network& network_;
  const Member member_;
  const ClientPortOptions options_;
  Lifetime lifetime_;
  const std::unique_ptr<BufferBudget> budget_;
  std::vector<std::string> members_;
  ClientNews told_;
  std::unique_ptr<Listener> listener_;
  std::map<uint64_t, std::unique_ptr<Guest>> guests_;  // By a number of their own.
  uint64_t next_guest_ = 1;
  Timer news_timer_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_CLIENTS_CLIENT_PORT_H_
