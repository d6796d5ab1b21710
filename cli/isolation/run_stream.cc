#include "cli/isolation/run_stream.h"

#include <cstring>
#include <type_traits>
#include <vector>

#include "base/byte_reader.h"
#include "base/varint.h"
#include "core/start.h"
#include "core/step.h"
#include "traces/convert.h"

namespace lockstep::cli {
namespace {

// A message consists of a tag, its length as a varint, and its bytes. The message for a random draw has only a tag
// and, as a varint, the upper bound of the random number.
enum Tag : char {
  kDraw,
  kStart,
  kCrash,
  kStep,
  kMessage,
  kFault,
  kCut,
  kClient,
  kHealed,
  kResult,
  kLabel,
  kActivity,
  kLog
};
constexpr uint64_t kMessageBytesMax = 256 << 20;

template <typename T>
concept PlainValue = std::is_trivially_copyable_v<T> && !std::is_same_v<T, std::string_view>;

template <PlainValue T>
void Put(std::string& to, const T& value) {
  to.append(reinterpret_cast<const char*>(&value), sizeof(value));
}

void Put(std::string& to, std::string_view bytes) {
  AppendVarint(to, bytes.size());
  to += bytes;
}

void Put(std::string& to, const std::vector<uint64_t>& numbers) {
  Put(to, numbers.size());
  for (const uint64_t number : numbers) Put(to, number);
}

template <typename Proto, typename T>
std::string Serialized(const T& value) {
  Proto proto;
  traces::ToProto(value, &proto);
  return proto.SerializeAsString();
}

void Put(std::string& to, const ConfigurationEntry& entry) {
  Put(to, Serialized<traces::proto::ConfigurationEntry>(entry));
}

void Put(std::string& to, const Log& log) {
  Put(to, log.base());
  Put(to, log.configurations().front());
  Put(to, log.last_index());
  for (Index index = log.first_index(); index <= log.last_index(); ++index) {
    Put(to, log.At(index));
    if (log.At(index).kind == EntryKind::kConfiguration) Put(to, log.ConfigurationAt(index));
  }
}

}  // namespace

// ---- Writing -------------------------------------------------------------------------------------------

template <typename... Fields>
void RunWriter::Write(char tag, const Fields&... fields) {
  body_.clear();
  (Put(body_, fields), ...);
  head_.assign(1, tag);
  AppendVarint(head_, body_.size());
  send_(head_);
  send_(body_);
}

void RunWriter::OnDraw(uint64_t bound) {
  head_.clear();
  head_.push_back(kDraw);
  AppendVarint(head_, bound);
  send_(head_);
}

void RunWriter::OnLabel(const sim::DrawLabel& label) {
  if (std::exchange(label_, label) != label) Write(kLabel, label);
}

void RunWriter::OnStart(const sim::StartEvent& event) {
  const DurableState& durable = event.durable;
  Write(kStart, event.group, event.server, event.time_micros, event.node, event.state.options, event.state.start,
        durable.term, durable.voted_for, durable.snapshot.last_included, durable.snapshot.configuration,
        durable.snapshot.bytes, durable.log);
}

void RunWriter::OnStep(const sim::StepEvent& event) {
  Write(kStep, event.group, event.step, event.time_micros, event.node, event.effects_done,
        Serialized<traces::proto::Input>(event.input));
}

void RunWriter::OnMessage(const sim::MessageEvent& event) {
  Write(kMessage, event.group, event.time_micros, event.fate, event.id,
        Serialized<traces::proto::Message>(event.message));
}

void RunWriter::OnCrash(const sim::CrashEvent& event) { Write(kCrash, event); }

void RunWriter::OnFault(const sim::FaultEvent& event) { Write(kFault, event); }

void RunWriter::OnCut(const sim::CutEvent& event) { Write(kCut, event); }

void RunWriter::OnClient(const sim::ClientEvent& event) { Write(kClient, event, event.words); }

void RunWriter::OnActivity(const sim::ActivityEvent& event) { Write(kActivity, event, event.lane, event.text); }
void RunWriter::OnLog(int64_t time_micros, NodeId node, std::string_view text) { Write(kLog, time_micros, node, text); }
void RunWriter::OnHealed(int64_t time_micros) { Write(kHealed, time_micros); }

void RunWriter::OnResult(const sim::RunResult& result) {
  const sim::Violation violation = result.violation.value_or(sim::Violation());
  const sim::Counters& counters = result.counters;
  Write(kResult, result.violation.has_value(), violation.property, violation.step, violation.time_micros,
        violation.node, violation.evidence, result.history, result.steps, result.events, result.simulated_micros,
        result.digest, counters.actions, counters.effects, counters.transitions, counters.faults, counters.goals,
        counters.service, counters.operations_invoked, counters.operations_ok, counters.operations_failed,
        counters.operations_unknown, counters.activities, counters.excuses, counters.promises, violation.output);
}

// ---- Reading -------------------------------------------------------------------------------------------

// Fields parses values from the front of a message. Each function returns false if its value is missing.
class RunReader::Fields {
 public:
  explicit Fields(std::string_view bytes) : in_(bytes) {}

  template <typename... Values>
  bool Get(Values&... values) {
    return (GetOne(values) && ...);
  }

 private:
  template <PlainValue T>
  bool GetOne(T& value) {
    std::memcpy(&value, in_.Array<sizeof(T)>().data(), sizeof(T));
    return in_.ok();
  }
  bool GetOne(std::string_view& bytes) {
    bytes = in_.Sized();
    return in_.ok();
  }
  bool GetOne(std::string& text) {
    std::string_view bytes;
    if (!GetOne(bytes)) return false;
    text = bytes;
    return true;
  }
  bool GetOne(std::vector<uint64_t>& numbers) {
    size_t count = 0;
    if (!GetOne(count) || count > in_.rest().size() / sizeof(uint64_t)) return false;
    numbers.resize(count);
    for (uint64_t& number : numbers) GetOne(number);
    return true;
  }
  template <typename Proto, typename T>
  bool Parse(T& value) {
    std::string_view bytes;
    Proto proto;
    if (!GetOne(bytes) || !proto.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return false;
    absl::StatusOr<T> parsed = traces::FromProto(proto);
    if (!parsed.ok()) return false;
    value = *std::move(parsed);
    return true;
  }
  bool GetOne(ConfigurationEntry& entry) { return Parse<traces::proto::ConfigurationEntry>(entry); }
  bool GetOne(Input& input) { return Parse<traces::proto::Input>(input); }
  bool GetOne(Message& message) { return Parse<traces::proto::Message>(message); }
  bool GetOne(Log& log) {
    LogPosition base;
    ConfigurationEntry configuration;
    Index last = 0;
    if (!Get(base, configuration, last)) return false;
    log = Log(base, configuration);
    while (log.last_index() < last) {
      EntryMeta entry;
      if (!GetOne(entry)) return false;
      if (entry.kind != EntryKind::kConfiguration) {
        log.Append(entry);
        continue;
      }
      if (!GetOne(configuration)) return false;
      log.Append(entry, configuration.configuration);
    }
    return true;
  }

  ByteReader in_;
};

void RunReader::Take(std::string_view bytes) {
  if (is_malformed_) return;
  pending_ += bytes;
  std::string_view rest = pending_;
  while (!rest.empty() && !is_malformed_) {
    std::string_view body = rest.substr(1);
    uint64_t number = 0;
    if (!TakeVarint(body, number)) {
      is_malformed_ = body.size() >= VarintBytes(UINT64_MAX);
      break;
    }
    if (rest.front() == kDraw) {
      const sim::Choices::Scope scope(choices_, label_);
      choices_.Below(number);
      rest = body;
      continue;
    }
    is_malformed_ = number > kMessageBytesMax;
    if (number > body.size()) break;
    Fields fields(body.substr(0, number));
    is_malformed_ = !Read(rest.front(), fields);
    rest = body.substr(number);
  }
  pending_.erase(0, pending_.size() - rest.size());
}

bool RunReader::Read(char tag, Fields& fields) {
  if (tag == kResult) return ReadResult(fields);
  if (tag == kLabel) return fields.Get(label_);
  if (observer_ == nullptr) return false;
  const auto deliver = [&]<typename Event>(void (sim::Observer::*method)(const Event&)) {
    Event event;
    if (!fields.Get(event)) return false;
    if constexpr (std::is_same_v<Event, sim::ClientEvent>) {
      if (!fields.Get(event.words)) return false;
    } else if constexpr (std::is_same_v<Event, sim::ActivityEvent>) {
      if (!fields.Get(event.lane, event.text)) return false;
    }
    (observer_->*method)(event);
    return true;
  };
  switch (tag) {
    case kStart:
      return ReadStart(fields);
    case kStep:
      return ReadStep(fields);
    case kCrash:
      return deliver(&sim::Observer::OnCrash);
    case kFault:
      return deliver(&sim::Observer::OnFault);
    case kCut:
      return deliver(&sim::Observer::OnCut);
    case kClient:
      return deliver(&sim::Observer::OnClient);
    case kActivity:
      return deliver(&sim::Observer::OnActivity);
    case kLog: {
      int64_t time_micros = 0;
      NodeId node;
      std::string_view text;
      if (!fields.Get(time_micros, node, text)) return false;
      observer_->OnLog(time_micros, node, text);
      return true;
    }
    case kMessage: {
      Message message;
      sim::MessageEvent event{.message = message};
      if (!fields.Get(event.group, event.time_micros, event.fate, event.id, message)) return false;
      observer_->OnMessage(event);
      return true;
    }
    case kHealed: {
      int64_t time_micros = 0;
      if (!fields.Get(time_micros)) return false;
      observer_->OnHealed(time_micros);
      return true;
    }
    default:
      return false;
  }
}

bool RunReader::ReadStart(Fields& fields) {
  uint64_t group = 0;
  uint32_t server = 0;
  int64_t time_micros = 0;
  NodeId node;
  Options options;
  uint64_t start = 0;
  DurableState durable;
  if (!fields.Get(group, server, time_micros, node, options, start, durable.term, durable.voted_for,
                  durable.snapshot.last_included, durable.snapshot.configuration, durable.snapshot.bytes,
                  durable.log)) {
    return false;
  }
  effects_.clear();
  absl::StatusOr<State> state = Start(node, options, start, durable, effects_);
  if (!state.ok()) return false;
  observer_->OnStart({time_micros, node, durable, states_[{group, node}] = *std::move(state), effects_, group, server});
  return true;
}

bool RunReader::ReadStep(Fields& fields) {
  uint64_t group = 0;
  uint64_t step = 0;
  int64_t time_micros = 0;
  NodeId node;
  size_t effects_done = 0;
  Input input;
  if (!fields.Get(group, step, time_micros, node, effects_done, input) || !states_.contains({group, node}))
    return false;
  State& state = states_[{group, node}];
  effects_.clear();
  Step(state, input, effects_);
  observer_->OnStep({step, time_micros, node, input, effects_, effects_done, state, group});
  return true;
}

bool RunReader::ReadResult(Fields& fields) {
  bool has_violation = false;
  sim::Violation violation;
  sim::RunResult result;
  sim::Counters& counters = result.counters;
  if (!fields.Get(has_violation, violation.property, violation.step, violation.time_micros, violation.node,
                  violation.evidence, result.history, result.steps, result.events, result.simulated_micros,
                  result.digest, counters.actions, counters.effects, counters.transitions, counters.faults,
                  counters.goals, counters.service, counters.operations_invoked, counters.operations_ok,
                  counters.operations_failed, counters.operations_unknown, counters.activities, counters.excuses,
                  counters.promises, violation.output)) {
    return false;
  }
  if (has_violation) result.violation = std::move(violation);
  result_ = std::move(result);
  return true;
}

}  // namespace lockstep::cli
