#include "spec/linearizability/format/wrapper.h"

#include <algorithm>

#include "base/status_macros.h"
#include "spec/linearizability/format/edn.h"
#include "spec/linearizability/format/ignored_input.h"
#include "spec/linearizability/format/json.h"
#include "spec/linearizability/format/spelling.h"

namespace lockstep::linearizability::format {
namespace {

bool IsListOfObjects(const Data& data, uint32_t index) {
  return data[index].kind == Datum::Kind::kVector && data[index].integer != 0 &&
         data[index + 1].kind == Datum::Kind::kMap;
}

}  // namespace

absl::Status Wrapper::Unwrap(Data& data, EventTaker& taker, const TakeObject& take) {
  const uint32_t list = may_wrap_ && data[0].kind == Datum::Kind::kMap ? ListIn(data) : Event::kAbsent;
  may_wrap_ = list != Event::kAbsent;
  if (const auto entry = std::ranges::find(options_.map.paths, Role::kRecords, &FieldMap::Path::role);
      !may_wrap_ && entry != options_.map.paths.end())
    return entry->path.ends_with('*') ? UnwrapNamedLists(data, entry->path, taker, take)
                                      : UnwrapGroups(data, entry->path, taker, take);
  if (!may_wrap_) return take(data);
  taker.BeginPart();
  LOCKSTEP_RETURN_IF_ERROR(CheckOthers(data, list, taker));
  return TakeItems(data, list, take);
}

absl::Status Wrapper::TakeItems(const Data& data, uint32_t list, const TakeObject& take) const {
  Data object;
  for (const uint32_t child : data.ChildrenOf(list)) {
    if (data[child].kind != Datum::Kind::kMap) return source_.Expected(data[child].offset, "a record, an object {...}");
    object.Clear();
    for (uint32_t i = child; i < data[child].next; ++i) object.AddShifted(data[i], 0 - child);
    LOCKSTEP_RETURN_IF_ERROR(take(object));
  }
  return absl::OkStatus();
}

absl::Status Wrapper::UnwrapGroups(Data& data, const std::string& records, EventTaker& taker, const TakeObject& take) {
  for (const auto& [path, groups] : PathsIn(data)) {
    const std::string name = records.substr(records.starts_with(path + ".") ? path.size() + 1 : 0);
    if (!IsListOfObjects(data, groups) || FieldOf(data, groups + 1, name) == Event::kAbsent) continue;
    LOCKSTEP_RETURN_IF_ERROR(CheckOthers(data, groups, taker));
    for (const uint32_t group : data.ChildrenOf(groups)) {
      LOCKSTEP_RETURN_IF_ERROR(TakeGroup(data, group, name, taker, take));
    }
    return absl::OkStatus();
  }
  return NoArrayAt(data, records);
}

absl::Status Wrapper::UnwrapNamedLists(Data& data, const std::string& records, EventTaker& taker,
                                       const TakeObject& take) {
  uint32_t object = records == "*" ? 0 : Event::kAbsent;
  for (const auto& [path, value] : PathsIn(data)) {
    if (path + ".*" == records) object = value;
  }
  if (object == Event::kAbsent || data[object].kind != Datum::Kind::kMap) return NoArrayAt(data, records);
  LOCKSTEP_RETURN_IF_ERROR(CheckOthers(data, object, taker));
  for (uint32_t key = object + 1; key < data[object].next; key = data[data[key].next].next) {
    const uint32_t list = data[key].next;
    if (data[list].kind != Datum::Kind::kVector) return source_.Expected(data[list].offset, "an array of records");
    taker.Ignore("name of a list of records");
    taker.BeginPart();
    LOCKSTEP_RETURN_IF_ERROR(TakeItems(data, list, take));
  }
  return absl::OkStatus();
}

absl::Status Wrapper::NoArrayAt(const Data& data, const std::string& records) const {
  return source_.ErrorAt(data[0].offset,
                         "this object has no array at " + Quoted(records) + "; correct or remove --map records=");
}

absl::Status Wrapper::TakeGroup(const Data& data, uint32_t group, const std::string& records, EventTaker& taker,
                                const TakeObject& take) const {
  const uint32_t list = data[group].kind == Datum::Kind::kMap ? FieldOf(data, group, records) : Event::kAbsent;
  if (list == Event::kAbsent || data[list].kind != Datum::Kind::kVector)
    return source_.Expected(data[group].offset, "an object with the array " + Quoted(records));
  for (uint32_t key = group + 1; key < data[group].next; key = data[data[key].next].next) {
    if (data[key].next == list) continue;
    const std::string name = Spelling(data[key]);
    const auto names_client = [&](const FieldMap::Path& entry) {
      return entry.role == Role::kClient && entry.path == name;
    };
    if (!IsIgnoredField(options_, "", name) && std::ranges::none_of(options_.map.paths, names_client)) {
      return source_.ErrorAt(data[key].offset, "the field " + Quoted(name) +
                                                   " may be part of the history; move it into the records, or pass " +
                                                   MapOption("ignore=" + name));
    }
    taker.Ignore("field " + Quoted(name) + " beside the records");
  }
  taker.BeginPart();
  return TakeItems(data, list, take);
}

std::vector<std::pair<std::string, uint32_t>> Wrapper::PathsIn(const Data& data) const {
  std::vector<std::pair<std::string, uint32_t>> paths = {{"", 0}};
  for (size_t i = 0; i < paths.size(); ++i) {
    const auto [path, object] = paths[i];
    if (data[object].kind != Datum::Kind::kMap || (i != 0 && IsIgnoredField(options_, "", data[object - 1].text)))
      continue;
    for (uint32_t key = object + 1; key < data[object].next; key = data[data[key].next].next)
      paths.emplace_back((i == 0 ? "" : path + ".") + Spelling(data[key]), data[key].next);
  }
  paths.erase(paths.begin());
  return paths;
}

bool Wrapper::HasRole(Data& data, uint32_t object, std::initializer_list<Role> roles) {
  const Fields& fields = finder_.Find(data, object);
  return std::ranges::any_of(roles, [&](Role role) { return fields.Find(role) != nullptr; });
}

bool Wrapper::HoldsOperations(Data& data, uint32_t list) {
  return IsListOfObjects(data, list) && HasRole(data, list + 1, {Role::kOp, Role::kCall});
}

bool Wrapper::IsOnlyObject(const Data& data) const {
  const auto ends_file = [&](auto scanner) {
    Data again;
    return scanner.Read(again) && SkipJsonComments(source_.text(), scanner.offset()) == source_.text().size();
  };
  return syntax_ == Syntax::kEdn ? ends_file(EdnScanner(source_.text(), data[0].offset))
                                 : ends_file(JsonScanner(source_.text(), data[0].offset));
}

uint32_t Wrapper::ListIn(Data& data) {
  const auto paths = PathsIn(data);
  if (const auto entry = std::ranges::find(options_.map.paths, Role::kRecords, &FieldMap::Path::role);
      entry != options_.map.paths.end()) {
    for (const auto& [path, value] : paths) {
      if (Normalized(path) == Normalized(entry->path) && data[value].kind == Datum::Kind::kVector) return value;
    }
    return Event::kAbsent;
  }
  if (HasRole(data, 0, {Role::kOp})) return Event::kAbsent;
  uint32_t longest = Event::kAbsent;
  for (const auto& [path, value] : paths) {
    const bool is_named = IsOneOf(Normalized(path), {"operations", "history", "ops", "records", "events"});
    if (is_named &&
        (HoldsOperations(data, value) || (data[value].kind == Datum::Kind::kVector && data[value].integer == 0)))
      return value;
    if (IsListOfObjects(data, value) && (longest == Event::kAbsent || data[value].integer > data[longest].integer))
      longest = value;
  }
  // An operation may have a list too, such as that of its attempts.
  return longest != Event::kAbsent && (IsOnlyObject(data) || HasRole(data, longest + 1, {Role::kOp})) ? longest
                                                                                                      : Event::kAbsent;
}

absl::Status Wrapper::CheckOthers(Data& data, uint32_t list, EventTaker& taker) {
  for (const auto& [path, value] : PathsIn(data)) {
    if ((value <= list && list < data[value].next) || (list <= value && value < data[list].next)) continue;
    const std::string name = Spelling(data[value - 1]);
    if (!path.contains('.')) taker.Ignore("field " + Quoted(name) + " beside the records");
    if (IsIgnoredField(options_, "", name)) continue;
    const std::string subject = "the field " + Quoted(name) + " may be part of the history; ";
    const bool is_alike = IsListOfObjects(data, value) && IsListOfObjects(data, list) && data[value + 1].integer != 0 &&
                          FieldOf(data, list + 1, data[value + 2].text) != Event::kAbsent;
    if (is_alike || HoldsOperations(data, value)) {
      return source_.ErrorAt(
          data[value - 1].offset,
          subject + "put all records of the run in one list, or each list in a file and pass --join; if all " +
              "fields beside it are lists of clients, and not of keys, pass " +
              MapOption("records=" + path.substr(0, path.size() - name.size()) + "*"));
    }
    const bool is_initial = Normalized(name).starts_with("init") && data[value].kind != Datum::Kind::kNil;
    if (!is_initial && Normalized(name) != "key") continue;
    return source_.ErrorAt(data[value - 1].offset,
                           subject +
                               (is_initial ? "give its value with --initial, and" : "move it into the records, or") +
                               " pass --ignore-field=" + name);
  }
  return absl::OkStatus();
}

}  // namespace lockstep::linearizability::format
