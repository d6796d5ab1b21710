// HelloProbe finds out which node runs at an address, without becoming its peer.
//
// It sends a hello that is meant for nobody. Every release refuses that, and names itself in the refusal.
#ifndef LOCKSTEP_RUNTIME_NODE_HELLO_PROBE_H_
#define LOCKSTEP_RUNTIME_NODE_HELLO_PROBE_H_

#include <cstddef>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "runtime/codec/frame.h"
#include "runtime/codec/hello.h"
#include "runtime/network.h"

namespace lockstep::runtime {

class HelloProbe final : private ConnectionHandler {
 public:
  // This callback runs at most once, and must not destroy the probe. The probe has no time limit.
  using Done = std::function<void(const absl::StatusOr<HelloReply>&)>;

  // Calls as the node `asker` of `cluster`. `network` outlives this object.
  HelloProbe(Network& network, const std::string& address, ClusterId cluster, NodeId asker, Done done)
      : hello_{.cluster = cluster, .source = asker},
        done_(std::move(done)),
        connection_(network.Connect(address, *this)) {}

 private:
  void OnConnected() override { connection_->Write({EncodeHello(hello_)}); }
  std::span<char> SpaceForBytes() override { return reader_.Space(); }
  void OnBytes(size_t count) override {
    if (done_ == nullptr) return;
    reader_.Filled(count);
    const auto frame = reader_.Next();
    if (!frame.ok()) return End(frame.status());
    if (frame->has_value()) End(DecodeHelloReply(**frame));
  }
  void OnProgress() override {}
  void OnClosed(const absl::Status& why) override {
    End(why.ok() ? absl::UnavailableError("it has closed the connection") : why);
  }
  void End(const absl::StatusOr<HelloReply>& reply) {
    if (done_ != nullptr) std::exchange(done_, nullptr)(reply);
  }

  const Hello hello_;
  Done done_;
  FrameReader reader_{kHelloFrameLimits};
  const std::unique_ptr<Connection> connection_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_NODE_HELLO_PROBE_H_
