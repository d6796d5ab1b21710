#include "traces/view/chronicle.h"

#include <algorithm>
#include <iterator>
#include <set>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "traces/view/story.h"

namespace lockstep::traces::view {
namespace {

std::string MembersInWords(const std::string& voters, const std::string& learners, const std::string& outgoing) {
  return absl::StrCat(voters.empty() ? "none" : voters, outgoing.empty() ? "" : " jointly with " + outgoing,
                      learners.empty() ? "" : " (learners: " + learners + ")");
}

// Takes the adapters' notation VOTERS[/LEARNERS[/OUTGOING]].
std::string MembersInWords(absl::string_view members) {
  std::vector<std::string> parts = absl::StrSplit(absl::StrReplaceAll(members, {{",", ", "}}), '/');
  parts.resize(3);
  return MembersInWords(parts[0], parts[1], parts[2]);
}

std::string MembersInWords(const proto::Configuration& members) {
  const auto ids = [](const google::protobuf::RepeatedPtrField<proto::NodeId>& nodes) {
    return absl::StrJoin(nodes, ", ", [](std::string* out, const proto::NodeId& node) {
      absl::StrAppend(out, node.number(), node.incarnation() == 0 ? "" : absl::StrCat(".", node.incarnation()));
    });
  };
  return MembersInWords(ids(members.voters()), ids(members.learners()), ids(members.outgoing_voters()));
}

}  // namespace

std::string RequestInWords(const proto::Operation& operation) {
  if (!operation.words().empty()) return Clipped(operation.words());
  if (operation.kind() == proto::OPERATION_KIND_READ) return absl::StrCat("read key ", operation.key());
  if (operation.kind() == proto::OPERATION_KIND_WRITE)
    return absl::StrCat("write key ", operation.key(), " = ", operation.argument());
  return absl::StrCat("change key ", operation.key(), " from ", operation.expected(), " to ", operation.argument());
}

bool Holding::Lacks(const Holding& entry) const {
  if (kind != Kind::kEntry) return kind == Kind::kNothing;
  return term != entry.term || (content != 0 && entry.content != 0 && content != entry.content);
}

void Chronicle::Take(const proto::Record& record) {
  if (record.has_header()) is_scenario = record.header().program_version().empty() && record.header().build() == 0;
  const int newest = static_cast<int>(columns_.events.kind.size()) - 1;
  if (std::exchange(event_, newest) == newest) return;
  if (record.group() != 0) group = record.group();
  const uint32_t node = columns_.events.node.back();
  if (record.has_start()) {
    TakeState(node, record.start().node(), record.start().state(), /*starts=*/true);
    TakeEffects(node, record.start().effects());
    TakeRecords(node, record.start().exchange().input());
    TakeRecords(node, record.start().exchange().output());
  } else if (record.has_step()) {
    const NodeFacts before = FactsAt(node, event_);
    TakeState(node, record.step().node(), record.step().state(), /*starts=*/false);
    if (record.step().has_exchange()) return TakeExchange(node, record.step().exchange());
    TakeOwnEntries(node, record.step(), before);
    TakeEffects(node, record.step().effects());
  } else if (record.has_crash()) {
    NodeFacts facts = FactsAt(node, event_);
    facts.is_up = false;
    AddChange(node, facts);
  } else if (record.has_fault()) {
    faults[event_] = record.fault();
  } else if (record.has_operation()) {
    const proto::Operation& operation = operations[event_] = record.operation();
    open_writes_.erase(operation.client());
    const bool may_write = operation.kind() != proto::OPERATION_KIND_READ || !operation.words().empty();
    if (may_write && operation.answer() == proto::ANSWER_PENDING) open_writes_[operation.client()] = event_;
  }
}

void Chronicle::AddChange(uint32_t node, const NodeFacts& after) {
  const NodeFacts before = FactsAt(node, event_);
  if (before == after) return;
  changes_of_[node].push_back(changes.size());
  changes.push_back({event_, node, before, after});
}

void Chronicle::TakeState(uint32_t node, const proto::NodeId& id, const proto::NodeState& state, bool starts) {
  const NodeFacts before = FactsAt(node, event_);
  NodeFacts facts{.is_up = true,
                  .is_halted = state.halted(),
                  .role = state.role(),
                  .term = state.term(),
                  .vote = columns_.LaneOf(group, state.voted_for()),
                  .leader = columns_.LaneOf(group, state.leader()),
                  .id = id.number(),
                  .incarnation = id.incarnation(),
                  .last = state.last_log().index(),
                  .last_term = state.last_log().term(),
                  .durable = state.durable_index(),
                  .commit = state.commit_index(),
                  .applied = state.applied_index(),
                  .members_index = state.configuration().index(),
                  .members = before.members};
  has_other_ids = has_other_ids || facts.id != node;
  if (starts || before.members == 0 || facts.members_index != before.members_index ||
      facts.last_term != before.last_term) {
    const auto [known, is_new] =
        membership_of_.emplace(MembersInWords(state.configuration().configuration()), memberships.size());
    if (is_new) memberships.push_back(known->first);
    facts.members = known->second;
  }
  AddChange(node, facts);
}

size_t Chronicle::ContentOf(const std::string& key, const std::string& name) {
  const auto [known, is_new] = content_of_.emplace(key, contents.size());
  if (is_new) contents.push_back({.name = name});
  return known->second;
}

size_t Chronicle::ContentOf(uint64_t index, uint64_t term, proto::EntryKind kind, uint32_t bytes) {
  const std::string name = kind == proto::ENTRY_KIND_COMMAND
                               ? absl::StrCat("a command of ", bytes, bytes == 1 ? " byte" : " bytes")
                           : kind == proto::ENTRY_KIND_NO_OP ? "an empty entry"
                                                             : "a change of members";
  return ContentOf(absl::StrCat(index, ":", term, " ", name), name);
}

void Chronicle::Place(uint32_t node, uint64_t index, uint64_t term, size_t content) {
  placements[{node, index}].push_back({event_, term, content});
}

// A leader's write of its entries may come after the step that appends them.
void Chronicle::TakeOwnEntries(uint32_t node, const proto::Step& step, const NodeFacts& before) {
  const NodeFacts after = FactsAt(node, event_);
  if (!after.leads() || !before.is_up || after.last <= before.last) return;
  if (after.members_index == after.last) {
    const size_t content = ContentOf(after.last, after.term, proto::ENTRY_KIND_CONFIGURATION, 0);
    contents[content].name = "the voters " + memberships[after.members];
    Place(node, after.last, after.term, content);
  }
  std::set<uint64_t> rejected;
  for (const proto::Effect& effect : step.effects()) {
    if (effect.outcome().kind() == proto::OUTCOME_KIND_REJECTED) rejected.insert(effect.outcome().request_id());
  }
  const auto& proposals = step.input().propose().proposals();
  if (proposals.size() - rejected.size() != after.last - before.last) return;
  constexpr size_t kOpenWritesMax = 3;
  std::vector<std::string> open;
  for (const auto& [client, call] : open_writes_) {
    if (open_writes_.size() > kOpenWritesMax) break;
    open.push_back(absl::StrCat("client ", client, " waited to ", RequestInWords(operations[call])));
  }
  uint64_t index = before.last;
  for (int i = 0; i < proposals.size(); ++i) {
    if (rejected.contains(proposals[i].request_id())) continue;
    const size_t position = ContentOf(++index, after.term, proto::ENTRY_KIND_COMMAND, proposals[i].bytes());
    Place(node, index, after.term, position);
    Content& content = contents[position];
    // In a scenario file, the calls of a batch directly precede its step.
    const auto call = operations.find(event_ - proposals.size() + i);
    if (is_scenario && call != operations.end() && call->second.answer() == proto::ANSWER_PENDING &&
        columns_.micros[call->first] == columns_.micros[event_]) {
      content.name =
          absl::StrCat("the command of client ", call->second.client(), " to ", RequestInWords(call->second));
      content.write = {call->second.client(), call->second.argument()};
    } else if (!open.empty()) {
      content.circumstances = "proposed while " + absl::StrJoin(open, ", and ");
    }
  }
}

void Chronicle::TakeEffects(uint32_t node, const google::protobuf::RepeatedPtrField<proto::Effect>& effects) {
  for (const proto::Effect& effect : effects) {
    uint64_t index = effect.append_log().first();
    for (const proto::Entry& entry : effect.append_log().entries()) {
      Place(node, index, entry.term(), ContentOf(index, entry.term(), entry.kind(), entry.bytes()));
      ++index;
    }
  }
}

void Chronicle::TakeExchange(uint32_t node, const proto::Exchange& exchange) {
  const std::pair<absl::string_view, std::string> words = absl::StrSplit(exchange.words(), " proposes ");
  if (const auto command = NumberAfter(words.second, "command "); command && exchange.input().starts_with("propose ")) {
    Content& content = contents[ContentOf(absl::StrCat("command ", *command), words.second)];
    const auto client = NumberAfter(words.second, "client "), value = NumberAfter(words.second, " = ");
    if (client && value) content.write = {static_cast<uint32_t>(*client), *value};
  }
  TakeRecords(node, exchange.output());
}

// Reads the lines "entry INDEX TERM KIND ..." of the adapters' protocol.
void Chronicle::TakeRecords(uint32_t node, absl::string_view lines) {
  for (absl::string_view line : absl::StrSplit(lines, '\n')) {
    if (!absl::ConsumePrefix(&line, "write ")) absl::ConsumePrefix(&line, "put ");
    if (!absl::ConsumePrefix(&line, "entry ")) continue;
    const std::vector<absl::string_view> words = absl::StrSplit(line, ' ');
    uint64_t index = 0, term = 0;
    if (words.size() < 3 || !absl::SimpleAtoi(words[0], &index) || !absl::SimpleAtoi(words[1], &term)) continue;
    std::string name = "an empty entry";
    if (words[2] == "command" && words.size() > 3) name = absl::StrCat("command ", words[3]);
    if (words[2] == "members" && words.size() > 3) name = "the voters " + MembersInWords(words[3]);
    Place(node, index, term, ContentOf(name, name));
  }
}

NodeFacts Chronicle::FactsAt(uint32_t node, int event) const {
  const auto own = changes_of_.find(node);
  if (own == changes_of_.end()) return {};
  const auto next = std::ranges::upper_bound(own->second, event, {}, [this](size_t i) { return changes[i].event; });
  return next == own->second.begin() ? NodeFacts() : changes[*std::prev(next)].after;
}

Holding Chronicle::HoldingAt(uint32_t node, int event, uint64_t index) const {
  const auto logs = columns_.logs.find(node);
  if (logs == columns_.logs.end()) return {};
  const auto known = std::ranges::upper_bound(logs->second.event, event) - logs->second.event.begin();
  if (known == 0) return {};
  const std::vector<uint64_t>& log = logs->second.log[known - 1];
  if (index <= log[0]) return {};
  size_t run = 2;
  while (run < log.size() && log[run + 1] < index) run += 2;
  if (run == log.size()) return {.kind = Holding::Kind::kNothing};
  if (log[run] == 0) return {};
  Holding holding{.kind = Holding::Kind::kEntry, .term = log[run]};
  if (const auto placed = placements.find({node, index}); placed != placements.end()) {
    for (const Placement& placement : placed->second) {
      if (placement.event <= event && placement.term == holding.term) holding.content = placement.content;
    }
  }
  return holding;
}

}  // namespace lockstep::traces::view
