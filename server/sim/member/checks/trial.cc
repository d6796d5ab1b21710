#include "server/sim/member/checks/trial.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "kvsm/api/auth.pb.h"
#include "server/sim/member/clients/workload.h"
#include "server/sim/member/process.h"

namespace lockstep::sim::member {

etcdserverpb::PutRequest TrialPut(int key, size_t bytes) {
  etcdserverpb::PutRequest put;
  put.set_key(absl::StrCat("trial/", key));
  put.set_value(std::string(bytes, 'v'));
  return put;
}

void Trial::Configure(std::function<void(server::Settings&)> change) {
  context.change_settings = std::move(change);
  Restart(fleet.Serving());
}

void Trial::Reset() {
  if (context.change_settings != nullptr) Configure(nullptr);
  Expect<etcdserverpb::PutResponse>(kPut, TrialPut(0, 1));
  etcdserverpb::CompactionRequest compaction;
  const auto deletion = OfAllTrialKeys<etcdserverpb::DeleteRangeRequest>();
  compaction.set_revision(Expect<etcdserverpb::DeleteRangeResponse>(kDeleteRange, deletion).header().revision());
  Expect<etcdserverpb::CompactionResponse>(kCompact, compaction);
  Sleep(context.pace_micros());
}

void Trial::RestartSome() {
  Restart(context.world.choices.Below(2) == 0 ? std::vector{&AnyMember()} : fleet.Serving());
}

void Trial::Restart(const std::vector<Host*>& hosts) {
  if (context.world.failed()) return;
  const uint64_t started = context.processes_started;
  for (Host* host : hosts) host->Stop();
  const auto is_back = [started](const Host* host) { return host->is_ready() && host->process()->id() > started; };
  Await("the members should be ready again", context.world.scenario.liveness_bound_micros,
        [&] { return std::ranges::all_of(hosts, is_back); });
  AwaitReady();
}

void Trial::AwaitReady() {
  const auto serves = [](const Host* host) { return host->is_ready() && host->is_listening(); };
  Await("the members should be ready", context.world.scenario.liveness_bound_micros,
        [&] { return std::ranges::all_of(fleet.Serving(), serves); });
  api.Reconnect();
  etcdserverpb::RangeRequest range;
  range.set_key("trial");
  Expect<etcdserverpb::RangeResponse>(kRange, range);
}

Host& Trial::AwaitLeader() {
  const std::vector<Host*> members = fleet.Members();
  const auto find = [&members] { return std::ranges::find_if(members, &Host::Leads); };
  Await("a member should lead", context.world.scenario.liveness_bound_micros, [&] { return find() != members.end(); });
  return context.world.failed() ? *members.front() : **find();
}

Host& Trial::AnyFollower() {
  std::vector<Host*> members = fleet.Members();
  std::erase(members, &AwaitLeader());
  return *context.Pick(members);
}

int64_t Trial::OpenIdleSessions(int count) {
  if (context.world.failed() || !zookeeper.StartIdleClients(count)) return 0;
  Await("the ZooKeeper sessions should open", context.world.scenario.liveness_bound_micros,
        [this] { return zookeeper.AreIdleClientsConnected(); });
  return context.world.failed() ? 0 : int64_t{1000} * context.tuning.zookeeper.session_timeout_millis_max;
}

void Trial::SilenceIdleSessions() {
  Await("the ZooKeeper clients should be connected", context.world.scenario.liveness_bound_micros,
        [this] { return zookeeper.AreIdleClientsConnected(); });
  if (!context.world.failed()) zookeeper.SilenceIdleClients();
}

server::RpcStatus Trial::Ask(const Method& method, const google::protobuf::Message& request,
                             google::protobuf::Message& response) {
  constexpr int kAttemptsMax = 8;
  // No callback runs once the run has failed.
  std::optional<server::RpcStatus> status;
  for (int attempt = 0; attempt < kAttemptsMax && !context.world.failed(); ++attempt) {
    status.reset();
    api.Start(
        AnyMember(), kRoot, method, {&request}, [&response]() -> google::protobuf::Message& { return response; },
        [&status](const server::RpcStatus& ended) { status = ended; });
    RunUntil([&status] { return status.has_value(); });
    if (!status.has_value() || !NeedsLogin(*status)) break;
    Sleep(context.pace_micros() / 2);
  }
  return status.value_or(server::RpcStatus{RpcCode::kAborted, "the run has failed"});
}

std::string Trial::LogIn() {
  if (api.token(context.clusters.back(), kRoot).empty()) return "";
  etcdserverpb::AuthenticateRequest login;
  login.set_name(kRoot);
  login.set_password(kRoot);
  etcdserverpb::AuthenticateResponse response;
  Ask({"/etcdserverpb.Auth/Authenticate"}, login, response);
  return response.token();
}

void Trial::CheckStatus(const Method& method, const google::protobuf::Message& request, const server::RpcStatus& status,
                        kvsm::Error error) {
  constexpr size_t kShownBytes = 100;
  const std::string expected(kvsm::InfoOf(error).text);
  if (expected.empty() ? status.ok() : status.text.starts_with(expected)) return;
  Require(false, absl::StrCat(method.grpc_name, " {", request.ShortDebugString().substr(0, kShownBytes), "} of ",
                              request.ByteSizeLong(), " bytes should end with '", expected.empty() ? "OK" : expected,
                              "', but ends with '", status.ok() ? "OK" : status.text, "'"));
}

HttpResult Trial::Fetch(HttpCall call) {
  if (call.address.empty()) call.address = ClientAddress(AnyMember().number(), context.clusters.back());
  std::optional<HttpResult> result;
  api.Fetch(std::move(call), context.world.scenario.request_timeout_micros,
            [&result](const HttpResult& ended) { result = ended; });
  RunUntil([&result] { return result.has_value(); });
  return result.value_or(HttpResult());
}

void Trial::Sleep(int64_t micros) {
  RunUntil([this, end = context.world.now + micros] { return context.world.now >= end; });
}

void Trial::RunUntil(const std::function<bool()>& is_done) {
  while (!is_done() && !context.world.failed()) context.RunNextTask();
}

void Trial::Await(std::string_view what, int64_t micros, const std::function<bool()>& holds) {
  for (const int64_t end = context.world.now + micros; !context.world.failed() && !holds();
       Sleep(context.pace_micros() / 4)) {
    if (context.world.now > end) Require(false, absl::StrCat(std::string(what), " within ", micros / 1000, " ms"));
  }
}

void Trial::Require(bool holds, std::string_view what) {
  if (!holds) context.world.Fail("PromiseKept", kNoNode, absl::StrCat(name, ": ", std::string(what)));
}

}  // namespace lockstep::sim::member
