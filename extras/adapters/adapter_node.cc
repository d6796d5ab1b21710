#include "extras/adapters/adapter_node.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace lockstep::sim::adapter {

AdapterNode::AdapterNode(NodeSurroundings& around, uint32_t number)
    : around_(around),
      world_(around.world),
      disk_(FoundingConfiguration(world_.scenario),
            [this](const StoredRecord& record, const std::string& problem) { OnDurable(record, problem); }),
      stall_(world_, number) {
  state_.id = {number, 0};
  state_.log = disk_.durable().log;
}

void AdapterNode::Start() {
  if (has_ended_) return;
  ++life_;
  up_ = true;
  written_ = disk_.durable();
  state_ = {.id = id(), .log = written_.log, .snapshot = written_.snapshot};
  machine_ = around_.applied.MachineAt(0);
  if (written_.log.last_index() > 1) Reach(AdapterGoal::kRestartedWithLog);
  const std::string records = disk_.Lines();
  const auto number = [](std::string* text, NodeId node) { absl::StrAppend(text, node.number); };
  const std::string arguments = absl::StrCat(
      " ", id().number, " ", world_.choices.Below(uint64_t{1} << 31), " ", around_.variant, " ",
      absl::StrJoin(FoundingConfiguration(world_.scenario).voters, ",", number), " ", std::ranges::count(records, '\n'),
      records.empty() ? "" : "\n", records.substr(0, records.size() - 1));
  Take("boot", arguments,
       [stored = LogPosition{written_.log.last_index(), written_.log.last_term()}, term = written_.term,
        vote = written_.voted_for] {
         return absl::StrCat("STARTS with term ", term, ", voted for ", ToString(vote), ", log up to ",
                             ToString(stored), " on disk");
       });
}

void AdapterNode::Crash() {
  ++life_;
  up_ = paused_ = false;
  around_.processes.Stop(id().number);
  if (world_.observer != nullptr) world_.observer->OnCrash({world_.now, id()});
  const bool loses_all = std::exchange(loses_power_, false);
  if (disk_.begin() != disk_.end() && (loses_all || world_.Strikes(Fault::kLoseUnsynced))) {
    LoseSomeUnsynced(loses_all);
  }
  disk_.SyncTo(disk_.end());
  syncs_.clear();
  requests_.clear();
  reported_members_.reset();
  queued_wake_micros_ = 0;
  for (const QueuedEvent& event : std::exchange(backlog_, {})) {
    if (event.kind == EventKind::kDeliver || event.kind == EventKind::kRequest) Handle(event);
  }
}

void AdapterNode::Wipe() { world_.Fail("UnsupportedFault", id(), "an adapter's node cannot get a new identity"); }

// Keeps a prefix of the unsynced records. Unless the write is torn, the prefix ends where a sync does.
void AdapterNode::LoseSomeUnsynced(bool loses_all) {
  uint64_t kept = disk_.begin();
  if (!loses_all && world_.Strikes(Fault::kTornWrite)) {
    world_.Inject(Fault::kTornWrite, FaultPhase::kOnce, id());
    kept += world_.choices.Below(disk_.end() - disk_.begin() + 1);
  } else if (const uint64_t syncs = loses_all ? 0 : world_.choices.Below(syncs_.size() + 1); syncs > 0) {
    kept = std::max(kept, syncs_[syncs - 1].end);
  }
  if (kept < disk_.end()) {
    world_.Inject(Fault::kLoseUnsynced, FaultPhase::kOnce, id(), kNoNode, static_cast<int64_t>(disk_.end() - kept));
  }
  disk_.SyncTo(kept);
  disk_.DropUnsynced();
}

size_t AdapterNode::open_requests() const {
  if (!greeting().Has(Feature::kAnswersAll)) return 0;
  return static_cast<size_t>(std::ranges::count_if(requests_, [](const auto& open) { return !open.second.is_done; }));
}

void AdapterNode::Resume() {
  paused_ = false;
  for (const QueuedEvent& event : std::exchange(backlog_, {})) world_.After(0, event);
}

void AdapterNode::Repair() {
  slow_disk_until_ = disk_full_until_ = 0;
  stall_.Repair();
}

// Raft does not promise progress under a leader whose disk never works again, so such a node stands still instead.
void AdapterNode::StallDisk(int64_t until) {
  if (until != DiskStall::kForGood) return stall_.Begin(until);
  if (running()) Pause();
}

void AdapterNode::FillDisk(int64_t until) {
  if (until == DiskStall::kForGood) return StallDisk(until);
  disk_full_until_ = until;
}

void AdapterNode::Handle(const QueuedEvent& event) {
  if (event.life != 0 && event.life != life_) return;
  if (event.kind == EventKind::kDiskAnswers) return stall_.End();
  if (paused_) return backlog_.push_back(event);
  switch (event.kind) {
    case EventKind::kDeliver:
      return Deliver(static_cast<uint32_t>(event.argument));
    case EventKind::kTimer:
      if (static_cast<int64_t>(event.argument) == queued_wake_micros_) Wake();
      return;
    case EventKind::kWriteComplete:
      if (event.argument == syncs_failed_ && !stall_.Keeps(event)) CompleteSync();
      return;
    case EventKind::kRequest:
      return TakeRequest(static_cast<uint32_t>(event.argument));
    case EventKind::kUnreachable:
      return Take("unreachable", absl::StrCat(" ", event.detail),
                  [&event] { return absl::StrCat("learns that node ", event.detail, " is unreachable"); });
    default:
      return;
  }
}

void AdapterNode::Deliver(uint32_t slot) {
  Envelope envelope;
  if (!around_.network.Arrive(slot, up_, envelope)) return;
  const uint32_t from = envelope.message.source.number;
  Take("receive", absl::StrCat(" ", from, " ", envelope.opaque->bytes),
       [&] { return absl::StrCat("receives ", from, "->", id().number, " ", envelope.opaque->label); });
}

int64_t AdapterNode::LocalMicros() const { return clock_.Read(world_.now).micros + jumped_micros_; }

void AdapterNode::QueueWake() {
  const int64_t due = world_.now + clock_.TrueDuration(wake_micros_ - LocalMicros());
  if (queued_wake_micros_ != 0 && queued_wake_micros_ <= due) return;
  queued_wake_micros_ = due;
  world_.After(due - world_.now, Mine(EventKind::kTimer, static_cast<uint64_t>(due)));
}

void AdapterNode::Wake() {
  queued_wake_micros_ = 0;
  if (LocalMicros() < wake_micros_) return QueueWake();
  Take("tick", "", [] { return "tick"; });
}

void AdapterNode::FireEarly(Event /*timeout*/) {
  const int64_t jump = world_.choices.Between(1, 2 * world_.scenario.election_timeout_micros);
  jumped_micros_ += jump;
  Take("tick", "", [jump] { return absl::StrCat("tick, after its clock has jumped by ", jump / 1000, " ms"); });
}

void AdapterNode::CompleteSync() {
  const bool is_full = world_.now < disk_full_until_;
  if (is_full || world_.Strikes(Fault::kWriteFailure)) {
    world_.Inject(is_full ? Fault::kDiskFull : Fault::kWriteFailure, FaultPhase::kOnce, id());
    LoseSomeUnsynced(/*loses_all=*/false);
    syncs_.clear();
    ++syncs_failed_;
    return Take("failed", "", [] { return "its open syncs FAIL"; });
  }
  const OpenSync sync = syncs_.front();
  syncs_.pop_front();
  disk_.SyncTo(sync.end);
  Take("synced", absl::StrCat(" ", sync.id), [&sync] { return absl::StrCat("sync ", sync.id, " completes"); });
}

void AdapterNode::TakeRequest(uint32_t slot) {
  const Request request = world_.requests.Take(slot);
  if (!up_) return;
  Payload command = request.payload;
  if (command == 0 && !greeting().Has(Feature::kRead)) {
    command = world_.commands.Add({request.client, request.sequence, OperationKind::kRead, request.key});
  }
  const RequestId id = world_.next_request_id++;
  requests_[id] = {request, command, around_.applied.revealed(), around_.led_term};
  if (command == 0) {
    return Take("read", absl::StrCat(" ", id),
                [&] { return absl::StrCat("request ", id, " reads for client ", request.client); });
  }
  around_.applied.Propose(command);
  Take("propose", absl::StrCat(" ", id, " ", command),
       [&] { return absl::StrCat("request ", id, " proposes ", around_.applied.Describe(command)); });
}

void AdapterNode::Operate(input::ProposeConfiguration change) {
  const Configuration& from = state_.configuration();
  std::vector<MemberChange>& members = change.change.members;
  if (!greeting().Has(Feature::kJoint) && members.size() > 1) members.resize(1);
  std::string arguments;
  NodeSet voters = from.voters;
  NodeSet named;
  NodeSet removed;
  for (MemberChange& member : members) {
    if (!named.insert(member.node)) continue;
    if (member.kind == ChangeKind::kAddLearner && !greeting().Has(Feature::kLearners)) {
      member.kind = from.IsMember(member.node) ? ChangeKind::kRemove : ChangeKind::kAddVoter;
    }
    if (greeting().Has(Feature::kRemovalEnds) && member.kind != ChangeKind::kRemove &&
        !around_.removals.MayJoin(member.node)) {
      continue;
    }
    if (member.kind == ChangeKind::kRemove) removed.insert(member.node);
    static constexpr const char* kKinds[] = {" voter ", " learner ", " remove "};
    absl::StrAppend(&arguments, kKinds[static_cast<size_t>(member.kind)], member.node.number);
    if (member.kind == ChangeKind::kAddVoter) voters.insert(member.node);
    if (member.kind != ChangeKind::kAddVoter) voters.erase(member.node);
  }
  // An operator does not remove the last voter.
  if (arguments.empty() || voters.empty()) return;
  was_asked_to_change_ = true;
  for (const NodeId node : removed) around_.removals.Request(node);
  Take("change", arguments, [&] { return "is asked to change the members:" + arguments; });
}

void AdapterNode::Operate(input::TransferLeadership transfer) {
  const uint32_t target = transfer.target.number;
  Take("transfer", absl::StrCat(" ", target),
       [target] { return absl::StrCat("is asked to transfer the leadership to node ", target); });
}

void AdapterNode::TakeSnapshot(Index /*index*/) {
  Take("snapshot", "", [] { return "is asked to take a snapshot"; });
}

QueuedEvent AdapterNode::Mine(EventKind kind, uint64_t argument) const {
  return {.kind = kind, .node = static_cast<uint8_t>(id().number), .life = life_, .argument = argument};
}

}  // namespace lockstep::sim::adapter
