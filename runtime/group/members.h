// Members: who joins, votes and leaves, as a program that embeds a node asks for it; and how one hears that it has
// left.
//
//     Add(4, "host4:7001")    node 4 has answered there --> it learns --> Promote(4), once it has caught up --> it
//     votes Remove(4)               it is told, now or when it comes back
//
// Addresses are replicated with the configuration, so that every member knows them after a restart. What members say to
// each other of this goes beside the log, as notes, and is said again until it is heard.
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
    Peers& peers;
    uint64_t group = 0;
    std::function<const State&()> state;
    std::function<absl::StatusOr<RequestId>(const ConfigurationChange&, AnswerDone)> change;
    // This node is no member any more; says since when. Never within a call.
    std::function<void(const absl::Status&)> removed;
    // This is the interval of the checks for removal. Add waits for ten intervals.
    int64_t poll_micros = 500'000;
    // Returns true if a peer responds to this leader. If it is null, every peer is assumed to.
    std::function<bool(NodeId)> is_responsive;
  };
  // Everything outlives this object.
  explicit Members(Host host);
  ~Members();

  // ---- Asked of the leader; others refuse. Each is answered once, never within the call.

  // Lets a node join as a learner. It must run already, so that nobody is added whom nobody can reach.
  // Answers besides those of a change of configuration: InvalidArgument; Unavailable if it does not answer there.
  void Add(NodeId node, const std::string& address, AnswerDone done);
  // Gives a learner its vote. Answers besides: FailedPrecondition if it is none; Unavailable until it has caught up.
  void Promote(NodeId node, AnswerDone done);
  // Answers besides: Unavailable if the voters that remain and respond would not be a majority.
  void Remove(NodeId node, AnswerDone done);

  // The configuration is another. May come from an observer of the driver.
  void OnConfigurationChanged(const ConfigurationEntry& entry);

  // Returns true from the moment that this node learns of its removal until it is added again.
  bool is_removed() const { return left_ != 0; }

 private:
  struct Joining {
    std::string address;
    AnswerDone done;
    int tries = 0;
    std::unique_ptr<Timer> timer;
    // These two restore the node's address if it does not answer at the new one.
    std::string previous_address;
    bool previous_was_set = false;
  };

  void AskJoining(NodeId node);
  void AbandonJoin(NodeId node);
  void Join(NodeId node);
  void Send(NodeId dest, char kind, std::string_view text = "");
  void UseAddresses(const std::vector<MemberAddress>& addresses);
  void TrackMembership();
  void Change(const ConfigurationChange& change, const AnswerDone& done);
  void Refuse(const absl::Status& why, AnswerDone done);
  absl::Status CheckQuorumWithout(NodeId removed) const;
  bool RefusesHere(const AnswerDone& done);
  void Look();
  void Receive(NodeId source, std::string_view bytes);
  void Leave(Index index);

  const Host host_;
  Lifetime lifetime_;
  std::map<NodeId, Joining> joining_;
  // These are the addresses that Add has set. Unlike those that the program sets, they yield to replicated ones.
  std::map<NodeId, std::string> added_addresses_;
  std::optional<Index> joined_;  // This is the index of the configuration that last added this node.
  Index left_ = 0;               // The configuration without this node, if it has been told.
  int looks_without_leader_ = 0;
  Timer look_timer_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_MEMBERS_H_
