#include "server/sim/member/host.h"

#include <algorithm>
#include <iterator>
#include <span>
#include <string_view>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "kvsm/znodes/recovered_sessions.h"
#include "kvsm/znodes/state.h"
#include "nlohmann/json.hpp"
#include "server/member/daemon.h"
#include "server/member/member_server.h"
#include "server/member/zookeeper_port.h"
#include "server/sim/member/process.h"
#include "sim/excuses.h"
#include "sim/process/directories.h"
#include "sim/server_disk.h"

namespace lockstep::sim::member {

using runtime::MemoryDisk;

namespace {

bool DescendsFrom(const ClusterRecord& cluster, const ClusterRecord* ancestor) {
  return cluster.parent != nullptr && (cluster.parent == ancestor || DescendsFrom(*cluster.parent, ancestor));
}

// Keeps the members that this or an earlier recovery has left behind stopped, or lets them start again.
void HoldFormerMembers(const Context& context, const ClusterRecord& forced, bool holds) {
  for (Supervisor* const supervisor : context.supervisors) {
    Host& host = static_cast<Host&>(*supervisor);
    if (!DescendsFrom(forced, host.cluster())) continue;
    host.SetHeldDown(holds);
    if (holds) host.Stop();
  }
}

}  // namespace

// Program holds the objects that live in one process.
struct Host::Program {
  Program(Context& context, Host& host, server::Settings given)
      : settings(std::move(given)),
        log(context.world.observer != nullptr || context.tuning.logs_everything ? server::LogLevel::kInfo
                                                                                : server::LogLevel::kError,
            [this, &context, &host](std::string_view line) {
              if (line.starts_with(R"({"level":"error")")) last_error = MessageOf(line);
              context.Log(host.number(), MessageOf(line));
              if (context.tuning.logs_everything) host.CheckRetention(line);
            }) {}

  const server::Settings settings;
  std::string last_error;
  const server::LogLines log;
  std::optional<server::MemberServer> server;  // The server is absent while the restore command runs.
  std::unique_ptr<Guest> guest;
};

Host::Host(Context& context, uint32_t number)
    : Supervisor(context, number), context_(context), restore_(context, number), mistakes_(context, number) {}

Host::~Host() { Retire(); }

// ---- The operator's actions.

void Host::Retire() {
  const bool leaves_files = was_ready_ && !world_.over && !is_forgetful() && !mistakes_.damage().has_value();
  cluster_ = nullptr;
  SetHeldDown(false);
  mistakes_.Clear();
  if (process_ != nullptr) Crash();
  CancelStart();
  ++generation_;
  if (leaves_files) {
    leftovers_ = disk_->Clone();
    Erase(leftovers_, kNodeDirectory);
  }
  disk_ = std::make_shared<MemoryDisk>();
  restore_.End();
  expectation_ = Expectation::kNone;
  has_exited_as_expected_ = was_ready_ = is_forcing_ = was_started_with_force_ = may_ignore_force_ = interrupts_force_ =
      false;
  used_disk_engine_.reset();
  stable_index_ = 0;
  stable_revision_ = stable_zxid_ = 0;
}

void Host::Install(ClusterRecord& cluster, CommandLine line, std::optional<Backup> backup) {
  Retire();
  cluster_ = &cluster;
  line_ = std::move(line);
  if (backup.has_value()) restore_.Begin(*std::move(backup));
  if (line_.joins && !leftovers_.Paths().empty() && world_.choices.Below(2) != 0) {
    context_.Log(number_, "only member/ is deleted");
    context_.Reach(Goal::kJoinBesideLeftovers);
    *disk_ = std::exchange(leftovers_, {});
  }
  StartSoon(world_.NetworkDelay());
}

void Host::ForceNewCluster(ClusterRecord& cluster, std::shared_ptr<MemoryDisk> copy) {
  Crash();
  ++generation_;
  if (copy != nullptr) {
    context_.Log(number_, "an older copy takes the place of the directory");
    disk_ = std::move(copy);
    mistakes_.Clear();
    stable_index_ = 0;
    stable_revision_ = stable_zxid_ = 0;
  }
  cluster.inherited_revision = stable_revision_;
  cluster.inherited_zxid = stable_zxid_;
  cluster_ = &cluster;
  line_.forces_new_cluster = is_forcing_ = true;
  mistakes_.CancelPlan();
  was_ready_ = false;
}

std::shared_ptr<MemoryDisk> Host::SwapDisk(std::shared_ptr<MemoryDisk> disk) {
  if (process_ != nullptr) Crash();
  ++generation_;
  mistakes_.CancelPlan();
  has_exited_as_expected_ = false;
  StartSoon(context_.DrawDuration());
  return std::exchange(disk_, std::move(disk));
}

void Host::Shutdown() {
  // Like lockstepd, a process that has not finished starting exits at once.
  if (state() == nullptr) return Crash();
  if (std::exchange(is_stopping_, true)) return;
  if (context_.before_shutdown != nullptr) context_.before_shutdown();
  if (world_.faults_on && !world_.scenario.has_disturbances() && !process_->tasks().is_paused() &&
      world_.choices.Below(2) != 0) {
    process_->tasks().StarveUntil(world_.now + context_.pace_micros() / 2, world_.NetworkDelay());
  }
  process_->tasks().RunAfter(0, [this] {
    program_->server->Shutdown([this] {
      is_exiting_ = true;
      context_.Reach(Goal::kCleanShutdown);
    });
  });
}

// ---- Access for application code that embeds the member as a library.

const server::MemberServer* Host::server() const {
  return program_ != nullptr && program_->server.has_value() ? &*program_->server : nullptr;
}

void Host::SetGuest(std::unique_ptr<Guest> guest) { program_->guest = std::move(guest); }

Host::Guest* Host::guest() const { return program_->guest.get(); }

// ---- Starting and ending processes.

void Host::MoveRestoredMember() {
  context_.Log(number_, "only the restored member/ is moved into the data directory");
  context_.Reach(Goal::kRestoredMemberMoved);
  Copy(*disk_, leftovers_, kNodeDirectory);
  disk_ = std::make_shared<MemoryDisk>(std::exchange(leftovers_, {}));
}

void Host::Start() {
  if (restore_.TakeSuccess() && world_.choices.Below(2) != 0) MoveRestoredMember();
  // A member may start without a snapshot that its log replaces. OnStarted checks that no entry is lost.
  if (mistakes_.BeforeStart(*disk_)) context_.checks[cluster_->id].monitor.DiskLost(world_.step, node_id_);
  restore_.DrawRepetition(*disk_);
  process_ = std::make_unique<Process>(context_, number_, disk_);
  program_ = std::make_unique<Program>(context_, *this, SettingsOf(context_, number_, *cluster_, line_));
  const bool switches_engine = used_disk_engine_ == !line_.uses_disk_engine;
  const bool rewrites_directory = is_forcing_ || switches_engine || !restore_.is_done();
  if (!mistakes_.damage().has_value()) process()->DrawStartupFaults(rewrites_directory);
  if (!mistakes_.damage().has_value()) process()->MaybeTakePort(program_->settings);
  if (is_forgetful()) process()->MarkAsForgetful();
  process_->tasks().RunAfter(0, [this] {
    if (!restore_.is_due()) return RunServer();
    restore_.Run(*process(), *disk_, program_->settings, program_->log);
    is_exiting_ = true;
  });
}

void Host::RunServer() {
  context_.Log(number_, absl::StrCat("lockstepd --storage-engine=", line_.uses_disk_engine ? "disk" : "memory",
                                     line_.forces_new_cluster ? " --force-new-cluster" : "",
                                     line_.is_old_release ? " (old release)" : ""));
  if (line_.forces_new_cluster) ++cluster_->forced_starts;
  server::MemberServer::Callbacks callbacks;
  callbacks.started = [this](const absl::Status& status) {
    if (!process_->is_dead()) status.ok() ? OnStarted() : OnFailure(status);
  };
  callbacks.ready = [this] {
    if (!process_->is_dead()) OnReady();
  };
  callbacks.stopped = [this](const absl::Status& why) {
    if (!process_->is_dead()) OnFailure(why);
  };
  program_->server.emplace(*process(), program_->settings, program_->log, std::move(callbacks)).Start();
}

void Host::OnStarted() {
  process_->EndStartup();
  process()->CheckStartupSyncs();
  if (restore_.has_failed()) return Fail("FailureAdmitted", "the member starts, although its restore has failed");
  if (context_.tuning.slice_units != 0) store()->work().SetSlice(context_.tuning.slice_units);
  const server::Settings& settings = program_->settings;
  const server::MemberRecord& record = program_->server->daemon()->record();
  const std::string after = mistakes_.damage().has_value() ? " after " + mistakes_.damage()->description() : "";
  mistakes_.OnStarted();
  if (mistakes_.has_older_log() || expectation_ == Expectation::kRefusal) return;
  if (state()->log.last_index() < stable_index_) {
    Fail("Durability", absl::StrCat("the member had stored the committed entry ", stable_index_,
                                    ", but starts with a log that ends at ", state()->log.last_index(), after));
  }
  CheckIdentity(record.cluster_id);
  node_id_ = record.self;
  restore_.End();
  if (is_forcing_ || !settings.keeps_on_disk) mistakes_.ForgetTables();
  issued_before_start_.reset();
  if (settings.forces_new_cluster && was_started_with_force_ && !is_forcing_) OnForceRepeated();
  last_sessions_.clear();
  forced_out_count_ = cluster_->forced_out_sessions.size();
  if (std::exchange(is_forcing_, false)) {
    context_.Reach(Goal::kForced);
    HoldFormerMembers(context_, *cluster_, false);
    // Operators sometimes forget to remove --force-new-cluster afterwards.
    line_.forces_new_cluster = world_.choices.Below(2) != 0;
  }
  was_started_with_force_ = settings.forces_new_cluster;
  may_ignore_force_ = was_started_with_force_ || (may_ignore_force_ && process_->has_had_full_disk());
  if (std::exchange(used_disk_engine_, settings.keeps_on_disk) == !settings.keeps_on_disk) {
    context_.Reach(settings.keeps_on_disk ? Goal::kSwitchedToDisk : Goal::kSwitchedToMemory);
  }
  if (started_callback_ != nullptr) context_.tasks.RunAfter(0, started_callback_);
}

void Host::OnForceRepeated() {
  const Configuration& configuration = state()->configuration();
  if (configuration.joint() || configuration.voters != NodeSet{node_id_}) return;
  issued_before_start_ = Issued{cluster_->applied_revision, stable_zxid_};
  std::ranges::copy(last_sessions_, std::back_inserter(cluster_->forced_out_sessions));
  if (!std::exchange(interrupts_force_, false)) return;
  line_.forces_new_cluster = false;
  context_.tasks.RunAfter(world_.choices.Between(0, context_.pace_micros() / 2), [this] {
    if (!is_listening() || is_ready_) return;
    context_.Reach(Goal::kRepeatedForceInterrupted);
    Stop();
  });
}

// No session can end during the alarm CORRUPT, but no client is served either.
void Host::CheckSessionsEnded() {
  const znodes::State* const znodes = store()->znodes();
  if (znodes == nullptr || store()->HasAlarm(etcdserverpb::CORRUPT)) return;
  for (const int64_t session : std::span(cluster_->forced_out_sessions).first(forced_out_count_)) {
    // Nobody can resume a session that the first forced start has disowned.
    const std::optional<znodes::SessionRow> row = znodes->FindSession(session);
    if (!row.has_value() || znodes::IsFormer(*row)) continue;
    return Fail("ForcedStartEndsSessions",
                absl::StrCat("the member is ready with the session ", absl::Hex(session),
                             ", which existed when the only voter started with --force-new-cluster"));
  }
}

// Fencing tokens are revisions or zxids, and a watch that resumes below the compaction is cancelled.
void Host::CheckRaisedAbove(const Issued& issued) {
  if (store()->compact_revision() <= issued.revision) {
    return Fail("RevisionsUnique", absl::StrCat("after a recovery, the member is at revision ", store()->revision(),
                                                " and has compacted up to ", store()->compact_revision(),
                                                ", although revision ", issued.revision, " had been issued"));
  }
  // A tree that the recovered state lacks begins anew (docs/limits.md).
  const znodes::State* const znodes = store()->znodes();
  if (znodes == nullptr || cluster_->inherited_zxid == 0 || znodes->zxid() > issued.zxid) return;
  Fail("RevisionsUnique", absl::StrCat("after a recovery, the member is at zxid ", znodes->zxid(), ", although zxid ",
                                       issued.zxid, " had been issued"));
}

void Host::CheckIdentity(uint64_t cluster_id) {
  for (const ClusterRecord& other : context_.clusters) {
    if (&other == cluster_ ? other.id == 0 || other.id == cluster_id : other.id != cluster_id) continue;
    return Fail("ClusterIdentity",
                absl::StrCat("a member of cluster ", cluster_->number, " starts with the id ", absl::Hex(cluster_id),
                             ", and cluster ", other.number, " has the id ", absl::Hex(other.id)));
  }
  cluster_->id = cluster_id;
}

void Host::OnReady() {
  if (is_forgetful()) {
    return Fail("ForgetfulMemberRefused", "a member whose directory lacks what it had acknowledged is ready");
  }
  is_ready_ = was_ready_ = true;
  CheckSessionsEnded();
  if (cluster_->issued_before.has_value()) CheckRaisedAbove(*cluster_->issued_before);
  if (issued_before_start_.has_value()) CheckRaisedAbove(*issued_before_start_);
  const server::ZooKeeperPort* const port = server()->daemon()->zookeeper();
  if (port == nullptr || state()->leader == kNoNode) return;
  const zookeeper::ReplicaStatus status = port->status();
  const auto is_absent = [&group = server()->daemon()->group()](NodeId member) {
    return member != group.state().id && !group.ApplicationVersionOf(member).has_value();
  };
  // The cluster version cannot rise without every member.
  const bool awaits_member = !status.allows_sasl && std::ranges::any_of(state()->configuration().Members(), is_absent);
  const bool may_await_operator = awaits_member || status.is_corrupt || context_.has_fault(Fault::kVersionChange);
  if (!status.why_unavailable.empty() && !may_await_operator) {
    Fail("HealthTruthful", "the member is ready, but refuses ZooKeeper's clients: " + status.why_unavailable);
  }
}

void Host::OnFailure(const absl::Status& why) {
  if (std::exchange(is_exiting_, true)) return;
  context_.Log(number_, "exits: " + why.ToString());
  const bool is_joining = line_.joins && !used_disk_engine_.has_value();
  if (mistakes_.damage().has_value()) {
    mistakes_.OnRefused();
  } else if (process_->has_had_full_disk() && state() == nullptr && absl::IsResourceExhausted(why)) {
    context_.Reach(Goal::kFullDiskFailedStart);
  } else if (process()->has_failed_stat() && state() == nullptr) {
    context_.Reach(Goal::kStatFailureRefused);
  } else if (process()->IsTakenPortError(why)) {
    context_.Reach(Goal::kTakenPortFailedStart);
  } else if (expectation_ == Expectation::kRefusal ||
             (expectation_ == Expectation::kRemoval && absl::IsCancelled(why))) {
    has_exited_as_expected_ = true;
  } else if (restore_.is_interrupted() && absl::IsFailedPrecondition(why)) {
    context_.Reach(restore_.has_failed() ? Goal::kStartAfterFailedRestoreRefused : Goal::kPartialRestoreRefused);
    restore_.Repeat();
  } else if (is_forcing_ && absl::StrContains(why.message(), "first stop all former members")) {
    HoldFormerMembers(context_, *cluster_, true);
  } else if (is_joining && (absl::IsUnavailable(why) || absl::IsFailedPrecondition(why))) {
    context_.Reach(Goal::kJoinRetried);
  } else if (!mistakes_.Explain(why) && !Take(world_, Excuse::kInjectedError, process_->IsInjectedIoError(why))) {
    Fail("UnexpectedExit", why.ToString());
  }
}

void Host::RunNextTask() {
  if (mistakes_.EndsOlderLog(*this)) return process_->Kill();
  const bool was_serving = is_ready_;
  process()->TakeHasReadTable();
  try {
    process_->tasks().RunNext();
  } catch (const ProcessExit&) {
    return;  // Process::Exit has already recorded that the process exited.
  }
  if (process_->is_dead() || state() == nullptr) return;
  if (process()->TakeHasWaited() && was_serving && !is_exiting_ && world_.checks.properties) {
    Fail("LoopNeverWaits", "the event loop waits for a sync, so a hung disk would stop its heartbeats");
  }
  if (process()->TakeHasReadTable() && was_serving && !is_exiting_ && world_.checks.properties &&
      !Take(world_, Excuse::kTinyCache, process()->has_tiny_caches())) {
    Fail("LoopNeverWaits", "the event loop reads a table, so a hung disk would stop its heartbeats");
  }
  Observe();
  if (context_.has_fault(Fault::kVersionChange)) CheckVersion();
}

// The slices of a command follow each other at once, so no request would arrive between them.
void Host::MaybeLinger() {
  TaskList& tasks = process_->tasks();
  if (!world_.faults_on || world_.scenario.has_disturbances()) return;
  if (context_.while_applying == nullptr || tasks.is_paused() || world_.choices.Below(8) != 7) return;
  const int64_t delay = world_.scenario.network_delay_max_micros;
  tasks.StarveUntil(world_.now + 6 * delay, delay);
  tasks.PauseUntil(world_.now + delay);
  context_.while_applying();
}

void Host::Observe() {
  if (is_forgetful()) return;
  const State& now = *state();
  process()->entries().Observe(world_.now, now);
  if (now.incoming.has_value() && receiving_callback_ != nullptr) {
    context_.tasks.RunAfter(0, std::exchange(receiving_callback_, nullptr));
  }
  const kvsm::Machine& keys = *program_->server->daemon()->machine().state();
  if (keys.is_applying()) MaybeLinger();
  cluster_->applied_revision = std::max(cluster_->applied_revision, keys.revision());
  cluster_->applied_micros.try_emplace(cluster_->applied_revision, world_.now);
  stable_index_ = std::max(stable_index_, std::min(now.commit_index, now.storage.durable_index));
  if (now.commit_index <= stable_index_) {
    stable_revision_ = std::max(stable_revision_, keys.revision());
    if (keys.znodes() != nullptr) stable_zxid_ = std::max(stable_zxid_, keys.znodes()->zxid());
  }
  if (keys.HasAlarm(etcdserverpb::CORRUPT) && !context_.clients_raise_alarms) {
    Fail("StatesAgree", "the members have raised the alarm CORRUPT");
  }
}

// Checks the automatic compaction, if any, that `log_line` announces. Its command looks like a client's.
void Host::CheckRetention(std::string_view log_line) {
  if (!log_line.contains(R"("msg":"compacting")") || process_->is_dead() || state() == nullptr) return;
  const int64_t revision = std::stoll(nlohmann::json::parse(log_line).at("revision").get<std::string>());
  const server::Settings& settings = program_->settings;
  const auto applied = cluster_->applied_micros.lower_bound(revision);
  const int64_t age = applied == cluster_->applied_micros.end() ? 0 : world_.now - applied->second;
  // A member's clock runs up to 5 % fast.
  const bool is_old = age >= settings.compaction_micros * 94 / 100;
  if (is_old && store()->revision() - revision >=
                    std::min(settings.compaction_revisions, settings.compaction_revisions_near_quota))
    return;
  Fail("HistoryRetained", absl::StrCat("the member compacts at revision ", revision, " of ", store()->revision(),
                                       ", which is ", age, " us old"));
}

// Checks that the cluster version is one that every member supports, including members that are not running.
void Host::CheckVersion() {
  const uint32_t old_version = context_.tuning.old_release_version;
  const bool has_znodes = store()->znodes() != nullptr;
  if (store()->cluster_version() <= old_version && !has_znodes) return;
  for (const Supervisor* supervisor : context_.supervisors) {
    const auto& other = static_cast<const Host&>(*supervisor);
    if (other.cluster_ != cluster_ || other.expectation_ != Expectation::kNone || !other.line_.is_old_release) continue;
    Fail("ClusterVersion",
         absl::StrCat("the cluster is at version ", store()->cluster_version(), has_znodes ? " and has znodes" : "",
                      ", but server ", other.number(), " runs a release that supports only version ", old_version));
  }
}

void Host::StopProgram() {
  if (process_->has_exited()) OnFailure(absl::InternalError(program_->last_error));
  if (was_started_with_force_ && store() != nullptr && store()->znodes() != nullptr) {
    store()->znodes()->VisitSessions([this](const znodes::SessionRow& row) { last_sessions_.push_back(row.id); });
  }
  program_.reset();
}

bool Host::OnEnded(bool has_crashed) {
  is_ready_ = is_stopping_ = false;
  if (cluster_ == nullptr) return false;
  if (has_crashed && process_->is_starting()) {
    context_.Reach(is_forcing_ ? Goal::kForceInterrupted : Goal::kStartInterrupted);
    if (used_disk_engine_ == !line_.uses_disk_engine) context_.Reach(Goal::kSwitchInterrupted);
  }
  mistakes_.AfterExit(disk_);
  return !has_exited_as_expected_;
}

// ---- Status.

Process* Host::process() const { return static_cast<Process*>(process_.get()); }

const State* Host::state() const {
  const bool has_started = program_ != nullptr && program_->server.has_value() && program_->server->daemon() != nullptr;
  return has_started ? &program_->server->daemon()->group().state() : nullptr;
}

std::shared_ptr<kvsm::Machine> Host::store() const {
  return state() == nullptr ? nullptr : program_->server->daemon()->machine().state();
}

void Host::Fail(std::string property, std::string evidence) {
  world_.Fail(std::move(property), {number_, 0}, std::move(evidence));
}

}  // namespace lockstep::sim::member
