// This header declares the lines that an adapter writes, and their parsers. docs/adapters.md specifies the protocol.
#ifndef LOCKSTEP_EXTRAS_ADAPTERS_PROTOCOL_H_
#define LOCKSTEP_EXTRAS_ADAPTERS_PROTOCOL_H_

#include <bitset>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "core/configuration.h"
#include "core/types.h"
#include "sim/faults.h"
#include "sim/observer.h"

namespace lockstep::sim::adapter {

// A Feature is an optional part of the protocol, which an adapter names in its greeting.
enum class Feature : uint8_t {
  kReuse,
  kRead,
  kTransfer,
  kSnapshot,
  kMembers,
  kLearners,
  kJoint,
  kOnApply,
  kReorder,
  kDuplicate,
  kUnreachable,
  kWriteFailure,
  kClockJump,
  kAnswersAll,
  kOneProcess,
  kHalfCommits,
  kRemovalEnds,
};
inline constexpr size_t kFeatureCount = static_cast<size_t>(Feature::kRemovalEnds) + 1;
const char* NameOf(Feature feature);

struct Greeting {
  std::string line;
  std::string name;
  std::bitset<kFeatureCount> features;

  bool Has(Feature feature) const { return features[static_cast<size_t>(feature)]; }
  // Returns true if the adapter has the features that `fault` needs.
  bool Allows(Fault fault) const;
};

absl::StatusOr<Greeting> ParseGreeting(std::string_view line);

struct StoredRecord {
  enum class Kind : uint8_t { kTerm, kEntry, kTruncate, kCompact, kSnapshot, kKey };

  Kind kind = Kind::kTerm;
  Index index = 0;
  Term term = 0;
  uint32_t vote = 0;
  EntryKind entry_kind = EntryKind::kNoOp;
  uint32_t command = 0;
  Configuration members;
  std::string key;
  std::string line;  // A later boot gets this text back.
};

// An AdapterEffect is one line of an adapter's output before the status line.
struct AdapterEffect {
  enum class Kind : uint8_t { kSend, kWrite, kPut, kSync, kApply, kRestore, kDone, kMembers, kLog, kFlush, kEnd };

  Kind kind = Kind::kLog;
  uint64_t number = 0;  // This is the receiver, the id or the index.
  uint32_t command = 0;
  Answer answer = Answer::kOk;
  std::string_view bytes;
  std::string_view label;
  StoredRecord record;  // The kind kMembers uses only `record.members`.
};

// An AdapterOutput is the response to one input. Its views refer to the parsed text.
struct AdapterOutput {
  std::vector<AdapterEffect> effects;
  Term term = 0;
  Role role = Role::kFollower;
  Index commit_index = 0;
  int64_t wake_millis = 0;
};

inline constexpr std::string_view kStatusWord = "state ";

// Parses `text`, which ends with a status line. An error quotes the line, and says what was expected.
absl::Status ParseOutput(std::string_view text, AdapterOutput& output);

// Returns the beginning of `line` in quotes, with unprintable bytes escaped.
std::string QuotedLine(std::string_view line);

}  // namespace lockstep::sim::adapter

#endif  // LOCKSTEP_EXTRAS_ADAPTERS_PROTOCOL_H_
