#include "sim/disturbances.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "absl/strings/str_cat.h"
#include "sim/excuses.h"
#include "sim/promises.h"

namespace lockstep::sim {
namespace {

// These times are in election timeouts. Delayed messages and restarts may follow a disturbance without a forecast.
constexpr int64_t kPredictedRecovery = 12;
constexpr int64_t kAftermath = 6;
// A member forgets a delay within this time, and counts none that lasts longer than the next.
constexpr int64_t kMemoryOfDelays = 66;
constexpr int64_t kCountedDelayMax = 10;
// A member replaces a connection that has been silent for this long.
constexpr int64_t kSilenceOfConnections = 4;
// RocksDB pauses for this long after a compaction has failed, whatever the run's timeouts are.
constexpr int64_t kCompactionPauseMicros = 1'000'000;
// These count bursts that outlast the timeout.
constexpr int64_t kBurstsToAdapt = 30;
constexpr int64_t kBurstsOnceAdapted = 10;

constexpr int64_t kSurveysPerTimeout = 16;
constexpr int kOpportunitiesMax = 16;
// Votes split by chance, but not so often in a row.
constexpr Term kElectionsPerFailoverMax = 4;

std::string InGroup(uint64_t group) { return group == 0 ? "" : absl::StrCat("group ", group, ": "); }

}  // namespace

Disturbances::Disturbances(World& world, const Wires& wires, Stack stack)
    : world_(world),
      disturbance_(world.disturbance),
      timeout_micros_(world.scenario.election_timeout_micros),
      wires_(wires),
      stack_(std::move(stack)) {}

void Disturbances::Run() {
  const auto stream = world_.DrawAs(StreamKind::kRun);
  disturbance_.timeout_micros_max = timeout_micros_;
  AwaitRecovery();
  StayQuiet(1);
  for (const uint32_t number : world_.scenario.disturbances) {
    if (number == 0 || is_over()) continue;
    const auto kind = static_cast<Fault>(number - 1);
    if (world_.scenario.fault_ppm[kind] == 0) continue;
    Disturb(kind);
    AwaitRecovery();
    StayQuiet(1);
    if (stack_.hash != nullptr) CompareStates();
    if (is_over() || (stack_.check_quiet != nullptr && !stack_.check_quiet())) break;
    Exercise(world_, "quiet period");
  }
  const auto has_grown = [this](const Member& member) { return member.estimates.timeout_micros > timeout_micros_; };
  if (!is_over() && std::ranges::any_of(stack_.members(), has_grown) && world_.choices.Below(16) == 15) {
    disturbance_.timeout_micros_max = timeout_micros_;
    StayQuiet(kMemoryOfDelays);
    Exercise(world_, "long quiet period");
  }
  // A run that its limit of steps has cut short may be in the middle of a disturbance.
  if (is_over()) disturbance_.duties = {};
}

Disturbances::Groups Disturbances::Survey() const {
  Groups groups;
  for (const Member& member : stack_.members()) {
    Group& group = groups[member.group];
    if (member.state == nullptr) continue;
    const State& state = *member.state;
    group.lineup.running |= Only(member.server);
    const Configuration& configuration = state.configuration();
    if (configuration.IsVoter(state.id)) group.lineup.voters |= Only(member.server);
    if (state.role != Role::kLeader || state.current_term < group.term) continue;
    group.lineup.leader = member.server;
    group.lineup.quorum = configuration.joint() ? 0 : static_cast<int>(configuration.voters.size() / 2 + 1);
    group.lineup.has_lease = state.options.lease_micros != 0;
    group.term = state.current_term;
    group.last_index = state.log.last_index();
    group.commit_index = state.commit_index;
    group.serves = state.commit_index >= state.leading.term_start_index;
  }
  return groups;
}

void Disturbances::Wait(int64_t micros) {
  for (const int64_t end = world_.now + micros; world_.now < end && !is_over();) {
    const int64_t next = std::min(end, world_.now + 1 + timeout_micros_ / kSurveysPerTimeout);
    while (world_.now < next && !is_over()) {
      const bool was_mixed = disturbance_.is_mixed;
      stack_.step();
      if (disturbance_.is_mixed && !was_mixed) WithdrawForecasts();
    }
    if (!is_over() && !watched_.empty()) CheckForecasts();
  }
}

void Disturbances::CheckForecasts() {
  Groups groups = Survey();
  for (auto& [id, before] : watched_) {
    // Only a write shows that a disk hangs.
    if (disturbance_.trigger == Fault::kDiskStall && groups[id].last_index == before.last_index)
      before.unaware_micros = world_.now - disturbance_.begin_micros;
  }
  bool awaits_leader = false;
  std::erase_if(watched_, [&](const auto& watched) {
    const auto& [id, before] = watched;
    const Group& now = groups[id];
    if (before.forecast.outcome != Forecast::Outcome::kFailover) {
      if (now.term == before.term || stack_.moves_leaders) return false;
      FailPromise(world_, "NoNeedlessElection", before.lineup.leader,
                  absl::StrCat(InGroup(id), "the leader of term ", before.term, " should stay, but no longer leads"));
      return true;
    }
    if (now.serves && now.term > before.term) return true;
    Term elections = 1;
    bool has_yielded = false;
    for (const Member& member : stack_.members()) {
      if (member.group != id || member.state == nullptr) continue;
      has_yielded |= before.forecast.has_deaf_rival && member.state->deferred_term > before.term;
      if (member.state->current_term <= before.term) continue;
      // A split vote needs another election, whether its candidates wait for an answer or know that they have lost.
      const bool is_split = member.state->voted_for == member.state->id && now.term <= before.term;
      elections = std::max(elections, member.state->current_term - before.term + (is_split ? 1 : 0));
    }
    if (has_yielded) ++elections;
    const int64_t repeated = static_cast<int64_t>(std::min(elections, kElectionsPerFailoverMax) - 1);
    const int64_t micros_max =
        before.unaware_micros + before.forecast.failover_micros + repeated * 2 * disturbance_.timeout_micros_max;
    const int64_t micros = world_.now - disturbance_.begin_micros;
    if (micros <= micros_max) {
      awaits_leader = true;
      return false;
    }
    // A leader that is back in time may keep its place, and one that is asked to transfer to itself does.
    const bool has_returned = disturbance_.micros <= micros_max || disturbance_.trigger == Fault::kTransfer;
    if (now.term == before.term && has_returned) return true;
    FailPromise(world_, "FailoverInTime", before.lineup.leader,
                absl::StrCat(InGroup(id), "another leader should commit within ", micros_max / 1000,
                             " ms, but none has after ", micros / 1000, " ms"));
    return true;
  });
  if (awaits_leader || survivors_ == 0) return;
  disturbance_.is_outage = false;
  for (uint32_t server = 1; server <= kServersMax; ++server) {
    int64_t& since = disturbance_.duties[server].prompt_since;
    if (Has(survivors_, server)) since = std::min(since, world_.now);
  }
  survivors_ = 0;
}

// ---- A disturbance.

// A hiccup must cause no election, a medium one races with the election, and a long one outlasts all patience.
void Disturbances::DrawDuration() {
  Choices& choices = world_.choices;
  disturbance_.burst_micros = timeout_micros_ * 3 / 5;
  if (world_.scenario.stack == sim::Stack::kApplication) {
    disturbance_.micros = choices.Between(1, 1 + 2 * world_.scenario.fault_duration_max_micros);
    return;
  }
  if (disturbance_.kind == Fault::kDelay && world_.scenario.has_whole_nodes() && choices.Below(3) == 2) {
    disturbance_.burst_micros = timeout_micros_ * 7 / 5;
    disturbance_.micros = (kBurstsToAdapt + kBurstsOnceAdapted) * disturbance_.burst_micros;
    return;
  }
  constexpr std::pair<int64_t, int64_t> kTenths[] = {{3, 6}, {10, 30}, {50, 110}};
  // A state machine that hangs only briefly is like a slow one, which is a kind of its own.
  const auto [low, high] = kTenths[disturbance_.kind == Fault::kApplyStall ? 2 : choices.Below(std::size(kTenths))];
  disturbance_.micros = choices.Between(timeout_micros_ * low / 10, timeout_micros_ * high / 10);
}

void Disturbances::Strike() {
  const auto stream = world_.DrawAs(StreamKind::kNemesis);
  // Servers that share a hypervisor or a storage system have their hiccups together.
  const bool may_be_shared = disturbance_.trigger == Fault::kPause || disturbance_.trigger == Fault::kDiskStall;
  const bool is_shared = may_be_shared && stack_.has_forecasts && world_.choices.Below(4) == 3;
  for (uint32_t strikes = is_shared ? world_.scenario.servers : 1; strikes > 0; --strikes) {
    disturbance_.is_due = StrikesOnce(disturbance_.trigger);
    for (int left = kOpportunitiesMax; left > 0 && disturbance_.is_due && !is_over(); --left) stack_.strike();
  }
}

void Disturbances::Disturb(Fault kind) {
  Wait(world_.choices.Between(0, timeout_micros_));
  if (is_over()) return;
  watched_ = Survey();
  disturbance_.kind = kind;
  disturbance_.trigger = TriggerOf(kind, world_.scenario.stack);
  disturbance_.begin_micros = world_.now;
  DrawDuration();
  disturbance_.is_mixed = false;
  disturbance_.victims = 0;
  has_lasting_fault_ |= kind == Fault::kHalfOpen || kind == Fault::kLateDuplicate;
  if (world_.observer != nullptr) {
    world_.observer->OnLog(
        world_.now, kNoNode,
        absl::StrCat("a disturbance begins: ", ToString(kind), " for ", disturbance_.micros / 1000, " ms"));
  }
  const auto duties = std::exchange(disturbance_.duties, {});
  const uint64_t strikes = world_.counters.faults[disturbance_.trigger];
  world_.faults_on = true;
  Strike();
  world_.faults_on = !IsInstant(kind);
  disturbance_.duties = duties;
  AssignDuties();
  if (kind == Fault::kApplyStall) HandOverBesideStall();
  if (disturbance_.burst_micros > timeout_micros_) AwaitAdaptation();
  for (const int64_t end = disturbance_.begin_micros + disturbance_.micros; world_.now < end && !is_over();) {
    Wait(std::min(timeout_micros_, end - world_.now));
    // Some faults need a state that comes later, such as a file to damage.
    if (!world_.faults_on || world_.now >= end || world_.counters.faults[disturbance_.trigger] != strikes) continue;
    const bool was_mixed = disturbance_.is_mixed;
    Strike();
    if (disturbance_.is_mixed && !was_mixed) WithdrawForecasts();
  }
  world_.faults_on = false;
  disturbance_.kind.reset();
  if (!world_.failed()) stack_.repair();
}

void Disturbances::AssignDuties() {
  using enum Forecast::Outcome;
  is_predicted_ = stack_.has_forecasts && !has_lasting_fault_;
  survivors_ = ~ServerSet{0};
  ServerSet serving = survivors_;
  for (auto& [id, group] : watched_) {
    if (stack_.has_forecasts && !has_lasting_fault_)
      group.forecast = Predict(world_.scenario, disturbance_, wires_.cut(), group.lineup);
    const Forecast& forecast = group.forecast;
    if (forecast.witness != nullptr) Exercise(world_, forecast.witness);
    is_predicted_ &= forecast.outcome != kUnknown;
    disturbance_.is_outage |= forecast.outcome != kUnaffected;
    survivors_ &= forecast.survivors;
    serving &= forecast.survivors | forecast.delayed;
  }
  std::erase_if(watched_, [](const auto& each) { return each.second.forecast.outcome == kUnknown; });
  if (is_predicted_) serving |= Only(0);
  if (!is_predicted_) Take(world_, Excuse::kNoForecast);
  if (disturbance_.is_outage) ++disturbance_.outages;
  for (uint32_t server = 0; server <= kServersMax; ++server) {
    Disturbance::Duty& duty = disturbance_.duties[server];
    if (!Has(serving, server)) duty = {};
    if (disturbance_.is_outage || !Has(survivors_, server)) duty.prompt_since = Disturbance::kNever;
  }
}

void Disturbances::WithdrawForecasts() {
  if (std::exchange(is_predicted_, false)) Take(world_, Excuse::kNoForecast);
  watched_.clear();
  survivors_ = 0;
  disturbance_.duties = {};
  disturbance_.is_outage = true;
  ++disturbance_.outages;
}

void Disturbances::HandOverBesideStall() {
  Wait(timeout_micros_);
  Groups earlier = Survey();
  Wait(timeout_micros_);
  if (is_over() || stack_.hand_over == nullptr || stack_.moves_leaders || has_lasting_fault_ || disturbance_.is_mixed)
    return;
  for (const Member& member : stack_.members()) {
    const Group& group = earlier[member.group];
    const bool hangs = member.state != nullptr && member.state->applied_index < group.commit_index;
    const bool has_choice =
        group.lineup.quorum != 0 && std::popcount(group.lineup.voters) > std::max(2, group.lineup.quorum);
    if (!hangs || !has_choice) continue;
    // A leader that hangs hands over by itself. Its successor would rather not hand back, so each of two handovers
    // has another reason to choose the member that hangs.
    for (int left = 2; left > 0 && !is_over(); --left) {
      const uint32_t before = Survey()[member.group].lineup.leader;
      if (before == 0 || before == member.server) return;
      Wait(timeout_micros_ / 2);
      if (is_over() || Survey()[member.group].lineup.leader != before) return;
      stack_.hand_over(member.group, before);
      Wait(timeout_micros_ / 2);
      Exercise(world_, "handover beside a stall");
      const uint32_t leader = Survey()[member.group].lineup.leader;
      if (is_over() || disturbance_.is_mixed) return;
      if (leader != 0 && leader != member.server && leader != before) continue;
      FailPromise(world_, "SuccessorServes", before,
                  absl::StrCat(InGroup(member.group), "HandOver should choose a voter other than server ",
                               member.server, ", whose state machine hangs, but the leader is now server ", leader));
    }
    return;
  }
}

void Disturbances::AwaitAdaptation() {
  Wait(kBurstsToAdapt * disturbance_.burst_micros);
  const Groups adapted = Survey();
  Wait(disturbance_.begin_micros + disturbance_.micros - world_.now);
  if (is_over() || stack_.moves_leaders || has_lasting_fault_ || disturbance_.is_mixed) return;
  Exercise(world_, "long bursts");
  for (const Member& member : stack_.members()) {
    if (member.state == nullptr || member.estimates.timeout_micros > disturbance_.burst_micros) continue;
    if (member.state->configuration().voters.size() == 1) continue;
    FailPromise(
        world_, "TimeoutsAdapt", member.server,
        absl::StrCat(InGroup(member.group), "its election timeout should outlast the bursts of ",
                     disturbance_.burst_micros / 1000, " ms, but is ", member.estimates.timeout_micros / 1000, " ms"));
  }
  Groups groups = Survey();
  for (const auto& [id, before] : adapted) {
    if (groups[id].serves && groups[id].term == before.term) continue;
    FailPromise(world_, "TimeoutsAdapt", 0,
                absl::StrCat(InGroup(id), "after ", kBurstsToAdapt, " bursts of ", disturbance_.burst_micros / 1000,
                             " ms, one leader should serve through the next ", kBurstsOnceAdapted, ", but none does"));
  }
}

// ---- A quiet period.

std::string Disturbances::FindLag() {
  const Groups earlier = Survey();
  Wait(timeout_micros_);
  if (is_over()) return "";
  if (std::string pending = stack_.tend(); !pending.empty()) return pending;
  Groups groups = Survey();
  for (const Member& member : stack_.members()) {
    const std::string where = InGroup(member.group);
    const auto before = earlier.find(member.group);
    if (member.state == nullptr) return absl::StrCat(where, "server ", member.server, " does not serve");
    if (before == earlier.end() || before->second.term == 0 || before->second.term != groups[member.group].term)
      return where + "no leader lasts for an election timeout";
    // Another library need not commit the entries of earlier terms at once, nor report that it applies its own.
    const Index needed = stack_.has_forecasts ? before->second.last_index : before->second.commit_index;
    const Index reached = stack_.has_forecasts ? member.state->applied_index : member.state->commit_index;
    if (reached >= needed) continue;
    return absl::StrCat(where, "server ", member.server, " is at index ", reached, ", and the leader was at ", needed,
                        " an election timeout ago");
  }
  return "";
}

void Disturbances::AwaitRecovery() {
  const bool may_pause = disturbance_.micros != 0 && disturbance_.trigger == Fault::kDiskFull &&
                         world_.scenario.disk_engine && timeout_micros_ * kAftermath < kCompactionPauseMicros;
  if (Take(world_, Excuse::kCompactionPause, may_pause)) Wait(kCompactionPauseMicros);
  const int64_t start = world_.now;
  const bool has_struck = disturbance_.micros != 0;
  int64_t deadline = start + (is_predicted_ ? kPredictedRecovery * disturbance_.timeout_micros_max
                                            : world_.scenario.liveness_bound_micros);
  const char* property = "RecoversUnderLoad";
  if (has_struck) Wait((is_predicted_ ? 1 : kAftermath) * timeout_micros_);
  const Counters& calls = world_.counters;
  const uint64_t served = calls.operations_ok;
  const uint64_t ended = served + calls.operations_failed + calls.operations_unknown;
  while (!is_over()) {
    std::string lag = FindLag();
    // Clients make no calls if an operator has left them only idle groups.
    const bool has_calls = calls.operations_invoked != ended && world_.scenario.stack != sim::Stack::kApplication;
    if (lag.empty() && has_calls && calls.operations_ok == served) lag = "no call succeeds";
    if (lag.empty() && stack_.find_imbalance != nullptr) {
      // The cluster has recovered in time. The transfers that follow have the bound of liveness.
      lag = stack_.find_imbalance();
      deadline = std::max(deadline, start + world_.scenario.liveness_bound_micros);
      property = "LeadersBalanced";
    }
    if (lag.empty()) break;
    has_given_up_ = world_.now > deadline;
    if (has_given_up_ && (stack_.has_lost_quorum == nullptr || !stack_.has_lost_quorum()))
      FailPromise(world_, property, 0, absl::StrCat("after ", (world_.now - start) / 1000, " ms of quiet, ", lag));
  }
  if (!has_struck || !world_.scenario.has_whole_nodes()) return;
  // A member's timeout is 3/2 of the worst silence, but the first one counts for no more than a timeout. After a cut
  // that outlasts the connections, their last bytes arrive, and a second silence follows until there are new ones.
  int64_t& timeout = disturbance_.timeout_micros_max;
  const bool reconnects = RowOf(disturbance_.trigger).group == FaultRow::Group::kNetwork &&
                          disturbance_.micros > kSilenceOfConnections * timeout_micros_;
  const bool is_first =
      is_predicted_ && timeout == timeout_micros_ && disturbance_.trigger != Fault::kDelay && !reconnects;
  const int64_t silence =
      is_first ? timeout_micros_ : std::min(world_.now - disturbance_.begin_micros, kCountedDelayMax * timeout_micros_);
  timeout = std::max(timeout, silence * 3 / 2);
}

void Disturbances::StayQuiet(int64_t timeouts) {
  watched_.clear();
  if (is_over() || !stack_.has_forecasts || has_lasting_fault_) return;
  const Groups earlier = watched_ = Survey();
  survivors_ = Only(0);
  for (const auto& [id, group] : earlier) survivors_ |= group.lineup.running & group.lineup.voters;
  for (uint32_t server = 0; server <= kServersMax; ++server) {
    int64_t& since = disturbance_.duties[server].succeeds_since;
    if (Has(survivors_, server)) since = std::min(since, world_.now);
  }
  Wait((timeouts - 1) * timeout_micros_);
  if (const std::string lag = FindLag(); !lag.empty() && !stack_.moves_leaders)
    FailPromise(world_, "RecoversUnderLoad", 0, "after the cluster had recovered, " + lag);
  if (!is_over()) CheckEstimates(earlier);
}

void Disturbances::CheckEstimates(const Groups& earlier) {
  for (const Member& member : stack_.members()) {
    const auto before = earlier.find(member.group);
    if (member.state == nullptr || before == earlier.end()) continue;
    const auto require = [&](const char* name, int64_t micros, int64_t micros_max) {
      if (micros <= micros_max) return;
      FailPromise(world_, "EstimatesRecover", member.server,
                  absl::StrCat(InGroup(member.group), "its ", name, " should be at most ", micros_max / 1000,
                               " ms, but is ", micros / 1000, " ms"));
    };
    require("election timeout", member.estimates.timeout_micros, disturbance_.timeout_micros_max);
    // Only a new entry renews the measurement.
    if (member.state->applied_index > before->second.last_index)
      require("measured latency", member.estimates.latency_micros, timeout_micros_ / 2);
  }
}

void Disturbances::CompareStates() {
  for (const int64_t end = world_.now + 2 * timeout_micros_; world_.now < end && !is_over();
       Wait(timeout_micros_ / kSurveysPerTimeout)) {
    const std::vector<Member> members = stack_.members();
    const auto is_level = [&members](const Member& member) {
      return member.state != nullptr && member.state->applied_index == member.state->log.last_index() &&
             member.state->applied_index == members.front().state->applied_index;
    };
    if (members.empty() || !std::ranges::all_of(members, is_level)) continue;
    const Index index = members.front().state->applied_index;
    std::optional<uint64_t> first;
    for (const Member& member : members) {
      const std::optional<uint64_t> hash = stack_.hash(member.server);
      if (!hash.has_value()) return;
      if (std::exchange(first, hash).value_or(*hash) == *hash) continue;
      return world_.Fail(
          "StatesAgree", {member.server, 0},
          absl::StrCat("at index ", index, " the state differs from that of server ", members.front().server));
    }
    return Exercise(world_, "level states");
  }
}

}  // namespace lockstep::sim
