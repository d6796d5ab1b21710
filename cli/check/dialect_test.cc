// The property: in no dialect does a violation pass or a valid history fail, and the advice leads to the right verdict.
// The environment variables DIALECTS and FIRST_DIALECT select the seeds.
#include <fnmatch.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "cli/check/command.h"
#include "cli/check/dialects.h"
#include "nlohmann/json.hpp"

namespace lockstep::cli {
namespace {

// Author plays the person who wrote the file. That person passes an option only if the checker asks for it.
class Author {
 public:
  explicit Author(const Dialect& dialect) : dialect_(dialect) { Store(history_, dialect.text); }

  // Returns what went wrong, or an empty string.
  std::string Play() {
    constexpr int kRoundsMax = 30;
    size_t named = 0;
    for (int round = 0; round < kRoundsMax; ++round) {
      const nlohmann::json verdict = nlohmann::json::parse(Run(options_, "--json"));
      const int status = verdict["status"];
      if (status < 0) return "options rejected";
      if (status < 2 && (status == 0) != dialect_.is_linearizable) return "wrong verdict";
      if (status != 2 && (round == 0 || status < 2) && StatusWithPrintedMap() != status) return "the map differs";
      if (status < 2) return "";
      if (status == 2) {
        // The error lists the fields, and asks for their roles.
        if (named == dialect_.names.size()) return "refused";
        options_.push_back("--map=" + dialect_.names[named++]);
        continue;
      }
      std::vector<std::string> advice = verdict["decidingOptions"];
      for (std::string& option : advice) option = WithRole(option);
      const auto right = std::ranges::find_if(advice, [&](const std::string& option) { return IsRight(option); });
      // The checker does not advise an option that makes the check vacuous, even if it is right.
      if (right == advice.end()) return dialect_.is_linearizable && dialect_.is_vacuous ? "" : "no right advice";
      options_.push_back(Unquoted(*right));
    }
    return "endless advice";
  }

  bool needed_options() const { return !options_.empty(); }
  const std::string& transcript() const { return transcript_; }

 private:
  static void Store(const std::string& path, const std::string& text) {
    std::remove(path.c_str());
    std::ofstream(path, std::ios::binary) << text;
  }
  static std::string Unquoted(const std::string& option) {
    return absl::StrReplaceAll(option, {{"--map ", "--map="}, {"'\\''", "'"}, {"'", ""}});
  }

  std::string Run(std::vector<std::string> arguments, const std::string& mode) {
    arguments.insert(arguments.begin(), {"check", history_, mode});
    std::vector<char*> argv;
    argv.reserve(arguments.size());
    for (std::string& argument : arguments) argv.push_back(argument.data());
    testing::internal::CaptureStdout();
    testing::internal::CaptureStderr();
    RunCheckCommand(static_cast<int>(argv.size()), argv.data());
    const std::string output = testing::internal::GetCapturedStdout(), errors = testing::internal::GetCapturedStderr();
    transcript_ = absl::StrCat(mode == "--json" && map_text_.empty() ? "" : transcript_, "$ ",
                               absl::StrJoin(arguments.begin() + 2, arguments.end(), " "), "\n", output, errors);
    return output.empty() ? "{\"status\":-1}" : output;
  }

  // The printed map must replace the options that went into it, and settle nothing else.
  int StatusWithPrintedMap() {
    map_text_ = Run(options_, "--print-map");
    Store(map_, map_text_);
    std::vector<std::string> rest = {"--map=" + map_};
    for (const std::string& option : options_) {
      if (!option.starts_with("--map") && !option.starts_with("--ignore-field")) rest.push_back(option);
    }
    const int status = nlohmann::json::parse(Run(rest, "--json"))["status"];
    map_text_.clear();
    return status;
  }

  // Fills in the role if the advice leaves that to the author.
  std::string WithRole(const std::string& option) const {
    for (const std::string& name : dialect_.names) {
      if (option == "--map ROLE" + name.substr(name.find('='))) return "--map " + name;
    }
    return option;
  }

  bool IsRight(const std::string& quoted) const {
    const std::string option = Unquoted(quoted);
    if (!option.starts_with("--map=")) return dialect_.truths.contains(option);
    const std::vector<std::string> entries = absl::StrSplit(option.substr(option.find('=') + 1), ',');
    const bool is_of_flag = std::ranges::any_of(dialect_.names, [&](const std::string& name) {
      return name.starts_with("found=") && entries[0].ends_with(name.substr(name.find('=')));
    });
    if (is_of_flag) return option.starts_with("--map=found=");
    return std::ranges::all_of(entries, [&](const std::string& entry) { return IsRightEntry(entry); });
  }

  bool IsRightEntry(const std::string& entry) const {
    const std::string role = entry.substr(0, entry.find('=')), text = entry.substr(role.size() + 1);
    const auto has = [&](const std::string& name) { return std::ranges::count(dialect_.names, name) != 0; };
    if (has(entry) || dialect_.truths.contains(entry)) return true;
    bool matches = false;
    for (const auto& [outcome, meaning] : dialect_.meanings) {
      if (fnmatch(text.c_str(), outcome.c_str(), 0) != 0) continue;
      if (meaning != role) return false;
      matches = true;
    }
    return matches;
  }

  const Dialect& dialect_;
  const std::string history_ = testing::TempDir() + "/dialect", map_ = history_ + ".map";
  std::vector<std::string> options_;
  std::string map_text_, transcript_;
};

TEST(DialectTest, NoWrongVerdictAndTheAdviceLeadsToTheRightOne) {
  const auto setting = [](const char* name, uint64_t otherwise) {
    return std::getenv(name) == nullptr ? otherwise : std::strtoull(std::getenv(name), nullptr, 10);
  };
  const uint64_t first = setting("FIRST_DIALECT", 0), count = setting("DIALECTS", 2000);
  uint64_t valid = 0, without_options = 0;
  std::map<std::string, int> failures;
  for (uint64_t seed = first; seed < first + count; ++seed) {
    const Dialect dialect = MakeDialect(seed);
    Author author(dialect);
    const std::string failure = author.Play();
    valid += dialect.is_linearizable;
    without_options += !author.needed_options();
    if (failure.empty() || ++failures[failure] > 4) continue;
    ADD_FAILURE() << failure << " for seed " << seed << (dialect.is_linearizable ? ", valid, " : ", invalid, ")
                  << absl::StrJoin(dialect.names, ",") << "\n"
                  << dialect.text << author.transcript();
  }
  std::printf("%s\n", absl::StrCat(count, " dialects, ", valid, " valid, ", without_options, " without options; ",
                                   "failures: {", absl::StrJoin(failures, ", ", absl::PairFormatter(": ")), "}")
                          .c_str());
  EXPECT_GE(valid, count / 4);
  EXPECT_GE(count - valid, count / 4);
  EXPECT_GE(without_options, count / 20);
}

}  // namespace
}  // namespace lockstep::cli
