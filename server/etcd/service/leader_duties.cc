#include "server/etcd/service/leader_duties.h"

#include "kvsm/command.pb.h"
#include "kvsm/znodes/state.h"

namespace lockstep::runtime {
namespace {

constexpr int64_t kTickMicros = 250'000;

}  // namespace

void LeaderDuties::OnRoleChanged(const State& state) {
  const Term term = state.role == Role::kLeader ? state.current_term : 0;
  if (term == term_) return;
  term_ = term;
  expiring_ = false;
  tick_.Stop();
  if (term != 0) Begin();
}

void LeaderDuties::Begin() {
  submitter_.Submit(
      {}, kvsm::CommandKind::kExpireLeases, "",
      [this, term = term_](const RpcStatus& status, const kvsm::Reply& reply) {
        if (term_ != term) return;
        kvsm::proto::ExpireLeasesReply expired;
        if (!status.ok() || !expired.ParseFromArray(reply.body.data(), static_cast<int>(reply.body.size()))) {
          tick_.Set(kTickMicros, [this] { Begin(); });
          return;
        }
        log_clock_.Begin(term, expired.log_millis());
        Tick();
        if (begun_) begun_();
      });
}

void LeaderDuties::Tick() {
  tick_.Set(kTickMicros, [this] { Tick(); });
  Expire();
}

void LeaderDuties::Expire() {
  const int64_t millis = log_clock_.Millis(consensus_->state());
  if (expiring_ || millis == 0 || !machine_.state()->HasExpired(millis)) return;
  expiring_ = true;
  submitter_.Submit({}, kvsm::CommandKind::kExpireLeases, "", [this](const RpcStatus& status, const kvsm::Reply&) {
    expiring_ = false;
    // One command expires only a bounded number of ZooKeeper sessions, but thousands may time out after a member
    // crashes. If more are due, submit the next command without waiting for the next tick.
    const kvsm::Machine& machine = *machine_.state();
    const bool is_behind = status.ok() && machine.znodes() != nullptr && machine.HasExpired(machine.log_millis());
    if (is_behind && has_begun()) tick_.Set(0, [this] { Tick(); });
  });
}

}  // namespace lockstep::runtime
