#include "sim/member/typed_backlog.h"

#include <memory>

#include "absl/strings/str_cat.h"
#include "server/kv/operations.h"
#include "server/kv/watch_stream.h"

namespace lockstep::sim::member {
namespace {

// Backlog is copied into each of its callbacks.
struct Backlog {
  int64_t deadline() const { return client.caller().now() + 10'000'000; }

  void Write(int count) const {
    const auto written = [*this, count](const kv::Result<kv::PutResponse>& put) {
      if (!put.ok()) return done();
      count > 1 ? Write(count - 1) : ReadUpTo(put->revision);
    };
    kv::internal::Put(client.caller(), kv::PutOp{client.Key("backlog"), "value"}, deadline(), written);
  }

  void ReadUpTo(int64_t revision) const {
    const auto stream = watch.lock();
    if (stream == nullptr) return done();
    stream->Next(deadline(), [*this, revision](const kv::Result<kv::WatchResponse>& response) {
      client.Require(!absl::IsDeadlineExceeded(response.status()) || !client.context.world.checks.liveness,
                     "WatchComplete", absl::StrCat("without faults, a watch never delivers revision ", revision));
      if (!response.ok() || response->revision >= revision) return done();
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
    watch.ok() ? Backlog{client, done, *watch}.Write(4) : done();
  };
  client.caller().Spawn<kv::internal::WatchStream>(kv::KeyRange::Prefix(client.Key("backlog")), kv::WatchOptions(),
                                                   client.DrawDeadline(), created);
}

}  // namespace lockstep::sim::member
