#include "sim/full/strangers.h"

#include <string>
#include <utility>

#include "runtime/memory/memory_entropy.h"
#include "runtime/peers/peers.h"
#include "sim/wires.h"

namespace lockstep::sim {
namespace {

constexpr runtime::ClusterId kOtherCluster = 0x57124963;
// A node that adopted this term would depose every leader of the simulated cluster.
constexpr Term kTheirTerm = 1'000'000;

std::string AddressOf(uint32_t number) { return "stranger" + std::to_string(number) + ":1"; }

runtime::PeersOptions OptionsOf(const Scenario& scenario, uint32_t number) {
  runtime::PeersOptions options;
  options.cluster = kOtherCluster;
  options.self = {number, 0};
  options.listen_address = AddressOf(number);
  options.reconnect_min_micros = scenario.election_timeout_micros / 2;
  options.reconnect_max_micros = scenario.election_timeout_micros;
  options.hello_timeout_micros = 2 * scenario.election_timeout_micros;
  return options;
}

}  // namespace

struct Strangers::Member final : runtime::MessageReceiver {
  Member(Strangers& all, runtime::MemoryNetwork& network, const runtime::PeersOptions& options)
      : world(all.world_),
        entropy(options.self.number),
        host(network, all.tasks_, StackWires::kClientHost),
        peers(all.tasks_, entropy, host, options, nullptr) {
    (void)peers.Listen();
    peers.SetReceiver(0, this);
    peers.SetNoteReceiver(0, [this](NodeId source, std::string_view) { Hear(source, "a note"); });
  }

  void Receive(runtime::Envelope envelope) override { Hear(envelope.message.source, ToString(envelope.message)); }
  void LoseContact(NodeId) override {}
  void Hear(NodeId source, const std::string& what) const {
    world.Fail("ClustersApartProp", source, "a node of another cluster accepted from it " + what);
  }

  World& world;
  runtime::MemoryEntropy entropy;
  runtime::MemoryHost host;
  runtime::Peers peers;
};

Strangers::Strangers(World& world, runtime::MemoryNetwork& network, const std::vector<StackNode*>& nodes)
    : world_(world), network_(network), nodes_(nodes), tasks_(world, 0, Lane::kNetwork, clock_, life_) {
  for (uint32_t number = 1; number <= nodes.size(); ++number) {
    members_.push_back(std::make_unique<Member>(*this, network, OptionsOf(world.scenario, number)));
  }
}

Strangers::~Strangers() = default;

void Strangers::Strike() {
  for (StackNode* node : nodes_) node->CorrectAddress();
  if (!world_.Strikes(Fault::kWrongAddress)) return;
  StackNode& node = *nodes_[world_.choices.Below(nodes_.size())];
  const auto peer = static_cast<uint32_t>(1 + world_.choices.Below(nodes_.size()));
  if (!node.up() || peer == node.id().number) return;
  world_.Inject(Fault::kWrongAddress, FaultPhase::kOnce, node.id(), nodes_[peer - 1]->id());
  const uint64_t kind = world_.choices.Below(3);
  if (kind == 0) return node.MistakeAddress(nodes_[peer - 1]->id(), AddressOf(peer));
  if (kind == 2) return CallAsCopy(nodes_[peer - 1]->id(), node);
  // Here the foreign node is the one that is configured with a wrong address. It connects to a simulated node, using
  // a peer id that both clusters have.
  Member& caller = *members_[peer - 1];
  caller.peers.SetAddress(node.id(), StackWires::Address(node.id().number));
  caller.peers.Send({0, {{peer, 0}, node.id(), kTheirTerm, Heartbeat{0, 1}}, {}});
}

// The copy has the original's cluster, id and announced address, so nothing in its handshake gives it away.
void Strangers::CallAsCopy(NodeId original, StackNode& node) {
  runtime::PeersOptions options = OptionsOf(world_.scenario, original.number);
  options.cluster = node.group().options().cluster;
  options.self = original;
  options.listen_address = "copy:1";
  options.announced_address = StackWires::Address(original.number);
  copy_.reset();
  copy_ = std::make_unique<Member>(*this, network_, options);
  copy_->peers.SetAddress(node.id(), StackWires::Address(node.id().number));
  copy_->peers.Send({0, {original, node.id(), kTheirTerm, Heartbeat{0, 1}}, {}});
}

void Strangers::Handle(const QueuedEvent& event) {
  if (world_.faults_on) tasks_.Run(event.argument);
}

}  // namespace lockstep::sim
