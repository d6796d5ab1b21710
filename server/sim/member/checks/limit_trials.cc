// These trials restart the members with one small limit. What is within it must be served, and what is not refused.
#include <algorithm>
#include <array>
#include <list>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "kvsm/api/auth.pb.h"
#include "kvsm/api/lease.pb.h"
#include "kvsm/api/maintenance.pb.h"
#include "kvsm/machine.h"
#include "server/sim/member/checks/trial.h"
#include "server/sim/member/clients/stream.h"
#include "server/sim/member/clients/workload.h"

namespace lockstep::sim::member {
namespace {

using etcdserverpb::PutResponse;
using kvsm::Error;

constexpr size_t kTrialValueBytes = 8'000;

void TryRequestLimits(Trial& trial) {
  const auto bytes = static_cast<size_t>(trial.context.world.choices.Between(2'000, 40'000));
  const auto operations = static_cast<int>(trial.context.world.choices.Between(1, 8));
  trial.Configure([=](server::Settings& settings) {
    settings.request_bytes_max = bytes;
    settings.transaction_operations_max = operations;
  });
  trial.Expect<PutResponse>(kPut, TrialPut(0, bytes), Error::kRequestTooLarge);
  trial.Expect<PutResponse>(kPut, TrialPut(0, bytes - 100));
  etcdserverpb::TxnRequest txn;
  auto& branch = trial.context.world.choices.Below(2) == 0 ? *txn.mutable_success() : *txn.mutable_failure();
  for (int key = 0; key < operations; ++key) *branch.Add()->mutable_request_put() = TrialPut(key, 1);
  trial.Expect<etcdserverpb::TxnResponse>(kTxn, txn);
  *branch.Add()->mutable_request_put() = TrialPut(operations, 1);
  trial.Expect<etcdserverpb::TxnResponse>(kTxn, txn, Error::kTooManyOps);
}

// A response may take its own limit, and half of the memory that the data leaves free.
void TryResponseLimit(Trial& trial) {
  constexpr uint64_t kMemoryBytes = 1500 << 10;
  const bool limits_memory = trial.context.world.choices.Below(2) == 0;
  trial.Configure([=](server::Settings& settings) {
    settings.memory_bytes = limits_memory ? kMemoryBytes : 0;
    settings.response_bytes_max = limits_memory ? kMemoryBytes : 10 * kTrialValueBytes;
    settings.request_bytes_max = 2 * kTrialValueBytes;
    settings.cache_bytes = kMemoryBytes / 16;
  });
  trial.Expect<PutResponse>(kPut, TrialPut(0, kTrialValueBytes));
  const auto read = [&](int times, Error error) {
    etcdserverpb::TxnRequest txn;
    for (; times > 0; --times)
      *txn.add_success()->mutable_request_range() = OfAllTrialKeys<etcdserverpb::RangeRequest>();
    trial.Expect<etcdserverpb::TxnResponse>(kTxn, txn, error);
  };
  read(limits_memory ? 100 : 11, Error::kResponseTooLarge);
  read(9, Error::kNone);
}

etcdserverpb::AlarmResponse ListAlarms(Trial& trial) {
  return trial.Expect<etcdserverpb::AlarmResponse>(kAlarm, etcdserverpb::AlarmRequest());
}

void TryQuota(Trial& trial) {
  constexpr int kFittingPuts = 12;
  const int64_t used = trial.AnyMember().store()->bytes();
  const int64_t quota = 2 * used + (kFittingPuts + 1) * int64_t{kTrialValueBytes};
  const bool is_managed = trial.context.world.choices.Below(2) == 0;
  trial.Configure([=](server::Settings& settings) {
    settings.quota_bytes = quota;
    settings.manages_quota = is_managed;
  });
  int puts = 0;
  for (; puts < kFittingPuts; ++puts) trial.Expect<PutResponse>(kPut, TrialPut(puts, kTrialValueBytes));
  for (PutResponse response; trial.Ask(kPut, TrialPut(puts, kTrialValueBytes), response).ok(); ++puts)
    trial.Require(puts * int64_t{kTrialValueBytes} <= quota, "Put should be refused beyond the quota");
  // A server that manages its quota may have made room already.
  if (!is_managed) {
    trial.Await("the alarm NOSPACE should be raised", trial.context.pace_micros(),
                [&] { return !ListAlarms(trial).alarms().empty(); });
    trial.RestartSome();
    trial.Require(trial.Fetch({.method = "GET", .target = "/health"}).status == 503,
                  "/health should fail during the alarm");
  }
  const auto deleted =
      trial.Expect<etcdserverpb::DeleteRangeResponse>(kDeleteRange, OfAllTrialKeys<etcdserverpb::DeleteRangeRequest>());
  trial.Require(deleted.deleted() >= puts,
                absl::StrCat("DeleteRange should delete ", puts, " keys, but deletes ", deleted.deleted()));
  if (!is_managed) {
    etcdserverpb::CompactionRequest compaction;
    compaction.set_revision(deleted.header().revision());
    trial.Expect<etcdserverpb::CompactionResponse>(kCompact, compaction);
    trial.Expect<PutResponse>(kPut, TrialPut(0, 1), Error::kNoSpace);
    const etcdserverpb::AlarmResponse list = ListAlarms(trial);
    for (const etcdserverpb::AlarmMember& alarm : list.alarms()) {
      etcdserverpb::AlarmRequest disarm;
      disarm.set_action(etcdserverpb::AlarmRequest::DEACTIVATE);
      disarm.set_memberid(alarm.memberid());
      disarm.set_alarm(alarm.alarm());
      trial.Expect<etcdserverpb::AlarmResponse>(kAlarm, disarm);
    }
  }
  PutResponse response;
  trial.Await("Put should succeed again", 5'000'000,
              [&] { return trial.Ask(kPut, TrialPut(0, kTrialValueBytes), response).ok(); });
}

// Roles count eight times their size, but their first MiB is free.
void TryResidentQuota(Trial& trial) {
  constexpr size_t kNameBytes = 20'000;
  trial.Configure([](server::Settings& settings) {
    settings.resident_quota_bytes = 300'000;
    settings.manages_quota = false;
  });
  etcdserverpb::AuthRoleAddRequest role;
  for (char letter = 'a'; letter < 'k'; ++letter) {
    if (letter == 'g') trial.Expect<PutResponse>(kPut, TrialPut(0, 1));
    role.set_name(std::string(kNameBytes, letter));
    etcdserverpb::AuthRoleAddResponse ignored;
    trial.Ask({"/etcdserverpb.Auth/RoleAdd"}, role, ignored);
  }
  trial.Sleep(trial.context.pace_micros());
  trial.Expect<PutResponse>(kPut, TrialPut(0, 1), Error::kNoSpace);
}

// As in etcd, a lease lasts for at least 3/2 of an election timeout that the operator has chosen.
void TryShortestLease(Trial& trial) {
  trial.Configure([](server::Settings& settings) { settings.names_election_timeout = true; });
  etcdserverpb::LeaseGrantRequest grant;
  grant.set_ttl(1);
  const int64_t expected = (trial.context.world.scenario.election_timeout_micros * 3 / 2 + 999'999) / 1'000'000;
  const int64_t ttl = trial.Expect<etcdserverpb::LeaseGrantResponse>(kLeaseGrant, grant).ttl();
  trial.Require(ttl == expected, absl::StrCat("LeaseGrant should give a TTL of ", expected, ", but gives ", ttl));
}

// A watch is charged 550 bytes and its key twice, and one stream may take four fifths of the limit.
void TryWatchLimit(Trial& trial) {
  constexpr int kWatchesInLimit = 40;
  trial.Configure([](server::Settings& settings) { settings.watch_bytes_max = uint64_t{kWatchesInLimit} * 550; });
  const Host& host = trial.AnyMember();
  etcdserverpb::WatchRequest request;
  request.mutable_create_request()->set_key("trial");
  // The second stream gets what the first has returned.
  for (int round = 0; round < 2; ++round) {
    Stream stream(trial.computer, host, {.method = kWatchMethod, .token = trial.LogIn()}, request);
    for (int i = 0; i < kWatchesInLimit; ++i) stream.Send(request);
    trial.Sleep(trial.context.pace_micros() / 2);
    const auto responses = stream.Take<etcdserverpb::WatchResponse>();
    const auto created = std::ranges::count(responses, false, &etcdserverpb::WatchResponse::canceled);
    trial.Require(
        responses.size() == kWatchesInLimit + 1 && created >= kWatchesInLimit * 3 / 4 &&
            created <= kWatchesInLimit * 4 / 5,
        absl::StrCat("Watch should create about ", kWatchesInLimit * 4 / 5,
                     " watches and refuse the others, but creates ", created, " in ", responses.size(), " responses"));
  }
}

void TryConnectionLimit(Trial& trial) {
  const int64_t limit = trial.context.world.choices.Between(3, 8);
  trial.Configure([=](server::Settings& settings) { settings.client_connections_max = limit; });
  // The trial's earlier connections fall idle, so they must make room first, although they answer pings.
  trial.Sleep(2'000'000);
  const Host& host = trial.AnyMember();
  std::list<Stream> streams;
  for (int64_t count = 1; count <= limit + 2; ++count) {
    streams.emplace_back(trial.computer, host, server::RpcRequest{.method = kWatchMethod},
                         etcdserverpb::WatchRequest());
    trial.Sleep(trial.context.pace_micros() / 4);
    const auto open = std::ranges::count_if(streams, [](const Stream& stream) { return !stream.status().has_value(); });
    trial.Require(open == std::min(count, limit) && !streams.back().status().has_value(),
                  absl::StrCat("of ", count, " connections, the newest and at most ", limit, " should be open, but ",
                               open, " are"));
  }
}

// IdleConnection is a connection that sends nothing.
class IdleConnection final : private runtime::ConnectionHandler {
 public:
  IdleConnection(runtime::Network& network, const std::string& address)
      : connection_(network.Connect(address, *this)) {}
  bool is_open() const { return connection_ != nullptr; }

 private:
  void OnConnected() override {}
  std::span<char> SpaceForBytes() override { return space_; }
  void OnBytes(size_t /*count*/) override {}
  void OnProgress() override {}
  void OnClosed(const absl::Status& /*why*/) override { connection_.reset(); }

  std::array<char, 64> space_{};
  std::unique_ptr<runtime::Connection> connection_;
};

void TryZooKeeperAddressLimit(Trial& trial) {
  const Host& host = trial.AnyMember();
  if (!HasZooKeeperPort(trial.context, host.number(), host.command_line())) return trial.Skip();
  const int64_t limit = trial.context.world.choices.Between(1, 4);
  trial.Configure([=](server::Settings& settings) { settings.zookeeper.options.connections_per_address_max = limit; });
  // The second round gets the places that the first has returned.
  for (int round = 0; round < 2; ++round) {
    trial.Sleep(trial.context.pace_micros());
    std::list<IdleConnection> connections;
    for (int64_t i = 0; i <= limit; ++i)
      connections.emplace_back(trial.computer.network(), ZooKeeperAddress(host.number(), *host.cluster()));
    trial.Sleep(trial.context.pace_micros() / 4);
    const auto open = std::ranges::count_if(connections, &IdleConnection::is_open);
    trial.Require(open == limit, absl::StrCat(limit, " connections of one host should stay open, but ", open, " do"));
  }
}

void TryWithoutGateway(Trial& trial) {
  trial.api.UseOnlyGrpc();
  trial.Configure([](server::Settings& settings) { settings.has_gateway = false; });
  const int status = trial.Fetch({.target = kRange.json_path, .body = R"({"key":"YQ=="})"}).status;
  trial.Require(status == 404, absl::StrCat("Range in JSON should get status 404, but gets ", status));
}

}  // namespace

std::vector<TrialKind> LimitTrials() {
  return {{"request limits", TryRequestLimits},
          {"response limit", TryResponseLimit},
          {"quota", TryQuota},
          {"resident quota", TryResidentQuota, /*is_last=*/true},
          {"shortest lease", TryShortestLease},
          {"watch limit", TryWatchLimit},
          {"limit per address", TryZooKeeperAddressLimit},
          {"connection limit", TryConnectionLimit},
          {"no gateway", TryWithoutGateway}};
}

}  // namespace lockstep::sim::member
