// RollbackDetector keeps a member that has forgotten its promises from taking part. It performs the handshake of
// roster.h, and stands between the driver and the transport:
//
//     Driver <--> RollbackDetector <--> GroupTransport
//
// After a start, no Raft message passes to or from a peer until that peer's roster has been compared with this node's.
// A member also sends its roster to the other members whenever its position has changed, and after a lost connection.
// It saves the roster in the background, so log writes never wait for it.
#ifndef LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_ROLLBACK_DETECTOR_H_
#define LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_ROLLBACK_DETECTOR_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "runtime/clock.h"
#include "runtime/files.h"
#include "runtime/group/bootstrap/acknowledged_position.h"
#include "runtime/group/bootstrap/position_store.h"
#include "runtime/group/bootstrap/roster.h"
#include "runtime/lifetime.h"
#include "runtime/peers/peers.h"

namespace lockstep::runtime {

class RollbackDetector final : public MessageSender, private MessageReceiver {
 public:
  struct Host {
    Scheduler& scheduler;
    Files& files;
    GroupTransport& peers;
    uint64_t group = 0;
    // Returns the Raft core's current state.
    std::function<const State&()> state;
    // If `store` is not null, the roster is saved there, and `files` is not used.
    PositionStore* store = nullptr;
    // Positions are reported and handshakes are repeated at this interval. The roster is saved every ten intervals.
    int64_t poll_micros = 100'000;
  };
  // `refused` is called if this node has forgotten its promises; the node must then stop. It is called at most once,
  // and never from within a method of Peers. `news` is called if this node refuses another one, or its roster is lost.
  struct Callbacks {
    std::function<void(const absl::Status&)> refused;
    std::function<void(const absl::Status&)> news;
    // If this is set, it is called when `member` shows that a forced restart has left this node out.
    std::function<void(NodeId member)> superseded{};
    // If this is set, it runs in the background of Host::files before the node joins a group that has been recovered.
    std::function<absl::Status()> record_epochs{};
  };
  struct Guarded {
    MessageReceiver& driver;
    const FoundingRecord& founding;
    Entropy& entropy;
    // For this long, a node that knows no leader waits for every member's roster before it takes part in an election.
    int64_t patience_micros = 0;
    bool may_vote_twice = false;  // See GroupOptions::unsafe_may_vote_twice.
    bool is_survivor = false;     // See Roster::is_survivor.
    // A sole voter needs no vote, so it waits up to this long for the rosters of the learners that may be running.
    int64_t sole_voter_patience_micros = 0;
  };
  RollbackDetector(const Host& host, Callbacks callbacks);
  ~RollbackDetector() override;
  RollbackDetector(const RollbackDetector&) = delete;
  RollbackDetector& operator=(const RollbackDetector&) = delete;

  // Returns the identity that the founders gave the group, or 0 if `self` does not know it. It works before Guard too.
  uint64_t Origin(NodeId self, const FoundingRecord& founding) const;
  // Gives this node its identity, and passes the admitted peers' messages to the driver from now on. Call it in the
  // task that has constructed this object and started the driver. Without it, only positions are compared.
  void Guard(const Guarded& guarded);
  // Sends the message if its destination has been admitted, and drops it otherwise.
  void Send(Envelope envelope) override;
  bool DefersCatchUp(NodeId peer) override { return host_.peers.DefersCatchUp(peer); }
  bool DefersElection() override;
  LinkReport link(NodeId peer) const override { return host_.peers.link(peer); }
  // Returns OK if `peer` has been admitted. Otherwise it begins a handshake, and returns Unavailable, or
  // FailedPrecondition with the reason if this node has refused the peer.
  absl::Status CheckAdmitted(NodeId peer);
  // Stops this node because it has forgotten, on other evidence than a roster.
  void Refuse(const absl::Status& why);

  // Saves the roster if it has changed. Call on clean shutdown.
  void Flush();

 private:
  // A run that begins with this extent continues whatever a peer has seen before it.
  static constexpr roster::Extent kCoversEveryPosition{UINT64_MAX, UINT64_MAX};

  // A Contact holds the state of the handshake with one peer since this node's start.
  struct Contact {
    bool is_admitted = false;
    bool was_admitted = false;
    bool needs_answer = true;  // The peer's roster has not arrived since the start, or since a lost connection.
    bool was_asked = false;    // The peer has been asked for its roster since the last poll.
    bool was_lost = false;     // A connection to the peer has failed, or could not be made.
    roster::Identity identity;
    absl::Status objection;
  };

  void Receive(Envelope envelope) override;
  void LoseContact(NodeId peer) override;
  void OnPeerGone(NodeId peer) override;
  bool Admits(NodeId peer);
  bool Passes(NodeId peer, const Message& message);
  bool IsOfFormerCluster(NodeId self, const FoundingRecord& founding) const;
  void Load();
  void Poll();
  void LearnAsLeader();
  void Prune();
  void Save();
  void Store(const roster::Roster& roster, std::function<absl::Status()> prepare, const Completion& done);
  void Inherit(NodeId source, const roster::Roster& theirs);
  void Greet(NodeId dest, bool asks);
  void ReceiveNote(NodeId source, std::string_view bytes);
  void Hear(NodeId source, const roster::Roster& theirs);
  void SayRefused(NodeId dest);

  const Host host_;
  const Callbacks callbacks_;
  MessageReceiver* driver_ = nullptr;
  bool refused_ = false;
  bool may_vote_twice_ = false;
  std::map<NodeId, Contact> contacts_;
  Timer patience_timer_;    // This timer is set while the node stays out of elections for lack of some member's roster.
  Timer sole_voter_timer_;  // This timer is set during Guarded::sole_voter_patience_micros.
  roster::Roster roster_;
  std::optional<roster::Extent> at_start_;
  AcknowledgedPosition reported_;
  uint64_t reported_group_ = 0;
  absl::Status load_error_;
  int polls_until_save_ = 0;
  bool unsaved_ = false;
  bool saving_ = false;
  bool is_inheriting_ = false;  // The node admits nobody while it stores an ancestry.
  uint64_t nonce_ = 0;          // The current run gets this nonce when it admits a peer.
  bool has_stored_run_ = false;
  Timer poll_timer_;
  Timer refuse_timer_;
  Lifetime lifetime_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_ROLLBACK_DETECTOR_H_
