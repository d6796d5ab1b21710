#include "spec/linearizability/declared/declared_model.h"

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "spec/linearizability/declared/dead_rules.h"
#include "spec/linearizability/declared/parser.h"
#include "spec/linearizability/format/event.h"
#include "spec/linearizability/format/numbers.h"

namespace lockstep::linearizability::declared {
namespace {

using format::Data;
using format::Datum;
using format::Event;

// Returns the canonical text of a value. A user-defined model represents a collection or a tagged value by this text.
std::string DatumText(const Data& data, uint32_t index) {
  using Kind = Datum::Kind;
  const Datum& datum = data[index];
  const std::string tag = datum.tag.empty() ? "" : std::string(datum.tag) + " ";
  if (datum.kind == Kind::kNil) return tag + "nil";
  if (datum.kind == Kind::kBoolean) return tag + (datum.integer != 0 ? "true" : "false");
  if (datum.kind == Kind::kInteger) return tag + std::to_string(datum.integer);
  if (datum.kind == Kind::kNumber) return tag + format::CanonicalNumber(datum.text);
  if (datum.kind < Kind::kVector) return absl::StrCat(tag, "\"", absl::CEscape(std::string(datum.text)), "\"");
  std::vector<std::string> items;
  for (uint32_t child = index + 1; child < datum.next; child = data[child].next) {
    items.push_back(DatumText(data, child));
    if (datum.kind != Kind::kMap) continue;
    child = data[child].next;
    items.back() += " " + DatumText(data, child);
  }
  if (datum.kind == Kind::kVector) return absl::StrCat(tag, "[", absl::StrJoin(items, " "), "]");
  std::ranges::sort(items);
  return absl::StrCat(tag, datum.kind == Kind::kSet ? "#{" : "{", absl::StrJoin(items, " "), "}");
}

bool Match(const Pattern& pattern, const Data& data, uint32_t index, std::vector<Scalar>& locals) {
  switch (pattern.kind) {
    case Pattern::Kind::kAnything:
      return true;
    case Pattern::Kind::kName:
      locals[pattern.local] = ValueOf(data, index);
      return true;
    case Pattern::Kind::kConstant:
      return ValueOf(data, index) == pattern.constant;
    case Pattern::Kind::kList: {
      if (index == Event::kAbsent || data[index].kind != Datum::Kind::kVector) return false;
      const std::vector<uint32_t> items = data.ChildrenOf(index);
      if (items.size() != pattern.parts.size()) return false;
      for (size_t i = 0; i < items.size(); ++i) {
        if (!Match(pattern.parts[i], data, items[i], locals)) return false;
      }
      return true;
    }
    case Pattern::Kind::kMap:
      break;
  }
  if (index == Event::kAbsent || data[index].kind != Datum::Kind::kMap) return false;
  for (size_t i = 0; i < pattern.keys.size(); ++i) {
    const uint32_t field = format::FieldOf(data, index, pattern.keys[i]);
    if (field == Event::kAbsent || !Match(pattern.parts[i], data, field, locals)) return false;
  }
  return true;
}

}  // namespace

Scalar ValueOf(const Data& data, uint32_t index) {
  if (index == Event::kAbsent || data[index].kind == Datum::Kind::kNil) return Nil();
  if (!data[index].tag.empty() || data[index].kind >= Datum::Kind::kVector) return DatumText(data, index);
  if (data[index].kind == Datum::Kind::kInteger) return data[index].integer;
  if (data[index].kind == Datum::Kind::kBoolean) return data[index].integer != 0;
  if (data[index].kind != Datum::Kind::kNumber) return std::string(data[index].text);
  const std::string number = DatumText(data, index);
  const std::optional<int64_t> integer = format::IntegerIn(number);
  return integer ? Scalar(*integer) : Scalar(number);
}

absl::StatusOr<DeclaredModel> DeclaredModel::Parse(const format::Source& source) {
  const std::string_view text = source.text();
  for (size_t at = 0; at + 1 < text.size(); ++at) {
    if (text[at] == '\r' && text[at + 1] != '\n') return source.Expected(at + 1, "a newline after the carriage return");
  }
  DeclaredModel model(source);
  if (absl::Status status = Parser(model).Parse(); !status.ok()) return status;
  if (absl::Status status = RefuseDeadRules(model); !status.ok()) return status;
  return model;
}

bool DeclaredModel::Knows(std::string_view function) const {
  return std::any_of(rules_.begin(), rules_.end(), [&](const Rule& rule) { return rule.function == function; });
}

bool DeclaredModel::HasFailureRule(std::string_view function) const {
  return std::any_of(rules_.begin(), rules_.end(),
                     [&](const Rule& rule) { return rule.function == function && !rule.is_done; });
}

std::string DeclaredModel::functions() const {
  std::string names;
  for (size_t i = 0; i < rules_.size(); ++i) {
    const bool is_new = std::none_of(rules_.begin(), rules_.begin() + static_cast<ptrdiff_t>(i),
                                     [&](const Rule& rule) { return rule.function == rules_[i].function; });
    if (is_new) names += (names.empty() ? "" : ", ") + rules_[i].function;
  }
  return names;
}

std::vector<Fitting> DeclaredModel::MatchRequest(std::string_view function, const Scalar& process, const Scalar& key,
                                                 const Data& data, uint32_t value) const {
  std::vector<Fitting> fitting;
  for (size_t i = 0; i < rules_.size(); ++i) {
    if (rules_[i].function != function) continue;
    Fitting one{i, std::vector<Scalar>(rules_[i].locals)};
    one.locals[kProcessLocal] = process;
    one.locals[kKeyLocal] = key;
    if (Match(rules_[i].request_pattern, data, value, one.locals)) fitting.push_back(std::move(one));
  }
  return fitting;
}

std::vector<Fitting> DeclaredModel::MatchResponse(const std::vector<Fitting>& candidates, bool is_done,
                                                  const Data& data, uint32_t value) const {
  std::vector<Fitting> fitting;
  for (Fitting one : candidates) {
    const Rule& rule = rules_[one.rule];
    if (rule.is_done == is_done && Match(rule.response_pattern, data, value, one.locals))
      fitting.push_back(std::move(one));
  }
  return fitting;
}

bool DeclaredModel::Uses(size_t local) const {
  bool uses = false;
  for (const Rule& rule : rules_) {
    for (const Line& line : rule.lines) {
      ForEachPart(line, [&](const Expression& part) {
        uses = uses || (part.kind == Expression::Kind::kLocal && part.number == local);
      });
    }
  }
  return uses;
}

}  // namespace lockstep::linearizability::declared
