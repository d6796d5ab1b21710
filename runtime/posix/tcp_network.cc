#include "runtime/posix/tcp_network.h"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <sys/socket.h>

#include <cerrno>
#include <cstring>
#include <utility>

#include "absl/strings/str_cat.h"
#include "runtime/posix/absolute_path.h"
#include "runtime/posix/tcp_connection.h"
#include "runtime/posix/tcp_listener.h"
#include "runtime/posix/unix_socket.h"
#include "runtime/remedy.h"

namespace lockstep::runtime {
namespace {

// A connection that has lasted so long is the right one.
constexpr int64_t kLastingMicros = 10'000'000;
// Bytes that wait in the kernel: what is urgent cannot overtake them. Less would cost throughput on fast lines.
constexpr int kUnsentInKernelBytes = 256 << 10;
constexpr int64_t kCertificatesMicros = 1'000'000;

// Where to listen. A name is looked up on the spot: without its address there is nothing to begin with.
absl::StatusOr<SocketAddress> ListeningAddress(const std::string& address) {
  if (IsUnixAddress(address)) return ParseUnixAddress(address);
  const auto parts = SplitAddress(address);
  if (!parts.ok()) return parts.status();
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_PASSIVE;
  addrinfo* found = nullptr;
  const int error = getaddrinfo(parts->host.empty() ? nullptr : parts->host.c_str(), nullptr, &hints, &found);
  if (error != 0) return absl::UnavailableError(absl::StrCat(address, ": ", gai_strerror(error)));
  // "localhost" is both, and others look for it where IPv4 has it.
  const addrinfo* chosen = found;
  while (chosen != nullptr && chosen->ai_family != AF_INET) chosen = chosen->ai_next;
  if (chosen == nullptr) chosen = found;
  SocketAddress result;
  result.size = chosen->ai_addrlen;
  std::memcpy(&result.storage, chosen->ai_addr, chosen->ai_addrlen);
  freeaddrinfo(found);
  return WithPort(result, parts->port);
}

}  // namespace

void SetOptions(SystemCalls& calls, int fd, const TcpOptions& options) {
  const auto set = [&calls, fd](int level, int name, int value) {
    calls.SetSockOpt(fd, level, name, &value, sizeof value);
  };
  set(IPPROTO_TCP, TCP_NODELAY, 1);
  set(IPPROTO_TCP, TCP_NOTSENT_LOWAT, kUnsentInKernelBytes);
  set(SOL_SOCKET, SO_KEEPALIVE, 1);
  set(IPPROTO_TCP, TCP_KEEPIDLE, options.keepalive_seconds);
  set(IPPROTO_TCP, TCP_KEEPINTVL, options.keepalive_seconds);
  set(IPPROTO_TCP, TCP_KEEPCNT, 5);
  if (options.unacknowledged_seconds > 0) {
    set(IPPROTO_TCP, TCP_USER_TIMEOUT, options.unacknowledged_seconds * 1000);
  }
}

TcpNetwork::TcpNetwork(EventLoop& loop, std::shared_ptr<TlsContext> tls, TcpOptions options,
                       std::unique_ptr<NameLookup> names)
    : loop_(loop),
      tls_(std::move(tls)),
      options_(std::move(options)),
      working_directory_(paths::AbsolutePath(".")),
      names_(names != nullptr ? std::move(names) : std::make_unique<SystemNames>(loop)),
      resolver_(loop, loop, *names_),
      certificates_timer_(loop) {
  // OpenSSL writes in a way that a closed connection would end the process by.
  // A thread that blocks the signal is safe already, and then the process's handler is left alone.
  sigset_t blocked;
  pthread_sigmask(SIG_BLOCK, nullptr, &blocked);
  if (sigismember(&blocked, SIGPIPE) != 1) signal(SIGPIPE, SIG_IGN);
  if (tls_ != nullptr) RefreshCertificates();
}

void TcpNetwork::RefreshCertificates() {
  certificates_timer_.Set(tls_->Refresh() ? 0 : kCertificatesMicros, [this] { RefreshCertificates(); });
}

TcpNetwork::~TcpNetwork() { lifetime_.End(); }

std::unique_ptr<Connection> TcpNetwork::Connect(const std::string& address, ConnectionHandler& handler) {
  auto connection = std::make_unique<TcpConnection>(loop_, &handler, options_.is_urgent);
  if (IsUnixAddress(address)) {
    // The path stays relative while it can, because a socket's address has room for only about 100 bytes.
    std::filesystem::path path = address.substr(kUnixPrefix.size());
    if (paths::AbsolutePath(".") != working_directory_) path = working_directory_ / path;
    const auto name = ParseUnixAddress(std::string(kUnixPrefix) + path.string());
    if (!name.ok()) {
      connection->Fail(name.status());
      return connection;
    }
    connection->Connect({*name}, [this, &target = *connection, address](const auto& made) {
      if (!made.ok()) return target.Fail(made.status());
      target.Begin(made->fd, tls_ == nullptr ? nullptr : tls_->Client(made->fd, CertificateAddress(address)), nullptr);
    });
    return connection;
  }
  const auto parts = SplitAddress(address);
  if (!parts.ok()) {
    connection->Fail(parts.status());
  } else if (const auto numeric = ParseNumericHost(parts->host, parts->port)) {
    Reach(*connection, address, {*numeric});
  } else {
    resolver_.Resolve(parts->host, connection->lifetime().Guard(
                                       [this, target = connection.get(), address](const NameLookup::Found& found) {
                                         if (!found.ok()) return target->Fail(found.status());
                                         Reach(*target, address, *found);
                                       }));
  }
  return connection;
}

void TcpNetwork::Reach(TcpConnection& connection, const std::string& address, const std::vector<SocketAddress>& found) {
  const HostAndPort parts = *SplitAddress(address);
  std::vector<SocketAddress> addresses;
  for (const SocketAddress& each : found) addresses.push_back(WithPort(each, parts.port));
  const auto connected = [this, &connection, address,
                          host = parts.host](const absl::StatusOr<Connecting::Connected>& made) {
    if (!made.ok()) return connection.Fail(made.status());
    SetOptions(loop_.calls(), made->fd, options_);
    connection.Begin(made->fd, tls_ == nullptr ? nullptr : tls_->Client(made->fd, address), nullptr);
    resolver_.Connected(host, made->address);
    loop_.RunAfter(
        kLastingMicros,
        lifetime_.Guard(connection.lifetime().Guard([this, host, at = made->address] { resolver_.Lasted(host, at); })));
  };
  connection.Connect(std::move(addresses), connected);
}

absl::StatusOr<std::unique_ptr<Listener>> TcpNetwork::Listen(const std::string& address, Accept accept) {
  auto wanted = ListeningAddress(address);
  if (!wanted.ok()) return wanted.status();
  SystemCalls& calls = loop_.calls();
  if (IsUnixAddress(address)) RemoveStaleSocket(calls, address);
  const int fd = calls.Socket(wanted->family(), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  // The address [::] means all interfaces, whether the kernel lacks IPv6 or keeps it apart from IPv4 by default.
  const bool is_everywhere = address.starts_with("[::]:");
  if (fd < 0 && errno == EAFNOSUPPORT && is_everywhere) {
    return Listen("0.0.0.0" + address.substr(address.rfind(':')), std::move(accept));
  }
  if (fd < 0) return ErrnoStatus(errno, address, "open a socket");
  const int on = 1;
  const int off = 0;
  if (is_everywhere) calls.SetSockOpt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
  calls.SetSockOpt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  if (calls.Bind(fd, wanted->plain(), wanted->size) != 0 || calls.Listen(fd, SOMAXCONN) != 0) {
    const absl::Status status = ErrnoStatus(errno, address, "listen");
    calls.Close(fd);
    return WithRemedy(status, {Remedy::Action::kChangeRequest});
  }
  getsockname(fd, wanted->plain(), &wanted->size);
  return std::make_unique<TcpListener>(loop_, fd, ToText(*wanted), tls_, options_, std::move(accept));
}

}  // namespace lockstep::runtime
