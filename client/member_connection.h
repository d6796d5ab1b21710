// MemberConnection is a client's connection to one member. It reconnects with exponential backoff and jitter.
//
// A network partition produces no error. The client therefore pings the member every `ping_micros`, and closes the
// connection if nothing has arrived for `silence_micros`.
#ifndef LOCKSTEP_CLIENT_MEMBER_CONNECTION_H_
#define LOCKSTEP_CLIENT_MEMBER_CONNECTION_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "runtime/clock.h"
#include "runtime/entropy.h"
#include "runtime/group/clients/client_protocol.h"
#include "runtime/network.h"

namespace lockstep::client {

struct MemberConnectionOptions {
  uint64_t cluster = 0;      // The cluster that the member must belong to; 0 accepts any.
  bool checks_names = true;  // If true, the member's certificate must carry its node name.
  int64_t reconnect_min_micros = 20'000;
  int64_t reconnect_max_micros = 1'000'000;
  int64_t connect_timeout_micros = 2'000'000;
  int64_t ping_micros = 500'000;
  int64_t silence_micros = 2'000'000;
};

class MemberConnection final : private runtime::ConnectionHandler {
 public:
  struct Callbacks {
    std::function<void()> member_status;  // Called when the connection is up, and when the member's status changes.
    std::function<void(const runtime::ClientReply&)> reply;
    std::function<void(const absl::Status&)> lost;  // Called when the connection closes or cannot be established.
  };
  MemberConnection(runtime::Scheduler& scheduler, runtime::Entropy& entropy, runtime::Network& network,
                   std::string address, const MemberConnectionOptions& options, Callbacks callbacks);
  ~MemberConnection() override;

  bool is_up() const { return stage_ == Stage::kUp; }
  const std::string& address() const { return address_; }
  // These are valid only while is_up().
  const runtime::ClientWelcome& welcome() const { return welcome_; }
  const runtime::ClientMemberStatus& member_status() const { return member_status_; }
  // Requires: is_up().
  void Send(const runtime::ClientCall& call);

 private:
  enum class Stage : uint8_t { kIdle, kConnecting, kHandshaking, kUp };

  void OnConnected() override;
  std::span<char> SpaceForBytes() override { return reader_.Space(); }
  void OnBytes(size_t count) override;
  void OnProgress() override { silent_micros_ = 0; }
  void OnClosed(const absl::Status& why) override { End(why); }

  void Connect();
  void Ping();
  void HandleFrame(const runtime::Frame& frame);
  absl::Status Check(const runtime::ClientWelcome& welcome) const;
  void End(const absl::Status& why);

  runtime::Entropy& entropy_;
  runtime::Network& network_;
  const std::string address_;
  const MemberConnectionOptions options_;
  const Callbacks callbacks_;

  Stage stage_ = Stage::kIdle;
  std::unique_ptr<runtime::Connection> connection_;
  std::unique_ptr<runtime::Connection> ended_;  // A closed connection, kept until its own callback has returned.
  runtime::FrameReader reader_;
  runtime::ClientWelcome welcome_;
  runtime::ClientMemberStatus member_status_;
  int64_t reconnect_micros_;
  int64_t silent_micros_ = 0;
  runtime::Timer timer_;  // Schedules the next ping or the next connection attempt.
};

}  // namespace lockstep::client

#endif  // LOCKSTEP_CLIENT_MEMBER_CONNECTION_H_
