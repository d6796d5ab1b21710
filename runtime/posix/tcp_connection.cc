#include "runtime/posix/tcp_connection.h"

#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/uio.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "runtime/half_close.h"
#include "runtime/posix/system_calls.h"
#include "runtime/posix/unix_socket.h"

namespace lockstep::runtime {
namespace {

constexpr size_t kPiecesMax = IOV_MAX;
constexpr size_t kTlsRecordBytes = 16 << 10;
// Others have their turn after so many reads, or once these have taken so long: each may bring a thousand requests.
constexpr int kReadsMax = 16;
constexpr int64_t kReadMicrosMax = 2'000;
// A client's connection gets a shorter turn. A flood of requests on many connections would otherwise leave the few peer
// connections too little time to commit any of them.
constexpr int64_t kClientReadMicrosMax = 250;

absl::Status SocketStatus(int error, std::string_view what) {
  const absl::Status status = ErrnoStatus(error, "connection", what);
  return absl::UnavailableError(status.message());
}

}  // namespace

TcpConnection::~TcpConnection() {
  lifetime_.End();
  // Last words that only waited for the loop.
  if (flush_scheduled_ && stage_ == Stage::kUp) WriteAll().IgnoreError();
  CloseSocket();
}

void TcpConnection::CloseSocket() {
  if (fd_ < 0) return;
  loop_.Unwatch(fd_);
  // Where something has not been sent, the other side must not take what it has for everything.
  if (tls_ != nullptr && out_.empty()) tls_->Close();
  tls_.reset();
  loop_.calls().Close(fd_);
  fd_ = -1;
}

void TcpConnection::Connect(std::vector<SocketAddress> addresses, Connecting::Done connected) {
  connecting_ = std::make_unique<Connecting>(loop_, std::move(addresses), std::move(connected));
}

void TcpConnection::Begin(int fd, std::unique_ptr<TlsSession> tls, Ready ready, bool may_be_plain) {
  fd_ = fd;
  may_be_plain_ = may_be_plain;
  tls_ = std::move(tls);
  ready_ = std::move(ready);
  stage_ = Stage::kShaking;
  shaken_micros_ = loop_.ReadMonotonic().micros;
  watching_write_ = true;
  loop_.Watch(
      fd_, EPOLLIN | EPOLLOUT, [this](uint32_t events) { OnEvents(events); }, is_urgent_);
}

absl::Status TcpConnection::CheckHost(const std::string& address) const {
  return tls_ == nullptr ? absl::OkStatus() : tls_->CheckHost(CertificateAddress(address));
}

std::string TcpConnection::peer_address() const {
  SocketAddress address{.size = sizeof(sockaddr_storage)};
  if (fd_ < 0 || getpeername(fd_, address.plain(), &address.size) != 0 || address.family() == AF_UNIX) return "";
  return ToText(UnmapIpv4(address));
}

void TcpConnection::Fail(const absl::Status& why) {
  scheduler_.RunAfter(0, lifetime_.Guard([this, why] {
    if (handler_ != nullptr && connecting_ != nullptr && connecting_->has_found_no_listener()) handler_->OnRefused();
    End(why);
  }));
}

void TcpConnection::WatchFor(bool writing) {
  if (writing == watching_write_ || fd_ < 0) return;
  watching_write_ = writing;
  UpdateWatch();
}

void TcpConnection::UpdateWatch() {
  uint32_t events = read_paused_ ? EPOLLRDHUP : EPOLLIN;
  // A handler that outlasts the end of the input learns of it by reading, after all the bytes before it.
  if (has_input_ended_ || (read_paused_ && dynamic_cast<HalfCloseHandler*>(handler_) != nullptr)) events = 0;
  if (watching_write_) events |= EPOLLOUT;
  loop_.ChangeWatch(fd_, events);
}

void TcpConnection::SetReadPaused(bool paused) {
  if (paused == read_paused_ || stage_ != Stage::kUp) return;
  read_paused_ = paused;
  UpdateWatch();
  // TLS may hold decrypted bytes that epoll does not report.
  if (!paused && tls_ != nullptr) ReadSoon();
}

void TcpConnection::OnEvents(uint32_t events) {
  if (stage_ == Stage::kEnded) return;
  if (stage_ == Stage::kShaking) {
    // Epoll keeps reporting an error, whatever is watched.
    if (wants_turn_ == nullptr || (events & (EPOLLHUP | EPOLLERR)) != 0) return GoOn();
    loop_.ChangeWatch(fd_, 0);
    return wants_turn_();
  }
  const std::shared_ptr<const bool> alive = lifetime_.alive();
  if ((events & EPOLLOUT) != 0) Flush();
  if (!*alive || stage_ != Stage::kUp) return;
  const bool is_closed = (events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR)) != 0;
  if ((read_paused_ || has_input_ended_) && is_closed) {
    return End(absl::UnavailableError("the other side closed the connection"));
  }
  if (is_closed || (events & EPOLLIN) != 0) Read();
}

void TcpConnection::TakeHandshakeTurn() {
  UpdateWatch();
  GoOn();
}

// Shaking hands.
void TcpConnection::GoOn() {
  shaken_micros_ = loop_.ReadMonotonic().micros;
  if (may_be_plain_ && !FindOutWhetherPlain()) return WatchFor(false);
  if (tls_ != nullptr) {
    TlsProgress progress;
    const auto done = tls_->Handshake(&progress);
    if (!done.ok()) return End(done.status());
    if (!*done) return WatchFor(progress.wants_write);
  }
  stage_ = Stage::kUp;
  connecting_.reset();
  WatchFor(!out_.empty());
  // What came with the handshake waits within TLS, where epoll does not see it.
  scheduler_.RunAfter(0, lifetime_.Guard([this] {
    if (stage_ == Stage::kUp) Read();
  }));
  const Ready ready = std::exchange(ready_, nullptr);
  if (ready != nullptr) {
    ready(absl::OkStatus());
  } else {
    handler_->OnConnected();
  }
}

// TLS begins with a record of the handshake. Returns whether the first byte is there.
bool TcpConnection::FindOutWhetherPlain() {
  constexpr char kHandshakeRecord = 0x16;
  char first = 0;
  const ssize_t count = loop_.calls().Recv(fd_, &first, 1, MSG_PEEK);
  if (count < 0 && (errno == EAGAIN || errno == EINTR)) return false;
  may_be_plain_ = false;
  if (count == 1 && first != kHandshakeRecord) tls_.reset();
  return true;
}

void TcpConnection::Read() {
  if (read_scheduled_) return;
  const std::shared_ptr<const bool> alive = lifetime_.alive();
  const int64_t begin_micros = loop_.ReadMonotonic().micros;
  for (int i = 0; i < kReadsMax; ++i) {
    if (stage_ != Stage::kUp || handler_ == nullptr || read_paused_ || has_input_ended_) return;
    const std::span<char> space = handler_->SpaceForBytes();
    size_t count = 0;
    if (tls_ != nullptr) {
      const auto read = tls_->Read(space);
      if (absl::IsOutOfRange(read.status())) return EndInput(read.status());
      if (!read.ok()) return End(read.status());
      count = read->bytes;
      if (count == 0) return;
    } else {
      const ssize_t result = loop_.calls().Recv(fd_, space.data(), space.size(), 0);
      if (result < 0 && (errno == EAGAIN || errno == EINTR)) return;
      if (result < 0) return End(SocketStatus(errno, "read"));
      if (result == 0) return EndInput(absl::UnavailableError("the other side closed the connection"));
      count = static_cast<size_t>(result);
    }
    handler_->OnBytes(count);
    if (!*alive) return;
    // After a short read, the socket is probably empty. Epoll reports it otherwise.
    const bool may_have_more = tls_ != nullptr && (count == kTlsRecordBytes || tls_->has_buffered_input());
    if (count < space.size() && !may_have_more) return;
    const int64_t micros_max = handler_ != nullptr && handler_->serves_client() ? kClientReadMicrosMax : kReadMicrosMax;
    if (loop_.ReadMonotonic().micros - begin_micros >= micros_max) break;
  }
  ReadSoon();
}

void TcpConnection::ReadSoon() {
  if (std::exchange(read_scheduled_, true)) return;
  Task read = lifetime_.Guard([this] {
    read_scheduled_ = false;
    Read();
  });
  if (handler_ != nullptr && handler_->serves_client()) return loop_.RunInTurn(std::move(read));
  scheduler_.RunAfter(0, std::move(read));
}

void TcpConnection::Write(std::vector<SharedBytes> parts) {
  if (stage_ == Stage::kEnded) return;
  for (SharedBytes& part : parts) {
    if (part.empty()) continue;
    unsent_ += part.size();
    out_.push_back(std::move(part));
  }
  FlushSoon();
}

// Once the loop has nothing else to do, so that all that follows from one event leaves together: a call to the kernel
// for each message would cost more than making it.
void TcpConnection::FlushSoon() {
  if (flush_scheduled_ || watching_write_) return;
  flush_scheduled_ = true;
  const auto flush = [this] {
    flush_scheduled_ = false;
    Flush();
  };
  loop_.RunWhenIdle(lifetime_.Guard(flush), is_urgent_);
}

void TcpConnection::Flush() {
  if (stage_ != Stage::kUp) return;
  const size_t before = unsent_;
  if (const absl::Status status = WriteAll(); !status.ok()) return End(status);
  WatchFor(!out_.empty());
  if (unsent_ < before && handler_ != nullptr) handler_->OnProgress();
}

// As much as the socket takes.
absl::Status TcpConnection::WriteAll() {
  bool more = true;
  while (more && !out_.empty()) {
    const auto sent = WriteSome(&more);
    if (!sent.ok()) return sent.status();
    Sent(*sent);
  }
  return absl::OkStatus();
}

// TLS makes a record, and a call to the kernel, of each piece that it is given. What it was given before and has not
// sent yet stays the beginning of what it is given next, as it demands.
void TcpConnection::JoinSmallPieces() {
  size_t bytes = out_.front().size() - sent_of_first_;
  auto end = out_.begin() + 1;
  for (; end != out_.end() && bytes + end->size() <= kTlsRecordBytes; ++end) bytes += end->size();
  if (end == out_.begin() + 1) return;
  std::string joined;
  joined.reserve(bytes);
  for (auto piece = out_.begin(); piece != end; ++piece)
    joined += piece->view().substr(std::exchange(sent_of_first_, 0));
  out_.erase(out_.begin(), end - 1);
  out_.front() = SharedBytes(std::move(joined));
}

// Sends some of what waits. `more` becomes false if the socket takes no more at present.
absl::StatusOr<size_t> TcpConnection::WriteSome(bool* more) {
  if (tls_ != nullptr) {
    JoinSmallPieces();
    const auto written = tls_->Write(out_.front().view().substr(sent_of_first_));
    if (!written.ok()) return written.status();
    *more = written->bytes > 0;
    return written->bytes;
  }
  iovec pieces[kPiecesMax];
  size_t count = 0;
  size_t skip = sent_of_first_;
  size_t wanted = 0;
  const char* end = nullptr;
  for (const SharedBytes& part : out_) {
    if (count == kPiecesMax) break;
    // The kernel copies one long piece much faster than many short ones, so adjacent parts are joined.
    if (part.data() == std::exchange(end, part.data() + part.size())) {
      pieces[count - 1].iov_len += part.size();
    } else {
      // sendmsg does not change what it sends.
      pieces[count++] = {const_cast<char*>(part.data()) + skip, part.size() - skip};
    }
    wanted += part.size() - skip;
    skip = 0;
  }
  msghdr message{};
  message.msg_iov = pieces;
  message.msg_iovlen = count;
  const ssize_t sent = loop_.calls().SendMsg(fd_, &message, MSG_NOSIGNAL);
  if (sent < 0 && errno != EAGAIN && errno != EINTR) return SocketStatus(errno, "write");
  *more = sent == static_cast<ssize_t>(wanted);
  return sent < 0 ? 0 : static_cast<size_t>(sent);
}

void TcpConnection::Sent(size_t bytes) {
  unsent_ -= bytes;
  sent_of_first_ += bytes;
  while (!out_.empty() && sent_of_first_ >= out_.front().size()) {
    sent_of_first_ -= out_.front().size();
    out_.pop_front();
  }
}

void TcpConnection::EndInput(const absl::Status& why) {
  auto* const handler = dynamic_cast<HalfCloseHandler*>(handler_);
  if (handler == nullptr) return End(why);
  has_input_ended_ = true;
  UpdateWatch();
  handler->OnInputEnded();
}

void TcpConnection::End(const absl::Status& why) {
  if (stage_ == Stage::kEnded) return;
  // The other side may have closed only its sending half, and still wait for what it has asked for.
  if (flush_scheduled_ && stage_ == Stage::kUp) WriteAll().IgnoreError();
  stage_ = Stage::kEnded;
  CloseSocket();
  out_.clear();
  unsent_ = 0;
  const Ready ready = std::exchange(ready_, nullptr);
  if (ready != nullptr) return ready(why);
  if (handler_ != nullptr) handler_->OnClosed(why);
}

}  // namespace lockstep::runtime
