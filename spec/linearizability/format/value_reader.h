// Turns parsed data into the values, keys, bounds and transactions of a history.
//
// Idea: one meaning for every spelling. Integers, texts, nil and lists are themselves; a keyword, symbol, boolean or
// number with a fraction is the text that spells it; a set is the list of its elements in order of handle; a map is the
// list key, value, key, value, ... in order of key.
// Contract: errors are InvalidArgument with their place. Values and keys are interned in the builder given.
// Left to others: which field holds what (assembler.h).
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_VALUE_READER_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_VALUE_READER_H_

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "spec/linearizability/format/datum.h"
#include "spec/linearizability/format/source.h"
#include "spec/linearizability/history.h"

namespace lockstep::linearizability::format {

// The kind of operation a function's name stands for: "read", "r" and "get" are reads, ... nullopt for other names.
std::optional<OperationKind> KindOf(std::string_view function);

class ValueReader {
 public:
  // `json`: a map's keys can only be texts, so a key that spells an integer is that integer.
  // Requires: `source` and `builder` outlive the reader.
  ValueReader(const Source& source, HistoryBuilder& builder, bool json)
      : source_(source), builder_(builder), json_(json) {}

  Value ToValue(const Data& data, uint32_t index);
  // Works like ToValue for a value that a key holds, but returns nil for the one that stands for an absent key.
  Value ToStored(const Data& data, uint32_t index) {
    const Value value = ToValue(data, index);
    return value == absent_ ? kNil : value;
  }
  Value absent() const { return absent_; }
  void set_absent(Value value) { absent_ = value; }
  // The same value with a list's items in order of handle, as the set's model wants them.
  Value ToSet(const Data& data, uint32_t index);
  // Returns the set of the keys of a map whose values are all true or {}, which is how Go writes a set.
  absl::StatusOr<Value> ToSetOfKeys(const Data& data, uint32_t map);

  // A key's name is a text, keyword or number as spelled without quotes or colon: "x", :x and x are one key.
  absl::StatusOr<Key> ToKey(const Data& data, uint32_t index);
  // The key of a history that names none.
  Key SoleKey();
  // Returns true once any key has been read.
  bool has_key() const { return last_key_.has_value() || has_range_key_; }

  // Types tracks the keys, or the values, that differ only in their type, like true and "true".
  struct Types {
    bool differ = false;          // If true, the reader keeps them apart.
    bool are_mixed = false;       // The reader has seen two of them.
    std::vector<uint32_t> first;  // This holds the type with which each handle first appeared, or 0.
  };
  Types& key_types() { return key_types_; }
  Types& value_types() { return value_types_; }

  // Returns true if the strings that spell integers and the integers themselves lie in overlapping ranges.
  bool quotes_integers() const { return quoted_.least <= integers_.most && integers_.least <= quoted_.most; }
  bool has_quoted_integer() const { return quoted_.least <= quoted_.most; }
  void set_unquotes_integers(bool unquotes) { unquotes_integers_ = unquotes; }

  // [first end]: two key names, the end excluded; an end of nil means "to the last key".
  absl::StatusOr<Value> ToRange(const Data& data, uint32_t index);
  // What a range answered, a map or a list of pairs, as the list name, value, ... in order of name.
  absl::StatusOr<Value> ToRangeAnswer(const Data& data, uint32_t index);
  // {:from a :to b :amount n} as the list (a, b, n).
  absl::StatusOr<Value> ToTransfer(const Data& data, uint32_t index);
  // [old new].
  struct Exchange {
    Value expected;
    Value argument;
  };
  absl::StatusOr<Exchange> ToExchange(const Data& data, uint32_t index);

  // Whether the datum looks like [[:r k v] ...]: a transaction's steps.
  static bool LooksLikeSteps(const Data& data, uint32_t index);
  // Makes the keys of the following steps and guards local to data[key], as jepsen.independent means them: step key x
  // under key 7 is "7/x". An absent or empty key ends that.
  absl::Status ScopeStepsTo(const Data& data, uint32_t key);
  const std::string& step_prefix() const { return step_prefix_; }
  void set_step_prefix(const std::string& prefix) { step_prefix_ = prefix; }
  // Steps [[f key value] ...]; with `answers`, a read's value is what it answered.
  absl::StatusOr<std::vector<TransactionStep>> ToSteps(const Data& data, uint32_t index, bool answers);
  // Guards [[key = value] [key != value] ...].
  absl::StatusOr<std::vector<TransactionGuard>> ToGuards(const Data& data, uint32_t index);

 private:
  struct Range {
    int64_t Add(int64_t number) {
      least = std::min(least, number);
      most = std::max(most, number);
      return number;
    }
    int64_t least = INT64_MAX, most = INT64_MIN;
  };

  Value ToMapKey(const Data& data, uint32_t key);
  absl::StatusOr<TransactionStep> ToStep(const Data& data, uint32_t index, bool answers);
  // Notes the type of `datum`. Returns true if it must be kept apart from the first datum with this handle.
  bool IsOfAnotherType(const Datum& datum, uint32_t handle, Types& types);
  Value ToUntypedValue(const Data& data, uint32_t index);
  Value Spelled(const Datum& datum);
  Value SortedPairs(const Data& data, uint32_t map);

  const Source& source_;
  HistoryBuilder& builder_;
  bool json_;
  Value absent_ = kNil;
  std::string last_name_;  // events name the same key again and again
  std::optional<Key> last_key_;
  bool has_range_key_ = false;
  Types key_types_, value_types_;
  Range integers_, quoted_;
  bool unquotes_integers_ = false;
  std::map<std::string, uint32_t> tagged_types_;
  std::string step_prefix_;
};

}  // namespace lockstep::linearizability::format

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_VALUE_READER_H_
