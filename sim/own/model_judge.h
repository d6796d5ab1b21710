// ModelJudge generates the clients' operations for a user's state machine, and checks the results against its model.
//
// The log orders the commands, so no linearizability search is needed. When the first node applies a command, the judge
// applies it to the model. Every other node must produce the same reply and reach the same state. A client must receive
// that reply, or for a query, a result that the model had at some time between the call and the response.
//
// The judge relies on two guarantees of the Raft core, which spec/properties checks: a command is applied on some node
// before its client gets a response, and a node that serves a query has applied everything that any node had applied
// when the query was sent.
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

// Carried is the result of applying a command on one node.
struct Carried {
  runtime::Command command;  // `command.bytes` is empty.
  Payload number = 0;        // Identifies the client operation that the command belongs to.
  std::string reply;
  std::optional<uint64_t> state;  // Holds the hash of the state after the command, if one was computed.
};

class ModelJudge final : public Conversation, public SessionCodec {
 public:
  // Both arguments must outlive this object.
  ModelJudge(World& world, ModelledApplication& application);

  World& world() { return world_; }
  StateImages& images() { return images_; }
  const StateImages& images() const { return images_; }
  // Returns the context for a state machine that the simulator uses only for checks, and that runs on no simulated
  // node. Examples are the BatchingReplica's machine, and one that is opened to inspect a server's disk.
  MachineContext ContextOutsideNodes();
  // Calls the application's MakeMachine. The result may be null.
  std::unique_ptr<runtime::StateMachine> MakeMemoryMachine(NodeId node);

  // ---- Clients ----
  Asked Begin(uint32_t client, uint64_t sequence, Wish wish) override;
  void End(uint32_t client, Answer answer, uint64_t result, NodeId node) override;
  void Finish() override {}
  Verdict verdict() const override { return failed_ ? Verdict::kNotLinearizable : Verdict::kLinearizable; }

  // ---- Encoding. Each command is prefixed with its operation's serial number. Each distinct reply gets an id. ----
  std::string EncodePlain(Payload payload) override;
  std::string EncodeQuery(uint32_t key) override { return exchanges_[key - 1].operation.bytes; }
  uint64_t DecodePlain(Payload, std::string_view reply) override { return NumberOf(reply); }
  uint64_t DecodeLookup(bool, std::string_view reply) override { return NumberOf(reply); }
  // Removes the operation's number from the front of a command, and returns it.
  static Payload TakeNumber(std::string_view& command);
  // Returns true if all nodes compare their states after the operation `number`. Comparisons are frequent at first,
  // when states are small, so that short runs find bugs. They are rarer later, because a batch of commands must be
  // split at each comparison, and large batches need testing too.
  static bool ComparesStates(Payload number) { return number % (number <= 16 ? 2 : 8) == 0; }

  // ---- Checks that run when a node applies commands ----
  void Apply(NodeId node, const Carried& carried);
  // Checks the application's invariant (ModelledApplication::WrongWith) on `machine`.
  void CheckInvariant(UserMachine& machine);
  // Fails the run with a violation that the user's state machine has caused.
  void Fail(const char* property, NodeId node, std::string evidence);

 private:
  // Exchange holds one client operation and its outcome.
  struct Exchange {
    Operation operation;
    uint64_t sequence = 0;
    Index asked_after = 0;  // This was the highest applied index on any node when the client called.
    bool refused = false;
    Carried carried;                 // Holds a command's result. Its index is 0 until the command is applied.
    NodeId node;                     // This node applied the command first.
    std::vector<uint64_t> possible;  // Lists the results that a query has had in the model since its call.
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
  // Reports a response that contradicts the model.
  void FailHistory(NodeId node, std::string evidence);
  void Consider(Exchange& question);
  void Note(uint32_t client, const Exchange& exchange, Answer answer, uint64_t result, NodeId node);
  uint64_t NumberOf(std::string_view answer);
  std::string InWords(const Exchange& exchange) const;
  // Describes an operation together with its log index.
  std::string Where(Payload number) const;
  uint64_t SequenceOf(Payload payload) const override { return exchanges_[payload - 1].sequence; }

  World& world_;
  ModelledApplication& application_;
  Model model_;
  std::vector<Exchange> exchanges_;                              // The operation with number n is at position n - 1.
  std::vector<Payload> open_;                                    // This holds each client's pending operation, or 0.
  std::map<std::string, uint64_t, std::less<>> answer_numbers_;  // Numbers each distinct reply, starting at 1.
  std::vector<std::string> answers_;
  Payload last_ = 0;        // Identifies the latest command that any node has applied.
  Payload last_equal_ = 0;  // Identifies the latest command after which two nodes had equal states.
  bool failed_ = false;
  StateImages images_;
  // The BatchingReplica is created when the first command is applied. The pointer is null if the application has no
  // in-memory state machine.
  std::optional<std::unique_ptr<BatchingReplica>> batching_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_OWN_MODEL_JUDGE_H_
