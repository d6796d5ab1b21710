// Fuzzes the handling of a client's bytes by the HTTP/1, HTTP/2 and WebSocket parsers and by the JSON gateway.
//
// The first byte selects how the rest is sent: as it is, as the body of a request, or after a WebSocket handshake. It
// also selects the size of the pieces in which the bytes arrive.
#include <google/protobuf/stubs/logging.h>

#include <memory>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "kvsm/api/kv.pb.h"
#include "kvsm/api/watch.pb.h"
#include "runtime/memory/memory_clock.h"
#include "server/etcd/gateway/json_gateway.h"
#include "server/http/testing/test_client.h"
#include "tests/fuzzers/fuzzer.h"

namespace lockstep::tests {
namespace {

using server::RpcCall;

enum Mode : uint8_t { kRaw, kTxnBody, kWatchBody, kWebSocket, kModes };

constexpr const char* kHandshake =
    "GET /v3/watch HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
    "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\nSec-WebSocket-Protocol: Bearer, t\r\nCookie: token=c\r\n\r\n";

std::string Post(const char* path, const std::string& body) {
  return absl::StrCat("POST ", path, " HTTP/1.1\r\nHost: x\r\nContent-Length: ", body.size(), "\r\n\r\n", body);
}

// EchoWatch answers each request with an event for the key that the request names.
class EchoWatch final : public server::RpcStream {
 public:
  EchoWatch(std::shared_ptr<RpcCall> call, int& served) : call_(std::move(call)), served_(served) {}
  void OnMessage(std::string_view message) override {
    etcdserverpb::WatchRequest request;
    if (!request.ParseFromString(std::string(message))) return call_->Finish({RpcCode::kInternal, "bad"});
    ++served_;
    etcdserverpb::WatchResponse response;
    response.add_events()->mutable_kv()->set_key(request.create_request().key());
    call_->Send(response.SerializeAsString());
  }
  void OnHalfClosed() override { call_->Finish({}); }
  void OnEnded() override {}

 private:
  const std::shared_ptr<RpcCall> call_;
  int& served_;
};

struct Outcome {
  std::string output;
  int served = 0;  // Counts the valid requests that reached the service.
};

Outcome Serve(std::string_view bytes, size_t piece_bytes) {
  Outcome outcome;
  std::vector<std::weak_ptr<RpcCall>> calls;
  runtime::MemoryClock clock;
  server::RpcMethods methods;
  methods.Add("/etcdserverpb.KV/Txn",
              server::RpcUnary([&](std::string_view message, const std::shared_ptr<RpcCall>& call) {
                calls.push_back(call);
                if (etcdserverpb::TxnRequest().ParseFromString(std::string(message))) ++outcome.served;
                call->Reply("");
              }));
  methods.Add("/etcdserverpb.Watch/Watch", server::RpcBegin([&](std::shared_ptr<RpcCall> call) {
                calls.push_back(call);
                return std::make_unique<EchoWatch>(std::move(call), outcome.served);
              }));
  server::JsonGateway gateway(clock, methods);
  const auto pages = [&gateway](const server::HttpRequest& request, const auto& reply) {
    if (!gateway.Serve(request, reply)) reply->Respond({.status = 404, .body = request.host + request.path});
  };
  server::HttpService service{.clock = clock, .scheduler = clock, .methods = methods, .pages = pages};
  server::HttpServer server(service);
  server::TestPipe pipe(server);
  for (size_t at = 0; at < bytes.size(); at += piece_bytes) {
    pipe.Write(bytes.substr(at, piece_bytes));
    clock.Advance(0);
  }
  outcome.output = pipe.Read();
  // Closing the connection must free all of its buffers and calls.
  pipe.Close();
  clock.Advance(200'000);
  LOCKSTEP_CHECK(server.connections() == 0 && server.memory().free_bytes() == server.memory().limits().total_bytes);
  for (const std::weak_ptr<RpcCall>& call : calls) LOCKSTEP_CHECK(call.expired());
  return outcome;
}

// Returns a WebSocket frame whose masking key is zero, so that the payload appears unchanged.
std::string WebSocketFrame(int first_byte, const std::string& payload) {
  return std::string{static_cast<char>(first_byte), static_cast<char>(0x80 | payload.size()), 0, 0, 0, 0} + payload;
}

std::string Http2Frame(char type, char flags, char stream, const std::string& payload) {
  return std::string{0, 0, static_cast<char>(payload.size()), type, flags, 0, 0, 0, stream} + payload;
}

// Returns the bytes that a client sends on an HTTP/2 connection with one POST. The headers are HPACK literals with
// names from the static table.
std::string Http2Post(const std::string& path, const std::string& type, const std::string& body) {
  const std::string headers =
      "\x83\x86\x44" + (static_cast<char>(path.size()) + path) + '\x5f' + static_cast<char>(type.size()) + type;
  return "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + Http2Frame(4, 0, 0, "") + Http2Frame(1, 4, 1, headers) +
         Http2Frame(0, 1, 1, body);
}

}  // namespace

std::vector<std::string> FuzzSeeds() {
  const std::string txn = R"({"compare":[{"key":"YQ==","target":"MOD","mod_revision":"7"}],"success":[)"
                          R"({"request_put":{"key":"YQ==","value":"Yg=="}},{"requestTxn":{"failure":[{}]}}]})";
  const std::string watch = R"({"create_request":{"key":"YQ==","filters":["NOPUT"],"x":"\"}\u00e9"}})";
  const auto seed = [](Mode mode, const std::string& bytes) { return static_cast<char>(mode + 5 * kModes) + bytes; };
  return {
      seed(kTxnBody, txn),
      seed(kWatchBody, watch + "\n" + R"({"cancel_request":{"watch_id":1}})"),
      seed(kRaw, Post("http://a:1/v3/kv/txn?b", txn) + "HEAD /none HTTP/1.0\r\nHost: a\r\n\r\n"),
      seed(kRaw,
           "POST /v3beta/watch HTTP/1.1\r\nHost: x\r\nExpect: 100-continue\r\nTransfer-Encoding: chunked\r\n\r\n"
           "1;a=\"b\"\r\n{\r\n1\r\n}\r\n0\r\nTrailer: c\r\n\r\nOPTIONS * HTTP/1.1\r\nHost: x\r\nConnection: "
           "close\r\n\r\n"),
      // This request arrives one byte at a time.
      static_cast<char>(kRaw) +
          std::string("POST /v3/watch HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n"),
      seed(kRaw, kHandshake + WebSocketFrame(0x81, watch)),
      seed(kWebSocket, WebSocketFrame(0x01, watch.substr(0, 9)) + WebSocketFrame(0x89, "ping") +
                           WebSocketFrame(0x80, watch.substr(9)) + std::string("\x82\xfe\0\2\0\0\0\0{}", 10) +
                           WebSocketFrame(0x88, "\x03\xe8")),
      seed(kRaw, Http2Post("/v3/watch", "application/json", watch)),
      seed(kRaw, Http2Post("/etcdserverpb.Watch/Watch", "application/grpc", server::GrpcMessage(""))),
  };
}

bool FuzzOne(std::string_view input) {
  if (input.empty()) return false;
  // Silence protobuf, which would otherwise log every string that is not UTF-8.
  const google::protobuf::LogSilencer silencer;
  const auto choice = static_cast<uint8_t>(input[0]);
  std::string bytes(input.substr(1));
  if (choice % kModes == kTxnBody) bytes = Post("/v3/kv/txn", bytes);
  if (choice % kModes == kWatchBody) bytes = Post("/v3/watch", bytes);
  if (choice % kModes == kWebSocket) bytes = kHandshake + bytes;
  const Outcome whole = Serve(bytes, bytes.size() + 1);
  const Outcome in_pieces = Serve(bytes, 1 + choice / kModes);
  // The output must not depend on how the input is split across reads. The check skips HTTP/2 and WebSocket, whose
  // frame order may vary. It also skips long inputs, because the size limit on HTTP chunk headers applies only to
  // headers that have arrived in part.
  const bool is_multiplexed =
      bytes.starts_with("PRI") || absl::AsciiStrToLower(bytes).find("websocket") != std::string::npos;
  if (!is_multiplexed && bytes.size() < 4096) LOCKSTEP_CHECK(whole.output == in_pieces.output);
  return in_pieces.served > 0;
}

}  // namespace lockstep::tests
