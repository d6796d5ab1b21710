// ModelJudge: what clients ask a machine with a model, and whether all that happens can be.
//
// Idea: nobody has to search for an order of the operations, since the log is one. The first node that applies a
// command gives it to the model; every other node must reply the same, and end in the same state. An answer to a client
// must be that reply, or for a question what the model said at some moment between the call and the answer. Contract: a
// command is applied somewhere before a client is told of it, and a node that answers a question has applied what any
// node had when it was asked (both are the core's promise, and checked by spec/properties).
#ifndef LOCKSTEP_SIM_OWN_MODEL_JUDGE_H_
#define LOCKSTEP_SIM_OWN_MODEL_JUDGE_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sim/conversation.h"
#include "sim/full/session_codec.h"
#include "sim/own/batching_replica.h"
#include "sim/own/modelled_application.h"
#include "sim/own/state_images.h"
#include "sim/own/user_machine.h"
#include "sim/world.h"

namespace lockstep::sim {

// What a node's machine made of a command.
struct Carried {
  runtime::Command command;  // Its `bytes` are empty.
  Payload number = 0;        // The operation's.
  std::string reply;
  std::optional<uint64_t> state;  // A hash of the state then, if it was taken.
};

class ModelJudge final : public Conversation, public SessionCodec {
 public:
  // Both outlive this object.
  ModelJudge(World& world, ModelledApplication& application);

  World& world() { return world_; }
  StateImages& images() { return images_; }
  // Returns the context of a machine that belongs to no simulated node.
  MachineContext ContextOutsideNodes();
  // Calls the application's MakeMachine. The result may be null.
  std::unique_ptr<runtime::StateMachine> MakeMemoryMachine(NodeId node);
  // Destroys the judge's own machine, which may refer to members of the application.
  void DestroyMachines() { batching_.reset(); }

  // ---- Clients ----
  uint32_t drawing_client() const { return drawing_client_; }
  Asked Begin(uint32_t client, uint64_t sequence, Wish wish) override;
  void End(uint32_t client, Answer answer, uint64_t result, NodeId node) override;
  void Finish() override {}
  Verdict verdict() const override { return failed_ ? Verdict::kNotLinearizable : Verdict::kLinearizable; }

  // ---- Bytes: a command begins with its operation's number; an answer is known by a number, too. ----
  std::string EncodePlain(Payload payload) override;
  std::string EncodeQuery(uint32_t key) override { return exchanges_[key - 1].operation.bytes; }
  uint64_t DecodePlain(Payload, std::string_view reply) override { return NumberOf(reply); }
  uint64_t DecodeLookup(bool, std::string_view reply) override { return NumberOf(reply); }
  // Takes the number off the front of a command.
  static Payload TakeNumber(std::string_view& command);
  // Whether all nodes compare their states after this operation. Often at first, when it costs little: then what is
  // wrong shows in a short run. Not always, since a batch of commands ends there.
  static bool ComparesStates(Payload number) { return number % (number <= 16 ? 2 : 8) == 0; }

  // ---- Nodes ----
  void Apply(NodeId node, const Carried& carried);
  // Calls the application's WrongWith.
  void CheckInvariant(UserMachine& machine);
  // Something about the machine itself is wrong.
  void Fail(const char* property, NodeId node, std::string evidence);

 private:
  // What a client asked, and what became of it.
  struct Exchange {
    Operation operation;
    uint64_t sequence = 0;
    Index asked_after = 0;  // What had been applied anywhere.
    bool refused = false;
    Carried carried;                 // A command's; its index is 0 until it has been applied.
    NodeId node;                     // By this one first.
    std::vector<uint64_t> possible;  // A question's answers since it was asked.
  };

  Operation Draw(Wish wish);
  void Respond(uint32_t client, const Exchange& exchange, Answer answer, uint64_t result);
  std::string ApplyToModel(const Operation& operation);
  void ApplyInBatch(const Exchange& exchange);
  std::string Describe(const Operation& operation) const;
  void ApplyFirst(NodeId node, const Carried& carried, Exchange& exchange);
  void Compare(NodeId node, const Carried& carried, const Exchange& exchange);
  void CheckOutcome(uint32_t client, Exchange& exchange, Answer answer, uint64_t result, NodeId node);
  void CheckReply(uint32_t client, const Exchange& exchange, uint64_t result);
  void CheckQuestion(uint32_t client, const Exchange& exchange, uint64_t result);
  // What clients were told, or the model says, cannot be.
  void FailHistory(NodeId node, std::string evidence);
  void Consider(Exchange& question);
  void Note(uint32_t client, const Exchange& exchange, Answer answer, uint64_t result, NodeId node);
  uint64_t NumberOf(std::string_view answer);
  std::string InWords(const Exchange& exchange) const;
  // With the place in the log.
  std::string Where(Payload number) const;
  uint64_t SequenceOf(Payload payload) const override { return exchanges_[payload - 1].sequence; }

  World& world_;
  ModelledApplication& application_;
  Model model_;
  std::vector<Exchange> exchanges_;                              // By the operation's number, from 1.
  std::vector<Payload> open_;                                    // By client: its operation; 0: none.
  std::map<std::string, uint64_t, std::less<>> answer_numbers_;  // From 1.
  std::vector<std::string> answers_;
  Payload last_ = 0;        // The last command that was applied anywhere.
  Payload last_equal_ = 0;  // The last one after which two nodes had one state.
  bool failed_ = false;
  uint32_t drawing_client_ = 0;
  StateImages images_;
  // It is made for the first command. It is null if the application has no machine in memory.
  std::optional<std::unique_ptr<BatchingReplica>> batching_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_OWN_MODEL_JUDGE_H_
