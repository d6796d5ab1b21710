#include "server/etcd/service/keys.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "core/check.h"
#include "kvsm/api/kv.pb.h"
#include "kvsm/command.h"
#include "kvsm/image.h"
#include "kvsm/parse.h"
#include "runtime/machine/epoch.h"
#include "runtime/machine/text_source.h"
#include "server/store/kv_machine.h"

namespace lockstep::kv {
namespace {

// The range from "\0" to "\0" covers all keys.
const std::string kAll(1, '\0');

// Sets the range of `request` to the keys that begin with `prefix`.
template <typename Request>
void SetPrefix(std::string_view prefix, Request& request) {
  std::string end(prefix);
  while (!end.empty() && end.back() == '\xff') end.pop_back();
  if (!end.empty()) ++end.back();
  request.set_key(prefix.empty() ? kAll : std::string(prefix));
  request.set_range_end(end.empty() ? kAll : end);
}

std::string Encode(const etcdserverpb::TxnRequest& request) {
  return kvsm::EncodeCommand(kvsm::CommandKind::kTxn, 0, request.SerializeAsString());
}

void AddPut(std::string_view key, std::string_view value, etcdserverpb::TxnRequest& request) {
  etcdserverpb::PutRequest& put = *request.add_success()->mutable_request_put();
  put.set_key(std::string(key));
  put.set_value(std::string(value));
}

// Decodes a reply into its response and its revision.
template <typename Response>
absl::Status Decode(std::string_view bytes, Response& response, int64_t& revision) {
  const std::optional<kvsm::Reply> reply = kvsm::DecodeReply(bytes);
  if (!reply.has_value()) return absl::InvalidArgumentError("not a reply of the key-value store");
  if (reply->error != kvsm::Error::kNone) {
    const kvsm::ErrorInfo& info = kvsm::InfoOf(reply->error);
    return absl::Status(static_cast<absl::StatusCode>(info.code), std::string(info.text));
  }
  revision = reply->revision;
  if (kvsm::Parse(reply->body, response)) return absl::OkStatus();
  return absl::InvalidArgumentError("the reply is for a different kind of request");
}

// Returns the revision below which no command of `term` is applied. After a recovery, that is its time in microseconds.
// Only a recovery by 0.5.0 or later continues in the second half of an epoch, so earlier logs keep their revisions.
int64_t LowestRevisionOf(Term term) {
  if (term % runtime::kTermsPerEpoch < runtime::kTermsPerEpoch / 2) return 0;
  return static_cast<int64_t>(runtime::EpochOf(term)) * 1'000'000;
}

// RaisedCopy writes the image of a state that is compacted at a higher revision.
class RaisedCopy final : private kvsm::ImageParser::Handler {
 public:
  RaisedCopy(runtime::KvMachine& store, int64_t revision) : revision_(revision) {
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
  runtime::KvMachine store_;
};

}  // namespace

std::unique_ptr<runtime::StateMachine> MakeStore() { return MakeStore(StoreOptions()); }

std::unique_ptr<runtime::StateMachine> MakeStore(const StoreOptions& options) {
  return std::make_unique<PlainStore>(options);
}

std::string Put(std::string_view key, std::string_view value) {
  etcdserverpb::TxnRequest request;
  AddPut(key, value, request);
  return Encode(request);
}

std::string PutIfUnchanged(std::string_view key, int64_t modified, std::string_view value) {
  etcdserverpb::TxnRequest request;
  etcdserverpb::Compare& expected = *request.add_compare();
  expected.set_key(std::string(key));
  expected.set_target(etcdserverpb::Compare::MOD);
  expected.set_mod_revision(modified);
  AddPut(key, value, request);
  return Encode(request);
}

std::string Delete(std::string_view key) {
  etcdserverpb::TxnRequest request;
  request.add_success()->mutable_request_delete_range()->set_key(std::string(key));
  return Encode(request);
}

std::string DeletePrefix(std::string_view prefix) {
  etcdserverpb::TxnRequest request;
  SetPrefix(prefix, *request.add_success()->mutable_request_delete_range());
  return Encode(request);
}

std::string Compact(int64_t revision) {
  etcdserverpb::CompactionRequest request;
  request.set_revision(revision);
  return kvsm::EncodeCommand(kvsm::CommandKind::kCompact, 0, request.SerializeAsString());
}

absl::StatusOr<Change> ChangeOf(std::string_view reply) {
  etcdserverpb::TxnResponse response;
  Change change;
  if (absl::Status status = Decode(reply, response, change.revision); !status.ok()) return status;
  change.done = response.succeeded();
  for (const auto& part : response.responses()) change.deleted += part.response_delete_range().deleted();
  return change;
}

std::string Get(std::string_view key) {
  etcdserverpb::RangeRequest request;
  request.set_key(std::string(key));
  return request.SerializeAsString();
}

std::string GetPrefix(std::string_view prefix, int64_t limit) {
  etcdserverpb::RangeRequest request;
  SetPrefix(prefix, request);
  request.set_limit(limit);
  return request.SerializeAsString();
}

absl::StatusOr<Keys> KeysOf(std::string_view reply) {
  etcdserverpb::RangeResponse response;
  Keys keys;
  if (absl::Status status = Decode(reply, response, keys.revision); !status.ok()) return status;
  for (const auto& pair : response.kvs()) {
    keys.found.push_back({pair.key(), pair.value(), pair.create_revision(), pair.mod_revision()});
  }
  keys.count = response.count();
  return keys;
}

}  // namespace lockstep::kv
