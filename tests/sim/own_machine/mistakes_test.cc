// Tests that the manual's example state machines pass simulation, and that the simulator finds each typical mistake in
// them within 200 seeds.
#include <cstdlib>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/sim/own_machine/manual.h"

namespace {

using lockstep::Command;
using lockstep::SnapshotSource;
using lockstep::runtime::ReadToEnd;
using lockstep::runtime::TextSource;
using lockstep::sim::Fuzz;
using lockstep::sim::Passes;
using ::testing::AllOf;
using ::testing::AnyOf;
using ::testing::HasSubstr;

std::string FailureOf(const auto& application, uint64_t start_seed = 1) {
  return Fuzz(application, {.start_seed = start_seed, .seeds = 200, .output = testing::TempDir() + "/mistakes"})
      .failure;
}

template <typename Machine>
class TicketsOn final : public TicketApplication {
  std::unique_ptr<lockstep::StateMachine> MakeMachine() override { return std::make_unique<Machine>(); }
};

auto FindsAnotherReply() {
  return AnyOf(HasSubstr("ModelAgreesProp"), HasSubstr("RepliesAgreeProp"), HasSubstr("StatesAgreeProp"));
}

TEST(MistakesTest, TheManualsMachineInMemoryPasses) { EXPECT_THAT(Fuzz(TicketApplication(), {.seeds = 40}), Passes()); }

TEST(MistakesTest, TheManualsMachineOnDiskPasses) { EXPECT_THAT(Fuzz(DiskIdApplication(), {.seeds = 12}), Passes()); }

// ---- Snapshots -----------------------------------------------------------------------------------------

class ReadsOnce final : public TicketMachine {
  absl::Status Restore(SnapshotSource& source) override {
    const absl::StatusOr<std::string> text = source.Read(1 << 20);
    if (!text.ok()) return text.status();
    TextSource all(*text);
    return TicketMachine::Restore(all);
  }
};

TEST(MistakesTest, ARestoreThatCallsReadOnlyOnce) {
  EXPECT_THAT(FailureOf(TicketsOn<ReadsOnce>()),
              AllOf(AnyOf(HasSubstr("restored from a snapshot"), HasSubstr("the restored state")),
                    HasSubstr("first differ at offset "), HasSubstr("here:  '"), HasSubstr("there: '")));
}

class IgnoresReadErrors final : public TicketMachine {
  absl::Status Restore(SnapshotSource& source) override {
    TextSource all(ReadToEnd(source).value_or(""));
    return TicketMachine::Restore(all);
  }
};

TEST(MistakesTest, ARestoreThatIgnoresAnError) {
  EXPECT_THAT(FailureOf(TicketsOn<IgnoresReadErrors>()), HasSubstr("RestoreReportsErrorsProp"));
}

// FunctionSource is a snapshot source that gets its bytes from the function `read`.
class FunctionSource final : public SnapshotSource {
 public:
  explicit FunctionSource(std::function<std::string(size_t)> read) : read_(std::move(read)) {}
  absl::StatusOr<std::string> Read(size_t bytes_wanted) override { return read_(bytes_wanted); }

 private:
  const std::function<std::string(size_t)> read_;
};

class FreezesLazily final : public TicketMachine {
  std::unique_ptr<SnapshotSource> Freeze() override {
    return std::make_unique<FunctionSource>([this, is_read = false](size_t) mutable {
      return std::exchange(is_read, true) ? "" : *ReadToEnd(*TicketMachine::Freeze());
    });
  }
};

TEST(MistakesTest, ASourceThatReadsTheLiveState) {
  EXPECT_THAT(FailureOf(TicketsOn<FreezesLazily>()), HasSubstr("FrozenStateProp"));
}

class YieldsOnePiece final : public TicketMachine {
  std::unique_ptr<SnapshotSource> Freeze() override {
    return std::make_unique<FunctionSource>([text = *ReadToEnd(*TicketMachine::Freeze())](size_t bytes_wanted) mutable {
      return std::exchange(text, "").substr(0, bytes_wanted);
    });
  }
};

TEST(MistakesTest, ASourceThatExpectsOneLargeRead) {
  EXPECT_THAT(FailureOf(TicketsOn<YieldsOnePiece>()), HasSubstr("FrozenStateProp"));
}

class NeverEnds final : public TicketMachine {
  std::unique_ptr<SnapshotSource> Freeze() override {
    return std::make_unique<FunctionSource>([](size_t) { return "the state"; });
  }
};

TEST(MistakesTest, ASourceThatNeverEnds) {
  EXPECT_THAT(FailureOf(TicketsOn<NeverEnds>()), HasSubstr("SnapshotEndsProp"));
}

// ---- Batches and arguments -----------------------------------------------------------------------------

class HasRoomForSixteen final : public TicketMachine {
  void Apply(std::span<const Command> commands, std::vector<std::string>& replies) override {
    const size_t replied = replies.size() + commands.size();
    TicketMachine::Apply(commands.first(std::min<size_t>(commands.size(), 16)), replies);
    replies.resize(replied, "busy");
  }
};

TEST(MistakesTest, ALimitOnTheSizeOfABatch) {
  EXPECT_THAT(FailureOf(TicketsOn<HasRoomForSixteen>()), AllOf(HasSubstr("RepliesAgreeProp"), HasSubstr("'busy'")));
}

class ClearsReplies final : public TicketMachine {
  void Apply(std::span<const Command> commands, std::vector<std::string>& replies) override {
    replies.clear();
    TicketMachine::Apply(commands, replies);
  }
};

TEST(MistakesTest, RepliesThatAreCleared) {
  EXPECT_THAT(FailureOf(TicketsOn<ClearsReplies>()), HasSubstr("OneReplyEachProp"));
}

class ExpectsAZeroByte final : public TicketMachine {
  void Apply(std::span<const Command> commands, std::vector<std::string>& replies) override {
    for (Command command : commands) {
      const bool closes = command.bytes != "open";
      const std::string bytes = closes ? "close " + std::to_string(std::atol(command.bytes.data() + 6)) : "open";
      command.bytes = bytes;
      TicketMachine::Apply({&command, 1}, replies);
    }
  }
};

TEST(MistakesTest, ACommandThatIsReadAsACString) {
  EXPECT_THAT(FailureOf(TicketsOn<ExpectsAZeroByte>()), FindsAnotherReply());
}

// Each command takes two calls of ApplySome. If `kLeaks` is true, queries can see the effect of the first call.
template <bool kLeaks>
class Sliced final : public TicketMachine {
  size_t ApplySome(std::span<const Command> commands, std::vector<std::string>& replies) override {
    has_begun_ = !has_begun_;
    if (has_begun_) return 0;
    Apply(commands.first(1), replies);
    return 1;
  }
  absl::StatusOr<std::string> Lookup(std::string_view query) override {
    return kLeaks && has_begun_ ? "half done" : TicketMachine::Lookup(query);
  }
  bool has_begun_ = false;
};

TEST(MistakesTest, AHalfAppliedCommandThatIsVisible) {
  EXPECT_THAT(Fuzz(TicketsOn<Sliced<false>>(), {.seeds = 10}), Passes());
  EXPECT_THAT(FailureOf(TicketsOn<Sliced<true>>()), HasSubstr("PartialApplyHiddenProp"));
}

// ---- State machines that keep their state on disk ------------------------------------------------------

// This state machine keeps the last id in a field and writes it to a disk table. It loads the id from snapshots, but
// forgets to load it from the table at startup.
class ForgetsToReload final : public lockstep::StateMachine {
 public:
  absl::Status Open(lockstep::runtime::DiskTablesOptions options) {
    options.tables = {{.name = "counters"}};
    options.load = [this](SnapshotSource& source) {
      const absl::StatusOr<std::string> text = ReadToEnd(source);
      if (!text.ok()) return text.status();
      last_id_ = std::stol(*text);
      tables_->Put(0, "last id", *text);
      return absl::OkStatus();
    };
    auto tables = lockstep::runtime::DiskTables::Make(options);
    if (!tables.ok()) return tables.status();
    tables_ = *std::move(tables);
    return absl::OkStatus();
  }
  void Apply(std::span<const Command> commands, std::vector<std::string>& replies) override {
    for (size_t i = 0; i < commands.size(); ++i) {
      replies.push_back(std::to_string(++last_id_));
      tables_->Put(0, "last id", replies.back());
    }
  }
  absl::StatusOr<std::string> Lookup(std::string_view) override { return std::to_string(last_id_); }
  std::unique_ptr<SnapshotSource> Freeze() override { return std::make_unique<TextSource>(std::to_string(last_id_)); }
  absl::Status Restore(SnapshotSource& source) override { return tables_->Load(source); }
  lockstep::runtime::DurableMachine* durable() override { return tables_.get(); }

 private:
  long last_id_ = 0;
  std::unique_ptr<lockstep::runtime::DiskTables> tables_;
};

class ForgetfulApplication : public DiskIdApplication {
  absl::StatusOr<std::unique_ptr<lockstep::StateMachine>> MakeDurableMachine(
      const lockstep::sim::ServerDisk& disk) override {
    auto machine = std::make_unique<ForgetsToReload>();
    if (absl::Status status = machine->Open(lockstep::sim::SimulatedTablesOptions(disk)); !status.ok()) return status;
    return machine;
  }
};

TEST(MistakesTest, ACounterThatIsNotReloadedFromDiskTables) {
  // The seed decides whether the restarted state machine first gives a wrong reply, or is first compared with another
  // node or with its own state on disk. A comparison must show where the states differ.
  std::string failure = FailureOf(ForgetfulApplication());
  for (uint64_t seed = 2; seed <= 20 && failure.find("RepliesAgreeProp") != std::string::npos; ++seed) {
    failure = FailureOf(ForgetfulApplication(), seed);
  }
  EXPECT_THAT(failure, AllOf(AnyOf(HasSubstr("StatesAgreeProp"), HasSubstr("DiskMatchesState")),
                             HasSubstr("first differ at offset ")));
}

class OpensARealDirectory final : public DiskIdApplication {
  std::unique_ptr<lockstep::StateMachine> MakeMachine() override {
    std::string directory = testing::TempDir() + "/tables-XXXXXX";
    auto machine = std::make_unique<DiskIdMachine>();
    EXPECT_TRUE(machine->Open({.folder = mkdtemp(directory.data())}).ok());
    return machine;
  }
};

TEST(MistakesTest, ADurableMachineFromMakeMachineIsRefused) {
  EXPECT_THAT(FailureOf(OpensARealDirectory()), HasSubstr("open it in MakeDurableMachine"));
}

}  // namespace
