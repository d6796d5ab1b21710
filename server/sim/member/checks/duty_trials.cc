// These trials wait for what a server must do unasked.
#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "kvsm/api/lease.pb.h"
#include "kvsm/api/lock.pb.h"
#include "kvsm/command.h"
#include "kvsm/machine.h"
#include "server/etcd/service/member_id.h"
#include "server/sim/member/checks/idle_checks.h"
#include "server/sim/member/checks/trial.h"
#include "server/sim/member/clients/stream.h"
#include "server/sim/member/clients/workload.h"
#include "server/sim/member/process.h"

namespace lockstep::sim::member {
namespace {

constexpr int64_t kSecondMicros = 1'000'000;

void TryAutoCompaction(Trial& trial) {
  constexpr int kKeptRevisions = 5;
  const bool by_time = trial.context.world.choices.Below(2) == 0;
  trial.Configure([=](server::Settings& settings) {
    settings.compaction_micros = by_time ? kSecondMicros : 0;
    settings.compaction_revisions = by_time ? 0 : kKeptRevisions;
    settings.compaction_check_micros = kSecondMicros;
  });
  // The duty must outlast its first compaction, and a change of the leader.
  for (int round = 0; round < 2; ++round) {
    etcdserverpb::RangeRequest range;
    range.set_key("trial");
    range.set_revision(trial.Expect<etcdserverpb::PutResponse>(kPut, TrialPut(0, 1)).header().revision());
    for (int i = 0; i < 3 * kKeptRevisions; ++i) trial.Expect<etcdserverpb::PutResponse>(kPut, TrialPut(0, 1));
    etcdserverpb::RangeResponse response;
    trial.Await(absl::StrCat("revision ", range.revision(), " should be compacted"), 4 * kSecondMicros,
                [&] { return Is(trial.Ask(kRange, range, response), kvsm::Error::kCompacted); });
    if (round == 0) trial.RestartSome();
  }
}

void TryCompactionNearQuota(Trial& trial) {
  constexpr int64_t kValueBytes = 20'000;
  const int64_t half = trial.AnyMember().store()->bytes() + 5 * kValueBytes;
  trial.Configure([=](server::Settings& settings) {
    settings.quota_bytes = 2 * half;
    settings.compaction_micros = 0;
    settings.compaction_revisions = 1'000'000;
    settings.compaction_revisions_near_quota = 2;
    settings.compaction_check_micros = kSecondMicros;
  });
  etcdserverpb::RangeRequest range;
  range.set_key("trial");
  range.set_revision(trial.Expect<etcdserverpb::PutResponse>(kPut, TrialPut(0, 1)).header().revision());
  for (int key = 0; key < 7; ++key) {
    if (key == 4) {
      trial.Sleep(2 * kSecondMicros);
      trial.Expect<etcdserverpb::RangeResponse>(kRange, range);
    }
    trial.Expect<etcdserverpb::PutResponse>(kPut, TrialPut(key, kValueBytes));
  }
  etcdserverpb::RangeResponse response;
  trial.Await("the history should be compacted once half of the quota is in use", 3 * kSecondMicros,
              [&] { return Is(trial.Ask(kRange, range, response), kvsm::Error::kCompacted); });
}

// Without clients' writes, only the leader's own entries carry the time of leases to its successor.
void TryIdleLease(Trial& trial) {
  constexpr int64_t kHalfTtlMicros = 4 * kSecondMicros;
  constexpr int64_t kExtensionMicros = 7 * kSecondMicros / 4;
  World& world = trial.context.world;
  etcdserverpb::LeaseGrantRequest grant;
  grant.set_ttl(2 * kHalfTtlMicros / kSecondMicros);
  etcdserverpb::PutRequest put = TrialPut(0, 1);
  put.set_lease(trial.Expect<etcdserverpb::LeaseGrantResponse>(kLeaseGrant, grant).id());
  trial.Expect<etcdserverpb::PutResponse>(kPut, put);
  trial.Sleep(kHalfTtlMicros);
  if (world.failed()) return;
  const uint64_t outage = world.choices.Below(3);
  const int64_t micros = outage == 0 ? 0 : 3 * kHalfTtlMicros / 2;
  for (Host* host : trial.fleet.Members()) {
    const bool leads = host->Leads();
    if (outage == 0 && leads) host->Stop();
    if (outage == 1 && (!leads || trial.fleet.Members().size() == 1))
      host->process()->StallDiskUntil(world.now + micros);
    if (outage == 2) host->process()->tasks().PauseUntil(world.now + micros);
  }
  trial.Sleep(micros + trial.context.pace_micros() / 4);
  const auto range = OfAllTrialKeys<etcdserverpb::RangeRequest>();
  etcdserverpb::RangeResponse response;
  const auto read = [&] { return trial.Ask(kRange, range, response).ok(); };
  trial.Await("the cluster should serve again", world.scenario.liveness_bound_micros, read);
  trial.Require(response.count() == 1, "a lease should keep the second half of its TTL through an outage");
  trial.Await("the lease should expire after the second half of its TTL", kHalfTtlMicros + kExtensionMicros,
              [&] { return read() && response.count() == 0; });
}

// Each hiccup may extend a session by its own length, so hiccups that fill a quarter of the time cannot double it.
void TryDeadSession(Trial& trial) {
  const int64_t session_micros = trial.OpenIdleSessions(1);
  if (session_micros == 0) return trial.Skip();
  World& world = trial.context.world;
  trial.SilenceIdleSessions();
  const int64_t timeout = world.scenario.election_timeout_micros;
  const int64_t micros_max = 2 * session_micros + 12 * timeout;
  for (const int64_t end = world.now + micros_max; !world.failed() && trial.zookeeper.CountIdleSessions() != 0;) {
    trial.Require(world.now <= end, absl::StrCat("a silent session of ", session_micros / 1000,
                                                 " ms should expire within ", micros_max / 1000, " ms of hiccups"));
    for (const Host* host : trial.fleet.Members()) host->process()->tasks().PauseUntil(world.now + timeout * 7 / 10);
    trial.Sleep(timeout * 28 / 10);
  }
}

void EnableAuth(Trial& trial) {
  // An earlier client may have taken any of these steps.
  etcdserverpb::AuthEnableResponse ignored;
  etcdserverpb::AuthUserAddRequest user;
  user.set_name(kRoot);
  user.set_password(kRoot);
  trial.Ask({"/etcdserverpb.Auth/UserAdd"}, user, ignored);
  etcdserverpb::AuthUserGrantRoleRequest grant;
  grant.set_user(kRoot);
  grant.set_role(kRoot);
  trial.Ask({"/etcdserverpb.Auth/UserGrantRole"}, grant, ignored);
  trial.Expect<etcdserverpb::AuthEnableResponse>({"/etcdserverpb.Auth/AuthEnable"}, etcdserverpb::AuthEnableRequest());
}

// A JSON web token has the same lifetime.
void TryTokenExpiry(Trial& trial) {
  constexpr int64_t kTokenSeconds = 3;
  trial.Configure([](server::Settings& settings) { settings.auth_token_ttl_seconds = kTokenSeconds; });
  EnableAuth(trial);
  etcdserverpb::AuthenticateRequest login;
  login.set_name(kRoot);
  login.set_password(kRoot);
  const auto log_in = [&] {
    return trial.Expect<etcdserverpb::AuthenticateResponse>({"/etcdserverpb.Auth/Authenticate"}, login).token();
  };
  const std::string token = log_in();
  const auto read = [&] {
    return trial.Fetch({.target = kRange.json_path, .headers = {{"authorization", token}}, .body = R"({"key":"YQ=="})"})
        .status;
  };
  trial.Sleep(kSecondMicros);
  trial.Require(read() == 200, "Range should accept a token of one second");
  trial.Sleep(3 * kTokenSeconds * kSecondMicros);
  trial.Require(read() == 401, "Range should refuse an expired token");
  trial.RestartSome();
  trial.Require(log_in() != token, "Authenticate should not issue a token again");
  trial.Require(read() == 401, "Range should still refuse an expired token after a restart");
}

void TrySilentClient(Trial& trial) {
  trial.Configure([](server::Settings& settings) {
    settings.keepalive_interval_micros = kSecondMicros;
    settings.keepalive_timeout_micros = kSecondMicros;
  });
  const Host& host = trial.AnyMember();
  ClientComputer computer(trial.context);
  etcdserverpb::WatchRequest request;
  request.mutable_create_request()->set_key("trial");
  const Stream stream(computer, host, {.method = kWatchMethod, .token = trial.LogIn()}, request);
  trial.api.Reconnect();
  trial.Sleep(3 * kSecondMicros);
  trial.Require(!stream.status().has_value(), "the Watch of an idle client that answers pings should go on");
  computer.tasks().PauseUntil(Disturbance::kNever);
  trial.Await("the member should free all that a frozen client holds", 5 * kSecondMicros,
              [&] { return FindClientResource(host).empty(); });
}

void TryDivergence(Trial& trial) {
  if (!trial.HasSpareVoter()) return trial.Skip();
  Host& host = trial.AnyMember();
  const uint64_t id = server::MemberOf(host.node_id());
  trial.context.clients_raise_alarms = true;
  host.process()->tasks().RunAfter(0, [&host] {
    kvsm::CommandKind kind = kvsm::CommandKind::kPut;
    std::string body = TrialPut(0, 1).SerializeAsString();
    std::string reply;
    kvsm::AddAsker(kvsm::Asker::Member(), kind, body);
    host.store()->Apply(kvsm::EncodeCommand(kind, 0, body), reply);
    host.process()->TakeHasReadTable();
  });
  etcdserverpb::PutResponse response;
  trial.Await("Put should be refused because a member's state differs", 8 * kSecondMicros,
              [&] { return Is(trial.Ask(kPut, TrialPut(1, 1), response), kvsm::Error::kCorrupt); });
  for (const Host* member : trial.fleet.Members()) {
    if (member->store() == nullptr) continue;
    for (const auto& [named, alarm] : member->store()->alarms())
      trial.Require(named == id, absl::StrCat("the alarm CORRUPT should name member ", id, ", but names ", named));
  }
}

// A member sends a waiter away if its disk hangs.
void TryDismissedWaiter(Trial& trial) {
  if (!trial.HasSpareVoter()) return trial.Skip();
  Host* const host = &trial.AnyFollower();
  etcdserverpb::LeaseGrantRequest grant;
  grant.set_ttl(600);
  v3lockpb::LockRequest lock;
  lock.set_name("trial");
  const Method method{"/v3lockpb.Lock/Lock"};
  lock.set_lease(trial.Expect<etcdserverpb::LeaseGrantResponse>(kLeaseGrant, grant).id());
  trial.Expect<v3lockpb::LockResponse>(method, lock);
  lock.set_lease(trial.Expect<etcdserverpb::LeaseGrantResponse>(kLeaseGrant, grant).id());
  const Stream waiter(trial.computer, *host, {.method = method.grpc_name, .token = trial.LogIn()}, lock);
  trial.Sleep(trial.context.pace_micros());
  trial.Require(!waiter.status().has_value(), "Lock should wait for the holder");
  // The leader writes an entry every second while a lease exists.
  const int64_t micros = 2 * kSecondMicros + 5 * trial.context.world.disturbance.timeout_micros_max;
  host->process()->StallDiskUntil(trial.context.world.now + 2 * micros);
  trial.Await("Lock should end at a member whose disk hangs", micros,
              [&] { return waiter.status().has_value() && !waiter.status()->ok(); });
}

}  // namespace

std::vector<TrialKind> DutyTrials() {
  return {{"automatic compaction", TryAutoCompaction},
          {"compaction near the quota", TryCompactionNearQuota},
          {"idle lease", TryIdleLease},
          {"dead session", TryDeadSession},
          {"token expiry", TryTokenExpiry},
          {"silent client", TrySilentClient},
          {"diverged member", TryDivergence, /*is_last=*/true},
          {"dismissed waiter", TryDismissedWaiter, /*is_last=*/true}};
}

}  // namespace lockstep::sim::member
