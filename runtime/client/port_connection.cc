#include "runtime/client/port_connection.h"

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
      progress_({options.ping_micros, options.silence_micros, options.connect_timeout_micros}),
      timer_(scheduler) {
  timer_.Set(0, [this] { Connect(); });
}

PortConnection::~PortConnection() = default;

void PortConnection::Send(runtime::ClientCall call, std::string_view prefix) {
  std::vector<runtime::SharedBytes> parts = EncodeClientCall(call, prefix);
  for (const runtime::SharedBytes& part : parts) progress_.OnSent(part.size());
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
  progress_.OnConnecting();
  connection_ = network_.Connect(address_, *this);
  timer_.Set(options_.ping_micros, [this] { Tick(); });
}

void PortConnection::OnConnected() {
  if (connection_ == nullptr) return;
  stage_ = Stage::kHandshaking;
  progress_.OnHandshakeSent();
  connection_->Write(EncodeClientMessage(Hello()));
}

void PortConnection::Tick() {
  if (const absl::Status status = progress_.Tick(connection_->unsent_bytes()); !status.ok()) return End(status);
  if (std::exchange(has_moved_data_, false) && progress_.unanswered_micros() > 0 && on_backlog_ != nullptr) {
    on_backlog_(progress_.unanswered_micros());
  }
  if (progress_.TakePing()) connection_->Write({runtime::EncodeFrameHead(FrameKind::kPing, "", 0)});
  timer_.Set(options_.ping_micros, [this] { Tick(); });
}

void PortConnection::OnProgress() {
  progress_.OnDrained();
  has_moved_data_ = has_moved_data_ || (connection_ != nullptr && connection_->unsent_bytes() > 0);
}

void PortConnection::OnBytes(size_t count) {
  has_moved_data_ = true;
  reader_.Filled(count);
  progress_.OnHeard();
  while (connection_ != nullptr) {
    const auto frame = reader_.Next();
    if (!frame.ok()) return End(frame.status());
    if (!frame->has_value()) return;
    HandleFrame(**frame);
  }
}

void PortConnection::HandleFrame(const runtime::Frame& frame) {
  if (frame.kind == FrameKind::kPing) {
    progress_.OnEcho();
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
    if (std::exchange(stage_, Stage::kUp) != Stage::kUp) progress_.OnUp();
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
