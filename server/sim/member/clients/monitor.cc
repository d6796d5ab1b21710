#include "server/sim/member/clients/monitor.h"

#include <google/protobuf/struct.pb.h>
#include <google/protobuf/util/json_util.h>

#include <set>
#include <string>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "kvsm/machine.h"
#include "server/rpc/health.pb.h"
#include "server/rpc/reflection.pb.h"

namespace lockstep::sim::member {
namespace {

// This timeout is longer than the one second that the server's health check waits for its own read.
constexpr int64_t kPageTimeoutMicros = 1'500'000;

HttpCall PageRequest(Context& context, const Host& host, std::string target) {
  Choices& choices = context.world.choices;
  const Protocol protocol = choices.Below(2) == 0 ? Protocol::kHttp1 : Protocol::kHttp2;
  return {.protocol = protocol,
          .address = ClientAddress(host.number(), *host.cluster()),
          .method = "GET",
          .target = std::move(target)};
}

// Calls a health check. A load balancer sends clients to any member that passes it, so a member that lags behind the
// cluster must not pass.
void CheckHealth(Context& context, Api& api, const Host& host) {
  const char* const target =
      context.Pick<const char*>({"/health", "/readyz", "/readyz?verbose", "/readyz/linearizable_read"});
  const int64_t acknowledged = host.cluster()->newest_revision;
  const uint64_t processes = context.processes_started;
  api.Fetch(PageRequest(context, host, target), kPageTimeoutMicros, [=, &context, &host](const HttpResult& result) {
    if (result.status == 503) context.Reach(Goal::kUnhealthyReported);
    if (result.status != 200 || context.processes_started != processes || host.store() == nullptr) return;
    if (host.store()->revision() >= acknowledged) return;
    context.world.Fail("HealthTruthful", {host.number(), 0},
                       absl::StrCat(target, " succeeds at revision ", host.store()->revision(), ", but revision ",
                                    acknowledged, " had been acknowledged before"));
  });
}

// Returns what Prometheus would reject in a page of metrics, or an empty string.
std::string FindInvalidMetric(const std::string& page) {
  std::set<absl::string_view> series;
  for (const absl::string_view line : absl::StrSplit(page, '\n', absl::SkipEmpty())) {
    if (line.front() == '#') continue;
    const size_t space = line.rfind(' ');
    double value = 0;
    const bool has_value = space != absl::string_view::npos && absl::SimpleAtod(line.substr(space + 1), &value);
    if (!has_value || !series.insert(line.substr(0, space)).second) return std::string(line);
  }
  return series.empty() ? "no metric" : "";
}

// Every answer of the AdminServer must be JSON, whatever paths the clients have watched.
void CheckAdminServer(Context& context, Api& api, const Host& host) {
  const auto name = context.Pick<std::string>({"ruok", "monitor", "stats", "leader", "connections", "dump", "watches",
                                               "watches_by_path", "voting_view", "zabstate", "configuration", "x"});
  HttpCall call = PageRequest(context, host, "/commands/" + name);
  call.address = AdminServerAddress(host.number());
  api.Fetch(std::move(call), kPageTimeoutMicros, [&context, &host, name](const HttpResult& result) {
    if (!result.is_complete) return;
    google::protobuf::Struct answer;
    const bool is_json = google::protobuf::util::JsonStringToMessage(result.body, &answer).ok();
    if (is_json && (*answer.mutable_fields())["command"].string_value() == name) return;
    context.world.Fail("WellFormedResponses", {host.number(), 0},
                       absl::StrCat(name, " is answered with ", result.body));
  });
}

void CheckMetrics(Context& context, Api& api, const Host& host) {
  if (HasZooKeeperPort(context, host.number(), host.command_line())) CheckAdminServer(context, api, host);
  HttpCall call = PageRequest(context, host, "/metrics");
  if (context.world.choices.Below(2) != 0) call.address = MetricsAddress(host.number());
  api.Fetch(std::move(call), kPageTimeoutMicros, [&context, &host](const HttpResult& result) {
    if (!result.is_complete || result.status != 200) return;
    const std::string invalid = FindInvalidMetric(result.body);
    if (!invalid.empty()) context.world.Fail("WellFormedResponses", {host.number(), 0}, "/metrics has: " + invalid);
  });
}

// Fetches one of the pages whose HTTP status does not depend on the state of the cluster, and checks it.
void CheckPage(Context& context, Api& api, const Host& host) {
  struct Page {
    const char* method;
    const char* target;
    int status;
  };
  const Page page = context.Pick<Page>({{"GET", "/version", 200},
                                        {"HEAD", "/version", 200},
                                        {"GET", "/members", 200},
                                        {"GET", "/livez?verbose", 200},
                                        {"GET", "/health?serializable=true&exclude=NOSPACE", 200},
                                        {"GET", "/readyz/nothing", 404},
                                        {"GET", "/recording", 404},
                                        {"OPTIONS", "/v3/kv/range", 200},
                                        {"POST", "/version", 405},
                                        {"PUT", "/version", 405}});
  HttpCall call = PageRequest(context, host, page.target);
  call.method = page.method;
  call.headers["origin"] = kTrustedOrigin;
  api.Fetch(std::move(call), kPageTimeoutMicros, [&context, &host, page](const HttpResult& result) {
    // Any request gets 503 while the client buffers are full.
    if (!result.is_complete || result.status == page.status || result.status == 503) return;
    context.world.Fail("WellFormedResponses", {host.number(), 0},
                       absl::StrCat(page.method, " ", page.target, " has status ", result.status));
  });
}

void CheckGrpcHealth(Context& context, Api& api, const Host& host) {
  using grpc::health::v1::HealthCheckResponse;
  const Method method = context.Pick<Method>({{"/grpc.health.v1.Health/Check", nullptr},
                                              {"/grpc.health.v1.Health/Watch", nullptr, Method::Kind::kOpenStream}});
  const bool is_known = context.world.choices.Below(4) != 3;
  grpc::health::v1::HealthCheckRequest request;
  if (!is_known) request.set_service("nothing");
  api.Call<HealthCheckResponse>(host, kAnonymous, method, request, [=, &context](const auto&, const auto& responses) {
    for (const HealthCheckResponse& response : responses) {
      if ((response.status() != HealthCheckResponse::SERVICE_UNKNOWN) == is_known) continue;
      context.world.Fail("WellFormedResponses", kNoNode, "a health check has status " + response.ShortDebugString());
    }
  });
}

void CheckReflection(Context& context, Api& api, const Host& host) {
  using grpc::reflection::v1::ServerReflectionResponse;
  constexpr Method kReflect{"/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo", nullptr,
                            Method::Kind::kWholeStream};
  grpc::reflection::v1::ServerReflectionRequest request;
  const uint64_t kind = context.world.choices.Below(6);
  if (kind == 0) request.set_list_services("");
  if (kind == 1) request.set_file_containing_symbol("etcdserverpb.KV");
  if (kind == 2) request.set_all_extension_numbers_of_type("etcdserverpb.PutRequest");
  if (kind == 3) request.set_file_by_filename("nothing.proto");
  if (kind == 4) request.mutable_file_containing_extension()->set_containing_type("etcdserverpb.PutRequest");
  const bool exists = kind <= 2;
  api.Call<ServerReflectionResponse>(
      host, kAnonymous, kReflect, request, [=, &context](const auto& status, const auto& responses) {
        if (!status.ok() || (responses.size() == 1 && responses.front().has_error_response() != exists)) return;
        context.world.Fail("WellFormedResponses", kNoNode, "reflection is wrong about " + request.ShortDebugString());
      });
}

}  // namespace

void SendMonitoringRequest(Context& context, Api& api, const Host& host) {
  using Check = void (*)(Context&, Api&, const Host&);
  context.Pick<Check>({CheckHealth, CheckHealth, CheckMetrics, CheckPage, CheckGrpcHealth, CheckReflection})(context,
                                                                                                             api, host);
}

std::optional<double> ReadMetric(const std::string& page, const std::string& name) {
  const size_t at = page.find("\n" + name + " ");
  if (at == std::string::npos) return std::nullopt;
  return std::stod(page.substr(at + name.size() + 2, 32));
}

}  // namespace lockstep::sim::member
