// PortConnection is a connection to one client port. It reconnects with exponential backoff and jitter.
//
// A network partition produces no error. The client therefore closes a connection that makes no progress
// (runtime/link_progress.h).
#ifndef LOCKSTEP_RUNTIME_CLIENT_PORT_CONNECTION_H_
#define LOCKSTEP_RUNTIME_CLIENT_PORT_CONNECTION_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "runtime/client/member_connection.h"
#include "runtime/clock.h"
#include "runtime/entropy.h"
#include "runtime/group/clients/client_protocol.h"
#include "runtime/link_progress.h"
#include "runtime/network.h"

namespace lockstep::client {

class PortConnection final : public MemberConnection, private runtime::ConnectionHandler {
 public:
  using OnGroupStatus = std::function<void(const runtime::ClientGroupStatus&)>;
  // This callback runs every `ping_micros` while a ping waits behind data that is moving.
  using OnBacklog = std::function<void(int64_t wait_micros)>;
  // If `on_group_status` is set, the server must host many groups. Otherwise it must host a single group.
  PortConnection(runtime::Scheduler& scheduler, runtime::Entropy& entropy, runtime::Network& network,
                 std::string address, const MemberConnectionOptions& options, Callbacks callbacks,
                 OnGroupStatus on_group_status = nullptr, OnBacklog on_backlog = nullptr);
  ~PortConnection() override;

  bool is_up() const override { return stage_ == Stage::kUp; }
  const std::string& address() const override { return address_; }
  const runtime::ClientWelcome& welcome() const override { return welcome_; }
  const runtime::ClientMemberStatus& member_status() const override { return member_status_; }
  void Send(runtime::ClientCall call, std::string_view prefix) override;
  // Requires: is_up().
  void Send(const runtime::ClientWatch& watch);

 private:
  enum class Stage : uint8_t { kIdle, kConnecting, kHandshaking, kUp };

  void OnConnected() override;
  std::span<char> SpaceForBytes() override { return reader_.Space(); }
  void OnBytes(size_t count) override;
  void OnProgress() override;
  void OnClosed(const absl::Status& why) override { End(why); }

  runtime::ClientHello Hello() const;
  void Connect();
  void Tick();
  void HandleFrame(const runtime::Frame& frame);
  absl::Status Check(const runtime::ClientWelcome& welcome) const;
  void End(const absl::Status& why);

  runtime::Entropy& entropy_;
  runtime::Network& network_;
  const std::string address_;
  const MemberConnectionOptions options_;
  const Callbacks callbacks_;
  const OnGroupStatus on_group_status_;
  const OnBacklog on_backlog_;

  Stage stage_ = Stage::kIdle;
  std::unique_ptr<runtime::Connection> connection_;
  std::unique_ptr<runtime::Connection> ended_;  // Keeps a closed connection alive until its own callback has returned.
  runtime::FrameReader reader_;
  runtime::ClientWelcome welcome_;
  runtime::ClientMemberStatus member_status_;
  int64_t reconnect_micros_;
  runtime::LinkProgress progress_;
  bool has_moved_data_ = false;  // Data has arrived or left since the last tick.
  runtime::Timer timer_;         // Schedules the next tick of `progress_`, or the next connection attempt.
};

}  // namespace lockstep::client

#endif  // LOCKSTEP_RUNTIME_CLIENT_PORT_CONNECTION_H_
