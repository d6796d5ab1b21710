#include "spec/linearizability/format/fields.h"

#include <algorithm>
#include <iomanip>
#include <span>
#include <sstream>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_replace.h"
#include "spec/linearizability/format/csv.h"
#include "spec/linearizability/format/custom_functions.h"
#include "spec/linearizability/format/event_time.h"
#include "spec/linearizability/format/numbers.h"
#include "spec/linearizability/format/outcomes.h"
#include "spec/linearizability/format/spelling.h"
#include "spec/linearizability/format/value_reader.h"
#include "spec/linearizability/one_line.h"

namespace lockstep::linearizability::format {
namespace {

using Kind = Datum::Kind;

// Returns true if data[object] has a field whose normalized name satisfies `holds`.
template <typename Predicate>
bool HasName(const Data& data, uint32_t object, Predicate holds) {
  if (data[object].kind != Kind::kMap) return false;
  for (uint32_t key = object + 1; key < data[object].next; key = data[data[key].next].next) {
    if (holds(Normalized(data[key].text))) return true;
  }
  return false;
}

// A documented name has its role only if the value has a type that fits.
bool TypeFits(Role role, const Data& data, uint32_t value) {
  if (data[value].kind == Kind::kNil) return true;
  if (role <= Role::kDuration) {
    const Datum time = TimeDatum(data, value);
    return time.kind == Kind::kInteger || time.kind == Kind::kNumber ||
           (time.kind == Kind::kText &&
            (time.text.empty() || absl::ascii_isdigit(time.text[0]) || time.text[0] == '-'));
  }
  if (role >= Role::kSuccess && role <= Role::kTimeout) return FlagOf(data[value]).has_value();
  return data[value].kind < Kind::kVector || (role != Role::kOp && role != Role::kClient && role != Role::kPhase);
}

// In a record, a field such as `type` that has no other role holds the outcome if it has a word for one.
bool HoldsOutcome(const Column& column, const Datum& value) {
  return IsOneOf(column.plain_name, {"type", "kind", "state", "code", "result"}) &&
         StatusWord(value.text) <= OutcomeWord::kAbsent;
}

// Appends the list of the words of the text data[index], and returns its index. Each word is read like a cell of a
// table.
uint32_t AddWords(Data& data, uint32_t index) {
  const size_t offset = data[index].offset;
  std::istringstream text{std::string(data[index].text)};
  const uint32_t list = data.Begin(Kind::kVector, offset);
  int64_t count = 0;
  // A quote that is not closed fails the stream, and leaves the rest of the text in `word`.
  for (std::string word; text >> std::quoted(word) || !word.empty(); ++count, word.clear()) {
    const uint32_t item = data.size();
    AddCell(word, offset, data);
    data.at(item).cell = data.Keep(word);
  }
  data.End(list, count);
  return list;
}

// Adds the entries of `paths` that name the column. A path that is spelled exactly overrules those that are not.
void AddEntries(const std::vector<FieldMap::Path>& paths, Column& column) {
  const std::string plain = Normalized(column.path);
  const bool has_exact = std::ranges::contains(paths, column.path, &FieldMap::Path::path);
  // A bare name ignores a field at any depth, unless the field has a role that the check needs.
  const Role own = column.documented.role;
  const bool is_dispensable = !has_exact && (own == Role::kUnknown || own == Role::kOutcome || own == Role::kError);
  for (const auto& [role, spelled] : paths) {
    const std::string path = Normalized(spelled);
    const auto add_for_function = [&](const std::string& end) {
      if (path.ends_with("." + end)) column.entries.push_back({role, path.substr(0, path.size() - end.size() - 1)});
    };
    if (has_exact ? spelled == column.path : path == plain) column.entries.push_back({role, ""});
    add_for_function(plain);
    if (role == Role::kIgnore && plain != column.plain_name) {
      if (is_dispensable && path == column.plain_name) column.entries.push_back({role, ""});
      add_for_function(column.plain_name);
    }
    const size_t at = ("." + path).rfind("." + plain + ".");
    if (at == std::string::npos) continue;
    column.has_entries_below = true;
    column.has_items = column.has_items || absl::ascii_isdigit(path[at + plain.size() + 1]);
    // The neighbours of the argument or the result keep their documented names.
    if (column.holds == Part::kOther && at == 0 && path.rfind('.') == plain.size())
      column.holds = role == Role::kInput ? Part::kInput : role == Role::kOutput ? Part::kOutput : Part::kOther;
  }
}

}  // namespace

const Field* Fields::Find(Role role) const {
  const auto weight = [this](const Field& field) {
    return std::pair(!IsZeroValue(*data, field.value), (*data)[field.value].kind != Kind::kNil);
  };
  const Field* best = nullptr;
  for (const Field& field : all) {
    if (field.role == role && (best == nullptr || weight(field) > weight(*best))) best = &field;
  }
  return best;
}

std::string Fields::Joined(Role role) const {
  std::vector<std::pair<std::string_view, std::string>> texts;
  for (const Field& field : all) {
    if (field.role == role && (*data)[field.value].kind != Kind::kNil)
      texts.emplace_back(field.column->path, Spelling((*data)[field.value]));
  }
  std::ranges::sort(texts);
  std::string joined;
  for (const auto& [path, text] : texts) joined += (joined.empty() ? "" : "/") + text;
  return joined;
}

std::vector<uint32_t> Fields::KeyParts() const {
  std::vector<const Field*> parts;
  for (const Field& field : all) {
    if (field.role != Role::kScope && field.role != Role::kKey) continue;
    // The input, the output and the record may each repeat a part.
    const auto repeats = [&](const Field* part) {
      return part->column->plain_name == field.column->plain_name && AreEqual(*data, part->value, field.value);
    };
    const bool is_blank = (*data)[field.value].kind == Kind::kNil ||
                          (field.role == Role::kKey && (*data)[field.value].kind == Kind::kText &&
                           IsZeroValue(*data, field.value) && Find(Role::kKey) != &field);
    if (!is_blank && std::ranges::none_of(parts, repeats)) parts.push_back(&field);
  }
  std::ranges::sort(parts, {}, [](const Field* part) {
    return std::pair<bool, std::string_view>(part->role == Role::kKey, part->column->path);
  });
  std::vector<uint32_t> values;
  values.reserve(parts.size());
  for (const Field* part : parts) values.push_back(part->value);
  return values;
}

std::vector<std::string> Fields::QuotableTexts() const {
  std::vector<std::string> texts = texts_of_call;
  for (const Field& field : all) {
    const bool is_own = field.role == Role::kKey || (field.role >= Role::kValue && field.role <= Role::kNew);
    if (is_own || (field.role == Role::kUnknown && (*data)[field.value].kind == Kind::kText))
      texts.push_back(Spelling((*data)[field.value]));
  }
  return texts;
}

bool AreEqual(const Data& data, uint32_t a, uint32_t b) {
  if (a == Fields::kAbsent || b == Fields::kAbsent || data[a].next - a != data[b].next - b) return false;
  for (const uint32_t end = data[a].next; a < end; ++a, ++b) {
    if (data[a].kind != data[b].kind || data[a].text != data[b].text || data[a].integer != data[b].integer)
      return false;
  }
  return true;
}

std::optional<bool> FlagOf(const Datum& datum) {
  if (datum.kind == Kind::kBoolean) return datum.integer != 0;
  bool flag = false;
  return absl::SimpleAtob(datum.kind == Kind::kNumber ? CanonicalNumber(datum.text) : Spelling(datum), &flag)
             ? std::optional(flag)
             : std::nullopt;
}

bool IsCondition(const Data& data, const Field& field) {
  if (!field.is_mapped || IsZeroValue(data, field.value)) return false;
  return field.role == Role::kOld || (field.role == Role::kIfAbsent && FlagOf(data[field.value]) != false);
}

FieldFinder::FieldFinder(const ReadOptions& options, Layout layout)
    : options_(options), layout_(layout), paths_(options.map.paths), root_{.holds = Part::kRecord} {
  for (const std::string& name : options.ignored_fields) paths_.push_back({Role::kIgnore, name});
  std::erase_if(paths_, [](const FieldMap::Path& entry) { return entry.role == Role::kRecords; });
  depends_on_function_ = (options.functions != nullptr && layout != Layout::kEvents) ||
                         std::ranges::any_of(paths_, [](const auto& entry) { return entry.path.contains('.'); });
}

Column& FieldFinder::ChildOf(Column& parent, std::string_view name, uint32_t value) {
  const auto known = parent.children.find(absl::string_view(name.data(), name.size()));
  if (known != parent.children.end()) return *known->second;
  Column& column = *(parent.children[std::string(name)] = std::make_unique<Column>());
  // A path must fit into a line of a map.
  column.name = absl::StrReplaceAll(absl::StripAsciiWhitespace(OneLine(std::string(name))), {{",", ";"}});
  if (column.name.empty()) column.name = "\"\"";
  column.path = &parent == &root_ ? column.name : parent.path + "." + column.name;
  column.plain_name = Normalized(column.name);
  column.documented = LookUpName(column.plain_name, parent.holds, layout_);
  column.unit = UnitInName(column.name);
  column.is_flat = parent.holds == Part::kRecord;
  if (column.is_flat) column.holds = PartNamed(column.plain_name);
  AddEntries(paths_, column);
  for (const Column::Entry& entry : column.entries) {
    if (entry.role == Role::kInput || entry.role == Role::kOp) column.holds = Part::kInput;
    if (entry.role == Role::kOutput) column.holds = Part::kOutput;
  }
  const auto is_start = [](const std::string& inner) {
    return LookUpName(inner, Part::kRecord, Layout::kRecords).role == Role::kCall;
  };
  if (&parent == &root_ && IsOneOf(column.plain_name, {"operation", "op", "record", "entry"}) &&
      HasName(*fields_.data, value, is_start))
    column.holds = Part::kRecord;
  if (layout_ == Layout::kEvents) column.holds = Part::kOther;
  return column;
}

void FieldFinder::Walk(Data& data, Column& parent, uint32_t collection) {
  const bool is_object = data[collection].kind == Kind::kMap;
  int position = 0;
  for (uint32_t at = collection + 1; at < data[collection].next; ++position) {
    const uint32_t value = is_object ? data[at].next : at;
    Column& column = !is_object              ? ChildOf(parent, std::to_string(position), value)
                     : data[at].text.empty() ? ChildOf(parent, Spelling(data[at]), value)
                                             : ChildOf(parent, data[at].text, value);
    if (column.has_items && data[value].kind == Kind::kText) {
      Walk(data, column, AddWords(data, value));
    } else if (!AddForModel(parent, column, collection) && !AddMapped(data, column, value)) {
      AddDocumented(data, column, value);
    }
    at = data[value].next;
  }
}

bool FieldFinder::AddForModel(const Column& parent, const Column& column, uint32_t object) {
  if (options_.functions == nullptr || layout_ == Layout::kEvents || fields_.function.empty()) return false;
  bool is_used = false;
  for (const auto& [role, part] : {std::pair(Role::kInput, Part::kInput), std::pair(Role::kOutput, Part::kOutput)}) {
    if (parent.holds != part && parent.holds != Part::kRecord) continue;
    if (!options_.functions->UsesField(fields_.function, role == Role::kOutput, column.name)) continue;
    fields_.all.push_back({role, object, &column, /*is_mapped=*/true, /*is_waived=*/false, /*is_object=*/true});
    is_used = true;
  }
  const Role own = column.documented.role;
  return is_used && own != Role::kKey && own != Role::kError && own != Role::kTimeout;
}

bool FieldFinder::AddMapped(Data& data, Column& column, uint32_t value) {
  if (column.entries.empty()) return false;
  std::vector<Role> roles, of_function;
  for (const auto& [role, function] : column.entries) {
    const bool applies = function.empty() || function == Normalized(fields_.function) ||
                         function == Normalized(fields_.spelled_function);
    std::vector<Role>& list = function.empty() ? roles : of_function;
    if (applies && !std::ranges::contains(list, role)) list.push_back(role);
  }
  // For one function, `ignore` leaves a value or a result in place, where it may still be needed or be a status.
  const auto is_value = [](Role role) { return role >= Role::kValue && role <= Role::kOutput; };
  const bool is_waived = std::ranges::contains(of_function, Role::kIgnore) &&
                         (roles.empty() ? is_value(column.documented.role) : std::ranges::any_of(roles, is_value));
  if (is_waived) std::erase(of_function, Role::kIgnore);
  if (!of_function.empty()) roles = of_function;
  if (std::ranges::contains(roles, Role::kIgnore) && !std::ranges::contains(roles, Role::kPair))
    roles = {Role::kIgnore};
  const size_t first = fields_.all.size();
  if (roles.empty() && is_waived) AddDocumented(data, column, value);
  const auto is_documented = [&](const std::string& name) {
    return LookUpName(name, column.holds, layout_).role != Role::kUnknown;
  };
  for (Role role : roles) {
    const bool is_object = data[value].kind == Kind::kMap;
    if (role == Role::kIgnore && data[value].kind >= Kind::kVector && column.has_entries_below) {
      Walk(data, column, value);
      for (Field& inner : std::span(fields_.all).subspan(first)) {
        if (!inner.is_mapped) inner = {Role::kIgnore, inner.value, inner.column, /*is_mapped=*/true};
      }
    } else if (is_object && (role == Role::kOp || (role == Role::kOutcome && column.has_entries_below))) {
      // An object with one field is a tagged union, whose tag is the function or the outcome.
      if (data[value].integer == 2 && !HasName(data, value, is_documented))
        fields_.all.push_back({role, value + 1, &column, /*is_mapped=*/true});
      Walk(data, column, value);
    } else if (is_object && (role == Role::kInput || role == Role::kOutput) && layout_ != Layout::kEvents &&
               (column.has_entries_below || data[value].integer == 0 || HasName(data, value, is_documented))) {
      Walk(data, column, value);
    } else {
      if (role == Role::kInput && column.is_flat && !options_.map.Has(Role::kOutput)) role = Role::kValue;
      fields_.all.push_back({role, value, &column, /*is_mapped=*/true});
    }
  }
  for (size_t i = first; i < fields_.all.size(); ++i) fields_.all[i].is_waived |= is_waived;
  return !roles.empty() || is_waived;
}

void FieldFinder::AddDocumented(Data& data, Column& column, uint32_t value) {
  const Kind kind = data[value].kind;
  Role role = TypeFits(column.documented.role, data, value) ? column.documented.role : Role::kUnknown;
  // Only Jepsen's events, which have a process, are known to use names such as `node` for bookkeeping.
  if (role == Role::kIgnore && column.name != "#" && FieldOf(data, 0, "process") == Fields::kAbsent)
    role = Role::kUnknown;
  const bool has_fields = kind == Kind::kMap && data[value].integer != 0 && TimeDatum(data, value).kind == Kind::kMap;
  const bool is_part = kind == Kind::kMap && column.holds != Part::kOther;
  if (is_part || (has_fields && role == Role::kUnknown) || (kind >= Kind::kVector && column.has_entries_below))
    return Walk(data, column, value);
  if (layout_ != Layout::kEvents && (role == Role::kOp || role == Role::kUnknown) && HoldsOutcome(column, data[value]))
    role = Role::kOutcome;
  if (role == Role::kPhase && layout_ != Layout::kEvents && KindOf(data[value].text)) role = Role::kOp;
  // Porcupine's records have an unused `Metadata`, and the lines of a table may end with a separator.
  if (kind == Kind::kNil && (column.has_entries_below || IsOneOf(column.plain_name, {"metadata", "unnamed"}))) return;
  fields_.all.push_back({role, value, &column});
}

void FieldFinder::SettleRivals() {
  uint32_t seen = 0, repeated = 0;
  const auto bit = [](Role role) { return uint32_t{1} << static_cast<int>(role); };
  for (const Field& field : fields_.all) {
    repeated |= seen & bit(field.role);
    seen |= bit(field.role);
  }
  fields_.is_plain = ((repeated & ~bit(Role::kIgnore)) |
                      (seen & (bit(Role::kUnknown) | bit(Role::kOutcome) | bit(Role::kError)))) == 0;
  if (fields_.is_plain && layout_ == Layout::kEvents && options_.map.paths.empty()) return;
  const auto has_name = [this](Role role, std::string_view prefix) {
    return std::ranges::any_of(fields_.all, [&](const Field& field) {
      return field.role == role && field.column->plain_name.starts_with(prefix);
    });
  };
  for (Field& field : fields_.all) {
    if (field.role == Role::kOutcome && (*fields_.data)[field.value].kind == Kind::kBoolean &&
        MappedOutcome(fields_, field, options_.map) == nullptr)
      field.role = Role::kSuccess;
    if (field.is_mapped) continue;
    // Beside `invoke`, a bare `response` is a time. Beside a value, or in a pair, a bare `request` may be a number.
    if (field.column->plain_name == "response" && has_name(Role::kCall, "invo") && !has_name(Role::kReturn, ""))
      field.role = Role::kReturn;
    if (field.column->plain_name == "request" && (has_name(Role::kValue, "") || layout_ != Layout::kRecords))
      field.role = Role::kUnknown;
    if (field.role > Role::kClient && field.role != Role::kPair) continue;
    const auto outranks = [&](const Field& other) {
      return other.role == field.role && !other.is_mapped &&
             other.column->documented.rank < field.column->documented.rank;
    };
    if ((options_.map.Has(field.role) && field.role != Role::kValue) || std::ranges::any_of(fields_.all, outranks)) {
      field.role = HoldsOutcome(*field.column, (*fields_.data)[field.value]) ? Role::kOutcome : Role::kUnknown;
      fields_.is_plain = false;
    }
  }
}

void FieldFinder::DropIdleRoles() {
  const Field* phase = fields_.Find(Role::kPhase);
  const bool returns = phase != nullptr && phase->value == fields_[Role::kOp] &&
                       WordOf(fields_, *phase, options_.map) != OutcomeWord::kInvoke;
  std::erase_if(fields_.all, [&](const Field& field) {
    if (field.role == Role::kOp) return returns;
    return field.role == Role::kUnknown && (*fields_.data)[field.value].kind == Kind::kNil &&
           !field.column->entries.empty();
  });
}

void FieldFinder::SetFunction(std::string_view of_call) {
  const Field* op = fields_.Find(Role::kOp);
  const bool has_own = op != nullptr && (*fields_.data)[op->value].kind != Kind::kNil;
  fields_.spelled_function = has_own ? Spelling((*fields_.data)[op->value]) : std::string(of_call);
  fields_.function = has_own ? (*fields_.data)[op->value].text : of_call;
  if (has_own) op_column_ = op->column;
  if (fields_.spelled_function.empty() || op_column_ == nullptr) return;
  const FieldMap::Meaning* meaning =
      FindMeaning(options_.map.functions, "", op_column_->path, fields_.spelled_function);
  if (meaning != nullptr) fields_.function = meaning->name;
}

const Fields& FieldFinder::Find(Data& data, uint32_t root, std::string_view function) {
  fields_.data = &data;
  fields_.function = {};
  fields_.spelled_function.clear();
  fields_.texts_of_call.clear();
  // Some roles depend on the function, which the first pass finds.
  for (int pass = 0; pass < (depends_on_function_ ? 2 : 1); ++pass) {
    fields_.all.clear();
    Walk(data, root_, root);
    SettleRivals();
    if (!paths_.empty()) DropIdleRoles();
    if (pass == 0) SetFunction(function);
  }
  if (!paths_.empty() && KindOf(fields_.function) == OperationKind::kWrite &&
      std::ranges::any_of(fields_.all, [&](const Field& field) { return IsCondition(data, field); }))
    fields_.function = "cas";
  const auto skips = [&](const Field& field) {
    if (field.role == Role::kSkip) return data[field.value].kind != Kind::kNil;
    const FieldMap::Meaning* meaning = MappedOutcome(fields_, field, options_.map);
    return meaning != nullptr && meaning->name == "skip";
  };
  fields_.is_skipped =
      (options_.map.Has(Role::kSkip) || options_.map.HasOutcome("skip")) && std::ranges::any_of(fields_.all, skips);
  return fields_;
}

}  // namespace lockstep::linearizability::format
