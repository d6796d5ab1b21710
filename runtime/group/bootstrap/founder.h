// Founder: asks the other founders whether this node may take part, and answers those that ask.
//
// What is said goes as notes between the nodes (peers.h). A node of a version that knows no such notes does not answer:
// a cluster is founded by nodes that do, and members that have files never ask.
#ifndef LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_FOUNDER_H_
#define LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_FOUNDER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "runtime/clock.h"
#include "runtime/group/bootstrap/founding.h"
#include "runtime/peers/peers.h"

namespace lockstep::runtime {

class Founder final {
 public:
  struct Callbacks {
    // Puts the record on the disk, durably.
    std::function<absl::Status(const FoundingRecord&)> save;
    // The cluster is formed: the node takes part from now on. Once, and never within a call of this object or of peers.
    std::function<void()> formed;
    // status() says something else than before, or, of a node that takes part, another one was refused.
    std::function<void(const absl::Status&)> news;
  };
  // `record` is what the disk holds. Everything outlives this object.
  Founder(Scheduler& scheduler, Peers& peers, uint64_t group, NodeId self, FoundingRecord record, Callbacks callbacks);
  ~Founder();
  Founder(const Founder&) = delete;
  Founder& operator=(const Founder&) = delete;

  const FoundingRecord& record() const { return founding_.record; }
  // OK: this node may take part. Unavailable: for whom it waits, and why; FailedPrecondition: another founder has
  // refused it, with what an operator can do.
  absl::Status status() const;
  std::vector<NodeId> awaited() const { return Awaited(founding_); }

 private:
  void Ask();
  void Receive(NodeId source, std::string_view bytes);
  void Tell(NodeId dest, bool asks);
  void TellAll(bool asks);
  void Report(const absl::Status& news);

  Peers& peers_;
  const uint64_t group_;
  const Callbacks callbacks_;
  Founding founding_;
  std::map<NodeId, absl::Status> objections_;  // Why this node and that one cannot found a cluster together.
  std::string reported_;                       // The last news.
  Timer ask_timer_;
  Timer formed_timer_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_FOUNDER_H_
