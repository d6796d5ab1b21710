// KindGuard keeps replicas of different kinds from founding a group together, and from being added to each other's
// group. A replica of another kind would acknowledge entries and snapshots without keeping what they mean.
//
// Both the bootstrap and AddMember begin with a request and its response. This transport sends the replica's kind ahead
// of each of those, and drops them if they come from a replica of another kind. The caller then reports the reason,
// which it gets from trouble(). Earlier releases ignore the kind and send none, so they are not checked.
#ifndef LOCKSTEP_RUNTIME_MULTI_KIND_GUARD_H_
#define LOCKSTEP_RUNTIME_MULTI_KIND_GUARD_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "runtime/machine/state_machine.h"
#include "runtime/peers/group_transport.h"

namespace lockstep::runtime {

class KindGuard final : public GroupTransport {
 public:
  KindGuard(std::unique_ptr<GroupTransport> inner, const std::string& kind, StateMachine& machine);

  GroupTransport& inner() { return *inner_; }

  void SetNoteReceiver(uint64_t group, Topic topic, ReceiveNote receive) override;
  void SendNote(uint64_t group, Topic topic, NodeId dest, std::string_view bytes) override;
  absl::Status trouble(NodeId peer) const override;

  void Send(Envelope envelope) override { inner_->Send(std::move(envelope)); }
  bool DefersCatchUp(NodeId peer) override { return inner_->DefersCatchUp(peer); }
  void SetReceiver(uint64_t group, MessageReceiver* receiver) override { inner_->SetReceiver(group, receiver); }
  std::string address() const override { return inner_->address(); }
  void SetAddress(NodeId peer, const std::string& address) override { inner_->SetAddress(peer, address); }
  void SuggestAddress(NodeId peer, const std::string& address) override { inner_->SuggestAddress(peer, address); }
  void UnsetAddress(NodeId peer) override { inner_->UnsetAddress(peer); }
  void Forget(NodeId peer) override { inner_->Forget(peer); }
  std::string AddressOf(NodeId node) const override { return inner_->AddressOf(node); }
  bool IsAddressSet(NodeId peer) const override { return inner_->IsAddressSet(peer); }
  std::map<NodeId, PeerTraffic> traffic() const override { return inner_->traffic(); }
  std::optional<uint32_t> ApplicationVersionOf(NodeId peer) const override {
    return inner_->ApplicationVersionOf(peer);
  }
  void RequireApplicationVersion(uint32_t minimum) override { inner_->RequireApplicationVersion(minimum); }

 private:
  const std::unique_ptr<GroupTransport> inner_;
  const std::string kind_;
  std::map<NodeId, std::string> other_kinds_;  // Holds the peers whose kind differs from `kind_`.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_MULTI_KIND_GUARD_H_
