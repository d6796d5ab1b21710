#include "tests/raft/proof/session_steps.h"

#include <algorithm>
#include <memory>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "runtime/machine/sessions.h"
#include "runtime/snapshot_source.h"
#include "sim/choices.h"

namespace lockstep::proof {
namespace {

constexpr int kBatchesPerLog = 60;
constexpr int64_t kTtlMillisMax = int64_t{1} << 40;

// Each reply is a hash of all calls so far, as in spec/proof/checker/session_log.ml.
class HashMachine final : public runtime::StateMachine {
 public:
  void Apply(std::span<const runtime::Command> commands, std::vector<std::string>& replies) override {
    for (const runtime::Command& command : commands) {
      const uint64_t value = std::stoull(std::string(command.bytes));
      hash_ = (hash_ * 31 + command.index * 7 + command.log_millis * 3 + value) % 1'000'000'007;
      replies.push_back(absl::StrCat(hash_));
    }
  }
  absl::StatusOr<std::string> Lookup(std::string_view /*query*/) override { return ""; }
  std::unique_ptr<runtime::SnapshotSource> Freeze() override {
    return std::make_unique<runtime::TextSource>(absl::StrCat(hash_));
  }
  absl::Status Restore(runtime::SnapshotSource& source) override {
    const absl::StatusOr<std::string> text = source.Read(64);
    if (text.ok()) hash_ = std::stoull(*text);
    return text.status();
  }

 private:
  uint64_t hash_ = 0;
};

struct Replica {
  HashMachine inner;
  runtime::SessionMachine machine{inner};
};

class RandomLog {
 public:
  explicit RandomLog(uint64_t seed) : choices_(sim::Choices::Seeded(seed)), is_crowded_(seed % 50 == 0) {}

  std::string Run() {
    // A crowded log begins with idle sessions that never expire. The checker is told only how much room they leave.
    const size_t room = is_crowded_ ? 2 : runtime::kSessionsMax;
    Apply(std::vector(runtime::kSessionsMax - room, runtime::EncodeRegisterSession(0, kTtlMillisMax)));
    std::string text = absl::StrCat("L ", room, " ", runtime::kOpenCommandsMax, " ", kTtlMillisMax, "\n");
    for (int batch = 0; batch < kBatchesPerLog; ++batch) {
      std::vector<std::string> commands(1 + choices_.Below(8));
      std::vector<std::string> lines(commands.size());
      for (size_t at = 0; at < commands.size(); ++at) commands[at] = Draw(next_index_ + at, lines[at]);
      const std::vector<std::string> replies = Apply(commands);
      for (size_t at = 0; at < commands.size(); ++at) {
        const std::string& reply = replies.at(at);
        absl::StrAppend(&text, lines[at], " ", int{reply.at(0)}, " 0", reply.substr(1), "\n");
      }
      next_index_ += choices_.Below(2);
      if (choices_.Below(is_crowded_ ? 30 : 5) != 0) continue;
      auto restored = std::make_unique<Replica>();
      LOCKSTEP_CHECK(restored->machine.Restore(*replica_->machine.Freeze()).ok());
      replica_ = std::move(restored);
    }
    return text;
  }

 private:
  std::vector<std::string> Apply(const std::vector<std::string>& batch) {
    std::vector<runtime::Command> commands;
    commands.reserve(batch.size());
    for (const std::string& bytes : batch) commands.push_back({next_index_++, 1, bytes});
    std::vector<std::string> replies;
    replica_->machine.Apply(commands, replies);
    return replies;
  }

  // Returns a random command for `index`, and describes it in `line`.
  std::string Draw(Index index, std::string& line) {
    if (choices_.Below(3) == 0) millis_ = std::max<int64_t>(0, millis_ + choices_.Between(-2, 5));
    const runtime::SessionId session = sessions_.rbegin()[choices_.Below(std::min<size_t>(sessions_.size(), 3))];
    const std::string value = absl::StrCat(choices_.Below(100));
    const auto describe = [&](const char* tag, const auto&... fields) {
      line = absl::StrCat(tag, " ", index, " ", millis_);
      (absl::StrAppend(&line, " ", fields), ...);
    };
    const uint32_t kind = choices_.Below(32);
    if (kind == 0) {
      describe("x");
      return runtime::EncodeEndSession(millis_, session).substr(0, 12);
    }
    if (kind == 1) {
      describe("e", session);
      return runtime::EncodeEndSession(millis_, session);
    }
    if (kind < 4) {
      describe("p", value);
      return runtime::EncodePlainCommand(millis_, value);
    }
    if (kind < 7) {
      const int64_t ttl = choices_.Between(0, 20);
      sessions_.push_back(index);
      describe("r", ttl);
      return runtime::EncodeRegisterSession(millis_, ttl);
    }
    const uint64_t base = choices_.Below(8) == 0 ? runtime::kOpenCommandsMax : 0;
    const uint64_t sequence = base + choices_.Below(6);
    const uint64_t first_open = choices_.Below(3) == 0 ? choices_.Below(6) : 1;
    describe("n", session, sequence, first_open, value);
    return runtime::EncodeSessionCommand(millis_, session, sequence, first_open, value);
  }

  sim::Choices choices_;
  const bool is_crowded_;
  std::unique_ptr<Replica> replica_ = std::make_unique<Replica>();
  std::vector<runtime::SessionId> sessions_ = {0};
  Index next_index_ = 1;
  int64_t millis_ = 0;
};

}  // namespace

std::string SessionSteps(uint64_t seed) {
  return absl::StrCat("\nM sessions seed ", seed, "\n", RandomLog(seed).Run(), ".\n");
}

}  // namespace lockstep::proof
