// These table-driven tests cover users, roles, permissions and tokens. The tests in model/ compare access control for
// whole commands against the reference model.
#include "kvsm/auth.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "kvsm/image.h"
#include "kvsm/machine.h"
#include "kvsm/testing/engines.h"

namespace lockstep::kvsm {
namespace {

using authpb::Permission;

const std::string kAll(1, '\0');

TEST(KeySetTest, MergesRangesAndChecksContainment) {
  const KeySet set({KeyRange::Between("b", "d"), KeyRange::One("a"), KeyRange::Between("d", "f"),
                    KeyRange::Between("e", "g"), KeyRange::Between("z", "y"), KeyRange::From("x")});
  const struct {
    KeyRange range;
    bool contained;
  } cases[] = {
      {KeyRange::One("a"), true},
      {KeyRange::One(std::string_view("a\0", 2)), false},
      {KeyRange::Between("a", "c"), false},
      {KeyRange::Between("b", "g"), true},
      {KeyRange::Between("b", std::string_view("g\0", 2)), false},
      {KeyRange::Between("c", "c"), true},
      {KeyRange::From("b"), false},
      {KeyRange::From("x"), true},
      {KeyRange::Between("xa", "zz"), true},
      {KeyRange::One("w"), false},
      {KeyRange::One(""), false},
  };
  for (const auto& c : cases) EXPECT_EQ(set.Contains(c.range), c.contained) << c.range.begin << " " << c.range.end;
  EXPECT_TRUE(set.ContainsAll({}));
  EXPECT_TRUE(set.ContainsAll({"a", "b", "fz", "x", "z"}));
  EXPECT_FALSE(set.ContainsAll({"a", "b", "g"}));
  EXPECT_FALSE(set.ContainsAll({"a", "aa", "b"}));
  EXPECT_FALSE(KeySet({}).Contains(KeyRange::One("a")));
}

class AuthTest : public testing::TestWithParam<EngineKind> {
 protected:
  AuthTest() {
    AddUser("root");
    AddUser("ann");
    Grant("root", "root");
    AddRole("reader");
    AddRole("writer");
    Permit("reader", Permission::READ, "a", "c");
    Permit("writer", Permission::WRITE, "b", "d");
    Grant("ann", "reader");
    Grant("ann", "writer");
  }
  Error Change(const proto::ChangeAuth& change, const Asker& asker = Asker::Member(), int64_t millis = 0) {
    return Apply(CommandKind::kChangeAuth, change, asker, millis);
  }
  template <typename Request>
  Error Apply(CommandKind kind, const Request& request, const Asker& asker, int64_t millis = 0) {
    std::string body = request.SerializeAsString();
    AddAsker(asker, kind, body);
    std::string reply;
    machine->Apply(EncodeCommand(kind, millis, body), reply);
    return DecodeReply(reply).value().error;
  }
  void AddUser(const std::string& name) {
    proto::ChangeAuth change;
    change.mutable_add_user()->set_name(name);
    change.mutable_add_user()->set_hashedpassword("hash of " + name);
    EXPECT_EQ(Change(change), Error::kNone);
  }
  void AddRole(const std::string& name) {
    proto::ChangeAuth change;
    change.mutable_add_role()->set_name(name);
    EXPECT_EQ(Change(change), Error::kNone);
  }
  void Grant(const std::string& user, const std::string& role) {
    proto::ChangeAuth change;
    change.mutable_grant_role()->set_user(user);
    change.mutable_grant_role()->set_role(role);
    EXPECT_EQ(Change(change), Error::kNone);
  }
  void Permit(const std::string& role, Permission::Type type, const std::string& key, const std::string& end) {
    proto::ChangeAuth change;
    auto& grant = *change.mutable_grant_permission();
    grant.set_name(role);
    grant.mutable_perm()->set_permtype(type);
    grant.mutable_perm()->set_key(key);
    grant.mutable_perm()->set_range_end(end);
    EXPECT_EQ(Change(change), Error::kNone);
  }
  void Enable() {
    proto::ChangeAuth change;
    change.mutable_enable();
    EXPECT_EQ(Change(change), Error::kNone);
  }
  Asker User(const std::string& name) const { return {Asker::Kind::kUser, name, machine->auth().revision()}; }
  Error AddToken(const std::string& hash, const std::string& user, int64_t millis) {
    proto::ChangeAuth change;
    change.mutable_add_token()->set_hash(hash);
    change.mutable_add_token()->set_user(user);
    change.mutable_add_token()->set_ttl_millis(1000);
    change.mutable_add_token()->set_since(machine->auth().revision());
    return Change(change, Asker::Member(), millis);
  }

  std::shared_ptr<Machine> machine = std::make_shared<Machine>(MakeEngine(GetParam()));
};

TEST_P(AuthTest, AllowsEverythingUntilEnabled) {
  EXPECT_EQ(machine->auth().MayWrite({}, KeyRange::From("")), Error::kNone);
  EXPECT_EQ(machine->auth().IsRoot({}), Error::kNone);
  Enable();
  EXPECT_EQ(machine->auth().MayWrite({}, KeyRange::From("")), Error::kUserEmpty);
  EXPECT_EQ(machine->auth().IsRoot({}), Error::kUserEmpty);
  EXPECT_EQ(machine->auth().IsRoot(User("ann")), Error::kPermissionDenied);
  EXPECT_EQ(machine->auth().IsRoot(User("eve")), Error::kUserNotFound);
  EXPECT_EQ(machine->auth().IsRoot(User("root")), Error::kNone);
  EXPECT_EQ(machine->auth().IsRoot(Asker::Member()), Error::kNone);
}

TEST_P(AuthTest, RequestsNeedPermissionForKeysWrittenAndReturned) {
  Enable();
  etcdserverpb::LeaseGrantRequest grant;
  for (const int64_t id : {7, 8}) {
    grant.set_id(id);
    grant.set_ttl(100);
    EXPECT_EQ(Apply(CommandKind::kLeaseGrant, grant, User("ann")), Error::kNone);
  }
  EXPECT_EQ(Apply(CommandKind::kLeaseGrant, grant, {}), Error::kUserEmpty);
  etcdserverpb::PutRequest hers;
  hers.set_key("z");
  hers.set_lease(8);
  EXPECT_EQ(Apply(CommandKind::kPut, hers, User("root")), Error::kNone);
  const struct {
    const char* key;
    bool previous;
    int64_t lease;
    Error error;
  } puts[] = {{"b", false, 0, Error::kNone},
              {"b", true, 0, Error::kNone},
              {"c", false, 7, Error::kNone},
              {"c", true, 0, Error::kPermissionDenied},
              {"a", false, 0, Error::kPermissionDenied},
              {"b", false, 8, Error::kPermissionDenied}};
  for (const auto& put : puts) {
    etcdserverpb::PutRequest request;
    request.set_key(put.key);
    request.set_prev_kv(put.previous);
    request.set_lease(put.lease);
    EXPECT_EQ(Apply(CommandKind::kPut, request, User("ann")), put.error) << put.key << put.previous << put.lease;
    etcdserverpb::TxnRequest inner;
    *inner.add_failure()->mutable_request_put() = request;
    etcdserverpb::TxnRequest outer;
    *outer.add_success()->mutable_request_txn() = inner;
    EXPECT_EQ(Apply(CommandKind::kTxn, outer, User("ann")), put.error) << "in depth, in a branch that is not taken";
    EXPECT_EQ(Apply(CommandKind::kTxn, outer, {}), Error::kUserEmpty);
  }
  etcdserverpb::TxnRequest compares;
  compares.add_compare()->set_key("c");
  EXPECT_EQ(Apply(CommandKind::kTxn, compares, User("ann")), Error::kPermissionDenied);
  etcdserverpb::LeaseRevokeRequest revoke;
  revoke.set_id(8);
  EXPECT_EQ(Apply(CommandKind::kLeaseRevoke, revoke, User("ann")), Error::kPermissionDenied);
  revoke.set_id(7);
  EXPECT_EQ(Apply(CommandKind::kLeaseRevoke, revoke, User("ann")), Error::kNone);
}

TEST_P(AuthTest, RefreshedTokenIsValidUntilPasswordChanges) {
  EXPECT_EQ(AddToken("t", "ann", 0), Error::kAuthNotEnabled);
  Enable();
  EXPECT_EQ(AddToken("t", "eve", 0), Error::kAuthFailed);
  EXPECT_EQ(AddToken("t", "ann", 500), Error::kNone);
  EXPECT_EQ(AddToken("s", "ann", 500), Error::kNone);
  ASSERT_NE(machine->auth().FindToken("t"), nullptr);
  EXPECT_EQ(machine->auth().FindToken("t")->user(), "ann");
  proto::ChangeAuth keep;
  keep.mutable_keep_tokens()->add_hashes("t");
  EXPECT_EQ(Change(keep, Asker::Member(), 1400), Error::kNone);
  EXPECT_FALSE(machine->HasExpired(1499));
  EXPECT_TRUE(machine->HasExpired(1500));
  Apply(CommandKind::kExpireLeases, proto::KeepAlive(), {}, 1500);
  EXPECT_EQ(machine->auth().FindToken("s"), nullptr);
  ASSERT_NE(machine->auth().FindToken("t"), nullptr);
  const Asker before = User("ann");
  proto::ChangeAuth change;
  change.mutable_change_password()->set_name("ann");
  change.mutable_change_password()->set_hashedpassword("other");
  EXPECT_EQ(Change(change, before), Error::kPermissionDenied);
  EXPECT_EQ(Change(change), Error::kNone);
  EXPECT_EQ(machine->auth().FindToken("t"), nullptr);
  EXPECT_EQ(machine->auth().MayRead(before, KeyRange::One("a")), Error::kInvalidAuthToken);
  EXPECT_EQ(machine->auth().MayRead(User("ann"), KeyRange::One("a")), Error::kNone);
}

TEST_P(AuthTest, ImagesPreserveAuthAndKeepOldFormatWithoutUsers) {
  Enable();
  AddToken("t", "ann", 0);
  const auto read = [](const std::shared_ptr<Machine>& from) {
    Image image(from);
    std::string bytes;
    for (std::string piece = image.Read(100); !piece.empty(); piece = image.Read(100)) bytes += piece;
    return bytes;
  };
  const std::string bytes = read(machine);
  ImageReader reader(MakeEngine(GetParam()));
  EXPECT_TRUE(reader.Take(bytes).ok());
  const std::shared_ptr<Machine> again = reader.Finish().value();
  EXPECT_EQ(read(again), bytes);
  EXPECT_TRUE(again->auth().enabled());
  EXPECT_EQ(again->auth().MayWrite(User("ann"), KeyRange::One("a")), Error::kPermissionDenied);
  EXPECT_NE(again->auth().FindToken("t"), nullptr);
  // The expected bytes are the snapshot of an empty store as the first release wrote it: "lockstep.kv 1", a header with
  // revision 1 and no compaction, and the end marker.
  const std::string empty = read(std::make_shared<Machine>(MakeEngine(GetParam())));
  EXPECT_EQ(empty, std::string("lockstep.kv 1\n\x0d\x08\x01\x10\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01", 28) + "E");
}

INSTANTIATE_TEST_SUITE_P(Engines, AuthTest, testing::ValuesIn(kAllEngines), kEngineName);

}  // namespace
}  // namespace lockstep::kvsm
