// The property: in no dialect does a violation pass or a valid history fail, with no options, with the printed map, or
// with its suggestions accepted. One edit of that map leads to the verdict.
// The environment variables DIALECTS and FIRST_DIALECT select the seeds.
#include <fnmatch.h>
#include <gtest/gtest.h>

#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "cli/check/command.h"
#include "cli/check/dialects.h"
#include "nlohmann/json.hpp"

namespace lockstep::cli {
namespace {

std::vector<std::string> LinesOf(const std::string& text) { return absl::StrSplit(text, '\n'); }

// Removes the ? from each line that suggests a role or a meaning.
std::string WithSuggestions(const std::string& map) {
  std::string accepted;
  for (std::string line : LinesOf(map)) {
    const size_t mark = line.find_first_not_of(' ');
    if (mark != std::string::npos && line[mark] == '?' && line[mark + 1] != '=' && !line.ends_with('='))
      line.erase(mark, 1);
    accepted += line + "\n";
  }
  return accepted;
}

// Returns the meaning of the values that `pattern` matches, or "?" if there is none.
std::string MeaningOf(const std::string& pattern, const Dialect& dialect) {
  for (const auto& [value, meaning] : dialect.meanings) {
    if (fnmatch(pattern.c_str(), value.c_str(), 0) == 0) return meaning;
  }
  return "?";
}

// Edits the map as the file's author would, who answers only the questions that it has.
std::string Completed(const std::string& map, const Dialect& dialect) {
  std::string edited, field, role;
  for (const std::string& line : LinesOf(map)) {
    const std::string text = line.substr(line.find('=') + 1);
    if (line.starts_with("# ") && dialect.settings.contains(line.substr(2))) {
      edited += line.substr(2);
    } else if (line.starts_with("  ?unit=")) {
      edited += dialect.units.contains(field) ? "  unit=" + dialect.units.at(field) : line;
    } else if (line.starts_with("  ?") && (role == "op" || role == "phase" || role == "outcome" || role == "error")) {
      edited += absl::StrCat("  ", MeaningOf(text, dialect), "=", text);
    } else if (!line.empty() && (line[0] == '?' || absl::ascii_isalpha(line[0]))) {
      field = text;
      role = dialect.roles.contains(field) ? dialect.roles.at(field) : "";
      edited += role.empty() ? line : absl::StrCat(role, "=", field);
    } else {
      edited += line;
    }
    edited += '\n';
  }
  return edited + dialect.waivers;
}

// A Trial checks one dialect.
class Trial {
 public:
  explicit Trial(const Dialect& dialect) : dialect_(dialect) { Store(history_, dialect.text); }

  // Returns what went wrong, or an empty string.
  std::string Run() {
    const int wrong = dialect_.is_linearizable ? 1 : 0;
    const nlohmann::json bare = Check("");
    needs_map_ = bare.contains("map");
    if (bare["status"] == wrong) return "wrong verdict without options";
    if (bare["status"] == 2) return "refused without a map";
    const std::string map = Command({"--print-map"});
    if (needs_map_ && bare["map"] != map) return "the verdict has another map";
    if (Check(map)["status"] != bare["status"]) return "the printed map settles something";
    if (Check(WithSuggestions(map))["status"] == wrong) return "wrong verdict with the suggestions";
    const nlohmann::json edited = Check(Completed(map, dialect_));
    if (edited["status"] == wrong) return "wrong verdict with the completed map";
    const bool is_vacuous = dialect_.is_linearizable && edited.value("reason", "").contains("proves nothing");
    return edited["status"] == 1 - wrong || is_vacuous ? "" : "no verdict after one edit";
  }

  bool needs_map() const { return needs_map_; }
  const std::string& transcript() const { return transcript_; }

 private:
  static void Store(const std::string& path, const std::string& text) {
    std::remove(path.c_str());
    std::ofstream(path, std::ios::binary) << text;
  }

  std::string Command(std::vector<std::string> arguments) {
    arguments.insert(arguments.begin(), {"check", history_});
    std::vector<char*> argv;
    argv.reserve(arguments.size());
    for (std::string& argument : arguments) argv.push_back(argument.data());
    testing::internal::CaptureStdout();
    testing::internal::CaptureStderr();
    RunCheckCommand(static_cast<int>(argv.size()), argv.data());
    transcript_ = testing::internal::GetCapturedStderr();
    return testing::internal::GetCapturedStdout();
  }

  nlohmann::json Check(const std::string& map) {
    Store(map_, map);
    const std::string output = map.empty() ? Command({"--json"}) : Command({"--json", "--map", map_});
    nlohmann::json verdict = nlohmann::json::parse(output.empty() ? R"({"status":2})" : output);
    for (const std::string& line : LinesOf(map)) transcript_ += line.empty() || line[0] == '#' ? "" : line + "\n";
    absl::StrAppend(&transcript_, verdict.value("verdict", ""), ": ", verdict.value("reason", ""), "\n");
    return verdict;
  }

  const Dialect& dialect_;
  const std::string history_ = testing::TempDir() + "/dialect", map_ = history_ + ".map";
  std::string transcript_;
  bool needs_map_ = false;
};

TEST(DialectTest, NoWrongVerdictAndOneEditLeadsToTheRightOne) {
  const auto setting = [](const char* name, uint64_t otherwise) {
    return std::getenv(name) == nullptr ? otherwise : std::strtoull(std::getenv(name), nullptr, 10);
  };
  const uint64_t first = setting("FIRST_DIALECT", 0), count = setting("DIALECTS", 2000);
  uint64_t valid = 0, without_map = 0;
  std::map<std::string, int> failures;
  for (uint64_t seed = first; seed < first + count; ++seed) {
    const Dialect dialect = MakeDialect(seed);
    Trial trial(dialect);
    const std::string failure = trial.Run();
    valid += dialect.is_linearizable;
    without_map += !trial.needs_map();
    if (failure.empty() || ++failures[failure] > 4) continue;
    ADD_FAILURE() << failure << " for seed " << seed << (dialect.is_linearizable ? ", valid\n" : ", invalid\n")
                  << dialect.text << trial.transcript();
  }
  std::printf("%s\n", absl::StrCat(count, " dialects, ", valid, " valid, ", without_map, " without a map; failures: {",
                                   absl::StrJoin(failures, ", ", absl::PairFormatter(": ")), "}")
                          .c_str());
  EXPECT_GE(valid, count / 4);
  EXPECT_GE(count - valid, count / 4);
  EXPECT_GE(without_map, count / 100);
}

}  // namespace
}  // namespace lockstep::cli
