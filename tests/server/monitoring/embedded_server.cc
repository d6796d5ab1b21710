// This program embeds a cluster of one member, and writes to it until it is killed.
//
//     embedded_server node|multi DIRECTORY HOST METRICS_ADDRESS TLS_DIRECTORY
#include <chrono>
#include <iostream>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "lockstep/groups.h"
#include "lockstep/node.h"

namespace {

constexpr std::chrono::seconds kTimeout(10);

class EmptyMachine final : public lockstep::StateMachine {
 public:
  void Apply(std::span<const lockstep::Command> commands, std::vector<std::string>& replies) override {
    replies.resize(replies.size() + commands.size());
  }
  absl::StatusOr<std::string> Lookup(std::string_view /*query*/) override { return ""; }
  std::unique_ptr<lockstep::SnapshotSource> Freeze() override { return std::make_unique<lockstep::TextSource>(""); }
  absl::Status Restore(lockstep::SnapshotSource& source) override { return lockstep::ReadToEnd(source).status(); }
};

template <typename Options>
Options MakeOptions(const std::vector<std::string>& arguments) {
  Options options;
  options.cluster = 1;
  options.id = {1, 0};
  options.directory = arguments[2];
  options.listen_address = arguments[3] + ":7411";
  options.metrics_address = arguments[4];
  const std::string own = arguments[5] + "/lockstep-node-1";
  options.tls = lockstep::TlsFiles{own + ".pem", own + ".key", arguments[5] + "/ca.pem"};
  return options;
}

absl::Status KeepWriting(const absl::Status& started, const auto& write) {
  for (; started.ok(); std::this_thread::sleep_for(std::chrono::milliseconds(100))) write();
  return started;
}

absl::Status RunNode(const std::vector<std::string>& arguments) {
  auto options = MakeOptions<lockstep::NodeOptions>(arguments);
  options.founding.emplace().voters.insert(options.id);
  options.addresses[options.id] = options.listen_address;
  EmptyMachine inner;
  lockstep::SessionMachine machine(inner);
  const auto node = lockstep::NodeThread::Start(options, machine, nullptr);
  if (!node.ok()) return node.status();
  return KeepWriting((*node)->ServeClients(arguments[3] + ":7401"), [&] { (*node)->Propose("x", kTimeout); });
}

absl::Status RunMultiNode(const std::vector<std::string>& arguments) {
  const auto node = lockstep::MultiNode::Start(
      MakeOptions<lockstep::MultiNodeOptions>(arguments),
      [](const lockstep::ReplicaContext&) { return std::make_unique<lockstep::ReplicaWithSessions<EmptyMachine>>(); });
  if (!node.ok()) return node.status();
  absl::Status status = (*node)->CreateGroup(1, "", {{1, 0}}, kTimeout);
  status.Update((*node)->ServeClients(arguments[3] + ":7401"));
  return KeepWriting(status, [&] { (*node)->Propose(1, "x"); });
}

}  // namespace

int main(int argc, char** argv) {
  const std::vector<std::string> arguments(argv, argv + argc);
  if (arguments.size() != 6) return 2;
  std::cerr << (arguments[1] == "node" ? RunNode(arguments) : RunMultiNode(arguments)) << "\n";
  return 1;
}
