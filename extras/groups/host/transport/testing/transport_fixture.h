// TransportCluster connects the transports of three processes, and TestReplica records what one replica receives.
#ifndef LOCKSTEP_EXTRAS_GROUPS_HOST_TRANSPORT_TESTING_TRANSPORT_FIXTURE_H_
#define LOCKSTEP_EXTRAS_GROUPS_HOST_TRANSPORT_TESTING_TRANSPORT_FIXTURE_H_

#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "extras/groups/host/transport/multi_transport.h"
#include "runtime/memory/memory_clock.h"
#include "runtime/memory/memory_entropy.h"
#include "runtime/memory/memory_network.h"

namespace lockstep::runtime {

// Returns an AppendEntries message with `count` commands of `bytes` bytes each, which follow log index `previous`.
inline Envelope TestEntries(Index previous, size_t count, uint32_t bytes, Index commit_index = 0) {
  Envelope envelope;
  envelope.message.body = AppendEntries{{previous, previous == 0 ? 0U : 1U},
                                        commit_index,
                                        std::vector<EntryMeta>(count, {1, bytes, EntryKind::kCommand}),
                                        {}};
  envelope.payloads.assign(count, MakePayload(SharedBytes(std::string(bytes, static_cast<char>('a' + previous % 26)))));
  return envelope;
}

// Returns an InstallSnapshot message with one chunk of a snapshot taken at log index 100.
inline Envelope TestChunk(uint64_t offset, uint32_t bytes, uint64_t total_bytes) {
  InstallSnapshot chunk{{100, 1}, {}, offset, bytes, total_bytes};
  chunk.configuration.configuration.voters.insert({1, 0});
  Envelope envelope;
  envelope.message.body = std::move(chunk);
  envelope.payloads.push_back(MakePayload(SharedBytes(std::string(bytes, 's'))));
  return envelope;
}

class TransportCluster final : private LinkFaults, private PeersObserver {
 public:
  static constexpr int64_t kDelayMicros = 1000;  // The network has this one-way latency.

  explicit TransportCluster(MultiTransportOptions options = {}, uint64_t seed = 1)
      : entropy(seed), options_(std::move(options)) {
    for (uint32_t number = 1; number <= 3; ++number) Start(number);
  }

  static std::string AddressOf(uint32_t number) { return absl::StrCat("p", number, ":1"); }

  // Starts or restarts the transport of process `number`. The transport initially knows no peer's address.
  void Start(uint32_t number) {
    Stop(number);
    Process& process = processes_[number];
    process.host = std::make_unique<MemoryHost>(network, clock, absl::StrCat("p", number));
    MultiTransportOptions options = options_;
    options.peers.cluster = 42;
    options.peers.self = {number, 0};
    options.peers.listen_address = AddressOf(number);
    process.transport =
        std::make_unique<MultiTransport>(MultiTransport::Host{clock, clock, entropy, *process.host, this}, options);
    EXPECT_TRUE(process.transport->Listen().ok());
  }
  void Stop(uint32_t number) { processes_.erase(number); }
  MultiTransport& at(uint32_t number) { return *processes_.at(number).transport; }

  MemoryClock clock;
  MemoryEntropy entropy;
  MemoryNetwork network{*this};
  uint64_t cut_ppm = 0;  // A write breaks its connection with this probability, in parts per million.
  std::string troubles;  // Holds one line for each problem reported to the observer.

 private:
  struct Process {
    std::unique_ptr<MemoryHost> host;
    std::unique_ptr<MultiTransport> transport;
  };

  std::optional<int64_t> DelayMicros(const std::string&, const std::string&) override {
    if (cut_ppm > 0 && entropy.Draw() % 1'000'000 < cut_ppm) return std::nullopt;
    return kDelayMicros;
  }
  int64_t BreakMicros(const std::string&) override { return 50'000; }
  void OnTrouble(const std::string& whom, const absl::Status& why) override {
    absl::StrAppend(&troubles, whom, ": ", why.message(), "\n");
  }

  const MultiTransportOptions options_;
  std::map<uint32_t, Process> processes_;
};

class TestReplica final : public MessageReceiver {
 public:
  // The replica starts with the addresses of its peers, the original replicas on processes 1 to 3. Their node ids
  // are {1, 0}, {2, 0} and {3, 0}.
  TestReplica(TransportCluster& cluster, uint64_t group_id, NodeId replica, uint32_t application_version = 0)
      : group(group_id), id(replica), transport(cluster.at(id.number).Attach(group, id, application_version)) {
    transport->SetReceiver(group, this);
    for (uint32_t number = 1; number <= 3; ++number) {
      transport->SuggestAddress({number, 0}, TransportCluster::AddressOf(number));
    }
  }

  void Send(NodeId dest, Envelope envelope) const {
    envelope.group = group;
    envelope.message = {id, dest, 1, std::move(envelope.message.body)};
    transport->Send(std::move(envelope));
  }
  void Send(NodeId dest, MessageBody body) const {
    Send(dest, Envelope{group, {id, dest, 1, std::move(body)}, {}, {}});
  }

  void Receive(Envelope envelope) override {
    if (on_receive != nullptr) on_receive(envelope);
    received.push_back(std::move(envelope));
  }
  void LoseContact(NodeId peer) override { lost.push_back(peer); }

  const uint64_t group;
  const NodeId id;
  const std::unique_ptr<GroupTransport> transport;
  std::function<void(const Envelope&)> on_receive;
  std::vector<Envelope> received;
  std::vector<NodeId> lost;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_HOST_TRANSPORT_TESTING_TRANSPORT_FIXTURE_H_
