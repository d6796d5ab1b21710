// This file implements the state machine that MakeStore (keys.h) returns.
#include <algorithm>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "core/check.h"
#include "kvsm/image.h"
#include "runtime/machine/epoch.h"
#include "runtime/snapshot_source.h"
#include "server/etcd/service/keys.h"
#include "server/store/kv_machine.h"

namespace lockstep::kv {
namespace {

// Returns the revision below which no command of `term` is applied. After a recovery, that is its time in microseconds.
// The logs of recoveries before 0.5.0 keep their revisions.
int64_t LowestRevisionOf(Term term) {
  if (!runtime::FollowsRecoveryTerm(term)) return 0;
  return static_cast<int64_t>(runtime::EpochOf(term)) * 1'000'000;
}

// RaisedCopy writes the image of a state that is compacted at a higher revision.
class RaisedCopy final : private kvsm::ImageParser::Handler {
 public:
  RaisedCopy(server::KvMachine& store, int64_t revision) : revision_(revision) {
    kvsm::ImageParser parser(*this);
    const std::unique_ptr<runtime::SnapshotSource> source = store.Freeze();
    for (std::string piece; !(piece = source->Read(1 << 20).value()).empty();) LOCKSTEP_CHECK(parser.Take(piece).ok());
    const auto append = [this](const kvsm::VersionView& version) {
      kvsm::AppendImageVersion(image_, version, /*is_base=*/true);
      return true;
    };
    std::string next;
    store.state()->Scan(kvsm::KeyRange::From(""), store.state()->revision(), append, next);
    kvsm::AppendImageEnd(image_);
  }

  std::string Take() { return std::move(image_); }

 private:
  absl::Status OnHead(const kvsm::proto::SnapshotHead& old_head) override {
    kvsm::proto::SnapshotHead head = old_head;
    head.set_revision(revision_);
    head.set_compact_revision(revision_);
    kvsm::AppendImageHead(image_, head);
    return absl::OkStatus();
  }
  absl::Status OnLease(kvsm::LeaseId id, int64_t ttl_seconds, int64_t deadline_millis) override {
    kvsm::AppendImageLease(image_, id, ttl_seconds, deadline_millis);
    return absl::OkStatus();
  }
  absl::Status OnZnodeRow(std::string_view name, std::string_view value) override {
    kvsm::AppendImageZnodeRow(image_, name, value);
    return absl::OkStatus();
  }
  absl::Status OnVersion(const kvsm::VersionView& /*version*/, bool /*is_base*/) override { return absl::OkStatus(); }

  const int64_t revision_;
  std::string image_;
};

// PlainStore raises the revision before the first command after a recovery. Otherwise the revisions of the lost writes
// would be issued again, and PutIfUnchanged could replace a value that its caller has never seen.
class PlainStore final : public runtime::StateMachine {
 public:
  explicit PlainStore(const StoreOptions& options) { store_.SetHistoryLimit(options.history_revisions); }

  void Apply(std::span<const runtime::Command> commands, std::vector<std::string>& replies) override {
    while (!commands.empty()) commands = commands.subspan(ApplySome(commands, replies));
  }
  size_t ApplySome(std::span<const runtime::Command> commands, std::vector<std::string>& replies) override {
    store_.OnRestored();
    const auto needs_raise = [this](const runtime::Command& command) {
      return store_.state()->revision() < LowestRevisionOf(command.term);
    };
    if (!commands.empty() && needs_raise(commands.front())) {
      runtime::TextSource raised(RaisedCopy(store_, LowestRevisionOf(commands.front().term)).Take());
      LOCKSTEP_CHECK(store_.Restore(raised).ok());
      store_.OnRestored();
    }
    return store_.ApplySome({commands.begin(), std::ranges::find_if(commands, needs_raise)}, replies);
  }
  absl::StatusOr<std::string> Lookup(std::string_view query) override { return store_.Lookup(query); }
  std::unique_ptr<runtime::SnapshotSource> Freeze() override { return store_.Freeze(); }
  absl::Status Restore(runtime::SnapshotSource& source) override { return store_.Restore(source); }
  void OnRestored() override { store_.OnRestored(); }

 private:
  server::KvMachine store_;
};

}  // namespace

std::unique_ptr<runtime::StateMachine> MakeStore(const StoreOptions& options) {
  return std::make_unique<PlainStore>(options);
}

}  // namespace lockstep::kv
