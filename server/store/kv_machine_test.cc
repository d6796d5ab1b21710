#include "server/store/kv_machine.h"

#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "gtest/gtest.h"
#include "kvsm/api/kv.pb.h"
#include "kvsm/command.h"
#include "kvsm/testing/engines.h"

namespace lockstep::server {
namespace {

using kvsm::DiskDatabase;

void Put(KvMachine& machine, const std::string& key) {
  etcdserverpb::PutRequest put;
  put.set_key(key);
  const std::string bytes = EncodeCommand(kvsm::CommandKind::kPut, 0, put.SerializeAsString());
  const std::vector<runtime::Command> commands = {{.index = 1, .term = 1, .bytes = bytes}};
  std::vector<std::string> replies;
  machine.Apply(commands, replies);
}

class KvMachineTest : public testing::Test {
 protected:
  KvMachineTest() {
    KvMachine other;
    Put(other, "a");
    Put(other, "b");
    source_ = other.Freeze();
  }

  std::unique_ptr<runtime::SnapshotSource> source_;
  KvMachine machine_;
};

TEST_F(KvMachineTest, OnRestoredActivatesTheRestoredStateAndNotifies) {
  int notifications = 0;
  machine_.SetApplied([&notifications] { ++notifications; });
  ASSERT_TRUE(machine_.Restore(*source_).ok());
  EXPECT_EQ(machine_.state()->key_count(), 0) << "whoever reads the state reads on until the host's thread says so";
  EXPECT_EQ(notifications, 0);
  machine_.OnRestored();
  EXPECT_EQ(machine_.state()->key_count(), 2);
  EXPECT_EQ(machine_.restores(), 1u);
  EXPECT_EQ(notifications, 1);
}

TEST_F(KvMachineTest, AWrapperNeedNotForwardOnRestored) {
  ASSERT_TRUE(machine_.Restore(*source_).ok());
  Put(machine_, "c");
  EXPECT_EQ(machine_.state()->key_count(), 3);
}

class PersistentKvMachineTest : public testing::Test {
 protected:
  // Reopens the files, as a restarted process would.
  void Start() {
    machine = nullptr;
    auto opened = DiskDatabase::Open(kvsm::DiskOptionsOfTests(memory_));
    ASSERT_TRUE(opened.ok()) << opened.status();
    machine = std::make_unique<KvMachine>(*std::move(opened));
    ASSERT_NE(machine->durable(), nullptr);
    notes.clear();
    const auto found = machine->durable()->Open(notes);
    ASSERT_TRUE(found.ok()) << found.status();
    position = *found;
  }

  std::unique_ptr<KvMachine> machine;
  std::vector<runtime::Note> notes;
  LogPosition position;

  std::shared_ptr<rocksdb::Env> memory_ = kvsm::MakeFilesInMemory();
};

TEST_F(PersistentKvMachineTest, ARestartResumesFromTheLastCommit) {
  Start();
  EXPECT_EQ(position, LogPosition());
  Put(*machine, "a");
  Put(*machine, "b");
  EXPECT_TRUE(machine->durable()->Commit({3, 7}, std::vector<runtime::Note>{{"x", "1"}, {"w", "2"}, {"y", "3"}}).ok());
  EXPECT_TRUE(machine->durable()->Commit({3, 8}, std::vector<runtime::Note>{{"x", ""}}).ok());
  Start();
  EXPECT_EQ(position, (LogPosition{3, 8}));
  EXPECT_EQ(notes, (std::vector<runtime::Note>{{"w", "2"}, {"y", "3"}}));
  EXPECT_EQ(machine->state()->key_count(), 2);
  EXPECT_EQ(machine->state()->revision(), 3);
}

TEST_F(PersistentKvMachineTest, ARestoreReplacesTheStateAndItsMetadata) {
  KvMachine other;
  for (const char* const key : {"a", "b", "c"}) Put(other, key);
  Start();
  Put(*machine, "old");
  EXPECT_TRUE(machine->durable()->Commit({1, 2}, std::vector<runtime::Note>{{"x", "1"}}).ok());
  EXPECT_TRUE(machine->durable()->Restore({2, 9}, std::vector<runtime::Note>{{"y", "2"}}, *other.Freeze()).ok());
  EXPECT_EQ(machine->state()->key_count(), 1) << "whoever reads the state reads on until the host's thread says so";
  machine->OnRestored();
  EXPECT_EQ(machine->state()->key_count(), 3);
  Put(*machine, "d");
  EXPECT_TRUE(machine->durable()->Commit({2, 10}, {}).ok());
  while (machine->Collect()) {
  }
  Start();
  EXPECT_EQ(position, (LogPosition{2, 10}));
  EXPECT_EQ(notes, (std::vector<runtime::Note>{{"y", "2"}}));
  EXPECT_EQ(machine->state()->key_count(), 4);
}

TEST_F(PersistentKvMachineTest, ALoginWritesOneRowAndTokensSurviveEveryClusterVersion) {
  Index index = 0;
  const auto apply = [&](kvsm::CommandKind kind, const google::protobuf::MessageLite& request) {
    std::string body = request.SerializeAsString();
    kvsm::AddAsker(kvsm::Asker::Member(), kind, body);
    std::string reply;
    machine->state()->Apply(EncodeCommand(kind, 0, body), reply);
    EXPECT_EQ(kvsm::DecodeReply(reply)->error, kvsm::Error::kNone);
    EXPECT_TRUE(machine->durable()->Commit({++index, 1}, {}).ok());
  };
  const auto log_in = [&](const std::string& hash) {
    kvsm::proto::ChangeAuth change;
    change.mutable_add_token()->set_hash(hash);
    change.mutable_add_token()->set_user("root");
    change.mutable_add_token()->set_since(1000);
    apply(kvsm::CommandKind::kChangeAuth, change);
  };
  const auto set_version = [&](uint32_t version) {
    kvsm::proto::SetClusterVersion request;
    request.set_version(version);
    apply(kvsm::CommandKind::kSetClusterVersion, request);
  };
  const auto rows = [this](std::string_view prefix) {
    std::vector<std::string> values;
    machine->state()->ScanRows(prefix, [&](std::string_view, std::string_view value) { values.emplace_back(value); });
    return values;
  };
  const auto tokens_after_restart = [this] {
    Start();
    return machine->state()->auth().tokens().size();
  };
  Start();
  std::vector<kvsm::proto::ChangeAuth> changes(4);
  changes[0].mutable_add_user()->set_name("root");
  changes[1].mutable_grant_role()->set_user("root");
  changes[1].mutable_grant_role()->set_role("root");
  changes[2].mutable_enable();
  changes[3].mutable_change_password()->set_name("root");
  for (int i = 0; i < 3; ++i) apply(kvsm::CommandKind::kChangeAuth, changes[i]);
  log_in("a");
  EXPECT_EQ(tokens_after_restart(), 1u);
  EXPECT_EQ(rows("T").size(), 0u) << "older releases look for tokens in the cluster row";

  set_version(3);
  const std::vector<std::string> cluster_row = rows("C");
  log_in("b");
  EXPECT_EQ(rows("C"), cluster_row);
  EXPECT_EQ(tokens_after_restart(), 2u);

  set_version(2);
  EXPECT_EQ(rows("T").size(), 0u);
  EXPECT_EQ(tokens_after_restart(), 2u);

  set_version(3);
  apply(kvsm::CommandKind::kChangeAuth, changes[3]);
  EXPECT_EQ(tokens_after_restart(), 0u);
}

TEST_F(PersistentKvMachineTest, WhatIsFrozenIsReadElsewhereWhileCommandsAreApplied) {
  Start();
  for (int i = 0; i < 300; ++i) Put(*machine, "a" + std::to_string(i));
  const std::unique_ptr<runtime::SnapshotSource> frozen = machine->Freeze();
  std::thread reader([&frozen] {
    KvMachine other;
    EXPECT_TRUE(other.Restore(*frozen).ok());
    other.OnRestored();
    EXPECT_EQ(other.state()->key_count(), 300);
  });
  for (int i = 0; i < 300; ++i) Put(*machine, "b" + std::to_string(i));
  reader.join();
  EXPECT_EQ(machine->state()->key_count(), 600);
}

TEST_F(PersistentKvMachineTest, AnotherMembersCheckpointReplacesTheState) {
  Start();
  for (const char* const key : {"a", "b", "c"}) Put(*machine, key);
  EXPECT_TRUE(machine->durable()->Commit({4, 7}, {}).ok());
  const auto copied = machine->durable()->Copy()();
  ASSERT_TRUE(copied.ok()) << copied.status();
  EXPECT_EQ(copied->last, (LogPosition{4, 7}));
  Put(*machine, "d");
  EXPECT_TRUE(machine->durable()->Commit({5, 7}, {}).ok());

  memory_ = kvsm::MakeFilesInMemory();
  Start();
  Put(*machine, "old");
  EXPECT_TRUE(machine->durable()->Commit({1, 1}, {}).ok());
  const absl::Status restored = machine->durable()->RestoreFiles({4, 7}, *copied->files, notes);
  ASSERT_TRUE(restored.ok()) << restored;
  EXPECT_EQ(machine->state()->key_count(), 1) << "whoever reads the state reads on until the host's thread says so";
  machine->OnRestored();
  EXPECT_EQ(machine->state()->key_count(), 3);
  Put(*machine, "e");
  EXPECT_TRUE(machine->durable()->Commit({5, 7}, {}).ok());
  while (machine->Collect()) {
  }
  for (int i = 0; i < 2; ++i) EXPECT_TRUE(machine->durable()->Sync()().ok());
  Start();
  EXPECT_EQ(position, (LogPosition{5, 7}));
  EXPECT_EQ(machine->state()->key_count(), 4);
}

}  // namespace
}  // namespace lockstep::server
