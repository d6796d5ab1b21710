#include "runtime/machine/forwarding_machine.h"

#include <gtest/gtest.h>

#include "runtime/machine/file_machine.h"
#include "runtime/machine/map_machine.h"
#include "runtime/machine/sessions.h"
#include "runtime/memory/memory_clock.h"
#include "runtime/memory/memory_files.h"

namespace lockstep::runtime {
namespace {

class PlainWrapper : public ForwardingMachine {
 public:
  explicit PlainWrapper(MapMachine& inner) : ForwardingMachine(inner) {}
  explicit PlainWrapper(SessionMachine& inner) : ForwardingMachine(inner) {}
  void Apply(std::span<const Command> commands, std::vector<std::string>& replies) override {
    inner_.Apply(commands, replies);
  }
  size_t ApplySome(std::span<const Command> commands, std::vector<std::string>& replies) override {
    return inner_.ApplySome(commands, replies);
  }
};

class Innermost final : public PlainWrapper {
 public:
  using PlainWrapper::PlainWrapper;
  bool takes_long() const override { return true; }
  std::function<void()> Prefetch(std::span<const Command>) override {
    return [this] { calls += "Prefetch "; };
  }
  void ExpectLookups(std::span<const std::string>) override { calls += "ExpectLookups "; }
  void OnRestored() override { calls += "OnRestored "; }

  std::string calls;
};

TEST(ForwardingMachineTest, CapabilitiesSurviveEveryWrapper) {
  MemoryClock clock;
  MemoryDisk disk;
  DiskFaults faults;
  MemoryFiles files(disk, clock, faults);
  MapMachine map;
  Innermost innermost(map);
  FileMachine on_disk(files, "state", innermost);
  SessionMachine sessions(on_disk);
  PlainWrapper outer(sessions);

  ASSERT_NE(outer.timed(), nullptr);
  EXPECT_EQ(outer.timed(), sessions.timed());
  ASSERT_NE(outer.durable(), nullptr);
  EXPECT_EQ(outer.durable(), sessions.durable());
  EXPECT_TRUE(outer.takes_long());
  outer.Prefetch({})();
  outer.ExpectLookups({});
  outer.OnRestored();
  EXPECT_EQ(innermost.calls, "Prefetch ExpectLookups OnRestored ");
}

}  // namespace
}  // namespace lockstep::runtime
