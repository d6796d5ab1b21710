// This file has the methods of Driver that assemble it, and start it from what the node has stored.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "core/step.h"
#include "runtime/driver/append_queue.h"
#include "runtime/driver/catch_up_throttle.h"
#include "runtime/driver/cluster_note.h"
#include "runtime/driver/driver.h"
#include "runtime/driver/handover.h"
#include "runtime/driver/latencies.h"
#include "runtime/driver/limits.h"
#include "runtime/driver/open_outcomes.h"
#include "runtime/driver/state_at_start.h"
#include "runtime/driver/timeouts.h"
#include "runtime/machine/durable_machine.h"
#include "runtime/machine/exceptions.h"
#include "runtime/machine/sessions.h"

namespace lockstep::runtime {
namespace {

std::unique_ptr<DataLog> MakeDataLog(const Host& host, const StoredLog& stored) {
  if (host.machine.data() == nullptr) return nullptr;
  return std::make_unique<DataLog>(host.log, *host.machine.data(), host.files, stored.outside);
}

// The form of the checkpoints that this node gives and takes.
std::string CheckpointFormOf(const Host& host) {
  DurableMachine* const durable = host.machine.durable();
  return durable != nullptr && host.snapshots.takes_checkpoints() ? durable->checkpoint_form() : std::string();
}

RequestLimits LimitsOf(const DriverOptions& options) {
  RequestLimits limits = options.requests;
  limits.command_bytes_max = CommandBytesMax(options, {});
  return limits;
}

Host WithLog(const Host& host, DataLog* log) {
  if (log == nullptr) return host;
  return {host.clock,     host.scheduler, host.entropy, host.files, *log,
          host.snapshots, host.machine,   host.sender,  host.aside, host.shared};
}

}  // namespace

absl::StatusOr<std::unique_ptr<Driver>> Driver::Start(const Host& host, const DriverOptions& options,
                                                      const StoredLog& stored, DriverObserver* observer) {
  if (absl::Status status = ValidateLimits(options, {}); !status.ok()) return status;
  std::unique_ptr<Driver> driver(new Driver(host, options, stored, observer));
  if (absl::Status status = driver->Begin(stored); !status.ok()) return status;
  return driver;
}

Driver::Driver(const Host& host, const DriverOptions& options, const StoredLog& stored, DriverObserver* observer)
    : data_log_(MakeDataLog(host, stored)),
      host_(WithLog(host, data_log_.get())),
      options_(options),
      observer_(observer),
      step_observer_(observer != nullptr ? &observer->step_observer() : nullptr),
      cache_(options.payload_cache_bytes),
      cache_share_(host.shared != nullptr ? &host.shared->payload_cache_bytes : nullptr),
      requests_(LimitsOf(options), host.shared),
      writes_(
          host_.log, [this](Event event) { Enqueue(std::move(event)); },
          [this](const absl::Status& status) { OnCommitted(status); }),
      stalls_(host.scheduler, options.apply_timeout_micros, [this] { OnStallChanged(); }),
      calls_(host_, options_, &stalls_),
      applier_(host_, options_, calls_, cache_,
               {[this](Index index, std::string reply) { OnReply(index, std::move(reply)); },
                [this](Index last) { OnApplied(last); }, [this](absl::Status why) { Stop(std::move(why)); },
                [this](const absl::Status& status) { OnStorage(status); }, [this] { exporter_.Poll(); }}),
      log_clock_(host_.clock, host_.machine.timed(), options.election_timeout_micros / 2 + options.heartbeat_micros),
      snapshotter_(
          host_, calls_, writes_, applier_,
          {[this](Event event) { Enqueue(std::move(event)); }, [this](Envelope envelope) { Send(std::move(envelope)); },
           [this](const Snapshot& snapshot) { OnRestored(snapshot); },
           [this] {
             BeginApply();
             ScheduleTurn();
           },
           [this](const absl::Status& status) { OnStorage(status); },
           [this](absl::Status why) { Stop(std::move(why)); }, [this] { ScheduleTurn(); },
           [this](LogPosition last) {
             const bool covers = MayGiveCheckpoints() && state_.log.Matches(last);
             return covers ? std::optional(state_.log.ConfigurationAt(last.index)) : std::nullopt;
           }},
          options.cluster),
      exporter_(host_, calls_, state_, applier_, snapshotter_),
      backlog_(options.backlog_entries_max, options.backlog_bytes_max),
      checkpoint_form_(CheckpointFormOf(host_)),
      peer_activity_(host.clock, std::max(options.election_timeout_micros / 2, 2 * options.heartbeat_micros)),
      latencies_(std::make_unique<Latencies>(options.election_timeout_micros)),
      timeouts_(std::make_unique<Timeouts>(options.election_timeout_micros, FirstElectionMicros(options), *latencies_,
                                           peer_activity_)),
      handover_(std::make_unique<Handover>(options.election_timeout_micros, *latencies_, peer_activity_)),
      throttle_(std::make_unique<CatchUpThrottle>(host.scheduler, peer_activity_,
                                                  CatchUpThrottle::Callbacks{[this] { ScheduleTurn(); },
                                                                             [this](NodeId member) {
                                                                               if (observer_ != nullptr)
                                                                                 observer_->OnSlowingFor(member);
                                                                             }})),
      leadership_(host.clock, host.scheduler,
                  {[this](Term term) {
                     if (observer_ != nullptr) observer_->OnLeading(term);
                   },
                   [this](Term term) {
                     if (observer_ != nullptr) observer_->OnSteppingDown(term);
                   }}),
      outcome_timer_(host.scheduler),
      former_promise_timer_(host.scheduler),
      election_timer_(host.shared != nullptr ? host.shared->timeouts : host.scheduler),
      heartbeat_timer_(host.shared != nullptr ? host.shared->heartbeats : host.scheduler),
      quorum_check_timer_(host.shared != nullptr ? host.shared->timeouts : host.scheduler) {}

Driver::~Driver() {
  lifetime_.End();
  leadership_.End();
  requests_.EndAll(absl::UnknownError("it may have happened: this node stops"), effect::Reason::kHalted);
}

// What the log refers to must be there: this node may have acknowledged it.
absl::Status Driver::OpenData(const StoredLog& stored) const {
  DataStore* const data = host_.machine.data();
  if (data != nullptr) return data->Open(stored.outside);
  if (stored.outside.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("the log refers to data of ", stored.outside.size(), " entries, the first of them ",
                   stored.outside.front().position.index,
                   ", that was kept outside it, and this program's state machine keeps none: start the program that "
                   "wrote it"));
}

// Finds the state that this node begins with. Returns its snapshot; one without an image if the state on disk is all
// there is. `is_there`: the state machine has it, and need not be restored.
absl::StatusOr<Snapshot> Driver::OpenState(const StoredLog& stored, bool& is_there) const {
  is_there = true;
  const std::optional<Snapshot>& current = host_.snapshots.current();
  DurableMachine* const durable = host_.machine.durable();
  if (durable != nullptr) {
    std::vector<Note> notes;
    const auto state = CatchExceptions("Open", [&] { return durable->Open(notes); });
    if (!state.ok()) return state.status();
    if (absl::Status status = CheckClusterNote(notes, options_.cluster, options_.former_cluster); !status.ok())
      return status;
    if (HasSessionNotes(notes)) {
      return absl::FailedPreconditionError(
          "the state on disk was written with a SessionMachine, and has not been changed: wrap the machine again");
    }
    const auto goes_on = GoesOnFrom(*state, current, stored.log);
    if (!goes_on.ok()) return goes_on.status();
    if (*goes_on) {
      // The next start may no longer name the former cluster, so its mark is replaced now.
      if (!CheckClusterNote(notes, options_.cluster).ok()) {
        if (absl::Status status = durable->Commit(*state, ClusterNotes(options_.cluster)); !status.ok()) return status;
      }
      // What a process has left that ended may not be synced. It is built upon from now on.
      if (absl::Status status = durable->Sync()(); !status.ok()) return status;
      if (current.has_value() && current->last_included == *state) return *current;
      host_.snapshots.DropBefore(state->index);
      return Snapshot{*state, stored.log.ConfigurationAt(state->index), 0};
    }
  }
  if (!current.has_value()) return Snapshot{{}, stored.log.configurations().front(), 0};
  is_there = false;
  return *current;
}

absl::Status Driver::Begin(const StoredLog& stored) {
  if (absl::Status status = OpenData(stored); !status.ok()) return status;
  bool is_there = false;
  auto snapshot = OpenState(stored, is_there);
  if (!snapshot.ok()) return snapshot.status();
  const DurableState durable{stored.term, stored.voted_for, *std::move(snapshot), stored.log};
  effects_.clear();
  absl::StatusOr<State> state = lockstep::Start(options_.id, options_.core, host_.entropy.Draw(), durable, effects_);
  if (!state.ok()) return state.status();
  state_ = *std::move(state);
  applier_.Restored(state_.applied_index);
  cache_.Clear(state_.log.last_index());
  backlog_.Reset(state_.log.last_index());
  // An installation was cut short before the log was emptied for it.
  if (const Snapshot& from = durable.snapshot; !durable.log.Matches(from.last_included)) {
    writes_.BeginAfter(from.last_included, from.configuration);
  }
  // Where the state machine has a thread of its own, the node takes part meanwhile.
  if (!is_there) {
    absl::Status status = snapshotter_.RestoreAtStart();
    if (!status.ok()) return status;
  }
  host_.snapshots.DropBefore(durable.snapshot.last_included.index);
  if (options_.former_promise_micros > 0) former_promise_timer_.Set(options_.former_promise_micros, [] {});
  if (observer_ != nullptr) observer_->OnStarted(durable, state_, effects_);
  CarryOutAll();
  ScheduleTurn();
  return absl::OkStatus();
}

}  // namespace lockstep::runtime
