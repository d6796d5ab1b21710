// These tests cover the name-value rows in which znodes and sessions are stored.
#include "kvsm/znodes/rows.h"

#include <gtest/gtest.h>

#include <limits>
#include <string>

#include "absl/strings/escaping.h"
#include "kvsm/znodes/model/generator.h"
#include "kvsm/znodes/test_state.h"

namespace lockstep::znodes {
namespace {

class ZnodeRows : public testing::Test, public TestState {
 protected:
  // Returns the rows of an imported ZooKeeper state that holds only the system znodes and `node`.
  static Rows Imported(const NodeRow& node) {
    Rows rows;
    EncodeRows(HeadRow{.zxid = int64_t{5} << 32}, Into(rows));
    EncodeRows(SessionRow{.id = -9, .timeout_millis = kTimeoutMillis}, Into(rows));
    for (const std::string_view path : {"/", "/zookeeper", "/zookeeper/config", "/zookeeper/quota"}) {
      EncodeRows(NodeRow{.path = path, .data = "", .acl = {kOpenAcl}}, Into(rows));
    }
    EncodeRows(node, Into(rows));
    return rows;
  }
};

// If this test fails, the format has changed and needs a new version.
TEST_F(ZnodeRows, HaveAFixedFormat) {
  state->TrackChangedRows(/*all=*/false);
  log_millis = 5;
  Send({.op = OpCode::kCreate, .path = "/a", .data = "xy", .acl = {{kPermitRead, {"ip", "::"}}}, .mode = 1});
  Rows rows;
  state->TakeChangedRows(kvsm::Slice::Whole(work), Into(rows));
  std::string text;
  for (const auto& [name, value] : rows)
    text += absl::BytesToHexString(name) + " " + absl::BytesToHexString(value) + "\n";
  EXPECT_EQ(text,
            "68 01020506\n"
            "6c0000000000000007 d50f\n"
            "730000000000000001 a01f07010100000000000000000000000000000000\n"
            "74000000002f00 010200\n"
            "74000000012f61 01000202c5843dc5843d000001140000000100000001000000026970000000023a3a7879\n");
}

TEST_F(ZnodeRows, CreatingAChildDoesNotRewriteTheParentsData) {
  Create("/p");
  SetData("/p", std::string(100'000, 'x'));
  state->TrackChangedRows(/*all=*/false);
  Create("/p/a");
  size_t bytes = 0;
  state->TakeChangedRows(kvsm::Slice::Whole(work),
                         [&](std::string_view, std::string_view value) { bytes += value.size(); });
  EXPECT_GT(bytes, 0u);
  EXPECT_LT(bytes, 200u);
}

TEST_F(ZnodeRows, FreezingDoesNoWorkAndReadingIsSliced) {
  Multi(std::vector(1000, CreateOp("/s", CreateMode::kPersistentSequential)));
  work.SetSlice(100);
  const uint64_t before = work.done();
  const std::unique_ptr<State::Frozen> frozen = state->Freeze();
  EXPECT_EQ(work.done(), before);
  Rows rows;
  EXPECT_TRUE(frozen->ReadSome(kvsm::Slice(work), Into(rows)));
  EXPECT_EQ(rows.size(), 100u);
}

TEST_F(ZnodeRows, AnImportStartsItsTimeoutsWithTheFirstLeader) {
  const Rows rows = Imported({.path = "/t", .acl = {kOpenAcl}, .kind = NodeKind::kTtl, .ttl_millis = 500});
  ASSERT_TRUE(Load(rows).ok());
  EXPECT_EQ(AllRows(), rows);
  EXPECT_FALSE(state->HasExpired(900'000));
  state->ExtendLeases(900'000);
  ExpireAt(900'500);
  EXPECT_TRUE(Has("/t"));
  ExpireAt(903'000 + kTimeoutMillis);
  EXPECT_FALSE(Has("/t"));
  EXPECT_TRUE(ended.empty());
  ExpireAt(903'001 + kTimeoutMillis);
  EXPECT_EQ(ended, std::vector<SessionId>{-9});
}

TEST_F(ZnodeRows, ImportedCountersWrapAsInJava) {
  constexpr int32_t kMax = std::numeric_limits<int32_t>::max();
  ASSERT_TRUE(Load(Imported({.path = "/p", .stat = {.version = kMax, .aversion = -2}, .children_created = kMax})).ok());
  Connect(-9);
  Create("/p/", CreateMode::kPersistentSequential);
  Create("/p/", CreateMode::kPersistentSequential);
  EXPECT_EQ(JuteReader(body).String(), "/p/-2147483648");
  SetData("/p", "");
  Send({.op = OpCode::kSetAcl, .path = "/p", .acl = {kOpenAcl}});
  EXPECT_EQ(StatOf("/p").version, -kMax - 1);
  EXPECT_EQ(StatOf("/p").aversion, 0);
  EXPECT_EQ(StatOf("/p").cversion, 0);
}

TEST_F(ZnodeRows, InconsistentOnesAreRefused) {
  const auto expect_refused = [this](const Rows& rows, std::string_view reason) {
    const absl::Status status = Load(rows);
    EXPECT_TRUE(absl::IsDataLoss(status));
    EXPECT_NE(status.ToString().find(reason), std::string::npos) << status;
  };
  expect_refused({}, "lack the node /");
  expect_refused(Imported({.path = "/a/b"}), "has no parent");
  expect_refused(Imported({.path = "/."}), "invalid path");
  expect_refused(Imported({.path = "/e", .kind = NodeKind::kEphemeral, .stat = {.ephemeral_owner = 3}}), "its session");
  expect_refused(Imported({.path = "/zookeeper/quota", .kind = NodeKind::kContainer}), "not persistent");
  Rows rows = AllRows();
  rows["z"] = "1";
  expect_refused(rows, "unknown kind");
  rows["h"][0] = 2;
  expect_refused(rows, "later release");
  rows.erase("h");
  expect_refused(rows, "head row");

  State::Loader loader(work);
  EXPECT_TRUE(loader.Add("h", AllRows()["h"]).ok());
  EXPECT_TRUE(absl::IsDataLoss(loader.Add("h", AllRows()["h"])));
}

TEST_F(ZnodeRows, DamagedOnesAreRefusedOrMakeAWorkingState) {
  model::Generator random(1);
  for (int i = 0; i < 60; ++i) {
    const Request request = random.NextWrite();
    Send(request, request.steps);
  }
  const Rows intact = AllRows();
  int accepted = 0;
  for (int i = 0; i < 3000; ++i) {
    Rows rows = intact;
    auto row = rows.extract(std::next(rows.begin(), random.Below(rows.size())));
    std::string& target = random.Chance(30) ? row.key() : row.mapped();
    target[random.Below(target.size())] = static_cast<char>(random.Below(random.Chance(50) ? 4 : 256));
    if (random.Chance(90)) rows.insert(std::move(row));
    if (!Load(rows).ok()) continue;
    ++accepted;
    state->ExtendLeases(0);
    ExpireAt(std::numeric_limits<int64_t>::max());
    EXPECT_EQ(state->statistics().ephemerals, 0);
    ASSERT_TRUE(Load(AllRows()).ok());
  }
  EXPECT_GT(accepted, 100);
  EXPECT_LT(accepted, 2900);
}

}  // namespace
}  // namespace lockstep::znodes
