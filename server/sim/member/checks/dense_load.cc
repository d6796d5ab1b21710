#include "server/sim/member/checks/dense_load.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "server/sim/member/clients/workload.h"

namespace lockstep::sim::member {

void CheckFreshRead(World& world, const Host& host, int64_t acknowledged, const etcdserverpb::RangeResponse& response) {
  const int64_t shown = response.kvs().empty() ? 0 : response.kvs(0).mod_revision();
  if (!world.checks.history || (acknowledged <= shown && shown <= response.header().revision())) return;
  world.Fail("Linearizability", {host.number(), 0},
             absl::StrCat("Range of ", kLoadKey, " should show a mod_revision from ", acknowledged,
                          " to its header's, but returns {", response.ShortDebugString(), "}"));
}

void DenseLoad::Start() {
  constexpr int kOpenCallsMax = 4;
  timer_.Set(context_.pace_micros() / 8, [this] { Start(); });
  const Host* const host = fleet_.PickListeningMember();
  if (host != nullptr && open_[host->number()] < kOpenCallsMax) Call(*host);
}

void DenseLoad::Call(const Host& host) {
  ++open_[host.number()];
  int64_t& acknowledged = acknowledged_[host.cluster()->number];
  const auto end = [this, server = host.number(), begun = context_.world.now](const char* call,
                                                                              const server::RpcStatus& status) {
    --open_[server];
    CheckCall(context_.world, server, begun, call, NeedsLogin(status) ? "" : status.text);
  };
  if (context_.world.choices.Below(2) == 0) {
    etcdserverpb::RangeRequest range;
    range.set_key(kLoadKey);
    return api_.Call<etcdserverpb::RangeResponse>(
        host, kRoot, kRange, range, [=, this, &host](const auto& status, const auto& responses) {
          end("Range", status);
          if (status.ok()) CheckFreshRead(context_.world, host, acknowledged, responses.front());
        });
  }
  etcdserverpb::PutRequest put;
  put.set_key(kLoadKey);
  put.set_value("0");
  api_.Call<etcdserverpb::PutResponse>(host, kRoot, kPut, put,
                                       [end, &acknowledged](const auto& status, const auto& responses) {
                                         end("Put", status);
                                         if (status.ok())
                                           acknowledged = std::max(acknowledged, responses.front().header().revision());
                                       });
}

}  // namespace lockstep::sim::member
