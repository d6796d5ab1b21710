#include "server/sim/member/checks/floods.h"

#include <algorithm>
#include <type_traits>

#include "absl/strings/str_cat.h"
#include "runtime/limits/memory_budget.h"
#include "server/member/daemon.h"
#include "server/member/member_server.h"
#include "server/sim/member/checks/dense_load.h"
#include "server/sim/member/clients/workload.h"
#include "server/sim/member/command_line.h"
#include "sim/excuses.h"

namespace lockstep::sim::member {
namespace {

using runtime::Account;
using runtime::MemoryBudget;

constexpr int64_t kPatienceMicros = 60'000'000;
constexpr int64_t kRoundMicros = 2'000;
constexpr size_t kLargeBytes = 60'000;

// So many concurrent writes would make a history undecidable, so the reads of their key are checked by revisions.
etcdserverpb::PutRequest SmallPut() {
  etcdserverpb::PutRequest put;
  put.set_key(kLoadKey);
  put.set_value("0");
  return put;
}

}  // namespace

Floods::Floods(Context& context, const Host& host)
    : context_(context), host_(host), computer_(context), api_(context, computer_), timer_(context.tasks) {}

void Floods::Plan(Procedure& recovery) {
  recovery.Retry("the flooding client logs in", [this](const Procedure::Done& done) {
    api_.Call<etcdserverpb::PutResponse>(host_, kWriter, kPut, SmallPut(),
                                         [done](const server::RpcStatus& status, const auto&) { done(status.ok()); });
  });
  recovery.Do([this] {
    Choices& choices = context_.world.choices;
    processes_ = context_.processes_started;
    const uint64_t kind = choices.Below(3);
    if (kind == 0) return SendSmallCalls();
    if (kind == 1) return SendLargeCalls();
    for (int64_t count = choices.Between(1, 3); count > 0; --count) {
      connections_
          .emplace_back(computer_.tasks(), computer_.tasks(), computer_.network(),
                        ClientAddress(host_.number(), *host_.cluster()))
          .SetToken(api_.token(*host_.cluster(), kWriter));
    }
    ++open_;
    SendLastingFlood(choices.Between(20, 60));
  });
  recovery.Await("all calls of a flood end", [this] { return open_ == 0; });
  recovery.Do([this] {
    api_.Reconnect();
    connections_.clear();
    context_.Reach(Goal::kFloodServed);
  });
}

void Floods::SendSmallCalls() {
  etcdserverpb::RangeRequest range;
  range.set_key(SmallPut().key());
  for (int64_t left = context_.world.choices.Between(100, 500); left > 0; --left) {
    left % 2 == 0 ? SendPatiently<etcdserverpb::PutResponse>(kPut, SmallPut())
                  : SendPatiently<etcdserverpb::RangeResponse>(kRange, range);
  }
}

// The comparison fails, so that the writes need no space. Together they exceed the account for requests.
void Floods::SendLargeCalls() {
  etcdserverpb::TxnRequest txn;
  txn.add_compare()->set_key(SmallPut().key());
  etcdserverpb::PutRequest& put = *txn.add_success()->mutable_request_put() = SmallPut();
  put.set_value(std::string(kLargeBytes, 'v'));
  for (int i = 0; i < 10; ++i) SendPatiently<etcdserverpb::TxnResponse>(kTxn, txn);
}

void Floods::SendLastingFlood(int64_t rounds) {
  if (rounds == 0) return EndPatientCall({});
  timer_.Set(kRoundMicros, [this, rounds] { SendLastingFlood(rounds - 1); });
  const std::string put = SmallPut().SerializeAsString();
  for (server::Http2Client& connection : connections_) {
    for (int i = 0; i < 4; ++i)
      connection.Call(kPut.grpc_name, put, 16 * kRoundMicros, [](const auto&, const auto&) {});
    if (rounds % 16 != 0) continue;
    ++open_;
    connection.Call(kPut.grpc_name, put, kPatienceMicros,
                    [this](const server::RpcStatus& status, const auto&) { EndPatientCall(status); });
  }
  if (rounds % 8 == 0) SendPatiently<etcdserverpb::PutResponse>(kPut, SmallPut());
  if (host_.is_listening() && host_.server()->daemon()->client_servers().limited_connections() > 0) {
    context_.Reach(Goal::kFloodHeldBack);
  }
}

template <typename Response>
void Floods::SendPatiently(Method method, const google::protobuf::Message& request) {
  method.patience_micros = kPatienceMicros;
  ++open_;
  api_.Call<Response>(host_, kWriter, method, request,
                      [this, acknowledged = acknowledged_](const server::RpcStatus& status, const auto& responses) {
                        if constexpr (std::is_same_v<Response, etcdserverpb::RangeResponse>) {
                          if (status.ok()) CheckFreshRead(context_.world, host_, acknowledged, responses.front());
                        } else if constexpr (std::is_same_v<Response, etcdserverpb::PutResponse>) {
                          if (status.ok()) ReadBack(responses.front().header().revision());
                        }
                        EndPatientCall(status);
                      });
}

void Floods::ReadBack(int64_t revision) {
  acknowledged_ = std::max(acknowledged_, revision);
  etcdserverpb::RangeRequest range;
  range.set_key(kLoadKey);
  SendPatiently<etcdserverpb::RangeResponse>(kRange, range);
}

void Floods::EndPatientCall(const server::RpcStatus& status) {
  --open_;
  if (Take(context_.world, Excuse::kRestartInFlood, context_.processes_started != processes_ || !host_.is_listening()))
    return;
  CheckMemory();
  // A token lasts for only a few seconds, and a flood on a slow link may cost the leader its place.
  const bool is_lost = status.text.starts_with(kvsm::InfoOf(kvsm::Error::kTooManyRequests).text) ||
                       status.code == RpcCode::kResourceExhausted || status.text == "timeout";
  if (!is_lost) return;
  const MemoryBudget& memory = *host_.server()->daemon()->client_servers().service().options.memory;
  context_.world.Fail("NoNeedlessRefusal", {host_.number(), 0},
                      absl::StrCat("a call of a flood ends with: ", status.text, "; requests now hold ",
                                   memory.used(Account::kRequests), " bytes, and ", open_, " patient calls are open"));
}

void Floods::CheckMemory() {
  const MemoryBudget& memory = *host_.server()->daemon()->client_servers().service().options.memory;
  const size_t allowances = host_.server()->daemon()->client_servers().connections() * MemoryBudget::kAllowanceBytes;
  for (const Account account : {Account::kRequests, Account::kResponses}) {
    const size_t bytes_max = memory.limits().caps[account] + allowances + 2 * kLargeBytes;
    if (memory.used(account) <= bytes_max) continue;
    context_.world.Fail(
        "BuffersBounded", {host_.number(), 0},
        absl::StrCat("in a flood, an account holds ", memory.used(account), " bytes, and its limit is ", bytes_max));
  }
}

}  // namespace lockstep::sim::member
