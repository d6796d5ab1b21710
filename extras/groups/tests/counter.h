// Counter is a state machine that only counts its commands, so that benchmarks measure the cost of replication alone.
#ifndef LOCKSTEP_EXTRAS_GROUPS_TESTS_COUNTER_H_
#define LOCKSTEP_EXTRAS_GROUPS_TESTS_COUNTER_H_

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/numbers.h"
#include "runtime/machine/state_machine.h"
#include "runtime/snapshot_source.h"

namespace lockstep::tests {

class Counter final : public runtime::StateMachine {
 public:
  void Apply(std::span<const runtime::Command> commands, std::vector<std::string>& replies) override {
    for (size_t i = 0; i < commands.size(); ++i) replies.push_back(std::to_string(++count_));
  }
  absl::StatusOr<std::string> Lookup(std::string_view /*query*/) override { return std::to_string(count_); }
  std::unique_ptr<runtime::SnapshotSource> Freeze() override {
    return std::make_unique<runtime::TextSource>(std::to_string(count_));
  }
  absl::Status Restore(runtime::SnapshotSource& source) override {
    const absl::StatusOr<std::string> text = runtime::ReadToEnd(source);
    if (!text.ok()) return text.status();
    return absl::SimpleAtoi(*text, &count_) ? absl::OkStatus() : absl::DataLossError("the snapshot is not a number");
  }

 private:
  uint64_t count_ = 0;
};

}  // namespace lockstep::tests

#endif  // LOCKSTEP_EXTRAS_GROUPS_TESTS_COUNTER_H_
