#include "server/etcd/service/kv_service.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "kvsm/api/maintenance.pb.h"
#include "kvsm/parse.h"
#include "kvsm/txn.h"
#include "server/etcd/service/long_writes.h"
#include "server/etcd/service/range_stream.h"
#include "server/etcd/service/request_checks.h"

namespace lockstep::server {
namespace {

using etcdserverpb::RangeRequest;
using etcdserverpb::RequestOp;
using etcdserverpb::TxnRequest;
using kvsm::CommandKind;
using kvsm::Error;

// What an answer costs besides its keys, in kvsm::Work's units.
constexpr uint64_t kUnitsOfAnswer = 4;

bool IsSerializable(const TxnRequest& request) {
  const auto is = [](const RequestOp& operation) { return operation.request_range().serializable(); };
  return std::all_of(request.success().begin(), request.success().end(), is) &&
         std::all_of(request.failure().begin(), request.failure().end(), is);
}

// Returns true if the request names single keys, or asks for a page of at most `keys`.
bool ReadsFewKeys(const RangeRequest& request, int64_t keys) {
  return request.range_end().empty() || (request.limit() > 0 && request.limit() <= keys);
}

bool ReadsFewKeys(const TxnRequest& request, int64_t keys) {
  const int64_t share = keys / std::max({1, request.success_size(), request.failure_size()});
  const auto is = [share](const RequestOp& operation) {
    return operation.has_request_range() && ReadsFewKeys(operation.request_range(), share);
  };
  return std::ranges::all_of(request.success(), is) && std::ranges::all_of(request.failure(), is);
}

// Returns how many transactions are nested in `txn`, along its longest path.
int DepthOf(const TxnRequest& txn) {
  int depth = 0;
  for (const auto* const operations : {&txn.success(), &txn.failure()}) {
    for (const RequestOp& operation : *operations) {
      if (operation.has_request_txn()) depth = std::max(depth, 1 + DepthOf(operation.request_txn()));
    }
  }
  return depth;
}

// These return the size of the stored values that a request copies in memory, because it has `ignore_value`.
int64_t CopiedBytes(const kvsm::Machine& keys, const etcdserverpb::PutRequest& put) {
  kvsm::VersionView stored;
  const bool copies = put.ignore_value() && keys.is_in_memory() && keys.Find(put.key(), kvsm::kNewest, stored);
  return copies ? static_cast<int64_t>(stored.value.size()) : 0;
}

int64_t CopiedBytes(const kvsm::Machine& keys, const TxnRequest& txn) {
  const auto sum = [&keys](const auto& operations) {
    int64_t bytes = 0;
    for (const RequestOp& operation : operations) {
      if (operation.has_request_put()) bytes += CopiedBytes(keys, operation.request_put());
      if (operation.has_request_txn()) bytes += CopiedBytes(keys, operation.request_txn());
    }
    return bytes;
  };
  return std::max(sum(txn.success()), sum(txn.failure()));
}

}  // namespace

void KvService::Register(ServiceMethods& methods) {
  const auto add = [&](const char* name, void (KvService::*method)(std::string_view, Call)) {
    methods.Add(
        std::string("/etcdserverpb.KV/") + name,
        ServiceUnary([this, method](std::string_view bytes, Call call) { (this->*method)(bytes, std::move(call)); }));
  };
  add("Range", &KvService::Range);
  methods.Add("/etcdserverpb.KV/RangeStream", ServiceBegin([this](Call call) -> std::unique_ptr<RpcStream> {
                return std::make_unique<RangeStream>(context_, std::move(call));
              }));
  add("Put", &KvService::Put);
  add("DeleteRange", &KvService::DeleteRange);
  add("Txn", &KvService::Txn);
  add("Compact", &KvService::Compact);
}

// ---- Reads.

void KvService::Range(std::string_view bytes, Call call) {
  auto request = std::make_shared<RangeRequest>();
  if (!ParseRequest(bytes, *request, *call)) return;
  const Error error = Check(*request);
  if (error != Error::kNone) return Refuse(*call, error);
  const bool is_serializable = request->serializable();
  Admit<RangeRequest>(std::move(request), bytes.size(), is_serializable, call);
}

template <typename Request>
void KvService::Admit(std::shared_ptr<const Request> request, size_t bytes, bool is_serializable, const Call& call) {
  const bool is_local = is_serializable && context_.reads.caught_up();
  auto start = [this, request = std::move(request), is_local,
                call = call](const runtime::AdmissionQueue::Turn& turn) mutable {
    kvsm::Asker asker = context_.access.Of(*call);
    if (is_local) return Read(request, asker, call, turn);
    context_.reads.Await([this, request = std::move(request), asker = std::move(asker), call = std::move(call),
                          turn = turn](const RpcStatus& status) {
      if (!status.ok()) return call->Finish(status);
      Read(request, asker, call, turn);
    });
  };
  runtime::AdmissionQueue& queue = is_local ? local_reads_ : fresh_reads_;
  if (queue.lacks_idle_latency() && context_.consensus != nullptr)
    queue.SetIdleLatency(context_.consensus->headway().latency_micros);
  AdmitCall(queue, context_.options, call, bytes, std::move(start));
}

template <typename Request>
void KvService::Read(const std::shared_ptr<const Request>& request, const kvsm::Asker& asked, const Call& call,
                     const runtime::AdmissionQueue::Turn& turn) {
  if (call->ended()) return turn->Finish(/*is_delivered=*/false);
  call->OnExecute();
  if (context_.keys().is_in_memory()) return Answer(request, asked, call, turn);
  const auto answer = [this, request, asked, call, turn] { Answer(request, asked, call, turn); };
  if (!context_.prefetcher.Await(*request, answer)) answer();
}

template <typename Request>
void KvService::Answer(const std::shared_ptr<const Request>& request, const kvsm::Asker& asked, const Call& call,
                       const runtime::AdmissionQueue::Turn& turn) {
  if (call->ended()) return turn->Finish(/*is_delivered=*/false);
  // Whoever was nobody to an older state may be known by now.
  const kvsm::Asker asker = asked.kind == kvsm::Asker::Kind::kNobody ? context_.access.Of(*call) : asked;
  const std::shared_ptr<kvsm::Machine>& keys = context_.machine.state();
  ResponseBudget& budget = context_.responses;
  // Trying a read that may be long would only add to the load of a connection whose long reads wait already.
  const bool is_congested = call->unsent_bytes() > 0;
  if ((is_congested || budget.admission().has_waiting(call->metadata().connection)) &&
      !ReadsFewKeys(*request, static_cast<int64_t>(budget.small_units()))) {
    return AnswerAtLength(request, asker, call);
  }
  if (is_congested) return AnswerOnceDrained(request, asker, call);
  if (const kvsm::Slice& now = context_.turns.Now(); !now.is_over()) {
    keys->work().Spend(kUnitsOfAnswer);
    kvsm::Query query(keys, *request, asker, /*holds=*/false, budget.limit());
    // A single value can make a response large within one step.
    const bool has_more = context_.turns.FromCache([&] { return query.Step(budget.FirstSlice(now)); });
    if (!has_more && budget.MayAnswerAtOnce(query.bytes())) {
      return Reply(query, budget.DraftStep(), call);
    }
  }
  // The iteration's slice may have been too short even for a short read.
  const auto query = std::make_shared<kvsm::Query>(keys, *request, asker, /*holds=*/true, budget.limit());
  context_.turns.Later([=, this, &budget, keys = keys, units = budget.small_units()](const kvsm::Slice& slice) mutable {
    if (call->ended()) {
      if (turn != nullptr) turn->Finish(/*is_delivered=*/false);
      return false;
    }
    if (call->unsent_bytes() > 0) {
      AnswerOnceDrained(request, asker, call);
      return false;
    }
    const uint64_t before = keys->work().done();
    const bool has_more = query->Step(slice.Part(units));
    units -= std::min(units, keys->work().done() - before);
    if (has_more && units > 0) return true;
    const bool may_answer = !has_more && budget.MayAnswerAtOnce(query->bytes());
    may_answer ? Reply(*query, budget.DraftStep(), call) : AnswerAtLength(request, asker, call);
    return false;
  });
}

template <typename Request>
void KvService::AnswerOnceDrained(const std::shared_ptr<const Request>& request, const kvsm::Asker& asker,
                                  const Call& call) {
  context_.responses.AwaitConnection(call, [=, this] { Answer(request, asker, call, /*turn=*/nullptr); });
}

template <typename Request>
void KvService::AnswerAtLength(const std::shared_ptr<const Request>& request, const kvsm::Asker& asker,
                               const Call& call) {
  const std::shared_ptr<kvsm::Machine>& keys = context_.machine.state();
  // The read pins its revision only once its turn has come. If it then pins too much history, it begins again.
  struct Attempt {
    std::optional<kvsm::Query> query;
    std::shared_ptr<void> reader;
  };
  const auto step = [this, keys, request, asker, call, attempt = std::make_shared<Attempt>()](const kvsm::Slice& part,
                                                                                              Draft& draft) {
    std::optional<kvsm::Query>& query = attempt->query;
    if (!query.has_value()) {
      query.emplace(keys, *request, asker, /*holds=*/true, context_.responses.limit());
      attempt->reader = context_.quota.AddYieldingReader([&query] { query.reset(); });
    }
    const bool has_more = query->Step(part);
    draft.Hold(query->bytes());
    if (!has_more) Reply(*query, std::move(draft), call);
    return has_more;
  };
  context_.responses.Build({.keys = keys, .call = call, .step = step});
}

void KvService::Reply(kvsm::Query& query, Draft draft, const Call& call) {
  if (query.error() == Error::kResponseTooLarge) return call->Finish(context_.responses.TooLarge());
  if (query.error() != Error::kNone) return Refuse(*call, query.error());
  draft.Hold(0);
  draft.Append(query.TakeResponse());
  call->Reply(query.revision(), std::move(draft));
}

// ---- Writes.

void KvService::Write(CommandKind kind, std::string_view bytes, Call call, size_t reply_bytes,
                      std::shared_ptr<runtime::MemoryCharge> reply_room) {
  context_.submitter.SubmitFor(
      call, context_.access.Of(*call), kind, bytes,
      [this, kind, call, reply_room = std::move(reply_room)](const RpcStatus& status, const kvsm::Reply& reply,
                                                             const runtime::SharedBytes& kept) {
        if (reply_room != nullptr) reply_room->Release();
        if (!status.ok()) return call->Finish(status);
        if (reply.body.size() > context_.options.Threshold(kvsm::Encoded::kPieceBytes)) {
          return ReplyInSlices(context_, kind, reply, kept, call);
        }
        call->Reply(reply.revision, reply.body);
      },
      reply_bytes);
}

void KvService::Put(std::string_view bytes, Call call) {
  if (!ParseRequest(bytes, put_, *call)) return;
  const Error error = Check(put_);
  if (error != Error::kNone) return Refuse(*call, error);
  if (context_.quota.Admits(call, CostOf(put_), CopiedBytes(context_.keys(), put_)))
    Write(CommandKind::kPut, bytes, std::move(call));
}

void KvService::DeleteRange(std::string_view bytes, Call call) {
  etcdserverpb::DeleteRangeRequest request;
  if (!ParseRequest(bytes, request, *call)) return;
  const Error error = Check(request);
  if (error != Error::kNone) return Refuse(*call, error);
  Write(CommandKind::kDeleteRange, bytes, std::move(call));
}

void KvService::Txn(std::string_view bytes, Call call) {
  auto request = std::make_shared<TxnRequest>();
  if (!ParseRequest(bytes, *request, *call)) return;
  const Error error = Check(*request, context_.options.txn_operations_max);
  if (error != Error::kNone) return Refuse(*call, error);
  const int depth = DepthOf(*request);
  if (depth > kvsm::kTxnDepthMax) return call->Finish(NestedTooDeeply());
  if (kvsm::IsReadOnly(*request)) return Admit<TxnRequest>(request, bytes.size(), IsSerializable(*request), call);
  if (depth <= kvsm::kShallowTxnDepthMax) return WriteTxn(request, bytes, std::move(call));
  versions_.Require(kvsm::kClusterVersionDeepTransactions, call,
                    [this, request, kept = std::string(bytes), call] { WriteTxn(request, kept, call); });
}

void KvService::WriteTxn(const std::shared_ptr<const TxnRequest>& request, std::string_view bytes, Call call) {
  const int64_t cost = CostOf(*request);
  if (cost != 0 && !context_.quota.Admits(call, cost, CopiedBytes(context_.keys(), *request))) return;
  const size_t reply_bytes = EstimateReplyBytes(context_, *request);
  if (WriteAndReadLater(context_, request, call, reply_bytes)) return;
  if (reply_bytes <= context_.responses.small_bytes()) return Write(CommandKind::kTxn, bytes, call, reply_bytes);
  // A reservation that took more of the account would leave too little room for the reply itself.
  const size_t room_bytes = std::min(reply_bytes, context_.options.memory->scale(runtime::Account::kResponses) / 4);
  context_.large_txns.Await(call, bytes, room_bytes, [this, call, reply_bytes](std::string_view kept, auto room) {
    Write(CommandKind::kTxn, kept, call, reply_bytes, std::move(room));
  });
}

void KvService::Compact(std::string_view bytes, Call call) {
  etcdserverpb::CompactionRequest request;
  if (ParseRequest(bytes, request, *call)) Write(CommandKind::kCompact, bytes, std::move(call));
}

}  // namespace lockstep::server
