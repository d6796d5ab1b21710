#include "server/sim/member/checks/steady_load.h"

#include <algorithm>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/sim/member/clients/workload.h"

namespace lockstep::sim::member {
namespace {

constexpr int kPutsPerBurst = 48;
constexpr int64_t kBurstsDuringFaults = 12;

}  // namespace

SteadyLoad::SteadyLoad(Context& context, Fleet& fleet, ZooKeeperClients& zookeeper)
    : context_(context),
      fleet_(fleet),
      zookeeper_(zookeeper),
      computer_(context),
      api_(context, computer_),
      comparison_(context.world, {[&context] { context.RunNextTask(); },
                                  [this](bool is_light, const auto& done) { return BeginRound(is_light, done); }}),
      timer_(context.tasks) {}

void SteadyLoad::MeasureBefore() {
  context_.MeasureBeforeFaults(comparison_, [this] { zookeeper_.CheckPromptPings(); });
  SendBurstsDuringFaults();
}

void SteadyLoad::MeasureAfter() {
  api_.Reconnect();
  comparison_.MeasureAfter();
  api_.Reconnect();
}

int SteadyLoad::BeginRound(bool is_light, const LoadComparison::Done& done) {
  const std::vector<Host*> members = fleet_.Members();
  if (!std::ranges::all_of(members, &Host::is_ready)) return 0;
  const int puts = is_light ? 1 : kPutsPerBurst;
  for (const Host* host : members) SendBurst(*host, puts, done);
  return puts * static_cast<int>(members.size());
}

// So many concurrent writes would make a history undecidable, so they go to a key that nobody reads.
void SteadyLoad::SendBurst(const Host& host, int puts, const LoadComparison::Done& done) {
  etcdserverpb::PutRequest put;
  put.set_key(absl::StrCat(kRegistersBegin, "load"));
  put.set_value("0");
  const auto end = [done, server = host.number()](const server::RpcStatus& status, const auto&) {
    // A token lasts for only a few seconds, and authentication may just have been enabled. Such a refusal is an answer
    // like any other.
    const bool is_answered =
        status.ok() || Is(status, kvsm::Error::kInvalidAuthToken) || Is(status, kvsm::Error::kUserEmpty);
    done(is_answered ? "" : absl::StrCat("a put to server ", server, " fails with: ", status.text));
  };
  for (int i = 0; i < puts; ++i) api_.Call<etcdserverpb::PutResponse>(host, kWriter, kPut, put, end);
}

void SteadyLoad::SendBurstsDuringFaults() {
  World& world = context_.world;
  if (!world.faults_on) return;
  if (const Host* const host = fleet_.PickListeningMember()) SendBurst(*host, kPutsPerBurst, [](const auto&) {});
  timer_.Set(world.choices.Between(1, 1 + 2 * world.scenario.safety_micros / kBurstsDuringFaults),
             [this] { SendBurstsDuringFaults(); });
}

}  // namespace lockstep::sim::member
