// Line: a client's connection to one member, made again whenever it ends, later and later, with jitter.
//
// A network that is cut tells nobody. So the member is asked every `ping_micros` whether it is there, and given up if
// it has not answered for `silence_micros`.
#ifndef LOCKSTEP_CLIENT_LINE_H_
#define LOCKSTEP_CLIENT_LINE_H_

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

struct LineOptions {
  uint64_t cluster = 0;      // Of which the member must be; 0: any.
  bool checks_names = true;  // A certificate must bear the member's name.
  int64_t reconnect_min_micros = 20'000;
  int64_t reconnect_max_micros = 1'000'000;
  int64_t connect_timeout_micros = 2'000'000;
  int64_t ping_micros = 500'000;
  int64_t silence_micros = 2'000'000;
};

class Line final : private runtime::ConnectionHandler {
 public:
  struct Callbacks {
    std::function<void()> news;  // What the member says of itself has changed; the first time it is up.
    std::function<void(const runtime::ClientReply&)> reply;
    std::function<void(const absl::Status&)> lost;  // The connection has ended, or could not be made.
  };
  Line(runtime::Scheduler& scheduler, runtime::Entropy& entropy, runtime::Network& network, std::string address,
       const LineOptions& options, Callbacks callbacks);
  ~Line() override;

  bool is_up() const { return stage_ == Stage::kUp; }
  const std::string& address() const { return address_; }
  // Of a line that is up.
  const runtime::ClientWelcome& welcome() const { return welcome_; }
  const runtime::ClientNews& news() const { return news_; }
  // Requires: it is up.
  void Send(const runtime::ClientCall& call);

 private:
  enum class Stage : uint8_t { kIdle, kConnecting, kGreeting, kUp };

  void OnConnected() override;
  std::span<char> SpaceForBytes() override { return reader_.Space(); }
  void OnBytes(size_t count) override;
  void OnProgress() override { silent_micros_ = 0; }
  void OnClosed(const absl::Status& why) override { End(why); }

  void Connect();
  void Test();
  void Take(const runtime::Frame& frame);
  absl::Status Check(const runtime::ClientWelcome& welcome) const;
  void End(const absl::Status& why);

  runtime::Entropy& entropy_;
  runtime::Network& network_;
  const std::string address_;
  const LineOptions options_;
  const Callbacks callbacks_;

  Stage stage_ = Stage::kIdle;
  std::unique_ptr<runtime::Connection> connection_;
  std::unique_ptr<runtime::Connection> ended_;  // Ended within one of its own calls: let go later.
  runtime::FrameReader reader_;
  runtime::ClientWelcome welcome_;
  runtime::ClientNews news_;
  int64_t reconnect_micros_;
  int64_t silent_micros_ = 0;
  runtime::Timer timer_;  // Of the next test, or of the next attempt.
};

}  // namespace lockstep::client

#endif  // LOCKSTEP_CLIENT_LINE_H_
