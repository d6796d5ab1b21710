#include "server/sim/member/clients/typed_registers.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "server/kv/operations.h"

namespace lockstep::sim::member {
namespace {

using kv::Result;
using kv::internal::WatchStream;

constexpr size_t kOpenOperationsMax = 4;

}  // namespace

TypedRegisters::~TypedRegisters() {
  if (client_.context.world.over) return;
  for (const auto& [client, operation] : open_) {
    const bool reads = operation.kind == OperationKind::kRead;
    workload_.EndGuest(client_.cluster, operation, reads ? Answer::kFailed : Answer::kUnknown, 0, 0);
  }
}

void TypedRegisters::Act() {
  if (!is_watching_) StartWatch();
  for (int64_t count = client_.choices().Between(1, 3); count > 0 && open_.size() < kOpenOperationsMax; --count)
    client_.MaybeCancel([this] { Invoke(); });
}

void TypedRegisters::Invoke() {
  const Command operation = workload_.BeginGuest(client_.cluster);
  const uint32_t client = operation.client;
  open_[client] = operation;
  const std::string key = KeyOf(client_.cluster, operation.key);
  const int64_t deadline = client_.DrawDeadline();
  if (operation.kind == OperationKind::kRead) {
    const auto done = [this, client](const Result<kv::GetResponse>& read) {
      if (!read.ok() || !read->record.has_value()) return Complete(client, read.failure(), 0, 0);
      Complete(client, read.failure(), ValueOf(read->record->value), read->record->mod_revision);
    };
    return client_.core->reads.Get(key, {}, deadline, client_.Track<kv::GetResponse>("Get", deadline, done));
  }
  const kv::PutOp put{key, workload_.TextOf(operation.argument)};
  if (operation.kind == OperationKind::kWrite) {
    const auto done = [this, client](const Result<kv::PutResponse>& written) {
      Complete(client, written.failure(), 0, written.ok() ? written->revision : 0);
    };
    return kv::internal::Put(client_.caller(), put, deadline, client_.Track<kv::PutResponse>("Put", deadline, done));
  }
  const kv::Compare expected =
      operation.expected == 0 ? kv::Compare::Missing(key)
                              : kv::Compare::Value(key, kv::Relation::kEqual, workload_.TextOf(operation.expected));
  const auto done = [this, client](const Result<kv::TxnResponse>& txn) {
    const bool has_written = txn.ok() && txn->succeeded;
    Complete(client, txn.failure(), has_written ? 1 : 0, has_written ? txn->revision : 0);
  };
  kv::internal::Txn(client_.caller(), {.when = {expected}, .then = {put}}, deadline,
                    client_.Track<kv::TxnResponse>("Txn", deadline, done));
}

void TypedRegisters::Complete(uint32_t client, const kv::Failure& failure, uint64_t result, int64_t revision) {
  const Command operation = open_.extract(client).mapped();
  const bool writes = operation.kind != OperationKind::kRead;
  Answer answer = Answer::kOk;
  if (failure.outcome == kv::Outcome::kOk) {
    client_.context.Reach(client_.process != nullptr ? Goal::kTypedLocalCall : Goal::kTypedRemoteCall);
  } else {
    client_.context.Log(0, "typed client: " + failure.status.ToString());
    answer = failure.outcome == kv::Outcome::kRefused ? Answer::kFailed : Answer::kUnknown;
  }
  if (writes && answer == Answer::kUnknown) client_.context.Reach(Goal::kTypedWriteUnknown);
  if (writes && answer == Answer::kFailed) {
    client_.context.Reach(Goal::kTypedWriteRefused);
    client_.ledger.refused_values.insert(operation.argument);
    client_.Require(!client_.ledger.revisions_of_values.contains(operation.argument), "OutcomeTruthful",
                    absl::StrCat("the write of ", operation.argument, " took effect, but is refused"));
  }
  workload_.EndGuest(client_.cluster, operation, answer, result, revision);
}

// ---- Watching the registers' keys for changes.

void TypedRegisters::StartWatch() {
  is_watching_ = true;
  events_.clear();
  first_revision_ =
      std::max<int64_t>(1, client_.cluster.newest_revision + client_.context.Pick<int64_t>({1, 5, -10, -19, -50}));
  if (client_.choices().Below(2) == 1) first_revision_ = 0;
  watched_revision_ = first_revision_ - 1;
  const int64_t deadline = client_.DrawDeadline();
  const auto created = [this](const Result<std::weak_ptr<WatchStream>>& watch) {
    is_watching_ = watch.ok();
    // A watch without a first revision must report at least what is applied after its creation.
    if (first_revision_ == 0) first_revision_ = client_.cluster.applied_revision + 1;
    if (watch.ok()) TakeEvents(*watch);
  };
  client_.caller().Spawn<WatchStream>(kv::KeyRange::Prefix(PrefixOf(client_.cluster)),
                                      kv::WatchOptions{.start_revision = first_revision_,
                                                       .return_previous = true,
                                                       .require_leader = client_.choices().Below(4) == 3},
                                      deadline, client_.Track<std::weak_ptr<WatchStream>>("Watch", deadline, created));
}

void TypedRegisters::TakeEvents(const std::weak_ptr<WatchStream>& watch) {
  const std::shared_ptr<WatchStream> stream = watch.lock();
  if (stream == nullptr) return;
  const int64_t deadline = client_.DrawDeadline();
  const auto done = [this, watch](const Result<kv::WatchResponse>& response) {
    if (response.ok()) {
      for (const kv::Event& event : response->events) OnEvent(event);
      watched_revision_ = std::max(watched_revision_, response->revision);
      CheckWatchIsComplete();
      client_.context.Reach(Goal::kTypedEventsWatched);
    } else if (!absl::IsDeadlineExceeded(response.status())) {
      watch.lock()->Abort(response.status());
      is_watching_ = false;
      return;
    }
    client_.RunAfter(client_.choices().Between(1000, 100'000), [this, watch] { TakeEvents(watch); });
  };
  stream->Next(deadline, client_.Track<kv::WatchResponse>("Next", deadline, done));
}

void TypedRegisters::OnEvent(const kv::Event& event) {
  const int64_t revision = event.record.mod_revision;
  const uint64_t value = ValueOf(event.record.value);
  // Revisions must strictly increase, because each write of a register key has its own revision.
  client_.Require(revision > watched_revision_, "WatchComplete",
                  absl::StrCat("revision ", revision, " follows revision ", watched_revision_));
  events_[watched_revision_ = revision] = value;
  const int64_t first_seen = client_.ledger.revisions_of_values.try_emplace(value, revision).first->second;
  client_.Require(
      first_seen == revision, "OutcomeTruthful",
      absl::StrCat("the write of ", value, " took effect at the revisions ", first_seen, " and ", revision));
  client_.Require(!client_.ledger.refused_values.contains(value), "OutcomeTruthful",
                  absl::StrCat("the write of ", value, " was refused, but took effect at revision ", revision));
}

void TypedRegisters::CheckWatchIsComplete() {
  for (const auto& [key, versions] : client_.cluster.versions) {
    for (auto at = versions.lower_bound(first_revision_); at != versions.end() && at->first <= watched_revision_;
         ++at) {
      const auto event = events_.find(at->first);
      if (event != events_.end() && event->second == at->second) continue;
      return client_.Require(false, "WatchComplete",
                             absl::StrCat("the write of ", at->second, " at revision ", at->first, " has no event"));
    }
  }
}

}  // namespace lockstep::sim::member
