#include "server/sim/member/clients/watcher.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "kvsm/api/watch.pb.h"
#include "server/sim/member/clients/workload.h"

namespace lockstep::sim::member {
namespace {

constexpr Method kOpenWatch{"/etcdserverpb.Watch/Watch", "/v3/watch", Method::Kind::kOpenStream};

// Returns what is wrong with the events of a watch that began at revision `first`, or an empty string.
std::string FindWrongEvent(const ClusterRecord& cluster, int64_t first,
                           const std::vector<etcdserverpb::WatchResponse>& responses) {
  std::map<int64_t, const mvccpb::KeyValue*> events;
  int64_t last = first - 1;
  for (const etcdserverpb::WatchResponse& response : responses) {
    for (const mvccpb::Event& event : response.events()) {
      const int64_t revision = event.kv().mod_revision();
      // Revisions must strictly increase, because each write of a register key has its own revision.
      if (revision <= last) return absl::StrCat("revision ", revision, " follows revision ", last);
      events[last = revision] = &event.kv();
    }
  }
  for (const auto& [key, versions] : cluster.versions) {
    for (auto at = versions.lower_bound(first); at != versions.end() && at->first <= last; ++at) {
      const auto event = events.find(at->first);
      const bool matches = event != events.end() && event->second->key() == KeyOf(cluster, key) &&
                           ValueOf(event->second->value()) == at->second;
      if (!matches) return absl::StrCat("the write of ", at->second, " at revision ", at->first, " has no event");
    }
  }
  return "";
}

}  // namespace

void StartWatch(Context& context, Api& api, const Host& host) {
  const ClusterRecord& cluster = *host.cluster();
  // Some watches begin at a revision that has been compacted.
  const int64_t first = std::max<int64_t>(1, cluster.newest_revision + 1 - context.world.choices.Between(0, 30));
  etcdserverpb::WatchRequest request;
  etcdserverpb::WatchCreateRequest& create = *request.mutable_create_request();
  create.set_key(PrefixOf(cluster));
  create.set_range_end(create.key() + "~");
  create.set_start_revision(first);
  api.Call<etcdserverpb::WatchResponse>(
      host, kWriter, kOpenWatch, request,
      [&context, &host, &cluster, first](const server::RpcStatus&, const auto& responses) {
        const std::string wrong = FindWrongEvent(cluster, first, responses);
        if (!wrong.empty()) context.world.Fail("WatchComplete", {host.number(), 0}, wrong);
        if (responses.empty() || responses.back().events().empty()) return;
        context.Reach(host.command_line().is_observer ? Goal::kObserverServed : Goal::kEventsWatched);
      });
}

}  // namespace lockstep::sim::member
