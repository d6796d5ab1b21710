// SessionPool runs many ZooKeeper sessions on one thread with epoll. It costs a few microseconds for each request, so
// that a benchmark measures the servers. It does not resume sessions. Failures throw std::runtime_error.
#ifndef LOCKSTEP_TESTS_LOAD_ZOOKEEPER_SESSION_POOL_H_
#define LOCKSTEP_TESTS_LOAD_ZOOKEEPER_SESSION_POOL_H_

#include <netinet/in.h>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "kvsm/znodes/protocol.h"
#include "kvsm/znodes/request.h"

namespace lockstep::zookeeper_load {

inline constexpr int64_t kNanosPerMilli = 1'000'000;
inline constexpr int64_t kNanosPerSecond = 1'000'000'000;

// Returns the time of the monotonic clock.
int64_t NowNanos();

struct Response {
  znodes::OpCode op = znodes::OpCode::kPing;
  znodes::Error error = znodes::Error::kOk;
  std::string_view body;  // The body is valid only within the callback.
  int64_t sent_nanos = 0;
  int64_t received_nanos = 0;
};

// Throws unless the request has succeeded.
void RequireOk(const Response& response);

class SessionPool {
 public:
  // Sessions are numbered from 0 to `sessions` - 1. They are spread over `servers`, which have the form IPV4:PORT.
  SessionPool(const std::vector<std::string>& servers, size_t sessions, int32_t timeout_millis);
  ~SessionPool();
  SessionPool(const SessionPool&) = delete;
  SessionPool& operator=(const SessionPool&) = delete;

  // Connects and asks for a new session. Returns false if the server refuses the connection.
  bool Open(size_t session);
  // Queues a request. Requires: is_open(session).
  void Send(size_t session, const znodes::Request& request);
  // Sends the queued requests, waits for at most `wait_millis`, and runs the callbacks. It throws if a server responds
  // out of order, or makes no progress for a minute.
  void Poll(int wait_millis);

  // OpenAll, Call and CloseAll block until they are done. They overwrite `on_opened` and `on_response`.
  void OpenAll();
  // Sends `request`, waits for the response, and returns its error code.
  znodes::Error Call(size_t session, const znodes::Request& request);
  // Waits for all responses, and ends all open sessions.
  void CloseAll();

  size_t size() const { return sessions_.size(); }
  bool is_open(size_t session) const { return sessions_[session].is_open; }
  // Returns the number of requests and handshakes that await a response.
  size_t in_flight() const { return in_flight_; }

  std::function<void(size_t session)> on_opened;
  std::function<void(size_t session, const Response&)> on_response;
  // This callback runs when the server closes a session's connection. If it is null, Poll throws instead.
  std::function<void(size_t session)> on_closed;

 private:
  struct Pending {
    int32_t xid;
    znodes::OpCode op;
    int64_t sent_nanos;
  };
  struct Session {
    int fd = -1;
    bool is_open = false;
    int32_t next_xid = 1;
    std::string unsent;
    std::string partial_frame;
    std::deque<Pending> requests;
    std::deque<Pending> pings;  // Ping responses may overtake the responses to other requests.
  };

  // Starts a frame in the session's output, and returns the offset to pass to EndFrame.
  size_t BeginFrame(size_t session);
  void EndFrame(size_t session, size_t offset);
  void Flush();
  void Read(size_t session);
  void OnHandshake(size_t session, std::string_view frame);
  void OnFrame(size_t session, std::string_view frame, int64_t now);
  void Disconnect(size_t session);

  std::vector<sockaddr_in> servers_;
  std::vector<Session> sessions_;
  const int32_t timeout_millis_;
  const int epoll_;
  std::vector<size_t> unflushed_;
  std::vector<char> input_;
  size_t in_flight_ = 0;
  int64_t progress_nanos_;
};

}  // namespace lockstep::zookeeper_load

#endif  // LOCKSTEP_TESTS_LOAD_ZOOKEEPER_SESSION_POOL_H_
