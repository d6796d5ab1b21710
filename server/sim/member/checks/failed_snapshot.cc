#include "server/sim/member/checks/failed_snapshot.h"

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "kvsm/api/maintenance.pb.h"
#include "server/sim/member/process.h"

namespace lockstep::sim::member {
namespace {

constexpr Method kDefragment{"/etcdserverpb.Maintenance/Defragment", "/v3/maintenance/defragment"};

// A SnapshotTrial holds what the steps share.
class SnapshotTrial {
 public:
  using Done = std::function<void(bool)>;

  SnapshotTrial(Context& context, Api& api, const Host& host) : context_(context), api_(api), host_(host) {}

  // Defragments the member, and calls done(true) if that fails because of its snapshot.
  void ExpectFailure(const Done& done) {
    if (!host_.is_ready()) return done(false);
    host_.process()->FailWritesTo("snapshots/taking");
    process_ = host_.process()->id();
    applied_ = host_.state()->applied_index;
    const Term term = host_.state()->current_term;
    Defragment([this, done, term](const server::RpcStatus& status) {
      // A leader may keep its log for a follower, and a snapshot that is arriving replaces the log anyway.
      const bool may_skip = !LacksSnapshot() || host_.state()->role == Role::kLeader ||
                            host_.state()->current_term != term || host_.state()->incoming.has_value();
      if (status.ok() && !may_skip && host_.process()->has_failed_chosen_write())
        Fail("a defragmentation succeeds, although its snapshot has failed");
      done(absl::StrContains(status.text, "defragmentation failed"));
    });
  }

  void ExpectUnhealthy(const Done& done) {
    Get("/health", [this, done](int status) {
      if (status == 200 && HasNoNewSnapshot()) Fail("/health succeeds, although the last snapshot has failed");
      done(status != 0);
    });
  }

  void ExpectRecovery(const Done& done) {
    if (!host_.is_ready()) return done(false);
    host_.process()->FailWritesTo("");
    Defragment([this, done](const server::RpcStatus& status) {
      if (!status.ok()) return done(false);
      Get("/readyz/disk", [done](int page) { done(page == 200); });
    });
  }

 private:
  bool IsSameProcess() const { return host_.is_ready() && host_.process()->id() == process_; }
  bool LacksSnapshot() const { return IsSameProcess() && host_.state()->snapshot.last_included.index < applied_; }
  bool HasNoNewSnapshot() const { return IsSameProcess() && host_.state()->snapshot.last_included.index == snapshot_; }
  void Fail(std::string evidence) { context_.world.Fail("FailureAdmitted", {host_.number(), 0}, std::move(evidence)); }

  void Defragment(const std::function<void(const server::RpcStatus&)>& done) {
    snapshot_ = host_.state()->snapshot.last_included.index;
    api_.Call<etcdserverpb::DefragmentResponse>(host_, kRoot, kDefragment, etcdserverpb::DefragmentRequest(),
                                                [done](const server::RpcStatus& status, const auto&) { done(status); });
  }

  void Get(std::string target, const std::function<void(int)>& done) {
    api_.Fetch({.address = MetricsAddress(host_.number()), .method = "GET", .target = std::move(target)},
               context_.world.scenario.request_timeout_micros,
               [done](const HttpResult& result) { done(result.status); });
  }

  Context& context_;
  Api& api_;
  const Host& host_;
  uint64_t process_ = 0;
  Index applied_ = 0;   // The member had applied this entry before the last defragmentation,
  Index snapshot_ = 0;  // and its snapshot ended at this one.
};

}  // namespace

void PlanFailedSnapshot(Context& context, Api& api, Workload& workload, const Host& host, StepQueue& steps) {
  using Done = SnapshotTrial::Done;
  // Each completion keeps the trial alive, because the run may end before it.
  const auto trial = std::make_shared<SnapshotTrial>(context, api, host);
  const auto holding = [trial](const Done& done) -> Done {
    return [trial, done](bool has_passed) { done(has_passed); };
  };
  steps.Retry("a defragmentation reports its failed snapshot", [=, &workload, &host](const Done& done) {
    workload.CallOnce(host, OperationKind::kWrite, 0, [=](bool) { trial->ExpectFailure(holding(done)); });
  });
  steps.Retry("/health is answered", [=](const Done& done) { trial->ExpectUnhealthy(holding(done)); });
  steps.Retry("a defragmentation ends the failure", [=](const Done& done) { trial->ExpectRecovery(holding(done)); });
  steps.Do([&context] { context.Reach(Goal::kFailedSnapshotAdmitted); });
}

}  // namespace lockstep::sim::member
