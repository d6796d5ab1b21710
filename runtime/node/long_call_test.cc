// Tests that a slow state machine call delays only the requests that need the state machine.
#include <gtest/gtest.h>

#include <chrono>
#include <condition_variable>
#include <filesystem>
#include <future>
#include <memory>
#include <mutex>
#include <string>

#include "core/check.h"
#include "runtime/machine/map_machine.h"
#include "runtime/node/node_thread.h"

namespace lockstep::runtime {
namespace {

constexpr std::chrono::seconds kLong(60);

// One of this state machine's methods blocks until the test releases it.
class SlowMachine final : public StateMachine {
 public:
  SlowMachine(std::string slow, bool takes_long) : slow_(std::move(slow)), takes_long_(takes_long) {}
  bool takes_long() const override { return takes_long_; }
  void Apply(std::span<const Command> commands, std::vector<std::string>& replies) override {
    const Call call(*this, "Apply");
    map_.Apply(commands, replies);
  }
  absl::StatusOr<std::string> Lookup(std::string_view query) override {
    const Call call(*this, "Lookup");
    return map_.Lookup(query);
  }
  std::unique_ptr<SnapshotSource> Freeze() override {
    const Call call(*this, "Freeze");
    return map_.Freeze();
  }
  absl::Status Restore(SnapshotSource& source) override {
    const Call call(*this, "Restore");
    return map_.Restore(source);
  }

  void AwaitCall() {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this] { return is_called_; });
  }
  void LetGo() {
    const std::lock_guard lock(mutex_);
    may_go_ = true;
    changed_.notify_all();
  }

 private:
  class Call {
   public:
    Call(SlowMachine& machine, const std::string& name) : machine_(machine) {
      std::unique_lock lock(machine_.mutex_);
      LOCKSTEP_CHECK(!machine_.is_called_);  // Calls to the state machine must never overlap.
      if (name != machine_.slow_) return;
      machine_.is_called_ = true;
      machine_.changed_.notify_all();
      machine_.changed_.wait(lock, [this] { return machine_.may_go_; });
      machine_.is_called_ = false;
    }

   private:
    SlowMachine& machine_;
  };

  const std::string slow_;
  const bool takes_long_;
  std::mutex mutex_;
  std::condition_variable changed_;
  bool is_called_ = false;
  bool may_go_ = false;
  MapMachine map_;
};

struct Case {
  std::string slow;
  // If true, the state machine asks for its own thread; if false, the node's options give it one.
  bool takes_long = false;
};

NodeOptions OptionsFor(const std::string& directory) {
  NodeOptions options;
  options.driver.machine_thread = false;
  options.driver.apply_commands_max = 1024;
  options.state_check_micros = 0;
  options.log = nullptr;
  options.cluster = 42;
  options.id = {1, 0};
  options.directory = directory;
  options.founding = Configuration{.voters = {{1, 0}}};
  options.segment_bytes = 1 << 20;
  return options;
}

class LongCallTest : public testing::TestWithParam<Case> {};

TEST_P(LongCallTest, TheNodeGoesOnWhileItsMachineWorks) {
  const Case& now = GetParam();
  const std::string directory = testing::TempDir() + "/long_call_" + now.slow + (now.takes_long ? "_says" : "_told");
  std::filesystem::remove_all(directory);
  NodeOptions options = OptionsFor(directory);
  options.driver.machine_thread = !now.takes_long;
  SlowMachine machine(now.slow, now.takes_long);
  auto node = NodeThread::Start(options, machine, nullptr);
  ASSERT_TRUE(node.ok()) << node.status();
  while ((*node)->status().role != Role::kLeader) {
  }

  const auto propose = [&node](const std::string& command, std::promise<Answer>& done) {
    return (*node)->Propose(command, [&done](Answer answer) { done.set_value(std::move(answer)); });
  };
  const auto read = [&node](std::promise<Answer>& done) {
    return (*node)->Read("a", ReadLevel::kStale, [&done](Answer answer) { done.set_value(std::move(answer)); });
  };
  std::promise<Answer> first;
  std::promise<Answer> answer;
  std::promise<Answer> second;
  ASSERT_TRUE(propose("a=1", first).ok());
  if (now.slow != "Apply") {
    EXPECT_EQ(first.get_future().get().status, absl::OkStatus());
  }
  if (now.slow == "Freeze") (*node)->Run([](Node& running) { running.TakeSnapshot(); });
  if (now.slow != "Lookup") machine.AwaitCall();
  ASSERT_TRUE(read(answer).ok());
  if (now.slow == "Lookup") machine.AwaitCall();
  const Index last = (*node)->status().commit_index + (now.slow == "Apply" ? 0 : 1);
  ASSERT_TRUE(propose("b=2", second).ok());
  // The node's thread keeps responding and writing the log while the state machine is blocked.
  while ((*node)->status().commit_index < last) {
  }
  for (int i = 0; i < 100; ++i) EXPECT_EQ((*node)->status().role, Role::kLeader);
  EXPECT_LT((*node)->status().applied_index, (*node)->status().commit_index);

  machine.LetGo();
  if (now.slow == "Apply") {
    EXPECT_EQ(first.get_future().get().status, absl::OkStatus());
  }
  EXPECT_EQ(second.get_future().get().status, absl::OkStatus());
  EXPECT_EQ(answer.get_future().get().reply, "1");
  EXPECT_EQ((*node)->Read("b", ReadLevel::kLinearizable, kLong).reply, "2");
  node->reset();
  std::filesystem::remove_all(directory);
}

INSTANTIATE_TEST_SUITE_P(Calls, LongCallTest,
                         testing::Values(Case{"Apply"}, Case{"Lookup"}, Case{"Freeze"}, Case{"Apply", true},
                                         Case{"Lookup", true}, Case{"Freeze", true}),
                         [](const auto& info) {
                           return info.param.slow + (info.param.takes_long ? "AsTheMachineSays" : "");
                         });

TEST(LongRestoreTest, TheNodeTakesPartBeforeItsMachineHasItsState) {
  const std::string directory = testing::TempDir() + "/long_restore";
  std::filesystem::remove_all(directory);
  NodeOptions options = OptionsFor(directory);
  options.driver.machine_thread = true;
  Index last = 0;
  {
    MapMachine map;
    const auto node = NodeThread::Start(options, map, nullptr);
    ASSERT_TRUE(node.ok()) << node.status();
    while ((*node)->status().role != Role::kLeader) {
    }
    ASSERT_EQ((*node)->Propose("a=1", kLong).status, absl::OkStatus());
    last = (*node)->status().applied_index;
    (*node)->Run([](Node& running) { running.TakeSnapshot(); });
    bool is_taken = false;
    while (!is_taken) {
      (*node)->Run([&](Node& running) { is_taken = running.state().snapshot.last_included.index == last; });
    }
  }
  SlowMachine machine("Restore", false);
  auto node = NodeThread::Start(options, machine, nullptr);
  ASSERT_TRUE(node.ok()) << node.status();
  machine.AwaitCall();
  while ((*node)->status().role != Role::kLeader) {
  }
  std::promise<Answer> answer;
  ASSERT_TRUE((*node)->Propose("a=2", [&answer](Answer a) { answer.set_value(std::move(a)); }).ok());
  while ((*node)->status().commit_index < last + 2) {
  }
  machine.LetGo();
  EXPECT_EQ(answer.get_future().get().reply, "1");
  EXPECT_EQ((*node)->Read("a", ReadLevel::kLinearizable, kLong).reply, "2");
  node->reset();
  std::filesystem::remove_all(directory);
}

}  // namespace
}  // namespace lockstep::runtime
