#include "tests/load/lean/channel_pool.h"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <stdexcept>
#include <system_error>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

namespace lockstep::lean_load {
namespace {

constexpr int64_t kReconnectNanos = kNanosPerSecond / 10;

[[noreturn]] void ThrowErrno(const char* call) { throw std::system_error(errno, std::generic_category(), call); }

std::string ErrnoText() { return std::generic_category().message(errno); }

// Resolves `authority` (HOST:PORT) into `address`, and returns the size of that socket address in bytes.
socklen_t Resolve(const std::string& authority, sockaddr_storage& address) {
  const size_t colon = authority.rfind(':');
  const std::string port = authority.substr(colon + 1);
  uint32_t number = 0;
  if (colon == std::string::npos || !absl::SimpleAtoi(port, &number) || number == 0 || number > UINT16_MAX) {
    throw std::runtime_error(absl::StrCat("the endpoint '", authority, "' must have the form HOST:PORT"));
  }
  std::string host = authority.substr(0, colon);
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int error = getaddrinfo(host.c_str(), port.c_str(), &hints, &found); error != 0) {
    throw std::runtime_error(absl::StrCat("cannot resolve '", authority, "': ", gai_strerror(error)));
  }
  const addrinfo* best = found;
  while (best->ai_family != AF_INET && best->ai_next != nullptr) best = best->ai_next;
  const socklen_t bytes = best->ai_addrlen;
  std::memcpy(&address, best->ai_addr, bytes);
  freeaddrinfo(found);
  return bytes;
}

}  // namespace

int64_t NowNanos() { return std::chrono::nanoseconds(std::chrono::steady_clock::now().time_since_epoch()).count(); }

ChannelPool::ChannelPool(const std::string& tls_directory)
    : credentials_(tls_directory.empty() ? nullptr : LoadCredentials(tls_directory)),
      epoll_(epoll_create1(EPOLL_CLOEXEC)),
      input_(256 << 10) {
  if (epoll_ < 0) ThrowErrno("epoll_create1");
}

ChannelPool::~ChannelPool() {
  for (const Channel& channel : channels_) {
    if (channel.fd >= 0) close(channel.fd);
  }
  close(epoll_);
}

void ChannelPool::Add(std::string_view endpoint, size_t slots, Connection::OnDone on_done) {
  constexpr std::string_view kScheme = "http://";
  if (endpoint.starts_with(kScheme)) endpoint.remove_prefix(kScheme.size());
  const std::string authority(endpoint);
  if (endpoint.find('/') != std::string_view::npos) {
    throw std::runtime_error(absl::StrCat("the endpoint '", authority, "' must be HOST:PORT; for TLS, add -tls"));
  }
  Channel& channel = channels_.emplace_back(Channel{.connection = Connection(authority, slots, std::move(on_done))});
  channel.address_bytes = Resolve(authority, channel.address);
}

void ChannelPool::SetMethod(std::string_view path, std::string_view timeout) {
  for (Channel& channel : channels_) channel.connection.SetMethod(path, timeout);
}

void ChannelPool::Start(size_t channel, size_t slot, std::string_view message) {
  channels_[channel].connection.Start(slot, message);
  MarkDirty(channels_[channel]);
}

void ChannelPool::Cancel(size_t channel, size_t slot, std::string_view error) {
  channels_[channel].connection.Cancel(slot, error);
  MarkDirty(channels_[channel]);
}

void ChannelPool::FailAll(std::string_view error) {
  for (Channel& channel : channels_) Disconnect(channel, error);
}

void ChannelPool::Poll(int wait_millis) {
  flushing_.swap(dirty_);
  bool has_failed = false;
  for (Channel* channel : flushing_) {
    channel->is_dirty = false;
    if (channel->fd < 0 && now_nanos_ < channel->connect_at_nanos) {
      MarkDirty(*channel);
      continue;
    }
    if (channel->fd < 0) Connect(*channel);
    try {
      if (channel->fd >= 0) Flush(*channel);
    } catch (const ConnectionError& error) {
      Disconnect(*channel, error.what());
    }
    has_failed = has_failed || channel->fd < 0;
  }
  flushing_.clear();
  std::array<epoll_event, 256> events;
  const int count = epoll_wait(epoll_, events.data(), events.size(), has_failed ? 0 : wait_millis);
  if (count < 0 && errno != EINTR) ThrowErrno("epoll_wait");
  if (count <= 0) now_nanos_ = NowNanos();
  for (int i = 0; i < count; ++i) Read(*static_cast<Channel*>(events[static_cast<size_t>(i)].data.ptr));
}

void ChannelPool::MarkDirty(Channel& channel) {
  if (!std::exchange(channel.is_dirty, true)) dirty_.push_back(&channel);
}

void ChannelPool::Connect(Channel& channel) {
  channel.fd = socket(channel.address.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (channel.fd < 0) ThrowErrno("socket");
  const int on = 1;
  if (setsockopt(channel.fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) != 0) ThrowErrno("setsockopt");
  const auto* address = reinterpret_cast<const sockaddr*>(&channel.address);
  if (connect(channel.fd, address, channel.address_bytes) != 0 && errno != EINPROGRESS) {
    return Disconnect(channel, ErrnoText());
  }
  if (credentials_ != nullptr) channel.tls = std::make_unique<TlsClient>(*credentials_);
  channel.is_blocked = false;
  Watch(channel, EPOLL_CTL_ADD);
}

void ChannelPool::Watch(Channel& channel, int operation) {
  epoll_event event{.events = channel.is_blocked ? EPOLLIN | EPOLLOUT : uint32_t{EPOLLIN}, .data = {.ptr = &channel}};
  if (epoll_ctl(epoll_, operation, channel.fd, &event) != 0) ThrowErrno("epoll_ctl");
}

void ChannelPool::Flush(Channel& channel) {
  std::string& plain = channel.connection.Output();
  std::string& output = channel.tls == nullptr ? plain : channel.tls->Encrypt(plain);
  const ssize_t sent = output.empty() ? 0 : send(channel.fd, output.data(), output.size(), MSG_NOSIGNAL);
  if (sent < 0 && errno != EAGAIN && errno != EINTR) return Disconnect(channel, ErrnoText());
  if (sent > 0) output.erase(0, static_cast<size_t>(sent));
  const bool is_blocked = !output.empty() || (sent > 0 && !plain.empty());
  if (std::exchange(channel.is_blocked, is_blocked) != is_blocked) Watch(channel, EPOLL_CTL_MOD);
}

void ChannelPool::Read(Channel& channel) {
  MarkDirty(channel);
  const ssize_t count = recv(channel.fd, input_.data(), input_.size(), 0);
  if (count < 0 && (errno == EAGAIN || errno == EINTR)) return;
  if (count <= 0) return Disconnect(channel, count == 0 ? "the server has closed the connection" : ErrnoText());
  now_nanos_ = NowNanos();
  try {
    std::string_view bytes(input_.data(), static_cast<size_t>(count));
    if (channel.tls == nullptr) {
      channel.connection.Receive(bytes);
    } else {
      channel.tls->Receive(bytes);
      while (!(bytes = channel.tls->Decrypt(input_)).empty()) channel.connection.Receive(bytes);
    }
  } catch (const ConnectionError& error) {
    return Disconnect(channel, error.what());
  }
  if (channel.connection.is_drained()) Disconnect(channel, "");
}

void ChannelPool::Disconnect(Channel& channel, std::string_view error) {
  if (channel.fd >= 0) close(std::exchange(channel.fd, -1));
  now_nanos_ = NowNanos();
  if (!error.empty()) {
    channel.connect_at_nanos = now_nanos_ + kReconnectNanos;
    channel.connection.FailAll(error);
  }
  channel.connection.Reset();
}

}  // namespace lockstep::lean_load
