// Tests examples/inodes by repeatedly killing the primary under load. No acknowledged operation may be lost or applied
// twice. Set KILLS=60 for a longer run.
#include <gtest/gtest.h>
#include <signal.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <map>
#include <memory>
#include <mutex>
#include <sstream>
#include <string>
#include <thread>
#include <vector>

#include "runtime/client/client.h"
#include "tests/runtime/processes/process.h"
#include "tests/support/scratch.h"

namespace lockstep::tests {
namespace {

using Clock = std::chrono::steady_clock;

double SecondsSince(Clock::time_point begin) { return std::chrono::duration<double>(Clock::now() - begin).count(); }

class InodesTest : public testing::Test {
 protected:
  static constexpr int kCount = 3;

  InodesTest() : root_(testing::TempDir() + "/inodes") {
    std::filesystem::remove_all(root_);
    for (int i = 0; i < kCount; ++i) {
      clients_.push_back(NewAddress());
      masters_.push_back(NewAddress() + "," + clients_.back());
    }
    for (int i = 0; i < kCount; ++i) Start(i);
  }
  ~InodesTest() override {
    for (auto& process : processes_) process.reset();
    std::filesystem::remove_all(root_);
  }

  void Start(int i) {
    const std::string number = std::to_string(i + 1);
    std::vector<std::string> arguments = {BuiltProgram("examples/inodes/master"), number, root_ + "/" + number};
    arguments.insert(arguments.end(), masters_.begin(), masters_.end());
    if (i > 0) arguments.emplace_back("--storage=disk");  // One cluster may mix in-memory and disk storage.
    processes_[i] = std::make_unique<Process>(arguments);
  }

  // Waits until a master announces that it is the primary in a term after `after`, and returns that master.
  int AwaitPrimary(uint64_t after) {
    const auto begin = Clock::now();
    while (SecondsSince(begin) < 120) {
      for (int i = 0; i < kCount; ++i) {
        for (const std::string& line : processes_[i]->TakeLines()) {
          uint64_t term = 0;
          if (line.starts_with("primary of term ")) term = std::stoull(line.substr(16));
          if (term > term_) term_ = term, primary_ = i;
        }
      }
      if (term_ > after) return primary_;
      std::this_thread::sleep_for(std::chrono::milliseconds(5));
    }
    ADD_FAILURE() << "no primary for 120 s";
    return 0;
  }

  const std::string root_;
  std::vector<std::string> masters_;  // Lists each master's addresses as they appear on the command line.
  std::vector<std::string> clients_;  // Lists the address on which each master serves clients.
  std::unique_ptr<Process> processes_[kCount];
  uint64_t term_ = 0;
  int primary_ = 0;
};

TEST_F(InodesTest, ClientsMakeMoveListAndDelete) {
  Process files({BuiltProgram("examples/inodes/files"), clients_[1]});
  const auto ask = [&files](const std::string& line) {
    files.Write(line + "\n");
    return files.ReadLine(120).value_or("no answer");
  };
  EXPECT_EQ(ask("mkdir /data"), "done");
  EXPECT_EQ(ask("create /data/a"), "done");
  EXPECT_EQ(ask("rename /data /old"), "done");
  EXPECT_EQ(ask("list /old"), "a");
  EXPECT_EQ(ask("create /old/a"), "/old/a is there");
  EXPECT_EQ(ask("list /data").substr(0, 3), "no:");
  EXPECT_EQ(ask("delete /old/a"), "done");
  EXPECT_EQ(ask("createmany /old b c/"), "done");
  EXPECT_EQ(ask("stat /old/c"), "directory 5");
  EXPECT_EQ(ask("path 4"), "/old/b");
}

// Creator creates files concurrently, each exactly once.
class Creator {
 public:
  Creator(Client& client, int number) : client_(client), number_(number) {
    for (int i = 0; i < 16; ++i) Create();
  }
  void Stop() {
    stopped_ = true;
    while (open_ > 0) std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  // Waits until `count` more files have been created. Returns false if that takes two minutes.
  bool AwaitCreations(int count) const {
    const int wanted = done_ + count;
    for (const auto begin = Clock::now(); done_ < wanted && SecondsSince(begin) < 120;) {
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
    }
    return done_ >= wanted;
  }
  // Returns the longest interval between two creations since the previous call.
  double TakeLongestPause() {
    const std::lock_guard lock(mutex_);
    return std::exchange(longest_pause_, 0);
  }
  const std::map<std::string, Outcome>& outcomes() const { return outcomes_; }

 private:
  void Create() {
    if (stopped_) return;
    ++open_;
    const std::string name = std::to_string(number_) + "." + std::to_string(++count_);
    client_.Propose("create /" + name, [this, name](const Answer& answer) {
      {
        const std::lock_guard lock(mutex_);
        outcomes_[name] = answer.outcome;
        // If the create command were applied twice, the reply would say that the file already exists.
        EXPECT_EQ(answer.reply, "") << name;
        if (answer.ok()) {
          longest_pause_ = std::max(longest_pause_, SecondsSince(last_));
          last_ = Clock::now();
          ++done_;
        }
      }
      Create();
      --open_;
    });
  }

  Client& client_;
  const int number_;
  std::atomic<bool> stopped_{false};
  std::atomic<int> open_{0};
  std::atomic<int> count_{0};
  std::atomic<int> done_{0};
  std::mutex mutex_;
  std::map<std::string, Outcome> outcomes_;  // `mutex_` guards this field and the following ones.
  double longest_pause_ = 0;
  Clock::time_point last_ = Clock::now();
};

TEST_F(InodesTest, NothingIsLostOrDoneTwiceWhenPrimariesAreKilled) {
  const char* kills = std::getenv("KILLS");
  const int count = kills == nullptr ? 4 : std::atoi(kills);
  int primary = AwaitPrimary(0);
  Client first({clients_[0]}, {});
  Client second({clients_[1], clients_[2]}, {});
  Creator creators[] = {{first, 1}, {second, 2}};
  std::vector<double> pauses;
  for (int i = 0; i < count; ++i) {
    for (Creator& creator : creators) EXPECT_TRUE(creator.AwaitCreations(kills == nullptr ? 500 : 4000));
    for (Creator& creator : creators) creator.TakeLongestPause();
    const uint64_t term = term_;
    processes_[primary]->Signal(SIGKILL);
    processes_[primary]->Wait();
    const int killed = primary;
    Start(killed);
    primary = AwaitPrimary(term);
    for (Creator& creator : creators) EXPECT_TRUE(creator.AwaitCreations(100)) << "no progress after kill " << i;
    for (Creator& creator : creators) pauses.push_back(creator.TakeLongestPause());
  }
  for (Creator& creator : creators) creator.Stop();
  std::sort(pauses.begin(), pauses.end());
  std::cout << count << " kills; clients waited " << pauses[pauses.size() / 2] << " s, one in ten "
            << pauses[pauses.size() * 9 / 10] << " s, at most " << pauses.back() << " s" << std::endl;

  const Answer list = first.Read("/");
  ASSERT_TRUE(list.ok()) << list.why;
  std::map<std::string, int> there;
  std::istringstream names(list.reply);
  for (std::string name; std::getline(names, name);) ++there[name];
  size_t done = 0;
  for (const Creator& creator : creators) {
    for (const auto& [name, outcome] : creator.outcomes()) {
      if (outcome == Outcome::kOk) {
        ++done;
        EXPECT_EQ(there[name], 1) << name << " was acknowledged";
      }
      if (outcome == Outcome::kRefused) {
        EXPECT_EQ(there[name], 0) << name << " was refused";
      }
    }
  }
  std::cout << done << " files" << std::endl;
  EXPECT_GT(done, 100u);
}

}  // namespace
}  // namespace lockstep::tests
