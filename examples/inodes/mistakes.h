// This file has ten variants of the inode state machine, each with one typical mistake.
#ifndef LOCKSTEP_EXAMPLES_INODES_MISTAKES_H_
#define LOCKSTEP_EXAMPLES_INODES_MISTAKES_H_

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <unordered_set>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "examples/inodes/inode_application.h"

namespace inodes {

// Mistaken forwards every call to the correct inode state machine. Each subclass overrides part of it to add one bug.
class Mistaken : public lockstep::StateMachine {
 public:
  void Apply(std::span<const lockstep::Command> commands, std::vector<std::string>& replies) override {
    inodes_.Apply(commands, replies);
  }
  absl::StatusOr<std::string> Lookup(std::string_view path) override { return inodes_.Lookup(path); }
  std::unique_ptr<lockstep::SnapshotSource> Freeze() override { return inodes_.Freeze(); }
  absl::Status Restore(lockstep::SnapshotSource& source) override { return inodes_.Restore(source); }

 protected:
  std::string Save() { return *lockstep::ReadToEnd(*inodes_.Freeze()); }
  std::string Do(std::string_view command) {
    std::vector<std::string> replies;
    inodes_.Apply(std::vector<lockstep::Command>{{.bytes = command}}, replies);
    return replies[0];
  }

  InodeMachine inodes_;
};

template <typename Machine>
class With : public InodeApplication {
 public:
  std::unique_ptr<lockstep::StateMachine> MakeMachine() override { return std::make_unique<Machine>(); }
};

// This state machine's snapshot stores the largest id in use instead of the last allocated id.
class ForgetsAField final : public Mistaken {
  std::unique_ptr<lockstep::SnapshotSource> Freeze() override {
    std::vector<std::string> lines = absl::StrSplit(Save(), '\n');
    uint64_t last = kRoot;
    for (size_t i = 1; i < lines.size(); ++i) {
      const std::vector<std::string> fields = absl::StrSplit(lines[i], ' ');
      uint64_t id = 0;
      if (fields.size() > 1 && absl::SimpleAtoi(fields[1], &id)) last = std::max(last, id);
    }
    lines[0] = std::to_string(last);
    return std::make_unique<lockstep::TextSource>(absl::StrJoin(lines, "\n"));
  }
};

// This state machine writes its snapshot in the order of a hash table, which depends on the table's history.
class WritesInHashOrder final : public Mistaken {
  void Apply(std::span<const lockstep::Command> commands, std::vector<std::string>& replies) override {
    Mistaken::Apply(commands, replies);
    Follow();
  }
  std::unique_ptr<lockstep::SnapshotSource> Freeze() override {
    const std::string saved = Save();
    return std::make_unique<lockstep::TextSource>(saved.substr(0, saved.find('\n') + 1) + absl::StrJoin(lines_, ""));
  }
  absl::Status Restore(lockstep::SnapshotSource& source) override {
    const absl::Status status = Mistaken::Restore(source);
    Follow();
    return status;
  }
  void Follow() {
    const std::string saved = Save();
    const std::vector<std::string> all = absl::StrSplit(saved.substr(saved.find('\n') + 1), '\n', absl::SkipEmpty());
    std::unordered_set<std::string> now;
    for (const std::string& line : all) now.insert(line + "\n");
    std::erase_if(lines_, [&now](const std::string& line) { return !now.contains(line); });
    for (const std::string& line : all) lines_.insert(line + "\n");
  }
  std::unordered_set<std::string> lines_;
};

// This state machine is nondeterministic: it refuses a deletion whenever the clock's microsecond count is odd.
class ReadsTheClock final : public Mistaken {
  void Apply(std::span<const lockstep::Command> commands, std::vector<std::string>& replies) override {
    for (const lockstep::Command& command : commands) {
      const auto now = std::chrono::steady_clock::now().time_since_epoch();
      const bool is_odd = std::chrono::duration_cast<std::chrono::microseconds>(now).count() % 2 != 0;
      replies.push_back(command.bytes.starts_with("delete") && is_odd ? "try later" : Do(command.bytes));
    }
  }
};

// This state machine renames by deleting and creating, so the source is lost if the second step fails.
class RenamesInTwoSteps final : public Mistaken {
  void Apply(std::span<const lockstep::Command> commands, std::vector<std::string>& replies) override {
    for (const lockstep::Command& command : commands) {
      const size_t line = command.bytes.find('\n');
      if (line == std::string_view::npos) {
        replies.push_back(Do(command.bytes));
        continue;
      }
      const std::string from(command.bytes.substr(7, line - 7)), to(command.bytes.substr(line + 1));
      const std::string first = Do("rename " + from + "\n/moving");
      replies.push_back(first.empty() ? Do("rename /moving\n" + to) : first);
    }
  }
};

// This state machine caches query results until the next command, even when a snapshot replaces the state.
class AnswersFromBeforeTheSnapshot final : public Mistaken {
  void Apply(std::span<const lockstep::Command> commands, std::vector<std::string>& replies) override {
    known_.clear();
    Mistaken::Apply(commands, replies);
  }
  absl::StatusOr<std::string> Lookup(std::string_view path) override {
    const auto [at, is_new] = known_.try_emplace(std::string(path), "");
    if (is_new) at->second = Mistaken::Lookup(path);
    return at->second;
  }
  std::map<std::string, absl::StatusOr<std::string>> known_;
};

// This state machine's snapshots include commands that were applied after Freeze.
class FreezesNothing final : public Mistaken {
  class Live final : public lockstep::SnapshotSource {
   public:
    explicit Live(FreezesNothing& machine) : machine_(machine) {}
    absl::StatusOr<std::string> Read(size_t) override { return std::exchange(done_, true) ? "" : machine_.Save(); }

   private:
    FreezesNothing& machine_;
    bool done_ = false;
  };
  std::unique_ptr<lockstep::SnapshotSource> Freeze() override { return std::make_unique<Live>(*this); }
};

// This state machine adds a snapshot's inodes to its old state instead of replacing it.
class KeepsTheOldState final : public Mistaken {
  void Apply(std::span<const lockstep::Command> commands, std::vector<std::string>& replies) override {
    count_ += commands.size();
    Mistaken::Apply(commands, replies);
  }
  std::unique_ptr<lockstep::SnapshotSource> Freeze() override {
    return std::make_unique<lockstep::TextSource>(std::to_string(count_) + "\n" + Save());
  }
  absl::Status Restore(lockstep::SnapshotSource& source) override {
    const absl::StatusOr<std::string> read = lockstep::ReadToEnd(source);
    if (!read.ok()) return read.status();
    const std::string& bytes = *read;
    uint64_t count = 0;
    if (!absl::SimpleAtoi(bytes.substr(0, bytes.find('\n')), &count)) return absl::DataLossError("no count");
    count_ += count;
    lockstep::TextSource inodes(bytes.substr(bytes.find('\n') + 1));
    return Mistaken::Restore(inodes);
  }
  uint64_t count_ = 0;
};

class MakesWhatIsAskedFor final : public Mistaken {
  absl::StatusOr<std::string> Lookup(std::string_view path) override {
    Do("mkdir " + std::string(path));
    return Mistaken::Lookup(path);
  }
};

class TurnsRepliesRound final : public Mistaken {
  void Apply(std::span<const lockstep::Command> commands, std::vector<std::string>& replies) override {
    std::vector<std::string> batch;
    Mistaken::Apply(commands, batch);
    replies.insert(replies.end(), batch.rbegin(), batch.rend());
  }
};

class Throws final : public Mistaken {
  void Apply(std::span<const lockstep::Command> commands, std::vector<std::string>& replies) override {
    Mistaken::Apply(commands, replies);
    if (replies.back().ends_with("not empty")) throw std::out_of_range("no such inode");
  }
};

}  // namespace inodes

#endif  // LOCKSTEP_EXAMPLES_INODES_MISTAKES_H_
