// Checks the response size limit (server/etcd/service/response_budget.h).
#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "server/sim/service/judge.h"

namespace lockstep::sim {
namespace {

using kvsm::CommandKind;
using kvsm::Error;

// This is the largest size of a response's header, which the response size limit does not count.
constexpr size_t kHeaderBytesMax = 46;

// A write can be applied although its response is too large to send, and the error must then say what the write
// did. Returns the text that this error must contain for the write in `entry`.
std::string EffectOf(const Ledger::Entry& entry) {
  std::string effect = "the key was written";
  if (etcdserverpb::TxnResponse txn; entry.kind == CommandKind::kTxn && txn.ParseFromString(entry.response)) {
    effect = txn.succeeded() ? "its success operations" : "its failure operations";
  }
  if (etcdserverpb::DeleteRangeResponse deletion;
      entry.kind == CommandKind::kDeleteRange && deletion.ParseFromString(entry.response)) {
    effect = absl::StrCat(": ", deletion.deleted(), " keys were deleted");
  }
  return absl::StrCat(effect, " and left the store at revision ", entry.revision, ";");
}

}  // namespace

void Judge::OnUnawaited(NodeId node, const runtime::Command& command, std::string_view reply) {
  const auto decoded = kvsm::DecodeCommand(command.bytes);
  if (decoded.has_value() && decoded->kind == CommandKind::kTxn && kvsm::DecodeReply(reply)->error == Error::kNone) {
    Fail("ResponseLimitProp", absl::StrCat("built a response for index ", command.index, " that nobody awaits"), node);
  }
}

void Judge::CheckResponseSize(std::string_view method, std::string_view error, size_t response_bytes) {
  const bool is_too_large = error.starts_with(kvsm::InfoOf(Error::kResponseTooLarge).text);
  const bool is_omitted = error.starts_with(kvsm::InfoOf(Error::kResponseOmitted).text);
  if (is_too_large) Reached(ServiceGoal::kResponseTooLarge);
  if (response_bytes_max_ == 0) {
    if (quota_bytes_ <= 0 && error.starts_with(kvsm::InfoOf(Error::kTooManyRequests).text)) {
      Fail("NoNeedlessRefusalProp", "with memory to spare, a call ended: " + std::string(error));
    }
    if (is_too_large || is_omitted) Fail("ResponseLimitProp", "without a limit, a call ended: " + std::string(error));
    return;
  }
  const bool is_limited = method.starts_with("/etcdserverpb.KV/") && !method.ends_with("Stream");
  if (is_limited && response_bytes > response_bytes_max_ + kHeaderBytesMax) {
    Fail("ResponseLimitProp",
         absl::StrCat("a response has ", response_bytes, " bytes, the limit is ", response_bytes_max_));
  }
}

void Judge::WroteWithoutResponse(const Asked& asked, CommandKind kind, const std::string& error) {
  Reached(ServiceGoal::kResponseOmitted);
  const Ledger::Entry* const entry = Claim(asked, kind, [&](const Ledger::Entry& candidate) {
    return candidate.error == Error::kNone && candidate.body == asked.request && error.contains(EffectOf(candidate));
  });
  if (entry == nullptr) Fail("ResponseLimitProp", "the log has no write that explains this error: " + error);
}

}  // namespace lockstep::sim
