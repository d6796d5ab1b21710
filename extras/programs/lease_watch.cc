#include "extras/programs/lease_watch.h"

#include "absl/strings/str_cat.h"
#include "kvsm/api/lease.pb.h"
#include "kvsm/command.h"
#include "kvsm/command.pb.h"
#include "kvsm/parse.h"

namespace lockstep::sim::app {

void LeaseWatch::Note(const etcdserverpb::PutRequest& put) {
  if (put.lease() != 0)
    uses_.try_emplace(put.lease(),
                      absl::StrCat("; it was used for ", put.key(), " = '", put.value().substr(0, 100), "'"));
}

void LeaseWatch::Note(const etcdserverpb::TxnRequest& txn) {
  for (const auto* const operations : {&txn.success(), &txn.failure()}) {
    for (const etcdserverpb::RequestOp& operation : *operations) {
      operation.has_request_txn() ? Note(operation.request_txn()) : Note(operation.request_put());
    }
  }
}

std::optional<std::chrono::seconds> LeaseWatch::OnApplied(std::string_view command, std::string_view reply) {
  using enum kvsm::CommandKind;
  const auto decoded = kvsm::DecodeCommand(command);
  if (!decoded.has_value()) return std::nullopt;
  const kvsm::CommandKind kind = kvsm::PlainKind(decoded->kind);
  if (etcdserverpb::PutRequest put; kind == kPut && kvsm::Parse(decoded->body, put)) Note(put);
  if (etcdserverpb::TxnRequest txn; kind == kTxn && kvsm::Parse(decoded->body, txn)) Note(txn);
  if (etcdserverpb::LeaseGrantRequest grant; kind == kLeaseGrant && kvsm::Parse(decoded->body, grant))
    return std::chrono::seconds(grant.ttl());
  const auto answer = kind == kExpireLeases ? kvsm::DecodeReply(reply) : std::nullopt;
  if (kvsm::proto::ExpireLeasesReply ended; answer.has_value() && kvsm::Parse(answer->body, ended)) {
    for (const int64_t lease : ended.lease_ids()) {
      if (expired_.insert(lease).second)
        lanes_.Log({"the store"}, absl::StrCat("lease ", lease, " expires", uses_[lease]));
    }
  }
  return std::nullopt;
}

}  // namespace lockstep::sim::app
