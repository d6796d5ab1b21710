#include "sim/full/solo_node.h"

#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "runtime/machine/forwarding_machine.h"
#include "runtime/machine/sessions.h"
#include "runtime/storage/blobs/file_data_store.h"

namespace lockstep::sim {
namespace {

// WithDataStore adds a DataStore to a state machine, because a server's log may refer to commands that are
// stored in a DataStore.
class WithDataStore final : public runtime::ForwardingMachine {
 public:
  WithDataStore(runtime::StateMachine& inner, runtime::Files& files)
      : ForwardingMachine(inner), store_(files, {"data", 1 << 20}) {}
  void Apply(std::span<const runtime::Command> commands, std::vector<std::string>& replies) override {
    inner_.Apply(commands, replies);
  }
  size_t ApplySome(std::span<const runtime::Command> commands, std::vector<std::string>& replies) override {
    return inner_.ApplySome(commands, replies);
  }
  // Returning false keeps the state machine on the node's thread, so its state is available once the group starts.
  bool takes_long() const override { return false; }
  runtime::DataStore* data() override { return &store_; }

 private:
  runtime::FileDataStore store_;
};

}  // namespace

absl::Status EndingFaults::Next() {
  has_ended_ = has_ended_ || left_-- == 0;
  return has_ended_ ? absl::AbortedError("the process has ended") : absl::OkStatus();
}

void CutPower(runtime::MemoryDisk& disk, uint64_t seed) {
  runtime::MemoryEntropy draws(seed);
  disk.Crash([&draws] { return draws.Draw() % 2 == 0; });
}

runtime::GroupOptions SoloOptions(runtime::ClusterId cluster, NodeId id) {
  runtime::GroupOptions options;
  options.cluster = cluster;
  options.id = id;
  options.listen_address = absl::StrCat("solo", id.number, ":1");
  options.segment_bytes = 4096;
  return options;
}

SoloNode::SoloNode(Laboratory& laboratory, runtime::MemoryDisk& disk, uint64_t operations)
    : laboratory_(laboratory), disk_(disk), faults_(operations), files_(disk, laboratory.clock, faults_) {}

// The process is killed, so nothing that the destructors write reaches the disk.
SoloNode::~SoloNode() {
  faults_.End();
  host_.reset();
}

absl::Status SoloNode::Start(const runtime::GroupOptions& options, const MachineMaker& make, runtime::MachineKind kind,
                             uint32_t version) {
  try {
    // These process ids cannot collide with the simulated servers' process ids, which start at 2^48.
    plain_ = make({disk_, faults_, laboratory_.clock, ++laboratory_.processes, [this] { return faults_.has_ended(); },
                   [this] { faults_.End(); }});
    if (plain_ == nullptr) return absl::UnimplementedError("the application has no such machine");
    if (kind == runtime::MachineKind::kSessions) {
      sessions_ = std::make_unique<runtime::SessionMachine>(*plain_, static_cast<uint16_t>(version));
    }
    outer_ = std::make_unique<WithDataStore>(sessions_ != nullptr ? *sessions_ : *plain_, files_);
    auto group = runtime::Group::Open({laboratory_.clock, laboratory_.clock, laboratory_.entropy, files_, outer_.get()},
                                      options);
    if (!group.ok()) return group.status();
    group_ = *std::move(group);
    host_ = std::make_unique<runtime::MemoryHost>(laboratory_.network, laboratory_.clock,
                                                  absl::StrCat("solo", options.id.number));
    return group_->Start({*host_, *outer_});
  } catch (const ProcessExit& exit) {
    return exit.why;
  }
}

absl::Status SoloNode::RunUntil(absl::FunctionRef<bool()> done) {
  try {
    if (laboratory_.clock.RunUntil(done)) return absl::OkStatus();
  } catch (const ProcessExit& exit) {
    return exit.why;
  }
  const absl::Status stopped = group_->status().stopped;
  return stopped.ok() ? absl::DeadlineExceededError("nothing has happened for a minute") : stopped;
}

absl::Status SoloNode::Lead() {
  return RunUntil([this] {
    const State& state = group_->state();
    return state.role == Role::kLeader && state.applied_index == state.log.last_index();
  });
}

runtime::Answer SoloNode::Await(absl::FunctionRef<void(runtime::AnswerDone)> request) {
  // The callback may outlive this call.
  const auto answer = std::make_shared<std::optional<runtime::Answer>>();
  request([answer](runtime::Answer given) { *answer = std::move(given); });
  const absl::Status status = RunUntil([&answer] { return answer->has_value(); });
  return answer->value_or(runtime::Answer{.status = status});
}

}  // namespace lockstep::sim
