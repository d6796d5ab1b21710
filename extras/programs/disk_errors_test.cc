#include <gtest/gtest.h>

#include <cerrno>
#include <string>

#include "runtime/posix/system_calls.h"
#include "sim/faulty_disk.h"

namespace lockstep::sim {
namespace {

class PlainDisk final : public FaultyDisk {
 public:
  PlainDisk(World& world, const runtime::MemoryDisk& device) : FaultyDisk(world, device) {}

 private:
  NodeId node() const override { return {1, 0}; }
  bool can_fail() const override { return true; }
  absl::Status BeginOperation(Operation, const std::string&) override { return absl::OkStatus(); }
  bool MayDamage(const std::string&, uint64_t) const override { return false; }
  bool retries_writes() const override { return false; }
};

TEST(FaultyDiskTest, AnIoErrorHasTheCodeOfARealOne) {
  Scenario scenario;
  scenario.fault_ppm[Fault::kWriteFailure] = 1'000'000;
  Choices choices = Choices::Seeded(1);
  World world(scenario, choices, nullptr, {});
  world.faults_on = true;
  const runtime::MemoryDisk device;
  PlainDisk disk(world, device);
  disk.FailSyncsUntil(1);
  const absl::StatusCode real = runtime::ErrnoStatus(EIO, "log", "sync").code();
  EXPECT_EQ(disk.OnSync("log").code(), real);
  EXPECT_EQ(disk.OnWrite("log", 0, 1).code(), real);
}

// The product takes these codes for damaged, missing or unfinished data, and the simulator's disk never gives them.
TEST(FaultyDiskTest, NoRealErrorPassesForAVerdictOnTheData) {
  for (int error = 1; error <= EHWPOISON; ++error) {
    const absl::Status status = runtime::ErrnoStatus(error, "log", "read");
    EXPECT_FALSE(status.ok() || absl::IsDataLoss(status) || absl::IsAborted(status)) << status;
    EXPECT_EQ(absl::IsNotFound(status), error == ENOENT) << status;
  }
}

}  // namespace
}  // namespace lockstep::sim
