#include "server/etcd/gateway/json_gateway.h"

#include <google/protobuf/util/json_util.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "kvsm/api/kv.pb.h"
#include "kvsm/api/watch.pb.h"
#include "nlohmann/json.hpp"
#include "runtime/memory/memory_clock.h"

namespace lockstep::server {
namespace {

// A client that takes what it is sent when the test says so.
class Client final : public HttpReply {
 public:
  void Respond(HttpResponse response) override {
    if (ended) return;
    if (pieces++ == 0) first = response;
    body += response.body;
    unsent += response.body.size();
    ended = !response.more;
    if (ended) Forget();
  }
  size_t unsent_bytes() const override { return unsent; }
  std::optional<std::string> TakeMessage() override { return std::exchange(message, std::nullopt); }
  void TakeAll() {
    unsent = 0;
    if (!ended) TellProgress();
  }
  void Leave() { TellGone(); }

  std::optional<std::string> message;  // A WebSocket's client has sent this.
  HttpResponse first;
  std::string body;
  size_t unsent = 0;
  int pieces = 0;
  bool ended = false;
};

class Watcher final : public RpcStream {
 public:
  Watcher(std::shared_ptr<RpcCall> call, std::vector<std::string>& log) : call_(std::move(call)), log_(log) {}
  void OnMessage(std::string_view message) override {
    etcdserverpb::WatchRequest request;
    ASSERT_TRUE(request.ParseFromArray(message.data(), static_cast<int>(message.size())));
    log_.push_back("watch " + request.create_request().key());
  }
  void OnHalfClosed() override { log_.push_back("half closed"); }
  void OnProgress() override { log_.push_back("progress"); }
  void OnEnded() override { log_.push_back("ended"); }

 private:
  const std::shared_ptr<RpcCall> call_;
  std::vector<std::string>& log_;
};

class JsonGatewayTest : public testing::Test {
 protected:
  JsonGatewayTest() {
    methods.Add("/etcdserverpb.KV/Range", RpcUnary([this](std::string_view bytes, std::shared_ptr<RpcCall> call) {
                  ASSERT_TRUE(range.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())));
                  if (range.key() == "later") return void(kept = std::move(call));
                  if (range.key().empty()) return call->Finish({RpcCode::kInvalidArgument, "a \"key\""});
                  etcdserverpb::RangeResponse response;
                  response.mutable_header()->set_revision(INT64_MAX);
                  auto& pair = *response.add_kvs();
                  pair.set_key(range.key());
                  pair.set_mod_revision(7);
                  pair.set_value(std::string("\0\xff", 2));
                  response.set_more(true);
                  call->Reply(response.SerializeAsString());
                }));
    methods.Add("/etcdserverpb.Watch/Watch", RpcBegin([this](std::shared_ptr<RpcCall> call) {
                  kept = call;
                  return std::make_unique<Watcher>(std::move(call), log);
                }));
  }
  std::shared_ptr<Client> Post(const std::string& path, const std::string& body, const std::string& method = "POST") {
    auto client = std::make_shared<Client>();
    EXPECT_TRUE(gateway.Serve({.method = method, .path = path, .query = {}, .body = body}, client));
    clock.Advance(0);
    return client;
  }
  void SendEvent(const std::string& key) {
    etcdserverpb::WatchResponse response;
    response.add_events()->mutable_kv()->set_key(key);
    kept->Send(response.SerializeAsString());
    clock.Advance(0);
  }

  runtime::MemoryClock clock;
  RpcMethods methods;
  JsonGateway gateway{clock, methods};
  etcdserverpb::RangeRequest range;
  std::shared_ptr<RpcCall> kept;
  std::vector<std::string> log;
};

TEST_F(JsonGatewayTest, AnErrorThatQuotesAPartOfACharacterIsValidJson) {
  std::string text;
  for (int i = 0; i < 30; ++i) text += "\u65e5";
  for (int shift = 0; shift < 3; ++shift, text.insert(0, "a")) {
    EXPECT_TRUE(nlohmann::json::accept(Post("/v3/kv/range", R"({"key":"YQ==" ")" + text + R"("})")->body));
  }
}

TEST_F(JsonGatewayTest, ACallIsAnsweredInProtobufsJson) {
  const auto client =
      Post("/v3/kv/range", R"({"key":"Zm9v","rangeEnd":"AA==","limit":"5","sort_order":"DESCEND","x":{}})");
  EXPECT_EQ(range.key(), "foo");
  EXPECT_EQ(range.range_end(), std::string(1, '\0'));
  EXPECT_EQ(range.limit(), 5);
  EXPECT_EQ(range.sort_order(), etcdserverpb::RangeRequest::DESCEND);
  EXPECT_EQ(client->first.status, 200);
  EXPECT_EQ(client->first.content_type, "application/json");
  EXPECT_EQ(client->body,
            R"({"header":{"revision":"9223372036854775807"},"kvs":[{"key":"Zm9v","mod_revision":"7","value":"AP8="}],)"
            R"("more":true})");
  EXPECT_TRUE(client->ended);
  for (const std::string older : {"/v3beta", "/v3alpha"}) {
    EXPECT_EQ(Post(older + "/kv/range", R"({"key":"Zm9v"})")->first.status, 200) << older;
  }
}

TEST_F(JsonGatewayTest, TransactionsAndTheirResponsesNestAsDeeplyAsOverGrpc) {
  etcdserverpb::TxnRequest request;
  request.add_success()->mutable_request_put()->set_key("n");
  etcdserverpb::TxnResponse response;
  std::string request_json = R"({"x":"}\"{","success":[{"request_put":{"key":"bg=="}}]})";
  std::string response_json = "{}";
  std::string received;
  methods.Add("/etcdserverpb.KV/Txn", RpcUnary([&](std::string_view bytes, const std::shared_ptr<RpcCall>& call) {
                received = bytes;
                call->Send(response.SerializeAsString());
                call->Finish({});
              }));
  for (int depth = 1; depth <= 128; ++depth) {
    ASSERT_EQ(Post("/v3/kv/txn", request_json)->body, response_json) << depth;
    ASSERT_EQ(received, request.SerializeAsString()) << depth;
    auto inner_request = std::exchange(request, {});
    *request.add_success()->mutable_request_txn() = std::move(inner_request);
    request.add_failure()->mutable_request_txn();
    request_json = R"({"success":[{)" + std::string(depth % 3 == 0 ? R"("requestTxn" : )" : R"("request_txn":)") +
                   request_json + R"(}],"failure":[{"request_txn":{}}]})";
    auto inner_response = std::exchange(response, {});
    *response.add_responses()->mutable_response_txn() = std::move(inner_response);
    response_json = R"({"responses":[{"response_txn":)" + response_json + "}]}";
  }
  EXPECT_EQ(Post("/v3/kv/txn", std::string(100'000, '{'))->first.status, 400);
  for (size_t bytes = 1; bytes < request_json.size(); bytes += 97) {
    EXPECT_EQ(Post("/v3/kv/txn", request_json.substr(0, bytes))->first.status, 400) << bytes;
  }
}

TEST_F(JsonGatewayTest, ErrorsHaveCodeTextAndStatus) {
  const auto refused = Post("/v3/kv/range", "");
  EXPECT_EQ(refused->first.status, 400);
  EXPECT_EQ(refused->body, R"({"error":"a \"key\"","message":"a \"key\"","code":3})");
  for (const std::string bad : {"{", "[]", "7", R"({"key":1.5})", R"({"key":"Zm9v"}})", "\xff", R"({"key":"\)"}) {
    const auto client = Post("/v3/kv/range", bad);
    EXPECT_EQ(client->first.status, bad == R"({"key":"Zm9v"}})" ? 200 : 400) << bad;
    EXPECT_TRUE(client->ended);
  }
  EXPECT_EQ(Post("/v3/kv/put", "{}")->first.status, 501) << "the server has no such method";
  EXPECT_EQ(Post("/v3/kv/range", "", "GET")->first.status, 405);
  EXPECT_EQ(Post("/v3/kv/nothing", "{}")->first.status, 404);
  EXPECT_FALSE(gateway.Serve({.method = "GET", .path = "/health", .query = {}, .body = {}}, nullptr));
  EXPECT_FALSE(gateway.Serve({.method = "GET", .path = "/v2/keys", .query = {}, .body = {}}, nullptr));
}

TEST_F(JsonGatewayTest, ACallEndsAtItsTimeout) {
  const auto client = std::make_shared<Client>();
  gateway.Serve({.method = "POST", .path = "/v3/kv/range", .body = R"({"key":"bGF0ZXI="})", .timeout_micros = 300},
                client);
  clock.Advance(299);
  EXPECT_EQ(kept->metadata().timeout_micros, 300);
  EXPECT_FALSE(client->ended);
  clock.Advance(1);
  EXPECT_TRUE(kept->ended());
  EXPECT_EQ(client->first.status, 504);
  EXPECT_EQ(client->body, R"({"error":"context deadline exceeded","message":"context deadline exceeded","code":4})");
}

TEST_F(JsonGatewayTest, ATimeoutOfZeroIsNoLimit) {
  const auto client = std::make_shared<Client>();
  gateway.Serve({.method = "POST", .path = "/v3/kv/range", .body = R"({"key":"bGF0ZXI="})", .timeout_micros = 0},
                client);
  clock.Advance(1'000'000);
  EXPECT_FALSE(kept->metadata().timeout_micros.has_value());
  EXPECT_FALSE(client->ended);
}

TEST_F(JsonGatewayTest, AWebSocketIgnoresItsTimeout) {
  for (const bool is_malformed : {false, true}) {
    const auto client = std::make_shared<Client>();
    client->message = "{}";
    HttpRequest request{
        .method = "GET", .path = "/v3/watch", .is_websocket = true, .has_malformed_timeout = is_malformed};
    if (!is_malformed) request.timeout_micros = 300;
    gateway.Serve(request, client);
    client->TakeAll();
    clock.Advance(1'000'000);
    EXPECT_FALSE(kept->metadata().timeout_micros.has_value());
    SendEvent("a");
    EXPECT_TRUE(client->body.contains("events")) << client->body;
    EXPECT_FALSE(client->ended);
    client->Leave();
  }
}

TEST_F(JsonGatewayTest, AMalformedTimeoutIsRefusedInJson) {
  for (const char* path : {"/v3/kv/range", "/v3/watch"}) {
    const auto client = std::make_shared<Client>();
    gateway.Serve({.method = "POST", .path = path, .body = R"({"key":"bGF0ZXI="})", .has_malformed_timeout = true},
                  client);
    EXPECT_EQ(kept, nullptr);
    EXPECT_EQ(client->first.status, 400);
    EXPECT_EQ(client->first.content_type, "application/json");
    const auto error = nlohmann::json::parse(client->body);
    EXPECT_EQ(error.at("code"), 3);
    EXPECT_TRUE(error.at("message").get<std::string>().starts_with("invalid Grpc-Timeout"));
  }
}

TEST_F(JsonGatewayTest, AStreamEndsAtItsTimeout) {
  const auto client = std::make_shared<Client>();
  gateway.Serve({.method = "POST", .path = "/v3/watch", .body = "{}", .timeout_micros = 300}, client);
  SendEvent("a");
  clock.Advance(300);
  EXPECT_EQ(log.back(), "ended");
  EXPECT_TRUE(client->ended);
  EXPECT_TRUE(client->body.contains("context deadline exceeded")) << client->body;
}

TEST_F(JsonGatewayTest, AStreamGoesOnLineByLineUntilItsClientLeaves) {
  const auto client = Post("/v3/watch", R"({"create_request":{"key":"YQ=="}} {"create_request":{"key":"Yn0="}})");
  EXPECT_EQ(log, (std::vector<std::string>{"watch a", "watch b}", "half closed"}));
  EXPECT_EQ(client->pieces, 0);
  SendEvent("a");
  SendEvent("b");
  EXPECT_EQ(client->first.status, 200);
  EXPECT_EQ(client->body,
            "{\"result\":{\"events\":[{\"kv\":{\"key\":\"YQ==\"}}]}}\n"
            "{\"result\":{\"events\":[{\"kv\":{\"key\":\"Yg==\"}}]}}\n");
  EXPECT_FALSE(client->ended);
  client->Leave();
  EXPECT_TRUE(kept->ended());
  EXPECT_EQ(log.back(), "ended");
}

TEST_F(JsonGatewayTest, AClientMayRequireALeader) {
  for (const bool has_leader : {false, true}) {
    const auto client = std::make_shared<Client>();
    ASSERT_TRUE(gateway.Serve({.method = "POST", .path = "/v3/watch", .body = "{}", .has_leader = has_leader}, client));
    clock.Advance(0);
    EXPECT_EQ(kept->metadata().has_leader, has_leader);
    client->Leave();
  }
}

TEST_F(JsonGatewayTest, ASlowClientHoldsItsStreamBack) {
  const auto client = Post("/v3/watch", R"({"create_request":{"key":"YQ=="}})");
  const std::string key(100'000, 'k');
  for (int i = 0; i < 10; ++i) SendEvent(key);
  EXPECT_GT(kept->unsent_bytes(), 0u);
  EXPECT_LT(client->unsent, 600'000u);
  for (int i = 0; i < 10; ++i) client->TakeAll();
  EXPECT_EQ(kept->unsent_bytes(), 0u);
  EXPECT_GT(client->body.size(), 1'000'000u);
  EXPECT_EQ(log.back(), "progress");
  kept->Finish({RpcCode::kUnavailable, "no leader"});
  clock.Advance(0);
  EXPECT_TRUE(client->ended);
  EXPECT_NE(client->body.find(R"({"error":{"grpc_code":14,"http_code":503,"message":"no leader","http_status":"Serv)"),
            std::string::npos);
}

TEST_F(JsonGatewayTest, ALongResponseIsConvertedAsItIsReadAndEqualsProtobufsJson) {
  etcdserverpb::WatchResponse response;
  response.mutable_header()->set_member_id(UINT64_MAX);
  response.set_watch_id(-1);
  response.set_fragment(true);
  response.set_cancel_reason("a \"b\"\n\u65e5");
  for (size_t i = 0; i < 3000; ++i) {
    mvccpb::Event& event = *response.add_events();
    event.set_type(static_cast<mvccpb::Event::EventType>(i % 3));
    if (i % 5 != 0) event.mutable_kv()->set_value(std::string(i == 7 ? 1'000'000 : i % 11, static_cast<char>(i)));
    if (i % 7 == 0) event.mutable_prev_kv()->set_lease(INT64_MIN);
  }
  google::protobuf::util::JsonPrintOptions options;
  options.preserve_proto_field_names = true;
  std::string expected;
  ASSERT_TRUE(google::protobuf::util::MessageToJsonString(response, &expected, options).ok());
  // The suffix holds an unknown group, and a known field of the wrong type.
  const std::string bytes = response.SerializeAsString() + "\x7b\x10\x01\x7c\x15zzzz";
  std::vector<std::string> pieces;
  for (size_t at = 0; at < bytes.size(); at += 20'000) pieces.push_back(bytes.substr(at, 20'000));

  const auto client = Post("/v3/watch", "{}");
  kept->SendPieces(pieces);
  clock.Advance(0);
  EXPECT_LT(kept->unsent_bytes(), bytes.size() + 100'000);
  while (client->unsent > 0) client->TakeAll();
  EXPECT_TRUE(client->body == "{\"result\":" + expected + "}\n");
  client->Leave();
  clock.Advance(0);
}

TEST_F(JsonGatewayTest, AClientThatLeavesEndsItsCall) {
  const auto client = Post("/v3/kv/range", R"({"key":"bGF0ZXI="})");
  ASSERT_NE(kept, nullptr);
  client->Leave();
  EXPECT_TRUE(kept->ended());
  clock.Advance(0);
  EXPECT_EQ(client->pieces, 0);
}

}  // namespace
}  // namespace lockstep::server
