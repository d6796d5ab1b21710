// Parses a verb's arguments, with the exit statuses every verb shares.
//
// CLI11 reports a usage error with a number of its own; `lockstep` promises 2
// (verbs.h).

#ifndef LOCKSTEP_CLI_ARGUMENTS_H_
#define LOCKSTEP_CLI_ARGUMENTS_H_

#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "CLI/CLI.hpp"

namespace lockstep::cli {

// Makes all counts and durations of `app` refuse what CLI11 accepts: -1, which it wraps around, and "nan".
inline void RefuseNegativeNumbers(CLI::App& app) {
  const auto check = [](const std::string& text) {
    return std::strtod(text.c_str(), nullptr) >= 0 ? "" : "expected a number that is not negative, found " + text;
  };
  for (CLI::Option* option : app.get_options()) {
    for (const char* type : {"UINT", "FLOAT", "STEPS", "BYTES", "SECONDS"}) {
      if (option->get_type_name().starts_with(type)) option->transform(CLI::Validator(check, ""));
    }
  }
  for (CLI::App* subcommand : app.get_subcommands(nullptr)) RefuseNegativeNumbers(*subcommand);
}

// Parses `argv` into `app`'s options.
// Ensures: without a value the verb goes on; otherwise help or an error has
// been printed and the verb must return the value (0 after --help, 2 after an
// error). An argument with a newline could forge a line of the output, so it is refused unless `escapes_newlines`.
inline std::optional<int> ParseArguments(CLI::App& app, int argc, char** argv, bool escapes_newlines = false) {
  RefuseNegativeNumbers(app);
  try {
    for (int i = 1; i < argc && !escapes_newlines; ++i) {
      if (std::strchr(argv[i], '\n') == nullptr) continue;
      throw CLI::ValidationError("argument " + std::to_string(i) + " contains a newline; use a name without one");
    }
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : 2;
  }
  return std::nullopt;
}

// Returns why a verb that reads `inputs` must not write `output`, or an empty string if it may.
inline std::string WhyNotOutput(const std::string& output, const std::vector<std::string>& inputs) {
  std::error_code ignored;
  for (const std::string& input : inputs) {
    if (std::filesystem::equivalent(input, output, ignored)) return output + " is also the input; choose another output";
  }
  const std::filesystem::path folder = std::filesystem::path(output).parent_path();
  if (folder.empty() || std::filesystem::is_directory(folder, ignored)) return "";
  return output + ": cannot be written, because its directory does not exist";
}

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_ARGUMENTS_H_
