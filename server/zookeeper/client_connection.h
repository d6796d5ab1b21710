// ClientConnection serves one client: it opens or resumes its session, and answers its requests in order.
//
//     kAccepted --> [kCatchingUp] --> kOpening --> kServing --> kDraining --> kClosed
//         `--> kCommand ------------------------------------------^
//
// If the outcome of a write cannot be determined, the connection is closed. It never answers a request with a
// timeout error and then continues to serve later requests.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_CLIENT_CONNECTION_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_CLIENT_CONNECTION_H_

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "kvsm/znodes/batch.h"
#include "kvsm/znodes/observer.h"
#include "kvsm/znodes/request.h"
#include "runtime/network.h"
#include "server/zookeeper/channel.h"
#include "server/zookeeper/context.h"
#include "server/zookeeper/credentials.h"
#include "server/zookeeper/event_batcher.h"
#include "server/zookeeper/frames.h"
#include "server/zookeeper/held_output.h"
#include "server/zookeeper/local_requests.h"
#include "server/zookeeper/request_queue.h"
#include "server/zookeeper/traffic.h"

namespace lockstep::zookeeper {

class ClientConnection final : public EventBatcher::Receiver, private Channel::Handler {
 public:
  // `context` must outlive the connection.
  ClientConnection(Context& context, ConnectionId id, std::unique_ptr<runtime::Connection> connection,
                   bool is_on_secure_port);
  ~ClientConnection() override;

  // ---- Calls that report what the state machine has applied.

  // Reports the outcome of this connection's request to open a session. `epoch` is the number that distinguishes this
  // connection from the session's earlier ones, or 0 if the request was refused.
  void OnOpened(int64_t epoch);
  void OnWrite(const znodes::Write& write, znodes::Error error, std::string_view body);
  bool MayRead(std::span<const znodes::Acl> acl) const override;
  void OnEvents(const SharedSpan& events, size_t count, size_t receivers) override;
  // Reports that the session has ended. Closes the connection, unless the client itself has closed the session and
  // still awaits the response.
  void OnSessionEnded();

  // ---- Calls from the server.

  // Answers the requests that can be answered now. Sends the output only as far as the server's lease guarantees that
  // the session has not expired (lease.h).
  void Resume();
  void OnFresh(bool is_fresh);
  void OnWorkDone();
  // Submits the unanswered writes again if they may have been lost (Batcher::OnLost).
  void OnBatchesLost(int64_t last_lost_batch);
  // Closes the connection if it has taken too long to open a session, or to read its final output while closing.
  // Also repeats a read barrier that has failed, and updates the connection's part of the shared events.
  void CheckDeadline(int64_t now_micros);
  // Closes the connection once it has answered the requests that it has received.
  void Shutdown();
  // Closes the connection at once, and drops its output. Pass an error as `why` only if the operator should see it.
  void Close(const absl::Status& why);

  // Returns true if the client has given a sign of life, or a request has been answered, since the last call.
  bool TakeActivity();
  // Returns true if the client has done nothing since the last TakeActivity, and waits for no response.
  bool is_idle() const { return !is_active_ && queue_.empty() && !AwaitsRetraction(); }
  // Reports that the report numbered `number` lists this connection's session as silent (reported_sessions.h).
  void OnReported(int64_t number) { listing_report_ = number; }

  // Returns true from the client's connect request until its session ends or the connection closes.
  bool needs_session() const { return stage_ >= Stage::kCatchingUp && stage_ <= Stage::kServing && !is_read_only(); }
  // A read-only connection is unknown to the log. It neither needs the server's lease nor keeps a session alive.
  bool is_read_only() const { return session_.is_read_only; }
  // Returns the session id, or 0 before the session has been opened and after the client has closed it.
  znodes::SessionId session() const { return epoch_ != 0 ? session_.session : 0; }
  int32_t timeout_millis() const { return session_.timeout_millis; }
  const std::string& address() const { return address_; }
  bool is_on_secure_port() const { return is_on_secure_port_; }
  int64_t accepted_wall_millis() const { return accepted_wall_millis_; }
  size_t requests_in_flight() const { return queue_.size(); }
  size_t buffer_bytes() const { return channel_.charged_bytes(); }
  Traffic& traffic() { return traffic_; }

 private:
  enum class Stage : uint8_t { kAccepted, kCommand, kCatchingUp, kOpening, kServing, kDraining, kClosed };

  bool OnFirstBytes(std::string_view bytes) override;
  void OnFrame(std::string_view frame) override;
  void OnTransfer() override;
  void OnInputEnded() override;
  void OnBroken(const absl::Status& why) override {
    is_broken_ = true;
    Close(why);
  }

  void OnConnectRequest(std::string_view frame);
  void OpenReadOnly();
  bool KnowsSession() const;
  bool IsBehindClient() const;
  void SubmitOpen();
  void OnRequest(std::string_view frame);
  void AwaitFresh();

  // Answers requests from the front of the queue until one has to wait, and then submits the queued writes that are
  // allowed to go to the log.
  void Advance();
  void SubmitWrites();
  runtime::AdmissionQueue::Turn AdmitWrite(const QueuedRequest& write, size_t bytes);
  // Returns false if `request`, which is not a write, has to wait. Resume is then called when it may be able to run.
  bool CanExecute(const QueuedRequest& request);
  // Returns false until the part of a SASL step that may block has run.
  bool PrepareSasl(const QueuedRequest& queued);
  // Returns true if the server has memory for the response to a request that CanExecute has accepted.
  bool HasRoomFor(const QueuedRequest& queued, const znodes::Request& request);
  // Returns true if the session was opened in read-only mode, so that the cluster does not know it.
  bool is_local_session() const;
  Requester requester() const;
  void Execute(const QueuedRequest& queued, const znodes::Request& request);
  void Login(int32_t xid, const znodes::Request& request);
  void StepSasl(int32_t xid, const znodes::Request& request);
  // Returns true if the client must log in before it may send `request`.
  bool LacksLogin(const QueuedRequest& request) const;
  int64_t Submit(const QueuedRequest& write);
  void Respond(int32_t xid, znodes::Zxid zxid, znodes::Error error, std::string_view body = {});
  void CountResponse(const QueuedRequest& request);
  void CountLatency(int64_t received_micros);
  // Counts a request that has ended. `error` is empty unless it has failed.
  void CountServed(int64_t received_micros, std::string_view error = {});
  // Counts a request that has ended with `error` as refused, unless the error only tells the state of a node.
  void CountIfRefused(znodes::Error error);
  // Counts the requests that will get no answer, because the connection is closed for the reason `why`.
  void CountUnanswered(const absl::Status& why);

  // Returns true if the client has spoken, but the report that lists it as silent may still stand.
  bool AwaitsRetraction() const { return refuted_report_ >= context_.reporter.applied_number(); }
  void Flush();
  void ResumeSoon();
  // Stops serving, and closes the connection when its output has been sent.
  void Drain(absl::Status why);
  bool IsInTransaction() const;

  Context& context_;
  const ConnectionId id_;
  const std::string address_;
  const bool is_on_secure_port_;
  const int64_t accepted_wall_millis_;
  Credentials credentials_;
  Channel channel_;
  RequestQueue queue_;
  HeldOutput held_;
  Traffic traffic_;

  Stage stage_ = Stage::kAccepted;
  int64_t deadline_micros_;  // The connection is closed at this time, unless it serves a session of the log.
  std::string command_;
  absl::Status drain_reason_;
  size_t undrained_bytes_ = 0;  // Holds the size of the unsent output at the last CheckDeadline in the stage kDraining.

  ConnectResponse session_;
  bool is_new_session_ = false;
  bool has_read_only_flag_ = false;
  znodes::Zxid last_zxid_seen_ = 0;
  int64_t open_batch_ = 0;
  int64_t epoch_ = 0;  // The epoch is 0 until the session has been opened, and again after the client has closed it.
  int64_t listing_report_ = -1;  // This is the last report that has listed the session,
  int64_t refuted_report_ = -1;  // and this is the last one after which the client has spoken.

  // Sync requests are numbered as they arrive. One read barrier (AwaitFresh) covers all syncs that arrived earlier.
  int64_t last_sync_ = 0;
  int64_t last_awaited_sync_ = 0;
  int64_t last_fresh_sync_ = 0;

  bool is_active_ = false;
  bool is_read_paused_ = false;
  bool is_resume_scheduled_ = false;
  bool has_input_ended_ = false;
  bool is_broken_ = false;
  bool is_shutting_down_ = false;
  bool awaits_work_ = false;
  bool awaits_turn_ = false;
  runtime::AdmissionQueue::Turn turn_;  // The turn is set while the write that has waited for it is being submitted.
  runtime::Lifetime lifetime_;
};

}  // namespace lockstep::zookeeper

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_CLIENT_CONNECTION_H_
