#include "client/port_connection.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "runtime/codec/frame.h"

namespace lockstep::client {

using runtime::ClientMemberStatus;
using runtime::ClientMessage;
using runtime::ClientReply;
using runtime::ClientWelcome;
using runtime::FrameKind;

PortConnection::PortConnection(runtime::Scheduler& scheduler, runtime::Entropy& entropy, runtime::Network& network,
                               std::string address, const MemberConnectionOptions& options, Callbacks callbacks,
                               OnGroupStatus on_group_status, OnBacklog on_backlog)
    : entropy_(entropy),
      network_(network),
      address_(std::move(address)),
      options_(options),
      callbacks_(std::move(callbacks)),
      on_group_status_(std::move(on_group_status)),
      on_backlog_(std::move(on_backlog)),
      reader_(runtime::FrameLimits{}),
      reconnect_micros_(options.reconnect_min_micros),
      timer_(scheduler) {
  timer_.Set(0, [this] { Connect(); });
}

PortConnection::~PortConnection() = default;

void PortConnection::Send(runtime::ClientCall call, std::string_view prefix) {
  std::vector<runtime::SharedBytes> parts = EncodeClientCall(call, prefix);
  for (const runtime::SharedBytes& part : parts) bytes_since_ping_ += static_cast<int64_t>(part.size());
  connection_->Write(std::move(parts));
}

void PortConnection::Send(const runtime::ClientWatch& watch) { connection_->Write(EncodeClientMessage(watch)); }

runtime::ClientHello PortConnection::Hello() const {
  runtime::ClientHello hello{.cluster = options_.cluster};
  if (on_group_status_ != nullptr) hello.version_min = hello.version_max = runtime::kMultiGroupClientVersion;
  return hello;
}

void PortConnection::Connect() {
  ended_.reset();
  stage_ = Stage::kConnecting;
  reader_ = runtime::FrameReader(runtime::FrameLimits{});
  silent_micros_ = 0;
  unanswered_pings_ = 0;
  bytes_since_ping_ = unconfirmed_bytes_ = 0;
  connection_ = network_.Connect(address_, *this);
  timer_.Set(options_.ping_micros, [this] { Ping(); });
}

void PortConnection::OnConnected() {
  if (connection_ == nullptr) return;
  stage_ = Stage::kHandshaking;
  connection_->Write(EncodeClientMessage(Hello()));
}

// Measures the member's silence in timer ticks rather than elapsed time, so that a pause of this process is not
// mistaken for an unresponsive member.
void PortConnection::Ping() {
  silent_micros_ += options_.ping_micros;
  // A ping may wait behind the data in the socket's buffer, which a slow link drains at 64 KB/s.
  constexpr int64_t kBufferBytesMax = 1 << 20;
  constexpr int64_t kMicrosPerByte = 16;
  const int64_t drain_micros = std::min(unconfirmed_bytes_, kBufferBytesMax) * kMicrosPerByte;
  const int64_t allowed =
      stage_ == Stage::kUp ? options_.silence_micros + drain_micros : options_.connect_timeout_micros;
  if (silent_micros_ > allowed) {
    return End(absl::DeadlineExceededError(absl::StrCat("no response for ", silent_micros_ / 1000, " ms")));
  }
  if (std::exchange(has_moved_data_, false) && unanswered_pings_ > 0 && on_backlog_ != nullptr) {
    on_backlog_(unanswered_pings_ * options_.ping_micros);
  }
  if (stage_ == Stage::kUp) {
    ++unanswered_pings_;
    // The first ping of a silence is ahead of all later calls, so those cannot explain why it is not answered.
    if (silent_micros_ == options_.ping_micros) unconfirmed_bytes_ += std::exchange(bytes_since_ping_, 0);
    connection_->Write({runtime::EncodeFrameHead(FrameKind::kPing, "", 0)});
  }
  timer_.Set(options_.ping_micros, [this] { Ping(); });
}

void PortConnection::OnProgress() {
  // A socket that takes all bytes at once may only have buffered them.
  if (connection_ == nullptr || connection_->unsent_bytes() == 0) return;
  silent_micros_ = 0;
  has_moved_data_ = true;
}

void PortConnection::OnBytes(size_t count) {
  has_moved_data_ = true;
  reader_.Filled(count);
  silent_micros_ = 0;
  while (connection_ != nullptr) {
    const auto frame = reader_.Next();
    if (!frame.ok()) return End(frame.status());
    if (!frame->has_value()) return;
    HandleFrame(**frame);
  }
}

void PortConnection::HandleFrame(const runtime::Frame& frame) {
  if (frame.kind == FrameKind::kPing) {
    if (unanswered_pings_ > 0 && --unanswered_pings_ == 0) unconfirmed_bytes_ = 0;
    return;
  }
  const auto message = runtime::DecodeClientMessage(frame);
  if (!message.ok()) return End(message.status());
  const auto* welcome = std::get_if<ClientWelcome>(&*message);
  const auto* member_status = std::get_if<ClientMemberStatus>(&*message);
  const auto* reply = std::get_if<ClientReply>(&*message);
  const auto* group_status = std::get_if<runtime::ClientGroupStatus>(&*message);
  if (stage_ == Stage::kHandshaking && welcome != nullptr) {
    if (absl::Status status = Check(*welcome); !status.ok()) return End(status);
    welcome_ = *welcome;
  } else if (welcome_.version != 0 && member_status != nullptr) {
    stage_ = Stage::kUp;
    reconnect_micros_ = options_.reconnect_min_micros;
    member_status_ = *member_status;
    callbacks_.member_status();
  } else if (stage_ == Stage::kUp && reply != nullptr) {
    callbacks_.reply(*reply);
  } else if (stage_ == Stage::kUp && group_status != nullptr && on_group_status_ != nullptr) {
    on_group_status_(*group_status);
  } else {
    End(absl::InvalidArgumentError("the member sent an unexpected message"));
  }
}

// Returns an error if the member has rejected the client, or if its version or certificate name is unacceptable.
absl::Status PortConnection::Check(const ClientWelcome& welcome) const {
  if (welcome.version == 0) return absl::PermissionDeniedError(welcome.reason);
  if (welcome.version < Hello().version_min || welcome.version > Hello().version_max) {
    return absl::InvalidArgumentError(
        absl::StrCat("the member chose the unsupported protocol version ", welcome.version));
  }
  const std::string name = connection_->peer_name();
  const std::string expected = absl::StrCat("lockstep-node-", welcome.node.number);
  if (options_.checks_names && !name.empty() && name != expected) {
    return absl::PermissionDeniedError(absl::StrCat("the certificate was issued to ", name, ", not to ", expected));
  }
  return absl::OkStatus();
}

void PortConnection::End(const absl::Status& why) {
  if (connection_ == nullptr) return;
  stage_ = Stage::kIdle;
  welcome_ = {};
  // Destroy the connection later, because this method may be running inside one of the connection's callbacks.
  ended_ = std::move(connection_);
  const int64_t delay = entropy_.DrawBetween(reconnect_micros_ / 2, reconnect_micros_);
  reconnect_micros_ = std::min(2 * reconnect_micros_, options_.reconnect_max_micros);
  timer_.Set(delay, [this] { Connect(); });
  callbacks_.lost(why);
}

}  // namespace lockstep::client
