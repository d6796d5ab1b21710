// A Chronicle keeps what a story needs beside the columns: the nodes' states, the commands in their logs, the faults
// and the clients' operations. It refers to events and lanes by the columns' numbers.
#ifndef LOCKSTEP_TRACES_VIEW_CHRONICLE_H_
#define LOCKSTEP_TRACES_VIEW_CHRONICLE_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/string_view.h"
#include "traces/trace.pb.h"
#include "traces/view/columns.h"

namespace lockstep::traces::view {

struct NodeFacts {
  bool operator==(const NodeFacts&) const = default;
  bool leads() const { return is_up && role == proto::ROLE_LEADER; }

  bool is_up = false;
  bool is_halted = false;
  proto::Role role = proto::ROLE_FOLLOWER;
  uint64_t term = 0;
  uint32_t vote = 0, leader = 0;  // These are lanes, or 0.
  uint32_t id = 0, incarnation = 0;
  uint64_t last = 0, last_term = 0, durable = 0, commit = 0, applied = 0;
  uint64_t members_index = 0;
  size_t members = 0;  // This is a position in Chronicle::memberships.
};

// A Content is what a log entry holds.
struct Content {
  std::string name = "unknown";
  // If the trace does not say which command it is, this names the writes that were open.
  std::string circumstances;
  // These identify the client's operation, if it is known. An adapter's trace has its value, and others its number.
  std::optional<uint32_t> client;
  std::optional<uint64_t> value, sequence;
};

// A Holding is what one log has at one index.
struct Holding {
  enum class Kind : uint8_t { kUnknown, kNothing, kEntry };
  bool operator==(const Holding&) const = default;
  bool operator<(const Holding& other) const {
    return std::tie(kind, term, content) < std::tie(other.kind, other.term, other.content);
  }
  // Returns true if the trace shows that this is not `entry`.
  bool Lacks(const Holding& entry) const;

  Kind kind = Kind::kUnknown;  // A compacted entry is unknown too.
  uint64_t term = 0;
  size_t content = 0;  // This is a position in Chronicle::contents, whose first element is the unknown content.
};

class Chronicle {
 public:
  struct Change {
    int event = 0;
    uint32_t node = 0;
    NodeFacts before, after;
  };
  struct Placement {
    int event = 0;
    uint64_t term = 0;
    size_t content = 0;
  };

  explicit Chronicle(const Columns& columns) : columns_(columns) {}

  // Takes the record that the columns have just taken.
  void Take(const proto::Record& record);

  // These return the state after `event`.
  NodeFacts FactsAt(uint32_t node, int event) const;
  Holding HoldingAt(uint32_t node, int event, uint64_t index) const;

  // Returns a key, such as "key 1" or "key 1 (balance)".
  std::string KeyInWords(uint32_t key) const;
  // Returns an operation's request, such as "write key 1 = 7".
  std::string RequestInWords(const proto::Operation& operation) const;

  std::vector<std::string> key_names;  // Only a scenario file names its keys.
  std::vector<Change> changes;
  std::map<std::pair<uint32_t, uint64_t>, std::vector<Placement>> placements;  // The key is a node and an index.
  std::vector<Content> contents = {Content()};
  std::vector<std::string> memberships = {""};
  std::map<int, proto::Fault> faults;
  std::map<int, proto::Operation> operations;
  uint64_t group = 0;
  bool is_scenario = false;
  bool has_other_ids = false;  // The Raft id of some node is not the number of its lane.

 private:
  void TakeState(uint32_t node, const proto::NodeId& id, const proto::NodeState& state, bool starts);
  void TakeOwnEntries(uint32_t node, const proto::Step& step, const NodeFacts& before);
  void NameEntry(uint64_t index, uint64_t term, const std::string& name);
  // Returns what the trace says of proposal `i` of `step`.
  Content Proposed(uint32_t node, const proto::Step& step, int i) const;
  // `sender` is the lane whose entries the step has received, or 0.
  void TakeEffects(uint32_t node, const google::protobuf::RepeatedPtrField<proto::Effect>& effects, uint32_t sender);
  // Returns the content of an entry that `node` writes. It is unknown if several proposals fit.
  size_t ContentOfWrite(uint32_t node, uint64_t index, const proto::Entry& entry, uint32_t sender);
  void TakeExchange(uint32_t node, const proto::Exchange& exchange);
  void TakeRecords(uint32_t node, absl::string_view lines);
  void Place(uint32_t node, uint64_t index, uint64_t term, size_t content);
  // Returns the position of the content that has `key`. If there is none, it adds one with `name`.
  size_t ContentOf(const std::string& key, const std::string& name);
  void AddChange(uint32_t node, const NodeFacts& after);

  const Columns& columns_;
  int event_ = -1;
  std::map<uint32_t, std::vector<size_t>> changes_of_;
  std::map<std::string, size_t> content_of_, membership_of_;
  // This maps an entry's index, term and size to the contents that leaders have given it.
  std::map<std::tuple<uint64_t, uint64_t, uint32_t>, std::set<size_t>> proposed_;
  std::set<size_t> named_;                                     // An entry note has named these contents.
  std::map<uint32_t, std::map<uint64_t, std::string>> notes_;  // This has the commands of each node's requests.
  std::map<std::pair<uint32_t, uint64_t>, int> calls_;         // This maps a client and a sequence number to an event.
  std::map<uint32_t, int> open_writes_;                        // This maps a client to the event of its call.
};

}  // namespace lockstep::traces::view

#endif  // LOCKSTEP_TRACES_VIEW_CHRONICLE_H_
