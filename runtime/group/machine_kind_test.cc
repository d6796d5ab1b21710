// Tests wrapping an existing state machine in a SessionMachine, and unwrapping it.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "runtime/group/testing/group_fixture.h"

namespace lockstep::runtime {
namespace {

using testing::HasSubstr;

class MachineKindTest : public GroupFixture {
 protected:
  // Stops all nodes, and makes node 1's directory look as if an earlier release had written it, with no record of
  // whether the state machine has sessions.
  void ForgetKind() {
    ASSERT_TRUE(ProcessOf(1).files.Remove("machine").ok());
    processes_.clear();
  }
  void ExpectRefusal(const std::string& text) {
    const absl::Status status = TryStart(1);
    EXPECT_EQ(status.code(), absl::StatusCode::kFailedPrecondition) << status;
    EXPECT_THAT(std::string(status.message()), HasSubstr(text));
  }
  void ExpectValueAfterRestart() {
    Bootstrap();
    EXPECT_EQ(Read(1, "k").reply, "v");
  }
  void TakeSnapshot() {
    At(1).TakeSnapshot();
    clock_.Advance(kSecond);
    ASSERT_NE(At(1).status().snapshot.last_included.index, 0);
  }
};

TEST_F(MachineKindTest, AWrappedMachineAppliesRawCommands) {
  setup_.has_sessions = true;
  Bootstrap();
  EXPECT_EQ(Propose(1, "k=1").status, absl::OkStatus());
  EXPECT_EQ(Propose(1, "k=2").reply, "1");
  // These commands happen to have the form of session commands: an opcode and a 64-bit number.
  for (const char opcode : {'\1', '\2', '\3', '\4', '\5'}) {
    const std::string command = opcode + std::string(40, '\0');
    const Answer answer = Propose(1, command);
    EXPECT_EQ(answer.reply, "?");
    EXPECT_EQ(ProcessOf(1).own.applied[answer.index].bytes, command);
  }
}

TEST_F(MachineKindTest, EncodedCommandsArePassedOnAsBefore) {
  setup_.has_sessions = true;
  Bootstrap();
  EXPECT_EQ(Put(1), absl::OkStatus());
  EXPECT_EQ(DecodeSessionReply(Propose(1, EncodePlainCommand(0, "k=2")).reply).value_or("error"), "v");
}

TEST_F(MachineKindTest, TheEncodingCanBeFixed) {
  setup_.has_sessions = true;
  options_.command_encoding = CommandEncoding::kPlain;
  Bootstrap();
  const std::string command = EncodeEndSession(0, 7);
  EXPECT_EQ(ProcessOf(1).own.applied[Propose(1, command).index].bytes, command);
}

TEST_F(MachineKindTest, ClientsCommandsNeedAHeaderButNoMark) {
  setup_.has_sessions = true;
  Bootstrap();
  const auto propose = [this](const std::string& command) {
    return AwaitRequest(
        [&](const AnswerDone& done) { return At(1).encoded_requests().Propose(SharedBytes(command), done); });
  };
  EXPECT_EQ(propose("k=v").status.code(), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(propose(EncodeClusterVersion(9)).status.code(), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(propose('\1' + std::string(8, '\0') + "k=v").status, absl::OkStatus());
  EXPECT_EQ(Read(1, "k").reply, "v");
}

TEST_F(MachineKindTest, AnotherKindIsRefusedAndHarmsNothing) {
  for (const bool has_sessions : {false, true}) {
    processes_.clear();
    disks_.clear();
    setup_.has_sessions = has_sessions;
    Bootstrap();
    ASSERT_EQ(Put(1), absl::OkStatus());
    setup_.has_sessions = !has_sessions;
    ExpectRefusal(has_sessions ? "written with a SessionMachine" : "written without a SessionMachine");
    setup_.has_sessions = has_sessions;
    ExpectValueAfterRestart();
  }
}

TEST_F(MachineKindTest, AClusterWithoutCommandsMayChangeItsKind) {
  Bootstrap();
  processes_.clear();
  setup_.has_sessions = true;
  Bootstrap();
  ASSERT_EQ(Put(1), absl::OkStatus());
  ExpectValueAfterRestart();
}

TEST_F(MachineKindTest, AReleasedPlainLogIsRecognized) {
  Bootstrap();
  ASSERT_EQ(Put(1), absl::OkStatus());
  ForgetKind();
  setup_.has_sessions = true;
  ExpectRefusal("is not a session command");
  setup_.has_sessions = false;
  ExpectValueAfterRestart();
}

TEST_F(MachineKindTest, AReleasedPlainSnapshotIsRecognized) {
  Bootstrap();
  ASSERT_EQ(Put(1), absl::OkStatus());
  TakeSnapshot();
  ForgetKind();
  setup_.has_sessions = true;
  ExpectRefusal("written without a SessionMachine");
}

TEST_F(MachineKindTest, AReleasedStateOnDiskIsRecognizedEitherWay) {
  setup_.is_on_disk = true;
  options_.driver.core.snapshot_trailing_entries = 0;
  for (const bool has_sessions : {false, true}) {
    disks_.clear();
    setup_.has_sessions = has_sessions;
    Bootstrap();
    ASSERT_EQ(Put(1), absl::OkStatus());
    TakeSnapshot();
    ForgetKind();
    setup_.has_sessions = !has_sessions;
    ExpectRefusal("a SessionMachine");
  }
}

TEST_F(MachineKindTest, AReleasedDirectoryWithSessionsOpens) {
  setup_.has_sessions = true;
  Bootstrap();
  ASSERT_EQ(Put(1), absl::OkStatus());
  ForgetKind();
  ExpectValueAfterRestart();
  TakeSnapshot();
  ForgetKind();
  ExpectValueAfterRestart();
}

// Earlier releases could log commands without a session header, which a SessionMachine dropped when applying them. This
// test builds a log with one such command followed by valid session commands. It writes them through a state machine
// without sessions, which logs any bytes unchanged, and then reopens the log with a SessionMachine.
TEST_F(MachineKindTest, AReleasedLogWithAStrayCommandOpensIfItShowsASession) {
  Bootstrap();
  ASSERT_EQ(Propose(1, "stray").status, absl::OkStatus());
  const Index session = Propose(1, EncodeRegisterSession(0, 60'000)).index;
  ASSERT_EQ(Propose(1, EncodeSessionCommand(0, session, 1, 1, "k=v")).status, absl::OkStatus());
  ForgetKind();
  setup_.has_sessions = true;
  Start(1);
  options_.checks_machine_kind = false;
  ExpectValueAfterRestart();
}

TEST_F(MachineKindTest, ANewMemberOfAnotherKindStops) {
  for (const bool has_sessions : {false, true}) {
    processes_.clear();
    disks_.clear();
    setup_.has_sessions = has_sessions;
    Bootstrap();
    setup_.has_sessions = !has_sessions;
    Start(4);
    ASSERT_EQ(Add(1, 4, AddressOf(4)), absl::OkStatus());
    clock_.Advance(2 * kSecond);
    EXPECT_THAT(std::string(ProcessOf(4).stopped.message()), HasSubstr("a SessionMachine, unlike this node"));
    EXPECT_EQ(Put(1), absl::OkStatus());
  }
}

}  // namespace
}  // namespace lockstep::runtime
