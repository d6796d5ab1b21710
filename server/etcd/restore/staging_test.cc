#include "server/etcd/restore/staging.h"

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "kvsm/image.h"
#include "kvsm/memory/memory_engine.h"
#include "kvsm/model/tape.h"
#include "runtime/group/data_directory.h"
#include "runtime/group/offline_files.h"
#include "runtime/memory/memory_clock.h"
#include "runtime/memory/memory_entropy.h"
#include "runtime/memory/memory_files.h"
#include "runtime/snapshot_source.h"
#include "server/etcd/restore/raised_image.h"
#include "server/etcd/restore/restored_image.h"

namespace lockstep::server {
namespace {

constexpr int64_t kNowMillis = 1'800'000'000'000;
const std::vector<RestoredMember> kOneMember = {{"m1", {"http://one:2380"}}};

// DieAt simulates a crash: the first `operation` writes, syncs and directory changes succeed, and all later ones fail.
class DieAt final : public runtime::DiskFaults {
 public:
  explicit DieAt(int operation) : left_(operation) {}
  absl::Status OnWrite(const std::string&, uint64_t, size_t) override { return Next(); }
  absl::Status OnSync(const std::string&) override { return Next(); }
  absl::Status OnNames(const std::string&) override { return Next(); }
  bool died() const { return left_ < 0; }

 private:
  absl::Status Next() { return --left_ < 0 ? absl::UnavailableError("the process has died") : absl::OkStatus(); }
  int left_;
};

std::shared_ptr<kvsm::Machine> RandomMachine(uint32_t seed) {
  std::mt19937 random(seed);
  auto machine = std::make_shared<kvsm::Machine>(std::make_unique<kvsm::MemoryEngine>());
  for (int i = 0; i < 150; ++i) {
    std::vector<uint8_t> bytes(40);
    for (uint8_t& byte : bytes) byte = static_cast<uint8_t>(random());
    std::string reply;
    machine->Apply(kvsm::model::Tape(bytes).Command(machine->revision(), machine->log_millis()), reply);
  }
  return machine;
}

std::string ImageOf(const std::shared_ptr<kvsm::Machine>& machine) {
  kvsm::Image image(machine);
  std::string bytes;
  for (std::string piece = image.Read(1 << 20); !piece.empty(); piece = image.Read(1 << 20)) bytes += piece;
  return bytes;
}

std::unique_ptr<kvsm::Machine> Load(const std::string& image) {
  kvsm::ImageReader reader(std::make_unique<kvsm::MemoryEngine>());
  EXPECT_TRUE(reader.Take(image).ok());
  return reader.Finish().value();
}

// Returns the keys that exist at `revision`, with all their fields.
std::map<std::string, std::string> KeysAt(const kvsm::Machine& machine, int64_t revision) {
  std::map<std::string, std::string> keys;
  for (uint8_t draw = 0; draw < 32; ++draw) {
    const std::string key = kvsm::model::Tape({draw}).Key();
    kvsm::VersionView version;
    if (!keys.contains(key) && machine.Find(key, revision, version)) kvsm::AppendVersionFields(keys[key], version);
  }
  return keys;
}

class StagingTest : public testing::Test {
 protected:
  absl::StatusOr<std::string> Rewrite(const std::string& image, Raise raise) {
    runtime::MemoryDisk scratch;
    runtime::MemoryFiles files(scratch, clock, no_faults);
    runtime::TextSource source(image);
    RestoredImage restored(source, kOneMember);
    RaisedImage raised(restored, raise, {.files = &files, .path = "sort", .buffer_bytes = 200});
    return raise.bump > 0 || raise.wall_millis > 0 ? runtime::ReadToEnd(raised) : runtime::ReadToEnd(restored);
  }

  // Runs the steps of `lockstepd restore` for a single member, except EndRestore.
  absl::Status Restore(runtime::Files& files, const std::string& image) {
    if (absl::Status status = BeginRestore(files); !status.ok()) return status;
    runtime::TextSource source(image);
    const auto plan =
        StageRestore(files, entropy, source, {.members = kOneMember, .self = {1, 0}, .recovery_millis = kNowMillis},
                     [](uint64_t) {});
    return plan.ok() ? Install(files, *plan) : plan.status();
  }
  absl::Status Install(runtime::Files& files, const RestorePlan& plan) {
    absl::Status status = InstallRestore(files, entropy, plan, [](uint64_t) {});
    // This file stands in for member.json, which lockstepd writes at this point.
    return status.ok() ? runtime::ReplaceFile(files, "", "cluster", std::to_string(RestoredClusterId(plan))) : status;
  }

  // Returns the snapshot that a node would start from.
  absl::StatusOr<std::string> InstalledImage(runtime::Files& files) {
    const auto cluster = runtime::ReadWholeFile(files, "cluster", 100);
    if (!cluster.ok()) return cluster.status();
    runtime::OfflineFiles node(files, "member");
    const auto data = runtime::OpenDataDirectory(node, entropy, {.identity = {std::stoull(*cluster), 0, {1, 0}}});
    if (!data.ok()) return data.status();
    EXPECT_TRUE(data->founding.formed);
    EXPECT_EQ(data->stored.log.first_index(), 2u) << "a member that joins must receive the snapshot";
    EXPECT_EQ(data->stored.term, 1u);
    const auto source = data->snapshots->OpenCurrent();
    return source.ok() ? runtime::ReadToEnd(**source) : source.status();
  }

  runtime::MemoryClock clock;
  runtime::DiskFaults no_faults;
  runtime::MemoryEntropy entropy{1};
};

TEST_F(StagingTest, EveryFailedSyncFailsTheRestore) {
  struct FailOneSync final : runtime::DiskFaults {
    absl::Status OnSync(const std::string& path) override {
      if (left-- != 0) return absl::OkStatus();
      failed = path;
      return absl::UnavailableError(path + ": sync: Input/output error");
    }
    int left = 0;
    std::optional<std::string> failed;
  };
  const std::string image = ImageOf(RandomMachine(1));
  for (int sync = 0;; ++sync) {
    runtime::MemoryDisk disk;
    FailOneSync faults;
    faults.left = sync;
    runtime::MemoryFiles files(disk, clock, faults);
    const absl::Status status = Restore(files, image);
    EXPECT_EQ(status.ok(), !faults.failed.has_value()) << sync << ": " << faults.failed.value_or("");
    if (!faults.failed.has_value()) break;
  }
}

TEST_F(StagingTest, TheSortYieldsTheNewestVersionOfEachKey) {
  for (const size_t buffer_bytes : {0, 1000, 200'000, 32 << 20}) {
    runtime::MemoryDisk disk;
    runtime::MemoryFiles files(disk, clock, no_faults);
    LatestVersions latest({.files = &files, .path = "sort", .buffer_bytes = buffer_bytes});
    std::map<std::string, std::pair<int64_t, std::string>> expected;
    for (int64_t i = 1; i <= 1500; ++i) {
      // The revisions are permuted, so that the newest version is not the last one added.
      const int64_t revision = i * 7919 % 1501;
      const std::string key = std::to_string(entropy.Draw() % 300);
      const std::string value(i % 100 == 0 ? 150'000 : entropy.Draw() % 50, static_cast<char>('a' + i % 26));
      ASSERT_TRUE(latest.Add({.key = key, .value = value, .mod_revision = revision, .version = 1}).ok());
      expected[key] = std::max(expected[key], std::pair(revision, value));
    }
    EXPECT_TRUE(disk.Paths().empty()) << "the spill file is unlinked";
    kvsm::VersionView version;
    for (const auto& [key, newest] : expected) {
      ASSERT_TRUE(latest.Next(version).value());
      ASSERT_EQ(version.key, key);
      ASSERT_EQ(version.mod_revision, newest.first);
      ASSERT_TRUE(version.value == newest.second);
    }
    EXPECT_FALSE(latest.Next(version).value());
  }
}

TEST_F(StagingTest, ABumpKeepsTheCurrentKeysAndNoHistory) {
  int64_t keys = 0;
  for (uint32_t seed = 0; seed < 40; ++seed) {
    const auto machine = RandomMachine(seed);
    const auto plain = Load(Rewrite(ImageOf(machine), {}).value());
    EXPECT_EQ(plain->revision(), machine->revision());
    EXPECT_EQ(plain->compact_revision(), machine->compact_revision());
    EXPECT_EQ(plain->bytes(), machine->bytes());
    ASSERT_EQ(plain->members().all().size(), 1u);
    EXPECT_EQ(plain->members().all().at(1).name(), "m1");

    const auto bumped = Load(Rewrite(ImageOf(machine), {.bump = 1000}).value());
    EXPECT_EQ(bumped->revision(), machine->revision() + 1000);
    EXPECT_EQ(bumped->compact_revision(), bumped->revision());
    EXPECT_EQ(bumped->key_count(), machine->key_count());
    EXPECT_EQ(KeysAt(*bumped, bumped->revision()), KeysAt(*machine, kvsm::kNewest));
    EXPECT_EQ(bumped->leases().all().size(), machine->leases().all().size());
    keys += static_cast<int64_t>(KeysAt(*bumped, bumped->revision()).size());
  }
  EXPECT_GT(keys, 40);
}

TEST_F(StagingTest, ALaterRecoveryFromTheSameStateBeginsHigher) {
  const auto raised = [](int64_t last, int64_t millis) { return Raise{.wall_millis = millis}.From(last, "").value(); };
  for (const int64_t last : {int64_t{1}, kNowMillis * 1000 - 1, kNowMillis * 1000, Raise::kBumpedMax}) {
    EXPECT_GT(raised(last, kNowMillis), last);
    EXPECT_GT(raised(last, 0), last + 1'000'000'000'000) << "the clock was never set";
  }
  for (const int64_t last : {int64_t{1}, Raise::kBumpedMax}) {
    EXPECT_EQ(raised(last, kNowMillis + 1), raised(last, kNowMillis) + 1000);
  }
  // An older backup overtakes a cluster that has been recovered twice since.
  EXPECT_GT(raised(1, kNowMillis + 2), raised(raised(1, kNowMillis), kNowMillis + 1));
  EXPECT_FALSE((Raise{.wall_millis = kNowMillis}.From(INT64_MAX - 1, "").ok()));
}

TEST_F(StagingTest, APlanOfRelease040KeepsItsRevision) {
  const std::string text = R"({
  "bump_revision": 0,
  "digest": "589e0472cf91615c6f573271152fa55c223f5e27fc874d37394c9d7c67e20841",
  "format": 1,
  "founding": "disk 57091bc32dadd4dd\nvoters 1.0 2.0\n",
  "members": [
    {
      "name": "m1",
      "peer_urls": [
        "http://127.0.0.1:23001"
      ]
    },
    {
      "name": "m2",
      "peer_urls": [
        "http://127.0.0.1:23002"
      ]
    }
  ],
  "revision": 1,
  "self": 1,
  "token": "etcd-cluster"
}
crc32c baba4dde
)";
  const auto plan = DecodePlan(text);
  ASSERT_EQ(plan.status(), absl::OkStatus());
  EXPECT_EQ(plan->recovery_millis, 0);
  EXPECT_EQ(EncodePlan(*plan), text);
}

TEST_F(StagingTest, ATruncatedImageAndAnOverflowingBumpAreRefused) {
  const std::string image = ImageOf(RandomMachine(1));
  for (size_t size = 0; size < image.size(); ++size) {
    ASSERT_TRUE(absl::IsDataLoss(Rewrite(image.substr(0, size), {}).status())) << size;
  }
  EXPECT_TRUE(absl::IsInvalidArgument(Rewrite(image, {.bump = INT64_MAX}).status()));
}

TEST_F(StagingTest, AnIoErrorDoesNotPassForADamagedPlan) {
  struct FailingSyncs final : runtime::DiskFaults {
    absl::Status OnSync(const std::string&) override { return absl::UnknownError("Input/output error"); }
    absl::Status OnNames(const std::string& path) override { return OnSync(path); }
  } faults;
  runtime::MemoryDisk disk;
  {
    runtime::MemoryFiles files(disk, clock, no_faults);
    ASSERT_EQ(Restore(files, ImageOf(RandomMachine(2))), absl::OkStatus());
  }
  runtime::MemoryFiles files(disk, clock, faults);
  EXPECT_EQ(ReadPlan(files).status(), absl::UnknownError("Input/output error"));
}

TEST_F(StagingTest, ACrashAtAnyPointLeavesNothingOrARefusalOrEverything) {
  const std::string image = ImageOf(RandomMachine(2));
  const std::string expected = Rewrite(image, {.wall_millis = kNowMillis}).value();
  std::map<std::string, int> outcomes;
  for (int operation = 0;; ++operation) {
    // Variant 0 only kills the process. The others simulate a power loss: variant 1 loses all unsynced writes, and
    // variants 2 and 3 lose a random subset of them.
    for (int variant = 0; variant < 4; ++variant) {
      SCOPED_TRACE(testing::Message() << "operation " << operation << ", variant " << variant);
      runtime::MemoryDisk disk;
      DieAt faults(operation);
      {
        runtime::MemoryFiles files(disk, clock, faults);
        if (Restore(files, image).ok()) EndRestore(files).IgnoreError();
      }
      if (variant > 0) disk.Crash([&] { return variant > 1 && entropy.Draw() % 2 == 0; });
      runtime::MemoryFiles files(disk, clock, no_faults);
      const auto plan = ReadPlan(files);
      if (plan.ok()) {
        ++outcomes["finished by the start"];
        if (!disk.Exists("cluster")) {
          ASSERT_EQ(Install(files, *plan), absl::OkStatus());
        }
      } else if (absl::IsAborted(plan.status()) || disk.Paths().empty()) {
        ++outcomes[disk.Paths().empty() ? "untouched" : "refused"];
        ASSERT_TRUE(faults.died());
        ASSERT_EQ(Restore(files, image), absl::OkStatus());
      } else {
        ++outcomes["complete"];
        ASSERT_TRUE(absl::IsNotFound(plan.status())) << plan.status();
      }
      ASSERT_EQ(EndRestore(files), absl::OkStatus());
      const auto installed = InstalledImage(files);
      ASSERT_EQ(installed.status(), absl::OkStatus());
      ASSERT_TRUE(*installed == expected);
      if (!faults.died() && variant == 3) {
        EXPECT_EQ(outcomes.size(), 4u);
        return;
      }
    }
  }
}

TEST_F(StagingTest, DamageToThePlanOrTheStagedSnapshotIsDetected) {
  runtime::MemoryDisk disk;
  runtime::MemoryFiles files(disk, clock, no_faults);
  ASSERT_TRUE(Restore(files, ImageOf(RandomMachine(3))).ok());
  const RestorePlan plan = ReadPlan(files).value();
  for (size_t at = 0; at < disk.Content(kRestoreStateFile).size(); ++at) {
    disk.Damage(kRestoreStateFile, at, 1);
    ASSERT_TRUE(absl::IsDataLoss(ReadPlan(files).status())) << at;
    disk.Damage(kRestoreStateFile, at, 1);
  }
  const std::string staged = std::string(kRestoreDirectory) + "/" + files.List(kRestoreDirectory)->front();
  disk.Damage(staged, disk.Content(staged).size() / 2, 1);
  EXPECT_TRUE(absl::IsDataLoss(Install(files, plan)));
  disk.Remove(staged);
  EXPECT_TRUE(absl::IsDataLoss(Install(files, plan)));
}

}  // namespace
}  // namespace lockstep::server
