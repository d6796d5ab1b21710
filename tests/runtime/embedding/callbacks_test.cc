// Tests the rules of "Threads and callbacks" in docs/api.md, and the names that all classes share.
#include <gtest/gtest.h>
#include <signal.h>

#include <chrono>
#include <filesystem>
#include <functional>
#include <future>
#include <memory>
#include <mutex>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "lockstep/objects.h"

namespace lockstep {
namespace {

constexpr std::chrono::minutes kTimeout(2);
constexpr GroupId kGroup = 7;
constexpr GroupId kObjectGroup = 8;

static_assert(CallTimeout(std::chrono::milliseconds(3)).micros() == 3000);
static_assert(CallTimeout(std::chrono::hours::max()).micros() == CallTimeout::kMicrosMax);
static_assert(CallTimeout(std::chrono::seconds(0)).micros() == 1, "0 would select a client's default timeout");

// A Hook lets a test run code once in a place that Lockstep calls.
class Hook {
 public:
  // Returns a future that is ready once `work` has run.
  std::future<void> Set(std::function<void()> work) {
    const std::lock_guard lock(mutex_);
    task_ = std::packaged_task<void()>(std::move(work));
    return task_.get_future();
  }
  void Run() {
    std::unique_lock lock(mutex_);
    std::packaged_task<void()> task = std::move(task_);
    lock.unlock();
    if (task.valid()) task();
  }

 private:
  std::mutex mutex_;
  std::packaged_task<void()> task_;
};

// This state machine replies with the command, except that "throw" stops its node.
class Echo final : public StateMachine {
 public:
  explicit Echo(Hook& hook) : hook_(hook) {}
  void Apply(std::span<const Command> commands, std::vector<std::string>& replies) override {
    for (const Command& command : commands) {
      if (command.bytes == "throw") throw std::runtime_error("the test stops the node");
      hook_.Run();
      replies.emplace_back(command.bytes);
    }
  }
  absl::StatusOr<std::string> Lookup(std::string_view query) override { return std::string(query); }
  std::unique_ptr<SnapshotSource> Freeze() override { return std::make_unique<TextSource>(""); }
  absl::Status Restore(SnapshotSource& /*source*/) override { return absl::OkStatus(); }

 private:
  Hook& hook_;
};

struct Observer final : NodeObserver {
  explicit Observer(Hook& stopped) : hook(stopped) {}
  void OnStopped(const absl::Status& /*why*/) override { hook.Run(); }
  Hook& hook;
};

enum class Kind : uint8_t { kNode, kNodeOnOneThread, kMultiNode };
enum class Place : uint8_t { kCallback, kMachine, kHandler, kLog };

class CallbacksTest : public testing::TestWithParam<Kind> {
 protected:
  CallbacksTest() { Start(); }

  template <typename Options>
  Options MakeOptions() {
    Options options;
    options.cluster = 42;
    options.id = {1, 0};
    options.directory = directory_;
    options.segment_bytes = 1 << 20;
    options.listen_address = "127.0.0.1:0";
    options.log = [this](LogSeverity severity, const std::string& /*line*/) {
      if (severity == LogSeverity::kError) hook(Place::kLog).Run();
    };
    return options;
  }

  void Open() {
    if (GetParam() == Kind::kMultiNode) {
      auto options = MakeOptions<MultiNodeOptions>();
      options.replica.driver.election_timeout_micros = 400'000;
      options.replica.driver.heartbeat_micros = 40'000;
      options.make_observer = [this](GroupId) { return std::make_unique<Observer>(hook(Place::kHandler)); };
      const auto make = [this](const ReplicaContext& context) -> absl::StatusOr<std::unique_ptr<ReplicaMachine>> {
        if (context.group == kObjectGroup) return MakeObjectReplica(context);
        return std::make_unique<ReplicaWithSessions<Echo>>(hook(Place::kMachine));
      };
      multi_ = MultiNode::Start(options, make).value();
      return;
    }
    auto options = MakeOptions<NodeOptions>();
    options.founding.emplace().voters = {options.id};
    options.driver.machine_thread = GetParam() == Kind::kNode;
    machine_ = std::make_unique<ReplicaWithSessions<Echo>>(hook(Place::kMachine));
    observer_ = std::make_unique<Observer>(hook(Place::kHandler));
    node_ = NodeThread::Start(options, machine_->machine(), observer_.get()).value();
  }

  void Destroy() {
    multi_.reset();
    node_.reset();
    machine_.reset();
    observer_.reset();
  }

  void Start() {
    Destroy();
    std::filesystem::remove_all(directory_);
    Open();
    EXPECT_TRUE(multi_ == nullptr || multi_->CreateGroup(kGroup, "echo", {{1, 0}}, kTimeout).ok());
    EXPECT_EQ(WaitUntilReady(), absl::OkStatus());
  }

  absl::Status WaitUntilReady() {
    return multi_ != nullptr ? multi_->WaitUntilReady(kGroup, kTimeout) : node_->WaitUntilReady(kTimeout);
  }
  NodeAnswer Propose() {
    return multi_ != nullptr ? multi_->Propose(kGroup, "x", kTimeout) : node_->Propose("x", kTimeout);
  }
  void Submit(const std::string& command, const std::function<void()>& callback) {
    const auto done = [callback](const Answer& /*answer*/) { callback(); };
    EXPECT_EQ(
        multi_ != nullptr ? multi_->Propose(kGroup, command, done, kTimeout) : node_->Propose(command, done, kTimeout),
        absl::OkStatus());
  }

  void RunIn(Place place, std::function<void()> work) {
    std::future<void> has_run = hook(place).Set(std::move(work));
    Submit(place == Place::kHandler || place == Place::kLog ? "throw" : "x", [this] { hook(Place::kCallback).Run(); });
    has_run.get();
  }

  bool IsInsideTheNode(Place place) const {
    return place == Place::kMachine || GetParam() == Kind::kNodeOnOneThread ||
           (place == Place::kHandler && GetParam() == Kind::kMultiNode);
  }

  std::unique_ptr<Client> Connect() {
    std::string address;
    EXPECT_TRUE((multi_ != nullptr ? multi_->ServeClients("127.0.0.1:0") : node_->ServeClients("127.0.0.1:0")).ok());
    if (multi_ != nullptr) address = multi_->client_address();
    if (node_ != nullptr) node_->Run([&](Node& node) { address = node.client_address(); });
    return std::make_unique<Client>(std::vector{address}, ClientOptions{.default_timeout = kTimeout});
  }
  void Submit(Client& client, const Client::Done& done) {
    multi_ != nullptr ? client.group(kGroup).Propose("x", done, kTimeout) : client.Propose("x", done, kTimeout);
  }

  Hook& hook(Place place) { return hooks_[static_cast<size_t>(place)]; }

  static constexpr Place kPlaces[] = {Place::kCallback, Place::kMachine, Place::kHandler, Place::kLog};
  const std::string directory_ = testing::TempDir() + "/callbacks";
  Hook hooks_[std::size(kPlaces)];
  std::unique_ptr<ReplicaMachine> machine_;
  std::unique_ptr<Observer> observer_;
  std::unique_ptr<NodeThread> node_;
  std::unique_ptr<MultiNode> multi_;
};

TEST_P(CallbacksTest, StatusAndNewRequestsWorkEverywhere) {
  for (const Place place : kPlaces) {
    std::promise<void> answered;
    RunIn(place, [&] {
      EXPECT_GT((multi_ != nullptr ? multi_->status(kGroup).value().node : node_->status()).term, 0U);
      EXPECT_NE(multi_ != nullptr ? multi_->Metrics() : node_->Metrics(), "");
      Submit("x", [&] { answered.set_value(); });
    });
    answered.get_future().wait();
    Start();
  }
}

TEST_P(CallbacksTest, AWaitThatWouldDeadlockIsRefused) {
  for (const Place place : {Place::kCallback, Place::kMachine}) {
    RunIn(place, [&] {
      EXPECT_TRUE(absl::IsFailedPrecondition(Propose().status));
      EXPECT_TRUE(absl::IsFailedPrecondition(WaitUntilReady()));
    });
    EXPECT_TRUE(Propose().ok());
  }
}

TEST_P(CallbacksTest, ADestructorInACallbackCompletesRequestsAndFreesTheDirectory) {
  for (const Place place : kPlaces) {
    if (IsInsideTheNode(place)) continue;
    Start();
    RunIn(place, [&] {
      int answers = 0;
      for (int i = 0; i < 100; ++i) Submit("x", [&] { ++answers; });
      Destroy();
      EXPECT_EQ(answers, 100);
      Open();
    });
  }
}

TEST_P(CallbacksTest, ADestructorInsideTheNodeSaysWhatToDo) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  Destroy();
  for (const Place place : kPlaces) {
    if (!IsInsideTheNode(place)) continue;
    EXPECT_DEATH((Start(), RunIn(place, [&] { Destroy(); })), "destroy it on another thread");
  }
}

TEST_P(CallbacksTest, AMachineThatAsksForTheStatusDoesNotBlockTheDestructor) {
  std::promise<void> entered;
  hook(Place::kMachine).Set([&entered, node = node_.get(), multi = multi_.get()] {
    entered.set_value();
    while (multi != nullptr ? multi->status(kGroup).ok() : node->status().stopped.ok()) std::this_thread::yield();
  });
  Submit("x", [] {});
  entered.get_future().wait();
  Destroy();
}

TEST_P(CallbacksTest, TheProgramsCodeHasTheSignalMaskOfTheCreator) {
  sigset_t wanted;
  sigset_t previous;
  sigemptyset(&wanted);
  sigaddset(&wanted, SIGUSR1);
  pthread_sigmask(SIG_SETMASK, &wanted, &previous);
  const auto check = [] {
    sigset_t mask;
    pthread_sigmask(SIG_BLOCK, nullptr, &mask);
    for (int signal = 1; signal <= SIGSYS; ++signal) EXPECT_EQ(sigismember(&mask, signal) == 1, signal == SIGUSR1);
  };
  Submit(*Connect(), [&](const Answer& /*answer*/) { check(); });
  for (const Place place : kPlaces) {
    Start();
    RunIn(place, check);
  }
  pthread_sigmask(SIG_SETMASK, &previous, nullptr);
}

TEST_P(CallbacksTest, AClientsCallbackMayDestroyItButNotWaitForIt) {
  std::unique_ptr<Client> client = Connect();
  std::future<void> has_run = hook(Place::kCallback).Set([&] {
    EXPECT_TRUE(absl::IsFailedPrecondition(client->Propose("x", kTimeout).why));
    int answers = 0;
    const Client::Done retry = [&, &ending = *client](const Answer& /*answer*/) {
      ++answers;
      Submit(ending, retry);
    };
    for (int i = 0; i < 100; ++i) Submit(*client, retry);
    client.reset();
    EXPECT_EQ(answers, 100);
  });
  Submit(*client, [&](const Answer& answer) {
    EXPECT_EQ(answer.outcome, Outcome::kOk);
    hook(Place::kCallback).Run();
  });
  has_run.get();
}

INSTANTIATE_TEST_SUITE_P(All, CallbacksTest, testing::Values(Kind::kNode, Kind::kNodeOnOneThread, Kind::kMultiNode));

using GroupCallbacksTest = CallbacksTest;

TEST_P(GroupCallbacksTest, AnObjectsCallbackMayDestroyItsClients) {
  ASSERT_EQ(multi_->CreateGroup(kObjectGroup, "objects", {{1, 0}}, kTimeout), absl::OkStatus());
  std::unique_ptr<Client> client = Connect();
  auto objects = std::make_unique<ObjectClient>(*client, ObjectClientOptions{.chunk_bytes = 2});
  std::future<void> has_run = hook(Place::kCallback).Set([&] {
    EXPECT_TRUE(absl::IsFailedPrecondition(objects->Get(kObjectGroup, "a").status()));
    int answers = 0;
    objects->GetAsync(kObjectGroup, "a", {}, [&](const auto& /*bytes*/) { ++answers; });
    objects->PutAsync(kObjectGroup, "b", "several chunks", [&](const auto& /*result*/) { ++answers; });
    objects.reset();
    client.reset();
    EXPECT_EQ(answers, 2);
  });
  objects->PutAsync(kObjectGroup, "a", "several chunks", [&](const ObjectWriteResult& result) {
    EXPECT_TRUE(result.ok()) << result.status;
    hook(Place::kCallback).Run();
  });
  has_run.get();
}

TEST_P(GroupCallbacksTest, AHandlerMayAskForTheStatusWhileItsReplicaComesAndGoes) {
  struct Asking final : NodeObserver {
    explicit Asking(MultiNode& owner) : node(owner) { Ask(); }
    ~Asking() override { Ask(); }
    void OnRoleChanged(const effect::RoleChanged& /*changed*/) override { Ask(); }
    void OnSteppingDown(Term /*term*/) override { Ask(); }
    void Ask() {
      EXPECT_LE(node.replicas().size(), 1U);
      node.Metrics();
    }
    MultiNode& node;
  };
  Destroy();
  std::filesystem::remove_all(directory_);
  auto options = MakeOptions<MultiNodeOptions>();
  options.make_observer = [this](GroupId) { return std::make_unique<Asking>(*multi_); };
  const auto make = [](const ReplicaContext& context) { return MakeObjectReplica(context); };
  multi_ = MultiNode::Start(options, make).value();
  ASSERT_EQ(multi_->CreateGroup(kGroup, "objects", {{1, 0}}, kTimeout), absl::OkStatus());
  ASSERT_EQ(WaitUntilReady(), absl::OkStatus());
  EXPECT_EQ(multi_->DestroyGroup(kGroup, kTimeout), absl::OkStatus());
}

TEST_P(GroupCallbacksTest, FuturesCarryRepliesAndRefusals) {
  EXPECT_EQ(multi_->ProposeAsync(kGroup, "a", kTimeout).get().reply, "a");
  EXPECT_EQ(multi_->ReadAsync(kGroup, "b", ReadLevel::kLinearizable, kTimeout).get().reply, "b");
  EXPECT_EQ(multi_->ProposeAsync(99, "a", kTimeout).get().outcome, Outcome::kRefused);
}

INSTANTIATE_TEST_SUITE_P(All, GroupCallbacksTest, testing::Values(Kind::kMultiNode));

}  // namespace
}  // namespace lockstep
