#include "spec/linearizability/format/unused_fields.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "base/shell_word.h"
#include "spec/linearizability/format/ignored_input.h"
#include "spec/linearizability/format/value_reader.h"

namespace lockstep::linearizability::format {
namespace {

std::string Advice(const UnusedField& field) {
  const std::string name(field.name), function(field.function);
  switch (field.place) {
    case UnusedField::Place::kResult:
      return absl::StrCat("the model cannot check the result ", Quoted(name), " of ", function,
                          "; define it with --model=FILE");
    case UnusedField::Place::kArgument:
      return absl::StrCat("the argument of this ", function,
                          " is unused, but may be a key; move it to the field \"key\"");
    case UnusedField::Place::kCode:
      return absl::StrCat("the result ", Quoted(name), " may say whether this ", function, " succeeded; pass ",
                          KindOf(function) == OperationKind::kAcquire ? ""
                                                                      : MapOption("previous=" + function + "." + name) +
                                                                            " if it is the value that was found, or ",
                          MapOption("swapped=" + function + "." + name), " if it is a flag");
    case UnusedField::Place::kLogText:
      return "this text is unused, but may be an operation; put it on its own line as `process :type :function value`";
    case UnusedField::Place::kConflict:
      break;
  }
  return absl::StrCat("the field ", Quoted(name), " does not fit the rest of this ", function,
                      "; give it its role with --map");
}

}  // namespace

bool IsIgnoredField(const ReadOptions& options, std::string_view function, std::string_view name) {
  const auto names_it = [&](const std::string& ignored) {
    return ignored == name || ignored == absl::StrCat(std::string(function), ".", std::string(name));
  };
  return std::ranges::any_of(options.ignored_fields, names_it) ||
         std::ranges::any_of(options.map.paths,
                             [&](const auto& entry) { return entry.role == Role::kIgnore && names_it(entry.path); });
}

void UnusedFields::Add(const UnusedField& field, uint32_t line) {
  constexpr size_t kNamesMax = 64;
  const std::string name = absl::StrCat(std::string(field.function), ".", std::string(field.name));
  const auto [entry, is_new] = caveats_.try_emplace(caveats_.size() < kNamesMax || caveats_.contains(name) ? name : "");
  const std::string option = "--ignore-field=" + ShellWord(name);
  if (is_new) {
    entry->second = {absl::StrCat("line ", line, ": ", Advice(field), ", or pass ", option), option,
                     Reading::Overturns::kPass};
  }
  // One more result cannot explain a violation.
  if (field.place != UnusedField::Place::kResult) entry->second.overturns = Reading::Overturns::kEither;
}

std::vector<Caveat> UnusedFields::Caveats() const {
  std::vector<Caveat> caveats;
  caveats.reserve(caveats_.size());
  for (const auto& [name, caveat] : caveats_) caveats.push_back(caveat);
  return caveats;
}

}  // namespace lockstep::linearizability::format
