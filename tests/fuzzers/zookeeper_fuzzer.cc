// Fuzzes the ZooKeeper server, from its decoder to the znode tree, with the bytes of one connection. A second
// connection holds a session and a watch, which the fuzzed connection must not be able to disturb.
#include "core/check.h"
#include "kvsm/znodes/jute.h"
#include "server/zookeeper/testing/test_server.h"
#include "tests/fuzzers/fuzzer.h"

namespace lockstep::tests {
namespace {

using znodes::OpCode;

znodes::Request MakeRequest(OpCode op, std::string_view path, int32_t mode = 0) {
  znodes::Request request;
  request.op = op;
  request.path = path;
  request.data = "user:password";
  request.acl = {{znodes::kPermitAll, {"world", "anyone"}}, {znodes::kPermitRead, {"ip", "10.0.0.0/8"}}};
  request.mode = mode;
  request.ttl_millis = 100;
  request.watch = true;
  request.scheme = "digest";
  request.watches = {0, {"/a"}, {"/b"}, {"/"}, {"/a"}, {"/"}};
  return request;
}

// Checks that encoding and decoding preserve each request that the decoder accepts.
void CheckRoundTrips(std::string_view input) {
  for (znodes::JuteReader frames(input); !frames.rest().empty();) {
    znodes::JuteReader frame(frames.String());
    frame.Int();
    const auto op = static_cast<OpCode>(frame.Int());
    znodes::Request request, again;
    if (znodes::DecodeRequest(op, frame.rest(), request) != znodes::Error::kOk) continue;
    std::string body;
    znodes::EncodeRequest(request, body);
    LOCKSTEP_CHECK(znodes::DecodeRequest(op, body, again) == znodes::Error::kOk && again == request);
  }
}

}  // namespace

std::vector<std::string> FuzzSeeds() {
  znodes::Request multi = MakeRequest(OpCode::kMulti, ""), multi_read = MakeRequest(OpCode::kMultiRead, "");
  multi.steps = {MakeRequest(OpCode::kCreate2, "/a/b", 3), MakeRequest(OpCode::kCheck, "/a"),
                 MakeRequest(OpCode::kSetData, "/a"), MakeRequest(OpCode::kDelete, "/a/c")};
  multi_read.steps = {MakeRequest(OpCode::kGetData, "/a"), MakeRequest(OpCode::kGetChildren, "/b")};
  const std::vector<std::vector<znodes::Request>> sessions = {
      {MakeRequest(OpCode::kCreateTtl, "/a/c", 5), multi, multi_read},
      {MakeRequest(OpCode::kAuth, ""), MakeRequest(OpCode::kSetAcl, "/a"), MakeRequest(OpCode::kGetAcl, "/a"),
       MakeRequest(OpCode::kWhoAmI, ""), MakeRequest(OpCode::kSync, "/")},
      {MakeRequest(OpCode::kSetWatches2, ""), MakeRequest(OpCode::kAddWatch, "/a", 1),
       MakeRequest(OpCode::kCreateContainer, "/b", 4), MakeRequest(OpCode::kRemoveWatches, "/a", 3)},
      {MakeRequest(OpCode::kCreate, "/e", 1), MakeRequest(OpCode::kGetEphemerals, "/"),
       MakeRequest(OpCode::kGetAllChildrenNumber, "/"), MakeRequest(OpCode::kGetChildren2, "/"),
       MakeRequest(OpCode::kCloseSession, "")}};
  std::vector<std::string> seeds;
  for (const std::vector<znodes::Request>& requests : sessions) {
    std::string& seed = seeds.emplace_back(zookeeper::ConnectFrame({}));
    seed += zookeeper::RequestFrame(1, MakeRequest(OpCode::kCreate, "/a"));
    for (const znodes::Request& request : requests) seed += zookeeper::RequestFrame(2, request);
  }
  return seeds;
}

bool FuzzOne(std::string_view input) {
  CheckRoundTrips(input);
  zookeeper::TestServer test({.four_letter_words = {"*"}});
  const auto bystander = test.Open();
  bystander->Send(MakeRequest(OpCode::kAddWatch, "/", 1));

  const auto client = test.Connect();
  client->Send(input.substr(0, input.size() / 2));
  test.Run();
  client->Send(input.substr(input.size() / 2));
  test.Run();

  bystander->Send(MakeRequest(OpCode::kPing, ""));
  LOCKSTEP_CHECK(bystander->TakeResponses().back().xid == znodes::kPingXid);
  LOCKSTEP_CHECK(client->handler == nullptr || test.server.statistics().requests_in_flight == 0);
  return test.drops.empty() && test.tree.Find("/a").has_value();
}

}  // namespace lockstep::tests
