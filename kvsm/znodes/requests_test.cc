// These tests compare znodes::State with hard-coded results that ZooKeeper gives. They cover cases in which State and
// the reference model could have the same bug.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "kvsm/znodes/path.h"
#include "kvsm/znodes/schemes.h"
#include "kvsm/znodes/test_state.h"

namespace lockstep::znodes {
namespace {

using namespace std::string_view_literals;
using Names = std::vector<std::string_view>;

class ZnodeRequests : public testing::Test, public TestState {
 protected:
  Error CreateWithAcl(std::string_view path, std::vector<Acl> acl) {
    return Send({.op = OpCode::kCreate, .path = path, .acl = std::move(acl)});
  }
};

TEST(ZnodePaths, FollowZooKeepersRules) {
  for (const std::string_view path : {"/", "/a", "/a/b", "/...", "/.a", "/a.", "/ ", "/\u00a0", "/\ud7ff", "/\uf900"}) {
    EXPECT_TRUE(IsValidPath(path)) << path;
  }
  for (const std::string_view path : Names{"", "a", "//", "/a/", "/a//b", "/.", "/a/../b", "/a\0"sv, "/\x1f", "/\x7f",
                                           "/\xc2\x9f", "/\uf8ff", "/\ufff0", "/\U0001f600", "/\xc3", "/\xc1\x81"}) {
    EXPECT_FALSE(IsValidPath(path)) << path;
  }
}

TEST(ZnodeSchemes, AcceptWellFormedIds) {
  for (const Id& id : std::vector<Id>{{"world", "anyone"},
                                      {"digest", "a:b"},
                                      {"digest", ":b"},
                                      {"ip", "1.2.3.4/0"},
                                      {"ip", "::1"},
                                      {"ip", "fe80::/10"},
                                      {"sasl", "a/b@C"},
                                      {"x509", "CN=a\\,b, O=\"c,d\""}}) {
    EXPECT_TRUE(IsValidId(id)) << id.id;
  }
  for (const Id& id : std::vector<Id>{{"world", "a"},
                                      {"digest", "a"},
                                      {"digest", "a:"},
                                      {"digest", "a:b:c"},
                                      {"ip", "1.2.3"},
                                      {"ip", "1.2.3.4/33"},
                                      {"ip", "host"},
                                      {"x509", "a"},
                                      {"super", ""},
                                      {"sasl", "a@b@C"}}) {
    EXPECT_FALSE(IsValidId(id)) << id.id;
  }
}

TEST(ZnodeSchemes, NetworksMatchByPrefixAndFamily) {
  EXPECT_TRUE(Matches({"ip", "10.0.0.9/9"}, {"ip", "10.127.255.255"}));
  EXPECT_FALSE(Matches({"ip", "10.0.0.9/9"}, {"ip", "10.128.0.0"}));
  EXPECT_TRUE(Matches({"ip", "::1"}, {"ip", "0:0:0:0:0:0:0:1"}));
  EXPECT_FALSE(Matches({"ip", "0.0.0.0/0"}, {"ip", "::1"}));
}

TEST_F(ZnodeRequests, SystemNodesHaveZooKeepersStatsAndStay) {
  EXPECT_EQ(StatOf("/"), (Stat{.cversion = -1, .child_count = 1}));
  EXPECT_EQ(StatOf("/zookeeper"), (Stat{.cversion = -2, .child_count = 2}));
  EXPECT_EQ(StatOf("/zookeeper/config"), (Stat{.aversion = -1}));
  for (const std::string_view path : {kRootPath, kSystemPath, kConfigPath, kQuotaPath}) {
    EXPECT_EQ(Delete(path), Error::kBadArguments) << path;
    EXPECT_EQ(Create(path), Error::kNodeExists) << path;
  }
  EXPECT_EQ(SetData(kConfigPath, "x"), Error::kNoAuth);
  EXPECT_EQ(Create("/zookeeper/quota/a"), Error::kBadArguments);
  EXPECT_EQ(Create("/zookeeper/a"), Error::kOk);
}

TEST_F(ZnodeRequests, ConfigChangesOnlyWhenTheServersDo) {
  state->SetConfig("server.1=a\n", this);
  state->SetConfig("server.1=a", this);
  EXPECT_EQ(changes.size(), 1u);
  ASSERT_EQ(Read(OpCode::kGetData, kConfigPath), Error::kOk);
  EXPECT_EQ(JuteReader(body).String(), "server.1=a\nversion=2");
}

TEST_F(ZnodeRequests, CreateChecksInZooKeepersOrder) {
  ASSERT_EQ(CreateWithAcl("/closed", {{kPermitRead, kAnyone}}), Error::kOk);
  ASSERT_EQ(Create("/e", CreateMode::kEphemeral), Error::kOk);
  EXPECT_EQ(Send({.op = OpCode::kCreate, .path = "/none/.", .mode = 7}), Error::kBadArguments);
  EXPECT_EQ(CreateWithAcl("/none/.", {}), Error::kInvalidAcl);
  EXPECT_EQ(Create("/none/."), Error::kNoNode);
  EXPECT_EQ(Create("/closed/."), Error::kNoAuth);
  EXPECT_EQ(Create("/e/."), Error::kBadArguments);
  EXPECT_EQ(Create("/e/a"), Error::kNoChildrenForEphemerals);
}

TEST_F(ZnodeRequests, DeleteChecksInZooKeepersOrder) {
  ASSERT_EQ(CreateWithAcl("/p", {{kPermitAll & ~kPermitDelete, kAnyone}}), Error::kOk);
  ASSERT_EQ(Create("/p/a"), Error::kOk);
  EXPECT_EQ(Delete("/none/a"), Error::kNoNode);
  EXPECT_EQ(Delete("/p/none"), Error::kNoAuth);
  EXPECT_EQ(Send({.op = OpCode::kDelete, .path = "/p", .version = 1}), Error::kBadVersion);
  EXPECT_EQ(Delete("/p"), Error::kNotEmpty);
}

TEST_F(ZnodeRequests, SequenceNumbersCountCreationsAndCversionCountsDeletionsToo) {
  Create("/p");
  Create("/p/a");
  Delete("/p/a");
  ASSERT_EQ(Create("/p/", CreateMode::kPersistentSequential), Error::kOk);
  EXPECT_EQ(JuteReader(body).String(), "/p/0000000001");
  const Stat parent = StatOf("/p");
  EXPECT_EQ(parent.cversion, 3);
  EXPECT_EQ(parent.pzxid, state->zxid());
  SetData("/p/0000000001", "x");
  EXPECT_EQ(StatOf("/p"), parent);
}

TEST_F(ZnodeRequests, SetAclMovesOnlyAversionAndCausesNoEvent) {
  Create("/a");
  Stat expected = StatOf("/a");
  expected.aversion = 1;
  ASSERT_EQ(Send({.op = OpCode::kSetAcl, .path = "/a", .acl = {kOpenAcl}, .version = 0}), Error::kOk);
  EXPECT_EQ(JuteReader(body).NodeStat(), expected);
  EXPECT_TRUE(changes.empty());
}

TEST_F(ZnodeRequests, NullDataDiffersFromEmptyData) {
  Create("/null");
  Send({.op = OpCode::kCreate, .path = "/empty", .data = "", .acl = {kOpenAcl}});
  ASSERT_TRUE(Load(AllRows()).ok());
  Read(OpCode::kGetData, "/null");
  EXPECT_EQ(JuteReader(body).Buffer(), std::nullopt);
  Read(OpCode::kGetData, "/empty");
  EXPECT_EQ(JuteReader(body).Buffer(), "");
}

TEST_F(ZnodeRequests, AuthBecomesTheLoginsAndHashesNeedAdmin) {
  const Acl mine = {kPermitAll, {"auth", ""}};
  const Acl readable = {kPermitRead, kAnyone};
  EXPECT_EQ(CreateWithAcl("/a", {mine}), Error::kInvalidAcl);
  identities.push_back({"digest", "ann:hash"});
  ASSERT_EQ(CreateWithAcl("/a", {mine, readable, mine, readable}), Error::kOk);
  Read(OpCode::kGetAcl, "/a");
  EXPECT_EQ(JuteReader(body).Acls(), (std::vector<Acl>{{kPermitAll, {"digest", "ann:hash"}}, readable}));
  identities.pop_back();
  Read(OpCode::kGetAcl, "/a");
  EXPECT_EQ(JuteReader(body).Acls(), (std::vector<Acl>{{kPermitAll, {"digest", "ann:x"}}, readable}));
}

TEST_F(ZnodeRequests, ExistsAndCheckNeedReadUnlessSuper) {
  CreateWithAcl("/a", {{kPermitAdmin, kAnyone}});
  EXPECT_EQ(Read(OpCode::kExists, "/a"), Error::kNoAuth);
  EXPECT_EQ(Read(OpCode::kGetAcl, "/a"), Error::kOk);
  EXPECT_EQ(Send({.op = OpCode::kCheck, .path = "/a"}), Error::kNoAuth);
  identities.push_back({"super", ""});
  EXPECT_EQ(Read(OpCode::kExists, "/a"), Error::kOk);
  EXPECT_EQ(Send({.op = OpCode::kCheck, .path = "/a"}), Error::kOk);
}

TEST_F(ZnodeRequests, AclsAreBounded) {
  const std::string login = "ann:" + std::string(40'000, 'h');
  identities.push_back({"digest", login});
  EXPECT_EQ(CreateWithAcl("/a", {{1, {"auth", ""}}, {2, {"auth", ""}}}), Error::kInvalidAcl);
  Operation create = CreateOp("/s", CreateMode::kPersistentSequential);
  create.acl = {{kPermitAll, {"auth", ""}}};
  Multi(std::vector(110, create));
  EXPECT_EQ(state->statistics().nodes, 4);
  Multi(std::vector(100, create));
  EXPECT_EQ(state->statistics().nodes, 104);
}

TEST_F(ZnodeRequests, MultiStepsSeeEachOtherAndReportTheirOwnMoment) {
  const Operation set = {.op = OpCode::kSetData, .path = "/c", .data = "x"};
  ASSERT_EQ(Multi({CreateOp("/c", CreateMode::kContainer),
                   CreateOp("/c/a"),
                   set,
                   {.op = OpCode::kCheck, .path = "/c", .version = 1}}),
            Error::kOk);
  const Stat created = {.czxid = 2, .mzxid = 2, .ctime = 1'000'000, .mtime = 1'000'000, .pzxid = 2};
  std::string expected;
  JuteWriter out(expected);
  out.Int(15).Bool(false).Int(0).String("/c").NodeStat(created);
  out.Int(1).Bool(false).Int(0).String("/c/a");
  out.Int(5).Bool(false).Int(0).NodeStat(StatOf("/c"));
  out.Int(13).Bool(false).Int(0);
  out.Int(-1).Bool(true).Int(-1);
  EXPECT_EQ(body, expected);
}

TEST_F(ZnodeRequests, AMultiCanDeleteAndRecreateASubtree) {
  Multi({CreateOp("/p"), CreateOp("/p/a")});
  Multi({{.op = OpCode::kDelete, .path = "/p/a"},
         {.op = OpCode::kDelete, .path = "/p"},
         CreateOp("/p"),
         CreateOp("/p/", CreateMode::kPersistentSequential)});
  Read(OpCode::kGetChildren, "/p");
  EXPECT_EQ(JuteReader(body).Strings(), Names{"0000000000"});
}

TEST_F(ZnodeRequests, AFailedMultiLeavesNothing) {
  const Stat root = StatOf("/");
  ASSERT_EQ(Multi({CreateOp("/s", CreateMode::kEphemeralSequential), CreateOp("/none/a"), CreateOp("/b")}), Error::kOk);
  std::string expected;
  for (const int32_t code : {0, -101, -2}) JuteWriter(expected).Int(-1).Bool(false).Int(code).Int(code);
  JuteWriter(expected).Int(-1).Bool(true).Int(-1);
  EXPECT_EQ(body, expected);
  EXPECT_TRUE(changes.empty());
  EXPECT_EQ(StatOf("/"), root);
  EXPECT_EQ(state->statistics().ephemerals, 0);
}

TEST_F(ZnodeRequests, AnEmptyMultiSucceeds) {
  EXPECT_EQ(Multi({}), Error::kOk);
  EXPECT_EQ(body, "\xff\xff\xff\xff\1\xff\xff\xff\xff");
}

TEST_F(ZnodeRequests, ListingsUseTheRightPrefixes) {
  for (const std::string_view path : {"/a", "/a/b", "/a/b/c", "/a-", "/a-/d"}) Create(path);
  for (const std::string_view path : {"/a/e", "/ab", "/b"}) Create(path, CreateMode::kEphemeral);
  Read(OpCode::kGetChildren, "/a");
  EXPECT_EQ(JuteReader(body).Strings(), (Names{"b", "e"}));
  Read(OpCode::kGetAllChildrenNumber, "/a");
  EXPECT_EQ(JuteReader(body).Int(), 3);
  Read(OpCode::kGetEphemerals, "/a");
  EXPECT_EQ(JuteReader(body).Strings(), (Names{"/a/e", "/ab"}));
}

TEST_F(ZnodeRequests, WithoutSpaceClientsCanStillConnectAndDelete) {
  Create("/a");
  no_space = true;
  Connect(2);
  EXPECT_EQ(Create("/b"), Error::kNoSpace);
  EXPECT_EQ(SetData("/a", ""), Error::kNoSpace);
  EXPECT_EQ(Delete("/a"), Error::kOk);
}

TEST_F(ZnodeRequests, DeepPathsWork) {
  std::string path;
  for (int depth = 0; depth < 3000; ++depth) ASSERT_EQ(Create(path += "/a"), Error::kOk);
  ASSERT_TRUE(Load(AllRows()).ok());
  Read(OpCode::kGetAllChildrenNumber, "/a");
  EXPECT_EQ(JuteReader(body).Int(), 2999);
}

}  // namespace
}  // namespace lockstep::znodes
