#include "server/sim/member/clients/typed_generator.h"

#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/kv/operations.h"
#include "server/kv/watch_stream.h"
#include "server/sim/member/checks/typed_model.h"
#include "sim/process/field_count.h"

namespace lockstep::sim::member {
namespace {

static_assert(kHasFields<kv::GetOptions, 2> && kHasFields<kv::RangeOptions, 11> && kHasFields<kv::PutOptions, 2> &&
                  kHasFields<kv::DeleteOptions, 1> && kHasFields<kv::WatchOptions, 5>,
              "Series must draw the new option, and TypedModel must know it");

class Series : public std::enable_shared_from_this<Series> {
 public:
  Series(const TypedContext& client, kv::LeaseId lease)
      : client_(client),
        choices_(client.choices()),
        lease_(lease),
        prefix_(client.Key(absl::StrCat("g", lease, "/"))) {}

  void CallNext() {
    if (--calls_left_ == 0) return Watch();
    const kv::Transaction::Op op = DrawOp(/*depth=*/0);
    const int64_t deadline = Deadline();
    kv::internal::Caller& caller = client_.caller();
    if (const auto* put = std::get_if<kv::PutOp>(&op)) {
      kv::internal::Put(caller, *put, deadline, Check<kv::PutResponse>("Put", op));
    } else if (const auto* deletion = std::get_if<kv::DeleteOp>(&op)) {
      kv::internal::Delete(caller, *deletion, deadline, Check<kv::DeleteResponse>("Delete", op));
    } else if (const auto* txn = std::get_if<kv::Transaction>(&op)) {
      kv::internal::Txn(caller, *txn, deadline, Check<kv::TxnResponse>("Txn", op));
    } else if (OneIn(3)) {
      Get();
    } else {
      kv::internal::Range(caller, std::get<kv::RangeOp>(op), deadline, Check<kv::RangeResponse>("Range", op));
    }
  }

 private:
  bool OneIn(uint64_t odds) { return choices_.Below(odds) == odds - 1; }
  template <typename Enum>
  Enum UpTo(Enum last) {
    return static_cast<Enum>(choices_.Below(static_cast<uint64_t>(last) + 1));
  }
  int64_t Deadline() const {
    constexpr int64_t kCallMicros = 1'000'000;
    // The client's clock may be slow.
    client_.context.series_end_micros = client_.context.world.now + kCallMicros * 5 / 4;
    return client_.caller().now() + kCallMicros;
  }

  std::string DrawKey() { return prefix_ + client_.context.Pick<const char*>({"a", "a\xff", "b", "c"}); }
  std::string DrawValue() { return client_.context.Pick<const char*>({"1", "2", ""}); }
  // Returns the revision of one of the series' changes once in `odds` calls, and otherwise 0.
  int64_t DrawRevision(uint64_t odds) {
    return model_.events().empty() || !OneIn(odds) ? 0 : client_.context.Pick(model_.events()).record.mod_revision;
  }
  kv::KeyRange DrawKeys() {
    const std::string key = DrawKey();
    return client_.context.Pick<kv::KeyRange>(
        {key, kv::KeyRange::Prefix(prefix_), kv::KeyRange::Prefix(key), kv::KeyRange::Between(key, DrawKey())});
  }

  kv::Transaction::Op DrawOp(int depth) {
    const uint64_t kind = choices_.Below(depth < 2 ? 10 : 7);
    if (kind < 3) return kv::PutOp{DrawKey(), DrawValue(), {OneIn(3) ? lease_ : 0, OneIn(2)}};
    if (kind == 3) return kv::DeleteOp{DrawKeys(), {OneIn(2)}};
    if (kind < 7) {
      return kv::RangeOp{DrawKeys(),
                         {choices_.Between(0, 2), DrawRevision(4), UpTo(kv::SortBy::kValue), OneIn(2), OneIn(4),
                          OneIn(4), OneIn(8), DrawRevision(6), DrawRevision(6), DrawRevision(6), DrawRevision(6)}};
    }
    kv::Transaction txn{{}, DrawOps(depth + 1), DrawOps(depth + 1)};
    for (uint64_t count = choices_.Below(3); count > 0; --count) {
      txn.when.push_back({DrawKeys(), UpTo(kv::Compare::Target::kLease), UpTo(kv::Relation::kNotEqual),
                          client_.context.Pick<int64_t>({0, 1, lease_, DrawRevision(1)}), DrawValue()});
    }
    return txn;
  }

  std::vector<kv::Transaction::Op> DrawOps(int depth) {
    std::vector<kv::Transaction::Op> ops;
    for (uint64_t count = choices_.Below(3); count > 0; --count) ops.push_back(DrawOp(depth));
    return ops;
  }

  void Require(bool condition, const char* what) const {
    client_.Require(condition, "ResponsesMatchModel", absl::StrCat(what, " below ", prefix_, " has a wrong response"));
  }

  template <typename Response>
  kv::internal::Done<Response> Check(const char* what, const kv::Transaction::Op& op) {
    return client_.Track<Response>(what, Deadline(),
                                   [what, op, self = shared_from_this()](const kv::Result<Response>& result) {
                                     if (result.ok())
                                       self->Require(self->model_.Execute(op, *result, result->revision), what);
                                     if (result.failure().outcome != kv::Outcome::kUnknown)
                                       self->client_.RunAfter(0, [self] { self->CallNext(); });
                                   });
  }

  void Get() {
    const kv::GetOptions options{DrawRevision(4), OneIn(4)};
    kv::RangeOp op{DrawKey(), {}};
    op.options.revision = options.revision;
    op.options.serializable = options.serializable;
    const auto check = [done = Check<kv::RangeResponse>("Get", op)](const kv::Result<kv::GetResponse>& read) {
      if (!read.ok()) return done(read.failure());
      std::vector<kv::Record> records;
      if (read->record.has_value()) records.push_back(*read->record);
      done(kv::RangeResponse{read->revision, records, false, std::ssize(records)});
    };
    client_.core->reads.Get(op.keys.key(), options, Deadline(), check);
  }

  void Watch() {
    using Stream = std::weak_ptr<kv::internal::WatchStream>;
    const kv::KeyRange keys = DrawKeys();
    const kv::WatchOptions options{DrawRevision(1), OneIn(2), OneIn(4), OneIn(4), OneIn(4)};
    if (options.start_revision == 0) return;
    const auto created = [=, this, self = shared_from_this()](const kv::Result<Stream>& watch) {
      const auto stream = watch.ok() ? watch->lock() : nullptr;
      if (stream == nullptr) return;
      const auto check = [=, weak = *watch](const kv::Result<kv::WatchResponse>& response) {
        if (response.ok()) self->Require(self->model_.Accepts(keys, options, *response), "Watch");
        if (response.ok()) self->client_.context.Reach(Goal::kTypedSeriesWatched);
        if (const auto open = weak.lock()) open->Abort(absl::CancelledError("done"));
      };
      stream->Next(Deadline(), client_.Track<kv::WatchResponse>("Next", Deadline(), check));
    };
    client_.caller().Spawn<kv::internal::WatchStream>(keys, options, Deadline(),
                                                      client_.Track<Stream>("Watch", Deadline(), created));
  }

  const TypedContext& client_;
  Choices& choices_;
  const kv::LeaseId lease_;
  const std::string prefix_;
  int calls_left_ = 14;
  TypedModel model_;
};

}  // namespace

void RunGeneratedCalls(const TypedContext& client) {
  const int64_t deadline = client.DrawDeadline();
  const auto begin = [&client](const kv::Result<kv::LeaseInfo>& lease) {
    if (lease.ok()) std::make_shared<Series>(client, lease->id)->CallNext();
  };
  kv::internal::GrantLease(client.caller(), /*ttl_seconds=*/3600, deadline,
                           client.Track<kv::LeaseInfo>("GrantLease", deadline, begin));
}

}  // namespace lockstep::sim::member
