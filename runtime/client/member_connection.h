// MemberConnection is the interface through which a Caller reaches one member of its group.
//
// PortConnection implements it as a network connection. MultiCaller implements it as one group's part of a connection
// that many groups share.
#ifndef LOCKSTEP_RUNTIME_CLIENT_MEMBER_CONNECTION_H_
#define LOCKSTEP_RUNTIME_CLIENT_MEMBER_CONNECTION_H_

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "runtime/group/clients/client_protocol.h"

namespace lockstep::client {

struct MemberConnectionOptions {
  uint64_t cluster = 0;      // The member must belong to this cluster. A value of 0 accepts any cluster.
  bool checks_names = true;  // If true, the member's certificate must carry its node name.
  int64_t reconnect_min_micros = 20'000;
  int64_t reconnect_max_micros = 1'000'000;
  int64_t connect_timeout_micros = 2'000'000;
  int64_t ping_micros = 500'000;
  int64_t silence_micros = 2'000'000;
};

class MemberConnection {
 public:
  struct Callbacks {
    // This callback runs when the connection comes up, and whenever the member's status changes.
    std::function<void()> member_status;
    std::function<void(const runtime::ClientReply&)> reply;
    // This callback runs when the connection closes or cannot be established.
    std::function<void(const absl::Status&)> lost;
  };
  virtual ~MemberConnection() = default;

  virtual bool is_up() const = 0;
  virtual const std::string& address() const = 0;
  // welcome() returns the member's handshake reply. Its result and that of member_status() are valid only while
  // is_up().
  virtual const runtime::ClientWelcome& welcome() const = 0;
  virtual const runtime::ClientMemberStatus& member_status() const = 0;
  // Sends `call` to the member, with `prefix` prepended to the call's payload. Requires: is_up().
  virtual void Send(runtime::ClientCall call, std::string_view prefix) = 0;
};

}  // namespace lockstep::client

#endif  // LOCKSTEP_RUNTIME_CLIENT_MEMBER_CONNECTION_H_
