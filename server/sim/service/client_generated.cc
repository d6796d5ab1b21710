#include "server/sim/service/client_generated.h"

#include <algorithm>
#include <string>
#include <type_traits>

#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "google/protobuf/text_format.h"
#include "kvsm/api/auth.pb.h"
#include "kvsm/txn.h"
#include "server/sim/service/client_users.h"
#include "server/sim/service/request_generator.h"
#include "server/sim/service/request_rules.h"

namespace lockstep::sim {
namespace {

// A user and a role of this name come and go.
constexpr char kExtraName[] = "extra";

constexpr int64_t kReusedLease = -2;

// Returns `request` as text, without the unknown fields that make it unique.
template <typename Request>
std::string WithoutMarks(Request request) {
  request.DiscardUnknownFields();
  return request.ShortDebugString();
}

}  // namespace

// The keys are those that only the judge follows. The mark tells equal requests apart in the log.
template <typename Request>
Request GeneratedClients::Draw(uint32_t number) {
  Vocabulary vocabulary{.revision = calls_.revision(number),
                        .compact_revision = std::max<int64_t>(1, judge_.ledger().compact_revision()),
                        .keys = {"x0", "x1", "x2", "x", "x1", "x", "xc50", "xz"},
                        .range_ends = {"y", "y", "xz", "xz", "x1", "x2", "xc7", std::string(1, '\0')},
                        .names = {kGuestsRole, kGuestsRole, kExtraName},
                        .ids = {kReusedLease}};
  for (const auto& [id, life] : judge_.ledger().leases()) {
    if (life.ended == 0) vocabulary.ids.push_back(id);
  }
  return ReadMessage<Request>(calls_.Marked(*DrawMessage(world_.choices, *Request::descriptor(), vocabulary)));
}

template <typename Request>
void GeneratedClients::CheckError(const Asked& asked, bool is_guest, const Request& request,
                                  const CallOutcome& outcome) {
  using kvsm::Error;
  const Error error = outcome.error;
  const bool is_called_malformed = error == Error::kEmptyKey || error == Error::kDuplicateKey ||
                                   error == Error::kValueProvided || error == Error::kLeaseProvided;
  if (IsWellFormed(request) ? is_called_malformed : outcome.end == CallEnd::kOk) {
    judge_.Fail("ValidationProp", absl::StrCat("{", WithoutMarks(request), "} ends with '", outcome.text, "'"));
  }
  if (error == Error::kPermissionDenied && !is_guest)
    judge_.Fail("AccessProp", "root is denied " + WithoutMarks(request));
  if constexpr (std::is_same_v<Request, etcdserverpb::RangeRequest>) {
    if (error == Error::kCompacted || error == Error::kFutureRev) judge_.ReadFailed(asked, request, error);
    if (error == Error::kPermissionDenied)
      judge_.ClosedTo(kGuestUser, asked, !request.serializable(), request.key(), request.range_end());
  }
}

template <typename Response, typename Request>
void GeneratedClients::Send(uint32_t number, bool is_guest, OperationKind kind, const char* method,
                            const Request& request, const std::function<void(const Asked&, const Response&)>& check) {
  calls_.Open(number, kind, absl::StrCat(is_guest ? "guest: " : "", method, " ", WithoutMarks(request)));
  const uint32_t server = calls_.ChooseServer();
  const Asked asked = judge_.Ask(server, request.SerializeAsString(), /*own=*/kind == OperationKind::kWrite);
  const auto told = [=, this](const CallOutcome& outcome) {
    if (outcome.end == CallEnd::kOk) {
      const auto response = ReadMessage<Response>(outcome.response);
      check(asked, response);
      if constexpr (requires { response.header(); }) calls_.Saw(number, response.header().revision());
    }
    if constexpr (requires { IsWellFormed(request); }) CheckError(asked, is_guest, request, outcome);
    if (outcome.end == CallEnd::kRefused && kind == OperationKind::kWrite) judge_.Refused(asked);
    calls_.Close(number, outcome, server);
  };
  calls_.Call(number, server, method, asked.request, calls_.TimeoutMicros(), told, is_guest);
}

template <typename Response, typename Request>
void GeneratedClients::Write(uint32_t number, bool is_guest, const char* method, kvsm::CommandKind kind,
                             const Request& request) {
  Send<Response>(number, is_guest, OperationKind::kWrite, method, request,
                 [this, kind](const Asked& asked, const Response& response) { judge_.Wrote(asked, kind, response); });
}

void GeneratedClients::CheckRange(const Asked& asked, bool is_guest, const etcdserverpb::RangeRequest& request,
                                  const etcdserverpb::RangeResponse& response) {
  judge_.Read(asked, request, response);
  if (!is_guest) return;
  judge_.ShownTo(kGuestUser, asked, !request.serializable(), request.key(), request.range_end(),
                 response.header().revision());
}

void GeneratedClients::CheckReads(const Asked& asked, bool is_guest, int64_t revision,
                                  const etcdserverpb::TxnRequest& request, const etcdserverpb::TxnResponse& response) {
  for (const etcdserverpb::Compare& compare : request.compare()) {
    if (is_guest) judge_.ShownTo(kGuestUser, asked, /*fresh=*/false, compare.key(), compare.range_end(), revision);
  }
  if (response.succeeded() != judge_.ledger().Compares(request, revision)) {
    return judge_.Fail("LogOrderProp",
                       absl::StrCat("{", WithoutMarks(request), "} takes the wrong branch at revision ", revision));
  }
  const auto& branch = response.succeeded() ? request.success() : request.failure();
  if (branch.size() != response.responses_size()) {
    return world_.Fail("LogOrderProp", kNoNode, "a transaction's responses are not those of its branch");
  }
  for (int i = 0; i < branch.size(); ++i) {
    const etcdserverpb::ResponseOp& part = response.responses(i);
    if (branch[i].has_request_range()) CheckRange(asked, is_guest, branch[i].request_range(), part.response_range());
    if (branch[i].has_request_txn())
      CheckReads(asked, is_guest, revision, branch[i].request_txn(), part.response_txn());
  }
}

// Returns an operation with few options. Most such operations succeed, and overlap.
etcdserverpb::RequestOp GeneratedClients::DrawPlainOperation(uint32_t number) {
  const auto drawn = Draw<etcdserverpb::DeleteRangeRequest>(number);
  etcdserverpb::RequestOp operation;
  const uint64_t kind = world_.choices.Below(3);
  if (kind == 0) operation.mutable_request_put()->set_key(drawn.key());
  if (kind == 1) *operation.mutable_request_delete_range() = drawn;
  if (kind == 2) {
    operation.mutable_request_range()->set_key(drawn.key());
    operation.mutable_request_range()->set_range_end(drawn.range_end().empty() ? "y" : drawn.range_end());
  }
  return operation;
}

etcdserverpb::TxnRequest GeneratedClients::DrawTxn(uint32_t number) {
  namespace api = etcdserverpb;
  // Most long transactions write some key twice, and would never get past the validation.
  auto txn = Draw<api::TxnRequest>(number);
  const bool is_plain = world_.choices.Below(3) == 2;
  if (is_plain) txn = ReadMessage<api::TxnRequest>(calls_.Marked(api::TxnRequest()));
  for (uint64_t more = is_plain ? 8 : world_.choices.Below(2) * 8; more > 0; --more) {
    api::TxnRequest longer = txn;
    *longer.add_success() = is_plain ? DrawPlainOperation(number) : Draw<api::RequestOp>(number);
    if (IsWellFormed(longer)) txn = std::move(longer);
  }
  if (world_.choices.Below(4) == 3) {
    // Few transactions would be read-only by chance.
    for (auto* const branch : {txn.mutable_success(), txn.mutable_failure()}) {
      const auto writes = [](const api::RequestOp& operation) { return !operation.has_request_range(); };
      branch->erase(std::remove_if(branch->begin(), branch->end(), writes), branch->end());
    }
  }
  if (world_.choices.Below(6) == 5) {
    // Few would read at several revisions that still exist, and so take long enough to meet a compaction.
    txn.clear_success();
    txn.clear_failure();
    for (int64_t ranges = world_.choices.Between(2, 8); ranges > 0; --ranges) {
      api::RangeRequest& range = *txn.add_success()->mutable_request_range() = Draw<api::RangeRequest>(number);
      range.set_revision(world_.choices.Between(judge_.ledger().compact_revision(), judge_.ledger().revision()));
    }
  }
  if (world_.choices.Below(3) == 2) {
    // The same operations run in the other branch.
    txn.mutable_success()->Swap(txn.mutable_failure());
    api::Compare& never = *txn.add_compare();
    never.set_key("x1");
    never.set_version(-1);
  }
  return txn;
}

void GeneratedClients::Act(uint32_t number, bool is_guest) {
  namespace api = etcdserverpb;
  using kvsm::CommandKind;
  constexpr OperationKind kRead = OperationKind::kRead;
  const uint64_t call = world_.choices.Below(16);
  if (call < 4) {
    return Write<api::PutResponse>(number, is_guest, "/etcdserverpb.KV/Put", CommandKind::kPut,
                                   Draw<api::PutRequest>(number));
  }
  if (call < 6) {
    return Write<api::DeleteRangeResponse>(number, is_guest, "/etcdserverpb.KV/DeleteRange", CommandKind::kDeleteRange,
                                           Draw<api::DeleteRangeRequest>(number));
  }
  if (call < 9) {
    const auto range = Draw<api::RangeRequest>(number);
    const auto check = [=, this](const Asked& asked, const auto& response) {
      CheckRange(asked, is_guest, range, response);
    };
    // The messages of a stream merge into one response.
    if (call == 8) {
      return Send<api::RangeStreamResponse>(
          number, is_guest, kRead, "/etcdserverpb.KV/RangeStream", range,
          [check](const Asked& asked, const auto& merged) { check(asked, merged.range_response()); });
    }
    return Send<api::RangeResponse>(number, is_guest, kRead, "/etcdserverpb.KV/Range", range, check);
  }
  if (call == 9 && is_guest) {
    return Write<api::LeaseRevokeResponse>(number, is_guest, "/etcdserverpb.Lease/LeaseRevoke",
                                           CommandKind::kLeaseRevoke, Draw<api::LeaseRevokeRequest>(number));
  }
  if (call < 12 && is_guest) {
    const auto check = [this](const Asked& asked, const api::LeaseTimeToLiveResponse& response) {
      for (const std::string& key : response.keys()) {
        judge_.ShownTo(kGuestUser, asked, /*fresh=*/true, key, "", response.header().revision());
      }
    };
    return Send<api::LeaseTimeToLiveResponse>(number, is_guest, kRead, "/etcdserverpb.Lease/LeaseTimeToLive",
                                              Draw<api::LeaseTimeToLiveRequest>(number), check);
  }
  const api::TxnRequest txn = DrawTxn(number);
  if (!kvsm::IsReadOnly(txn)) {
    judge_.Expect(txn);
    return Write<api::TxnResponse>(number, is_guest, "/etcdserverpb.KV/Txn", CommandKind::kTxn, txn);
  }
  const auto check = [=, this](const Asked& asked, const api::TxnResponse& response) {
    CheckReads(asked, is_guest, response.header().revision(), txn, response);
  };
  Send<api::TxnResponse>(number, is_guest, kRead, "/etcdserverpb.KV/Txn", txn, check);
}

void GeneratedClients::UseStream(uint32_t number, bool may_be_guest) {
  const bool is_watch = world_.choices.Below(4) != 3;
  const char* const method = is_watch ? "/etcdserverpb.Watch/Watch" : "/etcdserverpb.Lease/LeaseKeepAlive";
  calls_.Open(number, OperationKind::kRead, method);
  const uint32_t client = may_be_guest && world_.choices.Below(2) == 1 ? kGuestsFrom + number : number;
  const uint32_t server = calls_.ChooseServer();
  const uint64_t call = connections_.Begin(client, server, method, false, {nullptr, [](const server::RpcStatus&) {}});
  calls_.MaybeReadSlowly(number, call);
  ContinueStream(number, call, is_watch, 1 + world_.choices.Below(8));
  calls_.Close(number, Answer::kOk, server);
}

void GeneratedClients::ContinueStream(uint32_t number, uint64_t call, bool is_watch, uint64_t requests) {
  if (requests == 0) {
    if (world_.choices.Below(2) == 1) connections_.HalfClose(call);
    const int64_t lifetime = world_.choices.Between(0, 12 * world_.scenario.election_timeout_micros);
    return calls_.Later(number, lifetime, [this, call] { connections_.Cancel(call); });
  }
  connections_.Write(call, is_watch ? Draw<etcdserverpb::WatchRequest>(number).SerializeAsString()
                                    : Draw<etcdserverpb::LeaseKeepAliveRequest>(number).SerializeAsString());
  calls_.Later(number, world_.choices.Below(2) == 0 ? 0 : calls_.ThinkTime(),
               [=, this] { ContinueStream(number, call, is_watch, requests - 1); });
}

void GeneratedClients::ReuseLease(uint32_t number) {
  namespace api = etcdserverpb;
  if (world_.choices.Below(3) == 2) {
    return Write<api::LeaseRevokeResponse>(number, false, "/etcdserverpb.Lease/LeaseRevoke",
                                           kvsm::CommandKind::kLeaseRevoke, Draw<api::LeaseRevokeRequest>(number));
  }
  auto grant = Draw<api::LeaseGrantRequest>(number);
  grant.set_id(kReusedLease);
  Send<api::LeaseGrantResponse>(number, false, OperationKind::kWrite, "/etcdserverpb.Lease/LeaseGrant", grant,
                                [](const Asked&, const auto&) {});
}

// The ledger compares the outcome of each change with its model's.
void GeneratedClients::ChangeRoles(uint32_t number) {
  namespace api = etcdserverpb;
  const auto send = [&]<typename Request>(const char* method, Request request, const std::string& fields) {
    LOCKSTEP_CHECK(google::protobuf::TextFormat::ParseFromString(fields, &request));
    // Each of the responses has only a header.
    Send<api::AuthRoleAddResponse>(number, false, OperationKind::kWrite, method,
                                   ReadMessage<Request>(calls_.Marked(request)), [](const Asked&, const auto&) {});
  };
  const std::string users[] = {kGuestUser, "root", kExtraName};
  const std::string extra = absl::StrCat("'", kExtraName, "'");
  const std::string both = absl::StrCat("'", users[world_.choices.Below(std::size(users))], "' role:", extra);
  const uint64_t call = world_.choices.Below(11);
  if (call < 2) return send("/etcdserverpb.Auth/RoleAdd", api::AuthRoleAddRequest(), "name:" + extra);
  if (call < 6) return send("/etcdserverpb.Auth/UserGrantRole", api::AuthUserGrantRoleRequest(), "user:" + both);
  if (call < 8) return send("/etcdserverpb.Auth/UserRevokeRole", api::AuthUserRevokeRoleRequest(), "name:" + both);
  if (call == 8) return send("/etcdserverpb.Auth/RoleDelete", api::AuthRoleDeleteRequest(), "role:" + extra);
  if (call == 9) return send("/etcdserverpb.Auth/UserDelete", api::AuthUserDeleteRequest(), "name:" + extra);
  send("/etcdserverpb.Auth/UserAdd", api::AuthUserAddRequest(), "options {no_password:true} name:" + extra);
}

void GeneratedClients::ChangePermission(uint32_t number) {
  namespace api = etcdserverpb;
  const auto ignore = [](const Asked&, const auto&) {};
  if (world_.choices.Below(3) == 2) {
    return Send<api::AuthRoleRevokePermissionResponse>(number, false, OperationKind::kWrite,
                                                       "/etcdserverpb.Auth/RoleRevokePermission",
                                                       Draw<api::AuthRoleRevokePermissionRequest>(number), ignore);
  }
  Send<api::AuthRoleGrantPermissionResponse>(number, false, OperationKind::kWrite,
                                             "/etcdserverpb.Auth/RoleGrantPermission",
                                             Draw<api::AuthRoleGrantPermissionRequest>(number), ignore);
}

}  // namespace lockstep::sim
