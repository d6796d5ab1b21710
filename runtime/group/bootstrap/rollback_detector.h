// RollbackDetector detects a data directory that was rolled back to an older copy.
//
// A leader records the log positions that the other members have acknowledged to it. It saves them to a small file
// every few seconds in the background, so log writes never wait for that file. After a start, a node asks each peer for
// the position that the peer has recorded for it. If the node's own log is behind that position, it was rolled back.
// This works even if all members were restarted, as long as a peer that has recorded such a position is reachable.
#ifndef LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_ROLLBACK_DETECTOR_H_
#define LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_ROLLBACK_DETECTOR_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string_view>

#include "absl/status/status.h"
#include "runtime/clock.h"
#include "runtime/files.h"
#include "runtime/group/bootstrap/acknowledged_position.h"
#include "runtime/group/bootstrap/position_store.h"
#include "runtime/lifetime.h"
#include "runtime/peers/peers.h"

namespace lockstep::runtime {

class RollbackDetector final {
 public:
  struct Host {
    Scheduler& scheduler;
    Files& files;
    GroupTransport& peers;
    uint64_t group = 0;
    // Returns the Raft core's current state.
    std::function<const State&()> state;
    // If `store` is not null, the members' acknowledged log positions are saved there, and `files` is not used.
    PositionStore* store = nullptr;
  };
  // `refused` is called if this node's disk was rolled back to an older copy; the node must then stop. It is called at
  // most once, and never from within a method of Peers. `news` is called if another node's disk was rolled back.
  struct Callbacks {
    std::function<void(const absl::Status&)> refused;
    std::function<void(const absl::Status&)> news;
  };
  RollbackDetector(const Host& host, Callbacks callbacks);
  ~RollbackDetector();
  RollbackDetector(const RollbackDetector&) = delete;
  RollbackDetector& operator=(const RollbackDetector&) = delete;

  // Saves the log positions that the members have acknowledged, if they have changed. Call on clean shutdown.
  void Flush();
  void Rest() { Flush(); }  // Earlier releases used this name.

 private:
  void Poll();
  void Save();
  void SendPositions(NodeId dest, char kind);
  void Receive(NodeId source, std::string_view bytes);

  const Host host_;
  const Callbacks callbacks_;
  Lifetime lifetime_;
  AcknowledgedPositions positions_;
  // These peers have sent a rollback check message since this node started, so they are no longer polled.
  std::set<NodeId> answered_;
  int polls_ = 0;
  bool unsaved_ = false;
  bool saving_ = false;
  bool refused_ = false;
  Timer poll_timer_;
  Timer refuse_timer_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_ROLLBACK_DETECTOR_H_
