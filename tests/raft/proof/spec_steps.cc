// Takes random walks over the transitions of the specification (spec/model), and prints their steps for the proof's
// checker. tools/prove.sh calls this program.
//
//     spec_steps FIRST_SEED COUNT
//
// The specification allows more behaviours than the Raft core shows, and short walks crash nodes and truncate logs far
// more often than simulator runs do.
#include <cstdint>
#include <cstdio>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "sim/choices.h"
#include "spec/model/configs.h"
#include "spec/model/transitions.h"
#include "tests/raft/proof/spec_values.h"
#include "tests/raft/proof/step_writer.h"

namespace lockstep::proof {
namespace {

constexpr int kStepsPerWalk = 1000;
constexpr size_t kMessagesMax = 24;

// Picks one of the specification's model-checking configurations at random, and returns its servers, options and
// membership changes, with every action enabled.
model::Bounds DrawBounds(sim::Choices& choices) {
  model::Bounds bounds = model::Configs()[choices.Below(model::Configs().size())];
  bounds.settle = bounds.all_pages = false;
  bounds.commands = bounds.applying = bounds.snapshots = bounds.quorum_checks = bounds.transfers = true;
  // A nonzero limit enables the corresponding action. The random walks in this file do not enforce the limits, so 1
  // is enough.
  bounds.max_crashes = bounds.max_failures = bounds.max_reads = bounds.max_round = 1;
  bounds.starters = bounds.servers;
  bounds.values = bounds.page_max = 2;
  return bounds;
}

// Returns the relative probability of `action`. Actions that complete work are likelier than faults, so that a random
// walk makes progress.
uint32_t WeightOf(std::string_view action) {
  if (action == "WriteDone" || action == "Restart") return 24;
  if (action == "Applied" || action == "SnapshotChunkStored" || action == "HeartbeatTimeout") return 12;
  if (action == "Propose" || action == "ProposeConfiguration" || action == "Read") return 6;
  if (action == "SnapshotTaken" || action == "SnapshotInstalled" || action == "ElectionTimeout") return 3;
  return 1;
}

// The specification renumbers a node's pending writes after every step. The random walk therefore gives each write a
// stable id, and stores it in the write's `snapshot` field, which otherwise only snapshot installations use.
WriteId& StableId(model::Pending& write) { return write.snapshot.position.index; }

class Walk {
 public:
  explicit Walk(uint64_t seed)
      : choices_(sim::Choices::Seeded(seed)),
        bounds_(DrawBounds(choices_)),
        writer_(stdout, absl::StrCat("spec seed ", seed)) {}

  void Run() {
    model::Configuration founders;
    for (uint32_t number = 1; number <= bounds_.founders; ++number) founders.voters.push_back({number, 0});
    for (uint32_t number = 1; number <= bounds_.servers; ++number) {
      auto known =
          std::make_shared<model::Configuration>(number <= bounds_.founders ? founders : model::Configuration());
      locals_.push_back(model::StartLocal({number, 0}, model::EmptyDisk(std::move(known)), false));
      writer_.Start(ToCore(locals_.back().node));
    }
    for (int step = 0; step < kStepsPerWalk; ++step) {
      if (!network_.empty() && choices_.Below(3) != 0) {
        Deliver();
      } else {
        Act(locals_[choices_.Below(locals_.size())]);
      }
    }
    writer_.End();
  }

 private:
  void Deliver() {
    const auto at = network_.begin() + choices_.Below(network_.size());
    const model::Message message = *at;
    if (choices_.Below(8) != 0) network_.erase(at);
    model::Local& local = locals_[message.dest.number - 1];
    std::optional<model::LocalStep> step = model::Reception(bounds_, local, message);
    if (step.has_value()) Take(local, *std::move(step), input::Receive{ToCore(message)});
  }

  void Act(model::Local& local) {
    std::vector<model::LocalStep> steps = model::Transitions(bounds_, local, next_request_, /*only_settle=*/false);
    uint32_t total = 12;  // The step is a weighted random choice, in which doing nothing has weight 12.
    for (const model::LocalStep& step : steps) total += WeightOf(step.action);
    uint32_t draw = choices_.Below(total);
    for (model::LocalStep& step : steps) {
      if (draw < WeightOf(step.action)) {
        const Event event = EventOf(local, step);
        return Take(local, std::move(step), event);
      }
      draw -= WeightOf(step.action);
    }
  }

  // Returns the Raft core's input event for `step`. The checker ignores all kinds of input not handled here.
  Event EventOf(model::Local& local, model::LocalStep& step) {
    const std::string_view action = step.action;
    if (step.reads) return input::Read{next_request_++};
    if (action == "Propose") return input::Propose{{{next_request_++, static_cast<uint32_t>(std::stoul(step.detail))}}};
    if (action == "ProposeConfiguration") return input::ProposeConfiguration{next_request_++};
    if (action == "SnapshotInstalled") return input::SnapshotInstalled{{}, step.detail.empty()};
    if (action != "WriteDone" && action != "WriteFailed") return input::HeartbeatTimeout{};
    model::Pending& write = local.writes[std::stoul(step.detail) - 1];
    if (action == "WriteFailed") return input::WriteFailed{StableId(write)};
    released_ = write.held.size();
    return input::WriteDone{StableId(write)};
  }

  void Take(model::Local& local, model::LocalStep step, const Event& event) {
    const size_t released = std::exchange(released_, 0);
    const State state = ToCore(step.after.node);
    if (step.crashes) {
      writer_.Start(state);
    } else {
      writer_.Step(++steps_, {event, {}}, EffectsOf(local, step, released, state), state);
    }
    local = std::move(step.after);
    network_.insert(network_.end(), step.result.sent.begin(), step.result.sent.end());
    while (network_.size() > kMessagesMax) network_.erase(network_.begin() + choices_.Below(network_.size()));
  }

  // Returns the Raft core's effects for `step`, without the first `released` messages that it sends. An earlier
  // step created those messages and held them back for a disk write, so that step's effects already include them.
  EffectSink EffectsOf(const model::Local& before, model::LocalStep& step, size_t released, const State& state) {
    EffectSink effects;
    for (model::Pending& write : step.after.writes) {
      if (write.kind == model::WriteKind::kInstall) {
        if (!before.node.Installing()) effects.Add(ToCore(write, 0));
        continue;
      }
      if (StableId(write) == 0) effects.Add(ToCore(write, StableId(write) = ++writes_));
      for (size_t& printed = held_printed_[StableId(write)]; printed < write.held.size(); ++printed) {
        effects.Add(effect::Send{ToCore(write.held[printed]), StableId(write)});
      }
    }
    for (size_t at = released; at < step.result.sent.size(); ++at)
      effects.Add(effect::Send{ToCore(step.result.sent[at])});
    if (std::string_view(step.action) == "Applied") {
      effects.Add(effect::Apply{before.node.applied_index + 1, state.applied_index});
    }
    for (const model::ConfirmedRead& read : step.result.answered) {
      effects.Add(effect::Outcome{.request_id = read.request, .index = read.index});
    }
    if (before.node.configuration() != step.after.node.configuration()) {
      effects.Add(effect::ConfigurationChanged{state.log.configuration()});
    }
    return effects;
  }

  sim::Choices choices_;
  const model::Bounds bounds_;
  StepWriter writer_;
  std::vector<model::Local> locals_;
  std::vector<model::Message> network_;
  std::map<WriteId, size_t> held_printed_;  // Counts the printed messages that wait for each disk write.
  size_t released_ = 0;  // Counts the messages that waited for the disk write that this step completes.
  uint64_t steps_ = 0;
  WriteId writes_ = 0;
  uint32_t next_request_ = 1;
};

}  // namespace
}  // namespace lockstep::proof

int main(int argc, char** argv) {
  uint64_t first = 0;
  uint64_t count = 0;
  if (argc != 3 || !absl::SimpleAtoi(argv[1], &first) || !absl::SimpleAtoi(argv[2], &count)) {
    std::fputs("usage: spec_steps FIRST_SEED COUNT\n", stderr);
    return 2;
  }
  for (uint64_t done = 0; done < count; ++done) lockstep::proof::Walk(first + done).Run();
  return 0;
}
