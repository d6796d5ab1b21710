// Checks that a ServiceReplica makes all the progress that it can, also while faults go on elsewhere.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "core/progress.h"
#include "runtime/limits/memory_budget.h"
#include "server/sim/service/service_replica.h"
#include "sim/excuses.h"

namespace lockstep::sim {
namespace {

// A call may wait for four of the server's timeouts in a row, each of which is as long as four of a client's, and
// as four entries take to be applied.
constexpr int64_t kClientTimeoutsMax = 17;
// A slow client leaves a response unread for at most this many election timeouts.
constexpr int64_t kSlowReadTimeouts = 10;

// This many checks may find the same work undone although nothing hinders it.
constexpr int64_t kUnhinderedChecksMax = 3;
// A transfer's target may be storing entries, and then its vote. Each may wait behind one other write.
constexpr int64_t kWritesPerTransferMax = 4;
constexpr int64_t kSilentWritesMax = 2;
// A change of leader may extend a lease by this much more than the time without a leader.
constexpr int64_t kLostMicrosMax = 1'250'000;
// A lock's waiter notices this soon that its caller has gone.
constexpr int64_t kHeldMicrosMax = 500'000;

// Returns true if a call of `method` may be waiting for memory that only other clients can free, by reading. No call
// may wait for what they are allowed to leave unread.
bool AwaitsOtherClients(const runtime::MemoryBudget& memory, std::string_view method) {
  using runtime::Account;
  const size_t unread = memory.held(Account::kResponses) - memory.allowed_response_bytes();
  return memory.waiting() > 0 && (unread >= memory.limits().caps[Account::kResponses] / 2 ||
                                  (method.ends_with("/Snapshot") && memory.is_short(Account::kWork)));
}

}  // namespace

void ServiceReplica::CheckProgress() {
  const int64_t interval = world_.scenario.election_timeout_micros;
  check_timer_.Set(interval, [this] { CheckProgress(); });
  const bool starves = may_starve_ && world_.faults_on && world_.choices.Below(2) == 1;
  scheduler_->SetTurnMicros(starves ? interval >> world_.choices.Between(4, 10) : 0);
  if (!world_.checks.liveness || host_.ended() || !scheduler_->is_idle() || machine_.state()->is_applying()) return;
  const server::ServiceFigures figures = services_.figures();
  const bool awaits_cluster = !services_.is_open() || figures.proposals_open != 0 || figures.reads_waiting != 0;
  patience_.Tick(state());
  for (auto& [name, open] : calls_) CheckCall(open, awaits_cluster);
  CheckLeasesExpire();
  CheckNothingHeld(awaits_cluster);
}

std::string ServiceReplica::DescribeHeld() const {
  const server::ServiceFigures figures = services_.figures();
  const runtime::MemoryBudget& memory = *services_.memory();
  std::string held;
  const auto add = [&held](const char* name, size_t count) {
    if (count != 0) absl::StrAppend(&held, held.empty() ? "" : ", ", count, " ", name);
  };
  add("watches", figures.watches);
  add("waiting calls", figures.calls_waiting);
  add("admitted calls", figures.calls_admitted);
  // A snapshot that waits for the disk pins one revision, whether the core or an operator has asked for it.
  const size_t own_pins = state().snapshot_wanted || host_.is_writing_state() ? 1 : 0;
  add("pinned revisions", std::max(figures.pinned_revisions, own_pins) - own_pins);
  if (figures.pinned_revisions == 0)
    add("bytes of compacted history", static_cast<size_t>(machine_.state()->uncollected_bytes()));
  add("waits for memory", memory.waiting());
  add("bytes for watches", memory.used(runtime::Account::kWatches));
  add("bytes for work", memory.used(runtime::Account::kWork));
  add("bytes for responses", memory.used(runtime::Account::kResponses));
  return held;
}

// What clients have used must be free once they have left. The watches' memory must be free once those have ended.
void ServiceReplica::CheckNothingHeld(bool awaits_cluster) {
  std::string held;
  if (calls_.empty() && !awaits_cluster) {
    held = DescribeHeld();
  } else if (const size_t bytes = services_.memory()->used(runtime::Account::kWatches);
             bytes > 0 && services_.figures().watches == 0) {
    held = absl::StrCat(bytes, " bytes for watches");
  }
  if (held.empty() || held != needless_.text) needless_ = {held};
  if (held.empty()) return;
  const int64_t interval = world_.scenario.election_timeout_micros;
  needless_.micros += interval;
  if (needless_.micros > kHeldMicrosMax + kUnhinderedChecksMax * interval) {
    world_.Fail("NothingHeldProp", host_.node, "for clients that have left, it holds " + held);
  }
  judge_.ExtendRun(2 * interval);
}

void ServiceReplica::CheckCall(Open& open, bool awaits_cluster) {
  if (open.method.ends_with("/Watch") && !open.call->ended() && patience_.IsDismissalOverdue(++open.checks)) {
    world_.Fail("PatienceProp", host_.node, "a watch stays at a member that cannot apply what is committed");
  }
  awaits_cluster |= open.call->metadata().has_leader && state().leader == kNoNode;
  // A watch has no timeout, so it waits for as long as its member takes to start.
  const bool may_wait = open.under_way > 0 || (open.method.ends_with("/Watch") && !services_.is_open());
  const std::string debt = may_wait ? "" : open.audit->Debt(machine_.state()->revision());
  if (debt != open.debt.text || debt.empty()) {
    open.debt = {debt};
    open.debt.readers_micros = std::ssize(calls_) * kSlowReadTimeouts * world_.scenario.election_timeout_micros;
    return;
  }
  // Changes of members and of users also wait for the other members' versions and progress.
  awaits_cluster |= open.method.starts_with("/etcdserverpb.Cluster/") || open.method.starts_with("/etcdserverpb.Auth/");
  // A defragmentation waits for its member's disk, as a write does.
  const auto may_suffer = [this](Fault fault) {
    const Disturbance& disturbance = world_.disturbance;
    return world_.MayStrike(fault) || (disturbance.Includes(fault) && Has(disturbance.victims, host_.node.number));
  };
  awaits_cluster |= open.method.ends_with("/Defragment") &&
                    (may_suffer(Fault::kSlowDisk) || may_suffer(Fault::kDiskStall) || host_.sync_micros != 0);
  const Scenario& scenario = world_.scenario;
  const bool awaits_clients = AwaitsOtherClients(*services_.memory(), open.method);
  // The clock stops while other clients free memory, but only for as long as those ahead of this call can need.
  const size_t unread = services_.memory()->held(runtime::Account::kResponses);
  const bool is_draining = std::exchange(open.debt.unread_bytes, unread) > unread;
  if (Take(world_, Excuse::kWaitForMemory, awaits_clients && is_draining && open.debt.readers_micros > 0)) {
    const int64_t excused = std::min(open.debt.readers_micros, open.debt.micros);
    open.debt.readers_micros -= excused;
    open.debt.micros -= excused;
  }
  open.debt.micros += scenario.election_timeout_micros;
  if ((open.audit->is_local() || !awaits_cluster) && !awaits_clients) ++open.debt.unhindered_checks;
  // After delays, a call also waits for an election, which takes two of the lengthened timeouts.
  open.debt.latency_micros =
      std::max({open.debt.latency_micros, entries_.entry_micros(), entries_.leaderless_micros() / 2});
  if (open.debt.unhindered_checks > kUnhinderedChecksMax ||
      open.debt.micros > kClientTimeoutsMax * (scenario.request_timeout_micros + open.debt.latency_micros)) {
    world_.Fail(
        "CallsEndProp", host_.node,
        absl::StrCat("a call of ", open.method, " waits in vain for ", debt, "; the member holds ", DescribeHeld()));
  }
  judge_.ExtendRun(2 * scenario.election_timeout_micros);
}

// Counts the time for which this leader and the earlier ones have led without a backlog, since each lease's last
// renewal.
void ServiceReplica::CheckLeasesExpire() {
  const int64_t interval = world_.scenario.election_timeout_micros;
  if (state().role != Role::kLeader || state().applied_index != state().log.last_index()) return;
  // A TTL stops while no majority answers, so a leader that has been replaced without knowing it counts no time.
  if (std::exchange(confirmed_round_, state().leading.confirmed_round) == state().leading.confirmed_round) return;
  if (const auto& transfer = state().transfer; transfer.has_value()) {
    if (std::exchange(transfer_id_, transfer->request_id) != transfer->request_id)
      transfer_micros_ = silent_micros_ = 0;
    transfer_micros_ += interval;
    const Peer* const target = FindPeer(state().leading.peers, transfer->target);
    const bool has_declined =
        transfer->timeout_now_sent && target != nullptr && target->progress.acked_round + 1 >= state().leading.round;
    const uint64_t round = target != nullptr ? target->progress.acked_round : 0;
    silent_micros_ = std::exchange(target_round_, round) == round ? silent_micros_ + interval : 0;
    const bool is_in_time = transfer_micros_ <= kWritesPerTransferMax * entries_.entry_micros() &&
                            silent_micros_ <= kSilentWritesMax * entries_.entry_micros();
    if (Take(world_, Excuse::kLeaseDuringTransfer, !has_declined && is_in_time)) return;
  }
  const kvsm::Machine& keys = *machine_.state();
  for (const auto& [id, lease] : keys.leases().all()) {
    std::map<Term, int64_t>& ages = judge_.AgesOf(id, lease.deadline_millis);
    int64_t micros = ages[state().current_term] += interval;
    for (const auto& [term, age] : ages) {
      if (term >= state().current_term) break;
      micros += std::max<int64_t>(0, age - kLostMicrosMax - kUnhinderedChecksMax * interval);
    }
    if ((micros - kUnhinderedChecksMax * interval) / 1'000'000 <= lease.ttl_seconds) continue;
    world_.Fail(
        "LeaseNotLateProp", host_.node,
        absl::StrCat("lease ", id, " of ", lease.ttl_seconds, " s has not been renewed for ", micros / 1000, " ms"));
  }
}

}  // namespace lockstep::sim
