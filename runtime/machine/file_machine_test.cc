#include "runtime/machine/file_machine.h"

#include <gtest/gtest.h>

#include <optional>

#include "runtime/machine/map_machine.h"
#include "runtime/machine/sessions.h"
#include "runtime/memory/memory_clock.h"
#include "runtime/memory/memory_files.h"
#include "runtime/snapshot_source.h"

namespace lockstep::runtime {
namespace {

class FileMachineTest : public testing::Test {
 protected:
  // Process models one run of a program that opens the state on disk.
  struct Process {
    Process(MemoryDisk& disk, MemoryClock& clock) : files(disk, clock, faults), on_disk(files, "state", map) {
      const auto found = sessions.durable()->Open(notes);
      EXPECT_TRUE(found.ok()) << found.status();
      last = *found;
    }
    std::string Apply(Index index, const std::string& command) {
      std::vector<std::string> replies;
      sessions.Apply(std::vector<Command>{{index, 1, command}}, replies);
      return DecodeSessionReply(replies[0]).value_or("refused");
    }
    absl::Status Commit(Index index) { return sessions.durable()->Commit({index, 1}, {}); }
    absl::Status Sync() { return sessions.durable()->Sync()(); }
    std::string Read(const std::string& key) { return sessions.Lookup(key).value_or("none"); }

    DiskFaults faults;
    MemoryFiles files;
    MapMachine map;
    FileMachine on_disk;
    SessionMachine sessions{on_disk};
    std::vector<Note> notes;
    LogPosition last;
  };
  Process& Begin() { return process.emplace(disk, clock); }
  // Restarts after a power loss. If `keep` is true, unsynced data survives.
  Process& BeginWithoutPower(bool keep) {
    process.reset();
    disk.Crash([keep] { return keep; });
    return Begin();
  }

  MemoryDisk disk;
  MemoryClock clock;
  std::optional<Process> process;
};

std::string Put(const std::string& command) { return EncodePlainCommand(5, command); }

TEST_F(FileMachineTest, ANewOneHasNoState) {
  EXPECT_EQ(Begin().last, LogPosition());
  EXPECT_EQ(process->Read("a"), "none");
}

TEST_F(FileMachineTest, AStateIsThatAfterItsLastCommit) {
  Begin().Apply(1, Put("a=1"));
  ASSERT_TRUE(process->Commit(1).ok());
  process->Apply(2, Put("a=2"));
  EXPECT_EQ(Begin().last, (LogPosition{1, 1}));
  EXPECT_EQ(process->Read("a"), "1");
}

TEST_F(FileMachineTest, WhatIsSyncedSurvivesALossOfPower) {
  Begin().Apply(1, Put("a=1"));
  ASSERT_TRUE(process->Commit(1).ok());
  ASSERT_TRUE(process->Sync().ok());
  for (Index index = 2; index < 6; ++index) {
    process->Apply(index, Put("a=" + std::to_string(index)));
    ASSERT_TRUE(process->Commit(index).ok());
  }
  BeginWithoutPower(false);
  EXPECT_EQ(process->last, (LogPosition{1, 1}));
  EXPECT_EQ(process->Read("a"), "1");
}

// Each unsynced sector and directory entry may be lost. The recovered state must be complete, and no older than the
// last sync.
TEST_F(FileMachineTest, ATornStateDoesNotCount) {
  for (uint32_t seed = 1; seed < 200; ++seed) {
    disk = MemoryDisk();
    Begin();
    uint32_t draws = seed;
    Index synced = 0;
    for (Index index = 1; index < 8; ++index) {
      process->Apply(index, Put("a=" + std::string(600 * index, static_cast<char>('0' + index))));
      ASSERT_TRUE(process->Commit(index).ok());
      if ((seed >> index) % 4 != 0) continue;
      ASSERT_TRUE(process->Sync().ok());
      synced = index;
    }
    process.reset();
    disk.Crash([&draws] { return (draws = draws * 1103515245 + 12345) >> 16 & 1; });
    Begin();
    const Index found = process->last.index;
    EXPECT_GE(found, synced);
    EXPECT_EQ(process->Read("a"), found == 0 ? "none" : std::string(600 * found, static_cast<char>('0' + found)));
  }
}

TEST_F(FileMachineTest, ARestoredStateReplacesALaterOne) {
  Begin().Apply(1, Put("a=1"));
  const std::string state = *ReadToEnd(*process->sessions.Freeze());
  process->Apply(2, Put("a=2"));
  ASSERT_TRUE(process->Commit(9).ok());
  TextSource source(state);
  ASSERT_TRUE(process->sessions.durable()->Restore({1, 1}, {}, source).ok());
  BeginWithoutPower(false);
  EXPECT_EQ(process->last, (LogPosition{1, 1}));
  EXPECT_EQ(process->Read("a"), "1");
  EXPECT_EQ(*ReadToEnd(*process->sessions.Freeze()), state);
}

// The session's cached reply is stored atomically with the command's effect.
TEST_F(FileMachineTest, CommandRetriedAfterARestartTakesEffectOnce) {
  const SessionId session = std::stoull(Begin().Apply(1, EncodeRegisterSession(5, 1000)));
  const SessionId other = std::stoull(process->Apply(2, EncodeRegisterSession(5, 1000)));
  ASSERT_TRUE(process->Commit(2).ok());
  const std::string swap = EncodeSessionCommand(6, session, 1, 1, "a:=1");
  EXPECT_EQ(process->Apply(3, swap), "");
  process->Apply(4, EncodeEndSession(6, other));
  ASSERT_TRUE(process->Commit(4).ok());
  const std::string state = *ReadToEnd(*process->sessions.Freeze());
  Begin();
  EXPECT_TRUE(process->notes.empty());
  EXPECT_EQ(*ReadToEnd(*process->sessions.Freeze()), state);
  EXPECT_EQ(process->sessions.session_count(), 1u);
  EXPECT_EQ(process->Apply(5, Put("a=2")), "1");
  EXPECT_EQ(process->Apply(6, swap), "");
  EXPECT_EQ(process->Read("a"), "2");
}

}  // namespace
}  // namespace lockstep::runtime
