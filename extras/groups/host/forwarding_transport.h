// ForwardingTransport is the base of the classes that wrap a replica's transport.
#ifndef LOCKSTEP_EXTRAS_GROUPS_HOST_FORWARDING_TRANSPORT_H_
#define LOCKSTEP_EXTRAS_GROUPS_HOST_FORWARDING_TRANSPORT_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "runtime/peers/group_transport.h"

namespace lockstep::runtime {

class ForwardingTransport : public GroupTransport {
 public:
  explicit ForwardingTransport(std::unique_ptr<GroupTransport> inner) : inner_(std::move(inner)) {}

  GroupTransport& inner() { return *inner_; }

  void SetNoteReceiver(uint64_t group, Topic topic, ReceiveNote receive) override {
    inner_->SetNoteReceiver(group, topic, std::move(receive));
  }
  void SendNote(uint64_t group, Topic topic, NodeId dest, std::string_view bytes) override {
    inner_->SendNote(group, topic, dest, bytes);
  }
  absl::Status trouble(NodeId peer) const override { return inner_->trouble(peer); }
  void Send(Envelope envelope) override { inner_->Send(std::move(envelope)); }
  bool DefersCatchUp(NodeId peer) override { return inner_->DefersCatchUp(peer); }
  LinkReport link(NodeId peer) const override { return inner_->link(peer); }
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

 protected:
  const std::unique_ptr<GroupTransport> inner_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_HOST_FORWARDING_TRANSPORT_H_
