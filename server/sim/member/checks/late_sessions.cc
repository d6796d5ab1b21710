#include "server/sim/member/checks/late_sessions.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "core/progress.h"
#include "kvsm/znodes/state.h"
#include "server/member/daemon.h"
#include "server/member/member_server.h"
#include "server/sim/member/process.h"

namespace lockstep::sim::member {
namespace {

// A leader looks for expired sessions this often, and a change of leader may lose this much of the log's time.
constexpr int64_t kExpiryTickMicros = 250'000;
constexpr int64_t kLostLogMicrosMax = 1'500'000;
// A resumed session lasts a lease period longer, and a lost expiry is repeated after another. The third is for ticks.
constexpr int64_t kLeasesLateMax = 3;

std::vector<Host*> RunningMembers(Context& context, Fleet& fleet) {
  return fleet.Select([&context](const Host& host) {
    return host.cluster() == &context.clusters.front() && host.state() != nullptr && !host.process()->is_dead();
  });
}

}  // namespace

LateSessions::LateSessions(Context& context, Fleet& fleet, zk::Context& zk, const zk::Ledger& ledger)
    : context_(context),
      fleet_(fleet),
      zk_(zk),
      ledger_(ledger),
      lease_micros_(int64_t{zk.options.lease_millis} * 1000),
      step_micros_(lease_micros_ / 8),
      timer_(context.tasks) {
  timer_.Set(step_micros_, [this] { Check(); });
}

bool LateSessions::IsUndisturbed() {
  const std::vector<Host*> members = RunningMembers(context_, fleet_);
  const auto leads = [](const Host* host) { return host->state()->role == Role::kLeader; };
  if (std::ranges::count_if(members, leads) != 1) return false;
  const State& leader = *(*std::ranges::find_if(members, leads))->state();
  const Index earlier_index = std::exchange(last_index_, leader.log.last_index());
  if (std::exchange(term_, leader.current_term) != leader.current_term || leader.transfer.has_value()) return false;
  return std::ranges::all_of(members, [&](const Host* host) {
    const State& state = *host->state();
    const Peer* const peer = FindPeer(leader.leading.peers, state.id);
    return host->is_listening() && host->is_ready() && !host->is_forgetful() &&
           host->process()->tasks().paused_until() < context_.world.now - step_micros_ && state.leader == leader.id &&
           state.applied_index >= earlier_index &&
           (&state == &leader || (peer != nullptr && peer->progress.match_index >= earlier_index));
  });
}

std::set<znodes::SessionId> LateSessions::FindConnected() {
  std::set<znodes::SessionId> connected;
  for (const Host* host : RunningMembers(context_, fleet_)) {
    for (const std::string_view peer : host->process()->network().peers()) {
      if (const auto* const stream = ledger_.FindStream(peer.substr(0, peer.find(':')))) {
        connected.insert(stream->session);
      }
    }
  }
  return connected;
}

std::set<LateSessions::Witness> LateSessions::FindWitnesses() {
  std::set<Witness> witnesses;
  for (const Host* host : RunningMembers(context_, fleet_)) {
    const server::Daemon& daemon = *host->server()->daemon();
    if (daemon.settings().zookeeper.is_enabled()) witnesses.emplace(host->process()->id(), daemon.machine().restores());
  }
  return witnesses;
}

// A server reports a silent session in every lease period.
bool LateSessions::IsWitnessed(bool is_owned, Silence& silence) {
  const std::set<Witness> present = FindWitnesses();
  std::erase_if(silence.witnesses, [&present](const Witness& witness) { return !present.contains(witness); });
  if (silence.witnessed_micros > 2 * lease_micros_) return !silence.witnesses.empty();
  silence.witnessed_micros = is_owned && present == silence.witnesses ? silence.witnessed_micros + step_micros_ : 0;
  silence.witnesses = present;
  return false;
}

void LateSessions::Check() {
  if (context_.clusters.size() > 1 || !context_.world.checks.liveness) return;
  timer_.Set(step_micros_, [this] { Check(); });
  const Term earlier_term = term_;
  const bool is_undisturbed = IsUndisturbed();
  if (ledger_.state() == nullptr) return;
  const std::set<znodes::SessionId> connected = FindConnected();
  const std::map<znodes::SessionId, Silence> earlier = std::exchange(silences_, {});
  ledger_.state()->VisitSessions([&](const znodes::SessionRow& session) {
    if (connected.contains(session.id) || ledger_.IsInherited(session.id)) return;
    const auto found = earlier.find(session.id);
    const bool goes_on = found != earlier.end() && found->second.epoch == session.epoch;
    Silence& silence = silences_[session.id] = goes_on ? found->second : Silence{.epoch = session.epoch};
    Count(session, is_undisturbed, term_ != earlier_term, silence);
  });
}

// The session's server expires it while that server renews its lease, and the leader does so otherwise.
void LateSessions::Count(const znodes::SessionRow& session, bool is_undisturbed, bool has_new_term, Silence& silence) {
  World& world = context_.world;
  const int64_t renewed_micros = ledger_.renewed_micros(session.owner);
  const int64_t step_micros = step_micros_ * (1'000'000 - zk_.drift_ppm_max) / 1'000'000;  // The slowest clock counts.
  const auto allow = [](int64_t& micros, int64_t allowance) { micros = std::max<int64_t>(0, micros - allowance); };

  const bool is_owned = is_undisturbed && world.now - renewed_micros <= lease_micros_ / 2;
  if (is_owned) silence.owned_micros += step_micros;
  if (!std::exchange(silence.was_owned, is_owned) && is_owned) allow(silence.owned_micros, lease_micros_ / 2);

  if (std::exchange(silence.renewed_micros, renewed_micros) != renewed_micros) silence.orphaned_micros = 0;
  if (is_undisturbed) silence.orphaned_micros += step_micros;
  if (has_new_term) allow(silence.orphaned_micros, kLostLogMicrosMax);

  const int64_t micros_max = int64_t{session.timeout_millis} * 1000 + kLeasesLateMax * lease_micros_ +
                             2 * world.scenario.clock_error_max_micros;
  const bool is_server_late = silence.owned_micros > micros_max;
  const int64_t total_micros = silence.owned_micros + silence.orphaned_micros;
  if (IsWitnessed(is_owned, silence) && silence.orphaned_micros > 2 * lease_micros_ && total_micros > micros_max) {
    return world.Fail("SessionNotLate", kNoNode,
                      absl::StrCat("the failure of its server has extended session ", absl::Hex(session.id), " of ",
                                   session.timeout_millis, " ms to ", total_micros / 1000, " ms without a connection"));
  }
  if (!is_server_late && silence.orphaned_micros <= micros_max + 2 * kExpiryTickMicros) return;
  world.Fail("SessionNotLate", kNoNode,
             absl::StrCat(is_server_late ? "its server" : "the leader", " has not expired session ",
                          absl::Hex(session.id), " of ", session.timeout_millis, " ms after ",
                          (is_server_late ? silence.owned_micros : silence.orphaned_micros) / 1000,
                          " ms without a connection, not counting interruptions"));
}

}  // namespace lockstep::sim::member
