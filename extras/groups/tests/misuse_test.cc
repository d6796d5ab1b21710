// Tests that a MultiNode rejects invalid calls and misconfiguration, and that these mistakes lose no data.
#include <atomic>
#include <chrono>
#include <filesystem>
#include <future>
#include <mutex>
#include <string>

#include "extras/groups/host/group_set.h"
#include "extras/groups/tests/cluster.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "runtime/machine/map_machine.h"

namespace lockstep::tests {
namespace {

MATCHER_P2(IsError, code, words, "") {
  return arg.code() == code && std::string(arg.message()).find(words) != std::string::npos;
}

constexpr absl::StatusCode kInvalid = absl::StatusCode::kInvalidArgument;
constexpr absl::StatusCode kPrecondition = absl::StatusCode::kFailedPrecondition;

class Misuse : public GroupCluster {};

TEST_F(Misuse, UnusableOptionsAreNamed) {
  const MultiNodeOptions valid = options(1);
  const auto start_with = [&](const std::function<void(MultiNodeOptions&)>& change) {
    options(1) = valid;
    change(options(1));
    return TryStart(1);
  };
  EXPECT_THAT(start_with([](auto& o) { o.cluster = 0; }), IsError(kInvalid, "cluster"));
  EXPECT_THAT(start_with([](auto& o) { o.directory = ""; }), IsError(kInvalid, "directory"));
  EXPECT_THAT(start_with([](auto& o) { o.data_directory = o.directory; }), IsError(kInvalid, "data_directory"));
  EXPECT_THAT(start_with([](auto& o) { o.listen_address = "nowhere"; }), IsError(kInvalid, "listen_address"));
  EXPECT_THAT(start_with([](auto& o) { o.workers.threads = 0; }), IsError(kInvalid, "threads"));
  EXPECT_THAT(start_with([](auto& o) { o.recording_bytes = 1; }), IsError(kInvalid, "recording_bytes"));
  EXPECT_THAT(MultiNode::Start(valid, nullptr).status(), IsError(kInvalid, "factory"));
  EXPECT_FALSE(std::filesystem::exists(valid.directory));
}

TEST_F(Misuse, ADirectoryBelongsToOneProcess) {
  Start({1});
  options(2).directory = options(1).directory;
  EXPECT_THAT(TryStart(2), IsError(absl::StatusCode::kUnavailable, "another process"));
  Stop(1);
  EXPECT_TRUE(absl::IsFailedPrecondition(TryStart(2)));
  Start({1});
}

TEST_F(Misuse, ANodeAndAMultiNodeRefuseEachOthersDirectories) {
  NodeOptions single;
  single.cluster = options(1).cluster;
  single.id = options(1).id;
  single.founding = runtime::FoundersOn({single.id});
  single.directory = options(1).directory;
  single.log = nullptr;
  runtime::MapMachine machine;
  ASSERT_TRUE(NodeThread::Start(single, machine, nullptr).ok());
  EXPECT_TRUE(absl::IsFailedPrecondition(TryStart(1)));
  EXPECT_TRUE(NodeThread::Start(single, machine, nullptr).ok());

  Start({2});
  Stop(2);
  single.id = options(2).id;
  single.founding = runtime::FoundersOn({single.id});
  single.directory = options(2).directory;
  EXPECT_FALSE(NodeThread::Start(single, machine, nullptr).ok());
  Start({2});
}

TEST_F(Misuse, AProcessStartsOnlyWithItsOwnBulkData) {
  const std::string bulk = directory_ + "/bulk";
  options(1).data_directory = bulk;
  Start({1});
  Create(7, 7, {1}, "bulk");
  Stop(1);

  options(1).data_directory = "";
  EXPECT_THAT(TryStart(1), IsError(kPrecondition, "bulk data"));
  options(1).data_directory = directory_ + "/not-mounted";
  EXPECT_THAT(TryStart(1), IsError(kPrecondition, "mount"));
  options(2).data_directory = bulk;
  EXPECT_THAT(TryStart(2), IsError(kPrecondition, "belong to"));
  options(1).data_directory = bulk;
  const std::string own = std::exchange(options(1).directory, directory_ + "/log-not-mounted");
  EXPECT_THAT(TryStart(1), IsError(absl::StatusCode::kDataLoss, "log is gone"));

  options(1).directory = own;
  options(1).data_directory = "";
  std::filesystem::rename(bulk + "/data", own + "/data");
  Start({1});
  Put(7, "a", "b");
}

TEST_F(Misuse, BadArgumentsAreRefused) {
  Start({1});
  Create(7, 7, {1});
  Put(7, "a", "b");
  EXPECT_TRUE(absl::IsInvalidArgument(node(1).CreateGroup(0, "map", {{1, 0}})));
  EXPECT_TRUE(absl::IsInvalidArgument(node(1).CreateGroup(8, "map", {})));
  EXPECT_TRUE(absl::IsInvalidArgument(node(1).CreateGroup(8, "map", {{2, 0}, {3, 0}})));
  EXPECT_TRUE(absl::IsInvalidArgument(node(1).CreateGroup(8, "map", {{1, 0}, {2, 1 << 16}})));
  EXPECT_TRUE(absl::IsAlreadyExists(node(1).CreateGroup(7, "other", {{1, 0}})));
  EXPECT_TRUE(absl::IsAlreadyExists(node(1).CreateGroup(7, "map", {{1, 0}, {2, 0}})));
  EXPECT_THAT(node(1).RemoveMember(7, 9).status, IsError(kPrecondition, "no member on process 9"));
  EXPECT_TRUE(absl::IsInvalidArgument(node(1).AddMember(7, {{2, 0}, "no port"}).status));
  EXPECT_TRUE(absl::IsInvalidArgument(node(1).SetAddress({1, 0}, "127.0.0.1:1")));
  EXPECT_TRUE(absl::IsInvalidArgument(node(1).Propose(7, "a=c", nullptr)));
  EXPECT_THAT(node(1).ServeClients("0.0.0.0:0"), IsError(kInvalid, "announced"));
  EXPECT_TRUE(absl::IsNotFound(node(1).WaitUntilReady(8)));
  EXPECT_TRUE(absl::IsNotFound(node(1).Backup(8, directory_ + "/backup", ReadLevel::kStale, kTimeout).status));
  EXPECT_FALSE(std::filesystem::exists(directory_ + "/backup"));
  EXPECT_EQ(node(1).Propose(7, "a=c", std::chrono::microseconds::max()).reply, "b");
}

TEST_F(Misuse, ACallbackThatWaitsIsRefusedAndDoesNotDeadlock) {
  Start({1});
  Create(7, 7, {1});
  std::promise<absl::Status> nested;
  const auto done = [&](const runtime::Answer&) { nested.set_value(node(1).Propose(7, "a=c").status); };
  ASSERT_TRUE(node(1).Propose(7, "a=b", done).ok());
  EXPECT_THAT(nested.get_future().get(), IsError(kPrecondition, "must not"));
  EXPECT_THROW(node(1).Run([](runtime::GroupSet&) { throw std::runtime_error("mine"); }).IgnoreError(),
               std::runtime_error);
  Put(7, "a", "d");
}

TEST_F(Misuse, EveryCallbackRunsOnceThroughTimeoutsAndShutdown) {
  constexpr size_t kRequests = 2000;
  std::vector<int> calls(kRequests);
  Start({1});
  Create(7, 7, {1});
  Put(7, "a", "b");
  MultiNode& ending = node(1);
  std::atomic<int> resubmitted = 0;
  for (size_t i = 0; i < kRequests; ++i) {
    const auto done = [&, i](const runtime::Answer&) {
      ++calls[i];
      if (ending.Read(7, "a", ReadLevel::kLinearizable, [&](const runtime::Answer&) { --resubmitted; }).ok())
        ++resubmitted;
    };
    ASSERT_TRUE(ending.Propose(7, "a=c", done, std::chrono::milliseconds(i % 3)).ok());
  }
  Stop(1);
  EXPECT_THAT(calls, testing::Each(1));
  EXPECT_EQ(resubmitted, 0);
}

TEST_F(Misuse, RequestsBeyondTheBudgetAreRefusedAtOnce) {
  options(1).requests_max = 10;
  Start({1});
  const auto flood = [&](runtime::GroupSet&) {
    const auto read = [&] { return node(1).Read(7, "a", ReadLevel::kStale, [](const runtime::Answer&) {}); };
    for (int i = 0; i < 10; ++i) EXPECT_TRUE(read().ok());
    EXPECT_TRUE(absl::IsResourceExhausted(read()));
  };
  ASSERT_TRUE(node(1).Run(flood).ok());
}

TEST_F(Misuse, AMissingFounderIsNamedInTheLogAndToTheObserver) {
  struct Observer final : NodeObserver {
    explicit Observer(std::atomic<bool>& flag) : is_waiting(flag) {}
    void OnFounding(const absl::Status& news) override { is_waiting = !news.ok(); }
    std::atomic<bool>& is_waiting;
  };
  std::atomic<bool> is_waiting = false;
  std::atomic<bool> is_logged = false;
  options(1).log = [&](LogSeverity severity, const std::string& line) {
    if (severity == LogSeverity::kWarning && line.starts_with("group 7: ")) is_logged = true;
  };
  options(1).make_observer = [&](GroupId) { return std::make_unique<Observer>(is_waiting); };
  Start({1, 2});
  EXPECT_TRUE(node(1).CreateGroup(7, "map", {{1, 0}, {2, 0}}, kTimeout).ok());
  EXPECT_TRUE(absl::IsDeadlineExceeded(node(1).WaitUntilReady(7, std::chrono::milliseconds(50))));
  EXPECT_THAT(node(1).status(7)->node.awaited, testing::ElementsAre(NodeId{2, 0}));
  EXPECT_TRUE(Eventually([&] { return is_waiting && is_logged; }));
  Stop(1);
}

}  // namespace
}  // namespace lockstep::tests
