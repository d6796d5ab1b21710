// Tests clients of a replicated list under network faults, crashes, power losses and partitions. Acknowledged commands
// must appear exactly once, refused commands must not appear, and reads must not be stale.
#include "runtime/client/caller.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "runtime/driver/testing/memory_cluster.h"
#include "runtime/group/clients/client_port.h"
#include "runtime/machine/sessions.h"
#include "runtime/memory/memory_entropy.h"
#include "runtime/memory/memory_network.h"
#include "runtime/snapshot_source.h"

namespace lockstep::client {
namespace {

using runtime::ClientCallKind;

// ListMachine holds a list of words. A command appends a word and returns its position, counted from 1. A query returns
// the length.
class ListMachine final : public runtime::StateMachine {
 public:
  void Apply(std::span<const runtime::Command> commands, std::vector<std::string>& replies) override {
    for (const runtime::Command& command : commands) {
      words_.emplace_back(command.bytes);
      replies.push_back(absl::StrCat(words_.size()));
    }
  }
  absl::StatusOr<std::string> Lookup(std::string_view query) override {
    if (query == "error") return absl::NotFoundError("no such thing");
    return absl::StrCat(words_.size());
  }
  std::unique_ptr<runtime::SnapshotSource> Freeze() override {
    std::string text;
    for (const std::string& word : words_) absl::StrAppend(&text, word, "\n");
    return std::make_unique<runtime::TextSource>(text);
  }
  absl::Status Restore(runtime::SnapshotSource& source) override {
    const auto text = runtime::ReadToEnd(source);
    if (!text.ok()) return text.status();
    words_.clear();
    for (size_t begin = 0, end = 0; (end = text->find('\n', begin)) != std::string::npos; begin = end + 1) {
      words_.push_back(text->substr(begin, end - begin));
    }
    return absl::OkStatus();
  }
  const std::vector<std::string>& words() const { return words_; }

 private:
  std::vector<std::string> words_;
};

// SessionList wraps a ListMachine in a SessionMachine.
class SessionList final : public runtime::StateMachine {
 public:
  void Apply(std::span<const runtime::Command> commands, std::vector<std::string>& replies) override {
    sessions_.Apply(commands, replies);
  }
  absl::StatusOr<std::string> Lookup(std::string_view query) override { return sessions_.Lookup(query); }
  std::unique_ptr<runtime::SnapshotSource> Freeze() override { return sessions_.Freeze(); }
  absl::Status Restore(runtime::SnapshotSource& source) override { return sessions_.Restore(source); }
  runtime::TimedCommands* timed() override { return sessions_.timed(); }
  const std::vector<std::string>& words() const { return list_.words(); }
  size_t session_count() const { return sessions_.session_count(); }

 private:
  ListMachine list_;
  runtime::SessionMachine sessions_{list_};
};

// Delays, fragments and sometimes cuts the clients' connections.
class Faults final : public runtime::LinkFaults {
 public:
  explicit Faults(uint64_t seed) : entropy_(seed) {}
  std::optional<int64_t> DelayMicros(const std::string& from, const std::string& to) override {
    if (cut.contains(from) || cut.contains(to) || (cut_ppm > 0 && entropy_.Draw() % 1'000'000 < cut_ppm)) return {};
    return 100 + static_cast<int64_t>(entropy_.Draw() % 400);
  }
  bool Carries(const std::string& from, const std::string& to) override {
    return !cut.contains(from) && !cut.contains(to);
  }
  int64_t BreakMicros(const std::string&) override { return static_cast<int64_t>(entropy_.Draw() % 5'000'000); }
  size_t PieceBytes(size_t available) override { return 1 + entropy_.Draw() % available; }

  std::set<std::string> cut;
  uint64_t cut_ppm = 0;

 private:
  runtime::MemoryEntropy entropy_;
};

class Members {
 public:
  static constexpr uint32_t kCount = 3;

  explicit Members(uint64_t seed) : faults(seed), cluster_(kCount) {
    cluster_.make_machine = [](runtime::Files&) { return std::make_unique<SessionList>(); };
    cluster_.options.core.snapshot_trailing_entries = 8;
    cluster_.options.snapshot_log_bytes = 4096;
    for (uint32_t number = 1; number <= kCount; ++number) {
      observers_[number].members = this;
      observers_[number].number = number;
      cluster_.observers[number] = &observers_[number];
      Start(number);
    }
  }
  ~Members() {
    for (uint32_t number = 1; number <= kCount; ++number) Stop(number, false);
  }

  static std::string AddressOf(uint32_t number) { return absl::StrCat("m", number, ":1"); }

  void Start(uint32_t number) {
    if (up_.contains(number)) return;
    ASSERT_TRUE(cluster_.Start(number).ok());
    Up& up = up_[number];
    up.host = std::make_unique<runtime::MemoryHost>(network_, clock(), absl::StrCat("m", number));
    runtime::Driver& driver = cluster_.driver(number);
    up.port = std::make_unique<runtime::ClientPort>(
        clock(), *up.host,
        runtime::ClientPort::Member{[&driver](runtime::SharedBytes command, runtime::AnswerDone done) {
                                      return driver.Propose(std::move(command), std::move(done));
                                    },
                                    [&driver](std::string query, runtime::ReadLevel level, runtime::AnswerDone done) {
                                      return driver.Read(std::move(query), level, std::move(done));
                                    },
                                    [&driver]() -> const State& { return driver.state(); }},
        runtime::ClientPortOptions{
            .cluster = 42, .self = {number, 0}, .listen_address = AddressOf(number), .command_bytes_max = bytes_max});
    ASSERT_TRUE(up.port->Listen().ok());
    up.port->SetMembers({AddressOf(1), AddressOf(2), AddressOf(3)});
  }
  void Stop(uint32_t number, bool loses_power) {
    if (up_.erase(number) == 0) return;
    if (loses_power) {
      cluster_.LosePower(number);
    } else {
      cluster_.Stop(number);
    }
  }
  void StartAll() {
    for (uint32_t number = 1; number <= kCount; ++number) Start(number);
  }
  bool is_up(uint32_t number) const { return up_.contains(number); }

  runtime::MemoryClock& clock() { return cluster_.clock(); }
  runtime::MemoryCluster& cluster() { return cluster_; }
  runtime::MemoryNetwork& network() { return network_; }
  const SessionList& list(uint32_t number) { return dynamic_cast<const SessionList&>(cluster_.state_machine(number)); }

  Faults faults;
  uint32_t bytes_max = 1 << 20;  // Members that start from now on accept commands of this size.

 private:
  struct Up {
    std::unique_ptr<runtime::MemoryHost> host;
    std::unique_ptr<runtime::ClientPort> port;
  };
  struct Observer final : runtime::DriverObserver {
    void OnRoleChanged(const effect::RoleChanged&) override {
      const auto at = members->up_.find(number);
      if (at != members->up_.end() && at->second.port != nullptr) at->second.port->OnRoleChanged();
    }
    Members* members = nullptr;
    uint32_t number = 0;
  };

  std::map<uint32_t, Observer> observers_;
  runtime::MemoryNetwork network_{faults};
  runtime::MemoryCluster cluster_;
  std::map<uint32_t, Up> up_;
};

// A Process models a client process, with its own in-memory network endpoint and Caller.
struct Process {
  Process(Members& members, uint64_t number, const std::vector<std::string>& addresses, const CallerOptions& options)
      : entropy(number),
        host(members.network(), members.clock(), absl::StrCat("c", number)),
        caller({members.clock(), members.clock(), entropy, host}, addresses, options) {}
  runtime::MemoryEntropy entropy;
  runtime::MemoryHost host;
  Caller caller;
};

Answer Await(Members& members, Caller& caller, ClientCallKind kind, const std::string& bytes) {
  std::optional<Answer> answer;
  caller.Call(kind, bytes, [&answer](Answer result) { answer = std::move(result); });
  EXPECT_FALSE(answer.has_value()) << "answered within the call";
  EXPECT_TRUE(members.clock().RunUntil([&answer] { return answer.has_value(); }));
  return answer.value_or(Answer{});
}

uint64_t NumberIn(const std::string& text) {
  uint64_t number = 0;
  EXPECT_TRUE(absl::SimpleAtoi(text, &number)) << text;
  return number;
}

TEST(CallerTest, GoodputSurvivesOverload) {
  Members members(1);
  Process process(members, 1, {Members::AddressOf(1)}, {.window = 4});
  ASSERT_EQ(Await(members, process.caller, ClientCallKind::kPropose, "a").reply, "1");
  std::map<Outcome, int> outcomes;
  for (int i = 0; i < 10'000; ++i) {
    process.caller.Call(
        ClientCallKind::kPropose, "b", [&](const Answer& answer) { ++outcomes[answer.outcome]; }, 50'000);
    members.clock().Advance(50);
  }
  members.clock().Advance(1'000'000);
  EXPECT_GT(outcomes[Outcome::kRefused], 5000);
  EXPECT_GT(outcomes[Outcome::kOk], 300);
  EXPECT_EQ(outcomes[Outcome::kUnknown], 0);
}

TEST(CallerTest, ACommandThatWasSentIsNotRefusedByALowerLimit) {
  Members members(1);
  Process process(members, 1, {Members::AddressOf(1)}, {});
  ASSERT_EQ(Await(members, process.caller, ClientCallKind::kPropose, "a").reply, "1");
  std::optional<Answer> answer;
  process.caller.Call(
      ClientCallKind::kPropose, std::string(1000, 'b'), [&answer](Answer result) { answer = std::move(result); },
      60'000'000);
  const uint32_t leader = members.cluster().AwaitLeader();
  ASSERT_TRUE(members.clock().RunUntil([&] { return members.list(leader).words().size() == 2; }));
  members.faults.cut.insert("c1");
  for (uint32_t number = 1; number <= Members::kCount; ++number) members.Stop(number, false);
  members.clock().Advance(1'000'000);
  members.faults.cut.clear();
  members.bytes_max = 500;
  members.StartAll();
  ASSERT_TRUE(members.clock().RunUntil([&answer] { return answer.has_value(); }));
  EXPECT_TRUE(absl::IsInvalidArgument(answer->why)) << answer->why;
  EXPECT_EQ(answer->outcome, Outcome::kUnknown);
}

TEST(CallerTest, OneMemberIsEnoughToFindTheLeader) {
  Members members(1);
  Process process(members, 1, {Members::AddressOf(2)}, {});
  EXPECT_EQ(Await(members, process.caller, ClientCallKind::kPropose, "a").reply, "1");
  EXPECT_EQ(Await(members, process.caller, ClientCallKind::kPropose, "b").reply, "2");
  EXPECT_EQ(Await(members, process.caller, ClientCallKind::kReadLinearizable, "").reply, "2");
  EXPECT_EQ(Await(members, process.caller, ClientCallKind::kReadLease, "").reply, "2");
  EXPECT_TRUE(Await(members, process.caller, ClientCallKind::kReadStale, "").ok());
  const Answer error = Await(members, process.caller, ClientCallKind::kReadLinearizable, "error");
  EXPECT_EQ(error.outcome, Outcome::kRefused);
  EXPECT_EQ(error.why, absl::NotFoundError("no such thing"));
}

TEST(CallerTest, WithoutALeaderNothingIsDoneAndStaleReadsAreServed) {
  Members members(1);
  CallerOptions options;
  options.default_timeout_micros = 3'000'000;
  Process process(members, 1, {Members::AddressOf(1), Members::AddressOf(2)}, options);
  EXPECT_TRUE(Await(members, process.caller, ClientCallKind::kPropose, "a").ok());
  members.Stop(2, false);
  members.Stop(3, false);
  members.clock().Advance(5'000'000);
  const Answer refused = Await(members, process.caller, ClientCallKind::kPropose, "b");
  EXPECT_EQ(refused.outcome, Outcome::kRefused);
  EXPECT_EQ(refused.why.code(), absl::StatusCode::kDeadlineExceeded) << refused.why;
  EXPECT_EQ(Await(members, process.caller, ClientCallKind::kReadStale, "").reply, "1");
  members.StartAll();
  EXPECT_EQ(Await(members, process.caller, ClientCallKind::kPropose, "c").reply, "2");
}

TEST(CallerTest, OversizedRequestIsRefused) {
  Members members(1);
  Process process(members, 1, {Members::AddressOf(1)}, {});
  const Answer answer = Await(members, process.caller, ClientCallKind::kPropose, std::string((1 << 20) + 1, 'x'));
  EXPECT_EQ(answer.outcome, Outcome::kRefused);
  EXPECT_EQ(answer.why.code(), absl::StatusCode::kInvalidArgument) << answer.why;
  EXPECT_EQ(Await(members, process.caller, ClientCallKind::kPropose, "a").reply, "1");
}

TEST(CallerTest, MembersOfAnotherClusterAreIgnored) {
  Members members(1);
  CallerOptions options;
  options.connection.cluster = 43;
  options.default_timeout_micros = 1'000'000;
  Process process(members, 1, {Members::AddressOf(1)}, options);
  const Answer answer = Await(members, process.caller, ClientCallKind::kPropose, "a");
  EXPECT_EQ(answer.outcome, Outcome::kRefused);
  EXPECT_NE(answer.why.message().find("belongs to cluster"), absl::string_view::npos) << answer.why;
}

TEST(CallerTest, ASessionThatEndedIsReplacedByAnother) {
  Members members(1);
  CallerOptions options;
  options.session_ttl_millis = 60'000;
  Process idle(members, 1, {Members::AddressOf(1)}, options);
  EXPECT_EQ(Await(members, idle.caller, ClientCallKind::kPropose, "a").reply, "1");
  members.clock().Advance(120'000'000);
  Process other(members, 2, {Members::AddressOf(1)}, options);
  EXPECT_EQ(Await(members, other.caller, ClientCallKind::kPropose, "b").reply, "2");
  EXPECT_EQ(members.list(members.cluster().AwaitLeader()).session_count(), 1);
  EXPECT_EQ(Await(members, idle.caller, ClientCallKind::kPropose, "c").reply, "3");
}

TEST(CallerTest, ASessionLastsUntilItsFirstCommandOnASlowCluster) {
  Members members(1);
  for (uint32_t member = 1; member <= Members::kCount; ++member) members.cluster().disk(member).delay = 50'000;
  CallerOptions options;
  options.session_ttl_millis = 10;
  Process process(members, 1, {Members::AddressOf(1)}, options);
  EXPECT_EQ(Await(members, process.caller, ClientCallKind::kPropose, "a").reply, "1");
}

TEST(CallerTest, TwoClientsWithOneSessionIdDoNotGetEachOthersReplies) {
  for (const uint64_t number : {1, 2}) {
    Members members(1);
    Process before(members, number, {Members::AddressOf(1)}, {});
    EXPECT_EQ(Await(members, before.caller, ClientCallKind::kPropose, "a").reply, "1");
    for (uint32_t member = 1; member <= Members::kCount; ++member) {
      members.Stop(member, false);
      members.cluster().content(member) = runtime::MemoryDisk();
    }
    members.StartAll();
    Process after(members, 3 - number, {Members::AddressOf(1)}, {});
    EXPECT_EQ(Await(members, after.caller, ClientCallKind::kPropose, "b").reply, "1");
    EXPECT_EQ(Await(members, after.caller, ClientCallKind::kPropose, "c").reply, "2");
    EXPECT_EQ(Await(members, before.caller, ClientCallKind::kPropose, "d").reply, "3");
    EXPECT_EQ(Await(members, after.caller, ClientCallKind::kPropose, "e").reply, "4");
  }
}

// ---- Under faults --------------------------------------------------------------------------------------

// A Load is a client that keeps several requests in flight. Each request appends a word to the replicated list that the
// test cluster stores, or reads that list's length. The client checks that no answer reflects an older state than an
// answer that arrived before the request was sent.
class Load {
 public:
  Load(Members& members, uint64_t client, const CallerOptions& options)
      : members_(members), client_(client), process_(members, client, {Members::AddressOf(1 + client % 3)}, options) {
    for (int i = 0; i < 4; ++i) Ask();
  }

  void AskLater() {
    members_.clock().RunAfter(static_cast<int64_t>(process_.entropy.Draw() % 50'000), [this] { Ask(); });
  }

  void Ask() {
    if (stopped) return;
    ++open;
    const uint64_t longest_before = longest;
    if (process_.entropy.Draw() % 3 == 0) {
      process_.caller.Call(ClientCallKind::kReadLinearizable, "", [this, longest_before](const Answer& answer) {
        --open;
        if (answer.ok()) {
          EXPECT_GE(NumberIn(answer.reply), longest_before) << "a read that is not fresh";
          longest = std::max(longest, NumberIn(answer.reply));
        }
        AskLater();
      });
      return;
    }
    const std::string word = absl::StrCat(client_, ".", ++words_);
    process_.caller.Call(ClientCallKind::kPropose, word, [this, word, longest_before](const Answer& answer) {
      --open;
      outcomes[word] = answer.outcome;
      if (answer.ok()) {
        ++done;
        EXPECT_GT(NumberIn(answer.reply), longest_before) << "a write before what had been acknowledged";
        longest = std::max(longest, NumberIn(answer.reply));
        places[word] = NumberIn(answer.reply);
      }
      AskLater();
    });
  }

  // The test cluster replicates a list of words. `longest` is the greatest length of that list that any client has
  // seen, and `stopped` tells all clients to stop sending requests.
  static uint64_t longest;
  static bool stopped;

  std::map<std::string, Outcome> outcomes;
  std::map<std::string, uint64_t> places;
  int open = 0;
  int done = 0;

 private:
  Members& members_;
  const uint64_t client_;
  Process process_;
  uint64_t words_ = 0;
};
uint64_t Load::longest = 0;
bool Load::stopped = false;

void Break(Members& members, runtime::MemoryEntropy& entropy) {
  const auto number = static_cast<uint32_t>(1 + entropy.Draw() % Members::kCount);
  const std::string name = absl::StrCat("m", number);
  switch (entropy.Draw() % 8) {
    case 0:
    case 1:
      return members.Stop(number, false);
    case 2:
      return members.Stop(number, true);
    case 3:
      members.cluster().cut_off.insert(number);
      return;
    case 4:
      members.faults.cut.insert(name);
      return;
    case 5:
      members.faults.cut.clear();
      members.cluster().cut_off.clear();
      return;
    default:
      return members.StartAll();
  }
}

void RunSeed(uint64_t seed) {
  SCOPED_TRACE(absl::StrCat("seed ", seed));
  runtime::MemoryEntropy entropy(seed);
  Members members(seed);
  members.faults.cut_ppm = entropy.Draw() % 2 == 0 ? 0 : 2000;
  Load::longest = 0;
  Load::stopped = false;
  CallerOptions options;
  options.default_timeout_micros = static_cast<int64_t>(200'000 + entropy.Draw() % 5'000'000);
  options.window = 1 + entropy.Draw() % 8;
  options.session_ttl_millis = static_cast<int64_t>(1'000 + entropy.Draw() % 20'000);
  std::vector<std::unique_ptr<Load>> loads;
  for (uint64_t client = 1; client <= 3; ++client) loads.push_back(std::make_unique<Load>(members, client, options));
  for (int i = 0; i < 20; ++i) {
    members.clock().Advance(static_cast<int64_t>(entropy.Draw() % 1'500'000));
    Break(members, entropy);
  }

  // Once the faults are healed, every client's writes must succeed again soon.
  members.faults.cut.clear();
  members.faults.cut_ppm = 0;
  members.cluster().cut_off.clear();
  members.StartAll();
  members.clock().Advance(10'000'000);
  for (const auto& load : loads) {
    const int before = load->done;
    EXPECT_TRUE(members.clock().RunUntil([&] { return load->done > before; }, 2'000'000)) << "nothing is done any more";
  }
  Load::stopped = true;
  ASSERT_TRUE(members.clock().RunUntil(
      [&] { return std::all_of(loads.begin(), loads.end(), [](const auto& load) { return load->open == 0; }); }));
  members.clock().Advance(5'000'000);
  ASSERT_TRUE(members.cluster().AwaitAllApplied());

  const std::vector<std::string>& words = members.list(1).words();
  std::map<std::string, int> count;
  for (const std::string& word : words) ++count[word];
  for (const auto& load : loads) {
    for (const auto& [word, outcome] : load->outcomes) {
      if (outcome == Outcome::kOk) {
        EXPECT_EQ(count[word], 1) << word << " was acknowledged";
        EXPECT_EQ(words[load->places[word] - 1], word);
      } else if (outcome == Outcome::kRefused) {
        EXPECT_EQ(count[word], 0) << word << " was refused";
      } else {
        EXPECT_LE(count[word], 1) << word << " may have happened";
      }
    }
  }
}

TEST(CallerTest, NoCommandIsLostOrDuplicatedUnderFaults) {
  const char* seeds = std::getenv("SEEDS");
  for (uint64_t seed = 1; seed <= (seeds == nullptr ? 30u : std::strtoull(seeds, nullptr, 10)); ++seed) {
    RunSeed(seed);
    if (HasFailure()) return;
  }
}

}  // namespace
}  // namespace lockstep::client
