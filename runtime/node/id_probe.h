// IdProbe asks the node at an address which incarnation it has drawn.
#ifndef LOCKSTEP_RUNTIME_NODE_ID_PROBE_H_
#define LOCKSTEP_RUNTIME_NODE_ID_PROBE_H_

#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "runtime/clock.h"
#include "runtime/group/group_options.h"
#include "runtime/network.h"

namespace lockstep::runtime {

class HelloProbe;

class IdProbe {
 public:
  using Done = std::function<void(absl::StatusOr<NodeId>)>;

  // Tries for ten times `asker.member_poll_micros` to reach the node to which its program has given the id `given`.
  // `done` runs at most once, from a task, and may destroy this object. The references outlive this object.
  // Errors: Unavailable.
  IdProbe(Scheduler& scheduler, Network& network, const GroupOptions& asker, NodeId given, std::string address,
          Done done);
  ~IdProbe();

 private:
  void Connect();
  void Retry(const absl::Status& why);
  void Finish(absl::StatusOr<NodeId> result);

  Network& network_;
  const GroupOptions& asker_;
  const NodeId given_;
  const std::string address_;
  Done done_;
  absl::Status trouble_ = absl::UnavailableError("it has not answered");
  std::unique_ptr<HelloProbe> attempt_;
  Timer next_;  // This is set once the present attempt has ended.
  Timer deadline_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_NODE_ID_PROBE_H_
