// These trials aim one disturbance at a client that is in a particular state, which chance seldom brings together.
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "kvsm/api/lease.pb.h"
#include "kvsm/api/lock.pb.h"
#include "kvsm/api/maintenance.pb.h"
#include "server/etcd/service/member_id.h"
#include "server/sim/member/checks/trial.h"
#include "server/sim/member/clients/stream.h"
#include "server/sim/member/clients/workload.h"
#include "server/sim/member/process.h"

namespace lockstep::sim::member {
namespace {

using etcdserverpb::PutResponse;

// So many sessions leave few members without one.
constexpr int kIdleSessions = 6;

// The members of most runs are given a shorter timeout, which costs fewer steps.
void TryDefaultTimeout(Trial& trial) {
  if (!trial.HasSpareVoter()) return trial.Skip();
  trial.Configure([](server::Settings& settings) {
    settings.election_timeout_micros = server::Settings().election_timeout_micros;
    settings.heartbeat_micros = server::Settings().heartbeat_micros;
  });
  World& world = trial.context.world;
  Host& leader = trial.AwaitLeader();
  if (world.failed()) return;
  const Term term = leader.state()->current_term;
  const int64_t micros = world.choices.Between(500'000, 750'000);
  leader.process()->tasks().PauseUntil(world.now + micros);
  trial.Expect<PutResponse>(kPut, TrialPut(0, 1));
  trial.Sleep(2 * micros);
  trial.Require(leader.Leads() && leader.state()->current_term == term,
                absl::StrCat("with default flags, the leader should stay through a pause of ", micros / 1000, " ms"));
}

// ZooKeeperClients checks how soon the member sends its clients away.
void TrySessionsOnHungDisk(Trial& trial) {
  if (!trial.HasSpareVoter()) return trial.Skip();
  const int64_t session_micros = trial.OpenIdleSessions(kIdleSessions);
  if (session_micros == 0) return trial.Skip();
  World& world = trial.context.world;
  const int64_t micros = 8 * world.scenario.election_timeout_micros;
  trial.AnyFollower().process()->StallDiskUntil(world.now + micros);
  trial.Sleep(micros + trial.context.pace_micros());
  trial.SilenceIdleSessions();
  trial.Await("the silent sessions should expire", world.scenario.liveness_bound_micros,
              [&] { return trial.zookeeper.CountIdleSessions() == 0; });
}

void TrySessionsInOutage(Trial& trial) {
  if (!trial.HasSpareVoter()) return trial.Skip();
  const int64_t session_micros = trial.OpenIdleSessions(2);
  if (session_micros == 0) return trial.Skip();
  World& world = trial.context.world;
  trial.SilenceIdleSessions();
  const int64_t micros = session_micros + trial.context.pace_micros();
  ServerSet servers = 0;
  for (const Host* host : trial.fleet.Serving()) servers |= Only(host->number());
  trial.context.wires.Cut(LinkSet::Between(servers, servers), /*hold_ppm=*/1'000'000, world.now + micros);
  trial.Sleep(micros);
  trial.context.wires.Cut({}, /*hold_ppm=*/0, world.now);
  PutResponse response;
  trial.Await("the cluster should serve again", world.scenario.liveness_bound_micros,
              [&] { return trial.Ask(kPut, TrialPut(0, 1), response).ok(); });
  trial.Sleep(trial.context.pace_micros() / 2);
  trial.Require(trial.zookeeper.CountIdleSessions() == 2,
                absl::StrCat("sessions of ", session_micros / 1000, " ms should outlast an outage of all members"));
  trial.Await("the silent sessions should expire after the outage",
              2 * session_micros + 12 * trial.context.pace_micros(),
              [&] { return trial.zookeeper.CountIdleSessions() == 0; });
}

void TryTransferToLaggard(Trial& trial) {
  if (!trial.HasSpareVoter()) return trial.Skip();
  World& world = trial.context.world;
  const int64_t timeout = world.scenario.election_timeout_micros;
  const Host& leader = trial.AwaitLeader();
  Host& target = trial.AnyFollower();
  if (world.failed()) return;
  const std::string token = trial.LogIn();
  target.process()->StallDiskUntil(world.now + timeout * 3 / 4);
  const auto put = [&] {
    const Stream call(trial.computer, leader, {.method = kPut.grpc_name, .token = token}, TrialPut(0, 1));
    trial.Sleep(timeout / 4);
    trial.Require(call.status().has_value() && call.status()->ok(),
                  "Put should not wait for a transfer to a member that lags");
  };
  put();
  etcdserverpb::MoveLeaderRequest request;
  request.set_targetid(server::MemberOf(target.node_id()));
  const Stream move(trial.computer, leader, {.method = "/etcdserverpb.Maintenance/MoveLeader", .token = token},
                    request);
  trial.Sleep(timeout / 8);
  put();
  trial.Await("MoveLeader should succeed once its target has caught up", timeout,
              [&] { return move.status().has_value() && move.status()->ok() && target.Leads(); });
}

void TryCallsDuringStop(Trial& trial) {
  if (!trial.HasSpareVoter()) return trial.Skip();
  Host& host = trial.AnyMember();
  server::Http2Client client(trial.computer.tasks(), trial.computer.tasks(), trial.computer.network(),
                             ClientAddress(host.number(), *host.cluster()));
  client.SetToken(trial.LogIn());
  // The first call opens the connection.
  for (const bool stops : {false, true}) {
    std::optional<server::RpcStatus> status;
    client.Call(kPut.grpc_name, TrialPut(0, 1).SerializeAsString(), trial.context.world.scenario.request_timeout_micros,
                [&status](const server::RpcStatus& ended, const std::string& /*message*/) { status = ended; });
    if (stops && !trial.context.world.failed()) host.Shutdown();
    trial.RunUntil([&status] { return status.has_value(); });
    if (!status.has_value()) return;
    trial.Require(status->ok(),
                  "a Put that is on its way to a stopping member should succeed, but ends with: " + status->text);
  }
  trial.Sleep(trial.context.pace_micros());
  trial.AwaitReady();
}

void TryWaiterAtStop(Trial& trial) {
  etcdserverpb::LeaseGrantRequest grant;
  grant.set_ttl(600);
  v3lockpb::LockRequest lock;
  lock.set_name("trial");
  const Method method{"/v3lockpb.Lock/Lock"};
  lock.set_lease(trial.Expect<etcdserverpb::LeaseGrantResponse>(kLeaseGrant, grant).id());
  trial.Expect<v3lockpb::LockResponse>(method, lock);
  lock.set_lease(trial.Expect<etcdserverpb::LeaseGrantResponse>(kLeaseGrant, grant).id());
  Host& host = trial.AnyMember();
  const Stream waiter(trial.computer, host, {.method = method.grpc_name, .token = trial.LogIn()}, lock);
  // The member may stop before the call's key is written, or afterwards.
  trial.Sleep(trial.context.world.choices.Between(0, trial.context.pace_micros() / 16));
  if (trial.context.world.failed()) return;
  host.Shutdown();
  trial.Await("Lock should fail at a member that stops", trial.context.world.scenario.liveness_bound_micros,
              [&] { return waiter.status().has_value() && !waiter.status()->ok(); });
  trial.AwaitReady();
  const int64_t keys =
      trial.Expect<etcdserverpb::RangeResponse>(kRange, OfAllTrialKeys<etcdserverpb::RangeRequest>()).count();
  trial.Require(keys == 1, absl::StrCat("a failed Lock should leave only the holder's key, but there are ", keys));
}

}  // namespace

std::vector<TrialKind> DisturbanceTrials() {
  return {{"default timeout", TryDefaultTimeout},         {"sessions on a hung disk", TrySessionsOnHungDisk},
          {"sessions in an outage", TrySessionsInOutage}, {"transfer to a laggard", TryTransferToLaggard},
          {"calls during a stop", TryCallsDuringStop},    {"waiter at a stop", TryWaiterAtStop, /*is_last=*/true}};
}

}  // namespace lockstep::sim::member
