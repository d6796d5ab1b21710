#include "sim/forecast.h"

#include <bit>

namespace lockstep::sim {
namespace {

enum class Harm : uint8_t { kOther, kNone, kBursts, kPause, kCut, kStall, kCrash, kStop, kTransfer };

Harm HarmOf(Fault kind) {
  switch (kind) {
    case Fault::kDuplicate:
    case Fault::kSplitRead:
    case Fault::kSnapshot:
    case Fault::kClockJump:
      return Harm::kNone;
    case Fault::kDelay:
      return Harm::kBursts;
    case Fault::kPause:
    case Fault::kSuspend:
      return Harm::kPause;
    case Fault::kPartition:
    case Fault::kOneWay:
    case Fault::kPartial:
    case Fault::kIsolateLeader:
    case Fault::kBridge:
      return Harm::kCut;
    case Fault::kDiskStall:
      return Harm::kStall;
    case Fault::kCrash:
    case Fault::kCrashLeader:
    case Fault::kLoseUnsynced:
    case Fault::kTornWrite:
    case Fault::kEngineSwitch:
      return Harm::kCrash;
    case Fault::kShutdown:
      return Harm::kStop;
    case Fault::kTransfer:
      return Harm::kTransfer;
    default:
      return Harm::kOther;
  }
}

bool IsMajority(ServerSet servers, const Lineup& lineup) {
  return std::popcount(servers & lineup.voters) >= lineup.quorum;
}

// Returns those of `servers` whose links to and from all of `others` work.
ServerSet ConnectedTo(ServerSet others, ServerSet servers, LinkSet cut) {
  for (uint32_t server = 1; server <= kServersMax; ++server) {
    if (cut - LinkSet::Both(Only(server), others) != cut) servers &= ~Only(server);
  }
  return servers;
}

// An election and the first commit take three round trips and four syncs, and some connections must be opened.
int64_t ElectionMicros(const Scenario& scenario) {
  return 12 * scenario.network_delay_max_micros + 12 * scenario.disk_delay_max_micros;
}

Forecast PredictFailover(const Scenario& scenario, const Disturbance& disturbance, const Lineup& lineup, bool is_heard,
                         ServerSet survivors) {
  const auto within = [&](int64_t micros, const char* witness) {
    return Forecast{.outcome = Forecast::Outcome::kFailover,
                    .failover_micros = micros + ElectionMicros(scenario),
                    .survivors = survivors,
                    .witness = witness};
  };
  const int64_t timeout = disturbance.timeout_micros_max;
  const Harm harm = HarmOf(*disturbance.kind);
  // A process with many groups stops without a handover.
  if (harm == Harm::kStop && scenario.stack != Stack::kMulti) return within(ElectionMicros(scenario), "graceful stop");
  const bool may_hurry = !lineup.has_lease || !HasObserver(scenario, lineup.leader);
  if (harm >= Harm::kCrash && scenario.has_whole_nodes() && may_hurry)
    return within(scenario.election_timeout_micros * 2 / 5, "crashed leader");
  // A leader notices a stalled disk or missing answers at its second quorum check.
  if (harm == Harm::kStall) return within(4 * timeout, "stalled leader");
  Forecast forecast =
      harm == Harm::kCut && is_heard ? within(4 * timeout, "deaf leader") : within(2 * timeout, "silent leader");
  forecast.has_deaf_rival = harm == Harm::kCut && is_heard;
  // The heartbeats that a cut has held back begin the timers again, even if their sender has stepped down. So do those
  // of a bare core that wakes up, whose host runs an overdue quorum check before any answer can have come.
  const bool holds_heartbeats = harm == Harm::kCut || (harm == Harm::kPause && !scenario.has_whole_nodes());
  if (holds_heartbeats && disturbance.micros < forecast.failover_micros) forecast.failover_micros += disturbance.micros;
  return forecast;
}

}  // namespace

bool HasObserver(const Scenario& scenario, uint32_t server) {
  return scenario.options.lease_micros != 0 || scenario.seed % 10 != 5 || server % 2 == 0;
}

bool IsInstant(Fault kind) { return HarmOf(kind) >= Harm::kPause; }

Forecast Predict(const Scenario& scenario, const Disturbance& disturbance, LinkSet cut, const Lineup& lineup) {
  using enum Forecast::Outcome;
  const Harm harm = HarmOf(*disturbance.kind);
  if (harm == Harm::kOther || disturbance.is_mixed || lineup.quorum == 0) return {};
  if (harm == Harm::kNone) return {.outcome = kUnaffected, .survivors = lineup.running};
  if (harm == Harm::kTransfer) {
    return {.outcome = kFailover, .failover_micros = 2 * ElectionMicros(scenario), .survivors = lineup.running};
  }
  if (harm == Harm::kBursts) {
    if (!scenario.has_whole_nodes() || disturbance.burst_micros >= scenario.election_timeout_micros) return {};
    return {.outcome = kRiddenOut, .delayed = lineup.running, .witness = "bursts"};
  }
  const bool is_short = harm < Harm::kCrash && disturbance.micros < scenario.election_timeout_micros;
  // A member that wakes up finds the outcomes of its calls in its log, unless a snapshot replaces that.
  const bool wakes = harm == Harm::kPause && scenario.options.snapshot_interval_entries == 0;
  const ServerSet delayed = is_short || wakes ? lineup.running : 0;
  const ServerSet unharmed = lineup.running & ~(harm == Harm::kCut ? 0 : disturbance.victims);
  const ServerSet followers = Has(unharmed, lineup.leader) ? ConnectedTo(Only(lineup.leader), unharmed, cut) : 0;
  if (IsMajority(followers, lineup))
    return {.outcome = kUnaffected, .survivors = followers, .delayed = delayed, .witness = "disturbed minority"};
  if (is_short) return {.outcome = kRiddenOut, .delayed = delayed, .witness = "short silence"};
  const ServerSet others = unharmed & ~followers;
  if (!IsMajority(others, lineup) || ConnectedTo(others, others, cut) != others) return {};
  const bool is_heard = !(LinkSet::Between(Only(lineup.leader), others) - cut).empty();
  Forecast forecast = PredictFailover(scenario, disturbance, lineup, is_heard, others);
  forecast.delayed = delayed;
  return forecast;
}

}  // namespace lockstep::sim
