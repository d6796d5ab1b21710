// MessageHub holds the connections of a Messenger. All calls must come from the event loop's thread.
//
// A frame has a kind, a number and a length, of 1, 8 and 4 bytes in big-endian order, and then its bytes:
//
//     H   from the listener, at once and then every second; the number is the protocol's version, 1
//     M   a message to the listener; the number is that of the call, or 0
//     R   the reply to the call with that number
//
// Nothing is sent before the first H, so a call that fails until then has certainly had no effect.
#ifndef LOCKSTEP_SERVER_EMBED_MESSAGE_HUB_H_
#define LOCKSTEP_SERVER_EMBED_MESSAGE_HUB_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "runtime/clock.h"
#include "runtime/network.h"
#include "server/kv/types.h"

namespace lockstep::kv::internal {

class MessageHub {
 public:
  enum class Errand : uint8_t { kConnect, kSend, kCall };
  // An Origin says where a reply goes. Its `call` is 0 if none is wanted.
  struct Origin {
    uint64_t link = 0;
    uint64_t call = 0;
  };
  using Deliver = std::function<void(Origin origin, std::string_view bytes)>;
  using Done = std::function<void(Result<std::string>)>;

  // `scheduler` and `network` outlive the hub.
  MessageHub(runtime::Scheduler& scheduler, runtime::Network& network, Deliver deliver);
  ~MessageHub();

  // Returns the address with its port.
  absl::StatusOr<std::string> Listen(const std::string& address);
  // `done` runs once, possibly within this call.
  void Begin(Errand errand, const std::string& address, std::string_view bytes, int64_t timeout_micros, Done done);
  void Reply(Origin origin, std::string_view bytes);
  // While this is set, messages stay with their senders.
  void SetPaused(bool is_paused);
  // Calls `done` when all output has left, or after `micros`.
  void Drain(int64_t micros, const std::function<void()>& done);

 private:
  class Link;

  Link& AddLink(const std::string& address);
  void Tick();

  runtime::Scheduler& scheduler_;
  runtime::Network& network_;
  const Deliver deliver_;
  std::array<char, 16 << 10> space_;
  uint64_t last_number_ = 0;  // Links and requests are numbered in one series.
  std::map<uint64_t, std::unique_ptr<Link>> links_;
  std::map<std::string, Link*> outgoing_;
  std::unique_ptr<runtime::Listener> listener_;
  bool is_paused_ = false;
  runtime::Timer tick_timer_{scheduler_};
  runtime::Timer sweep_timer_{scheduler_};
  runtime::Timer drain_timer_{scheduler_};
};

}  // namespace lockstep::kv::internal

#endif  // LOCKSTEP_SERVER_EMBED_MESSAGE_HUB_H_
