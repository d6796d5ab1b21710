#include "server/lockstepd/flags.h"

#include <yaml-cpp/eventhandler.h>
#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <charconv>
#include <set>
#include <sstream>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "core/check.h"
#include "runtime/posix/file_calls.h"
#include "server/lockstepd/plain_text.h"
#include "server/member/settings.h"

namespace lockstep::server {
namespace {

absl::string_view View(std::string_view text) { return {text.data(), text.size()}; }

constexpr std::string_view kOlderPrefix = "experimental-";

const Flag* FindFlag(std::string_view name) {
  const auto flags = AllFlags();
  const auto at = std::find_if(flags.begin(), flags.end(), [name](const Flag& flag) { return flag.name == name; });
  if (at != flags.end()) return &*at;
  return name.starts_with(kOlderPrefix) ? FindFlag(name.substr(kOlderPrefix.size())) : nullptr;
}

// As Go writes them, or YAML.
std::optional<bool> ParseSwitch(std::string_view text) {
  const std::string lower = absl::AsciiStrToLower(View(text));
  for (const char* on : {"true", "t", "1", "yes", "y", "on"}) {
    if (lower == on) return true;
  }
  for (const char* off : {"false", "f", "0", "no", "n", "off"}) {
    if (lower == off) return false;
  }
  return std::nullopt;
}

std::optional<uint64_t> ParseNumber(std::string_view text) {
  uint64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return value;
}

std::string VariableOf(std::string_view flag) {
  return absl::StrCat("ETCD_", absl::StrReplaceAll(absl::AsciiStrToUpper(View(flag)), {{"-", "_"}}));
}

// The flag that a key of a configuration file means: its name, but for what its group says already.
std::string FlagOf(std::string_view group, const std::string& key) {
  if (group == "socket-options") return "socket-" + key;
  const std::string prefix = group == "peer-transport-security" ? "peer-" : "";
  if (!key.starts_with("allowed-")) return prefix + key;
  return absl::StrCat(prefix.empty() ? "client-" : prefix, "cert-", key);
}

bool IsGroup(std::string_view key) {
  return key == "client-transport-security" || key == "peer-transport-security" || key == "socket-options" ||
         key == "discovery-config";
}

// Returns the key that was probably meant by `key`, which may have capitals, underscores, the dashes of a flag, or
// invisible characters.
std::string IntendedKey(std::string_view key) {
  std::string intended;
  for (const char c : key) {
    if (absl::ascii_isalnum(c)) intended += absl::ascii_tolower(c);
    if ((c == '-' || c == '_') && !intended.empty()) intended += '-';
  }
  return intended.starts_with("etcd-") ? intended.substr(intended.find('-') + 1) : intended;
}

// Returns true if `text` starts or ends with a no-break space, a zero-width space or a typographic quotation mark.
bool HasWordProcessorMarks(std::string_view text) {
  constexpr std::string_view kMarks[] = {"\u00a0", "\u200b", "\u2018", "\u2019", "\u201c", "\u201d"};
  return std::ranges::any_of(kMarks,
                             [text](std::string_view mark) { return text.starts_with(mark) || text.ends_with(mark); });
}

absl::Status SayAll(const YAML::Node& node, std::string_view group, FlagValues& values) {
  std::set<std::string> keys;
  for (const auto& entry : node) {
    const auto key = entry.first.as<std::string>();
    const YAML::Node& value = entry.second;
    const auto refuse = [&](const std::string& why) {
      return absl::InvalidArgumentError(
          absl::StrCat("line ", entry.first.Mark().line + 1, ": the key '", absl::CHexEscape(key), "' ", why));
    };
    if (!keys.insert(key).second) values.AddRemark(absl::StrCat("the key '", key, "' is given more than once"));
    if (key == "data-dir") values.AddIgnoredValue(values.Text(key));
    if (value.IsMap() && group.empty() && IsGroup(key)) {
      if (const absl::Status status = SayAll(value, key, values); !status.ok()) return status;
      continue;
    }
    const Flag* flag = FindFlag(FlagOf(group, key));
    if (flag == nullptr) {
      if (IsGroup(key) && !value.IsNull()) return refuse("must start its line, and be followed by indented keys");
      const std::string intended = IntendedKey(key);
      if (intended != key && (IsGroup(intended) || FindFlag(FlagOf(group, intended)) != nullptr)) {
        return refuse(absl::StrCat("must be written as '", intended, "', and indented only with plain spaces"));
      }
      if (!IsGroup(key)) values.AddRemark(absl::StrCat("the key '", key, "' means nothing to lockstepd"));
      continue;
    }
    std::string text;
    if (value.IsSequence()) {
      for (const auto& part : value) absl::StrAppend(&text, text.empty() ? "" : ",", part.as<std::string>());
    } else if (value.IsScalar()) {
      text = value.as<std::string>();
    } else if (value.IsMap() && flag->kind != FlagKind::kIgnored) {
      return refuse("needs a value or a list, but is followed by further keys");
    }
    if (HasWordProcessorMarks(text)) return refuse("has typographic quotes or spaces around its value: use plain ones");
    if (text.empty()) continue;
    // etcd wants durations as nanoseconds there.
    if (flag->kind == FlagKind::kDuration && ParseNumber(text).has_value()) text += "ns";
    if (absl::Status status = values.Say(flag->name, text); !status.ok()) return status;
  }
  return absl::OkStatus();
}

// yaml-cpp finds an endless series of empty documents in some malformed input, such as a stray comma. YAML::LoadAll
// would run out of memory there.
bool HasEndlessDocuments(const std::string& text) {
  struct Ignorer final : YAML::EventHandler {
    using Style = YAML::EmitterStyle::value;
    void OnDocumentStart(const YAML::Mark&) override {}
    void OnDocumentEnd() override {}
    void OnNull(const YAML::Mark&, YAML::anchor_t) override {}
    void OnAlias(const YAML::Mark&, YAML::anchor_t) override {}
    void OnScalar(const YAML::Mark&, const std::string&, YAML::anchor_t, const std::string&) override {}
    void OnSequenceStart(const YAML::Mark&, const std::string&, YAML::anchor_t, Style) override {}
    void OnSequenceEnd() override {}
    void OnMapStart(const YAML::Mark&, const std::string&, YAML::anchor_t, Style) override {}
    void OnMapEnd() override {}
  } ignorer;
  std::istringstream in(text);
  YAML::Parser parser(in);
  for (size_t count = 0; parser.HandleNextDocument(ignorer); ++count) {
    if (count > text.size()) return true;
  }
  return false;
}

absl::Status ReadFile(const std::string& path, FlagValues& values) {
  const auto text = runtime::ReadWhole(runtime::SystemCalls::Kernel(), path);
  if (!text.ok()) return text.status();
  absl::Status status = ReadFlagsFromYaml(*text, values);
  const auto is_said = [&values](const Flag& flag) { return values.IsSaid(flag.name); };
  if (status.ok() && std::ranges::none_of(AllFlags(), is_said)) {
    if (!values.remarks().empty()) status = absl::InvalidArgumentError("no flag is set: " + values.remarks().front());
    values.AddRemark(absl::StrCat(path, " sets no flag, so all flags have their default values"));
  }
  if (status.ok()) return status;
  return absl::Status(status.code(), absl::StrCat(path, ": ", std::string(status.message())));
}

}  // namespace

std::string FlagValues::Text(std::string_view name) const {
  const auto at = said_.find(std::string(name));
  if (at != said_.end()) return at->second;
  const Flag* flag = FindFlag(name);
  LOCKSTEP_CHECK(flag != nullptr);
  return std::string(flag->fallback);
}

uint64_t FlagValues::Number(std::string_view name) const { return *ParseNumber(Text(name)); }

int64_t FlagValues::DurationMicros(std::string_view name) const { return *ParseDuration(Text(name)); }

std::vector<std::string> FlagValues::List(std::string_view name) const {
  std::vector<std::string> parts;
  for (const absl::string_view part : absl::StrSplit(Text(name), ',')) {
    const absl::string_view stripped = absl::StripAsciiWhitespace(part);
    if (!stripped.empty()) parts.emplace_back(stripped);
  }
  return parts;
}

absl::Status FlagValues::Say(std::string_view name, std::string_view value) {
  const Flag* flag = FindFlag(name);
  if (flag == nullptr) {
    return absl::InvalidArgumentError(
        absl::StrCat("there is no flag --", View(name), "; lockstepd --help lists those there are"));
  }
  const auto refuse = [&](std::string_view what) {
    return absl::InvalidArgumentError(absl::StrCat("--", View(name), "=", View(value), ": ", View(what)));
  };
  if (value.find('\r') != std::string_view::npos) {
    return absl::InvalidArgumentError(
        absl::StrCat("--", View(name), " contains a carriage return: save the file that sets it with Unix line ends"));
  }
  std::string text(value);
  switch (flag->kind) {
    case FlagKind::kSwitch: {
      const auto on = ParseSwitch(value);
      if (!on.has_value()) return refuse("true or false is wanted");
      text = *on ? "true" : "false";
      break;
    }
    case FlagKind::kNumber:
      if (!ParseNumber(value).has_value()) return refuse("a number is wanted, not below 0");
      break;
    case FlagKind::kDuration:
      if (!ParseDuration(value).has_value()) return refuse("a duration is wanted, such as 10m or 500ms");
      break;
    case FlagKind::kRefused:
      if (!value.empty() && value != "false" && value != flag->fallback) return refuse(flag->help);
      break;
    case FlagKind::kText:
    case FlagKind::kIgnored:
      break;
  }
  said_[std::string(flag->name)] = text;
  return absl::OkStatus();
}

absl::Status ReadFlagsFromYaml(const std::string& text, FlagValues& values) {
  const auto plain = ToPlainText(text);
  if (!plain.ok()) return plain.status();
  try {
    YAML::Node root;
    if (HasEndlessDocuments(*plain)) return absl::InvalidArgumentError("no YAML: flags are wanted, as NAME: VALUE");
    for (const YAML::Node& document : YAML::LoadAll(*plain)) {
      if (document.IsNull()) continue;
      if (!root.IsNull()) {
        return absl::InvalidArgumentError(absl::StrCat(
            "line ", document.Mark().line + 1, " begins a second YAML document: align the keys, and remove any '---'"));
      }
      root.reset(document);
    }
    if (root.IsNull()) return absl::OkStatus();
    if (!root.IsMap()) return absl::InvalidArgumentError("flags are wanted, as NAME: VALUE");
    return SayAll(root, "", values);
  } catch (const YAML::Exception& error) {
    return absl::InvalidArgumentError(absl::StrCat("no YAML: ", error.what()));
  }
}

bool IsUnknownVariable(std::string_view name) {
  const auto flags = AllFlags();
  return name.starts_with("ETCD_") && std::none_of(flags.begin(), flags.end(), [name](const Flag& flag) {
           return name == VariableOf(flag.name) ||
                  name == VariableOf(absl::StrCat(View(kOlderPrefix), View(flag.name)));
         });
}

absl::StatusOr<FlagValues> ReadFlags(const std::vector<std::string>& arguments, const Environment& environment) {
  FlagValues values;
  for (size_t i = 0; i < arguments.size(); ++i) {
    std::string_view argument = arguments[i];
    if (!argument.starts_with('-') || argument == "-" || argument == "--") {
      return absl::InvalidArgumentError(absl::StrCat("'", View(argument), "' is no flag"));
    }
    argument.remove_prefix(argument.starts_with("--") ? 2 : 1);
    const size_t equals = argument.find('=');
    const std::string_view name = argument.substr(0, equals);
    const Flag* flag = FindFlag(name);
    // Of a switch of etcd's that means nothing here the value is in the same word, if there is one.
    const bool is_idle = flag != nullptr && (flag->kind == FlagKind::kIgnored || flag->kind == FlagKind::kRefused);
    const bool bare_ignored = is_idle && (i + 1 == arguments.size() || arguments[i + 1].starts_with('-'));
    std::string_view value = "true";
    if (equals != std::string_view::npos) {
      value = argument.substr(equals + 1);
    } else if (flag != nullptr && flag->kind != FlagKind::kSwitch && !bare_ignored) {
      if (i + 1 == arguments.size())
        return absl::InvalidArgumentError(absl::StrCat("--", View(name), " wants a value"));
      value = arguments[++i];
    }
    if (absl::Status status = values.Say(name, value); !status.ok()) return status;
  }
  for (const Flag& flag : AllFlags()) {
    for (const std::string& name : {std::string(flag.name), absl::StrCat(View(kOlderPrefix), View(flag.name))}) {
      const auto value = environment(VariableOf(name));
      if (value.value_or("").empty() || values.IsSaid(flag.name)) continue;
      if (absl::Status status = values.Say(flag.name, *value); !status.ok()) {
        return absl::InvalidArgumentError(absl::StrCat(VariableOf(name), ": ", std::string(status.message())));
      }
    }
  }
  if (!values.IsSaid("config-file")) return values;
  FlagValues from_file;
  if (absl::Status status = ReadFile(values.Text("config-file"), from_file); !status.ok()) return status;
  from_file.AddIgnoredValue(values.Text("data-dir"));
  return from_file;
}

std::string DataDirectoryOf(const FlagValues& flags) {
  return flags.Text("data-dir").empty() ? flags.Text("name") + ".lockstep" : flags.Text("data-dir");
}

std::string FlagsHelp() {
  std::string help =
      "lockstepd: a replicated key-value store that speaks etcd's v3 protocol and ZooKeeper's.\n\n"
      "usage: lockstepd [--FLAG=VALUE ...]\n"
      "       lockstepd restore BACKUP [--FLAG=VALUE ...]   prepares a member of a new cluster from a backup of\n"
      "                                                     lockstepd or etcd, or from the data directory of\n"
      "                                                     etcd or ZooKeeper\n"
      "       lockstepd inspect DIR...                      describes data directories, and how to bring their\n"
      "                                                     cluster back\n"
      "       lockstepd export BACKUP DIR                   writes a backup's znodes as a data directory of "
      "ZooKeeper\n\n"
      "Every flag can also be set in the environment: --data-dir as ETCD_DATA_DIR.\n\n";
  const auto add = [&help](const auto& is_wanted) {
    for (const Flag& flag : AllFlags()) {
      if (!is_wanted(flag.kind)) continue;
      absl::StrAppend(&help, "  --", View(flag.name));
      if (!flag.fallback.empty()) absl::StrAppend(&help, "=", View(flag.fallback));
      absl::StrAppend(&help, "\n      ", View(flag.help), "\n");
    }
  };
  add([](FlagKind kind) { return kind != FlagKind::kIgnored && kind != FlagKind::kRefused; });
  help += "\nThese etcd flags are accepted and ignored:\n\n";
  add([](FlagKind kind) { return kind == FlagKind::kIgnored; });
  help += "\nThese etcd flags are rejected:\n\n";
  add([](FlagKind kind) { return kind == FlagKind::kRefused; });
  return help;
}

}  // namespace lockstep::server
