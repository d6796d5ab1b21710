// The network of a run: what is on its way, which links are cut, what chance does to each message.
//
// A link keeps the order of its messages unless a fault says otherwise. What a cut stops is lost, or held back until
// the link is whole again, as a connection would hold it. Copies can be kept for long, and let go when the leader
// changes.
#ifndef LOCKSTEP_SIM_CORE_NETWORK_H_
#define LOCKSTEP_SIM_CORE_NETWORK_H_

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "core/message.h"
#include "sim/core/disk.h"
#include "sim/core/store.h"
#include "sim/links.h"
#include "sim/pool.h"
#include "sim/server.h"
#include "sim/world.h"

namespace lockstep::sim {

// An OpaqueMessage is a message of another Raft library (extras/adapters).
struct OpaqueMessage {
  std::string bytes;
  std::string label;  // This describes the message for people, and is not empty.
};

// A message with what its host attached.
struct Envelope {
  uint64_t id = 0;
  Message message;
  Payloads payloads;              // Of AppendEntries, one for each entry; 0 for those without a command.
  uint32_t snapshot_content = 0;  // Of InstallSnapshot: which snapshot the bytes are of.
  std::shared_ptr<const OpaqueMessage> opaque;  // If this is set, `message` has only a source and a dest.
};

class Network final : public Wires {
 public:
  // With `keeps_order`, no fault lets a message arrive after a later one of its link.
  explicit Network(World& world, bool keeps_order = false) : world_(world), keeps_order_(keeps_order) {}

  // Puts a message on its way. Requires: `envelope.message` names servers that exist.
  void Send(Envelope envelope);
  // The message of a kDeliver event arrives, if its link is whole and `receiver_up`. Returns whether it does; then it
  // is in `envelope`.
  bool Arrive(uint32_t slot, bool receiver_up, Envelope& envelope);

  // A message that waits for its kDeliver event.
  const Envelope& on_its_way(uint32_t slot) const { return pool_[slot]; }
  // Puts a copy of it on its way, to arrive as well.
  void Repeat(uint32_t slot);

  void Cut(LinkSet links, uint32_t hold_ppm, int64_t whole_at) override;
  LinkSet cut() const override { return cut_; }
  void ReleaseLateCopies(uint32_t leader, int64_t within_micros) override;

  // The contents of all snapshots taken, which messages and disks name by number: number n is at n - 1.
  std::vector<Store> snapshots;

 private:
  void Show(MessageFate fate, const Envelope& envelope);
  void Schedule(Envelope envelope, int64_t at);
  void Lose(const Envelope& envelope);
  int64_t ArrivalTime(uint32_t from, uint32_t to);
  // Stopped by a cut: held back or lost.
  void Stop(Envelope envelope);

  World& world_;
  const bool keeps_order_;
  Pool<Envelope> pool_;
  uint64_t next_id_ = 1;
  LinkSet cut_;
  uint32_t hold_ppm_ = 0;
  int64_t whole_at_ = 0;
  std::array<std::array<int64_t, kServersMax + 1>, kServersMax + 1> last_arrival_{};
  std::array<std::array<uint64_t, kServersMax + 1>, kServersMax + 1> last_delivered_{};
  std::vector<Envelope> late_copies_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_CORE_NETWORK_H_
