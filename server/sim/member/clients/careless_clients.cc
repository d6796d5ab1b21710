#include "server/sim/member/clients/careless_clients.h"

#include <algorithm>
#include <climits>
#include <initializer_list>
#include <string_view>
#include <vector>

#include "absl/strings/str_cat.h"
#include "kvsm/machine.h"
#include "runtime/protos/descriptors.h"
#include "server/etcd/gateway/paths.h"
#include "server/sim/member/clients/workload.h"
#include "server/sim/service/request_generator.h"

namespace lockstep::sim::member {
namespace {

// This is longer than a member's own request timeout, together with the longest pause of a process.
constexpr int64_t kAnswerMicrosMax = 20'000'000;
// On slow hardware, a call may also wait for this many syncs and round trips: for its member to start, and then for
// itself.
constexpr int64_t kAnswerRoundsMax = 48;

bool IsAmong(const google::protobuf::MethodDescriptor& method, std::initializer_list<std::string_view> names) {
  return std::ranges::contains(names, method.name());
}

// Returns true if `method` may succeed for a user other than root while authentication is enabled. No such user has a
// permission for the generated keys, so a transaction must be empty, and a watch is cancelled.
bool IsOpenTo(const google::protobuf::MethodDescriptor& method, const std::string& user) {
  if (IsAmong(method, {"Authenticate", "AuthStatus", "Watch"})) return true;
  return !user.empty() && (method.service()->name() == "Lease" || IsAmong(method, {"Txn", "MemberList", "Status"}));
}

}  // namespace

struct CarelessClients::Call {
  const Host& host;
  const uint64_t generation;
  ClusterRecord& cluster;
  const int64_t revision_before;
  const google::protobuf::MethodDescriptor& method;
  const std::string user;
  bool lacks_permissions = false;
  bool must_be_answered = false;
  std::vector<std::unique_ptr<google::protobuf::Message>> requests = {};
  std::vector<std::unique_ptr<google::protobuf::Message>> responses = {};

  std::string Describe() const {
    std::string text = absl::StrCat(method.name(), " as '", user, "'");
    for (const auto& request : requests) absl::StrAppend(&text, " {", request->ShortDebugString(), "}");
    return text;
  }
};

void CarelessClients::Start() {
  is_enabled_ = context_.world.choices.Below(3) == 2;
  if (is_enabled_) SendBursts(INT_MAX);
}

void CarelessClients::SendLastRequests() {
  is_unrestricted_ = context_.clients_raise_alarms = true;
  api_.Reconnect();
  SendBursts(10);
}

void CarelessClients::SendBursts(int count) {
  const auto stream = context_.world.DrawAs(StreamKind::kClient, kCarelessClients);
  if (count == 0) return;
  Choices& choices = context_.world.choices;
  timer_.Set(choices.Between(5'000, 150'000), [this, count] { SendBursts(count - 1); });
  const Host* const host = fleet_.PickListeningMember();
  for (int64_t calls = choices.Between(1, 4); calls > 0 && host != nullptr; --calls) Send(*host);
}

void CarelessClients::Send(const Host& host) {
  Choices& choices = context_.world.choices;
  const google::protobuf::MethodDescriptor& drawn = DrawMethod(choices);
  if (!is_unrestricted_ && IsAmong(drawn, {"Alarm", "AuthEnable", "AuthDisable"})) return;
  ClusterRecord& cluster = *host.cluster();
  const auto call = std::make_shared<Call>(Call{host, host.generation(), cluster, cluster.newest_revision, drawn,
                                                context_.Pick<const char*>({kRoot, kRoot, kWriter, kAnonymous})});
  call->lacks_permissions = call->user != kRoot && host.is_ready() && host.store()->auth().enabled();
  Api::Requests requests;
  for (int64_t count = choices.Between(1, drawn.client_streaming() ? 4 : 1); count > 0; --count) {
    call->requests.push_back(DrawMessage(choices, *drawn.input_type(), {.revision = cluster.newest_revision}));
    requests.push_back(call->requests.back().get());
  }

  const std::string grpc_name = absl::StrCat("/", runtime::WireName(drawn.service()->full_name()), "/", drawn.name());
  const std::string_view path = server::GatewayPathOf(runtime::WireName(drawn.full_name()));
  const std::string json_path = "/v3" + std::string(path);
  Method method{grpc_name.c_str(), path.empty() ? nullptr : json_path.c_str()};
  if (drawn.server_streaming()) {
    method.kind = drawn.client_streaming() ? Method::Kind::kOpenStream : Method::Kind::kWholeStream;
  }
  method.may_be_invalid = true;
  if (drawn.client_streaming() || IsAmong(drawn, {"Lock", "Campaign", "Observe"}) || choices.Below(4) == 3) {
    method.patience_micros = choices.Between(1, 500'000 >> choices.Below(10));
  } else if (is_unrestricted_) {
    method.patience_micros = kAnswerMicrosMax + kAnswerRoundsMax * context_.world.scenario.round_micros();
    call->must_be_answered = context_.world.checks.liveness;
  }

  if (context_.world.observer != nullptr) context_.Log(host.number(), "a client calls " + call->Describe());
  ++open_calls_;
  const auto add_response = [call]() -> google::protobuf::Message& {
    return *call->responses.emplace_back(NewMessage(*call->method.output_type()));
  };
  api_.Start(host, call->user, method, requests, add_response, [this, call](const server::RpcStatus& status) {
    --open_calls_;
    context_.Log(call->host.number(), absl::StrCat(call->method.name(), " ends: ", status.ok() ? "OK" : status.text));
    if (call->host.generation() != call->generation) return;
    call->lacks_permissions = call->lacks_permissions && !is_unrestricted_;
    Check(*call, status);
    if (status.ok() && call->method.name() == "Range") RepeatRange(call);
  });
}

void CarelessClients::Check(const Call& call, const server::RpcStatus& status) {
  if (call.must_be_answered && status.code == RpcCode::kDeadlineExceeded) {
    Fail("OutcomeKnown", call, "without faults, it gets no response");
  }
  if (call.lacks_permissions && !IsOpenTo(call.method, call.user)) {
    if (!call.responses.empty()) Fail("PermissionsEnforced", call, "it succeeds");
    if (Is(status, kvsm::Error::kPermissionDenied)) context_.Reach(Goal::kGeneratedCallDenied);
  }
  if (status.ok() && call.method.name() == "LeaseKeepAlive" && call.responses.size() != call.requests.size()) {
    Fail("WellFormedResponses", call, absl::StrCat("the stream ends well after ", call.responses.size(), " responses"));
  }
  for (const auto& response : call.responses) CheckPart(call, *response);
}

void CarelessClients::CheckPart(const Call& call, const google::protobuf::Message& part) {
  if (const auto* const pair = dynamic_cast<const mvccpb::KeyValue*>(&part)) return CheckPair(call, *pair);
  if (const auto* const header = dynamic_cast<const etcdserverpb::ResponseHeader*>(&part)) {
    const auto* const range = dynamic_cast<const etcdserverpb::RangeRequest*>(call.requests.front().get());
    const bool is_linearizable =
        range != nullptr ? !range->serializable() : IsAmong(call.method, {"Put", "DeleteRange"});
    if (!is_linearizable) return;
    if (header->revision() < call.revision_before) {
      Fail("Linearizability", call, absl::StrCat("revision ", header->revision(), " follows ", call.revision_before));
    }
    call.cluster.newest_revision = std::max(call.cluster.newest_revision, header->revision());
    return;
  }
  const google::protobuf::Reflection& access = *part.GetReflection();
  std::vector<const google::protobuf::FieldDescriptor*> fields;
  access.ListFields(part, &fields);
  for (const google::protobuf::FieldDescriptor* field : fields) {
    if (field->message_type() == nullptr) continue;
    if (!field->is_repeated()) CheckPart(call, access.GetMessage(part, field));
    for (int i = 0; field->is_repeated() && i < access.FieldSize(part, field); ++i) {
      CheckPart(call, access.GetRepeatedMessage(part, field, i));
    }
  }
}

void CarelessClients::CheckPair(const Call& call, const mvccpb::KeyValue& pair) {
  if (call.lacks_permissions) Fail("PermissionsEnforced", call, "it reveals " + pair.ShortDebugString());
  // Neither a deletion nor a response with only keys has the whole pair.
  if (pair.value().empty()) return;
  const auto& first = pairs_.try_emplace({call.cluster.number, pair.key(), pair.mod_revision()}, pair).first->second;
  if (first.SerializeAsString() == pair.SerializeAsString()) return;
  Fail("ResponsesAgree", call,
       absl::StrCat("it shows {", pair.ShortDebugString(), "}, and another showed {", first.ShortDebugString(), "}"));
}

// Reads the same range at the same revision again, usually from another member or through another protocol.
void CarelessClients::RepeatRange(const std::shared_ptr<Call>& call) {
  const Host* const host = fleet_.PickListeningMember();
  if (host == nullptr || host->cluster() != &call->cluster) return;
  auto request = dynamic_cast<const etcdserverpb::RangeRequest&>(*call->requests.front());
  auto first = dynamic_cast<const etcdserverpb::RangeResponse&>(*call->responses.front());
  if (request.revision() <= 0) request.set_revision(first.header().revision());
  first.clear_header();
  const auto compare = [this, call, first](const server::RpcStatus& status, const auto& responses) {
    if (!status.ok()) return;
    etcdserverpb::RangeResponse second = responses.front();
    second.clear_header();
    if (!first.kvs().empty()) context_.Reach(Goal::kGeneratedRangeRepeated);
    if (second.SerializeAsString() == first.SerializeAsString()) return;
    Fail("ResponsesAgree", *call,
         absl::StrCat("it gave {", first.ShortDebugString(), "}, and then {", second.ShortDebugString(), "}"));
  };
  api_.Call<etcdserverpb::RangeResponse>(*host, kRoot, kRange, request, compare);
}

void CarelessClients::Fail(const char* property, const Call& call, const std::string& evidence) {
  context_.world.Fail(property, {call.host.number(), 0}, absl::StrCat(call.Describe(), ": ", evidence));
}

}  // namespace lockstep::sim::member
