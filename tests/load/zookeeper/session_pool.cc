#include "tests/load/zookeeper/session_pool.h"

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <optional>
#include <stdexcept>
#include <system_error>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "kvsm/znodes/jute.h"

namespace lockstep::zookeeper_load {
namespace {

using znodes::JuteReader;
using znodes::JuteWriter;
using znodes::OpCode;

constexpr size_t kLengthBytes = 4;
constexpr int32_t kFrameBytesMax = 16 << 20;
constexpr int64_t kStallNanos = 60 * kNanosPerSecond;

[[noreturn]] void ThrowErrno(const char* call) { throw std::system_error(errno, std::generic_category(), call); }

sockaddr_in ParseServer(const std::string& text) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  const size_t colon = text.rfind(':');
  uint32_t port = 0;
  if (colon == std::string::npos || inet_pton(AF_INET, text.substr(0, colon).c_str(), &address.sin_addr) != 1 ||
      !absl::SimpleAtoi(text.substr(colon + 1), &port) || port > UINT16_MAX) {
    throw std::runtime_error(absl::StrCat("'", text, "' must have the form IPV4:PORT"));
  }
  address.sin_port = htons(static_cast<uint16_t>(port));
  return address;
}

}  // namespace

int64_t NowNanos() { return std::chrono::nanoseconds(std::chrono::steady_clock::now().time_since_epoch()).count(); }

void RequireOk(const Response& response) {
  if (response.error == znodes::Error::kOk) return;
  throw std::runtime_error(absl::StrCat("a request with opcode ", static_cast<int>(response.op), " failed with error ",
                                        static_cast<int>(response.error)));
}

SessionPool::SessionPool(const std::vector<std::string>& servers, size_t sessions, int32_t timeout_millis)
    : sessions_(sessions),
      timeout_millis_(timeout_millis),
      epoll_(epoll_create1(EPOLL_CLOEXEC)),
      input_(256 << 10),
      progress_nanos_(NowNanos()) {
  if (epoll_ < 0) ThrowErrno("epoll_create1");
  for (const std::string& server : servers) servers_.push_back(ParseServer(server));
}

SessionPool::~SessionPool() {
  for (const Session& session : sessions_) {
    if (session.fd >= 0) close(session.fd);
  }
  close(epoll_);
}

bool SessionPool::Open(size_t session) {
  const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd < 0) ThrowErrno("socket");
  const sockaddr_in& server = servers_[session % servers_.size()];
  if (connect(fd, reinterpret_cast<const sockaddr*>(&server), sizeof server) != 0) {
    close(fd);
    return false;
  }
  sessions_[session].fd = fd;
  const int on = 1;
  setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  epoll_event event{.events = EPOLLIN, .data = {.u64 = session}};
  if (epoll_ctl(epoll_, EPOLL_CTL_ADD, fd, &event) != 0) ThrowErrno("epoll_ctl");
  const size_t frame = BeginFrame(session);
  // The fields are the protocol version, the last zxid, the timeout, the session id, its password, and read-only.
  const std::string password(sizeof(znodes::Password), '\0');
  JuteWriter(sessions_[session].unsent).Int(0).Long(0).Int(timeout_millis_).Long(0).String(password).Bool(false);
  EndFrame(session, frame);
  return true;
}

void SessionPool::Send(size_t session, const znodes::Request& request) {
  Session& state = sessions_[session];
  const bool is_ping = request.op == OpCode::kPing;
  const int32_t xid = is_ping ? znodes::kPingXid : state.next_xid++;
  (is_ping ? state.pings : state.requests).push_back({xid, request.op, NowNanos()});
  const size_t frame = BeginFrame(session);
  JuteWriter(state.unsent).Int(xid).Int(static_cast<int32_t>(request.op));
  znodes::EncodeRequest(request, state.unsent);
  EndFrame(session, frame);
}

size_t SessionPool::BeginFrame(size_t session) {
  std::string& unsent = sessions_[session].unsent;
  if (unsent.empty()) unflushed_.push_back(session);
  unsent.append(kLengthBytes, '\0');
  return unsent.size() - kLengthBytes;
}

void SessionPool::EndFrame(size_t session, size_t offset) {
  std::string& unsent = sessions_[session].unsent;
  JuteWriter(unsent).PatchInt(offset, static_cast<int32_t>(unsent.size() - offset - kLengthBytes));
  if (in_flight_++ == 0) progress_nanos_ = NowNanos();
}

void SessionPool::Flush() {
  std::erase_if(unflushed_, [this](size_t session) {
    std::string& unsent = sessions_[session].unsent;
    if (unsent.empty()) return true;
    const ssize_t sent = send(sessions_[session].fd, unsent.data(), unsent.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
    if (sent < 0 && (errno == EAGAIN || errno == EINTR)) return false;
    // On any other error, drop the unsent bytes. The next read then reports that the connection is closed.
    unsent.erase(0, sent < 0 ? unsent.size() : static_cast<size_t>(sent));
    return unsent.empty();
  });
}

void SessionPool::Poll(int wait_millis) {
  Flush();
  std::array<epoll_event, 256> events;
  // A full send buffer is rare, so the send is retried after a millisecond instead of waiting for EPOLLOUT.
  const int count = epoll_wait(epoll_, events.data(), events.size(), unflushed_.empty() ? wait_millis : 1);
  if (count < 0 && errno != EINTR) ThrowErrno("epoll_wait");
  for (int i = 0; i < count; ++i) {
    Read(events[static_cast<size_t>(i)].data.u64);
    Flush();
  }
  if (in_flight_ > 0 && NowNanos() - progress_nanos_ > kStallNanos) {
    throw std::runtime_error(absl::StrCat("none of ", in_flight_, " requests got a response for a minute"));
  }
}

void SessionPool::Read(size_t session) {
  Session& state = sessions_[session];
  const ssize_t count = recv(state.fd, input_.data(), input_.size(), MSG_DONTWAIT);
  if (count < 0 && (errno == EAGAIN || errno == EINTR)) return;
  if (count <= 0) {
    Disconnect(session);
    if (on_closed == nullptr) throw std::runtime_error(absl::StrCat("a server has disconnected session ", session));
    return on_closed(session);
  }
  const int64_t now = progress_nanos_ = NowNanos();
  std::string_view rest(input_.data(), static_cast<size_t>(count));
  if (!state.partial_frame.empty()) rest = state.partial_frame.append(rest);
  while (rest.size() >= kLengthBytes) {
    const int32_t length = JuteReader(rest).Int();
    if (length < 0 || length > kFrameBytesMax) throw std::runtime_error("a response has an invalid length");
    if (rest.size() - kLengthBytes < static_cast<size_t>(length)) break;
    const std::string_view frame = rest.substr(kLengthBytes, static_cast<size_t>(length));
    rest.remove_prefix(kLengthBytes + frame.size());
    state.is_open ? OnFrame(session, frame, now) : OnHandshake(session, frame);
    if (state.fd < 0) return;
  }
  state.partial_frame = std::string(rest);
}

void SessionPool::OnHandshake(size_t session, std::string_view frame) {
  JuteReader in(frame);
  in.Int();  // Skip the protocol version.
  if (const int32_t granted = in.Int(); granted != timeout_millis_) {
    throw std::runtime_error(absl::StrCat("the session timeout is ", granted, " ms instead of ", timeout_millis_));
  }
  sessions_[session].is_open = true;
  --in_flight_;
  if (on_opened != nullptr) on_opened(session);
}

void SessionPool::OnFrame(size_t session, std::string_view frame, int64_t now) {
  JuteReader in(frame);
  const int32_t xid = in.Int();
  in.Long();  // Skip the zxid.
  const auto error = static_cast<znodes::Error>(in.Int());
  std::deque<Pending>& pending = xid == znodes::kPingXid ? sessions_[session].pings : sessions_[session].requests;
  if (!in.ok() || pending.empty() || pending.front().xid != xid) {
    throw std::runtime_error(absl::StrCat("session ", session, " got a response with xid ", xid, " out of order"));
  }
  const Response response{pending.front().op, error, in.rest(), pending.front().sent_nanos, now};
  pending.pop_front();
  --in_flight_;
  if (response.op == OpCode::kCloseSession) return Disconnect(session);
  if (on_response != nullptr) on_response(session, response);
}

void SessionPool::Disconnect(size_t session) {
  Session& state = sessions_[session];
  in_flight_ -= state.is_open ? state.requests.size() + state.pings.size() : 1;
  close(state.fd);
  state = {};
}

void SessionPool::OpenAll() {
  constexpr size_t kHandshakesMax = 32;  // More concurrent handshakes could overflow a server's listen backlog.
  on_opened = nullptr;
  for (size_t next = 0; next < size() || in_flight_ > 0; Poll(100)) {
    for (; next < size() && in_flight_ < kHandshakesMax; ++next) {
      if (!Open(next)) throw std::runtime_error("a server has refused a connection");
    }
  }
}

znodes::Error SessionPool::Call(size_t session, const znodes::Request& request) {
  std::optional<znodes::Error> error;
  on_response = [&error](size_t, const Response& response) { error = response.error; };
  Send(session, request);
  while (in_flight_ > 0) Poll(100);
  on_response = nullptr;
  return error.value_or(znodes::Error::kSystemError);
}

void SessionPool::CloseAll() {
  on_opened = nullptr;
  on_response = nullptr;
  on_closed = [](size_t) {};
  while (in_flight_ > 0) Poll(100);
  for (size_t session = 0; session < size(); ++session) {
    if (is_open(session)) Send(session, {{.op = OpCode::kCloseSession}});
  }
  while (in_flight_ > 0) Poll(100);
}

}  // namespace lockstep::zookeeper_load
