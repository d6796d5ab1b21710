#include "server/sim/member/clients/bad_requests.h"

#include <string>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "kvsm/api/kv.pb.h"
#include "server/http/grpc_format.h"
#include "server/sim/member/clients/monitor.h"
#include "server/sim/member/clients/rpc_response.h"
#include "server/sim/member/clients/workload.h"

namespace lockstep::sim::member {
namespace {

constexpr int64_t kRefusalTimeoutMicros = 1'000'000;
constexpr int64_t kFloodMicros = 400'000;
// A flood of requests that lasts this long makes the member evict the connection.
constexpr int64_t kLongFloodMicros = 2'500'000;
constexpr uint32_t kFloodStreams = 48;
// Two request bodies of this size nearly fill a connection's share of the client buffer budget.
constexpr size_t kUploadBytes = 30'000;

std::string GrpcFrame(const std::string& message) {
  std::string frame;
  server::AppendGrpcMessage(message, frame);
  return frame;
}

HttpCall GrpcCall(std::string method, std::string body) {
  return {.protocol = Protocol::kHttp2,
          .target = std::move(method),
          .headers = {{"content-type", "application/grpc"}},
          .body = std::move(body)};
}

HttpCall DrawMalformedHttp1(Context& context) {
  const std::string version = "GET /version HTTP/1.1\r\nHost: localhost\r\n";
  return {.raw = context.Pick<std::string>({
              version + "Content-Length: 0\r\nContent-Length: 5\r\n\r\nhello",
              version + "Content-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
              version + "Transfer-Encoding: chunked\r\n\r\nnot a size\r\n",
              version + "Host: other\r\n\r\n",
              version + "Content-Length: 999999999999\r\n\r\n",
              version + "Padding: " + std::string(20'000, 'x') + "\r\n\r\n",
              version + "Connection: Upgrade\r\nUpgrade: websocket\r\n\r\n",
              "GET version HTTP/1.1\r\nHost: x\r\n\r\n",
              "GET http://user@localhost/version HTTP/1.1\r\nHost: localhost\r\n\r\n",
              "GET /version HTTP/1.1\r\n\r\n",
              "GET /version HTTP/9\r\n\r\n",
          })};
}

HttpCall DrawMalformedJson(Context& context) {
  const auto protocol = static_cast<Protocol>(context.world.choices.Below(3));
  const char* const target = context.Pick<const char*>({"/v3/kv/range", "/v3/watch"});
  return {.protocol = protocol,
          .target = target,
          .body = context.Pick<std::string>({"{", "[1]", R"({"key": "a", "create_request": 7, "limit": "many"})"})};
}

HttpCall DrawMalformedFrame(Context& context) {
  using std::string_literals::operator""s;
  // The frames are, in order: an unmasked one, one of a reserved type, a continuation without a first frame, a
  // fragmented ping, and one that is too long.
  return {.protocol = Protocol::kWebSocket,
          .target = "/v3/watch",
          .raw = context.Pick<std::string>(
              {"\x81\x02{}", "\x83\x80mask", "\x80\x80mask", "\x09\x80mask", "\x81\xff\0\0\1\0\0\0\0\0mask"s})};
}

HttpCall DrawMalformedGrpc(Context& context) {
  etcdserverpb::RangeRequest range;
  range.set_key(kRegistersBegin);
  const std::string valid = GrpcFrame(range.SerializeAsString());
  return context.Pick<HttpCall>(
      {GrpcCall("/etcdserverpb.KV/Nothing", valid), GrpcCall(kRange.grpc_name, valid.substr(0, valid.size() - 1)),
       GrpcCall(kRange.grpc_name, "\1" + valid.substr(1)),
       GrpcCall(kRange.grpc_name, valid.substr(0, 1) + "\x7f" + valid.substr(2)),
       GrpcCall(kRange.grpc_name, GrpcFrame("\xff")), GrpcCall("/grpc.health.v1.Health/Check", GrpcFrame("\xff"))});
}

// A web page of another origin must not reach the member by DNS rebinding or through a WebSocket.
HttpCall DrawForeignRequest(Context& context) {
  const auto protocol = static_cast<Protocol>(context.world.choices.Below(3));
  HttpCall call{.protocol = protocol, .target = "/v3/maintenance/status", .body = "{}"};
  if (protocol == Protocol::kWebSocket) {
    call.headers["origin"] = "http://stranger.example";
  } else {
    call.headers["host"] = "stranger.example";
  }
  return call;
}

bool IsServed(const HttpResult& result, bool is_grpc) {
  if (result.status != 200) return false;
  const RpcResponse response = is_grpc ? DecodeGrpcResponse(result) : DecodeGatewayResponse(result, /*streams=*/false);
  return !response.messages.empty() || (response.status.has_value() && response.status->ok());
}

void CheckBufferBytes(Context& context, const Host& host, const HttpResult& metrics) {
  if (!metrics.is_complete) return;
  if (ReadMetric(metrics.body, "lockstep_client_buffer_evictions_total") > 0) {
    context.Reach(Goal::kStalledClientEvicted);
  }
  const double bytes = ReadMetric(metrics.body, "lockstep_client_buffer_bytes").value_or(0);
  if (8 * bytes > kClientBufferBytes) context.Reach(Goal::kUnreadResponsesHeld);
  // The accounts for requests and responses may each be exceeded by one message (runtime/limits/memory_budget.h).
  // Each connection may hold 16 KiB of requests beyond that.
  const double connections = ReadMetric(metrics.body, "lockstep_client_connections").value_or(0) +
                             ReadMetric(metrics.body, "lockstep_zookeeper_connections").value_or(0);
  const double bytes_max = 1.75 * kClientBufferBytes + connections * (16 << 10);
  if (bytes <= bytes_max) return;
  context.world.Fail(
      "BuffersBounded", {host.number(), 0},
      absl::StrCat("the client buffers hold ", bytes, " bytes, and their limit is ", bytes_max, "; responses take ",
                   ReadMetric(metrics.body, R"(lockstep_memory_bytes{account="responses"})").value_or(0)));
}

// Makes `call` on several connections at once, holds them open, and checks the member's buffers meanwhile.
void Flood(Context& context, Api& api, const Host& host, HttpCall call, int64_t connections) {
  call.address = ClientAddress(host.number(), *host.cluster());
  call.headers["token"] = api.token(*host.cluster(), kWriter);
  const int64_t micros = context.Pick<int64_t>({kFloodMicros, kLongFloodMicros});
  for (; connections > 0; --connections) api.Fetch(call, micros, [](const HttpResult&) {});
  // The metrics port has its own buffer budget, so it still responds when the client port's budget is exhausted.
  for (const int64_t delay_micros : {kFloodMicros / 2, micros}) {
    context.tasks.RunAfter(delay_micros, [&context, &api, &host] {
      api.Fetch({.address = MetricsAddress(host.number()), .method = "GET", .target = "/metrics"},
                kRefusalTimeoutMicros,
                [&context, &host](const HttpResult& metrics) { CheckBufferBytes(context, host, metrics); });
    });
  }
}

}  // namespace

void SendMalformedRequest(Context& context, Api& api, const Host& host) {
  const uint64_t kind = context.world.choices.Below(context.tuning.restricts_hosts ? 5 : 4);
  using Draw = HttpCall (*)(Context&);
  constexpr Draw kDraws[] = {DrawMalformedHttp1, DrawMalformedJson, DrawMalformedFrame, DrawMalformedGrpc,
                             DrawForeignRequest};
  HttpCall call = kDraws[kind](context);
  call.address = ClientAddress(host.number(), *host.cluster());
  const bool is_grpc = call.headers.contains("content-type");
  const std::string what = absl::CEscape((call.target + " " + call.raw + call.body).substr(0, 120));
  api.Fetch(std::move(call), kRefusalTimeoutMicros, [&context, &host, is_grpc, what](const HttpResult& result) {
    if (IsServed(result, is_grpc)) context.world.Fail("BadRequestsRefused", {host.number(), 0}, "it serves " + what);
    if (result.is_complete) context.Reach(Goal::kBadRequestRefused);
  });
}

void SendUnreadRequests(Context& context, Api& api, const Host& host) {
  etcdserverpb::TxnRequest txn;
  for (int i = 0; i < 32; ++i) {
    etcdserverpb::RangeRequest& range = *txn.add_success()->mutable_request_range();
    range.set_key(kRegistersBegin);
    range.set_range_end(kRegistersEnd);
    range.set_serializable(true);
  }
  const std::string large_range = absl::StrCat(R"({"serializable": true, "key": ")", std::string(20'000, 'a'), "\"}");
  HttpCall call =
      context.Pick<HttpCall>({GrpcCall("/etcdserverpb.KV/Txn", GrpcFrame(txn.SerializeAsString())),
                              {.protocol = Protocol::kHttp2, .method = "GET", .target = "/metrics"},
                              {.protocol = Protocol::kHttp2, .target = kRange.json_path, .body = large_range}});
  call.unread_copies = kFloodStreams;
  Flood(context, api, host, std::move(call), context.Pick<int64_t>({1, 6}));
}

void SendUnfinishedRequests(Context& context, Api& api, const Host& host) {
  HttpCall call{.protocol = Protocol::kHttp2,
                .target = kRange.json_path,
                .body = std::string(kUploadBytes, ' '),
                .keeps_sending = true,
                .unread_copies = 1};
  // 11, 16 and 24 connections fill half, three quarters and all of the client buffer budget's shared pool.
  Flood(context, api, host, std::move(call), context.Pick<int64_t>({11, 16, 24}));
}

}  // namespace lockstep::sim::member
