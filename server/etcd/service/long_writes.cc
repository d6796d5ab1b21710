#include "server/etcd/service/long_writes.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "kvsm/cache_misses.h"
#include "kvsm/deferred_ranges.h"

namespace lockstep::server {
namespace {

// A reply counts as having this size if it takes more than kEstimateUnits of work to read, or the disk.
constexpr size_t kLargeReplyBytes = 1 << 20;
constexpr uint64_t kEstimateUnits = 256;

// LongWrite holds the state of a write with a very large response, until that response is sent.
struct LongWrite {
  std::shared_ptr<ServiceCall> call;
  std::shared_ptr<const etcdserverpb::TxnRequest> request;
  std::optional<kvsm::PinnedRevision> pinned;
  std::shared_ptr<void> reader;  // This is the result of Quota::AddYieldingReader.
  kvsm::CommandKind kind = kvsm::CommandKind::kTxn;
  kvsm::Reply reply;
  runtime::SharedBytes kept;  // Owns the bytes that `reply.body` points to.
  std::optional<kvsm::WriteResponse> response;
  bool is_responding = false;
};

void Omit(const ServiceContext& context, const LongWrite& write) {
  write.call->Finish(context.responses.Omitted(write.kind, write.reply, context.responses.limit()));
}

// Pins `revision` of the present store, until that holds too much history.
void Pin(ServiceContext& context, LongWrite& write, kvsm::Revision revision) {
  write.pinned.emplace(context.machine.state(), revision);
  write.reader = context.quota.AddYieldingReader([&context, &write] {
    write.pinned.reset();
    if (write.is_responding) Omit(context, write);
  });
}

void Respond(ServiceContext& context, const std::shared_ptr<LongWrite>& write) {
  const std::shared_ptr<kvsm::Machine>& keys = context.machine.state();
  const kvsm::Revision first = write->response->first_revision();
  if (first != kvsm::kNewest && (!write->pinned.has_value() || write->pinned->machine() != keys)) {
    // The pin was given up, or a snapshot has replaced the store. If the revision that the response must read has been
    // compacted since, the client gets a timeout, as for any write whose outcome is unknown.
    if (first < keys->compact_revision()) return Refuse(*write->call, kvsm::Error::kTimeout);
    Pin(context, *write, first);
  }
  write->is_responding = true;
  const auto step = [&context, write, keys](const kvsm::Slice& slice, Draft& draft) {
    const bool has_more = write->response->Step(keys, slice);
    draft.Hold(has_more ? write->response->bytes() : 0);
    if (has_more) return true;
    if (!write->response->is_too_large()) draft.Append(write->response->Take());
    if (write->response->is_too_large() || !draft.fits()) {
      Omit(context, *write);
    } else {
      write->call->Reply(write->reply.revision, std::move(draft));
    }
    return false;
  };
  context.responses.Build(
      {.keys = keys, .call = write->call, .step = step, .omit = [&context, write] { Omit(context, *write); }});
}

// Adds the size of what `range` returns to `bytes`, as far as `slice` lasts. Returns false if there is more.
bool AddRangeBytes(const std::shared_ptr<kvsm::Machine>& keys, const etcdserverpb::RangeRequest& range,
                   const kvsm::Slice& slice, size_t& bytes) {
  kvsm::Query query(keys, range, keys->revision(), kLargeReplyBytes);
  if (slice.is_over() || query.Step(slice) || query.error() != kvsm::Error::kNone) return false;
  bytes += query.bytes();
  return true;
}

// Adds the size of what `request` reads to `bytes`, as far as `slice` lasts. Returns false if there is more.
bool AddReadBytes(const std::shared_ptr<kvsm::Machine>& keys, const etcdserverpb::TxnRequest& request,
                  const kvsm::Slice& slice, size_t& bytes) {
  // A comparison of a range returns nothing, but every member must read all of its keys.
  for (const etcdserverpb::Compare& compare : request.compare()) {
    if (compare.range_end().empty()) continue;
    etcdserverpb::RangeRequest range;
    range.set_key(compare.key());
    range.set_range_end(compare.range_end());
    range.set_keys_only(true);
    if (!AddRangeBytes(keys, range, slice, bytes)) return false;
  }
  for (const auto* const operations : {&request.success(), &request.failure()}) {
    for (const etcdserverpb::RequestOp& operation : *operations) {
      if (operation.has_request_txn() && !AddReadBytes(keys, operation.request_txn(), slice, bytes)) return false;
      const etcdserverpb::RangeRequest& range = operation.request_range();
      if (!operation.has_request_range() || range.count_only()) continue;
      if (kvsm::VersionView stored; range.range_end().empty()) {
        // Looking a single key up on disk would cost as much as the whole transaction.
        if (keys->is_in_memory() && keys->Find(range.key(), kvsm::kNewest, stored)) bytes += stored.value.size();
        continue;
      }
      if (!AddRangeBytes(keys, range, slice, bytes)) return false;
    }
  }
  return true;
}

bool HasLongRange(ServiceContext& context, const etcdserverpb::TxnRequest& request, size_t reply_bytes) {
  const kvsm::Machine& keys = context.keys();
  const std::vector<kvsm::KeyRange> ranges = kvsm::DeferrableRanges(request, keys.work());
  return std::any_of(ranges.begin(), ranges.end(), [&](const kvsm::KeyRange& range) {
    if (reply_bytes >= kLargeReplyBytes || context.turns.Now().is_over()) return true;
    // A range that must be read from the disk counts as long.
    int64_t count = INT64_MAX;
    context.turns.FromCache([&] { kvsm::CacheMisses::Attempt(keys.work(), [&] { count = keys.CountNewest(range); }); });
    return static_cast<uint64_t>(count) > keys.work().slice();
  });
}

}  // namespace

size_t EstimateReplyBytes(ServiceContext& context, const etcdserverpb::TxnRequest& request) {
  const std::shared_ptr<kvsm::Machine>& keys = context.machine.state();
  const kvsm::Slice slice = context.turns.Now().Part(context.options.Threshold(kEstimateUnits));
  size_t bytes = 0;
  const bool is_known = context.turns.FromCache([&] { return AddReadBytes(keys, request, slice, bytes); });
  return is_known ? bytes : std::max(bytes, kLargeReplyBytes);
}

void ReplyInSlices(ServiceContext& context, kvsm::CommandKind kind, const kvsm::Reply& reply,
                   const runtime::SharedBytes& kept, const std::shared_ptr<ServiceCall>& call) {
  const auto write = std::make_shared<LongWrite>();
  write->call = call;
  write->kind = kind;
  write->reply = reply;
  write->kept = kept;
  write->response.emplace(reply.body, context.keys().work());
  Respond(context, write);
}

bool WriteAndReadLater(ServiceContext& context, const std::shared_ptr<const etcdserverpb::TxnRequest>& request,
                       const std::shared_ptr<ServiceCall>& call, size_t reply_bytes) {
  if (!HasLongRange(context, *request, reply_bytes)) return false;
  const std::string command = kvsm::WithCounts(*request, context.keys().work()).SerializeAsString();
  if (command.size() > context.options.request_bytes_max) return false;
  const auto write = std::make_shared<LongWrite>();
  write->call = call;
  write->request = request;
  // Pin the current revision now, so that the response can still be read if a compaction directly follows the write.
  Pin(context, *write, context.keys().revision());
  const auto written = [&context, write](const RpcStatus& status, const kvsm::Reply& reply,
                                         const runtime::SharedBytes& kept) {
    if (!status.ok()) return write->call->Finish(status);
    write->reply = reply;
    write->kept = kept;
    write->response.emplace(reply.body, *write->request, context.keys().work(), context.responses.limit());
    if (context.keys().revision() >= reply.revision) return Respond(context, write);
    context.reads.Await([&context, write](const RpcStatus& fresh) {
      if (!fresh.ok()) return Refuse(*write->call, kvsm::Error::kTimeout);
      Respond(context, write);
    });
  };
  context.submitter.SubmitFor(call, context.access.Of(*call), kvsm::CommandKind::kTxn, command, written, reply_bytes);
  return true;
}

}  // namespace lockstep::server
