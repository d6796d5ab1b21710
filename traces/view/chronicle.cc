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

std::string CommandOfSize(uint32_t bytes) {
  return absl::StrCat("a command of ", bytes, bytes == 1 ? " byte" : " bytes");
}

}  // namespace

std::string Chronicle::KeyInWords(uint32_t key) const {
  return absl::StrCat("key ", key, key < key_names.size() ? " (" + Clipped(key_names[key]) + ")" : "");
}

std::string Chronicle::RequestInWords(const proto::Operation& operation) const {
  if (!operation.words().empty()) return Clipped(operation.words());
  const std::string key = KeyInWords(operation.key());
  if (operation.kind() == proto::OPERATION_KIND_READ) return "read " + key;
  if (operation.kind() == proto::OPERATION_KIND_WRITE) return absl::StrCat("write ", key, " = ", operation.argument());
  return absl::StrCat("change ", key, " from ", operation.expected(), " to ", operation.argument());
}

bool Holding::Lacks(const Holding& entry) const {
  if (kind != Kind::kEntry) return kind == Kind::kNothing;
  return term != entry.term || (content != 0 && entry.content != 0 && content != entry.content);
}

void Chronicle::Take(const proto::Record& record) {
  if (record.has_header()) is_scenario = record.header().program_version().empty() && record.header().build() == 0;
  if (auto note = ReadRequestNote(record.log().text()))
    notes_[record.log().node().number()][note->first] = std::move(note->second);
  if (const auto note = ReadEntryNote(record.log().text()); note.has_value() && note->group == group)
    NameEntry(note->index, note->term, Clipped(note->command));
  const int newest = static_cast<int>(columns_.events.kind.size()) - 1;
  if (std::exchange(event_, newest) == newest) return;
  if (record.group() != 0) group = record.group();
  const uint32_t node = columns_.events.node.back();
  if (record.has_start()) {
    TakeState(node, record.start().node(), record.start().state(), /*starts=*/true);
    notes_.erase(node);  // A new process may use the numbers of its predecessor's requests.
    TakeEffects(node, record.start().effects(), 0);
    TakeRecords(node, record.start().exchange().input());
    TakeRecords(node, record.start().exchange().output());
  } else if (record.has_step()) {
    const NodeFacts before = FactsAt(node, event_);
    TakeState(node, record.step().node(), record.step().state(), /*starts=*/false);
    if (record.step().has_exchange()) return TakeExchange(node, record.step().exchange());
    TakeOwnEntries(node, record.step(), before);
    const proto::Message& received = record.step().input().receive().message();
    TakeEffects(node, record.step().effects(),
                received.has_append_entries() ? columns_.LaneOf(group, received.source()) : 0);
  } else if (record.has_crash()) {
    NodeFacts facts = FactsAt(node, event_);
    facts.is_up = false;
    AddChange(node, facts);
  } else if (record.has_fault()) {
    faults[event_] = record.fault();
  } else if (record.has_operation()) {
    const proto::Operation& operation = operations[event_] = record.operation();
    if (operation.answer() == proto::ANSWER_PENDING) calls_[{operation.client(), operation.sequence()}] = event_;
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

void Chronicle::Place(uint32_t node, uint64_t index, uint64_t term, size_t content) {
  placements[{node, index}].push_back({event_, term, content});
}

// A leader's write of its entries may come after the step that appends them.
void Chronicle::TakeOwnEntries(uint32_t node, const proto::Step& step, const NodeFacts& before) {
  const NodeFacts after = FactsAt(node, event_);
  if (!after.leads() || !before.is_up || after.last <= before.last) return;
  if (after.members_index == after.last) {
    const size_t content = ContentOf(absl::StrCat(after.last, ":", after.term, " a change of members"), "");
    // Two leaders of one term may have made different changes at this index.
    std::string& name = contents[content].name;
    const std::string voters = "the voters " + memberships[after.members];
    name = name.empty() || name == voters ? voters : "a change of members";
    Place(node, after.last, after.term, content);
  }
  std::set<uint64_t> rejected;
  for (const proto::Effect& effect : step.effects()) {
    if (effect.outcome().kind() == proto::OUTCOME_KIND_REJECTED) rejected.insert(effect.outcome().request_id());
  }
  const auto& proposals = step.input().propose().proposals();
  if (proposals.size() - rejected.size() != after.last - before.last) return;
  uint64_t index = before.last;
  for (int i = 0; i < proposals.size(); ++i) {
    if (rejected.contains(proposals[i].request_id())) continue;
    Content content = Proposed(node, step, i);
    const size_t known = contents.size();
    const size_t position = ContentOf(absl::StrCat(++index, ":", after.term, " ", content.name), content.name);
    // Two leaders of one term may have proposed unnamed commands of one size, under different circumstances.
    if (position < known) content.circumstances.clear();
    contents[position] = std::move(content);
    proposed_[{index, after.term, proposals[i].bytes()}].insert(position);
    Place(node, index, after.term, position);
  }
}

// If two leaders of one term have proposed an entry at this index, the note does not tell which content is meant.
void Chronicle::NameEntry(uint64_t index, uint64_t term, const std::string& name) {
  const auto first = proposed_.lower_bound({index, term, 0}), end = proposed_.upper_bound({index, term, UINT32_MAX});
  if (first == end || std::next(first) != end || first->second.size() != 1) return;
  const size_t position = *first->second.begin();
  const bool differs = !named_.insert(position).second && contents[position].name != name;
  contents[position] = {.name = differs ? "one of two different commands" : name};
}

Content Chronicle::Proposed(uint32_t node, const proto::Step& step, int i) const {
  const auto& proposals = step.input().propose().proposals();
  auto call = operations.end();
  if (const auto own = notes_.find(node); own != notes_.end() && own->second.contains(proposals[i].request_id())) {
    const std::string& words = own->second.at(proposals[i].request_id());
    if (!words.starts_with("operation ")) return {.name = Clipped(words)};
    const auto known =
        calls_.find({NumberAfter(words, "client ").value_or(0), NumberAfter(words, "operation ").value_or(0)});
    if (known != calls_.end()) call = operations.find(known->second);
  } else if (is_scenario) {
    // A scenario file has no notes, but the calls of a batch directly precede its step.
    const auto before = operations.find(event_ - proposals.size() + i);
    if (before != operations.end() && before->second.answer() == proto::ANSWER_PENDING &&
        columns_.micros[before->first] == columns_.micros[event_])
      call = before;
  }
  if (call != operations.end()) {
    const proto::Operation& operation = call->second;
    return {.name = absl::StrCat("the command of client ", operation.client(),
                                 operation.words().empty() ? " to " : ": ", RequestInWords(operation)),
            .client = operation.client(),
            .sequence = operation.sequence()};
  }
  constexpr size_t kOpenWritesMax = 3;
  Content content{.name = CommandOfSize(proposals[i].bytes())};
  if (open_writes_.size() > kOpenWritesMax) return content;
  for (const auto& [client, event] : open_writes_) {
    absl::StrAppend(&content.circumstances, content.circumstances.empty() ? "proposed while" : ", and", " client ",
                    client, " waited to ", RequestInWords(operations.at(event)));
  }
  return content;
}

void Chronicle::TakeEffects(uint32_t node, const google::protobuf::RepeatedPtrField<proto::Effect>& effects,
                            uint32_t sender) {
  for (const proto::Effect& effect : effects) {
    uint64_t index = effect.append_log().first();
    for (const proto::Entry& entry : effect.append_log().entries()) {
      Place(node, index, entry.term(), ContentOfWrite(node, index, entry, sender));
      ++index;
    }
  }
}

size_t Chronicle::ContentOfWrite(uint32_t node, uint64_t index, const proto::Entry& entry, uint32_t sender) {
  const bool is_command = entry.kind() == proto::ENTRY_KIND_COMMAND;
  const auto fitting = proposed_.find({index, entry.term(), entry.bytes()});
  if (!is_command || fitting == proposed_.end()) {
    const std::string name = is_command                                ? CommandOfSize(entry.bytes())
                             : entry.kind() == proto::ENTRY_KIND_NO_OP ? "an empty entry"
                                                                       : "a change of members";
    return ContentOf(absl::StrCat(index, ":", entry.term(), " ", name), name);
  }
  if (fitting->second.size() == 1) return *fitting->second.begin();
  // The term has had several leaders. The entry is the one that its source has held, if that has held only one.
  const NodeFacts facts = FactsAt(node, event_);
  const auto source = placements.find({facts.leads() ? node : sender, index});
  if (source == placements.end()) return 0;
  std::set<size_t> held;
  for (const Placement& placement : source->second) {
    if (placement.term == entry.term()) held.insert(placement.content);
  }
  return held.size() == 1 ? *held.begin() : 0;
}

void Chronicle::TakeExchange(uint32_t node, const proto::Exchange& exchange) {
  const std::pair<absl::string_view, std::string> words = absl::StrSplit(exchange.words(), " proposes ");
  if (const auto command = NumberAfter(words.second, "command "); command && exchange.input().starts_with("propose ")) {
    Content& content = contents[ContentOf(absl::StrCat("command ", *command), words.second)];
    const auto client = NumberAfter(words.second, "client "), value = NumberAfter(words.second, " = ");
    if (client && value) std::tie(content.client, content.value) = std::pair(static_cast<uint32_t>(*client), *value);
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
