// This user program runs its own state machine in the simulator.
//
//   total fuzz --seeds=20
#include <memory>
#include <string>
#include <vector>

#include "lockstep/node.h"
#include "lockstep/sim.h"

namespace runtime = lockstep::runtime;
namespace sim = lockstep::sim;

// Total adds up the numbers in its commands, and replies with the sum.
class Total final : public runtime::StateMachine {
 public:
  void Apply(std::span<const runtime::Command> commands, std::vector<std::string>& replies) override {
    for (const auto& command : commands) {
      total_ += std::stoi(std::string(command.bytes));
      replies.push_back(std::to_string(total_));
    }
  }
  absl::StatusOr<std::string> Lookup(std::string_view) override { return std::to_string(total_); }
  std::unique_ptr<runtime::SnapshotSource> Freeze() override {
    return std::make_unique<runtime::TextSource>(std::to_string(total_));
  }
  absl::Status Restore(runtime::SnapshotSource& source) override {
    const auto bytes = runtime::ReadToEnd(source);
    if (bytes.ok()) total_ = std::stoi(*bytes);
    return bytes.status();
  }

 private:
  int total_ = 0;
};

struct TotalModel {
  int total = 0;
  std::string Apply(const sim::Operation& operation) {
    if (!operation.is_question) total += std::stoi(operation.bytes);
    return std::to_string(total);
  }
};

class TotalApplication final : public sim::ModelledApplication {
 public:
  std::unique_ptr<runtime::StateMachine> MakeMachine() override { return std::make_unique<Total>(); }
  sim::Model MakeModel() override { return TotalModel(); }
  sim::Operation Draw(sim::Choices& choices) override {
    if (choices.Below(2) == 0) return sim::Operation::Command(std::to_string(choices.Below(100)));
    return sim::Operation::Question("total");
  }
};

int main(int argc, char** argv) { return sim::Main(argc, argv, TotalApplication()); }
