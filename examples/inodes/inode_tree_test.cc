// Tests that the inode tree behaves the same on MemoryStore and on DiskStore, and that each store can read the
// other's snapshots.
#include "examples/inodes/inode_tree.h"

#include <gtest/gtest.h>

#include <random>

#include "examples/inodes/disk_store.h"
#include "examples/inodes/inode_machine.h"
#include "examples/inodes/memory_store.h"

namespace inodes {
namespace {

using Names = std::vector<std::string>;

lockstep::DiskTablesOptions OptionsOfTests(const std::shared_ptr<rocksdb::Env>& files, bool is_killed = false) {
  return {.folder = "/inodes",
          .cache_bytes = lockstep::DiskTablesOptions::kCacheBytesMin,
          .memory = files,
          .is_killed = is_killed};
}

enum class Kind : uint8_t { kMemory, kDisk };

std::unique_ptr<InodeStore> MakeStore(Kind kind) {
  if (kind == Kind::kMemory) return std::make_unique<MemoryStore>();
  auto store = DiskStore::Make(OptionsOfTests(lockstep::MakeFilesInMemory()));
  EXPECT_TRUE(store.ok()) << store.status();
  return *std::move(store);
}

std::string Save(InodeStore& store) { return *lockstep::ReadToEnd(*store.Freeze()); }

class InodeTreeTest : public testing::TestWithParam<Kind> {
 protected:
  const std::unique_ptr<InodeStore> store_ = MakeStore(GetParam());
  InodeTree tree_{*store_};
};

INSTANTIATE_TEST_SUITE_P(, InodeTreeTest, testing::Values(Kind::kMemory, Kind::kDisk),
                         [](const auto& info) { return info.param == Kind::kMemory ? "Memory" : "Disk"; });

TEST_P(InodeTreeTest, DirectoriesAndFilesAreMadeMovedAndDeleted) {
  EXPECT_TRUE(tree_.MakeDirectory("/data").ok());
  EXPECT_TRUE(tree_.Create("/data/a").ok());
  EXPECT_TRUE(tree_.MakeDirectory("/data/b").ok());
  EXPECT_EQ(*tree_.List("/data"), (Names{"a", "b/"}));
  EXPECT_TRUE(tree_.Rename("/data", "/old").ok());
  EXPECT_EQ(*tree_.List("/"), Names{"old/"});
  EXPECT_EQ(*tree_.List("/old"), (Names{"a", "b/"}));
  EXPECT_EQ(*tree_.PathOf(3), "/old/a");
  EXPECT_EQ(tree_.Delete("/old").code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_TRUE(tree_.Delete("/old/a").ok());
  EXPECT_EQ(tree_.PathOf(3).status().code(), absl::StatusCode::kNotFound);
  EXPECT_TRUE(tree_.Delete("/old/b").ok());
  EXPECT_TRUE(tree_.Delete("/old").ok());
  EXPECT_EQ(Save(*store_), "4\n");
}

TEST_P(InodeTreeTest, WhatCannotBeDoneChangesNothing) {
  ASSERT_TRUE(tree_.MakeDirectory("/d").ok());
  ASSERT_TRUE(tree_.Create("/f").ok());
  const std::string before = Save(*store_);
  EXPECT_EQ(tree_.Create("/d").status().code(), absl::StatusCode::kAlreadyExists);
  EXPECT_EQ(tree_.Create("/").status().code(), absl::StatusCode::kAlreadyExists);
  EXPECT_EQ(tree_.Create("/x/y").status().code(), absl::StatusCode::kNotFound);
  EXPECT_EQ(tree_.Create("/f/y").status().code(), absl::StatusCode::kFailedPrecondition);
  for (const char* path : {"", "x", "/d/", "//", "/d/..", "/a\nb"}) {
    EXPECT_EQ(tree_.Create(path).status().code(), absl::StatusCode::kInvalidArgument) << path;
  }
  EXPECT_EQ(tree_.Rename("/d", "/d/in").code(), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(tree_.Rename("/d", "/f").code(), absl::StatusCode::kAlreadyExists);
  EXPECT_EQ(tree_.Rename("/x", "/y").code(), absl::StatusCode::kNotFound);
  EXPECT_EQ(tree_.Rename("/", "/y").code(), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(tree_.Delete("/").code(), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(tree_.List("/f").status().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(Save(*store_), before);
}

TEST_P(InodeTreeTest, ManyAreCreatedAtOnceOrNone) {
  ASSERT_TRUE(tree_.CreateMany("/", {"b", "a/", "c"}).ok());
  ASSERT_TRUE(tree_.CreateMany("/a", {"x", "y/"}).ok());
  EXPECT_EQ(tree_.Find("/a")->id, 3u);
  EXPECT_EQ(*tree_.List("/"), (Names{"a/", "b", "c"}));
  EXPECT_EQ(*tree_.List("/a"), (Names{"x", "y/"}));
  const std::string before = Save(*store_);
  EXPECT_EQ(tree_.CreateMany("/", {"d", "b"}).message(), "/b is there");
  EXPECT_EQ(tree_.CreateMany("/a/y", {"d", "b", "d/"}).message(), "/a/y/d is there");
  EXPECT_EQ(tree_.CreateMany("/a/y", {"d", "d"}).message(), "/a/y/d is there");
  EXPECT_EQ(tree_.CreateMany("/", {"d", "a/b"}).code(), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(tree_.CreateMany("/b", {"d"}).code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_TRUE(tree_.CreateMany("/a", {}).ok());
  EXPECT_EQ(Save(*store_), before);
}

TEST_P(InodeTreeTest, ASnapshotIsTheSameTreeInMemoryAndOnDisk) {
  ASSERT_TRUE(tree_.MakeDirectory("/a directory").ok());
  ASSERT_TRUE(tree_.Create("/a directory/a file").ok());
  ASSERT_TRUE(tree_.Create("/gone").ok());
  ASSERT_TRUE(tree_.Delete("/gone").ok());
  // This snapshot is in the format that the first release wrote, which must stay readable.
  const std::string text = "4\n1 2 1 a directory\n2 3 0 a file\n";
  EXPECT_EQ(Save(*store_), text);
  for (const Kind kind : {Kind::kMemory, Kind::kDisk}) {
    const auto again = MakeStore(kind);
    lockstep::TextSource source(text);
    ASSERT_TRUE(again->Restore(source).ok());
    EXPECT_EQ(Save(*again), text);
    EXPECT_EQ(*InodeTree(*again).PathOf(3), "/a directory/a file");
    EXPECT_EQ(*InodeTree(*again).Create("/next"), 5u);
  }
}

TEST_P(InodeTreeTest, WhatIsNoSnapshotIsRefused) {
  for (const char* text : {"", "3", "3\n1 2 0 a", "x\n", "3\n1 2 0 a\n1 2 0 a\n", "3\n1 4 0 a\n"}) {
    lockstep::TextSource source(text);
    EXPECT_EQ(MakeStore(GetParam())->Restore(source).code(), absl::StatusCode::kDataLoss) << text;
  }
}

// ---- An in-memory and an on-disk state machine get the same commands. Each is sometimes restarted from a
// snapshot, and the on-disk one is also restarted from its own files.

class Drawn {
 public:
  explicit Drawn(uint32_t seed) : random_(seed) {}
  uint32_t Below(uint32_t bound) { return random_() % bound; }
  std::string Path() {
    std::string path;
    do {
      path += std::string("/") + Name();
    } while (Below(2) != 0);
    return path;
  }
  std::string Command() {
    switch (Below(6)) {
      case 0:
        return "create " + Path();
      case 1:
        return "delete " + Path();
      case 2:
        return "rename " + Path() + "\n" + Path();
      case 3: {
        std::string command = "createmany " + (Below(3) == 0 ? "/" : Path());
        do {
          command += std::string("\n") + Name() + (Below(2) == 0 ? "/" : "");
        } while (Below(4) != 0);
        return command;
      }
      default:
        return "mkdir " + Path();
    }
  }

 private:
  // These names sort differently as unsigned bytes and as signed characters.
  std::string Name() { return std::vector<std::string>{"a", "ab", "b", "\xff", "\xc3\xa4", "\x01"}[Below(6)]; }

  std::mt19937 random_;
};

std::unique_ptr<InodeMachine> Begin(const std::shared_ptr<rocksdb::Env>& files, lockstep::LogPosition* last) {
  auto store = DiskStore::Make(OptionsOfTests(files, /*is_killed=*/true));
  EXPECT_TRUE(store.ok()) << store.status();
  auto machine = std::make_unique<InodeMachine>(*std::move(store));
  std::vector<lockstep::DurableNote> notes;
  const auto found = machine->durable()->Open(notes);
  EXPECT_TRUE(found.ok()) << found.status();
  *last = *found;
  return machine;
}

TEST(InodeMachineTest, InMemoryAndOnDiskItIsTheSameMachine) {
  for (uint32_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(seed);
    Drawn drawn(seed);
    const std::shared_ptr<rocksdb::Env> files = lockstep::MakeFilesInMemory();
    lockstep::LogPosition last;
    std::unique_ptr<InodeMachine> on_disk = Begin(files, &last);
    auto in_memory = std::make_unique<InodeMachine>();
    std::vector<std::string> log;
    const auto apply = [&log](InodeMachine& machine, size_t first) {
      std::vector<lockstep::Command> commands;
      for (size_t i = first; i < log.size(); ++i) commands.push_back({i + 1, 1, log[i]});
      std::vector<std::string> replies;
      machine.Apply(commands, replies);
      return replies;
    };
    for (int iteration = 0; iteration < 100; ++iteration) {
      const size_t first = log.size();
      for (uint32_t count = 1 + drawn.Below(5); count > 0; --count) log.push_back(drawn.Command());
      ASSERT_EQ(apply(*on_disk, first), apply(*in_memory, first));
      const std::string question = std::vector<std::string>{"/", drawn.Path(), "stat " + drawn.Path() + "\n/",
                                                            "path " + std::to_string(drawn.Below(50))}[drawn.Below(4)];
      const auto answer = on_disk->Lookup(question);
      ASSERT_EQ(answer, in_memory->Lookup(question)) << question;
      // Both state machines must produce the same snapshot even while some applied commands are not on disk yet.
      const std::string state = *lockstep::ReadToEnd(*in_memory->Freeze());
      ASSERT_EQ(*lockstep::ReadToEnd(*on_disk->Freeze()), state);
      ASSERT_TRUE(on_disk->durable()->Commit({log.size(), 1}, {}).ok());
      switch (drawn.Below(12)) {
        case 0:
          ASSERT_TRUE(on_disk->durable()->Sync()().ok());
          break;
        case 1: {
          on_disk.reset();
          on_disk = Begin(files, &last);
          ASSERT_LE(last.index, log.size());
          apply(*on_disk, last.index);
          break;
        }
        case 2: {
          const auto source = in_memory->Freeze();
          ASSERT_TRUE(on_disk->durable()->Restore({log.size(), 1}, {}, *source).ok());
          break;
        }
        case 3: {
          const auto source = on_disk->Freeze();
          in_memory = std::make_unique<InodeMachine>();
          ASSERT_TRUE(in_memory->Restore(*source).ok());
          break;
        }
        default:
          break;
      }
    }
  }
}

}  // namespace
}  // namespace inodes
