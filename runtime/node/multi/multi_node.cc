#include "runtime/node/multi/multi_node.h"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <future>
#include <optional>
#include <system_error>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "runtime/multi/transport/multi_transport.h"
#include "runtime/node/addresses.h"
#include "runtime/node/multi/linux_process.h"
#include "runtime/node/multi/multi_metrics.h"
#include "runtime/node/request_queue.h"
#include "runtime/posix/loop_thread.h"

namespace lockstep::runtime {
namespace {

using Started = absl::StatusOr<RequestId>;
constexpr RequestId kNotCancellable = RequestQueue::kNotCancellable;

// Pick selects between two members of one group that are on the same process. That happens after a process has lost
// its disk, while its new, empty replica replaces the lost one.
enum class Pick : uint8_t { kOldest, kNewest };

// Returns the id of the voter or learner on `process`.
std::optional<NodeId> FindMember(const Group& group, uint32_t process, Pick pick) {
  std::optional<NodeId> found;
  for (const NodeId member : group.state().configuration().Members()) {
    if (member.number == process && (!found.has_value() || pick == Pick::kNewest)) found = member;
  }
  return found;
}

Completion AsCompletion(AnswerDone done) {
  return [done = std::move(done)](absl::Status status) { done({.status = std::move(status)}); };
}

GroupSet::ReplicaDone AsReplicaDone(AnswerDone done) {
  return [done = std::move(done)](const absl::StatusOr<NodeId>& id) { done({.status = id.status()}); };
}

// Transfers the leadership of every group that this process leads and that has another voter. The answer's status is
// the first error, and its `index` is the number of transfers.
void HandOverAll(GroupSet& groups, AnswerDone done) {
  struct Round {
    size_t pending = 1;
    Answer answer;
    AnswerDone done;
    void End() {
      if (--pending == 0) done(answer);
    }
  };
  const auto round = std::make_shared<Round>();
  round->done = std::move(done);
  for (const GroupId id : groups.groups()) {
    Group* const group = groups.Find(id);
    if (group == nullptr || group->state().role != Role::kLeader || !group->status().stopped.ok()) continue;
    if (group->state().configuration().voters.size() < 2) continue;
    ++round->pending;
    group->HandOver([round, id](const Answer& answer) {
      if (answer.status.ok()) ++round->answer.index;
      if (!answer.status.ok()) {
        round->answer.status.Update(absl::UnavailableError(absl::StrCat("group ", id, ": ", answer.status.message())));
      }
      round->End();
    });
  }
  round->End();
}

// A BackupDirectory is a locked directory that a backup is written to.
struct BackupDirectory {
  std::unique_ptr<Descriptor> lock;
  std::unique_ptr<PosixFiles> files;
};

absl::StatusOr<std::shared_ptr<BackupDirectory>> CreateBackupDirectory(EventLoop& loop, const std::string& directory) {
  if (directory.empty()) return absl::InvalidArgumentError("the path of the backup directory is empty");
  auto lock = LockFolder(directory, loop.calls());
  if (!lock.ok()) return lock.status();
  if (std::error_code error; !std::filesystem::is_empty(directory, error)) {
    return absl::AlreadyExistsError(absl::StrCat(directory, " is not an empty directory: choose a new one"));
  }
  auto files = PosixFiles::Make(loop, directory, SyncMethod::kThread);
  if (!files.ok()) return files.status();
  return std::make_shared<BackupDirectory>(BackupDirectory{*std::move(lock), *std::move(files)});
}

}  // namespace

class MultiNode::Impl {
 public:
  explicit Impl(const MultiNodeOptions& options)
      : process(options),
        requests(thread, {.requests_max = options.requests_max, .bytes_max = options.request_bytes_max},
                 /*defers_callbacks=*/true, [this](GroupId id, RequestId request) {
                   if (Group* const group = groups().Find(id); group != nullptr) group->Cancel(request);
                 }) {}

  void ShutDown() {
    // Wait at most this long for PrepareShutdown, so that a hung log cannot block the shutdown. PrepareShutdown
    // saves how much of the Raft log each peer has acknowledged. That is needed only to detect a peer whose disk
    // was later rolled back to an older copy.
    constexpr int64_t kPrepareMicros = 5'000'000;
    thread.RunUntil([this](const std::function<void()>& done) {
      process.loop().RunAfter(kPrepareMicros, done);
      groups().PrepareShutdown([done](const absl::Status& /*status*/) { done(); });
    });
    process.StopWorkers();
    thread.RunPosted();
    requests.AbandonAll();
    thread.RunUntil([this](const std::function<void()>& done) { process.Close(done); });
  }

  GroupSet& groups() { return process.groups(); }
  int64_t NowMicros() { return process.loop().ReadMonotonic().micros; }

  // Returns the result of `work`, or an empty value if it cannot run.
  template <typename Work>
  auto Get(const Work& work) {
    decltype(work()) result{};
    thread.Run([&] { result = work(); }).IgnoreError();
    return result;
  }

  // Returns a request that calls `start(Group&, AnswerDone)` on this process's replica of group `id`. The request fails
  // if that replica is not running.
  template <typename Call>
  RequestQueue::Start OnGroup(GroupId id, Call start) {
    return [this, id, start = std::move(start)](const SharedBytes& /*payload*/, AnswerDone done) mutable -> Started {
      Group* const group = groups().Find(id);
      if (group == nullptr) return groups().CheckRunning(id);
      return start(*group, std::move(done));
    };
  }

  // Calls `start(Group&, NodeId member, AnswerDone)` on the event loop and waits for its answer. `member` is the
  // group's member on the process `number`.
  template <typename Call>
  Answer AwaitOnMember(GroupId id, uint32_t number, Pick pick, int64_t timeout_micros, Call start) {
    return requests.Await(
        id, {}, timeout_micros, OnGroup(id, [id, number, pick, start](Group& group, AnswerDone done) -> Started {
          const std::optional<NodeId> member = FindMember(group, number, pick);
          // If this replica is not the leader, call `start` even for an unknown member, because its configuration
          // may be outdated. The Group then refuses the request and names the leader.
          if (member.has_value() || group.state().role != Role::kLeader) {
            return start(group, member.value_or(NodeId{number, 0}), std::move(done));
          }
          return absl::FailedPreconditionError(absl::StrCat("group ", id, " has no member on process ", number));
        }));
  }

  // Calls `start(GroupSet&, AnswerDone)` on the event loop and waits for its answer.
  template <typename Call>
  absl::Status AwaitOnSet(int64_t timeout_micros, Call start) {
    return requests
        .Await(0, {}, timeout_micros,
               [this, start](const SharedBytes& /*payload*/, AnswerDone done) -> Started {
                 start(groups(), std::move(done));
                 return kNotCancellable;
               })
        .status;
  }

  // Returns a request that proposes its payload to group `id`. The closure is small enough to need no allocation.
  RequestQueue::Start Proposal(GroupId id) {
    return [this, id](SharedBytes command, AnswerDone done) -> Started {
      Group* const group = groups().Find(id);
      if (group == nullptr) return groups().CheckRunning(id);
      return group->Propose(std::move(command), std::move(done));
    };
  }

  RequestQueue::Start Query(GroupId id, ReadLevel level) {
    return [this, id, level](const SharedBytes& query, AnswerDone done) -> Started {
      Group* const group = groups().Find(id);
      if (group == nullptr) return groups().CheckRunning(id);
      return group->Read(std::string(query.view()), level, std::move(done));
    };
  }

  LinuxProcess process;
  LoopThread thread{process.loop()};
  RequestQueue requests;
  // These directories stay open, because the background work of a replica that stopped during a backup may still use
  // them.
  std::vector<std::shared_ptr<BackupDirectory>> interrupted_backups;
};

absl::StatusOr<std::unique_ptr<MultiNode>> MultiNode::Start(const MultiNodeOptions& options,
                                                            MachineFactory make_machine) {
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
                                    int64_t timeout_micros) {
  if (std::ranges::any_of(founders, [](NodeId id) { return id.incarnation > kProcessIncarnationMax; })) {
    return absl::InvalidArgumentError("`founders` must be ids of processes, as in MultiNodeOptions::id");
  }
  return impl_->AwaitOnSet(timeout_micros, [group, kind, founders](GroupSet& groups, AnswerDone done) {
    groups.CreateGroup(group, kind, FoundersOn(founders), AsReplicaDone(std::move(done)));
  });
}

absl::StatusOr<NewReplica> MultiNode::AddReplica(GroupId group, const std::string& kind, int64_t timeout_micros) {
  const auto replica = std::make_shared<NewReplica>();
  const absl::Status status =
      impl_->AwaitOnSet(timeout_micros, [group, kind, replica](GroupSet& groups, AnswerDone done) {
        const std::string& announced = groups.options().announced_address;
        replica->address = announced.empty() ? groups.address() : announced;
        groups.AddReplica(group, kind, [replica, done = std::move(done)](const absl::StatusOr<NodeId>& id) {
          replica->id = id.value_or(kNoNode);
          done({.status = id.status()});
        });
      });
  if (!status.ok()) return status;
  return *replica;
}

absl::Status MultiNode::RemoveReplica(GroupId group, Removal removal, int64_t timeout_micros) {
  return impl_->AwaitOnSet(timeout_micros, [group, removal](GroupSet& groups, AnswerDone done) {
    groups.RemoveReplica(group, removal, AsCompletion(std::move(done)));
  });
}

absl::Status MultiNode::DestroyGroup(GroupId group, int64_t timeout_micros) {
  return impl_->AwaitOnSet(timeout_micros, [group](GroupSet& groups, AnswerDone done) {
    groups.DestroyGroup(group, AsCompletion(std::move(done)));
  });
}

// ---- Commands and queries --------------------------------------------------------------------------------

Answer MultiNode::Propose(GroupId group, std::string command, int64_t timeout_micros) {
  return impl_->requests.Await(group, SharedBytes(std::move(command)), timeout_micros, impl_->Proposal(group));
}

Answer MultiNode::Read(GroupId group, std::string query, ReadLevel level, int64_t timeout_micros) {
  return impl_->requests.Await(group, SharedBytes(std::move(query)), timeout_micros, impl_->Query(group, level));
}

absl::Status MultiNode::Propose(GroupId group, SharedBytes command, AnswerDone done, int64_t timeout_micros) {
  return impl_->requests.Submit(group, std::move(command), timeout_micros, impl_->Proposal(group), std::move(done));
}

absl::Status MultiNode::Read(GroupId group, std::string query, ReadLevel level, AnswerDone done,
                             int64_t timeout_micros) {
  return impl_->requests.Submit(group, SharedBytes(std::move(query)), timeout_micros, impl_->Query(group, level),
                                std::move(done));
}

std::future<RequestAnswer> MultiNode::ProposeAsync(GroupId group, std::string command, CallTimeout timeout) {
  return impl_->requests.Begin<RequestAnswer>(group, SharedBytes(std::move(command)), timeout.micros(),
                                              impl_->Proposal(group));
}

std::future<RequestAnswer> MultiNode::ReadAsync(GroupId group, std::string query, ReadLevel level,
                                                CallTimeout timeout) {
  return impl_->requests.Begin<RequestAnswer>(group, SharedBytes(std::move(query)), timeout.micros(),
                                              impl_->Query(group, level));
}

absl::Status MultiNode::WaitUntilReady(GroupId group, int64_t timeout_micros) {
  constexpr int64_t kRetryMicros = 10'000;
  if (absl::Status status = impl_->thread.CheckMayWait(); !status.ok()) return status;
  const int64_t deadline = impl_->requests.Deadline(timeout_micros);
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

// ---- Membership and leadership ---------------------------------------------------------------------------

Answer MultiNode::AddMember(GroupId group, const NewReplica& replica, int64_t timeout_micros) {
  if (absl::Status status = CheckAddress("address", replica.address, true); !status.ok()) return {.status = status};
  return impl_->requests.Await(group, {}, timeout_micros,
                               impl_->OnGroup(group, [replica](Group& running, AnswerDone done) {
                                 running.AddMember(replica.id, replica.address, std::move(done));
                                 return kNotCancellable;
                               }));
}

Answer MultiNode::Promote(GroupId group, uint32_t process, int64_t timeout_micros) {
  return impl_->AwaitOnMember(group, process, Pick::kNewest, timeout_micros,
                              [](Group& running, NodeId member, AnswerDone done) {
                                running.Promote(member, std::move(done));
                                return kNotCancellable;
                              });
}

Answer MultiNode::RemoveMember(GroupId group, uint32_t process, int64_t timeout_micros) {
  return impl_->AwaitOnMember(group, process, Pick::kOldest, timeout_micros,
                              [](Group& running, NodeId member, AnswerDone done) {
                                running.Remove(member, std::move(done));
                                return kNotCancellable;
                              });
}

Answer MultiNode::TransferLeadership(GroupId group, uint32_t process, int64_t timeout_micros) {
  return impl_->AwaitOnMember(
      group, process, Pick::kNewest, timeout_micros, [](Group& running, NodeId member, AnswerDone done) {
        // If the leadership is to move to this replica and it already leads, succeed once a quorum has confirmed its
        // leadership. That makes it safe to retry a transfer.
        const bool leads = running.state().role == Role::kLeader && member == running.options().id;
        return leads ? running.AwaitCurrentState(std::move(done)) : running.TransferLeadership(member, std::move(done));
      });
}

Answer MultiNode::MoveReplica(GroupId group, uint32_t from, const NewReplica& to, int64_t timeout_micros) {
  if (absl::Status status = CheckAddress("address", to.address, true); !status.ok()) return {.status = status};
  const auto start = [&process = impl_->process, group, from, to](Group& running, AnswerDone done) {
    // If the move is already complete, the process `from` has no member to remove, and the id of the replica that
    // left is unknown. `to.id` only marks that case here. `leaving` then becomes {from, 0}, because any id that is
    // not a current member of the group will do.
    NodeId leaving = FindMember(running, from, Pick::kOldest).value_or(to.id);
    if (leaving == to.id) leaving = {from, 0};
    process.placement().MoveReplica({.group = group, .from = leaving, .to = to.id, .address = to.address},
                                    std::move(done));
    return kNotCancellable;
  };
  return impl_->requests.Await(group, {}, timeout_micros, impl_->OnGroup(group, start));
}

absl::Status MultiNode::HandOver(int64_t timeout_micros) {
  const int64_t deadline = impl_->requests.Deadline(timeout_micros);
  // Repeat the pass over all groups until one finds no leadership to transfer, because a transfer that was already
  // under way can make this process a leader during a pass.
  for (bool is_first = true;; is_first = false) {
    const Answer round =
        impl_->requests.Await(0, {}, deadline - impl_->NowMicros(),
                              [&impl = *impl_, is_first](const SharedBytes& /*payload*/, AnswerDone done) {
                                if (is_first) impl.process.StopBalancing();
                                HandOverAll(impl.groups(), std::move(done));
                                return kNotCancellable;
                              });
    if (round.index == 0) return round.status;
    if (impl_->NowMicros() >= deadline) return TimeoutAnswer().status;
  }
}

// ---- Backups ---------------------------------------------------------------------------------------------

Answer MultiNode::Backup(GroupId group, const std::string& directory, ReadLevel level, int64_t timeout_micros) {
  if (absl::Status status = impl_->thread.CheckMayWait(); !status.ok()) return {.status = status};
  if (const auto replica = status(group); !replica.ok()) return {.status = replica.status()};
  auto created = CreateBackupDirectory(impl_->process.loop(), directory);
  if (!created.ok()) return {.status = created.status()};
  auto start = [&impl = *impl_, target = *std::move(created), level](Group& running, AnswerDone done) mutable {
    Files& files = *target->files;
    running.Backup(files, level, [&impl, target = std::move(target), done = std::move(done)](const Answer& answer) {
      // Unlock the backup directory before answering, so that the caller can use the directory at once.
      target->lock.reset();
      if (answer.reason == effect::Reason::kHalted || absl::IsUnknown(answer.status)) {
        impl.interrupted_backups.push_back(target);
      }
      done(answer);
    });
    return kNotCancellable;
  };
  return impl_->requests.Await(group, {}, timeout_micros, impl_->OnGroup(group, std::move(start)));
}

absl::Status MultiNode::RestoreGroup(GroupId group, const std::string& kind, const std::string& directory,
                                     int64_t timeout_micros) {
  if (std::error_code error; !std::filesystem::is_regular_file(std::filesystem::path(directory) / "backup", error)) {
    return absl::NotFoundError(
        absl::StrCat(directory, " has no file 'backup': name a directory that Backup has written"));
  }
  auto files = PosixFiles::Make(impl_->process.loop(), directory, SyncMethod::kThread);
  if (!files.ok()) return files.status();
  const std::shared_ptr<Files> backup = *std::move(files);
  return impl_->AwaitOnSet(timeout_micros, [group, kind, backup](GroupSet& groups, AnswerDone done) {
    groups.RestoreGroup(group, kind, *backup, [backup, done = std::move(done)](const absl::StatusOr<NodeId>& id) {
      done({.status = id.status()});
    });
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
