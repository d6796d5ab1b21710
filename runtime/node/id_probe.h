// IdProbe asks the node at an address which incarnation it has drawn.
//
// It sends a hello that is meant for nobody. Every release refuses that, and names itself in the refusal.
#ifndef LOCKSTEP_RUNTIME_NODE_ID_PROBE_H_
#define LOCKSTEP_RUNTIME_NODE_ID_PROBE_H_

#include <cstddef>
#include <functional>
#include <memory>
#include <span>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "runtime/clock.h"
#include "runtime/codec/frame.h"
#include "runtime/group/group_options.h"
#include "runtime/network.h"

namespace lockstep::runtime {

class IdProbe final : private ConnectionHandler {
 public:
  using Done = std::function<void(absl::StatusOr<NodeId>)>;

  // Tries for ten times `asker.member_poll_micros` to reach the node to which its program has given the id `given`.
  // `done` runs at most once, from a task, and may destroy this object. The references outlive this object.
  // Errors: Unavailable.
  IdProbe(Scheduler& scheduler, Network& network, const GroupOptions& asker, NodeId given, std::string address,
          Done done);

 private:
  void Connect();
  void Retry(const absl::Status& why);
  void Finish(absl::StatusOr<NodeId> result);

  void OnConnected() override;
  std::span<char> SpaceForBytes() override { return reader_.Space(); }
  void OnBytes(size_t count) override;
  void OnProgress() override {}
  void OnClosed(const absl::Status& why) override { Retry(why); }

  Network& network_;
  const GroupOptions& asker_;
  const NodeId given_;
  const std::string address_;
  Done done_;
  absl::Status trouble_ = absl::UnavailableError("it has not answered");
  FrameReader reader_{kHelloFrameLimits};
  std::unique_ptr<Connection> connection_;
  Timer next_;  // This is set once the present attempt has ended.
  Timer deadline_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_NODE_ID_PROBE_H_
