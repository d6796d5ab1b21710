// Members adds, promotes and removes members for a program that embeds a node, and detects this node's own removal.
//
//     Add(4, "host4:7001")    node 4 becomes a learner once it has responded at that address
//     Promote(4)              it becomes a voter once it has caught up
//     Remove(4)               node 4 is told of its removal, at once or when it is next reachable
//
// Addresses are replicated with the configuration, so that every member knows them after a restart. Probes and removal
// notices are peer messages outside Raft, and are repeated until they arrive.
#ifndef LOCKSTEP_RUNTIME_GROUP_MEMBERS_H_
#define LOCKSTEP_RUNTIME_GROUP_MEMBERS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "core/configuration.h"
#include "core/state.h"
#include "runtime/clock.h"
#include "runtime/driver/requests.h"
#include "runtime/lifetime.h"
#include "runtime/peers/peers.h"

namespace lockstep::runtime {

class Members {
 public:
  struct Host {
    Scheduler& scheduler;
    GroupTransport& peers;
    uint64_t group = 0;
    std::function<const State&()> state;
    std::function<absl::StatusOr<RequestId>(const ConfigurationChange&, AnswerDone)> change;
    // This callback runs when this node has been removed; the status names the log index. It is never called
    // synchronously.
    std::function<void(const absl::Status&)> removed;
    // The node checks at this interval whether it was removed. Add waits ten intervals for the new node to respond.
    int64_t poll_micros = 500'000;
    // Returns true if a peer responds to this leader. If this function is null, every peer counts as responsive.
    std::function<bool(NodeId)> is_responsive;
    // Returns OK if a peer has passed the handshake (bootstrap/roster.h). If this function is null, every peer has.
    std::function<absl::Status(NodeId)> check_admitted;
  };
  // The objects in `host` must outlive this object.
  explicit Members(Host host);
  ~Members();

  // ---- Requests. Only the leader accepts them. Each is answered exactly once, and never within the call.

  // Adds a node as a learner. The node must already be running, so that an unreachable node is never added.
  // Errors, besides those of a configuration change: InvalidArgument; Unavailable if it does not respond at `address`.
  void Add(NodeId node, const std::string& address, AnswerDone done);
  // Makes a learner a voter. Errors, besides those of any configuration change: FailedPrecondition if the node is not a
  // learner; Unavailable until it has caught up.
  void Promote(NodeId node, AnswerDone done);
  // Removes a member. Errors, besides those of any configuration change: Unavailable if the remaining responsive voters
  // would not be a majority.
  void Remove(NodeId node, AnswerDone done);

  // Returns a callback for `change` that tells each member which the change has removed, and then calls `done`. Such a
  // member gets no more entries, so it would otherwise keep its clients waiting.
  AnswerDone TellingTheRemoved(const ConfigurationChange& change, AnswerDone done);
  // Call when the configuration has changed. It is safe to call from a driver observer.
  void OnConfigurationChanged(const ConfigurationEntry& entry);

  // Returns true from the moment that this node learns of its removal until it is added again.
  bool is_removed() const { return left_ != 0; }

 private:
  struct Joining {
    std::string address;
    AnswerDone done;
    int tries = 0;
    std::unique_ptr<Timer> timer;
    // Add may be called for a node whose address is already known. This field holds that earlier address, if any, which
    // is restored if the node does not respond at the new one.
    std::string previous_address;
    bool previous_was_set = false;
  };

  absl::Status CheckAdmitted(NodeId node) const;
  void AskJoining(NodeId node);
  void AbandonJoin(NodeId node);
  void Join(NodeId node);
  void Send(NodeId dest, char kind, std::string_view text = "");
  void TellIfRemoved(NodeId node);
  void UseAddresses(const std::vector<MemberAddress>& addresses);
  // Sends the committed addresses to `dest`, if they are newer than its configuration at the index `known`.
  void TellAddresses(NodeId dest, Index known);
  void LearnAddress(std::string_view text);
  void TrackMembership();
  void Change(const ConfigurationChange& change, const AnswerDone& done);
  void Refuse(const absl::Status& why, AnswerDone done);
  absl::Status CheckQuorumWithout(NodeId removed) const;
  bool RefusesHere(const AnswerDone& done);
  void Poll();
  void Receive(NodeId source, std::string_view bytes);
  void Leave(Index index);

  const Host host_;
  Lifetime lifetime_;
  std::map<NodeId, Joining> joining_;
  // Holds the peer addresses that came from Add calls. An address in the replicated configuration may replace one of
  // these. It never replaces an address that the program configured directly, such as in GroupOptions::addresses.
  std::map<NodeId, std::string> added_addresses_;
  std::optional<Index> joined_;  // Holds the log index of the membership change that last added this node.
  // Holds the log index of the membership change that removed this node, or 0 if none is known.
  Index left_ = 0;
  int polls_without_leader_ = 0;
  Timer poll_timer_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_MEMBERS_H_
