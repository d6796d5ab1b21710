// These trials give the members a small memory pool without caps. No client may suffer while that has room.
#include <algorithm>
#include <list>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "kvsm/machine.h"
#include "server/sim/member/checks/trial.h"
#include "server/sim/member/clients/stream.h"
#include "server/sim/member/clients/workload.h"

namespace lockstep::sim::member {
namespace {

using etcdserverpb::PutResponse;

constexpr uint64_t kPoolBytes = 3 << 20;
// A member notices a changed limit, or a stalled client, within this time.
constexpr int64_t kNoticeMicros = 3'000'000;

void UsePool(uint64_t bytes, server::Settings& settings) {
  settings.memory_bytes = bytes;
  settings.client_buffer_bytes_max = settings.watch_bytes_max = settings.response_bytes_max = 100 * kPoolBytes;
  settings.cache_bytes = kPoolBytes / 32;
}

etcdserverpb::WatchRequest WatchOfTrialKeys() {
  etcdserverpb::WatchRequest request;
  *request.mutable_create_request() = OfAllTrialKeys<etcdserverpb::WatchCreateRequest>();
  return request;
}

size_t CountOpen(const std::list<Stream>& streams) {
  return static_cast<size_t>(
      std::ranges::count_if(streams, [](const Stream& any) { return !any.status().has_value(); }));
}

void TryResizedPool(Trial& trial) {
  // An idle client takes less than 48 KiB, so these take at most two thirds of the pool.
  constexpr size_t kClients = kPoolBytes / 3 * 2 / (48 << 10);
  const auto bytes = std::make_shared<uint64_t>(kPoolBytes);
  trial.Configure([bytes](server::Settings& settings) {
    UsePool(kPoolBytes, settings);
    settings.read_memory_bytes = [bytes] { return *bytes; };
  });
  const Host& host = trial.AnyMember();
  // The second round gets the memory that has been returned to the pool.
  for (int round = 0; round < 2; ++round) {
    const std::string token = trial.LogIn();
    std::list<Stream> watches;
    while (watches.size() < kClients) {
      watches.emplace_back(trial.computer, host, server::RpcRequest{.method = kWatchMethod, .token = token},
                           WatchOfTrialKeys());
    }
    trial.Sleep(trial.context.pace_micros());
    trial.Require(CountOpen(watches) == kClients,
                  absl::StrCat(kClients, " watches should fit into the pool, but only ", CountOpen(watches), " stay"));
    if (round == 1) return;
    *bytes = kPoolBytes / 4;
    trial.Await("a pool that has shrunk should end the clients that do not fit", kNoticeMicros,
                [&] { return CountOpen(watches) < kClients; });
    trial.Require(CountOpen(watches) >= kClients / 8, "a pool that has shrunk should keep the clients that fit");
    const HttpCall probe{.address = ClientAddress(host.number(), *host.cluster()), .method = "GET", .target = "/livez"};
    trial.Require(trial.Fetch(probe).status == 200, "a full member should answer /livez");
    *bytes = kPoolBytes;
    trial.Sleep(kNoticeMicros);
    trial.api.Reconnect();
  }
}

// A proxy puts all of its clients on one connection.
void TrySharedConnection(Trial& trial) {
  constexpr size_t kValueBytes = 60'000;
  trial.Configure([](server::Settings& settings) { UsePool(kPoolBytes, settings); });
  trial.Expect<PutResponse>(kPut, TrialPut(0, kValueBytes));
  etcdserverpb::TxnRequest list;
  while (list.success().size() * kValueBytes < kPoolBytes / 5)
    list.add_success()->mutable_request_range()->set_key(TrialPut(0, 0).key());
  const Host& host = trial.AnyMember();
  server::Http2Client proxy(trial.computer.tasks(), trial.computer.tasks(), trial.computer.network(),
                            ClientAddress(host.number(), *host.cluster()));
  proxy.SetStreamWindow(64 << 10);
  const auto serve = [&](const Method& method, const google::protobuf::Message& message, int64_t micros) {
    const Stream call(proxy, {.method = method.grpc_name, .token = trial.LogIn()}, message);
    trial.Await(absl::StrCat(method.grpc_name, " should end beside clients that do not read"), micros,
                [&] { return call.status().has_value(); });
    if (call.status().has_value())
      trial.Require(call.status()->ok() || NeedsLogin(*call.status()), "a call fails with: " + call.status()->text);
  };
  const Stream watch(proxy, {.method = kWatchMethod, .token = trial.LogIn()}, WatchOfTrialKeys());
  std::list<Stream> stalled;
  for (const size_t count : {2, 8}) {
    const std::string token = trial.LogIn();
    while (stalled.size() < count)
      stalled.emplace_back(proxy, server::RpcRequest{.method = kTxn.grpc_name, .token = token}, list).Pause();
    trial.Sleep(kNoticeMicros / 3);
    // One step of a list can use up all of so small a pool.
    serve(kPut, TrialPut(1, 1), count == 2 ? trial.context.pace_micros() : kNoticeMicros);
    serve(kTxn, list, 3 * kNoticeMicros);
    if (count > 2) break;
    trial.Sleep(kNoticeMicros);
    trial.Require(CountOpen(stalled) == count, "clients that do not read should stay while the pool has room");
  }
  trial.Require(!watch.status().has_value(), "a watch should outlast the stalled clients of its connection");
}

// The default quota is a third of the pool.
void TryUnequalMembers(Trial& trial) {
  constexpr size_t kValueBytes = 30'000;
  if (!trial.HasSpareVoter()) return trial.Skip();
  const std::vector<Host*> members = trial.fleet.Members();
  const bool is_minority = trial.context.world.choices.Below(2) == 0;
  std::vector<std::string> small_names;
  small_names.reserve(members.size());
  for (size_t i = 0; i < (members.size() - 1) / 2 + (is_minority ? 0 : 1); ++i)
    small_names.push_back(absl::StrCat("m", members[i]->number()));
  const auto has_keys_in_memory = [](const Host* host) { return !host->command_line().uses_disk_engine; };
  if (!is_minority && !std::ranges::all_of(members, has_keys_in_memory)) return trial.Skip();
  constexpr int64_t kSmallQuota = kPoolBytes / 6;
  trial.Configure([small_names](server::Settings& settings) {
    UsePool(std::ranges::contains(small_names, settings.name) ? 3 * kSmallQuota : 4 * kPoolBytes, settings);
    settings.resident_quota_bytes = static_cast<int64_t>(settings.memory_bytes / 3);
    if (!settings.keeps_on_disk) settings.quota_bytes = settings.resident_quota_bytes;
    settings.manages_quota = false;
  });
  int key = 0;
  const auto fill_to = [&](int64_t bytes) {
    while (!trial.context.world.failed() && members.front()->store()->bytes() + 2 * int64_t{kValueBytes} < bytes)
      trial.Expect<PutResponse>(kPut, TrialPut(key++, kValueBytes));
  };
  fill_to(kSmallQuota * 4 / 5);
  trial.Sleep(2 * trial.context.world.scenario.election_timeout_micros);
  if (is_minority) {
    fill_to(kSmallQuota * 3 / 2);
    trial.RestartSome();
    for (int i = 0; i < 6; ++i) trial.Expect<PutResponse>(kPut, TrialPut(key, 1));
  } else {
    trial.Expect<PutResponse>(kPut, TrialPut(key, kSmallQuota / 2), kvsm::Error::kNoSpace);
  }
}

}  // namespace

std::vector<TrialKind> MemoryTrials() {
  return {{"resized pool", TryResizedPool},
          {"shared connection", TrySharedConnection},
          {"unequal members", TryUnequalMembers, /*is_last=*/true}};
}

}  // namespace lockstep::sim::member
