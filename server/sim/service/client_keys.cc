// Puts, reads, deletions, transactions, compactions.
#include "server/sim/service/client_keys.h"

#include <utility>

#include "absl/strings/str_cat.h"

namespace lockstep::sim {

using etcdserverpb::Compare;
using etcdserverpb::DeleteRangeRequest;
using etcdserverpb::DeleteRangeResponse;
using etcdserverpb::PutRequest;
using etcdserverpb::PutResponse;
using etcdserverpb::RangeRequest;
using etcdserverpb::RangeResponse;
using etcdserverpb::TxnRequest;
using etcdserverpb::TxnResponse;
using kvsm::CommandKind;

namespace {

constexpr int kCrowd = 110;
constexpr int kRepeatedRanges = 30;

}  // namespace

void KeyClients::PutAt(uint32_t number, uint32_t server, bool leased) {
  PutRequest request;
  request.set_key(leased ? calls_.MixedKey() : calls_.PlainKey());
  request.set_value(calls_.NewValue());
  request.set_prev_kv(world_.choices.Below(3) == 0);
  if (leased) request.set_lease(leases_.AnyLease(number));
  if (leased && request.lease() == 0) request.set_ignore_lease(world_.choices.Below(4) == 0);
  calls_.Open(number, OperationKind::kWrite, absl::StrCat("put ", request.ShortDebugString()));
  if (server == 0) server = calls_.ChooseServer();
  const bool plain = plain_.Put(number, request);
  const Asked asked = judge_.Ask(server, request.SerializeAsString(), true);
  calls_.Call(number, server, "/etcdserverpb.KV/Put", asked.request, calls_.TimeoutMicros(),
              [=, this](const CallOutcome& outcome) {
                if (outcome.end == CallEnd::kOk) {
                  const auto response = ReadMessage<PutResponse>(outcome.response);
                  judge_.Reached(ServiceGoal::kPut);
                  calls_.FoundRoom();
                  judge_.Wrote(asked, CommandKind::kPut, response);
                  calls_.Saw(number, response.header().revision());
                  believed_[number][request.key()] = request.value();
                  if (plain) plain_.Done(number, response.header().revision(), true);
                } else {
                  NotWritten(number, asked, CommandKind::kPut, outcome, plain);
                }
                calls_.Close(number, outcome, server);
              });
}

void KeyClients::NotWritten(uint32_t number, const Asked& asked, CommandKind kind, const CallOutcome& outcome,
                            bool plain) {
  calls_.NotWritten(asked, kind, outcome);
  if (plain) outcome.end == CallEnd::kUnknown ? plain_.Unknown(number) : plain_.Refused(number);
}

void KeyClients::Believe(uint32_t number, const RangeResponse& response) {
  for (const mvccpb::KeyValue& pair : response.kvs()) believed_[number][pair.key()] = pair.value();
}

void KeyClients::Get(uint32_t number, uint32_t server, bool range) {
  Choices& choices = world_.choices;
  RangeRequest request;
  const bool plain_key = choices.Below(2) == 0;
  request.set_key(plain_key ? calls_.PlainKey() : calls_.MixedKey());
  if (range) {
    request.set_key(plain_key ? "p" : "x");
    request.set_range_end(choices.Below(8) == 0 ? std::string(1, '\0') : plain_key ? "q" : "y");
    if (choices.Below(2) == 0) {
      request.set_sort_target(static_cast<RangeRequest::SortTarget>(choices.Below(5)));
      request.set_sort_order(static_cast<RangeRequest::SortOrder>(choices.Below(3)));
      request.set_limit(static_cast<int64_t>(choices.Below(3)));
      request.set_keys_only(choices.Below(4) == 0);
      request.set_count_only(choices.Below(8) == 0);
      if (choices.Below(4) == 0) request.set_min_mod_revision(calls_.revision(number) - 2);
    }
  }
  if (choices.Below(6) == 0) {
    request.set_revision(std::max<int64_t>(1, calls_.revision(number) - static_cast<int64_t>(choices.Below(12)) + 2));
  }
  request.set_serializable(choices.Below(4) == 0);
  // Whatever can be answered in parts is, of the keys that only the judge looks at.
  const bool in_parts = range && !plain_key && request.sort_target() == RangeRequest::KEY &&
                        request.sort_order() == RangeRequest::NONE && request.min_mod_revision() == 0;
  const char* const method = in_parts ? "/etcdserverpb.KV/RangeStream" : "/etcdserverpb.KV/Range";
  calls_.Open(number, OperationKind::kRead, absl::StrCat("range ", request.ShortDebugString()));
  const bool plain = plain_.Read(number, request);
  const Asked asked = judge_.Ask(server, request.SerializeAsString());
  calls_.Call(number, server, method, asked.request, calls_.TimeoutMicros(), [=, this](const CallOutcome& outcome) {
    if (outcome.end == CallEnd::kOk) {
      const auto response = in_parts ? ReadMessage<etcdserverpb::RangeStreamResponse>(outcome.response).range_response()
                                     : ReadMessage<RangeResponse>(outcome.response);
      if (in_parts) judge_.Reached(ServiceGoal::kRangeInParts);
      judge_.Reached(request.revision() != 0 ? ServiceGoal::kRangeInThePast : ServiceGoal::kRange);
      judge_.Read(asked, request, response);
      calls_.Saw(number, response.header().revision());
      if (request.revision() == 0 && !request.keys_only()) Believe(number, response);
      if (plain) plain_.Done(number, response);
    } else {
      if (outcome.end == CallEnd::kError) judge_.ReadFailed(asked, request, outcome.error);
      if (plain) plain_.Refused(number);
    }
    calls_.Close(number, outcome, server);
  });
}

void KeyClients::Delete(uint32_t number) {
  Choices& choices = world_.choices;
  DeleteRangeRequest request;
  const bool plain_key = choices.Below(2) == 0;
  request.set_key(plain_key ? calls_.PlainKey() : calls_.MixedKey());
  if (choices.Below(4) == 0) {
    request.set_key(plain_key ? "p" : "x");
    request.set_range_end(plain_key ? "q" : "y");
  }
  request.set_prev_kv(choices.Below(2) == 0);
  calls_.Open(number, OperationKind::kWrite, absl::StrCat("delete ", request.ShortDebugString()));
  const uint32_t server = calls_.ChooseServer();
  SendDelete(number, server, request, [=, this](const CallOutcome& outcome) { calls_.Close(number, outcome, server); });
}

void KeyClients::SendDelete(uint32_t number, uint32_t server, const DeleteRangeRequest& request,
                            ClientCalls::OnOutcome then) {
  const bool plain = plain_.Delete(number, request);
  const Asked asked = judge_.Ask(server, calls_.Marked(request), true);
  calls_.Call(number, server, "/etcdserverpb.KV/DeleteRange", asked.request, calls_.TimeoutMicros(),
              [=, this, then = std::move(then)](const CallOutcome& outcome) {
                if (outcome.end == CallEnd::kOk) {
                  const auto response = ReadMessage<DeleteRangeResponse>(outcome.response);
                  if (response.deleted() > 0) judge_.Reached(ServiceGoal::kDeleted);
                  judge_.Wrote(asked, CommandKind::kDeleteRange, response);
                  calls_.Saw(number, response.header().revision());
                  if (plain) plain_.Done(number, response.header().revision(), response.deleted() > 0);
                } else {
                  NotWritten(number, asked, CommandKind::kDeleteRange, outcome, plain);
                }
                then(outcome);
              });
}

// A put under the condition that the client's belief is true.
void KeyClients::Txn(uint32_t number) {
  Choices& choices = world_.choices;
  TxnRequest request;
  const std::string key = calls_.PlainKey();
  Compare& compare = *request.add_compare();
  compare.set_key(key);
  compare.set_target(Compare::VALUE);
  compare.set_value(believed_[number][key]);
  const std::string written = choices.Below(2) == 0 ? key : calls_.PlainKey();
  auto& put = *request.add_success()->mutable_request_put();
  put.set_key(written);
  put.set_value(calls_.NewValue());
  put.set_prev_kv(choices.Below(4) == 0);
  if (choices.Below(2) == 0) request.add_success()->mutable_request_range()->set_key(calls_.PlainKey());
  request.add_failure()->mutable_request_range()->set_key(key);
  if (choices.Below(4) == 0) {
    const std::string deleted = calls_.PlainKey();
    request.add_failure()->mutable_request_delete_range()->set_key(deleted);
  }
  SendTxn(number, request, true);
}

// Everything that transactions can be.
void KeyClients::MixedTxn(uint32_t number) {
  Choices& choices = world_.choices;
  TxnRequest request;
  for (uint64_t count = choices.Below(3); count > 0; --count) {
    Compare& compare = *request.add_compare();
    compare.set_key(calls_.MixedKey());
    if (choices.Below(6) == 0) {
      compare.set_key("x");
      compare.set_range_end("y");
    }
    compare.set_result(static_cast<Compare::CompareResult>(choices.Below(4)));
    const auto draw = static_cast<int64_t>(choices.Below(3));
    switch (choices.Below(5)) {
      case 0:
        compare.set_target(Compare::VERSION);
        compare.set_version(draw);
        break;
      case 1:
        compare.set_target(Compare::CREATE);
        compare.set_create_revision(draw == 0 ? 0 : calls_.revision(number) - draw);
        break;
      case 2:
        compare.set_target(Compare::MOD);
        compare.set_mod_revision(draw == 0 ? 0 : calls_.revision(number) - draw);
        break;
      case 3:
        compare.set_target(Compare::LEASE);
        compare.set_lease(leases_.AnyLease(number));
        break;
      default:
        compare.set_target(Compare::VALUE);
        compare.set_value(believed_[number][compare.key()]);
    }
  }
  const auto put = [&](etcdserverpb::RequestOp* operation) {
    operation->mutable_request_put()->set_key(calls_.MixedKey());
    operation->mutable_request_put()->set_value(calls_.NewValue());
    operation->mutable_request_put()->set_lease(choices.Below(2) == 0 ? leases_.AnyLease(number) : 0);
  };
  const auto look = [&](etcdserverpb::RequestOp* operation) {
    operation->mutable_request_range()->set_key("x");
    operation->mutable_request_range()->set_range_end("y");
  };
  const uint64_t kind = choices.Below(12);
  if (kind == 1) {
    // So many keys at one revision that whoever reads, deletes or watches them takes long.
    const int64_t lease = choices.Below(2) == 0 ? leases_.AnyLease(number) : 0;
    for (int i = 0; i < kCrowd; ++i) {
      auto& one = *request.add_success()->mutable_request_put();
      one.set_key(absl::StrCat("xc", i));
      one.set_lease(lease);
    }
  } else if (kind < 8) {
    look(request.add_success());
    put(request.add_success());
    if (kind == 7) {
      // This put keeps the key's value, and is refused if there is no such key.
      auto& keeping = *request.mutable_success(1)->mutable_request_put();
      keeping.clear_value();
      keeping.set_ignore_value(true);
    }
  } else {
    auto& deletion = *request.add_success()->mutable_request_delete_range();
    deletion.set_key("x");
    deletion.set_range_end("y");
    deletion.set_prev_kv(choices.Below(2) == 0);
  }
  look(request.add_success());
  if (choices.Below(4) == 0) {
    TxnRequest& inner = *request.add_failure()->mutable_request_txn();
    Compare& compare = *inner.add_compare();
    compare.set_key(calls_.MixedKey());
    compare.set_target(Compare::VERSION);
    compare.set_result(Compare::GREATER);
    put(inner.add_success());
    look(inner.add_failure());
  } else {
    put(request.add_failure());
  }
  SendTxn(number, request, false);
}

void KeyClients::SendTxn(uint32_t number, const TxnRequest& request, bool plain) {
  calls_.Open(number, OperationKind::kWrite, absl::StrCat("txn ", request.ShortDebugString()));
  const uint32_t server = calls_.ChooseServer();
  if (plain) plain = plain_.Txn(number, request);
  judge_.Expect(request);
  const Asked asked = judge_.Ask(server, request.SerializeAsString(), true);
  calls_.Call(number, server, "/etcdserverpb.KV/Txn", asked.request, calls_.TimeoutMicros(),
              [=, this](const CallOutcome& outcome) {
                if (outcome.end == CallEnd::kOk) {
                  const auto response = ReadMessage<TxnResponse>(outcome.response);
                  judge_.Reached(response.succeeded() ? ServiceGoal::kTxnThen : ServiceGoal::kTxnElse);
                  judge_.Wrote(asked, CommandKind::kTxn, response);
                  calls_.Saw(number, response.header().revision());
                  for (const auto& part : response.responses()) Believe(number, part.response_range());
                  if (plain) plain_.Done(number, response);
                } else {
                  NotWritten(number, asked, CommandKind::kTxn, outcome, plain);
                }
                calls_.Close(number, outcome, server);
              });
}

void KeyClients::ReadTxn(uint32_t number) {
  Choices& choices = world_.choices;
  TxnRequest request;
  const bool serializable = choices.Below(3) == 0;
  request.add_success()->mutable_request_range()->set_key(calls_.PlainKey());
  // Repeating the range makes a response that exceeds the limit, in runs that have one.
  for (int count = choices.Below(2) == 1 ? kRepeatedRanges : 1; count > 0; --count) {
    auto& all = *request.add_success()->mutable_request_range();
    all.set_key("x");
    all.set_range_end("y");
  }
  for (auto& part : *request.mutable_success()) part.mutable_request_range()->set_serializable(serializable);
  calls_.Open(number, OperationKind::kRead, absl::StrCat("txn ", request.ShortDebugString()));
  const uint32_t server = calls_.ChooseServer();
  const Asked asked = judge_.Ask(server, request.SerializeAsString());
  calls_.Call(number, server, "/etcdserverpb.KV/Txn", asked.request, calls_.TimeoutMicros(),
              [=, this](const CallOutcome& outcome) {
                if (outcome.end == CallEnd::kOk) {
                  const auto response = ReadMessage<TxnResponse>(outcome.response);
                  judge_.ReadByTxn(asked, request, response, serializable);
                  calls_.Saw(number, response.header().revision());
                }
                calls_.Close(number, outcome, server);
              });
}

void KeyClients::Compact(uint32_t number) {
  etcdserverpb::CompactionRequest request;
  request.set_revision(calls_.revision(number) -
                       static_cast<int64_t>(world_.choices.Below(1 << world_.choices.Below(5))));
  request.set_physical(world_.choices.Below(4) == 3);
  calls_.Open(number, OperationKind::kWrite, absl::StrCat("compact ", request.revision()));
  const uint32_t server = calls_.ChooseServer();
  const Asked asked = judge_.Ask(server, calls_.Marked(request), true);
  calls_.Call(number, server, "/etcdserverpb.KV/Compact", asked.request, calls_.TimeoutMicros(),
              [=, this](const CallOutcome& outcome) {
                if (outcome.end == CallEnd::kOk) {
                  judge_.Reached(ServiceGoal::kCompaction);
                  judge_.Wrote(asked, CommandKind::kCompact,
                               ReadMessage<etcdserverpb::CompactionResponse>(outcome.response));
                } else {
                  NotWritten(number, asked, CommandKind::kCompact, outcome, false);
                }
                calls_.Close(number, outcome, server);
              });
}

}  // namespace lockstep::sim
