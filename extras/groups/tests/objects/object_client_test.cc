// These tests use only the public header, as a user's program does.
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <filesystem>
#include <latch>
#include <memory>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "lockstep/objects.h"

namespace lockstep {
namespace {

constexpr GroupId kGroup = 7;
constexpr std::chrono::minutes kTimeout{2};

std::string Pattern(size_t size) {
  std::string bytes(size, '\0');
  for (size_t i = 0; i < size; ++i) bytes[i] = static_cast<char>(i * 2654435761u >> 13);
  return bytes;
}

// Returns a source that delivers `bytes` in short reads.
ObjectSource SourceOf(const std::string& bytes) {
  return [&bytes, offset = size_t{0}](std::span<char> buffer) mutable {
    const size_t count = bytes.copy(buffer.data(), std::min<size_t>(buffer.size(), 5000), offset);
    offset += count;
    return count;
  };
}

class ObjectClientTest : public testing::Test {
 protected:
  void SetUp() override {
    const std::vector<NodeId> ids{{1, 0}, {2, 0}, {3, 0}};
    std::vector<std::string> addresses;
    for (const NodeId id : ids) {
      MultiNodeOptions options;
      options.cluster = 42;
      options.id = id;
      options.directory = directory_ + "/" + std::to_string(nodes_.size());
      options.log = nullptr;
      auto node = MultiNode::Start(
          options, [](const ReplicaContext& context) { return MakeObjectReplica(context, {.free_bytes_min = 0}); });
      ASSERT_TRUE(node.ok()) << node.status();
      ASSERT_TRUE((*node)->ServeClients("127.0.0.1:0").ok());
      addresses.push_back((*node)->client_address());
      nodes_.push_back(*std::move(node));
    }
    for (size_t i = 0; i < ids.size(); ++i) {
      for (size_t other = 0; other < ids.size(); ++other) {
        if (other == i) continue;
        ASSERT_TRUE(nodes_[i]->SetAddress(ids[other], nodes_[other]->address()).ok());
      }
      ASSERT_TRUE(nodes_[i]->CreateGroup(kGroup, "objects", ids, kTimeout).ok());
    }
    for (const auto& node : nodes_) ASSERT_TRUE(node->WaitUntilReady(kGroup, kTimeout).ok());
    ClientOptions options;
    options.default_timeout = kTimeout;
    client_ = std::make_unique<Client>(addresses, options);
  }

  void TearDown() override {
    client_.reset();
    nodes_.clear();
    std::filesystem::remove_all(directory_);
  }

  ObjectClient objects() { return ObjectClient(*client_, {.chunk_bytes = 64 << 10}); }

  void StopLeader() {
    for (int attempt = 0; attempt < 10; ++attempt) {
      ASSERT_TRUE(nodes_[0]->WaitUntilReady(kGroup, kTimeout).ok());
      const NodeId leader = nodes_[0]->status(kGroup).value().node.leader;
      if (leader != kNoNode) return nodes_.at(leader.number - 1).reset();
    }
    FAIL() << "the group has no leader";
  }

  const std::string directory_ = testing::TempDir() + "/object_client_test";
  std::vector<std::unique_ptr<MultiNode>> nodes_;
  std::unique_ptr<Client> client_;
};

TEST_F(ObjectClientTest, BlockingCalls) {
  const std::string large = Pattern(3'000'001);
  const std::thread::id caller = std::this_thread::get_id();
  uint64_t progress = 0;
  const ObjectProgress report = [&](uint64_t bytes) {
    EXPECT_EQ(std::this_thread::get_id(), caller);
    progress = bytes;
  };
  const ObjectWriteResult put = objects().Put(kGroup, "a/large", SourceOf(large), report);
  ASSERT_TRUE(put.ok()) << put.status;
  EXPECT_EQ(progress, large.size());
  EXPECT_EQ(objects().Stat(kGroup, "a/large").value(), put.object);
  EXPECT_TRUE(objects().Get(kGroup, "a/large").value() == large);

  std::string part;
  const ObjectSink append = [&part](std::string_view bytes) {
    part += bytes;
    return absl::OkStatus();
  };
  EXPECT_EQ(objects().Get(kGroup, "a/large", {100'000, 700'000}, append, report).value(), put.object);
  EXPECT_TRUE(part == large.substr(100'000, 700'000));
  EXPECT_EQ(progress, part.size());

  ASSERT_TRUE(objects().Put(kGroup, "a/empty", "").ok());
  ASSERT_TRUE(objects().Put(kGroup, "b", "small").ok());
  EXPECT_EQ(objects().Get(kGroup, "a/empty").value(), "");
  const ObjectPage first = objects().List(kGroup, "a/", "", 1).value();
  ASSERT_EQ(first.objects.size(), 1u);
  EXPECT_TRUE(first.has_more);
  EXPECT_EQ(objects().List(kGroup, "a/", first.objects[0].key).value().objects, std::vector{put.object});
  EXPECT_TRUE(objects().Delete(kGroup, "b").ok());
  EXPECT_TRUE(absl::IsNotFound(objects().Get(kGroup, "b").status()));
  EXPECT_TRUE(absl::IsUnavailable(objects().Stat(kGroup + 1, "b").status()));

  // A source that fails or throws creates no object, and the client remains usable.
  int calls = 0;
  const ObjectSource failing = [&calls](std::span<char> buffer) -> absl::StatusOr<size_t> {
    if (++calls == 5) return absl::InternalError("source");
    if (calls == 10) throw std::runtime_error("source");
    return buffer.size();
  };
  EXPECT_EQ(objects().Put(kGroup, "b", failing, report).status, absl::InternalError("source"));
  EXPECT_THROW(objects().Put(kGroup, "b", failing, report), std::runtime_error);
  EXPECT_TRUE(absl::IsNotFound(objects().Stat(kGroup, "b").status()));
}

TEST_F(ObjectClientTest, AsynchronousCalls) {
  constexpr int kCount = 1000;
  const ObjectClient client = objects();
  const auto finished = std::make_shared<std::latch>(kCount);
  for (int i = 0; i < kCount; ++i) {
    const std::string key = std::to_string(i);
    const std::string bytes = key + Pattern(i == 0 ? 500'000 : i);
    client.PutAsync(kGroup, key, bytes, [=](const ObjectWriteResult& put) {
      EXPECT_TRUE(put.ok()) << put.status;
      EXPECT_TRUE(absl::IsFailedPrecondition(client.Stat(kGroup, key).status()));
      client.GetAsync(kGroup, key, {}, [=](const absl::StatusOr<std::string>& read) {
        EXPECT_TRUE(read.ok() && *read == bytes) << read.status();
        client.DeleteAsync(kGroup, key, [finished](const ObjectWriteResult& removal) {
          EXPECT_TRUE(removal.ok()) << removal.status;
          finished->count_down();
        });
      });
    });
  }
  finished->wait();
  EXPECT_TRUE(client.List(kGroup).value().objects.empty());

  // Destroying the client ends every operation, even if no node answers.
  nodes_.clear();
  std::atomic<int> cancelled = 0;
  client.PutAsync(kGroup, "key", Pattern(1'000'000),
                  [&](const auto& put) { cancelled += absl::IsCancelled(put.status); });
  client.StatAsync(kGroup, "key", [&](const auto& object) { cancelled += absl::IsCancelled(object.status()); });
  client.ListAsync(kGroup, "", "", 1, [&](const auto& page) { cancelled += absl::IsCancelled(page.status()); });
  client_.reset();
  EXPECT_EQ(cancelled, 3);
}

TEST_F(ObjectClientTest, APutSurvivesTheLossOfTheLeader) {
  const std::string bytes = Pattern(2'000'000);
  bool has_stopped = false;
  const ObjectWriteResult put = objects().Put(kGroup, "key", SourceOf(bytes), [&](uint64_t stored) {
    if (stored > 500'000 && !std::exchange(has_stopped, true)) StopLeader();
  });
  ASSERT_TRUE(put.ok()) << put.status;
  EXPECT_TRUE(objects().Get(kGroup, "key").value() == bytes);
}

TEST(ObjectClientWithoutNodesTest, AnInvalidClientRefusesEverything) {
  Client client({}, {});
  const ObjectClient objects(client);
  EXPECT_EQ(objects.Put(kGroup, "key", "value").status, client.status());
  absl::Status status;
  objects.StatAsync(kGroup, "key", [&status](const auto& object) { status = object.status(); });
  EXPECT_TRUE(absl::IsInvalidArgument(status));
}

}  // namespace
}  // namespace lockstep
