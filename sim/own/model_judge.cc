#include "sim/own/model_judge.h"

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "base/little_endian.h"
#include "core/check.h"
#include "sim/own/quoted.h"
#include "sim/own/user_call.h"

namespace lockstep::sim {
namespace {

// ModelJudge generates up to this many random operations to get one of the requested kind (command or query).
constexpr int kDrawsMax = 100;

}  // namespace

ModelJudge::ModelJudge(World& world, ModelledApplication& application)
    : SessionCodec(world.scenario.session_ttl_millis),
      world_(world),
      application_(application),
      model_(CallUser(world, {"MakeModel"}, [&] { return application.MakeModel(); })),
      open_(world.scenario.clients) {}

MachineContext ModelJudge::ContextOutsideNodes() {
  return {world_, images_, kNoNode, 0, [] { return false; }, nullptr};
}

// ---- Calls into the user's application and model ----

std::unique_ptr<runtime::StateMachine> ModelJudge::MakeMemoryMachine(NodeId node) {
  return CallUser(world_, {"MakeMachine", node}, [&] {
    std::unique_ptr<runtime::StateMachine> machine = application_.MakeMachine();
    if (machine != nullptr && machine->durable() != nullptr) {
      throw std::logic_error(
          "this machine keeps its state on a disk that is not simulated: open it in MakeDurableMachine instead");
    }
    return machine;
  });
}

std::string ModelJudge::ApplyToModel(const Operation& operation) {
  return CallUser(world_, {"the model's Apply", kNoNode, operation.bytes}, [&] { return model_.Apply(operation); });
}

std::string ModelJudge::Describe(const Operation& operation) const {
  return AsUtf8(
      CallUser(world_, {"Describe", kNoNode, operation.bytes}, [&] { return application_.Describe(operation); }));
}

void ModelJudge::CheckInvariant(UserMachine& machine) {
  const MachineContext& context = machine.context();
  const std::string wrong =
      CallUser(world_, {"WrongWith", context.node}, [&] { return application_.WrongWith(machine.unwrapped()); });
  if (!wrong.empty()) context.Fail("MachineInvariant", AsUtf8(wrong));
}

void ModelJudge::Respond(uint32_t client, const Exchange& exchange, Answer answer, uint64_t result) {
  CompletedOperation completed{.client = client, .operation = exchange.operation};
  if (answer == Answer::kOk) {
    completed.outcome = CompletedOperation::Outcome::kOk;
    completed.reply = answers_[result - 1];
  } else if (answer == Answer::kFailed) {
    completed.outcome = CompletedOperation::Outcome::kRefused;
  }
  CallUser(world_, {"OnOperationCompleted", kNoNode, exchange.operation.bytes},
           [&] { application_.OnOperationCompleted(completed); });
}

// ---- Clients -------------------------------------------------------------------------------------------

Operation ModelJudge::Draw(Wish wish) {
  const auto draw = [this] { return CallUser(world_, {"Draw"}, [this] { return application_.Draw(world_.choices); }); };
  Operation operation = draw();
  if (wish == Wish::kAnything) return operation;
  const bool wants_question = wish == Wish::kRead;
  for (int draws = 1; draws < kDrawsMax && operation.is_question != wants_question; ++draws) {
    operation = draw();
  }
  if (wish == Wish::kWrite && operation.is_question) {
    Fail("DrawsCommandsProp", kNoNode,
         absl::StrCat("Draw gave ", kDrawsMax,
                      " questions in a row; to see whether a healed cluster works, clients need commands"));
  }
  return operation;
}

Conversation::Asked ModelJudge::Begin(uint32_t client, uint64_t sequence, Wish wish) {
  Exchange exchange;
  application_.drawing_client_ = client;
  exchange.operation = Draw(wish);
  exchange.sequence = sequence;
  if (last_ != 0) exchange.asked_after = exchanges_[last_ - 1].carried.command.index;
  exchanges_.push_back(std::move(exchange));
  const auto number = static_cast<Payload>(exchanges_.size());
  open_[client] = number;
  Exchange& begun = exchanges_.back();
  Note(client, begun, Answer::kPending, 0, kNoNode);
  Asked asked;
  asked.reads = begun.operation.is_question;
  if (!asked.reads) {
    asked.payload = number;
    return asked;
  }
  asked.key = number;
  asked.lease = world_.choices.Chance(world_.scenario.lease_read_ppm);
  Consider(begun);
  return asked;
}

void ModelJudge::End(uint32_t client, Answer answer, uint64_t result, NodeId node) {
  Exchange& exchange = exchanges_[std::exchange(open_[client], 0) - 1];
  Note(client, exchange, answer, result, node);
  if (world_.checks.history) CheckOutcome(client, exchange, answer, result, node);
  if (!world_.failed()) Respond(client, exchange, answer, result);
}

void ModelJudge::CheckOutcome(uint32_t client, Exchange& exchange, Answer answer, uint64_t result, NodeId node) {
  if (answer == Answer::kOk && exchange.operation.is_question) return CheckQuestion(client, exchange, result);
  if (answer == Answer::kOk) return CheckReply(client, exchange, result);
  if (answer == Answer::kUnknown || exchange.operation.is_question) return;
  exchange.refused = true;
  if (exchange.carried.command.index == 0) return;
  FailHistory(node, absl::StrCat("client ", client, " was told that ", InWords(exchange),
                                 " did not take effect; it did, at ", exchange.carried.command.index));
}

void ModelJudge::CheckReply(uint32_t client, const Exchange& exchange, uint64_t result) {
  const std::string asked = absl::StrCat("client ", client, " was told that ", InWords(exchange), " took effect");
  if (exchange.carried.command.index == 0) return FailHistory(kNoNode, absl::StrCat(asked, "; no node has applied it"));
  if (exchange.carried.command.index <= exchange.asked_after) {
    return FailHistory(
        kNoNode, absl::StrCat(asked, "; it did so at ", exchange.carried.command.index, ", before it was asked for"));
  }
  const std::string& answer = answers_[result - 1];
  if (answer == exchange.carried.reply) return;
  FailHistory(kNoNode, absl::StrCat(asked, " with the reply ", Quoted(answer), "; the reply at ",
                                    exchange.carried.command.index, " was ", Quoted(exchange.carried.reply)));
}

void ModelJudge::CheckQuestion(uint32_t client, const Exchange& exchange, uint64_t result) {
  if (std::ranges::contains(exchange.possible, result)) return;
  std::string possible;
  for (const uint64_t number : exchange.possible) {
    absl::StrAppend(&possible, possible.empty() ? "" : " or ", Quoted(answers_[number - 1]));
  }
  FailHistory(kNoNode,
              absl::StrCat("client ", client, " asked ", InWords(exchange), " and was told ",
                           Quoted(answers_[result - 1]), "; between request and response, the model's answer was ",
                           possible, last_ == 0 ? "" : ", most recently after " + Where(last_)));
}

void ModelJudge::Consider(Exchange& question) {
  const uint64_t answer = NumberOf(ApplyToModel(question.operation));
  std::vector<uint64_t>& possible = question.possible;
  if (!std::ranges::contains(possible, answer)) possible.push_back(answer);
}

void ModelJudge::Note(uint32_t client, const Exchange& exchange, Answer answer, uint64_t result, NodeId node) {
  const std::string_view text = result == 0 ? std::string_view() : answers_[result - 1];
  world_.digest.Add(uint64_t{0xc1} << 56 | uint64_t{client} << 40 | static_cast<uint64_t>(answer) << 32 | Crc32c(text));
  if (world_.observer == nullptr) return;
  std::string words = Describe(exchange.operation);
  if (!text.empty()) absl::StrAppend(&words, ": ", Printable(text));
  ClientEvent event;
  event.time_micros = world_.now;
  event.client = client;
  event.sequence = exchange.sequence;
  event.kind = exchange.operation.is_question ? OperationKind::kRead : OperationKind::kWrite;
  event.answer = answer;
  event.result = result;
  event.node = node;
  event.words = words;
  world_.observer->OnClient(event);
}

// ---- Encoding commands and numbering replies ----

std::string ModelJudge::EncodePlain(Payload payload) {
  std::string bytes;
  AppendLittle(bytes, payload);
  return bytes + exchanges_[payload - 1].operation.bytes;
}

Payload ModelJudge::TakeNumber(std::string_view& command) {
  LOCKSTEP_CHECK(command.size() >= sizeof(Payload));
  const auto number = LoadLittle<Payload>(command.data());
  command.remove_prefix(sizeof(Payload));
  return number;
}

uint64_t ModelJudge::NumberOf(std::string_view answer) {
  const auto at = answer_numbers_.find(answer);
  if (at != answer_numbers_.end()) return at->second;
  answers_.emplace_back(answer);
  answer_numbers_.emplace(answer, answers_.size());
  return answers_.size();
}

// ---- Checking the commands that nodes apply ----

void ModelJudge::Apply(NodeId node, const Carried& carried) {
  LOCKSTEP_CHECK(carried.number != 0 && carried.number <= exchanges_.size());
  Exchange& exchange = exchanges_[carried.number - 1];
  if (exchange.carried.command.index == 0) return ApplyFirst(node, carried, exchange);
  // Results are compared only at the same index. The property monitor reports a command that is applied at two
  // different indexes, as a violation of ExactlyOnce.
  if (exchange.carried.command.index == carried.command.index && world_.checks.properties)
    Compare(node, carried, exchange);
}

void ModelJudge::ApplyFirst(NodeId node, const Carried& carried, Exchange& exchange) {
  // Across the cluster, commands are applied for the first time in index order. A node can skip commands only by
  // installing a snapshot, and the snapshot's sender has applied them.
  LOCKSTEP_CHECK(last_ == 0 || exchanges_[last_ - 1].carried.command.index < carried.command.index);
  exchange.carried = carried;
  exchange.node = node;
  last_ = carried.number;
  world_.digest.Add(carried.command.index << 32 | Crc32c(carried.reply));
  world_.digest.Add(carried.state.value_or(0));
  if (!world_.checks.history) return;
  if (exchange.refused) {
    return FailHistory(node, absl::StrCat(Where(last_), " took effect after a client had been told that it did not"));
  }
  Operation operation = exchange.operation;
  operation.index = carried.command.index;
  operation.log_millis = carried.command.log_millis;
  operation.cluster_version = carried.command.cluster_version;
  const std::string expected = ApplyToModel(operation);
  if (carried.reply != expected) {
    failed_ = true;
    return Fail("ModelAgreesProp", node,
                absl::StrCat("the machine replied ", Quoted(carried.reply), " to ", Where(last_), "; the model, ",
                             Quoted(expected)));
  }
  for (const Payload number : open_) {
    if (number != 0 && exchanges_[number - 1].operation.is_question) Consider(exchanges_[number - 1]);
  }
  if (world_.checks.properties) ApplyInBatch(exchange);
}

void ModelJudge::ApplyInBatch(const Exchange& exchange) {
  if (!batching_.has_value()) {
    std::unique_ptr<runtime::StateMachine> machine = MakeMemoryMachine(kNoNode);
    batching_ =
        machine == nullptr ? nullptr : std::make_unique<BatchingReplica>(std::move(machine), ContextOutsideNodes());
  }
  const Carried& carried = exchange.carried;
  if (*batching_ != nullptr)
    (*batching_)->Add({carried.command, exchange.operation.bytes, carried.reply, carried.state});
}

void ModelJudge::Compare(NodeId node, const Carried& carried, const Exchange& exchange) {
  if (carried.reply != exchange.carried.reply) {
    return Fail("RepliesAgreeProp", node,
                absl::StrCat("the machine replied ", Quoted(carried.reply), " to ", Where(carried.number), "; on node ",
                             ToString(exchange.node), ", ", Quoted(exchange.carried.reply)));
  }
  if (!carried.state.has_value() || !exchange.carried.state.has_value()) return;
  if (*carried.state == *exchange.carried.state) {
    last_equal_ = std::max(last_equal_, carried.number);
    return;
  }
  Fail("StatesAgreeProp", node,
       absl::StrCat("has a different state after ", Where(carried.number), " than node ", ToString(exchange.node),
                    " had there", last_equal_ == 0 ? "" : "; nodes still agreed after " + Where(last_equal_),
                    images_.DescribeDifference(*carried.state, *exchange.carried.state)));
}

void ModelJudge::Fail(const char* property, NodeId node, std::string evidence) {
  world_.Fail(property, node, std::move(evidence));
}

void ModelJudge::FailHistory(NodeId node, std::string evidence) {
  failed_ = true;
  world_.monitor.Fail(spec::Property::kLinearizability, node, world_.step, std::move(evidence));
}

std::string ModelJudge::InWords(const Exchange& exchange) const {
  return absl::StrCat("'", Describe(exchange.operation), "'");
}

std::string ModelJudge::Where(Payload number) const {
  const Exchange& exchange = exchanges_[number - 1];
  return absl::StrCat(InWords(exchange), " at ", exchange.carried.command.index);
}

}  // namespace lockstep::sim
