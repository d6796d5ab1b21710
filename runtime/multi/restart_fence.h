// RestartFence separates a group that has been restored or restarted by force from its former members.
//
// Replicas exchange no Raft message before their handshake (group/bootstrap/roster.h). A forced restart gives the group
// a new random identity, but the handshake alone would admit the former members, because they know the survivor. This
// transport drops their handshakes, and tells them to stop.
//
// It also puts the group's ancestry before each handshake. New members thus learn it, and earlier releases, which know
// no epochs (machine/epoch.h) and would apply the log differently, cannot join.
#ifndef LOCKSTEP_RUNTIME_MULTI_RESTART_FENCE_H_
#define LOCKSTEP_RUNTIME_MULTI_RESTART_FENCE_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>
#include <utility>

#include "runtime/files.h"
#include "runtime/group/bootstrap/founding.h"
#include "runtime/multi/ancestry.h"
#include "runtime/multi/forwarding_transport.h"

namespace lockstep::runtime {

class RestartFence final : public ForwardingTransport {
 public:
  struct Host {
    NodeId self;
    DiskId disk = 0;
    uint64_t forced_identity = 0;  // This is the group's new identity if the replica is the survivor, and otherwise 0.
    std::function<uint64_t()> group_identity;  // Returns 0 while the replica belongs to no group.
    // Stores an ancestry durably. The completion must not run after the fence has been destroyed.
    std::function<void(const Ancestry&, Completion)> save;
    std::function<void(NodeId member)> superseded;  // Reports that `member` goes on without this replica.
  };

  // `ancestry` is the one that the replica has stored.
  RestartFence(std::unique_ptr<GroupTransport> inner, Host host, Ancestry ancestry)
      : ForwardingTransport(std::move(inner)), host_(std::move(host)), ancestry_(std::move(ancestry)) {}

  void SetNoteReceiver(uint64_t group, Topic topic, ReceiveNote receive) override;
  void SendNote(uint64_t group, Topic topic, NodeId dest, std::string_view bytes) override;

 private:
  void OnHandshake(uint64_t group, NodeId source, std::string_view note);
  void Adopt(const Ancestry& ancestry, NodeId source, std::string_view note);
  bool Passes(uint64_t group, NodeId source, std::string_view note);

  const Host host_;
  Ancestry ancestry_;
  bool is_adopting_ = false;
  ReceiveNote receive_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_MULTI_RESTART_FENCE_H_
