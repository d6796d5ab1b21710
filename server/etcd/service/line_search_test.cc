#include "server/etcd/service/line_search.h"

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "kvsm/cache_misses.h"
#include "kvsm/command.h"
#include "kvsm/memory/memory_engine.h"

namespace lockstep::server {
namespace {

using Found = std::optional<mvccpb::KeyValue>;

// A scan of this engine misses the cache at every second key.
class ForgetfulEngine final : public kvsm::MemoryEngine {
  bool ScanSome(const kvsm::KeyRange& range, kvsm::Revision at, const kvsm::Slice& slice, Visitor visitor,
                std::string* next) const override {
    if (!kvsm::CacheMisses::IsAttempting(work())) return MemoryEngine::ScanSome(range, at, slice, visitor, next);
    const auto visit_one = [&visitor](const kvsm::VersionView& version) {
      visitor(version);
      return false;
    };
    if (!MemoryEngine::ScanSome(range, at, slice, visit_one, next)) return false;
    throw kvsm::CacheMisses::Miss{*next, [](uint64_t) {}};
  }
};

class LineSearchTest : public testing::Test {
 protected:
  // The keys are created at the revisions 2 to 6.
  LineSearchTest() {
    for (const char* key : {"n/d", "n/b", "n/e", "n/a", "n/c"}) Put(key);
  }

  void Apply(kvsm::CommandKind kind, const google::protobuf::MessageLite& request) {
    std::string reply;
    keys.Apply(kvsm::EncodeCommand(kind, 0, request.SerializeAsString()), reply);
  }
  void Put(const std::string& key) {
    etcdserverpb::PutRequest put;
    put.set_key(key);
    Apply(kvsm::CommandKind::kPut, put);
  }
  void Delete(const std::string& key) {
    etcdserverpb::DeleteRangeRequest deletion;
    deletion.set_key(key);
    Apply(kvsm::CommandKind::kDeleteRange, deletion);
  }
  void PutAndCompact(const std::string& key) {
    const kvsm::CacheMisses::Scope may_wait(keys.work(), nullptr);
    Put(key);
    etcdserverpb::CompactionRequest compaction;
    compaction.set_revision(keys.revision());
    Apply(kvsm::CommandKind::kCompact, compaction);
  }

  // Returns the key that `find` finds without waiting for the disk. `meanwhile` runs after its third miss.
  std::string Resume(const std::function<Found()>& find, const std::function<void()>& meanwhile) {
    kvsm::CacheMisses misses;
    for (int attempts = 1; attempts < 20; ++attempts) {
      Found found;
      const auto read = [&] {
        EXPECT_TRUE(kvsm::CacheMisses::IsAttempting(keys.work()));
        found = find();
      };
      if (const kvsm::CacheMisses::Scope scope(keys.work(), &misses); kvsm::CacheMisses::Attempt(keys.work(), read)) {
        return found.has_value() ? found->key() : "none";
      }
      misses.TakeLoad();
      if (attempts == 3) meanwhile();
    }
    return "no end";
  }

  kvsm::Machine keys{std::make_unique<ForgetfulEngine>()};
  LineSearch search{"n/", "n0"};
};

TEST_F(LineSearchTest, FindsTheFirstOfARevisionThatHasPassed) {
  EXPECT_EQ(Resume([this] { return search.FindFirstAt(keys, 6); }, [this] { Delete("n/d"); }), "n/d");
}

TEST_F(LineSearchTest, PassesOverAKeyThatHasGoneToTheEndOfTheLine) {
  const auto requeue = [this] {
    Delete("n/b");
    Put("n/b");
  };
  EXPECT_EQ(Resume([this] { return search.FindBefore(keys, 4); }, requeue), "n/d");
  Delete("n/d");
  EXPECT_EQ(Resume([this] { return search.FindBefore(keys, 4); }, [] {}), "none");
}

TEST_F(LineSearchTest, GoesOnThroughCompactions) {
  const auto find = [this] {
    PutAndCompact("other");
    return search.FindFirst(keys);
  };
  EXPECT_EQ(Resume(find, [] {}), "n/d");
  EXPECT_EQ(search.FindFirstAt(keys, 6), std::nullopt);
}

TEST_F(LineSearchTest, FindsAFirstThatWasCreatedBehindTheScan) {
  const auto replace_all = [this] {
    Put("n/0");
    for (const char* key : {"n/a", "n/b", "n/c", "n/d", "n/e"}) Delete(key);
    PutAndCompact("n/z");
  };
  EXPECT_EQ(Resume([this] { return search.FindFirst(keys); }, replace_all), "n/0");
}

}  // namespace
}  // namespace lockstep::server
