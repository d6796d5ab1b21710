#include "extras/groups/node/multi_node.h"

#include <algorithm>
#include <chrono>
#include <future>
#include <optional>
#include <system_error>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "extras/groups/host/transport/multi_transport.h"
#include "extras/groups/node/multi_metrics.h"
#include "extras/groups/node/multi_node_impl.h"
#include "runtime/node/addresses.h"
#include "runtime/node/request_queue.h"
#include "runtime/posix/simulator.h"

namespace lockstep::runtime {
namespace {

Completion AsCompletion(AnswerDone done) {
  return [done = std::move(done)](absl::Status status) { done({.status = std::move(status)}); };
}

GroupSet::ReplicaDone AsReplicaDone(AnswerDone done) {
  return [done = std::move(done)](const absl::StatusOr<NodeId>& id) { done({.status = id.status()}); };
}

// The directory is unlocked before the answer, so that the caller can use it at once.
AnswerDone Closing(const AdminService::BackupPlace& place, AnswerDone done) {
  return [close = place.close, done = std::move(done)](const Answer& answer) {
    close(answer);
    done(answer);
  };
}

}  // namespace

absl::StatusOr<std::unique_ptr<MultiNode>> MultiNode::Start(const MultiNodeOptions& options,
                                                            MachineFactory make_machine) {
  if (Simulator* const simulator = Simulator::Current()) {
    return simulator->RefuseFeature("MultiNode", "Run each group on a NodeThread in the simulated program.");
  }
  if (absl::Status status = ValidateMultiNodeOptions(options); !status.ok()) return status;
  if (make_machine == nullptr) return absl::InvalidArgumentError("a MultiNode needs a factory of state machines");
  auto impl = std::make_shared<Impl>(options);
  if (absl::Status status = impl->process.Open(std::move(make_machine)); !status.ok()) return status;
  if (absl::Status status = impl->thread.Start([&self = *impl] { self.ShutDown(); }); !status.ok()) return status;
  return std::unique_ptr<MultiNode>(new MultiNode(std::move(impl)));
}

MultiNode::MultiNode(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}

MultiNode::~MultiNode() {
  impl_->thread.Stop(impl_);
  impl_->process.Release();
}

// ---- Creating and removing replicas ----------------------------------------------------------------------

absl::Status MultiNode::CreateGroup(GroupId group, const std::string& kind, const std::vector<NodeId>& founders,
                                    CallTimeout timeout) {
  if (std::ranges::any_of(founders, [](NodeId id) { return id.incarnation > kProcessIncarnationMax; })) {
    return absl::InvalidArgumentError("`founders` must be ids of processes, as in MultiNodeOptions::id");
  }
  return impl_->AwaitOnSet(timeout.micros(), [group, kind, founders](GroupSet& groups, AnswerDone done) {
    groups.CreateGroup(group, kind, FoundersOn(founders), AsReplicaDone(std::move(done)));
  });
}

bool MultiNode::HasHosted(GroupId group) {
  return impl_->Get([&] { return impl_->groups().log().Find(group).state != LoggedGroup::State::kUnknown; });
}

absl::StatusOr<NewReplica> MultiNode::AddReplica(GroupId group, const std::string& kind, CallTimeout timeout) {
  const auto replica = std::make_shared<NewReplica>();
  const absl::Status status =
      impl_->AwaitOnSet(timeout.micros(), [group, kind, replica](GroupSet& groups, AnswerDone done) {
        replica->address = groups.announced_address();
        groups.AddReplica(group, kind, [replica, done = std::move(done)](const absl::StatusOr<NodeId>& id) {
          replica->id = id.value_or(kNoNode);
          done({.status = id.status()});
        });
      });
  if (!status.ok()) return status;
  return *replica;
}

absl::Status MultiNode::RemoveReplica(GroupId group, Removal removal, CallTimeout timeout) {
  return impl_->AwaitOnSet(timeout.micros(), [group, removal](GroupSet& groups, AnswerDone done) {
    groups.RemoveReplica(group, removal, AsCompletion(std::move(done)));
  });
}

absl::Status MultiNode::DestroyGroup(GroupId group, CallTimeout timeout) {
  return impl_->AwaitOnSet(timeout.micros(), [group](GroupSet& groups, AnswerDone done) {
    groups.DestroyGroup(group, AsCompletion(std::move(done)));
  });
}

// ---- Commands and queries --------------------------------------------------------------------------------

Answer MultiNode::Propose(GroupId group, std::string command, CallTimeout timeout) {
  return impl_->requests.Await(group, SharedBytes(std::move(command)), timeout.micros(), impl_->Proposal(group));
}

Answer MultiNode::Read(GroupId group, std::string query, ReadLevel level, CallTimeout timeout) {
  return impl_->requests.Await(group, SharedBytes(std::move(query)), timeout.micros(), impl_->Query(group, level));
}

absl::Status MultiNode::Propose(GroupId group, std::string command, AnswerDone done, CallTimeout timeout) {
  return impl_->requests.Submit(group, SharedBytes(std::move(command)), timeout.micros(), impl_->Proposal(group),
                                std::move(done));
}

absl::Status MultiNode::Read(GroupId group, std::string query, ReadLevel level, AnswerDone done, CallTimeout timeout) {
  return impl_->requests.Submit(group, SharedBytes(std::move(query)), timeout.micros(), impl_->Query(group, level),
                                std::move(done));
}

std::future<lockstep::Answer> MultiNode::ProposeAsync(GroupId group, std::string command, CallTimeout timeout) {
  return impl_->requests.Begin<lockstep::Answer>(group, SharedBytes(std::move(command)), timeout.micros(),
                                                 impl_->Proposal(group));
}

std::future<lockstep::Answer> MultiNode::ReadAsync(GroupId group, std::string query, ReadLevel level,
                                                   CallTimeout timeout) {
  return impl_->requests.Begin<lockstep::Answer>(group, SharedBytes(std::move(query)), timeout.micros(),
                                                 impl_->Query(group, level));
}

absl::Status MultiNode::WaitUntilReady(GroupId group, CallTimeout timeout) {
  constexpr int64_t kRetryMicros = 10'000;
  if (absl::Status status = impl_->thread.CheckMayWait(); !status.ok()) return status;
  const int64_t deadline = impl_->requests.Deadline(timeout.micros());
  while (true) {
    const absl::StatusOr<ReplicaStatus> replica = status(group);
    if (!replica.ok()) return replica.status();
    if (replica->phase == ReplicaPhase::kFailed) return replica->failure;
    const bool is_running = replica->phase == ReplicaPhase::kRunning;
    if (is_running && !replica->node.stopped.ok()) return replica->node.stopped;
    absl::Status obstacle = is_running ? replica->node.ready : absl::UnavailableError("the replica is not running");
    if (obstacle.ok()) {
      const auto start = [](Group& running, AnswerDone done) { return running.AwaitCurrentState(std::move(done)); };
      obstacle = impl_->requests.Await(group, {}, deadline - impl_->NowMicros(), impl_->OnGroup(group, start)).status;
    }
    if (obstacle.ok()) return obstacle;
    if (impl_->NowMicros() + kRetryMicros >= deadline) {
      return absl::DeadlineExceededError(absl::StrCat("group ", group, " is not ready: ", obstacle.message()));
    }
    std::this_thread::sleep_for(std::chrono::microseconds(kRetryMicros));
  }
}

// ---- Backups ---------------------------------------------------------------------------------------------

Answer MultiNode::Backup(GroupId group, const std::string& directory, ReadLevel level, CallTimeout timeout) {
  if (absl::Status status = impl_->thread.CheckMayWait(); !status.ok()) return {.status = status};
  if (const auto replica = status(group); !replica.ok()) return {.status = replica.status()};
  const auto place = impl_->process.backups().Open(directory, /*writes=*/true);
  if (!place.ok()) return {.status = place.status()};
  const auto start = [&impl = *impl_, group, place = *place, level](const SharedBytes& /*payload*/, AnswerDone done) {
    impl.groups().Backup(group, *place.files, level, Closing(place, std::move(done)));
    return RequestQueue::kNotCancellable;
  };
  return impl_->requests.Await(group, {}, timeout.micros(), start);
}

absl::Status MultiNode::RestoreGroup(GroupId group, const std::string& kind, const std::string& directory,
                                     CallTimeout timeout) {
  const auto place = impl_->process.backups().Open(directory, /*writes=*/false);
  if (!place.ok()) return place.status();
  return impl_->AwaitOnSet(timeout.micros(), [group, kind, place = *place](GroupSet& groups, AnswerDone done) {
    groups.RestoreGroup(group, kind, *place.files, AsReplicaDone(Closing(place, std::move(done))));
  });
}

absl::Status MultiNode::ForceRestart(GroupId group, CallTimeout timeout) {
  return impl_->AwaitOnSet(timeout.micros(), [group](GroupSet& groups, AnswerDone done) {
    groups.ForceRestart(group, AsReplicaDone(std::move(done)));
  });
}

// ---- Clients and status ----------------------------------------------------------------------------------

absl::Status MultiNode::ServeClients(const std::string& address, const std::string& announced) {
  absl::Status status;
  const absl::Status ran = impl_->thread.Run([&] { status = impl_->process.ServeClients(address, announced); });
  return ran.ok() ? status : ran;
}

absl::StatusOr<ReplicaStatus> MultiNode::status(GroupId group) {
  std::optional<ReplicaStatus> replica;
  if (absl::Status ran = impl_->thread.Run([&] { replica = impl_->groups().status(group); }); !ran.ok()) return ran;
  if (!replica.has_value()) return absl::NotFoundError(absl::StrCat("this process has no replica of group ", group));
  return *std::move(replica);
}

std::vector<ReplicaStatus> MultiNode::replicas() {
  return impl_->Get([this] { return StatusOfReplicas(impl_->groups()); });
}

std::string MultiNode::Metrics() {
  return impl_->Get([this] { return impl_->process.Metrics(); });
}

std::string MultiNode::address() {
  return impl_->Get([this] { return impl_->groups().address(); });
}

std::string MultiNode::client_address() {
  return impl_->Get([this] { return impl_->groups().client_address(); });
}

std::string MultiNode::metrics_address() {
  return impl_->Get([this] { return impl_->process.metrics_address(); });
}

absl::Status MultiNode::SetAddress(NodeId process, const std::string& address) {
  if (process.number == 0 || process.number == impl_->process.options().id.number) {
    return absl::InvalidArgumentError(absl::StrCat(ToString(process), " is not the id of another process"));
  }
  if (absl::Status status = CheckAddress("address", address, true); !status.ok()) return status;
  return impl_->thread.Run([&] { impl_->groups().transport().peers().SetAddress(process, address); });
}

absl::Status MultiNode::Run(const std::function<void(GroupSet&)>& work) {
  if (absl::Status status = impl_->thread.CheckMayWait(); !status.ok()) return status;
  return impl_->thread.Run([&] { work(impl_->groups()); });
}

}  // namespace lockstep::runtime
