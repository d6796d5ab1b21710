// Tests NodeThread and Client with their default options.
#include <arpa/inet.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <chrono>
#include <filesystem>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include "lockstep/client.h"
#include "lockstep/disk.h"
#include "lockstep/node.h"

namespace lockstep {
namespace {

using testing::HasSubstr;

constexpr std::chrono::seconds kTimeout(30);

bool Eventually(const std::function<bool()>& condition) {
  for (int i = 0; i < 3000; ++i) {
    if (condition()) return true;
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  return false;
}

// This state machine counts its commands in DiskTables. The command "wait" blocks while `gate` is locked.
class DiskCounter final : public StateMachine {
 public:
  explicit DiskCounter(const std::string& directory) {
    DiskTablesOptions options;
    options.folder = directory + "/tables";
    options.cache_bytes = DiskTablesOptions::kCacheBytesMin;
    options.tables = {{.name = "counts"}};
    options.load = [this](SnapshotSource& source) {
      const absl::StatusOr<std::string> text = ReadToEnd(source);
      if (text.ok()) tables_->Put(0, "count", *text);
      return text.status();
    };
    options.replaced = [] {};
    tables_ = DiskTables::Make(options).value();
  }

  void Apply(std::span<const Command> commands, std::vector<std::string>& replies) override {
    for (const Command& command : commands) {
      if (command.bytes == "wait") {
        has_reached_gate = true;
        const std::lock_guard lock(gate);
      }
      replies.push_back(std::to_string(std::stoi(Count()) + 1));
      tables_->Put(0, "count", replies.back());
    }
  }
  absl::StatusOr<std::string> Lookup(std::string_view query) override {
    if (query == "throw") throw std::invalid_argument("a bad query");
    return query == "sessions" ? std::to_string(sessions.session_count()) : Count();
  }
  std::unique_ptr<SnapshotSource> Freeze() override { return std::make_unique<TextSource>(Count()); }
  absl::Status Restore(SnapshotSource& source) override { return tables_->Load(source); }
  DurableMachine* durable() override { return tables_.get(); }

  std::mutex gate;
  std::atomic<bool> has_reached_gate = false;
  SessionMachine sessions{*this};

 private:
  std::string Count() {
    std::string count = "0";
    return tables_->Get(0, "count", count) ? count : "0";
  }

  std::unique_ptr<DiskTables> tables_;
};

struct Member {
  std::unique_ptr<DiskCounter> counter;
  std::unique_ptr<NodeThread> node;
  std::string address;
  std::string client_address;
};

class NodeApiTest : public testing::Test {
 protected:
  NodeApiTest() {
    std::filesystem::remove_all(root_);
    options_.cluster = 42;
    options_.segment_bytes = 1 << 20;
  }

  NodeOptions OptionsOf(uint32_t number) const {
    NodeOptions options = options_;
    options.id = {number, 0};
    options.directory = root_ + "/" + std::to_string(number);
    if (number == 1) options.founding.emplace().voters.insert(options.id);
    return options;
  }
  // Starts a node. Node 1 bootstraps the cluster as its only member.
  NodeThread& Start(uint32_t number, NodeObserver* observer = nullptr) {
    members_.erase(number);
    Member& member = members_[number];
    const NodeOptions options = OptionsOf(number);
    member.counter = std::make_unique<DiskCounter>(options.directory);
    member.node = NodeThread::Start(options, member.counter->sessions, observer).value();
    EXPECT_EQ(member.node->ServeClients("127.0.0.1:0"), absl::OkStatus());
    member.node->Run([&member](Node& node) {
      member.address = node.address();
      member.client_address = node.client_address();
    });
    return *member.node;
  }
  NodeThread& StartReady(uint32_t number) {
    NodeThread& node = Start(number);
    EXPECT_EQ(node.WaitUntilReady(kTimeout), absl::OkStatus());
    return node;
  }
  NodeThread& Join(uint32_t number, uint32_t leader) {
    NodeThread& node = Start(number);
    EXPECT_EQ(members_[leader].node->AddMember({number, 0}, members_[number].address, kTimeout).status,
              absl::OkStatus());
    EXPECT_EQ(node.WaitUntilReady(kTimeout), absl::OkStatus());
    return node;
  }
  static void Compact(NodeThread& node) {
    node.Run([](Node& inner) { inner.TakeSnapshot(); });
    ASSERT_TRUE(Eventually([&node] { return node.status().first_index > 2; }));
  }

  const std::string root_ = testing::TempDir() + "/node_api/missing";
  NodeOptions options_;
  std::map<uint32_t, Member> members_;
};

// Sends `request` to a port on the loopback interface, and returns all of the response.
std::string Fetch(const std::string& address, const std::string& request) {
  const int fd = socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in to{.sin_family = AF_INET, .sin_port = htons(std::stoi(address.substr(address.rfind(':') + 1)))};
  to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  std::string response;
  if (connect(fd, reinterpret_cast<sockaddr*>(&to), sizeof to) == 0 && write(fd, request.data(), request.size()) > 0) {
    std::array<char, 4096> buffer{};
    for (ssize_t count = 0; (count = read(fd, buffer.data(), buffer.size())) > 0;)
      response.append(buffer.data(), count);
  }
  close(fd);
  return response;
}

TEST_F(NodeApiTest, TheNodeWorksWhileAHandlerIsBlocked) {
  struct Blocking final : NodeObserver {
    void OnLeading(Term /*term*/) override {
      has_led = true;
      const std::lock_guard lock(gate);
    }
    void OnSteppingDown(Term /*term*/) override { has_stepped_down = true; }
    std::mutex gate;
    std::atomic<bool> has_led = false;
    std::atomic<bool> has_stepped_down = false;
  } observer;
  std::unique_lock blocked(observer.gate);
  NodeThread& node = Start(1, &observer);
  EXPECT_TRUE(Eventually([&observer] { return observer.has_led.load(); }));
  EXPECT_EQ(node.WaitUntilReady(kTimeout), absl::OkStatus());
  const Answer answer = node.Propose("x", kTimeout);
  EXPECT_EQ(answer.reply, "1");
  blocked.unlock();
  members_.clear();
  EXPECT_TRUE(observer.has_stepped_down);
}

TEST_F(NodeApiTest, EachCallHasItsOwnTimeout) {
  NodeThread& node = StartReady(1);
  Client client({members_[1].client_address}, {.default_timeout = kTimeout});
  ASSERT_TRUE(client.Propose("x").ok());
  std::unique_lock blocked(members_[1].counter->gate);
  std::future<Answer> patient = node.ProposeAsync("wait", std::chrono::microseconds::max());
  // Reads need not wait for the command until it is committed.
  ASSERT_TRUE(Eventually([this] { return members_[1].counter->has_reached_gate.load(); }));
  EXPECT_EQ(node.ProposeAsync("x", std::chrono::milliseconds(50)).get().outcome, Outcome::kUnknown);
  EXPECT_FALSE(node.ReadAsync("", ReadLevel::kLinearizable, std::chrono::milliseconds(50)).get().ok());
  std::future<Answer> patient_client = client.ProposeAsync("x");
  EXPECT_EQ(client.Read("", ReadLevel::kLinearizable, std::chrono::milliseconds(50)).why.code(),
            absl::StatusCode::kDeadlineExceeded);
  blocked.unlock();
  EXPECT_EQ(patient.get().reply, "2");
  EXPECT_TRUE(patient_client.get().ok());
}

TEST_F(NodeApiTest, ABadQueryFailsOnceAndAClientEndsItsSession) {
  NodeThread& node = StartReady(1);
  {
    Client client({members_[1].client_address}, {});
    ASSERT_TRUE(client.Propose("x").ok());
    const Answer answer = client.Read("throw");
    EXPECT_EQ(answer.outcome, Outcome::kRefused);
    EXPECT_THAT(std::string(answer.why.message()), HasSubstr("a bad query"));
    EXPECT_EQ(client.Read("sessions").reply, "1");
  }
  EXPECT_TRUE(Eventually([&node] { return node.Read("sessions", ReadLevel::kLinearizable, kTimeout).reply == "0"; }));
}

TEST_F(NodeApiTest, AStaleReadMovesOnFromANodeThatIsNoMember) {
  ASSERT_EQ(StartReady(1).Propose("x", kTimeout).reply, "1");
  EXPECT_THAT(std::string(Start(2).WaitUntilReady(std::chrono::milliseconds(50)).message()), HasSubstr("not a member"));
  for (int i = 0; i < 10; ++i) {
    Client client({members_[2].client_address, members_[1].client_address}, {});
    EXPECT_EQ(client.Read("", ReadLevel::kStale).reply, "1");
  }
}

TEST_F(NodeApiTest, EventsAreLoggedAndMetricsAreServed) {
  std::vector<std::string> lines;
  options_.log = [&lines](LogSeverity /*severity*/, const std::string& line) { lines.push_back(line); };
  options_.metrics_address = "127.0.0.1:0";
  std::string healthy;
  std::string outsider;
  StartReady(1).Run([&healthy](Node& node) { healthy = node.metrics_address(); });
  options_.log = nullptr;
  Start(2).Run([&outsider](Node& node) { outsider = node.metrics_address(); });
  EXPECT_THAT(Fetch(healthy, "GET /metrics HTTP/1.1\r\n\r\n"), HasSubstr("\nlockstep_is_leader 1\n"));
  EXPECT_THAT(Fetch(healthy, "GET /health?x HTTP/1.1\r\n\r\n"), HasSubstr("200 OK"));
  EXPECT_THAT(Fetch(outsider, "GET /health HTTP/1.1\r\n\r\n"), HasSubstr("503"));
  EXPECT_THAT(Fetch(healthy, "GET /other HTTP/1.1\r\n\r\n"), HasSubstr("404"));
  EXPECT_THAT(Fetch(healthy, "PUT /metrics HTTP/1.1\r\n\r\n"), HasSubstr("405"));
  EXPECT_THAT(Fetch(healthy, "GET /health HTTP/1.1\r\nHost: localhost:1\r\n\r\n"), HasSubstr("200 OK"));
  EXPECT_THAT(Fetch(healthy, "GET /health HTTP/1.1\r\nHOST: page.example\r\nA: b\r\n\r\n"), HasSubstr("421"));
  EXPECT_THAT(Fetch(healthy, "GET /health HTTP/1.1\r\nOrigin: https://page.example\r\n\r\n"), HasSubstr("403"));
  EXPECT_THAT(Fetch(healthy, std::string(8192, 'x')), HasSubstr("431"));
  members_.clear();
  EXPECT_THAT(lines, testing::Contains(HasSubstr("node 1 is the leader")));
}

// Node 1 compacts its log without taking a snapshot, and node 2 receives node 1's state as a checkpoint of the disk
// tables. Each of them must then be able to start a new cluster alone.
TEST_F(NodeApiTest, EitherMemberWithTablesCanTakeOverAfterCompaction) {
  options_.driver.core.snapshot_trailing_entries = 0;
  NodeThread& first = StartReady(1);
  for (int i = 0; i < 5; ++i) ASSERT_TRUE(first.Propose("x", kTimeout).status.ok());
  Compact(first);
  NodeThread& second = Join(2, 1);
  ASSERT_EQ(first.Propose("x", kTimeout).reply, "6");
  ASSERT_EQ(second.WaitUntilReady(kTimeout), absl::OkStatus());
  EXPECT_EQ(first.CompareStates(kTimeout).status, absl::OkStatus());
  members_.clear();
  for (const uint32_t survivor : {1, 2}) {
    options_.cluster = 100 + survivor;
    options_.former = FormerCluster{42, {"told"}};
    EXPECT_EQ(StartReady(survivor).Propose("x", kTimeout).reply, "8");
    options_.former.reset();
    EXPECT_EQ(StartReady(survivor).Propose("x", kTimeout).reply, "9");
    EXPECT_EQ(Join(survivor + 10, survivor).Read("", ReadLevel::kStale, kTimeout).reply, "9");
    members_.clear();
  }
}

TEST_F(NodeApiTest, TablesAreRestoredFromABackup) {
  ASSERT_EQ(StartReady(1).Propose("x", kTimeout).reply, "1");
  const std::string backup = root_ + "/backups/today";
  ASSERT_EQ(members_[1].node->Backup(backup, ReadLevel::kLinearizable, kTimeout).status, absl::OkStatus());
  options_.cluster = 43;
  {
    DiskCounter counter(OptionsOf(2).directory);
    EXPECT_EQ(RestoreBackup(root_, OptionsOf(2), counter.sessions).code(), absl::StatusCode::kNotFound);
    EXPECT_EQ(RestoreBackup(backup, OptionsOf(1), counter.sessions).code(), absl::StatusCode::kUnavailable);
    ASSERT_EQ(RestoreBackup(backup, OptionsOf(2), counter.sessions), absl::OkStatus());
  }
  EXPECT_EQ(StartReady(2).Propose("x", kTimeout).reply, "2");
}

TEST_F(NodeApiTest, RelativeDirectoriesSurviveAChangeOfTheWorkingDirectory) {
  const std::filesystem::path before = std::filesystem::current_path();
  std::filesystem::create_directories(root_ + "/elsewhere");
  NodeOptions options = OptionsOf(1);
  options.directory = "relative";
  options.founding.emplace().voters.insert(options.id);
  options.segment_bytes = 16 << 10;
  constexpr int kCommands = 10;
  for (int run = 0; run < 2; ++run) {
    std::filesystem::current_path(root_);
    DiskCounter counter(options.directory);
    const auto node = NodeThread::Start(options, counter.sessions, nullptr).value();
    std::filesystem::current_path("elsewhere");
    EXPECT_EQ(node->WaitUntilReady(kTimeout), absl::OkStatus());
    for (int i = 1; i <= kCommands && !HasFailure(); ++i) {
      EXPECT_EQ(node->Propose(std::string(10'000, 'x'), kTimeout).reply, std::to_string(run * kCommands + i));
    }
  }
  std::filesystem::current_path(before);
  EXPECT_TRUE(std::filesystem::is_empty(root_ + "/elsewhere"));
}

}  // namespace
}  // namespace lockstep
