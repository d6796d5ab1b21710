#include "spec/linearizability/format/value_reader.h"

#include <algorithm>
#include <utility>

#include "spec/linearizability/format/event.h"
#include "spec/linearizability/format/numbers.h"
#include "spec/linearizability/format/spelling.h"

namespace lockstep::linearizability::format {
namespace {

using Kind = Datum::Kind;

bool IsCollection(const Datum& datum) {
  return datum.kind == Kind::kVector || datum.kind == Kind::kSet || datum.kind == Kind::kMap;
}
bool IsWord(const Datum& datum) {
  return datum.kind == Kind::kText || datum.kind == Kind::kKeyword || datum.kind == Kind::kSymbol;
}

// Returns a suffix that keeps `datum` apart from an equal key or value of another type.
std::string TypeSuffix(const Datum& datum) {
  constexpr const char* kNames[] = {"nil",     "boolean", "integer", "decimal", "string",
                                    "keyword", "symbol",  "list",    "set",     "map"};
  return " (" + std::string(datum.tag) + (datum.tag.empty() ? "" : " ") + kNames[static_cast<int>(datum.kind)] + ")";
}

}  // namespace

std::optional<OperationKind> KindOf(std::string_view spelled) {
  using K = OperationKind;
  static constexpr std::pair<std::string_view, K> kNames[] = {
      {"read", K::kRead},       {"write", K::kWrite},     {"cas", K::kCompareAndSet}, {"append", K::kAppend},
      {"txn", K::kTransaction}, {"r", K::kRead},          {"w", K::kWrite},           {"get", K::kRead},
      {"put", K::kWrite},       {"delete", K::kDelete},   {"range", K::kRange},       {"delete-range", K::kDeleteRange},
      {"acquire", K::kAcquire}, {"release", K::kRelease}, {"renew", K::kRenew},       {"add", K::kAdd},
      {"enqueue", K::kEnqueue}, {"dequeue", K::kDequeue}, {"transfer", K::kTransfer}, {"set", K::kWrite},
      {"del", K::kDelete},      {"incr", K::kAdd},        {"increment", K::kAdd},     {"enq", K::kEnqueue},
      {"deq", K::kDequeue},     {"lock", K::kAcquire},    {"unlock", K::kRelease},    {"deleterange", K::kDeleteRange},
      {"compareandset", K::kCompareAndSet}, {"compareandswap", K::kCompareAndSet},
  };
  for (const auto& [name, kind] : kNames) {
    if (name == spelled) return kind;
  }
  const std::string function = Normalized(spelled);
  return function == spelled ? std::nullopt : KindOf(function);
}

Value ValueReader::Spelled(const Datum& datum) {
  ValuePool& values = builder_.values();
  if (datum.kind == Kind::kNumber) {
    const std::string number = CanonicalNumber(datum.text);
    const std::optional<int64_t> integer = IntegerIn(number);
    return integer ? values.Integer(*integer) : values.String(number);
  }
  return datum.kind == Kind::kKeyword ? values.String(":" + std::string(datum.text)) : values.String(datum.text);
}

bool ValueReader::IsOfAnotherType(const Datum& datum, uint32_t handle, Types& types) {
  // JSON has only one type of number.
  uint32_t type = 1 + static_cast<uint32_t>(json_ && datum.kind == Kind::kNumber ? Kind::kInteger : datum.kind);
  if (!datum.tag.empty()) type = tagged_types_.try_emplace(TypeSuffix(datum), 256 + tagged_types_.size()).first->second;
  if (handle >= types.first.size()) types.first.resize(handle + 1);
  if (types.first[handle] == 0) types.first[handle] = type;
  if (types.first[handle] == type) return false;
  types.are_mixed = true;
  return types.differ;
}

Value ValueReader::ToValue(const Data& data, uint32_t index) {
  const Datum& datum = data[index];
  if (datum.kind == Kind::kInteger) integers_.Add(datum.integer);
  if (const std::optional<int64_t> number = datum.kind == Kind::kText ? IntegerIn(datum.text) : std::nullopt) {
    quoted_.Add(*number);
    if (unquotes_integers_) return builder_.values().Integer(*number);
  }
  const Value value = ToUntypedValue(data, index);
  if (builder_.values().TypeOf(value) == ValuePool::Type::kInteger) {
    // Integers are too many to track, so the plain integer always counts as the first type.
    if (datum.tag.empty() && (json_ || datum.kind == Kind::kInteger)) return value;
    value_types_.are_mixed = true;
    if (!value_types_.differ) return value;
  } else if (!IsOfAnotherType(datum, value.bits, value_types_)) {
    return value;
  }
  const Value typed[] = {value, builder_.values().String(TypeSuffix(datum).substr(1))};
  return builder_.values().List(typed);
}

Value ValueReader::ToUntypedValue(const Data& data, uint32_t index) {
  const Datum& datum = data[index];
  ValuePool& values = builder_.values();
  switch (datum.kind) {
    case Kind::kNil:
      return kNil;
    case Kind::kInteger:
      return values.Integer(datum.integer);
    case Kind::kText:
      return values.String(datum.text);
    case Kind::kBoolean:
    case Kind::kNumber:
    case Kind::kKeyword:
    case Kind::kSymbol:
      return Spelled(datum);
    case Kind::kSet:
      return ToSet(data, index);
    case Kind::kMap:
      return SortedPairs(data, index);
    case Kind::kVector:
      break;
  }
  std::vector<Value> items;
  items.reserve(static_cast<size_t>(datum.integer));
  for (uint32_t i = index + 1; i < datum.next; i = data[i].next) items.push_back(ToValue(data, i));
  return values.List(items);
}

Value ValueReader::ToSet(const Data& data, uint32_t index) {
  const Datum& datum = data[index];
  if (!IsCollection(datum)) return ToValue(data, index);
  std::vector<Value> items;
  for (uint32_t i = index + 1; i < datum.next; i = data[i].next) items.push_back(ToValue(data, i));
  std::sort(items.begin(), items.end());
  return builder_.values().List(items);
}

absl::StatusOr<Value> ValueReader::ToSetOfKeys(const Data& data, uint32_t map) {
  std::vector<Value> items;
  for (uint32_t key = map + 1; key < data[map].next; key = data[data[key].next].next) {
    const Datum& mark = data[data[key].next];
    if (!(mark.kind == Kind::kBoolean && mark.integer != 0) && !(mark.kind == Kind::kMap && mark.integer == 0))
      return source_.Expected(mark.offset, "the elements of a set: a list, or an object whose values are true or {}");
    items.push_back(ToMapKey(data, key));
  }
  std::sort(items.begin(), items.end());
  return builder_.values().List(items);
}

Value ValueReader::ToMapKey(const Data& data, uint32_t key) {
  const std::optional<int64_t> integer = json_ ? IntegerIn(data[key].text) : std::nullopt;
  return integer ? builder_.values().Integer(integers_.Add(*integer)) : ToValue(data, key);
}

Value ValueReader::SortedPairs(const Data& data, uint32_t map) {
  std::vector<std::pair<Value, Value>> pairs;
  for (uint32_t key = map + 1; key < data[map].next; key = data[data[key].next].next) {
    pairs.emplace_back(ToMapKey(data, key), ToValue(data, data[key].next));
  }
  std::sort(pairs.begin(), pairs.end());
  std::vector<Value> flat;
  for (const auto& [key, value] : pairs) {
    flat.push_back(key);
    flat.push_back(value);
  }
  return builder_.values().List(flat);
}

absl::StatusOr<Key> ValueReader::ToKey(const Data& data, uint32_t index) {
  const Datum& datum = data[index];
  if (datum.kind == Kind::kNil || IsCollection(datum)) {
    return source_.Expected(datum.offset, "a key: a text, a keyword or a number");
  }
  const std::string digits = datum.kind == Kind::kInteger ? std::to_string(datum.integer)
                             : datum.kind == Kind::kNumber ? CanonicalNumber(datum.text)
                                                           : "";
  const std::string_view name = digits.empty() ? datum.text : digits;
  if (!last_key_ || last_name_ != name) last_key_ = builder_.InternKey(last_name_.assign(name));
  if (IsOfAnotherType(datum, *last_key_, key_types_)) last_key_ = builder_.InternKey(last_name_ += TypeSuffix(datum));
  return *last_key_;
}

absl::Status ValueReader::ScopeStepsTo(const Data& data, uint32_t key) {
  step_prefix_.clear();
  if (key == Event::kAbsent || data[key].kind == Kind::kNil) return absl::OkStatus();
  if (absl::Status status = ToKey(data, key).status(); !status.ok()) return status;
  if (!last_name_.empty()) step_prefix_ = last_name_ + "/";
  return absl::OkStatus();
}

Key ValueReader::SoleKey() {
  if (!last_key_ || !last_name_.empty()) {
    last_name_.clear();
    last_key_ = builder_.InternKey("");
  }
  return *last_key_;
}

absl::StatusOr<Value> ValueReader::ToRange(const Data& data, uint32_t index) {
  const Datum& datum = data[index];
  const auto children = IsCollection(datum) ? data.ChildrenOf(index) : std::vector<uint32_t>();
  const bool fits = datum.kind == Kind::kVector && children.size() == 2 && data[children[0]].kind == Kind::kText &&
                    (data[children[1]].kind == Kind::kText || data[children[1]].kind == Kind::kNil);
  if (!fits) return source_.Expected(datum.offset, "a range: [first end], two texts, the end excluded or nil");
  const Value bounds[] = {ToUntypedValue(data, children[0]), ToUntypedValue(data, children[1])};
  return builder_.values().List(bounds);
}

absl::StatusOr<Value> ValueReader::ToRangeAnswer(const Data& data, uint32_t index) {
  const Datum& datum = data[index];
  if (datum.kind == Kind::kNil) return builder_.values().List({});
  std::vector<std::pair<std::string, Value>> pairs;
  const auto add = [&](uint32_t key, uint32_t value) -> absl::Status {
    if (data[key].kind != Kind::kText) return source_.Expected(data[key].offset, "a key's name, a text");
    builder_.InternKey(data[key].text);
    has_range_key_ = true;
    pairs.emplace_back(std::string(data[key].text), ToValue(data, value));
    return absl::OkStatus();
  };
  absl::Status status;
  if (datum.kind == Kind::kMap) {
    for (uint32_t key = index + 1; key < datum.next && status.ok(); key = data[data[key].next].next) {
      status = add(key, data[key].next);
    }
  } else if (datum.kind == Kind::kVector) {
    for (uint32_t pair = index + 1; pair < datum.next && status.ok(); pair = data[pair].next) {
      if (data[pair].kind != Kind::kVector || data[pair].integer != 2) {
        return source_.Expected(data[pair].offset, "a pair [key value]");
      }
      status = add(pair + 1, data[pair + 1].next);
    }
  } else {
    return source_.Expected(datum.offset, "what the range held, a map or a list of pairs");
  }
  if (!status.ok()) return status;
  std::sort(pairs.begin(), pairs.end());
  std::vector<Value> flat;
  for (const auto& [name, value] : pairs) {
    flat.push_back(builder_.values().String(name));
    flat.push_back(value);
  }
  return builder_.values().List(flat);
}

absl::StatusOr<Value> ValueReader::ToTransfer(const Data& data, uint32_t index) {
  constexpr std::string_view kExpected = "a transfer: {:from account :to account :amount n}";
  if (data[index].kind != Kind::kMap) return source_.Expected(data[index].offset, kExpected);
  Value parts[3] = {kUnknownValue, kUnknownValue, kUnknownValue};
  for (uint32_t key = index + 1; key < data[index].next; key = data[data[key].next].next) {
    const std::string_view name = data[key].text;
    const size_t part = name == "from" ? 0 : name == "to" ? 1 : name == "amount" ? 2 : 3;
    if (part < 3) parts[part] = ToValue(data, data[key].next);
  }
  const bool complete = parts[0] != kUnknownValue && parts[1] != kUnknownValue &&
                        builder_.values().TypeOf(parts[2]) == ValuePool::Type::kInteger;
  if (!complete) return source_.Expected(data[index].offset, kExpected);
  return builder_.values().List(parts);
}

absl::StatusOr<ValueReader::Exchange> ValueReader::ToExchange(const Data& data, uint32_t index) {
  if (data[index].kind != Kind::kVector || data[index].integer != 2) {
    return source_.Expected(data[index].offset, "[old new], the values of a compare-and-set");
  }
  const uint32_t old_value = index + 1;
  return Exchange{ToStored(data, old_value), ToStored(data, data[old_value].next)};
}

bool ValueReader::LooksLikeSteps(const Data& data, uint32_t index) {
  const Datum& datum = data[index];
  if (datum.kind != Kind::kVector || datum.integer == 0) return false;
  const Datum& first = data[index + 1];
  if (first.kind != Kind::kVector || first.integer < 2 || !IsWord(data[index + 2])) return false;
  const std::optional<OperationKind> kind = KindOf(data[index + 2].text);
  return first.integer == 2 ? kind == OperationKind::kRead : first.integer == 3 && kind.has_value();
}

absl::StatusOr<TransactionStep> ValueReader::ToStep(const Data& data, uint32_t index, bool answers) {
  const Datum& datum = data[index];
  const auto parts = IsCollection(datum) ? data.ChildrenOf(index) : std::vector<uint32_t>();
  const bool shaped = datum.kind == Kind::kVector && (parts.size() == 2 || parts.size() == 3) && IsWord(data[parts[0]]);
  const auto kind = shaped ? KindOf(data[parts[0]].text) : std::nullopt;
  if (!kind) return source_.Expected(datum.offset, "a step [f key value], f being read, write, cas, append or delete");
  TransactionStep step;
  step.kind = *kind;
  if (step.kind == OperationKind::kRange || step.kind == OperationKind::kDeleteRange) {
    if (!step_prefix_.empty()) return source_.ErrorAt(datum.offset, "a transaction that has a key cannot hold a range");
    absl::StatusOr<Value> bounds = ToRange(data, parts[1]);
    if (!bounds.ok()) return bounds.status();
    step.argument = *bounds;
    if (step.kind == OperationKind::kDeleteRange || !answers || parts.size() != 3) return step;
    absl::StatusOr<Value> answer = ToRangeAnswer(data, parts[2]);
    if (!answer.ok()) return answer.status();
    step.result = *answer;
    return step;
  }
  absl::StatusOr<Key> key = ToKey(data, parts[1]);
  if (!key.ok()) return key.status();
  step.key = step_prefix_.empty() ? *key : builder_.InternKey(step_prefix_ + last_name_);
  switch (step.kind) {
    case OperationKind::kRead:
      if (answers && parts.size() == 3) step.result = ToStored(data, parts[2]);
      return step;
    case OperationKind::kDelete:
      return step;
    case OperationKind::kWrite:
    case OperationKind::kAppend:
      if (parts.size() != 3) return source_.Expected(datum.offset, "a step with a value: [f key value]");
      step.argument = step.kind == OperationKind::kWrite ? ToStored(data, parts[2]) : ToValue(data, parts[2]);
      return step;
    case OperationKind::kCompareAndSet: {
      if (parts.size() != 3) return source_.Expected(datum.offset, "a step [cas key [old new]]");
      absl::StatusOr<Exchange> exchange = ToExchange(data, parts[2]);
      if (!exchange.ok()) return exchange.status();
      step.expected = exchange->expected;
      step.argument = exchange->argument;
      return step;
    }
    default:
      return source_.Expected(data[parts[0]].offset, "a step's function: read, write, cas, append or delete");
  }
}

absl::StatusOr<std::vector<TransactionStep>> ValueReader::ToSteps(const Data& data, uint32_t index, bool answers) {
  if (data[index].kind != Kind::kVector) {
    return source_.Expected(data[index].offset, "a transaction's steps: [[f key value] ...]");
  }
  std::vector<TransactionStep> steps;
  for (uint32_t i = index + 1; i < data[index].next; i = data[i].next) {
    absl::StatusOr<TransactionStep> step = ToStep(data, i, answers);
    if (!step.ok()) return step.status();
    steps.push_back(*step);
  }
  return steps;
}

absl::StatusOr<std::vector<TransactionGuard>> ValueReader::ToGuards(const Data& data, uint32_t index) {
  constexpr std::string_view kExpected = "a guard [key = value] or [key != value]";
  if (data[index].kind != Kind::kVector) return source_.Expected(data[index].offset, "a list of guards");
  std::vector<TransactionGuard> guards;
  for (uint32_t i = index + 1; i < data[index].next; i = data[i].next) {
    if (data[i].kind != Kind::kVector || data[i].integer != 3) return source_.Expected(data[i].offset, kExpected);
    const std::vector<uint32_t> parts = data.ChildrenOf(i);
    const std::string_view comparison = data[parts[1]].text;
    if (comparison != "=" && comparison != "!=") return source_.Expected(data[parts[1]].offset, kExpected);
    absl::StatusOr<Key> key = ToKey(data, parts[0]);
    if (!key.ok()) return key.status();
    if (!step_prefix_.empty()) key = builder_.InternKey(step_prefix_ + last_name_);
    const bool equal = comparison == "=";
    guards.push_back({*key, equal ? TransactionGuard::Comparison::kEqual : TransactionGuard::Comparison::kNotEqual,
                      ToStored(data, parts[2])});
  }
  return guards;
}

}  // namespace lockstep::linearizability::format
