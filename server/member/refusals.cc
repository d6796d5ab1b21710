#include "server/member/refusals.h"

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "kvsm/api/kv.pb.h"
#include "kvsm/errors.h"

namespace lockstep::server {
namespace {

constexpr const char* kStatus = "/etcdserverpb.Maintenance/Status";
constexpr const char* kMemberList = "/etcdserverpb.Cluster/MemberList";

bool IsSupportedByLearners(const std::string& method, std::string_view request) {
  if (method == kStatus || method == "/etcdserverpb.Maintenance/Snapshot") return true;
  if (method != "/etcdserverpb.KV/Range") return false;
  etcdserverpb::RangeRequest range;
  return range.ParseFromArray(request.data(), static_cast<int>(request.size())) && range.serializable();
}

std::optional<RpcStatus> RefusalOf(const Refusals& refusals, const std::string& method, std::string_view request) {
  if (std::string why = refusals.apart(); !why.empty() && method != kStatus) {
    return RpcStatus{RpcCode::kUnavailable, std::move(why)};
  }
  if (!refusals.is_learner() || IsSupportedByLearners(method, request)) return std::nullopt;
  const kvsm::ErrorInfo& info = kvsm::InfoOf(kvsm::Error::kNotSupportedForLearner);
  return RpcStatus{info.code, std::string(info.text)};
}

}  // namespace

void GuardMethods(const RpcMethods& methods, const Refusals& refusals, RpcMethods& guarded) {
  for (const auto& [name, method] : methods.all()) {
    if (const auto* unary = std::get_if<RpcUnary>(&method)) {
      guarded.Add(name, RpcUnary([refusals, name = name, inner = *unary](std::string_view request,
                                                                         std::shared_ptr<RpcCall> call) {
                    if (auto refusal = RefusalOf(refusals, name, request)) return call->Finish(*std::move(refusal));
                    if (name == kMemberList && refusals.awaits_members(call, [inner, request = std::string(request),
                                                                              call] { inner(request, call); })) {
                      return;
                    }
                    inner(request, std::move(call));
                  }));
      continue;
    }
    guarded.Add(name, RpcBegin([refusals, name = name, inner = std::get<RpcBegin>(method)](
                                   std::shared_ptr<RpcCall> call) -> std::unique_ptr<RpcStream> {
                  auto refusal = RefusalOf(refusals, name, "");
                  if (!refusal.has_value()) return inner(std::move(call));
                  call->Finish(*std::move(refusal));
                  return nullptr;
                }));
  }
}

}  // namespace lockstep::server
