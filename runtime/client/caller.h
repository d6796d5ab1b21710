// Caller tracks a client's requests from submission to completion.
//
//     requests --> queued --> in flight to the leader --> answered
//                    ^-----------'  the member disconnects, steps down, or asks for a retry
//
// Members announce when they lead (member_connection.h), so a request is sent as soon as there is a leader. Commands
// belong to a session (runtime/machine/sessions.h), so they take effect once even if they are resent to another member.
// A request that times out is reported as refused if it certainly had no effect. Its sequence number is then abandoned,
// so that a copy still in flight has no effect once a later command has arrived.
//
// Caller accesses the system only through abstract interfaces (clock, entropy, network), so the simulator runs it
// unchanged. It is not thread-safe.
#ifndef LOCKSTEP_RUNTIME_CLIENT_CALLER_H_
#define LOCKSTEP_RUNTIME_CLIENT_CALLER_H_

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "runtime/client/member_connection.h"
#include "runtime/clock.h"
#include "runtime/driver/outcome.h"
#include "runtime/entropy.h"
#include "runtime/group/clients/client_protocol.h"
#include "runtime/machine/sessions.h"
#include "runtime/network.h"

namespace lockstep::client {

struct CallerOptions {
  MemberConnectionOptions connection;
  int64_t default_timeout_micros = 10'000'000;
  size_t window = 256;  // At most this many requests are in flight. The value may not exceed kOpenCommandsMax.
  // An unused session lasts this long, or longer if the cluster is so slow that it would end before its first command.
  int64_t session_ttl_millis = 600'000;
  int64_t retry_micros = 20'000;  // The client backs off for up to this long after a member has asked for a retry.
};

class Caller {
 public:
  struct Host {
    runtime::Clock& clock;
    runtime::Scheduler& scheduler;
    runtime::Entropy& entropy;
    runtime::Network& network;
  };
  using Done = std::function<void(Answer)>;
  using CallKind = runtime::ClientCallKind;

  // `members` lists the client addresses of some members; the others are discovered. The objects in `host` must outlive
  // this object.
  Caller(const Host& host, const std::vector<std::string>& members, const CallerOptions& options);
  // Creates a Caller that knows no member until AddMember is called. It creates its connections with `connect`.
  using Connect = std::function<std::unique_ptr<MemberConnection>(const std::string&, MemberConnection::Callbacks)>;
  Caller(const Host& host, Connect connect, const CallerOptions& options);
  // Cancels all pending requests. New requests that the callbacks of the cancelled ones submit are dropped.
  ~Caller();

  // Calls `done` exactly once, after this call has returned. A timeout of 0 means `default_timeout_micros`.
  void Call(CallKind kind, std::string bytes, Done done, int64_t timeout_micros = 0);
  // Cancels all pending requests and ends the session, so that the members need not keep it until it expires.
  // `closed` runs later, once the leader has confirmed the end of the session or `timeout_micros` have passed.
  // Requests submitted after Close are dropped.
  void Close(int64_t timeout_micros, std::function<void()> closed);

  // Connects to the member at `address`, unless it is known already.
  void AddMember(const std::string& address);
  // Sends later stale reads to the next member, for example because the current one has returned damaged data.
  void RotateStaleMember();
  // Fails all pending requests with the error `why`, as a timeout would. Later requests are not affected.
  void FailPending(const absl::Status& why);

 private:
  // Each kind of request has its own queue. The requests in a queue are sent in submission order.
  enum Queue : uint8_t { kCommands, kFreshReads, kStaleReads, kQueues };

  struct Open {
    CallKind kind = CallKind::kPropose;
    runtime::SharedBytes bytes;
    Done done;
    int64_t timeout_micros = 0;
    int64_t end_micros = 0;
    runtime::SessionId session = 0;  // The session is set when the command is assigned a sequence number.
    uint64_t sequence = 0;
    uint64_t attempt = 0;  // Holds the id of the current attempt to send the request, or 0 while it is queued.
    bool may_have_happened = false;
  };
  struct Attempt {
    uint64_t call = 0;  // Holds the request's id, or 0 for a command that opens or ends the session.
    MemberConnection* connection = nullptr;
    int64_t sent_micros = 0;
  };

  static Queue QueueOf(CallKind kind);
  bool IsOurs(const MemberConnection& connection) const;
  MemberConnection* NextConnection(MemberConnection& connection) const;
  void ChooseLeader();
  void Pump();
  bool Begin(uint64_t id, Open& open, MemberConnection& connection);
  bool IsTooLate(const Open& open) const;
  bool Number(Open& open);
  void OpenSession();
  void EndSession();
  void CancelAll();
  void Send(uint64_t call, MemberConnection& connection, CallKind kind, std::string_view prefix,
            runtime::SharedBytes bytes = {});

  void OnStatus(MemberConnection& connection);
  void OnLost(MemberConnection& connection, const absl::Status& why);
  void OnReply(const runtime::ClientReply& reply);
  void OnSession(const runtime::ClientReply& reply);
  void OnCommandDone(uint64_t id, Open& open, const runtime::ClientReply& reply);
  void RequeueAttempts(const std::function<bool(const Attempt&)>& which);
  void Requeue(uint64_t id, Open& open, bool may_have_happened);
  void BackOff(const absl::Status& why);
  void SetDeadlineTimer();
  void OnDeadline();
  const absl::Status& MostTellingError() const;
  void GiveUp(uint64_t id, const absl::Status& why);
  void End(uint64_t id, Answer answer);

  const Host host_;
  const CallerOptions options_;
  const Connect connect_;
  std::set<std::string> initial_addresses_;
  uint64_t cluster_ = 0;  // The cluster id is 0 until a member has been reached.
  std::map<std::string, std::unique_ptr<MemberConnection>> connections_;  // The key is the member's address.
  MemberConnection* leader_ = nullptr;  // Points to the member that claims leadership in the highest term.
  MemberConnection* stale_ = nullptr;   // Points to the member that receives stale reads.

  uint64_t last_id_ = 0;
  std::map<uint64_t, Open> open_;
  // Holds the deadline (`end_micros`) and the id of each pending request.
  std::set<std::pair<int64_t, uint64_t>> deadlines_;
  std::array<std::set<uint64_t>, kQueues> waiting_;
  uint64_t last_attempt_ = 0;
  std::map<uint64_t, Attempt> attempts_;
  int64_t latency_micros_ = 0;       // Follows the peaks of the recent replies' latencies.
  int64_t registration_micros_ = 0;  // The last session took this long to open.

  runtime::SessionId session_ = 0;  // The id is 0 while there is no session.
  uint64_t session_attempt_ = 0;    // Identifies the in-flight command that opens or ends the session, or is 0.
  uint64_t last_sequence_ = 0;      // Holds the last sequence number assigned in the session.
  std::set<uint64_t> sequences_;    // Holds the sequence numbers of the commands that still await a reply.

  bool ending_ = false;
  std::function<void()> closed_;  // This callback is set while Close waits for the leader to end the session.
  absl::Status last_error_;       // Holds the most recent error.
  std::map<std::string, absl::Status> refusals_;  // Holds, by address, why a member that answers is of no use.
  runtime::Timer pump_timer_;
  runtime::Timer backoff_timer_;
  runtime::Timer deadline_timer_;
  int64_t timer_end_micros_ = 0;  // The deadline timer fires at this time.
  runtime::Timer close_timer_;
};

}  // namespace lockstep::client

#endif  // LOCKSTEP_RUNTIME_CLIENT_CALLER_H_
