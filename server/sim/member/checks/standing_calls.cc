#include "server/sim/member/checks/standing_calls.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "absl/strings/str_cat.h"
#include "kvsm/api/election.pb.h"
#include "kvsm/api/lease.pb.h"
#include "sim/promises.h"

namespace lockstep::sim::member {
namespace {

constexpr const char* kObserveMethod = "/v3electionpb.Election/Observe";
constexpr const char* kReadCheck = "/readyz/linearizable_read";
constexpr int64_t kIdleWatch = 2;
// A member notices its trouble within three timeouts, is patient for three more, and looks once in each.
constexpr int64_t kTimeoutsUntilDismissal = 7;

}  // namespace

StandingCalls::StandingCalls(Context& context, Fleet& fleet, ClientComputer& computer, Api& api, DenseLoad& load)
    : context_(context),
      world_(context.world),
      fleet_(fleet),
      computer_(computer),
      api_(api),
      load_(load),
      timer_(context.tasks) {
  Tick();
}

void StandingCalls::Stop() {
  timer_.Stop();
  posts_.clear();
}

void StandingCalls::Tick() {
  // These streams have no tokens, and know one cluster.
  if (context_.clusters.size() > 1 || world_.counters.faults[Fault::kAuthChange] != 0) return Stop();
  timer_.Set(context_.pace_micros() / 4, [this] { Tick(); });
  for (const Host* host : fleet_.Members()) {
    const uint32_t server = host->number();
    const Disturbance::Duty& duty = world_.disturbance.duties[server];
    const auto post = posts_.find(server);
    if (world_.choices.Below(world_.disturbance.is_outage ? 2 : 16) == 1) CheckHealth(*host);
    if (post == posts_.end()) {
      if (duty.prompt_since <= world_.now) Open(*host);
      continue;
    }
    std::map<std::string, Stream>& streams = post->second.streams;
    std::erase_if(streams, [&](const auto& each) {
      const auto& status = each.second.status();
      if (status.has_value())
        CheckCall(world_, server, world_.now - context_.pace_micros() / 4, each.first,
                  status->ok() ? "OK" : status->text);
      return status.has_value();
    });
    CheckDismissal(server, post->second);
    CheckLatecomers(*host, post->second);
    if (streams.size() == 3) {
      CheckDelivery(server, post->second);
    } else if (duty.prompt_since <= world_.now) {
      posts_.erase(post);
    }
  }
}

void StandingCalls::Open(const Host& host) {
  Post& post = posts_[host.number()];
  post.revision = load_.acknowledged(*host.cluster());
  post.notified_micros = world_.now;
  const auto open = [&](const char* method, const google::protobuf::Message& first) -> Stream& {
    return post.streams
        .try_emplace(method, computer_, host, server::RpcRequest{.method = method, .has_leader = true}, first)
        .first->second;
  };
  etcdserverpb::WatchRequest watch;
  etcdserverpb::WatchCreateRequest& create = *watch.mutable_create_request();
  create.set_key(kLoadKey);
  create.set_start_revision(post.revision + 1);
  Stream& stream = open(kWatchMethod, watch);
  create.Clear();
  create.set_key("idle");
  create.set_watch_id(kIdleWatch);
  create.set_progress_notify(true);
  stream.Send(watch);
  etcdserverpb::LeaseKeepAliveRequest renewal;
  renewal.set_id(1);
  open(kKeepAliveMethod, renewal);
  v3electionpb::LeaderRequest election;
  election.set_name("idle");
  open(kObserveMethod, election);
}

void StandingCalls::CheckDelivery(uint32_t server, Post& post) {
  for (const auto& response : post.streams.at(kWatchMethod).Take<etcdserverpb::WatchResponse>()) {
    if (response.compact_revision() != 0) return post.streams.clear();
    if (response.watch_id() == kIdleWatch && !response.created()) {
      post.notified_micros = world_.now;
      Exercise(world_, "progress notified");
    }
    for (const mvccpb::Event& event : response.events()) {
      const int64_t before = std::exchange(post.version, event.kv().version());
      post.revision = event.kv().mod_revision();
      if (before == 0 || post.version == before + 1) continue;
      world_.Fail(
          "WatchComplete", {server, 0},
          absl::StrCat("Watch should deliver version ", before + 1, ", but delivers {", event.ShortDebugString(), "}"));
    }
  }
  if (post.revision >= post.owed_revision) {
    post.owed_revision = load_.acknowledged(context_.clusters.front());
    post.owed_micros = world_.now;
  } else if (IsOverdue(world_, server, post.owed_micros)) {
    FailPromise(
        world_, "StreamsDeliver", server,
        absl::StrCat("Watch should have delivered revision ", post.owed_revision, ", but is at ", post.revision));
  }
  const int64_t since = std::max(post.notified_micros, world_.disturbance.duties[server].prompt_since);
  if (IsOverdue(world_, server, since + ProgressNotifyMicros(world_.scenario)))
    FailPromise(world_, "StreamsDeliver", server, "an idle Watch with progress_notify gets no notification");
}

int64_t StandingCalls::TimeoutsOfSuffering(uint32_t server, Fault kind) const {
  const Disturbance& disturbance = world_.disturbance;
  const std::vector<Host*> members = fleet_.Members();
  const auto is_unheard = [&](const Host* other) {
    return other->number() == server || context_.wires.cut().contains(other->number(), server);
  };
  // If a majority suffers, nothing is committed that the member could miss.
  const bool is_in_minority =
      Has(disturbance.victims, server) && std::cmp_less(2 * std::popcount(disturbance.victims), members.size());
  const bool suffers =
      kind == Fault::kPartition ? std::ranges::all_of(members, is_unheard) : disturbance.kind == kind && is_in_minority;
  const bool is_known = members.size() >= 3 && world_.counters.faults[Fault::kHalfOpen] == 0;
  return suffers && is_known ? (world_.now - disturbance.begin_micros) / disturbance.timeout_micros_max : 0;
}

void StandingCalls::CheckDismissal(uint32_t server, const Post& post) {
  for (const Fault kind : {Fault::kPartition, Fault::kDiskStall}) {
    if (TimeoutsOfSuffering(server, kind) < kTimeoutsUntilDismissal) continue;
    Exercise(world_, kind == Fault::kPartition ? "streams without a leader" : "streams on a hung disk");
    if (!post.streams.empty())
      FailPromise(world_, "StreamsEnd", server, post.streams.begin()->first + " should have ended, but goes on");
  }
}

void StandingCalls::CheckLatecomers(const Host& host, Post& post) {
  const int64_t timeouts = TimeoutsOfSuffering(host.number(), Fault::kPartition);
  if (timeouts == 0) return post.latecomers.clear();
  std::erase_if(post.latecomers, [](const auto& each) { return each.second.status().has_value(); });
  if (timeouts >= kTimeoutsUntilDismissal && !post.latecomers.empty() &&
      post.latecomers.begin()->first + context_.pace_micros() < world_.now) {
    FailPromise(world_, "StreamsEnd", host.number(),
                "a Watch that began without a leader should have ended, but goes on");
  }
  etcdserverpb::WatchRequest watch;
  watch.mutable_create_request()->set_key("idle");
  post.latecomers.try_emplace(world_.now, computer_, host,
                              server::RpcRequest{.method = kWatchMethod, .has_leader = true}, watch);
}

void StandingCalls::CheckHealth(const Host& host) {
  const uint32_t server = host.number();
  const auto target = context_.Pick<std::string>({"/health", "/readyz", "/livez", kReadCheck});
  const bool is_cut_off = TimeoutsOfSuffering(server, Fault::kPartition) > 0 && target != "/livez";
  const auto check = [=, this, asked = world_.now](const HttpResult& result) {
    const Disturbance::Duty& duty = world_.disturbance.duties[server];
    // The read waits for an election as other calls do, but not for as long as a failover may take.
    const bool is_patient =
        target == kReadCheck && duty.succeeds_since <= asked && world_.now - asked < 2 * context_.pace_micros();
    const bool must_pass = is_patient || duty.prompt_since + context_.pace_micros() <= asked;
    const bool must_fail = is_cut_off && TimeoutsOfSuffering(server, Fault::kPartition) > 0;
    if (must_pass) Exercise(world_, "healthy member");
    if ((!must_pass || result.status == 200) && (!must_fail || result.status == 503)) return;
    FailPromise(world_, "HealthTruthful", server,
                absl::StrCat(target, " should return ", must_pass ? 200 : 503, ", but returns ", result.status, " ",
                             result.body));
  };
  api_.Fetch({.address = ClientAddress(server, *host.cluster()), .method = "GET", .target = target},
             world_.scenario.request_timeout_micros, check);
}

}  // namespace lockstep::sim::member
