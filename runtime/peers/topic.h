// This header defines the topics and the wire format of notes, the non-Raft messages that peers exchange.
//
//     frame header    key (8 bytes), then the note
//     frame payload   group (8 bytes) and topic (1 byte); empty for group 0
//
// The key is the group id XORed with a mask that depends on the topic. It is ambiguous, because two different pairs
// of group and topic can have the same key. A receiver therefore takes the group and topic from the payload if there
// is one.
#ifndef LOCKSTEP_RUNTIME_PEERS_TOPIC_H_
#define LOCKSTEP_RUNTIME_PEERS_TOPIC_H_

#include <array>
#include <cstdint>

namespace lockstep::runtime {

// These values are part of the wire format.
enum class Topic : uint8_t {
  kApplication = 0,
  kBootstrap = 1,
  kAcknowledgedPositions = 2,
  kClientAddresses = 3,
  kMembers = 4,
  kStateComparison = 5,
  kMachineKind = 6,
  // The following topics are used only between processes that host many groups.
  kMachine = 7,  // This topic carries a state machine's own messages to the group's other replicas.
  kPlacement = 8,
};
// A node that hosts a single group uses only these topics for its non-Raft messages to peers.
inline constexpr std::array kTopics = {Topic::kApplication,     Topic::kBootstrap, Topic::kAcknowledgedPositions,
                                       Topic::kClientAddresses, Topic::kMembers,   Topic::kStateComparison,
                                       Topic::kMachineKind};

// Returns the key that identifies `group` and `topic` in a frame header. Release 0.4.0 uses the same keys, so they
// must not change.
constexpr uint64_t NoteKey(uint64_t group, Topic topic) {
  switch (topic) {
    case Topic::kApplication:
      return group;
    case Topic::kBootstrap:
      return ~group;
    case Topic::kAcknowledgedPositions:
      return ~group ^ (uint64_t{1} << 62);
    case Topic::kClientAddresses:
      return ~group ^ (uint64_t{1} << 61);
    case Topic::kMembers:
      return ~group ^ (uint64_t{1} << 60);
    case Topic::kStateComparison:
      return ~group ^ (uint64_t{1} << 59);
    case Topic::kMachineKind:
      return ~group ^ (uint64_t{1} << 58);
    case Topic::kMachine:
      return ~group ^ (uint64_t{1} << 57);
    case Topic::kPlacement:
      return ~group ^ (uint64_t{1} << 56);
  }
  return group;
}

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_PEERS_TOPIC_H_
