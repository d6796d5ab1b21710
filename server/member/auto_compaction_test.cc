#include "server/member/auto_compaction.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "kvsm/api/kv.pb.h"
#include "kvsm/command.h"
#include "runtime/memory/memory_clock.h"

namespace lockstep::server {
namespace {

constexpr int64_t kMinute = 60'000'000;

class AutoCompactionTest : public testing::Test {
 protected:
  void Apply(kvsm::CommandKind kind, const std::string& body) {
    const std::string bytes = kvsm::EncodeCommand(kind, 0, body);
    std::vector<std::string> replies;
    machine_.Apply(std::vector<runtime::Command>{{.index = 1, .term = 1, .bytes = bytes}}, replies);
  }
  // Each put creates one revision, starting at 2.
  void Put(int times) {
    etcdserverpb::PutRequest put;
    put.set_key("key");
    for (int i = 0; i < times; ++i) Apply(kvsm::CommandKind::kPut, put.SerializeAsString());
  }
  void Compact(int64_t revision) {
    compacted_.push_back(revision);
    etcdserverpb::CompactionRequest request;
    request.set_revision(revision);
    Apply(kvsm::CommandKind::kCompact, request.SerializeAsString());
  }

  using Revisions = std::vector<int64_t>;

  runtime::MemoryClock clock_;
  const LogLines log_{LogLevel::kError};
  Settings settings_;
  KvMachine machine_;
  bool leads_ = true;
  Revisions compacted_;
  AutoCompaction compaction_{clock_,
                             clock_,
                             settings_,
                             log_,
                             machine_,
                             [this] { return leads_; },
                             [this](int64_t revision) { Compact(revision); }};
};

TEST_F(AutoCompactionTest, WhatIsYoungerThanTheRetentionStays) {
  settings_.compaction_micros = 10 * kMinute;
  Put(1);
  compaction_.Begin();
  Put(1);
  clock_.Advance(10 * kMinute - 1);
  EXPECT_EQ(compacted_, Revisions());
  clock_.Advance(1);
  EXPECT_EQ(compacted_, Revisions({2}));
  clock_.Advance(kMinute);
  EXPECT_EQ(compacted_, Revisions({2, 3}));
  clock_.Advance(60 * kMinute);
  EXPECT_EQ(compacted_, Revisions({2, 3})) << "nothing has been written since";
}

TEST_F(AutoCompactionTest, TheConfiguredNumberOfRevisionsStays) {
  settings_.compaction_revisions = 2;
  Put(5);
  compaction_.Begin();
  EXPECT_EQ(compacted_, Revisions({4}));
  Put(1);
  clock_.Advance(5 * kMinute);
  EXPECT_EQ(compacted_, Revisions({4, 5}));
}

TEST_F(AutoCompactionTest, FrequentChecksWaitForATenthOfTheLimit) {
  settings_.compaction_revisions = 100;
  settings_.compaction_check_micros = 100'000;
  Put(105);
  compaction_.Begin();
  EXPECT_EQ(compacted_, Revisions());
  Put(10);
  clock_.Advance(100'000);
  EXPECT_EQ(compacted_, Revisions({16}));
}

TEST_F(AutoCompactionTest, FewerRevisionsStayNearTheQuota) {
  settings_.compaction_revisions = 100;
  settings_.compaction_revisions_near_quota = 2;
  Put(5);
  compaction_.Begin();
  EXPECT_EQ(compacted_, Revisions());
  settings_.quota_bytes = 2;
  clock_.Advance(5 * kMinute);
  EXPECT_EQ(compacted_, Revisions({4}));
}

TEST_F(AutoCompactionTest, OnlyTheLeaderCompacts) {
  settings_.compaction_revisions = 2;
  leads_ = false;
  Put(5);
  compaction_.Begin();
  EXPECT_EQ(compacted_, Revisions());
  leads_ = true;
  clock_.Advance(5 * kMinute);
  EXPECT_EQ(compacted_, Revisions({4}));
}

TEST_F(AutoCompactionTest, ACompactionWaitsUntilTheCorruptAlarmIsDisarmed) {
  settings_.compaction_revisions = 2;
  Put(5);
  etcdserverpb::AlarmRequest alarm;
  alarm.set_memberid(1);
  alarm.set_alarm(etcdserverpb::CORRUPT);
  alarm.set_action(etcdserverpb::AlarmRequest::ACTIVATE);
  Apply(kvsm::CommandKind::kAlarm, alarm.SerializeAsString());
  compaction_.Begin();
  EXPECT_EQ(compacted_, Revisions());
  alarm.set_action(etcdserverpb::AlarmRequest::DEACTIVATE);
  Apply(kvsm::CommandKind::kAlarm, alarm.SerializeAsString());
  clock_.Advance(5 * kMinute);
  EXPECT_EQ(compacted_, Revisions({4}));
}

TEST_F(AutoCompactionTest, WithoutARetentionAllStays) {
  Put(5);
  compaction_.Begin();
  EXPECT_FALSE(clock_.RunNext()) << "there is nothing to wait for";
  EXPECT_EQ(compacted_, Revisions());
}

TEST_F(AutoCompactionTest, NothingIsCompactedOnceItIsStopped) {
  settings_.compaction_revisions = 2;
  compaction_.Begin();
  compaction_.Stop();
  Put(5);
  clock_.Advance(60 * kMinute);
  EXPECT_EQ(compacted_, Revisions());
}

}  // namespace
}  // namespace lockstep::server
