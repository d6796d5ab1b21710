#include "server/sim/service/clients.h"

#include "absl/strings/str_cat.h"
#include "sim/excuses.h"

namespace lockstep::sim {

namespace {

// The acts of one subject interfere with each other. A set of subjects is a bit mask.
enum Subject : uint8_t { kReads = 1, kWatches = 2, kLeases = 4, kLocks = 8 };

}  // namespace

struct ServiceClients::Act {
  uint32_t usual;  // Its weight in a run that has all of them; 0: only where the run's habits have it.
  uint32_t subjects;
  void (*begin)(ServiceClients& clients, uint32_t number);
  // The least weight, and the one that it has where the habits want it.
  uint32_t least = 0;
  uint32_t (*wanted)(const Habits& habits) = nullptr;
};

const std::vector<ServiceClients::Act>& ServiceClients::Acts() {
  using C = ServiceClients;
  // A new one goes to the end, so that seeds go on meaning what they do.
  static const std::vector<Act> acts = {
      {12, kReads | kWatches, [](C& c, uint32_t n) { c.keys_.Put(n, false); }, 1},
      {10, kReads, [](C& c, uint32_t n) { c.keys_.Get(n, c.calls_.ChooseServer(), false); }},
      {6, kReads, [](C& c, uint32_t n) { c.keys_.Get(n, c.calls_.ChooseServer(), true); }},
      {5, kReads | kWatches, [](C& c, uint32_t n) { c.keys_.Delete(n); }},
      {8, 0, [](C& c, uint32_t n) { c.keys_.Txn(n); }},
      {8, kReads | kWatches | kLeases, [](C& c, uint32_t n) { c.keys_.MixedTxn(n); }},
      {2, kReads, [](C& c, uint32_t n) { c.keys_.ReadTxn(n); }},
      {3, kReads | kWatches | kLocks, [](C& c, uint32_t n) { c.keys_.Compact(n); }},
      {6, kWatches | kLeases, [](C& c, uint32_t n) { c.keys_.Put(n, true); }},
      {4, kLeases | kLocks, [](C& c, uint32_t n) { c.leases_.Grant(n); }, 1},  // What leases are for comes with leases.
      {1, kLeases | kLocks, [](C& c, uint32_t n) { c.leases_.Revoke(n); }},
      {2, kLeases, [](C& c, uint32_t n) { c.leases_.TimeToLive(n); }},
      {1, kLeases, [](C& c, uint32_t n) { c.leases_.List(n); }},
      {4, kWatches, [](C& c, uint32_t n) { c.watches_.WatchOrCancel(n); }},
      {5, kLocks, [](C& c, uint32_t n) { c.lines_.Lock(n); }},
      {5, kLocks, [](C& c, uint32_t n) { c.lines_.Campaign(n); }},
      {1, kLocks, [](C& c, uint32_t n) { c.lines_.Leader(n); }},
      {1, kLocks, [](C& c, uint32_t n) { c.lines_.Observe(n); }},
      {0, 0, [](C& c, uint32_t n) { c.members_.ChangeMembers(n); }, 0,
       [](const Habits& habits) { return habits.changes_members ? 20U : 0U; }},
      {0, 0, [](C& c, uint32_t n) { c.users_.ChangeUsers(n); }, 0,
       [](const Habits& habits) { return habits.has_users ? 15U : 0U; }},
      {0, 0, [](C& c, uint32_t n) { c.users_.VisitAsGuest(n); }, 0,
       [](const Habits& habits) { return habits.has_users ? 30U : 0U; }},
      {0, 0, [](C& c, uint32_t n) { c.users_.WriteAsGuest(n); }, 0,
       [](const Habits& habits) { return habits.has_users ? 20U : 0U; }},
      {20, kReads, [](C& c, uint32_t n) { c.generated_.Act(n, /*is_guest=*/false); }},
      {0, 0, [](C& c, uint32_t n) { c.generated_.Act(n, /*is_guest=*/true); }, 0,
       [](const Habits& habits) { return habits.has_users ? 60U : 0U; }},
      {0, 0, [](C& c, uint32_t n) { c.generated_.ChangePermission(n); }, 0,
       [](const Habits& habits) { return habits.has_users ? 20U : 0U; }},
      {0, 0, [](C& c, uint32_t n) { c.generated_.ChangeRoles(n); }, 0,
       [](const Habits& habits) { return habits.has_users ? 30U : 0U; }},
      {8, kWatches | kLeases,
       [](C& c, uint32_t n) { c.generated_.UseStream(n, /*may_be_guest=*/c.habits_.has_users); }},
      {4, kLeases, [](C& c, uint32_t n) { c.generated_.ReuseLease(n); }},
      {3, kLocks, [](C& c, uint32_t n) { c.lines_.UnlockAnother(n); }},
  };
  return acts;
}

ServiceClients::ServiceClients(World& world, const Habits& habits, Servers& servers, Connections& connections,
                               Judge& judge, std::function<void()> finished)
    : world_(world),
      habits_(habits),
      connections_(connections),
      judge_(judge),
      finished_(std::move(finished)),
      calls_(world, habits.request_bytes_max, servers, connections, judge),
      leases_(world, connections, judge, calls_),
      keys_(world, judge, calls_, leases_),
      watches_(world, connections, judge, calls_),
      lines_(world, connections, judge, calls_, leases_),
      space_(judge, calls_, keys_),
      members_(world, habits.changes_members, servers, judge, calls_),
      users_(world, connections, judge, calls_),
      generated_(world, connections, judge, calls_) {}

void ServiceClients::Begin() {
  // Some runs have a few kinds of operations only: then there are many of each.
  for (const Act& act : Acts()) {
    const uint64_t kind = world_.choices.Below(4);
    const uint32_t drawn = kind == 0 ? 0 : act.usual * static_cast<uint32_t>(kind);
    weights_.push_back(drawn + act.least + (act.wanted == nullptr ? 0 : act.wanted(habits_)));
  }
  for (uint64_t favourites = world_.choices.Below(4); favourites > 0; --favourites) {
    uint32_t& weight = weights_[world_.choices.Below(weights_.size())];
    if (weight != 0) weight += 60;
  }
  if (habits_.is_crowded) Concentrate();
  for (uint32_t i = 0; i < world_.scenario.clients; ++i) {
    QueuedEvent event;
    event.kind = EventKind::kInvoke;
    event.detail = static_cast<uint16_t>(i);
    world_.After(calls_.ThinkTime(), event);
  }
}

// Makes nearly all acts belong to one subject, so that clients that hardly pause race with each other.
void ServiceClients::Concentrate() {
  const uint32_t subject = 1U << world_.choices.Below(4);
  for (size_t act = 0; act < weights_.size(); ++act) {
    if ((Acts()[act].subjects & subject) != 0) weights_[act] = 100 * (Acts()[act].usual + 2) << world_.choices.Below(3);
  }
}

void ServiceClients::Invoke(uint32_t number) {
  if (calls_.is_open(number) || calls_.is_stopped()) return;
  if (calls_.wants_room() && (calls_.is_healed() || world_.choices.Below(6) == 0)) return space_.MakeRoom(number);
  // Once healed, a write must succeed: so it is writes that are tried.
  if (calls_.is_healed()) {
    const bool reads = calls_.first_write_at().has_value() && number % 2 == 1;
    return reads ? keys_.Get(number, calls_.ChooseServer(), false) : keys_.Put(number, false);
  }
  if (habits_.has_users && !users_.is_set_up() && world_.choices.Below(2) != 0) return users_.ChangeUsers(number);
  uint32_t sum = 0;
  for (const uint32_t weight : weights_) sum += weight;
  uint64_t draw = world_.choices.Below(sum);
  size_t act = 0;
  while (draw >= weights_[act]) draw -= weights_[act++];
  Acts()[act].begin(*this, number);
}

void ServiceClients::ReadNow(uint32_t server) {
  if (calls_.is_stopped() || calls_.is_healed()) return;
  for (uint32_t number = 0; number < world_.scenario.clients; ++number) {
    if (!calls_.is_open(number)) return keys_.Get(number, server, false);
  }
}

void ServiceClients::Probe(uint32_t number, uint32_t server, std::function<void(Answer)> done) {
  calls_.Probe(number, std::move(done));
  number % 2 == 0 ? keys_.PutAt(number, server, false) : keys_.Get(number, server, false);
}

void ServiceClients::WriteTo(ServerSet servers) {
  calls_.WriteTo(servers);
  watches_.MoveTo(servers);
}

void ServiceClients::Stop() {
  calls_.Stop();
  for (uint32_t number = 0; number < world_.scenario.clients; ++number) {
    leases_.Stop(number);
    lines_.Stop(number);
    users_.Stop(number);
    watches_.Stop(number);
  }
}

std::string ServiceClients::Waits() const {
  for (uint32_t number = 0; number < world_.scenario.clients; ++number) {
    if (calls_.is_open(number)) {
      return absl::StrCat("client ", number, " still waits for the end of: ", calls_.words(number));
    }
  }
  if (std::string watch = watches_.Waits(); !watch.empty()) return watch;
  if (judge_.is_run_extended()) return "a member owes a response";
  const int64_t lease = judge_.Lingering();
  if (lease != 0 && !Take(world_, Excuse::kLeaseOutlivesLeaders, !members_.LeadersLast()))
    return absl::StrCat("lease ", lease, " has not ended");
  return members_.Waits();
}

void ServiceClients::Finish() {
  const PlainHistory::Judgement judgement = keys_.JudgeHistory();
  verdict_ = judgement.verdict;
  if (!world_.checks.history) return;
  if (verdict_ == Verdict::kNotLinearizable) {
    world_.monitor.Fail(spec::Property::kLinearizability, kNoNode, world_.step, judgement.evidence);
  } else if (!judgement.in_log_order) {
    world_.Fail("LogOrderProp", kNoNode, judgement.evidence);
  }
  if (!world_.failed()) finished_();
}

}  // namespace lockstep::sim
