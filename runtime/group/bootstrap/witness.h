// Witness: tells the other members what this node knows of their disks, and hears what they know of its own.
//
// A leader takes note of what the others have acknowledged and keeps it in a small file, written in the background
// every few seconds: the log never waits for it. Each node, when it has started, asks the others what they know, and
// tells them what it knows. So an older copy of a data folder is noticed when one that remembers is there, also if all
// members were started anew.
#ifndef LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_WITNESS_H_
#define LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_WITNESS_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string_view>

#include "absl/status/status.h"
#include "runtime/clock.h"
#include "runtime/files.h"
#include "runtime/group/bootstrap/testimony.h"
#include "runtime/lifetime.h"
#include "runtime/peers/peers.h"

namespace lockstep::runtime {

class Witness final {
 public:
  struct Host {
    Scheduler& scheduler;
    Files& files;
    Peers& peers;
    uint64_t group = 0;
    // The core's state: as of now, each time.
    std::function<const State&()> state;
  };
  // `refused` hears, once and never within a call of peers, that this node's disk is an older copy: it must end.
  // `news` hears that another one's is.
  struct Callbacks {
    std::function<void(const absl::Status&)> refused;
    std::function<void(const absl::Status&)> news;
  };
  Witness(const Host& host, Callbacks callbacks);
  ~Witness();
  Witness(const Witness&) = delete;
  Witness& operator=(const Witness&) = delete;

  // The node ends in good order: what was not kept yet is, now.
  void Rest();

 private:
  void Look();
  void Save();
  void Tell(NodeId dest, char kind);
  void Receive(NodeId source, std::string_view bytes);

  const Host host_;
  const Callbacks callbacks_;
  Lifetime lifetime_;
  Testimonies testimonies_;
  std::set<NodeId> answered_;  // Who has said what it knows, since this node began.
  int looks_ = 0;
  bool unsaved_ = false;
  bool saving_ = false;
  bool refused_ = false;
  Timer look_timer_;
  Timer refuse_timer_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_WITNESS_H_
