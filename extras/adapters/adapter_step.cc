// This file holds one step of an AdapterNode: an input, the checks of the response, and its effects.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "extras/adapters/adapter_node.h"

namespace lockstep::sim::adapter {
namespace {

using EffectKind = AdapterEffect::Kind;

// These bound the memory and the time of a run whose nodes multiply their messages.
constexpr uint64_t kRunOutputBytesMax = 256 << 20;
constexpr uint64_t kRunStepsMax = 200'000;
constexpr size_t kQueuedEventsMax = 200'000;

bool HasRecord(const AdapterEffect& effect) {
  return effect.kind == EffectKind::kWrite || effect.kind == EffectKind::kPut;
}

// Returns the last index up to which the two logs agree.
Index CommonEnd(const Log& a, const Log& b) {
  Index index = std::min(a.last_index(), b.last_index());
  while (index > std::max(a.base_index(), b.base_index()) && a.TermAt(index) != b.TermAt(index)) --index;
  return index;
}

// Returns the number of effects up to the last message that leaves before a blocking store of a term or an entry.
std::optional<size_t> FindEarlyMessage(const std::vector<AdapterEffect>& effects) {
  std::optional<size_t> sent;
  bool is_unflushed = false;
  for (size_t i = 0; i < effects.size(); ++i) {
    const AdapterEffect& effect = effects[i];
    const bool is_promise = HasRecord(effect) && (effect.record.kind == StoredRecord::Kind::kTerm ||
                                                  effect.record.kind == StoredRecord::Kind::kEntry);
    const bool flushes = effect.kind == EffectKind::kFlush;
    if (sent.has_value() && (flushes ? is_unflushed : is_promise && effect.kind == EffectKind::kPut)) return sent;
    is_unflushed = !flushes && (is_unflushed || (is_promise && effect.kind == EffectKind::kWrite));
    if (effect.kind == EffectKind::kSend) sent = i + 1;
  }
  return std::nullopt;
}

}  // namespace

void AdapterNode::Take(std::string_view word, const std::string& arguments, const Words& words) {
  if (!running() || world_.failed()) return;
  const bool starts = word == "boot";
  const int64_t millis = LocalMicros() / 1000;
  input_.assign(word);
  absl::StrAppend(&input_, " ", millis, arguments, "\n");
  if (!starts) ++world_.step;
  if (!Exchange(words)) return;
  const bool is_idle = word == "tick" && output_.effects.empty() && output_.term == state_.current_term &&
                       output_.role == state_.role && output_.commit_index == state_.commit_index;
  const bool is_elected = output_.role == Role::kLeader && state_.role != Role::kLeader;
  const std::optional<size_t> cut = starts ? std::nullopt : DrawCut();
  const size_t effects = cut.value_or(output_.effects.size());
  const Index first_written = Follow(effects);
  if (!is_idle) {
    ++world_.counters.activities;
    if (world_.observer != nullptr) {
      world_.observer->OnExchange({starts ? 0 : world_.step, world_.now, words(), input_, output_text_, state_});
    }
  }
  // The state of a step that is cut short has never existed outside the process, so it is not checked.
  if (cut.has_value()) around_.checks.Interrupted(state_.commit_index);
  if (!cut.has_value() && !is_idle) Check(first_written, starts);
  if (greeting().Has(Feature::kRemovalEnds)) {
    // A step that is cut short may still have told others of its commit, but may not have stored its entries.
    const Index stored = cut.has_value() ? state_.storage.durable_index : state_.log.last_index();
    around_.removals.Commit(state_.log, std::min(state_.commit_index, stored));
  }
  for (size_t i = 0; i < effects && !world_.failed(); ++i) CarryOut(output_.effects[i]);
  if (world_.failed()) return;
  if (has_ended_) return Crash();
  if (word == "tick" && output_.wake_millis <= millis) {
    return Report("Protocol", absl::StrCat("asks for a tick at ", output_.wake_millis, " after the one at ", millis,
                                           "; WAKE must be a later time on that clock, and not a delay"));
  }
  if (cut.has_value()) {
    world_.Inject(Fault::kCrashAtCut, FaultPhase::kOnce, id(), kNoNode, static_cast<int64_t>(effects));
    Crash();
    return world_.After(world_.choices.Between(0, world_.scenario.fault_duration_max_micros),
                        Mine(EventKind::kRestart));
  }
  if (is_elected) {
    const bool is_first = world_.counters.service[static_cast<size_t>(AdapterGoal::kLeaderElected)] == 0;
    Reach(is_first ? AdapterGoal::kLeaderElected : AdapterGoal::kLeaderChanged);
    around_.led_term = std::max(around_.led_term, state_.current_term);
    if (around_.led_term == state_.current_term) around_.leader = id();
    world_.new_leader = {id().number, state_.current_term};
  }
  wake_micros_ = std::max(output_.wake_millis, millis + 1) * 1000;
  QueueWake();
}

// Returns the response of the node's process to `input_`.
absl::StatusOr<std::string_view> AdapterNode::AskProcess() {
  const auto [status, text] = around_.processes.Exchange(id().number, input_);
  if (status.ok()) return text;
  if (absl::IsAborted(status)) return status;
  // A malformed line explains best why a response has not ended.
  const std::string lines(text.substr(0, text.rfind('\n') + 1));
  AdapterOutput ignored;
  const absl::Status earlier = ParseOutput(lines + "state 0 follower 0 0\n", ignored);
  return earlier.ok() ? status : earlier;
}

// Returns an error if `output_` names something that the run lacks.
absl::Status AdapterNode::CheckNames() const {
  for (const AdapterEffect& effect : output_.effects) {
    const uint32_t command = std::max(effect.command, effect.record.command);
    if (command > world_.commands.size()) {
      return absl::InvalidArgumentError(absl::StrCat("named command ", command, ", which was never proposed"));
    }
    for (const NodeId member : effect.record.members.Members()) {
      if (member.number <= world_.scenario.servers) continue;
      return absl::InvalidArgumentError(absl::StrCat("named member ", member.number, ", which does not exist"));
    }
    if (effect.kind == EffectKind::kEnd && !greeting().Has(Feature::kRemovalEnds)) {
      return absl::InvalidArgumentError("wrote \"end\", but its greeting lacks the feature removal-ends");
    }
  }
  return absl::OkStatus();
}

// Returns the response to `input_`, and parses it into `output_`.
absl::StatusOr<std::string_view> AdapterNode::Converse() {
  const Transcript* const played = around_.settings.played;
  absl::StatusOr<std::string_view> text =
      played != nullptr ? played->OutputOf(around_.exchanges++, input_) : AskProcess();
  if (!text.ok()) return text;
  if (absl::Status status = ParseOutput(*text, output_); !status.ok()) return status;
  if (absl::Status status = CheckNames(); !status.ok()) return status;
  return text;
}

// Sends `input_`, and accounts for the response. Returns false if the run has failed.
bool AdapterNode::Exchange(const Words& words) {
  const absl::StatusOr<std::string_view> response = Converse();
  const RunSettings& settings = around_.settings;
  if (settings.transcript != nullptr) {
    settings.transcript->Add(world_.step, world_.now, id().number, input_, response);
    if (settings.expected != nullptr && !settings.transcript->EndsLike(*settings.expected)) {
      world_.Fail("Determinism", id(), "The run differs from the one that it repeats.");
    }
  }
  // How much of a faulty response has arrived depends on timing, so the digest covers only a good one.
  if (!response.ok()) {
    FailExchange(response.status(), words);
    return false;
  }
  const std::string_view text = output_text_ = *response;
  world_.digest.Add(uint64_t{Crc32c(input_)} << 32 | Crc32c(text));
  around_.output_bytes += text.size();
  if (around_.output_bytes > kRunOutputBytesMax || world_.step > kRunStepsMax ||
      world_.queue.size() > kQueuedEventsMax) {
    world_.Fail("Liveness", kNoNode,
                absl::StrCat("The nodes do not come to rest: they have written ", around_.output_bytes, " bytes in ",
                             world_.step, " steps, and ", world_.queue.size(), " events are waiting."));
  }
  return !world_.failed();
}

void AdapterNode::FailExchange(const absl::Status& status, const Words& words) {
  if (world_.observer != nullptr) {
    const uint64_t step = input_.starts_with("boot") ? 0 : world_.step;
    world_.observer->OnExchange({step, world_.now, words(), input_, "", state_});
  }
  const char* const property = absl::IsAborted(status)            ? "Crash"
                               : absl::IsDeadlineExceeded(status) ? "Hang"
                                                                  : "Protocol";
  const std::string errors = around_.processes.Abandon(id().number);
  around_.findings.Report(
      property, id(), absl::StrCat(status.message(), ". Its input was ", QuotedLine(input_)),
      errors.empty() ? ""
                     : absl::StrCat("Its standard error ended with:\n", errors, errors.ends_with('\n') ? "" : "\n"));
}

// Returns the number of effects after which the node crashes, if it does.
std::optional<size_t> AdapterNode::DrawCut() {
  if (!world_.faults_on || output_.effects.empty()) return std::nullopt;
  // A cut matters most where something is stored.
  uint32_t weight = 1;
  for (const AdapterEffect& effect : output_.effects) {
    if (HasRecord(effect)) weight = std::max(weight, effect.record.kind == StoredRecord::Kind::kEntry ? 3u : 24u);
  }
  // Only a leader may send what it has yet to store.
  const bool may_aim = output_.role != Role::kLeader;
  const std::optional<size_t> early = may_aim ? FindEarlyMessage(output_.effects) : std::nullopt;
  if (early.has_value()) weight = 24;
  if (!world_.Strikes(Fault::kCrashAtCut, world_.scenario.fault_ppm[Fault::kCrashAtCut] * weight)) return std::nullopt;
  if (early.has_value() && world_.choices.Below(4) != 0) {
    if (world_.MayStrike(Fault::kLoseUnsynced)) LosePowerAtNextCrash();
    return early;
  }
  return world_.choices.Below(output_.effects.size() + 1);
}

// Updates the state from the response, and gives the records among the first `effects` to the disk. Returns the lowest
// index at which an entry was written, or the largest number.
Index AdapterNode::Follow(size_t effects) {
  Index first_written = UINT64_MAX;
  // The log lives in `state_`, and is lent to `written_` only here.
  std::swap(written_.log, state_.log);
  for (size_t i = 0; i < output_.effects.size(); ++i) {
    AdapterEffect& effect = output_.effects[i];
    if (effect.kind == EffectKind::kMembers) reported_members_ = effect.record.members;
    if (effect.kind == EffectKind::kSync && i < effects) Sync(effect.number);
    if (effect.kind == EffectKind::kFlush && i < effects) disk_.SyncTo(disk_.end());
    if (!HasRecord(effect)) continue;
    const StoredRecord& record = effect.record;
    const LogPosition position{record.index, record.term};
    const bool cuts_log = record.kind == StoredRecord::Kind::kEntry || record.kind == StoredRecord::Kind::kTruncate;
    if (cuts_log && record.index <= written_.log.last_index()) Reach(AdapterGoal::kEntryReplaced);
    if (record.kind == StoredRecord::Kind::kEntry) {
      first_written = std::min(first_written, record.index);
    } else if (record.kind == StoredRecord::Kind::kSnapshot) {
      Reach(written_.log.Matches(position) ? AdapterGoal::kSnapshotTaken : AdapterGoal::kSnapshotInstalled);
    } else if (record.kind == StoredRecord::Kind::kTerm && record.term < written_.term) {
      Report("TermMonotonicProp", absl::StrCat("stores term ", record.term, " over term ", written_.term));
    }
    if (const std::string problem = ApplyRecord(record, written_); !problem.empty()) Report("LogWithoutGaps", problem);
    if (i >= effects) continue;
    if (effect.kind == EffectKind::kPut) disk_.Put(record);
    if (effect.kind == EffectKind::kWrite) disk_.Write(record);
  }
  std::swap(written_.log, state_.log);
  state_.snapshot = written_.snapshot;
  state_.storage.durable_index = CommonEnd(state_.log, durable_log());
  state_.current_term = output_.term;
  state_.voted_for = written_.term == output_.term ? written_.voted_for : kNoNode;
  state_.role = output_.role;
  state_.commit_index = output_.commit_index;
  for (const AdapterEffect& effect : output_.effects) {
    if (effect.kind == EffectKind::kApply || effect.kind == EffectKind::kRestore) state_.applied_index = effect.number;
  }
  return first_written;
}

void AdapterNode::Check(Index first_written, bool starts) {
  if (starts) {
    const Term stored = std::max(durable().term, durable_log().last_term());
    if (state_.current_term < durable().term || (durable().term == 0 && state_.current_term < stored)) {
      Report("TermMonotonicProp", absl::StrCat("starts in term ", state_.current_term, ", although its disk has ",
                                               durable().term == 0 ? "an entry of " : "", "term ", stored));
    }
    around_.checks.Started(world_.step, state_);
  } else {
    around_.checks.Stepped(world_.step, state_, first_written);
  }
  around_.report_violations();
  // A library may adopt a configuration only once it is stored.
  const Configuration& logged = state_.configuration();
  if (reported_members_.has_value() && syncs_.empty() && logged == durable_log().configuration().configuration &&
      (reported_members_->voters != logged.voters || reported_members_->outgoing_voters != logged.outgoing_voters)) {
    Report("ConfigurationFromLogInv", absl::StrCat("uses the members ", ToString(*reported_members_),
                                                   ", but the last ones in its log are ", ToString(logged)));
  }
}

void AdapterNode::CarryOut(AdapterEffect& effect) {
  switch (effect.kind) {
    case EffectKind::kSend:
      return Send(effect);
    case EffectKind::kApply:
      Reach(AdapterGoal::kCommandApplied);
      around_.applied.Apply(state_, effect.number, effect.command, machine_);
      return AnswerApplied();
    case EffectKind::kRestore:
      if (effect.number < machine_.last) {
        Report("ApplyOnceInOrderProp", absl::StrCat("restores the state at index ", effect.number,
                                                    ", but has already applied index ", machine_.last));
      }
      machine_ = around_.applied.MachineAt(effect.number);
      return AnswerApplied();
    case EffectKind::kDone:
      return Finish(effect.number, effect.answer);
    case EffectKind::kEnd:
      return EndForGood();
    default:
      return;  // Follow has handled the others.
  }
}

void AdapterNode::Send(const AdapterEffect& effect) {
  constexpr size_t kLabelBytesMax = 160;
  const std::string label = effect.label.empty() ? "message " + std::string(effect.bytes.substr(0, kLabelBytesMax / 2))
                                                 : std::string(effect.label.substr(0, kLabelBytesMax));
  if (effect.number == 0 || effect.number > world_.scenario.servers || effect.number == id().number) {
    // The number may be garbage from the library's memory, which would differ between runs.
    const std::string to =
        effect.number > kServersMax ? "a node that does not exist" : absl::StrCat("node ", effect.number);
    return Report("SendToPeer", absl::StrCat("sends ", QuotedLine(label), " to ", to));
  }
  around_.network.Send({.message = {.source = id(), .dest = {static_cast<uint32_t>(effect.number), 0}},
                        .opaque = std::make_shared<OpaqueMessage>(OpaqueMessage{std::string(effect.bytes), label})});
}

void AdapterNode::Sync(uint64_t id) {
  const auto stream = world_.DrawAs(StreamKind::kDisk, state_.id.number);
  int64_t delay = world_.DiskDelay();
  if (world_.now < slow_disk_until_) delay *= world_.choices.Between(8, 64);
  last_sync_micros_ = std::max(syncs_.empty() ? 0 : last_sync_micros_, world_.now + delay);
  syncs_.push_back({id, disk_.end()});
  world_.After(last_sync_micros_ - world_.now, Mine(EventKind::kWriteComplete, syncs_failed_));
}

void AdapterNode::EndForGood() {
  has_ended_ = true;
  if (world_.observer != nullptr) world_.observer->OnLog(world_.now, id(), "ends for good");
  if (!around_.removals.IsRemoved(id()))
    Report("OnlyRemovedNodesEnd", "ends for good, but its removal is not committed");
}

void AdapterNode::Finish(uint64_t id, Answer answer) {
  const auto found = requests_.find(id);
  if (found == requests_.end() || found->second.is_done) {
    return Report("Protocol", absl::StrCat("ends request ", id, ", which is not open since its last boot"));
  }
  OpenRequest& open = found->second;
  if (answer != Answer::kOk) {
    if (answer == Answer::kFailed && open.command != 0) around_.applied.Refuse(state_.id, open.command);
    Reply(open.request, answer, 0);
    requests_.erase(found);
    return;
  }
  bool is_committed = open.command == 0 || machine_.commands.contains(open.command);
  const Log& log = state_.log;
  for (Index index = std::min(state_.commit_index, log.last_index()); !is_committed && index > log.base_index();
       --index) {
    is_committed = log.At(index).bytes == open.command;
  }
  if (!is_committed) {
    Report("AckedNeverLost",
           absl::StrCat("acknowledges ", around_.applied.Describe(open.command), ", but has not committed it"));
  }
  open.is_done = true;
  AnswerApplied();
}

void AdapterNode::AnswerApplied() {
  std::erase_if(requests_, [this](const auto& item) {
    const OpenRequest& open = item.second;
    if (!open.is_done || (open.command != 0 && !machine_.commands.contains(open.command))) return false;
    const Request& request = open.request;
    if (request.payload != 0) {
      Reach(AdapterGoal::kWriteAnswered);
      around_.applied.Acknowledge(request.payload);
      // A client that has gone on to its next operation no longer has a result.
      const std::optional<uint64_t> result = machine_.store.Result(request.client, request.sequence);
      if (result.has_value()) Reply(request, Answer::kOk, *result);
      return true;
    }
    if (machine_.last < open.revealed) {
      Report("ReadFreshness", absl::StrCat("serves a read from the state at index ", machine_.last,
                                           ", although a client knew of index ", open.revealed, " before it began"));
    }
    if (state_.current_term < open.led_term) {
      Report("DeposedLeaderRead", absl::StrCat("serves a read in term ", state_.current_term, ", although term ",
                                               open.led_term, " had a leader before the read began"));
      // The others now write what this node will not see.
      around_.findings.Provoke({.isolated = Only(id().number)});
    }
    Reach(AdapterGoal::kReadAnswered);
    around_.applied.Reveal(machine_.last);
    Reply(request, Answer::kOk, machine_.store.Get(request.key));
    return true;
  });
}

void AdapterNode::Reply(const Request& request, Answer answer, uint64_t result) {
  Request reply = request;
  reply.answer = answer;
  reply.result = result;
  reply.node = id();
  // After the faults, clients ask only healthy nodes, unless they are sent on to a leader outside those.
  if (!world_.faults_on) reply.leader = around_.leader;
  world_.After(world_.NetworkDelay(), {.kind = EventKind::kReply, .argument = world_.requests.Put(reply)});
}

void AdapterNode::OnDurable(const StoredRecord& record, const std::string& problem) {
  if (!problem.empty()) return Report("LogWithoutGaps", problem);
  if (record.kind == StoredRecord::Kind::kEntry) Reach(AdapterGoal::kEntryStored);
  if (record.kind == StoredRecord::Kind::kEntry && record.index > 1 && record.entry_kind == EntryKind::kConfiguration) {
    Reach(AdapterGoal::kMembersChanged);
  }
  if (record.kind == StoredRecord::Kind::kTerm && record.vote != 0) {
    Reach(AdapterGoal::kVoteStored);
    around_.checks.Voted(world_.step, id(), record.term, {record.vote, 0});
  }
}

}  // namespace lockstep::sim::adapter
