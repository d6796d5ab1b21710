// Caller: a client's requests, and how each of them ends.
//
//     requests --> waiting --> under way with the member that leads --> answered
//                     ^------------------'  the member is lost, leads no longer, or says: try again
//
// The members say by themselves who leads (line.h), so that a request goes there as soon as somebody does. Commands
// belong to a session (runtime/machine/sessions.h): sent again, maybe elsewhere, they take effect once. What is not
// answered within the client's patience ends: refused if it certainly has not happened. Its number in the session is
// then given up, so that a copy that still travels has no effect once a later command has arrived.
//
// Decides and touches nothing but the seams: the simulator runs it as it is. Everything happens on one thread.
#ifndef LOCKSTEP_CLIENT_CALLER_H_
#define LOCKSTEP_CLIENT_CALLER_H_

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "client/answer.h"
#include "client/line.h"
#include "runtime/clock.h"
#include "runtime/entropy.h"
#include "runtime/group/clients/client_protocol.h"
#include "runtime/machine/sessions.h"
#include "runtime/network.h"

namespace lockstep::client {

struct CallerOptions {
  LineOptions line;
  int64_t patience_micros = 10'000'000;
  size_t window = 256;  // Requests under way at a time; at most kOpenCommandsMax.
  int64_t session_ttl_millis = 600'000;
  int64_t retry_micros = 20'000;  // After a member has said: try again.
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

  // `members`: where some of them serve clients; the others are learnt. Everything outlives this object.
  Caller(const Host& host, const std::vector<std::string>& members, const CallerOptions& options);
  // Answers what is open; requests that this brings are dropped.
  ~Caller();

  // `done` hears the answer later, and once. A timeout of 0 means `patience_micros`.
  void Call(CallKind kind, std::string bytes, Done done, int64_t timeout_micros = 0);
  // Answers what is open and ends the session, so that the members need not keep it until it expires. `closed` runs
  // later, once the leader has confirmed that or `timeout_micros` have passed. Later calls are dropped.
  void Close(int64_t timeout_micros, std::function<void()> closed);

 private:
  // What has the same way to go: in the order in which it was asked.
  enum Way : uint8_t { kCommands, kFreshReads, kStaleReads, kWays };

  struct Open {
    CallKind kind = CallKind::kPropose;
    std::string bytes;
    Done done;
    int64_t timeout_micros = 0;
    int64_t end_micros = 0;
    runtime::SessionId session = 0;  // Of a command that has a number in one.
    uint64_t sequence = 0;
    uint64_t attempt = 0;  // Under way as this; 0: it waits.
    bool may_have_happened = false;
  };
  struct Attempt {
    uint64_t call = 0;  // 0: the session's own.
    Line* line = nullptr;
  };

  static Way WayOf(CallKind kind);
  void AddLine(const std::string& address);
  bool IsOurs(const Line& line) const;
  Line* NextLine(Line& line) const;
  void ChooseLeader();
  void Pump();
  bool Begin(uint64_t id, Open& open, Line& line);
  bool Number(Open& open);
  void OpenSession();
  void EndSession();
  void CancelAll();
  void Send(uint64_t call, Line& line, CallKind kind, std::string bytes);

  void OnNews(Line& line);
  void OnLost(Line& line, const absl::Status& why);
  void OnReply(const runtime::ClientReply& reply);
  void OnSession(const runtime::ClientReply& reply);
  void OnCommandDone(uint64_t id, Open& open, const runtime::ClientReply& reply);
  void TakeBack(const std::function<bool(const Attempt&)>& which);
  void WaitAgain(uint64_t id, Open& open, bool may_have_happened);
  void Rest(const absl::Status& why);
  void SetPatience();
  void OnPatienceEnds();
  void GiveUp(uint64_t id, const absl::Status& why);
  void End(uint64_t id, Answer answer);

  const Host host_;
  const CallerOptions options_;
  const std::set<std::string> given_;
  uint64_t cluster_ = 0;                                // The members' number; 0: none has been reached yet.
  std::map<std::string, std::unique_ptr<Line>> lines_;  // By address.
  Line* leader_ = nullptr;                              // Who said last that it leads.
  Line* stale_ = nullptr;                               // Who is asked what need not be fresh.

  uint64_t last_id_ = 0;
  std::map<uint64_t, Open> open_;
  std::set<std::pair<int64_t, uint64_t>> deadlines_;  // These are the `end_micros` and the id of each open request.
  std::array<std::set<uint64_t>, kWays> waiting_;
  uint64_t last_attempt_ = 0;
  std::map<uint64_t, Attempt> attempts_;

  runtime::SessionId session_ = 0;  // 0: there is none,
  uint64_t session_attempt_ = 0;    // unless this makes one.
  uint64_t last_sequence_ = 0;      // In the session,
  std::set<uint64_t> sequences_;    // and those whose replies are still wanted.

  bool ending_ = false;
  std::function<void()> closed_;  // It is set while Close waits.
  absl::Status trouble_;          // What went wrong last, for whoever is given up.
  runtime::Timer pump_timer_;
  runtime::Timer rest_timer_;
  runtime::Timer patience_timer_;
  int64_t timer_end_micros_ = 0;  // `patience_timer_` is set for this time.
  runtime::Timer close_timer_;
};

}  // namespace lockstep::client

#endif  // LOCKSTEP_CLIENT_CALLER_H_
