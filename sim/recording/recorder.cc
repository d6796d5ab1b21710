#include "sim/recording/recorder.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "core/state.h"
#include "sim/recording/scenario_record.h"
#include "traces/convert.h"
#include "traces/format.h"

namespace lockstep::sim {
namespace {

namespace proto = traces::proto;
using traces::ToProto;

constexpr uint32_t kTraceMinorVersion = 4;

void ToProto(const State& from, proto::NodeState* to) {
  to->set_role(ToProto(from.role));
  to->set_term(from.current_term);
  ToProto(from.voted_for, to->mutable_voted_for());
  ToProto(from.leader, to->mutable_leader());
  ToProto(from.log.base(), to->mutable_base());
  ToProto(from.last_log(), to->mutable_last_log());
  to->set_commit_index(from.commit_index);
  to->set_applied_index(from.applied_index);
  to->set_durable_index(from.storage.durable_index);
  ToProto(from.snapshot.last_included, to->mutable_snapshot());
  ToProto(from.log.configuration(), to->mutable_configuration());
  to->set_halted(from.halted);
}

template <typename Target>
void PutEffects(const EffectSink& effects, Target* to) {
  for (const Effect& effect : effects) ToProto(effect, to->add_effects());
}

// Sets nothing for "no node": an absent field says so.
template <typename Target>
void PutNode(NodeId node, Target* to) {
  if (node != kNoNode) ToProto(node, to->mutable_node());
}

// Returns the beginning of each of the first `lines`, so that a record stays small whatever an adapter writes.
std::string Abridged(std::string_view lines) {
  constexpr size_t kLineBytesMax = 240;
  constexpr size_t kBytesMax = 16 << 10;
  std::string text;
  while (!lines.empty() && text.size() < kBytesMax) {
    const std::string_view line = lines.substr(0, lines.find('\n'));
    text.append(line.substr(0, kLineBytesMax)).append(line.size() > kLineBytesMax ? "...\n" : "\n");
    lines.remove_prefix(std::min(lines.size(), line.size() + 1));
  }
  return lines.empty() ? text : text + "...\n";
}

template <typename Target>
void PutExchange(const ExchangeEvent& event, Target* to) {
  to->set_time_micros(event.time_micros);
  PutNode(event.state.id, to);
  ToProto(event.state, to->mutable_state());
  proto::Exchange* exchange = to->mutable_exchange();
  exchange->set_words(std::string(event.words));
  exchange->set_input(Abridged(event.input));
  exchange->set_output(Abridged(event.output));
  const Log& log = event.state.log;
  for (Index index = log.first_index(); index <= log.last_index(); ++index) {
    const Term term = log.At(index).term;
    if (log.TermAt(index + 1) != term) ToProto(LogPosition{index, term}, exchange->add_terms());
  }
}

}  // namespace

Recorder::Recorder(Sink sink, const Choices* choices) : sink_(std::move(sink)), choices_(choices) {}

void Recorder::Begin(const Scenario& scenario, const char* program_version, uint64_t build,
                     const proto::Adapter* adapter) {
  record_.Clear();
  proto::Header* header = record_.mutable_header();
  header->set_program_version(program_version);
  header->set_minor_version(kTraceMinorVersion);
  if (adapter != nullptr) *header->mutable_adapter() = *adapter;
  header->set_build(build);
  header->set_seed(scenario.seed);
  sim::ToProto(scenario, header->mutable_scenario());
  Emit();
}

void Recorder::End(const RunResult& result) {
  EmitChoices(1);
  proto::End* end = record_.mutable_end();
  end->set_steps(result.steps);
  end->set_simulated_micros(result.simulated_micros);
  // The run's destructors may have drawn further choices, and the trace holds those too.
  end->set_draws(choices_ != nullptr ? std::max<uint64_t>(result.draws, choices_emitted_) : result.draws);
  end->set_digest_high(result.digest.high);
  end->set_digest_low(result.digest.low);
  end->set_digest_version(kDigestVersion);
  if (result.violation) {
    proto::Violation* violation = end->mutable_violation();
    violation->set_property(result.violation->property);
    violation->set_step(result.violation->step);
    violation->set_time_micros(result.violation->time_micros);
    PutNode(result.violation->node, violation);
    violation->set_evidence(result.violation->evidence);
  }
  Emit();
}

void Recorder::OnStart(const StartEvent& event) {
  record_.set_group(event.group);
  proto::Start* start = record_.mutable_start();
  start->set_time_micros(event.time_micros);
  PutNode(event.node, start);
  start->set_server(event.server);
  start->set_durable_term(event.durable.term);
  ToProto(event.durable.voted_for, start->mutable_durable_vote());
  ToProto(LogPosition{event.durable.log.last_index(), event.durable.log.last_term()}, start->mutable_durable_log());
  PutEffects(event.effects, start);
  ToProto(event.state, start->mutable_state());
  Emit();
}

void Recorder::OnCrash(const CrashEvent& event) {
  record_.set_group(event.group);
  proto::Crash* crash = record_.mutable_crash();
  crash->set_time_micros(event.time_micros);
  PutNode(event.node, crash);
  Emit();
}

void Recorder::OnStep(const StepEvent& event) {
  EmitChoices(traces::kChoicesPerRecord);
  record_.set_group(event.group);
  proto::Step* step = record_.mutable_step();
  step->set_time_micros(event.time_micros);
  PutNode(event.node, step);
  step->set_step(event.step);
  if (std::holds_alternative<input::Receive>(event.input.event)) {
    step->set_message_id(std::exchange(arriving_message_id_, 0));
  }
  ToProto(event.input, step->mutable_input());
  PutEffects(event.effects, step);
  step->set_effects_done(static_cast<uint32_t>(event.effects_done));
  ToProto(event.state, step->mutable_state());
  Emit();
}

void Recorder::OnExchange(const ExchangeEvent& event) {
  EmitChoices(traces::kChoicesPerRecord);
  if (event.step == 0) {
    PutExchange(event, record_.mutable_start());
  } else {
    PutExchange(event, record_.mutable_step());
    record_.mutable_step()->set_step(event.step);
    record_.mutable_step()->set_message_id(std::exchange(arriving_message_id_, 0));
  }
  Emit();
}

void Recorder::OnMessage(const MessageEvent& event) {
  if (event.fate == MessageFate::kDelivered) {
    arriving_message_id_ = event.id;
    return;
  }
  record_.set_group(event.group);
  proto::Network* network = record_.mutable_network();
  network->set_time_micros(event.time_micros);
  network->set_fate(static_cast<proto::Fate>(static_cast<int>(event.fate)));
  network->set_id(event.id);
  ToProto(event.message, network->mutable_message());
  if (!event.label.empty()) {
    network->mutable_message()->clear_body();
    network->set_label(std::string(event.label));
  }
  Emit();
}

void Recorder::OnFault(const FaultEvent& event) {
  proto::Fault* fault = record_.mutable_fault();
  fault->set_time_micros(event.time_micros);
  fault->set_name(ToString(event.fault));
  fault->set_phase(static_cast<proto::Phase>(static_cast<int>(event.phase)));
  PutNode(event.node, fault);
  if (event.peer != kNoNode) ToProto(event.peer, fault->mutable_peer());
  fault->set_value(event.value);
  Emit();
}

void Recorder::OnCut(const CutEvent& event) {
  proto::Cut* cut = record_.mutable_cut();
  cut->set_time_micros(event.time_micros);
  for (uint32_t from = 1; from <= kServersMax; ++from) {
    for (uint32_t to = 1; to <= kServersMax; ++to) {
      if (!event.links.contains(from, to)) continue;
      proto::Link* link = cut->add_links();
      link->set_from(from);
      link->set_to(to);
    }
  }
  Emit();
}

void Recorder::OnClient(const ClientEvent& event) {
  proto::Operation* operation = record_.mutable_operation();
  operation->set_time_micros(event.time_micros);
  operation->set_client(event.client);
  operation->set_sequence(event.sequence);
  operation->set_kind(static_cast<proto::OperationKind>(static_cast<int>(event.kind)));
  operation->set_key(event.key);
  operation->set_argument(event.argument);
  operation->set_expected(event.expected);
  operation->set_answer(static_cast<proto::Answer>(static_cast<int>(event.answer)));
  operation->set_result(event.result);
  operation->set_words(std::string(event.words));
  PutNode(event.node, operation);
  Emit();
}

void Recorder::OnLog(int64_t time_micros, NodeId node, std::string_view text) {
  proto::LogLine* log = record_.mutable_log();
  log->set_time_micros(time_micros);
  PutNode(node, log);
  log->set_text(std::string(text));
  Emit();
}

void Recorder::OnActivity(const ActivityEvent& event) {
  proto::Activity* activity = record_.mutable_activity();
  activity->set_time_micros(event.time_micros);
  activity->set_kind(static_cast<proto::Activity::Kind>(event.kind));
  activity->set_phase(static_cast<proto::Phase>(event.phase));
  activity->set_span(event.span);
  activity->set_server(event.server);
  activity->set_lane(std::string(event.lane));
  activity->set_text(std::string(event.text));
  Emit();
}

void Recorder::OnHealed(int64_t time_micros) {
  record_.mutable_healed()->set_time_micros(time_micros);
  Emit();
}

void Recorder::Emit() {
  sink_(record_);
  record_.Clear();
}

void Recorder::EmitChoices(size_t pending_min) {
  if (choices_ == nullptr) return;
  const std::vector<LabelledDraw>& recorded = choices_->labelled();
  if (recorded.size() - choices_emitted_ < pending_min) return;
  while (choices_emitted_ < recorded.size()) {
    const size_t end = std::min(recorded.size(), choices_emitted_ + traces::kChoicesPerRecord);
    proto::Choices* piece = record_.mutable_choices();
    for (int64_t previous_micros = 0; choices_emitted_ < end; ++choices_emitted_) {
      const LabelledDraw& draw = recorded[choices_emitted_];
      piece->add_values(draw.value);
      piece->add_bounds(draw.bound);
      piece->add_streams(draw.label.stream.Pack());
      piece->add_elapsed_micros(draw.label.time_micros - std::exchange(previous_micros, draw.label.time_micros));
    }
    Emit();
  }
}

}  // namespace lockstep::sim
