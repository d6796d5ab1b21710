#include "traces/view/columns.h"

#include <algorithm>
#include <functional>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "google/protobuf/descriptor.h"
#include "traces/view/story.h"

namespace lockstep::traces::view {
namespace {

constexpr int kDown = 4;
constexpr int kPaused = 5;
// How far the chain of causes is followed.
constexpr size_t kCausesMax = 24;

constexpr const char* kNames[kEventKindCount] = {"election timeout",
                                                 "heartbeat timeout",
                                                 "quorum check timeout",
                                                 "receive",
                                                 "write done",
                                                 "write failed",
                                                 "propose",
                                                 "propose configuration",
                                                 "read",
                                                 "transfer leadership",
                                                 "cancel",
                                                 "applied",
                                                 "snapshot taken",
                                                 "snapshot chunk stored",
                                                 "snapshot installed",
                                                 "entries loaded",
                                                 "peer unreachable",
                                                 "start",
                                                 "crash",
                                                 "send",
                                                 "lost",
                                                 "duplicated",
                                                 "fault",
                                                 "cut",
                                                 "call",
                                                 "answer",
                                                 "healed",
                                                 "violation",
                                                 "log",
                                                 "timeout"};

std::string OperationText(const proto::Operation& operation) {
  if (!operation.words().empty()) return operation.words();
  const std::string key = absl::StrCat(operation.key());
  switch (operation.kind()) {
    case proto::OPERATION_KIND_READ:
      return operation.answer() == proto::ANSWER_OK ? absl::StrCat("read ", key, " = ", operation.result())
                                                    : absl::StrCat("read ", key);
    case proto::OPERATION_KIND_WRITE:
      return absl::StrCat("write ", key, " = ", operation.argument());
    default:
      return absl::StrCat("cas ", key, " ", operation.expected(), " → ", operation.argument());
  }
}

// Returns the kind of the core's input that corresponds to an adapter's.
EventKind KindOfExchange(const proto::Exchange& exchange) {
  static constexpr std::pair<const char*, EventKind> kKinds[] = {{"receive ", EventKind::kReceive},
                                                                 {"synced ", EventKind::kWriteDone},
                                                                 {"failed ", EventKind::kWriteFailed},
                                                                 {"propose ", EventKind::kPropose},
                                                                 {"read ", EventKind::kRead},
                                                                 {"change ", EventKind::kProposeConfiguration},
                                                                 {"transfer ", EventKind::kTransferLeadership},
                                                                 {"snapshot ", EventKind::kSnapshotTaken},
                                                                 {"unreachable ", EventKind::kPeerUnreachable}};
  for (const auto& [word, kind] : kKinds) {
    if (exchange.input().starts_with(word)) return kind;
  }
  return EventKind::kTimeout;
}

// Whole nodes do not number their messages, so the content identifies those.
uint64_t KeyOf(uint64_t id, const proto::Message& message) {
  return id != 0 ? id : std::hash<std::string>()(message.SerializeAsString());
}

}  // namespace

const char* NameOf(EventKind kind) { return kNames[static_cast<int>(kind)]; }

void Columns::Take(const proto::Record& record) {
  switch (record.content_case()) {
    case proto::Record::kStart: {
      const proto::Start& start = record.start();
      const uint32_t node = start.server() != 0 ? start.server() : start.node().number();
      const int event = AddEvent(record, EventKind::kStart, node);
      TakeState(event, node, start.state());
      TakeWrites(event, node, start.effects(), start.effects_size());
      if (start.has_exchange()) TakeExchange(event, node, start.exchange(), start.state());
      TakeLog(event, node, start.effects(), start.state());
      return;
    }
    case proto::Record::kStep:
      return TakeStep(record);
    case proto::Record::kCrash: {
      const uint32_t node = narrator_.ServerOf(record.group(), record.crash().node());
      const int event = AddEvent(record, EventKind::kCrash, node);
      Suspend(event, node, kDown);
      std::erase_if(open_writes_, [node](const auto& write) { return write.first.first == node; });
      return;
    }
    case proto::Record::kNetwork:
      return TakeNetwork(record);
    case proto::Record::kFault:
      return TakeFault(record);
    case proto::Record::kCut:
      return TakeCut(record);
    case proto::Record::kOperation:
      return TakeOperation(record);
    case proto::Record::kHealed:
      AddEvent(record, EventKind::kHealed, 0);
      return;
    case proto::Record::kLog:
      // Only the story needs the notes on commands.
      if (ReadRequestNote(record.log().text()).has_value() || ReadEntryNote(record.log().text()).has_value()) return;
      AddEvent(record, EventKind::kLog, record.log().node().number());
      return;
    case proto::Record::kEnd:
      return TakeEnd(record);
    default:
      return;  // What it takes to run it again.
  }
}

int Columns::AddEvent(const proto::Record& record, EventKind kind, uint32_t node) {
  const int64_t time = TimeMicros(record);
  events.time.push_back(time - (micros.empty() ? 0 : micros.back()));
  micros.push_back(time);
  events.kind.push_back(static_cast<int>(kind));
  events.node.push_back(node);
  events.step.push_back(record.has_step() ? record.step().step() : 0);
  events.term.push_back(0);
  events.low.push_back(1);
  events.high.push_back(0);
  events.text.push_back(narrator_.Story(record));
  if (node != 0) nodes.insert(node);
  return static_cast<int>(events.kind.size()) - 1;
}

void Columns::TakeStep(const proto::Record& record) {
  const proto::Step& step = record.step();
  steps = step.step();
  const uint32_t node = narrator_.ServerOf(record.group(), step.node());
  // A window of a recording may begin after a node's start. The earlier state is then unknown, so no change is shown.
  if (!states.contains(node)) narrator_.Story(record);
  const auto kind = step.has_exchange() ? KindOfExchange(step.exchange())
                                        : static_cast<EventKind>(std::max(0, step.input().event_case() - 3));
  const int event = AddEvent(record, kind, node);
  SetConcern(step.state().term(), 1, 0);
  const proto::Input& input = step.input();
  if (step.has_exchange()) TakeExchange(event, node, step.exchange(), step.state());
  if (kind == EventKind::kReceive) {
    if (input.has_receive()) Concern(input.receive().message());
    const uint64_t key = KeyOf(step.message_id(), input.receive().message());
    if (const int message = FindOpen(key); message >= 0) {
      messages.end[static_cast<size_t>(message)] = event;
      messages.fate[static_cast<size_t>(message)] = 1;
      std::erase(open_messages_[key], message);
      taken_[event] = message;
    }
  }
  if (input.has_applied()) SetConcern(step.state().term(), input.applied().index(), input.applied().index());
  if (input.has_propose())
    SetConcern(step.state().term(), step.state().last_log().index(), step.state().last_log().index());
  if (input.has_write_done()) EndWrite(event, node, input.write_done().write_id(), 1);
  if (input.has_write_failed()) EndWrite(event, node, input.write_failed().write_id(), 2);
  TakeState(event, node, step.state());
  TakeLog(event, node, step.effects(), step.state());
  TakeWrites(event, node, step.effects(), static_cast<int>(step.effects_done()));
}

void Columns::TakeState(int event, uint32_t node, const proto::NodeState& state) {
  StateColumns& s = states[node];
  const int role = static_cast<int>(state.role());
  const uint64_t last = state.last_log().index();
  const bool same = !s.event.empty() && s.role.back() == role && s.term.back() == state.term() &&
                    s.commit.back() == state.commit_index() && s.last.back() == last;
  if (same) return;
  s.event.push_back(event);
  s.role.push_back(role);
  s.term.push_back(state.term());
  s.commit.push_back(state.commit_index());
  s.last.push_back(last);
}

void Columns::Suspend(int event, uint32_t node, int role) {
  StateColumns& s = states[node];
  s.event.push_back(event);
  s.role.push_back(role);
  for (std::vector<uint64_t>* column : {&s.term, &s.commit, &s.last})
    column->push_back(column->empty() ? 0 : column->back());
}

void Columns::AddLog(int event, uint32_t node, std::vector<uint64_t> log) {
  LogColumns& l = logs[node];
  if (!l.log.empty() && l.log.back() == log) return;
  l.event.push_back(event);
  l.log.push_back(std::move(log));
}

void Columns::TakeLog(int event, uint32_t node, const google::protobuf::RepeatedPtrField<proto::Effect>& effects,
                      const proto::NodeState& state) {
  if (has_adapter) return;
  KnownLog& known = known_logs_[node];
  known.Take(effects, state);
  std::vector<uint64_t> log = {state.base().index(), state.durable_index()};
  known.AppendRuns(log);
  AddLog(event, node, std::move(log));
}

void Columns::TakeExchange(int event, uint32_t node, const proto::Exchange& exchange, const proto::NodeState& state) {
  std::vector<uint64_t> log = {state.base().index(), state.durable_index()};
  for (const proto::LogPosition& last : exchange.terms()) log.insert(log.end(), {last.term(), last.index()});
  has_adapter = true;
  AddLog(event, node, std::move(log));
  uint64_t id = 0;
  const std::vector<absl::string_view> input = absl::StrSplit(exchange.input(), absl::ByAnyChar(" \n"));
  if (input.size() > 2 && input[0] == "synced" && absl::SimpleAtoi(input[2], &id)) EndWrite(event, node, id, 1);
  while (input[0] == "failed") {
    const auto open = open_writes_.lower_bound({node, 0});
    if (open == open_writes_.end() || open->first.first != node) break;
    EndWrite(event, node, open->first.second, 2);
  }
  for (absl::string_view line : absl::StrSplit(exchange.output(), '\n')) {
    if (absl::ConsumePrefix(&line, "sync ") && absl::SimpleAtoi(line, &id)) BeginWrite(event, node, id);
  }
}

void Columns::BeginWrite(int event, uint32_t node, uint64_t write_id) {
  WriteColumns& w = writes[node];
  open_writes_[{node, write_id}] = w.begin.size();
  w.begin.push_back(event);
  w.end.push_back(-1);
  w.state.push_back(0);
}

void Columns::TakeWrites(int event, uint32_t node, const google::protobuf::RepeatedPtrField<proto::Effect>& effects,
                         int done) {
  for (int i = 0; i < std::min(done, effects.size()); ++i) {
    const proto::Effect& effect = effects[i];
    const uint64_t id = effect.has_save_vote()      ? effect.save_vote().write_id()
                        : effect.has_append_log()   ? effect.append_log().write_id()
                        : effect.has_truncate_log() ? effect.truncate_log().write_id()
                                                    : 0;
    if (id != 0) BeginWrite(event, node, id);
  }
}

void Columns::EndWrite(int event, uint32_t node, uint64_t write_id, int state) {
  const auto open = open_writes_.find({node, write_id});
  if (open == open_writes_.end()) return;
  writes[node].end[open->second] = event;
  writes[node].state[open->second] = state;
  written_[event] = writes[node].begin[open->second];
  open_writes_.erase(open);
}

int Columns::KindOf(const proto::Network& network) {
  const proto::Message& message = network.message();
  const google::protobuf::OneofDescriptor* body = proto::Message::descriptor()->FindOneofByName("body");
  const google::protobuf::FieldDescriptor* field = message.GetReflection()->GetOneofFieldDescriptor(message, body);
  std::string name(field == nullptr ? "unknown" : field->message_type()->name());
  if (!network.label().empty()) name = network.label().substr(0, network.label().find(' '));
  const auto at = std::find(message_names.begin(), message_names.end(), name);
  if (at != message_names.end()) return static_cast<int>(at - message_names.begin());
  message_names.push_back(name);
  return static_cast<int>(message_names.size()) - 1;
}

int Columns::FindOpen(uint64_t id) const {
  const auto open = open_messages_.find(id);
  return open == open_messages_.end() || open->second.empty() ? -1 : open->second.back();
}

void Columns::TakeNetwork(const proto::Record& record) {
  const proto::Network& network = record.network();
  const proto::Message& message = network.message();
  const bool lost = network.fate() == proto::FATE_LOST;
  const EventKind kind = lost                                       ? EventKind::kLost
                         : network.fate() == proto::FATE_DUPLICATED ? EventKind::kDuplicated
                                                                    : EventKind::kSend;
  const uint32_t source = narrator_.ServerOf(record.group(), message.source());
  const uint32_t dest = narrator_.ServerOf(record.group(), message.dest());
  const int event = AddEvent(record, kind, source);
  Concern(message);
  nodes.insert(dest);
  const uint64_t key = KeyOf(network.id(), message);
  if (lost) {
    if (const int open = FindOpen(key); open >= 0) {
      messages.end[static_cast<size_t>(open)] = event;
      messages.fate[static_cast<size_t>(open)] = 2;
      std::erase(open_messages_[key], open);
    }
    return;
  }
  open_messages_[key].push_back(static_cast<int>(messages.from.size()));
  messages.begin.push_back(event);
  messages.end.push_back(-1);
  messages.from.push_back(source);
  messages.to.push_back(dest);
  messages.kind.push_back(KindOf(network));
  messages.fate.push_back(0);
}

void Columns::Concern(const proto::Message& message) {
  uint64_t low = 1, high = 0;
  if (message.has_append_entries()) {
    const proto::AppendEntries& append = message.append_entries();
    low = append.previous().index() + (append.entries_size() == 0 ? 0 : 1);
    high = append.previous().index() + static_cast<uint64_t>(append.entries_size());
  } else if (message.has_append_entries_reply()) {
    const proto::AppendEntriesReply& reply = message.append_entries_reply();
    low = high = reply.accepted() ? reply.match_index() : reply.rejected_index();
  } else if (message.has_install_snapshot()) {
    low = high = message.install_snapshot().last_included().index();
  } else if (message.has_heartbeat()) {
    low = high = message.heartbeat().commit_index();
  } else if (message.has_request_vote()) {
    low = high = message.request_vote().last_log().index();
  } else if (message.has_read_reply()) {
    low = high = message.read_reply().read_index();
  }
  SetConcern(message.term(), low, high);
}

void Columns::SetConcern(uint64_t term, uint64_t low, uint64_t high) {
  events.term.back() = term;
  events.low.back() = low;
  events.high.back() = high;
}

void Columns::TakeFault(const proto::Record& record) {
  const proto::Fault& fault = record.fault();
  const int event = AddEvent(record, EventKind::kFault, fault.node().number());
  const std::string name = fault.name();
  const bool pauses =
      (name == "pause" || name == "pause-within" || name == "suspend") && fault.phase() != proto::PHASE_END;
  if (pauses && fault.node().number() != 0) Suspend(event, fault.node().number(), kPaused);
  const auto open = open_spans_.find(name);
  if (open != open_spans_.end() && fault.phase() != proto::PHASE_ONCE) {
    spans.end[open->second] = event;
    open_spans_.erase(open);
  }
  if (fault.phase() != proto::PHASE_BEGIN) return;
  open_spans_[name] = spans.begin.size();
  spans.name.push_back(name);
  spans.begin.push_back(event);
  spans.end.push_back(-1);
}

void Columns::TakeCut(const proto::Record& record) {
  cuts.event.push_back(AddEvent(record, EventKind::kCut, 0));
  auto& links = cuts.links.emplace_back();
  for (const proto::Link& link : record.cut().links()) links.emplace_back(link.from(), link.to());
}

void Columns::TakeOperation(const proto::Record& record) {
  const proto::Operation& operation = record.operation();
  const bool call = operation.answer() == proto::ANSWER_PENDING;
  const int event = AddEvent(record, call ? EventKind::kCall : EventKind::kAnswer, operation.node().number());
  const std::pair<uint32_t, uint64_t> name{operation.client(), operation.sequence()};
  if (call) {
    open_operations_[name] = operations.begin.size();
    operations.begin.push_back(event);
    operations.end.push_back(-1);
    operations.kind.push_back(static_cast<int>(operation.kind()));
    operations.answer.push_back(0);
    operations.text.push_back(OperationText(operation));
    return;
  }
  const auto open = open_operations_.find(name);
  if (open == open_operations_.end()) return;
  operations.end[open->second] = event;
  operations.answer[open->second] = static_cast<int>(operation.answer());
  operations.text[open->second] = OperationText(operation);
}

void Columns::TakeEnd(const proto::Record& record) {
  ended = true;
  steps = std::max(steps, record.end().steps());
  if (!record.end().has_violation()) return;
  violation = record.end().violation();
  // The checks of a group name a node by its id, and the others by its server.
  const uint64_t group =
      violation->evidence().starts_with("group ") ? NumberAfter(violation->evidence(), "group ").value_or(0) : 0;
  AddEvent(record, EventKind::kViolation, LaneOf(group, violation->node()));
}

// ---- What a violation rests on -------------------------------------------------------------------------

int Columns::ViolationEvent() const {
  const int last = static_cast<int>(events.kind.size()) - 1;
  const int64_t time = violation->time_micros();
  // A violation has the number of the last step, even if a start or the passing of time has revealed it.
  for (int event = last; event >= 0 && events.node[last] != 0; --event) {
    const bool is_then = time == 0 || micros[event] >= time;
    const bool starts = events.kind[event] == static_cast<int>(EventKind::kStart);
    if (starts && events.node[event] == events.node[last] && micros[event] == time) return event;
    if (events.step[event] == violation->step() && violation->step() != 0 && is_then) return event;
  }
  int event = last;
  while (event > 0 && time != 0 && micros[event] > time) --event;
  return event;
}

int Columns::LastTurn(uint32_t node, int before) const {
  const auto found = states.find(node);
  if (found == states.end()) return -1;
  const StateColumns& s = found->second;
  for (size_t i = s.event.size(); i-- > 1;) {
    if (s.event[i] < before && (s.role[i] != s.role[i - 1] || s.term[i] != s.term[i - 1])) return s.event[i];
  }
  return -1;
}

std::vector<int> Columns::RestsOn() const {
  if (!violation.has_value()) return {};
  std::set<int> rests;
  std::vector<int> next = {ViolationEvent()};
  while (!next.empty() && rests.size() < kCausesMax) {
    const int event = next.front();
    next.erase(next.begin());
    if (event < 0 || !rests.insert(event).second) continue;
    // A message, and the step that sent it: the last one of its sender before.
    if (const auto taken = taken_.find(event); taken != taken_.end()) {
      const int sent = messages.begin[static_cast<size_t>(taken->second)];
      int step = sent;
      const uint32_t sender = messages.from[static_cast<size_t>(taken->second)];
      while (step >= 0 &&
             (events.node[static_cast<size_t>(step)] != sender || events.step[static_cast<size_t>(step)] == 0)) {
        --step;
      }
      next.push_back(step);
    }
    if (const auto written = written_.find(event); written != written_.end()) next.push_back(written->second);
    next.push_back(LastTurn(events.node[static_cast<size_t>(event)], event));
  }
  return {rests.begin(), rests.end()};
}

}  // namespace lockstep::traces::view
