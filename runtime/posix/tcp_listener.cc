#include "runtime/posix/tcp_listener.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "absl/strings/str_cat.h"
#include "runtime/posix/open_files.h"
#include "runtime/posix/unix_socket.h"

namespace lockstep::runtime {
namespace {

// A handshake gets as much time as gRPC's servers allow, because links can be slow and thousands of clients can
// reconnect at once. A silent one is closed sooner only if descriptors are short, or very many take memory.
constexpr int64_t kHandshakeMicros = 120'000'000;
constexpr int64_t kSilentHandshakeMicros = 5'000'000;
constexpr size_t kPatientHandshakesMax = 1024;
constexpr int64_t kSweepMicros = 1'000'000;
// One loop iteration accepts at most this many connections.
constexpr int kAcceptsMax = 64;

// Returns true if `error` affects only the connection being accepted, so that the next may succeed. [accept(2)]
bool IsOfOneConnection(int error) {
  switch (error) {
    case ECONNABORTED:
    case EINTR:
    case ENETDOWN:
    case EPROTO:
    case ENOPROTOOPT:
    case EHOSTDOWN:
    case ENONET:
    case EHOSTUNREACH:
    case EOPNOTSUPP:
    case ENETUNREACH:
    case EPERM:
      return true;
    default:
      return false;
  }
}

// Returns the number of connections that wait to be accepted at `fd`, or 0 if that is no TCP socket.
uint32_t Backlog(SystemCalls& calls, int fd) {
  tcp_info info{};
  socklen_t size = sizeof info;
  return calls.GetSockOpt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) == 0 ? info.tcpi_unacked : 0;
}

std::string Text(const FileReserve& reserve) {
  return absl::StrCat("the last ", reserve.limit - reserve.begin, " of ", reserve.limit,
                      " file descriptors are reserved");
}

}  // namespace

TcpListener::TcpListener(EventLoop& loop, int fd, std::string address, std::shared_ptr<TlsContext> tls,
                         const TcpOptions& options, Network::Accept accept)
    : loop_(loop),
      fd_(fd),
      address_(std::move(address)),
      tls_(std::move(tls)),
      options_(options),
      accept_(std::move(accept)),
      pause_(loop),
      sweep_(loop),
      turn_(options.is_urgent ? loop.urgent() : loop) {
  loop_.Watch(
      fd_, EPOLLIN, [this](uint32_t) { AcceptAll(); }, options.is_urgent);
}

TcpListener::~TcpListener() {
  loop_.Unwatch(fd_);
  loop_.calls().Close(fd_);
  if (IsUnixAddress(address_)) RemoveStaleSocket(loop_.calls(), address_);
}

void TcpListener::AcceptAll() {
  const FileReserve reserve = ReserveOf(options_.reserved_files);
  // Check for free descriptors first, because another listener may have used them up since this one last accepted.
  if (NextDescriptor(fd_) >= reserve.begin) return Pause(Text(reserve));
  for (int i = 0; i < kAcceptsMax; ++i) {
    const int fd = loop_.calls().Accept4(fd_, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (fd >= 0) {
      if (reported_waiting_ > 0) --reported_waiting_;
      StartHandshake(fd);
      // The kernel assigns the lowest free descriptor number, so the next one would be at least fd + 1. Stop accepting
      // connections for a while if that number is among those reserved for storage and other essential uses.
      if (static_cast<uint64_t>(fd) + 1 >= reserve.begin) return Pause(Text(reserve));
    } else if (errno == EAGAIN) {
      return;
    } else if (!IsOfOneConnection(errno)) {
      // The process is out of descriptors or memory, so an immediate retry would fail too.
      return Pause(std::strerror(errno));
    }
  }
}

void TcpListener::StartHandshake(int fd) {
  SetOptions(loop_.calls(), fd, options_);
  const uint64_t number = next_number_++;
  auto connection = std::make_unique<TcpConnection>(loop_, nullptr, options_.is_urgent);
  TcpConnection& fresh = *connection;
  handshaking_[number] = {std::move(connection), loop_.ReadMonotonic().micros};
  if (tls_ != nullptr) {
    fresh.PaceHandshake([this, number] {
      runnable_.insert(number);
      if (!turn_.is_set()) turn_.Set(0, [this] { GiveTurn(); });
    });
  }
  fresh.Begin(
      fd, tls_ == nullptr ? nullptr : tls_->Server(fd),
      [this, number](const absl::Status& status) { OnHandshakeDone(number, status); },
      tls_ != nullptr && tls_->policy().accepts_plain);
  if (!sweep_.is_set()) sweep_.Set(kSweepMicros, [this] { CloseStaleHandshakes(); });
}

void TcpListener::GiveTurn() {
  const auto next = handshaking_.find(runnable_.extract(runnable_.begin()).value());
  if (!runnable_.empty()) turn_.Set(0, [this] { GiveTurn(); });
  if (next != handshaking_.end()) next->second.connection->TakeHandshakeTurn();
}

void TcpListener::CloseStaleHandshakes() {
  const int64_t now = loop_.ReadMonotonic().micros;
  const bool lacks_descriptors = pause_.is_set() || NextDescriptor(fd_) >= ReserveOf(options_.reserved_files).begin;
  for (auto at = handshaking_.begin(); at != handshaking_.end();) {
    const bool is_silent =
        !runnable_.contains(at->first) && now - at->second.connection->shaken_micros() >= kSilentHandshakeMicros;
    const bool gives_way = is_silent && (lacks_descriptors || handshaking_.size() > kPatientHandshakesMax);
    at = gives_way || now - at->second.begun_micros >= kHandshakeMicros ? handshaking_.erase(at) : std::next(at);
  }
  if (!handshaking_.empty()) sweep_.Set(kSweepMicros, [this] { CloseStaleHandshakes(); });
}

void TcpListener::OnHandshakeDone(uint64_t number, const absl::Status& status) {
  auto node = handshaking_.extract(number);
  if (node.empty()) return;
  if (status.ok()) return accept_(std::move(node.mapped().connection));
  // This code runs inside one of the connection's own callbacks, so the connection is destroyed in a later task.
  loop_.RunAfter(0, [ended = std::shared_ptr<TcpConnection>(std::move(node.mapped().connection))] {});
}

void TcpListener::Pause(const std::string& why) {
  if (!pause_.is_set()) loop_.ChangeWatch(fd_, 0);
  pause_.Set(TcpOptions::kPauseMicros, [this] { Resume(); });
  if (options_.paused == nullptr) return;
  const uint32_t waiting = Backlog(loop_.calls(), fd_);
  const uint32_t arrived = waiting - std::min(waiting, std::exchange(reported_waiting_, waiting));
  options_.paused(absl::ResourceExhaustedError(absl::StrCat(address_, ": ", why)), arrived);
}

void TcpListener::Resume() {
  const FileReserve reserve = ReserveOf(options_.reserved_files);
  if (NextDescriptor(fd_) >= reserve.begin) return Pause(Text(reserve));
  loop_.ChangeWatch(fd_, EPOLLIN);
}

}  // namespace lockstep::runtime
