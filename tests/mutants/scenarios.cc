#include "tests/mutants/scenarios.h"

#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <cstdlib>

#include "absl/strings/str_cat.h"
#include "sim/script/player.h"
#include "sim/script/script.h"

namespace lockstep::mutants {
namespace {

std::string Play(const sim::Script& script) {
  const auto result = sim::Play(script, nullptr);
  if (!result.ok()) return std::string(result.status().message());
  if (!result->status.ok()) return std::string(result->status.message());
  if (!result->violation.has_value()) return "";
  return absl::StrCat("line ", result->line, ": ", result->violation->property, ": ", result->violation->evidence);
}

}  // namespace

// Runs the scenario in a child process, because a planted bug may abort.
std::string WhatGoesWrong(const std::string& name) {
  const auto script = sim::ReadScript(absl::StrCat("traces/scenarios/", name, ".scenario"));
  std::array<int, 2> words{};
  if (!script.ok() || pipe(words.data()) != 0) {
    std::fprintf(stderr, "hunt: %s: %s\n", name.c_str(), std::string(script.status().message()).c_str());
    std::exit(2);
  }
  const pid_t child = fork();
  if (child == 0) {
    const std::string wrong = Play(*script);
    // The message is truncated so that one write to the pipe cannot block.
    if (write(words[1], wrong.data(), std::min<size_t>(wrong.size(), 4000)) < 0) _exit(1);
    _exit(0);
  }
  close(words[1]);
  std::array<char, 4000> said{};
  const ssize_t length = read(words[0], said.data(), said.size());
  close(words[0]);
  int status = 0;
  if (child < 0 || waitpid(child, &status, 0) != child) return "";
  if (WIFSIGNALED(status)) return absl::StrCat("the process ended itself by signal ", WTERMSIG(status));
  return std::string(said.data(), static_cast<size_t>(std::max<ssize_t>(length, 0)));
}

}  // namespace lockstep::mutants
