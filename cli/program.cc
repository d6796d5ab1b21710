#include "cli/program.h"

#include <cstdint>
#include <cstdlib>
#include <fstream>
#include <functional>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "cli/campaign/report.h"
#include "cli/stacks/build_fingerprint.h"
#include "runtime/version.h"

namespace lockstep::cli {
namespace {

// Returns a fingerprint of the running executable. The whole file is hashed, because the user's source files are
// unknown, and any of them may affect a simulator run.
uint64_t ExecutableFingerprint() {
  std::ifstream file("/proc/self/exe", std::ios::binary);
  std::string piece(1 << 20, '\0');
  uint64_t bytes = 0;
  uint32_t crc = 0;
  while (file.read(piece.data(), static_cast<std::streamsize>(piece.size())), file.gcount() > 0) {
    const auto count = static_cast<size_t>(file.gcount());
    crc = ExtendCrc32c(crc, std::string_view(piece).substr(0, count));
    bytes += count;
  }
  return bytes << 32 | crc;
}

}  // namespace

Program Lockstep(std::span<const sim::LinkedStack> stacks, const char* name) {
  const char* command = std::getenv("LOCKSTEP_RUN");
  Program program = {
      command != nullptr ? ShellWord(command) : name, {runtime::kVersion, sim::kBuildFingerprint, nullptr}, false};
  if (stacks.empty()) {
    program.stack = sim::AdapterStack().id;
    return program;
  }
  program.recorder.run = std::bind_front(sim::RunLinked, std::vector(stacks.begin(), stacks.end()));
  for (const sim::LinkedStack& stack : stacks) program.linked.push_back(stack.id);
  return program;
}

Program OwnProgram(const std::string& path, sim::Runner run, sim::Stack stack) {
  const std::string name = path.substr(path.rfind('/') + 1);
  return {ShellWord(path),
          {absl::StrCat(runtime::kVersion, " with ", name), ExecutableFingerprint(), std::move(run)},
          true,
          stack};
}

}  // namespace lockstep::cli
