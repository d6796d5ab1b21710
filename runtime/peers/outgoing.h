// Outgoing: one channel to one peer: the connection this node makes, and what waits to be sent over it.
//
// A network that is cut tells nobody, and TCP, or whatever carries it, goes on trying later and later: after a minute's
// cut a connection may stand still for another. So a connection that makes no progress (link_progress.h) is given up,
// and a new one is made.
#ifndef LOCKSTEP_RUNTIME_PEERS_OUTGOING_H_
#define LOCKSTEP_RUNTIME_PEERS_OUTGOING_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "runtime/clock.h"
#include "runtime/codec/frame.h"
#include "runtime/codec/hello.h"
#include "runtime/entropy.h"
#include "runtime/link_progress.h"
#include "runtime/network.h"
#include "runtime/payload.h"
#include "runtime/peers/slow_attempt.h"

namespace lockstep::runtime {

struct OutgoingOptions {
  Hello hello;
  std::string certificate_name;  // The peer's; empty: any.
  FrameLimits frames;
  uint64_t send_bytes_max = 0;
  uint64_t unsent_bytes_max = 0;
  int64_t reconnect_min_micros = 0;
  int64_t reconnect_max_micros = 0;
  int64_t hello_timeout_micros = 0;
  int64_t ping_micros = 0;
  int64_t silence_micros = 0;  // At least twice as long.
};

class Outgoing final : private ConnectionHandler {
 public:
  struct Callbacks {
    std::function<void()> connected;
    std::function<void(const absl::Status&)> lost;  // A connection that was up has ended, or something was dropped.
    std::function<void(const absl::Status&, bool was_up)> trouble;
    // Returns an error if a peer with this application version must be refused. May be null.
    std::function<absl::Status(uint32_t version)> check_version;
    // Reports that the connection is up and has taken every queued frame. It may call Send, and may be null.
    std::function<void()> writable;
    // Reports that nothing listens at the peer's address. It may be null.
    std::function<void()> refused;
  };
  Outgoing(Scheduler& scheduler, Entropy& entropy, Network& network, std::string address, OutgoingOptions options,
           Callbacks callbacks);
  ~Outgoing() override;

  // Queues a frame; an urgent one goes before those that are not. Connects if need be. `token` is kept until a later
  // ping has been answered, or the frame is lost.
  void Send(std::vector<SharedBytes> frame, bool urgent, TransitToken token = nullptr);
  // Works like Send. If the connection ends before the peer has confirmed the frame, the next one carries it again.
  void SendRepeatable(std::vector<SharedBytes> frame, bool urgent);
  // Works like Send, for an AppendEntries of `group`.
  void SendEntries(std::vector<SharedBytes> frame, uint64_t group, TransitToken token);
  // Drops the frames of SendEntries for `group` that the connection has not taken yet.
  void WithdrawEntries(uint64_t group);
  // Connects although no frame waits, to learn who answers. It respects the delay between attempts.
  void Open();
  // The peer has just connected to this node, so the network is whole: what waits for another attempt waits no more.
  // Not to be called within a call of this object.
  void PeerIsThere();
  // Closes an established connection if `check_version` now refuses the peer.
  void CheckVersion();
  const std::string& address() const { return address_; }
  // Returns the process that has last accepted a hello (Hello::instance).
  uint64_t peer_instance() const { return peer_instance_; }
  // Frames; hellos and pings are not counted.
  uint64_t sent_bytes() const { return progress_.sent_bytes(); }
  // Returns the bytes of the frames that the connection has not taken yet.
  uint64_t queued_bytes() const { return queued_bytes_; }
  // Returns true if a new frame would arrive late, because much data is on its way before it, also in the network.
  bool lags() const;
  // Returns true if so much data is unconfirmed that a slow link would delay a new frame.
  bool is_loaded() const;
  // Counts the tests that have found the connection working off a backlog.
  uint64_t backlog_steps() const { return backlog_steps_; }

 private:
  enum class Stage : uint8_t { kIdle, kConnecting, kGreeting, kUp };
  struct Queued {
    std::vector<SharedBytes> parts;
    uint64_t bytes = 0;
    TransitToken token;
    std::optional<uint64_t> entries_group;
    bool is_repeatable = false;
    uint64_t end_offset = 0;  // This was sent_bytes() once the connection had taken the frame.
  };

  void OnConnected() override { Greet(/*earlier_micros=*/0); }
  std::span<char> SpaceForBytes() override { return reader_.Space(); }
  void OnBytes(size_t count) override;
  void OnProgress() override;
  void OnClosed(const absl::Status& why) override { End(why); }
  void OnRefused() override {
    if (connection_ != nullptr && callbacks_.refused != nullptr) callbacks_.refused();
  }

  uint64_t unconfirmed_bytes() const;
  void Enqueue(Queued queued, bool urgent);
  // Keeps a frame until the peer confirms it, or the next connection is up. That connection does not keep it again.
  void Keep(Queued frame);
  void ForgetOldest();
  // Drops the queued frames, but keeps the repeatable ones.
  void DropQueues();
  void Connect() { Begin(network_.Connect(address_, *this)); }
  void Begin(std::unique_ptr<Connection> connection);
  void Adopt(std::unique_ptr<Connection> connection, int64_t micros);
  void Greet(int64_t earlier_micros);
  void TakeRefusal(const HelloReply& reply);
  void TakeReply(const Frame& frame);
  void Test();
  void Pump();
  void Refill();
  void End(const absl::Status& why, bool may_be_slow = false);

  Entropy& entropy_;
  Network& network_;
  const std::string address_;
  const OutgoingOptions options_;
  const Callbacks callbacks_;

  Stage stage_ = Stage::kIdle;
  std::unique_ptr<Connection> connection_;
  std::unique_ptr<Connection> ended_;  // Ended within one of its own calls: let go later.
  SlowAttempt slow_attempt_;
  FrameReader reader_;
  std::deque<Queued> urgent_;
  std::deque<Queued> others_;
  uint64_t queued_bytes_ = 0;
  uint32_t peer_version_ = 0;  // The application version in the last reply to a hello.
  uint64_t peer_instance_ = 0;
  bool is_wanted_ = false;  // Open has been called since the last attempt ended.
  int64_t reconnect_micros_;
  Timer timer_;  // Of the connection's next test, or of the next attempt to make one.
  LinkProgress progress_;
  uint64_t backlog_steps_ = 0;
  bool has_discarded_attempt_ = false;  // Since the last connection was up, a late attempt has come to nothing.
  // These are the tokens of the unconfirmed frames that were sent after and before the last ping, respectively.
  std::vector<TransitToken> unpinged_tokens_;
  std::vector<TransitToken> pinged_tokens_;
  std::deque<Queued> repeatable_;  // These are the kept frames. The oldest comes first.
  uint64_t repeatable_bytes_ = 0;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_PEERS_OUTGOING_H_
