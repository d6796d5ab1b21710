#include "server/sim/member/checks/typed_backlog.h"

#include <memory>

#include "server/kv/operations.h"
#include "server/kv/watch_stream.h"

namespace lockstep::sim::member {
namespace {

// Backlog is copied into each of its callbacks.
struct Backlog {
  int64_t deadline() const { return client.caller().now() + 10'000'000; }

  // Returns true if `status` is OK. Without faults, a call can fail only for a compaction, a full store, or because the
  // client is not root.
  bool Succeeds(const absl::Status& status) const {
    client.Require(status.ok() || absl::IsOutOfRange(status) || absl::IsResourceExhausted(status) ||
                       absl::IsPermissionDenied(status) || !client.context.world.checks.liveness,
                   "WatchComplete", "without faults, the reader of a backlog gets " + status.ToString());
    if (!status.ok()) done();
    return status.ok();
  }

  void Write(int count) const {
    const auto written = [*this, count](const kv::Result<kv::PutResponse>& put) {
      if (Succeeds(put.status())) count > 1 ? Write(count - 1) : ReadUpTo(put->revision);
    };
    kv::internal::Put(client.caller(), kv::PutOp{client.Key("backlog"), "value"}, deadline(), written);
  }

  void ReadUpTo(int64_t revision) const {
    const auto stream = watch.lock();
    if (stream == nullptr) return done();
    stream->Next(deadline(), [*this, revision](const kv::Result<kv::WatchResponse>& response) {
      if (!Succeeds(response.status())) return;
      if (response->revision >= revision) return done();
      client.RunAfter(0, [*this, revision] { ReadUpTo(revision); });
    });
  }

  const TypedContext& client;
  std::function<void()> done;
  std::weak_ptr<kv::internal::WatchStream> watch;
};

}  // namespace

void ReadBacklog(const TypedContext& client, const std::function<void()>& done) {
  const auto created = [&client, done](const kv::Result<std::weak_ptr<kv::internal::WatchStream>>& watch) {
    if (Backlog{client, done}.Succeeds(watch.status())) Backlog{client, done, *watch}.Write(4);
  };
  client.caller().Spawn<kv::internal::WatchStream>(kv::KeyRange::Prefix(client.Key("backlog")), kv::WatchOptions(),
                                                   Backlog{client}.deadline(), created);
}

}  // namespace lockstep::sim::member
