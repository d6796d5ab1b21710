// Registers is a workload of reads, writes of unique values, and compare-and-set operations. Its history is checked
// online (history.h).
#ifndef LOCKSTEP_SIM_REGISTERS_H_
#define LOCKSTEP_SIM_REGISTERS_H_

#include <cstdint>
#include <vector>

#include "sim/conversation.h"
#include "sim/history.h"
#include "sim/world.h"

namespace lockstep::sim {

class Registers final : public Conversation {
 public:
  explicit Registers(World& world);

  Asked Begin(uint32_t client, uint64_t sequence, Wish wish) override;
  void End(uint32_t client, Answer answer, uint64_t result, NodeId node) override;
  void Finish() override;
  Verdict verdict() const override { return history_.verdict(); }

 private:
  struct Client {
    Command operation;
    std::vector<uint64_t> believed;  // Holds the last value that the client saw for each key.
  };

  // Generates the client's next operation at random. Returns true if it is a lease read.
  bool Draw(Client& client, Wish wish);
  void Judge();
  void Note(uint32_t client, Answer answer, uint64_t result, NodeId node);

  World& world_;
  std::vector<Client> clients_;
  History history_;
  uint64_t next_value_ = 1;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_REGISTERS_H_
